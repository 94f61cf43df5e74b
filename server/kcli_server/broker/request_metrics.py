"""RequestMetrics: how many requests of each API this node has handled, with which errors, and how long that took.

    api_metrics = broker.request_metrics.of_api("produce", 13)
    api_metrics.count_requests(3, local_ms=1, remote_ms=0)

Fast paths keep the result of `of_api`, and count many requests at once. Authentications are counted here, too.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from enum import Enum
from functools import cache
from typing import Any, get_args, get_type_hints

from kcli_server.model.duration_histogram import DurationHistogram

FETCH_CONSUMER, FETCH_FOLLOWER = "fetch_consumer", "fetch_follower"
ERROR = "error_code"


class ApiMetrics:
    """The metrics of one API and version.

    errors  how often each error was returned; one response may have several
    failed  requests with an error
    """

    __slots__ = ("count", "errors", "failed", "local", "remote", "throttled", "total")

    def __init__(self) -> None:
        self.count = self.failed = 0
        self.errors: Counter[int] = Counter()
        self.local = DurationHistogram()
        self.remote = DurationHistogram()
        self.total = DurationHistogram()
        self.throttled = DurationHistogram()

    def count_requests(self, requests: int, local_ms: int, remote_ms: int) -> None:
        """Count completed requests, with the time for local work and the time spent waiting for other nodes."""
        self.count += requests
        if local_ms > 0:
            self.local.add(local_ms, requests)
        if remote_ms > 0:
            self.remote.add(remote_ms, requests)
        if local_ms + remote_ms > 0:
            self.total.add(local_ms + remote_ms, requests)

    def count_errors(self, response: Any) -> None:
        """Count the errors of a response."""
        codes = _error_codes(response)
        if codes:
            self.failed += 1
            self.errors.update(codes)


class AuthenticationOutcome(Enum):
    """The result of a connection's initial authentication, or of a re-authentication (KIP-368)."""

    SUCCEEDED = "successful-authentication"
    FAILED = "failed-authentication"
    REPEATED = "successful-reauthentication"
    FAILED_AGAIN = "failed-reauthentication"


class RequestMetrics:
    """Request metrics by handler name, and authentications by mechanism and listener.

    FETCH_FOLLOWER or FETCH_CONSUMER can take the place of a handler name.
    """

    def __init__(self) -> None:
        self.authentications: Counter[tuple[str, AuthenticationOutcome]] = Counter()
        self._apis: dict[tuple[str, int], ApiMetrics] = {}

    def of_api(self, name: str, version: int) -> ApiMetrics:
        api_metrics = self._apis.get((name, version))
        if api_metrics is None:
            api_metrics = self._apis[name, version] = ApiMetrics()
        return api_metrics

    def __iter__(self) -> Iterator[tuple[str, int, ApiMetrics]]:
        return iter([(name, version, served) for (name, version), served in self._apis.items()])


def _error_codes(response: Any) -> list[int]:
    """Return a response's top-level error code, and the error codes of its outermost entries that have such a field."""
    kind: type = type(response)
    has_code, lists = _shape(kind)
    codes = [response.error_code] if has_code and response.error_code else []
    for name in lists:
        if entries := getattr(response, name):
            _add_error_codes(entries, codes)
    return codes


def _add_error_codes(entries: Sequence[Any], codes: list[int]) -> None:
    kind: type = type(entries[0])
    has_code, lists = _shape(kind)
    if has_code:
        codes += [entry.error_code for entry in entries if entry.error_code]
        return
    for name in lists:
        for entry in entries:
            if inner_entries := getattr(entry, name):
                _add_error_codes(inner_entries, codes)


@cache
def _shape(kind: type) -> tuple[bool, tuple[str, ...]]:
    """Return whether a response class has an error code field, and the names of its lists with error codes."""
    lists = []
    for name, hint in get_type_hints(kind).items():
        entry_types = [arg for part in (hint, *get_args(hint)) for arg in get_args(part) if hasattr(arg, "__slots__")]
        if any(_shape(entry_type) != (False, ()) for entry_type in entry_types if entry_type is not kind):
            lists.append(name)
    return ERROR in kind.__annotations__, tuple(lists)
