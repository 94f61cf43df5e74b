"""A month of a cluster whose clients never use a name twice. No set of files and no table of a node may keep growing.

Each day has a burst of requests; the simulation skips the rest of it. One of the three nodes restarts every day. All
retention limits are two days or less.
"""

import asyncio
import gc
import re
from collections import Counter, deque
from random import Random
from types import FunctionType, ModuleType

import pytest

from kcli_protocol.messages import create_topics, delete_groups, delete_topics, fetch, join_group, produce, share_fetch
from kcli_protocol.messages import offset_commit as commit
from kcli_protocol.messages.consumer_group_heartbeat import ConsumerGroupHeartbeatRequest
from kcli_protocol.messages.end_txn import EndTxnRequest
from kcli_protocol.messages.find_coordinator import FindCoordinatorRequest
from kcli_protocol.messages.get_telemetry_subscriptions import GetTelemetrySubscriptionsRequest
from kcli_protocol.messages.init_producer_id import InitProducerIdRequest
from kcli_protocol.messages.share_group_heartbeat import ShareGroupHeartbeatRequest
from kcli_protocol.messages.streams_group_heartbeat import StreamsGroupHeartbeatRequest, Subtopology, Topology
from kcli_protocol.records.batch import Record
from kcli_protocol.records.build import build
from tests.sim import doors
from tests.sim.loop import simulate
from tests.sim.nodes import SimNodes
from tests.support.workloads.raw_client import KEYS

DAYS = 30
DAY_S = 86_400
DAY_MS = DAY_S * 1000
SETTLING_S = 12
MARGIN = 1.3  # offsets and epochs get more digits
# These tables have a limit in the source that a month of this load does not reach.
WITH_FIXED_LIMIT = ("DurationHistogram", "RejectedBatches", "_ProducerPartition")
SEARCHED_MODULES = ("kcli", "builtins", "collections")
INTERNAL_TOPICS = ("offsets.topic", "transaction.state.log", "share.coordinator.state.topic")
SMALL_LIMITS = {
    "fast.paths.off": "",
    "log.retention.ms": 2 * DAY_MS,
    "log.roll.ms": DAY_MS // 2,
    "log.retention.check.interval.ms": 5_000,
    "log.segment.delete.delay.ms": 1_000,
    "log.cleaner.backoff.ms": 2_000,
    "log.cleaner.min.cleanable.ratio": 0.01,
    "max.incremental.fetch.session.cache.slots": 5,
    "metadata.log.segment.ms": DAY_MS // 2,
    "metadata.max.retention.ms": 2 * DAY_MS,
    "offsets.retention.minutes": 24 * 60,
    "transactional.id.expiration.ms": DAY_MS,
    "group.initial.rebalance.delay.ms": 0,
    "group.streams.initial.rebalance.delay.ms": 0,
    **{f"{topic}.num.partitions": 1 for topic in INTERNAL_TOPICS},
}


class Month:
    async def call(self, request):
        """Send a request to each node in turn, until one responds without an error."""
        key = KEYS[type(request).__module__.rpartition(".")[2]]
        for attempt in range(100):
            client = self.nodes.client(attempt % 3)
            client.use_newest(key)
            response = await client.call(key, request)
            client.disconnect()
            if not re.search(r"error_code=(?!0)", repr(response)):
                return response
            await asyncio.sleep(0.1)
        raise AssertionError(response)

    async def create(self, topic, **configs):
        entries = [create_topics.CreatableTopicConfig(name.replace("_", "."), value) for name, value in configs.items()]
        new_topic = create_topics.CreatableTopic(topic, 1, 3, configs=entries)
        return (await self.call(create_topics.CreateTopicsRequest([new_topic], 10_000))).topics[0].topic_id

    async def produce(self, topic_id, key, value, producer, transactional_id=None):
        record = Record(0, self.nodes.nodes[0].clock.timestamp_ms(), key.encode(), value)
        ids = {"producer_id": producer.producer_id, "producer_epoch": producer.producer_epoch}
        batch = build([record], transactional=bool(transactional_id), base_sequence=0, **ids)
        data = produce.TopicProduceData("", topic_id, [produce.PartitionProduceData(0, batch)])
        await self.call(produce.ProduceRequest(transactional_id, -1, 5000, [data]))

    async def play_day(self, day, lasting_topics):
        name = f"day-{day}"
        topics = [*lasting_topics, await self.create(name)]
        await self.produce_records(name, topics)
        await self.join_groups(name, topics)
        partitions = [fetch.FetchTopic("", topic_id, [fetch.FetchPartition(0)]) for topic_id in topics[-1:]]
        await self.call(fetch.FetchRequest(session_epoch=0, topics=partitions))
        await self.call(GetTelemetrySubscriptionsRequest())
        if day:
            # Kafka does not expire share groups either.
            await self.call(delete_groups.DeleteGroupsRequest([f"share-day-{day - 1}"]))
            yesterday = delete_topics.DeleteTopicState(f"day-{day - 1}")
            await self.call(delete_topics.DeleteTopicsRequest([yesterday], timeout_ms=10_000))

    async def produce_records(self, name, topics):
        await self.call(FindCoordinatorRequest(key_type=1, coordinator_keys=[name]))
        for is_committed in (True, False):
            producer = await self.call(InitProducerIdRequest(name, 60_000))
            for topic_id in topics:
                await self.produce(topic_id, name, b"value", producer, name)
            await self.call(EndTxnRequest(name, producer.producer_id, producer.producer_epoch, is_committed))
        producer = await self.call(InitProducerIdRequest(None, 60_000))
        for topic_id in topics:
            await self.produce(topic_id, name, None, producer)

    async def join_groups(self, name, topics):
        """Start a group of each type. The members vanish without leaving."""
        await self.call(FindCoordinatorRequest(coordinator_keys=[name]))
        offsets = [
            commit.OffsetCommitRequestTopic("", topic_id, [commit.OffsetCommitRequestPartition(0, 1)])
            for topic_id in topics
        ]
        for kind in ("plain", "classic", "consumer"):
            await self.call(commit.OffsetCommitRequest(f"{kind}-{name}", topics=offsets))
        protocols = [join_group.JoinGroupRequestProtocol("any", b"")]
        await self.call(join_group.JoinGroupRequest(f"classic-{name}", 30_000, 30_000, "", name, "other", protocols))
        member = {"member_id": name, "rebalance_timeout_ms": 60_000}
        await self.call(
            ConsumerGroupHeartbeatRequest(
                f"consumer-{name}", subscribed_topic_regex=f"{name}|events", topic_partitions=[], **member
            )
        )
        tasks = {"active_tasks": [], "standby_tasks": [], "warmup_tasks": []}
        topology = Topology(0, [Subtopology("0", ["events"])])
        await self.call(StreamsGroupHeartbeatRequest(f"streams-{name}", topology=topology, **member, **tasks))
        await self.call(ShareGroupHeartbeatRequest(f"share-{name}", name, 0, None, ["events", name]))
        await asyncio.sleep(1)
        partitions = [share_fetch.FetchTopic(topics[0], [share_fetch.FetchPartition(0)])]
        await self.call(share_fetch.ShareFetchRequest(f"share-{name}", name, 0, 0, 0, 1 << 20, 9, 9, topics=partitions))

    async def play(self):
        """Return the size of each set of files and of each table at the end of each day."""
        self.nodes = SimNodes(Random(1), combined=3, properties=SMALL_LIMITS)
        await self.nodes.up()
        lasting_topics = [await self.create("events"), await self.create("latest", cleanup_policy="compact")]
        sizes = []
        for day in range(DAYS):
            await self.play_day(day, lasting_topics)
            await self.nodes.stop(0)
            self.nodes.launch(0)
            await self.nodes.ready()
            await asyncio.sleep(SETTLING_S / 2)
            asyncio.get_running_loop().skip(DAY_S)
            await asyncio.sleep(SETTLING_S)
            sizes.append(sum((_files(node.disk) + _tables(node.node) for node in self.nodes.nodes), Counter()))
        assert not self.nodes.problems
        return sizes


def _files(disk):
    """Count the files and their bytes, by their names without numbers and ids."""
    sizes = Counter()
    for path, content in disk.files().items():
        pattern = re.sub(r"[0-9a-f]{32}|\d+", "N", path)
        sizes[f"files {pattern}"] += 1
        sizes[f"bytes of {pattern}"] += len(content)
    return sizes


def _tables(node):
    """Count the entries of all collections that a node refers to, by the class that has them."""
    sizes, seen, waiting = Counter(), set(), [(node, "")]
    while waiting:
        value, owner = waiting.pop()
        module = type(value).__module__
        is_outside = isinstance(value, type | ModuleType | FunctionType) or not module.startswith(SEARCHED_MODULES)
        if id(value) in seen or is_outside:
            continue
        seen.add(id(value))
        if module.startswith("kcli"):
            owner = f"{module}.{type(value).__name__}"
        if isinstance(value, dict | list | set | frozenset | tuple | deque):
            sizes[f"entries in {owner}"] += len(value)
        waiting += [(referent, owner) for referent in gc.get_referents(value)]
    return sizes


@pytest.mark.long
@pytest.mark.timeout(600)
def test_nothing_keeps_growing_for_a_month(monkeypatch):
    """Something grows if each of its last five sizes is well above all those of the first two weeks."""
    monkeypatch.setattr(doors, "DEATH_PROBABILITY", 0)  # the cleaner would retry only on the next day
    sizes = simulate(Month().play(), Random(1))
    growing = {
        name: [day[name] for day in sizes[4::5]]
        for name in sizes[-1]
        if min(day[name] for day in sizes[-5:]) > MARGIN * max(day[name] for day in sizes[:14])
        and not name.endswith(WITH_FIXED_LIMIT)
    }
    assert growing == {}
