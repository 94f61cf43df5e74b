"""Garbage collection: objects that survived it once are left out of the next collections."""

import gc
from collections.abc import Iterator

import pytest

from kcli_server import garbage_collection
from kcli_server.garbage_collection import GarbageCollection


@pytest.fixture
def settled() -> Iterator[GarbageCollection]:
    threshold, callbacks = gc.get_threshold(), list(gc.callbacks)
    collection = GarbageCollection()
    collection.settle()
    yield collection
    gc.set_threshold(*threshold)
    gc.callbacks[:] = callbacks
    gc.freeze()


def is_examined_by_gc(thing: object) -> bool:
    return any(tracked is thing for tracked in gc.get_objects())


@pytest.mark.usefixtures("settled")
@pytest.mark.parametrize("generation", [0, 1, 2])
def test_objects_that_survive_a_gc_run_are_not_examined_again(generation: int) -> None:
    garbage = [[]]
    assert is_examined_by_gc(garbage)
    gc.collect(generation)
    assert not is_examined_by_gc(garbage)


@pytest.mark.usefixtures("settled")
@pytest.mark.slow
def test_gc_examines_all_objects_again_when_memory_has_doubled(monkeypatch: pytest.MonkeyPatch) -> None:
    garbage = [[]]
    gc.collect()
    monkeypatch.setattr(garbage_collection.sys, "getallocatedblocks", lambda: 2 * garbage_collection.MANY_BLOCKS)
    gc.collect()
    assert is_examined_by_gc(garbage)
    gc.collect(0)
    assert is_examined_by_gc(garbage)
    gc.collect()
    assert not is_examined_by_gc(garbage)
    gc.collect()
    assert not is_examined_by_gc(garbage)
