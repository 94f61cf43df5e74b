"""kcli share-groups --list, --describe."""

from collections.abc import Mapping, Sequence

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition, item_errors
from kcli.client.model.groups import DEAD, EMPTY, Group, ShareStart
from kcli.client.model.results import broker_errors, successes
from kcli.commands.share_groups import render
from kcli.groups import lookup, overview
from kcli.groups.list_by_state import list_by_state
from kcli.groups.options import DescribeRequest, ListRequest
from kcli.presentation import Presentation
from kcli.printing import print_message
from kcli.report import Report

Starts = Mapping[TopicPartition, ShareStart | None]


def list_groups(admin: Admin, request: ListRequest, presentation: Presentation) -> Report:
    return list_by_state(admin, lookup.SHARE, request, presentation)


def describe(admin: Admin, request: DescribeRequest, presentation: Presentation) -> Report:
    if overview.is_shown(request, presentation):
        return overview.describe_as_requested(admin, request, lookup.SHARE)
    failed: lookup.Failed = {}
    names = lookup.choose_groups(admin, request.group, failed, lookup.SHARE, all_groups=request.all_groups)
    groups = describe_groups(admin, names, failed)
    shows_offsets = not request.members and request.state is None
    starts = start_offsets(admin, [*groups], failed) if shows_offsets else {}
    text = []
    data = []
    for name, described in groups.items():
        if name in failed:
            continue
        if shows_offsets:
            text.append(render.offsets(name, starts[name], verbose=request.verbose))
        else:
            text.append(_state_note(described))
            text.append((render.members if request.members else render.state)(described, verbose=request.verbose))
        data.append(render.group_data(described, starts.get(name)))
    document = {"action": "describe", "groups": data, "failed": item_errors.errors_data(failed)}
    return Report("".join(text), document, item_errors.error_lines(failed))


def describe_groups(admin: Admin, names: Sequence[str], failed: lookup.Failed) -> Mapping[str, Group]:
    """Describe groups; those that do not exist are added to `failed`. Raises BrokerError: none exists."""
    descriptions = admin.describe_share_groups(names) if names else {}
    return lookup.require_any(admin, {name: descriptions[name] for name in names}, failed)


def start_offsets(admin: Admin, names: Sequence[str], failed: lookup.Failed) -> dict[str, Starts]:
    """Return the start offsets of each share group. Group and partition errors are added to `failed`."""
    results = admin.list_share_group_offsets(names) if names else {}
    failed.update(broker_errors(results).items())
    starts: dict[str, Starts] = {name: {} for name in names}
    for name, offsets in successes(results).items():
        failed.update(broker_errors(offsets).items())
        starts[name] = dict(sorted(successes(offsets).items()))
    return starts


def _state_note(group: Group) -> str:
    """Print Kafka's warning for an empty share group on stderr. Return its error text for a dead group, else ""."""
    if group.state == EMPTY:
        print_message(f"\nShare group '{group.id}' has no active members.")
    return f"\nError: Share group '{group.id}' does not exist.\n" if group.state == DEAD else ""
