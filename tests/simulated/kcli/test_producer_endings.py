"""However a producer ends, it loses no record through its own fault, and reports why it has failed."""

import asyncio
from dataclasses import replace
from random import Random

import pytest

from kcli.client.pipeline.client_configs import ProducerConfig
from kcli.errors import BrokerError
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from tests.sim.faulty_broker_world import TOPIC, Plot, World

WITHOUT_ACKS = ProducerConfig.of({"acks": "0"})
VALUES = [bytes([number]) * 300_000 for number in range(4)]  # more than a connection holds in flight


async def test_without_acks_a_response_that_is_due_at_the_exit_discards_no_record():
    world = World(Plot("produce without acks", "none", "none", bootstrap=(2,)), Random(1))
    await world.start()

    def produce(network):
        producer = world.producer(network, WITHOUT_ACKS).producer
        producer.partitions(TOPIC)
        network.keep_metadata_of([TOPIC])
        network.poll(0)
        for value in VALUES:
            producer.send(TOPIC, None, value)
        producer.flush()
        network.wait_until_read()

    await world.run_client(produce, {})
    await asyncio.sleep(1)
    assert world.stored() == VALUES


async def test_without_acks_the_exit_does_not_wait_for_a_silent_broker_that_got_no_record():
    world = World(Plot("produce without acks", "none", "none"), Random(1))
    await world.start()

    def produce(network):
        producer = world.producer(network, WITHOUT_ACKS).producer
        producer.partitions(TOPIC)
        world.nodes.network.cut("node1", "kcli")
        network.keep_metadata_of([TOPIC])
        network.poll(0)
        producer.send(TOPIC, None, b"last")
        start_ms = network.now_ms()
        producer.flush()
        network.wait_until_read()
        assert network.now_ms() - start_ms < 1000

    await world.run_client(produce, {})
    await asyncio.sleep(1)
    assert world.stored() == [b"last"]


async def test_without_acks_a_leader_that_stays_silent_is_reported():
    world = World(Plot("produce without acks", "none", "none", bootstrap=(2,)), Random(1))
    await world.start()

    def produce(network):
        producer = world.producer(network, WITHOUT_ACKS).producer
        producer.send(TOPIC, None, b"last")
        world.nodes.network.cut("kcli", "node2")
        producer.flush()
        network.wait_until_read(2000)

    await world.run_client(produce, {})
    assert world.notices == [
        "The broker at node2:9092 has not responded since the last records, so they may be lost.\n"
        "If a quota throttles this producer, increase request.timeout.ms to wait longer."
    ]


async def test_without_acks_a_leader_that_rejects_a_record_is_not_taken_for_a_throttling_one():
    world = World(Plot("produce without acks", "none", "none", bootstrap=(2,)), Random(1))
    await world.start()

    def produce(network):
        config = ProducerConfig.of({"acks": "0", "max.request.size": "3000000"})
        producer = world.producer(network, config).producer
        producer.send(TOPIC, None, bytes(2_000_000))
        producer.flush()
        network.wait_until_read()

    await world.run_client(produce, {})
    assert (world.stored(), world.notices[-1]) == (
        [],
        "The connection to the broker at node2:9092 has closed, so the last records may be lost.\n"
        "With acks=0, a broker closes it when it rejects a record. To see such errors, use acks=1.",
    )


class RejectingCoordinator(World):
    """Has the transaction protocol of Kafka 3, and responds to one kind of request with an error."""

    rejected_key = error = 0

    def alter(self, broker, key, request, response):
        if key == ApiKey.API_VERSIONS:
            return replace(response, finalized_features=())
        if key == self.rejected_key == ApiKey.ADD_PARTITIONS_TO_TXN:
            response.results_by_topic_v3_and_below[0].results_by_partition[0].partition_error_code = self.error
        elif key == self.rejected_key:
            response.error_code = self.error
        return response


@pytest.mark.parametrize(
    "key", [ApiKey.FIND_COORDINATOR, ApiKey.INIT_PRODUCER_ID, ApiKey.ADD_PARTITIONS_TO_TXN, ApiKey.END_TXN]
)
async def test_a_fatal_error_in_any_request_ends_a_transaction_with_its_cause(key):
    world = RejectingCoordinator(Plot("transaction", "none", "none"), Random(1))
    world.rejected_key = key
    await world.start()

    def produce(network):
        transactions = world.producer(network, ProducerConfig.of({"transactional.id": "x"}, transactions=True))
        transactions.before_send(network.now_ms())
        transactions.producer.send(TOPIC, None, b"value")
        try:
            transactions.finish()
        finally:
            assert BrokerError(world.error).message in transactions.abort().notice

    for error in (ErrorCode.PRODUCER_FENCED, ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED):
        world.error = error
        with pytest.raises(BrokerError) as raised:
            await world.run_client(produce, {})
        assert raised.value.code == error


async def test_a_slow_first_metadata_response_causes_no_needless_request():
    world = World(Plot("produce", "none", "none"), Random(1))
    await world.start()

    def produce(network):
        world.nodes.network.delay_range = (0.6, 0.6)
        network.poll(0)  # as while the console waits for input
        world.producer(network, WITHOUT_ACKS).producer.partitions(TOPIC)
        assert network.in_flight == 0

    await world.run_client(produce, {})
