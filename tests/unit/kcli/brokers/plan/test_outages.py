"""The predicted effect of stopping nodes on the quorum, compared with a manual count."""

from itertools import product

import pytest

from kcli.brokers import outage_text
from kcli.brokers.plan.outages import TopicRules, predict_outage, silent_voters
from kcli.client.model import Partition, Topic
from kcli.client.model.nodes import Quorum, QuorumReplica

NOW_MS = 1_700_000_000_000
LEADER = 0


def quorum_with(fetch_times, leader=LEADER):
    voters = tuple(QuorumReplica(voter, "", 10, time_ms, time_ms) for voter, time_ms in enumerate(fetch_times))
    return Quorum(leader, 1, 10, voters, (), ())


def wins_a_vote(votes):
    return votes.count(True) > votes.count(False)


@pytest.mark.parametrize("size", range(1, 7))
def test_quorum_is_predicted_to_survive_only_with_a_majority_of_working_voters(size):
    for states in product(("working", "stopped", "dead", "behind"), repeat=size):
        if states[LEADER] in ("dead", "behind"):
            continue
        quorum = quorum_with([NOW_MS - 5_000 * (state == "behind") for state in states])
        stopped = {voter for voter, state in enumerate(states) if state == "stopped"}
        dead = {voter for voter, state in enumerate(states) if state == "dead"}
        outage = predict_outage(stopped, dead, (), {}, quorum)
        assert outage.is_harmless == wins_a_vote([state == "working" for state in states]), states
        assert outage.can_recover == wins_a_vote([state != "stopped" for state in states]), states


def test_voter_counts_as_alive_only_after_its_last_fetch_time_advances_twice():
    quorums = [quorum_with(times) for times in ([500] * 4, [600, 600, 600, 500], [700, 700, 600, 500])]
    assert [silent_voters(quorums[:count]) for count in (1, 2, 3)] == [{1, 2, 3}, {1, 2, 3}, {2, 3}]


def test_slightly_different_times_of_one_fetch_do_not_show_a_live_voter():
    assert silent_voters([quorum_with([NOW_MS, NOW_MS + jitter_ms]) for jitter_ms in (0, 1, -1, 20, 50, -50)]) == {1}


def test_a_voter_that_leaves_the_quorum_between_polls_is_ignored():
    assert silent_voters([quorum_with([500] * 3), quorum_with([600] * 2), quorum_with([700] * 2)]) == set()


def test_quorum_leader_that_dies_between_polls_is_reported_silent():
    quorums = [quorum_with([500] * 3), quorum_with([-1, 600, 600], leader=1), quorum_with([-1, 700, 700], leader=1)]
    assert silent_voters(quorums) == {0}


def test_no_voter_is_reported_silent_if_fetch_times_are_unavailable():
    assert silent_voters([quorum_with([-1, -1, -1])]) == set()


def test_partition_without_in_sync_replica_is_offline_regardless_of_min_isr():
    topic = Topic("orders", "", (Partition(0, 1, (1, 2, 3), (1,)),))
    outage = predict_outage({1}, set(), [topic], {"orders": TopicRules(min_isr=3)}, None)
    assert "offline  no replica in sync; brokers 2, 3 down or behind" in outage_text.text(outage, "broker 1", ())
