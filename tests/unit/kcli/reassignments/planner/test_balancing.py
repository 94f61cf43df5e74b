"""The planner of `reassign balance`, `drain`, `set-rf` and `place`, checked with independent measures."""

from collections import Counter
from random import Random

import pytest

from kcli.client.model import Broker, TopicPartition
from kcli.errors import Failure
from kcli.reassignments.model import Disk, Placement, ReplicaLayout, TopicRule
from kcli.reassignments.planner.balancing import balance, copied_bytes, place
from kcli.reassignments.planner.balancing.shares import fair_shares
from kcli.reassignments.planner.balancing.skew import Overload, measure_skew
from kcli.reassignments.rules.controller_rules import controller_of, find_obstacle
from tests.support.sample_data.uneven_clusters import (
    GOAL,
    MIXED_DISKS_GOAL,
    balance_of,
    carried_out,
    copied_share,
    stored_bytes,
    uneven_cluster,
)
from tests.support.thorough import seeds

GB = 10**9
KINDS = {
    "three brokers added": {"empty_brokers": 3},
    "one broker added, no racks": {"brokers": 6, "empty_brokers": 1, "racks": 0},
    "skewed": {"brokers": 12, "partitions": 700},
    "racks ignored": {"misplaced": 0.2},
    "mixed disks": {"brokers": 12, "partitions": 1000, "large_disks": 3},
    "few brokers added to many": {"brokers": 30, "empty_brokers": 3, "partitions": 3000},
}


def cluster(racks, partitions, sizes=(), **more) -> ReplicaLayout:
    """Return a layout of topic t on brokers numbered from 0, one for each character of `racks` (a dot: no rack)."""
    brokers = {number: Broker(number, "host", 9092, rack.strip(".") or None) for number, rack in enumerate(racks)}
    tps = [TopicPartition("t", partition) for partition in range(len(partitions))]
    return ReplicaLayout(brokers, dict(zip(tps, partitions, strict=True)), dict(zip(tps, sizes, strict=False)), **more)


def replica_counts(layout: ReplicaLayout) -> Counter:
    return Counter(broker for replicas in layout.partitions.values() for broker in replicas)


@pytest.mark.parametrize("seed", seeds(1, thorough=3))
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.slow
def test_balance_plan_evens_out_the_cluster_so_that_a_second_plan_is_empty(kind, seed):
    before = uneven_cluster(seed, **KINDS[kind])
    after = carried_out(before, balance(before))
    assert balance_of(after).misses(MIXED_DISKS_GOAL if kind == "mixed disks" else GOAL) == {}
    skew = measure_skew(after)
    assert skew.replicas.above(skew.replica_limits) == skew.leaders.above(skew.leader_limits) == []
    assert balance(after) == {}


def test_balance_copies_little_more_than_a_fair_share_of_data_to_new_brokers():
    before = uneven_cluster(1, empty_brokers=3)
    assert 0.29 < copied_share(before, balance(before)) < 0.36


def test_copies_that_spread_topics_also_fill_the_new_brokers():
    before = uneven_cluster(0, 2000, 30, empty_brokers=3)
    stored = stored_bytes(before.after(balance(before)))
    assert min(stored[broker] for broker in (27, 28, 29)) > 0.9 * sum(stored.values()) / 30


@pytest.mark.parametrize(("partitions", "misplaced"), [(100, 0), (400, 0), (400, 0.2)])
def test_balance_copies_only_to_its_receivers_and_fills_them(partitions, misplaced):
    before = uneven_cluster(1, partitions, 12, empty_brokers=3, misplaced=misplaced)
    before = before.with_policy(receivers=frozenset({9, 10, 11}))
    moves = balance(before)
    assert {broker for tp in moves for broker in moves[tp] if broker not in before.partitions[tp]} == {9, 10, 11}
    after = carried_out(before, moves)
    stored = stored_bytes(after)
    assert 0.9 < (stored[9] + stored[10] + stored[11]) / (sum(stored.values()) / 4) < 1.1
    assert copied_bytes(after, balance(after)) == 0


def test_balance_plan_does_not_depend_on_topic_names_or_partition_order():
    before = uneven_cluster(2, empty_brokers=3)
    # Empty partitions differ only by name, so every partition gets a distinct size.
    before = before._replace(sizes={tp: size + number for number, (tp, size) in enumerate(before.sizes.items())})

    def renamed(by_key):
        return {(topic[::-1], partition): value for (topic, partition), value in reversed(by_key.items())}

    other = before._replace(**{field: renamed(getattr(before, field)) for field in ("partitions", "sizes", "rates")})
    assert balance(other) == renamed(balance(before))


def test_balance_evens_out_disk_usage_even_if_replica_counts_are_equal():
    before = cluster("...", [(0,)] * 3 + [(1,)] * 3 + [(2,)] * 3, [GB] * 3 + [0] * 6)
    after = before.after(balance(before))
    assert (stored_bytes(after), replica_counts(after)) == ({0: GB, 1: GB, 2: GB}, {0: 3, 1: 3, 2: 3})


def test_balance_moves_nothing_for_a_skew_of_a_few_kilobytes():
    assert balance(cluster("..", [(0,), (0,), (1,), (1,)], [9000, 9000, 10, 10])) == {}


def test_balance_evens_out_replica_counts_without_sizes_and_rates():
    before = cluster("....", [(0, 1), (1, 0)] * 6)
    after = before.after(balance(before))
    assert replica_counts(after) == dict.fromkeys(range(4), 6)
    assert Counter(replicas[0] for replicas in after.partitions.values()) == dict.fromkeys(range(4), 3)


def test_sole_broker_in_a_rack_is_not_reported_as_overloaded_for_hosting_every_partition():
    assert fair_shares({3: 60.0}, [1, 1, 1, 1, 1], [0, 0, 1, 1, 2]) == pytest.approx([30, 30, 30, 30, 60])
    assert measure_skew(cluster("aabbc", [(0, 2, 4), (1, 3, 4), (2, 1, 4), (3, 0, 4), (4, 0, 2)])).overloads == ()


@pytest.mark.parametrize(("share", "partitions"), [(0, 100), (0.02, 400), (0.1, 100), (0.2, 100)])
@pytest.mark.slow
def test_balance_uses_most_of_max_bytes_without_exceeding_it(share, partitions):
    before = uneven_cluster(3, partitions, empty_brokers=3)
    moves = balance(before, max_bytes=round(share * sum(stored_bytes(before).values())))
    assert 0.9 * share <= copied_share(before, moves) <= share + 1e-9
    # A third of the bytes would bring the fullest disk from 1.5 times the mean down to the mean.
    assert balance_of(before.after(moves)).disk <= balance_of(before).disk - 1.4 * share


@pytest.mark.slow
def test_a_plan_with_a_limit_of_bytes_copies_no_partition_of_unknown_size():
    cluster = uneven_cluster(3, 100, empty_brokers=3, misplaced=0.2)
    before = cluster._replace(sizes=dict([*cluster.sizes.items()][::2]))

    def copied_partitions(moves):
        return {partition for partition, replicas in moves.items() if {*replicas} - {*before.partitions[partition]}}

    assert copied_partitions(balance(before)) - before.sizes.keys()
    assert set() < copied_partitions(balance(before, max_bytes=1000 * GB)) <= before.sizes.keys()


def test_first_half_of_a_balance_plan_removes_most_of_the_disk_skew():
    before = uneven_cluster(4, brokers=12, partitions=700)
    moves = balance(before)
    first_half = {}
    for partition, replicas in moves.items():
        if copied_bytes(before, first_half) < copied_bytes(before, moves) / 2:
            first_half[partition] = replicas
    start, middle, end = (balance_of(before.after(part)).disk for part in ({}, first_half, moves))
    assert start - middle > (start - end) / 2


def test_balance_moves_only_the_specified_topics():
    before = uneven_cluster(5, 150, empty_brokers=3)
    topics = {topic for topic, partition in before.partitions if partition == 10}
    assert {topic for topic, _ in balance(before, topics=topics)} == topics


def test_balancing_only_leaders_copies_nothing():
    before = uneven_cluster(6)
    before = before.after({partition: tuple(sorted(replicas)) for partition, replicas in before.partitions.items()})
    moves = balance(before, leaders_only=True)
    assert all(sorted(moves[partition]) == sorted(before.partitions[partition]) for partition in moves)
    assert balance_of(before.after(moves)).leader_traffic <= GOAL.leader_traffic < balance_of(before).leader_traffic


def test_balance_spreads_the_failover_leaders_of_each_broker():
    before = cluster("....", [(leader, (leader + 1) % 4, (leader + 2) % 4) for leader in range(4)] * 10)
    after = before.after(balance(before))
    assert copied_bytes(before._replace(sizes=dict.fromkeys(before.partitions, 1)), after.partitions) == 0
    assert set(Counter(replicas[:2] for replicas in after.partitions.values()).values()) == {5}


def test_partition_larger_than_a_fair_share_is_reported_as_an_overload():
    before = cluster("...", [(0,), (0,), (1,), (2,)], [9 * GB, GB, GB, GB])
    after = before.after(balance(before))
    assert measure_skew(after).overloads == (Overload("disk", 0, 4 * GB, pytest.approx(2.25), 1.05, ("t", 0), 9 * GB),)
    assert balance(after) == {}


def test_no_plan_fills_a_disk():
    disks = {0: Disk(100 * GB, 60 * GB), 1: Disk(100 * GB, 17 * GB)}
    before = cluster("..", [(0,)] * 8, [5 * GB] * 8, disks=disks)
    assert stored_bytes(before.after(balance(before))) == {0: 30 * GB, 1: 10 * GB}
    with pytest.raises(Failure, match=r"t-2 is 5.* GB and would fill every disk beyond 95% on all eligible brokers: 1"):
        place(before, dict.fromkeys(before.partitions, Placement(frozenset({1}), 1)))


def test_a_drained_broker_is_replaced_by_the_emptiest():
    before = cluster("....", [(0, 1), (1, 2), (2, 0)] * 4, [GB] * 12)
    leaving = {
        partition: Placement(frozenset({0, 1, 3}), 2)
        for partition, replicas in before.partitions.items()
        if 2 in replicas
    }
    after = before.after(place(before, leaving))
    assert replica_counts(after) == {0: 8, 1: 8, 3: 8}
    assert Counter(replicas[0] for replicas in after.partitions.values()) == {0: 4, 1: 4, 3: 4}


def odd_cluster(random: Random) -> ReplicaLayout:
    """Return a small random cluster with irregular racks, dead and cordoned brokers, and missing sizes."""
    ids = random.sample(range(100), random.randint(1, 7))
    alive = [broker for broker in ids if random.random() < 0.85] or ids
    racks = random.choice([[None], ["a", "b"], ["a", "b", "c"], ["a", "a", "b", None]])
    partitions = {}
    for topic in range(random.randint(0, 6)):
        factor = random.randint(1, min(4, len(ids)))
        partitions |= {
            TopicPartition(f"t{topic}", n): tuple(random.sample(ids, factor)) for n in range(random.randint(1, 9))
        }
    return ReplicaLayout(
        {broker: Broker(broker, "host", 9092, random.choice(racks)) for broker in alive},
        partitions,
        {partition: round(10 ** random.uniform(0, 10)) for partition in partitions if random.random() < 0.8},
        rates={partition: round(10 ** random.uniform(0, 7)) for partition in partitions if random.random() < 0.6},
        disks={broker: Disk(random.choice((1, 2)) * 1000 * GB, 900 * GB) for broker in alive if random.random() < 0.9},
        cordoned=frozenset(broker for broker in alive if random.random() < 0.15),
    )


def rack_count(layout: ReplicaLayout, replicas) -> int:
    return len({(broker in layout.brokers and layout.brokers[broker].rack) or broker for broker in replicas})


@pytest.mark.parametrize("seed", seeds(12, thorough=60))
def test_balance_of_a_random_cluster_keeps_the_hard_constraints(seed):
    before = odd_cluster(Random(seed))
    moves = balance(before)
    for partition, replicas in moves.items():
        previous = before.partitions[partition]
        assert len({*replicas}) == len(replicas) == len(previous)
        assert {*replicas} - {*previous} <= before.brokers.keys() - before.cordoned
        assert rack_count(before, replicas) >= rack_count(before, previous)
        assert find_obstacle(controller_of(before), previous, replicas) is None
    after = carried_out(before, moves)
    assert not any(
        after.open_brokers.issuperset(after.partitions[partition]) for partition in measure_skew(after).in_uneven_racks
    )
    assert balance(after) == {}


@pytest.mark.parametrize("seed", seeds(12, thorough=60))
def test_moving_topics_to_specified_brokers_copies_the_fewest_possible_replicas(seed):
    random = Random(seed)
    before = odd_cluster(random)._replace(cordoned=frozenset())
    allowed = random.sample(sorted(before.brokers), random.randint(1, len(before.brokers)))
    placement = Placement(frozenset(allowed), random.randint(1, len(allowed)))
    rule = TopicRule(placement.brokers, tuple(allowed[: random.randint(0, 1)]))
    before = before.with_policy(rules={topic: rule for topic, _ in before.partitions if topic != "t0"})
    placements = {partition: placement for partition in before.partitions if partition[0] != "t0"}
    moves = place(before, placements)
    assert moves.keys() <= placements.keys()
    for partition in placements:
        previous, replicas = before.partitions[partition], moves.get(partition, before.partitions[partition])
        assert len({*replicas} & placement.brokers) == len(replicas) == placement.factor
        assert len({*replicas} & {*previous}) == min(placement.factor, len({*previous} & placement.brokers))
        assert replicas[0] == next((b for b in (*rule.leaders, previous[0]) if b in replicas), replicas[0])
    assert place(carried_out(before, moves), placements) == {}


def test_balance_meets_all_goals_with_mixed_disk_sizes():
    before = uneven_cluster(2, partitions=600, brokers=6, large_disks=3)
    assert balance_of(carried_out(before, balance(before))).misses(MIXED_DISKS_GOAL) == {}


def test_balance_spreads_very_large_partitions_over_new_brokers_too():
    before = uneven_cluster(3, empty_brokers=3)
    huge = {TopicPartition("huge", partition): (partition, (partition + 1) % 6) for partition in range(6)}
    huge_size = sum(stored_bytes(before).values()) // 20
    sizes, rates = before.sizes | dict.fromkeys(huge, huge_size), before.rates | dict.fromkeys(huge, 0)
    before = before._replace(partitions=before.partitions | huge, sizes=sizes, rates=rates, disks={})
    after = before.after(balance(before))
    assert {broker for tp in huge for broker in after.partitions[tp]} == {*range(9)}
