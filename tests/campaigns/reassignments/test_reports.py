"""What the commands report about a plan that has ended in part, and what later commands make of its journal entry."""

import json
import re
from contextlib import contextmanager

import pytest

from kcli.client.model.moves import TargetReplicas
from kcli.errors import BrokerError
from kcli_protocol.errors import ErrorCode
from tests.campaigns.reassignments.clock import ModelClock
from tests.campaigns.reassignments.cluster import FOLLOWER_RATE, FOLLOWERS, LEADER_RATE, LEADERS, Disk
from tests.campaigns.reassignments.stories import MAX_SECONDS, MB, options, plan, write_plan
from tests.support.fake_admin.world import run

TO_SECOND_DISK = TargetReplicas("a", 0, (0,), ("/second",))
SLOWLY = "--throttle 1MB --replica-alter-log-dirs-throttle 1000000"
UNSEEN_COPIES = "Controllers do not report whether a replica that is catching up, or moving to another disk, uses them."
APPLY = "--yes --interval 10000 --broker-timeout 5s"


class Shell:
    """Runs `kcli reassign` on an operator's machine. The word PLAN stands for a file with the given targets."""

    def __init__(self, operator):
        self._operator = operator
        operator.home.mkdir()

    def __call__(self, line, *targets, exit_code=0, **topics):
        write_plan(self._operator.home / "PLAN", (*targets, *plan(**topics).targets))
        output, errors, code = run(["reassign", *line.split()], self._operator.admin, self._operator.home)
        assert code == exit_code, output + errors
        return output, errors

    def data(self, line, **arguments):
        return json.loads(self(f"{line} --json", **arguments)[0])

    def first_outcome(self):
        """Return the outcome of the oldest plan of `execute`, in the history's text and in its JSON."""
        line = self("history")[0].splitlines()[0]
        return line.partition("execute, ")[2].partition(":")[0], self.data("history")["entries"][0]["outcome"]


@pytest.fixture
def ann(story):
    with ModelClock(story.cluster, lambda: story.play(1), round_s=1, deadline_s=MAX_SECONDS).installed():
        yield Shell(story.ann)


@pytest.fixture
def bob(story):
    return Shell(story.bob)


@pytest.fixture
def half_cancellable(story, ann):
    """Return a plan that is moving a-0 and b-0. Only a new replica of b-0 is in sync, so it cannot be cancelled."""
    story.topic("a", (0, 1))
    story.topic("b", (2,))
    topics = {"a": [(1, 3)], "b": [(1, 0)]}
    ann("execute PLAN --throttle 1MB", **topics)
    story.cluster.finish_copy(story.cluster.partition(("b", 0)), 1)
    story.cluster.kill_broker(2)
    return topics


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
    assert story.configs()["1"][FOLLOWER_RATE] == str(1 * MB)
    story.ann.interrupt()
    story.ann.apply(plan(a=[(1,)]), options(50))
    story.play(3, story.ann, story.bob)
    assert story.configs()["1"][FOLLOWER_RATE] == str(1 * MB)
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
    assert story.configs()["1"][FOLLOWER_RATE] == "1000"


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


# -- permanent rates


@pytest.fixture
def permanent(story):
    """Give brokers 1 and 3 permanent rates, and return all configs."""
    story.topic("a", (0,), (0,))
    story.cluster.configs["topic", "a"][FOLLOWERS] = "*"
    for broker in "13":
        story.cluster.configs["broker", broker][FOLLOWER_RATE] = "77777777"
    return story.configs()


@pytest.mark.parametrize("line", ["verify PLAN --wait", "cancel PLAN", "cancel PLAN --bootstrap-controller c:9093"])
def test_verify_and_cancel_restore_only_what_the_plan_has_changed(story, ann, permanent, line):
    ann("execute PLAN --throttle 5MB", a=[(1,)])
    output, errors = ann(line, a=[(1,)])
    assert "Clearing broker-level throttles on brokers 0,1\n" in output
    assert f"  {FOLLOWER_RATE}=77777777 on broker 1" in errors.splitlines()
    assert story.configs() == permanent
    assert "Would clear" not in "".join(ann(f"{line} --dry-run", a=[(1,)]))
    output, _ = ann(line, a=[(1,)])
    assert ("Clearing" in output, output[-1], story.configs()) == (False, "\n", permanent)


def test_a_plan_that_is_cancelled_in_parts_keeps_permanent_rates(story, ann, permanent):
    ann("execute PLAN --throttle 5MB", a=[(1,), (2,)])
    ann("cancel PLAN", a=[(1,)])
    assert story.configs()["2"][FOLLOWER_RATE] == str(5 * MB)
    ann("cancel PLAN", a=[None, (2,)])
    assert story.configs() == permanent


@pytest.mark.parametrize("line", ["verify PLAN", "cancel PLAN"])
def test_the_last_plan_that_uses_the_rate_of_an_earlier_one_restores_it(story, ann, permanent, line):
    story.topic("b", (0,))
    ann("execute PLAN --throttle 1MB", a=[(1,)])
    ann("execute PLAN --throttle 5MB --additional", b=[(1,)])
    ann("cancel PLAN", a=[(1,)])
    assert story.configs()["1"][FOLLOWER_RATE] == str(MB)
    story.play(200 if line == "verify PLAN" else 0)
    assert "broker" in "".join(ann(f"{line} --dry-run", b=[(1,)]))
    ann(line, b=[(1,)])
    assert story.configs() == permanent


@pytest.mark.parametrize("is_shared", [False, True])
def test_a_terminal_says_that_the_throttles_are_cleared_only_if_none_remains(story, ann, bob, is_shared):
    story.topic("a", (0,))
    story.topic("b", (0,))
    ann("execute PLAN --throttle 1MB", a=[(1,)])
    if is_shared:
        bob("execute PLAN --throttle 1MB --additional", b=[(2,)])
    output, _, code = run(["reassign", "cancel", "PLAN"], story.ann.admin, story.ann.home, columns=80)
    assert (code, "The throttles have been cleared." in output) == (0, not is_shared)


def test_cancel_keeps_permanent_rates_while_a_colleague_moves_another_partition(story, ann, bob, permanent):
    story.topic("b", (0,), (2,))
    bob("execute PLAN --throttle 1MB", b=[None, (0,)])
    ann("execute PLAN --additional", b=[(1,)])
    throttled = story.configs()
    ann("cancel PLAN", b=[(1,)])
    assert story.configs() == throttled


def test_cancel_keeps_the_throttle_of_another_plan_of_this_machine(story, ann):
    story.topic("a", (0,))
    story.topic("b", (2,))
    ann("execute PLAN --throttle 1MB", a=[(1,)])
    throttled = story.configs()
    ann("execute PLAN --additional", b=[(3,)])
    ann("cancel PLAN", b=[(3,)])
    assert story.configs() == throttled


def test_cancel_leaves_the_permanent_rate_of_a_dead_broker_to_the_command_that_it_suggests(story, ann, permanent):
    ann("execute PLAN --throttle 5MB", a=[(1,)])
    story.cluster.kill_broker(1)
    assert "kcli reassign unthrottle --leftovers" in ann("cancel PLAN", a=[(1,)])[1]
    story.cluster.start_broker(1)
    ann("unthrottle --leftovers")
    assert story.configs() == permanent


@pytest.mark.parametrize("option", ["", "--throttle 1MB"])
def test_verify_clears_a_rate_that_a_colleague_has_set_for_the_plan(story, ann, bob, option):
    story.topic("a", (0,))
    ann(f"execute PLAN {option}", a=[(1,)])
    bob("throttle 50MB")
    ann("verify PLAN --wait", a=[(1,)])
    assert story.configs() == {}


def test_verify_clears_the_throttle_that_an_additional_plan_has_set_for_other_moves(story, ann, bob):
    story.topic("a", (0,))
    story.topic("b", (2,))
    bob("execute PLAN", b=[(3,)])
    ann("execute PLAN --throttle 50MB --additional", a=[(1,)])
    story.play(10)
    ann("verify PLAN", a=[(1,)])
    assert story.configs() == {}


def test_verify_clears_the_rates_of_a_user_who_may_not_read_them(story, ann):
    story.topic("a", (0,))
    story.ann.admin.denies_broker_configs = True
    ann("--execute --reassignment-json-file PLAN --throttle 50MB", a=[(1,)])
    ann("verify PLAN --wait", a=[(1,)])
    assert story.configs() == {}


def test_kafkas_form_clears_all_rates(story, ann, permanent):
    ann("execute PLAN --throttle 50MB", a=[(1,)])
    story.play(10)
    ann("--verify --reassignment-json-file PLAN", a=[(1,)])
    assert story.configs() == {}


@pytest.mark.parametrize(("line", "seconds"), [("verify PLAN", 10), ("cancel PLAN", 0)])
def test_the_plan_of_another_machine_keeps_the_rates_of_unrelated_brokers(story, ann, bob, permanent, line, seconds):
    bob("execute PLAN --throttle 50MB", a=[(1,)])
    story.play(seconds)
    assert not re.search(r"Would clear.* brokers? [\d,]*3", ann(f"{line} --dry-run", a=[(1,)])[1])
    ann(line, a=[(1,)])
    assert story.configs() == {"3": permanent["3"]}


@pytest.mark.parametrize("line", ["verify PLAN", "cancel PLAN"])
@pytest.mark.parametrize("is_started", [False, True])
def test_a_plan_without_a_throttle_keeps_permanent_rates_on_any_machine(story, ann, bob, permanent, line, is_started):
    story.topic("b", (0,))
    if is_started:
        bob("execute PLAN --throttle 50MB", b=[(1,)])
        bob("verify PLAN --wait", b=[(1,)])
    assert "Would clear" not in "".join(ann(f"{line} --dry-run", b=[(1,)]))
    ann(line, b=[(1,)])
    assert story.configs() == permanent


@pytest.mark.parametrize("option", ["", "--throttle 9MB"])
@pytest.mark.parametrize("second_target", [(0, 1), (0, 2), (0, 1, 2)], ids=["in place", "moves", "grows"])
def test_a_permanent_throttle_of_a_partition_in_place_outlasts_apply(story, ann, permanent, second_target, option):
    story.topic("b", (0, 1), (0, 1))
    story.cluster.configs["topic", "b"] |= {LEADERS: "0:0", FOLLOWERS: "0:1"}
    before = story.configs()
    ann(f"apply PLAN {APPLY} {option}", b=[(0, 1), second_target])
    assert story.configs() == before


@pytest.mark.parametrize(
    ("replicas", "target"), [((0, 1), (0, 1, 2)), ((0,), (0, 1))], ids=["from 2 to 3", "from 1 to 2"]
)
def test_a_permanent_throttle_outlasts_a_growth_that_its_lists_do_not_describe(story, ann, permanent, replicas, target):
    story.topic("b", (0, 1, 2), replicas)
    story.cluster.configs["topic", "b"] |= {LEADERS: "0:0", FOLLOWERS: "0:1,0:2"}
    before = story.configs()
    ann(f"apply PLAN {APPLY}", b=[(0, 1, 2), target])
    assert story.configs() == before


def test_a_permanent_throttle_outlasts_the_growth_of_another_topic(story, ann, permanent):
    story.topic("b", (0, 1))
    story.topic("c", (0,))
    story.cluster.configs["topic", "b"] |= {LEADERS: "0:0", FOLLOWERS: "0:1"}
    before = story.configs()
    ann(f"apply PLAN {APPLY}", b=[(0, 1)], c=[(0, 1)])
    assert story.configs() == before


@pytest.mark.parametrize("target", [(2, 1), (0,)])
def test_a_permanent_throttle_outlasts_a_repeated_rollback(story, ann, permanent, target):
    story.topic("b", (0, 1))
    story.cluster.configs["topic", "b"] |= {LEADERS: "0:0", FOLLOWERS: "0:1"}
    before = story.configs()
    ann(f"apply PLAN {APPLY} --throttle 9MB", b=[target])
    ann(f"rollback {APPLY}")
    ann(f"rollback {APPLY}")
    assert story.configs() == before


def test_apply_clears_the_throttle_of_a_colleagues_finished_part_of_a_higher_replication_factor(story, ann, bob):
    story.topic("a", (0,), (0,))
    bob("execute PLAN --throttle 50MB", a=[(0, 1)])
    story.play(10)
    ann(f"apply PLAN {APPLY}", a=[(0, 1), (0, 1)])
    assert story.configs() == {}


# -- previews


@pytest.mark.parametrize(
    ("seconds", "line", "target", "topics"),
    [(200, "apply PLAN", (1,), ["topic a"]), (0, "apply PLAN --force --throttle 50MB", (1, 0, 2), [])],
    ids=["in place", "replaced"],
)
def test_a_dry_run_names_the_throttle_of_a_colleagues_move_that_the_run_clears(
    story, ann, bob, seconds, line, target, topics
):
    story.topic("a", (0,))
    bob("execute PLAN --throttle 1MB", a=[(1,)])
    story.play(seconds)
    changes = ann.data(f"{line} --dry-run", a=[target])["wouldChange"]
    places = [change.removeprefix("clear the throttle of ") for change in changes if "throttle" in change]
    assert places == ["broker 0", "broker 1", *topics]
    ann(f"{line} {APPLY}", a=[target])
    assert story.configs().keys().isdisjoint(place.split()[1] for place in places)


def test_the_dry_run_of_a_rollback_lists_no_throttle_that_stays(story, ann, bob):
    story.topic("a", (0,))
    story.topic("b", (0,))
    story.cluster.configs["broker", "1"] |= dict.fromkeys((LEADER_RATE, FOLLOWER_RATE), "1000")
    ann("execute PLAN --throttle 1000", a=[(1, 3)])
    bob("execute PLAN --throttle 1000 --additional", b=[(2,)])
    releases = [change for change in ann.data("rollback --dry-run")["wouldChange"] if "throttle" in change]
    assert releases == ["clear the throttle of broker 3", "clear the throttle of topic a"]
    ann(f"rollback {APPLY}")
    assert story.configs().keys() == {"0", "1", "2", "b"}


@pytest.mark.parametrize("line", ["stop", "cancel PLAN"])
def test_the_dry_run_of_an_unthrottled_cancellation_clears_nothing(story, ann, permanent, line):
    ann("execute PLAN", a=[(1,)])
    assert ann.data(f"{line} --dry-run", a=[(1,)])["wouldChange"] == ["cancel the move of a-0"]


@pytest.mark.parametrize(
    ("line", "notes"),
    [
        (
            "cancel PLAN",
            [
                "Would clear the throttles on topic a.",
                "Would keep the throttles on brokers 0,1 and topic b while other copies use them.",
            ],
        ),
        (
            "--cancel --reassignment-json-file PLAN",
            [
                "Would clear the throttles on brokers 0,1 and topic a.",
                "Warning: other copies would lose the throttle on brokers 0,1. To keep it, add --preserve-throttles.",
            ],
        ),
        (
            "cancel PLAN --bootstrap-controller c:9093",
            [
                f"Would clear any throttles on topic a. {UNSEEN_COPIES}",
                "Would keep the throttles on brokers 0,1 while other copies use them.",
            ],
        ),
        (
            "--cancel --reassignment-json-file PLAN --bootstrap-controller c:9093",
            [
                f"Would clear any throttles on brokers 0,1,2,3 and topic a. {UNSEEN_COPIES}",
                "Warning: other copies would lose the throttle on brokers 0,1. To keep it, add --preserve-throttles.",
            ],
        ),
        ("cancel PLAN --preserve-throttles", []),
        ("stop", ["Would clear the throttles on brokers 0,1 and topics a,b."]),
    ],
)
def test_the_dry_run_of_a_cancellation_says_what_happens_to_shared_throttles(story, ann, line, notes):
    story.topic("a", (0,))
    story.topic("b", (0,))
    ann("execute PLAN --throttle 1MB", a=[(1,)], b=[(1,)])
    assert ann(f"{line} --dry-run", a=[(1,)])[1].splitlines() == notes


@pytest.mark.parametrize(
    ("line", "other_throttle", "throttled"),
    [
        ("cancel PLAN", "--throttle 1MB", {"0", "2", "b"}),
        ("cancel PLAN", "", set()),
        ("--cancel --reassignment-json-file PLAN", "--throttle 1MB", {"b"}),
    ],
)
def test_cancel_at_a_controller_keeps_the_throttles_that_another_move_uses(
    story, ann, bob, line, other_throttle, throttled
):
    story.topic("a", (0,))
    story.topic("b", (0,))
    ann("execute PLAN --throttle 1MB", a=[(1,)])
    bob(f"execute PLAN --additional {other_throttle}", b=[(2,)])
    _, errors = ann(f"{line} --bootstrap-controller c:9093", a=[(1,)])
    assert (story.configs().keys(), [*story.cluster.moving]) == (throttled, [("b", 0)])
    assert ("The throttle on brokers 0,2 remains for other copies." in errors) == ("0" in throttled)


def test_cancel_at_a_controller_keeps_the_throttle_of_another_partition_of_its_topic(story, ann):
    story.topic("a", (0,), (2,))
    ann("execute PLAN --throttle 1MB", a=[(1,), (3,)])
    ann("cancel PLAN --bootstrap-controller c:9093", a=[(1,)])
    assert story.configs().keys() == {"2", "3", "a"}


def test_a_dry_run_says_that_it_could_not_read_the_throttles(story, ann):
    def time_out(name, arguments, is_done):
        if name == "describe_configs" and arguments[0][0].kind == "broker":
            raise BrokerError(ErrorCode.REQUEST_TIMED_OUT)

    story.topic("a", (0,))
    ann("execute PLAN --throttle 1MB", a=[(1,)])
    story.ann.admin.interfere = time_out
    assert ann("stop --dry-run")[1].startswith("It is unknown which throttles would be cleared: ")


def test_the_dry_run_of_an_idle_stop_names_leftover_throttles(story, ann):
    story.topic("a", (0,))
    ann("execute PLAN --throttle 50MB", a=[(1,)])
    story.play(10)
    output, errors = ann("stop --dry-run --json")
    assert (json.loads(output)["wouldChange"], errors) == (
        ["clear the throttles"],
        "Would clear the throttles on brokers 0,1 and topic a.\n",
    )
    ann("stop --yes")
    assert (story.configs(), ann("stop --dry-run")[1]) == ({}, "")


def test_the_dry_run_of_execute_names_the_throttles_of_a_plan_that_copies_nothing(story, ann):
    story.topic("a", (0, 1))
    output, errors = ann("execute PLAN --throttle 5MB --dry-run --json", a=[(1, 0)])
    assert json.loads(output)["wouldChange"] == ["move a-0 from 0,1 to 1,0"]
    assert "Would set the throttles on brokers 0,1 and topic a." in errors.splitlines()
    assert "Would set" not in ann("execute PLAN --dry-run", a=[(1, 0)])[1]


@pytest.mark.parametrize("line", ["cancel PLAN", "stop"])
def test_a_dry_run_names_the_throttle_of_a_broker_that_is_down(story, ann, line):
    story.topic("a", (0,))
    ann("execute PLAN --throttle 1MB", a=[(1,)])
    story.cluster.kill_broker(1)
    assert ann(f"{line} --dry-run", a=[(1,)])[1].splitlines() == [
        "Would clear the throttles on broker 0 and topic a.",
        "Would keep the throttles on broker 1, because a broker that is down cannot be changed.",
    ]


def test_the_dry_run_of_a_rollback_names_the_throttles_that_depend_on_other_plans(story, ann):
    story.topic("a", (0,))
    story.topic("b", (0,))
    ann("execute PLAN --throttle 1MB", a=[(1,)])
    assert "the throttles on" not in ann("rollback --dry-run")[1]
    ann("execute PLAN --throttle 1MB --additional", b=[(2,)])
    first_id = ann.data("history")["entries"][0]["id"]
    assert ann(f"rollback {first_id} --dry-run")[1].splitlines()[-2:] == [
        "Would keep the throttles on broker 0 while other copies use them.",
        "May also clear the throttles on broker 2 and topic b, which earlier plans have set.",
    ]


def test_a_dry_run_omits_the_throttles_of_a_move_that_cannot_be_cancelled(story, ann, half_cancellable):
    changes = ann.data("rollback --dry-run", exit_code=1)["wouldChange"]
    releases = [change for change in changes if "throttle" in change]
    assert releases == ["clear the throttle of broker 3", "clear the throttle of topic a"]
    ann(f"rollback {APPLY}", exit_code=1)
    assert story.configs().keys() == {"0", "1", "2", "b"}


def test_a_dry_run_lists_a_topic_whose_other_partition_stays_throttled(story, ann):
    story.topic("a", (0,), (0,))
    ann("execute PLAN --throttle 5MB", a=[(1,)])
    ann("execute PLAN --throttle 5MB --additional", a=[None, (1,)])
    story.cluster.finish_copy(story.cluster.partition(("a", 0)), 1)
    previous_lists = story.configs()["a"]
    assert "clear the throttle of topic a" in ann.data("apply PLAN --dry-run", a=[(1,)])["wouldChange"]
    ann(f"apply PLAN {APPLY}", a=[(1,)])
    assert story.configs()["a"] != previous_lists


def test_a_dry_run_lists_a_topic_whose_whole_lists_the_finished_plan_has_written(story, ann):
    story.topic("a", (0,), (0,))
    ann("execute PLAN --throttle 5MB", a=[(1,)])
    ann("execute PLAN --throttle 5MB --additional", a=[None, (1,)])
    story.cluster.finish_copy(story.cluster.partition(("a", 1)), 1)
    previous_lists = story.configs()["a"]
    assert "clear the throttle of topic a" in ann.data("apply PLAN --dry-run", a=[None, (1,)])["wouldChange"]
    ann(f"apply PLAN {APPLY}", a=[None, (1,)])
    assert story.configs()["a"] != previous_lists


def test_a_dry_run_does_not_rely_on_the_end_of_a_shorter_plan(story, ann):
    story.topic("a", (0,), megabytes=40)
    story.topic("b", (0,))
    ann("execute PLAN --throttle 5MB", a=[(1,)])
    ann("execute PLAN --throttle 5MB --additional", b=[(1,)])
    output, errors = ann("apply PLAN --dry-run", b=[(1,)])
    assert "clear the throttle of broker 1" not in output
    assert "Would keep the throttles on brokers 0,1 and topic a while other copies use them." in errors
    ann(f"apply PLAN {APPLY}", b=[(1,)])
    assert "1" not in story.configs()


def test_a_partition_that_a_new_replica_leads_can_be_copied_only_to_its_present_target(ann, half_cancellable):
    for order in (1, 0), (0, 1):
        assert "cannot be copied" not in ann("apply PLAN --dry-run", b=[order])[1]
    assert "cannot be copied" in ann(f"apply PLAN --force {APPLY}", b=[(3,)], exit_code=1)[1]
