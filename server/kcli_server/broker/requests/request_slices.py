"""Handles long requests in slices, one in each turn of the event loop, so that other requests are served in between.

    @in_slices("topics", within="partitions")
    def handle(broker, ctx, request): ...

For handlers whose rows are independent: the response to a long request is the responses to its slices, put together.
"""

from collections.abc import Awaitable, Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial, wraps
from typing import Any

from kcli_server.background.loop_turns import ROWS_PER_TURN, split_topics
from kcli_server.broker.broker import Broker
from kcli_server.request_context import RequestContext

Handler = Callable[[Broker, RequestContext, Any], Any]


def in_slices(
    rows: str, *, within: str = "", answers: str | None = None, most: int = ROWS_PER_TURN
) -> Callable[[Handler], Handler]:
    """Decorate a handler so that it answers a long request in slices, one in each turn of the event loop.

    rows     the name of the request's list
    within   the name of the list that each of its rows has
    answers  the response's list, if it has another name; with `within`, its rows have a list `partitions`
    most     how many rows are handled in one turn; with `within`, how many rows of the inner lists
    """

    def split(request: Any) -> Iterator[Any]:
        all_rows: Sequence[Any] = getattr(request, rows)
        slices = (all_rows[start : start + most] for start in range(0, len(all_rows), most))
        for slice_rows in split_topics(all_rows, most, within) if within else slices:
            yield replace(request, **{rows: slice_rows})

    def is_long(request: Any) -> bool:
        all_rows: Sequence[Any] = getattr(request, rows) or ()
        return len(all_rows) > most or (bool(within) and sum(len(getattr(row, within)) for row in all_rows) > most)

    def merge(responses: Sequence[Any]) -> Any:
        name, merged = answers or rows, list[Any]()
        for response in responses:
            slice_rows = getattr(response, name)
            if within and merged and slice_rows and _is_same_topic(merged[-1], slice_rows[0]):
                last, slice_rows = merged.pop(), list(slice_rows)
                slice_rows[0] = replace(last, partitions=[*last.partitions, *slice_rows[0].partitions])
            merged += slice_rows
        return replace(responses[0], **{name: merged})

    def decorate(handle: Handler) -> Handler:
        async def handle_slices(broker: Broker, ctx: RequestContext, request: Any) -> Any:
            try:
                return merge(
                    await broker.loop_turns.gather(
                        map(partial(_handle, handle, broker, ctx), split(request)), ROWS_PER_TURN
                    )
                )
            except ExceptionGroup as failed:  # every slice would be refused in the same way
                raise failed.exceptions[0] from None

        @wraps(handle)
        def handle_any(broker: Broker, ctx: RequestContext, request: Any) -> Any:
            return (handle_slices if is_long(request) else handle)(broker, ctx, request)

        return handle_any

    return decorate


async def _handle(handle: Handler, broker: Broker, ctx: RequestContext, request: Any) -> Any:
    response = handle(broker, ctx, request)
    return await response if isinstance(response, Awaitable) else response


def _is_same_topic(before: Any, row: Any) -> bool:
    """Whether two rows of responses are about the same topic, which was split between two slices."""
    return bool(replace(before, partitions=()) == replace(row, partitions=()))
