"""The producer of `produce` and `copy` waits for a slow leader, and soon leaves one that has been replaced."""

import asyncio
from random import Random

import pytest

from kcli.client.connection import Connection
from kcli.client.pipeline.client_configs import ProducerConfig
from kcli.client.producer.producer import Producer
from kcli.client.producer.txn.transactional_producer import TransactionalProducer
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages import create_topics
from tests.sim.doors import BIRTH_MS
from tests.sim.kcli_network import SimNetwork
from tests.sim.nodes import PORT, SimNodes
from tests.sim.turns import Turns

TOPIC = "orders"
LARGE_VALUE = bytes(900_000)
PACKET_BYTES = 10_000
FENCING_S = 9
# Other names of the brokers, as a load balancer or DNS gives them.
ALIASES = {"kafka": "node1"}
PROPERTIES = {"transaction.state.log.num.partitions": "1", "transaction.state.log.replication.factor": "3"}


class Tunnel:
    """A host whose connections share an uplink. It accepts data at once, and delivers it even after a close."""

    def __init__(self, nodes, bytes_per_s):
        self._host = nodes.network.host("producer")
        self._bytes_per_s = bytes_per_s
        self._turn = asyncio.Lock()
        self._tasks = []

    async def dial(self, make, host, port):
        socket = await self._host.dial(make, ALIASES.get(host, host), port)
        entrance = Entrance()
        self._tasks.append(asyncio.create_task(self._carry(entrance, socket.transport)))
        socket.transport = entrance
        return socket

    async def _carry(self, entrance, transport):
        while packet := await entrance.get():
            async with self._turn:
                await asyncio.sleep(len(packet) / self._bytes_per_s)
            transport.write(packet)
        transport.close()


class Entrance(asyncio.Queue):
    def write(self, data):
        for start in range(0, len(data), PACKET_BYTES):
            self.put_nowait(data[start : start + PACKET_BYTES])

    def abort(self):
        self.put_nowait(b"")

    write_eof = abort


class Story:
    """A controller, the brokers 1 to 3 with one topic, and a producer that is connected to broker 1."""

    async def start(self, assignment, *, bootstrap="node1", bytes_per_s=1e9, **configs):
        self.nodes = SimNodes(Random(1), controllers=1, brokers=3, properties=PROPERTIES)
        await self.nodes.up()
        replicas = [create_topics.CreatableReplicaAssignment(*partition) for partition in enumerate(assignment)]
        client = self.nodes.client(1)
        client.use_newest(ApiKey.CREATE_TOPICS)
        topic = create_topics.CreatableTopic(TOPIC, -1, -1, replicas)
        await client.call(ApiKey.CREATE_TOPICS, create_topics.CreateTopicsRequest([topic], 5000))
        await asyncio.sleep(1)
        self.notices = []
        self.failed = []
        self._turns = Turns()
        connection = Connection(((bootstrap, PORT),), configs)
        tunnel = Tunnel(self.nodes, bytes_per_s)
        self.network = SimNetwork(self._turns, tunnel, connection, Random(1), notice=self.notices.append)
        config = ProducerConfig.of(configs, transactions=True)._replace(adapts_to_link=True)
        kind = TransactionalProducer if config.transactional_id else Producer
        self.producer = kind(self.network, config, failed=self.failed.append, timestamp_ms=lambda: BIRTH_MS)
        await self._turns.run(self.network.start)

    async def produce(self, value, partitions):
        """Send a record to each of these partitions, and return the seconds until all have a result."""

        def send():
            for partition in partitions:
                self.producer.send(TOPIC, None, value, partition=partition)
            self.producer.flush()

        return await self.run(send)

    async def begin_transaction(self):
        """Write one record in a transaction, and return the id of its coordinator."""
        await self.run(self.producer.start)
        self.producer.begin()
        await self.produce(b"first", [0])
        return self.nodes[2].broker.image.topics["__transaction_state"].partitions[0].leader

    async def run(self, blocking_call):
        """Return the seconds that a call of the producer takes."""
        start_ms = self.network.now_ms()
        await self._turns.run(blocking_call)
        return (self.network.now_ms() - start_ms) / 1000

    def isolate(self, broker):
        """Make a broker as silent as a paused process: its connections stay open."""
        self.nodes.network.cut("*", f"node{broker}")
        self.nodes.network.cut(f"node{broker}", "*")

    def stored_counts(self):
        partitions = self.nodes[2].broker.image.topics[TOPIC].partitions
        return [self.nodes[state.leader].broker.partition(TOPIC, index).leo for index, state in partitions.items()]

    async def close(self):
        await self._turns.run(self.network.close)


@pytest.mark.parametrize(
    ("partition_count", "bytes_per_s"),
    [
        pytest.param(3, 60_000, id="each request takes 45 s"),
        pytest.param(26, 100_000, id="the last partitions wait for twice the delivery timeout", marks=pytest.mark.long),
    ],
)
@pytest.mark.parametrize("acks", ["all", "1"])
async def test_large_records_cross_a_narrow_link_once(partition_count, bytes_per_s, acks):
    story = Story()
    await story.start([[1 + index % 3] for index in range(partition_count)], bytes_per_s=bytes_per_s, acks=acks)
    await story.produce(LARGE_VALUE, range(partition_count))
    await story.close()
    assert (story.stored_counts(), story.failed, story.notices) == ([1] * partition_count, [], [])


@pytest.mark.parametrize("bootstrap", ["node2", "node1", "kafka"])
async def test_a_silent_leader_is_left_as_soon_as_it_has_a_successor(bootstrap):
    """If the leader is also the bootstrap server under another name, the first Metadata request gets no response."""
    story = Story()
    await story.start([[1, 2, 3]], bootstrap=bootstrap)
    await story.produce(b"before", [0])
    story.isolate(1)
    seconds = await story.produce(b"after", [0])
    await story.close()
    assert (story.stored_counts(), story.failed) == ([2], [])
    assert seconds < FENCING_S + 3


@pytest.mark.parametrize("bootstrap", ["node1", "node2", "node3"])
async def test_a_silent_coordinator_is_left_as_soon_as_it_is_fenced(bootstrap):
    story = Story()
    await story.start([[1, 2, 3]], bootstrap=bootstrap, **{"transactional.id": "import"})
    story.isolate(await story.begin_transaction())
    seconds = await story.run(story.producer.commit)
    await story.close()
    assert seconds < FENCING_S + 4


async def test_records_do_not_expire_while_their_leader_acknowledges_earlier_ones():
    story = Story()
    configs = {"delivery.timeout.ms": "3000", "request.timeout.ms": "2000"}
    await story.start([[1]], bytes_per_s=40_000, **configs)
    seconds = await story.produce(bytes(20_000), [0] * 16)
    await story.close()
    assert seconds > 6
    assert (story.stored_counts(), story.failed) == ([16], [])


async def test_a_slow_coordinator_is_not_left():
    story = Story()
    await story.start([[1, 2, 3]], **{"transactional.id": "import"})
    story.nodes.network.cut(f"node{await story.begin_transaction()}", "producer")
    asyncio.get_running_loop().call_later(2 * FENCING_S, story.nodes.network.mend)
    await story.run(story.producer.commit)
    await story.close()
    assert (story.failed, story.notices) == ([], [])


async def test_a_record_that_its_only_replica_reads_before_learning_of_its_fencing_is_not_repeated():
    story = Story()
    await story.start([[1]], bootstrap="node2", acks="1")
    await story.produce(b"before", [0])
    story.isolate(1)

    def resume():
        """The record arrives first. If the broker knew that it is fenced, its error would count as uncertain."""
        story.nodes.network.mend()
        story.nodes.network.cut("node0", "node1")

    asyncio.get_running_loop().call_later(2 * FENCING_S, resume)
    await story.produce(b"after", [0])
    story.nodes.network.mend()
    await story.close()
    await asyncio.sleep(FENCING_S)
    assert (story.stored_counts(), story.failed, story.producer.repeated_count) == ([2], [], 0)


async def test_a_record_that_its_only_replica_reads_after_learning_of_its_fencing_is_repeated_but_stored_once():
    story = Story()
    await story.start([[1]], bootstrap="node2", acks="1")
    await story.produce(b"before", [0])
    story.isolate(1)

    def reach_controller():
        story.nodes.network.mend()
        story.nodes.network.cut("producer", "node1")

    asyncio.get_running_loop().call_later(2 * FENCING_S, reach_controller)
    asyncio.get_running_loop().call_later(2 * FENCING_S + 0.3, story.nodes.network.mend)
    await story.produce(b"after", [0])
    await story.close()
    await asyncio.sleep(FENCING_S)
    assert (story.stored_counts(), story.failed, story.producer.repeated_count) == ([2], [], 1)


@pytest.mark.parametrize("slow_leader", ["node1", "node2"])
async def test_without_acks_every_leader_has_its_records_at_the_exit(slow_leader):
    story = Story()
    await story.start([[1], [2]], acks="0")
    await story.produce(b"before", [0, 1])
    story.nodes.network.cut("producer", slow_leader)
    asyncio.get_running_loop().call_later(1, story.nodes.network.mend)
    await story.produce(b"last", [0, 1])
    await story.run(story.network.wait_until_read)
    counts_at_exit = story.stored_counts()
    await story.close()
    assert (counts_at_exit, story.notices) == ([2, 2], [])


async def test_a_request_without_any_response_is_repeated_after_30_s():
    story = Story()
    await story.start([[1]], bootstrap="node2", acks="1")
    await story.produce(b"before", [0])
    story.nodes.network.cut("node1", "producer")
    asyncio.get_running_loop().call_later(30.01, story.nodes.network.mend)
    await story.produce(b"after", [0])
    await story.close()
    assert (story.stored_counts(), story.producer.repeated_count) == ([3], 1)
    assert story.notices == ["The broker at node1:9092 does not answer; trying again"]
