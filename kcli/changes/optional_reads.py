"""Reads that a command can do without. What they cannot find out is `Unknown`, which never passes for nothing."""

from collections.abc import Callable
from typing import TypeVar, final

from kcli.changes import outcomes
from kcli.client.transport import request_trace
from kcli.errors import Failure

Result = TypeVar("Result")


@final
class Unknown:
    """Stands in for the result of a read that has failed.

    It is neither false nor iterable, so the type checker rejects `result or {}`: a caller has to test for this class.
    """

    def __init__(self, failure: Failure) -> None:
        self.failure = failure


def if_allowed(
    read: Callable[[], Result], is_rejection: Callable[[Failure], bool] = outcomes.is_rejection
) -> Result | Unknown:
    """The result of a read; Unknown if the user may not make it, or the cluster does not offer it.

    Raises Failure: the cluster does not respond, so a second try may show what this one would miss.
    """
    try:
        with request_trace.optional_requests():
            return read()
    except Failure as failure:
        if not is_rejection(failure):
            raise
        return Unknown(failure)
