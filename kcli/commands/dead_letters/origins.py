"""The topics that letters came from: their partitions, and the records that letters refer to."""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence

from kcli.commands.dead_letters import plan
from kcli.commands.dead_letters.plan import Letter
from kcli.common.ranges.offset_range import Key, OffsetRange
from kcli.common.ranges.source import RangeSource, UnknownTopic
from kcli.errors import Refused
from kcli.plan.internal_topics import is_internal
from kcli_protocol.errors import ErrorCode
from kcli_protocol.records.batch import Record

MAX_GAP = 1_000  # offsets between two originals that are read to save a request
MAX_NAME_LENGTH = 249


class Origins:
    """`problems` says why nothing can be sent to a topic; `unreadable` topics may not be read."""

    def __init__(self, cluster: RangeSource) -> None:
        self._cluster = cluster
        self._partitions: dict[str, int] = {}
        self.problems: dict[str, str] = {}
        self.unreadable: set[str] = set()

    def partitions(self, topic: str) -> int:
        """The number of partitions; 0: see `problems`. No topic is created. Raises Failure."""
        if topic not in self._partitions:
            self._partitions[topic] = 0
            if len(topic) > MAX_NAME_LENGTH or is_internal(topic):
                self.problems[topic] = "the origin is no topic that clients can write to"
                return 0
            try:
                self._partitions[topic] = len(self._cluster.partitions([topic]))
            except (UnknownTopic, Refused) as failure:
                self.problems[topic] = failure.message
        return self._partitions[topic]

    def originals(self, letters: Iterable[Letter]) -> dict[tuple[str | None, int | None, int | None], Record]:
        """The records that are still there, by topic, partition and offset. Raises Failure."""
        offsets = defaultdict[str, defaultdict[Key, set[int]]](lambda: defaultdict(set))
        for letter in letters:
            _, topic, partition, offset, *_ = letter.cause
            if topic and partition is not None and offset is not None and partition < self.partitions(topic):
                offsets[topic][topic, partition].add(offset)
        records: dict[tuple[str | None, int | None, int | None], Record] = {}
        for topic in offsets.keys() - self.unreadable:
            try:
                records |= {(*key, record.offset): record for key, record in self._read(offsets[topic])}
            except Refused as refusal:
                if refusal.code != ErrorCode.TOPIC_AUTHORIZATION_FAILED:
                    raise
                self.unreadable.add(topic)
        return records

    def _read(self, offsets: Mapping[Key, set[int]]) -> Iterable[tuple[Key, Record]]:
        for log in self._cluster.resolve(list(offsets)):
            present = sorted(offset for offset in offsets[log.key] if log.start <= offset < log.end)
            for start, end in plan.offset_runs(present, MAX_GAP):
                for batch in self._cluster.read([OffsetRange(*log.key, start, end)]):
                    if _has_any(present, batch.start, batch.end):
                        yield from ((log.key, row) for row in batch.records() if row.offset in offsets[log.key])


def _has_any(offsets: Sequence[int], start: int, end: int) -> bool:
    return bisect_left(offsets, start) < bisect_left(offsets, end)
