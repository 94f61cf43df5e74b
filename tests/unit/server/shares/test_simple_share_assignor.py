"""The assignor of share groups."""

from collections import Counter
from random import Random
from uuid import UUID

import pytest

from kcli_server.groups.share.simple_share_assignor import ShareSubscriber, assign_evenly
from tests.support.thorough import seeds

TOPICS = [UUID(int=number) for number in range(1, 4)]


def places(*sizes):
    return {(topic, index) for topic, size in zip(TOPICS, sizes, strict=False) for index in range(size)}


def assign(members, assignable, before=None):
    return assign_evenly(
        {
            id_: ShareSubscriber(frozenset(topics), (before or {}).get(id_, frozenset()))
            for id_, topics in members.items()
        },
        assignable,
    )


def test_with_more_partitions_than_members_each_partition_has_one_member():
    assignment = assign({"a": TOPICS[:1], "b": TOPICS[:1]}, places(5))
    assert sorted(map(len, assignment.values())) == [2, 3]
    assert set().union(*assignment.values()) == places(5)


def test_with_more_members_than_partitions_each_member_has_a_partition():
    assignment = assign({str(number): TOPICS[:1] for number in range(7)}, places(3))
    assert all(assignment.values())
    assert max(Counter(place for partitions in assignment.values() for place in partitions).values()) == 3


@pytest.mark.parametrize("seed", seeds(40, thorough=200))
def test_share_assignor_covers_every_partition_with_subscribed_members_only(seed):
    rng, assignment = Random(seed), {}
    for _ in range(5):
        sizes = [rng.randrange(6) for _ in TOPICS]
        names = [str(number) for number in range(rng.randrange(1, 12))]
        same = rng.random() < 0.5 and rng.sample(TOPICS, rng.randrange(1, 4))
        members = {name: same or rng.sample(TOPICS, rng.randrange(1, 4)) for name in names}
        assignment = assign(members, places(*sizes), assignment)
        read = set().union(*assignment.values())
        subscribed = {topic for topics in members.values() for topic in topics}
        assert read == {place for place in places(*sizes) if place[0] in subscribed}
        assert all(place[0] in members[name] for name, partitions in assignment.items() for place in partitions)
        assert assignment == assign(members, places(*sizes), assignment), "who has what stays so"
