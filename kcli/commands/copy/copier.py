"""Copies in rounds: read some batches, save the round in the journal, write it, read it back and compare.

Only the last round can be incomplete. The next run reads its ranges again, which gives the same batches, finds out how
many records each target partition has of them, and writes the others.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from kcli.command_line.second_cluster import NamedCluster
from kcli.commands.copy import packing, plan, render
from kcli.commands.copy.comparison import compare
from kcli.commands.copy.journal import CopyState, Round, TargetWrite, to_document
from kcli.commands.copy.plan import Comparison, Route
from kcli.common.ranges.offset_range import Key, OffsetRange
from kcli.common.ranges.progress import ReadProgressBar
from kcli.common.ranges.reader import RangeReader
from kcli.common.ranges.source import RangeSource
from kcli.common.resumable.run_journal import RunJournal
from kcli.common.resumable.target_writer import Arrived, TargetWriter
from kcli.errors import Failure, Refused
from kcli.pipeline.decoding import FetchedBatch
from kcli.pipeline.encoding import Batch
from kcli.plan.record_filter import RecordFilter
from kcli_protocol.errors import ErrorCode

ROUND_BYTES, ROUND_MS = 32 << 20, 500.0  # a round ends with the response that exceeds one of them
Outgoing = Mapping[Key, Sequence[Batch]]


class CopyTask(NamedTuple):
    """rate: the most bytes a second; verify: whether to read back what was written"""

    routes: Mapping[str, Route]
    filter: RecordFilter
    follow: bool
    rate: int | None
    verify: bool


class Sides(NamedTuple):
    source: RangeSource
    writer: TargetWriter
    target: NamedCluster


class Copier:
    """`state`, `deleted` and `warnings` are valid whenever `run` ends."""

    def __init__(
        self, task: CopyTask, sides: Sides, journal: RunJournal, state: CopyState, bar: ReadProgressBar
    ) -> None:
        self._task, self._journal, self._bar = task, journal, bar
        self._source, self._writer, self._target = sides
        self._verifies = task.verify
        self.state = self._saved_state = state
        self.deleted: list[OffsetRange] = []
        self.warnings: list[str] = []

    def run(self) -> None:
        """Raises Failure, Stopped."""
        try:
            if self.state.round:
                self._finish_interrupted(self.state.round)
            self._copy_remaining()
        finally:
            self._save()

    def _copy_remaining(self) -> None:
        task = self._task
        self._journal.save(to_document(self.state))
        reader = self._source.read(list(self.state.remaining.values()), follow=task.follow, rate=task.rate)
        while not reader.is_finished:
            batches = self._read_round(reader)
            moved = [left._replace(end=reader.position(key)) for key, left in self.state.remaining.items()]
            ranges = [offset_range for offset_range in moved if offset_range.length > 0]
            if ranges:
                self.deleted += reader.deleted
                reader.deleted.clear()
                self._write_round(ranges, packing.pack(batches, task.routes, task.filter))
            else:
                self._save()
            if task.follow:
                self._check_partition_counts()
        self.state = self.state._replace(is_complete=True)

    def _read_round(self, reader: RangeReader) -> list[FetchedBatch]:
        now_ms = self._source.network.now_ms
        batches, size, deadline_ms = list[FetchedBatch](), 0, now_ms() + ROUND_MS
        while not reader.is_finished and size < ROUND_BYTES and (remaining_ms := deadline_ms - now_ms()) > 0:
            self._bar.show(reader.progress)
            # While following, new records do not wait for later ones.
            response = reader.poll(0 if batches and self._task.follow else remaining_ms)
            if batches and not response and self._task.follow:
                break
            batches += response
            size += sum(batch.head.size for batch in response)
        return batches

    def _write_round(self, ranges: Sequence[OffsetRange], outgoing: Outgoing) -> None:
        with self._target.named_in_failures():
            starts = self._writer.starts(outgoing)
        writes = {key: TargetWrite(starts[key], packing.record_count(batches)) for key, batches in outgoing.items()}
        self._write(Round(ranges, self._task.routes, writes), outgoing, outgoing)

    def _finish_interrupted(self, interrupted: Round) -> None:
        reader = self._source.read(interrupted.ranges, rate=self._task.rate)
        outgoing = packing.pack(reader, interrupted.routes, self._task.filter)
        with self._target.named_in_failures():
            arrived = self._read_interrupted(interrupted)
            new_starts = self._writer.starts(outgoing)
        writes, unsent, maybe_twice = dict[Key, TargetWrite](), dict[Key, list[Batch]](), 0
        for key, batches in outgoing.items():
            write, available = interrupted.writes.get(key), packing.record_count(batches)
            if write and write.records == available and arrived[key].is_known:
                self._writer.continue_write(key, arrived[key])
                writes[key], skipped = write, write.skipped + arrived[key].count
            else:  # other batches must not get the numbers of those that may still arrive
                count = write.skipped + arrived[key].count if write else 0
                skipped, uncertain = plan.records_to_skip(write.records if write else 0, available, count)
                writes[key], maybe_twice = TargetWrite(new_starts[key], available, skipped), maybe_twice + uncertain
            unsent[key] = packing.without_first(batches, skipped)
        self.deleted += reader.deleted
        totals = self.state.totals._replace(maybe_twice=self.state.totals.maybe_twice + maybe_twice)
        self.state = self.state._replace(totals=totals)
        self._write(interrupted._replace(writes=writes), outgoing, unsent)

    def _read_interrupted(self, interrupted: Round) -> dict[Key, Arrived]:
        try:
            arrived = self._writer.read_back({key: write.start for key, write in interrupted.writes.items()})
        except Failure as failure:
            failure.advice = failure.advice or render.CANNOT_CONTINUE
            raise
        for key, partition in arrived.items():
            if not partition.is_known:
                self.warn(render.end_was_deleted(key[0]))
        return arrived

    def _write(self, current: Round, outgoing: Outgoing, unsent: Outgoing) -> None:
        """Write what the target lacks of a round, and move on behind it. Raises Failure."""
        self.state = self.state._replace(round=current)
        if current.writes:
            self._save()
        with self._target.named_in_failures():
            self._writer.write(unsent)
            comparison = self._compare(current, outgoing)
        totals, remaining = self.state.totals, dict(self.state.remaining)
        for done in current.ranges:
            remaining[done.key] = done._replace(start=done.end, end=max(done.end, remaining[done.key].end))
        totals = totals._replace(
            records=totals.records + sum(write.records for write in current.writes.values()),
            bytes=totals.bytes + sum(batch.size for batches in outgoing.values() for batch in batches),
            comparison=totals.comparison.plus(comparison),
        )
        self.state = CopyState(remaining, totals)
        if comparison.different:
            raise Failure(render.differences(comparison.different, current.ranges))

    def _compare(self, current: Round, outgoing: Outgoing) -> Comparison:
        comparison = Comparison()
        if not self._verifies:
            return comparison
        try:
            arrived = self._writer.read_back({key: write.start for key, write in current.writes.items()})
        except Refused as refusal:
            if refusal.code != ErrorCode.TOPIC_AUTHORIZATION_FAILED:
                raise
            self._verifies = False
            self.warn(render.NOT_READABLE)
            return comparison
        for key, write in current.writes.items():
            stored = arrived[key]
            if stored.has_others:
                self.warn(render.other_writers(key[0]))
            if stored.batches and stored.batches[0][1].head.has_append_time:
                self.warn(render.replaces_timestamps(key[0]))
            comparison = comparison.plus(compare(packing.without_first(outgoing[key], write.skipped), stored.batches))
            if stored.is_known and (lost := write.records - write.skipped - stored.count) > 0:
                comparison = comparison.plus(Comparison(different=lost))
        return comparison

    def _check_partition_counts(self) -> None:
        """Raises Failure: records would be missed."""
        for route in self._task.routes.values():
            count = len(self._source.network.topology.topics[route.source].leaders)
            if count > route.source_partitions:
                message = f"Topic {route.source} has {count} partitions now, and had {route.source_partitions}."
                raise Failure(message, f"For records to keep their partitions, give {route.target} as many.")

    def warn(self, text: str) -> None:
        if text not in self.warnings:
            self.warnings.append(text)
            self._bar.notice(text)

    def _save(self) -> None:
        state = self.state
        if state is not self._saved_state:
            self._journal.save(to_document(state))
            self._saved_state = state
