import asyncio

import pytest

from kcli_server.quotas.processing_time import ProcessingTime


class ManualClock:
    """A clock that advances only when `work` is called."""

    def __init__(self):
        self.now = 100.0

    def __call__(self):
        return self.now

    def work(self, seconds):
        self.now += seconds


def test_waiting_does_not_count_as_processing_time():
    clock = ManualClock()
    work = ProcessingTime(clock)

    async def request():
        clock.work(2)
        future = asyncio.get_running_loop().create_future()
        asyncio.get_running_loop().call_soon(lambda: (clock.work(50), future.set_result("result")))
        result = await future
        clock.work(3)
        return result

    async def main():
        with work:
            clock.work(1)
        return await work.measure(request())

    assert asyncio.run(main()) == "result"
    assert work.seconds == 6


def test_measuring_a_requests_processing_time_propagates_errors_and_cancellation():
    work, errors = ProcessingTime(ManualClock()), []

    async def request(future):
        try:
            await future
        except BaseException as error:
            errors.append(type(error))
            raise

    async def main():
        future = asyncio.get_running_loop().create_future()
        future.set_exception(KeyError())
        with pytest.raises(KeyError):
            await work.measure(request(future))

        async def measured_forever() -> None:
            await work.measure(request(asyncio.Event().wait()))

        task = asyncio.create_task(measured_forever())
        await asyncio.sleep(0)
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task

    asyncio.run(main())
    assert errors == [KeyError, asyncio.CancelledError]
