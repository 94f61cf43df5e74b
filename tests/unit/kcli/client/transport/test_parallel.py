"""Parallel attempts: which one is awaited, and what happens to the others."""

import threading
from collections.abc import Callable

import pytest

from kcli.client.transport import parallel
from kcli.errors import Setup, Unreachable


class Thing:
    """An object that must be closed."""

    def __init__(self) -> None:
        self.closed = threading.Event()

    def close(self) -> None:
        self.closed.set()


def failing(error: Exception) -> Callable[[], Thing]:
    def attempt() -> Thing:
        raise error

    return attempt


def test_the_next_begins_when_the_last_has_failed() -> None:
    thing = Thing()
    assert parallel.first_success([failing(Unreachable("a")), lambda: thing], pytest.fail) is thing
    assert not thing.closed.is_set()


def test_a_result_that_arrives_after_the_first_is_closed() -> None:
    late, gate = Thing(), threading.Event()

    def slow() -> Thing:
        gate.wait()
        return late

    thing = Thing()
    assert parallel.first_success([slow, lambda: thing], pytest.fail) is thing
    gate.set()
    assert late.closed.wait(10)


def test_all_failures_are_reported_and_others_are_raised() -> None:
    failures = parallel.first_success([failing(Unreachable("a")), failing(Unreachable("b"))], pytest.fail)
    assert isinstance(failures, list)
    assert [failure.message for failure in failures] == ["a", "b"]
    with pytest.raises(Setup):
        parallel.first_success([failing(Setup("wrong password")), Thing], pytest.fail)


def test_questions_wait_for_each_other_side_by_side() -> None:
    """If the requests were sent one after another, the first would never be answered."""
    meeting = threading.Barrier(3, timeout=10)
    assert sorted(parallel.run_all(dict.fromkeys("abc", meeting.wait)).values()) == [0, 1, 2]
    assert parallel.run_all({n: (lambda n=n: n * n) for n in range(100)}) == {n: n * n for n in range(100)}


def test_an_exception_is_raised_after_the_other_calls_have_ended() -> None:
    answered = []
    with pytest.raises(ZeroDivisionError):
        parallel.run_all({0: lambda: 1 // 0, 1: lambda: answered.append(1)})
    assert answered == [1]


@pytest.mark.parametrize("allowed", [0, 2])
def test_where_the_system_allows_no_more_threads_all_is_asked_nevertheless(
    allowed: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    started, start = [], threading.Thread.start

    def limited(thread: threading.Thread) -> None:
        if len(started) == allowed:
            raise RuntimeError("can't start new thread")
        started.append(thread)
        start(thread)

    monkeypatch.setattr(threading.Thread, "start", limited)
    assert parallel.run_all({n: (lambda n=n: n * n) for n in range(10)}) == {n: n * n for n in range(10)}
    thing = Thing()
    assert parallel.first_success([failing(Unreachable("a")), lambda: thing], pytest.fail) is thing
