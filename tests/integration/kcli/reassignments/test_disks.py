"""A reassignment never fills a log directory beyond its limit."""

import pytest

from kcli.client.model import TopicPartition
from kcli.errors import BrokerError, Failure
from kcli.reassignments.runs.observer import SURVEYED_PARTITIONS_PER_ROUND
from kcli_protocol.errors import ErrorCode
from tests.campaigns.reassignments.cluster import DIRECTORY_RATE, Disk
from tests.campaigns.reassignments.layouts import MB
from tests.campaigns.reassignments.stories import options, plan
from tests.support.call_counts import counted_calls


def test_replica_move_to_a_full_disk_waits_until_another_replica_has_moved_away(story):
    story.topic("full", (0,), (0,), (0,), megabytes=300)
    story.topic("coming", (1,), megabytes=200)
    story.ann.apply(plan(coming=[(0,)], full=[(2,)]))
    story.play(60, story.ann)
    assert (story.replicas("full")[0], story.replicas("coming")) == ((2,), [(1,)])
    assert "Waiting for space in /data on broker 0: coming-0. The timeout is 5m 0s." in story.ann.output
    assert not story.finish(story.ann).failed
    assert story.replicas("coming") == [(0,)]


def test_plan_that_overfills_a_disk_in_any_order_changes_nothing(story):
    story.topic("t", (0,), (1,), megabytes=600)
    with pytest.raises(Failure, match=r"/data on broker 1 would be 250\.0 MB above 95% of 1\.0 GB"):
        story.ann.apply(plan(t=[(1,), (0,)]), options(10))
    assert (story.sent("alter_partition_reassignments"), story.configs(), story.ann.entries()) == ([], {}, [])


def test_disk_check_counts_another_operators_copies_at_full_size(story):
    story.topic("anns", (0,), megabytes=600)
    story.topic("bobs", (1,), megabytes=600)
    story.ann.apply(plan(anns=[(2,)]), options(1))
    story.bob.apply(plan(bobs=[(2,)]))
    story.play(1, story.ann)
    report = story.finish(story.bob, step_s=10)
    assert report.failures == (
        "bobs-0: Not enough disk space: /data on broker 2 would be 250.0 MB above 95% of 1.0 GB.",
    )


@pytest.mark.parametrize("abort_on", [None, "none"])
def test_disk_check_counts_a_recovering_replica_at_full_size(story, abort_on):
    story.topic("own", (0, 1), megabytes=600)
    story.topic("t", (2,), megabytes=400)
    story.cluster.kill_broker(1)
    story.cluster.start_broker(1, has_lost_logs=True)
    with pytest.raises(Failure, match=r"/data on broker 1 would be 50\.0 MB above 95% of 1\.0 GB"):
        story.ann.apply(plan(t=[(1,)]), options(abort_on=abort_on))


def test_reassignment_can_use_disk_space_freed_by_moving_a_recovering_replica_away(story):
    story.topic("own", (0, 1), megabytes=600)
    story.topic("t", (2,), megabytes=400)
    story.cluster.kill_broker(1)
    story.cluster.start_broker(1, has_lost_logs=True)
    story.ann.apply(plan(t=[(1,)], own=[(0, 3)]))
    assert not story.finish(story.ann).failed
    assert (story.replicas("own"), story.replicas("t")) == ([(0, 3)], [(1,)])


def test_records_produced_during_a_throttled_move_need_disk_space(story):
    story.topic("t", (0,), megabytes=800, write_rate=MB)
    story.ann.apply(plan(t=[(1,)]), options(10), write_rates={TopicPartition("t", 0): MB})
    story.play(5, story.ann)
    assert story.sent("alter_partition_reassignments") == []


def test_reassignment_is_canceled_when_producers_fill_the_target_disk(story):
    story.topic("busy", (1,), megabytes=400, write_rate=MB)
    story.topic("t", (0,), (0,), megabytes=250)
    story.ann.apply(plan(t=[(1,), (2,)]), options(1))
    story.cluster.disks[1][0].used += 250 * MB
    story.play(100, story.ann)
    assert story.cluster.disks[1][0].used < 950 * MB
    assert story.replicas("t") == [(0,), (2, 0)]
    assert "Cancelled the reassignments in progress: t-0." in story.ann.output


def test_a_new_replica_is_created_in_a_directory_with_room(story):
    story.cluster.disks[1] = [Disk(1, "/a", 1000 * MB, used=900 * MB), Disk(1, "/b", 1000 * MB, logs=9)]
    story.topic("t", (0,))
    story.ann.apply(plan(t=[(1,)]))
    story.play(1, story.ann)
    assert story.cluster.partition(TopicPartition("t", 0)).logs[1].disk.path == "/b"


def two_disks_in_a_large_cluster(story):
    """Give broker 1 two disks, of which only /b has room. Surveys are rare, so polls list only the plan's replicas."""
    story.cluster.disks[1] = [Disk(1, "/a", 1000 * MB)]
    story.topic("bobs", (1,), megabytes=800)
    story.cluster.disks[1].append(Disk(1, "/b", 1000 * MB))
    story.cluster.configs["broker", "1"][DIRECTORY_RATE] = str(MB)
    story.topic("idle", *[(3,)] * 10 * SURVEYED_PARTITIONS_PER_ROUND, megabytes=0)


def move_bobs_replica_to_b(story):
    story.bob.admin.alter_replica_log_dirs({1: {TopicPartition("bobs", 0): "/b"}})


def test_no_copy_starts_to_a_disk_that_a_move_between_log_directories_has_just_taken(story):
    two_disks_in_a_large_cluster(story)
    story.topic("t", (0,), (0,), megabytes=300)
    story.ann.apply(plan(t=[(2,), (1,)]), options(100, batch_size=1))
    story.play(1, story.ann)
    move_bobs_replica_to_b(story)
    story.play(7, story.ann)
    assert story.replicas("t") == [(2,), (0,)]
    assert len(story.sent("alter_partition_reassignments")) == 1


def test_a_copy_is_cancelled_at_the_next_survey_if_a_move_between_log_directories_takes_its_room(story):
    two_disks_in_a_large_cluster(story)
    story.topic("t", (0,), megabytes=300)
    story.ann.apply(plan(t=[(1,)]), options(1))
    story.play(1, story.ann)
    move_bobs_replica_to_b(story)
    story.play(10, story.ann)
    assert "Cancelled the reassignments in progress: t-0." in story.ann.output


def test_a_poll_that_starts_no_copy_lists_only_the_replicas_of_the_plan(story):
    two_disks_in_a_large_cluster(story)
    story.topic("others", *[(1,)] * 100, megabytes=0)
    story.topic("t", (0,), (0,), megabytes=100)
    story.ann.apply(plan(t=[(1,), (1,)]), options(1, batch_size=1))
    story.play(1, story.ann)
    rows_before = story.ann.admin.rows_read
    story.play(5, story.ann)
    assert story.ann.admin.rows_read - rows_before < 100


def test_no_copy_starts_to_a_broker_with_two_disks_that_fails_to_list_all_replicas(story):
    two_disks_in_a_large_cluster(story)
    story.topic("t", (0,))
    story.ann.apply(plan(t=[(1,)]), options(broker_timeout_ms=2_000))
    describe = story.ann.admin._describe_log_dirs

    def describe_only_some(broker, *, partitions=None):
        if partitions is None:
            raise BrokerError(ErrorCode.REQUEST_TIMED_OUT)
        return describe(broker, partitions=partitions)

    story.ann.admin._describe_log_dirs = describe_only_some
    (failure,) = story.finish(story.ann).failures
    assert ("broker 1, which does not respond" in failure, story.replicas("t")) == (True, [(0,)])


def test_pending_moves_are_placed_on_disks_only_when_one_of_them_can_start(story):
    story.topic("t", (0,), (0,), megabytes=200)
    story.ann.apply(plan(t=[(1,), (2,)]), options(10, batch_size=1))
    with counted_calls() as calls:
        story.play(5, story.ann)
    assert calls["decide_starts"] > calls["has_room_for_all"] == 1
    assert not calls["choose_directories"]
    story.cluster.disks[2][0].used += 800 * MB
    assert story.finish(story.ann, step_s=10).failures == (
        "t-1: Not enough disk space: /data on broker 2 would be 50.0 MB above 95% of 1.0 GB.",
    )


def test_resumed_reassignment_keeps_the_disk_limit_of_its_first_attempt(story):
    story.topic("t", (0,), (0,), megabytes=200)
    story.ann.apply(plan(t=[(1,), (1,)]), options(10, batch_size=1)._replace(disk_limit=0.5))
    story.play(1, story.ann)
    story.ann.kill()
    story.cluster.disks[1][0].used += 200 * MB
    story.ann.apply(plan(t=[(1,), (1,)]))
    assert "above 50% of" in story.finish(story.ann, step_s=10).failures[0]


def test_unsupported_describe_log_dirs_skips_the_disk_check_with_a_warning(story):
    def reject(name, arguments, is_done):
        if name == "describe_log_dirs":
            raise BrokerError(ErrorCode.UNSUPPORTED_VERSION)

    story.topic("t", (0,))
    story.ann.admin.interfere = reject
    story.ann.apply(plan(t=[(1,)]))
    assert not story.finish(story.ann).failed
    assert "Warning: the cluster does not report the free space of broker 1, so it is not checked." in story.ann.output
