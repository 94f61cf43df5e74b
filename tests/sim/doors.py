"""The simulator's Clock, Rng and Workers: the server's system interfaces, with virtual time and seeded randomness."""

import asyncio
import pickle
from collections.abc import Callable
from random import Random
from uuid import UUID

from kcli_protocol.errors import Rejected
from kcli_protocol.ids import RESERVED_UUIDS, uuid_text
from kcli_server.ports import SYNCS, Disk, ProcessJob, ThreadJob, WorkerDied

STEP_S = 0.05  # the longest time that a worker takes for one step of a job
DEATH_PROBABILITY = 0.01  # that a worker process dies after a step
BIRTH_MS = 1_767_225_600_000  # 2026-01-01T00:00Z


class SimClock:
    """Virtual time.

    skew_ms    the initial error of the wall clock
    uptime_ms  how long the host was up before
    drift      the relative error of the clock's speed
    """

    def __init__(self, skew_ms: int = 0, uptime_ms: int = 0) -> None:
        self.skew_ms, self._uptime_ms, self.drift = skew_ms, uptime_ms, 0.0
        self._loop: asyncio.AbstractEventLoop | None = None

    def now_ms(self) -> int:
        return self._uptime_ms + self._elapsed_ms()

    def timestamp_ms(self) -> int:
        return BIRTH_MS + self.skew_ms + self._elapsed_ms()

    def _elapsed_ms(self) -> int:
        loop = self._loop
        if loop is None or loop.is_closed():  # cached: the time is read a hundred thousand times
            loop = self._loop = asyncio.get_running_loop()
        return int(loop.time() * 1000 * (1 + self.drift))


class SimRng:
    def __init__(self, rng: Random) -> None:
        self._rng = rng

    def below(self, stop: int) -> int:
        return self._rng.randrange(stop)

    def uuid(self) -> UUID:
        while True:
            drawn = UUID(bytes=self._rng.randbytes(16), version=4)
            if drawn.int >= RESERVED_UUIDS and not uuid_text(drawn).startswith("-"):
                return drawn


class SimWorkers:
    """Runs jobs in steps with random pauses; sometimes the worker process dies."""

    def __init__(self, disk: Disk, rng: Random) -> None:
        self._disk, self._rng = disk, Random(rng.random())

    def run_in_thread(self, job: ThreadJob, queue: str = SYNCS) -> None:
        finished = asyncio.get_running_loop().run_in_executor(None, job.run)
        finished.add_done_callback(lambda _: job.finish())

    def start_in_process(
        self,
        job: ProcessJob,
        bytes_per_second: float,
        on_result: Callable[[object], None],
        on_end: Callable[[Exception | None], None],
    ) -> Callable[[], None]:
        job = pickle.loads(pickle.dumps(job))  # a worker process gets a copy of the job
        steps, loop, stopped = job.steps(self._disk), asyncio.get_running_loop(), False

        def step() -> None:
            if stopped:
                return
            error: Exception | None = None
            try:
                result = next(steps, None)
            except (OSError, Rejected) as failed:
                result, error = None, failed
            if result is None:
                on_end(error)
            elif self._rng.random() < DEATH_PROBABILITY:
                on_end(WorkerDied())
            else:
                if not isinstance(result, int):
                    on_result(result)
                loop.call_later(self._rng.uniform(0, STEP_S), step)

        def stop() -> None:
            nonlocal stopped
            stopped = True

        loop.call_soon(step)
        return stop

    def stop_idle_processes(self) -> None:
        pass
