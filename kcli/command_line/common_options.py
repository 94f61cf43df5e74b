"""The options that a command gets without declaring them: its actions, --context, --yes, --version and others."""

from collections.abc import Callable
from typing import Any

import click

from kcli.client.connection import contexts
from kcli.command_line import conventions, invocation
from kcli.command_line.declaration import Action, DeclaredCommand, declared
from kcli.command_line.option_types import PATH_TYPES
from kcli.command_line.seconds import Seconds
from kcli.printing import print_result

EXPLAIN_HELP = "If authorization fails, print the commands that add the missing ACLs."


def add_to(command: DeclaredCommand) -> None:
    params = command.params
    params[:0] = [_action_option(name, action) for name, action in command.actions.items()]
    if command.connects and (bootstrap := next((param for param in params if param.name == "bootstrap_server"), None)):
        params.insert(params.index(bootstrap) + 1, _context_option())
        params += _route_options()
        # A few commands wait for something else with an option of this name.
        if not command.option("--wait"):
            params.append(_wait_option())
        params.append(_flag("--explain", EXPLAIN_HELP))
    if (dry_run := command.option("--dry-run")) and not command.option("--yes"):
        params.insert(params.index(dry_run) + 1, _flag("--yes", conventions.FLAG_HELP["--yes"]))
    for param in params:
        if isinstance(param, click.Option) and param.opts[0] in conventions.FLAG_HELP:
            param.help = conventions.FLAG_HELP[param.opts[0]]
        if param.type is click.STRING and param.metavar in PATH_TYPES:
            param.type = PATH_TYPES[param.metavar]
    # In `kcli schemas`, --version specifies the version of a subject.
    if all(param.name != "version" for param in params):
        help_text = "Show the Kafka version that kcli is compatible with, and exit."
        params.append(_printing_flag("--version", help_text, lambda _: command.kafka.version))
    params.append(_flag("--debug", "Print a traceback on failure."))
    params.append(
        _printing_flag("--help-all", "Describe all options and exit.", lambda ctx: help_of(ctx, complete=True))
    )


def help_of(ctx: click.Context, *, complete: bool) -> str:
    """Return the help of the context's command, or of its action if the line has one."""
    # Most calls need no help.
    from kcli.command_line import help_text

    return help_text.command_help(ctx, invocation.of(ctx).given.action(declared(ctx).actions), complete=complete)


def _flag(name: str, help_text: str, **rest: Any) -> click.Option:
    return click.Option([name], is_flag=True, expose_value=False, help=help_text, **rest)


def _printing_flag(name: str, help_text: str, text_of: Callable[[click.Context], str]) -> click.Option:
    def show(ctx: click.Context, param: click.Parameter, value: bool) -> None:
        if value and not ctx.resilient_parsing:
            print_result(text_of(ctx))
            ctx.exit()

    return _flag(name, help_text, is_eager=True, callback=show)


def _action_option(name: str, action: Action) -> click.Option:
    if action.metavar:
        return click.Option([f"--{name}"], metavar=action.metavar, help=action.help)
    return _flag(f"--{name}", action.help)


def _context_option() -> click.Option:
    def keep(ctx: click.Context, param: click.Parameter, value: str | None) -> None:
        if value is not None:
            invocation.of(ctx).context_name = value

    return click.Option(
        ["--context"],
        metavar="NAME",
        expose_value=False,
        callback=keep,
        shell_complete=contexts.complete_name,
        help="Use this context's cluster and credentials (see kcli context --help).",
    )


def _route_options() -> list[click.Option]:
    def keep_proxy(ctx: click.Context, param: click.Parameter, value: str | None) -> None:
        if value is not None:
            invocation.of(ctx).proxy = value

    def keep_rules(ctx: click.Context, param: click.Parameter, values: tuple[str, ...]) -> None:
        line = invocation.of(ctx)
        line.connect_to = tuple(dict.fromkeys((*line.connect_to, *values)))

    return [
        click.Option(
            ["--proxy"],
            metavar="URL",
            expose_value=False,
            callback=keep_proxy,
            help="Connect through a SOCKS5 proxy, such as ssh -D: socks5://localhost:1080.",
        ),
        click.Option(
            ["--connect-to"],
            metavar="ADVERTISED=ACTUAL",
            multiple=True,
            expose_value=False,
            callback=keep_rules,
            help="Reach one HOST:PORT at another: kafka:9092=localhost:19092; can be repeated.",
        ),
    ]


def _wait_option() -> click.Option:
    def keep(ctx: click.Context, param: click.Parameter, value: float | None) -> None:
        if value is not None:
            invocation.of(ctx).wait_s = value

    return click.Option(
        ["--wait"],
        type=Seconds(0),
        metavar="S",
        expose_value=False,
        callback=keep,
        help="How long to wait for a broker that is still starting, such as 60s.",
    )
