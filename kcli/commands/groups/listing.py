"""kcli groups list: the groups of every type."""

from collections.abc import Sequence

from kcli.client.admin import Admin
from kcli.client.model import item_errors
from kcli.client.model.groups import GroupListing
from kcli.commands.groups import ListRequest
from kcli.errors import ConfigurationError
from kcli.groups.group_list import show_groups
from kcli.groups.lookup import Failed
from kcli.groups.plan import groups as plan
from kcli.groups.plan.group_row import GroupRow, figures_data
from kcli.groups.render import groups as render
from kcli.groups.state_filter import groups_in_states
from kcli.presentation import Presentation
from kcli.report import Report


def list_groups(admin: Admin, request: ListRequest, presentation: Presentation) -> Report:
    group_type, state, protocol, consumer, share, streams, names, listing = request
    is_filtered = any((group_type, state, protocol, consumer, share, streams))
    if group_type is not None and group_type.capitalize() not in plan.TYPES:
        raise ConfigurationError(
            "--group-type must be a valid group type.", f"Choose from {', '.join(map(str.lower, plan.TYPES))}."
        )
    states = sorted({*plan.STATES, *plan.STREAMS_STATES})
    requested_states = plan.parse_states(state, states) if state else None

    def selected_groups(failed: Failed) -> Sequence[GroupListing]:
        missing: Failed = {}
        groups = admin.list_groups(missing)
        failed |= plan.incomplete_list_errors(missing)
        if consumer:
            groups = plan.only_consumer_groups(groups)
        else:
            groups = plan.filter_by_type(groups, "share" if share else "streams" if streams else group_type, protocol)
        return groups if requested_states is None else groups_in_states(admin, groups, requested_states, failed)

    def plain_report(rows: Sequence[GroupRow], failed: Failed) -> Report:
        groups = [row.listed for row in rows]
        if state is None:
            text = render.listing(groups)
        else:
            from kcli.groups.render.group_list import states_table  # Kafka's table needs none of its imports

            text = states_table(groups, is_filtered=is_filtered)
        entries = [render.listed_data(row.listed) | figures_data(row) for row in rows]
        return Report(text, {"groups": entries, "failed": item_errors.errors_data(failed)})

    return show_groups(
        admin, listing, presentation, selected_groups, plain_report, names=names, is_filtered=is_filtered
    )
