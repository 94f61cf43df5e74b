"""kcli cluster with real servers, as a user calls it."""

import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import jsonschema
import pytest

from kcli.client.model import Broker, Cluster
from kcli.cluster import membership, node_configs
from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.nodes import port_allocator
from tests.support.fake_admin.world import World, run
from tests.support.running.calls import Calls
from tests.support.servers.broker import RunningKcli
from tests.support.waiting import free_port, free_ports, responds, until

SCHEMA = json.loads((Path(__file__).parents[5] / "schemas/output/cluster.schema.json").read_text())


class User:
    """A user with a private state directory, who runs `kcli cluster`."""

    def __init__(self, calls: Calls, directory: Path) -> None:
        self.calls, self.directory, self.port = calls, directory, free_ports(10)
        self.default = directory / "kcli-kafka" / "clusters" / "default"

    def __call__(self, *line: str, stdin: bytes = b"", **environment: str) -> tuple[str, str, int]:
        variables = {
            "XDG_STATE_HOME": str(self.directory),
            "XDG_CONFIG_HOME": str(self.directory),
            "KCLI_BOOTSTRAP_SERVER": "",
        }
        result = self.calls.kcli(["cluster", *line], stdin, self.directory, environment=variables | environment)
        return result.stdout.decode(), result.stderr.decode(), result.returncode

    def up(self, *line: str) -> str:
        out, err, code = self("up", "--port", str(self.port), *line)
        assert code == 0, err
        return out

    def create(self, brokers: int = 1) -> None:
        """Create a cluster as `up` does, for tests that need one that is down."""
        addresses = node_configs.NodeAddresses(port=self.port)
        nodes = node_configs.plan_nodes(brokers, None, addresses, port_allocator("localhost"))
        cluster = LocalCluster(str(self.default))
        with cluster.locked():
            membership.create_cluster(cluster, nodes, {})

    def advice_of(self, *line: str) -> list[str]:
        """Return the advice that another kcli command prints when no broker responds."""
        variables = {"XDG_STATE_HOME": str(self.directory), "XDG_CONFIG_HOME": str(self.directory)}
        line_without_broker = [*line, "--bootstrap-server", f"localhost:{free_port()}"]
        return (
            self.calls.kcli(line_without_broker, b"", self.directory, environment=variables)
            .stderr.decode()
            .splitlines()[1:]
        )

    def topic(self, port: int, name: str, *line: str) -> None:
        result = self.calls.kcli(
            ["topics", "--bootstrap-server", f"localhost:{port}", "--create", "--topic", name, *line],
            b"",
            self.directory,
        )
        assert result.returncode == 0, result.stderr

    def topics(self, port: int) -> list[str]:
        result = self.calls.kcli(["topics", "--bootstrap-server", f"localhost:{port}", "--list"], b"", self.directory)
        return result.stdout.decode().splitlines()

    def clusters(self, below: Path) -> dict[str, list[str]]:
        """Return the node states of each cluster that `status --all` lists under `below`, by directory."""
        status = json.loads(self("status", "--all", "--output", "json")[0])
        jsonschema.Draft202012Validator(SCHEMA).validate(status)
        own = [cluster for cluster in status["clusters"] if Path(cluster["directory"]).is_relative_to(below)]
        return {cluster["directory"]: [node["state"] for node in cluster["nodes"]] for cluster in own}

    def node(self) -> dict[str, Any]:
        """The status of node 0, checked against the schema."""
        out, err, code = self("status", "--output", "json")
        assert (err, code) == ("", 0)
        status = json.loads(out)
        jsonschema.Draft202012Validator(SCHEMA).validate(status)
        (node,) = status["nodes"]
        assert isinstance(node, dict)
        return node


@pytest.fixture
def user(calls: Calls, tmp_path: Path) -> Iterator[User]:
    user = User(calls, tmp_path)
    yield user
    if user.default.exists():
        user("kill", "0")


def test_local_cluster_can_be_started_paused_killed_restarted_stopped_and_wiped(user: User) -> None:
    up = user.up()
    assert up.splitlines()[0] == "The cluster is up: 1 node."
    assert f"export KCLI_BOOTSTRAP_SERVER=localhost:{user.port}" in up
    assert responds("127.0.0.1", user.port)
    first = user.node()
    assert (first["state"], first["port"], first["roles"]) == ("running", user.port, ["broker", "controller"])
    assert first["rssBytes"] > 1 << 20

    assert user.up().splitlines()[0] == "The cluster is up already: 1 node."
    assert user("start", "0")[0] == "Node 0 runs already.\n"
    assert user.node()["pid"] == first["pid"]

    assert user("pause", "0")[0] == "Node 0 paused.\n"
    assert user.node()["state"] == "paused"
    assert user("resume", "0")[0] == "Node 0 resumed.\n"
    until(lambda: user.node()["state"] == "running", 30, "an answer")

    assert user("kill", "0")[0] == "Node 0 killed.\n"
    assert user.node()["state"] == "crashed"
    assert user("kill", "0")[1:] == ("Node 0 is not running: it is crashed.\n", 1)
    assert user("start", "0")[0] == "Node 0 is up.\n"
    assert user.node()["pid"] != first["pid"]

    assert user("wipe")[1].splitlines()[0] == "Node 0 is running."
    assert user("down")[0] == "Node 0 stopped.\n"
    assert not responds("127.0.0.1", user.port)
    assert user.node()["state"] == "stopped"
    assert user("down")[0] == "Nothing is running.\n"
    assert user("stop", "0")[0] == "Node 0 does not run.\n"
    assert "is ready" in user("logs", "0")[0]
    assert user("wipe")[0] == f"Removed {user.default}.\n"
    assert not user.default.exists()
    assert user("status")[1].splitlines()[0] == f"There is no cluster in {user.default}."


def test_unreachable_broker_error_suggests_the_local_cluster_address(user: User) -> None:
    start = "Start one with 'kcli cluster up', or specify yours with --bootstrap-server HOST:PORT."
    assert user.advice_of("topics", "--list") == [start]
    user.up()
    here = f"Your local cluster listens at localhost:{user.port}: export KCLI_BOOTSTRAP_SERVER=localhost:{user.port}"
    assert user.advice_of("topics", "--list") == [here]
    assert user.advice_of("console-producer", "--topic", "first") == [here, "Produced 0 records to first."]
    user("down")
    assert user.advice_of("topics", "--list") == [start]


def test_doctor_reports_the_dead_node_at_the_given_address(user: User) -> None:
    """The doctor queries the other nodes of the local cluster."""
    user.up("--brokers", "2")
    user("kill", "0")
    variables = {"XDG_STATE_HOME": str(user.directory), "XDG_CONFIG_HOME": str(user.directory)}
    line = ["doctor", "listeners", "--bootstrap-server", f"localhost:{user.port}"]
    status = user.calls.kcli(line, b"", user.directory, environment=variables).stdout.decode()
    assert f"Broker 0 advertises localhost:{user.port}, but does not respond there" in status
    user("kill", "1")


def test_paused_node_has_no_partition_counts_in_status_and_can_be_stopped(user: User) -> None:
    user.up()
    status = user.node()
    assert (status["leaders"], status["underReplicated"], status["activeController"]) == (0, 0, True)
    user("pause", "0")
    out, err, code = user("status")
    assert (err, code) == ("", 0)
    assert "no active controller is known; no broker reports the partitions\n" in out
    status = user.node()
    assert (status["state"], status["leaders"], status["underReplicated"], status["activeController"]) == (
        "paused",
        None,
        None,
        False,
    )
    assert user.up().splitlines()[0] == "The cluster is up already: 1 node. Paused: 0 (kcli cluster resume NODE)."
    assert user("stop", "0")[0] == "Node 0 stopped.\n"


def test_controllers_can_be_separate_nodes(user: User) -> None:
    _, err, code = user("up", "--port", "0", "--controllers", "1")
    assert (err, code) == ("", 0)
    try:
        status = json.loads(user("status", "--output", "json")[0])
        assert [(node["roles"], node["state"], node["activeController"]) for node in status["nodes"]] == [
            (["broker"], "running", False),
            (["controller"], "running", True),
        ]
        assert user("stop", "0")[2] == 0
        assert "* active controller: 1; no broker reports the partitions\n" in user("status")[0]
    finally:
        user("kill", "1")


def test_ctrl_c_stops_the_nodes_that_cluster_up_started(user: User) -> None:
    """A node that is paused before it responds keeps `up` waiting."""
    user.create()
    with RunningKcli("cluster", "up", XDG_STATE_HOME=str(user.directory)) as starting:
        account = user.default / "node-0" / "process"
        until(account.exists, 30, "the start")
        os.kill(int(account.read_text().split()[0]), signal.SIGSTOP)
        starting.process.send_signal(signal.SIGINT)
        result = starting.wait()
    assert (result.stderr, result.returncode) == (b"", 130)
    assert not account.exists()
    assert user.node()["state"] == "stopped"


def test_corrupt_server_properties_are_reported(user: User) -> None:
    user.create()
    (user.default / "node-0" / "server.properties").write_text("process.roles=broker\n")
    out, err, code = user("up")
    assert (out, code) == ("", 1)
    assert err.splitlines() == [
        f"{user.default / 'node-0' / 'server.properties'} has unexpected contents: listeners is missing",
        "Correct the file, or delete the cluster's directory and recreate the cluster.",
    ]


def test_missing_server_properties_are_reported(user: User) -> None:
    os.makedirs(user.default / "node-0" / "data")
    out, err, code = user("up")
    assert (out, code) == ("", 1)
    assert err.splitlines() == [
        f"{user.default / 'node-0' / 'server.properties'} is missing: the cluster is incomplete.",
        f"Restore it, or delete {user.default} and recreate the cluster.",
    ]


def test_configs_and_ports_can_be_changed_only_while_the_cluster_is_down(user: User) -> None:
    user.up("--config", "log.retention.hours=1")
    configs = user.default / "node-0" / "server.properties"
    assert "log.retention.hours=1\n" in configs.read_text()
    user.topic(user.port, "t")
    out, err, code = user("up", "--config", "log.retention.hours=2")
    assert (out, code) == ("", 1)
    assert err.startswith("--config: node 0 is running, and configs are only read at startup.\n")
    port = free_port()
    out, err, code = user("up", "--port", str(port))
    assert (out, code) == ("", 1)
    assert err.startswith("Node 0 is running, but addresses can only be changed while the cluster is down.\n")

    user("down")
    addresses = ("--port", str(port), "--host", "0.0.0.0", "--advertised-host", "127.0.0.1")
    out, err, code = user("up", *addresses, "--config", "log.retention.hours=2")
    assert (err, code) == ("", 0)
    assert "log.retention.hours=2\n" in configs.read_text()
    assert f"brokers  127.0.0.1:{port}\n" in out
    assert user.topics(port) == ["t"]


@pytest.mark.long
@pytest.mark.parametrize("security", [(), ("--secure",)], ids=["plain", "secure"])
def test_only_a_new_min_isr_replaces_the_dynamic_default(user: User, security: tuple[str, ...]) -> None:
    def change(old: int, new: int) -> tuple[str, int]:
        return f"Changed the cluster's dynamic default of min.insync.replicas from {old} to {new}.\n", 0

    assert user("up", "--port", str(user.port), "--config", "min.insync.replicas=1", *security)[1:] == ("", 0)
    user("down")
    assert user("up", "--config", "min.insync.replicas=2")[1:] == change(1, 2)
    credentials = ("--command-config", f"{user.default}/admin.properties") if security else ()
    words = ["configs", "--alter", "--broker-defaults", "--add-config", "min.insync.replicas=4", "--yes", *credentials]
    assert user.calls.kcli([*words, "-b", f"localhost:{user.port}"], b"", user.directory).returncode == 0
    user("down")
    assert user("up", "--config", "min.insync.replicas=2")[1:] == ("", 0)
    user("down")
    with socket.create_server(("127.0.0.1", user.port)):
        assert user("up", "--config", "min.insync.replicas=3")[2] == 1
    assert user("up")[1:] == change(4, 3)


def test_two_clusters_can_run_at_the_same_time(user: User, tmp_path: Path) -> None:
    user.up()
    other, port = str(tmp_path / "other one"), free_port()
    try:
        out, err, code = user("up", "--dir", other, "--port", str(port))
        assert (err, code) == ("", 0)
        assert f"kcli cluster down --dir '{other}'" in out
        assert responds("127.0.0.1", port)
        assert user("down")[2] == 0
        assert responds("127.0.0.1", port)
        assert user.clusters(tmp_path) == {str(user.default): ["stopped"], other: ["running"]}
        assert re.search(rf"^running +1/1 +localhost:{port} .* MB +\S*other one$", user("status", "--all")[0], re.M)
    finally:
        user("kill", "0", "--dir", other)
    assert user.clusters(tmp_path)[other] == ["crashed"]
    assert user("wipe", "--dir", other, "--yes")[2] == 0
    assert other not in user.clusters(tmp_path)


def port_in_use(port: int, process: str = "") -> str:
    """The beginning of the error. Only Linux shows which process has the port."""
    return f"Port {port} is in use" + (f" by process {process}" if sys.platform == "linux" else ".")


def test_a_copy_of_a_cluster_is_independent(user: User, tmp_path: Path) -> None:
    """The cluster is copied while the original runs, and the copy then runs on other ports."""
    user.up()
    user.topic(user.port, "before")
    copy = str(tmp_path / "copy")
    shutil.copytree(user.default, copy)
    out, err, code = user("up", "--dir", copy)
    assert (out, code) == ("", 1)
    assert err.splitlines()[0].startswith(port_in_use(user.port))
    assert err.splitlines()[1] == f"Free it, or choose other ports: kcli cluster up --port P --dir {copy}"
    port = free_port()
    try:
        assert user("up", "--dir", copy, "--port", str(port))[1:] == ("", 0)
        user.topic(port, "after")
        assert (user.topics(user.port), user.topics(port)) == (["before"], ["after", "before"])
        assert user("down", "--dir", copy)[0] == "Node 0 stopped.\n"
        assert responds("127.0.0.1", user.port)
    finally:
        user("kill", "0", "--dir", copy)


def test_brokers_are_added_and_removed(user: User) -> None:
    user.up("--config", "log.retention.hours=1")
    try:
        out, err, code = user("add", "--rack", "b", "--port", "0")
        assert (err, code) == ("", 0)
        assert out.startswith("Node 1 is up: localhost:")
        configs = (user.default / "node-1" / "server.properties").read_text()
        assert "log.retention.hours=1\n" in configs
        assert "broker.rack=b\n" in configs
        user.topic(user.port, "t", "--replica-assignment", "0,1")
        assert user("remove", "1")[1].splitlines() == [
            "Node 1: still holding replicas of 1 partition.",
            f"First: kcli reassign drain 1 --execute --bootstrap-server localhost:{user.port}; or delete the replicas "
            "as well: --force",
        ]
        assert user("remove", "0")[1].startswith("Node 0 is a controller, ")
        assert user("remove", "1", "--dry-run") == user("remove", "1")
        assert json.loads(user("remove", "1", "--force", "--dry-run", "--output", "json")[0])["wouldChange"] == [
            "remove node 1 and its files",
            "remove replicas of 1 partition",
            "lose the records of 1 partition without another replica",
        ]
        assert user("remove", "1", "--force") == (
            "Node 1 removed.\nReplicas of 1 partition were removed, too.\n"
            "1 partition had no other replica: the records are lost.\n",
            "",
            0,
        )
        user("down")
        out, err, code = user("up", "--brokers", "2")
        assert (out.splitlines()[0], err, code) == ("The cluster is up: 2 nodes.", "", 0)
        assert sorted(path.name for path in user.default.glob("node-*")) == ["node-0", "node-2"]
        listed = user("list-endpoints", "--include-fenced-brokers", "--bootstrap-server", f"localhost:{user.port}")[0]
        assert [line.split()[0] for line in listed.splitlines()] == ["ID", "0", "2"]
        assert user("unregister", "--id", "2", "--yes", "--bootstrap-server", f"localhost:{user.port}")[1:] == ("", 0)
        assert user("remove", "2") == ("Node 2 removed.\n", "", 0)
    finally:
        user("down")


def test_the_failure_of_a_node_that_cannot_start_shows_the_reason(user: User) -> None:
    user.create()
    (user.default / "node-0" / "data" / "meta.properties").unlink()
    out, err, code = user("start", "0")
    assert (out, code) == ("", 1)
    lines = err.splitlines()
    assert lines[0] == "Node 0 ended during startup."
    assert "is not formatted" in lines[-2] or "meta.properties" in lines[-2]
    assert lines[-1] == f"Its log: {user.default / 'node-0' / 'server.log'}"
    assert user.node()["state"] == "crashed"


def test_cluster_up_fails_as_soon_as_one_node_exits(user: User) -> None:
    port = free_ports(1, below=22_000)  # the controller's port, too, is below those of outgoing connections
    with socket.create_server(("127.0.0.1", port + 1)):
        configs = f"metrics.listener=127.0.0.1:{port}"
        _, err, code = user("up", "--port", "0", "--brokers", "2", "--config", configs)
    assert (err.splitlines()[0], code) == ("Node 1 ended during startup.", 1)
    assert f"Cannot listen on metrics.listener=127.0.0.1:{port + 1}: " in err
    user("kill", "0")


@pytest.mark.long
def test_up_names_the_network_partition_that_keeps_a_node_from_the_quorum(user: User) -> None:
    user.create(brokers=3)
    user("partition", "0", "1,2")
    assert user("up")[1:] == (
        "Node 0 has started, but the network partition 0 | 1,2 cuts it off from a majority of the controllers.\n"
        "See: kcli cluster heal\n",
        1,
    )
    user("heal")
    assert user("up")[2] == 0
    user("down")


@pytest.mark.long
def test_start_lists_the_stopped_controllers_that_a_node_waits_for(user: User) -> None:
    user.create(brokers=3)
    waiting = (
        "Node 1 has started and is waiting for a majority of the controllers. Not running: 0, 2 (of 0, 1, 2).\n"
        "See: kcli cluster start 0 2\n"
    )
    assert user("start", "1")[1:] == (waiting, 1)
    assert user("start", "1")[1:] == (waiting, 1), "its process runs already, but it serves no clients"
    user("start", "0", "1")
    assert [node["state"] for node in json.loads(user("status", "--output", "json")[0])["nodes"]] == [
        "running",
        "running",
        "stopped",
    ]
    user("down")


def test_cluster_status_warns_if_kcli_bootstrap_server_points_to_another_cluster(user: User) -> None:
    elsewhere = "localhost:1 (KCLI_BOOTSTRAP_SERVER). To list its brokers: kcli brokers\n"
    _, err, code = user("status", KCLI_BOOTSTRAP_SERVER="localhost:1")
    assert (err.splitlines()[0], code) == (f"There is no cluster in {user.default}.", 1)
    assert err.endswith(f"Other commands use {elsewhere}")
    user.up()
    out, _, _ = user("status", KCLI_BOOTSTRAP_SERVER="localhost:1")
    assert "Other commands use localhost:1 (KCLI_BOOTSTRAP_SERVER)." in out
    assert "Other commands" not in user("status", KCLI_BOOTSTRAP_SERVER=f"localhost:{user.port}")[0]


@pytest.mark.parametrize("offset", [0, 10_000])
def test_a_port_in_use_is_reported_before_files_are_written(offset: int, user: User) -> None:
    """The broker gets exactly the requested port; the controller may get another one."""
    port = free_ports(1, below=22_000)  # the controller's port, too, is below those of outgoing connections
    with socket.create_server(("127.0.0.1", port + offset)):
        out, err, code = user("up", "--port", str(port))
    if offset:
        assert (err, code) == ("", 0)
        assert user.node()["controllerPort"] not in (port + offset, None)
        return
    assert (out, code) == ("", 1)
    assert err.startswith(port_in_use(port, f"{os.getpid()} ("))
    assert not user.default.exists()


def test_a_port_that_was_taken_since_the_last_stop_is_reported(user: User) -> None:
    user.create()
    with socket.create_server(("127.0.0.1", user.port)):
        out, err, code = user("start", "0")
    assert (out, code) == ("", 1)
    assert err.startswith(port_in_use(user.port, f"{os.getpid()} "))
    assert user.node()["state"] == "stopped"


@pytest.mark.parametrize(
    ("line", "words"),
    [
        ("up --brokers 200", "A cluster of 200 nodes is too large for one machine: the maximum is 32."),
        ("up --brokers 0", "--brokers 0: must be at least 1."),
        ("up --config node.id=7", "--config node.id=7: kcli cluster sets node.id itself, for each node"),
        ("up --config log.retention.hours=soon", "--config log.retention.hours=soon: Invalid value soon"),
        ("up --dir=", "--dir is empty."),
        ("up --dir a,b", "a cluster's directory cannot contain a comma."),
        ("status --dir a,b", "a cluster's directory cannot contain a comma."),
        ("down", "There is no cluster in "),
        ("start 0", "There is no cluster in "),
        ("start", "Missing argument 'NODE...'"),
        ("pause x", "'x' is not a valid integer"),
        ("cluster-name", "invalid choice: 'cluster-name' (choose from 'up', "),
    ],
)
def test_invalid_cluster_commands_are_rejected_and_create_nothing(line: str, words: str, user: User) -> None:
    out, err, code = user(*line.split(), *(["--port", str(user.port)] if line.startswith("up") else []))
    assert (out, code) == ("", 1)
    assert words in err.splitlines()[0]
    assert not user.default.exists()


def test_another_process_with_the_pid_of_a_node_is_not_touched(user: User) -> None:
    user.create()
    with subprocess.Popen(["sleep", "60"]) as other_process:
        (user.default / "node-0" / "process").write_text(f"{other_process.pid} 1\n")
        assert user.node()["state"] == "crashed"
        for action in ("kill", "pause", "resume"):
            assert user(action, "0")[1:] == ("Node 0 is not running: it is crashed.\n", 1)
        assert user("stop", "0")[0] == "Node 0 does not run.\n"
        assert other_process.poll() is None
        other_process.kill()


def test_kill_of_an_unknown_node_id_is_rejected(user: User) -> None:
    user.create()
    assert user("kill", "7")[1:] == ("The cluster has no node 7: it has 0.\nSee: kcli cluster status\n", 1)


def test_logs_can_be_followed(user: User) -> None:
    user.up()
    with RunningKcli("cluster", "logs", "0", "-f", XDG_STATE_HOME=str(user.directory)) as following:
        until(lambda: b"is ready" in following.stdout, 30, "the log so far")
        with (user.default / "node-0" / "server.log").open("a") as log:
            log.write("added\n")
        until(lambda: b"\nadded\n" in following.stdout, 30, "the new line")
        following.process.send_signal(signal.SIGINT)
        assert following.wait(30).returncode == 130


class RecordingWorld(World):
    """A cluster that records how it was queried."""

    def describe_cluster(self, *, controllers: bool = False, fenced: bool = False) -> Cluster:
        self.requests.append(f"controllers={controllers} fenced={fenced}")
        return Cluster("8oKgTfwXTvOPGWGdX6gbcQ", 0, (Broker(0, "localhost", 29092),))


@pytest.mark.parametrize(
    ("line", "first", "query"),
    [
        ("cluster-id -b a:1", "Cluster ID: 8oKgTfwXTvOPGWGdX6gbcQ", "controllers=False fenced=False"),
        ("cluster-id -C a:1", "Cluster ID: 8oKgTfwXTvOPGWGdX6gbcQ", "controllers=True fenced=False"),
        ("list-endpoints -C a:1", "ID         HOST      PORT ", "controllers=True fenced=False"),
        ("list-endpoints --include", "ID         HOST      PORT ", "controllers=False fenced=True"),
    ],
)
def test_kafka_cluster_sh_subcommands_print_their_results(line: str, first: str, query: str, tmp_path: Path) -> None:
    world = RecordingWorld()
    out, err, code = run(["cluster", *line.split()], world, tmp_path)
    assert (err, code) == ("", 0)
    assert out.startswith(first)
    assert world.requests == [query]
    out, _, _ = run(["cluster", *line.split(), "--output", "json"], world, tmp_path)
    jsonschema.Draft202012Validator(SCHEMA).validate(json.loads(out))


def test_a_broker_is_unregistered(tmp_path: Path) -> None:
    world = RecordingWorld()
    world.brokers[2] = Broker(2, "localhost", 9094)
    out, err, code = run(["cluster", "unregister", "--id", "2", "--yes"], world, tmp_path)
    assert (out, err, code) == ("Broker 2 is no longer registered.\n", "", 0)
    out, err, code = run(["cluster", "unregister", "--id", "2"], world, tmp_path)
    assert (out, err, code) == ("", "Broker ID 2 is not currently registered\n", 1)


@pytest.mark.parametrize(
    ("line", "words"),
    [
        ("unregister -b a:1", "argument --id/-i is required"),
        (
            "unregister -b a:1 --id one",
            "argument --id/-i: could not convert 'one' to Integer (For input string: \"one\")",
        ),
        (
            "list-endpoints -C a:1 --include-fenced-brokers",
            "The option --include-fenced-brokers is only supported with --bootstrap-server option",
        ),
        (
            "cluster-id -b a:1 -C b:1",
            "argument --bootstrap-controller/-C: not allowed with argument --bootstrap-server/-b",
        ),
        ("cluster-id --command-config none", "Properties file none does not exist."),
    ],
)
def test_invalid_options_of_kafka_cluster_sh_are_rejected(line: str, words: str, tmp_path: Path) -> None:
    out, err, code = run(["cluster", *line.split()], RecordingWorld(), tmp_path)
    assert (out, err.splitlines()[0], code) == ("", words, 1)


def test_a_deprecated_option_prints_a_warning(tmp_path: Path) -> None:
    (tmp_path / "c").write_text("")
    out, _, code = run(["cluster", "cluster-id", "--config", str(tmp_path / "c")], RecordingWorld(), tmp_path)
    assert (out.splitlines()[0].split(".")[0], code) == (
        "Option --config has been deprecated and will be removed in a future version",
        0,
    )


def test_api_versions_option_persists_and_can_only_change_while_the_cluster_is_down(user: User) -> None:
    notice = "Clients get only the API versions of Apache Kafka 2.8.\n"
    assert user.up("--api-versions", "2.8.1").endswith(notice)
    assert "Produce(0): 0 to 9 " in user("api-versions", "--bootstrap-server", f"localhost:{user.port}")[0]
    assert "API versions can only be changed while the cluster is down" in user("up", "--api-versions", "4.4")[1]
    assert notice in user("up")[0]
    user("down")
    assert "API versions" not in user.up("--api-versions", "4.4")


def test_a_command_that_needs_a_broker_fails_while_the_cluster_is_down(user: User) -> None:
    user.create()
    message = f"No broker of the cluster in {user.default} is running.\nSee: kcli cluster status\n"
    assert user("leader", "orders-0") == ("", message, 1)


@pytest.mark.long
@pytest.mark.parametrize("crashes", [False, True])
def test_up_in_the_foreground_ends_with_its_last_node_and_fails_if_that_crashed(user: User, crashes: bool) -> None:
    user.create()
    line = [sys.executable, "-m", "kcli", "cluster", "up", "--foreground", "--dir", str(user.default)]
    with subprocess.Popen(line, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout.readline().startswith("The cluster is up")
            if crashes:
                os.kill(user.node()["pid"], signal.SIGKILL)
            else:
                user("down")
            _, errors = process.communicate(timeout=60)
        finally:
            process.terminate()
    assert (process.returncode, "Node 0 crashed: " in errors) == (int(crashes), crashes)
