"""Copies in rounds: read some batches, save the round in the journal, write it, read it back and compare.

Only the last round can be incomplete. The next run reads that round's ranges again, which yields the same batches,
counts how many of their records each target partition already has, and writes the rest. To keep these counts correct,
records that the target rejects are removed from the journaled round before any later records are written.
"""

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from typing import NamedTuple

from kcli.client.consumer.fetched_chunks import FetchedChunk, Source
from kcli.client.consumer.truncation import LogPosition, LogTruncated
from kcli.client.model import TopicPartition
from kcli.client.pipeline.decoding import Corrupt, FetchedBatch
from kcli.client.pipeline.encoding import Batch
from kcli.client.producer.batch_producer import RejectedRecords
from kcli.clock import wall_clock_ms
from kcli.command_line.second_cluster import NamedCluster
from kcli.copying import packing, plan, render, topics
from kcli.copying.comparison import compare
from kcli.copying.journal import CopyState, Round, TargetWrite, to_document
from kcli.copying.packing import Packed
from kcli.copying.plan import Comparison, LeftRecords, Route
from kcli.copying.rivals import RivalCheck
from kcli.errors import BrokerError, Failure
from kcli.records.plan.record_filter import RecordFilter, UndecidedRecord
from kcli.records.ranges.offset_range import OffsetRange
from kcli.records.ranges.progress import ReadProgressBar
from kcli.records.ranges.reader import RangeReader
from kcli.records.ranges.source import RangeSource, UnknownTopic
from kcli.records.resumable.run_journal import RunJournal
from kcli.records.resumable.target_writer import Arrived, TargetWriter
from kcli.records.search import wait_for_registry
from kcli_protocol.errors import ErrorCode
from kcli_protocol.special_timestamps import LATEST

# A round ends with the fetch response that exceeds one of these limits.
ROUND_BYTES = 32 << 20
ROUND_MS = 500.0
# If a target rejects more records in one run, its configs are the problem.
MAX_REJECTED = 1_000
# At most this many offsets that others have written before a round are read back with it.
MAX_OFFSETS_BEFORE_ROUND = 10_000
# How often a following copy looks up the source's ends, to note when it has caught up.
CHECKPOINT_MS = 60_000
Outgoing = Mapping[TopicPartition, Sequence[Batch]]


class CopiesDiffer(Failure):
    """The records read back from the target differ from those sent.

    The copy's progress has already advanced past them.
    """


class RivalCopy(Failure):
    """Another producer has written the same records during this run."""


class CopyTask(NamedTuple):
    """What to copy, and how.

    rate         the limit in bytes per second
    verify       whether to read back what was written
    check_sizes  gets the bytes that a round will bring the target partitions to, and raises Failure to prevent that
    ranges_ms    a time before which all records were produced within the ranges, or before them
    target_ends  the offsets up to which the targets were searched for duplicates; None if duplicates are allowed
    """

    routes: Mapping[str, Route]
    filter: RecordFilter
    follow: bool
    rate: int | None
    verify: bool
    check_sizes: Callable[[Mapping[TopicPartition, int]], None]
    ranges_ms: int
    target_ends: Mapping[TopicPartition, int] | None
    translate: packing.Translate | None = None


class Sides(NamedTuple):
    source: RangeSource
    target: RangeSource
    writer: TargetWriter
    target_cluster: NamedCluster


class Copier:
    """Copies records between topics in steps, saving each step in a journal so that the copy can be resumed.

    The attributes `state` and `deleted` are up to date even if `run` raises.

    deleted         the offset ranges that the source deleted before they were read
    deleted_copies  the copied ranges that the target has deleted; None if the final check did not run
    """

    def __init__(
        self,
        task: CopyTask,
        sides: Sides,
        journal: RunJournal,
        state: CopyState,
        bar: ReadProgressBar,
        warn: Callable[[str], None],
    ) -> None:
        self._task = task
        self._journal = journal
        self._bar = bar
        self._warn = warn
        self._source, self._target, self._writer, self._target_cluster = sides
        self._writer.written |= state.written
        self._may_read_target = True
        self._rivals = RivalCheck()
        self._checked_ends = dict[TopicPartition, int]()
        self._rejected_count = 0
        self._initial_ends = {tp: part.end for tp, part in state.remaining.items()}
        self._checkpoint_ms = task.ranges_ms
        self._checkpoint_ends = self._initial_ends
        self.state = self._saved_state = state
        self.deleted: list[OffsetRange] = []
        self.deleted_copies: list[OffsetRange] | None = None

    def run(self) -> None:
        """Copy all remaining records, first completing any write that an earlier run left unfinished.

        Raises Failure, Stopped.
        """
        try:
            self._copy()
            self._note_checkpoint()
            # A source that is deleted after it was read does no harm.
            with suppress(UnknownTopic):
                self._source.check_identity()
            with topics.at_target(self._target_cluster):
                self.deleted_copies = topics.check_copies(self._target, self.state)
            self.state = self.state._replace(is_complete=True)
        except LogTruncated as truncation:
            truncation.advice = truncation.advice or render.after_truncation(
                truncation.topic_partition, truncation.offset
            )
            raise
        finally:
            self._save()

    def _copy(self) -> None:
        while True:
            try:
                if self.state.round:
                    self._finish_interrupted(self.state.round)
                self._copy_remaining()
                return
            except UndecidedRecord as undecided:
                if not self._task.follow:
                    raise
                self._save()
                wait_for_registry(undecided, self._source.network)

    def _copy_remaining(self) -> None:
        task = self._task
        self._journal.save(to_document(self.state))
        remaining = list(self.state.remaining.values())
        reader = self._source.read(remaining, follow=task.follow, rate=task.rate, after=self.state.read)
        corrupt = reader.skip_corrupt_batches()
        last_epochs = dict[tuple[str, int], int]()
        while not reader.is_finished:
            chunks = self._read_round(reader)
            moved = [left._replace(end=reader.position(tp)) for tp, left in self.state.remaining.items()]
            ranges = [offset_range for offset_range in moved if offset_range.length > 0]
            if ranges:
                # Brokers that identify topics by name would not report that a topic was recreated.
                self._source.network.refresh_metadata(is_in_doubt=False)
                last_epochs |= {chunk.topic_partition: _last_epoch(chunk) for chunk in chunks}
                packed = self._pack(chunks, task.routes, ranges, corrupt)
                chunks.clear()  # the next responses can reuse their memory, as new memory costs more than copying
                if self._has_backlog(self.state.remaining):
                    task.check_sizes(self._sizes_after(packed))
                self.deleted += _packed_parts(reader.deleted, packed)
                reader.deleted.clear()
                read = _with_exact_epochs(reader.log_positions(), last_epochs)
                read |= {tp: read[tp].moved_back(end) for tp, end in packed.ends.items() if tp in read}
                self.state = self.state._replace(read={**self.state.read, **read})
                self._write_round(_packed_parts(ranges, packed), packed)
                if packed.undecided:
                    raise packed.undecided
                del packed
            else:
                self._save()
            if task.follow:
                self._check_partition_counts()
                if self._note_checkpoint() and (now_ms := wall_clock_ms()) > self._checkpoint_ms + CHECKPOINT_MS:
                    self._checkpoint_ends = self._source.offsets(dict.fromkeys(self.state.remaining, LATEST))
                    self._checkpoint_ms = now_ms

    def _note_checkpoint(self) -> bool:
        """Return whether the copy has reached the last known ends of the source, and if so, note their time."""
        if any(self.state.remaining[tp].start < end for tp, end in self._checkpoint_ends.items()):
            return False
        if (self.state.caught_up_ms or 0) < self._checkpoint_ms:
            self.state = self.state._replace(caught_up_ms=self._checkpoint_ms)
        return True

    def _has_backlog(self, remaining: Mapping[TopicPartition, OffsetRange]) -> bool:
        """Return whether records from before this run are left. Retention is meant to limit those that follow."""
        return any(remaining[tp].start < end for tp, end in self._initial_ends.items())

    def _sizes_after(self, packed: Packed) -> dict[TopicPartition, int]:
        sizes = dict(self.state.sizes)
        for tp, batches in packed.batches.items():
            sizes[tp] = sizes.get(tp, 0) + sum(batch.size for batch in batches)
        return sizes

    def _pack(
        self,
        batches: Sequence[Source],
        routes: Mapping[str, Route],
        ranges: Sequence[OffsetRange],
        corrupt: list[tuple[FetchedBatch, Corrupt]],
    ) -> Packed:
        """Convert source batches into batches for the target partitions, and list corrupt ones as unreadable.

        `corrupt` is the reader's list of batches with a wrong CRC, and is emptied.
        """
        packed = packing.pack(batches, routes, self._task.filter, self._task.translate)
        ends = {offset_range.topic_partition: offset_range.end for offset_range in _packed_parts(ranges, packed)}
        for batch, corruption in corrupt:
            batch.end = min(batch.end, ends.get(batch.topic_partition, 0))
            if batch.end > max(batch.start, batch.head.base_offset):
                packed.unreadable.append(packing.left_batch(batch, corruption))
        corrupt.clear()
        return packed

    def _read_round(self, reader: RangeReader) -> list[FetchedChunk]:
        now_ms = self._source.network.now_ms
        chunks = list[FetchedChunk]()
        size = 0
        deadline_ms = now_ms() + ROUND_MS
        while not reader.is_finished and size < ROUND_BYTES and (remaining_ms := deadline_ms - now_ms()) > 0:
            self._bar.update(reader.progress)
            # While following, new records do not wait for later ones.
            response = reader.poll_chunks(0 if chunks and self._task.follow else remaining_ms)
            if chunks and not response and self._task.follow:
                break
            chunks += response
            size += sum(chunk.size for chunk in response)
        return chunks

    def _write_round(self, ranges: Sequence[OffsetRange], packed: Packed) -> None:
        outgoing = packed.batches
        with topics.at_target(self._target_cluster):
            starts = self._writer.starts(outgoing)
        writes = {tp: TargetWrite(starts[tp], packing.record_count(batches)) for tp, batches in outgoing.items()}
        self._write(Round(ranges, self._task.routes, writes), packed, dict.fromkeys(outgoing, 0))

    def _finish_interrupted(self, interrupted: Round) -> None:
        reader = self._source.read(interrupted.ranges, rate=self._task.rate, after=self.state.read)
        corrupt = reader.skip_corrupt_batches()
        packed = self._pack(list(reader), interrupted.routes, interrupted.ranges, corrupt)
        if packed.undecided:  # only the whole round can be compared with what has arrived
            raise packed.undecided
        packed.leave_out(interrupted.rejected)
        with topics.at_target(self._target_cluster):
            arrived = self._read_interrupted(interrupted)
            new_starts = self._writer.starts(packed.batches)
        writes = dict[TopicPartition, TargetWrite]()
        written = dict[TopicPartition, int]()
        maybe_twice = 0
        for tp, batches in packed.batches.items():
            write = interrupted.writes.get(tp)
            available = packing.record_count(batches)
            if write and write.records == available and arrived[tp].is_known:
                self._writer.continue_write(tp, arrived[tp])
                writes[tp] = write
                written[tp] = write.skipped + arrived[tp].count
            else:  # different batches must not reuse the sequence numbers of batches that may still arrive
                count = write.skipped + arrived[tp].count if write else 0
                written[tp], uncertain = plan.records_to_skip(write.records if write else 0, available, count)
                writes[tp] = TargetWrite(new_starts[tp], available, written[tp])
                maybe_twice += uncertain
        self.deleted += reader.deleted
        totals = self.state.totals._replace(maybe_twice=self.state.totals.maybe_twice + maybe_twice)
        self.state = self.state._replace(totals=totals)
        self._write(interrupted._replace(writes=writes), packed, written)

    def _read_interrupted(self, interrupted: Round) -> dict[TopicPartition, Arrived]:
        try:
            arrived = self._writer.read_back({tp: write.start for tp, write in interrupted.writes.items()})
        except Failure as failure:
            failure.advice = failure.advice or render.CANNOT_CONTINUE
            raise
        for tp, partition in arrived.items():
            if not partition.is_known:
                self._warn(render.end_was_deleted(tp.topic))
        return arrived

    def _write(self, current: Round, packed: Packed, written: Mapping[TopicPartition, int]) -> None:
        """Produce the unwritten records of the `current` copy step, then record the step as complete. Raises Failure.

        written  how many of the step's records each target partition already has
        """
        history = self.state.history.with_producers(write.start.producer_id for write in current.writes.values())
        self.state = self.state._replace(round=current, history=history)
        with topics.at_target(self._target_cluster):
            while written:
                self._save()
                unsent = {tp: packing.without_first(packed.batches[tp], count) for tp, count in written.items()}
                rejections = self._writer.write_until_rejected(unsent)
                current = self._without_rejected(current, packed, written, rejections)
                self.state = self.state._replace(round=current)
                written = {tp: written[tp] + rejected.delivered for tp, rejected in rejections.items()}
            arrived = self._read_back(current)
        comparison = self._compare(current, packed.batches, arrived) if self._task.verify else Comparison()
        rival = self._find_rival(packed.batches, arrived)
        state = self.state
        remaining = dict(self.state.remaining)
        for done in current.ranges:
            remaining[done.topic_partition] = done._replace(
                start=done.end, end=max(done.end, remaining[done.topic_partition].end)
            )
        totals = state.totals._replace(
            records=state.totals.records + sum(write.records for write in current.writes.values()),
            bytes=state.totals.bytes + sum(batch.size for batches in packed.batches.values() for batch in batches),
            comparison=state.totals.comparison.plus(comparison),
        )
        first_offsets = {tp: write.start.offset for tp, write in current.writes.items() if write.records}
        left = [*current.rejected, *packed.unreadable]
        counts = {tp: write.records for tp, write in current.writes.items()}
        self.state = state._replace(
            remaining=remaining,
            totals=totals,
            round=None,
            written=dict(self._writer.written),
            first_copies={**first_offsets, **state.first_copies},
            left=[*state.left, *left],
            history=history.after_round(current.ranges, [records.offsets for records in left], counts),
            sizes=self._sizes_after(packed) if self._has_backlog(remaining) else {},
        )
        if comparison.different:
            raise CopiesDiffer(render.differences(comparison.different, current.ranges))
        if rival:
            raise rival

    def _without_rejected(
        self,
        current: Round,
        packed: Packed,
        written: Mapping[TopicPartition, int],
        rejections: Mapping[TopicPartition, RejectedRecords],
    ) -> Round:
        """Remove the records that the target broker rejected from `packed`.

        Return `current` with those records listed as rejected.

        Raises BrokerError if more than MAX_REJECTED records have been rejected.
        """
        writes = dict(current.writes)
        left = list[LeftRecords]()
        for tp, rejected in rejections.items():
            reasons = {written[tp] + index: render.rejected_by(tp, text) for index, text in rejected.reasons.items()}
            records = packed.origins_of(tp, reasons)
            self._rejected_count += len(records)
            if self._rejected_count > MAX_REJECTED:
                raise BrokerError(rejected.code, *render.too_many_rejected(tp, records[0], MAX_REJECTED))
            writes[tp] = writes[tp]._replace(records=writes[tp].records - len(records))
            left += records
        if left:
            packed.leave_out(left)
        return current._replace(writes=writes, rejected=plan.merge_adjacent([*current.rejected, *left]))

    def _read_back(self, current: Round) -> dict[TopicPartition, Arrived]:
        """Read a round's copies and the other producers' records, or nothing if no check needs them."""
        starts = {
            tp: write.start._replace(offset=self._first_unchecked(tp, write)) for tp, write in current.writes.items()
        }
        ends = {tp: self._writer.written[tp].offset for tp in starts}
        self._checked_ends |= ends
        has_others = any(
            ends[tp] - starts[tp].offset > write.records - write.skipped for tp, write in current.writes.items()
        )
        is_needed = self._task.verify or (has_others and self._task.target_ends is not None)
        if not (is_needed and self._may_read_target):
            return {}
        try:
            arrived = self._writer.read_back(starts)
        except BrokerError as error:
            if error.code != ErrorCode.TOPIC_AUTHORIZATION_FAILED:
                raise
            self._may_read_target = False
            self._warn(render.NOT_READABLE)
            return {}
        own_producers = self.state.history.producer_ids
        for stored in arrived.values():
            stored.others = [batch for batch in stored.others if batch.head.producer_id not in own_producers]
        return arrived

    def _first_unchecked(self, tp: TopicPartition, write: TargetWrite) -> int:
        """Return from where to read a write back. A copy that only follows does not read all of a busy target."""
        start = write.start.offset
        searched_ends = self._task.target_ends
        if searched_ends is None or (tp in self._checked_ends and not self._has_backlog(self.state.remaining)):
            return start
        checked_end = self._checked_ends.get(tp, searched_ends.get(tp, 0))
        return min(max(checked_end, start - MAX_OFFSETS_BEFORE_ROUND), start)

    def _find_rival(self, outgoing: Outgoing, arrived: Mapping[TopicPartition, Arrived]) -> RivalCopy | None:
        if self._task.target_ends is not None:
            for tp, batches in outgoing.items():
                offset = self._rivals.find(tp, batches, arrived[tp].others if tp in arrived else ())
                if offset is not None:
                    return RivalCopy(render.rival_copy(tp, offset))
        return None

    def _compare(self, current: Round, outgoing: Outgoing, arrived: Mapping[TopicPartition, Arrived]) -> Comparison:
        comparison = Comparison()
        for tp, stored in arrived.items():
            write = current.writes[tp]
            if stored.others:
                self._warn(render.other_writers(tp.topic))
            if stored.batches and stored.batches[0][1].head.has_append_time:
                self._warn(render.replaces_timestamps(tp.topic))
            comparison = comparison.plus(compare(packing.without_first(outgoing[tp], write.skipped), stored.batches))
            if stored.is_known and (lost := write.records - write.skipped - stored.count) > 0:
                comparison = comparison.plus(Comparison(different=lost))
        return comparison

    def _check_partition_counts(self) -> None:
        """Check that no source topic has gained partitions, whose records would be missed. Raises Failure."""
        for route in self._task.routes.values():
            count = len(self._source.network.topology.topics[route.source].leaders)
            if count > route.source_partitions:
                message = f"Topic {route.source} has grown to {count} partitions from {route.source_partitions}."
                raise Failure(message, f"To preserve the partitioning, increase {route.target} to the same count.")

    def _save(self) -> None:
        state = self.state
        if state is not self._saved_state:
            self._journal.save(to_document(state))
            self._saved_state = state


def _last_epoch(chunk: FetchedChunk) -> int:
    return (chunk.last_header if chunk.is_whole else chunk.batch_with(chunk.end).head).partition_leader_epoch


def _with_exact_epochs(
    positions: Mapping[TopicPartition, LogPosition], last_epochs: Mapping[tuple[str, int], int]
) -> dict[TopicPartition, LogPosition]:
    """Mark the positions as exact whose epoch is that of the last batch before them.

    After a fetch beyond the end of a range, as is usual in a busy topic, the reader knows only an upper bound.
    """
    return {
        partition: position._replace(is_exact=True) if last_epochs.get(partition) == position.epoch else position
        for partition, position in positions.items()
    }


def _packed_parts(ranges: Sequence[OffsetRange], packed: Packed) -> list[OffsetRange]:
    """Return the parts of the ranges that precede the offsets at which an undecided record has ended the packing."""
    parts = [part._replace(end=min(part.end, packed.ends.get(part.topic_partition, part.end))) for part in ranges]
    return [part for part in parts if part.length > 0]
