"""Producer ids come from blocks; a block is requested once, however many producers wait for it."""

import asyncio

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_server.broker.coordinators.producer_id_manager import ProducerIdManager


class Controller:
    def __init__(self, size: int = 3) -> None:
        self.size, self.request_count, self.fails = size, 0, False

    async def allocate(self) -> tuple[int, int]:
        self.request_count += 1
        await asyncio.sleep(1)
        if self.fails:
            raise Rejected(ErrorCode.NOT_CONTROLLER)
        return 1000 * self.request_count, self.size


async def test_producer_ids_use_up_one_block_and_then_the_next() -> None:
    controller = Controller()
    ids = ProducerIdManager(controller.allocate)
    assert [await ids.next() for _ in range(4)] == [1000, 1001, 1002, 2000]
    assert controller.request_count == 2


async def test_concurrent_callers_share_one_producer_id_block_request() -> None:
    controller = Controller(5)
    ids = ProducerIdManager(controller.allocate)
    assert sorted(await asyncio.gather(*(ids.next() for _ in range(5)))) == [1000, 1001, 1002, 1003, 1004]
    assert controller.request_count == 1


async def test_a_failed_producer_id_block_request_is_retried_on_next_call() -> None:
    controller = Controller()
    ids = ProducerIdManager(controller.allocate)
    controller.fails = True
    with pytest.raises(Rejected):
        await ids.next()
    controller.fails = False
    assert await ids.next() == 2000


@pytest.mark.parametrize(
    ("controller_error", "client_error"),
    [
        (ErrorCode.NOT_CONTROLLER, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS),
        (ErrorCode.STALE_BROKER_EPOCH, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS),
        (ErrorCode.CLUSTER_AUTHORIZATION_FAILED, ErrorCode.CLUSTER_AUTHORIZATION_FAILED),
    ],
)
async def test_a_failed_allocation_is_retriable_unless_access_is_denied(
    controller_error: ErrorCode, client_error: ErrorCode
) -> None:
    async def allocate() -> tuple[int, int]:
        raise Rejected(controller_error)

    with pytest.raises(Rejected) as rejection:
        await ProducerIdManager(allocate).next()
    assert rejection.value.code == client_error
