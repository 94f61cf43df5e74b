"""Handles long requests in slices, one in each turn of the event loop, so that other requests are served in between.

    @in_slices("topics", within="partitions")
    def handle(broker, ctx, request): ...

For handlers whose entries are independent: the response to a long request is the merged responses to its slices.
"""

from collections.abc import Awaitable, Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial, wraps
from typing import Any

from kcli_server.background.loop_turns import ENTRIES_PER_TURN, split_topics
from kcli_server.broker.broker import Broker
from kcli_server.request_context import RequestContext

Handler = Callable[[Broker, RequestContext, Any], Any]


def in_slices(
    request_field: str, *, within: str = "", response_field: str | None = None, most: int = ENTRIES_PER_TURN
) -> Callable[[Handler], Handler]:
    """Decorate a request handler to process a long list of items in slices, so that other requests run in between.

    request_field   the name of the request's list
    within          the name of the nested list in each entry of that list
    response_field  the response's list, if it has another name; with `within`, its entries have a list `partitions`
    most            how many entries are handled in one turn; with `within`, how many entries of the nested lists
    """

    def split(request: Any) -> Iterator[Any]:
        entries: Sequence[Any] = getattr(request, request_field)
        slices = (entries[start : start + most] for start in range(0, len(entries), most))
        for slice_entries in split_topics(entries, most, within) if within else slices:
            yield replace(request, **{request_field: slice_entries})

    def is_long(request: Any) -> bool:
        entries: Sequence[Any] = getattr(request, request_field) or ()
        return len(entries) > most or (bool(within) and sum(len(getattr(entry, within)) for entry in entries) > most)

    def merge(responses: Sequence[Any]) -> Any:
        name, merged = response_field or request_field, list[Any]()
        for response in responses:
            slice_entries = getattr(response, name)
            if within and merged and slice_entries and _is_same_topic(merged[-1], slice_entries[0]):
                last, slice_entries = merged.pop(), list(slice_entries)
                slice_entries[0] = replace(last, partitions=[*last.partitions, *slice_entries[0].partitions])
            merged += slice_entries
        return replace(responses[0], **{name: merged})

    def decorate(handle: Handler) -> Handler:
        async def handle_slices(broker: Broker, ctx: RequestContext, request: Any) -> Any:
            try:
                return merge(
                    await broker.loop_turns.gather(
                        map(partial(_handle, handle, broker, ctx), split(request)), ENTRIES_PER_TURN
                    )
                )
            except ExceptionGroup as failed:  # every slice would be rejected in the same way
                raise failed.exceptions[0] from None

        @wraps(handle)
        def handle_any(broker: Broker, ctx: RequestContext, request: Any) -> Any:
            return (handle_slices if is_long(request) else handle)(broker, ctx, request)

        return handle_any

    return decorate


async def _handle(handle: Handler, broker: Broker, ctx: RequestContext, request: Any) -> Any:
    response = handle(broker, ctx, request)
    return await response if isinstance(response, Awaitable) else response


def _is_same_topic(before: Any, entry: Any) -> bool:
    """Return whether two response entries are for the same topic, which was split between two slices."""
    return bool(replace(before, partitions=()) == replace(entry, partitions=()))
