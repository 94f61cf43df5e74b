"""Groups of every type in one form, for `kcli groups describe` and for the short forms of the tools for groups."""

from collections.abc import Mapping, Sequence

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.groups import (
    SHARE_TYPE,
    STREAMS_TYPE,
    CommittedOffset,
    Group,
    GroupListing,
    GroupMember,
    ShareStart,
)
from kcli.client.model.streams import StreamsGroup
from kcli.command_line import options, unknown
from kcli.errors import Refused
from kcli.groups import lookup
from kcli.groups.options import GroupsRequest
from kcli.groups.render import overview as render
from kcli.groups.render.overview import GroupOverview, PartitionRow
from kcli.report import Report
from kcli_protocol.errors import ErrorCode
from kcli_protocol.special_timestamps import LATEST

OFFSETS = "offsets"
MEMBERS = "members"
STATE = "state"


def is_shown(request: GroupsRequest) -> bool:
    """Whether this view takes the place of Kafka's tables. Only those have the further columns of --verbose."""
    return options.shows_terminal_view() and not request.verbose


def describe_as_requested(admin: Admin, request: GroupsRequest, kind: lookup.GroupKind | None = None) -> Report:
    """The view for --describe of the tool for this kind of groups; None: consumer groups."""
    failed: lookup.Failed = {}
    names = lookup.choose_groups(admin, request.group, failed, kind, all_groups=request.all_groups)
    view = MEMBERS if request.members else OFFSETS if request.state is None else STATE
    return describe(admin, dict.fromkeys(names, kind.type if kind else ""), view, failed)


def describe(admin: Admin, types: Mapping[str, str], view: str, failed: lookup.Failed) -> Report:
    """Describe groups, whose types are given by name. Raises Refused: none of them exists.

    view    OFFSETS, MEMBERS or STATE: what follows the summary of each group
    failed  what is already known to be missing
    """
    groups = lookup.require_any(admin, _describe_groups(admin, types), failed)
    overviews = []
    for group in groups.values():
        partitions = _partitions(admin, group, failed) if view == OFFSETS else None
        if group.id not in failed:
            overviews.append(GroupOverview(group, partitions))
    text = render.descriptions(overviews, with_members=view == MEMBERS) if overviews or failed else render.NO_GROUPS
    data = {"groups": [*map(render.overview_data, overviews)], "failed": unknown.errors_data(failed)}
    # As in Kafka's tool, a partition without a leader is no failure. Its row says that it has none.
    failures = {item: error for item, error in failed.items() if error.code != ErrorCode.LEADER_NOT_AVAILABLE}
    return Report(text, data, unknown.error_lines(failures), alarms=render.ALARMS)


def types_of_groups(listed: Sequence[GroupListing], names: Sequence[str]) -> dict[str, str]:
    """The type of each named group. It is empty for a group that is not listed, which is taken for a consumer group."""
    types = {group.id: group.type for group in listed}
    return {name: types.get(name, "") for name in sorted({*names})}


def _describe_groups(admin: Admin, types: Mapping[str, str]) -> dict[str, Group | Refused]:
    share, streams = ([name for name in types if types[name] == kind] for kind in (SHARE_TYPE, STREAMS_TYPE))
    consumer = [name for name in types if types[name] not in (SHARE_TYPE, STREAMS_TYPE)]
    answers = {
        **(admin.describe_groups(consumer) if consumer else {}),
        **(admin.describe_share_groups(share) if share else {}),
    }
    for name, answer in (admin.describe_streams_groups(streams) if streams else {}).items():
        answers[name] = answer if isinstance(answer, Refused) else _as_group(answer)
    return {name: answers[name] for name in types}


def _as_group(group: StreamsGroup) -> Group:
    """A streams group whose members are assigned the partitions of their active tasks."""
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


def _partitions(admin: Admin, group: Group, failed: lookup.Failed) -> list[PartitionRow]:
    """The partitions that are assigned to members of a group, or in which it has an offset."""
    list_offsets = admin.list_share_group_offsets if group.type == SHARE_TYPE else admin.list_group_offsets
    answer = list_offsets([group.id])[group.id]
    if isinstance(answer, Refused):
        failed[group.id] = answer
        return []
    failed.update({key: offset for key, offset in answer.items() if isinstance(offset, Refused)})
    offsets: dict[TopicPartition, CommittedOffset | ShareStart] = {
        key: offset for key, offset in answer.items() if offset is not None and not isinstance(offset, Refused)
    }
    members: dict[TopicPartition, list[GroupMember]] = {key: [] for key in answer}
    for member in group.members:
        for key in member.assignment:
            members.setdefault(key, []).append(member)
    ends = lookup.list_offsets(admin, sorted(members), LATEST, failed)
    return [
        PartitionRow(
            key,
            offset=offsets[key].offset if key in offsets else None,
            end=ends.get(key),
            lag=_lag(offsets.get(key), ends.get(key)),
            members=members[key],
            has_leader=key not in failed or failed[key].code != ErrorCode.LEADER_NOT_AVAILABLE,
        )
        for key in sorted(members)
    ]


def _lag(position: CommittedOffset | ShareStart | None, end: int | None) -> int | None:
    """A share group may have finished records after its start offset, so only the broker knows its lag."""
    if isinstance(position, ShareStart):
        return position.lag
    return None if position is None or end is None else end - position.offset
