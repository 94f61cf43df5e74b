"""Local clusters in different environments: containers, other users, macOS, full disks, unusual directory names."""

import os
import re
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from kcli.errors import Failure
from kcli.testing import Cluster
from tests.support.machines.environments import IMPOSSIBLE_NAMES, ODD_NAME, Surrounding
from tests.support.machines.systems import linux_only
from tests.support.servers.nodes import Node
from tests.support.waiting import free_port


@pytest.fixture
def public() -> Iterator[Path]:
    """A directory that other users can read, unlike tmp_path."""
    with tempfile.TemporaryDirectory(prefix="kcli-public-") as directory:
        Path(directory).chmod(0o755)
        yield Path(directory)


COMMANDS = """
set -e
$KCLI cluster up --port {port}
export KCLI_BOOTSTRAP_SERVER=localhost:{port}
$KCLI topics --create --topic t
echo hello | $KCLI console-producer --topic t
$KCLI console-consumer --topic t --from-beginning --max-messages 1
$KCLI cluster status
$KCLI cluster pause 0; $KCLI cluster resume 0; $KCLI cluster kill 0; $KCLI cluster start 0
$KCLI cluster down
"""


def run_cluster(surrounding: Surrounding) -> str:
    """Use a cluster from up to down, and return the output."""
    port = free_port()
    try:
        result = surrounding.run(COMMANDS.format(port=port))
        assert (result.stderr, result.returncode) == ("Processed a total of 1 messages\n", 0), result.stdout
        return result.stdout
    finally:
        surrounding.run("$KCLI cluster kill 0")


def test_a_cluster_works_on_macos(tmp_path: Path) -> None:
    output = run_cluster(Surrounding(tmp_path).mac())
    assert re.search(r"^0\* +running ", output, re.MULTILINE)


def test_copied_directory_of_a_running_cluster_counts_as_stopped_on_macos(tmp_path: Path) -> None:
    """macOS does not show the current directory of a process."""
    surrounding = Surrounding(tmp_path).mac()
    try:
        result = surrounding.run("$KCLI cluster up --port 0 --dir a >up && cp -R a b; $KCLI cluster down --dir b")
        assert result.stdout == "Nothing is running.\n", result.stderr
        stopped = surrounding.run("$KCLI cluster down --dir a")
        assert (stopped.stdout, stopped.stderr) == ("Node 0 stopped.\n", "")
    finally:
        surrounding.run("$KCLI cluster kill 0 --dir a")


def test_the_pytest_fixture_works_on_macos(tmp_path: Path) -> None:
    (tmp_path / "test_example.py").write_text(
        "def test_it(kcli_cluster):\n"
        "    cluster = kcli_cluster()\n"
        "    cluster.restart(0)\n"
        "    cluster.kill(0)\n"
        "    assert cluster.state(0) == 'crashed'\n"
    )
    result = Surrounding(tmp_path).mac().run("$KCLI --version; ${KCLI% kcli} pytest -q --basetemp=tmp")
    assert "1 passed" in result.stdout, result.stdout + result.stderr


RUNNING_REASSIGNMENT = """
import fcntl, os
from kcli.reassignments.live_entry import JOURNAL, is_running

os.makedirs(JOURNAL.directory)
with open(f"{JOURNAL.directory}/20260101-120000.lock", "w+") as lock:
    fcntl.flock(lock, fcntl.LOCK_SH)
    print(is_running("20260101-120000"))
print(is_running("20260101-120000"))
"""


@linux_only("it imitates Linux's NFS client")
def test_a_running_reassignment_is_recognized_on_nfs(tmp_path: Path) -> None:
    assert Surrounding(tmp_path).nfs().python(RUNNING_REASSIGNMENT).stdout == "True\nFalse\n"


def test_cluster_works_without_a_home_directory(public: Path) -> None:
    """As in a container whose user has an id but no name."""
    surrounding = Surrounding(public).without_home().set(TMPDIR=str(public))
    assert f"files    {public}/kcli-" in run_cluster(surrounding)
    assert not (public / "~").exists()


IN_CONTAINER = """
$CONTAINER $KCLI cluster up --port {port} --dir c --foreground --host 0.0.0.0 >up &
until grep -qs "The cluster is up" up; do kill -0 $! || exit 9; sleep 0.1; done
$KCLI cluster status --dir c | grep -q "^0.* running" || echo "It does not see the node." >&2
$KCLI topics --list --bootstrap-server localhost:{port}
$KCLI cluster down --dir c
$KCLI cluster wipe --yes --dir c
pkill -TERM -P $!
wait $! && $KCLI cluster status --dir c | grep "^0"
"""


def test_a_node_in_a_container_can_only_be_stopped_there(tmp_path: Path) -> None:
    """The cluster directory is also visible outside the container, but there the pid belongs to another process."""
    result = Surrounding(tmp_path).containers().run(IN_CONTAINER.format(port=free_port()))
    rejected, advice, *rest = result.stderr.splitlines()
    assert rejected == "Node 0 is running, but was not started here by kcli cluster."
    assert advice.startswith("Stop it where it was started, such as in its container, or with: kill ")
    assert rest == ["Node 0 is running.", f"First: kcli cluster down --dir {tmp_path}/c"]
    assert "\n0     stopped " in result.stdout


def test_unreadable_cluster_directory_of_another_user_is_reported(public: Path) -> None:
    private = public / "private"
    private.mkdir(mode=0o700 if os.getuid() == 0 else 0)
    result = Surrounding(public).another_user().kcli("cluster", "status", "--dir", str(private))
    assert (result.stderr, result.returncode) == (f"Cannot read {private}: Permission denied.\n", 1)


def test_cluster_directory_name_may_contain_unusual_characters(tmp_path: Path) -> None:
    with Cluster(tmp_path / ODD_NAME) as cluster:
        cluster.restart(0)
        assert (tmp_path / ODD_NAME / "node-0" / "data" / "__cluster_metadata-0").is_dir()


@pytest.mark.parametrize("name", IMPOSSIBLE_NAMES)
def test_directory_names_that_configs_cannot_hold_are_rejected(name: str, tmp_path: Path) -> None:
    with pytest.raises(Failure) as rejected:
        Cluster(tmp_path / name)
    result = Surrounding(tmp_path).kcli("cluster", "up", "--dir", name)
    assert (result.stdout, result.stderr.splitlines(), result.returncode) == ("", list(rejected.value.lines), 1)
    assert "a cluster's directory cannot contain" in rejected.value.message


def test_misspelled_broker_config_warns_with_a_suggestion(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """The config may exist in another Kafka version, so the cluster is created anyway."""
    output = (
        "--config auto.create.topic.enable=false: this config is unknown and will be ignored. "
        "Did you mean auto.create.topics.enable?\n"
    )
    with Cluster(tmp_path / "c", config={"auto.create.topic.enable": "false"}):
        assert capsys.readouterr().err == output


@pytest.mark.parametrize(
    ("limit", "message"),
    [(1, "The system's process limit is reached."), (3, "Node 0 was ended by SIGABRT during startup.")],
)
def test_reaching_the_process_limit_is_reported(limit: int, message: str, public: Path) -> None:
    surrounding = Surrounding(public).few_processes(limit)
    # The shell counts as a process, so kcli replaces it.
    result = surrounding.run(f"exec $KCLI cluster up --port {free_port()}")
    assert (result.stdout, result.stderr.splitlines()[0], result.returncode) == ("", message, 1)
    assert "ulimit -u" in result.stderr


def test_unresolvable_localhost_is_reported_with_advice(tmp_path: Path) -> None:
    surrounding = Surrounding(tmp_path).without_localhost()
    result = surrounding.kcli("cluster", "up")
    assert (result.stdout, result.returncode) == ("", 1)
    assert result.stderr.splitlines() == [
        "Cannot resolve localhost: /etc/hosts lacks the line '127.0.0.1 localhost'.",
        "Add it, or use the address itself: --host 127.0.0.1",
    ]


def test_kcli_works_with_another_package_named_kafka_installed(tmp_path: Path, broker: Node) -> None:
    quota = f"kcli configs --bootstrap-server {broker.bootstrap} --client other-kafka"
    script = f"{quota} --alter --add-config producer_byte_rate=1000 && {quota} --describe"
    result = (
        Surrounding(tmp_path)
        .with_package("kafka")
        .run(f"{script} && {quota} --alter --delete-config producer_byte_rate")
    )
    assert (result.returncode, result.stderr) == (0, "")
    assert "producer_byte_rate=1000.0" in result.stdout


def test_a_full_disk_is_reported_and_no_process_remains(tmp_path: Path) -> None:
    port = free_port()
    result = (
        Surrounding(tmp_path)
        .small_disk(4)
        .run(
            f"$KCLI cluster up --port {port} --dir $DISK/c >up; $KCLI cluster down --dir $DISK/c >down\n"
            "cat /dev/zero >$DISK/fill 2>/dev/null\n"
            f"$KCLI cluster up --dir $DISK/c; rm $DISK/fill; $KCLI cluster up --dir $DISK/c >up\n"
            "cat /dev/zero >$DISK/fill 2>/dev/null\n"
            f"$KCLI topics --create --topic t --partitions 9 --bootstrap-server localhost:{port} 2>/dev/null\n"
            "while $KCLI cluster status --dir $DISK/c >status && grep -q running status; do sleep 0.2; done; cat status"
        )
    )
    assert result.stderr == f"Cannot write {tmp_path}/disk/c/node-0/process: No space left on device.\n"
    assert "node 0 crashed: " in result.stdout
    assert "No space left on" in result.stdout
