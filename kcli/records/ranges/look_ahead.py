"""Reads on behind the place at which --until cuts a log, because older records can follow newer ones.

A broker's offset for a time may be that of a commit marker, which has the time of the commit. So the cut itself is
found here too: it is the first record at or after the time that the reader can see.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from copy import copy
from functools import cached_property
from typing import NamedTuple

from kcli.client.consumer.fetched_chunks import FetchedChunk
from kcli.client.model import TopicPartition
from kcli.client.pipeline.client_configs import FetchConfig
from kcli.client.pipeline.decoding import Corrupt
from kcli.client.pipeline.network import Network
from kcli.records.ranges.offset_range import Bounds, Cut, OffsetRange
from kcli.records.ranges.reader import RangeReader
from kcli.text.units import count_of, format_size
from kcli_protocol.records.batch import Record
from kcli_protocol.records.fast_reader import FastRecord

LOOK_AHEAD_BYTES = 16_000_000  # of all partitions together
MIN_PARTITION_BYTES = 250_000
MIN_RECORDS = 2  # so that one large record is never a whole look-ahead
MIN_FETCH_BYTES = 1 << 16
POLL_MS = 250.0


def partition_share(partitions: int) -> int:
    """Return how many bytes the look-ahead has in each of this many partitions."""
    return max(MIN_PARTITION_BYTES, LOOK_AHEAD_BYTES // max(1, partitions))


class CutRecord(NamedTuple):
    """The record before which a range ends."""

    offset: int
    timestamp_ms: int


class LookAhead:
    """Reads the rest of each cut, until a whole look-ahead has no record before `bounds.until_ms`.

    read_to_end  True: read all of each rest; False: read only up to the record at the cut
    cut_records  the record at each cut, as soon as it has been read
    """

    def __init__(
        self,
        network: Network,
        config: FetchConfig,
        cuts: Sequence[Cut],
        bounds: Bounds,
        *,
        read_to_end: bool | None = None,
        rate: int | None = None,
    ) -> None:
        self._network = network
        self._config = config
        self._cuts = cuts
        self._bounds = bounds
        self._until_ms = bounds.until_ms or 0
        self._read_to_end = read_to_end
        self._rate = rate
        self._rests = {cut.rest.topic_partition: cut.rest for cut in cuts if cut.rest.length > 0}
        self._share = 0 if read_to_end is False else partition_share(len(self._rests))
        # A start offset behind the cut leaves its record unread. That record is not older than --until.
        self.cut_records = {
            part.topic_partition: CutRecord(part.end, self._until_ms) for part, rest in cuts if rest.start > part.end
        }
        self._unfinished = dict(self._rests)
        self._unread: dict[TopicPartition, OffsetRange] = {}
        self._range_ends: dict[TopicPartition, int] = {}  # after the last record of the time range
        self._bytes = Counter[TopicPartition]()
        self._newer_bytes = Counter[TopicPartition]()  # since the last record before --until
        self._newer_records = Counter[TopicPartition]()

    def polls(self) -> Iterator[list[FetchedChunk]]:
        """Yield the chunks before a cut, and the chunks behind it that have records of the time range. Raises Failure.

        A list, which may be empty, comes at least every POLL_MS.
        """
        # Most partitions need only their share. Those that have older records continue with fetches of the full size.
        small_bytes = min(self._config.partition_bytes, max(self._share, MIN_FETCH_BYTES))
        yield from self._read(self._config._replace(partition_bytes=small_bytes), is_first_pass=True)
        yield from self._read(self._config, is_first_pass=False)

    def finish(self) -> None:
        """Read everything that `polls` would, for `ranges` and `cut_records`. Raises Failure."""
        for _ in self.polls():
            pass

    def is_behind_cut(self, chunk: FetchedChunk) -> bool:
        cut = self.cut_records.get(chunk.topic_partition)
        return cut is not None and chunk.start >= cut.offset

    def has_unread_rest(self, partition: TopicPartition) -> bool:
        return partition in self._unread

    def ranges(self) -> list[OffsetRange]:
        """Return the ranges in which a search finds the time range. An unfinished look-ahead keeps its whole rest."""
        ends = self._range_ends | {partition: rest.end for partition, rest in self._unfinished.items()}
        ranges = []
        for part, rest in self._cuts:
            if (end := ends.get(part.topic_partition)) is None:
                ranges.append(part)
            else:
                ranges.append(part._replace(start=part.start if part.length else rest.start, end=end))
        return ranges

    def unread_notes(self, advice: str = "To search them, add --read-to-end.") -> list[str]:
        """Return the note of a search that has left the ends of some logs unread."""
        if not self._unread or self._read_to_end is False:
            return []
        size = sum(
            self._bytes[partition] * unread.length // (unread.start - self._rests[partition].start)
            for partition, unread in self._unread.items()
        )
        return [
            f"About {format_size(size)} after the time range, in {count_of(len(self._unread), 'partition')}, "
            f"were not searched for late records. {advice}"
        ]

    def _read(self, config: FetchConfig, *, is_first_pass: bool) -> Iterator[list[FetchedChunk]]:
        reader = RangeReader(self._network, config, self._unfinished.values(), rate=self._rate)
        while not reader.is_finished:
            chunks = reader.poll_chunks(POLL_MS)
            selected = [part for chunk in chunks for part in self._add(chunk)]
            for partition in reader.just_finished:
                del self._unfinished[partition]
            for partition in self._unfinished.keys() & {chunk.topic_partition for chunk in chunks}:
                self._unfinished[partition] = self._rests[partition]._replace(start=reader.position(partition))
                if is_first_pass and self._newer_bytes[partition] < self._bytes[partition]:
                    reader.drop(partition)
            for chunk in chunks:
                partition = chunk.topic_partition
                if partition in self._unfinished and (self._is_in_order(chunk) or self._has_read_enough(partition)):
                    reader.drop(partition)
                    rest = self._unfinished.pop(partition)
                    if not self._is_in_order(chunk):
                        self._unread[partition] = rest
            yield selected

    def _add(self, chunk: FetchedChunk) -> Iterator[FetchedChunk]:
        """Take note of a chunk's timestamps, and yield its parts for `polls`."""
        partition = chunk.topic_partition
        self._bytes[partition] += chunk.size
        if partition not in self.cut_records:
            cut = first_record_since(chunk, self._until_ms)
            before_cut = copy(chunk)
            if cut:
                self.cut_records[partition] = cut
                before_cut.end = chunk.start = cut.offset
            if before_cut.count:
                self._range_ends[partition] = before_cut.end
                yield before_cut
            if not cut:
                return
        if self._read_to_end is False:
            return
        older = [record for record in records_of(chunk) if 0 <= record.timestamp < self._until_ms]
        if older:
            self._newer_bytes[partition] = self._newer_records[partition] = 0
        else:
            self._newer_bytes[partition] += chunk.size
            self._newer_records[partition] += chunk.count
        if in_range := [record for record in older if record.timestamp >= (self._bounds.since_ms or 0)]:
            chunk.end = self._range_ends[partition] = in_range[-1].offset + 1
            yield chunk

    def _has_read_enough(self, partition: TopicPartition) -> bool:
        if self._read_to_end is False:
            return partition in self.cut_records
        has_enough = self._newer_bytes[partition] >= self._share and self._newer_records[partition] >= MIN_RECORDS
        return has_enough and not self._read_to_end

    def _is_in_order(self, chunk: FetchedChunk) -> bool:
        """Return whether brokers have set the timestamps both at this chunk behind the cut, and at the log's end."""
        partition = chunk.topic_partition
        is_possible = self._read_to_end is None and chunk.has_append_time and partition in self.cut_records
        return is_possible and partition in self._ending_with_append_time

    @cached_property
    def _ending_with_append_time(self) -> set[TopicPartition]:
        last_offsets = [rest._replace(start=rest.end - 1) for rest in self._unfinished.values()]
        config = self._config._replace(markers=True, partition_bytes=MIN_FETCH_BYTES)
        reader = RangeReader(self._network, config, last_offsets)
        return {batch.topic_partition for batch in reader if batch.has_append_time}


def pass_markers(
    network: Network, config: FetchConfig, rests: Sequence[OffsetRange], time_ms: int
) -> dict[TopicPartition, int]:
    """Return the offset of each range's first record at or after a time, or its end. Raises Failure.

    rests  ranges that begin at the brokers' offsets for that time
    """
    cuts = [Cut(rest._replace(end=rest.start), rest) for rest in rests]
    look_ahead = LookAhead(
        network, config._replace(check_crcs=False), cuts, Bounds(until_ms=time_ms), read_to_end=False
    )
    look_ahead.finish()
    ends = {rest.topic_partition: rest.end for rest in rests}
    return ends | {partition: record.offset for partition, record in look_ahead.cut_records.items()}


def first_record_since(chunk: FetchedChunk, time_ms: int) -> CutRecord | None:
    """Return the chunk's first record at or after a time."""
    if chunk.summary.last_ms >= time_ms:
        for record in records_of(chunk):
            if record.timestamp >= time_ms:
                return CutRecord(record.offset, record.timestamp)
    return None


def records_of(chunk: FetchedChunk) -> Sequence[FastRecord]:
    """Return a chunk's records. A corrupt batch is one empty record with its header's time; its readers report it."""
    if (records := chunk.records()) is not None:
        return records
    of_batches: list[FastRecord] = []
    for batch in chunk.batches():
        if batch.start < batch.end:
            try:
                of_batches += batch.records()
            except Corrupt:
                offset = max(batch.start, batch.head.base_offset)
                of_batches.append(Record(offset, batch.header_timestamps()[0], None, None))
    return of_batches
