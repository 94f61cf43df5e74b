"""Records travel from kcli's producers to its consumers once, in order and unchanged, even if responses are lost."""

from collections import defaultdict
from contextlib import contextmanager
from random import Random

import pytest

from kcli.client.connection import Connection
from kcli.client.consumer.fetcher import Fetcher
from kcli.client.consumer.group.group_configs import GroupConfig
from kcli.client.consumer.group.group_reader import GroupReader
from kcli.client.consumer.shares.acquired_records import ACCEPT, RELEASE
from kcli.client.consumer.shares.share_configs import ShareConfig
from kcli.client.consumer.shares.share_reader import ShareReader
from kcli.client.consumer.topic_subscription import TopicSelection
from kcli.client.model import TopicPartition
from kcli.client.pipeline.client_configs import FetchConfig, ProducerConfig
from kcli.client.pipeline.decoding import own_records
from kcli.client.producer.txn.periodic_transactions import PeriodicTransactions
from kcli.errors import Failure
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages import incremental_alter_configs as alter_configs
from kcli_protocol.messages.create_topics import CreatableTopic, CreateTopicsRequest
from kcli_protocol.records.batch import Record
from kcli_protocol.special_timestamps import EARLIEST, LATEST
from tests.sim import reader_world
from tests.sim.doors import BIRTH_MS
from tests.sim.kcli_network import SimNetwork
from tests.sim.nodes import PORT, SimNodes
from tests.sim.turns import Turns
from tests.support.sample_data.random_records import random_records
from tests.support.thorough import seeds

TOPIC = "orders"
PARTITIONS = [TopicPartition(TOPIC, index) for index in range(4)]
GROUP = "billing"
GROUP_RESOURCE = 32
TRANSACTIONAL = {"transactional.id": "import"}
TRANSACTION_MS = 1000
PATIENCE_MS = 120_000
PROPERTIES = reader_world.PROPERTIES | {
    "metadata.max.idle.interval.ms": "5000",
    "transaction.state.log.num.partitions": "1",
    "transaction.state.log.replication.factor": "1",
    "transaction.state.log.min.isr": "1",
    "share.coordinator.state.topic.num.partitions": "1",
    "share.coordinator.state.topic.replication.factor": "1",
    "share.coordinator.state.topic.min.isr": "1",
}
GROUP_PROTOCOLS = {
    "eager": reader_world.CLASSIC,
    "cooperative": reader_world.CLASSIC | {"partition.assignment.strategy": "CooperativeStickyAssignor"},
    "consumer": {"group.protocol": "consumer"},
}


class LossyHost:
    """A host whose connections close instead of delivering a response, with the probability `loss_rate`."""

    def __init__(self, nodes):
        self._host = nodes.network.host("application")
        self._rng = nodes.rng
        self.loss_rate = 0.0

    async def dial(self, make, host, port):
        socket = await self._host.dial(make, host, port)
        deliver = socket.data_received

        def deliver_or_close(data):
            if socket.lost or self._rng.random() < self.loss_rate:
                socket.connection_lost(None)
            else:
                deliver(data)

        socket.data_received = deliver_or_close
        return socket


class Cluster:
    """A controller, and two brokers that each lead two partitions. The methods without `async` need `run`."""

    def __init__(self, seed=0):
        self.rng = Random(seed)
        self.nodes = SimNodes(self.rng, controllers=1, brokers=2, properties=PROPERTIES)
        self.host = LossyHost(self.nodes)
        self._turns = Turns()
        self._acknowledged = defaultdict(list)

    async def run(self, story):
        await self.nodes.up()
        client = self.nodes.client(1)
        await client.call(ApiKey.CREATE_TOPICS, CreateTopicsRequest([CreatableTopic(TOPIC, len(PARTITIONS), 1)], 5000))
        earliest = alter_configs.AlterableConfig("share.auto.offset.reset", 0, "earliest")
        group = alter_configs.AlterConfigsResource(GROUP_RESOURCE, GROUP, [earliest])
        await client.call(ApiKey.INCREMENTAL_ALTER_CONFIGS, alter_configs.IncrementalAlterConfigsRequest([group]))
        await self._turns.run(story)

    async def _new_network(self):
        connection = Connection((("node1", PORT),), {})
        return SimNetwork(self._turns, self.host, connection, self.rng, notice=lambda text: None)

    @contextmanager
    def network(self):
        with self._turns.wait(self._new_network) as network:
            deadline_ms = network.now_ms() + PATIENCE_MS

            def check_deadline():
                assert network.now_ms() < deadline_ms, "the client is stuck"

            network.before_poll = check_deadline
            network.start()
            yield network

    @contextmanager
    def transactions(self, configs):
        def on_delivered(topic, partition, batch):
            records = [record._replace(offset=batch.offset + record.offset) for record in own_records(batch)]
            self._acknowledged[topic, partition] += records

        config = ProducerConfig.of({"batch.size": "300"} | configs, transactions=True)
        with self.network() as network:
            yield PeriodicTransactions(
                network,
                config,
                TRANSACTION_MS,
                failed=lambda records: pytest.fail(str(records)),
                delivered=on_delivered,
                offsets=True,
            )

    def send(self, transactions):
        """Send records, and return them as (partition, record), with the offsets that the producer has reported."""
        transactions.before_send(now_ms=0)
        sent = {partition: random_records(self.rng, 8, BIRTH_MS) for partition in PARTITIONS}
        for (topic, index), records in sent.items():
            for _, timestamp, key, value, headers in records:
                transactions.producer.send(topic, key, value, headers, partition=index, timestamp_ms=timestamp)
        transactions.producer.flush()
        return [
            (partition, record._replace(offset=acknowledged.offset))
            for partition, records in sent.items()
            for record, acknowledged in zip(records, self._acknowledged.pop(partition), strict=True)
        ]

    def fill(self):
        """Commit two transactions, whose markers leave gaps between the offsets, and return their records."""
        records = []
        with self.transactions(TRANSACTIONAL) as transactions:
            for _ in range(2):
                records += self.send(transactions)
                transactions.finish()
        return by_partition(records)

    def read_committed(self):
        """Read to the end of the logs, which needs all transactions to end."""
        records = []
        with self.network() as network:
            network.keep_metadata_of({TOPIC})
            fetcher = Fetcher(network, FetchConfig.of({"isolation.level": "read_committed", "fetch.max.bytes": "900"}))
            ends = Fetcher(network, FetchConfig()).look_up_offsets(dict.fromkeys(PARTITIONS, LATEST))
            fetcher.assign(dict.fromkeys(PARTITIONS, EARLIEST))
            while any(fetcher.position(partition) < end.offset for partition, end in ends.items()):
                batches, _ = fetcher.poll(1000)
                records += [(batch.topic_partition, record) for batch in batches for record in batch.records()]
        return by_partition(records)

    def group_member(self, network, configs):
        config = GroupConfig.of({"auto.offset.reset": "earliest", "max.poll.records": "5"} | configs, GROUP)
        fetcher = Fetcher(network, FetchConfig())
        return GroupReader(network, fetcher, TopicSelection((TOPIC,)), config, random_bytes=self.rng.randbytes)

    @contextmanager
    def share_member(self):
        with self.network() as network:
            member = ShareReader(network, ShareConfig(GROUP), TOPIC, random_bytes=self.rng.randbytes)
            yield member
            member.close()


def by_partition(records):
    """Sort (partition, record) pairs by partition, and keep the order within each partition."""
    return sorted(records, key=lambda pair: pair[0])


@pytest.mark.parametrize("seed", seeds(2, thorough=30))
@pytest.mark.parametrize("configs", [{}, TRANSACTIONAL], ids=["idempotent", "transactional"])
async def test_committed_records_are_read_at_the_offsets_that_the_producer_reported(configs, seed):
    cluster = Cluster(seed)
    cluster.host.loss_rate = 0.1

    def story():
        committed = []
        with cluster.transactions(configs) as transactions:
            for _ in range(2):
                committed += cluster.send(transactions)
                transactions.after_send(now_ms=TRANSACTION_MS)
                assert transactions.abort() is None
            if configs == TRANSACTIONAL:
                cluster.send(transactions)
                transactions.after_send(now_ms=TRANSACTION_MS - 1)
                assert transactions.abort().is_committed is False
        with cluster.transactions(configs) as transactions:
            committed += cluster.send(transactions)
            transactions.finish()
        assert cluster.read_committed() == by_partition(committed)

    await cluster.run(story)


async def test_a_commit_without_a_response_is_never_reported_as_aborted():
    cluster = Cluster()

    def story():
        with cluster.transactions(TRANSACTIONAL | {"max.block.ms": "5000"}) as transactions:
            records = cluster.send(transactions)
            cluster.host.loss_rate = 1
            with pytest.raises(Failure, match="while awaiting EndTxn"):
                transactions.finish()
            assert transactions.abort().is_committed is None
            cluster.host.loss_rate = 0
            assert transactions.abort().is_committed is True
        assert cluster.read_committed() == records

    await cluster.run(story)


def process(member, count):
    """Let a group member process `count` records, although it may have been given more."""
    records = []
    while len(records) < count:
        member.poll(100)
        for partition, record in member.next_records()[: count - len(records)]:
            records.append((partition, record))
            member.mark_read({partition: record.offset + 1})
    return records


@pytest.mark.parametrize("seed", seeds(1, thorough=10))
@pytest.mark.parametrize("protocol", GROUP_PROTOCOLS)
async def test_a_group_member_continues_after_the_last_record_that_its_predecessor_processed(protocol, seed):
    cluster = Cluster(seed)

    def story():
        expected = cluster.fill()
        cluster.host.loss_rate = 0.05
        records = []
        for count in (1, 22, len(expected) - 23):
            with cluster.network() as network:
                member = cluster.group_member(network, GROUP_PROTOCOLS[protocol])
                records += process(member, count)
                member.leave()
        assert by_partition(records) == expected

    await cluster.run(story)


@pytest.mark.parametrize("protocol", GROUP_PROTOCOLS)
async def test_a_member_that_was_blocked_for_max_poll_interval_ms_continues_where_it_stopped(protocol):
    cluster = Cluster()

    def story():
        expected = cluster.fill()
        with cluster.network() as network:
            member = cluster.group_member(network, GROUP_PROTOCOLS[protocol] | {"max.poll.interval.ms": "2000"})
            records = process(member, 7)
            while not member.has_left:
                network.work_for(0.2)
                member.keep_membership()
            records += process(member, len(expected) - 7)
        assert by_partition(records) == expected

    await cluster.run(story)


def deliveries(member):
    """Yield the partition, the record and the delivery count of each delivery to a share consumer."""
    while True:
        for partition, _, records in member.poll(1000):
            for *fields, delivery_count in records:
                yield partition, Record(*fields), delivery_count


async def test_a_share_group_delivers_each_record_until_it_is_accepted():
    cluster = Cluster()

    def story():
        expected = cluster.fill()
        accepted = []
        for total in (10, len(expected)):
            with cluster.share_member() as member:
                delivered = deliveries(member)
                while len(accepted) < total:
                    partition, record, delivery_count = next(delivered)
                    is_accepted = delivery_count > 1 or cluster.rng.random() < 0.7
                    member.acknowledge(partition, record.offset, record.offset, ACCEPT if is_accepted else RELEASE)
                    if is_accepted:
                        accepted.append((partition, record))
        assert sorted(accepted) == expected

    await cluster.run(story)


@pytest.mark.parametrize("seed", seeds(2, thorough=10))
async def test_a_share_consumer_that_loses_its_connections_still_gets_all_records(seed):
    cluster = Cluster(seed)

    def story():
        missing = set(cluster.fill())
        with cluster.share_member() as member:
            next(deliveries(member))
            cluster.host.loss_rate = 1
            for _ in range(20):
                member.poll(1000)
            cluster.host.loss_rate = 0
            delivered = deliveries(member)
            while missing:
                partition, record, _ = next(delivered)
                member.acknowledge(partition, record.offset, record.offset, ACCEPT)
                missing.remove((partition, record))

    await cluster.run(story)
