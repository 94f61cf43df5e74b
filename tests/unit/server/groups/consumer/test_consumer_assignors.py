"""Server-side assignors: each partition goes to exactly one subscriber, and assign_uniformly is even and sticky."""

from random import Random
from uuid import UUID

import pytest

from kcli_server.groups.consumer.consumer_assignors import (
    ASSIGNORS,
    Assignment,
    SubscribedMember,
    assign_ranges,
    assign_uniformly,
)
from tests.support.thorough import seeds

T, U = UUID(int=1), UUID(int=2)
NOTHING: frozenset[tuple[UUID, int]] = frozenset()


def member(
    *topics: UUID, before: frozenset[tuple[UUID, int]] = NOTHING, instance: str | None = None
) -> SubscribedMember:
    return SubscribedMember(instance, frozenset(topics), before)


def shown(assignment: Assignment) -> dict[str, list[str]]:
    names = {T: "t", U: "u"}
    return {id_: [f"{names[topic]}{index}" for topic, index in sorted(places)] for id_, places in assignment.items()}


def test_range_assignor_aligns_the_ranges_of_all_topics() -> None:
    members = {"a": member(T, U), "b": member(T, U)}
    assert shown(assign_ranges(members, {T: 3, U: 3})) == {"a": ["t0", "t1", "u0", "u1"], "b": ["t2", "u2"]}


def test_range_assignor_orders_static_members_by_instance_id() -> None:
    members = {"a": member(T), "z": member(T, instance="1"), "y": member(T, instance="2")}
    assert shown(assign_ranges(members, {T: 3})) == {"a": ["t2"], "z": ["t0"], "y": ["t1"]}


def test_uniform_assignor_balances_across_topics() -> None:
    members = {"a": member(T, U), "b": member(T, U)}
    assert shown(assign_uniformly(members, {T: 3, U: 3})) == {"a": ["t0", "t2", "u1"], "b": ["t1", "u0", "u2"]}


def test_uniform_assignor_moves_only_the_share_of_a_new_member() -> None:
    before = assign_uniformly({"a": member(T), "b": member(T)}, {T: 6})
    members = {id_: member(T, before=before[id_]) for id_ in "ab"} | {"c": member(T)}
    after = assign_uniformly(members, {T: 6})
    assert {id_: len(places) for id_, places in after.items()} == {"a": 2, "b": 2, "c": 2}
    assert after["a"] < before["a"]
    assert after["b"] < before["b"]


def test_uniform_assignor_balances_different_subscriptions() -> None:
    members = {"a": member(T), "b": member(T, U)}
    assert shown(assign_uniformly(members, {T: 2, U: 2})) == {"a": ["t0", "t1"], "b": ["u0", "u1"]}


def test_no_members_or_no_topics_give_an_empty_assignment() -> None:
    assert (assign_uniformly({}, {}), assign_ranges({}, {})) == ({}, {})
    assert assign_uniformly({"a": member()}, {}) == {"a": frozenset()}


@pytest.mark.parametrize("name", ASSIGNORS)
@pytest.mark.parametrize("seed", seeds(12, thorough=60))
def test_each_partition_is_assigned_once_to_a_subscribed_member(name: str, seed: int) -> None:
    rng = Random(seed)
    sizes = {UUID(int=number): rng.randrange(1, 9) for number in range(1, 5)}
    alike = rng.random() < 0.4
    common = frozenset(id_ for id_ in sizes if rng.random() < 0.7)
    members: dict[str, SubscribedMember] = {}
    for number in range(rng.randrange(1, 6)):
        topics = common if alike else frozenset(id_ for id_ in sizes if rng.random() < 0.6)
        members[f"m{number}"] = SubscribedMember(None, topics, NOTHING)
    for _ in range(4):
        assignment = ASSIGNORS[name](members, sizes)
        assert assignment.keys() == members.keys()
        places = [place for mine in assignment.values() for place in mine]
        subscribed_partitions = {
            (id_, i) for member in members.values() for id_ in member.topics for i in range(sizes[id_])
        }
        assert len(places) == len(set(places))
        assert set(places) == subscribed_partitions
        assert all(place[0] in members[id_].topics for id_, mine in assignment.items() for place in mine)
        if name == "uniform":
            for giver, mine in assignment.items():
                for new_owner, partitions_of_owner in assignment.items():
                    movable = any(place[0] in members[new_owner].topics for place in mine)
                    assert not movable or len(mine) - len(partitions_of_owner) <= 1, (seed, giver, new_owner)
        members = {id_: SubscribedMember(None, previous.topics, assignment[id_]) for id_, previous in members.items()}
        if name == "uniform":
            assert ASSIGNORS[name](members, sizes) == assignment, "an assignment that is even stays"
        if rng.random() < 0.5 and len(members) > 1:
            members.pop(rng.choice(sorted(members)))
        grown = rng.choice(sorted(sizes))
        sizes[grown] = max(1, sizes[grown] + rng.randrange(-2, 3))
