"""KIP-890: a leader writes a transactional batch only after the coordinator has confirmed its transaction."""

import asyncio
from random import Random

from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.create_topics import CreatableReplicaAssignment, CreatableTopic, CreateTopicsRequest
from kcli_protocol.messages.init_producer_id import InitProducerIdRequest
from kcli_protocol.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from kcli_protocol.records.batch import Record
from kcli_protocol.records.build import build
from tests.sim.doors import BIRTH_MS
from tests.sim.nodes import SimNodes
from tests.support.workloads.raw_client import KEYS

LEADER = 0
COORDINATOR = 1
PROPERTIES = {"transaction.state.log.num.partitions": "1", "transaction.state.log.min.isr": "1"}


async def test_a_batch_gets_a_retriable_error_and_is_not_written_while_the_coordinator_is_unreachable() -> None:
    nodes = SimNodes(Random(0), combined=1, brokers=1, properties=PROPERTIES | {"broker.session.timeout.ms": "60000"})
    await nodes.up()

    async def call(node_id: int, request):
        key = KEYS[type(request).__module__.rpartition(".")[2]]
        client = nodes.client(node_id)
        client.use_newest(key)
        client.patience_s = 30
        return await client.call(key, request)

    topics = [
        CreatableTopic(name, -1, -1, [CreatableReplicaAssignment(0, [broker])])
        for name, broker in (("orders", LEADER), ("__transaction_state", COORDINATOR))
    ]
    await call(LEADER, CreateTopicsRequest(topics, 5000))
    await asyncio.sleep(1)
    producer = await call(COORDINATOR, InitProducerIdRequest("shop", 60_000))
    assert not producer.error_code
    batch = build(
        [Record(0, BIRTH_MS, None, b"value")],
        producer_id=producer.producer_id,
        producer_epoch=producer.producer_epoch,
        base_sequence=0,
        transactional=True,
    )
    topic_id = nodes[LEADER].broker.image.topics["orders"].topic_id
    request = ProduceRequest(
        "shop", -1, 20_000, [TopicProduceData("orders", topic_id, [PartitionProduceData(0, batch)])]
    )

    async def produce() -> tuple[int, int]:
        """Return the error code, and the end offset of the log."""
        (result,) = (await call(LEADER, request)).responses[0].partition_responses
        return result.error_code, nodes[LEADER].broker.partition("orders", 0).leo

    nodes.network.cut(f"node{LEADER}", f"node{COORDINATOR}")
    assert await produce() == (ErrorCode.NOT_ENOUGH_REPLICAS, 0)
    nodes.network.mend()
    await asyncio.sleep(2)
    assert await produce() == (ErrorCode.NONE, 1)
