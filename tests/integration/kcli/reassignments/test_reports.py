"""What the commands report about a plan that has ended in part, and what later commands make of its journal entry."""

from contextlib import contextmanager

import pytest

from kcli.client.model.moves import TargetReplicas
from kcli.errors import BrokerError
from kcli_protocol.errors import ErrorCode
from tests.campaigns.reassignments.clock import ModelClock
from tests.campaigns.reassignments.cluster import FOLLOWER_RATE, Disk
from tests.campaigns.reassignments.shell import APPLY
from tests.campaigns.reassignments.stories import MAX_SECONDS, MB, options, plan

TO_SECOND_DISK = TargetReplicas("a", 0, (0,), ("/second",))
SLOWLY = "--throttle 1MB --replica-alter-log-dirs-throttle 1000000"


@pytest.fixture
def second_disk(story):
    story.topic("a", (0,))
    story.topic("b", (1,))
    story.cluster.disks[0].append(Disk(0, "/second", 1000 * MB))


# -- status


def test_status_does_not_count_a_cancelled_partition_as_copied(story, ann):
    story.topic("a", (0,), (0,))
    ann("execute PLAN --throttle 1MB", a=[(1,), (1,)])
    ann("cancel PLAN", a=[(1,)])
    expected = {"partitions": 2, "partitionsDone": 0, "bytes": 100 * MB, "bytesLeft": 100 * MB}
    assert expected.items() <= ann.data("status")["progress"].items()


def test_status_counts_a_finished_partition_although_the_metadata_lags(story, ann):
    story.topic("a", (0,), (0,))
    ann("execute PLAN --throttle 1MB", a=[(1,), (1,)])
    story.cluster.freeze_metadata(0)
    story.cluster.finish_copy(story.cluster.partition(("a", 0)), 1)
    progress = ann.data("status")["progress"]
    assert (progress["partitionsDone"], progress["partitions"]) == (1, 2)


def test_status_does_not_count_a_partition_with_an_extra_replica_as_done(story, ann, bob):
    story.topic("a", (0,), (0,))
    ann("execute PLAN --throttle 1MB", a=[(1,), (1,)])
    bob("execute PLAN --additional", a=[(2,)])
    bob("cancel PLAN --preserve-throttles", a=[(2,)])
    assert ({*story.replicas("a")[0]}, ann.data("status")["progress"]["partitionsDone"]) == ({0, 1}, 0)


# -- a move that has just ended


@contextmanager
def move_ended_unnoticed(story):
    """End the move of a-0 to broker 2, which the brokers' metadata shows only two seconds later."""

    def pass_round():
        story.play(1)
        if story.cluster.now_s >= 2:
            story.cluster.stale_metadata.clear()

    for broker in story.cluster.alive:
        story.cluster.freeze_metadata(broker)
    story.cluster.finish_copy(story.cluster.partition(("a", 0)), 2)
    with ModelClock(story.cluster, pass_round, round_s=1, deadline_s=MAX_SECONDS).installed():
        yield


@pytest.mark.parametrize("line", ["execute PLAN", f"apply PLAN {APPLY}", f"rollback {APPLY}"])
@pytest.mark.parametrize("targets", [[(2, 1)], [(2, 1), (1, 0)]])
def test_rollback_restores_the_original_replicas_after_a_command_has_met_stale_metadata(targets, line, story, ann):
    story.topic("a", (0, 1), (0, 1))
    ann("execute PLAN", a=targets)
    with move_ended_unnoticed(story):
        ann(line, a=targets)
        ann(f"rollback {APPLY}")
    assert story.replicas("a") == [(0, 1), (0, 1)]


def test_rollback_waits_for_an_ended_move_although_somebody_has_reassigned_another_partition(story, ann):
    story.topic("a", (0, 1), (0, 1))
    ann("execute PLAN", a=[(2, 1), (2, 1)])
    story.cluster.finish_copy(story.cluster.partition(("a", 1)), 2)
    story.cluster.reassign(story.cluster.partition(("a", 1)), (1,))
    with move_ended_unnoticed(story):
        ann(f"rollback {APPLY}", exit_code=1)
    assert story.replicas("a") == [(0, 1), (1,)]


@pytest.fixture
def added_again(story, ann, bob):
    """Move a-0 from (0, 1) to (2, 1), and let Bob add replica 0 again. Only broker 0 notices his change."""
    story.topic("a", (0, 1))
    ann("execute PLAN", a=[(2, 1)])
    ann("verify PLAN --wait", a=[(2, 1)])
    for broker in (1, 2, 3):
        story.cluster.freeze_metadata(broker)
    bob(f"apply PLAN {APPLY}", a=[(2, 1, 0)])


@pytest.mark.parametrize("line", ["execute PLAN", f"apply PLAN {APPLY}"])
def test_a_repeated_plan_removes_a_replica_that_was_added_again_and_its_rollback_restores_it(
    line, added_again, story, ann
):
    ann(line, a=[(2, 1)])
    assert story.replicas("a") == [(2, 1)]
    ann(f"rollback {APPLY}")
    assert story.replicas("a") == [(2, 1, 0)]


def test_rollback_keeps_a_replica_that_somebody_has_added_again(added_again, story, ann):
    ann(f"rollback {APPLY}", exit_code=1)
    assert story.replicas("a") == [(2, 1, 0)]


@pytest.mark.parametrize("line", ["verify PLAN", "verify PLAN --wait"])
@pytest.mark.parametrize("target", [(2, 1), (0, 1, 2), (0,)])
def test_a_plan_that_is_moving_or_complete_is_previewed_without_a_wait(target, line, story, ann):
    story.topic("a", (0, 1))
    ann("execute PLAN", a=[target])
    ann(line, a=[target])
    start_s = story.cluster.now_s
    ann("rollback --dry-run")
    assert story.cluster.now_s == start_s


@pytest.fixture
def unnoticed_by_broker_0(story, ann):
    """Move a-0 from (0, 1) to (2, 1). Commands read the metadata of broker 0, which has not even seen the start."""
    story.topic("a", (0, 1))
    story.topic("b", (0, 1))
    story.cluster.freeze_metadata(0)
    ann("execute PLAN", a=[(2, 1)])
    story.play(10)


@pytest.mark.parametrize("line", ["execute PLAN", f"apply PLAN {APPLY}", f"rollback {APPLY}"])
def test_a_command_is_rejected_while_another_broker_knows_newer_replicas(story, ann, unnoticed_by_broker_0, line):
    assert "or connect to broker 1." in ann(line, a=[(0, 1)], exit_code=1)[1]
    assert story.replicas("a") == [(2, 1)]
    story.cluster.stale_metadata.clear()
    ann(line, a=[(0, 1)])
    story.play(10)
    assert story.replicas("a") == [(0, 1)]


def test_outdated_metadata_blocks_neither_another_partition_nor_force(story, ann, unnoticed_by_broker_0):
    ann("execute PLAN", b=[(1, 0)])
    ann("execute PLAN --force", a=[(1, 2)])
    assert story.replicas("a") + story.replicas("b") == [(1, 2), (1, 0)]


def test_without_leader_epochs_the_longer_list_of_a_lagging_broker_is_not_taken_for_newer(story, ann):
    story.ann.admin.reports_epochs = False
    story.topic("a", (0, 2))
    story.cluster.freeze_metadata(1)
    ann("execute PLAN --yes", a=[(0,)])
    ann("execute PLAN", a=[(3,)])
    story.play(10)
    assert story.replicas("a") == [(3,)]


@pytest.mark.parametrize("problem", ["lags", "lags behind a recreation", "is unreachable"])
def test_another_broker_blocks_no_plan_if_it_knows_nothing_newer(story, ann, problem):
    story.topic("a", (0,))
    ann(f"apply PLAN {APPLY}", a=[(2,)])
    story.cluster.freeze_metadata(1)
    if problem == "lags behind a recreation":
        story.cluster.delete_topic("a")
        story.topic("a", (3,))
    else:
        ann(f"apply PLAN {APPLY}", a=[(3,)])
    story.cluster.unreachable |= {1} if problem == "is unreachable" else set()
    ann(f"apply PLAN {APPLY}", a=[(0,)])
    assert story.replicas("a") == [(0,)]


def test_a_rollback_after_a_colleagues_move_advises_force(story, ann, bob):
    story.topic("a", (0,))
    ann(f"apply PLAN {APPLY}", a=[(1,)])
    bob(f"apply PLAN {APPLY}", a=[(2,)])
    assert ann(f"rollback {APPLY}", exit_code=1)[1].endswith("roll back anyway, add --force.\n")
    ann(f"rollback {APPLY} --force")
    assert story.replicas("a") == [(0,)]


# -- cancel and history


@pytest.mark.parametrize("line", ["cancel PLAN", "--cancel --reassignment-json-file PLAN"])
def test_a_partly_rejected_cancel_lists_what_it_has_cancelled_without_kafkas_line(ann, half_cancellable, line):
    output, errors = ann(line, exit_code=1, **half_cancellable)
    assert "The other moves were cancelled: a-0" in errors.splitlines()
    assert "a-0" not in output
    assert "Successfully cancelled" not in output + errors


@pytest.mark.parametrize(("line", "outcome"), [("stop --yes", "partly cancelled"), (f"rollback {APPLY}", "started")])
def test_a_plan_is_cancelled_only_when_its_last_move_is(story, ann, half_cancellable, line, outcome):
    ann(line, exit_code=1)
    assert ([*story.cluster.moving], ann.first_outcome()) == ([("b", 0)], (outcome, None))
    story.cluster.start_broker(2)
    ann(line)
    assert ann.first_outcome() == ("cancelled", "stopped")


@pytest.mark.parametrize("dead_broker", [0, 1], ids=["unsafe to cancel", "cancellation rejected"])
def test_a_plan_that_apply_has_given_up_without_cancelling_can_still_be_verified(story, ann, dead_broker):
    story.topic("a", (0,))
    ann("execute PLAN --throttle 1MB", a=[(1,)])
    story.cluster.kill_broker(dead_broker)
    story.ann.admin.rejected_partitions = {("a", 0)}
    ann(f"apply PLAN {APPLY}", a=[(1,)], exit_code=1)
    assert ann.first_outcome() == ("started", None)
    story.cluster.start_broker(dead_broker)
    story.play(200)
    ann("verify PLAN", a=[(1,)])
    assert (ann.first_outcome(), story.configs()) == (("done", "done"), {})


def test_a_finished_plan_is_not_cancelled_with_a_colleagues_identical_move(story, ann, bob):
    story.topic("a", (0,))
    ann("execute PLAN", a=[(1,)])
    story.play(10)
    ann(f"rollback {APPLY}")
    bob("execute PLAN --throttle 1MB", a=[(1,)])
    ann("stop --yes")
    assert ann.first_outcome() == ("started", None)


@pytest.mark.parametrize(("line", "broker"), [("cancel PLAN", 2), ("execute PLAN --additional", 3)])
def test_a_plan_is_not_cancelled_while_a_replica_moves_between_disks(story, ann, second_disk, line, broker):
    ann(f"execute PLAN {SLOWLY}", TO_SECOND_DISK, b=[(2,)])
    ann(line, b=[(broker,)])
    assert ([*story.cluster.relocating], ann.first_outcome()) == ([("a", 0)], ("started", None))


def test_a_rollback_cancels_a_plan_that_only_moves_between_disks(story, ann, second_disk):
    ann(f"execute PLAN {SLOWLY}", TO_SECOND_DISK)
    ann(f"rollback {APPLY}")
    assert (story.cluster.relocating, ann.first_outcome()) == ({}, ("cancelled", "stopped"))


@pytest.mark.parametrize("line", ["stop --yes", "cancel PLAN"])
def test_a_cancellation_warns_of_the_replica_of_an_abandoned_target(story, ann, line):
    story.topic("a", (0,))
    ann("execute PLAN --throttle 1MB", a=[(1,)])
    ann("execute PLAN --throttle 1MB --additional", a=[(2,)])
    entry_id = ann.data("history")["entries"][-1]["id"]
    for option in ("--dry-run", ""):
        _, errors = ann(f"{line} {option}", a=[(2,)])
        assert f"Warning: a cancellation leaves a-0 with more replicas than before {entry_id}." in errors
        assert f"kcli reassign rollback {entry_id} --force --dry-run" in errors
    assert {*story.replicas("a")[0]} == {0, 1}
    ann(f"rollback {entry_id} --force {APPLY}")
    assert story.replicas("a") == [(0,)]


def test_stop_quietly_keeps_a_replica_that_an_unverified_plan_has_added(story, ann, bob):
    story.topic("a", (0,))
    ann("execute PLAN", a=[(0, 1)])
    story.play(10)
    bob("execute PLAN --throttle 1MB", a=[(0, 2)])
    assert ("a-0" in ann("stop --yes")[1], story.replicas("a")) == (False, [(0, 1)])


def test_stop_does_not_suggest_the_rollback_of_a_finished_plan_with_the_same_target(story, ann, bob):
    story.topic("a", (0,))
    ann("execute PLAN", a=[(1,)])
    story.play(10)
    ann("verify PLAN", a=[(1,)])
    bob("execute PLAN", a=[(0, 2)])
    story.play(10)
    bob("execute PLAN --throttle 1MB", a=[(1,)])
    _, errors = ann("stop --yes")
    assert ("more replicas" in errors, "rollback" in errors, story.replicas("a")) == (False, False, [(0, 2)])


# -- elections


@pytest.fixture
def reject_elections(story):
    def reject(code, afterwards=lambda: None):
        def interfere(name, arguments, is_done):
            if name == "elect_leaders":
                afterwards()
                raise BrokerError(code)

        story.ann.admin.interfere = interfere

    return reject


@pytest.mark.parametrize("line", ["apply PLAN", "balance"])
def test_a_rejected_election_fails_the_command_and_its_advice_elects_the_leader(story, ann, reject_elections, line):
    story.topic("a", *[(0, 1)] * 4, megabytes=1)
    interfere = story.ann.admin.interfere
    reject_elections(ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE)
    _, errors = ann(f"{line} {APPLY}", a=[(1, 0)], exit_code=1)
    assert "The leader was not changed" in errors
    assert ann.data("history")["entries"][0]["outcome"] == "done"
    story.ann.admin.interfere = interfere
    ann(f"{errors.partition('To repeat the election: kcli reassign ')[2]} {APPLY}")
    assert all(partition.leader == partition.replicas[0] for partition in story.cluster.topics["a"])


def test_a_repeated_balance_repeats_its_rejected_elections(story, ann, reject_elections):
    story.topic("a", *[(0, 1)] * 4, megabytes=1)
    interfere = story.ann.admin.interfere
    reject_elections(ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE)
    for _ in range(2):
        assert "The leader was not changed" in ann(f"balance {APPLY}", exit_code=1)[1]
    story.ann.admin.interfere = interfere
    ann(f"balance {APPLY}")
    assert all(partition.leader == partition.replicas[0] for partition in story.cluster.topics["a"])


@pytest.mark.parametrize("is_in_sync", [False, True])
def test_balance_needs_neither_elections_nor_a_preferred_replica_in_sync(story, ann, reject_elections, is_in_sync):
    story.topic("a", (0, 1), (1, 2), (2, 3), (3, 0))
    story.cluster.kill_broker(1)
    story.cluster.start_broker(1, has_lost_logs=not is_in_sync)
    reject_elections(ErrorCode.POLICY_VIOLATION)
    _, errors = ann(f"balance --by replicas {APPLY}")
    assert ("The leaders of a-1 were not changed" in errors) == is_in_sync


@pytest.mark.parametrize(
    ("line", "code"),
    [
        ("apply PLAN", ErrorCode.UNSUPPORTED_VERSION),
        ("apply PLAN", ErrorCode.POLICY_VIOLATION),
        ("drain 2", ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE),
    ],
)
def test_a_rejected_election_fails_no_drain_and_no_service_without_elections(story, ann, reject_elections, line, code):
    story.topic("a", (2, 0), megabytes=1)
    story.cluster.topics["a"][0].leader = 0
    reject_elections(code)
    assert "The leaders of a-0 were not changed" in ann(f"{line} {APPLY}", a=[(1, 0)])[1]


def test_apply_names_the_leaders_that_it_cannot_elect_and_its_advice_elects_them(story, ann):
    story.topic("a", (0, 1, 2), (0, 1, 2), (1, 0, 2))
    story.cluster.kill_broker(1)
    _, errors = ann(f"apply PLAN {APPLY}", a=[(1, 0, 2), (2, 0, 1), (1, 2, 0)])
    *_, notice, advice = errors.splitlines()
    assert notice == "The leaders of a-0 were not changed: The preferred replica is offline or not in sync."
    story.cluster.start_broker(1)
    _, errors = ann(f"{advice.partition('once they are in sync: kcli reassign ')[2]} {APPLY}")
    assert ([partition.leader for partition in story.cluster.topics["a"]], "preferred replica" in errors) == (
        [1, 2, 0],
        False,
    )


def test_apply_elects_no_replica_that_leads_already(story, ann):
    story.topic("a", (0, 1))
    story.cluster.topics["a"][0].leader = 1
    ann(f"apply PLAN {APPLY}", a=[(1, 0)])
    assert story.sent("elect_leaders") == []


def test_apply_without_elections_does_not_miss_a_leader(story, ann):
    story.topic("a", (0, 1))
    story.cluster.kill_broker(1)
    assert "were not changed" not in ann(f"apply PLAN {APPLY} --no-elections", a=[(1, 0)])[1]


def test_a_rollback_reports_a_leader_that_it_cannot_elect_only_as_a_failure(story, ann):
    story.topic("a", (1, 0))
    ann(f"apply PLAN {APPLY}", a=[(0, 1)])
    story.cluster.kill_broker(1)
    _, errors = ann(f"rollback {APPLY}", exit_code=1)
    assert ("Broker 1 does not lead" in errors, "preferred replica" in errors) == (True, False)


@pytest.mark.parametrize("is_deleted", [False, True])
def test_a_rejected_election_does_not_count_if_it_is_no_longer_needed(story, ann, reject_elections, is_deleted):
    def elect_or_delete():
        story.cluster.topics["a"][0].leader = 1
        if is_deleted:
            story.cluster.delete_topic("a")

    story.topic("a", (0, 1))
    reject_elections(ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE, elect_or_delete)
    assert ann.data(f"apply PLAN {APPLY}", a=[(1, 0)])["failed"] == []


def test_stop_keeps_the_order_of_a_plan_whose_election_was_rejected(story, ann, bob, reject_elections):
    story.topic("a", (0, 1))
    reject_elections(ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE)
    assert len(ann.data(f"apply PLAN {APPLY}", a=[(1, 0)], exit_code=1)["failed"]) == 1
    bob("execute PLAN --throttle 1MB", a=[(1, 0, 2)])
    ann("stop --yes")
    assert story.replicas("a") == [(1, 0)]


# -- later commands


def test_stop_keeps_a_preferred_leader_that_a_colleague_chose_after_a_partial_stop(story, ann, bob, half_cancellable):
    ann("stop --yes", exit_code=1)
    story.cluster.start_broker(2)
    story.play(300)
    assert story.replicas("a") == [(0, 1)]
    bob(f"apply PLAN {APPLY}", a=[(1, 0)])
    ann("stop --yes")
    assert story.replicas("a") == [(1, 0)]


def test_stop_keeps_a_preferred_leader_that_a_colleague_chose_after_apply_gave_up(story, ann, bob):
    story.topic("a", (0, 1))
    story.topic("b", (2,))
    ann("execute PLAN --throttle 1MB", a=[(1, 3)], b=[(0,)])
    for broker in (2, 3):
        story.cluster.kill_broker(broker)
    ann(f"apply PLAN {APPLY}", a=[(1, 3)], b=[(0,)], exit_code=1)
    assert ([*story.cluster.moving], ann.first_outcome()) == ([("b", 0)], ("failed", "failed"))
    for broker in (2, 3):
        story.cluster.start_broker(broker)
    story.play(300)
    for order in (0, 1), (1, 0):
        bob(f"apply PLAN {APPLY}", a=[order])
    ann("stop --yes")
    assert story.replicas("a") == [(1, 0)]


def test_the_rollback_of_a_stopped_plan_does_not_get_the_throttle_of_a_later_move(story, ann, bob):
    story.topic("a", (0,), (0,))
    ann("execute PLAN --throttle 1MB", a=[(1,), (1,)])
    story.cluster.finish_copy(story.cluster.partition(("a", 0)), 1)
    ann("stop --yes")
    bob("execute PLAN --throttle 2MB", a=[None, (2,)])
    ann("throttle 80MB")
    bob(f"rollback {APPLY}")
    assert ann.data(f"rollback {APPLY}")["throttle"] == 1 * MB


def test_a_resumed_run_keeps_its_earlier_rate_for_another_move_and_says_how_to_raise_it(story, ann):
    for topic in "ab":
        story.topic(topic, (0,), megabytes=20, write_rate=2 * MB)
    story.ann.apply(plan(a=[(1,)]), options(1))
    story.play(2, story.ann)
    story.bob.apply(plan(b=[(1,)]), options(50))
    story.play(2, story.ann, story.bob)
    assert story.configs()["1"][FOLLOWER_RATE] == f"0{MB}"
    story.ann.interrupt()
    story.ann.apply(plan(a=[(1,)]), options(50))
    story.play(3, story.ann, story.bob)
    assert story.configs()["1"][FOLLOWER_RATE] == f"0{MB}"
    assert any(line.endswith(f"kcli reassign throttle {50 * MB}") for line in story.ann.output)
    ann(f"throttle {50 * MB}")
    story.play(10, story.ann, story.bob)
    assert story.replicas("a") == story.replicas("b") == [(1,)]


def test_apply_raises_the_rate_of_its_own_plan_beside_a_slow_move_on_other_brokers(story, ann, bob):
    story.topic("a", (0,))
    story.topic("b", (2,))
    bob("execute PLAN --throttle 1000", a=[(1,)])
    ann("execute PLAN --throttle 1000 --additional", b=[(3,)])
    assert "reassign throttle" not in ann(f"apply PLAN --throttle 50MB {APPLY}", b=[(3,)])[1]
    assert story.configs()["1"][FOLLOWER_RATE] == "01000"


@pytest.mark.parametrize("line", ["rollback", "demote 1 --end"])
def test_the_end_of_a_demotion_is_not_rolled_back_but_the_broker_can_be_demoted_again(story, ann, line):
    replicas = [(0, 1), (1, 0)] * 2
    story.topic("a", *replicas, megabytes=1)
    ann("demote 1 --yes")
    ann("demote 1 --end --yes")
    assert "kcli reassign demote 1 --execute" in ann("rollback --yes", exit_code=1)[1]
    assert story.replicas("a") == replicas
    ann("demote 1 --execute --yes")
    ann("balance --leaders-only --yes")
    assert story.replicas("a") == [(0, 1)] * 4
    ann(f"{line} --yes")
    assert story.replicas("a") == replicas
    story.cluster.delete_topic("a")
    story.topic("b", *[(0, 1)] * 4, megabytes=1)
    ann("balance --leaders-only --yes")
    assert (1, 0) in story.replicas("b")


@pytest.mark.parametrize("line", ["unthrottle --leftovers", "stop --yes", f"rollback {APPLY}"])
def test_a_command_lists_the_permanent_rates_that_it_restores(story, ann, line):
    story.topic("a", (0,))
    story.cluster.configs["broker", "1"][FOLLOWER_RATE] = "77777777"
    ann("execute PLAN --throttle 50MB", a=[(1,)])
    story.play(10)
    assert f"  {FOLLOWER_RATE}=77777777 on broker 1" in ann(line)[1].splitlines()
