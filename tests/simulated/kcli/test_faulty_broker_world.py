"""One stale or failing broker blocks no job, and asking other brokers harms no job that was fine without them."""

from random import Random

import pytest

from kcli.client.consumer.fetcher import Fetcher
from kcli.client.consumer.topic_subscription import Subscription, TopicSelection
from kcli.client.pipeline.client_configs import FetchConfig, ProducerConfig
from kcli_protocol.api_keys import ApiKey
from tests.sim.faulty_broker_world import TOPIC, Plot, World, run
from tests.support.thorough import seeds


@pytest.mark.parametrize(
    "plot",
    [
        Plot("produce", "errors", "none"),
        Plot("produce", "cut off", "recreation"),
        Plot("produce", "none", "leader cut off", bootstrap=(2,)),
        Plot("transaction", "stale", "move"),
        Plot("consume", "cut off", "crash"),
        Plot("group", "stale", "move"),
        Plot("group", "no metadata", "none"),
        Plot("share group", "errors", "none"),
    ],
    ids=lambda plot: ", ".join(plot[:3]),
)
def test_a_job_succeeds_although_its_bootstrap_server_is_faulty(plot):
    run(1, plot)


def test_a_group_does_not_depend_on_the_brokers_that_it_has_asked_for_a_missing_topic():
    world = run(1, Plot("group", "late topic", "none", bootstrap=(2,)))
    assert world.responses["node1", ApiKey.METADATA]


def test_a_consumer_does_not_depend_on_the_extra_broker_that_has_corrected_its_metadata():
    run(1, Plot("consume", "stale", "recreation"))


async def leaders_after(disturb):
    """Let a consumer wait for its topic, and thus connect to all brokers. Return its leaders after a disturbance."""
    world = World(Plot("consume", "late topic", "none", bootstrap=(2,)), Random(1))
    await world.start()
    leaders = []

    def consume(network):
        fetcher = Fetcher(network, FetchConfig())
        subscription = Subscription(network, fetcher, TopicSelection((TOPIC,)), lambda new: dict.fromkeys(new, 0))

        def poll_for(duration_ms):
            end_ms = network.now_ms() + duration_ms
            while network.now_ms() < end_ms:
                subscription.discover()
                fetcher.poll(500)

        poll_for(5000)
        disturb(world)
        poll_for(9000)
        leaders.extend(network.topology.leader(*partition).node for partition in fetcher.positions)

    await world.run_client(consume, {"metadata.max.age.ms": "2250"})
    return leaders


async def test_a_consumer_with_an_extra_connection_leaves_a_leader_that_is_cut_off():
    assert await leaders_after(lambda world: world.cut_off("node2")) == [3]


async def test_a_consumer_finds_a_new_partition_although_its_extra_brokers_are_cut_off():
    def disturb(world):
        world.cut_off("node1")
        world.cut_off("node3")
        world.turns.wait(world.add_partition)

    assert await leaders_after(disturb) == [2, 2]


# 33: a connection is closed while further responses are read. 91: a cut-off broker responds with NOT_CONTROLLER.
# 265: an extra broker becomes the leader before its metadata has been compared.
@pytest.mark.long
@pytest.mark.parametrize("seed", sorted({*seeds(20, thorough=1000), 33, 91, 265}))
def test_any_job_succeeds_with_any_fault_and_change(seed):
    run(seed)


async def test_the_three_retries_of_kafkas_console_producer_are_enough_to_get_past_a_stale_broker():
    world = World(Plot("produce", "stale", "move"), Random(1))
    await world.start()

    def produce(network):
        producer = world.producer(network, ProducerConfig(retries=3)).producer
        producer.send(TOPIC, None, b"before")
        producer.flush()
        world.turns.wait(world.change)
        producer.send(TOPIC, None, b"after")
        producer.flush()

    await world.run_client(produce, {})
    assert world.stored() == [b"before", b"after"]


async def topic_ids_during_refreshes(world, *, is_in_doubt):
    """Refresh the metadata for three seconds, and return all ids that the client has had for the topic."""
    topic_ids = set()

    def refresh(network):
        network.keep_metadata_of([TOPIC])
        end_ms = network.now_ms() + 3000
        while network.now_ms() < end_ms:
            network.refresh_metadata(is_in_doubt=is_in_doubt)
            network.poll(100)
            topic_ids.update(view.topic.id for view in network.topology.topics.values())

    await world.run_client(refresh, {})
    return topic_ids


async def test_a_stale_second_opinion_brings_no_deleted_topic_back():
    world = World(Plot("consume", "stale", "recreation", bootstrap=(3,)), Random(1))
    await world.start()
    await world.change()
    topic_ids = await topic_ids_during_refreshes(world, is_in_doubt=True)
    assert topic_ids == {world.nodes[3].broker.image.topics[TOPIC].topic_id}
    assert world.responses["node1", ApiKey.METADATA]


async def test_an_unreachable_broker_that_the_job_does_not_need_is_not_reported():
    world = World(Plot("consume", "none", "none", bootstrap=(3,)), Random(1))
    await world.start()
    world.nodes.network.cut("kcli", "node1")
    await topic_ids_during_refreshes(world, is_in_doubt=True)
    assert ({broker for broker, _ in world.responses}, world.notices) == ({"node2", "node3"}, [])


async def test_routine_refreshes_stay_with_one_broker():
    world = World(Plot("consume", "none", "none", bootstrap=(3,)), Random(1))
    await world.start()
    await topic_ids_during_refreshes(world, is_in_doubt=False)
    assert {broker for broker, _ in world.responses} == {"node3"}
