"""The connection of the commands for groups, with --timeout."""

import functools
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from kcli.command_line import options
from kcli.command_line.options import Body
from kcli.errors import BrokerError, Failure, exception_class
from kcli.presentation import Presentation

TIMEOUT_MS = 30_000


# The connection of kcli's own sub-commands.
own_connection = options.connection(timeout_ms=TIMEOUT_MS)


def group_connection[Result](body: Callable[..., Result]) -> Body:
    """Decorate a group command such as consumer-groups so that it receives `admin`, and fails in Kafka's words."""

    @functools.wraps(body)
    def with_exception_class(presentation: Presentation, **arguments: object) -> Result:
        with java_exceptions(presentation):
            return body(**arguments)

    return own_connection(options.presented(with_exception_class))


@contextmanager
def java_exceptions(presentation: Presentation) -> Iterator[None]:
    """Prefix broker errors with the class of Java's exception, as Kafka's tools do."""
    try:
        yield
    except BrokerError as error:
        if presentation.is_terminal_view:
            raise
        raise Failure(f"{exception_class(error.code)}: {error.message}", error.advice) from error
