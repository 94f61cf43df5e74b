"""Planning commands on a cluster where an earlier reassignment was stopped."""

import pytest

from tests.support.fake_admin.world import run


@pytest.fixture(autouse=True)
def without_sleeps(monkeypatch):
    monkeypatch.setattr("time.sleep", lambda seconds: None)


def reassign(story, line, home):
    return run(["reassign", *line.split()], story.ann.admin, home)


def cancel_a_move_unnoticed_by_broker_0(story):
    story.topic("t", (0, 1, 3), (0, 1))
    partition = story.cluster.partition(("t", 0))
    story.cluster.reassign(partition, (0, 1, 2))
    story.cluster.freeze_metadata(0)
    story.cluster.cancel(partition)


def test_planner_rejects_stale_metadata_that_shows_the_replicas_of_a_cancelled_move(story, tmp_path):
    cancel_a_move_unnoticed_by_broker_0(story)
    _, errors, code = reassign(story, "drain 1 --yes", tmp_path)
    assert (code, story.sent("alter_partition_reassignments")) == (1, [])
    assert "The brokers disagree about the replicas of t-0" in errors


def test_demote_does_not_bring_back_the_new_replica_of_a_cancelled_move(story, tmp_path):
    cancel_a_move_unnoticed_by_broker_0(story)
    reassign(story, "demote 0 --yes", tmp_path)
    assert story.replicas("t") == [(0, 1, 3), (1, 0)]


def test_leaders_only_elects_the_preferred_leader_of_a_partition_whose_followers_it_reorders(story, tmp_path):
    # Each broker's leaderships would all fail over to the same broker, which the planner corrects.
    story.topic("t", *[(broker, (broker + 1) % 4, (broker + 2) % 4) for broker in range(4)] * 8, megabytes=1)
    for partition in story.cluster.partitions():
        partition.leader = partition.replicas[-1]
    _, _, code = reassign(story, "balance --leaders-only --yes", tmp_path)
    assert code == 0
    assert story.sent("alter_partition_reassignments")
    assert all(partition.leader == partition.replicas[0] for partition in story.cluster.partitions())
