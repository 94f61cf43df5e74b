"""FilteredRequest: the part of a request that its client may send, and how to complete the response."""

from collections.abc import Callable, Iterable
from dataclasses import replace
from typing import Any, NamedTuple

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.error_response import error_entries
from kcli_protocol.errors import ErrorCode
from kcli_server.authorization.access_check import AccessCheck, rejection_message


class FilteredRequest(NamedTuple):
    """A request with its unauthorized entries removed, and the functions that add their errors to the response.

    request            the request to pass to the handler; None if no entry is authorized
    complete_response  turns the handler's response into the response for the client
    complete_portion   does the same for one portion of a response that is sent in portions; `complete_response`,
                       called with a response without entries, then adds the rest. None: portions are not supported
    """

    request: Any | None
    complete_response: Callable[[Any], Any]
    complete_portion: Callable[[Any], Any] | None = None


# None: neither the request nor its response is changed. Raises Rejected: the whole request is rejected.
AuthorizationRule = Callable[[AccessCheck, Any], FilteredRequest | None]
EntryCheck = Callable[[Any], ErrorCode | None]  # None: the request's entry is allowed
# In the responses of all other APIs, the rejected entries come last.
REJECTED_FIRST = (ApiKey.OFFSET_COMMIT, ApiKey.TXN_OFFSET_COMMIT)


def remove_rejected_entries(access: AccessCheck, request: Any, field: str, check: EntryCheck) -> FilteredRequest | None:
    """Remove unauthorized entries from a request's array `field`, and give each an error in the response."""
    allowed = []
    rejected = dict[ErrorCode, list[Any]]()
    for entry in getattr(request, field) or ():
        code = check(entry)
        if code is None:
            allowed.append(entry)
        else:
            rejected.setdefault(code, []).append(entry)
    if not rejected:
        return None
    array = ""
    rejected_entries = list[Any]()
    for code, entries in rejected.items():
        message = rejection_message(code, access.api_key)
        rejected_request = replace(request, **{field: entries})
        array, new_entries = error_entries(access.api_key, access.api_version, rejected_request, code, message)
        rejected_entries += new_entries
    is_first = access.api_key in REJECTED_FIRST
    return FilteredRequest(
        replace(request, **{field: allowed}) if allowed else None,
        append_entries(array, rejected_entries, first=is_first),
    )


def append_entries(array: str, entries: Iterable[Any], *, first: bool = False) -> Callable[[Any], Any]:
    """Return a function that appends `entries` to the array field `array` of a response.

    If `first` is set, the function prepends the entries instead.
    """

    def complete(response: Any) -> Any:
        handled = getattr(response, array) or ()
        return replace(response, **{array: [*entries, *handled] if first else [*handled, *entries]})

    return complete


def keep_visible_entries(array: str, is_visible: Callable[[Any], bool]) -> Callable[[Any], Any]:
    return lambda response: replace(
        response, **{array: [entry for entry in getattr(response, array) if is_visible(entry)]}
    )


def filter_response(
    filtered: FilteredRequest | None, request: Any, filter_entries: Callable[[Any], Any]
) -> FilteredRequest:
    """Apply `filter_entries` to the handler's response before the errors for unauthorized entries are added.

    The filter must treat each entry independently.
    """
    if filtered is None:
        return FilteredRequest(request, filter_entries, filter_entries)
    return FilteredRequest(
        filtered.request, lambda response: filtered.complete_response(filter_entries(response)), filter_entries
    )
