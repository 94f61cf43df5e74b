"""How long a command waits for its first broker.

In order of precedence: --wait; a timeout that the user has given; if kcli is invoked as one of Kafka's scripts, the
time that Kafka's tool waits. Otherwise a command fails at once.
"""

import math
from collections.abc import Mapping
from typing import NamedTuple

import click
from click.core import ParameterSource

from kcli.client.connection import Connection
from kcli.command_line.jopt_simple import WAIT
from kcli.command_line.kafka_scripts import is_script_call

API_TIMEOUT = "default.api.timeout.ms"
MAX_BLOCK = "max.block.ms"


class Timeout(NamedTuple):
    """A command's default timeout for reaching a broker, with the client config and the option that override it."""

    default_ms: float = 60_000
    config: str = API_TIMEOUT
    option: str | None = None


# Measured with the tools of Kafka 4.4.0. The others have the default.
TIMEOUTS = {
    "broker-api-versions": Timeout(0),
    "leader-election": Timeout(30_000),
    "streams-application-reset": Timeout(10_000),
    **dict.fromkeys(("consumer-groups", "share-groups", "streams-groups"), Timeout(30_000)),
    **dict.fromkeys(("console-consumer", "console-share-consumer"), Timeout(math.inf, option="timeout_ms")),
    **dict.fromkeys(("verifiable-consumer", "verifiable-share-consumer"), Timeout(math.inf)),
    **dict.fromkeys(("consumer-perf-test", "share-consumer-perf-test"), Timeout(10_000, option="timeout")),
    **dict.fromkeys(("producer-perf-test", "verifiable-producer"), Timeout(config=MAX_BLOCK)),
    "console-producer": Timeout(config=MAX_BLOCK, option="max_block_ms"),
}
# The parameter of --timeout among the options of a connection.
CONNECTION_TIMEOUT = "call_timeout_ms"


def also_for_first_broker(context: click.Context, parameter: click.Parameter, wait_s: float | None) -> float | None:
    """The callback of a command's own --wait option, which makes it cover the wait for the first broker, too."""
    if wait_s is not None:
        context.meta[WAIT] = wait_s
    return wait_s


def with_wait(connection: Connection) -> Connection:
    """Return a copy of `connection` with the running command's timeout for reaching the first broker.

    During shell completion, which never waits, `connection` is returned unchanged.
    """
    context = click.get_current_context(silent=True)
    if context is None or context.resilient_parsing:
        return connection
    timeout_ms = context.meta[WAIT] * 1000 if WAIT in context.meta else _timeout_ms(context, connection.configs)
    if timeout_ms is None:
        return connection
    from kcli.client.connection.broker_wait import BrokerWait  # commands that open no socket do not need it

    return connection._replace(wait=BrokerWait(timeout_ms, for_names=WAIT in context.meta))


def _timeout_ms(context: click.Context, configs: Mapping[str, str]) -> float | None:
    timeout = TIMEOUTS.get(str(context.command.name), Timeout())
    for option in filter(None, (timeout.option, CONNECTION_TIMEOUT)):
        if context.get_parameter_source(option) is ParameterSource.COMMANDLINE:
            # For the console consumers, a negative timeout means none.
            return math.inf if context.params[option] < 0 else float(context.params[option])
    # The client itself rejects a value that is not a number.
    if (configured := configs.get(timeout.config, "")).isdecimal():
        return float(configured)
    return timeout.default_ms if is_script_call() else None
