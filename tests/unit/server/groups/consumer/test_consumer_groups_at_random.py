"""Random events in a consumer group: a partition never has two readers, and finally all partitions are assigned."""

from contextlib import suppress
from random import Random

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import TopicIdPartition
from kcli_server.groups.group_configs import ConsumerConfig, GroupConfig
from tests.support.thorough import seeds
from tests.unit.server.groups.consumer.consumer_group_simulation import Client, ConsumerGroupSimulation, poll_or_reset

STEPS = 150


def assert_one_owner(sim: ConsumerGroupSimulation, when: str) -> None:
    """Each partition has one owner: in the members, in the state of the coordinator and in the target assignment."""
    group = sim.shard.groups.get("g")
    if group is None:
        return
    read_partitions = [partition for client in sim.clients.values() for partition in client.owned]
    assert len(read_partitions) == len(set(read_partitions)), f"{when}: read twice: {sim.assignments()}"
    members = sim.group.members.values()
    owned = [partition for member in members for partition in (*member.assigned, *member.revoking)]
    assert len(owned) == len(set(owned)), when
    assert set(owned) == sim.group.partition_owners.keys(), when
    target_partitions = [partition for target in sim.group.target_assignments.values() for partition in target]
    assert len(target_partitions) == len(set(target_partitions)), when
    assert all(member.epoch <= sim.group.target_epoch <= sim.group.epoch for member in members), when


def add_member(sim: ConsumerGroupSimulation, rng: Random) -> None:
    if len(sim.clients) < 6:
        sim.ids += 1
        topics = [name for name in "tuv" if rng.random() < 0.6]
        regex = "[uv]" if rng.random() < 0.2 else None
        client = Client(f"m{sim.ids}", topics=topics, regex=regex, assignor=rng.choice([None, None, "range"]))
        sim.clients[client.name] = client


def crash(sim: ConsumerGroupSimulation, rng: Random) -> None:
    """Stop a member without a leave request: the coordinator notices when its session expires."""
    if sim.clients:
        del sim.clients[rng.choice(list(sim.clients))]


def leave(sim: ConsumerGroupSimulation, rng: Random) -> None:
    if sim.clients:
        client = sim.clients.pop(rng.choice(list(sim.clients)))
        if client.epoch > 0:
            sim.heartbeat_error(client.name, -1)


def change_topics(sim: ConsumerGroupSimulation, rng: Random) -> None:
    sim.set_partition_count(rng.choice("tuv"), rng.randrange(5))


def fail_over(sim: ConsumerGroupSimulation, rng: Random) -> None:
    sim.restart()


def lose_an_append(sim: ConsumerGroupSimulation, rng: Random) -> None:
    """The records of a heartbeat are not written, and its member gets no response."""
    if sim.clients:
        client = rng.choice(list(sim.clients.values()))
        sim.append_error = Rejected(ErrorCode.COORDINATOR_NOT_AVAILABLE)
        with suppress(Rejected):
            poll_or_reset(sim, client, revoke=False)
        sim.append_error = None


def wait(sim: ConsumerGroupSimulation, rng: Random) -> None:
    sim.advance_ms(rng.choice([100, 1_000, 20_000]))


def subscribe(sim: ConsumerGroupSimulation, rng: Random) -> None:
    if sim.clients:
        rng.choice(list(sim.clients.values())).topics = [name for name in "tuv" if rng.random() < 0.6]


def send_heartbeat(sim: ConsumerGroupSimulation, rng: Random) -> None:
    if sim.clients:
        poll_or_reset(sim, rng.choice(list(sim.clients.values())), revoke=rng.random() < 0.7)


def revoke_some(sim: ConsumerGroupSimulation, rng: Random) -> None:
    """Each member gives up any subset of the partitions that it must revoke, and reports the others as its own."""
    for client in sim.clients.values():
        client.owned -= {partition for partition in sorted(client.owned - client.assigned) if rng.random() < 0.5}
        poll_or_reset(sim, client, revoke=False)


EVENTS = {
    add_member: 8,
    crash: 3,
    leave: 3,
    change_topics: 4,
    fail_over: 4,
    lose_an_append: 4,
    wait: 4,
    subscribe: 3,
    revoke_some: 10,
    send_heartbeat: 67,
}


@pytest.mark.parametrize("seed", seeds(15, thorough=150))
def test_random_events_never_give_a_partition_two_owners(seed: int) -> None:
    rng = Random(seed)
    config = GroupConfig(consumer=ConsumerConfig(assignment_ms=rng.choice([0, 1_000, 5_000])))
    sim = ConsumerGroupSimulation(config, t=rng.randrange(1, 6), u=rng.randrange(1, 6))
    for number in range(STEPS):
        (event,) = rng.choices(list(EVENTS), list(EVENTS.values()))
        event(sim, rng)
        assert_one_owner(sim, f"seed {seed}, step {number}: after {event.__name__}")
    for _ in range(90):  # the sessions of crashed members expire, and the group becomes stable
        for client in list(sim.clients.values()):
            poll_or_reset(sim, client)
        assert_one_owner(sim, f"seed {seed}, at the end")
        sim.advance_ms(1_000)
    if sim.clients:
        read = {partition for client in sim.clients.values() for partition in client.owned}
        assert (sim.group.state_name, read) == ("Stable", subscribed_partitions(sim)), f"seed {seed}"


def subscribed_partitions(sim: ConsumerGroupSimulation) -> set[TopicIdPartition]:
    """All partitions that a member subscribes to."""
    return {
        (topic.topic_id, index)
        for name, topic in sim.topics.items()
        for client in sim.clients.values()
        if name in client.topics or (client.regex is not None and name in "uv")
        for index in topic.partitions
    }
