"""kcli's producers and consumers in a cluster that changes, while one broker is permanently stale or failing.

Broker 1 is the faulty one, and has no replicas. Broker 2 is the first leader and coordinator, and broker 3 its
successor. A job handles some records before a change and some after it; each must arrive once, and in order.
After each of these two recoveries, the brokers that the job does not need hang, and must not delay it.

Four limits are left out:

- With acks=0, the leader does not fail or move, since nothing tells the producer of a loss.
- A consumer's leader is not cut off from the controller, since its empty responses look like those of an idle topic.
- A member has committed before its topic is recreated. A commit has no topic id, so it would apply to the new topic.
- A former leader does not hang, nor does a broker through which the client has entered the cluster. These stay
  connected, and get Metadata requests.
"""

import asyncio
from collections import Counter
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from random import Random
from typing import Any, NamedTuple

from kcli.client.connection import Connection
from kcli.client.consumer.fetcher import Fetcher
from kcli.client.consumer.group.group_configs import GroupConfig
from kcli.client.consumer.group.group_reader import GroupReader
from kcli.client.consumer.shares.acquired_records import ACCEPT
from kcli.client.consumer.shares.share_configs import ShareConfig
from kcli.client.consumer.shares.share_reader import ShareReader
from kcli.client.consumer.topic_subscription import Subscription, TopicSelection
from kcli.client.pipeline.client_configs import FetchConfig, ProducerConfig
from kcli.client.pipeline.dialer import COORDINATOR
from kcli.client.producer.sender import FailedRecords
from kcli.client.producer.txn.periodic_transactions import PeriodicTransactions
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages import alter_partition_reassignments as reassignments
from kcli_protocol.messages import create_partitions, create_topics, delete_topics, produce
from kcli_protocol.messages import incremental_alter_configs as alter_configs
from kcli_protocol.messages.metadata import MetadataRequest
from kcli_protocol.records import batch, body
from kcli_protocol.records.build import build
from tests.sim.altered_host import AlteredHost
from tests.sim.doors import BIRTH_MS
from tests.sim.kcli_network import SimNetwork
from tests.sim.loop import simulate
from tests.sim.nodes import PORT, SimNodes
from tests.sim.turns import Turns

TOPIC, GROUP = "t", "g"
GROUP_RESOURCE = 32
PATIENCE_MS = 100_000  # a silent broker can cost a request timeout for each of its connections
UNDELAYED_MS = 3_000  # a few requests can each wait behind a fetch
LATE_TOPIC_S = 3  # long enough for a client to connect to all brokers, and to compare their metadata
PROPERTIES = {
    "offsets.topic.num.partitions": "1",
    "transaction.state.log.num.partitions": "1",
    "share.coordinator.state.topic.num.partitions": "1",
    "group.initial.rebalance.delay.ms": "0",
    "broker.session.timeout.ms": "4000",
    "auto.create.topics.enable": "false",
}
# The internal topics that each job needs.
JOBS = {
    "produce": (),
    "produce without acks": (),
    "transaction": ("__transaction_state",),
    "consume": (),
    "group": ("__consumer_offsets",),
    "share group": ("__consumer_offsets", "__share_group_state"),
}
FAULTS = ("none", "cut off", "stale", "errors", "hangs up", "no metadata", "late topic")
CHANGES = ("none", "move", "crash", "power cut", "recreation")
QUESTIONS = (ApiKey.METADATA, ApiKey.INIT_PRODUCER_ID, ApiKey.FIND_COORDINATOR)


class Plot(NamedTuple):
    job: str
    fault: str
    change: str
    bootstrap: tuple[int, ...] = (1, 3)


def random_plot(rng: Random) -> Plot:
    job = rng.choice([*JOBS])
    change = "none" if job == "produce without acks" else rng.choice(CHANGES)
    return Plot(job, rng.choice(FAULTS), change, rng.choice([(1, 3), (1, 2), (2, 1), (3, 1)]))


class World:
    def __init__(self, plot: Plot, rng: Random) -> None:
        self.plot = plot
        self.rng = rng
        self.nodes = SimNodes(rng, controllers=1, brokers=3, properties=PROPERTIES)
        self.turns = Turns()
        self.notices: list[str] = []
        self.failed: list[FailedRecords] = []
        self.responses = Counter[tuple[str, int]]()  # by broker and API
        self.expected: list[bytes] = []
        self._value_count = 0
        self._needed_brokers = {"node2"}
        self._topics = (TOPIC, *JOBS[plot.job])

    async def start(self) -> None:
        await self.nodes.up()
        is_late = self.plot.fault == "late topic"
        await self._create(*(JOBS[self.plot.job] if is_late else self._topics))
        if is_late:
            self._creation = asyncio.create_task(self._create(TOPIC, delay_s=LATE_TOPIC_S))
        earliest = alter_configs.AlterableConfig("share.auto.offset.reset", 0, "earliest")
        resource = alter_configs.AlterConfigsResource(GROUP_RESOURCE, GROUP, [earliest])
        await self._call(ApiKey.INCREMENTAL_ALTER_CONFIGS, alter_configs.IncrementalAlterConfigsRequest([resource]))
        self._first_metadata = await self._call(ApiKey.METADATA, MetadataRequest(None))
        if self.plot.fault == "cut off":
            self.cut_off("node1")

    async def run_client(self, work: Callable[[SimNetwork], None], configs: dict[str, str]) -> None:
        connection = Connection(tuple((f"node{node}", PORT) for node in self.plot.bootstrap), configs)
        host: Any = AlteredHost(self.nodes.network.host("kcli"), self.alter)
        network = SimNetwork(self.turns, host, connection, self.rng, notice=self.notices.append)
        self._network = network

        def connect_and_work() -> None:
            with network:
                network.start()
                work(network)

        await self.turns.run(connect_and_work)

    async def play(self) -> None:
        await self.start()
        configs = {"metadata.max.age.ms": self.rng.choice(["100", "300000"])}
        consumers = {"consume": self._consume, "group": self._consume_in_group, "share group": self._share}
        await self.run_client(consumers.get(self.plot.job, self._produce), configs)
        await asyncio.sleep(1)
        assert not self.failed, f"records have failed: {self.failed[0].records[0][2]}"
        assert self.stored() == self.expected, "the log differs from what was sent"

    # --- the cluster

    def alter(self, broker: str, key: int, request: Any, response: Any) -> Any:
        """Return what the client gets in place of a response; None closes the connection."""
        self.responses[broker, key] += 1
        # The client enters the cluster here. A connection to a coordinator serves no other requests.
        if key == ApiKey.API_VERSIONS and all(node <= COORDINATOR for node in self._network._connections):
            self._needed_brokers.add(broker)
        if broker != "node1" or key not in QUESTIONS:
            return response
        match self.plot.fault, key:
            case "hangs up", _:
                return None
            case "stale", ApiKey.METADATA:
                names = {topic.name for topic in response.topics}
                topics = [topic for topic in self._first_metadata.topics if topic.name in names]
                return replace(self._first_metadata, topics=topics)
            case "stale", ApiKey.FIND_COORDINATOR:
                return replace(response, error_code=0, node_id=2, host="node2", port=PORT)
            case "no metadata", ApiKey.METADATA:
                return replace(response, brokers=(), topics=())
            case "errors", ApiKey.METADATA:
                error = ErrorCode.LEADER_NOT_AVAILABLE
                topics = [replace(topic, error_code=error, partitions=()) for topic in response.topics]
                return replace(response, topics=topics)
            case "errors" | "no metadata", _:
                return replace(response, error_code=ErrorCode.COORDINATOR_NOT_AVAILABLE)
        return response

    async def change(self) -> None:
        match self.plot.change:
            case "move":
                target = [reassignments.ReassignablePartition(0, [3])]
                topics = [reassignments.ReassignableTopic(name, target) for name in self._topics]
                request = reassignments.AlterPartitionReassignmentsRequest(topics=topics)
                await self._call(ApiKey.ALTER_PARTITION_REASSIGNMENTS, request)
            case "crash" | "power cut":
                self.nodes.crash(2, power=self.plot.change == "power cut")
            case "leader cut off":
                self.cut_off("node2")
                await asyncio.sleep(6)  # it is fenced, and does not know that
            case "recreation":
                deletion = delete_topics.DeleteTopicsRequest([delete_topics.DeleteTopicState(TOPIC)], timeout_ms=5000)
                await self._call(ApiKey.DELETE_TOPICS, deletion)
                await self._create(TOPIC)
                self.expected.clear()
        await asyncio.sleep(self.rng.uniform(0.1, 1))

    async def add_partition(self) -> None:
        topic = create_partitions.CreatePartitionsTopic(
            TOPIC, 2, [create_partitions.CreatePartitionsAssignment([2, 3])]
        )
        await self._call(ApiKey.CREATE_PARTITIONS, create_partitions.CreatePartitionsRequest([topic], 5000), node=2)

    def cut_off(self, broker: str) -> None:
        self.nodes.network.cut(broker, "node0")
        self.nodes.network.cut("node0", broker)

    def stored(self) -> list[bytes | None]:
        log = self.nodes[3].broker.partition(TOPIC, 0).log
        values = []
        offset = 0
        while offset < log.leo:
            data = bytes(log.read(offset, 1, log.leo).data)
            header = batch.header(data)
            offset = header.next_offset
            if not header.is_control:
                values += [record.value for record in body.of_batch(data)]
        return values

    async def _call(self, key: int, request: Any, node: int = 3) -> Any:
        client = self.nodes.client(node)
        client.use_newest(key)
        return await client.call(key, request)

    async def _create(self, *names: str, delay_s: float = 0) -> None:
        await asyncio.sleep(delay_s)
        replicas = [create_topics.CreatableReplicaAssignment(0, [2, 3])]
        topics = [create_topics.CreatableTopic(name, -1, -1, replicas) for name in names]
        response = await self._call(ApiKey.CREATE_TOPICS, create_topics.CreateTopicsRequest(topics, 5000))
        assert not any(topic.error_code for topic in response.topics)
        await asyncio.sleep(0.5)

    def _new_values(self, size: int = 0) -> list[bytes]:
        first = self._value_count
        self._value_count += self.rng.randint(1, 8)
        values = [(b"%d" % number).ljust(size) for number in range(first, self._value_count)]
        self.expected += values
        return values

    async def append(self, values: list[bytes]) -> None:
        """Write to the topic as another client, as soon as it has a leader."""
        records = build([batch.Record(index, BIRTH_MS, None, value, ()) for index, value in enumerate(values)])
        if self.plot.fault == "late topic":
            await self._creation
        while True:
            topic = self.nodes[3].broker.image.topics[TOPIC]
            leader = topic.partitions[0].leader
            if self.nodes.nodes[leader].process.alive:
                data = produce.TopicProduceData(TOPIC, topic.topic_id, [produce.PartitionProduceData(0, records)])
                response = await self._call(ApiKey.PRODUCE, produce.ProduceRequest(None, -1, 5000, [data]), leader)
                if not response.responses[0].partition_responses[0].error_code:
                    return
            await asyncio.sleep(0.5)

    # --- the jobs

    def producer(self, network: SimNetwork, config: ProducerConfig) -> PeriodicTransactions:
        return PeriodicTransactions(
            network, config, failed=self.failed.append, delivered=lambda *_: None, timestamp_ms=lambda: BIRTH_MS
        )

    def _produce(self, network: SimNetwork) -> None:
        configs = {"produce without acks": {"acks": "0"}, "transaction": {"transactional.id": "x"}}
        config = ProducerConfig.of(configs.get(self.plot.job, {}), transactions=True)
        transactions = self.producer(network, config._replace(adapts_to_link=self.rng.random() < 0.5))

        def send() -> None:
            transactions.before_send(network.now_ms())
            for value in self._new_values(self.rng.choice([0, 100_000])):
                transactions.producer.poll(0)
                transactions.producer.send(TOPIC, None, value)
            transactions.finish()

        poll = partial(transactions.producer.poll, 100)
        send()
        self._repeat_without_bystanders(network, send, poll)
        self.turns.wait(self.change)
        send()
        self._repeat_without_bystanders(network, send, poll)
        network.wait_until_read()

    def _read_around_change(self, network: SimNetwork, poll: Callable[[], list[bytes | None]]) -> None:
        def read() -> None:
            values = self._new_values()
            writing = self.turns.wait(lambda: _in_background(self.append(values)))
            deadline_ms = network.now_ms() + PATIENCE_MS
            received = []
            while len(received) < len(values) and network.now_ms() < deadline_ms:
                received += poll()
            self.turns.wait(lambda: writing)
            assert received == values, f"the consumer got {received} instead of {values}"

        def poll_without_records() -> None:
            assert not poll(), "records were delivered again"

        read()
        self._repeat_without_bystanders(network, read, poll_without_records)
        if (self.plot.job, self.plot.change) == ("group", "recreation"):
            self._poll_until_response(network, poll, "node2", ApiKey.OFFSET_COMMIT)
        self.turns.wait(self.change)
        read()
        self._repeat_without_bystanders(network, read, poll_without_records)

    def _repeat_without_bystanders(
        self, network: SimNetwork, handle_records: Callable[[], None], poll: Callable[[], object]
    ) -> None:
        """Let the unneeded brokers hang. The job must get new metadata, as for a rebalance, and handle more records."""
        self._needed_brokers.add(f"node{self.nodes[3].broker.image.topics[TOPIC].partitions[0].leader}")
        bystanders = sorted({"node1", "node2", "node3"} - self._needed_brokers)
        if not bystanders:
            return
        for broker in bystanders:
            self.nodes.network.cut(broker, "kcli")
        start_ms = network.now_ms()
        network.refresh_metadata(is_in_doubt=False)
        while network.metadata_at <= start_ms and network.now_ms() < start_ms + UNDELAYED_MS:
            poll()
        handle_records()
        assert network.now_ms() < start_ms + UNDELAYED_MS, f"the job waits for one of {bystanders}"
        for broker in bystanders:
            self.nodes.network.mend(broker, "kcli")

    def _poll_until_response(self, network: SimNetwork, poll: Callable[[], object], broker: str, key: int) -> None:
        deadline_ms = network.now_ms() + PATIENCE_MS
        count = self.responses[broker, key]
        while self.responses[broker, key] == count:
            assert network.now_ms() < deadline_ms, "the member does not reach its coordinator"
            assert not poll(), "records were delivered again"

    def _consume(self, network: SimNetwork) -> None:
        fetcher = Fetcher(network, FetchConfig(reset="earliest"))
        subscription = Subscription(network, fetcher, TopicSelection((TOPIC,)), lambda new: dict.fromkeys(new, 0))

        def poll() -> list[bytes | None]:
            subscription.discover()
            return [value for fetched in fetcher.poll(500)[0] for value in fetched.values()]

        self._read_around_change(network, poll)

    def _consume_in_group(self, network: SimNetwork) -> None:
        configs = {"auto.offset.reset": "earliest", "group.protocol": self.rng.choice(["classic", "consumer"])}
        fetcher = Fetcher(network, FetchConfig(reset="earliest"))
        config = GroupConfig.of(configs, GROUP)
        member = GroupReader(network, fetcher, TopicSelection((TOPIC,)), config, random_bytes=self.rng.randbytes)

        def poll() -> list[bytes | None]:
            records = member.next_records() if member.poll(500) else []
            member.mark_read({partition: record.offset + 1 for partition, record in records})
            return [record.value for _, record in records]

        self._read_around_change(network, poll)
        member.leave(PATIENCE_MS)

    def _share(self, network: SimNetwork) -> None:
        member = ShareReader(network, ShareConfig(GROUP), TOPIC, random_bytes=self.rng.randbytes)

        def poll() -> list[bytes | None]:
            values = []
            for partition, _, records in member.poll(500):
                member.acknowledge(partition, records[0].offset, records[-1].offset, ACCEPT)
                assert member.flush_acknowledgements(PATIENCE_MS)
                values += [record.value for record in records]
            return values

        self._read_around_change(network, poll)
        if self.plot.change in ("move", "crash", "power cut"):
            self._poll_until_response(network, poll, "node3", ApiKey.SHARE_GROUP_HEARTBEAT)


async def _in_background(work: Any) -> asyncio.Task[None]:
    return asyncio.create_task(work)


def run(seed: int, plot: Plot | None = None) -> World:
    """Run one simulation; by default the seed also chooses the plot. Raises AssertionError, or the job's Failure."""
    rng = Random(seed)

    async def main() -> World:
        world = World(plot or random_plot(rng), rng)
        await world.play()
        return world

    return simulate(main(), Random(seed))
