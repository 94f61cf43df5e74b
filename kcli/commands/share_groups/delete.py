"""kcli share-groups --delete, --delete-offsets."""

from collections.abc import Sequence

from kcli.changes.execution import NoPrompt, execute_change
from kcli.changes.resources import Errors
from kcli.client.admin import Admin
from kcli.command_line import dry_runs
from kcli.command_line.confirmation import Prompt
from kcli.commands.share_groups import render
from kcli.commands.share_groups.resources import ShareGroupDeletion, StartOffsetDeletion, read_starts
from kcli.errors import BrokerError
from kcli.groups import lookup
from kcli.groups.delete import GroupRemoval
from kcli.groups.options import DeleteOffsetsRequest, DeleteRequest
from kcli.presentation import Presentation
from kcli.report import Report
from kcli_protocol.errors import ErrorCode


class ShareGroupRemoval(GroupRemoval):
    kind = lookup.SHARE

    def choose_groups(self) -> Sequence[str]:
        return self.empty_groups(render.undeletable)

    def delete(self, prompt: Prompt) -> Errors[str]:
        change = ShareGroupDeletion(self.admin).plan("delete", self.names)
        return execute_change(change, prompt if self.request.all_groups else NoPrompt.NO_LOSS)


def delete_groups(admin: Admin, request: DeleteRequest, presentation: Presentation) -> Report:
    return ShareGroupRemoval(admin, request).run(presentation)


def delete_offsets(admin: Admin, request: DeleteOffsetsRequest, presentation: Presentation) -> Report:
    (name,) = request.group
    topics = sorted(set(request.topic))
    if request.dry_run:
        read_topics = {topic for topic, _ in read_starts(admin, [name]).get(name, {})}
        return dry_runs.report(f"delete the offsets of {name} in {topic}" for topic in topics if topic in read_topics)
    group_error = None
    errors_by_topic: dict[str, BrokerError | None] = {}
    try:
        errors = execute_change(StartOffsetDeletion(admin, name).plan("delete-offsets", topics), NoPrompt.NO_LOSS)
        errors_by_topic = {topic_name: errors[topic_name] for topic_name in topics}
    except BrokerError as error:
        if error.code == ErrorCode.UNSUPPORTED_VERSION:
            raise
        group_error = error
        errors_by_topic = dict.fromkeys(topics, error)
    failed = {topic_name: error for topic_name, error in errors_by_topic.items() if error}
    data = {
        "action": "delete-offsets",
        "group": name,
        "deleted": [topic_name for topic_name in errors_by_topic if topic_name not in failed],
        "failed": [
            {"topic": topic_name, "error": error.name, "message": error.message} for topic_name, error in failed.items()
        ],
    }
    return Report(render.deleted_offsets(errors_by_topic, group_error), data, failed=bool(failed))
