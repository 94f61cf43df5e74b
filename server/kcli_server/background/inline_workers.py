"""Workers that run each job synchronously, for callers without an event loop: tools, tests, a single log."""

from collections.abc import Callable

from kcli_protocol.errors import Rejected
from kcli_server.ports import SYNCS, Disk, ProcessJob, ThreadJob


class InlineWorkers:
    """An implementation of `Workers` that runs each job at once, in the calling thread."""

    def __init__(self, disk: Disk) -> None:
        self._disk = disk

    def run_in_thread(self, job: ThreadJob, queue: str = SYNCS) -> None:
        job.run()
        job.finish()

    def start_in_process(
        self,
        job: ProcessJob,
        bytes_per_second: float,
        on_result: Callable[[object], None],
        on_end: Callable[[Exception | None], None],
    ) -> Callable[[], None]:
        try:
            for result in job.steps(self._disk):
                if not isinstance(result, int):
                    on_result(result)
        except (OSError, Rejected) as error:
            on_end(error)
        else:
            on_end(None)
        return _do_nothing

    def stop_idle_processes(self) -> None:
        pass


def _do_nothing() -> None:
    pass
