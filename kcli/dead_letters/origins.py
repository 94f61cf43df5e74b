"""The origin topics of dead-letter records: their partitions, configs and original records."""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import NamedTuple

from kcli.client.admin import Admin
from kcli.client.model import ConfigResource, TopicPartition
from kcli.client.pipeline.decoding import Corrupt
from kcli.client.transport import request_trace
from kcli.dead_letters import plan
from kcli.dead_letters.plan import DeadLetter
from kcli.errors import BrokerError
from kcli.records.ranges import key_hash
from kcli.records.ranges.offset_range import OffsetRange
from kcli.records.ranges.source import RangeSource, UnknownTopic
from kcli.topics.plan.internal_topics import POLICY, is_internal
from kcli_protocol.errors import ErrorCode
from kcli_protocol.records.batch import Record

MAX_GAP = 1_000  # offsets between two originals that are read to save a request
MAX_NAME_LENGTH = 249
# The bytes of the originals that are in memory at once, unless a single one has more.
MAX_ORIGINALS_BYTES = 32 << 20
MAX_BYTES_CONFIG = "max.message.bytes"

# The original topic, partition and offset in the headers of a dead-letter record.
Place = tuple[str | None, int | None, int | None]


class OriginConfig(NamedTuple):
    """Whether a topic is compacted, and its max.message.bytes; None if that is unknown."""

    is_compacted: bool | None = None
    max_bytes: int | None = None


class Origins:
    """Cached metadata and configs of the topics that dead-letter records originally came from.

    `problems` maps a topic to the reason why it cannot be produced to; `unreadable` lists the topics that the user may
    not read.
    """

    def __init__(self, cluster: RangeSource, admin: Admin) -> None:
        self._cluster = cluster
        self._admin = admin
        self._hash_names: dict[str, str] = {}
        self._configs: dict[str, OriginConfig] = {}
        self._partitions: dict[str, int] = {}
        self.problems: dict[str, str] = {}
        self.unreadable: set[str] = set()

    def partitions(self, topic: str) -> int:
        """Return a topic's partition count, without auto-creating the topic. Raises Failure.

        If the topic cannot be produced to, return 0 and record the reason in `problems`.
        """
        if topic not in self._partitions:
            self._partitions[topic] = 0
            if len(topic) > MAX_NAME_LENGTH or is_internal(topic):
                self.problems[topic] = "the origin is not a topic that clients can produce to"
                return 0
            try:
                self._partitions[topic] = len(self._cluster.partitions([topic]))
            except (UnknownTopic, BrokerError) as failure:
                self.problems[topic] = failure.message
        return self._partitions[topic]

    def configs(self, topic: str) -> OriginConfig:
        """Return a topic's compaction flag and max.message.bytes, unless DescribeConfigs is denied. Raises Failure."""
        if topic not in self._configs:
            resource = ConfigResource("topic", topic)
            with request_trace.optional_requests():
                response = self._admin.describe_configs([resource], [POLICY, MAX_BYTES_CONFIG])[resource]
            if isinstance(response, BrokerError):
                return self._configs.setdefault(topic, OriginConfig())
            values = {config.name: config.value or "" for config in response}
            max_bytes = int(values[MAX_BYTES_CONFIG]) if values.get(MAX_BYTES_CONFIG, "").isdecimal() else None
            self._configs[topic] = OriginConfig("compact" in values.get(POLICY, ""), max_bytes)
        return self._configs[topic]

    def hash_name(self, topic: str) -> str:
        """Return the hash that has placed a topic's last keys; Java's if that is unknown. Raises Failure."""
        if topic not in self._hash_names:
            keys: key_hash.KeysByPartition = {}
            try:
                with request_trace.optional_requests():
                    keys = key_hash.last_keys(self._cluster, topic) if self.partitions(topic) > 1 else {}
            except BrokerError as error:
                if error.code != ErrorCode.TOPIC_AUTHORIZATION_FAILED:
                    raise
            likely = key_hash.recognize(keys, self.partitions(topic))
            self._hash_names[topic] = likely.name if likely.fits else key_hash.JAVA_HASH
        return self._hash_names[topic]

    def with_originals(self, dead_letters: Sequence[DeadLetter]) -> Iterator[tuple[DeadLetter, Record | None]]:
        """Yield each dead-letter record with the record that failed, fetched from the source topic.

        The second item is None if the failed record is not needed, or is gone. Raises Failure.
        """
        originals = self._originals([*filter(plan.reads_original, dead_letters)])
        if originals is None:
            yield from self.with_originals(dead_letters[: len(dead_letters) // 2])
            yield from self.with_originals(dead_letters[len(dead_letters) // 2 :])
            return
        for dead_letter in dead_letters:
            place = dead_letter.cause.origin, dead_letter.cause.partition, dead_letter.cause.offset
            yield dead_letter, originals.get(place) if plan.reads_original(dead_letter) else None

    def _originals(self, dead_letters: Sequence[DeadLetter]) -> dict[Place, Record] | None:
        """Fetch from the origin topics the failed records that these dead-letter records refer to.

        Returns None if together they exceed MAX_ORIGINALS_BYTES.
        """
        offsets = defaultdict[str, defaultdict[TopicPartition, set[int]]](lambda: defaultdict(set))
        for dead_letter in dead_letters:
            _, topic, partition, offset, *_ = dead_letter.cause
            if topic and partition is not None and offset is not None and partition < self.partitions(topic):
                offsets[topic][TopicPartition(topic, partition)].add(offset)
        records = dict[Place, Record]()
        size = 0
        for topic in offsets.keys() - self.unreadable:
            try:
                for tp, record in self._read(offsets[topic]):
                    size += plan.size_of(record)
                    if records and size > MAX_ORIGINALS_BYTES:
                        return None
                    records[*tp, record.offset] = record
            except BrokerError as error:
                if error.code != ErrorCode.TOPIC_AUTHORIZATION_FAILED:
                    raise
                self.unreadable.add(topic)
        return records

    def _read(self, offsets: Mapping[TopicPartition, set[int]]) -> Iterable[tuple[TopicPartition, Record]]:
        for log in self._cluster.resolve(list(offsets)):
            present = sorted(offset for offset in offsets[log.topic_partition] if log.start <= offset < log.end)
            for start, end in plan.offset_runs(present, MAX_GAP):
                for batch in self._cluster.read([OffsetRange(*log.topic_partition, start, end)]):
                    if _has_any(present, batch.start, batch.end):
                        # Dead-letter records whose originals are in a corrupt batch are reported as having no original.
                        with suppress(Corrupt):
                            yield from (
                                (log.topic_partition, record)
                                for record in batch.records()
                                if record.offset in offsets[log.topic_partition]
                            )


def _has_any(offsets: Sequence[int], start: int, end: int) -> bool:
    return bisect_left(offsets, start) < bisect_left(offsets, end)
