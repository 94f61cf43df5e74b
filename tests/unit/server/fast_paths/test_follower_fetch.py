"""WaitingResponse, the future for a follower's delayed Fetch, calls its first callback synchronously."""

import asyncio
from typing import Any

from kcli_server.fast_paths.follower_fetch import WaitingResponse


async def test_delayed_fetch_future_runs_only_its_first_callback_synchronously() -> None:
    response, events = WaitingResponse(loop=asyncio.get_running_loop()), list[str]()
    response.add_done_callback(lambda done: events.append(f"first: {done.result()}"))
    response.add_done_callback(lambda done: events.append("second"))
    waiting = asyncio.shield(response)
    await asyncio.sleep(0)
    response.set_result([b"answer"])
    assert events == ["first: [b'answer']"]
    assert await waiting == [b"answer"]
    assert events == ["first: [b'answer']", "second"]


async def test_exception_in_a_delayed_fetch_callback_goes_to_the_event_loop_handler() -> None:
    loop, events = asyncio.get_running_loop(), list[Any]()
    loop.set_exception_handler(lambda _, context: events.append(context["exception"]))
    response, error = WaitingResponse(loop=loop), RuntimeError("closed")

    def fails(_: object) -> None:
        raise error

    response.add_done_callback(fails)
    response.set_result([])
    assert events == [error]
