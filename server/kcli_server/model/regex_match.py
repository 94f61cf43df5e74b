"""Matches names against a client's regular expression, as a job for a worker process.

Compiling an expression may take a second, during which the interpreter lock is held, and matching a name 0.1 s.
"""

from collections.abc import Iterator, Sequence

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.values import value_class


@value_class
class RegexMatch:
    regex: str
    names: Sequence[str]

    def steps(self, disk: object) -> Iterator[list[str]]:
        """Match the names against the regular expression, and yield the full matches as a single list.

        Raises Rejected(INVALID_REGULAR_EXPRESSION), with the reason as its message.
        """
        from kcli_protocol.re2_patterns import Regex  # imported late, as only the worker process needs the library

        try:
            yield Regex(self.regex).matching(self.names)
        except ValueError as error:
            raise Rejected(ErrorCode.INVALID_REGULAR_EXPRESSION, str(error)) from error
