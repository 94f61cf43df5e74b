"""Several requests wait for one future, and each may give up."""

import asyncio

import pytest

from kcli_server.shared_futures import result_of


async def test_the_others_get_the_result_when_one_gives_up():
    shared = asyncio.get_running_loop().create_future()
    impatient, patient = result_of(shared), result_of(shared)
    impatient.cancel()
    shared.set_result(7)
    assert await patient == 7


async def test_an_error_reaches_only_those_that_still_wait():
    """The simulator fails a test in which the event loop logs an exception."""
    shared = asyncio.get_running_loop().create_future()
    impatient, patient = result_of(shared), result_of(shared)
    impatient.cancel()
    await asyncio.sleep(0)
    shared.set_exception(ConnectionError())
    with pytest.raises(ConnectionError):
        await patient


async def test_all_are_cancelled_with_the_shared_future():
    shared = asyncio.get_running_loop().create_future()
    waiter = result_of(shared)
    shared.cancel()
    with pytest.raises(asyncio.CancelledError):
        await waiter
