"""Sends the events of a long request as lines of JSON, and ends its work as soon as the browser stops listening."""

import threading
from collections.abc import Callable, Generator
from contextlib import closing

import anyio
import orjson
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import Response
from starlette.types import Receive, Scope, Send

from kcli.errors import Failure
from kcli.monitor.json_output import Row, failure_row

Events = Generator[Row]


def limited(events: Events, slots: threading.Semaphore, rejection: Failure) -> Events:
    """Yield `events` while holding a semaphore that limits concurrent streams.

    Raises `rejection` if the limit has been reached.
    """
    if not slots.acquire(blocking=False):
        raise rejection
    try:
        yield from events
    finally:
        slots.release()


class EventStream(Response):
    """An HTTP response that streams events as JSON lines, produced in worker threads.

    A Failure becomes a final `failure` line.

    is_ending  returns whether the monitor is shutting down
    """

    media_type: str = "application/x-ndjson"

    def __init__(self, events: Events, is_ending: Callable[[], bool]) -> None:
        self._events, self._is_ending, self.status_code = events, is_ending, 200
        self.init_headers()

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        request, lines = Request(scope, receive), _lines(self._events, self._is_ending)
        await send({"type": "http.response.start", "status": self.status_code, "headers": self.raw_headers})
        try:
            while not await request.is_disconnected() and (line := await run_in_threadpool(next, lines, b"")):
                await send({"type": "http.response.body", "body": line, "more_body": True})
        finally:
            with anyio.CancelScope(shield=True):
                await run_in_threadpool(lines.close)
        await send({"type": "http.response.body"})


def _lines(events: Events, is_ending: Callable[[], bool]) -> Generator[bytes]:
    with closing(events):
        try:
            for event in events:
                if is_ending():
                    raise Failure("The monitor has ended")
                yield orjson.dumps(event, option=orjson.OPT_APPEND_NEWLINE)
        except Failure as failure:
            yield orjson.dumps({"failure": failure_row(failure)}, option=orjson.OPT_APPEND_NEWLINE)
