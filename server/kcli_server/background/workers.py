"""The production `Workers`: threads for calls that release the GIL, processes for CPU-heavy Python code.

A process (`worker_process`) is started for the first job, which takes 0.2 s, and kept until it has been idle for a
while. It has a separate process group, so that Ctrl-C in a terminal reaches only the node. It exits whenever its node
exits, for any reason.
"""

import asyncio
import os
import pickle
import subprocess
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from socket import socket, socketpair
from threading import Lock, Thread
from typing import BinaryIO

from kcli_server.background.import_path import python_path
from kcli_server.background.worker_process import Ended
from kcli_server.ports import REMOVALS, SYNCS, Disk, ProcessJob, ThreadJob, WorkerDied

_PROGRAM = "import sys; from kcli_server.background import worker_process; worker_process.main(int(sys.argv[1]))"
_ENVIRONMENT = {
    "GLIBC_TUNABLES": "glibc.malloc.hugetlb=1",  # compaction reads its table of keys at random: large pages save time
    "OPENBLAS_NUM_THREADS": "1",  # NumPy would start a thread for each core, for linear algebra
}


class SystemWorkers:
    """Runs jobs in threads and worker processes, and reports their results on the running event loop."""

    def __init__(self, disk: Disk) -> None:
        self._disk = disk
        self._threads: dict[str, ThreadPoolExecutor] = {}  # by queue: syncs of records must not delay those of votes
        self._idle: list[_Process] = []
        self._busy: dict[_Process, Thread] = {}  # with the thread that receives the results

    def run_in_thread(self, job: ThreadJob, queue: str = SYNCS) -> None:
        future = asyncio.get_running_loop().run_in_executor(self._thread(queue), job.run)
        future.add_done_callback(lambda _: job.finish())

    def _thread(self, queue: str) -> ThreadPoolExecutor:
        if queue not in self._threads:
            self._threads[queue] = ThreadPoolExecutor(1, queue)
        return self._threads[queue]

    def start_in_process(
        self,
        job: ProcessJob,
        bytes_per_second: float,
        on_result: Callable[[object], None],
        on_end: Callable[[Exception | None], None],
    ) -> Callable[[], None]:
        loop, stopped = asyncio.get_running_loop(), False
        process = self._idle.pop() if self._idle else _Process()
        process.was_idle = False

        def receive(result: object) -> None:
            if isinstance(result, Ended):
                del self._busy[process]
                if isinstance(result.error, WorkerDied):
                    pass  # it has been cleaned up already
                elif process.killed:  # after it had sent its last result
                    self._end([process])
                else:
                    self._idle.append(process)
                if not stopped:
                    on_end(result.error)
            elif not stopped:
                on_result(result)

        def forward_results() -> None:
            for result in process.run((job, self._disk, bytes_per_second)):
                loop.call_soon_threadsafe(receive, result)

        def stop() -> None:
            nonlocal stopped
            stopped = True
            if process in self._busy:
                process.kill()

        self._busy[process] = Thread(target=forward_results, name="worker", daemon=True)
        self._busy[process].start()
        return stop

    def stop_idle_processes(self) -> None:
        unused = [process for process in self._idle if process.was_idle]
        self._idle = [process for process in self._idle if not process.was_idle]
        for process in self._idle:
            process.was_idle = True
        self._end(unused)

    def _end(self, processes: list[_Process]) -> None:
        for process in processes:
            self._thread(REMOVALS).submit(process.end)

    def close(self) -> None:
        """End every process and thread. Jobs of threads are completed first."""
        busy = list(self._busy.items())
        for process, _ in busy:
            process.kill()
        for _, thread in busy:
            thread.join()
        self._end(self._idle)
        for pool in self._threads.values():
            pool.shutdown()
        self._threads.clear()


class _Process:
    """A worker process, started lazily by the thread that sends its first job."""

    was_idle = False  # at the last `stop_idle_processes`, and since then

    def __init__(self) -> None:
        self._lock, self.killed = Lock(), False
        self._process: subprocess.Popen[bytes] | None = None
        self._socket: socket
        self._results: BinaryIO

    def run(self, job: object) -> Iterator[object]:
        """Send `job` to the worker process, and yield its results, then `Ended`."""
        try:
            with self._lock:
                if self._process is None and not self.killed:
                    self._start()
            if self._process is not None:
                self._socket.sendall(pickle.dumps(job))
                while not isinstance(result := pickle.load(self._results), Ended):
                    yield result
                yield result
                return
        except EOFError, OSError, pickle.UnpicklingError:  # UnpicklingError: it died while sending a result
            self.end()
        yield Ended(WorkerDied())

    def _start(self) -> None:
        self._socket, remote_end = socketpair()
        self._results = self._socket.makefile("rb")
        with remote_end:
            self._process = subprocess.Popen(
                [sys.executable, "-P", "-c", _PROGRAM, str(remote_end.fileno())],
                stdin=subprocess.DEVNULL,
                pass_fds=[remote_end.fileno()],
                env=_ENVIRONMENT | os.environ | {"PYTHONPATH": python_path("kcli_server", "kcli_protocol")},
                process_group=0,
            )

    def kill(self) -> None:
        """Kill the process. A thread that waits for its results then gets Ended."""
        with self._lock:
            self.killed = True
            if self._process is not None:
                self._process.kill()

    def end(self) -> None:
        """Kill the process, wait for its end, and release its resources."""
        self.kill()
        if self._process is not None:
            self._process.wait()
            self._results.close()
            self._socket.close()
