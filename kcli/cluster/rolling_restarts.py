"""Rolling restarts of nodes or hosts, shared by `kcli cluster` and `kcli hosts`."""

import time
from collections.abc import Callable, Sequence
from typing import Any

import click

from kcli.command_line.option_types import INT, Duration
from kcli.errors import INTERRUPTED, Failure

DEFAULT_TIMEOUT_S = 300


def timeout_option(function: Callable[..., Any]) -> Callable[..., Any]:
    """Decorate a command with --timeout (passed as `timeout_s`): how long a restarted node may take to catch up."""
    return click.option(
        "--timeout",
        "timeout_s",
        type=Duration("seconds", INT),
        default=DEFAULT_TIMEOUT_S,
        help=f"How long to wait until a node has caught up. Default: {DEFAULT_TIMEOUT_S} s.",
    )(function)


def restart_in_turn[Item](
    items: Sequence[Item], name: Callable[[Item], str], restart: Callable[[Item, str], None], status_command: str
) -> dict[str, str]:
    """Restart nodes or hosts one at a time, and return how long each restart took, by name.

    restart  restarts one item; it also gets a "N of M restarted" string for the progress line
    Raises Failure on Ctrl-C, listing what has been restarted.
    """
    results: dict[str, str] = {}
    for item in items:
        started_at = time.monotonic()
        try:
            restart(item, f"{len(results)} of {len(items)} restarted; ")
        except KeyboardInterrupt:
            remaining = [name(candidate) for candidate in items if name(candidate) not in results]
            raise Failure(
                f"Interrupted at {remaining[0]}. Restarted: {', '.join(results) or 'none'}."
                f" Not yet: {', '.join(remaining[1:]) or 'none'}.",
                f"No node was left stopped. See: {status_command}",
                INTERRUPTED,
            ) from None
        results[name(item)] = f"restarted in {time.monotonic() - started_at:.1f} s"
    return results
