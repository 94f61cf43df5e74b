"""kcli cluster run as a process: the environment that its command gets, and the cleanup afterwards."""

import os
import signal
import socket
import subprocess
import sys
from pathlib import Path

import pytest

from kcli.cluster import processes
from kcli.commands.cluster.run import run as run_command
from kcli.commands.cluster.up import up as up_command
from kcli.testing import Cluster
from tests.support.running import in_process
from tests.support.running.terminal import IN_TERMINAL_SESSION, Terminal
from tests.support.waiting import free_ports, until

SECONDS = 60
MARK = "KCLI_TEST_OF_RUN"
# Only on Linux does kcli find the processes that have left the command's session.
DETACHED = "setsid" if sys.platform == "linux" else ""
RUN = sys.executable, "-m", "kcli", "cluster", "run"


@pytest.fixture
def start(tmp_path):
    """Starts kcli with a script as its command. No process or file may be left at the end of the test."""
    temporary = tmp_path / "tmp"
    temporary.mkdir()
    path = f"{Path(sys.executable).parent}:{os.environ['PATH']}"
    environment = os.environ | {MARK: "1", "TMPDIR": str(temporary), "PATH": path, "KCLI_CONTEXT": "prod"}
    environment["XDG_STATE_HOME"] = str(tmp_path / "state")

    def popen(script, *options, stdin=subprocess.DEVNULL, launcher=()):
        line = [*launcher, *RUN, *options, "--", "sh", "-c", script]
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
        return subprocess.Popen(line, cwd=tmp_path, env=environment, stdin=stdin, text=True, **pipes)

    yield popen
    until(lambda: not [*processes.with_variable(MARK)], SECONDS, "the end of all processes")
    until(lambda: not [*temporary.iterdir()], SECONDS, "the removal of all files")


def test_cluster_run_reports_failed_requests_and_unused_faults_if_its_command_fails(start, tmp_path) -> None:
    (tmp_path / "kafka.yaml").write_text("topics: {orders: {partitions: 1}}")
    script = f"""
    test "$KAFKA_BOOTSTRAP_SERVERS" = "$KCLI_BOOTSTRAP_SERVER" || exit
    kcli cluster fault --request EndTxn --hold; kcli cluster fault --clear
    kcli cluster fault --request Produce --error TOPIC_AUTHORIZATION_FAILED
    echo x | kcli produce orders
    {DETACHED} sleep 600 >&- 2>&- &
    exit 7
    """
    with start(script, "--manifest", "kafka.yaml", "--api-versions", "2.8") as run:
        _, report = run.communicate(timeout=SECONDS)
    assert (run.returncode, [*processes.with_variable(MARK)]) == (7, [])
    assert "Produce v9" in report
    assert "TOPIC_AUTHORIZATION_FAILED (orders-0) [fault 2]" in report
    assert report.endswith("No node has logged a warning.\nWarning: Fault 1 never fired: hold for EndTxn (always).\n")


def test_run_has_every_option_of_up_that_describes_the_cluster() -> None:
    up_options, run_options = ({param.opts[0] for param in command.params} for command in (up_command, run_command))
    assert up_options - run_options == {"--foreground", "--output"}


CONNECT_BY_VARIABLES = """
import os, ssl
from confluent_kafka.admin import AdminClient
from confluent_kafka.schema_registry import SchemaRegistryClient

names = "bootstrap.servers security.protocol sasl.mechanism sasl.username sasl.password ssl.ca.location".split()
config = {name: os.environ["KAFKA_" + name.upper().replace(".", "_")] for name in names}
registry = SchemaRegistryClient({
    "url": os.environ["SCHEMA_REGISTRY_URL"],
    "basic.auth.user.info": os.environ["SCHEMA_REGISTRY_BASIC_AUTH_USER_INFO"],
    "ssl.ca.location": config["ssl.ca.location"],
})
print("orders" in AdminClient(config).list_topics(timeout=30).topics, registry.get_subjects())
"""


def test_command_connects_to_a_secured_cluster_using_environment_variables(start, tmp_path) -> None:
    (tmp_path / "connect.py").write_text(CONNECT_BY_VARIABLES)
    port = free_ports(3)
    script = """
    echo $KAFKA_BOOTSTRAP_SERVERS $SCHEMA_REGISTRY_URL
    kcli topics create orders
    kcli topics --list --command-config $KCLI_CLUSTER_DIR/user.properties | grep orders
    python connect.py
    """
    ports = "--port", str(port), "--controller-port", str(port + 1), "--schema-registry", str(port + 2)
    with start(script, "--secure", *ports) as run:
        out, _ = run.communicate(timeout=SECONDS)
    assert out.splitlines() == [f"localhost:{port} https://localhost:{port + 2}", "Created topic orders.", "True []"]


def test_run_fails_if_an_explicitly_chosen_port_is_in_use(start) -> None:
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = str(taken.getsockname()[1])
        with start("echo ran", "--schema-registry", port) as run:
            out, err = run.communicate(timeout=SECONDS)
    assert (run.returncode, out, port in err) == (1, "", True)


@pytest.mark.kafka_python
@pytest.mark.long
def test_cluster_run_provides_both_cloned_topics_and_topics_from_a_manifest(start, tmp_path) -> None:
    (tmp_path / "kafka.yaml").write_text("topics: {invoices: {partitions: 1}}")
    with Cluster(tmp_path / "source") as source:
        source.producer().send("orders", b"book").get(SECONDS)
        options = "--from", source.bootstrap, "--topic", "orders", "--manifest", "kafka.yaml"
        with start("kcli topics --list; kcli consume orders --from-beginning --max 1", *options) as run:
            out, err = run.communicate(timeout=SECONDS)
    assert (run.returncode, out) == (0, "invoices\norders\nbook\n"), err


def test_sigterm_reaches_the_command_while_its_cluster_still_runs(start) -> None:
    with start("trap 'kcli topics create last && exit 0' TERM; sleep 600 & echo ready; wait") as run:
        assert run.stdout.readline() == "ready\n"
        run.terminate()
        assert run.communicate(timeout=SECONDS) == ("Created topic last.\n", "")
    assert run.returncode == 0


def test_command_reads_from_the_terminal_and_receives_ctrl_c(start) -> None:
    terminal = Terminal()
    with start("read word; echo $word; exec sleep 600", stdin=terminal.theirs, launcher=IN_TERMINAL_SESSION) as run:
        terminal.type(b"typed\n")
        assert run.stdout.readline() == "typed\n"
        terminal.type(b"\x03")
        run.communicate(timeout=SECONDS)
    terminal.close()
    os.close(terminal.theirs)
    assert run.returncode == 128 + signal.SIGINT


def test_no_processes_or_files_are_left_after_sigkill(start) -> None:
    with start(f"kcli cluster pause 0; {DETACHED} sleep 600 & env -i sleep 600 & echo ready; wait") as run:
        assert [run.stdout.readline() for _ in range(2)] == ["Node 0 paused.\n", "ready\n"]
        run.kill()
        # The output ends when the last process that has inherited it does.
        run.communicate(timeout=SECONDS)


@pytest.mark.parametrize(
    ("line", "exit_code", "message"),
    [
        ("", 1, "No command was specified."),
        ("-- no-such-runner --help", 127, "Cannot run no-such-runner: there is no such command."),
        ("--schema-registry no-such-runner", 127, "Cannot run no-such-runner: there is no such command."),
        ("--api-versions 2.9 -- true", 1, "Unknown Apache Kafka release '2.9'."),
    ],
)
def test_invalid_cluster_run_command_line_is_rejected(tmp_path, line, exit_code, message) -> None:
    result = in_process.kcli(["cluster", "run", *line.split()], b"", tmp_path)
    assert (result.returncode, result.stderr.decode().splitlines()[0]) == (exit_code, message)
