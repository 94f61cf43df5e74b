"""The connection of the commands for groups, with --timeout."""

import functools
from collections.abc import Callable
from typing import TypeVar

from kcli.command_line import options
from kcli.command_line.options import Body
from kcli.errors import BrokerError, Failure, exception_class

Result = TypeVar("Result")
TIMEOUT_MS = 30_000


# The connection of kcli's own sub-commands.
own_connection = options.connection(timeout_ms=TIMEOUT_MS)


def group_connection(body: Callable[..., Result]) -> Body:
    """Decorate a group command such as consumer-groups so that it receives a cluster connection.

    As in Kafka's tools, broker errors are prefixed with the Java exception's class name.
    """

    @functools.wraps(body)
    def with_exception_class(**arguments: object) -> Result:
        try:
            return body(**arguments)
        except BrokerError as error:
            if options.shows_terminal_view():
                raise
            raise Failure(f"{exception_class(error.code)}: {error.message}", error.advice) from error

    return own_connection(with_exception_class)
