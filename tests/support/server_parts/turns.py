"""Measures the longest event loop iteration in function calls, a count that is the same in every run.

with busiest_turn() as turns:
    await ...
assert turns.longest < MOST
"""

import asyncio
import cProfile
import gc
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any


class Turns:
    """Function call counts: `longest` in a single event loop iteration, and `total` over all iterations."""

    def __init__(self) -> None:
        self.longest = self.total = 0

    def count(self, profile: cProfile.Profile) -> None:
        """Add the calls of the iteration that just ended, and clear the profile."""
        calls = sum(function.callcount for function in profile.getstats())
        profile.clear()
        self.longest, self.total = max(self.longest, calls), self.total + calls


@contextmanager
def busiest_turn() -> Iterator[Turns]:
    loop: Any = asyncio.get_running_loop()
    turns, run_once, profile = Turns(), loop._run_once, cProfile.Profile()

    def counted() -> None:
        run_once()
        profile.disable()
        turns.count(profile)
        if is_counting:
            profile.enable()

    gc.disable()  # otherwise collecting the garbage of earlier tests would be counted
    loop._run_once, is_counting = counted, True
    profile.enable()
    try:
        yield turns
    finally:
        profile.disable()
        is_counting = False
        turns.count(profile)
        del loop._run_once
        gc.enable()
