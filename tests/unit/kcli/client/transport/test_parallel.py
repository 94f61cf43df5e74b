"""Parallel attempts: which one is awaited, and what happens to the others."""

import threading
from collections.abc import Callable

import pytest

from kcli.client.transport import parallel
from kcli.errors import ConfigurationError, Unreachable


class Closeable:
    """An object that must be closed."""

    def __init__(self) -> None:
        self.closed = threading.Event()

    def close(self) -> None:
        self.closed.set()


def failing(error: Exception) -> Callable[[], Closeable]:
    def attempt() -> Closeable:
        raise error

    return attempt


def test_next_parallel_attempt_is_used_when_the_first_attempt_fails() -> None:
    thing = Closeable()
    assert parallel.first_success([failing(Unreachable("a")), lambda: thing], pytest.fail) is thing
    assert not thing.closed.is_set()


def test_result_of_a_slower_parallel_attempt_is_closed_after_another_succeeded() -> None:
    late, gate = Closeable(), threading.Event()

    def slow() -> Closeable:
        gate.wait()
        return late

    thing = Closeable()
    assert parallel.first_success([slow, lambda: thing], pytest.fail) is thing
    gate.set()
    assert late.closed.wait(10)


def test_first_success_collects_unreachable_errors_and_raises_others() -> None:
    failures = parallel.first_success([failing(Unreachable("a")), failing(Unreachable("b"))], pytest.fail)
    assert isinstance(failures, list)
    assert [failure.message for failure in failures] == ["a", "b"]
    with pytest.raises(ConfigurationError):
        parallel.first_success([failing(ConfigurationError("wrong password")), Closeable], pytest.fail)


def test_run_all_runs_its_calls_concurrently() -> None:
    """If the calls ran one after another, the first would never pass the barrier."""
    meeting = threading.Barrier(3, timeout=10)
    assert sorted(parallel.run_all(dict.fromkeys("abc", meeting.wait)).values()) == [0, 1, 2]
    assert parallel.run_all({n: (lambda n=n: n * n) for n in range(100)}) == {n: n * n for n in range(100)}


def test_an_exception_is_raised_after_the_other_calls_have_ended() -> None:
    completed = []
    with pytest.raises(ZeroDivisionError):
        parallel.run_all({0: lambda: 1 // 0, 1: lambda: completed.append(1)})
    assert completed == [1]


@pytest.mark.parametrize("allowed", [0, 2])
def test_all_calls_run_even_if_no_more_threads_can_be_started(allowed: int, monkeypatch: pytest.MonkeyPatch) -> None:
    started, start = [], threading.Thread.start

    def limited(thread: threading.Thread) -> None:
        if len(started) == allowed:
            raise RuntimeError("can't start new thread")
        started.append(thread)
        start(thread)

    monkeypatch.setattr(threading.Thread, "start", limited)
    assert parallel.run_all({n: (lambda n=n: n * n) for n in range(10)}) == {n: n * n for n in range(10)}
    thing = Closeable()
    assert parallel.first_success([failing(Unreachable("a")), lambda: thing], pytest.fail) is thing
