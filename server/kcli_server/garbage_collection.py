"""Keeps the pauses of Python's garbage collector short.

The collector finds unused reference cycles by examining all objects. With ten thousand partitions that takes 0.15 s,
during which no client is served. So objects that were examined once are excluded from further collections, until the
process uses twice as much memory; then all are examined again. Therefore long-lived objects that come and go must
not leave reference cycles behind: connections, partitions, shards of coordinators, fetchers.
"""

import gc
import sys
from typing import Any

YOUNG_OBJECTS = 7_500  # new objects that start a collection, which examines only them
ROUNDS = 0  # collect the three generations in turn, so that a full collection runs soon when needed
MANY_BLOCKS = 10_000_000  # memory blocks, about 700 MB; below that, unused cycles are left alone


class GarbageCollection:
    """Tunes Python's garbage collector for short pauses. Takes effect when `settle` is called."""

    def __init__(self) -> None:
        self._next_full_blocks, self._is_full = MANY_BLOCKS, False

    def settle(self) -> None:
        """Freeze all objects created at startup, as they are long-lived, and install the collection policy."""
        gc.freeze()
        gc.set_threshold(YOUNG_OBJECTS, ROUNDS, ROUNDS)
        gc.callbacks.append(self._on_collection)

    def _on_collection(self, phase: str, details: dict[str, Any]) -> None:
        # Python 3.14.0 to 3.14.4 never report generation 2, so there a large heap is not frozen again. Their
        # incremental collector keeps the pauses short anyway.
        if phase == "start" or (self._is_full and details["generation"] < 2):
            return
        blocks = sys.getallocatedblocks()
        if self._is_full:
            self._next_full_blocks = max(2 * blocks, MANY_BLOCKS)
        self._is_full = blocks > self._next_full_blocks
        if self._is_full:
            gc.unfreeze()  # so the next collection examines everything
        else:
            gc.freeze()
