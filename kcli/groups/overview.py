"""A common view of all group types, for `kcli groups describe` and the short forms of the group tools."""

from collections.abc import Mapping, Sequence

from kcli.changes.optional_reads import Unknown
from kcli.client.admin import Admin
from kcli.client.model import item_errors
from kcli.client.model.groups import Group, GroupListing
from kcli.groups import lookup, positions
from kcli.groups.options import DescribeRequest
from kcli.groups.plan.positions import GroupPositions
from kcli.groups.render import overview as render
from kcli.groups.render.group_list import NO_GROUPS
from kcli.groups.render.overview import GroupOverview
from kcli.list_view import Reads
from kcli.presentation import Presentation
from kcli.report import Report
from kcli.text.tables import is_on_terminal
from kcli_protocol.errors import ErrorCode

OFFSETS = "offsets"
MEMBERS = "members"
STATE = "state"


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
    groups = lookup.require_any(admin, positions.describe_groups(admin, types), failed)
    by_group = {}
    if view == OFFSETS:
        by_group = _read_positions(admin, groups, failed)
    elif view == MEMBERS and is_on_terminal():
        admin.lend_connections()
        result = Reads(admin).start(lambda admin: _read_positions(admin, groups, {}))()
        by_group = {} if isinstance(result, Unknown) else result
    overviews = [GroupOverview(group, by_group.get(name)) for name, group in groups.items() if name not in failed]
    text = render.descriptions(overviews, with_assignments=view == MEMBERS) if overviews or failed else NO_GROUPS
    data = {"groups": [*map(render.overview_data, overviews)], "failed": item_errors.errors_data(failed)}
    # As in Kafka's tool, a partition without a leader is not a failure. Its row says "no leader".
    failures = {item: error for item, error in failed.items() if error.code != ErrorCode.LEADER_NOT_AVAILABLE}
    return Report(text, data, item_errors.error_lines(failures), alarms=render.ALARMS)


def _read_positions(admin: Admin, groups: Mapping[str, Group], failed: lookup.Failed) -> dict[str, GroupPositions]:
    members = {name: group.members for name, group in groups.items()}
    offsets = positions.read_offsets(admin, groups.values(), failed)
    return positions.read_positions(admin, members, offsets, failed)


def types_of_groups(listed: Sequence[GroupListing], names: Sequence[str]) -> dict[str, str]:
    """Return the type of each group in `names`. An unlisted group gets "", and is treated as a consumer group."""
    types = {group.id: group.type for group in listed}
    return {name: types.get(name, "") for name in sorted({*names})}
