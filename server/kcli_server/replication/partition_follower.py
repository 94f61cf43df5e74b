"""The follower's view of one partition: where to fetch from, what to truncate, how much is committed.

Pure: responses of the leader come in, and what to do with the log is returned. The shell executes the effects in order
and reports: `appended` after an Append, `truncated` after a Truncate or a StartAt.

A fetch contains the end of the log and the leader epoch of its last record. If the leader's log has diverged, the
response has only the epoch and the end offset of what the leader has up to there: the log is truncated to where both
may still agree, and the next fetch checks again, as often as needed. The high watermark does not matter for that:
records above it may be committed already, and records below it were never in doubt except after an unclean election.
The high watermark in a response is ignored until the logs agree.

A follower whose offset is out of the leader's range queries the start and the end of the leader's log, and continues
there. All other errors are temporary: it backs off until the metadata changes.

Source: KIP-101, KIP-279 (epochs), KIP-595 (diverging epochs in Fetch), KIP-320 (fencing), KIP-107 (log start).
"""

from typing import NamedTuple, Protocol

from kcli_protocol.buffers import Buffer
from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import LeaderEpoch
from kcli_protocol.messages.fetch import PartitionData
from kcli_protocol.values import value_class
from kcli_server.replication.partition_leader import HwAdvanced

NO_EPOCH = -1


class Epochs(Protocol):
    """The read-only interface of the leader epoch cache that a follower uses to truncate its log."""

    @property
    def latest(self) -> int | None: ...

    @property
    def entries(self) -> list[tuple[int, int]]: ...

    def end_offset_for(self, epoch: int, leo: int) -> tuple[int, int]: ...


class ReplicaLog(Protocol):
    """The read-only view of a replica's log that `PartitionFollower` needs."""

    @property
    def leo(self) -> int: ...

    @property
    def log_start_offset(self) -> int: ...

    @property
    def epochs(self) -> Epochs: ...


class Position(NamedTuple):
    """The leader epoch and log end that a follower's fetch sends. A response for an outdated position is ignored."""

    leader_epoch: int
    offset: int
    last_fetched_epoch: int


@value_class
class Append:
    """An effect that appends these fetched batches to the log unchanged."""

    records: Buffer


@value_class
class Truncate:
    """An effect that truncates the log, dropping the batch that holds `offset` and all later batches."""

    offset: int


@value_class
class StartAt:
    """An effect that empties the log, and restarts it at `offset`."""

    offset: int


@value_class
class LogStartAdvanced:
    """An effect that advances the log start offset, because the leader deleted everything before `offset`."""

    offset: int


@value_class
class Locate:
    """An instruction to query the leader's log start and end offsets, and pass them to `located`."""


@value_class
class BackOff:
    """An effect that pauses fetching this partition for a while."""


Effect = Append | Truncate | StartAt | HwAdvanced | LogStartAdvanced | Locate | BackOff


class PartitionFollower:
    """A follower's state machine for one partition and leader epoch. The log's last epoch must be its last record's."""

    def __init__(self, epoch: LeaderEpoch, log: ReplicaLog, hw: int) -> None:
        assert hw <= log.leo
        self.epoch = epoch
        self.hw = hw
        self._log = log
        self.leader_hw = hw  # as last reported by the leader
        # The high watermark and the log start from the response that is being appended.
        self._reported = (hw, log.log_start_offset)

    @property
    def position(self) -> Position:
        latest = self._log.epochs.latest
        return Position(self.epoch, self._log.leo, NO_EPOCH if latest is None else latest)

    def on_fetch_response(self, position: Position, response: PartitionData) -> tuple[Effect, ...]:
        """Process the leader's response to the fetch from `position`, and return the effects on the log."""
        if position != self.position:
            return ()
        if response.error_code:
            return (Locate(),) if response.error_code == ErrorCode.OFFSET_OUT_OF_RANGE else (BackOff(),)
        diverging = response.diverging_epoch
        if diverging.end_offset >= 0:
            return self._diverged(diverging.epoch, diverging.end_offset)
        if response.records:
            assert not isinstance(response.records, list)
            self._reported = (response.high_watermark, response.log_start_offset)
            return (Append(response.records),)
        return self.follow(response.high_watermark, response.log_start_offset)

    def appended(self) -> tuple[Effect, ...]:
        """Apply the last response's high watermark and log start offset, now that its records are in the log."""
        return self.follow(*self._reported)

    def truncated(self) -> None:
        self.hw = min(self.hw, self._log.leo)

    def located(self, position: Position, log_start_offset: int, end_offset: int) -> tuple[Effect, ...]:
        """Recover from OFFSET_OUT_OF_RANGE at `position`, given the leader's log range.

        The range is [log_start_offset, end_offset).
        """
        if position != self.position:
            return ()
        if end_offset < position.offset:
            return (Truncate(end_offset),)
        if log_start_offset > position.offset:
            return (StartAt(log_start_offset),)
        # Within range, and rejected: the leader does not know the epoch that our log ends with.
        entries = self._log.epochs.entries
        return (Truncate(entries[-1][1]),) if entries else (BackOff(),)

    def _diverged(self, epoch: int, end: int) -> tuple[Effect, ...]:
        """Return the truncation for a diverging epoch: the leader's records up to `epoch` end at offset `end`."""
        ours, our_end = self._log.epochs.end_offset_for(epoch, self._log.leo)
        target = end if ours < 0 else min(end, our_end)
        # A response that truncates nothing would be repeated forever.
        return (Truncate(target),) if target < self._log.leo else (BackOff(),)

    def follow(self, hw: int, log_start_offset: int) -> tuple[Effect, ...]:
        """Adopt the leader's high watermark and log start offset, up to the local log end. The logs must agree."""
        effects: tuple[Effect, ...] = ()
        self.leader_hw = hw
        if self.hw < hw and self.hw < self._log.leo:
            self.hw = min(hw, self._log.leo)
            effects = (HwAdvanced(self.hw),)
        if self._log.log_start_offset < log_start_offset and self._log.log_start_offset < self._log.leo:
            start = min(log_start_offset, self._log.leo)
            self.hw = max(self.hw, start)
            effects += (LogStartAdvanced(start),)
        return effects
