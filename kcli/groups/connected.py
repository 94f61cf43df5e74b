"""The connection of the commands for groups, with --timeout."""

import functools
from typing import Any

from kcli.command_line import options
from kcli.command_line.options import Body
from kcli.errors import Failure, Refused, exception_class

TIMEOUT_MS = 30_000


# The connection of kcli's own sub-commands.
own_connection = options.connection(timeout_ms=TIMEOUT_MS)


def group_connection(body: Body) -> Body:
    """The connection of Kafka's tools: their messages for refusals name the Java exception."""

    @functools.wraps(body)
    def with_exception_class(**arguments: Any) -> Any:
        try:
            return body(**arguments)
        except Refused as refused:
            raise Failure(f"{exception_class(refused.code)}: {refused.message}", refused.advice) from refused

    return own_connection(with_exception_class)
