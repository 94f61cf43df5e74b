"""FutureReplica: copies a partition's log into another directory, step by step.

The copy follows the log as a follower follows its leader, by the same rules: it is truncated where the log was
truncated, and starts again where the log starts. Source: KIP-113.
"""

from typing import assert_never

from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import LeaderEpoch
from kcli_protocol.messages.fetch import EpochEndOffset, PartitionData
from kcli_server.broker.partitions.partition import Partition
from kcli_server.log.partition_log import PartitionLog
from kcli_server.ports import Clock
from kcli_server.replication.partition_follower import (
    Append,
    BackOff,
    Effect,
    Locate,
    LogStartAdvanced,
    PartitionFollower,
    Position,
    StartAt,
    Truncate,
)
from kcli_server.replication.partition_leader import HwAdvanced

ANY_EPOCH = LeaderEpoch(0)  # the leader is this node itself


class FutureReplica:
    """Copies a replica into another log directory. It is `caught_up` if the last step found nothing left to copy."""

    def __init__(self, partition: Partition, log: PartitionLog, clock: Clock) -> None:
        self.partition, self.log, self._clock = partition, log, clock
        self._core = PartitionFollower(ANY_EPOCH, log, min(log.hw, log.leo))
        self.unsynced = 0  # bytes copied since the last wait for the disk
        self.caught_up = False

    @property
    def lag(self) -> int:
        return self.partition.log.leo - self.log.leo

    def step(self, max_bytes: int) -> int:
        """Copy about `max_bytes` of the log to the future replica, and return the number of bytes copied.

        At least one batch is copied, if any is left. Raises StorageFailed, Rejected.
        """
        position = self._core.position
        response = self._fetch(position, max_bytes)
        effects = self._core.on_fetch_response(position, response)
        self.caught_up = (
            not effects and not response.error_code and not self.lag and response.diverging_epoch.end_offset < 0
        )
        self._apply(effects)
        size = len(response.records or b"")
        self.unsynced += size
        return size

    def _fetch(self, position: Position, max_bytes: int) -> PartitionData:
        """Simulate a Fetch from `position` against the replica's current log, and return the partition's response."""
        log = self.partition.log
        response = PartitionData(self.partition.index, aborted_transactions=None, records=b"")
        response.high_watermark, response.log_start_offset = self.partition.hw, log.log_start_offset
        if position.last_fetched_epoch >= 0:
            epoch, end = log.epochs.end_offset_for(position.last_fetched_epoch, log.leo)
            if epoch < 0:
                response.error_code = ErrorCode.OFFSET_OUT_OF_RANGE
                return response
            if epoch < position.last_fetched_epoch or end < position.offset:
                response.diverging_epoch = EpochEndOffset(epoch, end)
                return response
        if not log.log_start_offset <= position.offset <= log.leo:
            response.error_code = ErrorCode.OFFSET_OUT_OF_RANGE
            return response
        response.records = log.read(position.offset, max_bytes, log.leo).data
        return response

    def _apply(self, effects: tuple[Effect, ...]) -> None:
        for effect in effects:
            match effect:
                case Append(records):
                    self.log.append_as_follower(records, self._clock.timestamp_ms())
                    self._apply(self._core.appended())
                case HwAdvanced(hw):
                    self.log.hw = hw
                case LogStartAdvanced(offset):
                    self.log.advance_log_start(offset)
                case Truncate(offset):
                    self.log.truncate_to(offset)
                    self._core.truncated()
                case StartAt(offset):
                    self._start_at(offset)
                case Locate():
                    log, position = self.partition.log, self._core.position
                    self._apply(self._core.located(position, log.log_start_offset, log.leo))
                case BackOff():
                    self._start_at(self.partition.log.log_start_offset)  # start the copy again
                case _:
                    assert_never(effect)

    def _start_at(self, offset: int) -> None:
        self.log.truncate_fully_and_start_at(offset, self._clock.timestamp_ms())
        self._core.truncated()
