"""Follows the partitions of a topic, including those that are added, or get a leader, later."""

from collections.abc import Sequence

from kcli.client.model import TopicPartition
from kcli.client.pipeline.decoding import FetchedBatch
from kcli.errors import few_of
from kcli.monitor.records.selection import Selection
from kcli.records.ranges.offset_range import OffsetRange
from kcli.records.ranges.source import RangeSource

BYTES_PER_S = 20_000_000
METADATA_INTERVAL_MS = 1_000
MAX_BACKLOG = 100_000  # offsets after a pause; with more, the view would not be live for a long time


class LiveReader:
    """Reads the records that arrive in a topic. Every method may raise Failure.

    notices  where `source` puts its notices. Those about an outage are moved to `troubles`, until it is over
    """

    def __init__(self, source: RangeSource, selection: Selection, notices: list[str]) -> None:
        self._source = source
        self._selection = selection
        self._notices = notices
        self._reader = source.read([], follow=True, rate=BYTES_PER_S)
        self._followed: list[TopicPartition] = []
        self._first_partitions = self._all_partitions()
        self._refresh_at_ms = 0.0
        self._troubles: dict[str, None] = {}
        self._trouble_at_ms = 0.0

    def start(self, partitions: Sequence[TopicPartition], paused: Sequence[OffsetRange] | None) -> None:
        """Begin at the ends of these partitions, or where an earlier reader has paused."""
        ranges = self._source.resolve(partitions)
        starts = {part.topic_partition: part.end for part in ranges}
        if paused:
            positions = {part.topic_partition: part.start for part in paused}
            last = max(positions)
            # A higher partition has been added during the pause. A missing lower one had no leader.
            added = {part.topic_partition: part.start for part in ranges if part.topic_partition > last}
            resumed = {
                partition: min(offset, starts[partition]) for partition, offset in (starts | added | positions).items()
            }
            backlog = sum(starts.values()) - sum(resumed.values())
            if backlog > MAX_BACKLOG:
                self._notices.append(f"The {backlog:,} records that arrived during the pause were skipped.")
            else:
                starts = resumed
        for partition, offset in starts.items():
            self._add(partition, offset)

    @property
    def record_count(self) -> int:
        return self._reader.progress().records

    @property
    def troubles(self) -> list[str]:
        waiting = [str(partition) for partition in self._unfollowed()]
        return [*self._troubles, *([f"Not followed yet, for lack of a leader: {few_of(waiting)}."] if waiting else [])]

    def positions(self) -> list[OffsetRange]:
        """Return an empty range at the next offset of each partition."""
        offsets = {partition: self._reader.position(partition) for partition in self._followed}
        return [OffsetRange(*partition, offset, offset) for partition, offset in offsets.items()]

    def poll(self, timeout_ms: float) -> list[FetchedBatch]:
        network = self._source.network
        if network.now_ms() >= self._refresh_at_ms:
            self._refresh_at_ms = network.now_ms() + METADATA_INTERVAL_MS
            network.refresh_metadata(is_in_doubt=False)
            self._follow_new_partitions()
        notice_count = len(self._notices)
        deleted_count = len(self._reader.deleted)
        batches = self._reader.poll(timeout_ms)
        if self._notices[notice_count:] and len(self._reader.deleted) == deleted_count:
            self._troubles |= dict.fromkeys(self._notices[notice_count:])
            self._trouble_at_ms = network.now_ms()
            del self._notices[notice_count:]
        elif self._troubles and self._has_recovered():
            self._troubles.clear()
        return batches

    def _has_recovered(self) -> bool:
        is_current = self._source.network.metadata_at > self._trouble_at_ms
        return is_current and not self._source.without_leader(self._followed)

    def _follow_new_partitions(self) -> None:
        unfollowed = self._unfollowed()
        led = sorted({*unfollowed}.difference(self._source.without_leader(unfollowed)))
        old = [partition for partition in led if partition in self._first_partitions]
        ends = {part.topic_partition: part.end for part in self._source.resolve(old)} if old else {}
        for partition in led:
            self._add(partition, ends.get(partition, 0))

    def _add(self, partition: TopicPartition, offset: int) -> None:
        self._reader.add(OffsetRange(*partition, offset, offset))
        self._followed.append(partition)

    def _unfollowed(self) -> list[TopicPartition]:
        return sorted(self._all_partitions().difference(self._followed))

    def _all_partitions(self) -> set[TopicPartition]:
        """Return the selected partitions in the latest metadata."""
        topic = self._selection.topic
        view = self._source.network.topology.topics.get(topic)
        numbers = view.leaders if view else ()
        return {TopicPartition(topic, number) for number in numbers if self._selection.partition in (None, number)}
