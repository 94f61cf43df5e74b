"""Appending to a log: as the leader, which assigns offsets, and as a follower, which copies the leader's batches.

An append has two steps. `stage` checks a batch, assigns its offsets and records it in memory; `write` writes everything
staged to disk. Staged batches count in the LEO, but cannot be read until they are written. A broker stages all batches
that it has received, then writes once.
Source: KIP-98, KIP-101 (truncation by epoch, which the caller does), KAFKA-18723 (batches of a later epoch).
"""

from collections.abc import Sequence
from typing import NamedTuple, Protocol

from kcli_protocol.buffers import Buffer
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.records import batch
from kcli_protocol.records.batch import Header
from kcli_server.log.batch_examination import ExaminedBatch
from kcli_server.log.batch_validator import BatchValidator, validator_for, writable
from kcli_server.log.log_segment import LogSegment, SegmentLimits
from kcli_server.log.producer_state_entry import BatchMetadata
from kcli_server.log.producer_state_manager import AppendOrigin, ProducerStateManager, read_marker
from kcli_server.log.truncatable_log import TruncatableLog
from kcli_server.model.log_settings import LogSettings

BatchPositions = Sequence[tuple[int, int, int]]  # of batches in a buffer: (the caller's key, begin, end)
CheckedBatch = tuple[int, int, int, Header]  # of the leader: (position, size, last offset, header)


class StageBatches(Protocol):
    def __call__(
        self,
        data: memoryview,
        run: BatchPositions,
        base: int,
        leader_epoch: int,
        timestamp_ms: int,
        pending: list[Buffer],
        admission: BatchValidator,
        producers: ProducerStateManager,
        segment: LogSegment,
        room: SegmentLimits,
    ) -> tuple[list[int], int]:
        """Assign offsets, from `base` on, to as many of the first batches of `run` as possible.

        They are added to `pending`, and recorded in the active segment and in the producer state.
        Returns the base offset of each batch, and the next offset.
        """
        ...


class Appended(NamedTuple):
    """The result of an append. Offsets are inclusive; append_time_ms is -1 unless the topic has LogAppendTime.

    For a duplicate it is the timestamp of the batch in the log, which Apache Kafka returns in any case.
    """

    base_offset: int
    last_offset: int
    append_time_ms: int
    log_start_offset: int
    duplicate: bool


class AppendableLog(TruncatableLog):
    def _apply_settings(self, settings: LogSettings) -> None:
        super()._apply_settings(settings)
        self._validator = validator_for(settings)

    # -- as the leader

    def stage(
        self,
        data: Buffer,
        leader_epoch: int,
        timestamp_ms: int,
        *,
        origin: AppendOrigin = AppendOrigin.CLIENT,
        zstd: bool = True,
        examined: ExaminedBatch | None = None,
    ) -> Appended:
        """Assign offsets to batches, as the leader; `write` makes them readable.

        data      one batch from a client or a coordinator; batches without producer id from a raft leader. A writable
                  buffer is stamped in place and kept: it must not change until `write`. Read-only bytes are copied
        zstd      whether the Produce version supports zstd
        examined  the result of NeedsExamination
        raises    Rejected; NeedsExamination: a worker process must examine the batch first. Then nothing has changed
        """
        if self.failed:
            self._raise_if_failed()
        if origin is AppendOrigin.RAFT_LEADER:
            return self._stage_raft_batches(data, leader_epoch, timestamp_ms)
        data, head = self._validator.validate(data, origin, timestamp_ms, zstd, examined)
        if head.producer_id < 0:
            base = self._stage_batch(data, head, len(data), leader_epoch, timestamp_ms)
        elif head.is_control:
            base = self._stage_marker(data, head, leader_epoch, timestamp_ms)
        else:
            if self.producers.verifications and origin is AppendOrigin.CLIENT:
                self.producers.check_pending_verification(head)
            duplicate = self.producers.check_batch(head, origin)
            if duplicate is not None:
                return self._duplicate(duplicate)
            base = self._stage_batch(data, head, len(data), leader_epoch, timestamp_ms)
            self.producers.update(head, base)
        append_time_ms = timestamp_ms if self._validator.append_time else -1
        return Appended(base, self.leo - 1, append_time_ms, self.log_start_offset, False)

    def stage_batches(
        self, stage: StageBatches, data: memoryview, run: BatchPositions, leader_epoch: int, timestamp_ms: int
    ) -> list[int]:
        """Let the function `stage` stage as many of the clients' batches as it can, as `self.stage` would.

        data     writable, and must not change until `write`; `run` has the positions of the batches in it
        returns  the base offsets of the staged batches
        """
        if self.failed or leader_epoch != self.epochs.latest:
            return []
        bases, self.leo = stage(
            data,
            run,
            self.leo,
            leader_epoch,
            timestamp_ms,
            self._pending,
            self._validator,
            self.producers,
            self._active,
            self._room,
        )
        return bases

    def _stage_marker(self, data: Buffer, head: Header, leader_epoch: int, timestamp_ms: int) -> int:
        marker = read_marker(data, 0, head)
        if marker is None:
            raise Rejected(ErrorCode.INVALID_RECORD, "A control batch with a producer id must hold a marker.")
        self.producers.check_marker(head, marker)
        base = self._stage_batch(data, head, len(data), leader_epoch, timestamp_ms)
        aborted = self.producers.complete_transaction(head, marker, base)
        if aborted is not None:
            self._active.txns.add(aborted)
        return base

    def _stage_raft_batches(self, data: Buffer, leader_epoch: int, timestamp_ms: int) -> Appended:
        """Stage a raft leader's batches."""
        view = memoryview(data)
        heads = [(at, batch.verify(view, at)) for at, _ in batch.headers(view)]
        if not heads or heads[-1][0] + heads[-1][1].size != len(data) or any(h.producer_id >= 0 for _, h in heads):
            raise Rejected(ErrorCode.INVALID_RECORD, "There must be whole record batches, without producer id.")
        first = self.leo
        for at, head in heads:
            self._stage_batch(view[at : at + head.size], head, head.size, leader_epoch, timestamp_ms)
        return Appended(first, self.leo - 1, -1, self.log_start_offset, False)

    def _duplicate(self, original: BatchMetadata) -> Appended:
        return Appended(original.base_offset, original.last_offset, original.timestamp, self.log_start_offset, True)

    def _stage_batch(self, data: Buffer, head: Header, size: int, leader_epoch: int, timestamp_ms: int) -> int:
        """Stage one checked batch; return its base offset."""
        base = self.leo
        last = base + head.last_offset_delta
        self._roll_if_needed(size, last, head.max_timestamp, timestamp_ms)
        latest = self.epochs.latest
        if leader_epoch != latest and (latest is None or leader_epoch > latest):
            self.epochs.assign(leader_epoch, base)
        stamped = data if type(data) is bytearray else writable(data)
        batch.stamp(stamped, 0, base, leader_epoch)
        self._active.note_batch(size, last, head.max_timestamp)
        self._pending.append(stamped)
        self.leo = last + 1
        return base

    def append(
        self,
        data: Buffer,
        leader_epoch: int,
        timestamp_ms: int,
        *,
        origin: AppendOrigin = AppendOrigin.CLIENT,
        zstd: bool = True,
    ) -> Appended:
        """Stage and write."""
        appended = self.stage(data, leader_epoch, timestamp_ms, origin=origin, zstd=zstd)
        self.write()
        return appended

    # -- as a follower

    def append_as_follower(self, data: Buffer, timestamp_ms: int = 0, *, leader_epoch: int | None = None) -> None:
        """Append the leader's batches with their offsets and epochs; an incomplete batch at the end is ignored.

        A broker that loses its leadership while it sends a response may truncate its log and send what the next leader
        wrote there. So a batch of a later epoch than `leader_epoch` is ignored, with everything behind it: records of
        the next leader may be missing before it, and nothing would detect that later.

        Offsets may have gaps, as compaction leaves them, but must not decrease. Only an empty log accepts a first batch
        that begins before the log start and ends behind it, since a log start offset may lie within a batch.
        Raises Rejected: CORRUPT_MESSAGE, OFFSET_OUT_OF_RANGE; then nothing has changed.
        """
        self._raise_if_failed()
        self.finish_truncation()
        view, expected, batches = memoryview(data), self.leo, []
        straddling = self._straddling(view)
        if straddling is not None:
            expected = straddling
        for at, size, _ in batch.frames(view):
            head = batch.verify(view, at)
            if leader_epoch is not None and head.partition_leader_epoch > leader_epoch:
                break
            if head.base_offset < expected:
                raise Rejected(
                    ErrorCode.OFFSET_OUT_OF_RANGE, f"Received offset {head.base_offset}, but expected {expected}."
                )
            if head.is_control and head.producer_id >= 0:
                read_marker(view, at, head)  # raises here, before anything has changed
            expected = head.next_offset
            batches.append((at, size, expected - 1, head))
        if straddling is not None and batches:
            start = self.log_start_offset
            self.truncate_fully_and_start_at(straddling, timestamp_ms)
            self.log_start_offset = start
            with self.fence_on_error():
                self.owner.checkpoint_now(self)
        for at, size, last, head in batches:
            if not self._active.note_if_fits(size, last, head.max_timestamp, self._room):
                self._roll_if_needed(size, last, head.max_timestamp, timestamp_ms)
                self._active.note_batch(size, last, head.max_timestamp)
            latest = self.epochs.latest
            if latest is None or head.partition_leader_epoch > latest:
                self.epochs.assign(head.partition_leader_epoch, head.base_offset)
            self._pending.append(view[at : at + size])
            self.leo = last + 1
            aborted = self.producers.replay(head, view, at)
            if aborted is not None:
                self._active.txns.add(aborted)
        self.write()

    def append_checked(self, data: memoryview, batches: Sequence[CheckedBatch], timestamp_ms: int) -> None:
        """Append the leader's batches that are already checked.

        Each is a whole batch with a correct CRC, of the latest epoch, without a marker or a transaction. The first one
        begins at the LEO, and each of the others follows the one before it, in offsets and in `data`.
        """
        begin = 0  # of the batches that are recorded, but not staged yet: they are written in one piece
        for at, size, last, head in batches:
            if not self._active.note_if_fits(size, last, head.max_timestamp, self._room):
                if at > begin:
                    self._pending.append(data[begin:at])
                    begin = at
                self._roll_if_needed(size, last, head.max_timestamp, timestamp_ms)
                self._active.note_batch(size, last, head.max_timestamp)
            self.leo = last + 1
            if head.producer_id >= 0:
                self.producers.update(head, head.base_offset)
        self._pending.append(data[begin:])
        self.write()

    def _straddling(self, view: memoryview) -> int | None:
        """The base offset of the first batch, if the start of this empty log lies within it."""
        if self.leo != self.log_start_offset or len(view) < batch.HEADER_SIZE:
            return None
        head = batch.header(view)
        return head.base_offset if head.base_offset < self.leo <= head.last_offset else None
