"""--generate places replicas like Kafka for the same random numbers; and the rules that all plans follow."""

import random
from collections import Counter
from collections.abc import Callable

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kcli.client.model import Broker, Partition, Topic
from kcli.client.model.moves import TargetReplicas
from kcli.errors import Failure
from kcli.reassignments.planner import kafka_placement

MASK = (1 << 48) - 1


def java_random(seed: int) -> Callable[[int], int]:
    """Return an implementation of java.util.Random.nextInt(bound), with which the test vectors below were made."""
    state = (seed ^ 0x5DEECE66D) & MASK

    def draw() -> int:
        nonlocal state
        state = (state * 0x5DEECE66D + 0xB) & MASK
        return state >> 17

    def below(bound: int) -> int:
        if bound & -bound == bound:
            return bound * draw() >> 31
        while True:
            bits = draw()
            if bits - bits % bound + bound - 1 < 1 << 31:
                return bits % bound

    return below


def brokers(text: str) -> list[Broker]:
    pairs = (word.partition(":") for word in text.split(","))
    return [Broker(int(number), "host", 9092, rack or None) for number, _, rack in pairs]


# Seed, replication factor, brokers as id:rack, and the result of StripedReplicaPlacer in Kafka 4.3.1.
@pytest.mark.parametrize(
    ("seed", "factor", "cluster", "placed"),
    [
        (1, 3, "0:,1:,2:,3:", "230 301 012 123 013 132"),
        (7, 2, "0:a,1:b,2:a,3:b", "32 01 32 01 01 32 01 32 01 32 01 32"),
        (42, 3, "0:a,1:c,2:c,3:b,4:b,5:a", "253 041 325 104 532 410 023 145 302 514 230 451 514 230"),
        (5, 2, "0:a,1:a,2:a,3:b,4:c", "42 03 34 41"),
        (9, 1, "4:", "4 4 4"),
    ],
)
def test_replica_placement_equals_kafkas_striped_replica_placer(
    seed: int, factor: int, cluster: str, placed: str
) -> None:
    placements = kafka_placement.place(brokers(cluster), [factor] * len(placed.split()), java_random(seed))
    assert " ".join("".join(map(str, replica_list)) for replica_list in placements) == placed


@given(
    seed=st.integers(0, 2**32),
    racks=st.lists(st.integers(1, 4), min_size=1, max_size=4),
    partitions=st.integers(1, 40),
    data=st.data(),
)
def test_every_partition_has_its_replication_factor_and_is_spread_over_racks(
    seed: int, racks: list[int], partitions: int, data: st.DataObject
) -> None:
    cluster = [
        Broker(10 * rack + at, "host", 9092, f"rack{rack}") for rack, size in enumerate(racks) for at in range(size)
    ]
    factor = data.draw(st.integers(1, len(cluster)))
    placements = kafka_placement.place(cluster, [factor] * partitions, random.Random(seed).randrange)
    assert [len(replica_list) for replica_list in placements] == [factor] * partitions
    for replica_list in placements:
        assert len({*replica_list}) == factor
        assert len({broker // 10 for broker in replica_list}) == min(factor, len(racks)), (
            "a rack has two while one has none"
        )


@given(seed=st.integers(0, 2**32), size=st.integers(1, 8), rounds=st.integers(1, 4), data=st.data())
def test_replicas_are_spread_evenly_when_the_broker_count_divides_the_partition_count(
    seed: int, size: int, rounds: int, data: st.DataObject
) -> None:
    factor = data.draw(st.integers(1, size))
    one_rack = data.draw(st.booleans())
    cluster = [Broker(broker_id, "host", 9092, None if one_rack else f"rack{broker_id}") for broker_id in range(size)]
    placements = kafka_placement.place(cluster, [factor] * rounds * size, random.Random(seed).randrange)
    leaders, replicas = (
        Counter(replica_list[0] for replica_list in placements),
        Counter(broker for replica_list in placements for broker in replica_list),
    )
    assert {*leaders.values()} == {rounds}
    assert {*replicas.values()} == {rounds * factor}


@given(seed=st.integers(0, 2**32), size=st.integers(1, 8), partitions=st.integers(1, 8))
def test_the_numbers_of_leaders_differ_by_one_at_most(seed: int, size: int, partitions: int) -> None:
    cluster = [Broker(broker_id, "host", 9092) for broker_id in range(size)]
    placements = kafka_placement.place(cluster, [1] * min(partitions, size), random.Random(seed).randrange)
    counted = Counter(replica_list[0] for replica_list in placements)
    assert max(counted.values()) - min(counted[broker.id] for broker in cluster) <= 1


def test_the_same_seed_gives_the_same_plan() -> None:
    partitions = (Partition(0, 1, (1, 2), (1, 2)), Partition(1, 2, (2, 1), (2, 1)))
    topics = [Topic("b", "", partitions), Topic("a", "", partitions[:1])]
    first, second = (kafka_placement.propose(topics, brokers("1:,2:,3:"), random.Random(5).randrange) for _ in range(2))
    assert first == second
    assert [(target.topic, target.partition, target.log_dirs) for target in first] == [
        ("a", 0, ("any", "any")),
        ("b", 0, ("any", "any")),
        ("b", 1, ("any", "any")),
    ]
    assert all(isinstance(target, TargetReplicas) for target in first)


def test_placement_with_too_few_brokers_is_rejected() -> None:
    with pytest.raises(Failure, match="All brokers are currently fenced"):
        kafka_placement.place([], [1], random.Random(0).randrange)
    with pytest.raises(Failure, match="factor of 2 cannot be reached because only 1 broker"):
        kafka_placement.place(brokers("1:"), [1, 2], random.Random(0).randrange)


def test_rack_aware_placement_requires_racks_on_all_brokers_or_none() -> None:
    mixed = brokers("1:a,2:")
    with pytest.raises(Failure, match="Not all brokers have rack information"):
        kafka_placement.usable_brokers(mixed, None, rack_aware=True)
    assert kafka_placement.usable_brokers(mixed, {2}, rack_aware=True) == (mixed[1],)
    assert [broker.rack for broker in kafka_placement.usable_brokers(mixed, None, rack_aware=False)] == [None, None]


@pytest.mark.parametrize(
    ("text", "message"),
    [("a,b", 'For input string: "a"'), ("0,,1", 'For input string: ""'), ("", 'For input string: ""'),
     ("0, 1", 'For input string: " 1"'), ("0,0,1,1", "Broker list contains duplicate entries: [0, 1]")],
)  # fmt: skip
def test_invalid_broker_list_is_rejected_with_kafkas_message(text: str, message: str) -> None:
    with pytest.raises(Failure) as rejected:
        kafka_placement.parse_broker_list(text)
    assert rejected.value.message == message


def test_a_broker_list_may_end_with_a_comma() -> None:
    assert kafka_placement.parse_broker_list("2,0,1,") == (2, 0, 1)


def test_even_two_brokers_are_shuffled_after_a_round() -> None:
    assert kafka_placement.place(brokers("0:,1:"), [1] * 4, random_below=lambda _: 0) == [(0,), (1,), (1,), (0,)]


def test_broker_ids_may_have_a_sign_as_in_java() -> None:
    assert kafka_placement.parse_broker_list("+1,-2,") == (1, -2)
