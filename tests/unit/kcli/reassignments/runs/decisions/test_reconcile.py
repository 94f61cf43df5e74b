"""What one round decides about a partition whose replicas are on brokers 0 and 1."""

from kcli.client.model import Partition, Reassignment, TopicPartition
from kcli.client.model.moves import ANY, LogDirectory, StoredReplica, TargetReplicas
from kcli.reassignments.rules.controller_rules import Controller, Release
from kcli.reassignments.runs.decisions.observation import Observation
from kcli.reassignments.runs.decisions.reconcile import decide
from kcli.reassignments.runs.decisions.run_state import Cancellation, Goal, RunState, Submission

PARTITION = TopicPartition("t", 0)
BROKERS = frozenset(range(4))
GOAL = Goal(origins={PARTITION: (0, 1)}, alive_at_start=BROKERS)
AT_REST = Partition(0, leader=0, replicas=(0, 1), isr=(0, 1))
CLUSTER = Observation(Controller(Release.KRAFT_3, BROKERS), {PARTITION: AT_REST}, {"t": "id"}, {}, {}, {})


def moving_to(*replicas, log_dirs=(ANY, ANY), **state):
    return RunState((TargetReplicas(*PARTITION, replicas, log_dirs),), **state)


def started(decision):
    return [(start.replicas, start.directories) for start in decision.actions.start]


def test_a_move_waits_for_a_retained_replica_that_is_offline_on_a_running_broker():
    cluster = CLUSTER._replace(partitions={PARTITION: AT_REST._replace(isr=(0,), offline=(1,))})
    decision = decide(GOAL, moving_to(2, 1), cluster, 0)
    assert started(decision) == []
    assert [wait.subject for wait in decision.state.waiting_since_ms] == [
        "broker 1, which has an offline log directory"
    ]


def test_a_cordoned_broker_does_not_prevent_a_move_between_the_directories_of_another():
    stored = (StoredReplica(*PARTITION, size=10, lag=0, future=False),)
    log_dirs = {0: (LogDirectory("/a", 0, stored), LogDirectory("/b", 0, ())), 1: (LogDirectory("/a", 0, stored),)}
    cluster = CLUSTER._replace(controller=Controller(Release.KRAFT_4_4, BROKERS, cordoned={1}), log_dirs=log_dirs)
    assert started(decide(GOAL, moving_to(0, 1, log_dirs=("/b", ANY)), cluster, 0)) == [(None, {0: "/b"})]


def test_a_move_whose_request_got_no_response_is_requested_again():
    state = moving_to(2, 1, submitted={PARTITION: Submission(is_confirmed=False)})
    assert started(decide(GOAL, state, CLUSTER, 0)) == [((2, 1), {})]


def test_a_move_that_was_cancelled_for_a_second_attempt_starts_again():
    state = moving_to(2, 1, submitted={PARTITION: Submission()}, cancelling={PARTITION: Cancellation(0)})
    assert started(decide(GOAL, state, CLUSTER, 0)) == [((2, 1), {})]


def test_another_operators_move_of_a_failed_partition_is_not_counted_as_left_running():
    foreign = Reassignment(*PARTITION, replicas=(3, 1, 0), adding=(3,), removing=(0,))
    state = moving_to(2, 1, failed={PARTITION: "It was rejected."})
    decision = decide(GOAL, state, CLUSTER._replace(moves={PARTITION: foreign}), 0)
    assert (decision.left_running, decision.is_finished) == ((), True)


def test_only_a_preferred_replica_that_neither_leads_nor_is_demoted_is_elected():
    def elections(leader, demoted=frozenset()):
        cluster = CLUSTER._replace(partitions={PARTITION: AT_REST._replace(leader=leader)})
        return decide(GOAL._replace(demoted=demoted), moving_to(0, 1), cluster, 0).actions.elect

    assert elections(leader=1) == (PARTITION,)
    assert elections(leader=0) == elections(leader=1, demoted=frozenset({0, 1})) == ()
