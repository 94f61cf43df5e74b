"""kcli, Java's consumer and librdkafka continue from one another's commits, on a KRaft release of Apache Kafka.

Only the newest release takes commits by topic id, and kcli's commits must have leader epochs either way.
"""

import os
import signal
from pathlib import Path

from kcli.client.model import TopicPartition
from kcli.client.model.groups import CommittedOffset
from kcli.printing import print_result
from tests.support.apache_kafka import kafka
from tests.support.apache_kafka.kafka_releases import ZOOKEEPER_RELEASE, ReleaseCluster
from tests.support.servers.broker import RunningKcli
from tests.support.waiting import SLOW_STEP_S, until
from tests.support.workloads.clients import create_topic, librdkafka_consumer, produce

COMMAND_S = 120
TOPIC = "orders"


def values(prefix: str, count: int) -> list[bytes]:
    return [f"{prefix}{number}".encode() for number in range(count)]


class Readers:
    """Each reader joins a group, reads some records of the topic, commits them, and leaves."""

    def __init__(self, cluster: ReleaseCluster, directory: Path) -> None:
        self._cluster = cluster
        self._directory = directory
        self.kcli_messages = b""  # of its last run

    def start_kcli(self, *arguments: str) -> RunningKcli:
        return RunningKcli(
            *arguments, KCLI_BOOTSTRAP_SERVER=self._cluster.bootstrap, XDG_STATE_HOME=str(self._directory)
        )

    def run_kcli(self, *arguments: str, exit_code: int = 0) -> list[bytes]:
        with self.start_kcli(*arguments) as command:
            result = command.wait(COMMAND_S)
        assert result.returncode == exit_code, result
        self.kcli_messages = result.stderr
        return result.stdout.split()

    def kcli(self, group: str, count: int) -> list[bytes]:
        return self.run_kcli("consume", TOPIC, "--group", group, "--from-beginning", "--max-messages", str(count))

    def stop_and_reset(self, group: str, advice: str) -> None:
        """Expect kcli to stop at the loss, and run the reset that it prints after these words."""
        assert self.run_kcli("consume", TOPIC, "--unread-by", group, exit_code=1) == [b"new3"]
        preview = self.kcli_messages.decode().partition("replaced them: kcli ")[2].splitlines()[0].split()
        assert self.run_kcli(*preview) == values("new", 3)
        assert b"diverged" in self.run_kcli("groups", "describe", group)
        assert self.run_kcli("consume", TOPIC, "--group", group, "--until", "latest", exit_code=1) == []
        assert b"orders-0 has lost its records from offset 5 on" in self.kcli_messages, self.kcli_messages
        self.run_kcli(*self.kcli_messages.decode().partition(f" {advice}: kcli ")[2].splitlines()[0].split())

    def java(self, group: str, count: int) -> list[bytes]:
        selection = ("--topic", TOPIC, "--group", group, "--from-beginning", "--max-messages", str(count))
        result = kafka.tool("console-consumer", "--bootstrap-server", self._cluster.bootstrap, *selection)
        assert result.returncode == 0, result
        return result.stdout.split()

    def librdkafka(self, group: str, count: int) -> list[bytes]:
        configs = {"group.id": group, "auto.offset.reset": "earliest", "enable.partition.eof": False, "log_level": 2}
        with librdkafka_consumer(self._cluster.bootstrap, configs) as consumer:
            consumer.subscribe([TOPIC])
            messages = consumer.consume(count, COMMAND_S)
            assert [message.error() for message in messages] == [None] * count
            consumer.commit(messages[-1], asynchronous=False)
        return [message.value() for message in messages]


class Campaign:
    def __init__(self, cluster: ReleaseCluster, directory: Path) -> None:
        self._cluster = cluster
        (self._broker,) = cluster.brokers
        self._readers = Readers(cluster, directory)

    def take_turns(self) -> None:
        """kcli hands over at the last record of a leader epoch, and within the next one."""
        readers = self._readers
        create_topic(self._cluster.bootstrap, TOPIC)
        self._produce(values("a", 2))
        self._broker.restart()
        self._produce(values("b", 3))
        for other in (readers.java, readers.librdkafka):
            group = f"turns-{other.__name__}"
            assert readers.kcli(group, 2) == values("a", 2)
            assert self._committed(group) == CommittedOffset(2, 0)
            assert other(group, 1) + readers.kcli(group, 1) == values("b", 2)
            assert b"has lost" not in readers.kcli_messages, readers.kcli_messages
            assert other(group, 1) == [b"b2"]

    def lose_records(self) -> None:
        """The log loses the offsets 5 to 7 after all groups have read them, and then gets four new records."""
        readers = self._readers
        segment = self._broker.data / f"{TOPIC}-0" / f"{0:020}.log"
        size = segment.stat().st_size
        self._produce(values("lost", 3))
        others = (readers.java, readers.librdkafka)
        for other in others:
            name = other.__name__
            assert other(f"from-{name}", 8) == other(f"only-{name}", 8) == readers.kcli(f"to-{name}", 8)
        assert readers.kcli("only-kcli", 8) == readers.kcli("no-rewind", 8)
        self._broker.stop()
        os.truncate(segment, size)
        self._broker.start()
        self._produce(values("new", 4))
        for other in others:
            name = other.__name__
            readers.stop_and_reset(f"from-{name}", "run")
            assert readers.kcli(f"from-{name}", 4) == values("new", 4)
            # With an epoch, a client treats kcli's commit like its own.
            expected = other(f"only-{name}", 1)
            assert other(f"to-{name}", 1) == expected, name
            print_result(f"{self._cluster.version}: after a loss, {name} continues kcli's group with {expected}")
        readers.stop_and_reset("only-kcli", "run")
        assert readers.kcli("only-kcli", 4) == values("new", 4)
        readers.stop_and_reset("no-rewind", "instead")
        assert readers.kcli("no-rewind", 1) == [b"new3"]

    def recreate_topic(self) -> None:
        """A paused member must not commit its offset 9 in a new topic, which has more records than that."""
        readers = self._readers
        options = ("--group", "late", "--from-beginning", "-X", "auto.commit.interval.ms=600000")
        with readers.start_kcli("consume", TOPIC, *options) as member:
            until(lambda: b"new3" in member.stdout, COMMAND_S, "all records", SLOW_STEP_S)
            member.process.send_signal(signal.SIGSTOP)
            readers.run_kcli("topics", "delete", TOPIC, "--yes")
            readers.run_kcli("topics", "create", TOPIC)
            self._produce(values("again", 12))
            member.process.send_signal(signal.SIGTERM)
            member.process.send_signal(signal.SIGCONT)
            printed = member.wait(COMMAND_S).stdout
        assert b"again0" in printed or readers.java("late", 1) == [b"again0"]

    def _produce(self, records: list[bytes]) -> None:
        assert not produce(self._cluster.bootstrap, TOPIC, records).errors

    def _committed(self, group: str) -> CommittedOffset:
        with self._cluster.admin() as admin:
            return admin.list_group_offsets([group])[group][TopicPartition(TOPIC, 0)]


def check_commits(version: str, directory: Path) -> None:
    if version == ZOOKEEPER_RELEASE:  # there, the restart of the only broker begins no new leader epoch
        return
    with ReleaseCluster(version, directory, brokers=1, properties={"group.initial.rebalance.delay.ms": "0"}) as cluster:
        campaign = Campaign(cluster, directory)
        campaign.take_turns()
        campaign.lose_records()
        campaign.recreate_topic()
    print_result(f"{version}: kcli, Java and librdkafka continue from one another's commits")
