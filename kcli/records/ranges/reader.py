"""Reads offset ranges, and returns their batches: those of each partition in order."""

from collections.abc import Iterable, Iterator, Mapping

from kcli.client.consumer.fetcher import Fetcher, OffsetOutOfRange
from kcli.client.consumer.truncation import NO_EPOCH, LogPosition
from kcli.client.model import TopicPartition
from kcli.client.pipeline.client_settings import FetchSettings
from kcli.client.pipeline.decoding import Corrupt, FetchedBatch
from kcli.client.pipeline.network import FOREVER_MS, Network
from kcli.client.transport.deadlines import in_seconds
from kcli.errors import Failure, Unreachable, few_of
from kcli.records.ranges.leaderless import LeaderlessPartitions
from kcli.records.ranges.offset_range import OffsetRange, ReadProgress
from kcli_protocol.errors import ErrorCode
from kcli_protocol.special_timestamps import EARLIEST

# A request for the offset after a log's last record waits at the broker, and delays later ones on its connection.
SHORT_WAIT_MS = 2
# For reading with limited throughput.
MIN_RESPONSE_BYTES = 1 << 14
RESPONSES_PER_SECOND = 4


def without_waiting(settings: FetchSettings) -> FetchSettings:
    """The settings for reading records that are known to be there."""
    return settings._replace(max_wait_ms=SHORT_WAIT_MS, min_bytes=1)


class RangeReader:
    """Iterate over it, or call `poll` until `is_finished`. A batch's `start` and `end` are cut to its range.

    Transaction markers and batches without records are left out; with read_committed, aborted records too.

    follow   whether to read on after the ends of the ranges, until `stop`
    rate     the most bytes a second
    after    positions that were found earlier: reading fails if the logs have lost records before the ranges since
    deleted  the parts of the ranges that the cluster deleted before they were read
    """

    def __init__(
        self,
        network: Network,
        settings: FetchSettings,
        ranges: Iterable[OffsetRange],
        *,
        follow: bool = False,
        rate: int | None = None,
        after: Mapping[TopicPartition, LogPosition] | None = None,
    ) -> None:
        if rate is not None:
            response_bytes = max(rate // RESPONSES_PER_SECOND, MIN_RESPONSE_BYTES)
            settings = settings._replace(max_bytes=min(settings.max_bytes, response_bytes))
        self._network = network
        self._follow = follow
        self._rate = rate
        self._timeout_ms = settings.api_ms
        self._fetcher = Fetcher(network, (settings if follow else without_waiting(settings))._replace(reset="none"))
        self._leaderless = LeaderlessPartitions(network, self._fetcher, tuple)
        self._ranges: dict[TopicPartition, OffsetRange] = {}
        self._unfinished: dict[TopicPartition, int] = {}  # with their positions after the last poll
        self._log_positions: dict[TopicPartition, LogPosition] = {}
        self._checked_metadata_ms = network.metadata_at
        self._missing_topics: set[str] = set()
        self._records = self._bytes = 0
        self._paused_until_ms = self._waited_ms = 0.0
        self._is_stopped = False
        self.deleted: list[OffsetRange] = []
        for offset_range in ranges:
            self.add(offset_range)
        for key, position in (after or {}).items():
            if (start := self._unfinished.get(key)) is not None and start <= position.offset:
                self._fetcher.continue_at(key, position.moved_back(start))

    def pass_over_damaged(self) -> list[tuple[FetchedBatch, Corrupt]]:
        """Do not fail at batches with a wrong CRC; returns the list to which they are added."""
        self._fetcher.damaged = []
        return self._fetcher.damaged

    def add(self, offset_range: OffsetRange) -> None:
        """Read one more range; of a partition that is read already, this one instead."""
        self.drop(offset_range.key)
        self._ranges[offset_range.key] = offset_range
        if offset_range.length > 0 or self._follow:
            self._unfinished[offset_range.key] = offset_range.start
            self._fetcher.assign({offset_range.key: offset_range.start})

    def drop(self, key: TopicPartition) -> None:
        """Read no more of a partition; its range ends at its position."""
        if key in self._unfinished:
            self._ranges[key] = self._ranges[key]._replace(end=self._unfinished.pop(key))
            self._fetcher.drop([key])

    def stop(self) -> None:
        """End the reading. Other threads and signal handlers may call this."""
        self._is_stopped = True
        self._network.wake()

    @property
    def is_finished(self) -> bool:
        return self._is_stopped or not self._unfinished

    def position(self, key: TopicPartition) -> int:
        """The offset before which `poll` has returned all records of a partition; at most the end of its range."""
        return self._unfinished.get(key, self._ranges[key].end)

    def log_positions(self) -> dict[TopicPartition, LogPosition]:
        """The positions of the partitions of which something was read, with their leader epochs."""
        return {key: passed.moved_back(self.position(key)) for key, passed in self._log_positions.items()}

    def progress(self) -> ReadProgress:
        ranges = self._ranges.values()
        offsets_read = sum(self.position(offset_range.key) - offset_range.start for offset_range in ranges)
        offsets = sum(offset_range.length for offset_range in ranges)
        return ReadProgress(offsets_read, offsets, self._records, self._bytes)

    def __iter__(self) -> Iterator[FetchedBatch]:
        while not self.is_finished:
            yield from self.poll()

    def poll(self, timeout_ms: float = FOREVER_MS) -> list[FetchedBatch]:
        """The next batches; none if they do not arrive in this time, or if something else happens first.

        Raises Failure: a partition cannot be read, or, unless following, nothing arrives for default.api.timeout.ms.
        """
        network = self._network
        start_ms = self._network.now_ms()
        if start_ms < self._paused_until_ms:
            network.poll(min(timeout_ms, self._paused_until_ms - start_ms))
            return []
        try:
            fetched, _ = self._fetcher.poll(min(timeout_ms, self._leaderless.check(), self._timeout_ms))
        except OffsetOutOfRange as failure:
            self._skip_deleted(failure)
            fetched = []
        self._notice_missing_topics()
        batches = [batch for batch in fetched if self._cut(batch)]
        size = sum(batch.head.size for batch in batches)
        self._records += sum(batch.count for batch in batches)
        self._bytes += size
        if self._rate is not None:
            self._paused_until_ms = start_ms + 1000 * size / self._rate
        self._waited_ms = 0 if self._advance() else self._waited_ms + network.now_ms() - start_ms
        if self._waited_ms >= self._timeout_ms and not self._follow:
            self._leaderless.raise_if_unread()
            names = few_of([str(key) for key in self._unfinished])
            raise Unreachable(f"No records of {names} have arrived for {in_seconds(self._timeout_ms / 1000)}.")
        return batches

    def _cut(self, batch: FetchedBatch) -> bool:
        """Cut a batch to its range; returns whether records are left."""
        if not self._follow:
            batch.end = min(batch.end, self._ranges[batch.key].end)
        return batch.head.base_offset < batch.end and batch.count > 0

    def _advance(self) -> bool:
        """Take over the fetcher's positions, and end the ranges that are read. Returns whether any has moved."""
        positions = {key: self._fetcher.position(key) for key in self._unfinished}
        if positions == self._unfinished:
            return False
        for key, position in positions.items():
            if position != self._unfinished[key] and (epoch := self._fetcher.position_epoch(key)) != NO_EPOCH:
                self._log_positions[key] = LogPosition(position, epoch, is_exact=True)
        if not self._follow:
            self._fetcher.drop(key for key, position in positions.items() if position >= self._ranges[key].end)
            positions = {key: position for key, position in positions.items() if position < self._ranges[key].end}
        self._unfinished = positions
        return True

    def _skip_deleted(self, failure: OffsetOutOfRange) -> None:
        """Continue at the partition's first offset. Raises Failure: the log ends before the position."""
        key = failure.key
        if key not in self._unfinished or failure.offset < self._unfinished[key]:
            return  # the response to a request that was repeated meanwhile
        position = self._unfinished[key]
        first_offset = self._fetcher.look_up_offsets({key: EARLIEST})[key].offset
        if first_offset <= position:
            raise Failure(
                f"{key} ends before offset {failure.offset}.",
                "Its log was truncated, or the topic was deleted and recreated.",
            )
        end = first_offset if self._follow else min(first_offset, self._ranges[key].end)
        if position < end:
            self.deleted.append(OffsetRange(*key, position, end))
            self._network.notice(f"The records of {self.deleted[-1]} were deleted before they could be read.")
        self._fetcher.assign({key: first_offset})

    def _notice_missing_topics(self) -> None:
        if self._network.metadata_at == self._checked_metadata_ms:
            return
        self._checked_metadata_ms = self._network.metadata_at
        for name in {topic for topic, _ in self._unfinished}:
            view = self._network.topology.topics[name]
            if view.error == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION and name not in self._missing_topics:
                self._missing_topics.add(name)
                self._network.notice(f"Topic {name} seems to be deleted; waiting for it")
