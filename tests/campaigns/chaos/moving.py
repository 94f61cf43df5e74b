"""python -m tests.campaigns.chaos.moving: reassignments under load, while brokers are killed.

All that a campaign judges, and: every reassignment ends, and no broker keeps the directory of a replica that it lost.
`--rate BYTES` moves one partition at that rate instead, as a user does it (`kcli reassign-partitions --throttle`), and
holds the time that it takes against what the rate says. `--apply` drains a broker with `kcli reassign apply` instead,
which is interrupted, resumed while a broker is killed, and rolled back.
"""

import argparse
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from random import Random
from time import monotonic

from kcli.client.admin import connect
from kcli.client.admin.kafka_admin import KafkaAdmin
from kcli.client.connection import Connection
from kcli.client.model import TopicPartition
from kcli.errors import Failure
from tests.campaigns.chaos.campaign import TOPIC, Campaign, Plan, Report
from tests.campaigns.chaos.faults import Fault
from tests.support.servers.broker import kcli
from tests.support.servers.cluster import Cluster
from tests.support.servers.nodes import HOST, SLOW_FENCING
from tests.support.servers.throttles import has_throttles
from tests.support.waiting import until
from tests.support.workloads.clients import consume, create_topic, produce
from tests.support.workloads.history import Anomaly

BROKERS, PARTITIONS, REPLICAS = 4, 100, 3
CANCELS, END_S, REQUEST_TIMEOUT_MS = 0.5, 120, 5_000
MOVED_BYTES, VALUE_BYTES = 60_000_000, 100_000
MIN_RATIO, MAX_RATIO = 0.9, 1.3  # allowed duration of a move, as a multiple of bytes / rate
DRAINED_PARTITIONS, DRAINED = 8, 3
ATTEMPTS = 3


class Moving(Campaign):
    def __init__(self, plan: Plan, directory: Path, seed: int, say: Callable[[str], None]) -> None:
        super().__init__(plan, directory, seed, say)
        self.moves = self.cancels = 0
        for node in self.cluster.nodes:
            node.properties["log.segment.delete.delay.ms"] = "1000"

    def _inflict(self, fault: Fault) -> None:
        targets = {
            TopicPartition(TOPIC, index): self.rng.sample(range(BROKERS), REPLICAS)
            for index in range(self.plan.partitions)
        }
        self.moves += self._reassign(targets)
        if self.rng.random() < CANCELS:  # cancel at once, before the moves complete
            self.cancels += self._reassign(dict.fromkeys(self.rng.sample(list(targets), len(targets) // 2)))
        self._never.wait(self.rng.uniform(0, 0.2))
        super()._inflict(fault)

    def _reassign(self, targets: Mapping[tuple[str, int], Sequence[int] | None]) -> int:
        """Request reassignments, and return how many the controller accepted.

        Without a response, some may have begun.
        """
        with suppress(Failure), admin_of(self.cluster) as admin:
            return sum(rejected is None for rejected in admin.alter_partition_reassignments(targets).values())
        return 0

    def _in_sync(self, seconds: float, when: str) -> None:
        def ended() -> bool:
            with suppress(Failure), admin_of(self.cluster) as admin:
                return not admin.list_partition_reassignments()
            return False

        until(ended, END_S, f"the end of all moves, {when}")
        super()._in_sync(seconds, when)

    def _compare(self) -> None:
        super()._compare()
        targets = {
            (replica, f"{topic.name}-{partition.id}")
            for topic in self.view.topics
            for partition in topic.partitions
            for replica in partition.replicas
        }
        for node in self.cluster.nodes:
            for directory in sorted(node.data.glob(f"{TOPIC}-*")):
                if (node.node_id, directory.name) not in targets:
                    self.report.anomalies.append(Anomaly("left-over", f"node {node.node_id}", directory.name))


def admin_of(cluster: Cluster) -> KafkaAdmin:
    places = tuple((HOST, node.port) for node in cluster.brokers)
    configs = {"request.timeout.ms": str(REQUEST_TIMEOUT_MS), "default.api.timeout.ms": str(REQUEST_TIMEOUT_MS)}
    return connect(Connection(places, configs))


def campaign(directory: Path, seed: int, seconds: float) -> int:
    """Run the campaign. A run without anomalies is repeated if librdkafka has failed in it."""
    for attempt in range(1, ATTEMPTS + 1):
        report = _run_once(directory / f"attempt-{attempt}", seed, seconds)
        if report.anomalies:
            return 1
        if not report.client_fault:
            return 0
        say(f"Attempt {attempt} of {ATTEMPTS} is inconclusive: {report.client_fault}.")
    return 2


def _run_once(directory: Path, seed: int, seconds: float) -> Report:
    plan = Plan(seconds, BROKERS, kinds=("kill",), partitions=PARTITIONS)
    moving = Moving(plan, directory, seed, say)
    report = moving.run()
    say(f"{len(report.faults)} faults, {report.acknowledged} acknowledged, {moving.moves} moves, "
        f"{moving.cancels} cancelled, {len(report.anomalies)} anomalies")  # fmt: skip
    for anomaly in report.anomalies[:20]:
        say(f"  {anomaly}")
    return report


def measured(directory: Path, rate: int) -> int:
    """Move a partition from one broker to another at `rate` bytes a second."""
    with Cluster(directory, brokers=3) as cluster:
        create_topic(cluster.bootstrap, TOPIC, 1, 2)
        values = [b"%09d" % n + bytes(VALUE_BYTES) for n in range(MOVED_BYTES // VALUE_BYTES)]
        sent = produce(cluster.bootstrap, TOPIC, values)
        assert not sent.errors, sent.errors
        view = cluster.view()
        assert view is not None
        before = next(topic for topic in view.topics if topic.name == TOPIC).partitions[0].replicas
        new = next(broker for broker in range(3) if broker not in before)
        plan = directory / "plan.json"
        assignment = {"topic": TOPIC, "partition": 0, "replicas": [before[0], new]}
        plan.write_text(json.dumps({"version": 1, "partitions": [assignment]}))
        common = ("--bootstrap-server", cluster.bootstrap, "--reassignment-json-file", str(plan))
        began = monotonic()
        output = kcli("reassign-partitions", *common, "--execute", "--throttle", str(rate))
        assert output.returncode == 0, output.stderr.decode()

        def ended() -> bool:
            with admin_of(cluster) as admin:
                return not admin.list_partition_reassignments()

        until(ended, 10 * MOVED_BYTES / rate, "the end of the move")
        took, expected = monotonic() - began, MOVED_BYTES / rate
        verified = kcli("reassign-partitions", *common, "--verify")
        say(verified.stdout.decode())
        say(f"{MOVED_BYTES} bytes at {rate} took {took:.2f} s, {took / expected:.2f} of bytes / rate")
        return 0 if MIN_RATIO <= took / expected <= MAX_RATIO and verified.returncode == 0 else 1


def applied(directory: Path, seed: int) -> int:
    """Drain a broker with an automatic throttle and one move per broker, despite Ctrl-C and kill -9; then roll back."""
    os.environ["XDG_STATE_HOME"] = str(directory)
    with Cluster(directory, brokers=BROKERS, controllers=1, properties=SLOW_FENCING) as cluster:
        create_topic(cluster.bootstrap, TOPIC, DRAINED_PARTITIONS, 2)
        values = [b"%09d" % n + bytes(VALUE_BYTES) for n in range(MOVED_BYTES // VALUE_BYTES // 4)]
        for partition in range(DRAINED_PARTITIONS):
            assert not produce(cluster.bootstrap, TOPIC, values, partition=partition).errors
        plan, before = str(directory / "plan.json"), _replicas(cluster)
        common = ("--bootstrap-server", cluster.bootstrap, "--throttle", "auto", "--moves-per-broker", "1")
        assert kcli("reassign", "drain", str(DRAINED), "--plan-file", plan, *common).returncode == 0

        def run(*words: str, during_a_move: Callable[[subprocess.Popen[bytes]], None] | None = None) -> int:
            command = [sys.executable, "-m", "kcli", "reassign", *words, *common, "--abort-on", "none"]
            with subprocess.Popen(command, stdin=subprocess.DEVNULL, preexec_fn=_heed_interrupts) as process:
                if during_a_move:
                    until(lambda: _receivers(cluster), END_S, "a move")
                    during_a_move(process)
                until(lambda: _receivers(cluster) is not None and process.poll() is not None, END_S, "the end of a run")
            with admin_of(cluster) as admin:
                if process.returncode == 0:
                    until(lambda: not has_throttles(admin), REQUEST_TIMEOUT_MS / 1000, "no throttle to be left")
                else:
                    assert has_throttles(admin) or not admin.list_partition_reassignments()
            return process.returncode

        def kill_and_start(_: object) -> None:
            victim = Random(seed).choice(cluster.brokers)
            say(f"kill -9 of broker {victim.node_id}")
            victim.kill()
            victim.start()

        assert run("apply", plan, during_a_move=lambda process: process.send_signal(signal.SIGINT)) == 130
        assert run("apply", plan, during_a_move=kill_and_start) == 0
        assert not any(DRAINED in replicas for replicas in _replicas(cluster))
        assert run("rollback") == 0
        assert _replicas(cluster) == before
        for partition in range(DRAINED_PARTITIONS):
            assert [record.value for record in consume(cluster.bootstrap, TOPIC, partition=partition)] == values
    return 0


def _heed_interrupts() -> None:
    """Restore the default SIGINT handler: a shell's background job ignores SIGINT, and so would its children."""
    signal.signal(signal.SIGINT, signal.SIG_DFL)


def _replicas(cluster: Cluster) -> list[tuple[int, ...]]:
    with admin_of(cluster) as admin:
        return [partition.replicas for partition in admin.describe_topics([TOPIC])[0].partitions]


def _receivers(cluster: Cluster) -> Counter[int] | None:
    """Count the partitions moving to each broker, asserting at most one.

    Return None if the cluster does not respond.
    """
    with suppress(Failure), admin_of(cluster) as admin:
        receivers = Counter(broker for move in admin.list_partition_reassignments() for broker in move.adding)
        assert max(receivers.values(), default=0) <= 1, f"more than one move to a broker: {receivers}"
        return receivers
    return None


def say(line: str) -> None:
    sys.stdout.write(line + "\n")
    sys.stdout.flush()


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.campaigns.chaos.moving", description=__doc__)
    parser.add_argument("--seconds", type=float, default=120)
    parser.add_argument("--seed", type=int, default=None)
    parser.add_argument("--rate", type=int, help="measure one move at so many bytes a second")
    parser.add_argument("--apply", action="store_true", help="interrupt, resume and roll back one plan")
    args = parser.parse_args()
    seed = args.seed if args.seed is not None else Random().randrange(1 << 30)
    directory = Path(tempfile.mkdtemp(prefix="kcli-moving-"))
    try:
        if args.apply:
            code = applied(directory, seed)
        else:
            code = measured(directory, args.rate) if args.rate else campaign(directory, seed, args.seconds)
    except (AssertionError, TimeoutError) as e:
        say(f"{e}\nseed {seed}, kept in {directory}")
        return 1
    if code:
        say(f"seed {seed}, kept in {directory}")
    else:
        shutil.rmtree(directory)
    return code


if __name__ == "__main__":
    sys.exit(main())
