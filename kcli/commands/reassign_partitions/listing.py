"""list: the reassignments in progress, whoever started them."""

import time
from collections.abc import Sequence

from kcli.client.admin import Admin
from kcli.client.model import Reassignment
from kcli.command_line.suggestions import suggest_command
from kcli.commands.reassign_partitions.progress import POLL_S, MovesProgress
from kcli.commands.reassign_partitions.request import ListRequest
from kcli.presentation import Presentation
from kcli.printing import print_message, print_stream
from kcli.reassignments import render
from kcli.reassignments.rules.partition_status import replicas_if_cancelled
from kcli.reassignments.runs.output import ProgressBar
from kcli.reassignments.throttles.releasing import warn_of_throttles
from kcli.report import Report
from kcli.text.tables import table_text
from kcli.topics.plan.internal_topics import internal_last


def list_reassignments(admin: Admin, request: ListRequest, presentation: Presentation) -> Report:
    moves = admin.list_partition_reassignments()
    _show(moves, presentation)
    has_hints = presentation.is_terminal and not presentation.is_script
    if moves and (request.watch or has_hints) and not request.controllers:
        print_message(f"These moves may be one batch of a larger run: {suggest_command('reassign', 'status')}")
    if request.watch:
        _watch(admin, moves, request, presentation)
        moves = ()
    # Controllers know neither the sizes of replicas nor the brokers.
    if not request.controllers:
        if not moves:
            warn_of_throttles(admin)
        elif has_hints:
            print_message(MovesProgress(admin).describe(moves))
    return Report("", {"action": "list", "reassignments": [*map(render.reassignment_data, moves)]})


def _watch(admin: Admin, moves: Sequence[Reassignment], request: ListRequest, presentation: Presentation) -> None:
    """Show the progress until no reassignment is left. Kafka's text is repeated whenever the list changes."""
    progress = MovesProgress(admin)
    with ProgressBar(is_requested=True) as bar:
        while moves:
            progress.update(bar, () if request.controllers else moves)
            time.sleep(POLL_S)
            previous_moves = moves
            moves = admin.list_partition_reassignments()
            if moves != previous_moves and not (moves and presentation.is_terminal_view):
                _show(moves, presentation)


def _show(moves: Sequence[Reassignment], presentation: Presentation) -> None:
    if presentation.is_text:
        print_stream(_table(moves) if moves and presentation.is_terminal_view else render.listed(moves), nl=False)


def _table(moves: Sequence[Reassignment]) -> str:
    rows = [
        (
            str(move.topic_partition),
            render.broker_ids(replicas_if_cancelled(move)),
            render.broker_ids(move.target),
        )
        for move in sorted(moves, key=lambda move: internal_last(move.topic_partition))
    ]
    return table_text(("PARTITION", "FROM", "TO"), rows)
