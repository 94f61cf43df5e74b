"""The options that specify a command's cluster, and the connection that is made from them.

    @options.connection                      # the body gets an open Admin as `admin`
    @options.connection(opened=False)        # the body gets a Connection as `connection`; `open_admin` opens it
    @options.connection(controllers=True)    # adds --bootstrap-controller; the body also gets `controllers`

`argparse4j.connection` is the same for the tools with sub-commands. Tools that have client configs among their own
options call `connect_to`.
"""

import functools
import math
from collections.abc import Callable, Iterable, Mapping
from typing import Any, overload

import click
from click.core import ParameterSource

from kcli.client import admin as admin_client
from kcli.client.connection import Connection, contexts, routes, target
from kcli.client.connection.properties import hide_secrets
from kcli.client.transport import request_trace
from kcli.command_line import cluster_names, invocation, protection
from kcli.command_line.declaration import declared
from kcli.command_line.kafka_scripts import is_script_call  # noqa: TID251
from kcli.command_line.option_types import ADDRESSES, FILE, PAIRS, Duration
from kcli.command_line.suggestions import address_options, cluster_options, store_cluster_options
from kcli.errors import ConfigurationError, Failure, hide_provided_values
from kcli.printing import print_message

Body = Callable[..., Any]
Decorator = Callable[[Body], Body]
MAX_SHOWN_CONFIGS = 5
RESOLVE_TIMEOUT = "bootstrap.resolve.timeout.ms"
BOOTSTRAP_HELP = (
    f"The brokers to connect to. Default: --context, ${contexts.ADDRESS} or ${contexts.CHOSEN}, the current context, "
    f"{contexts.DEFAULT_BOOTSTRAP}."
)
# The parameter of --timeout among the options of a connection.
CONNECTION_TIMEOUT = "call_timeout_ms"


def together(*declared: Decorator) -> Decorator:
    """Combine several click options into one decorator, in the order in which the help shows them."""

    def decorate(body: Body) -> Body:
        for option in reversed(declared):
            body = option(body)
        return body

    return decorate


def config_names(kind: str) -> Callable[[click.Context, click.Parameter, str], list[str]]:
    """Return a completer for config names of a kind: "topic", "broker", "entity", "client", "reader" or "formatter"."""

    def complete(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[str]:
        # Only a shell's completion needs this.
        from kcli.command_line import known_configs

        return known_configs.complete_config(kind, ctx, incomplete)

    return complete


def open_admin(connection: Connection) -> admin_client.Admin:
    """Open an Admin with `admin_client.connect`, or with the factory that a test has passed to `cli.run`."""
    return admin_factory()(connection)


def admin_factory() -> Callable[[Connection], admin_client.Admin]:
    """Return this invocation's Admin factory, for code that opens several Admins or opens one in another thread."""
    return invocation.running_context().obj or admin_client.connect


@overload
def connection(body: Body, /) -> Body: ...


@overload
def connection(
    *,
    opened: bool = True,
    controllers: bool = False,
    defaults: Mapping[str, str] = {},
    old_config: str | None = None,
    timeout_ms: int | None = None,
) -> Decorator: ...


def connection(
    body: Body | None = None,
    /,
    *,
    opened: bool = True,
    controllers: bool = False,
    defaults: Mapping[str, str] = {},
    old_config: str | None = None,
    timeout_ms: int | None = None,
) -> Any:
    """Decorate a command to add the connection options, and pass the command an open `admin`.

    The options are --bootstrap-server, --command-config and --command-property.

    opened       if false, pass a Connection as `connection` instead of an Admin
    controllers  add --bootstrap-controller; the body also gets `controllers`: whether it was given. The Admin is then
                 connected to the active controller.
    defaults     client configs that apply where neither the file nor an option sets them
    old_config   Kafka's deprecated name of --command-config
    timeout_ms   add --timeout, with this default
    """

    def decorate(body: Body) -> Body:
        def with_connection(
            *,
            bootstrap_server: str | None,
            command_config: str | None,
            command_property: tuple[str, ...],
            bootstrap_controller: str | None = None,
            old_config: str | None = None,
            **arguments: Any,
        ) -> Any:
            only_controllers = bootstrap_server is None and bootstrap_controller is not None
            address = bootstrap_controller if only_controllers else bootstrap_server
            connection = connect_to(
                address, command_config or old_config, command_property, controllers=only_controllers
            )
            timeouts = {} if timeout_ms is None else _timeouts(arguments.pop(CONNECTION_TIMEOUT))
            connection = connection._replace(configs={**defaults, **timeouts, **connection.configs})
            if controllers:
                arguments["controllers"] = bootstrap_controller is not None
                connection = connection if bootstrap_controller is None else _to_active_controller(connection)
            if not opened:
                return body(connection=connection, **arguments)
            with open_admin(connection) as admin:
                return body(admin=admin, **arguments)

        functools.update_wrapper(with_connection, body)
        declared: list[Decorator] = [*_CONNECTION]
        if timeout_ms is not None:
            declared.insert(0, _timeout_option(timeout_ms))
        if controllers:
            declared.insert(1, _CONTROLLERS)
        if old_config:
            help_text = "Deprecated: use --command-config."
            declared.append(click.option(f"--{old_config}", "old_config", type=FILE, help=help_text))
        return together(*declared)(with_connection)

    return decorate if body is None else decorate(body)


_CONNECTION = (
    click.option("--bootstrap-server", type=ADDRESSES, help=BOOTSTRAP_HELP),
    click.option("--command-config", type=FILE, help="Client properties file, for example with TLS and SASL configs."),
    click.option(
        "--command-property",
        type=PAIRS,
        multiple=True,
        shell_complete=config_names("client"),
        help="A client property; can be repeated.",
    ),
)
_CONTROLLERS = click.option("--bootstrap-controller", type=ADDRESSES, help="Connect to these controllers instead.")


def _timeout_option(default_ms: int) -> Decorator:
    help_text = f"The timeout of each call. Default: {default_ms}."
    return click.option("--timeout", CONNECTION_TIMEOUT, type=Duration("ms"), default=default_ms, help=help_text)


def _timeouts(timeout_ms: int) -> dict[str, str]:
    if timeout_ms <= 0:
        raise Failure(f"Option timeout must be greater than 0, not {timeout_ms}")
    return {"request.timeout.ms": str(timeout_ms), "default.api.timeout.ms": str(timeout_ms)}


def also_for_first_broker(context: click.Context, parameter: click.Parameter, wait_s: float | None) -> float | None:
    """The callback of a command's own --wait option, which makes it cover the wait for the first broker, too."""
    if wait_s is not None:
        invocation.of(context).wait_s = wait_s
    return wait_s


def with_wait(connection: Connection) -> Connection:
    """Return a copy of `connection` with the running command's timeouts for the first broker and for whole calls.

    The wait for the first broker is, in order of precedence: --wait; a timeout that the user has given; under the name
    of Kafka's script, the time that Kafka's tool waits. Otherwise a command fails at once.
    During shell completion, which never waits, `connection` is returned unchanged.
    """
    context = invocation.click_context()
    if context is None or context.resilient_parsing:
        return connection
    has_timeout = context.get_parameter_source(CONNECTION_TIMEOUT) is ParameterSource.COMMANDLINE
    connection = connection._replace(limits_calls=has_timeout or "default.api.timeout.ms" in connection.configs)
    wait_s = invocation.of(context).wait_s
    timeout_ms = _wait_ms(context, connection.configs) if wait_s is None else wait_s * 1000
    if timeout_ms is None:
        return connection
    from kcli.client.connection.broker_wait import BrokerWait  # commands that open no socket do not need it

    return connection._replace(wait=BrokerWait(timeout_ms, for_names=wait_s is not None))


def _wait_ms(context: click.Context, configs: Mapping[str, str]) -> float | None:
    tool = declared(context).kafka
    for option in filter(None, (tool.wait_option, CONNECTION_TIMEOUT)):
        if context.get_parameter_source(option) is ParameterSource.COMMANDLINE:
            # For the console consumers, a negative timeout means none.
            return math.inf if context.params[option] < 0 else float(context.params[option])
    # The client itself rejects a value that is not a number.
    if (configured := configs.get(tool.wait_config, "")).isdecimal():
        return float(configured)
    return tool.wait_ms if is_script_call() else None


def _to_active_controller(connection: Connection) -> Connection:
    """Return a copy of the connection that bootstraps from the active controller. Raises Failure if there is none."""
    with open_admin(connection) as admin:
        quorum = admin.describe_cluster(controllers=True)
    addresses = {node.id: (node.host, node.port) for node in quorum.brokers}
    if quorum.controller not in addresses:
        raise Failure("The controllers have no leader at the moment", "Try again in a few seconds.")
    return connection._replace(bootstrap=(addresses[quorum.controller],))


def connect_to(
    bootstrap: str | None, config: str | None, overrides: Iterable[str] = (), *, controllers: bool = False
) -> Connection:
    """Make a Connection from the options of a command line; warn of configs that no client knows.

    overrides    key=value strings that take precedence over the file
    controllers  whether `bootstrap` is the address of controllers
    raises       ConfigurationError: an unknown config looks like a misspelled address or security config
    """
    context = invocation.click_context()
    context_name = invocation.current().context_name
    route = routes.from_options(invocation.current().proxy, invocation.current().connect_to)
    typed = (bootstrap, config, tuple(overrides), context_name, route)
    connection = target.connection(*typed)
    if context is not None:
        is_typed = bootstrap is not None or context_name is not None
        store_cluster_options(target.options(*typed, controllers=controllers), is_typed=is_typed)
        cluster_names.remember(cluster_names.cluster_name(cluster_options(), connection.named, connection.route))
        connection = protection.use_connection(with_wait(connection))
    if request_trace.tracer is not None:
        request_trace.tracer.cluster = address_options(connection, controllers=controllers)
    if connection.configs:
        has_address = bootstrap is not None or target.BOOTSTRAP in connection.configs or context_name is not None
        check_configs(connection.configs, has_address=has_address)
    if RESOLVE_TIMEOUT in connection.configs and not (context and context.resilient_parsing):
        _wait_for_names(connection)
    return connection


def _wait_for_names(connection: Connection) -> None:
    """Wait until a bootstrap server's host name resolves, if bootstrap.resolve.timeout.ms is set.

    Raises Failure if the timeout is invalid, or has passed.
    """
    # These are imported here because few calls have this config.
    from kcli.client.pipeline.client_configs import LONG as LONG_BITS
    from kcli.client.pipeline.client_configs import TypedConfigs
    from kcli.client.transport import bootstrap_names

    timeout_ms = TypedConfigs(connection.configs).number(RESOLVE_TIMEOUT, 0, bits=LONG_BITS)
    if timeout_ms and connection.direct_bootstrap == connection.bootstrap:
        bootstrap_names.wait_for_names(connection, timeout_ms)


def check_configs(configs: Mapping[str, str], *, has_address: bool) -> None:
    """Warn of client configs that are unknown, or that need a JVM.

    Raises ConfigurationError if one looks like a misspelled address or security config.
    """
    # These are imported here because most calls have no configs.
    from kcli import server_files
    from kcli.client.pipeline import known_configs

    unknown = known_configs.unknown_configs(configs, server_files.broker_configs, addressed=has_address)
    for config in unknown:
        if config.affects_connection:
            raise ConfigurationError(
                f"Unknown config {hide_secrets(config.name)}: it looks like a misspelled address or security config",
                f"Did you mean {config.suggestion}?" if config.suggestion else "Correct or remove it.",
            )
    for config in unknown[:MAX_SHOWN_CONFIGS]:
        suggestion = f". Did you mean {config.suggestion}?" if config.suggestion else ""
        print_message(f"Ignoring unknown client config '{hide_secrets(config.name)}'{suggestion}")
    if unknown[MAX_SHOWN_CONFIGS:]:
        print_message(f"Ignoring {len(unknown) - MAX_SHOWN_CONFIGS} more unknown configs")
    if reporters := known_configs.unloadable_reporters(configs):
        print_message(
            f"Ignoring metric.reporters={hide_provided_values(','.join(reporters))}: kcli cannot load Java classes"
        )


def chosen_context() -> str | None:
    """Return the value of --context."""
    return invocation.current().context_name


def choose_route(proxy: str | None, rules: tuple[str, ...]) -> None:
    """Connect as if the line had these values of --proxy and --connect-to."""
    invocation.current().proxy = proxy
    invocation.current().connect_to = rules


def choose_context(name: str) -> None:
    """Make the following connections as if the line had --context with this name."""
    invocation.current().context_name = name
