"""Reads the members and offsets of groups of any type, and the logs that they consume.

The errors of single groups and partitions are added to `failed`.
"""

from collections.abc import Collection, Iterable, Mapping
from itertools import product

from kcli.client.admin import Admin
from kcli.client.model import ANY_TOPIC, TopicPartition
from kcli.client.model.groups import (
    CLASSIC_TYPE,
    EMPTY,
    SHARE_TYPE,
    STREAMS_TYPE,
    CommittedOffset,
    Group,
    GroupListing,
    GroupMember,
)
from kcli.client.model.results import broker_errors, successes
from kcli.client.model.streams import StreamsGroup
from kcli.errors import BrokerError
from kcli.groups.lookup import Failed, successful_results
from kcli.groups.lost_records import first_lost_offsets
from kcli.groups.plan import positions as plan
from kcli.groups.plan.groups import assigned_partitions, by_topic, left_out_partitions, may_have_hidden_offsets
from kcli.groups.plan.positions import GroupOffsets, GroupPositions
from kcli_protocol.errors import ErrorCode
from kcli_protocol.special_timestamps import EARLIEST, LATEST

Members = Mapping[str, tuple[GroupMember, ...]]


def describe_groups(admin: Admin, types: Mapping[str, str]) -> dict[str, Group | BrokerError]:
    """Describe the groups in `types`, which maps group ids to group types."""
    share, streams = ([name for name in types if types[name] == kind] for kind in (SHARE_TYPE, STREAMS_TYPE))
    consumer = [name for name in types if types[name] not in (SHARE_TYPE, STREAMS_TYPE)]
    classic = {name for name in types if types[name] == CLASSIC_TYPE}
    groups = {
        **(admin.describe_groups(consumer, classic=classic) if consumer else {}),
        **(admin.describe_share_groups(share) if share else {}),
    }
    for name, group in (admin.describe_streams_groups(streams) if streams else {}).items():
        groups[name] = group if isinstance(group, BrokerError) else _as_group(group)
    return {name: groups[name] for name in types}


def read_members(admin: Admin, listed: Collection[GroupListing], failed: Failed) -> Members:
    """Return the members of each group. Those that were listed as empty need no request."""
    types = {group.id: group.type for group in listed if group.state != EMPTY}
    described = successful_results(describe_groups(admin, types), failed)
    empty: Members = {group.id: () for group in listed if group.state == EMPTY}
    return {**empty, **{name: group.members for name, group in described.items()}}


def read_offsets(admin: Admin, groups: Collection[Group | GroupListing], failed: Failed) -> dict[str, GroupOffsets]:
    """Return the committed offsets of each group, or the start offsets of a share group."""
    shares = [group.id for group in groups if group.type == SHARE_TYPE]
    others = [group.id for group in groups if group.type != SHARE_TYPE]
    results: dict[str, GroupOffsets | BrokerError] = {
        **(admin.list_share_group_offsets(shares) if shares else {}),
        **(admin.list_group_offsets(others) if others else {}),
    }
    offsets = successful_results(results, failed)
    for group_offsets in offsets.values():
        failed.update(broker_errors(group_offsets).items())
    return offsets


def read_positions(
    admin: Admin, members: Members, offsets: Mapping[str, GroupOffsets], failed: Failed
) -> dict[str, GroupPositions]:
    """Return the position in each partition, for the groups whose members and offsets are both known."""
    names = [name for name in offsets if name in members]
    partitions = set[TopicPartition]()
    for name in names:
        partitions.update(assigned_partitions(members[name]), offsets[name])
    denied = set[str]()
    existing = by_topic(admin.list_partitions([*by_topic(partitions), ANY_TOPIC], denied) if names else ())
    for name in names:
        partitions.update(left_out_partitions(members[name], offsets[name], existing))
    logs = read_logs(admin, partitions, offsets.values(), failed)._replace(partitions=existing)
    return {
        name: GroupPositions(
            plan.partition_rows(members[name], offsets[name], logs), may_have_hidden_offsets(members[name], denied)
        )
        for name in names
    }


def read_logs(
    admin: Admin, partitions: Collection[TopicPartition], offsets: Iterable[GroupOffsets], failed: Failed
) -> plan.Logs:
    """Read where the logs of `partitions` start and end, and whether they have lost records before the `offsets`."""
    results = admin.look_up_offsets([*product(sorted(partitions), (EARLIEST, LATEST))]) if partitions else {}
    errors = {partition: error for (partition, _), error in broker_errors(results).items()}
    failed.update(errors.items())
    positions = successes(results)
    ends = {partition: position for (partition, time), position in positions.items() if time == LATEST}
    commits = [
        (partition, offset)
        for group_offsets in offsets
        for partition, offset in group_offsets.items()
        if isinstance(offset, CommittedOffset)
    ]
    return plan.Logs(
        partitions=by_topic(partitions),
        starts={partition: position.offset for (partition, time), position in positions.items() if time == EARLIEST},
        ends={partition: position.offset for partition, position in ends.items()},
        lost=first_lost_offsets(admin, commits, ends, failed),
        leaderless={partition for partition, error in errors.items() if error.code == ErrorCode.LEADER_NOT_AVAILABLE},
    )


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
