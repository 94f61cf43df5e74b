"""`kcli brokers can-stop` predicts what producers see, with random replicas, configs and failures."""

import asyncio
from random import Random

import pytest

from kcli.brokers.plan.outages import OFFLINE, REJECTS_WRITES, TopicRules, predict_outage
from kcli.client.model import Partition, Topic
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import NO_LEADER
from kcli_protocol.messages import create_topics, produce
from kcli_protocol.records import batch, build
from tests.sim.doors import BIRTH_MS
from tests.sim.loop import simulate
from tests.sim.nodes import SimNodes
from tests.support.servers.nodes import SLOW_FENCING

BROKERS = (1, 2, 3, 4)
TOPIC_COUNT = 12
RECORDS = build.build([batch.Record(0, BIRTH_MS, None, b"value")])
# A broker that has died is fenced after 3 s.
SETTLE_S = 6


async def create_random_topics(nodes: SimNodes, rng: Random) -> dict[str, TopicRules]:
    rules = {f"topic{number}": TopicRules(rng.randint(1, 3)) for number in range(TOPIC_COUNT)}
    topics = [
        create_topics.CreatableTopic(
            name,
            -1,
            -1,
            [create_topics.CreatableReplicaAssignment(0, rng.sample(BROKERS, rng.randint(1, 4)))],
            [create_topics.CreatableTopicConfig("min.insync.replicas", str(rules[name].min_isr))],
        )
        for name in rules
    ]
    client = nodes.client(BROKERS[0])
    client.use_newest(ApiKey.CREATE_TOPICS)
    response = await client.call(ApiKey.CREATE_TOPICS, create_topics.CreateTopicsRequest(topics, 5000))
    assert not any(topic.error_code for topic in response.topics)
    await asyncio.sleep(1)
    return rules


def describe_topics(nodes: SimNodes) -> list[Topic]:
    return [
        Topic(
            topic.name,
            "",
            (
                Partition(
                    index,
                    None if partition.leader == NO_LEADER else partition.leader,
                    partition.replicas,
                    partition.isr,
                    partition.elr,
                ),
            ),
        )
        for topic, index, partition in nodes[0].broker.image.all_partitions()
    ]


async def effect_on_producer(nodes: SimNodes, name: str) -> str | None:
    topic = nodes[0].broker.image.topics[name]
    if topic.partitions[0].leader == NO_LEADER:
        return OFFLINE
    client = nodes.client(topic.partitions[0].leader)
    client.use_newest(ApiKey.PRODUCE)
    topics = [produce.TopicProduceData(name, topic.topic_id, [produce.PartitionProduceData(0, RECORDS)])]
    response = await client.call(ApiKey.PRODUCE, produce.ProduceRequest(None, -1, 5000, topics))
    client.disconnect()
    error_code = response.responses[0].partition_responses[0].error_code
    return {ErrorCode.NONE: None, ErrorCode.NOT_ENOUGH_REPLICAS: REJECTS_WRITES}[error_code]


@pytest.mark.parametrize("seed", range(4))
def test_can_stop_prediction_matches_produce_results(seed: int) -> None:
    rng = Random(seed)

    async def predict_and_stop() -> None:
        nodes = SimNodes(rng, controllers=1, brokers=len(BROKERS), properties=SLOW_FENCING)
        await nodes.up()
        rules = await create_random_topics(nodes, rng)
        failed, *others = rng.sample(BROKERS, 3)
        down, stopped = {failed} if seed % 4 else set(), {*others[: rng.randint(1, 2)]}
        for broker in down:
            nodes.crash(broker)
        # In half of the clusters the controller has not noticed the failure yet.
        await asyncio.sleep(SETTLE_S if seed % 2 else 0)
        topics = describe_topics(nodes)

        outage = predict_outage(stopped, down, topics, rules, None)
        for broker in stopped:
            if rng.random() < 0.5:
                nodes.crash(broker)
            else:
                await nodes.stop(broker)
        await asyncio.sleep(SETTLE_S)

        on_stopped = [topic.name for topic in topics if stopped & {*topic.partitions[0].replicas}]
        effects = {name: await effect_on_producer(nodes, name) for name in on_stopped}
        assert {partition.topic: partition.effect for partition in outage.partitions} == {
            name: effect for name, effect in effects.items() if effect
        }

    simulate(predict_and_stop(), Random(seed))
