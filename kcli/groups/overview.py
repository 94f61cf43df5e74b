"""A common view of all group types, for `kcli groups describe` and the short forms of the group tools."""

from collections.abc import Mapping, Sequence

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition, item_errors
from kcli.client.model.groups import (
    SHARE_TYPE,
    STREAMS_TYPE,
    Commit,
    CommittedOffset,
    Group,
    GroupListing,
    GroupMember,
    ShareStart,
)
from kcli.client.model.offsets import LogPosition
from kcli.client.model.results import broker_errors, successes
from kcli.client.model.streams import StreamsGroup
from kcli.errors import BrokerError
from kcli.groups import lookup
from kcli.groups.lost_records import first_lost_offsets
from kcli.groups.options import DescribeRequest
from kcli.groups.render import overview as render
from kcli.groups.render.overview import GroupOverview, PartitionRow
from kcli.presentation import Presentation
from kcli.report import Report
from kcli_protocol.errors import ErrorCode
from kcli_protocol.special_timestamps import EARLIEST, LATEST

OFFSETS = "offsets"
MEMBERS = "members"
STATE = "state"
GroupOffsets = Mapping[TopicPartition, CommittedOffset | ShareStart | BrokerError | None]


def is_shown(request: DescribeRequest, presentation: Presentation) -> bool:
    """Return whether kcli's overview replaces Kafka's tables. Only Kafka's tables have the --verbose columns."""
    return presentation.is_terminal_view and not request.verbose


def describe_as_requested(admin: Admin, request: DescribeRequest, kind: lookup.GroupKind | None = None) -> Report:
    """Return the overview for --describe of the tool for this `kind` of group (None: consumer groups)."""
    failed: lookup.Failed = {}
    names = lookup.choose_groups(admin, request.group, failed, kind, all_groups=request.all_groups)
    view = MEMBERS if request.members else OFFSETS if request.state is None else STATE
    return describe(admin, dict.fromkeys(names, kind.type if kind else ""), view, failed)


def describe(admin: Admin, types: Mapping[str, str], view: str, failed: lookup.Failed) -> Report:
    """Describe the groups in `types`, which maps group ids to group types. Raises BrokerError if none of them exists.

    view    OFFSETS, MEMBERS or STATE: what follows the summary of each group
    failed  the errors collected so far
    """
    groups = lookup.require_any(admin, _describe_groups(admin, types), failed)
    rows = _partition_rows(admin, groups, failed) if view == OFFSETS else {}
    overviews = [GroupOverview(group, rows.get(name)) for name, group in groups.items() if name not in failed]
    text = render.descriptions(overviews, with_members=view == MEMBERS) if overviews or failed else render.NO_GROUPS
    data = {"groups": [*map(render.overview_data, overviews)], "failed": item_errors.errors_data(failed)}
    # As in Kafka's tool, a partition without a leader is not a failure. Its row says "no leader".
    failures = {item: error for item, error in failed.items() if error.code != ErrorCode.LEADER_NOT_AVAILABLE}
    return Report(text, data, item_errors.error_lines(failures), alarms=render.ALARMS)


def types_of_groups(listed: Sequence[GroupListing], names: Sequence[str]) -> dict[str, str]:
    """Return the type of each group in `names`. An unlisted group gets "", and is treated as a consumer group."""
    types = {group.id: group.type for group in listed}
    return {name: types.get(name, "") for name in sorted({*names})}


def _describe_groups(admin: Admin, types: Mapping[str, str]) -> dict[str, Group | BrokerError]:
    share, streams = ([name for name in types if types[name] == kind] for kind in (SHARE_TYPE, STREAMS_TYPE))
    consumer = [name for name in types if types[name] not in (SHARE_TYPE, STREAMS_TYPE)]
    groups = {
        **(admin.describe_groups(consumer) if consumer else {}),
        **(admin.describe_share_groups(share) if share else {}),
    }
    for name, group in (admin.describe_streams_groups(streams) if streams else {}).items():
        groups[name] = group if isinstance(group, BrokerError) else _as_group(group)
    return {name: groups[name] for name in types}


def _as_group(group: StreamsGroup) -> Group:
    """Convert a streams group to a generic Group, deriving each member's partitions from its active tasks."""
    members = tuple(
        GroupMember(member.id, None, member.client_id, member.host, group.partitions(member))
        for member in group.members
    )
    return Group(
        id=group.id,
        type=STREAMS_TYPE,
        state=group.state,
        assignor=group.assignor or "",
        members=members,
        coordinator=group.coordinator,
    )


def _partition_rows(admin: Admin, groups: Mapping[str, Group], failed: lookup.Failed) -> dict[str, list[PartitionRow]]:
    shares = [name for name, group in groups.items() if group.type == SHARE_TYPE]
    others = [name for name, group in groups.items() if group.type != SHARE_TYPE]
    results: dict[str, GroupOffsets | BrokerError] = {
        **(admin.list_share_group_offsets(shares) if shares else {}),
        **(admin.list_group_offsets(others) if others else {}),
    }
    failed.update(broker_errors(results).items())
    offsets = successes(results)
    assigned = {partition for name in offsets for member in groups[name].members for partition in member.assignment}
    positions = lookup.list_positions(admin, sorted(assigned.union(*offsets.values())), LATEST, failed)
    ends = {partition: position.offset for partition, position in positions.items()}
    commits = [
        (partition, offset)
        for group_offsets in offsets.values()
        for partition, offset in group_offsets.items()
        if isinstance(offset, CommittedOffset)
    ]
    lost = first_lost_offsets(admin, commits, positions, failed)
    lagging = {partition for partition, commit in commits if commit.offset < ends.get(partition, 0)}
    starts = lookup.list_positions(admin, sorted(lagging), EARLIEST, failed)
    return {name: _rows_of_group(groups[name], offsets[name], starts, ends, lost, failed) for name in offsets}


def _rows_of_group(
    group: Group,
    group_offsets: GroupOffsets,
    starts: Mapping[TopicPartition, LogPosition],
    ends: Mapping[TopicPartition, int],
    lost: Mapping[Commit, int],
    failed: lookup.Failed,
) -> list[PartitionRow]:
    """Return a row for each partition that is assigned to a group member, or for which the group has an offset."""
    failed.update({partition: offset for partition, offset in group_offsets.items() if isinstance(offset, BrokerError)})
    offsets: dict[TopicPartition, CommittedOffset | ShareStart] = {
        partition: offset
        for partition, offset in group_offsets.items()
        if offset is not None and not isinstance(offset, BrokerError)
    }
    members: dict[TopicPartition, list[GroupMember]] = {partition: [] for partition in group_offsets}
    for member in group.members:
        for partition in member.assignment:
            members.setdefault(partition, []).append(member)
    lost_offsets = {
        partition: lost.get((partition, offset))
        for partition, offset in offsets.items()
        if isinstance(offset, CommittedOffset)
    }
    missed = {
        partition: max(0, starts[partition].offset - offset.offset)
        for partition, offset in offsets.items()
        if isinstance(offset, CommittedOffset) and partition in starts
    }
    return [
        PartitionRow(
            partition,
            offset=offsets[partition].offset if partition in offsets else None,
            end=ends.get(partition),
            lag=_lag(offsets.get(partition), ends.get(partition)),
            members=members[partition],
            has_leader=partition not in failed or failed[partition].code != ErrorCode.LEADER_NOT_AVAILABLE,
            first_lost_offset=lost_offsets.get(partition),
            missed=missed.get(partition, 0),
        )
        for partition in sorted(members)
    ]


def _lag(position: CommittedOffset | ShareStart | None, end: int | None) -> int | None:
    """Return a group's lag in a partition, or None if it is unknown.

    For a share group, the broker's reported lag is used, since records after the start offset may already be
    acknowledged.
    """
    if isinstance(position, ShareStart):
        return position.lag
    return None if position is None or end is None else end - position.offset
