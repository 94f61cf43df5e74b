"""The tracer of this process, which gets all requests and responses: `--explain` uses it to find missing rights."""

from __future__ import annotations

from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, Protocol

if TYPE_CHECKING:  # each start of kcli imports this module
    from collections.abc import Iterator, Mapping, Sequence

    from kcli_protocol.buffers import Buffer


class RequestTracer(Protocol):
    """Implemented by `--explain`.

    findings  what it has found; worker processes send it to their parent
    cluster   the options that name the cluster for a user with another login and other contexts
    """

    findings: dict[Any, None]
    cluster: tuple[str, ...]

    def on_login(self, settings: Mapping[str, str]) -> None:
        """A connection was opened with these settings."""

    def assign(self, findings: Sequence[Any], cluster: tuple[str, ...], settings: Mapping[str, str]) -> None:
        """For commands with two clusters: these findings are about this one, unless they were assigned before."""

    def on_response(self, api: int, version: int, request: Sequence[Buffer], answer: Buffer) -> None:
        """The body of a request, in pieces, and that of its response."""


tracer: RequestTracer | None = None  # of this process
is_optional = False


@contextmanager
def optional_requests() -> Iterator[None]:
    """The tracer does not get the admin requests of this block: the command needs no permission for them."""
    global is_optional
    former = is_optional
    is_optional = True
    try:
        yield
    finally:
        is_optional = former
