"""The extra replicas that a cancellation leaves.

If a moving partition gets a second target, KRaft takes the new replicas of the first one for original replicas. Only
the journal still knows better. kcli does not remove them, because somebody may have added them on purpose.
"""

from collections.abc import Iterable, Iterator

from kcli.client.model import Reassignment
from kcli.command_line.suggestions import suggest_command
from kcli.reassignments.rules.entries import Entries, plan_of
from kcli.reassignments.rules.partition_status import replicas_if_cancelled
from kcli.reassignments.runs import render_runs


def extra_replica_notes(cancelled: Iterable[Reassignment], history: Entries) -> Iterator[str]:
    """Warn of partitions that keep more replicas than they had before the journal entry that started their move."""
    moves = {move.topic_partition: move for move in cancelled}
    for entry in history:
        # A move belongs to the newest entry with its partition, unless that entry has another target.
        candidates = [(target, moves.pop(target.topic_partition, None)) for target in entry.plan]
        own_moves = [move for target, move in candidates if move and {*move.target} == {*target.replicas}]
        if not own_moves or entry.outcome == "done":
            continue
        former = plan_of(entry).former
        enlarged = sorted(
            move.topic_partition
            for move in own_moves
            if {*former.get(move.topic_partition, move.replicas)} < {*replicas_if_cancelled(move)}
        )
        if not enlarged:
            continue
        names = render_runs.names(enlarged)
        yield f"Warning: a cancellation leaves {names} with more replicas than before {entry.id}."
        if entry.action != "rollback":
            command = suggest_command("reassign", "rollback", entry.id, "--force", "--dry-run")
            yield f"To preview a rollback, which removes them and also reverts the plan's completed moves: {command}"
