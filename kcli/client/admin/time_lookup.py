"""Finds the first record at or after a time, and checks each answer that there is no such record.

Apache Kafka searches only the first segment whose largest timestamp is at least the time. It answers -1 if that segment
has lost its match to a purge or to compaction, or has no timestamps, even if later segments have newer records.

So after -1, MAX_TIMESTAMP is looked up, which proves the answer if it is older. It can also be -1 or belong to a purged
record, and Kafka before 3.0 lacks it; then the log's last batch decides. If either is new enough, the log is read from
its start. As for brokers, transaction markers and aborted records count as records.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import batched
from typing import TYPE_CHECKING, NamedTuple, Protocol

from kcli.client.model import TopicPartition
from kcli.client.model.offsets import SAMPLE_BYTES, LogPosition, Lookup
from kcli.client.model.results import broker_errors, successes
from kcli.client.transport import request_trace
from kcli.errors import BrokerError, Failure
from kcli_protocol.errors import ErrorCode
from kcli_protocol.special_timestamps import EARLIEST, LATEST, MAX_TIMESTAMP

if TYPE_CHECKING:
    from kcli.client.pipeline.decoding import FetchedBatch
    from kcli_protocol.records.batch import Record

MAX_BYTES = 1 << 30  # read in search of a record that a broker has missed
PROOF_BYTES = 16 << 20  # a usual `proof_bytes`: small logs get exact answers, and large idle logs stay cheap
MAX_FETCH_BYTES = 4 << 20  # of a partition
MAX_CALL_BYTES = 16 << 20  # in memory at a time
GROWTH = 8  # each round fetches this many times more of a partition
EMPTY_ROUNDS = 3  # a new leader can return no data for a moment
OFFSET_ADVICE = "Specify an offset instead of a time."


class Logs(Protocol):
    """The calls of `Admin` that the lookup needs."""

    def look_up_offsets(self, lookups: Collection[Lookup]) -> Mapping[Lookup, LogPosition | BrokerError]: ...

    def read_batches(
        self, offsets: Mapping[TopicPartition, int], max_bytes: int
    ) -> Mapping[TopicPartition, bytes | BrokerError]: ...


class FirstRecord(NamedTuple):
    """The first record at or after a time. The offset is -1 if there is none.

    is_proven       False if only the last batch shows that there is none: that batch may be late
    untimed_offset  the offset of a record without a timestamp that the check has read
    """

    offset: int
    timestamp_ms: int = -1
    is_proven: bool = True
    untimed_offset: int | None = None


class MissedRecord(BrokerError):
    """A log has a record at or after the time, but its broker does not find it, and reading has not reached it."""

    def __init__(self, partition: TopicPartition, *, may_read: bool = True) -> None:
        message = f"The broker does not find the first record at or after that time, although {partition} has one."
        if may_read:
            super().__init__(ErrorCode.OFFSET_NOT_AVAILABLE, message, OFFSET_ADVICE)
        else:
            message += " Finding it requires Read permission on the topic."
            super().__init__(ErrorCode.TOPIC_AUTHORIZATION_FAILED, message, OFFSET_ADVICE)


type FirstRecords = dict[TopicPartition, FirstRecord | BrokerError]


def find_first_records(
    logs: Logs,
    times: Mapping[TopicPartition, int],
    *,
    ends: Mapping[TopicPartition, int] | None = None,
    proof_bytes: int = 0,
    max_bytes: int = MAX_BYTES,
) -> FirstRecords:
    """Look up the first record at or after each partition's time. The options are those of `check_no_record`."""
    records = _look_up(logs, times)
    unchecked = {partition: times[partition] for partition, record in successes(records).items() if record.offset < 0}
    return records | check_no_record(logs, unchecked, ends=ends, proof_bytes=proof_bytes, max_bytes=max_bytes)


def check_no_record(
    logs: Logs,
    times: Mapping[TopicPartition, int],
    *,
    ends: Mapping[TopicPartition, int] | None = None,
    proof_bytes: int = 0,
    max_bytes: int = MAX_BYTES,
) -> FirstRecords:
    """Return the right answers for lookups by time that brokers have answered with -1.

    ends         the end offsets from before the lookup; a caller that takes the end for the position must pass them
    proof_bytes  how much to read in all of the logs of which only the last batch is known to be older
    max_bytes    how much to read in all of the logs that have a newer record; those that remain get MissedRecord
    """
    results: FirstRecords = {}
    ranges: dict[TopicPartition, range] = {}
    newer: list[TopicPartition] = []
    for partition, bounds in _log_bounds(logs, times, ends).items():
        if isinstance(bounds, BrokerError):
            results[partition] = bounds
        elif not bounds.offsets or 0 <= bounds.newest.timestamp_ms < times[partition]:
            results[partition] = FirstRecord(-1)
        else:
            ranges[partition] = bounds.offsets
            if bounds.newest.offset in bounds.offsets and bounds.newest.timestamp_ms >= times[partition]:
                newer.append(partition)

    unproven: dict[TopicPartition, FirstRecord] = {}
    last_offsets = {partition: ranges[partition][-1] for partition in sorted(ranges.keys() - newer)}
    for partition, last in _batches_at(logs, last_offsets):
        if isinstance(last, BrokerError):
            results[partition] = last
        elif last.head.max_timestamp >= times[partition]:
            newer.append(partition)
        else:
            untimed_offset = last_offsets[partition] if _is_untimed(last) else None
            unproven[partition] = FirstRecord(-1, is_proven=False, untimed_offset=untimed_offset)

    if ends is None:
        # The newer record may have arrived after the lookup.
        repeated = successes(_look_up(logs, {partition: times[partition] for partition in newer}))
        results |= {partition: record for partition, record in repeated.items() if record.offset >= 0}
    missed = {partition: ranges[partition] for partition in newer if partition not in results}
    results |= {partition: MissedRecord(partition) for partition in missed}
    for partition, record in _search(logs, missed, times, max_bytes).items():
        is_denied = isinstance(record, BrokerError) and record.code == ErrorCode.TOPIC_AUTHORIZATION_FAILED
        results[partition] = MissedRecord(partition, may_read=False) if is_denied else record
    results |= unproven | _search(logs, {partition: ranges[partition] for partition in unproven}, times, proof_bytes)
    return results


def checked_offsets(logs: Logs, times: Mapping[TopicPartition, int]) -> dict[TopicPartition, LogPosition | BrokerError]:
    """Like `Admin.list_offsets`, with the corrections of `corrected`."""
    positions = logs.look_up_offsets(list(times.items())) if times else {}
    return {partition: position for (partition, _), position in corrected(logs, positions).items()}


def corrected(
    logs: Logs, positions: Mapping[Lookup, LogPosition | BrokerError]
) -> dict[Lookup, LogPosition | BrokerError]:
    """Replace each false -1 with the record's position, or else with MissedRecord.

    This is for views and estimates. It reads little, and keeps the broker's answer if the check cannot run.
    """
    results = dict(positions)
    unchecked: dict[TopicPartition, list[int]] = {}
    for (partition, time_ms), position in sorted(successes(positions).items()):
        if position.offset < 0 <= time_ms:
            unchecked.setdefault(partition, []).append(time_ms)
    while unchecked:
        # If the answer is right for a partition's earliest time, it is right for the later times too.
        earliest = {partition: times.pop(0) for partition, times in unchecked.items()}
        with request_trace.optional_requests():
            records = check_no_record(logs, earliest, max_bytes=PROOF_BYTES)
        for partition, record in records.items():
            if isinstance(record, MissedRecord):
                results[partition, earliest[partition]] = record
            elif isinstance(record, FirstRecord) and record.offset >= 0:
                results[partition, earliest[partition]] = LogPosition(record.offset, record.timestamp_ms)
            else:
                unchecked[partition].clear()
        unchecked = {partition: times for partition, times in unchecked.items() if times}
    return results


def find_untimed(logs: Logs, offsets: Mapping[TopicPartition, int]) -> dict[TopicPartition, bool | BrokerError]:
    """Return whether the record at each offset, or the first record of its batch, has no timestamp."""
    results: dict[TopicPartition, bool | BrokerError] = {}
    for partition, batch in _batches_at(logs, offsets):
        if isinstance(batch, BrokerError):
            results[partition] = batch
        elif isinstance(records := _records(batch), BrokerError):
            results[partition] = records
        else:
            results[partition] = _is_untimed(batch) or any(record.timestamp < 0 for record in records[:1])
    return results


def _batches_at(
    logs: Logs, offsets: Mapping[TopicPartition, int]
) -> Iterator[tuple[TopicPartition, FetchedBatch | BrokerError]]:
    """Yield the batch that has each offset, or the next batch if compaction has removed it."""
    positions = dict(offsets)
    for partition, batches in _read(logs, positions):
        del positions[partition]
        yield partition, batches if isinstance(batches, BrokerError) else batches[0]


class _LogBounds(NamedTuple):
    offsets: range
    newest: LogPosition  # the answer to MAX_TIMESTAMP; -1 if there is none


def _look_up(logs: Logs, times: Mapping[TopicPartition, int]) -> FirstRecords:
    positions = logs.look_up_offsets(list(times.items())) if times else {}
    return {
        partition: position
        if isinstance(position, BrokerError)
        else FirstRecord(position.offset, position.timestamp_ms)
        for (partition, _), position in positions.items()
    }


def _log_bounds(
    logs: Logs, partitions: Collection[TopicPartition], ends: Mapping[TopicPartition, int] | None
) -> dict[TopicPartition, _LogBounds | BrokerError]:
    places = (EARLIEST, LATEST, MAX_TIMESTAMP) if ends is None else (EARLIEST, MAX_TIMESTAMP)
    lookups = [(partition, place) for place in places for partition in partitions]
    answers = logs.look_up_offsets(lookups) if lookups else {}
    positions = successes(answers)
    bounds: dict[TopicPartition, _LogBounds | BrokerError] = {
        partition: error for (partition, place), error in broker_errors(answers).items() if place != MAX_TIMESTAMP
    }
    for partition in partitions:
        if partition not in bounds:
            end = positions[partition, LATEST].offset if ends is None else ends[partition]
            newest = positions.get((partition, MAX_TIMESTAMP), LogPosition(-1))
            bounds[partition] = _LogBounds(range(positions[partition, EARLIEST].offset, end), newest)
    return bounds


def _search(
    logs: Logs, ranges: Mapping[TopicPartition, range], times: Mapping[TopicPartition, int], max_bytes: int
) -> FirstRecords:
    """Read each range up to its first record at or after the time. Ranges that exceed `max_bytes` are omitted."""
    results: FirstRecords = {}
    positions = {partition: offsets.start for partition, offsets in ranges.items()} if max_bytes > 0 else {}
    untimed: dict[TopicPartition, int] = {}
    bytes_read = 0
    for partition, batches in _read(logs, positions):
        if isinstance(batches, BrokerError):
            results[partition] = batches
        else:
            for batch in batches:
                if _is_untimed(batch):
                    untimed.setdefault(partition, max(batch.start, batch.head.base_offset))
                if answer := _answer_in(batch, times[partition], ranges[partition].stop, untimed.get(partition)):
                    results[partition] = answer
                    break
                bytes_read += batch.size
                positions[partition] = batch.end
        if partition in results:
            del positions[partition]
        if bytes_read >= max_bytes:
            break
    return results


def _answer_in(
    batch: FetchedBatch, time_ms: int, end: int, untimed_offset: int | None
) -> FirstRecord | BrokerError | None:
    """Return the result of a search that has reached this batch, or None if the search has to continue."""
    if batch.head.max_timestamp >= time_ms:
        records = _records(batch)
        if isinstance(records, BrokerError):
            return records
        for record in records:
            if record.timestamp >= time_ms:
                return FirstRecord(record.offset, record.timestamp, untimed_offset=untimed_offset)
    return FirstRecord(-1, untimed_offset=untimed_offset) if batch.end >= end else None


def _records(batch: FetchedBatch) -> Sequence[Record] | BrokerError:
    try:
        return batch.records()
    except Failure as failure:
        return BrokerError(ErrorCode.CORRUPT_MESSAGE, failure.message)


def _is_untimed(batch: FetchedBatch) -> bool:
    """A batch that compaction has emptied has no base timestamp either."""
    return batch.head.count > 0 and min(batch.header_timestamps()) < 0


def _read(
    logs: Logs, positions: Mapping[TopicPartition, int]
) -> Iterator[tuple[TopicPartition, list[FetchedBatch] | BrokerError]]:
    """Yield the batches at the positions, until the caller has removed all partitions from `positions`.

    After each result, the caller advances or removes the partition's position.
    """
    fetch_bytes = SAMPLE_BYTES
    empty_rounds = 0
    while positions:
        empty_rounds += 1
        for partitions in batched(list(positions), MAX_CALL_BYTES // fetch_bytes, strict=False):
            fetched = logs.read_batches({partition: positions[partition] for partition in partitions}, fetch_bytes)
            for partition, data in fetched.items():
                # A batch that exceeds its share of a response arrives in a later round.
                if batches := _batches(partition, data, positions[partition]):
                    empty_rounds = 0
                    yield partition, batches
        for partition, offset in list(positions.items()) if empty_rounds == EMPTY_ROUNDS else ():
            message = f"The leader of {partition} returns no records at offset {offset}."
            yield partition, BrokerError(ErrorCode.OFFSET_NOT_AVAILABLE, message)
        fetch_bytes = min(fetch_bytes * GROWTH, MAX_FETCH_BYTES)


def _batches(partition: TopicPartition, data: bytes | BrokerError, position: int) -> list[FetchedBatch] | BrokerError:
    from kcli.client.pipeline import decoding, message_sets

    if isinstance(data, BrokerError):
        return _explained(partition, data)
    try:
        view = message_sets.batches_of(memoryview(data), str(partition))
        batches = decoding.split_batches(view, str(partition))
        return [
            decoding.FetchedBatch(*partition, head, batch, position)
            for head, batch in batches
            if head.next_offset > position
        ]
    except Failure as failure:
        return BrokerError(ErrorCode.CORRUPT_MESSAGE, failure.message)


def _explained(partition: TopicPartition, error: BrokerError) -> BrokerError:
    if error.code != ErrorCode.TOPIC_AUTHORIZATION_FAILED:
        return error
    message = f"The broker finds no record at or after that time in {partition}, and checking that requires Read"
    return BrokerError(error.code, f"{message} permission on the topic.", OFFSET_ADVICE)
