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


def looked_at(thing: object) -> bool:
    return any(each is thing for each in gc.get_objects())


@pytest.mark.usefixtures("settled")
@pytest.mark.parametrize("generation", [0, 1, 2])
def test_objects_are_examined_only_once(generation: int) -> None:
    garbage = [[]]
    assert looked_at(garbage)
    gc.collect(generation)
    assert not looked_at(garbage)


@pytest.mark.usefixtures("settled")
@pytest.mark.slow
def test_everything_is_examined_when_memory_has_doubled(monkeypatch: pytest.MonkeyPatch) -> None:
    garbage = [[]]
    gc.collect()
    monkeypatch.setattr(garbage_collection.sys, "getallocatedblocks", lambda: 2 * garbage_collection.MANY_BLOCKS)
    gc.collect()
    assert looked_at(garbage)
    gc.collect(0)
    assert looked_at(garbage)
    gc.collect()
    assert not looked_at(garbage)
    gc.collect()
    assert not looked_at(garbage)
