"""Producers get their ids, and lose their transactions and ids again, without a controller or under small limits."""

import asyncio
from random import Random

import pytest

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import TRANSACTIONS_TOPIC
from kcli_protocol.messages.add_partitions_to_txn import AddPartitionsToTxnRequest, AddPartitionsToTxnTopic
from kcli_protocol.messages.find_coordinator import FindCoordinatorRequest
from kcli_protocol.messages.init_producer_id import InitProducerIdRequest
from kcli_protocol.messages.list_transactions import ListTransactionsRequest
from tests.sim.nodes import SimNodes
from tests.support.server_parts.share_node import ShareNode

TOPIC_RESOURCE = 2
TRANSACTIONS = """
transaction.state.log.num.partitions=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
transaction.abort.timed.out.transaction.cleanup.interval.ms=3000
transaction.remove.expired.transaction.cleanup.interval.ms=3000
transactional.id.expiration.ms=5000
"""


async def test_without_a_controller_a_producer_gets_a_retriable_error_and_later_its_id() -> None:
    nodes = SimNodes(Random(0), controllers=1, brokers=1)
    await nodes.up()
    nodes.crash(0)
    client = nodes.client(1)
    client.use(ApiKey.INIT_PRODUCER_ID, 4)
    request = InitProducerIdRequest(None, 60_000)
    assert (await client.call(ApiKey.INIT_PRODUCER_ID, request)).error_code == ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
    nodes.launch(0)
    response = await client.call(ApiKey.INIT_PRODUCER_ID, request)
    assert (response.error_code, response.producer_id) == (ErrorCode.NONE, 0)


async def node_with_open_transactions(names: list[str], properties: str = "") -> ShareNode:
    world = ShareNode(TRANSACTIONS + properties)
    await world.set_up()
    await world.call_api(FindCoordinatorRequest(key_type=1, coordinator_keys=["any"]))  # creates the topic
    await asyncio.sleep(0.5)
    for name in names:
        producer = await world.call_api(InitProducerIdRequest(name, 1000))
        topics = [AddPartitionsToTxnTopic("orders", [0])]
        request = AddPartitionsToTxnRequest((), name, producer.producer_id, producer.producer_epoch, topics)
        await world.call(ApiKey.ADD_PARTITIONS_TO_TXN, request, 3)
    return world


async def states(world: ShareNode) -> list[str]:
    response = await world.call_api(ListTransactionsRequest())
    return [transaction.transaction_state for transaction in response.transaction_states]


@pytest.mark.parametrize("max_bytes", [160, 1000])
async def test_transactions_time_out_and_their_ids_expire_under_a_small_message_max_bytes(max_bytes: int) -> None:
    names = [f"worker-{number}" for number in range(60)]
    world = await node_with_open_transactions(names, f"message.max.bytes={max_bytes}")
    assert await states(world) == ["Ongoing"] * 60
    await asyncio.sleep(4)
    assert await states(world) == ["CompleteAbort"] * 60
    await asyncio.sleep(9)
    assert await states(world) == []


@pytest.mark.parametrize("max_bytes", [160, 1000], ids=["one record just fits", "several records fit"])
async def test_a_transaction_that_is_too_large_to_abort_keeps_no_other_open(max_bytes: int) -> None:
    world = await node_with_open_transactions(["x" * 3000, *(f"long-named-worker-{number}" for number in range(10))])
    await world.set(TOPIC_RESOURCE, TRANSACTIONS_TOPIC, {"max.message.bytes": str(max_bytes)})
    await asyncio.sleep(4)
    assert await states(world) == ["Ongoing", *["CompleteAbort"] * 10]
    await world.set(TOPIC_RESOURCE, TRANSACTIONS_TOPIC, {"max.message.bytes": "4000"})
    await asyncio.sleep(1)
    assert await states(world) == ["CompleteAbort"] * 11
