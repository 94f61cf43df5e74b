"""Reassignment runs on a cluster that changes meanwhile: what they wait for and skip, and how they are rolled back."""

import json

import pytest

from kcli.client.model import TopicPartition
from kcli.errors import AuthenticationUnavailable, BrokerError, ClusterChanged, Unreachable
from kcli_protocol.errors import ErrorCode
from tests.campaigns.reassignments.cluster import CORDONS, Disk
from tests.campaigns.reassignments.stories import options, plan
from tests.support.running.operator import Operator


def test_reassignment_and_its_rollback_skip_deleted_and_recreated_topics(story):
    for topic in ("deleted", "replaced", "stays"):
        story.topic(topic, (0,))
    story.ann.apply(plan(stays=[(1,)], deleted=[(1,)], replaced=[(1,)]), options(batch_size=1))
    story.cluster.delete_topic("deleted")
    assert not story.finish(story.ann).failed
    story.cluster.delete_topic("replaced")
    story.topic("replaced", (1,))
    story.ann.roll_back()
    report = story.finish(story.ann)
    assert (report.failed, story.replicas("stays"), story.replicas("replaced")) == (True, [(0,)], [(1,)])
    assert story.ann.output[-2:] == [
        "Skipped deleted-0: the topic does not exist.",
        "Skipped replaced-0: the topic was deleted and created again.",
    ]


def test_rollback_of_a_journal_entry_without_topic_ids_warns(story):
    story.topic("t", (0,))
    story.ann.apply(plan(t=[(1,)]))
    story.finish(story.ann)
    [path] = story.ann.home.rglob("*.json")
    released_fields = ("cluster_id", "began", "action", "undoes", "plan", "former", "outcome")
    path.write_text(json.dumps({field: json.loads(path.read_text())[field] for field in released_fields}))
    story.ann.roll_back()
    assert (story.finish(story.ann).failed, story.replicas("t")) == (False, [(0,)])
    assert any("cannot check whether topic t was replaced" in line for line in story.ann.output)


@pytest.mark.parametrize("has_begun", [False, True])
def test_partition_reassigned_by_another_client_is_left_alone(has_begun, story):
    story.topic("t", (0,), (0,))
    story.ann.apply(plan(t=[(1,), (1,)]), options(10, batch_size=2 if has_begun else 1))
    story.play(1, story.ann)
    partition = story.cluster.partition(("t", 1))
    if has_begun:
        story.cluster.cancel(partition)
    story.cluster.reassign(partition, (3,))
    assert story.finish(story.ann).failures[0].startswith("t-1: Somebody else has changed the replicas")
    story.play(1)
    assert story.replicas("t") == [(1,), (3,)]


def test_partition_reordered_by_another_client_is_left_alone(story):
    story.topic("t", (0, 1))
    story.ann.apply(plan(t=[(0, 2)]))
    story.cluster.reassign(story.cluster.partition(("t", 0)), (1, 0))
    assert (story.finish(story.ann).failed, story.replicas("t")) == (True, [(1, 0)])


def test_reassignment_canceled_by_another_client_is_not_restarted(story):
    story.topic("t", (0,))
    story.ann.apply(plan(t=[(1,)]), options(1))
    story.play(2, story.ann)
    story.cluster.cancel(story.cluster.partition(("t", 0)))
    assert story.finish(story.ann).failures == ("t-0: The reassignment was cancelled before it completed.",)


def test_canceled_reassignment_fails_despite_stale_replica_metadata(story):
    story.topic("t", (0,))
    story.ann.apply(plan(t=[(0, 1)]), options(1))
    story.play(2, story.ann)
    partition = story.cluster.partition(("t", 0))
    story.cluster.cancel(partition)
    partition.replicas = (0, 1)
    story.play(2, story.ann)
    partition.replicas = (0,)
    assert story.finish(story.ann).data["outcome"] == "failed"


def test_dead_broker_fails_only_the_reassignments_that_add_a_replica_to_it(story):
    story.topic("t", (0, 3), (0,), (0, 3))
    story.cluster.kill_broker(3)
    story.ann.apply(plan(t=[(1, 3), (3,), (3, 0)]))
    assert story.finish(story.ann).failures == ("t-1: The reassignment needs broker 3, which is not alive.",)
    assert story.replicas("t") == [(1, 3), (0,), (3, 0)]


def test_resumed_reassignment_stops_if_a_retained_replica_stays_offline(story):
    story.topic("t", (0, 1, 2))
    story.ann.apply(plan(t=[(3, 2)]), options(10))
    story.play(1, story.ann)
    story.ann.kill()
    story.cluster.kill_broker(2)
    story.ann.apply(plan(t=[(3, 2)]), options(broker_timeout_ms=30_000))
    report = story.finish(story.ann)
    assert (report.data["outcome"], report.data["awaited"][0]["brokers"], story.cluster.moving) == ("stopped", [2], {})
    assert "Waiting for broker 2, which is not alive: t-0. The timeout is 30 s." in story.ann.output


def test_reassignment_is_not_canceled_if_that_could_break_min_isr(story):
    story.topic("t", (0, 1))
    story.cluster.configs["topic", "t"]["min.insync.replicas"] = "2"
    story.ann.apply(plan(t=[(2, 3)]), options(10, broker_timeout_ms=30_000))
    story.play(1, story.ann)
    story.cluster.kill_broker(3)
    story.play(20, story.ann)
    story.cluster.kill_broker(1)
    [failure] = story.finish(story.ann).failures
    assert failure.endswith("continues, because cancelling it could leave fewer than min.insync.replicas in sync.")
    assert story.cluster.partition(("t", 0)).isr == (0, 2)


def test_a_copy_that_never_catches_up_is_reported_and_not_cancelled(story):
    story.topic("t", (0,), write_rate=2_000)
    story.ann.apply(plan(t=[(1,)]), options()._replace(throttle=1_000))
    story.play(1_000, story.ann)
    assert story.sent("alter_partition_reassignments") == [({("t", 0): (1,)},)]
    assert story.ann.output[-1].endswith("falling behind")


def test_a_run_pauses_while_other_partitions_are_under_replicated(story):
    story.topic("t", (0,), (0,), megabytes=10)
    story.topic("other", (0, 3))
    story.ann.apply(plan(t=[(1,), (1,)]), options(1, batch_size=1))
    story.play(2, story.ann)
    story.cluster.kill_broker(3)
    story.play(60, story.ann)
    assert story.replicas("t") == [(1,), (0,)]
    story.cluster.start_broker(3)
    assert (story.finish(story.ann).failed, story.replicas("t")) == (False, [(1,), (1,)])


def test_reassignment_paused_for_under_replication_fails_at_its_timeout(story):
    story.topic("t", (0,), (0,), megabytes=10)
    story.topic("other", (0, 3))
    story.ann.apply(plan(t=[(1,), (1,)]), options(1, batch_size=1, broker_timeout_ms=60_000))
    story.play(2, story.ann)
    story.cluster.kill_broker(3)
    failures = story.finish(story.ann).failures
    assert failures == ("t-1: Gave up waiting for the under-replicated partitions outside the plan.",)


def test_abort_on_option_ignores_partitions_under_replicated_before_the_reassignment(story):
    story.topic("t", (0,))
    story.topic("old", (0, 2))
    story.topic("new", (0, 3))
    story.cluster.kill_broker(2)
    story.ann.apply(plan(t=[(1,)]), options(1, abort_on="under-replicated"))
    story.play(5, story.ann)
    story.cluster.kill_broker(3)
    assert story.finish(story.ann).data["underReplicated"] == [{"topic": "new", "partition": 0}]
    assert story.replicas("t") == [(0,)]


def test_a_run_that_aborts_leaves_its_elections_to_the_next_one(story):
    story.topic("t", (0, 2), (0,))
    story.topic("other", (0, 3))
    story.cluster.kill_broker(2)
    story.ann.apply(plan(t=[(2, 0), (1,)]), options(1, abort_on="under-replicated"))
    story.play(5, story.ann)
    story.cluster.kill_broker(3)
    assert story.finish(story.ann).data["underReplicated"] == [{"topic": "other", "partition": 0}]
    assert (story.replicas("t"), "were not changed" in "\n".join(story.ann.output)) == ([(2, 0), (0,)], False)


def test_one_broker_with_stale_metadata_fails_no_move(story):
    story.topic("t", (1,), megabytes=10)
    story.cluster.freeze_metadata(0)
    story.ann.apply(plan(t=[(2,)]), options(1))
    assert not story.finish(story.ann).failed


@pytest.mark.parametrize("was_seen", [True, False])
def test_no_replica_moves_to_a_broker_whose_describe_log_dirs_omits_a_directory(was_seen, story):
    story.topic("t", (0,), (0,))
    story.cluster.disks[1][0].is_hidden = not was_seen
    story.ann.apply(plan(t=[(1,), (1,)]), options(50, batch_size=1))
    story.play(1, story.ann)
    story.cluster.disks[1][0].is_hidden = True
    story.play(30, story.ann)
    assert story.replicas("t") == [(1,) if was_seen else (0,), (0,)]
    assert "broker 1, which does not respond, or omits a log directory" in "".join(story.ann.output)
    story.cluster.disks[1][0].is_hidden = False
    assert story.finish(story.ann).data["outcome"] == "done"


def test_a_partition_of_unknown_size_is_not_copied_to_a_disk_of_known_capacity(story):
    story.topic("t", (0,))
    story.cluster.disks[0].append(Disk(0, "/empty", capacity=1))
    story.cluster.disks[0][0].is_hidden = True
    story.ann.apply(plan(t=[(1,)]))
    story.play(15, story.ann)
    assert story.replicas("t") == [(0,)]
    assert "Waiting for broker 0 to report the size" in story.ann.output[-1]
    story.cluster.disks[0][0].is_hidden = False
    assert story.finish(story.ann).data["outcome"] == "done"


def test_a_partition_that_another_operator_moved_to_the_same_brokers_keeps_their_order(story):
    story.topic("t", (0, 1))
    story.ann.apply(plan(t=[(2, 1)]))
    story.cluster.reassign(story.cluster.partition(("t", 0)), (1, 2))
    story.cluster.tick(1)
    report = story.finish(story.ann)
    assert (report.failed, story.replicas("t")) == (True, [(1, 2)])


def test_order_that_another_operator_sets_during_a_move_is_kept_and_reported(story):
    story.topic("t", (0, 1))
    story.ann.apply(plan(t=[(2, 1)]), options(10))
    story.play(2, story.ann)
    story.cluster.reassign(story.cluster.partition(("t", 0)), (1, 2))
    report = story.finish(story.ann)
    assert report.failures == ("t-0: Somebody else has changed the replicas or is reassigning them.",)
    assert story.replicas("t") == [(1, 2)]


def test_reassignment_starts_no_further_batch_after_another_operator_cancels_it(story):
    story.topic("t", (0,), (0,))
    story.ann.apply(plan(t=[(1,), (1,)]), options(1, batch_size=1))
    story.play(2, story.ann)
    story.bob.stop()
    story.finish(story.bob)
    assert (story.finish(story.ann).data["outcome"], story.replicas("t")) == ("stopped", [(0,), (0,)])


def test_resume_and_rollback_keep_the_original_throttle_and_batch_size(story):
    story.topic("t", (0,), (0,), (0,), megabytes=10)
    story.ann.apply(plan(t=[(1,)] * 3), options(1, batch_size=1))
    story.play(1, story.ann)
    story.ann.interrupt()
    story.ann.apply(plan(t=[(1,)] * 3))
    story.finish(story.ann)
    story.ann.roll_back()
    story.finish(story.ann)
    assert [len(targets) for (targets,) in story.sent("alter_partition_reassignments")] == [1] * 6
    assert story.cluster.now_s >= 60


def test_a_resumed_handwritten_plan_skips_a_partition_that_somebody_has_reassigned_meanwhile(story):
    story.topic("t", (0,), (0,), megabytes=10)
    story.ann.apply(plan(t=[(1,), (1,)]), options(1, batch_size=1))
    story.play(1, story.ann)
    story.ann.interrupt()
    story.bob.apply(plan(t=[None, (2,)]))
    story.finish(story.bob)
    story.ann.apply(plan(t=[(1,), (1,)]))
    assert (story.finish(story.ann).failed, story.replicas("t")) == (True, [(1,), (2,)])


def test_running_reassignment_makes_no_leader_of_a_broker_demoted_in_another_terminal(story):
    story.topic("t", (1, 2), (1, 2), megabytes=10)
    story.ann.apply(plan(t=[(0, 1), (0, 1)]), options(1, batch_size=1))
    story.play(1, story.ann)
    other_terminal = Operator(story.ann.admin, story.ann.home)
    other_terminal.apply(plan()._replace(demoted=(0,)))
    story.finish(other_terminal)
    assert not story.finish(story.ann).failed
    assert [(partition.replicas, partition.leader) for partition in story.cluster.topics["t"]] == [((1, 0), 1)] * 2


def test_draining_a_broker_fails_if_a_topic_is_created_on_it_meanwhile(story):
    story.topic("t", (2,))
    story.ann.apply(plan(t=[(0,)])._replace(cordons={2: ("*",)}))
    story.topic("new", (2,))
    assert story.finish(story.ann).failures == ("Broker 2 is not empty: it still has new-0.",)


def test_rollback_waits_until_the_original_leader_is_in_sync(story):
    story.topic("t", (0, 1))
    story.ann.apply(plan(t=[(1, 0)]))
    story.finish(story.ann)
    story.cluster.kill_broker(0)
    story.cluster.start_broker(0, has_lost_logs=True)
    story.ann.roll_back()
    assert (story.finish(story.ann).failed, story.cluster.partition(("t", 0)).leader) == (False, 0)


def test_partitions_at_min_insync_replicas_move_first(story):
    story.topic("t", (0, 1, 2), (0, 1, 2))
    story.cluster.configs["topic", "t"]["min.insync.replicas"] = "2"
    story.cluster.partition(("t", 1)).isr = (0, 1)
    story.ann.apply(plan(t=[(0, 1, 3)] * 2), options(batch_size=1))
    story.play(1, story.ann)
    assert story.sent("alter_partition_reassignments") == [({("t", 1): (0, 1, 3)},)]


@pytest.mark.parametrize("failure", [Unreachable("Down."), AuthenticationUnavailable("Down."), BrokerError(7, "Down.")])
@pytest.mark.parametrize(("seconds", "outcome"), [(50, "done"), (70, "interrupted")])
def test_transient_cluster_failure_is_retried_for_a_minute(failure, seconds, outcome, story):
    def fail(name, arguments, is_done):
        if 2 <= story.cluster.now_s < 2 + seconds:
            raise failure

    story.topic("t", (0,))
    story.ann.admin.interfere = fail
    story.ann.apply(plan(t=[(1,)]), options(1))
    assert story.finish(story.ann).data["outcome"] == outcome
    assert story.ann.output.count("Waiting for the cluster, for up to 1m 0s: Down.") == 1
    assert bool(story.configs()) == (outcome != "done"), "the throttle stays while the move goes on"


def test_reassignment_sends_no_more_requests_after_the_cluster_id_changes(story):
    requests = []

    def fail(name, arguments, is_done):
        requests.append(name)
        raise ClusterChanged("host:9092", "model", "other")

    story.topic("t", (0,))
    story.ann.apply(plan(t=[(1,)]), options(1))
    story.play(1, story.ann)
    story.ann.admin.interfere = fail
    assert (story.finish(story.ann).failed, len(requests)) == (True, 1)


def test_reassignment_progress_poll_reads_only_a_fraction_of_unrelated_partitions(story):
    story.topic("others", *[(0, 1)] * 20_000, megabytes=0)
    story.topic("t", (0,))
    story.ann.apply(plan(t=[(1,)]), options(1))
    story.ann.admin.rows_read = 0
    story.play(20, story.ann)
    assert story.ann.admin.rows_read < 20 * 2_100


def test_leaders_are_elected_in_batches_while_other_partitions_move(story):
    story.topic("slow", (0,))
    story.topic("t", *[(0, 1)] * 5)
    story.ann.apply(plan(slow=[(2,)], t=[(1, 0)] * 5), options(1, batch_size=3))
    story.play(5, story.ann)
    assert [len(partitions) for _, partitions in story.sent("elect_leaders")] == [2, 2, 1]
    assert ("slow", 0) in story.cluster.moving


@pytest.mark.parametrize(("target", "has_failed"), [((1, 0), True), ((2, 0), False)])
def test_rejected_leader_election_fails_a_reassignment_only_if_it_moves_no_replicas(target, has_failed, story):
    def reject(name, arguments, is_done):
        if name == "elect_leaders":
            raise BrokerError(ErrorCode.UNSUPPORTED_VERSION, "Not here.")

    story.topic("t", (0, 1))
    story.ann.admin.interfere = reject
    story.ann.apply(plan(t=[target])._replace(former={TopicPartition("t", 0): (0, 1)}))
    report = story.finish(story.ann)
    assert (report.failed, story.replicas("t")) == (has_failed, [target])
    assert [*story.ann.output, *report.failures][-1].endswith(" not changed: Not here.")


def test_rollback_cancels_a_move_to_a_dead_broker_and_restores_the_order(story):
    story.topic("t", (2, 0))
    story.ann.apply(plan(t=[(0, 3)]), options(1, broker_timeout_ms=1))
    story.play(1, story.ann)
    story.cluster.kill_broker(3)
    story.finish(story.ann)
    assert story.replicas("t") == [(0, 2)]
    story.cluster.start_broker(3)
    story.ann.apply(plan(t=[(0, 3)]), options(1))
    story.play(1, story.ann)
    story.ann.kill()
    story.cluster.kill_broker(3)
    story.ann.roll_back()
    assert story.finish(story.ann).data["outcome"] == "done"
    assert story.sent("alter_partition_reassignments")[-2:] == [({("t", 0): None},), ({("t", 0): (2, 0)},)]
    assert (story.replicas("t"), story.cluster.moving) == ([(2, 0)], {})


def test_interrupted_and_repeated_drain_is_rolled_back_as_a_whole(story):
    story.topic("t", (2,), (2,), megabytes=10)
    drain = plan(t=[(0,), (1,)])._replace(cordons={2: ("*",)})
    story.ann.apply(drain, options(10, batch_size=1))
    story.play(1, story.ann)
    story.ann.interrupt()
    story.ann.apply(drain._replace(targets=drain.targets[1:], former={("t", 1): (2,)}))
    story.finish(story.ann)
    story.ann.roll_back()
    story.finish(story.ann)
    assert (story.replicas("t"), story.configs()) == ([(2,), (2,)], {})


@pytest.mark.parametrize("is_own", [True, False])
def test_rollback_uncordons_the_original_broker_only_if_kcli_cordoned_it(is_own, story):
    story.topic("t", (2,), megabytes=10)
    if is_own:
        story.ann.apply(plan()._replace(cordons={2: ("*",)}))
        story.finish(story.ann)
    story.cluster.configs["broker", "2"][CORDONS] = "*"
    story.ann.apply(plan(t=[(0,)]))
    story.finish(story.ann)
    story.ann.roll_back()
    assert story.finish(story.ann).failed != is_own
    assert story.configs() == ({} if is_own else {"2": {CORDONS: "*"}})


def test_rollback_skips_partitions_that_another_operator_moved_since(story):
    story.topic("t", (0,), (0,))
    story.ann.apply(plan(t=[(1,), (1,)]))
    story.finish(story.ann)
    story.bob.apply(plan(t=[(3,)]))
    story.finish(story.bob)
    story.ann.roll_back()
    assert (story.finish(story.ann).failed, story.replicas("t")) == (True, [(3,), (0,)])
