"""kcli topics delete: delete topics, after a preview of their records and consumers."""

import sys
from functools import partial

from kcli.changes.effects.deletion import DeletionPreview, preview_deletion
from kcli.changes.execution import execute_change
from kcli.changes.resources import Errors
from kcli.client.admin import Admin
from kcli.command_line import prompts
from kcli.commands.topics import change
from kcli.commands.topics.request import DeleteRequest, expression
from kcli.presentation import Presentation
from kcli.report import Report
from kcli.topics.changes import TopicDeletion
from kcli.topics.render import topics as render


def delete(admin: Admin, request: DeleteRequest, presentation: Presentation) -> Report:
    chosen = change.choose_topics(admin, request)
    is_shown = sys.stderr.isatty() if chosen.dry_run else prompts.can_ask() and not chosen.yes
    preview = preview_deletion(admin, chosen.names) if is_shown else DeletionPreview()
    errors: Errors[str] = {}
    if chosen.dry_run:
        change.warn([*preview.lines, *chosen.internal_warnings])
    else:
        deletion = TopicDeletion(admin, chosen.topics).plan("delete")
        deletion = deletion._replace(precondition=partial(preview.require_still_empty, admin))
        prompt = change.prompt_for(chosen, preview.lines, "Delete", "Nothing was deleted.")
        errors = execute_change(deletion, prompt)
    rejection = change.first_rejection(errors)
    deleted = [topic for topic in chosen.topics if not errors.get(topic.name)]
    text = render.deleted(deleted, dry_run=request.dry_run)
    if presentation.is_terminal_view and not deleted:
        text = f"No topic matches '{expression(request.topic)}'.\n"
    data = {"deleted": [topic.name for topic in deleted], "dryRun": request.dry_run}
    return change.report(text, data, rejection, presentation, dry_run=request.dry_run)
