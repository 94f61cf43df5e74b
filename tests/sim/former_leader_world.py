"""A group member that starts through a former leader, which is cut off from the controller but still serves clients.

The group has committed an offset with the new leader's epoch. The member must print exactly the records from there on,
so it may neither skip them nor move the group back.
"""

import asyncio
from collections.abc import Callable
from random import Random

from kcli.client.model import TopicPartition
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.create_topics import CreatableReplicaAssignment, CreatableTopic, CreateTopicsRequest
from kcli_protocol.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from kcli_protocol.records.batch import Record
from kcli_protocol.records.build import build
from tests.sim.doors import BIRTH_MS
from tests.sim.group_cluster import Cluster
from tests.sim.loop import simulate
from tests.sim.reader_world import CLASSIC, MANNERS
from tests.sim.story import no_trace
from tests.sim.tally import Tally

ORDERS = TopicPartition("orders", 0)
FORMER_LEADER = 1  # node 0 is the controller, the coordinator and the next leader
COMMITTED = 20
END = 30
FAILOVER_S = 15  # longer than a broker's session


class FormerLeaderCluster(Cluster):
    async def start_with_former_leader(self, seed=1, brokers=2, cut_off=1, trace=no_trace):
        """Cut off the brokers 1 to `cut_off` at offset 10 of orders-0. Then let the log grow, and the group commit."""
        await self.start(more_brokers=brokers - 1, seed=seed, trace=trace)
        await self.create("orders", [FORMER_LEADER, 0])
        await self.create("__consumer_offsets", [0])
        self.topics.logs[ORDERS] = []
        await self.topics.append(ORDERS, 10)
        await asyncio.sleep(1)  # for the follower's high watermark
        for inside in range(1, cut_off + 1):
            for outside in (0, *range(cut_off + 1, brokers)):
                self.nodes.network.cut(f"node{inside}", f"node{outside}")
                self.nodes.network.cut(f"node{outside}", f"node{inside}")
        await asyncio.sleep(FAILOVER_S)
        await self.topics.append(ORDERS, COMMITTED - 10)
        await self.consume(CLASSIC, "orders", until_end=True)
        await self.topics.append(ORDERS, END - COMMITTED)
        offset, epoch = await self.committed(ORDERS)
        assert (offset, epoch > 0) == (COMMITTED, True)
        self.bootstrap_host = f"node{FORMER_LEADER}"
        return self

    async def extend_former_log(self, count):
        """Give the former leader records that no other broker gets. The group's offset is then in its range."""
        data = build([Record(0, BIRTH_MS, None, b"unreplicated")] * count)
        topic = TopicProduceData(ORDERS.topic, partition_data=[PartitionProduceData(0, bytes(data))])
        client = self.nodes.client(FORMER_LEADER)
        client.use(ApiKey.PRODUCE, 9)
        response = await client.call(ApiKey.PRODUCE, ProduceRequest(None, 1, 5000, [topic]))
        assert response.responses[0].partition_responses[0].error_code == ErrorCode.NONE

    async def create(self, name, replicas):
        topic = CreatableTopic(name, -1, -1, [CreatableReplicaAssignment(0, replicas)])
        response = await self._call(ApiKey.CREATE_TOPICS, 5, CreateTopicsRequest([topic], 5000))
        assert response.topics[0].error_code == ErrorCode.NONE


async def _play(seed: int, trace: Callable[[str], None]) -> Tally:
    rng = Random(seed)
    brokers = rng.randint(2, 4)
    cut_off = rng.randint(1, brokers - 1)
    cluster = await FormerLeaderCluster().start_with_former_leader(seed, brokers, cut_off, trace)
    if rng.random() < 0.3:
        await cluster.extend_former_log(15)
    if rng.random() < 0.5:
        asyncio.get_running_loop().call_later(rng.uniform(0, 5), cluster.nodes.network.mend)
    configs = rng.choice(MANNERS) | {"auto.offset.reset": rng.choice(["earliest", "latest", "none"])}
    configs["metadata.max.age.ms"] = rng.choice(["1000", "300000"])

    run = await cluster.consume(configs, "orders", timeout_ms=15_000, until_end=rng.random() < 0.5)

    offset, _ = await cluster.committed(ORDERS)
    outcome = f"printed {len(run.lines)} records, and left the group at {offset}: {run.notices}"
    assert (run.exit_code, run.lines, offset) == (0, cluster.log("orders")[COMMITTED:], END), f"the member {outcome}"
    return Tally(1, END, len(run.lines), faults=cut_off)


def run(seed: int, trace: Callable[[str], None] = no_trace) -> Tally:
    """Run one simulation. Raises AssertionError."""
    return simulate(_play(seed, trace), Random(seed))
