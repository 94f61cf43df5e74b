"""Jobs in worker processes: results reach the event loop in order, and a worker's death does not affect other jobs."""

import asyncio
import os
import signal
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.records.batch import Record, RecordsRejected
from kcli_protocol.records.build import build
from kcli_protocol.records.record_validation import ANY_TIME
from kcli_server.background.workers import SystemWorkers
from kcli_server.log.batch_examination import BatchRequirements, ExamineBatch, ExaminedBatch
from kcli_server.log.os_disk import OsDisk
from kcli_server.ports import Disk, ProcessJob, WorkerDied

SAME = BatchRequirements(False, None, None, None)


@pytest.fixture(autouse=True)
def importable_tests(monkeypatch: pytest.MonkeyPatch) -> None:
    """Let worker processes import the job below, even if kcli is not installed from this directory."""
    monkeypatch.setenv("PYTHONPATH", str(Path(__file__).parents[4]), prepend=os.pathsep)


class Counting(NamedTuple):
    """A job that yields its process id and the numbers up to `end`, then ends as `last` specifies."""

    end: int
    last: str = ""

    def steps(self, disk: Disk) -> Iterator[object]:
        yield str(os.getpid())
        for number in range(self.end):
            yield number  # a byte count, which is not passed to the callback
            yield str(number)
        if self.last == "die":
            os.kill(os.getpid(), signal.SIGKILL)
        if self.last == "refuse":
            raise Rejected(ErrorCode.CORRUPT_MESSAGE, "It is broken.")
        if self.last:
            disk.read(self.last)


def run(*works: ProcessJob) -> list[tuple[list[Any], Exception | None]]:
    """Run the jobs one after another, and return the results and the final error of each."""

    async def live() -> list[tuple[list[Any], Exception | None]]:
        workers, results = SystemWorkers(OsDisk()), []
        try:
            for work in works:
                outputs, ended = list[Any](), asyncio.get_running_loop().create_future()
                workers.start_in_process(work, 1e9, outputs.append, ended.set_result)
                results.append((outputs, await ended))
        finally:
            workers.close()
        return results

    return asyncio.run(live())


def test_a_worker_process_is_reused_until_it_dies() -> None:
    first, second, third = run(Counting(3), Counting(0, "die"), Counting(1))
    assert (first[0][1:], first[1]) == (["0", "1", "2"], None)
    assert second[0] == first[0][:1]
    assert isinstance(second[1], WorkerDied)
    assert (third[0][1:], third[1]) == (["0"], None)
    assert third[0][0] != first[0][0]


def test_exceptions_of_a_worker_job_reach_the_caller() -> None:
    (_, rejection), (_, error) = run(Counting(0, "refuse"), Counting(0, "/none"))
    assert isinstance(rejection, Rejected)
    assert rejection.message == "It is broken."
    assert isinstance(error, FileNotFoundError)


def test_per_record_errors_from_a_worker_reach_the_caller_intact() -> None:
    data = build([Record(0, 0, key, b"") for key in (b"k", None)])
    (_, rejection), (examined, _) = run(
        ExamineBatch(data, BatchRequirements(True, None, None, None), ANY_TIME), ExamineBatch(data, SAME, ANY_TIME)
    )
    assert isinstance(rejection, RecordsRejected)
    assert rejection.record_errors == ((1, "Compacted topic cannot accept message without key"),)
    assert examined == [ExaminedBatch(SAME, None, max_timestamp=0)]


def test_a_stopped_job_calls_no_callback() -> None:
    async def live(stop: Callable[[Callable[[], None], SystemWorkers], None]) -> list[Any]:
        workers, results = SystemWorkers(OsDisk()), list[Any]()
        stop(workers.start_in_process(Counting(5), 1e9, results.append, results.append), workers)
        workers.close()
        await asyncio.sleep(0)
        return results

    assert asyncio.run(live(lambda stop, workers: stop())) == []
