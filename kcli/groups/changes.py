"""Committed offsets and whole groups, as `Resources` that a change reads and writes.

Consumer and streams groups share the journal.
"""

from collections.abc import Callable, Collection, Iterable, Mapping

from kcli.changes.execution import Change
from kcli.changes.journal import ChangeEntry, Document, Journal, read_entry
from kcli.changes.resources import ClusterResources, Errors, TopicIds
from kcli.client.admin import Admin
from kcli.client.model import ZERO_ID, TopicPartition
from kcli.client.model.groups import CommittedOffset
from kcli.errors import BrokerError
from kcli.groups.render import resets as render
from kcli.report import printable
from kcli_protocol.errors import ErrorCode

GroupPartition = tuple[str, TopicPartition]
Offsets = Mapping[TopicPartition, CommittedOffset]
JOURNAL = Journal(
    "consumer-groups",
    "journal-offsets",
    read_entry,
    missing="The journal has no offset change",
    elsewhere="Check --bootstrap-server.",
)


def by_group[Item](values: Mapping[GroupPartition, Item]) -> dict[str, dict[TopicPartition, Item]]:
    groups: dict[str, dict[TopicPartition, Item]] = {}
    for (group, partition), value in values.items():
        groups.setdefault(group, {})[partition] = value
    return groups


def flattened[Item](groups: Mapping[str, Mapping[TopicPartition, Item]]) -> dict[GroupPartition, Item]:
    return {(group, partition): value for group, values in groups.items() for partition, value in values.items()}


def send_by_group[Item](
    groups: Mapping[str, Mapping[TopicPartition, Item]],
    send: Callable[[Mapping[str, Mapping[TopicPartition, Item]]], Mapping[str, Errors[TopicPartition] | BrokerError]],
) -> dict[GroupPartition, BrokerError | None]:
    """Call the Admin method `send`, unless `groups` is empty. A group's error is returned for all its partitions."""
    results = send(groups) if groups else {}
    return flattened(
        {
            group: dict.fromkeys(groups[group], result) if isinstance(result, BrokerError) else result
            for group, result in results.items()
        }
    )


class GroupOffsets[Value](ClusterResources[GroupPartition, Value]):
    """Base class for the offsets of any type of group.

    Acknowledged changes are immediately visible at the coordinator.
    """

    may_lag = False

    def name(self, key: GroupPartition) -> str:
        group, partition = key
        return f"the offset of group {printable(group)} in {partition}"

    def topic(self, key: GroupPartition) -> str:
        return key[1].topic


class CommittedOffsets(GroupOffsets[CommittedOffset | None]):
    """Groups' committed offsets, keyed by (group, partition). Sending the value None deletes an offset."""

    journal = JOURNAL

    def read(self, keys: Collection[GroupPartition]) -> dict[GroupPartition, CommittedOffset | None]:
        results = self.admin.list_group_offsets(sorted({group for group, _ in keys}))
        known = {group: offsets for group, offsets in results.items() if not isinstance(offsets, BrokerError)}
        if not known:
            raise next(result for result in results.values() if isinstance(result, BrokerError))
        return {(group, partition): known[group].get(partition) for group, partition in keys if group in known}

    def matches(self, key: GroupPartition, actual: CommittedOffset | None, requested: CommittedOffset | None) -> bool:
        return (actual and actual.offset) == (requested and requested.offset)

    def send(self, values: Mapping[GroupPartition, CommittedOffset | None]) -> Errors[GroupPartition]:
        committed = by_group({key: offset for key, offset in values.items() if offset is not None})
        deleted = by_group({key: None for key, offset in values.items() if offset is None})
        errors = send_by_group(committed, self.admin.alter_group_offsets)
        # That is how a coordinator rejects the commit of a tool while the group has members.
        active = BrokerError(ErrorCode.UNKNOWN_MEMBER_ID, "The group has active members. Stop them, and try again.")
        errors |= {key: active for key, error in errors.items() if error and error.code == active.code}
        deletions = send_by_group(deleted, self.admin.delete_group_offsets)
        # A deleted group has no offsets any more.
        return errors | {key: error for key, error in deletions.items() if not _is_unknown_group(error)}

    def to_entry(
        self,
        previous: Mapping[GroupPartition, CommittedOffset | None],
        new: Mapping[GroupPartition, CommittedOffset | None],
    ) -> Document | None:
        return _entry_fields(by_group(previous), by_group({key: new[key] for key in previous}))

    def from_entry(
        self, entry: ChangeEntry
    ) -> tuple[Mapping[GroupPartition, CommittedOffset | None], Mapping[GroupPartition, CommittedOffset | None]]:
        return flattened(render.parse_offset_rows(entry.former)), flattened(render.parse_offset_rows(entry.new or ()))

    def irreversible_parts(self, entry: ChangeEntry) -> list[str]:
        """List what undoing the change in `entry` cannot restore: the Streams internal topics that it deleted."""
        deleted: TopicIds = entry.details.get("deleted_topics", {})
        current = self.read_topic_ids(deleted) if deleted else {}
        return [
            f"the internal topic {name}, which was deleted with its records"
            for name, topic_id in deleted.items()
            if current is None or topic_id == ZERO_ID or current.get(name) != topic_id
        ]


class GroupDeletion(ClusterResources[str, Offsets]):
    """Deletes groups, keyed by name, with their offsets as the value.

    `delete` is the Admin method for the group type.
    """

    journal = JOURNAL
    may_lag = False

    def __init__(self, admin: Admin, delete: Callable[[Collection[str]], Errors[str]]) -> None:
        super().__init__(admin)
        self._delete = delete
        self._last_read: Mapping[str, Offsets] = {}

    def plan(self, names: Iterable[str]) -> Change[str, Offsets]:
        new: dict[str, Offsets] = {name: {} for name in names}
        previous = self.read_if_allowed(new)
        # Kafka deletes a topic's offsets with the topic, so the next read reveals a topic that is being recreated now.
        ids = self.read_topic_ids({topic for offsets in previous.values() for topic, _ in offsets})
        return Change(self, previous, new, "delete", ids)

    def read(self, keys: Collection[str]) -> Mapping[str, Offsets]:
        results = self.admin.list_group_offsets(keys)
        self._last_read = {group: offsets for group, offsets in results.items() if not isinstance(offsets, BrokerError)}
        return self._last_read

    def send(self, values: Mapping[str, Offsets]) -> Errors[str]:
        """Delete the groups, and return each group's error, or None for success.

        GROUP_ID_NOT_FOUND counts as success for a group that had offsets just before, since the error then comes from a
        retried request.
        """
        errors = self._delete([*values])
        return {
            name: None if _is_unknown_group(errors[name]) and self._last_read.get(name) else errors[name]
            for name in values
        }

    def name(self, key: str) -> str:
        return f"the offsets of group {key}"

    def to_entry(self, previous: Mapping[str, Offsets], new: Mapping[str, Offsets]) -> Document | None:
        with_offsets = {group: offsets for group, offsets in previous.items() if offsets}
        return _entry_fields(with_offsets, {group: dict.fromkeys(offsets) for group, offsets in with_offsets.items()})


def _entry_fields(previous: render.Offsets, new: render.Offsets) -> Document | None:
    return {"former": render.offset_rows(previous), "new": render.offset_rows(new)} if previous else None


def _is_unknown_group(error: BrokerError | None) -> bool:
    return error is not None and error.code == ErrorCode.GROUP_ID_NOT_FOUND
