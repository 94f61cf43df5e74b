"""Share groups and their start offsets, as `Resources` that a journaled change reads and writes."""

from abc import abstractmethod
from collections.abc import Collection, Iterable, Mapping

from kcli.changes.execution import Change
from kcli.changes.journal import ChangeEntry, Document, journal_of_changes
from kcli.changes.resources import ClusterResources, Errors
from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.errors import BrokerError
from kcli.groups.changes import GroupOffsets, GroupPartition, by_group, flattened, send_by_group
from kcli_protocol.errors import ErrorCode

JOURNAL = journal_of_changes("share-groups")
# None: the group has not read the partition.
Starts = Mapping[GroupPartition, int | None]


class StartOffsets(GroupOffsets[int | None]):
    journal = JOURNAL

    def read(self, keys: Collection[GroupPartition]) -> Starts:
        starts = read_starts(self.admin, {group for group, _ in keys})
        return {(group, partition): starts[group].get(partition) for group, partition in keys if group in starts}

    def send(self, values: Starts) -> Errors[GroupPartition]:
        groups = by_group({key: offset for key, offset in values.items() if offset is not None})
        return send_by_group(groups, self.admin.alter_share_group_offsets)

    def to_entry(self, previous: Starts, new: Starts) -> Document | None:
        return (
            {"former": _to_entries(previous), "new": _to_entries({key: new[key] for key in previous})}
            if previous
            else None
        )

    def from_entry(self, entry: ChangeEntry) -> tuple[Starts, Starts]:
        """Return a journal entry's previous and new start offsets.

        Partitions never read have no previous offset to restore.
        """
        previous = {key: offset for key, offset in _parse_entries(entry.former).items() if offset is not None}
        return previous, _parse_entries(entry.new or ())


class _Deletion(ClusterResources[str, Starts]):
    """Base class for deleting share groups or their offsets.

    Each group or topic to delete maps to the start offsets that the deletion removes.
    """

    journal = JOURNAL
    may_lag = False

    def plan(self, action: str, keys: Iterable[str]) -> Change[str, Starts]:
        new: dict[str, Starts] = {key: {} for key in keys}
        previous = self.read_if_allowed(new)
        ids = self.read_topic_ids({topic for starts in previous.values() for _, (topic, _) in starts})
        return Change(self, previous, new, action, ids)

    @abstractmethod
    def read(self, keys: Collection[str]) -> Mapping[str, Starts]: ...

    def matches(self, key: str, actual: Starts, requested: Starts) -> bool:
        return all(offset is None for offset in actual.values())

    def to_entry(self, previous: Mapping[str, Starts], new: Mapping[str, Starts]) -> Document | None:
        return (
            {"former": [entry for starts in previous.values() for entry in _to_entries(starts)]} if previous else None
        )


class ShareGroupDeletion(_Deletion):
    """Deletes share groups, keyed by group name."""

    def read(self, keys: Collection[str]) -> Mapping[str, Starts]:
        return {group: flattened({group: starts}) for group, starts in read_starts(self.admin, keys).items()}

    def send(self, values: Mapping[str, Starts]) -> Errors[str]:
        return self.admin.delete_share_groups([*values])

    def name(self, key: str) -> str:
        return f"the offsets of group {key}"


class StartOffsetDeletion(_Deletion):
    """Deletes one share group's start offsets, keyed by topic."""

    def __init__(self, admin: Admin, group: str) -> None:
        super().__init__(admin)
        self._group = group

    def read(self, keys: Collection[str]) -> Mapping[str, Starts]:
        groups = read_starts(self.admin, [self._group])
        starts = flattened(groups).items()
        return (
            {topic: {key: start for key, start in starts if key[1].topic == topic} for topic in keys} if groups else {}
        )

    def send(self, values: Mapping[str, Starts]) -> Errors[str]:
        return self.admin.delete_share_group_offsets(self._group, [*values])

    def name(self, key: str) -> str:
        return f"the offsets of group {self._group} in {key}"

    def topic(self, key: str) -> str:
        return key


def read_starts(admin: Admin, groups: Collection[str]) -> dict[str, dict[TopicPartition, int | None]]:
    """Return each share group's start offsets. A nonexistent group has none; a group with another error is omitted."""
    starts: dict[str, dict[TopicPartition, int | None]] = {}
    for group, result in admin.list_share_group_offsets(sorted(groups)).items():
        if not isinstance(result, BrokerError):
            known = {partition: start for partition, start in result.items() if not isinstance(start, BrokerError)}
            starts[group] = {partition: start.offset if start else None for partition, start in known.items()}
        elif result.code == ErrorCode.GROUP_ID_NOT_FOUND:
            starts[group] = {}
    return starts


def _to_entries(starts: Starts) -> list[Document]:
    return [
        {"group": group, "topic": topic, "partition": partition, "startOffset": offset}
        for (group, (topic, partition)), offset in sorted(starts.items())
    ]


def _parse_entries(entries: Iterable[Document]) -> Starts:
    return {
        (entry["group"], TopicPartition(entry["topic"], entry["partition"])): entry["startOffset"] for entry in entries
    }
