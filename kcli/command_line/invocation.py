"""What is known about the command line that is running. This is the only module that looks up click's context.

The commands that one command runs, such as a subcommand, share its Invocation.
"""

import click

from kcli.command_line.given_options import GivenOptions

_KEY = "kcli.invocation"


class Invocation:
    def __init__(self) -> None:
        # The words after `kcli`, for the advice on a line that is rejected.
        self.words: tuple[str, ...] = ()
        # The options of the command that was parsed last.
        self.given = GivenOptions()
        # The values of --context, --proxy, --connect-to and --wait.
        self.context_name: str | None = None
        self.proxy: str | None = None
        self.connect_to: tuple[str, ...] = ()
        self.wait_s: float | None = None
        self.is_dry_run = False
        # Whether the user has agreed at a prompt. After that, the command may make only the changes that it showed.
        self.is_confirmed = False
        # Whether a change was sent, and no response or read has shown if the cluster applied it.
        self.is_uncertain = False
        # The options that select the cluster, and the first of them if the environment or current context supplied it.
        self.cluster_options: tuple[str, ...] | None = None
        self.implied_options: tuple[str, ...] | None = None
        # The name of the cluster in prompts.
        self.cluster_name: str | None = None
        # Whether the command has planned a change for the journal, the id that `kcli undo` takes, or why it has none.
        self.is_journaled = False
        self.journal_entry: str | None = None
        self.journal_note: str | None = None


def click_context() -> click.Context | None:
    """Return click's context; None if kcli is used as a library, and in other threads than the command's."""
    return click.get_current_context(silent=True)  # noqa: TID251


def of(ctx: click.Context) -> Invocation:
    if _KEY not in ctx.meta:
        ctx.meta[_KEY] = Invocation()
    invocation: Invocation = ctx.meta[_KEY]
    return invocation


def current() -> Invocation:
    """Return the running command line's Invocation, or an empty one if there is no command line."""
    ctx = click_context()
    return Invocation() if ctx is None else of(ctx)


def running_context() -> click.Context:
    ctx = click_context()
    assert ctx is not None, "No command is running"
    return ctx
