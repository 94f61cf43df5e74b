"""Random topics to be cloned, written by librdkafka, and the comparison of a clone with its source."""

import time
from collections.abc import Iterable, Mapping, Sequence
from random import Random
from typing import NamedTuple

import confluent_kafka

from kcli.client import admin as admin_client
from kcli.client.admin import Admin
from kcli.client.connection import Connection, properties
from kcli.client.model import NewTopic, TopicPartition
from kcli.client.model.groups import CommittedOffset
from kcli.client.model.results import require
from kcli_protocol.records import batch, body
from kcli_protocol.special_timestamps import EARLIEST, LATEST
from tests.support.waiting import until

CODECS = ("none", "gzip", "snappy", "lz4", "zstd")
WAIT_S = 60
DAY_MS = 86_400_000
KEYS = [b"key-%d" % number for number in range(6)]
CONFIGS = {
    "plain": {},
    "stamped": {"message.timestamp.type": "LogAppendTime"},
    "transactions": {},
    "compacted": {"cleanup.policy": "compact", "segment.ms": str(DAY_MS), "min.cleanable.dirty.ratio": "0"},
}
QUICK_CLEANER = {"log.cleaner.backoff.ms": "100"}  # for the source's brokers
Key = tuple[str, int]


def admin_of(bootstrap: str, configs: Mapping[str, str] = {}) -> Admin:
    return admin_client.connect(Connection(properties.parse_addresses(bootstrap), configs))


class RandomTopics:
    """One topic of each kind in CONFIGS, and a group with offsets in them. The seed decides their records."""

    def __init__(self, bootstrap: str, seed: int, replicas: int = 1) -> None:
        self.bootstrap, self.rng, self.group = bootstrap, Random(seed), f"group-{seed}"
        self.names = {kind: f"{kind}-{seed}" for kind in CONFIGS}
        self.partitions = {name: self.rng.randint(1, 3) for name in self.names.values()}
        self.start_ms = time.time_ns() // 1_000_000 - 4 * DAY_MS
        self._clock_ms = self.start_ms
        with admin_of(bootstrap) as admin:
            topics = [
                NewTopic(name, self.partitions[name], replicas, configs=CONFIGS[kind])
                for kind, name in self.names.items()
            ]
            assert not any(isinstance(result, Exception) for result in admin.create_topics(topics))
        self._compact()

    @property
    def topic_partitions(self) -> list[Key]:
        return [TopicPartition(name, index) for name, count in self.partitions.items() for index in range(count)]

    @property
    def options(self) -> list[str]:
        return ["--topic", ",".join(self.partitions), "--group", self.group]

    def random_time(self) -> int:
        return self.rng.randint(self.start_ms + 2 * DAY_MS, self._clock_ms)

    def write(self, rounds: int = 3, value_bytes: int = 30) -> None:
        """Add records and transactions, and move the group."""
        for _ in range(rounds):
            producer = self._producer({"enable.idempotence": self.rng.random() < 0.5})
            for kind in ("plain", "stamped", "transactions", "compacted"):
                self._produce(producer, self.names[kind], value_bytes)
        self._write_transactions(rounds, value_bytes)
        with admin_of(self.bootstrap) as admin:
            until(
                lambda: ends(admin, self.topic_partitions, committed=True) == ends(admin, self.topic_partitions),
                WAIT_S,
                "the markers",
            )
            starts, offsets = ends(admin, self.topic_partitions, EARLIEST), {}
            for partition, (end, _, epoch) in sorted(
                admin.list_offsets(dict.fromkeys(self.topic_partitions, LATEST)).items()
            ):
                offsets[partition] = CommittedOffset(
                    self.rng.randint(starts[partition], end), epoch, f"note {self.rng.random()}"
                )
            assert not any(require(admin.alter_group_offsets({self.group: offsets})[self.group]).values())

    def delete_some(self) -> None:
        """Advance the log start offset of some partitions, usually into the middle of a batch."""
        with admin_of(self.bootstrap) as admin:
            partitions = [
                partition
                for partition in self.topic_partitions
                if partition[0] != self.names["compacted"] and self.rng.random() < 0.6
            ]
            admin.delete_records(
                {partition: self.rng.randint(0, end // 2) for partition, end in sorted(ends(admin, partitions).items())}
            )

    def _producer(self, configs: Mapping[str, object]) -> confluent_kafka.Producer:
        common = {"bootstrap.servers": self.bootstrap, "compression.type": self.rng.choice(CODECS), "linger.ms": 50}
        quick = {"retry.backoff.ms": 10, "batch.num.messages": self.rng.randint(3, 12), "log_level": 2}
        producer = confluent_kafka.Producer(common | quick | dict(configs))
        producer.list_topics(timeout=WAIT_S)  # else each new topic waits a second for its metadata
        return producer

    def _produce(self, producer: confluent_kafka.Producer, topic: str, value_bytes: int) -> None:
        rng, errors = self.rng, []
        for _ in range(rng.randint(1, 25)):
            self._clock_ms += rng.randint(0, 20)
            producer.produce(
                topic,
                None if rng.random() < 0.1 else rng.randbytes(rng.randint(0, value_bytes)) * 3,
                rng.choice(KEYS if topic == self.names["compacted"] else [None, *KEYS]),
                rng.randrange(self.partitions[topic]),
                timestamp=self._clock_ms - rng.randint(0, 30),  # not always in order
                headers=[("h", rng.choice([None, b"", b"v"]))] * rng.randint(0, 2),
                on_delivery=lambda error, _: error and errors.append(error),
            )
        assert (producer.flush(WAIT_S), errors) == (0, [])

    def _write_transactions(self, rounds: int, value_bytes: int) -> None:
        """Two producers, whose transactions overlap."""
        producers = [self._producer({"transactional.id": f"{self.group}-{number}"}) for number in range(2)]
        for producer in producers:
            producer.init_transactions(WAIT_S)
        for _ in range(rounds):
            for producer in producers:
                producer.begin_transaction()
            for producer in (*producers, self.rng.choice(producers)):
                self._produce(producer, self.names["transactions"], value_bytes)
            for producer in self.rng.sample(producers, 2):
                self.rng.choice([producer.commit_transaction, producer.abort_transaction])(WAIT_S)

    def _compact(self) -> None:
        """Fill a segment, close it by a later record, and wait for its compaction. No later segment is closed."""
        name, producer = self.names["compacted"], self._producer({})
        for _ in range(3):
            self._produce(producer, name, 30)
        self._clock_ms += 2 * DAY_MS
        partitions = [TopicPartition(name, index) for index in range(self.partitions[name])]
        for _, index in partitions:
            producer.produce(name, b"", b"next segment", index, timestamp=self._clock_ms)
        assert producer.flush(WAIT_S) == 0

        def is_compacted(partition: Key) -> bool:
            record_keys = [stored.record.key for stored in stored_records(admin, partition)]
            return len(record_keys) == len(set(record_keys))

        with admin_of(self.bootstrap) as admin:
            until(lambda: all(map(is_compacted, partitions)), WAIT_S, f"the compaction of {name}")


class Stored(NamedTuple):
    """A record or a marker with the header and the bytes of its batch."""

    record: batch.Record
    head: batch.Header
    data: bytes


def ends(admin: Admin, partitions: Iterable[Key], time: int = LATEST, *, committed: bool = False) -> dict[Key, int]:
    positions = admin.list_offsets(dict.fromkeys(partitions, time), committed_only=committed)
    return {partition: position.offset for partition, position in positions.items()}


def _fetched(data: bytes, offset: int) -> list[Stored]:
    batches = [(head, data[at : at + head.size]) for at, head in batch.headers(data)]
    records = [Stored(record, head, whole) for head, whole in batches for record in body.of_batch(whole)]
    return [stored for stored in records if stored.record.offset >= offset]


def stored_records(admin: Admin, partition: Key) -> list[Stored]:
    """Return all records and markers stored in a partition, including aborted records."""
    offset, end, records = ends(admin, [partition], EARLIEST)[partition], ends(admin, [partition])[partition], []
    while offset < end:
        data = admin.read_records([(partition, offset)])[partition, offset]
        records += _fetched(data, offset)
        offset = max(head.next_offset for _, head in batch.headers(data))
    return records


def consumed(bootstrap: str, partitions: Sequence[Key], isolation_level: str) -> dict[Key, list[tuple]]:
    """Read each partition to its end with librdkafka, and return the records by partition."""
    configs = {"bootstrap.servers": bootstrap, "group.id": "nobody", "enable.auto.commit": False, "log_level": 2}
    reading = {"enable.partition.eof": True, "check.crcs": True, "fetch.wait.max.ms": 10}
    consumer = confluent_kafka.Consumer(configs | reading | {"isolation.level": isolation_level})
    records, unfinished = {partition: [] for partition in partitions}, set(partitions)
    try:
        consumer.assign(
            [confluent_kafka.TopicPartition(*partition, confluent_kafka.OFFSET_BEGINNING) for partition in partitions]
        )
        while unfinished:
            message = consumer.poll(WAIT_S)
            assert message is not None, f"no end of {unfinished}"
            partition = message.topic(), message.partition()
            if message.error():
                assert message.error().code() == confluent_kafka.KafkaError._PARTITION_EOF, message.error()
                unfinished.discard(partition)
            else:
                content = message.timestamp(), message.key(), message.value(), message.headers()
                records[partition].append((message.offset(), message.leader_epoch(), *content))
    finally:
        consumer.close()
    return records


def assert_same(
    topics: RandomTopics, clone: str, starts: Mapping[Key, int], end_offsets: Mapping[Key, int], isolation_level: str
) -> int:
    """Assert that the clone behaves like the source between these offsets. Returns the clone's record count.

    The group has the source's offsets, but one beyond the clone's end has no leader epoch.
    """
    partitions = topics.topic_partitions
    for level in ("read_committed", "read_uncommitted"):
        source_level = "read_committed" if "read_committed" in (level, isolation_level) else level
        expected = {
            partition: [record for record in records if starts[partition] <= record[0] < end_offsets[partition]]
            for partition, records in consumed(topics.bootstrap, partitions, source_level).items()
        }
        assert consumed(clone, partitions, level) == expected, level
    with admin_of(topics.bootstrap) as source, admin_of(clone) as local:
        assert (ends(local, partitions, EARLIEST), ends(local, partitions)) == (starts, end_offsets)
        group_offsets = {
            partition: committed._replace(leader_epoch=-1) if committed.offset > end_offsets[partition] else committed
            for partition, committed in source.list_group_offsets([topics.group])[topics.group].items()
        }
        assert local.list_group_offsets([topics.group]) == {topics.group: group_offsets}
        for partition in partitions:
            originals = [
                stored
                for stored in stored_records(source, partition)
                if starts[partition] <= stored[0].offset < end_offsets[partition]
            ]
            if isolation_level == "read_committed":
                offsets = {record[0] for record in expected[partition]}
                originals = [stored for stored in originals if stored.record.offset in offsets]
            _assert_same_batches(originals, stored_records(local, partition), isolation_level)
            _assert_same_fetches(
                local, partition, originals, range(starts[partition], end_offsets[partition]), topics.rng
            )
            _assert_same_times(source, local, partition, originals, topics.rng)
    return sum(map(len, expected.values()))


def _assert_same_batches(originals: Sequence[Stored], copies: Sequence[Stored], isolation_level: str) -> None:
    assert [stored.record for stored in copies] == [stored.record for stored in originals]
    for original, copy in zip(originals, copies, strict=True):
        ours, theirs = copy.head, original.head
        assert (ours.codec, ours.partition_leader_epoch) == (theirs.codec, theirs.partition_leader_epoch)
        assert (ours.producer_id, ours.producer_epoch) == (theirs.producer_id, theirs.producer_epoch)
        is_whole = (ours.base_offset, ours.last_offset) == (theirs.base_offset, theirs.last_offset)
        if is_whole and not theirs.has_delete_horizon:  # each replica of the source has its own horizon
            first = batch.CRC_FROM + 2 if theirs.is_transactional and isolation_level == "read_committed" else 0
            assert copy.data[first:] == original.data[first:]


def _assert_same_fetches(
    local: Admin, partition: Key, originals: Sequence[Stored], offsets: range, rng: Random
) -> None:
    """Assert that a fetch from any offset, even in a gap, begins with the next record."""
    for (_, offset), data in local.read_records([(partition, offset) for offset in _some(offsets, rng)]).items():
        expected = next((stored.record for stored in originals if stored.record.offset >= offset), None)
        assert next((stored.record for stored in _fetched(data, offset)), None) == expected, (partition, offset)


def _assert_same_times(source: Admin, local: Admin, partition: Key, originals: Sequence[Stored], rng: Random) -> None:
    """Assert that a timestamp lookup finds the first copied record, and agrees with the source if that was copied."""
    offsets = {stored.record.offset for stored in originals}
    for timestamp in _some(sorted({stored.record.timestamp + step for stored in originals for step in (0, 1)}), rng):
        expected = next((stored.record.offset for stored in originals if stored.record.timestamp >= timestamp), -1)
        ours, theirs = (admin.list_offsets({partition: timestamp})[partition] for admin in (local, source))
        assert ours.offset == expected, (partition, timestamp)
        assert ours == theirs or theirs.offset not in offsets, (partition, timestamp)


def _some(values: Sequence[int], rng: Random, limit: int = 40) -> Sequence[int]:
    return values if len(values) <= limit else [values[0], values[-1], *rng.sample(values, limit)]
