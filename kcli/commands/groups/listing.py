"""kcli groups list: the groups of every type."""

from typing import NamedTuple

from kcli.client.admin import Admin
from kcli.client.model import item_errors
from kcli.client.model.groups import FailedItem
from kcli.errors import BrokerError, ConfigurationError
from kcli.groups.plan import groups as plan
from kcli.groups.render import groups as render
from kcli.groups.render import overview
from kcli.groups.state_filter import groups_in_states
from kcli.presentation import Presentation
from kcli.report import Report


class ListRequest(NamedTuple):
    group_type: str | None
    state: str | None
    protocol: str | None
    consumer: bool
    share: bool
    streams: bool


def list_groups(admin: Admin, request: ListRequest, presentation: Presentation) -> Report:
    group_type, state, protocol, consumer, share, streams = request
    if group_type is not None and group_type.capitalize() not in plan.TYPES:
        raise ConfigurationError(
            "--group-type must be a valid group type.", f"Choose from {', '.join(map(str.lower, plan.TYPES))}."
        )
    states = sorted({*plan.STATES, *plan.STREAMS_STATES})
    requested_states = plan.parse_states(state, states) if state else None
    missing: dict[FailedItem, BrokerError] = {}
    groups = admin.list_groups(missing)
    failed = plan.incomplete_list_errors(missing)
    if consumer:
        groups = plan.only_consumer_groups(groups)
    else:
        groups = plan.filter_by_type(groups, "share" if share else "streams" if streams else group_type, protocol)
    if requested_states is not None:
        groups = groups_in_states(admin, groups, requested_states, failed)
    # Kafka's table has no states.
    if presentation.is_terminal_view or state is not None:
        text = overview.listing(groups, is_filtered=any(request))
    else:
        text = render.listing(groups)
    return Report(text, render.listing_data(groups, failed), item_errors.error_lines(failed))
