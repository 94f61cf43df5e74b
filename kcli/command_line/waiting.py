"""How long a command waits for its first broker.

In order of precedence: --wait; a timeout that the user has given; if kcli is invoked as one of Kafka's scripts, the
time that Kafka's tool waits. Otherwise a command fails at once.
"""

import math
from collections.abc import Mapping

import click
from click.core import ParameterSource

from kcli.client.connection import Connection
from kcli.command_line import invocation
from kcli.command_line.declaration import declared
from kcli.command_line.kafka_scripts import is_script_call

# The parameter of --timeout among the options of a connection.
CONNECTION_TIMEOUT = "call_timeout_ms"


def also_for_first_broker(context: click.Context, parameter: click.Parameter, wait_s: float | None) -> float | None:
    """The callback of a command's own --wait option, which makes it cover the wait for the first broker, too."""
    if wait_s is not None:
        invocation.of(context).wait_s = wait_s
    return wait_s


def with_wait(connection: Connection) -> Connection:
    """Return a copy of `connection` with the running command's timeouts for the first broker and for whole calls.

    During shell completion, which never waits, `connection` is returned unchanged.
    """
    context = invocation.click_context()
    if context is None or context.resilient_parsing:
        return connection
    has_timeout = context.get_parameter_source(CONNECTION_TIMEOUT) is ParameterSource.COMMANDLINE
    connection = connection._replace(limits_calls=has_timeout or "default.api.timeout.ms" in connection.configs)
    wait_s = invocation.of(context).wait_s
    timeout_ms = _timeout_ms(context, connection.configs) if wait_s is None else wait_s * 1000
    if timeout_ms is None:
        return connection
    from kcli.client.connection.broker_wait import BrokerWait  # commands that open no socket do not need it

    return connection._replace(wait=BrokerWait(timeout_ms, for_names=wait_s is not None))


def _timeout_ms(context: click.Context, configs: Mapping[str, str]) -> float | None:
    tool = declared(context).kafka
    for option in filter(None, (tool.wait_option, CONNECTION_TIMEOUT)):
        if context.get_parameter_source(option) is ParameterSource.COMMANDLINE:
            # For the console consumers, a negative timeout means none.
            return math.inf if context.params[option] < 0 else float(context.params[option])
    # The client itself rejects a value that is not a number.
    if (configured := configs.get(tool.wait_config, "")).isdecimal():
        return float(configured)
    return tool.wait_ms if is_script_call() else None
