"""A log that answers lookups by time as Apache Kafka does, with its false -1s, and a generator of untidy logs."""

import random

from kcli.client.model.offsets import LogPosition
from kcli.errors import BrokerError
from kcli_protocol.errors import ErrorCode
from kcli_protocol.records.batch import NO_TIMESTAMP, Record, header
from kcli_protocol.records.body import of_batch
from kcli_protocol.records.build import build, rebuild
from kcli_protocol.records.control import EndTxn, batch_of
from kcli_protocol.special_timestamps import EARLIEST, LATEST, MAX_TIMESTAMP
from tests.support.fake_brokers.partition_log import PartitionLog

STEP_MS = 60_000  # between the batches of a random log
LAST_MS = 60 * STEP_MS  # no random record is newer
NO_RECORD = LogPosition(-1)


class SegmentedLog(PartitionLog):
    """A purge leaves its segments in place, as in Kafka until the next check of the retention."""

    def __init__(self) -> None:
        super().__init__()
        self.start = 0
        self.segment_starts = [0]

    def append(self, timestamps, value=b"value"):
        """Append a batch with a record for each timestamp."""
        self._add(build([Record(0, time_ms, None, value) for time_ms in timestamps], base_offset=self.end))

    def append_marker(self, time_ms):
        commit = EndTxn(commit=True, coordinator_epoch=0)
        self._add(batch_of([commit], base_offset=self.end, timestamp_ms=time_ms, producer_id=1, producer_epoch=0))

    def _add(self, data):
        self.batches.append((self.end, data))
        self.end = header(data).next_offset

    def roll(self):
        self.segment_starts.append(self.end)

    def purge(self, offset):
        self.start = max(self.start, offset)

    def compact(self, offsets):
        """Remove the records at these offsets. An emptied batch keeps its header, with its largest timestamp."""
        for index, (base, data) in enumerate(self.batches):
            if not header(data).is_control:
                remaining = [record for record in of_batch(data) if record.offset not in offsets]
                self.batches[index] = base, rebuild(header(data), remaining)

    def records(self):
        """The records that a consumer gets."""
        batches = [data for _, data in self.batches if not header(data).is_control]
        return [record for data in batches for record in of_batch(data) if record.offset >= self.start]

    def first_offset_at(self, time_ms):
        """The right answer to a lookup by time, with the end offset for "no such record". Markers count."""
        records = (record for _, data in self.batches for record in of_batch(data) if record.offset >= self.start)
        return next((record.offset for record in records if record.timestamp >= time_ms), self.end)

    def list_offset(self, time):
        if time in (EARLIEST, LATEST):
            return LogPosition(self.start if time == EARLIEST else self.end)
        if time == MAX_TIMESTAMP:
            return self._newest()
        for segment in self._segments():
            largest_ms = max(header(data).max_timestamp for data in segment)
            # A segment without timestamps has the time of its file, which is the present.
            if largest_ms >= time or largest_ms == NO_TIMESTAMP:
                records = [record for data in segment for record in of_batch(data) if record.offset >= self.start]
                return _first(record for record in records if record.timestamp >= time)
        return NO_RECORD

    def _newest(self):
        """Kafka ignores the log's start here, and looks only into the first batch with the largest timestamp."""
        if not self.batches:
            return NO_RECORD
        newest = max((data for _, data in self.batches), key=lambda data: header(data).max_timestamp)
        return _first(record for record in of_batch(newest) if record.timestamp == header(newest).max_timestamp)

    def _segments(self):
        bounds = zip(self.segment_starts, [*self.segment_starts[1:], self.end], strict=True)
        return [[data for base, data in self.batches if start <= base < end] for start, end in bounds if start < end]


def _first(records):
    return next((LogPosition(record.offset, record.timestamp) for record in records), NO_RECORD)


def log_of(*segments, start=0, value=b"value"):
    """A log with a batch for each timestamp."""
    log = SegmentedLog()
    for timestamps in segments:
        log.roll()
        for time_ms in timestamps:
            log.append([time_ms], value)
    log.purge(start)
    return log


def random_log(rng: random.Random) -> SegmentedLog:
    """A log with some of these: late, early and missing timestamps, markers, compaction, a purge."""
    late, early, missing, markers, compacted = (rng.choice((0, 0, 0.1, 0.4)) for _ in range(5))
    log = SegmentedLog()
    for number in range(rng.randint(0, 20)):
        now_ms = (20 + number) * STEP_MS

        def timestamp(now_ms=now_ms):
            if rng.random() < late:
                return now_ms - rng.randint(1, 20) * STEP_MS
            return now_ms + rng.randint(1, 20) * STEP_MS if rng.random() < early else now_ms

        is_untimed = rng.random() < missing
        log.append([NO_TIMESTAMP if is_untimed else timestamp() for _ in range(rng.randint(1, 3))])
        if rng.random() < markers:
            log.append_marker(now_ms)
        if rng.random() < 0.3:
            log.roll()
    log.compact({offset for offset in range(log.segment_starts[-1]) if rng.random() < 2 * compacted})
    if rng.random() < 0.5:
        log.purge(rng.randint(0, log.end))
    return log


class SegmentedLogs:
    """The calls of `Admin` that lookups by time need. `calls` has their names, and `bytes_read` the fetched bytes."""

    def __init__(self, logs, *, has_max_timestamp=True, may_read=True):
        self.logs = logs
        self.has_max_timestamp = has_max_timestamp
        self.may_read = may_read
        self.calls = []
        self.bytes_read = 0

    def list_offsets(self, times):
        return {partition: position for (partition, _), position in self.look_up_offsets(times.items()).items()}

    def look_up_offsets(self, lookups):
        self.calls.append("look_up_offsets")
        return {(partition, time): self._position(partition, time) for partition, time in lookups}

    def _position(self, partition, time):
        if time == MAX_TIMESTAMP and not self.has_max_timestamp:
            return BrokerError(ErrorCode.UNSUPPORTED_VERSION)
        return self.logs[partition].list_offset(time)

    def read_batches(self, offsets, max_bytes):
        self.calls.append("read_batches")
        if not self.may_read:
            return dict.fromkeys(offsets, BrokerError(ErrorCode.TOPIC_AUTHORIZATION_FAILED))
        return {partition: self._read(self.logs[partition], offset, max_bytes) for partition, offset in offsets.items()}

    def _read(self, log, offset, max_bytes):
        if offset < log.start:
            return BrokerError(ErrorCode.OFFSET_OUT_OF_RANGE)
        data = log.read(offset, max_bytes)
        self.bytes_read += len(data)
        return data
