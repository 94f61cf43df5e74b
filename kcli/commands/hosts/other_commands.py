"""Let a command run another one, which it may not import."""

from collections.abc import Sequence

import click

from kcli.errors import SUCCESS


def run_kcli(words: Sequence[str]) -> int:
    """Run another kcli command in this process; returns its exit code."""
    root = click.get_current_context().find_root()
    with root.command.make_context("kcli", [*words], obj=root.obj) as context:
        return root.command.invoke(context) or SUCCESS
