"""kcli topics delete: delete topics, after a preview of their records and consumers."""

import sys
from collections.abc import Sequence
from functools import partial

from kcli.changes.effects.deletion import DeletionPreview, preview_deletion
from kcli.changes.execution import execute_change
from kcli.client.admin import Admin
from kcli.client.model import Topic
from kcli.commands.topics import change
from kcli.commands.topics.request import DeleteRequest, expression
from kcli.presentation import Presentation
from kcli.report import Report
from kcli.topics.changes import TopicDeletion
from kcli.topics.render import topics as render


def delete(admin: Admin, request: DeleteRequest, presentation: Presentation) -> Report:
    chosen = change.choose_topics(admin, request)
    is_shown = sys.stderr.isatty() if chosen.dry_run else change.is_attended(chosen) and not chosen.yes
    preview = preview_deletion(admin, chosen.names) if is_shown else DeletionPreview()
    if chosen.dry_run:
        change.warn([*preview.lines, *chosen.internal_warnings])
    else:
        deletion = TopicDeletion(admin, chosen.topics).plan("delete")
        deletion = deletion._replace(precondition=partial(preview.require_still_empty, admin))
        prompt = change.prompt_for(chosen, preview.lines, "Delete", "Nothing was deleted.")
        change.raise_first_rejection(execute_change(deletion, prompt))
    return Report(_text(chosen.topics, request, presentation), {"deleted": chosen.names, "dryRun": request.dry_run})


def _text(topics: Sequence[Topic], request: DeleteRequest, presentation: Presentation) -> str:
    if presentation.is_terminal_view and not topics:
        return f"No topic matches '{expression(request.topic)}'.\n"
    is_reported = request.dry_run or presentation.is_terminal_view  # Kafka's tool prints nothing
    return render.deleted(topics, dry_run=request.dry_run) if is_reported else ""
