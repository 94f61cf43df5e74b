"""kcli streams-groups --delete, --delete-offsets."""

from collections.abc import Mapping, Sequence

from kcli.changes.execution import NoPrompt, execute_change
from kcli.changes.resources import Errors
from kcli.client.admin import Admin
from kcli.command_line import prompts
from kcli.command_line.confirmation import Prompt
from kcli.commands.streams_groups import describe, render
from kcli.commands.streams_groups.internal_topics import InternalTopics
from kcli.errors import BrokerError
from kcli.groups import delete_committed, lookup
from kcli.groups.changes import GroupDeletion
from kcli.groups.delete import GroupRemoval
from kcli.groups.options import DeleteInputOffsetsRequest, DeleteRequest
from kcli.presentation import Presentation
from kcli.report import Report
from kcli.topics.changes import StreamsTopics


class StreamsGroupRemoval(GroupRemoval):
    kind = lookup.STREAMS

    def __init__(self, admin: Admin, request: DeleteRequest) -> None:
        super().__init__(admin, request)
        has_topics = request.delete_all_internal_topics and self.names
        self._internal = InternalTopics(
            describe.describe_groups(admin, self.names, {}) if has_topics else {}, is_all=True
        )
        self._notes = "".join(map(str, self._internal.notes))

    def choose_groups(self) -> Sequence[str]:
        return self.empty_groups(render.undeletable)

    def dry_run(self) -> Report:
        return self.dry_run_report(self._internal.names, self._notes.splitlines())

    def delete(self, prompt: Prompt) -> Errors[str]:
        topics = StreamsTopics(self.admin, self._internal.names, is_shown=prompts.can_ask())
        lines = [*prompt.lines, *(f"  topic {topic}" for topic in self._internal.names), *topics.preview.lines]
        prompt = prompt._replace(lines=lines, question="Delete these?")
        change = GroupDeletion(self.admin, self.admin.delete_streams_groups).plan(self.names)
        change = change._replace(precondition=topics.require_still_empty)
        errors = execute_change(change, prompt if self.request.all_groups or self._internal.names else NoPrompt.NO_LOSS)
        self._internal.delete(topics, [name for name in self.names if not errors.get(name)], change.resources)
        return errors

    def data(self, rejections: Mapping[str, BrokerError]) -> dict[str, object]:
        return super().data(rejections) | self._internal.data()

    def with_kafka_text(self, report: Report, deleted: Sequence[str]) -> Report:
        text = self._notes + render.deleted(deleted, self.errors, self._internal.errors)
        has_topic_errors = bool(self._internal.notes) or any(self._internal.errors.values())
        return report._replace(text=text, failed=report.failed or has_topic_errors)


def delete_groups(admin: Admin, request: DeleteRequest, presentation: Presentation) -> Report:
    return StreamsGroupRemoval(admin, request).run(presentation)


def delete_offsets(admin: Admin, request: DeleteInputOffsetsRequest, presentation: Presentation) -> Report:
    (name,) = request.group
    if not request.all_topics:
        return delete_committed.delete_offsets(
            admin, name, *delete_committed.partitions_of_topics(admin, request.topic), dry_run=request.dry_run
        )
    sources = describe.describe_groups(admin, [name], {})[name].sources
    committed = lookup.committed_offsets(admin, [name], {})[name]
    partitions = tuple(sorted(partition for partition in committed if partition.topic in sources))
    return delete_committed.delete_offsets(admin, name, partitions, {}, dry_run=request.dry_run)
