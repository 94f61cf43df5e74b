"""Groups migrate between protocols while members consume.

A partition never has two readers, and all partitions are read in the end.
"""

from contextlib import suppress
from random import Random

import pytest

from kcli_protocol import consumer_protocol as embedded
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.leave_group import LeaveGroupRequest, MemberIdentity, MemberResponse
from kcli_server.groups.group_configs import ConsumerConfig, GroupConfig
from tests.support.thorough import seeds
from tests.unit.server.groups.consumer.consumer_group_simulation import Client, poll_or_reset
from tests.unit.server.groups.consumer.mixed_group_simulation import ClassicClient, MixedGroupSimulation

STEPS = 200


def run_rounds(sim: MixedGroupSimulation, rounds: int = 12) -> None:
    for _ in range(rounds):
        for classic in list(sim.classics.values()):
            for _ in range(3):  # joining takes several requests
                sim.step(classic)
        for client in list(sim.clients.values()):
            poll_or_reset(sim, client)
        sim.advance_ms(1_000)


def add_classic_clients(sim: MixedGroupSimulation, *names: str, cooperative: bool = False) -> None:
    for name in names:
        sim.classics[name] = ClassicClient(name, cooperative)


@pytest.mark.parametrize("cooperative", [False, True])
def test_a_group_is_upgraded_and_downgraded_member_by_member(cooperative: bool) -> None:
    """KIP-848: a rolling upgrade, followed by a rolling downgrade. Committed offsets are kept."""
    sim = MixedGroupSimulation(t=6)
    add_classic_clients(sim, "a", "b", "c", cooperative=cooperative)
    run_rounds(sim)
    assert (sim.group_type, len(set(sim.read_partitions()))) == ("classic", 6)
    sim.commit(7, sim.classics["a"].member_id, sim.classics["a"].generation)
    for old, new in (("a", "x"), ("b", "y"), ("c", "z")):
        sim.leave((sim.classics.pop(old).member_id, None))
        sim.clients[new] = Client(new)
        run_rounds(sim)
        assert (sim.group_type, len(sim.read_partitions()), len(set(sim.read_partitions()))) == ("consumer", 6, 6)
    for old, new in (("x", "d"), ("y", "e"), ("z", "f")):
        sim.consumer_heartbeat(old, -1)
        del sim.clients[old]
        add_classic_clients(sim, new, cooperative=cooperative)
        run_rounds(sim)
        assert (len(sim.read_partitions()), len(set(sim.read_partitions()))) == (6, 6)
    assert (sim.group_type, sim.fetch_offset()) == ("classic", 7)


def test_rebalancing_classic_members_must_rejoin_after_a_group_upgrade() -> None:
    sim = MixedGroupSimulation(t=2)
    first, second = sim.join_new_member("a"), sim.join_new_member("b")
    sim.clients["x"] = Client("x")
    poll_or_reset(sim, sim.clients["x"])
    assert [sim.response_of(name).error_code for name in "ab"] == [ErrorCode.REBALANCE_IN_PROGRESS] * 2
    assert sorted(sim.group.members) == sorted([first, second, "x"])


def test_group_with_classic_and_consumer_members_survives_a_failover() -> None:
    sim = MixedGroupSimulation(t=4)
    add_classic_clients(sim, "a", "b")
    run_rounds(sim)
    sim.clients["x"] = Client("x")
    run_rounds(sim)
    described = sim.shard.describe_consumer_group("g")
    assert sorted(member.member_type for member in described.members) == [0, 0, 1]
    sim.restart()
    assert sim.shard.describe_consumer_group("g") == described
    sim.heartbeat_error("x", -1)
    del sim.clients["x"]
    assert sim.group_type == "classic"
    sim.restart()
    assert sim.group_type == "classic"
    run_rounds(sim)
    assert (len(sim.read_partitions()), len(set(sim.read_partitions()))) == (4, 4)


@pytest.mark.parametrize(("silent", "left"), [("a", ["b", "x"]), ("x", ["a", "b"])])
def test_members_of_either_protocol_are_removed_without_heartbeats(silent: str, left: list[str]) -> None:
    sim = MixedGroupSimulation(t=4)
    add_classic_clients(sim, "a", "b")
    run_rounds(sim)
    sim.clients["x"] = Client("x")
    run_rounds(sim)
    sim.clients.pop(silent, None)
    sim.classics.pop(silent, None)
    run_rounds(sim, 50)
    assert sorted([*sim.classics, *sim.clients]) == left
    assert (len(sim.read_partitions()), len(set(sim.read_partitions()))) == (4, 4)


def test_a_classic_member_that_does_not_rejoin_in_time_is_removed() -> None:
    """The member sends heartbeats but never rejoins: the other members do not have to wait for it."""
    sim = MixedGroupSimulation(t=2)
    add_classic_clients(sim, "a")
    run_rounds(sim)
    stuck = sim.classics.pop("a")
    sim.clients["x"] = Client("x")
    for _ in range(59):
        poll_or_reset(sim, sim.clients["x"])
        assert sim.heartbeat(stuck.member_id, stuck.generation) is ErrorCode.REBALANCE_IN_PROGRESS
        sim.advance_ms(1_000)
    sim.advance_ms(2_000)
    assert sim.heartbeat(stuck.member_id, stuck.generation) is ErrorCode.UNKNOWN_MEMBER_ID


def test_the_rebalance_timeout_also_starts_if_a_sync_group_sends_a_classic_member_back() -> None:
    sim = MixedGroupSimulation(t=2)
    add_classic_clients(sim, "a")
    run_rounds(sim)
    stuck = sim.classics.pop("a")
    waiting = sim.add_client("x")
    assert sim.sync("a", stuck.member_id, stuck.generation).error_code == ErrorCode.REBALANCE_IN_PROGRESS
    for _ in range(3):
        assert sim.heartbeat(stuck.member_id, stuck.generation) is ErrorCode.REBALANCE_IN_PROGRESS
        sim.advance_ms(20_000)
        sim.poll(waiting)
    assert ([*sim.group.members], len(waiting.assigned)) == (["x"], 2)


def test_upgraded_group_with_only_classic_members_gets_added_partitions() -> None:
    """Downgrades are disabled here, and classic members do not look for new partitions themselves."""
    sim = MixedGroupSimulation(GroupConfig(consumer=ConsumerConfig(downgrades=False)), t=2)
    add_classic_clients(sim, "a")
    run_rounds(sim)
    sim.clients["x"] = Client("x")
    run_rounds(sim)
    sim.heartbeat_error("x", -1)
    del sim.clients["x"]
    sim.set_partition_count("t", 3)
    run_rounds(sim)
    assert (sim.group_type, len(sim.read_partitions())) == ("consumer", 3)


def test_assignor_with_user_data_prevents_upgrade_to_consumer_protocol() -> None:
    sim = MixedGroupSimulation(t=1)
    (member,) = sim.start_stable_group("c")
    assignment = embedded.encode(embedded.Assignment([embedded.TopicPartition("t", [0])], b"sticky"), 1)
    group = sim.shard.groups["g"]
    group.members[member].assignment = assignment  # type: ignore[attr-defined]
    with pytest.raises(Rejected, match="an unsupported custom assignor is in use") as error:
        sim.add_client("x")
    assert error.value.code is ErrorCode.GROUP_ID_NOT_FOUND


# random events


def add_member(sim: MixedGroupSimulation, rng: Random) -> None:
    if len(sim.clients) + len(sim.classics) < 6:
        sim.ids += 1
        if rng.random() < 0.5:
            sim.clients[f"x{sim.ids}"] = Client(f"x{sim.ids}")
        else:
            name = f"a{sim.ids}"
            sim.classics[name] = ClassicClient(name, cooperative=True)


def remove_member(sim: MixedGroupSimulation, rng: Random) -> None:
    """Remove a random member, with or without a leave request."""
    names = [*sim.clients, *sim.classics]
    if not names:
        return
    name, sends_leave_request = rng.choice(names), rng.random() < 0.6
    if name in sim.clients:
        client = sim.clients.pop(name)
        if sends_leave_request and client.epoch > 0:
            sim.heartbeat_error(name, -1)
    else:
        classic = sim.classics.pop(name)
        if sends_leave_request and classic.member_id:
            sim.leave((classic.member_id, None))


def fail_over(sim: MixedGroupSimulation, rng: Random) -> None:
    sim.restart()


def lose_an_append(sim: MixedGroupSimulation, rng: Random) -> None:
    sim.append_error = Rejected(ErrorCode.COORDINATOR_NOT_AVAILABLE)
    with suppress(Rejected):
        send_heartbeat(sim, rng)
    sim.append_error = None


def wait(sim: MixedGroupSimulation, rng: Random) -> None:
    sim.advance_ms(rng.choice([100, 1_000, 4_000]))


def send_heartbeat(sim: MixedGroupSimulation, rng: Random) -> None:
    names = [*sim.clients, *sim.classics]
    name = rng.choice(names) if names else ""
    if name in sim.clients:
        poll_or_reset(sim, sim.clients[name])
    elif name:
        sim.step(sim.classics[name])


EVENTS = {add_member: 6, remove_member: 4, fail_over: 3, lose_an_append: 4, wait: 10, send_heartbeat: 73}


@pytest.mark.parametrize("seed", seeds(8, thorough=40))
def test_random_protocol_migrations_never_give_a_partition_two_readers(seed: int) -> None:
    rng = Random(seed)
    sim = MixedGroupSimulation(
        GroupConfig(consumer=ConsumerConfig(assignment_ms=rng.choice([0, 1_000]))), t=rng.randrange(1, 7)
    )
    for number in range(STEPS):
        (event,) = rng.choices(list(EVENTS), list(EVENTS.values()))
        event(sim, rng)
        partitions = sim.read_partitions()
        assert len(partitions) == len(set(partitions)), f"seed {seed}, step {number}: read twice after {event.__name__}"
    run_rounds(sim, 150)  # sessions expire, and then the rebalance timeout
    if sim.clients or sim.classics:
        assert len(sim.read_partitions()) == len(set(sim.read_partitions())) == len(sim.topics["t"].partitions), (
            f"seed {seed}"
        )
        assert sim.group_type == ("consumer" if sim.clients else "classic"), f"seed {seed}"


def test_leave_group_by_instance_id_returns_an_empty_member_id() -> None:
    """Java's Admin searches the response for the same instance id and member id as in its request."""
    sim = MixedGroupSimulation(t=1)
    sim.add_client("a", instance="one")
    request = LeaveGroupRequest("g", members=[MemberIdentity("", "one")])
    assert list(sim.apply(sim.shard.leave_group(request, sim.now)).members) == [MemberResponse("", "one")]
    assert not sim.group.members
