"""No plan may cause uneven racks, an overfull directory mid-plan, a broken placement rule, or a demoted leader."""

from collections import Counter
from itertools import combinations
from random import Random

import pytest

from kcli.client.model import Broker, TopicPartition
from kcli.client.model.moves import LogDirectory, StoredReplica
from kcli.errors import Failure
from kcli.reassignments.model import Disk, PlacementRule, Release, ReplicaLayout
from kcli.reassignments.planner import equal_counts
from kcli.reassignments.planner.balancing import balance, copied_bytes
from kcli.reassignments.planner.balancing.skew import measure_skew
from kcli.reassignments.planner.replica_placement import apply_rules, drain, set_replication_factor, with_rules
from kcli.reassignments.planner.rule_violations import misplaced_partitions
from kcli.reassignments.rules.controller_rules import controller_of, find_obstacle
from kcli.reassignments.rules.directories import broker_disks, order_moves
from tests.support.sample_data.replica_layouts import text
from tests.support.thorough import seeds

GB = 10**9
T0 = TopicPartition("t", 0)


def cluster(racks, partitions, sizes=()):
    """Return a layout of topic t on brokers numbered from 0, one per character of `racks` (a dot means no rack)."""
    brokers = {number: Broker(number, "host", 9092, rack.strip(".") or None) for number, rack in enumerate(racks)}
    tps = [TopicPartition("t", index) for index in range(len(partitions))]
    return ReplicaLayout(brokers, dict(zip(tps, partitions, strict=True)), dict(zip(tps, sizes, strict=False)))


def in_turn(count, factor, brokers):
    return [tuple((index + step) % brokers for step in range(factor)) for index in range(count)]


def rack_counts(layout, replicas):
    return sorted(Counter(layout.brokers[broker].rack for broker in replicas).values(), reverse=True)


def are_racks_even(layout, moves, brokers):
    """Return whether every partition is spread across racks as evenly as any choice of these brokers allows."""
    return all(
        rack_counts(layout, replicas)
        == min(rack_counts(layout, choice) for choice in combinations(brokers, len(replicas)))
        for replicas in layout.after(moves).partitions.values()
    )


STRETCH_PLANS = {
    "balance": (in_turn(12, 4, 4), balance),
    "balance by replicas": (in_turn(12, 4, 4), equal_counts.balance),
    "repair": ([(0, 2, 4, 1), (1, 3, 5, 0)] * 3, balance),
    "drain": (in_turn(12, 4, 6), lambda layout: drain(layout, [5])),
    "more replicas": (in_turn(12, 2, 6), lambda layout: set_replication_factor(layout, "t", 4)),
    "fewer replicas": (in_turn(12, 6, 6), lambda layout: set_replication_factor(layout, "t", 4)),
}


@pytest.mark.parametrize("plan", STRETCH_PLANS)
def test_four_replicas_in_two_racks_are_split_evenly(plan):
    partitions, make_moves = STRETCH_PLANS[plan]
    layout = cluster("ababab", partitions)
    moves = make_moves(layout)
    assert moves
    assert are_racks_even(layout, moves, layout.brokers)


@pytest.mark.parametrize("seed", seeds(10, thorough=100))
def test_a_balance_leaves_racks_of_any_sizes_as_even_as_they_can_be(seed):
    random = Random(seed)
    racks = random.choices("abc", (4, 2, 1), k=random.randint(4, 8))
    layout = cluster(racks, [tuple(random.sample(range(len(racks)), random.randint(2, len(racks)))) for _ in range(9)])
    assert are_racks_even(layout, balance(layout), layout.brokers)


def test_rack_repair_respects_max_bytes():
    layout = cluster("aabb", [(0, 1)] * 4, [GB] * 4)
    moves = balance(layout, max_bytes=2 * GB)
    assert copied_bytes(layout, moves) == 2 * GB
    assert len(measure_skew(layout.after(moves)).in_uneven_racks) == 2


@pytest.mark.parametrize("state", ["dead", "cordoned", "excluded", "demoted"])
def test_balance_never_lists_a_broker_that_must_not_lead_as_first_or_second_replica(state):
    layout = cluster("....", [(0, 1, 2, 3)] * 12)._replace(release=Release.KRAFT_4_3)
    layout = {
        "dead": layout._replace(brokers={broker: layout.brokers[broker] for broker in (0, 1, 2)}),
        "cordoned": layout._replace(cordoned=frozenset({3})),
        "excluded": layout.with_policy(excluded=frozenset({3})),
        "demoted": layout.with_policy(demoted=frozenset({3})),
    }[state]
    after = layout.after(balance(layout))
    assert {broker for replicas in after.partitions.values() for broker in replicas[:2]} == {0, 1, 2}


PLANS = {
    "balance": balance,
    "balance by replicas": equal_counts.balance,
    "drain": lambda layout: drain(layout, [0]),
    "drain to": lambda layout: drain(layout, [0], successor=5),
    "set-rf": lambda layout: set_replication_factor(layout, "t", 3),
}


@pytest.mark.parametrize("plan", PLANS)
def test_no_plan_takes_a_topic_to_a_broker_that_its_rule_does_not_allow(plan):
    layout = with_rules(cluster("......", in_turn(12, 2, 3)), [PlacementRule("t", brokers=(0, 1, 2, 3))])
    assert {broker for replicas in PLANS[plan](layout).values() for broker in replicas} - {0, 1, 2} == {3}


def test_placement_rule_takes_precedence_over_rack_balance():
    layout = with_rules(cluster("aabb", [(0,)]), [PlacementRule("t", racks=("a",))])
    after = layout.after(set_replication_factor(layout, "t", 2))
    assert (after.partitions[T0], balance(after)) == ((0, 1), {})


@pytest.mark.parametrize("plan", PLANS)
def test_no_plan_lets_a_demoted_broker_lead(plan):
    layout = cluster("......", in_turn(12, 2, 3)).with_policy(demoted=frozenset({4, 5}))
    moves = PLANS[plan](layout)
    assert not {4, 5}.isdisjoint(broker for replicas in moves.values() for broker in replicas)
    assert {4, 5}.isdisjoint(replicas[0] for replicas in moves.values())


def test_a_demoted_broker_gets_no_partition_with_one_replica():
    layout = cluster("...", [(0,)] * 6).with_policy(demoted=frozenset({2}))
    assert {*balance(layout).values()} == {(1,)}


@pytest.mark.parametrize("plan", PLANS)
@pytest.mark.parametrize("release", Release)
@pytest.mark.parametrize("state", ["dead", "cordoned"])
def test_controller_can_complete_every_move_despite_a_dead_or_cordoned_broker(plan, release, state):
    layout = cluster("......", in_turn(12, 2, 3))._replace(release=release)
    if state == "dead":
        layout = layout._replace(brokers={broker: node for broker, node in layout.brokers.items() if broker != 2})
    else:
        layout = layout._replace(cordoned=frozenset({2}))
    moves = PLANS[plan](layout)
    assert moves
    assert not any(find_obstacle(controller_of(layout), layout.partitions[tp], moves[tp]) for tp in moves)


def test_on_kafka_4_4_a_reassigned_partition_also_moves_off_cordoned_brokers():
    layout = text("0:123 1:234", "1 2 3 4 5")._replace(cordoned=frozenset({2}), release=Release.KRAFT_4_4)
    assert {tp: {*replicas} for tp, replicas in drain(layout, [1]).items()} == {T0: {3, 4, 5}}
    assert {*drain(layout._replace(release=Release.KRAFT_4_3), [1])[T0]} == {2, 3, 5}
    assert set_replication_factor(layout, "t", 3) == {}


def test_a_balance_repairs_placement_rules_and_keeps_their_leaders():
    rules = [PlacementRule("t", racks=("b",), leaders=(3,))]
    layout = with_rules(cluster("aabb", in_turn(4, 2, 4)), rules)
    after = layout.after(balance(layout))
    assert {*after.partitions.values()} == {(3, 2)}
    assert apply_rules(after, rules) == {}


def test_brokers_reserved_for_a_small_topic_do_not_count_as_skew():
    layout = cluster("....", in_turn(4, 1, 2), [10 * GB] * 4)
    small = {TopicPartition("small", 0): (2,), TopicPartition("small", 1): (3,)}
    layout = layout._replace(partitions=layout.partitions | small, sizes=layout.sizes | dict.fromkeys(small, GB))
    rules = [PlacementRule("small", brokers=(2, 3)), PlacementRule(".*", brokers=(0, 1))]
    assert measure_skew(layout).overloads
    assert measure_skew(with_rules(layout, rules)).overloads == ()


def test_excluded_broker_keeps_its_replicas_and_gets_no_new_ones():
    layout = cluster(".....", in_turn(12, 2, 3)).with_policy(excluded=frozenset({0, 4}))
    moves = balance(layout)
    assert any(3 in replicas for replicas in moves.values())
    for tp, replicas in moves.items():
        before = layout.partitions[tp]
        assert (0 in replicas, replicas[0] == 0, 4 in replicas) == (0 in before, before[0] == 0, False)


def with_directories(layout, capacities):
    """Give each broker log directories of these sizes, and put each replica in the one with the most free space."""
    log_dirs = {}
    for broker, sizes in capacities.items():
        free = {f"/d{index}": size for index, size in enumerate(sizes)}
        stored = {path: [] for path in free}
        for tp in sorted(layout.partitions, key=layout.sizes.get, reverse=True):
            if broker in layout.partitions[tp]:
                path = max(free, key=free.get)
                free[path] -= layout.sizes[tp]
                stored[path].append(StoredReplica(*tp, layout.sizes[tp], 0, False))
        log_dirs[broker] = tuple(
            LogDirectory(path, 0, tuple(stored[path]), size, free[path]) for path, size in zip(free, sizes, strict=True)
        )
    return layout._replace(log_dirs=log_dirs, disks=broker_disks(log_dirs))


def highest_fill(layout, moves):
    """Return the highest usage that a new replica causes in any directory, if the moves run one at a time."""
    order = order_moves(layout, moves)
    assert not order.blocked
    directories = {
        (broker, log_dir.path): log_dir for broker, log_dirs in layout.log_dirs.items() for log_dir in log_dirs
    }
    used = {place: log_dir.total_bytes - log_dir.usable_bytes for place, log_dir in directories.items()}
    places = {(stored[:2], place[0]): place for place, log_dir in directories.items() for stored in log_dir.replicas}
    fills = [0.0]
    for target in order.targets:
        for broker, path in zip(target.replicas, target.log_dirs, strict=True):
            if broker not in layout.partitions[target.topic_partition]:
                place = (broker, "/d0" if len(layout.log_dirs[broker]) == 1 else path)
                used[place] += layout.sizes[target.topic_partition]
                fills.append(used[place] / directories[place].total_bytes)
        for broker in {*layout.partitions[target.topic_partition]} - {*target.replicas}:
            used[places[target.topic_partition, broker]] -= layout.sizes[target.topic_partition]
    return max(fills)


def test_replica_is_not_moved_to_a_broker_if_it_fits_in_none_of_its_log_dirs():
    layout = with_directories(cluster("..", [(0,)] * 4, [15 * GB] * 4), {0: [80 * GB], 1: [10 * GB] * 8})
    assert balance(layout) == {}
    assert measure_skew(layout).overloads[0].without_room == (1,)
    with pytest.raises(Failure, match="would fill every disk beyond 95% on all eligible brokers: 1"):
        drain(layout, [0])


def test_plan_specifies_the_log_directory_that_has_space():
    layout = cluster("..", [(0,), (1,)], [20 * GB, 45 * GB])
    layout = with_directories(layout, {0: [60 * GB], 1: [60 * GB, 60 * GB]})
    assert [target.log_dirs for target in order_moves(layout, drain(layout, [0])).targets] == [("/d1",)]


def test_empty_replicas_leave_the_log_directory_choice_to_the_broker():
    layout = with_directories(cluster("..", [(0,), (0,)], [0, 0]), {0: [GB], 1: [GB, 2 * GB]})
    assert {target.log_dirs for target in order_moves(layout, drain(layout, [0])).targets} == {("any",)}


def test_drain_fails_and_reports_the_disk_if_the_replacement_broker_lacks_space():
    layout = with_directories(cluster("..", [(0,)], [20 * GB]), {0: [60 * GB], 1: [20 * GB]})
    with pytest.raises(Failure, match=r"no safe order: with t-0, /d0 on broker 1 would be 1.0 GB above 95%"):
        drain(layout, [0], successor=1)


def test_balance_respects_the_policys_max_disk():
    layout = cluster("..", [(0,)] * 8, [10 * GB] * 8)._replace(
        disks={0: Disk(100 * GB, 20 * GB), 1: Disk(100 * GB, 100 * GB)}
    )
    assert [copied_bytes(layout, balance(layout.with_policy(max_disk=limit))) for limit in (0.95, 0.25)] == [
        40 * GB,
        20 * GB,
    ]


@pytest.mark.parametrize("seed", seeds(12, thorough=100))
@pytest.mark.slow
def test_balance_of_nearly_full_directories_never_exceeds_max_disk_midway(seed):
    random = Random(seed)
    partitions = [tuple(random.sample(range(5), 2)) for _ in range(14)]
    layout = cluster(".....", partitions, [random.randint(5, 30) * GB for _ in partitions])
    layout = layout._replace(rates={tp: random.randint(1, 9) * 10**6 for tp in layout.partitions})
    stored = [
        sum(layout.sizes[tp] for tp, replicas in layout.partitions.items() if broker in replicas) for broker in range(5)
    ]
    capacity = 2 * max(stored)
    layout = with_directories(layout, {broker: random.choice(([capacity], [capacity // 2] * 2)) for broker in range(5)})
    max_disk = 1.15 * sum(stored) / (5 * capacity)
    layout = layout.with_policy(max_disk=max_disk)
    assert highest_fill(layout, balance(layout)) <= max_disk


def test_a_balance_searches_again_if_its_first_result_has_no_safe_order():
    brokers = "034 024 042 142 412 342 102 130 321 024 142 142 130 321 204 401"
    sizes_gb = [35, 15, 25, 30, 10, 10, 40, 40, 15, 25, 30, 15, 30, 20, 45, 45]
    rates_mb = [8, 4, 3, 6, 1, 1, 2, 3, 9, 6, 8, 2, 2, 3, 9, 6]
    layout = cluster(".....", [tuple(map(int, digits)) for digits in brokers.split()], [size * GB for size in sizes_gb])
    layout = layout._replace(rates={tp: rate * 10**6 for tp, rate in zip(layout.partitions, rates_mb, strict=True)})
    layout = with_directories(layout, {broker: [300 * GB] for broker in range(5)}).with_policy(max_disk=0.91)
    assert 0 < highest_fill(layout, balance(layout)) <= 0.91


@pytest.mark.parametrize("racks", ["abcd", "aabb"])
@pytest.mark.parametrize("planner", ["place", "balance"])
def test_a_leader_of_a_rule_gets_a_replica_of_every_partition(racks, planner):
    rules = [PlacementRule("t", leaders=(3,))]
    layout = with_rules(cluster(racks, [(0, 2), (1, 2), (2, 0), (0, 3)]), rules)
    assert len(misplaced_partitions(layout)) == 4
    after = layout.after(apply_rules(layout, rules) if planner == "place" else balance(layout))
    assert {replicas[0] for replicas in after.partitions.values()} == {3}
    assert {len({*map(layout.rack, replicas)}) for replicas in after.partitions.values()} == {2}
    assert (misplaced_partitions(after), apply_rules(after, rules)) == ([], {})


@pytest.mark.parametrize(("max_bytes", "leader"), [(GB, 3), (GB - 1, 0)])
def test_a_leader_of_a_rule_gets_a_replica_that_just_fits_the_limit_of_bytes(max_bytes, leader):
    layout = with_rules(cluster("....", [(0, 1)], [GB]), [PlacementRule("t", leaders=(3,))])
    assert layout.after(balance(layout, max_bytes=max_bytes)).partitions[T0][0] == leader


def test_a_leader_in_maintenance_gets_no_replica():
    rules = [PlacementRule("t", leaders=(3,))]
    layout = with_rules(cluster("abcd", [(0, 1)]), rules).with_policy(drained=frozenset({3}))
    assert (misplaced_partitions(layout), apply_rules(layout, rules)) == ([], {})
