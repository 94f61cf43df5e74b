"""The response that a follower waits for has the new partition at once."""

import asyncio
from typing import Any

from kcli_server.fast_paths.follower_fetch import WaitingResponse


async def test_the_first_waiter_is_woken_at_once_and_all_others_in_the_next_turn() -> None:
    answer, heard = WaitingResponse(loop=asyncio.get_running_loop()), list[str]()
    answer.add_done_callback(lambda done: heard.append(f"first: {done.result()}"))
    answer.add_done_callback(lambda done: heard.append("second"))
    waiting = asyncio.shield(answer)
    await asyncio.sleep(0)
    answer.set_result([b"answer"])
    assert heard == ["first: [b'answer']"]
    assert await waiting == [b"answer"]
    assert heard == ["first: [b'answer']", "second"]


async def test_what_goes_wrong_there_is_reported_to_the_loop_and_not_to_who_had_the_answer() -> None:
    loop, events = asyncio.get_running_loop(), list[Any]()
    loop.set_exception_handler(lambda _, context: events.append(context["exception"]))
    answer, wrong = WaitingResponse(loop=loop), RuntimeError("closed")

    def fails(_: object) -> None:
        raise wrong

    answer.add_done_callback(fails)
    answer.set_result([])
    assert events == [wrong]
