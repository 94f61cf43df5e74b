"""kcli streams-groups --list, --describe."""

from collections.abc import Mapping, Sequence

from kcli.client.admin import Admin
from kcli.client.model import item_errors
from kcli.client.model.groups import DEAD, EMPTY
from kcli.client.model.streams import StreamsGroup, StreamsProgress
from kcli.commands.streams_groups import plan, render, topologies
from kcli.groups import lookup, overview
from kcli.groups.list_by_state import list_by_state
from kcli.groups.options import DescribeRequest, ListRequest
from kcli.presentation import Presentation
from kcli.printing import print_message
from kcli.report import Report
from kcli_protocol.special_timestamps import EARLIEST, LATEST


def list_groups(admin: Admin, request: ListRequest, presentation: Presentation) -> Report:
    return list_by_state(admin, lookup.STREAMS, request, presentation)


def describe(admin: Admin, request: DescribeRequest, presentation: Presentation) -> Report:
    if overview.is_shown(request, presentation) and not request.topology:
        return overview.describe_as_requested(admin, request, lookup.STREAMS)
    failed: lookup.Failed = {}
    names = lookup.choose_groups(admin, request.group, failed, lookup.STREAMS, all_groups=request.all_groups)
    if request.topology:
        return _describe_topologies(admin, names, failed)
    text = []
    data = []
    groups = describe_groups(admin, names, failed)
    progress_by_group = _task_progress(admin, groups, failed) if not request.members and request.state is None else {}
    for name, described in groups.items():
        if name in failed:
            continue
        progress = progress_by_group.get(name)
        if described.state in (EMPTY, DEAD) and request.state is None:
            print_message(f"Streams group '{name}' has no active members.")
        elif progress is not None:
            text.append(render.offsets(name, progress, verbose=request.verbose))
        else:
            text.append((render.members if request.members else render.state)(described, verbose=request.verbose))
        data.append(render.group_data(described, progress))
    document = {"action": "describe", "groups": data, "failed": item_errors.errors_data(failed)}
    return Report("".join(text), document, item_errors.error_lines(failed))


def _describe_topologies(admin: Admin, names: Sequence[str], failed: lookup.Failed) -> Report:
    groups = describe_groups(admin, names, failed, with_description=True).values()
    text = "".join(topologies.topology(group) for group in groups)
    data = [render.group_data(group, None) | topologies.topology_data(group) for group in groups]
    document = {"action": "describe", "groups": data, "failed": item_errors.errors_data(failed)}
    is_complete = all(group.description for group in groups)
    return Report(text, document, item_errors.error_lines(failed), failed=not is_complete)


def describe_groups(
    admin: Admin, names: Sequence[str], failed: lookup.Failed, *, with_description: bool = False
) -> Mapping[str, StreamsGroup]:
    """Describe groups; those that do not exist are added to `failed`. Raises BrokerError: none exists."""
    descriptions = admin.describe_streams_groups(names, with_description=with_description) if names else {}
    return lookup.require_any(admin, {name: descriptions[name] for name in names}, failed)


def _task_progress(
    admin: Admin, groups: Mapping[str, StreamsGroup], failed: lookup.Failed
) -> dict[str, tuple[StreamsProgress, ...]]:
    """Return the committed offset and lag of each partition that the active tasks of each streams group read."""
    committed = lookup.committed_offsets(admin, [*groups], failed)
    partitions = {
        name: {partition for member in groups[name].members for partition in groups[name].partitions(member)}
        for name in committed
    }
    starts = lookup.list_offsets(admin, sorted(set().union(*partitions.values())), EARLIEST, failed)
    ends = lookup.list_offsets(admin, sorted(starts), LATEST, failed)
    return {name: plan.task_progress(sorted(partitions[name]), committed[name], starts, ends) for name in committed}
