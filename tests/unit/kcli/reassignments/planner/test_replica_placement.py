"""Plans of moves: they are valid, copy as little as possible, respect racks, and need no second plan."""

from collections.abc import Callable
from itertools import combinations, product

import pytest
from hypothesis import assume, example, given, settings
from hypothesis import strategies as st

from kcli.client.model import Broker, TopicPartition
from kcli.errors import Failure
from kcli.reassignments.model import PlacementRule, ReplicaLayout, Replicas
from kcli.reassignments.planner.equal_counts import balance, balance_leaders
from kcli.reassignments.planner.replica_placement import BrokerLoads, apply_rules, drain, set_replication_factor
from tests.support.sample_data.replica_layouts import text
from tests.support.thorough import tries

RACKS = ("a", "b", "c", None)


@st.composite
def layouts(draw: st.DrawFn, brokers: int = 6, partitions: int = 8, racks: bool = True) -> ReplicaLayout:
    ids = range(1, draw(st.integers(2, brokers)) + 1)
    rack = st.sampled_from(RACKS if racks else (None,))
    assignments: dict[TopicPartition, Replicas] = {}
    sizes = {}
    for index in range(draw(st.integers(1, partitions))):
        tp = TopicPartition(draw(st.sampled_from(["orders", "audit"])), index)
        assignments[tp] = tuple(
            draw(st.lists(st.sampled_from(ids), min_size=1, max_size=min(4, len(ids)), unique=True))
        )
        sizes[tp] = draw(st.integers(0, 100))
    return ReplicaLayout({number: Broker(number, f"h{number}", 9092, draw(rack)) for number in ids}, assignments, sizes)


def moves_text(moves: dict[TopicPartition, Replicas]) -> str:
    return " ".join(f"{tp[1]}:{''.join(map(str, moves[tp]))}" for tp in sorted(moves))


def copies(layout: ReplicaLayout, moves: dict[TopicPartition, Replicas]) -> int:
    return sum(len({*replicas} - {*layout.partitions[tp]}) for tp, replicas in moves.items())


def racks_of(layout: ReplicaLayout, replicas: Replicas) -> int:
    return len({layout.rack(broker) for broker in replicas})


def check_moves(layout: ReplicaLayout, moves: dict[TopicPartition, Replicas]) -> None:
    for tp, replicas in moves.items():
        assert len({*replicas}) == len(replicas), "a duplicate broker"
        assert {*replicas} <= layout.brokers.keys() | {*layout.partitions[tp]}, "an unknown broker"
        assert replicas != layout.partitions[tp], "a move without a change"


@given(layouts(), st.data())
def test_a_drained_broker_is_empty_and_nothing_else_moves(layout: ReplicaLayout, data: st.DataObject) -> None:
    leaving = data.draw(st.sampled_from(sorted(layout.brokers)))
    assume(all(len(replicas) < len(layout.brokers) for replicas in layout.partitions.values() if leaving in replicas))
    moves = drain(layout, [leaving])
    after = layout.after(moves)
    check_moves(layout, moves)
    assert not any(leaving in replicas for replicas in after.partitions.values())
    assert moves.keys() == {tp for tp, replicas in layout.partitions.items() if leaving in replicas}
    assert all(len(replicas) == len(layout.partitions[tp]) for tp, replicas in moves.items())
    assert copies(layout, moves) == len(moves), "one new replica for each removed one"
    assert drain(after, [leaving]) == {}


@given(layouts(), st.integers(1, 4))
def test_a_new_replication_factor_copies_as_little_as_possible(layout: ReplicaLayout, factor: int) -> None:
    assume(factor <= len(layout.brokers))
    moves = set_replication_factor(layout, ".*", factor)
    check_moves(layout, moves)
    after = layout.after(moves)
    assert all(len(replicas) == factor for replicas in after.partitions.values())
    assert copies(layout, moves) == sum(max(0, factor - len(replicas)) for replicas in layout.partitions.values())
    assert all(
        replicas[0] == layout.partitions[tp][0]
        for tp, replicas in moves.items()
        if len(replicas) >= 2 and len(replicas) > len(layout.partitions[tp])
    )
    assert set_replication_factor(after, ".*", factor) == {}


@given(layouts())
def test_new_replica_goes_to_an_unused_rack_if_there_is_one(layout: ReplicaLayout) -> None:
    factor = min(3, len(layout.brokers))
    moves = set_replication_factor(layout, ".*", factor)
    racks = len({layout.rack(broker) for broker in layout.brokers})
    for tp, replicas in moves.items():
        before = layout.partitions[tp]
        if len(before) <= factor:
            assert racks_of(layout, replicas) == min(racks, racks_of(layout, before) + factor - len(before))
        else:
            assert racks_of(layout, replicas) == min(racks_of(layout, before), factor)


def best_balance(layout: ReplicaLayout) -> int:
    """Return the smallest number of copies that gives an even balance, by brute force."""
    tps = sorted(layout.partitions)
    low, more = divmod(sum(map(len, layout.partitions.values())), len(layout.brokers))
    even = sorted([low] * (len(layout.brokers) - more) + [low + 1] * more)
    fewest = None
    for assignments in product(*(combinations(layout.brokers, len(layout.partitions[tp])) for tp in tps)):
        counts = dict.fromkeys(layout.brokers, 0)
        for replicas in assignments:
            for broker in replicas:
                counts[broker] += 1
        if sorted(counts.values()) == even:
            needed = sum(
                len({*replicas} - {*layout.partitions[tp]}) for tp, replicas in zip(tps, assignments, strict=True)
            )
            fewest = needed if fewest is None else min(fewest, needed)
    assert fewest is not None
    return fewest


@settings(max_examples=tries(20, thorough=60))
@given(layouts(brokers=4, partitions=4, racks=False))
def test_balance_needs_as_few_copies_as_any_plan(layout: ReplicaLayout) -> None:
    moves = balance(layout)
    check_moves(layout, moves)
    counts = BrokerLoads(layout.after(moves)).replicas.values()
    assert max(counts) - min(counts) <= 1
    assert copies(layout, moves) == best_balance(layout)
    assert all(len(replicas) == len(layout.partitions[tp]) for tp, replicas in moves.items())


@given(layouts())
@example(text("0:12 1:12 2:12 3:12 4:23 5:123", "1a 2b 3b"))
def test_balance_respects_racks_and_a_second_run_moves_nothing(layout: ReplicaLayout) -> None:
    moves = balance(layout)
    check_moves(layout, moves)
    for tp, replicas in moves.items():
        assert racks_of(layout, replicas) >= racks_of(layout, layout.partitions[tp])
    before, after = (BrokerLoads(candidate).replicas.values() for candidate in (layout, layout.after(moves)))
    assert max(after) - min(after) <= max(1, max(before) - min(before))
    assert balance(layout.after(moves)) == {}


def best_leaders(layout: ReplicaLayout) -> list[int]:
    """Return the most even leader counts, largest first, by brute force."""
    best = None
    for replicas in product(*layout.partitions.values()):
        counts = sorted((replicas.count(broker) for broker in layout.brokers), reverse=True)
        best = counts if best is None else min(best, counts)
    assert best is not None
    return best


@settings(max_examples=tries(20, thorough=60))
@given(layouts(brokers=4, partitions=5))
def test_leaders_are_as_even_as_replicas_allow(layout: ReplicaLayout) -> None:
    moves = balance_leaders(layout)
    check_moves(layout, moves)
    assert copies(layout, moves) == 0
    assert sorted(BrokerLoads(layout.after(moves)).leaders.values(), reverse=True) == best_leaders(layout)
    assert balance_leaders(layout.after(moves)) == {}


@pytest.mark.parametrize(
    ("assignments", "brokers", "leaving", "moves"),
    [
        # Broker 2 leads a partition already, so the new replica takes over.
        ("0:12 1:23", "1 2 3 4", (1,), "0:42"),
        ("0:21 1:23", "1 2 3", (1,), "0:23"),
        # The new replica is in the rack that the partition loses.
        ("0:123", "1a 2b 3c 4a 5b", (1,), "0:423"),
        ("0:1 1:1 2:1", "1 2 3", (1,), "0:2 1:3 2:2"),
    ],
)
def test_several_brokers_can_be_drained(assignments: str, brokers: str, leaving: tuple[int, ...], moves: str) -> None:
    assert moves_text(drain(text(assignments, brokers), leaving)) == moves


def test_drain_moves_replicas_to_the_specified_replacement_broker() -> None:
    assert moves_text(drain(text("0:12 1:21 2:23"), [1], successor=4)) == "0:42 1:24"


def test_drain_picks_another_broker_if_the_replacement_already_hosts_the_partition() -> None:
    assert moves_text(drain(text("0:21 1:31", "1 2 3"), [1], successor=2)) == "0:23 1:32"


@given(layouts(), st.integers(1, 4), st.integers(1, 6))
def test_a_cordoned_broker_gets_no_replica(layout: ReplicaLayout, factor: int, cordoned: int) -> None:
    layout = layout._replace(cordoned=frozenset({cordoned} & layout.brokers.keys()))
    plans = [balance(layout)]
    if factor < len(layout.brokers):
        plans.append(set_replication_factor(layout, ".*", factor))
    if max(map(len, layout.partitions.values())) < len(layout.brokers) - 1:
        plans.append(drain(layout, [1]))
    for moves in plans:
        check_moves(layout, moves)
        assert all(cordoned in layout.partitions[tp] for tp, replicas in moves.items() if cordoned in replicas)


def test_replicas_that_are_out_of_sync_are_removed_first() -> None:
    layout = text("0:123")._replace(isr={TopicPartition("t", 0): (1, 3)})
    assert moves_text(set_replication_factor(layout, "t", 2)) == "0:13"


def test_large_partitions_are_spread_first() -> None:
    layout = text("0:1 1:1 2:1 3:1", "1 2 3", "0:1 1:100 2:1 3:100")
    after = layout.after(drain(layout, [1]))
    assert BrokerLoads(after).bytes == {1: 0, 2: 101, 3: 101}


def test_partitions_are_placed_by_rules() -> None:
    layout = text("0:12 1:34 2:12", "1a 2a 3b 4b")
    rules = [PlacementRule("t", racks=("b",), leaders=(4,)), PlacementRule(".*", brokers=(1,))]
    assert moves_text(apply_rules(layout, rules)) == "0:43 1:43 2:43"
    assert apply_rules(layout.after(apply_rules(layout, rules)), rules) == {}
    assert moves_text(apply_rules(layout, [PlacementRule("t", factor=1)])) == "0:1 1:3 2:1"
    assert apply_rules(layout, [PlacementRule("other", brokers=(1,))]) == {}


@pytest.mark.parametrize(
    ("plan", "words"),
    [
        (lambda layout: drain(layout, [1, 2, 3]), "t-0 cannot have 2 replica(s): 1 broker(s) are eligible"),
        (lambda layout: drain(layout, [9]), "Unknown broker id 9"),
        (
            lambda layout: set_replication_factor(layout, "t", 5),
            "t-0 cannot have 5 replica(s): 4 broker(s) are eligible",
        ),
        (
            lambda layout: set_replication_factor(layout, "t", 0),
            "t-0 cannot have 0 replica(s): 4 broker(s) are eligible",
        ),
        (lambda layout: set_replication_factor(layout, "none", 2), "No topic matches 'none'"),
        (
            lambda layout: set_replication_factor(layout, "(", 2),
            "'(' is not a regular expression: missing ), unterminated subpattern",
        ),
        (lambda layout: apply_rules(layout, [PlacementRule("t", brokers=(7,))]), "Unknown broker id 7"),
        (
            lambda layout: apply_rules(layout, [PlacementRule("t", racks=("z",))]),
            "t-0 cannot have 2 replica(s): 0 broker(s) are eligible",
        ),
    ],
)
def test_impossible_plans_are_rejected(plan: Callable[[ReplicaLayout], object], words: str) -> None:
    with pytest.raises(Failure) as rejected:
        plan(text("0:12 1:23"))
    assert rejected.value.message.startswith(words)


def test_an_impossible_drain_does_not_advise_a_lower_replication_factor() -> None:
    with pytest.raises(Failure) as failure:
        drain(text("0:123 1:312 2:12", "1 2 3"), [2])
    assert failure.value.lines == ("t-0 cannot have 3 replica(s): 2 broker(s) are eligible", "Add a broker first.")
    assert not failure.value.command


def test_a_drain_that_is_impossible_without_a_dead_broker_advises_waiting_for_it() -> None:
    with pytest.raises(Failure) as failure:
        drain(text("0:123 1:234", "2 3 4"), [3])
    assert failure.value.advice == "Wait for broker 1 to come back, or add a broker."


def test_literal_topic_name_is_not_treated_as_a_regex() -> None:
    layout = text("", "1 2")._replace(partitions={TopicPartition("a.b", 0): (1, 2), TopicPartition("a-b", 0): (1, 2)})
    assert set_replication_factor(layout, "a.b", 1).keys() == {("a.b", 0)}
    assert apply_rules(layout, [PlacementRule("a.b", factor=1)]).keys() == {("a.b", 0)}
    assert (
        set_replication_factor(layout, "a[.]b|a-b", 1).keys()
        == set_replication_factor(layout, "a.b.?", 1).keys()
        == {*layout.partitions}
    )
