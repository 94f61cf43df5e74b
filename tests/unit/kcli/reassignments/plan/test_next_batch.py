"""The decisions of a run that carries out a plan in batches."""

from collections import Counter
from random import Random

from hypothesis import given
from hypothesis import strategies as st

from kcli.client.model import Partition, Reassignment, Topic, TopicPartition
from kcli.client.model.moves import DirectoryMoveStatus, ReassignmentPlan, TargetReplicas
from kcli.reassignments.model import Replicas
from kcli.reassignments.plan import next_batch
from kcli.reassignments.plan.copies import SMALL_BYTES
from kcli.reassignments.plan.next_batch import (
    MISSING_MOVE_MS,
    MOVE_VANISHED,
    ClusterState,
    Decision,
    Pace,
    RunState,
    decide,
)

A, B, C = ("t", 0), ("t", 1), ("t", 2)
TARGETS = (TargetReplicas(*A, (1, 4)), TargetReplicas(*B, (2, 4)), TargetReplicas(*C, (4,)))
REPLICAS: dict[TopicPartition, Replicas] = {A: (1, 3), B: (2, 3), C: (3,)}
SIZES = {A: 10, B: 20, C: 5}
STATE = RunState(TARGETS, SIZES)
REPLICA_LISTS = st.lists(st.integers(1, 5), min_size=1, max_size=3, unique=True).map(tuple)


def submitted(decision: Decision) -> list[TopicPartition]:
    return [target.key for target in decision.submit]


class Cluster:
    """Carries out reassignments after random times."""

    def __init__(self, replicas: dict[TopicPartition, Replicas], rng: Random) -> None:
        self.replicas, self.destinations, self.rng = dict(replicas), dict[TopicPartition, Replicas](), rng

    def observe(self) -> ClusterState:
        for key in [*self.destinations]:
            if self.rng.random() < 0.4:
                self.replicas[key] = self.destinations.pop(key)
        return ClusterState(dict(self.replicas), dict(self.destinations))


@given(
    st.lists(st.tuples(REPLICA_LISTS, REPLICA_LISTS, st.integers(0, 50)), min_size=1, max_size=12),
    st.integers(1, 5),
    st.none() | st.integers(1, 100 * SMALL_BYTES),
    st.integers(1, 3),
    st.integers(0, 1 << 32),
)
def test_every_partition_is_submitted_once_within_the_limits(
    rows: list[tuple[Replicas, Replicas, int]], batch_size: int, max_bytes: int | None, per_broker: int, seed: int
) -> None:
    keys = [("t", index) for index in range(len(rows))]
    rng = Random(seed)
    cluster = Cluster({key: row[0] for key, row in zip(keys, rows, strict=True)}, rng)
    targets = tuple(TargetReplicas(*key, row[1]) for key, row in zip(keys, rows, strict=True))
    sizes = {key: row[2] * SMALL_BYTES for key, row in zip(keys, rows, strict=True)}
    pace = Pace(batch_size, max_bytes, moves_per_broker=per_broker)
    state, requested = RunState(targets, sizes), set[TopicPartition]()
    for now_ms in range(1000):
        if rng.random() < 0.1:  # the client is killed, and another one resumes the plan
            state = RunState(targets, sizes)
        decision = decide(state, cluster.observe(), pace, now_ms)
        assert {*decision.done}.isdisjoint(decision.moving)
        if decision.finished:
            break
        assert requested.isdisjoint(submitted(decision)), "submitted twice"
        requested |= {*submitted(decision)}
        cluster.destinations |= {target.key: target.replicas for target in decision.submit}
        copies = [
            (broker, sizes[key])
            for key, replicas in cluster.destinations.items()
            for broker in {*replicas} - {*cluster.replicas[key]}
        ]
        assert len(cluster.destinations) <= batch_size
        assert max_bytes is None or sum(size for _, size in copies) <= max_bytes or len(cluster.destinations) == 1
        assert max(Counter(broker for broker, size in copies if size).values(), default=0) <= per_broker
        state = decision.state.after_submission(submitted(decision), {})
    else:
        raise AssertionError("the run does not end")
    assert cluster.replicas == {key: row[1] for key, row in zip(keys, rows, strict=True)}
    assert requested == {key for key, row in zip(keys, rows, strict=True) if row[0] != row[1]}
    again = decide(RunState(targets, sizes), cluster.observe(), pace, 0)
    assert (again.finished, again.submit, {*again.done}) == (True, (), {*keys})


def test_a_batch_is_limited_by_partitions_and_bytes() -> None:
    cluster = ClusterState(REPLICAS)
    assert submitted(decide(STATE, cluster, Pace(2), 0)) == [A, B]
    assert submitted(decide(STATE, cluster, Pace(9, 29), 0)) == [A]
    assert submitted(decide(STATE, cluster, Pace(9, 30), 0)) == [A, B]
    assert submitted(decide(STATE, cluster, Pace(9, 1), 0)) == [A], "a large partition moves alone"


def test_a_partition_begins_to_move_as_soon_as_there_is_room() -> None:
    cluster = ClusterState({**REPLICAS, A: (1, 4)}, {B: (2, 4)})
    decision = decide(STATE, cluster, Pace(1), 0)
    assert (decision.done, decision.moving, decision.submit, decision.finished) == ((A,), (B,), (), False)
    assert submitted(decide(STATE, cluster, Pace(2), 0)) == [C]
    assert submitted(decide(STATE, cluster, Pace(2, 24), 0)) == []


def test_a_partition_whose_brokers_are_busy_is_passed_over() -> None:
    state = RunState((*TARGETS[:2], TargetReplicas(*C, (5,))), dict.fromkeys(SIZES, 10**9))
    pace = Pace(moves_per_broker=1)
    assert submitted(decide(state, ClusterState(REPLICAS, leaders={A: 1, B: 2, C: 3}), pace, 0)) == [A, C]
    assert submitted(decide(state, ClusterState(REPLICAS, leaders={A: 3, B: 2, C: 3}), pace, 0)) == [A]
    assert submitted(decide(state, ClusterState(REPLICAS, {B: (2, 4)}), pace, 0)) == [C]


def test_small_partitions_do_not_count_against_the_moves_of_a_broker() -> None:
    assert submitted(decide(STATE, ClusterState(REPLICAS), Pace(moves_per_broker=1), 0)) == [A, B, C]


def test_partitions_whose_writes_would_use_up_the_throttle_move_one_after_the_other() -> None:
    state = STATE._replace(write_rates={A: 40, B: 40, C: 1})
    assert submitted(decide(state._replace(throttle=100), ClusterState(REPLICAS), Pace(), 0)) == [A]
    assert submitted(decide(state._replace(throttle=170), ClusterState(REPLICAS), Pace(), 0)) == [A, B, C]


def test_the_order_of_the_plan_holds_after_the_partitions_at_min_insync_replicas() -> None:
    state = RunState(TARGETS[::-1], min_isr={"t": 2})
    for in_sync, order in (({A: 4, B: 3, C: 5}, [C, B, A]), ({A: 2, B: 1, C: 3}, [B, A, C])):
        assert submitted(decide(state, ClusterState(REPLICAS, in_sync=in_sync), Pace(), 0)) == order


def test_no_further_partition_is_sent_to_an_offline_broker() -> None:
    cluster = ClusterState(REPLICAS, {A: (1, 4)}, offline_brokers={A: (4,)})
    assert submitted(decide(STATE, cluster, Pace(), 0)) == []


def test_partitions_that_move_to_other_places_come_first() -> None:
    assert submitted(decide(STATE, ClusterState(REPLICAS, {C: (2,)}), Pace(1), 0)) == [C]


def test_a_submitted_partition_fails_if_its_move_has_vanished() -> None:
    state = STATE.after_submission([A], {B: "no", C: "no"})
    first = decide(state, ClusterState(REPLICAS), Pace(), 100)
    assert (first.moving, first.finished) == ((A,), False)
    seen = decide(first.state, ClusterState(REPLICAS, {A: (1, 4)}), Pace(), 100 + MISSING_MOVE_MS)
    assert seen.moving == (A,)
    late = decide(seen.state, ClusterState(REPLICAS), Pace(), 200 + MISSING_MOVE_MS)
    assert (late.moving, late.state.failed) == ((A,), {B: "no", C: "no"})
    last = decide(late.state, ClusterState(REPLICAS), Pace(), 200 + 2 * MISSING_MOVE_MS)
    assert (last.finished, last.state.failed) == (True, {A: MOVE_VANISHED, B: "no", C: "no"})


def test_a_run_stops_if_others_are_under_replicated_twice() -> None:
    other = ("other", 0)
    lagging = ClusterState(REPLICAS, {}, frozenset({other, A}))
    first = decide(STATE, lagging, Pace(), 0)
    assert (first.under_replicated, len(first.submit)) == ((), 3)
    assert decide(first.state, lagging, Pace(), 1).under_replicated == (other,)
    assert decide(first.state, lagging, Pace(), 1).submit == ()
    assert decide(first.state, lagging, Pace(abort=False), 1).under_replicated == ()
    assert (
        decide(decide(first.state, ClusterState(REPLICAS), Pace(), 1).state, lagging, Pace(), 2).under_replicated == ()
    )


def test_a_partition_that_lagged_before_the_run_counts_after_it_has_recovered() -> None:
    lagging = ClusterState(REPLICAS, {}, frozenset({("other", 0)}))
    state = STATE._replace(ignored=lagging.under_replicated)
    for cluster, under_replicated in (
        (lagging, ()),
        (lagging, ()),
        (ClusterState(REPLICAS), ()),
        (lagging, ()),
        (lagging, (("other", 0),)),
    ):
        decision = decide(state, cluster, Pace(), 0)
        assert decision.under_replicated == under_replicated
        state = decision.state


def test_log_directories_are_part_of_the_plan() -> None:
    in_place = {target.key: target.replicas for target in TARGETS}
    decision = decide(
        STATE, ClusterState(in_place, moving_log_dirs=frozenset({A}), wrong_log_dirs=frozenset({B})), Pace(), 0
    )
    assert (decision.moving, decision.done, decision.finished) == ((A,), (C,), False)
    assert submitted(decide(STATE, ClusterState(in_place, wrong_log_dirs=frozenset({B})), Pace(), 0)) == [B]


def test_replicas_that_are_being_added_do_not_count_as_under_replicated() -> None:
    rows = (
        Partition(0, 1, (1, 4, 3), (1, 3)),
        Partition(1, 2, (2, 3), (2,)),
        Partition(2, 3, (3,), (3,)),
    )
    cluster = next_batch.cluster_state(
        [Topic("t", "id", rows)],
        [Reassignment("t", 0, (1, 4, 3), (4,), (3,))],
        [
            DirectoryMoveStatus("t", 1, 2, "/b", True, "/a", "/b"),
            DirectoryMoveStatus("t", 2, 3, "/b", True, "/a", None),
        ],
    )
    assert cluster == ClusterState(
        REPLICAS,
        {A: (1, 4)},
        frozenset({B}),
        frozenset({B}),
        frozenset({C}),
        {},
        {A: 1, B: 2, C: 3},
        {A: 2, B: 1, C: 1},
    )


def test_moves_that_conflict_with_a_plan() -> None:
    plan = ReassignmentPlan(TARGETS, None, {A: (1, 3), B: (2, 3)})
    going = {A: (1, 4), B: (2, 3), C: (2,), ("other", 0): (1,)}
    assert next_batch.conflicting_moves(plan, ClusterState(REPLICAS, going)) == [(C, (4,), (2,))]


def test_only_leaders_changed_by_the_plan_are_elected() -> None:
    rows = (
        Partition(0, 4, (1, 4), (1, 4)),  # was the preferred leader before
        Partition(1, 4, (2, 4), (2, 4)),
        Partition(2, 4, (4,), (4,)),
        Partition(3, 5, (6, 5), (5,)),  # not in sync
    )
    plan = (*TARGETS, TargetReplicas("t", 3, (6, 5)))
    before = {A: (1, 3), B: (3, 2), C: (3,), ("t", 3): (5,)}
    assert next_batch.partitions_to_elect(plan, before, [Topic("t", "id", rows)]) == [B]


def test_a_move_to_an_offline_broker_is_reported_and_later_cancelled() -> None:
    pace = Pace(broker_timeout_ms=60_000)
    cluster = ClusterState(REPLICAS, {A: (1, 4), B: (2, 4)}, offline_brokers={A: (4,)})
    state = STATE._replace(missing_since={A: None, B: None})
    decision = {}
    for now_ms in (0, 9_999, 10_000, 59_999, 60_000):
        found = decide(state, cluster, pace, now_ms)
        state, decision[now_ms] = found.state, (dict(found.waiting), found.given_up)
    assert decision == {
        0: ({}, ()),
        9_999: ({}, ()),
        10_000: ({A: (4,)}, ()),
        59_999: ({A: (4,)}, ()),
        60_000: ({A: (4,)}, (A,)),
    }
    assert decide(state, cluster, pace._replace(abort=False), 1 << 40).given_up == ()


def test_the_timeout_begins_again_when_a_broker_was_back() -> None:
    pace = Pace(broker_timeout_ms=60_000)
    gone, back = ClusterState(REPLICAS, {A: (1, 4)}, offline_brokers={A: (4,)}), ClusterState(REPLICAS, {A: (1, 4)})
    state = STATE._replace(missing_since={A: None})
    for now_ms, cluster in ((0, gone), (50_000, back), (60_000, gone), (119_999, gone)):
        decision = decide(state, cluster, pace, now_ms)
        state = decision.state
    assert decision.given_up == ()
    assert decide(state, gone, pace, 120_000).given_up == (A,)


def test_a_move_waits_for_the_offline_brokers_that_it_adds() -> None:
    rows = (Partition(0, 1, (1, 4, 3), (1, 3), offline=(4,)), Partition(1, 2, (2, 5, 3), (2, 5, 3), offline=(3,)))
    moves = [Reassignment(*A, (1, 4, 3), (4,), (3,)), Reassignment(*B, (2, 5, 3), (5,), (3,))]
    assert next_batch.cluster_state([Topic("t", "id", rows)], moves, []).offline_brokers == {A: (4,)}


def test_a_partition_without_a_leader_waits_for_its_former_brokers() -> None:
    rows = (Partition(0, None, (1, 4, 3), (3,), offline=(3,)),)
    moves = [Reassignment(*A, (1, 4, 3), (1, 4), (3,))]
    assert next_batch.cluster_state([Topic("t", "id", rows)], moves, []).offline_brokers == {A: (3,)}
