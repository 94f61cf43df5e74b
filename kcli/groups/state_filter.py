"""Selects listed groups by their state. Brokers before Kafka 2.6 list no states. Source: KIP-518."""

from collections.abc import Collection, Sequence

from kcli.client.admin import Admin
from kcli.client.admin.groups import UNKNOWN
from kcli.client.model.groups import GroupListing
from kcli.errors import BrokerError
from kcli.groups.lookup import Failed
from kcli_protocol.errors import ErrorCode


def groups_in_states(
    admin: Admin, groups: Sequence[GroupListing], states: Collection[str], failed: Failed
) -> tuple[GroupListing, ...]:
    """Return the groups in these states. Those without a state are described, and their errors added to `failed`."""
    group_states = {group.id: group.state for group in groups}
    if without_state := [group.id for group in groups if group.state == UNKNOWN]:
        for group_id, description in admin.describe_groups(without_state).items():
            if not isinstance(description, BrokerError):
                group_states[group_id] = description.state
            elif description.code != ErrorCode.GROUP_ID_NOT_FOUND:
                failed[group_id] = description
    return tuple(group._replace(state=group_states[group.id]) for group in groups if group_states[group.id] in states)
