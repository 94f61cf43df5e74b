"""--list for share groups and streams groups."""

from collections.abc import Sequence

from kcli.client.admin import Admin
from kcli.client.model import item_errors
from kcli.client.model.groups import GroupListing
from kcli.groups import lookup
from kcli.groups.group_list import show_groups
from kcli.groups.options import ListRequest
from kcli.groups.plan import groups as plan
from kcli.groups.plan.group_row import GroupRow
from kcli.groups.render import consumer_groups, groups
from kcli.presentation import Presentation
from kcli.report import Report


def list_by_state(admin: Admin, kind: lookup.GroupKind, request: ListRequest, presentation: Presentation) -> Report:
    """List the groups of a kind.

    Its `state` specifies the states to list. If it is empty, all groups are listed with their states; if None, without
    states.
    """
    state = request.state
    states = plan.parse_states(state, kind.states) if state else None

    def selected_groups(failed: lookup.Failed) -> Sequence[GroupListing]:
        return [group for group in lookup.list_groups(admin, failed, kind) if states is None or group.state in states]

    def plain_report(rows: Sequence[GroupRow], failed: lookup.Failed) -> Report:
        listed = [row.listed for row in rows]
        text = consumer_groups.names(listed) if state is None else groups.states(listed)
        return Report(
            text, {"action": "list", "groups": groups.states_data(listed), "failed": item_errors.errors_data(failed)}
        )

    return show_groups(admin, request.listing, presentation, selected_groups, plain_report, is_filtered=bool(states))
