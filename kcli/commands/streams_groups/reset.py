"""kcli streams-groups --reset-offsets, which can also delete the topics that are named like internal topics.

The previous offsets are saved in the journal of `kcli consumer-groups`.
"""

from collections.abc import Mapping, Sequence

from kcli.changes.execution import NoPrompt
from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.groups import DEAD, EMPTY
from kcli.client.model.streams import StreamsGroup
from kcli.command_line import confirmation, prompts
from kcli.command_line.confirmation import Prompt
from kcli.commands.streams_groups import render as streams_groups
from kcli.commands.streams_groups.internal_topics import InternalTopics
from kcli.errors import BrokerError, Failure
from kcli.groups import lookup, reset_scope
from kcli.groups.commit_offsets import Resets, commit_resets
from kcli.groups.options import ResetRequest
from kcli.groups.render import resets as render
from kcli.groups.reset import GroupReset
from kcli.groups.reset_scenario import Offsets, Partitions
from kcli.presentation import Presentation
from kcli.printing import print_message
from kcli.report import Report
from kcli.topics.changes import StreamsTopics
from kcli.topics.render.offsets import java_exception
from kcli_protocol.errors import ErrorCode


def reset_offsets(admin: Admin, request: ResetRequest, presentation: Presentation) -> Report:
    return StreamsGroupReset(admin, request, presentation).run()


class StreamsGroupReset(GroupReset):
    kind = lookup.STREAMS

    def __init__(self, admin: Admin, request: ResetRequest, presentation: Presentation) -> None:
        super().__init__(admin, request, presentation)
        groups = _describe_groups(admin, self.names)
        self._inactive = {name: group for name, group in groups.items() if group.state in (EMPTY, DEAD)}
        self._internal = InternalTopics(
            self._inactive, request.delete_internal_topic, is_all=request.delete_all_internal_topics
        )
        active = [group for name, group in groups.items() if name not in self._inactive]
        self.notes += [*(render.active_group_error(group.id, group.state) for group in active), *self._internal.notes]
        # Only Kafka's text reports on topics.
        self.has_own_view &= not self._internal.names

    def read_offsets(self) -> Mapping[str, Offsets]:
        return lookup.committed_offsets(self.admin, tuple(self._inactive), self.failed)

    def select_partitions(self) -> Partitions:
        if self.request.all_topics:
            return self._committed_inputs() if self.request.scenario.is_relative else self._all_inputs()
        partitions = reset_scope.partitions_of_topics(self.admin, self.request.topic)
        lacking = [name for name in self.committed if not all(self._accepts(name, one) for one in partitions)]
        self.notes += [render.Note(f"One or more topics are not part of the group '{name}'.") for name in lacking]
        if lacking:
            print_message("To set the first offsets of a new input topic, use 'kcli groups reset'.")
        return {name: () if name in lacking else partitions for name in self.committed}

    def _all_inputs(self) -> Partitions:
        """Return all partitions of each group's input topics. Kafka's tool omits those without a committed offset."""
        names = sorted({topic for name in self.committed for topic in self._inactive[name].sources})
        topics = {topic.name: topic for topic in self.admin.describe_topics(names)} if names else {}
        partitions = dict[str, list[TopicPartition]]()
        for name in self.committed:
            inputs = sorted(self._inactive[name].sources & topics.keys())
            partitions[name] = [TopicPartition(topic, part.id) for topic in inputs for part in topics[topic].partitions]
        return self._require_any(partitions, "has no existing input topic, so no offset is reset.")

    def _committed_inputs(self) -> Partitions:
        partitions = {
            name: sorted(partition for partition in offsets if partition.topic in self._inactive[name].sources)
            for name, offsets in self.committed.items()
        }
        return self._require_any(partitions, "has no input offsets. Reset it to earliest, latest or a time.")

    def _require_any(self, partitions: Partitions, problem: str) -> Partitions:
        """Add an error for each group that the user has named, and that has nothing to reset."""
        if not self.request.all_groups:
            for name, group_partitions in partitions.items():
                if not group_partitions:
                    self.notes.append(render.Note(f"Group '{name}' {problem}"))
        return partitions

    def _accepts(self, name: str, partition: TopicPartition) -> bool:
        """Kafka's tool requires a committed offset, but no other tool can set the first one."""
        return partition in self.committed[name] or partition.topic in self._inactive[name].sources

    def preview(self, resets: Resets) -> list[str]:
        return [*super().preview(resets), *(f"deletes the topic {topic}" for topic in self._internal.names)]

    def commit(self, resets: Resets, prompt: Prompt) -> tuple[Resets, Sequence[str]]:
        if not self._internal.names:
            return super().commit(resets, prompt)
        topics = StreamsTopics(self.admin, self._internal.names, is_shown=prompts.can_ask())
        change = self.offset_change(resets)
        # There may be only topics to delete.
        confirmation.confirm(prompt._replace(lines=[*topics.preview.lines, *prompt.lines]))
        topics.require_still_empty()
        resets, failures = commit_resets(change, resets, NoPrompt.CONFIRMED)
        if not failures:
            self._internal.delete(topics, self._inactive, change.resources)
        self.notes += [_rejected_topics(name, errors) for name, errors in self._internal.errors.items() if errors]
        return resets, failures

    def table(self, resets: Resets) -> str:
        return streams_groups.plan({**dict.fromkeys(self.names, ()), **resets})

    def data(self, resets: Resets) -> dict[str, object]:
        return super().data(resets) | self._internal.data()


class AnyTopicReset(StreamsGroupReset):
    """kcli groups reset, which also accepts a topic that only the next version of the application will read."""

    def _accepts(self, name: str, partition: TopicPartition) -> bool:
        return True


def _describe_groups(admin: Admin, names: Sequence[str]) -> Mapping[str, StreamsGroup]:
    """Describe the groups, and raise Failure if one of them is not a streams group."""
    groups = {}
    for name, description in (admin.describe_streams_groups(names) if names else {}).items():
        if isinstance(description, BrokerError):
            raise Failure(f"java.util.concurrent.ExecutionException: {java_exception(description)}")
        groups[name] = description
    return {name: groups[name] for name in names}


def _rejected_topics(name: str, rejections: Mapping[str, BrokerError]) -> render.Note:
    """Kafka's note about topics that could not be deleted."""
    are_missing = all(error.code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION for error in rejections.values())
    first = next(iter(rejections.values()))
    reason = "because the topics do not exist." if are_missing else f"due to {java_exception(first)}"
    return render.Note(f"Deleting internal topics for group '{name}' failed {reason}")
