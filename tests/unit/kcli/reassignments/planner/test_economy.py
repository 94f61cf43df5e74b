"""Balance plans copy little data: measurement noise moves nothing, and small clusters copy close to the minimum."""

from itertools import product
from random import Random

import pytest

from kcli.client.model import Broker, TopicPartition
from kcli.reassignments.model import ReplicaLayout, TopicRule
from kcli.reassignments.planner.balancing import balance, copied_bytes
from kcli.reassignments.planner.balancing.noise import standing, worth_in_bytes
from kcli.reassignments.planner.balancing.numbered import NumberedLayout
from kcli.reassignments.planner.balancing.replicas import ReplicaAssignment
from tests.support.sample_data.uneven_clusters import (
    balance_of,
    carried_out,
    copied_share,
    stored_bytes,
    uneven_cluster,
    with_noise,
)
from tests.support.thorough import seeds

GB = 10**9


def equal_partitions(brokers, partitions, size=10 * GB, rate=10**6):
    replicas = {TopicPartition("t", index): assigned for index, assigned in enumerate(partitions)}
    return ReplicaLayout(
        {broker: Broker(broker, "host", 9092) for broker in range(brokers)},
        replicas,
        dict.fromkeys(replicas, size),
        rates=dict.fromkeys(replicas, rate),
    )


def with_heavy_partition(layout, field):
    amounts = getattr(layout, field)
    return layout._replace(disks={}, **{field: amounts | {next(iter(amounts)): sum(amounts.values()) // 2}})


OUT_OF_REACH = {
    "16 replicas for 3 brokers": lambda seed: equal_partitions(3, [(0, 1), (1, 0)] * 4),
    "few partitions": lambda seed: uneven_cluster(seed, 20, 6, empty_brokers=1),
    "few for 12 brokers": lambda seed: uneven_cluster(seed, 210, 12, empty_brokers=3),
    "a giant partition": lambda seed: with_heavy_partition(uneven_cluster(seed, 210), "sizes"),
    "a hot partition": lambda seed: with_heavy_partition(uneven_cluster(seed, 210), "rates"),
}


@pytest.mark.parametrize("seed", seeds(1, thorough=5))
@pytest.mark.parametrize("kind", OUT_OF_REACH)
@pytest.mark.slow
def test_small_measurement_changes_cause_almost_no_moves_in_an_unbalanceable_cluster(kind, seed):
    before = OUT_OF_REACH[kind](seed)
    after = carried_out(before, balance(before))
    noisy = with_noise(after, Random(seed))
    assert copied_share(noisy, balance(noisy)) <= 0.01


def test_balance_ignores_a_disk_versus_traffic_tradeoff_within_measurement_error():
    giant = TopicPartition("giant", 0)

    def standing_with(partitions_beside_giant):
        assignments = [(1,)] * partitions_beside_giant + [(0,)] * (72 - partitions_beside_giant)
        layout = equal_partitions(2, assignments, size=5 * GB, rate=50_000)
        layout = layout._replace(
            partitions={**layout.partitions, giant: (1,)},
            sizes={**layout.sizes, giant: 400 * GB},
            rates={**layout.rates, giant: 2 * 10**6},
        )
        numbered = NumberedLayout(layout, layout.open_brokers)
        return standing(numbered, ReplicaAssignment(numbered))

    assert worth_in_bytes(standing_with(18), standing_with(20)) == 0
    assert worth_in_bytes(standing_with(18), standing_with(24)) > 0


def test_new_broker_is_filled_even_if_no_other_exceeds_the_tolerance():
    before = equal_partitions(26, [(index % 25,) for index in range(625)])
    assert stored_bytes(before.after(balance(before)))[25] >= 230 * GB


def test_the_counts_of_nearly_empty_partitions_become_even():
    before = equal_partitions(4, [(0,), (1,), (2,)] * 2, size=500, rate=0)
    assert (3,) in balance(before).values()


def test_a_wider_tolerance_copies_less():
    before = uneven_cluster(1, empty_brokers=3)
    relaxed = before.with_policy(tolerance=0.2)
    moves = balance(relaxed)
    assert 1.05 < balance_of(before.after(moves)).disk <= 1.2
    assert copied_bytes(before, moves) < copied_bytes(before, balance(before))
    assert balance(carried_out(relaxed, moves)) == {}


def fewest_bytes_for(layout, result):
    """Return the bytes copied by the cheapest plan whose peaks and counts are as good as `result`'s, by brute force."""

    def measures(brokers):
        sizes, rates, counts = ([0] * len(layout.brokers) for _ in range(3))
        for tp, broker in zip(layout.partitions, brokers, strict=True):
            sizes[broker] += layout.sizes[tp]
            rates[broker] += layout.rates[tp]
            counts[broker] += 1
        return max(sizes), max(rates), max(counts), -min(counts)

    bounds = measures([replicas[0] for replicas in result.partitions.values()])
    return min(
        copied_bytes(layout, {tp: (broker,) for tp, broker in zip(layout.partitions, brokers, strict=True)})
        for brokers in product(layout.brokers, repeat=len(layout.partitions))
        if all(value <= bound for value, bound in zip(measures(brokers), bounds, strict=True))
    )


@pytest.mark.parametrize("seed", seeds(6, thorough=30))
@pytest.mark.slow
def test_a_small_cluster_copies_little_more_than_the_optimum(seed):
    random = Random(seed)
    layout = equal_partitions(3, [(random.choice((0, 0, 1, 1, 2)),) for _ in range(9)])
    layout = layout._replace(
        sizes={tp: random.randint(10, 99) * GB for tp in layout.partitions},
        rates={tp: random.randint(10, 99) * 10**5 for tp in layout.partitions},
    )
    moves = balance(layout)
    assert copied_bytes(layout, moves) <= 1.2 * fewest_bytes_for(layout, layout.after(moves))


def test_balance_that_fixes_one_placement_violation_moves_no_other_replicas():
    layout = equal_partitions(3, [(0, 1), (1, 0)] * 4)
    settled = layout.after(balance(layout))
    for seed in range(3):
        noisy = with_noise(settled, Random(seed)).after({TopicPartition("new", 0): (0,)})
        noisy = noisy._replace(sizes=noisy.sizes | {TopicPartition("new", 0): 1000})
        noisy = noisy.with_policy(rules={"new": TopicRule(frozenset({1}))})
        assert copied_bytes(noisy, balance(noisy)) == 1000
