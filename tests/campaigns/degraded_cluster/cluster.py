"""The degraded cluster: simulated nodes, and the topics, groups and transactions on them.

Broker 2 can lag behind the controller, and broker 3 is down. Of the two observing controllers, 5 is down.
"""

import asyncio
import time
import zlib

from kcli_protocol.messages import produce
from kcli_protocol.messages.end_txn import EndTxnRequest
from kcli_protocol.messages.find_coordinator import FindCoordinatorRequest
from kcli_protocol.messages.init_producer_id import InitProducerIdRequest
from kcli_protocol.records.batch import Record
from kcli_protocol.records.build import build
from kcli_server.node import Node
from tests.campaigns.interrupted_changes.cluster import Cluster, Layout
from tests.campaigns.interrupted_changes.scenarios import FILL, reset, start_streams_group
from tests.support.fake_brokers.managed_services import ACCOUNT_NUMBER

LAYOUT = Layout(brokers=4, observers=2, has_registry=True, has_authentication=True)
LAGGING_BROKER = 2
OBSERVER = 4
STOPPED_NODES = (3, 5)
SUPER_USER = "ann"
USER = "app"
PASSWORD = "secret"
HOUR_MS = 3_600_000
CLEANER_WAIT_S = 2
FENCING_WAIT_S = 10
COMPACTED = "--config cleanup.policy=compact"
EAGER_CLEANING = "--config segment.ms=1000 --config min.cleanable.dirty.ratio=0.01"
USERS_PARTITIONS = 3

# Node 0 leads all partitions that `_produce` writes to.
TOPICS = (
    *(
        f"topics create {name} --replica-assignment 0 {COMPACTED}"
        for name in ("__consumer_offsets", "__transaction_state", "_schemas")
    ),
    "topics create __share_group_state --replica-assignment 0",
    "topics create orders --replica-assignment 0:1,1:0 --config retention.ms=7d",
    "topics create accounts --replica-assignment 0",
    f"topics create users --replica-assignment 0,0,0 {COMPACTED} {EAGER_CLEANING}",
    "topics create events --replica-assignment 0,1,3",
    "topics create ledger --replica-assignment 0 --config retention.ms=-1",
    "topics create payments --replica-assignment 0:1,1:3",
    "topics create bystander --replica-assignment 1",
    "topics create orders.DLT --replica-assignment 0",
    "topics create app-totals-changelog --replica-assignment 0",
)
CONTENTS = (
    FILL,
    "produce events --input json < events.json",
    "produce orders.DLT --input json < dead-letters.json",
    "produce app-totals-changelog --key total --value 17",
    "reassign execute payments.json",
    reset("consumer-groups", "billing", 1),
    reset("share-groups", "jobs", 1),
    "consumer-groups reset-offsets audit --topic accounts --topic events --topic users --to-offset 0 --execute",
    f"acls add --allow-principal {ACCOUNT_NUMBER} --operation Read --topic orders",
    "acls add --allow-principal User:bob --operation Write --topic orders",
    "configs alter --user bob --add-config producer_byte_rate=1000",
    "client-metrics alter latency --interval 5000 --metrics '*'",
    "schemas register orders-value a.avsc",
    "schemas register orders-value b.avsc",
)


class LaggingNode(Node):
    """A node that can stop applying metadata. It still sends heartbeats and forwards requests, so it stays unfenced."""

    _withheld = None

    def lag(self, seconds):
        self._withheld = []
        asyncio.get_running_loop().call_later(seconds, self.catch_up)

    def catch_up(self):
        withheld = self._withheld or ()
        self._withheld = None
        for delta, image in withheld:
            self.publish(delta, image)

    def publish(self, delta, image):
        if self._withheld is None:
            super().publish(delta, image)
        else:
            self._withheld.append((delta, image))


class DegradedCluster(Cluster):
    node_class = LaggingNode

    def config(self, node):
        users = " ".join(f'user_{name}="{PASSWORD}"' for name in (SUPER_USER, USER))
        return (
            f"{super().config(node)}listener.name.client.plain.sasl.jaas.config=PlainLoginModule required {users};\n"
            "log.cleaner.backoff.ms=1000\n"
        )

    async def _registry_facts(self):
        """Return the _schemas log's length as a proxy for the registry's contents, which require authentication."""
        leader = self[0].broker.image.topics["_schemas"].partitions[0].leader
        return {("schemas",): self[leader].broker.partition("_schemas", 0).leo}


def fill(site, home):
    """Create the cluster's contents as the super user, and then stop STOPPED_NODES."""
    site.require(TOPICS, home)
    site.wait(start_streams_group(site.cluster))
    site.wait(_produce_records(site.cluster))
    site.require(CONTENTS, home)
    for node_id in STOPPED_NODES:
        site.wait(site.cluster.stop(node_id))
    site.pass_time(FENCING_WAIT_S)


async def _produce_records(cluster):
    await _produce(cluster, "ledger", "2019", "kept", age_ms=1000 * HOUR_MS)
    # accounts: committed at the offsets 0 and 2, aborted at 4, and open from 6 on.
    await cluster.call(FindCoordinatorRequest(key_type=1, coordinator_keys=["bank"]))
    await asyncio.sleep(1)
    await _transaction(cluster, "ann", "committed-100", is_committed=True)
    await _transaction(cluster, "bob", "committed-5", is_committed=True)
    await _transaction(cluster, "ann", "aborted-0", is_committed=False)
    await _transaction(cluster, "ann", "open-7", is_committed=None)
    # users: the last value rolls the segment, so compaction leaves two of the four values of each key.
    for key in ("u1", "u7"):
        partition = zlib.crc32(key.encode()) % USERS_PARTITIONS  # librdkafka's default
        for value, age_ms in (("v1", 3 * HOUR_MS), ("v2", 3 * HOUR_MS), ("v3", 3 * HOUR_MS), ("v4", 2 * HOUR_MS)):
            await _produce(cluster, "users", key, value, partition=partition, age_ms=age_ms)
    await asyncio.sleep(CLEANER_WAIT_S)


async def _transaction(cluster, key, value, *, is_committed):
    """Write a one-record transaction to `accounts` as transactional ID `bank`.

    It stays open if `is_committed` is None.
    """
    producer = await cluster.call(InitProducerIdRequest("bank", 900_000))
    ids = {"producer_id": producer.producer_id, "producer_epoch": producer.producer_epoch}
    await _produce(cluster, "accounts", key, value, transactional_id="bank", base_sequence=0, **ids)
    if is_committed is not None:
        response = await cluster.call(EndTxnRequest("bank", committed=is_committed, **ids))
        assert response.error_code == 0, response
        await asyncio.sleep(0.5)


async def _produce(cluster, topic, key, value, *, partition=0, age_ms=2 * HOUR_MS, transactional_id=None, **batch):
    record = Record(0, time.time_ns() // 1_000_000 - age_ms, key.encode(), value.encode())
    records = build([record], transactional=transactional_id is not None, **batch)
    topic_id = cluster[0].broker.image.topics[topic].topic_id
    data = produce.TopicProduceData(topic, topic_id, [produce.PartitionProduceData(partition, records)])
    response = await cluster.call(produce.ProduceRequest(transactional_id, -1, 5000, [data]))
    assert response.responses[0].partition_responses[0].error_code == 0, response
