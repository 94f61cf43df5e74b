"""The decisions of `kcli reassign apply` move throttled replicas of simulated brokers, of which one crashes."""

import asyncio
from collections import Counter
from random import Random

import pytest

from kcli.client.model import Partition, Reassignment, Topic
from kcli.client.model.moves import TargetReplicas
from kcli.reassignments.plan import next_batch
from kcli.reassignments.plan.copies import SMALL_BYTES
from kcli.reassignments.plan.next_batch import Pace, RunState
from kcli.reassignments.plan.throttles import FOLLOWER_RATE, FOLLOWERS
from kcli_protocol.ids import NO_LEADER
from kcli_protocol.messages import alter_partition_reassignments as alter
from kcli_protocol.messages import create_topics, produce
from kcli_protocol.records import batch, build
from tests.sim.client import CREATE_TOPICS, PRODUCE
from tests.sim.doors import BIRTH_MS
from tests.sim.loop import simulate
from tests.sim.nodes import SimNodes
from tests.sim.reassign_world import ALTER_REASSIGNMENTS

BROKERS, TOPIC, PARTITIONS = (1, 2, 3, 4), "t", 6
# Broker 1 takes the requests, and never crashes.
STEADY = BROKERS[0]
RECORDS = build.build([batch.Record(0, BIRTH_MS, None, bytes(20_000))])
PACE = Pace(moves_per_broker=1, abort=False)
MAX_LOOKS = 300


async def call(nodes, broker, api_key, request):
    client = nodes.client(broker)
    client.use_newest(api_key)
    try:
        return await client.call(api_key, request)
    finally:
        client.disconnect()


async def create_filled_topic(nodes, placement):
    rows = [create_topics.CreatableReplicaAssignment(target.partition, [*target.replicas]) for target in placement]
    topic = create_topics.CreatableTopic(TOPIC, -1, -1, rows, [create_topics.CreatableTopicConfig(FOLLOWERS, "*")])
    await call(nodes, STEADY, CREATE_TOPICS, create_topics.CreateTopicsRequest([topic], 5000))
    await asyncio.sleep(1)
    topic_id = nodes[0].broker.image.topics[TOPIC].topic_id
    for target in placement:
        data = produce.TopicProduceData(TOPIC, topic_id, [produce.PartitionProduceData(target.partition, RECORDS)])
        response = await call(nodes, target.replicas[0], PRODUCE, produce.ProduceRequest(None, -1, 5000, [data]))
        assert response.responses[0].partition_responses[0].error_code == 0


def observe(nodes):
    rows = nodes[0].broker.image.topics[TOPIC].partitions
    partitions = tuple(
        Partition(index, None if row.leader == NO_LEADER else row.leader, row.replicas, row.isr)
        for index, row in rows.items()
    )
    moves = [
        Reassignment(TOPIC, index, row.replicas, row.adding_replicas, row.removing_replicas)
        for index, row in rows.items()
        if row.adding_replicas or row.removing_replicas
    ]
    return next_batch.cluster_state([Topic(TOPIC, "", partitions)], moves, ())


async def apply(nodes, targets, looks=MAX_LOOKS):
    """Run a plan as a new process would, and return its last decision."""
    state = RunState(targets, {target.key: SMALL_BYTES for target in targets})
    for _ in range(looks):
        cluster = observe(nodes)
        decision = next_batch.decide(state, cluster, PACE, int(asyncio.get_running_loop().time() * 1000))
        receivers = Counter(
            broker
            for key, replicas in cluster.destinations.items()
            for broker in {*replicas} - {*cluster.replicas[key]}
        )
        assert max(receivers.values(), default=0) <= PACE.moves_per_broker
        if decision.finished:
            break
        rows = [alter.ReassignablePartition(target.partition, [*target.replicas]) for target in decision.submit]
        if rows:
            request = alter.AlterPartitionReassignmentsRequest(5000, topics=[alter.ReassignableTopic(TOPIC, rows)])
            await call(nodes, STEADY, ALTER_REASSIGNMENTS, request)
        state = decision.state.after_submission([target.key for target in decision.submit], {})
        await asyncio.sleep(1)
    return decision


@pytest.mark.parametrize("seed", range(2))
def test_a_plan_is_interrupted_resumed_and_rolled_back_within_the_limit_of_each_broker(seed):
    rng = Random(seed)
    orders = [rng.sample(BROKERS, 3) for _ in range(PARTITIONS)]
    before = tuple(TargetReplicas(TOPIC, index, tuple(order[:2])) for index, order in enumerate(orders))
    plan = tuple(TargetReplicas(TOPIC, index, tuple(order[1:])) for index, order in enumerate(orders))

    async def main():
        nodes = SimNodes(rng, controllers=1, brokers=len(BROKERS), properties={FOLLOWER_RATE: "10000"})
        await nodes.up()
        await create_filled_topic(nodes, before)
        assert not (await apply(nodes, plan, looks=2)).finished
        victim = rng.choice(BROKERS[1:])
        nodes.crash(victim)
        await apply(nodes, plan, looks=12)
        nodes.launch(victim)
        for targets in (plan, before):
            assert len((await apply(nodes, targets)).done) == PARTITIONS
            assert observe(nodes).replicas == {target.key: target.replicas for target in targets}

    simulate(main(), Random(seed))
