"""Requests on Apache Kafka that would delete a partition's only live in-sync replica.

They come between the crash of a broker and its fencing, or after the fencing, until that broker is in sync again.
"""

import json
import os
from contextlib import ExitStack
from pathlib import Path
from subprocess import CompletedProcess

from kcli.client.model import Partition
from kcli.printing import print_result
from tests.support.apache_kafka.kafka_releases import ZOOKEEPER_RELEASE, ReleaseCluster
from tests.support.servers.broker import RunningKcli
from tests.support.waiting import SLOW_STEP_S, until
from tests.support.workloads.clients import IN_ORDER, consume, produce

LIVE, THROTTLED, CRASHING = 0, 1, 2
COMMAND_S = 180
FETCH_BYTES = 20_000
# The sessions are longer than kcli's default wait, so it has to read them. A busy machine also needs the time.
BROKER_CONFIGS = {
    "broker.session.timeout.ms": "36000",
    "zookeeper.session.timeout.ms": "36000",
    "replica.lag.time.max.ms": "120000",
    "replica.fetch.max.bytes": str(FETCH_BYTES),
}
VALUES = [os.urandom(10_000) for _ in range(300)]
PLANS = {"executed": [CRASHING], "applied": [CRASHING], "cancelled": [LIVE, THROTTLED]}
# Kafka 2.8 does not reliably throttle the replicas that a topic has listed since its creation.
PREPARATION = (
    f"topics create executed applied --replica-assignment {CRASHING}:{LIVE}",
    f"topics create cancelled --replica-assignment {CRASHING}",
    f"configs alter cancelled --add-config follower.replication.throttled.replicas=0:{THROTTLED}",
    f"configs --alter --broker {THROTTLED} --add-config follower.replication.throttled.rate=1",
)
COMMANDS = {
    "executed": "reassign execute executed.json --additional --yes",
    "applied": "reassign apply applied.json --yes",
    "cancelled": "reassign cancel cancelled.json --preserve-throttles",
}
# The throttles stand for a large partition. Without unclean elections, a KRaft controller would protect it.
LAGGING_PREPARATION = (
    f"topics create moving --replica-assignment {CRASHING} --config unclean.leader.election.enable=true",
    f"configs alter moving --add-config follower.replication.throttled.replicas=[0:{THROTTLED},0:{CRASHING}]",
    f"configs --alter --broker {THROTTLED} --add-config follower.replication.throttled.rate=1",
    f"configs --alter --broker {CRASHING} --add-config follower.replication.throttled.rate=1",
)


class User:
    """Runs kcli in a directory, and connects to the broker that never fails."""

    def __init__(self, cluster: ReleaseCluster, directory: Path) -> None:
        self._bootstrap = cluster.brokers[LIVE].bootstrap
        self._directory = directory

    def start(self, line: str) -> RunningKcli:
        environment = {"KCLI_BOOTSTRAP_SERVER": self._bootstrap, "XDG_STATE_HOME": str(self._directory)}
        return RunningKcli(*line.split(), cwd=self._directory, **environment)

    def run(self, line: str, exit_code: int = 0) -> CompletedProcess[bytes]:
        with self.start(line) as command:
            result = command.wait(COMMAND_S)
        assert result.returncode == exit_code, result
        return result

    def expect_rejection(self, line: str, reason: bytes) -> None:
        for option in ("--dry-run", "--yes"):
            result = self.run(f"{line} {option}", exit_code=1)
            assert reason in result.stdout + result.stderr, result

    def save_plan(self, topic: str, replicas: list[int]) -> None:
        plan = {"version": 1, "partitions": [{"topic": topic, "partition": 0, "replicas": replicas}]}
        (self._directory / f"{topic}.json").write_text(json.dumps(plan))

    def fill(self, topic: str) -> None:
        assert not produce(self._bootstrap, topic, VALUES, config=IN_ORDER | {"batch.size": FETCH_BYTES}).errors

    def values(self, topic: str) -> list[bytes | None]:
        return [record.value for record in consume(self._bootstrap, topic, partition=0)]


def check_unfenced_broker(version: str, directory: Path) -> None:
    """Each command has a topic of its own. They run together, after one crash."""
    with ReleaseCluster(version, directory, properties=BROKER_CONFIGS) as cluster:
        if version == ZOOKEEPER_RELEASE:
            _move_controller_away(cluster)
        user = User(cluster, directory)
        for line in PREPARATION:
            user.run(line)
        cluster.wait_until_in_sync()
        for topic, replicas in PLANS.items():
            user.fill(topic)
            user.save_plan(topic, replicas)
        user.run("reassign execute cancelled.json --yes")
        until(lambda: LIVE in _partition(cluster, "cancelled").isr, COMMAND_S, "one new replica", SLOW_STEP_S)

        cluster.brokers[CRASHING].kill()
        with ExitStack() as running:
            commands = {topic: running.enter_context(user.start(line)) for topic, line in COMMANDS.items()}
            results = {topic: command.wait(COMMAND_S) for topic, command in commands.items()}

        for topic, result in results.items():
            assert LIVE in _partition(cluster, topic).replicas, f"the only live replica was deleted: {result}"
            assert b"The controller has fenced" in result.stderr, f"the command began after the fencing: {result}"
            assert result.returncode == 1, result
            assert user.values(topic) == VALUES
    print_result(f"{version}: execute, apply and cancel keep the live replica while a crashed broker is not fenced")


def check_lagging_original(version: str, directory: Path) -> None:
    """The original replica of a moving partition stops, misses records, and is still behind after its restart."""
    with ReleaseCluster(version, directory, properties=BROKER_CONFIGS) as cluster:
        user = User(cluster, directory)
        for line in LAGGING_PREPARATION:
            user.run(line)
        cluster.wait_until_in_sync()
        user.fill("moving")
        user.save_plan("moving", [LIVE, THROTTLED])
        user.run("reassign execute moving.json --yes")
        until(lambda: LIVE in _partition(cluster, "moving").isr, COMMAND_S, "one new replica", SLOW_STEP_S)
        cluster.brokers[CRASHING].stop()
        until(lambda: CRASHING not in _live_brokers(cluster), COMMAND_S, "the fencing", SLOW_STEP_S)
        user.fill("moving")

        if version == ZOOKEEPER_RELEASE:
            user.save_plan("moving", [THROTTLED])
            user.expect_rejection("reassign execute moving.json --additional", b"Keep the current leader")
            print_result(f"{version}: a second plan without the only in-sync replica is rejected")

        cluster.brokers[CRASHING].start()
        until(lambda: CRASHING in _live_brokers(cluster), COMMAND_S, "the restart", SLOW_STEP_S)
        assert _partition(cluster, "moving").isr == (LIVE,), "a throttled replica has caught up"
        for line in ("reassign cancel moving.json", "reassign rollback", "reassign stop"):
            user.expect_rejection(line, b"unclean leader election")
        assert user.values("moving") == 2 * VALUES
    print_result(f"{version}: cancel, rollback and stop keep all records while a restarted broker catches up")


def _move_controller_away(cluster: ReleaseCluster) -> None:
    """The crashing broker must not be the controller: kcli waits for a successor for less than these long sessions."""
    cluster.brokers[CRASHING].stop()
    until(lambda: CRASHING not in _live_brokers(cluster), COMMAND_S, "another controller", SLOW_STEP_S)
    cluster.brokers[CRASHING].start()
    cluster.wait_until_in_sync()


def _live_brokers(cluster: ReleaseCluster) -> set[int]:
    with cluster.admin(cluster.brokers[LIVE]) as admin:
        return {broker.id for broker in admin.describe_cluster().brokers}


def _partition(cluster: ReleaseCluster, topic: str) -> Partition:
    with cluster.admin(cluster.brokers[LIVE]) as admin:
        return admin.describe_topics([topic])[0].partitions[0]
