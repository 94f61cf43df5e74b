"""Draining one of four brokers under a throttle, with killed clients, Ctrl-C, and a broker that dies.

The client is a separate process, as it is for a user. The remaining scenarios run against the in-memory cluster.
"""

import json
import signal
from collections.abc import Callable, Mapping
from pathlib import Path
from subprocess import CompletedProcess
from typing import Any

from kcli.reassignments.throttles.throttle_configs import FOLLOWER_RATE
from tests.conformance.campaign.checks import Bench
from tests.support.servers.broker import RunningKcli, kcli
from tests.support.servers.cluster import Cluster
from tests.support.servers.nodes import SMALL_INTERNAL_TOPICS, Node
from tests.support.waiting import SLOW_STEP_S, until
from tests.support.workloads.clients import consume, produce

NODES, PARTITIONS, RECORDS = 4, 4, 200
RECORD = bytes(10_000)
SLOW, FAST = "150kB", "20MB"
WAIT_S = 60
POLL_INTERVAL = ("--interval", "100")


class Moved(Cluster):
    """A cluster with two topics, `orders` and `audit`.

    `orders` has 2 MB per partition and a replica of each partition on broker 3; `audit` has none.
    """

    def __init__(self, directory: Path, make: type[Node], configs: Mapping[str, str] = {}) -> None:
        super().__init__(directory / "nodes", brokers=NODES, properties={**SMALL_INTERNAL_TOPICS, **configs}, make=make)
        self.directory = directory

    def fill(self) -> None:
        placed = ",".join(["3:0", "0:3", "1:3", "3:2"])
        assert self.run("topics", "--create", "--topic", "orders", "--replica-assignment", placed)[1] == 0
        assert self.run("topics", "--create", "--topic", "audit", "--replica-assignment", "0:1")[1] == 0
        for partition in range(PARTITIONS):
            values = [b"%d-%d-" % (partition, number) + RECORD for number in range(RECORDS)]
            produce(self.bootstrap, "orders", values, partition=partition)

    def run(self, tool: str, *args: str) -> tuple[str, int]:
        done = kcli(
            tool, "--bootstrap-server", self.bootstrap, *args, cwd=self.directory, XDG_STATE_HOME=str(self.directory)
        )
        return _output_and_code(done)

    def part(self, *args: str) -> tuple[str, int]:
        """Run a subcommand of `kcli reassign`, and return its output and exit code."""
        word, *rest = args
        done = kcli(
            "reassign", word, "--bootstrap-server", self.bootstrap, *rest,
            cwd=self.directory, XDG_STATE_HOME=str(self.directory), seconds=120,
        )  # fmt: skip
        return _output_and_code(done)

    def begin(self, *args: str) -> RunningKcli:
        word, *rest = args
        line = ("reassign", word, "--bootstrap-server", self.bootstrap, *rest)
        return RunningKcli(*line, cwd=self.directory, XDG_STATE_HOME=str(self.directory))

    def moving(self) -> list[Any]:
        output, _ = self.run("reassign", "--list", "--output", "json")
        return list(json.loads(output[: output.rindex("}") + 1])["reassignments"])

    def holds(self, broker: int) -> list[int]:
        """Return the partitions of `orders` that have a replica on the broker."""
        view = self.view(self.nodes[0])
        assert view
        return [
            partition.id for topic in view.topics if topic.name == "orders" for partition in topic.partitions
            if broker in partition.replicas
        ]  # fmt: skip


def _output_and_code(result: CompletedProcess[bytes]) -> tuple[str, int]:
    return (result.stdout + result.stderr).decode(), result.returncode


def emptied(cluster: Moved) -> None:
    """A broker is drained although the clients are killed, and gets its replicas back."""
    output, code = cluster.part("drain", "3", "--throttle", SLOW, "--plan-file", "plan.json")
    assert (code, "4 partitions to change, 4 new replicas, 8.0 MB to copy" in output) == (0, True), output
    assert cluster.holds(3) == [0, 1, 2, 3], "a dry run moves nothing"

    with cluster.begin("apply", "plan.json", "--throttle", SLOW, "--batch-size", "2", *POLL_INTERVAL) as client:
        until(lambda: len(cluster.moving()) == 2, WAIT_S, "the first batch to move", SLOW_STEP_S)
        client.process.kill()

    with cluster.begin(
        "apply", "plan.json", "--batch-size", "2", "--throttle", SLOW, "--watch", *POLL_INTERVAL
    ) as client:
        until(lambda: b"copied" in client.stdout + client.stderr, WAIT_S, "a word on how far it is")
        client.process.send_signal(signal.SIGINT)
        interrupted_output, code = _output_and_code(client.wait(WAIT_S))
    assert code == 130, interrupted_output
    assert f"Resume with: kcli reassign apply plan.json --throttle {SLOW} --batch-size 2 " in interrupted_output
    assert "Still moving, with the throttle: orders-" in interrupted_output, interrupted_output
    assert "Would clear the throttle of topic orders." in cluster.part("unthrottle", "--force", "--dry-run")[0]

    output, code = cluster.part("apply", "plan.json", "--batch-size", "2", "--throttle", FAST, *POLL_INTERVAL)
    assert (code, "4 partitions are where the plan wants them." in output) == (0, True), output
    assert cluster.holds(3) == []
    assert cluster.part("unthrottle")[0] == "No throttle is set.\n"
    for partition in range(PARTITIONS):
        assert len(consume(cluster.bootstrap, "orders", partition=partition)) == RECORDS

    output, code = cluster.part("rollback", *POLL_INTERVAL)
    assert (code, "The throttles have been cleared." in output) == (0, True), output
    assert cluster.holds(3) == [0, 1, 2, 3]
    view = cluster.view(cluster.nodes[0])
    assert view
    assert view.leaders("orders") == {0: 3, 1: 0, 2: 1, 3: 3}


def stopped(cluster: Moved) -> None:
    """With --abort-on, the run stops when partitions outside the plan become under-replicated, and continues later."""
    output, code = cluster.part("drain", "3", "--plan-file", "plan.json")
    assert code == 0, output
    limits = ("--throttle", "1kB", "--batch-size", "2", "--abort-on", "under-replicated")
    with cluster.begin("apply", "plan.json", *limits, *POLL_INTERVAL) as client:
        until(lambda: len(cluster.moving()) == 2, WAIT_S, "the first batch to move", SLOW_STEP_S)
        cluster.nodes[1].kill()
        aborted_output, code = _output_and_code(client.wait(WAIT_S))
    assert code == 1, aborted_output
    assert "Stopped: broker 1 is no longer alive; under-replicated outside the plan: audit-0." in aborted_output, (
        aborted_output
    )
    cluster.nodes[1].start()
    assert cluster.moving() == []
    output, code = cluster.part("apply", "plan.json", "--throttle", "none", *POLL_INTERVAL)
    assert code == 0, output
    assert cluster.holds(3) == []


def steered(cluster: Moved) -> None:
    """Other commands on the same machine change the throttle of a running reassignment, stop it, and roll it back."""
    assert cluster.part("drain", "3", "--plan-file", "plan.json")[1] == 0
    with cluster.begin("apply", "plan.json", "--throttle", "1kB", "--batch-size", "1", *POLL_INTERVAL) as client:
        until(cluster.moving, WAIT_S, "the first move to begin", SLOW_STEP_S)
        assert cluster.part("throttle", "2kB")[1] == 0
        until(lambda: b"2.0 kB/s by another command" in client.stderr, WAIT_S, "the run to adopt the rate")
        output, code = cluster.part("stop")
        assert (code, "Stopped the run" in output) == (0, True), output
        output, code = _output_and_code(client.wait(WAIT_S))
    assert (code, "Stopped by another command." in output, cluster.moving()) == (1, True, []), output

    with cluster.begin("apply", "plan.json", *POLL_INTERVAL) as client:
        until(cluster.moving, WAIT_S, "the run to resume", SLOW_STEP_S)
        assert len(cluster.moving()) == 1, "the run keeps its batch size"
        output, code = cluster.part("rollback", "--throttle", FAST, *POLL_INTERVAL)
        assert (code, client.wait(WAIT_S).returncode) == (0, 1), output
    assert (cluster.holds(3), cluster.moving()) == ([0, 1, 2, 3], [])
    assert cluster.part("unthrottle")[0] == "No throttle is set.\n"


def shared(cluster: Moved) -> None:
    """Two operators share a cluster with a permanent throttle; one rolls back a move to a broker that has died."""
    standing = ("configs", "--entity-type", "brokers", "--entity-name", "2")
    assert cluster.run(*standing, "--alter", "--add-config", f"{FOLLOWER_RATE}=70000000")[1] == 0
    for name, topic, replicas in (("long", "orders", [0, 2]), ("short", "audit", [0, 3])):
        entry = {"topic": topic, "partition": 0, "replicas": replicas}
        (cluster.directory / f"{name}.json").write_text(json.dumps({"version": 1, "partitions": [entry]}))
    with cluster.begin("apply", "long.json", "--throttle", "1kB", *POLL_INTERVAL) as client:
        until(cluster.moving, WAIT_S, "the long move to begin", SLOW_STEP_S)
        line = (
            "reassign",
            "apply",
            "short.json",
            "--throttle",
            FAST,
            "--bootstrap-server",
            cluster.bootstrap,
            *POLL_INTERVAL,
        )
        with RunningKcli(*line, cwd=cluster.directory, XDG_STATE_HOME=str(cluster.directory / "other")) as other:
            output, code = _output_and_code(other.wait(WAIT_S))
        assert (code, "A lower throttle of 1.0 kB/s stays on brokers 0, 3." in output) == (0, True), output
        assert f":{FOLLOWER_RATE}=01000" in cluster.run(*standing[:-1], "3", "--describe")[0]
        client.process.kill()
    cluster.nodes[2].stop()
    output, code = cluster.part("rollback", *POLL_INTERVAL)
    assert "Cancelled the reassignments in progress: orders-0." in output, output
    assert (code, "The throttle on broker 2 was not cleared: it is not alive." in output) == (1, True), output
    assert "Replicas: 3,0\t" in cluster.run("topics", "--describe", "--topic", "orders")[0]
    cluster.nodes[2].start()
    until(lambda: cluster.part("unthrottle", "--leftovers")[1] == 0, WAIT_S, "broker 2 to be back", SLOW_STEP_S)
    until(lambda: f"{FOLLOWER_RATE}=70000000 " in cluster.run(*standing, "--describe")[0], WAIT_S, "the standing rate")


def superseded(cluster: Moved) -> None:
    """A reassignment whose new target is its original replicas never completes, so a rollback cancels it first."""
    for name, replicas in (("there", [0, 2]), ("back", [3, 0])):
        entry = {"topic": "orders", "partition": 0, "replicas": replicas}
        (cluster.directory / f"{name}.json").write_text(json.dumps({"version": 1, "partitions": [entry]}))
        execute = ("--execute", "--additional", "--throttle", "1000", "--reassignment-json-file", f"{name}.json")
        assert cluster.run("reassign", *execute)[1] == 0
    [move] = cluster.moving()
    assert (move["replicas"], move["addingReplicas"], move["removingReplicas"]) == ([3, 0, 2], [2], [2])
    output, code = cluster.part("apply", "back.json", *POLL_INTERVAL)
    assert (code, cluster.moving()) == (0, []), output


def on(make: type[Node]) -> Callable[[Bench], str]:
    """Return a conformance check that runs all scenarios on nodes of one kind."""

    def check(bench: Bench) -> str:
        for scenario in (emptied, stopped, steered, shared, superseded):
            with Moved(bench.directory / f"safe-{scenario.__name__}", make) as cluster:
                cluster.fill()
                scenario(cluster)
        return "a drain, a run that aborts, a run that is stopped, two operators, and a superseded move"

    return check
