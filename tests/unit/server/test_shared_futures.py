"""Several requests wait for one shared future, and each may be cancelled."""

import asyncio

import pytest

from kcli_server.shared_futures import result_of


async def test_cancelling_one_waiter_does_not_cancel_the_shared_future():
    shared = asyncio.get_running_loop().create_future()
    impatient, patient = result_of(shared), result_of(shared)
    impatient.cancel()
    shared.set_result(7)
    assert await patient == 7


async def test_shared_future_error_reaches_only_waiters_not_yet_cancelled():
    """The simulator fails a test in which the event loop logs an exception."""
    shared = asyncio.get_running_loop().create_future()
    impatient, patient = result_of(shared), result_of(shared)
    impatient.cancel()
    await asyncio.sleep(0)
    shared.set_exception(ConnectionError())
    with pytest.raises(ConnectionError):
        await patient


async def test_cancelling_the_shared_future_cancels_its_waiters():
    shared = asyncio.get_running_loop().create_future()
    waiter = result_of(shared)
    shared.cancel()
    with pytest.raises(asyncio.CancelledError):
        await waiter
