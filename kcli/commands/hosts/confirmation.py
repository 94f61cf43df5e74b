"""--dry-run, --yes, --timeout and --file of commands that change hosts: the changes are shown before they are made."""

import contextlib
from collections.abc import Callable, Iterator
from typing import Any

from kcli.cluster.rolling_restarts import timeout_option
from kcli.command_line import options
from kcli.command_line.confirmation import require_confirmation
from kcli.commands.hosts.description_file import file_option
from kcli.errors import INTERRUPTED, Failure
from kcli.printing import print_message

RESUME_ADVICE = "To resume, repeat the command."
OPTIONS = (
    options.dry_run,
    options.yes,
    timeout_option,
    file_option,
)


def change_options(function: Callable[..., Any]) -> Callable[..., Any]:
    """Add --dry-run, --yes, --timeout and --file; the function gets `dry_run`, `yes`, `timeout_s` and `path`."""
    for option in reversed(OPTIONS):
        function = option(function)
    return function


def confirm(text: str, *, yes: bool) -> None:
    """Show the planned changes and prompt the user, unless `yes`.

    Raises Failure or ConfigurationError if they are not confirmed.
    """
    require_confirmation([text.rstrip("\n")], "Do that?", yes=yes)
    if yes:
        print_message(text.rstrip("\n"), on_stdout=True)


@contextlib.contextmanager
def resumable(advice: str = RESUME_ADVICE) -> Iterator[None]:
    """Turn a Ctrl-C in the block into a Failure with `advice` on how to resume."""
    try:
        yield
    except (KeyboardInterrupt, Failure) as error:
        if isinstance(error, Failure) and error.exit_code != INTERRUPTED:
            raise
        raise Failure("Interrupted.", advice, INTERRUPTED) from None
