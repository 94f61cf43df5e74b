"""Reassignments on four nodes: kcli against Apache Kafka's brokers, Kafka's tool against kcli's; and throttled moves.

A throttle keeps a reassignment running while it is listed, rejected when resubmitted, given a new throttle, and
canceled. kcli and Kafka's tool take turns on Kafka's nodes, and must print the same output.
"""

import json
import subprocess
from collections.abc import Callable, Sequence
from pathlib import Path

from tests.conformance.campaign.checks import Bench
from tests.support import ROOT
from tests.support.apache_kafka import kafka
from tests.support.golden_files import records, walks
from tests.support.servers.broker import kcli
from tests.support.servers.cluster import Cluster, Make

WALK = ROOT / "tests" / "golden" / "walks" / "reassign-partitions.record"
NODES = 4
HEAP = ("-Xmx256m", "-Xms256m")
TOOL = "reassign-partitions"


class SmallKafkaBroker(kafka.KafkaBroker):
    """A broker with little memory, so that four fit on a small machine."""

    def start_command(self) -> list[str]:
        logging = f"-Dlog4j2.configurationFile={kafka.libs().parent}/broker.xml"
        return [*kafka.java("kafka.Kafka", *HEAP, logging), str(self.config)]

    def stop(self) -> int:
        # In a clean shutdown the last nodes would wait for a quorum that is gone, and their data is not needed.
        self.kill()
        return 0


def walk(make: Make, *, theirs: bool) -> Callable[[Bench], str]:
    """Return a check that replays the recorded reassignment on nodes from `make`.

    The check uses Kafka's tools if `theirs`, and otherwise kcli.
    """

    def check(bench: Bench) -> str:
        directory = bench.directory / f"walk-{'tool' if theirs else 'kcli'}"
        directory.mkdir()
        with Cluster(directory / "nodes", brokers=NODES, make=make) as cluster:
            place = records.Place(directory, cluster.bootstrap)

            def run(tool: str, args: Sequence[str], stdin: bytes) -> subprocess.CompletedProcess[bytes]:
                if theirs:
                    return kafka.tool(tool, *args, stdin=stdin, cwd=directory)
                return kcli(tool, *args, stdin=stdin, cwd=directory, XDG_STATE_HOME=str(directory))

            calls = walks.play(records.parse(WALK.read_text()), place, run, {})
        return f"{calls} calls print the same"

    return check


def side_by_side(bench: Bench) -> str:
    """Compare the output of kcli and Kafka's tool for moves between brokers and between log directories.

    The moves run on Kafka's nodes.
    """
    directory = bench.directory / "side-by-side"
    directory.mkdir()
    cluster = Cluster(directory / "nodes", brokers=NODES, make=SmallKafkaBroker)
    for node in cluster.nodes:
        node.properties["log.dirs"] = f"{node.data},{node.data}-more"
    with cluster:
        pair = Pair(directory, cluster.bootstrap)
        pair.kcli("topics", "--create", "--topic", "slow", "--replica-assignment", "0:1:2")
        walks.fill(cluster.bootstrap, "slow")
        _between_brokers(pair)
        _between_directories(pair, f"{cluster.nodes[0].data}-more", str(cluster.nodes[0].data))
    return f"{pair.compared} calls print the same"


class Pair:
    """kcli and Kafka's tool on one cluster."""

    def __init__(self, directory: Path, bootstrap: str) -> None:
        self.directory, self.bootstrap, self.compared = directory, bootstrap, 0

    def write(self, name: str, *partitions: dict[str, object]) -> tuple[str, str]:
        (self.directory / name).write_text(json.dumps({"version": 1, "partitions": partitions}))
        return "--reassignment-json-file", name

    def kcli(self, tool: str, *args: str) -> tuple[str, int]:
        command = (tool, "--bootstrap-server", self.bootstrap, *args)
        result = kcli(*command, cwd=self.directory, XDG_STATE_HOME=str(self.directory))
        return result.stdout.decode(), result.returncode

    def theirs(self, *args: str) -> tuple[str, int]:
        result = kafka.tool(TOOL, "--bootstrap-server", self.bootstrap, *args, cwd=self.directory)
        return result.stdout.decode(), result.returncode

    def same(self, *args: str) -> str:
        """Run kcli and Kafka's tool, assert that output and exit code are equal, and return the output."""
        ours, theirs = self.kcli(TOOL, *args), self.theirs(*args)
        assert ours == theirs, f"{' '.join(args)}\nkcli:\n{ours}\nKafka's tool:\n{theirs}"
        self.compared += 1
        return ours[0]


def _between_brokers(pair: Pair) -> None:
    plan = pair.write("slow.json", {"topic": "slow", "partition": 0, "replicas": [0, 1, 3]})
    output, code = pair.kcli(TOOL, "--execute", *plan, "--throttle", "1kB")
    assert code == 0, output
    assert "adding: 3. removing: 2." in pair.same("--list")
    assert "is still in progress." in pair.same("--verify", "--preserve-throttles", *plan)
    assert "--additional" in pair.same("--execute", *plan)
    again = pair.same("--execute", *plan, "--additional", "--throttle", "2000")
    assert "limit was set to 2000 B/s" in again
    output, code = pair.kcli(TOOL, "--cancel", *plan, "--preserve-throttles")
    assert (code, output.splitlines()[0]) == (0, "Successfully cancelled partition reassignment for: slow-0")
    pair.same("--verify", "--preserve-throttles", *plan)
    pair.same("--cancel", *plan)
    pair.same("--list")


def _between_directories(pair: Pair, target: str, home: str) -> None:
    output, _ = pair.theirs("--verify", *pair.write("where.json", _placed(target)))
    if "completed successfully" in output:
        target, home = home, target
    plan, back = pair.write("there.json", _placed(target)), pair.write("back.json", _placed(home))
    output, code = pair.kcli(TOOL, "--execute", *plan, "--replica-alter-log-dirs-throttle", "1000")
    moved = f"Successfully started moving log directory to {target} for replica slow-0 with broker 0 \n"
    assert (code, output.endswith(moved)) == (0, True), output
    assert "Reassignment of replica slow-0-0 is still in progress." in pair.same("--verify", *plan)
    assert f"is being moved to log dir {target} instead of {home}." in pair.same("--verify", *back)
    output, code = pair.kcli(TOOL, "--cancel", *plan)
    assert (code, f"moving log directory to {home} for replica slow-0" in output) == (0, True), output
    assert f"is not being moved from log dir {home} to {target}." in pair.same("--verify", *plan)
    assert "completed successfully." in pair.same("--verify", *back)
    nowhere = pair.write("nowhere.json", _placed("/nowhere"))
    output, code = pair.kcli(TOOL, "--execute", *nowhere)
    assert (code, output.splitlines()[-1]) == (1, "Error: Failed to alter dir for slow-0-0"), output


def _placed(path: str) -> dict[str, object]:
    return {"topic": "slow", "partition": 0, "replicas": [0, 1, 2], "log_dirs": [path, "any", "any"]}
