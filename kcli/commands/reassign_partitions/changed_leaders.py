"""The preferred leaders that a cancellation has changed: Kafka leaves the old replicas in the order of the plan."""

from collections.abc import Iterable, Iterator, Mapping

from kcli.client.model import Reassignment, TopicPartition
from kcli.client.model.moves import ReassignmentPlan, RecordedReassignment
from kcli.command_line.suggestions import suggest_command
from kcli.reassignments.rules.entries import Entries, plan_of
from kcli.reassignments.rules.partition_status import replicas_if_cancelled
from kcli.reassignments.runs import render_runs


def changed_leader_notes(cancelled: Iterable[Reassignment], plan: ReassignmentPlan, history: Entries) -> Iterator[str]:
    """Say which preferred leaders have changed, and how to restore them.

    The cluster does not know the former order of replicas. Only the journal does, or a plan that kcli has written.
    """
    moves = {move.topic_partition: move for move in cancelled}
    entry = _entry_of(moves, history)
    recorded = plan_of(entry).former if entry else {}
    former = {**plan.former, **recorded}
    changed = sorted(
        partition for partition in moves.keys() & former.keys() if _changes_leader(moves[partition], former[partition])
    )
    if not changed:
        return
    yield f"The cancellation has changed the preferred leader of {render_runs.names(changed)}."
    if entry and entry.action != "rollback" and recorded.keys() >= {*changed}:
        command = suggest_command("reassign", "rollback", entry.id)
        yield f"To restore that, and also revert any completed moves of this reassignment: {command}"
    else:
        first = changed[0]
        order = ",".join(map(str, former[first]))
        yield f"To restore that, apply a plan with the former order of replicas, which is {order} for {first}."


def _entry_of(moves: Mapping[TopicPartition, Reassignment], history: Entries) -> RecordedReassignment | None:
    """Return the newest journal entry with some of these partitions, if it is the one that started their moves."""
    for entry in history:
        if targets := [target for target in entry.plan if target.topic_partition in moves]:
            is_same = all({*target.replicas} == {*moves[target.topic_partition].target} for target in targets)
            return entry if is_same and entry.outcome != "done" else None
    return None


def _changes_leader(move: Reassignment, former: tuple[int, ...]) -> bool:
    replicas = replicas_if_cancelled(move)
    return {*replicas} == {*former} and replicas[:1] != former[:1]
