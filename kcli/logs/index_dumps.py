"""Dumps of indexes and producer snapshots, as Kafka's tool prints them; indexes are compared with their segment.

Kafka's tool opens an index as a broker does: it creates missing ones and truncates incomplete entries. Here files are
only read.
"""

import os
from collections.abc import Callable, Iterator, Mapping
from typing import Any, NamedTuple

from kcli.errors import ConfigurationError
from kcli.logs import checked_records, indexes, old_messages, record_spans
from kcli.logs.batches import SegmentBatch, read_batches
from kcli.logs.corruption import CorruptFile, UnreadableBatch
from kcli.logs.open_files import OpenFile, open_file, read_file
from kcli.text import java
from kcli_protocol.records.batch import MAGIC

LOG = ".log"
INDEX = ".index"
NO_TIMESTAMP = NO_OFFSET = -1
NOT_WRITTEN_YET = "A running kcli server writes the indexes of a new segment with a short delay."
MAX_INT = 2**31 - 1
FIRST_BATCH_BYTES = 16 << 10  # usually only the header of an indexed batch is needed
AddLine = Callable[[str, dict[str, Any]], None]  # gets a line of text, and the same as JSON values
Pairs = dict[str, list[tuple[int, int]]]  # by file


class DumpMode(NamedTuple):
    """The checks to run on an index instead of printing it.

    sanity  check only what a broker checks at startup
    verify  check the entries
    """

    sanity: bool
    verify: bool


class IndexFindings:
    """The inconsistencies found in the files of one dump, which are printed to standard error at the end."""

    def __init__(self) -> None:
        self.offsets: dict[str, dict[int, int]] = {}
        self.times: Pairs = {}
        self.order: Pairs = {}
        self.missing: Pairs = {}
        self.gaps: dict[str, Mapping[int, int]] = {}

    @property
    def of_indexes(self) -> bool:
        """Return whether the dump found errors in an index file.

        Offset gaps do not count, since compaction leaves them.
        """
        return bool(self.offsets or self.times or self.order or self.missing)

    def lines(self) -> Iterator[str]:
        for path in java.set_order(self.offsets):
            yield f"Mismatches in :{path}"
            for offset, log_offset in sorted(self.offsets[path].items(), reverse=True):
                yield f"  Index offset: {offset}, log offset: {log_offset}"
        for mismatches, heading, template in (
            (self.times, "Found timestamp mismatch in :{}", "  Index timestamp: {}, log timestamp: {}"),
            (
                self.order,
                "Found out of order timestamp in :{}",
                "  Index timestamp: {}, Previously indexed timestamp: {}",
            ),
            (
                self.missing,
                "The following indexed offsets are not found in :{}",
                "Indexed offset: {}, found log offset: {}",
            ),
        ):
            for path in java.set_order(mismatches):
                yield heading.format(path)
                yield from (template.format(*values) for values in mismatches[path])
        for path in java.set_order(self.gaps):
            yield f"Non-consecutive offsets in {path}"
            yield from (
                f"  {offset} is followed by {next_offset}" for offset, next_offset in sorted(self.gaps[path].items())
            )


def dump_offset_index(
    path: str, base: int, mode: DumpMode, max_message_size: int, add_line: AddLine, findings: IndexFindings
) -> None:
    """Dump an `.index` file. Raises ConfigurationError, CorruptFile."""
    full_path = os.path.abspath(path)
    with open_file(_sibling(full_path, LOG)) as log:
        data = _index_content(full_path)
        entries = indexes.read_offset_index(data, base)
        if not entries:
            add_line(f"{path} is empty.", {})
            return
        if mode.sanity:
            _check_offsets(full_path, data, entries[-1].offset, base)
            add_line(f"{path} passed sanity check.", {})
            return
        for offset, position in indexes.used_entries(entries, base):
            last_offset = _batch_at(log, full_path, position, max_message_size).last_offset
            if last_offset != offset:
                findings.offsets.setdefault(full_path, {})[offset] = last_offset
            if not mode.verify:
                entry = {"file": path, "offset": offset, "position": position}
                add_line(f"offset: {offset} position: {position}", entry)


def dump_time_index(path: str, base: int, mode: DumpMode, add_line: AddLine, findings: IndexFindings) -> None:
    """Dump a `.timeindex` file. Raises ConfigurationError, CorruptFile."""
    full_path = os.path.abspath(path)
    with open_file(_sibling(full_path, LOG)) as log:
        offsets = list(
            indexes.used_entries(indexes.read_offset_index(_index_content(_sibling(full_path, INDEX)), base), base)
        )
        data = _index_content(full_path)
        entries = indexes.read_time_index(data, base)
        if mode.sanity:
            _check_times(full_path, data, entries, base)
            add_line(f"{path} passed sanity check.", {})
            return
        previous_time = NO_TIMESTAMP
        search = _BatchSearch(log)
        for time_ms, offset in indexes.used_entries(entries, base):
            batch = search.reaching(offset, indexes.position_before(offsets, offset))
            if batch is None or batch.last_offset != offset:
                last_offset = NO_OFFSET if batch is None else batch.last_offset
                findings.missing.setdefault(full_path, []).append((offset, last_offset))
            else:
                if (largest_time := _largest_timestamp(batch, log.path)) != time_ms:
                    findings.times.setdefault(full_path, []).append((time_ms, largest_time))
                if previous_time >= time_ms:
                    findings.order.setdefault(full_path, []).append((time_ms, previous_time))
            if not mode.verify:
                add_line(
                    f"timestamp: {time_ms} offset: {offset}", {"file": path, "timestamp": time_ms, "offset": offset}
                )
            previous_time = time_ms


class _BatchSearch:
    """Finds batches by increasing offset in a segment, reading no batch twice even if the index points too far back."""

    def __init__(self, log: OpenFile) -> None:
        self._log = log
        # All batches between the two positions end before the offset.
        self._start = 0
        self._end = 0
        self._offset = -1

    def reaching(self, offset: int, position: int) -> SegmentBatch | None:
        """Scan the segment from byte `position`, and return the first batch that ends at or after `offset`.

        Raises CorruptFile, UnreadableBatch.
        """
        file = self._log
        _check_position(file, file.path, position, MAX_INT)
        if offset >= self._offset and self._start <= position <= self._end:
            position = self._end
        else:
            self._start = position
        self._offset = offset
        for batch in read_batches(file.read, file.size, file.path, position, FIRST_BATCH_BYTES):
            if batch.last_offset >= offset:
                self._end = batch.position
                return batch
        self._end = file.size
        return None


def dump_transaction_index(path: str, add_line: AddLine) -> None:
    """Dump a `.txnindex` file. Raises ConfigurationError, CorruptFile."""
    entry_count = 0
    try:
        for transaction in indexes.read_aborted_transactions(read_file(path)):
            add_line(
                f"version: {transaction.version} producerId: {transaction.producer_id} "
                f"firstOffset: {transaction.first_offset} lastOffset: {transaction.last_offset} "
                f"lastStableOffset: {transaction.last_stable_offset}",
                {
                    "file": path,
                    "producer_id": transaction.producer_id,
                    "first_offset": transaction.first_offset,
                    "last_offset": transaction.last_offset,
                    "last_stable_offset": transaction.last_stable_offset,
                },
            )
            entry_count += 1
    except indexes.CorruptIndex as error:
        raise CorruptFile(str(error), path, entry_count * indexes.TXN_BYTES) from error


def dump_producer_snapshot(path: str, add_line: AddLine) -> None:
    """Dump a producer `.snapshot`. Raises ConfigurationError, indexes.Corrupt."""
    for producer in indexes.read_producer_snapshot(read_file(path)):
        first_offset = producer.txn_first_offset
        batch = ""
        data = {"file": path, "producer_id": producer.producer_id, "producer_epoch": producer.epoch}
        data |= {"timestamp": producer.timestamp_ms}
        if first_offset >= 0:
            data["current_txn_first_offset"] = first_offset
        if producer.last_offset >= 0:
            data |= {"last_offset": producer.last_offset, "last_sequence": producer.last_sequence}
            batch = (
                f"firstSequence: {_first_sequence(producer)} lastSequence: {producer.last_sequence} lastOffset: "
                f"{producer.last_offset} offsetDelta: {producer.offset_delta} timestamp: {producer.timestamp_ms}"
            )
        add_line(
            f"producerId: {producer.producer_id} producerEpoch: {producer.epoch} "
            f"coordinatorEpoch: {producer.coordinator_epoch} "
            f"currentTxnFirstOffset: {f'OptionalLong[{first_offset}]' if first_offset >= 0 else 'OptionalLong.empty'} "
            f"lastTimestamp: {producer.timestamp_ms} {batch}".rstrip(),
            data,
        )


def _first_sequence(producer: indexes.ProducerEntry) -> int:
    """Return the first sequence number of the producer's last batch; sequence numbers wrap to 0 after MAX_INT."""
    first_sequence = producer.last_sequence - producer.offset_delta
    return first_sequence if first_sequence >= 0 else first_sequence + MAX_INT + 1


def _sibling(path: str, suffix: str) -> str:
    """Return the path of the same segment's file with another suffix."""
    return os.path.join(os.path.dirname(path), os.path.basename(path).split(".")[0] + suffix)


def _index_content(path: str) -> bytes:
    if not os.path.exists(path):
        note = "" if not os.path.exists(_sibling(path, ".log")) else f"\n{NOT_WRITTEN_YET}"
        raise ConfigurationError("Invalid max index size: -1", f"There is no file {path}.{note}")
    return read_file(path)


def _check_position(log: OpenFile, index: str, position: int, size: int) -> None:
    """Check that a file position from an index lies within the log segment. Raises CorruptFile."""
    description = f"FileRecords(size={log.size}, file={log.path}, start=0, end={MAX_INT})"
    message = None
    if position < 0:
        message = f"Invalid position: {position} in read from {description}"
    elif position > log.size:
        message = f"Slice from position {position} exceeds end position of {description}"
    elif size < 0:
        raise ConfigurationError(f"Invalid size: {size} in read from {description}")
    if message:
        raise CorruptFile(message, index, 0)


def _batch_at(log: OpenFile, index: str, position: int, size: int) -> SegmentBatch:
    """The batch at the position from an index. Raises CorruptFile."""
    _check_position(log, index, position, size)
    batch = next(read_batches(log.read, min(log.size, position + size), log.path, position, FIRST_BATCH_BYTES), None)
    if batch is None:
        raise CorruptFile(
            f"No complete batch of at most {size} bytes starts at position {position}", log.path, position
        )
    return batch


def _largest_timestamp(batch: SegmentBatch, path: str) -> int:
    """The largest timestamp of the records of a batch. Raises CorruptFile."""
    try:
        if batch.magic < MAGIC:
            times = [
                record.timestamp_ms
                for record in old_messages.message_records(old_messages.read_message(bytes(batch.whole)))
            ]
        else:
            header = batch.head()
            data = checked_records.decompressed_records(batch, header)
            try:
                times = [header.base_timestamp + span[1] for span in record_spans.find_spans(data, header.count)]
            except record_spans.NeedsCheckedRead, IndexError:
                times = [record.timestamp_ms for record in checked_records.read_records(data, header)]
            times = [header.max_timestamp] if header.has_append_time else times
    except UnreadableBatch as error:
        raise CorruptFile(str(error), path, batch.position) from error
    return max(times, default=NO_TIMESTAMP)


def _check_offsets(path: str, data: bytes, last: int, base: int) -> None:
    message = None
    if last < base:
        message = (
            f"Corrupt index found, index file {path} has non-zero size but the last offset is {last} which is less "
            f"than the base offset {base}"
        )
    elif len(data) % indexes.OFFSET_BYTES:
        message = (
            f"Index file {path} is corrupt, found {len(data)} bytes which is neither positive nor a multiple of "
            f"{indexes.OFFSET_BYTES}"
        )
    if message:
        raise CorruptFile(message, path, len(data) - len(data) % indexes.OFFSET_BYTES)


def _check_times(path: str, data: bytes, entries: list[indexes.TimeEntry], base: int) -> None:
    message = None
    prefix = f"Corrupt time index found, time index file ({path}) has non-zero size but the last"
    if entries and entries[-1].timestamp_ms < entries[0].timestamp_ms:
        first = entries[0].timestamp_ms
        last = entries[-1].timestamp_ms
        message = f"{prefix} timestamp is {last} which is less than the first timestamp {first}"
    elif entries and entries[-1].offset < base:
        message = f"{prefix} offset is {entries[-1].offset} which is less than the first offset {base}"
    elif len(data) % indexes.TIME_BYTES:
        message = (
            f"Time index file {path} is corrupt, found {len(data)} bytes which is neither positive nor a multiple of "
            f"{indexes.TIME_BYTES}"
        )
    if message:
        raise CorruptFile(message, path, len(data) - len(data) % indexes.TIME_BYTES)
