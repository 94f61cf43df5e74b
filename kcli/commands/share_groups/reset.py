"""kcli share-groups --reset-offsets: set the start offsets of one group."""

from collections.abc import Mapping, Sequence

from kcli.changes.execution import Change, execute_change, raise_first_error
from kcli.client.admin import Admin
from kcli.client.model import TopicPartition, item_errors
from kcli.client.model.groups import DEAD, EMPTY, CommittedOffset
from kcli.command_line.confirmation import Prompt
from kcli.commands.share_groups import describe, render
from kcli.commands.share_groups.resources import StartOffsets
from kcli.errors import BrokerError, ConfigurationError, Failure, few_of
from kcli.groups import lookup, reset_scope
from kcli.groups.changes import GroupPartition, by_group, flattened
from kcli.groups.commit_offsets import Resets
from kcli.groups.options import ResetRequest
from kcli.groups.plan import resets as plan
from kcli.groups.render import resets as render_resets
from kcli.groups.reset import GroupReset
from kcli.groups.reset_scenario import Offsets, Partitions
from kcli.presentation import Presentation
from kcli.report import Report
from kcli_protocol.errors import ErrorCode


def reset_offsets(admin: Admin, request: ResetRequest, presentation: Presentation) -> Report:
    return ShareGroupReset(admin, request, presentation).run()


class ShareGroupReset(GroupReset):
    kind = lookup.SHARE

    def __init__(self, admin: Admin, request: ResetRequest, presentation: Presentation) -> None:
        super().__init__(admin, request, presentation)
        (self._name,) = self.names
        self._starts: describe.Starts = {}

    def read_offsets(self) -> Mapping[str, Offsets]:
        if require_inactive(self.admin, self._name):
            self._starts = describe.start_offsets(self.admin, [self._name], self.failed)[self._name]
        else:
            self.warn_of_new_group(self._name)
        return {self._name: committed_starts(self._starts)}

    def select_partitions(self) -> Partitions:
        if self.request.topic:
            partitions = reset_scope.partitions_of_topics(self.admin, self.request.topic)
        else:
            partitions = tuple(self._starts)
            self.pinned.add(partitions)
            reset_scope.require_partitions(self.admin, partitions)
        if self.request.scenario.to_current:
            unread = {partition for partition, start in self._starts.items() if start is None}
            _require_start_offsets(self._name, [partition for partition in partitions if partition in unread])
        return {self._name: partitions}

    def preview(self, resets: Resets) -> list[str]:
        *rows, total = render.reset_preview(
            self._name, self._new_offsets(resets), self._starts, as_table=self.has_own_view
        )
        return [*rows, total + render_resets.missed_records(resets)]

    def commit(self, resets: Resets, prompt: Prompt) -> tuple[Resets, Sequence[str]]:
        name = self._name
        offsets = self._new_offsets(resets)
        if not offsets:
            return resets, ()
        known = [partition for partition in offsets if name not in self.failed and partition not in self.failed]
        previous = {partition: start.offset if (start := self._starts.get(partition)) else None for partition in known}
        change = Change[GroupPartition, int | None](
            StartOffsets(self.admin),
            former=flattened({name: previous}),
            new=flattened({name: offsets}),
            action="reset-offsets",
            topic_ids=self.pinned.ids,
            is_derived=self.request.scenario.is_relative,
        )
        errors = by_group(execute_change(change, prompt))[name]
        if all(errors.values()):
            raise_first_error(errors)
        changed = {partition: offset for partition, offset in offsets.items() if errors.get(partition) is None}
        return {name: plan.offset_resets(changed, self.committed[name])}, render_resets.failures({name: errors})

    def table(self, resets: Resets) -> str:
        return render_resets.table(resets if resets[self._name] else {})

    def data(self, resets: Resets) -> dict[str, object]:
        return {"offsets": render.plan_data(self._name, self._new_offsets(resets), self._starts)}

    def _new_offsets(self, resets: Resets) -> dict[TopicPartition, int]:
        return {TopicPartition(reset.topic, reset.partition): reset.new_offset for reset in resets[self._name]}


def committed_starts(starts: describe.Starts) -> dict[TopicPartition, CommittedOffset]:
    """Convert share group start offsets to CommittedOffsets for the reset planner, omitting partitions never read."""
    return {partition: CommittedOffset(start.offset) for partition, start in starts.items() if start}


def _require_start_offsets(name: str, unread: Sequence[TopicPartition]) -> None:
    """Raise Failure if `unread` lists any partitions: --to-current needs an existing start offset."""
    if unread:
        partitions = few_of([item_errors.item_name(partition) for partition in unread])
        advice = "It has not consumed these partitions yet: use --to-earliest, --to-latest or --to-offset."
        raise Failure(f"Share group '{name}' has no start offset in {partitions}", advice)


def require_inactive(admin: Admin, name: str) -> bool:
    """Check that a share group has no members, and return whether it exists.

    Raises ConfigurationError with Kafka's message.
    """
    description = admin.describe_share_groups([name])[name]
    if isinstance(description, BrokerError):
        if description.code != ErrorCode.GROUP_ID_NOT_FOUND:
            raise description
        return False
    if description.state not in (EMPTY, DEAD):
        raise ConfigurationError(f"Share group '{name}' is not empty.", "Stop its consumers first.")
    return True
