"""Helpers for the methods that users' tests call: timeout checks, and short tracebacks for failures."""

import functools
from collections.abc import Callable

from kcli.errors import Failure


def fails_at_caller[**P, R](method: Callable[P, R]) -> Callable[P, R]:
    """Decorate a method so that a Failure's traceback ends at the calling test's line, and shows the advice."""

    @functools.wraps(method)
    def call(*arguments: P.args, **options: P.kwargs) -> R:
        __tracebackhide__ = True
        try:
            return method(*arguments, **options)
        except Failure as failure:
            if failure.advice:
                failure.add_note(failure.advice)
            raise failure.with_traceback(None) from None

    return call


def checked_timeout(timeout: float) -> float:
    if not isinstance(timeout, int | float) or not timeout >= 0:
        raise Failure(f"The timeout must be a non-negative number of seconds, not {timeout!r}.")
    return timeout
