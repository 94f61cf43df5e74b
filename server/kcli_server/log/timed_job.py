"""A job that measures how long it runs."""

from collections.abc import Callable

from kcli_server.ports import Clock, ThreadJob


class TimedJob:
    def __init__(self, job: ThreadJob, clock: Clock, took: Callable[[int], None]) -> None:
        """Wrap `job`. `took` receives its duration in ms, on the event loop, after the job's own `finish`."""
        self._job = job
        self._clock = clock
        self._took = took
        self._ms = 0

    def run(self) -> None:
        began_ms = self._clock.now_ms()
        self._job.run()
        self._ms = self._clock.now_ms() - began_ms

    def finish(self) -> None:
        self._job.finish()
        self._took(self._ms)
