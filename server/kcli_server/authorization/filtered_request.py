"""FilteredRequest: the part of a request that its client may send, and how to complete the response."""

from collections.abc import Callable, Iterable
from dataclasses import replace
from typing import Any, NamedTuple

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.error_response import refused_rows
from kcli_protocol.errors import ErrorCode
from kcli_server.authorization.access_check import AccessCheck, refusal_message


class FilteredRequest(NamedTuple):
    """A request without the parts that its client has no rights for.

    request            for the handler; None: nothing is left of it
    complete_response  turns the handler's response into that for the client
    complete_portion   does that with a portion of the rows, if the response is sent in portions; `complete_response`,
                       called with a response without rows, then gives the rest. None: it cannot be sent in portions
    """

    request: Any | None
    complete_response: Callable[[Any], Any]
    complete_portion: Callable[[Any], Any] | None = None


# None: neither the request nor its response is changed. Raises Rejected: the whole request is refused.
AuthorizationRule = Callable[[AccessCheck, Any], FilteredRequest | None]
RowCheck = Callable[[Any], ErrorCode | None]  # None: the row of the request is allowed
# In the responses of all other APIs, the rejected rows are the last.
REFUSED_FIRST = (ApiKey.OFFSET_COMMIT, ApiKey.TXN_OFFSET_COMMIT)


def remove_refused_rows(access: AccessCheck, request: Any, field: str, check: RowCheck) -> FilteredRequest | None:
    """Remove the refused rows from a request; in the response, each has its own error."""
    allowed = []
    refused = dict[ErrorCode, list[Any]]()
    for row in getattr(request, field) or ():
        code = check(row)
        if code is None:
            allowed.append(row)
        else:
            refused.setdefault(code, []).append(row)
    if not refused:
        return None
    array = ""
    error_rows = list[Any]()
    for code, rows in refused.items():
        message = refusal_message(code, access.api_key)
        refused_request = replace(request, **{field: rows})
        array, new_rows = refused_rows(access.api_key, access.api_version, refused_request, code, message)
        error_rows += new_rows
    is_first = access.api_key in REFUSED_FIRST
    return FilteredRequest(
        replace(request, **{field: allowed}) if allowed else None, append_rows(array, error_rows, first=is_first)
    )


def append_rows(array: str, rows: Iterable[Any], *, first: bool = False) -> Callable[[Any], Any]:
    """A function that adds rows to an array of a response; with `first`, before the rows of the handler."""

    def complete(response: Any) -> Any:
        handled = getattr(response, array) or ()
        return replace(response, **{array: [*rows, *handled] if first else [*handled, *rows]})

    return complete


def keep_visible_rows(array: str, is_visible: Callable[[Any], bool]) -> Callable[[Any], Any]:
    return lambda response: replace(response, **{array: [row for row in getattr(response, array) if is_visible(row)]})


def filter_response(
    filtered: FilteredRequest | None, request: Any, filter_rows: Callable[[Any], Any]
) -> FilteredRequest:
    """Apply `filter_rows`, which handles each row independently, to the handler's response, before rows are added."""
    if filtered is None:
        return FilteredRequest(request, filter_rows, filter_rows)
    return FilteredRequest(
        filtered.request, lambda response: filtered.complete_response(filter_rows(response)), filter_rows
    )
