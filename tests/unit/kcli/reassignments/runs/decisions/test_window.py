"""A round that decides only a window of a large plan starts the same moves as one that decides all of it."""

import pytest

from kcli.client.model import Partition, Reassignment, TopicPartition
from kcli.client.model.moves import ANY, TargetReplicas
from kcli.reassignments.rules.controller_rules import Controller, Release
from kcli.reassignments.runs.decisions import window
from kcli.reassignments.runs.decisions.next_batch import Pace
from kcli.reassignments.runs.decisions.observation import Observation
from kcli.reassignments.runs.decisions.reconcile import decide
from kcli.reassignments.runs.decisions.run_state import ClusterHealth, Goal, RunState, Submission
from kcli.reassignments.runs.decisions.waits import Wait

BROKERS = frozenset(range(6))
# The last ten partitions have other brokers than the rest.
ORIGINS = {TopicPartition("t", index): (0, 1) if index < 190 else (3, 4) for index in range(200)}
TARGETS = tuple(TargetReplicas(*tp, (first, first + 2), (ANY, ANY)) for tp, (first, _) in ORIGINS.items())
GOAL = Goal(ORIGINS, ORIGINS, alive_at_start=BROKERS, pace=Pace(batch_size=8, moves_per_broker=2), min_isr={"t": 1})


def at_rest(partition, replicas):
    return Partition(partition.partition, replicas[0], replicas, replicas)


@pytest.fixture
def cluster():
    partitions = {partition: at_rest(partition, replicas) for partition, replicas in ORIGINS.items()}
    return Observation(Controller(Release.KRAFT_3, BROKERS), partitions, {"t": "id"}, {}, {}, {})


def first_round(cluster):
    return decide(GOAL, RunState(TARGETS, sizes=dict.fromkeys(ORIGINS, 10**9)), cluster, 0)


def send(decision, cluster, *, running=0):
    """Start the moves, and end all but the first `running` of them. Return the state for the next round."""
    for number, start in enumerate(decision.actions.start):
        partition = start.copy.topic_partition
        if number < running:
            replicas = (*start.replicas, ORIGINS[partition][1])
            cluster.moves[partition] = Reassignment(*partition, replicas, replicas[1:2], replicas[2:])
        else:
            cluster.partitions[partition] = at_rest(partition, start.replicas)
    return decision.state.after_sending({start.copy.topic_partition: Submission() for start in decision.actions.start})


def decide_window(state, last, cluster):
    part = window.choose(GOAL, state, last, cluster)
    assert len(part.targets) <= 2 * GOAL.pace.batch_size
    return window.widened(decide(GOAL, state._replace(targets=part.targets), cluster, 0), part)


def started(decision):
    return [start.copy.topic_partition.partition for start in decision.actions.start]


def test_windows_decide_as_the_whole_plan_does_until_nothing_waits(cluster):
    decision = first_round(cluster)
    while len(decision.waiting) > len(decision.actions.start):
        state = send(decision, cluster)
        whole = decide(GOAL, state, cluster, 0)
        decision = decide_window(state, decision, cluster)
        assert decision._replace(done=sorted(decision.done)) == whole._replace(done=sorted(whole.done))
    assert window.choose(GOAL, send(decision, cluster), decision, cluster) is None


def test_a_window_reaches_the_moves_of_idle_brokers_at_the_end_of_the_plan(cluster):
    first = first_round(cluster)
    assert started(decide_window(send(first, cluster, running=2), first, cluster)) == [192, 193]


def test_a_partition_that_is_newly_at_risk_goes_first_wherever_it_is(cluster):
    first = first_round(cluster)
    state = send(first, cluster)
    at_risk = TopicPartition("t", 150)
    cluster.partitions[at_risk] = cluster.partitions[at_risk]._replace(isr=(0,))
    assert started(decide_window(state, first, cluster)) == [150, 2, 192, 193]


@pytest.mark.parametrize(
    "trouble",
    [
        {"has_room_for_all": False},
        {"is_stopping": True},
        {"waiting_since_ms": {Wait("broker 2", 1000): 0}},
        {"health": ClusterHealth(suspected=frozenset({TopicPartition("other", 0)}))},
    ],
)
def test_a_run_in_trouble_decides_the_whole_plan(cluster, trouble):
    first = first_round(cluster)
    assert window.choose(GOAL, send(first, cluster)._replace(**trouble), first, cluster) is None
