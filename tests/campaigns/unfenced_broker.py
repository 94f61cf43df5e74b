"""Shrinks and a cancellation on Apache Kafka, between the crash of a broker and its fencing.

Each command has a topic of its own, whose only live replica it would delete. They run together, after one crash.
"""

import json
import os
from contextlib import ExitStack
from pathlib import Path

from kcli.client.model import Partition
from kcli.printing import print_result
from tests.support.apache_kafka.kafka_releases import ReleaseCluster
from tests.support.servers.broker import RunningKcli
from tests.support.waiting import SLOW_STEP_S, until
from tests.support.workloads.clients import consume, produce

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
PREPARATION = (
    f"topics create executed applied --replica-assignment {CRASHING}:{LIVE}",
    f"topics create cancelled --replica-assignment {CRASHING} "
    f"--config follower.replication.throttled.replicas=0:{THROTTLED}",
    f"configs --alter --broker {THROTTLED} --add-config follower.replication.throttled.rate=1",
)
COMMANDS = {
    "executed": "reassign execute executed.json --additional --yes",
    "applied": "reassign apply applied.json --yes",
    "cancelled": "reassign cancel cancelled.json --preserve-throttles",
}


def check_unfenced_broker(version: str, directory: Path) -> None:
    with ReleaseCluster(version, directory, properties=BROKER_CONFIGS) as cluster:
        bootstrap = cluster.brokers[LIVE].bootstrap

        def start(line: str) -> RunningKcli:
            environment = {"KCLI_BOOTSTRAP_SERVER": bootstrap, "XDG_STATE_HOME": str(directory)}
            return RunningKcli(*line.split(), cwd=directory, **environment)

        def run(line: str) -> None:
            with start(line) as command:
                result = command.wait(COMMAND_S)
            assert result.returncode == 0, result

        for line in PREPARATION:
            run(line)
        cluster.wait_until_in_sync()
        for topic, replicas in PLANS.items():
            assert not produce(bootstrap, topic, VALUES, config={"batch.size": FETCH_BYTES, "acks": "all"}).errors
            plan = {"version": 1, "partitions": [{"topic": topic, "partition": 0, "replicas": replicas}]}
            (directory / f"{topic}.json").write_text(json.dumps(plan))
        run("reassign execute cancelled.json --yes")
        until(lambda: LIVE in _partition(cluster, "cancelled").isr, COMMAND_S, "one new replica", SLOW_STEP_S)

        cluster.brokers[CRASHING].kill()
        with ExitStack() as running:
            commands = {topic: running.enter_context(start(line)) for topic, line in COMMANDS.items()}
            results = {topic: command.wait(COMMAND_S) for topic, command in commands.items()}

        for topic, result in results.items():
            assert LIVE in _partition(cluster, topic).replicas, f"the only live replica was deleted: {result}"
            assert b"The controller has fenced" in result.stderr, f"the command began after the fencing: {result}"
            assert result.returncode == 1, result
            assert [record.value for record in consume(bootstrap, topic, partition=0)] == VALUES
    print_result(f"{version}: execute, apply and cancel keep the live replica while a crashed broker is not fenced")


def _partition(cluster: ReleaseCluster, topic: str) -> Partition:
    with cluster.admin(cluster.brokers[LIVE]) as admin:
        return admin.describe_topics([topic])[0].partitions[0]
