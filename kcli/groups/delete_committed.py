"""Deleting committed offsets of a group."""

from collections.abc import Iterable, Mapping, Sequence

from kcli.changes.execution import NoPrompt, execute_change
from kcli.changes.journal import Document
from kcli.changes.resources import Errors, topic_ids
from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.groups import CommittedOffset
from kcli.client.model.results import require_all
from kcli.command_line import dry_runs
from kcli.errors import BrokerError
from kcli.groups import lookup
from kcli.groups.changes import CommittedOffsets, GroupPartition, by_group, flattened
from kcli.groups.commit_offsets import OffsetChange
from kcli.groups.plan import groups as plan
from kcli.groups.render import consumer_groups as render
from kcli.report import Report
from kcli_protocol.errors import ErrorCode

Values = Mapping[GroupPartition, CommittedOffset | None]


class _OffsetDeletion(CommittedOffsets):
    """Deletes one group's offsets. As in Kafka's tool, a group-level error is kept distinct from partition errors."""

    def send(self, values: Values) -> Errors[GroupPartition]:
        ((group, partitions),) = by_group(values).items()
        return flattened(require_all(self.admin.delete_group_offsets({group: [*partitions]})))

    def to_entry(self, previous: Values, new: Values) -> Document | None:
        return super().to_entry({key: offset for key, offset in previous.items() if offset is not None}, new)


def partitions_of_topics(
    admin: Admin, topics: Iterable[str]
) -> tuple[tuple[TopicPartition, ...], dict[str, BrokerError]]:
    """Resolve arguments such as `orders` and `orders:0,1` to partitions.

    Also return an error for each nonexistent topic.
    """
    scopes = plan.parse_scopes(topics)
    existing = lookup.topics_of_scopes(admin, scopes)
    names = {topic.name for topic in existing}
    missing = {
        name: BrokerError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
        for name, numbers in scopes
        if numbers is None and name not in names
    }
    return plan.partitions_in(scopes, existing), missing


def delete_offsets(
    admin: Admin, name: str, partitions: Sequence[TopicPartition], missing: Mapping[str, BrokerError], *, dry_run: bool
) -> Report:
    """Delete the committed offsets of a group. `missing` has the topics that do not exist."""
    ids = topic_ids(admin, {topic for topic, _ in partitions})
    committed = lookup.committed_offsets(admin, [name], {})[name]
    if dry_run:
        return dry_runs.report(
            (
                f"delete the offset {committed[partition].offset} of {name} in {partition}"
                for partition in sorted(partitions)
                if partition in committed
            ),
            [f"Topic {topic} does not exist." for topic in missing],
        )
    errors: Errors[TopicPartition] = dict.fromkeys(partitions)
    group_error = None
    previous = {(name, partition): committed.get(partition) for partition in partitions}
    change = OffsetChange(_OffsetDeletion(admin), previous, dict.fromkeys(previous), "delete-offsets", ids)
    try:
        errors = by_group(execute_change(change, NoPrompt.NO_LOSS)).get(name, {})
    except BrokerError as rejected:
        group_error = rejected
    failed = {
        partition: error for partition, partition_error in errors.items() if (error := group_error or partition_error)
    }
    data = {
        "action": "delete-offsets",
        "group": name,
        "deleted": [
            {"topic": partition.topic, "partition": partition.partition}
            for partition in sorted(errors)
            if partition not in failed
        ],
        "failed": [
            {"topic": topic, "partition": partition, "error": rejected.name, "message": rejected.message}
            for (topic, partition), rejected in (
                *failed.items(),
                *(((topic, None), rejected) for topic, rejected in missing.items()),
            )
        ],
    }
    text = render.deleted_offsets(name, errors, missing, group_error)
    return Report(text, data, failed=bool(failed or missing))
