"""The list of groups, for the tools of all group types."""

from collections.abc import Callable, Sequence

from kcli.client.admin import Admin
from kcli.client.model import item_errors
from kcli.client.model.groups import GroupListing
from kcli.command_line.list_options import ListOptions
from kcli.groups.lookup import Failed
from kcli.groups.plan.group_row import GroupRow
from kcli.presentation import Presentation
from kcli.report import Report


def show_groups(
    admin: Admin,
    options: ListOptions,
    presentation: Presentation,
    list_groups: Callable[[Failed], Sequence[GroupListing]],
    plain_report: Callable[[Sequence[GroupRow], Failed], Report],
    *,
    names: Sequence[str] = (),
    is_filtered: bool,
) -> Report:
    """List groups. A table replaces the text of the tool's `plain_report` on a terminal, or on request.

    list_groups  returns the groups that the tool's own options select; `is_filtered` says whether there are any
    names        further limits the list by group IDs or patterns
    """
    if options.is_given or names or presentation.is_terminal_view:
        # Imported late: scripts do not need kcli's own tables.
        from kcli.groups.group_table import show_table

        return show_table(admin, options, presentation, list_groups, plain_report, names=names, is_filtered=is_filtered)
    failed: Failed = {}
    report = plain_report([GroupRow(group) for group in list_groups(failed)], failed)
    return report._replace(failures=item_errors.error_lines(failed))
