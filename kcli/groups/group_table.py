"""The list of groups with their members, lag and topics, and with the options of all lists."""

from collections.abc import Callable, Mapping, Sequence

from kcli.access.hidden import is_any_topic_hidden
from kcli.changes.optional_reads import Unknown
from kcli.client.admin import Admin
from kcli.client.model import ANY_TOPIC, item_errors
from kcli.client.model.groups import GroupListing
from kcli.command_line.list_options import ListOptions
from kcli.groups import positions
from kcli.groups.lookup import Failed
from kcli.groups.plan.group_row import GroupRow
from kcli.groups.plan.groups import assigned_partitions
from kcli.groups.plan.patterns import select_listed
from kcli.groups.plan.positions import topics_of
from kcli.groups.render import group_list as render
from kcli.list_view import ListView, show_list
from kcli.presentation import Presentation
from kcli.report import Report
from kcli.text.joining import join_lines
from kcli.text.patterns import may_be_pattern


def show_table(
    admin: Admin,
    options: ListOptions,
    presentation: Presentation,
    list_groups: Callable[[Failed], Sequence[GroupListing]],
    plain_report: Callable[[Sequence[GroupRow], Failed], Report],
    *,
    names: Sequence[str],
    is_filtered: bool,
) -> Report:
    """The arguments are those of `group_list.show_groups`."""

    def report(view: ListView[GroupRow]) -> Report:
        failed: Failed = {}
        groups = {group.id: group for group in list_groups(failed)}
        match, advice = select_listed(names, [*groups], matches_loosely=view.matches_loosely)
        all_rows = _read_rows(admin, view, [groups[name] for name in match.names], failed)
        if any(row.positions and row.positions.may_have_hidden_offsets for row in all_rows):
            advice = "\n".join(filter(None, (advice, render.HIDDEN_OFFSETS)))
        elif any(row.may_have_hidden_topics for row in all_rows):
            advice = "\n".join(filter(None, (advice, render.HIDDEN_TOPICS)))
        rows = view.select(all_rows)
        result = plain_report(rows, failed)._replace(failures=item_errors.error_lines(failed), advice=advice)
        if not view.is_table:
            return result
        if not rows and presentation.is_terminal:
            return result._replace(text=render.NO_MATCH if is_filtered or names or options.where else render.NO_GROUPS)
        table = view.table(rows)
        return result._replace(text=join_lines([*match.heading("Groups"), *table, *view.unknown_note(rows, table)]))

    return show_list(admin, render.GROUPS, options, presentation, report)


def _read_rows(
    admin: Admin, view: ListView[GroupRow], groups: Sequence[GroupListing], failed: Failed
) -> list[GroupRow]:
    """Read the figures that the columns need. Errors are added to `failed` only if the user has asked for them."""
    if not groups or not view.needs(render.MEMBERS):
        return [GroupRow(group) for group in groups]

    def start[Value](
        name: str, read: Callable[[Admin, Failed], Mapping[str, Value]]
    ) -> Callable[[], Mapping[str, Value]]:
        errors: Failed = {}
        wait = view.start(name, lambda admin: read(admin, errors))

        def wait_for_figures() -> Mapping[str, Value]:
            result = wait()
            failed.update(errors if view.is_asked(name) else {})
            return {} if isinstance(result, Unknown) else result

        return wait_for_figures

    admin.lend_connections()
    wait_for_members = start(render.MEMBERS, lambda admin, errors: positions.read_members(admin, groups, errors))
    offsets = start(render.OFFSETS, lambda admin, errors: positions.read_offsets(admin, groups, errors))()
    members = wait_for_members()
    by_group = start(render.LOGS, lambda admin, errors: positions.read_positions(admin, members, offsets, errors))()
    has_hidden_topics = _is_any_compared_topic_hidden(admin, view.compared_texts("topics"))
    return [
        GroupRow(
            group,
            member_count=len(members[group.id]) if group.id in members else None,
            topics=topics_of(members[group.id], offsets[group.id])
            if group.id in members and group.id in offsets
            else None,
            positions=by_group.get(group.id),
            may_have_hidden_topics=has_hidden_topics and not assigned_partitions(members.get(group.id, ())),
        )
        for group in groups
    ]


def _is_any_compared_topic_hidden(admin: Admin, globs: Sequence[str]) -> bool:
    """A name is asked for itself. A glob may match any topic."""
    return bool(globs) and is_any_topic_hidden(admin, {ANY_TOPIC if may_be_pattern(glob) else glob for glob in globs})
