"""Long work of many tasks is split into pieces across turns of the event loop."""

import asyncio
from itertools import count
from weakref import WeakSet

import pytest

from kcli_server.background.loop_turns import ENTRIES_PER_TURN, LoopTurns
from tests.sim.loop import SimLoop


def turn() -> int:
    """Return the number of the event loop's current turn."""
    loop = asyncio.get_running_loop()
    assert isinstance(loop, Counting)
    return loop.turn


class Counting(SimLoop):
    turn = 0

    def _run_once(self) -> None:
        self.turn += 1
        super()._run_once()


def test_concurrent_tasks_share_one_work_limit_per_event_loop_iteration() -> None:
    async def main() -> None:
        loop_turns, turns = LoopTurns(), list[int]()

        async def work(rows: int, pieces: int) -> None:
            for _ in range(pieces):
                await loop_turns.next_turn(rows)
                turns.append(turn())

        await asyncio.gather(*(work(ENTRIES_PER_TURN, 5) for _ in range(3)))
        assert len(turns) == len(set(turns)) == 15
        turns.clear()
        await asyncio.gather(*(work(ENTRIES_PER_TURN // 5, 1) for _ in range(23)))
        assert [turns.count(number) for number in sorted(set(turns))] == [5, 5, 5, 5, 3]

    loop = Counting()
    loop.run_until_complete(main())
    loop.close()


async def test_a_cancelled_task_does_not_block_the_others() -> None:
    loop_turns, done = LoopTurns(), list[int]()

    async def work(number: int) -> None:
        await loop_turns.next_turn()
        done.append(number)

    tasks = [asyncio.ensure_future(work(number)) for number in range(4)]
    await asyncio.sleep(0)
    tasks[1].cancel()
    await asyncio.wait(tasks)
    assert done == [0, 2, 3]


async def test_gather_returns_results_in_the_order_of_its_arguments() -> None:
    loop_turns, begun = LoopTurns(), count()

    async def delayed_result(number: int) -> tuple[int, int]:
        place = next(begun)
        await asyncio.sleep(1 / (1 + number))
        return number, place

    assert await loop_turns.gather(delayed_result(number) for number in range(200)) == [
        (number, number) for number in range(200)
    ]


def test_gather_releases_finished_tasks_while_it_starts_others() -> None:
    tasks = WeakSet()

    async def count_tasks() -> int:
        tasks.add(asyncio.current_task())
        return len(tasks)

    assert max(asyncio.run(LoopTurns().gather((count_tasks() for _ in range(100)), ENTRIES_PER_TURN))) < 10


async def test_gather_raises_the_error_of_an_early_coroutine_once() -> None:
    async def invert(number: int) -> float:
        return 1 / number

    with pytest.RaisesGroup(ZeroDivisionError):
        await LoopTurns().gather((invert(number) for number in range(-2, 100)), ENTRIES_PER_TURN)
