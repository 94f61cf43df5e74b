"""--list for share groups and streams groups."""

from kcli.client.admin import Admin
from kcli.client.model import item_errors
from kcli.groups import lookup
from kcli.groups.plan import groups as plan
from kcli.groups.render import consumer_groups, groups, overview
from kcli.presentation import Presentation
from kcli.report import Report


def list_by_state(admin: Admin, kind: lookup.GroupKind, state: str | None, presentation: Presentation) -> Report:
    """List the groups of a kind.

    `state` specifies the states to list. If it is empty, all groups are listed with their states; if None, without
    states.
    """
    states = plan.parse_states(state, kind.states) if state else None
    failed: lookup.Failed = {}
    listed = [group for group in lookup.list_groups(admin, failed, kind) if states is None or group.state in states]
    if presentation.is_terminal_view:
        text = overview.listing(listed, is_filtered=states is not None)
    else:
        text = consumer_groups.names(listed) if state is None else groups.states(listed)
    data = {"action": "list", "groups": groups.states_data(listed), "failed": item_errors.errors_data(failed)}
    return Report(text, data, item_errors.error_lines(failed))
