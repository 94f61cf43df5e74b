"""What all dry runs share: their last sentence, and the report of those that only name their changes."""

from collections.abc import Iterable, Sequence

import click

from kcli.command_line.conventions import NOTHING_CHANGED
from kcli.command_line.jopt_simple import DRY_RUN
from kcli.report import Report

# Scripts may look for these words of some dry runs, so only a terminal gets the common sentence in their place.
OTHER_CLOSINGS = {
    "; nothing was changed.\n": ".\n",
    "Nothing was changed (--dry-run).\n": "",
    "Nothing has been changed: this was a dry run. ": "",
    "Nothing has been changed. ": "",
    f"{NOTHING_CHANGED}\n": "",
}


def report(changes: Iterable[str], failures: Sequence[str] = ()) -> Report:
    """The result of a dry run. Each change continues the word "Would", as "delete the group billing" does.

    failures  what the real run could not do
    """
    listed = list(changes)
    text = "".join(f"Would {change}.\n" for change in listed)
    return Report(f"{text}{NOTHING_CHANGED}\n", {"dryRun": True, "wouldChange": listed}, tuple(failures))


def mark_as_dry_run() -> None:
    """Let the running command end like a dry run: it has only shown its plan, though --dry-run was not given."""
    click.get_current_context().meta[DRY_RUN] = True


def with_closing(text: str) -> str:
    """The text of a dry run for a terminal: it ends with the common sentence, and has it only once."""
    for closing, replacement in OTHER_CLOSINGS.items():
        text = text.replace(closing, replacement)
    return f"{text}{NOTHING_CHANGED}\n"
