"""ProcessingTime: the time that the event loop spends on one request, without the time that the request waits."""

from collections.abc import Awaitable, Callable, Generator
from types import TracebackType, coroutine
from typing import Any


class ProcessingTime:
    """Measures processing time.

    with processing_time: ...                               measures synchronous work
    response = await processing_time.measure(awaitable)     measures the work between the waits of an awaitable
    """

    __slots__ = ("_elapsed", "_started", "_time")

    def __init__(self, time: Callable[[], float]) -> None:
        """Create a stopwatch. `time` is a clock function that returns monotonic seconds."""
        self._time = time
        self._elapsed = 0.0
        self._started: float | None = None

    def __enter__(self) -> None:
        self._started = self._time()

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self._elapsed, self._started = self.seconds, None

    @property
    def seconds(self) -> float:
        """The processing time measured so far."""
        return self._elapsed if self._started is None else self._elapsed + self._time() - self._started

    @coroutine
    def measure[T](self, awaitable: Awaitable[T]) -> Generator[Any, Any, T]:
        steps = awaitable.__await__()
        value: Any = None
        error: BaseException | None = None
        while True:
            with self:
                try:
                    future = steps.send(value) if error is None else steps.throw(error)
                except StopIteration as result:
                    return result.value  # type: ignore[no-any-return]
            value = error = None
            try:
                value = yield future
            except BaseException as thrown:
                error = thrown
