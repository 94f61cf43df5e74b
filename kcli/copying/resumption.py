"""Decides where a run of a copy begins, from its options and the journal of earlier runs."""

import os
from collections.abc import Sequence

from kcli.client.consumer.truncation import LogPosition
from kcli.client.model import TopicPartition
from kcli.clock import wall_clock_ms
from kcli.copying import journal, plan, range_limits, render
from kcli.copying.clusters import CopyClusters
from kcli.copying.journal import CopyState
from kcli.copying.request import CopyRequest
from kcli.copying.risks import Risks
from kcli.errors import ConfigurationError
from kcli.records.ranges.offset_range import Cut
from kcli.records.resumable.run_journal import RunJournal


def load_state(run_journal: RunJournal) -> CopyState | None:
    """Return what earlier runs have saved, or None. Raises Failure."""
    document = run_journal.load()
    if document is None:
        return None
    state = journal.from_document(document)
    # Journals up to 3.0.0 have no time.
    caught_up_ms = state.caught_up_ms or int(os.path.getmtime(run_journal.path) * 1000)
    return state._replace(history=journal.history_of(state), caught_up_ms=caught_up_ms)


def initial_state(
    request: CopyRequest, clusters: CopyClusters, risks: Risks, cuts: Sequence[Cut], earlier: CopyState | None
) -> CopyState:
    """Return the initial state of this copy, resuming from the journaled state `earlier` if there is one.

    Raises Failure if the source or the target has lost records since the earlier run.
    """
    source = clusters.source
    read = dict[TopicPartition, LogPosition]()
    ranges = [cut.offsets for cut in cuts]
    ended = frozenset(part.topic_partition for part, rest in cuts if part.end < rest.end)
    chosen_ends = {part.topic_partition: part.end for part in ranges}
    if request.follow and any(part.start < (request.bounds.from_offset or 0) for part in ranges):
        message = f"--follow cannot start at offset {request.bounds.from_offset}: a partition ends before it."
        raise ConfigurationError(message, "Choose the partition with --partition, or an earlier offset.")
    state = CopyState({}, caught_up_ms=wall_clock_ms())
    if earlier:
        # Journals of earlier releases have no leader epochs.
        read = source.log_positions({partition: part.start for partition, part in earlier.remaining.items()})
        read |= earlier.read
        clusters.check_unchanged(read, earlier.written)
        # A position is exact only if a record before it was read.
        begun = {tp for tp, position in earlier.read.items() if position.is_exact and request.is_since_fixed}
        ended_earlier = plan.ended_earlier(earlier.ends, request.bounds.until_ms)
        shorter = [left for tp, left in earlier.remaining.items() if tp in ended_earlier and left.end < chosen_ends[tp]]
        ended_earlier -= range_limits.ended_at_markers(source, shorter)
        ranges = plan.remaining_ranges(
            ranges,
            request.bounds,
            earlier.remaining,
            is_complete=earlier.is_complete,
            begun=begun,
            cut_off=range_limits.cut_off(source, ranges, earlier, request.bounds.last),
            ended=ended_earlier,
        )
        # An interrupted --last keeps its shorter range.
        ended -= {part.topic_partition for part in ranges if part.end < chosen_ends[part.topic_partition]}
        ended |= ended_earlier
        state = earlier
        if earlier.is_complete:
            state = CopyState({}, written=earlier.written, history=earlier.history, caught_up_ms=earlier.caught_up_ms)
        if earlier.is_complete and earlier.left:
            risks.warn(render.left_earlier(plan.merge_adjacent(earlier.left)))
    starts = {
        part.topic_partition: part.start
        for part in ranges
        if part.topic_partition not in read or read[part.topic_partition].offset < part.start
    }
    read |= source.log_positions(starts)
    until_ms = request.bounds.until_ms
    ends = plan.RangeEnds(until_ms, ended) if ended and until_ms is not None else None
    return state._replace(remaining={part.topic_partition: part for part in ranges}, read=read, ends=ends)
