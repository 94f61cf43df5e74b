"""Reads the members and the committed offsets of the groups of `kcli copy --groups`, on both sides."""

from collections.abc import Mapping, Sequence

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.groups import EMPTY, CommittedOffset
from kcli.copying.clusters import CopyClusters
from kcli.copying.request import CopyRequest
from kcli.errors import BrokerError
from kcli.groups import lookup
from kcli.groups.changes import Offsets
from kcli_protocol.errors import ErrorCode

# A group's offsets by source partition. None: it has committed only in other partitions of the topic.
SourceOffsets = Mapping[TopicPartition, CommittedOffset | None]
SOURCE = "source"
TARGET = "target"


def first_unread(committed: CommittedOffset | None) -> int:
    """Return the offset from which a group has not read. Without a commit, it has read nothing."""
    return committed.offset if committed else 0


class GroupReader:
    """The methods raise Failure if a group is unknown in the source, or cannot be read."""

    def __init__(self, request: CopyRequest, clusters: CopyClusters) -> None:
        self._request = request
        self._clusters = clusters

    def active_sides(self) -> dict[str, str]:
        """Return the side on which each active group has members.

        Within one cluster, both sides show the same members. They count for the source if they consume a source topic.
        """
        groups = self._request.groups
        failed: lookup.Failed = {}
        at_source = lookup.describe_groups(self._clusters.source_admin, groups, failed)
        for group in groups:
            if group in failed:
                # Described alone, it raises its error, with a suggestion for a mistyped name.
                lookup.describe_groups(self._clusters.source_admin, [group], {})
        sides = dict[str, str]()
        with self._request.target.named_in_failures():
            for group, description in self._clusters.target_admin.describe_groups(groups).items():
                if isinstance(description, BrokerError):
                    if description.code != ErrorCode.GROUP_ID_NOT_FOUND:
                        raise description
                elif description.state != EMPTY:
                    sides[group] = TARGET
        for group, description in at_source.items():
            topics = {tp.topic for member in description.members for tp in member.assignment}
            if description.state != EMPTY and (group not in sides or not topics.isdisjoint(self._request.names)):
                sides[group] = SOURCE
        return sides

    def source_offsets(self) -> dict[str, SourceOffsets]:
        """Return each group's offsets in the copied partitions of the topics that it consumes."""
        offsets = dict[str, SourceOffsets]()
        for group, committed in _committed_offsets(self._clusters.source_admin, self._request.groups).items():
            topics = {tp.topic for tp in committed}
            offsets[group] = {tp: committed.get(tp) for tp in self._clusters.partitions if tp.topic in topics}
        return offsets

    def target_offsets(self) -> dict[str, Offsets]:
        """Return each group's offsets in the target topics."""
        topics = set(self._request.names.values())
        with self._request.target.named_in_failures():
            committed = _committed_offsets(self._clusters.target_admin, self._request.groups)
        return {
            group: {tp: offset for tp, offset in offsets.items() if tp.topic in topics}
            for group, offsets in committed.items()
        }


def _committed_offsets(admin: Admin, groups: Sequence[str]) -> Mapping[str, Offsets]:
    failed: lookup.Failed = {}
    offsets = lookup.committed_offsets(admin, groups, failed)
    if failed:
        raise next(iter(failed.values()))
    return offsets
