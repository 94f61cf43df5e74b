"""A plan for named topics spreads them as evenly as racks, rules and its permitted moves allow."""

from collections import Counter
from collections.abc import Iterable, Sequence
from itertools import combinations
from random import Random

import pytest

from kcli.client.model import Broker, TopicPartition
from kcli.reassignments.model import Disk, Moves, PlacementRule, ReplicaLayout, Replicas
from kcli.reassignments.planner import balancing, obstacles, topic_spread
from kcli.reassignments.planner.balance_scope import BalanceScope
from kcli.reassignments.planner.comparison import compare
from kcli.reassignments.planner.replica_placement import apply_rules, set_replication_factor, with_rules
from tests.support.sample_data.replica_layouts import text
from tests.support.sample_data.uneven_clusters import carried_out, stored_bytes
from tests.support.thorough import seeds

GB = 10**9
NAMED = frozenset({"orders"})


def random_cluster(seed: int, factor: int) -> ReplicaLayout:
    """Return a cluster whose other topic tempts a planner to use `orders` as ballast. Racks and disks may differ."""
    random = Random(seed)
    rack_count = random.choice((0, 2, 3))
    brokers = {
        number: Broker(number, "host", 9092, f"rack-{number % rack_count}" if rack_count else None)
        for number in range(random.randint(4, 6))
    }
    layout = ReplicaLayout(brokers, {})
    choices = evenly_racked(layout, brokers, factor)
    crowded = random.sample(choices, min(3, len(choices)))
    partitions = {}
    # The planner skips its slowest step, the annealing, above 200 partitions.
    for topic, count in (("orders", random.randint(3, 8)), ("other", 200 if seed % 8 else 10)):
        for number in range(count):
            partitions[TopicPartition(topic, number)] = tuple(random.sample(random.choice(crowded), factor))
    sizes = {partition: random.randint(1, 20) * GB for partition in partitions}
    layout = layout._replace(partitions=partitions, sizes=sizes, rates={tp: sizes[tp] // 50_000 for tp in sizes})
    capacities = {broker: random.choice((10_000, 10_000, 20_000)) * GB for broker in brokers}
    stored = stored_bytes(layout)
    return layout._replace(disks={broker: Disk(size, size - stored[broker]) for broker, size in capacities.items()})


def evenly_racked(layout: ReplicaLayout, brokers: Iterable[int], factor: int) -> list[Replicas]:
    """Return the sets of `factor` brokers that are spread over the racks as evenly as possible."""
    sets = [*combinations(brokers, factor)]
    crowding = {replicas: unevenness([[*map(layout.rack, replicas)]]) for replicas in sets}
    return [replicas for replicas in sets if crowding[replicas] == min(crowding.values())]


def unevenness(holders: Iterable[Sequence[object]]) -> int:
    """Return the sum of the squared counts, which is lowest for the most even ones."""
    return sum(count**2 for count in Counter(holder for group in holders for holder in group).values())


def least_unevenness(choices_by_partition: Iterable[Sequence[Replicas]]) -> int:
    """Try every combination of the partitions' choices."""
    outcomes: set[Replicas] = {()}
    for choices in choices_by_partition:
        outcomes = {tuple(sorted(outcome + choice)) for outcome in outcomes for choice in choices}
    return min(unevenness([outcome]) for outcome in outcomes)


def orders(layout: ReplicaLayout) -> list[Replicas]:
    return [replicas for (topic, _), replicas in sorted(layout.partitions.items()) if topic == "orders"]


def balance_orders(layout: ReplicaLayout, *, leaders_only: bool = False) -> Moves:
    return balancing.balance(layout.with_policy(spread=NAMED), topics=NAMED, leaders_only=leaders_only)


def assert_most_even_leaders(partitions: Sequence[Replicas]) -> None:
    choices = [[(broker,) for broker in replicas] for replicas in partitions]
    assert unevenness(replicas[:1] for replicas in partitions) == least_unevenness(choices)


@pytest.mark.parametrize("seed", seeds(16, thorough=400))
def test_balance_spreads_a_named_topic_as_evenly_as_the_racks_allow(seed: int) -> None:
    layout = random_cluster(seed, factor=2)
    moves = balance_orders(layout)
    after = orders(layout.after(moves))
    assert {topic for topic, _ in moves} <= NAMED
    assert unevenness(after) == least_unevenness([evenly_racked(layout, layout.brokers, 2)] * len(after))
    assert_most_even_leaders(after)
    assert balancing.copied_bytes(layout.after(moves), balance_orders(carried_out(layout, moves))) == 0


@pytest.mark.parametrize("seed", seeds(16, thorough=400))
def test_balancing_only_leaders_spreads_those_of_a_named_topic(seed: int) -> None:
    layout = random_cluster(seed, factor=3)
    assert_most_even_leaders(orders(layout.after(balance_orders(layout, leaders_only=True))))


@pytest.mark.parametrize("seed", seeds(16, thorough=400))
@pytest.mark.parametrize(("old_factor", "factor"), [(1, 3), (2, 3), (3, 2)])
def test_set_rf_spreads_a_topic_as_evenly_as_its_fewest_copies_allow(seed: int, old_factor: int, factor: int) -> None:
    layout = random_cluster(seed, old_factor)
    after = orders(layout.after(set_replication_factor(layout, "orders", factor)))
    permitted = []
    for old, new in zip(orders(layout), after, strict=True):
        candidates = evenly_racked(layout, layout.brokers, factor)
        permitted.append([c for c in candidates if len({*c} & {*old}) == min(old_factor, factor) and new[0] in c])
    assert all(tuple(sorted(new)) in choices for new, choices in zip(after, permitted, strict=True))
    assert unevenness(after) == least_unevenness(permitted)


@pytest.mark.parametrize("seed", seeds(16, thorough=400))
def test_place_spreads_the_replicas_and_leaders_that_it_moves(seed: int) -> None:
    layout = random_cluster(seed, factor=2)
    new_brokers = {number: Broker(number, "host", 9092, f"rack-{number}") for number in (7, 8, 9)}
    layout = layout._replace(brokers={**layout.brokers, **new_brokers})
    after = orders(layout.after(apply_rules(layout, [PlacementRule("orders", brokers=(7, 8, 9))])))
    assert unevenness(after) == least_unevenness([[(7, 8), (7, 9), (8, 9)]] * len(after))
    assert_most_even_leaders(after)


def test_place_hands_over_the_leadership_of_a_partition_that_it_moves_anyway() -> None:
    layout = text("0:14 1:14 2:14")
    moves = apply_rules(layout, [PlacementRule("t", brokers=(1, 2, 3))])
    assert sorted(replicas[0] for replicas in moves.values()) == [1, 2, 3]


def test_a_lower_factor_keeps_a_follower_that_is_in_sync_even_if_the_topic_is_less_even() -> None:
    layout = text("0:123 1:123")
    layout = layout._replace(isr=dict.fromkeys(layout.partitions, (1, 2)))
    assert [*set_replication_factor(layout, "t", 2).values()] == [(1, 2), (1, 2)]


def with_disks(layout: ReplicaLayout, *used_percent: int) -> ReplicaLayout:
    disks = {broker: Disk(100 * GB, (100 - used) * GB) for broker, used in enumerate(used_percent, start=1)}
    return layout._replace(disks=disks, sizes=dict.fromkeys(layout.partitions, GB)).with_policy(spread=frozenset("t"))


@pytest.mark.parametrize(
    ("used_percent", "count"),
    [((50, 50, 50, 90), 0), ((50, 50, 50, 78), 0), ((50, 50, 50, 76), 3), ((85, 85, 85, 85), 3)],
)
def test_a_disk_that_would_be_nearly_full_and_fuller_than_the_others_gets_nothing(
    used_percent: tuple[int, ...], count: int
) -> None:
    layout = with_disks(text("0:12 1:23 2:31 3:12 4:23 5:31"), *used_percent)
    assert sum(4 in replicas for replicas in balancing.balance(layout).values()) == count


def test_saving_copies_does_not_undo_the_spread_over_the_other_disks() -> None:
    """Moves of empty partitions are worth no bytes, so only the bounds of the annealing keep them."""
    layout = with_disks(text("0:1 1:1 2:1 3:1 4:1 5:1 6:1"), 50, 50, 50, 90)
    sizes = (3, 0, 3, 5, 0, 2, 5)
    layout = layout._replace(sizes={partition: GB * sizes[partition.partition] for partition in layout.partitions})
    after = layout.after(balancing.balance(layout))
    assert sorted(Counter(after.partitions.values()).values()) == [2, 2, 3]


def test_a_nearly_full_disk_gets_new_replicas_only_if_racks_require_it() -> None:
    def new_replicas(brokers: str) -> list[int]:
        layout = with_disks(text("0:12 1:21", brokers), 50, 50, 50, 90)
        return [replicas[2] for replicas in set_replication_factor(layout, "t", 3).values()]

    assert new_replicas("1a 2b 3c 4c") == [3, 3]
    assert new_replicas("1a 2b 3b 4c") == [4, 4]


@pytest.mark.parametrize(
    ("expression", "excluded", "named"),
    [("a", (), "a"), ("[ab]", ("b",), "a"), ("a,b,c", (), "abc"), (".*", (), ""), (".*", ("a",), ""), (None, (), "")],
)
def test_a_pattern_for_all_topics_names_none(expression: str | None, excluded: tuple[str, ...], named: str) -> None:
    layout = text("")._replace(partitions={TopicPartition(topic, 0): (1,) for topic in "abc"})
    assert BalanceScope(None, None, expression, excluded, frozenset(), frozenset()).named_topics(layout) == {*named}


@pytest.mark.parametrize(
    ("layout", "reason"),
    [
        (text("0:12 1:21 2:34 3:43 4:12"), None),
        (text("0:12 1:21"), "the command's limit"),
        (text("0:12 1:12 2:34 3:34"), "the command's limit"),
        (text("0:1 1:1 2:2"), "the command's limit"),
        (with_disks(text("0:12 1:23 2:31"), 50, 50, 50, 90), "no further replica goes to broker 4, where"),
        (text("0:12 1:31 2:41", "1a 2b 3b 4b"), "each partition is spread over the racks"),
        (text("0:12 1:23 2:31 3:41 4:23").with_policy(excluded=frozenset({4})), "it has replicas on broker 4"),
        (with_rules(text("0:12 1:12"), [PlacementRule("t", brokers=(1, 2), leaders=(1,))]), "a placement rule chooses"),
    ],
)
def test_the_preview_says_why_a_named_topic_stays_uneven(layout: ReplicaLayout, reason: str | None) -> None:
    layout = layout.with_policy(spread=frozenset("t"))
    comparison = compare(layout, layout)
    reasons = [
        *topic_spread.reasons(topic_spread.named_topics(comparison), comparison, lambda _: "the command's limit")
    ]
    assert len(reasons) == (reason is not None)
    assert all(sentence.startswith(f"t stays uneven: {reason}") for sentence in reasons)


def test_a_plan_that_spreads_another_topic_much_less_evenly_gets_a_warning() -> None:
    def warnings(after: str) -> list[str]:
        return [*topic_spread.widening_warnings(compare(text("0:12 1:21 2:34 3:43 4:12"), text(after)), named=())]

    assert warnings("0:12 1:21 2:34 3:43 4:13") == []
    assert warnings("0:12 1:21 2:34 3:41 4:13") == []
    assert warnings("0:12 1:21 2:31 3:41 4:12") == ["the replicas of t would be spread less evenly than now"]


@pytest.mark.parametrize(("capacity", "is_blamed"), [(10 * GB, True), (100 * GB, False)])
def test_the_preview_says_that_the_spread_overloads_a_small_disk(capacity: int, is_blamed: bool) -> None:
    layout = with_disks(text("0:12 1:23 2:31 3:12 4:23 5:31"), 4, 4, 4, 0)
    layout = layout._replace(disks={**layout.disks, 4: Disk(capacity, capacity)})
    advice = " ".join(obstacles.missed_goals(compare(layout, layout.after(balancing.balance(layout))), "--topic"))
    assert ("--exclude-brokers 4" in advice) == is_blamed
    assert "Add partitions" not in advice
