"""What the tools for groups print after a reset or a deletion, if a short form was typed at a terminal."""

import sys
from collections.abc import Collection, Iterable, Mapping, Sequence

from kcli.command_line import confirmation, options
from kcli.groups.options import GroupsRequest
from kcli.printing import print_message
from kcli.report import Report
from kcli.text.units import count_of

KAFKAS_ERROR = "Error: "


def has_own_view(request: GroupsRequest) -> bool:
    """Return whether to print kcli's terminal table instead of Kafka's output format. Never true with --export."""
    return options.shows_terminal_view() and not request.export


def warn_of_new_group(name: str, kind: str, suggestion: str | None) -> None:
    """Warn that a reset would create a new group. Scripts get the warning only if the name seems mistyped."""
    if suggestion or options.shows_terminal_view() or confirmation.is_interactive():
        advice = suggestion or "A reset with --topic creates it."
        print_message(f"There is no {kind} {name} yet. {advice}")


def show_dry_run(request: GroupsRequest, preview: Sequence[str]) -> None:
    """Show an interactive user the preview of an offset reset.

    If Kafka's table is visible, show only the preview's last line, the total.
    """
    if confirmation.is_interactive() and not has_own_view(request):
        confirmation.show_plan(preview[-1:] if sys.stdout.isatty() and not request.export else preview)


def reset_report(
    report: Report, request: GroupsRequest, preview: Sequence[str], notes: Iterable[str], counts: Mapping[str, int]
) -> Report:
    """Return the terminal report of an offset reset: the preview, unless already shown, and a line per changed group.

    notes   messages in the format of Kafka's tool; only the errors among them are reported
    counts  for each group, the number of partitions whose offsets are or would be reset
    """
    if not has_own_view(request):
        return report
    errors = [line.removeprefix(KAFKAS_ERROR) for note in notes for line in note.splitlines() if KAFKAS_ERROR in line]
    failures = (*errors, *report.failures)
    if not any(counts.values()):
        return report._replace(text="", failures=failures or ("There are no offsets to reset: specify --topic.",))
    was_shown = request.execute and confirmation.is_interactive()
    lines = [] if was_shown else [*preview]
    if request.execute:
        lines += [f"Reset group {name} in {count_of(count, 'partition')}." for name, count in counts.items() if count]
    advice = None if request.execute or request.dry_run else "To reset these offsets, add --execute."
    return report._replace(text="".join(f"{line}\n" for line in lines), failures=failures, advice=advice)


def deletion_report(report: Report, deleted: Collection[str], reasons: Mapping[str, str]) -> Report:
    """Add a sentence for each group to a deletion's report. `reasons` says why groups were not deleted."""
    if not options.shows_terminal_view():
        return report
    failures = [f"Group {name} was not deleted. {reason}" for name, reason in reasons.items()]
    text = "".join(f"Deleted group {name}.\n" for name in deleted)
    return report._replace(text=text, failures=(*failures, *report.failures))
