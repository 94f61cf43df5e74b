"""A resumed run is the same run, and only moves to its targets belong to it."""

import pytest

from tests.campaigns.reassignments.shell import APPLY
from tests.campaigns.reassignments.stories import MB, options, plan


def interrupted_run(story, ann, targets, **limits):
    """Start a run on Ann's machine, kill it, and let its moves end. Return its ID."""
    story.ann.apply(targets, options(**limits))
    story.play(2, story.ann)
    story.ann.kill()
    story.play(300)
    return ann.data("history")["entries"][0]["id"]


@pytest.mark.parametrize(("option", "rate"), [("", 5 * MB), ("--throttle 9MB", 9 * MB)])
def test_a_run_keeps_its_throttle_and_limits_after_another_plan_has_moved_one_of_its_partitions(
    story, ann, option, rate
):
    story.topic("a", (0,), (0,), (0,), (0,))
    run_id = interrupted_run(story, ann, plan(a=[(1,)] * 4), megabytes_per_s=5, batch_size=1)
    ann("execute PLAN", a=[None, (1,)])
    ann("verify PLAN --wait", a=[None, (1,)])
    story.requests.clear()
    _, errors = ann(f"apply {run_id} {APPLY} {option}")
    assert f"Throttle: {rate / MB:.1f} MB/s" in errors
    assert [len(request[0]) for request in story.sent("alter_partition_reassignments")] == [1, 1]


def test_a_colleagues_move_to_other_brokers_is_not_the_interrupted_run(story, ann, bob):
    story.topic("a", (0,))
    run_id = interrupted_run(story, ann, plan(a=[(1,)]), megabytes_per_s=5)
    bob("execute PLAN --throttle 1MB", a=[(0,)])
    assert ann.data("status")["run"] is None
    assert run_id not in "".join(ann("set-rf a 2", exit_code=1))


RESUME = "--interval 10000 --broker-timeout 5s"
REVERTED = "somebody has cancelled or reverted the move of a-0."


@pytest.mark.parametrize("is_own_machine", [False, True])
@pytest.mark.parametrize("partitions", [1, 3])
def test_a_partition_that_was_moved_back_is_moved_again_only_with_a_confirmation(
    story, ann, bob, partitions, is_own_machine
):
    story.topic("a", *[(0,)] * partitions)
    run_id = interrupted_run(story, ann, plan(a=[(1,)] * partitions), megabytes_per_s=5, batch_size=1)
    colleague = ann if is_own_machine else bob
    colleague("execute PLAN", a=[(0,)])
    colleague("verify PLAN --wait", a=[(0,)])
    story.requests.clear()
    assert REVERTED in ann(f"apply {run_id} --dry-run")[1]
    _, errors = ann(f"apply {run_id} {RESUME}", exit_code=1)
    assert (REVERTED in errors, errors.endswith("To confirm, add --yes.\n")) == (True, True)
    assert story.sent("alter_partition_reassignments") == []
    ann(f"apply {run_id} {APPLY}")
    ann("verify PLAN --strict", a=[(1,)] * partitions)


def test_a_resumption_does_not_cancel_a_move_back_without_a_confirmation(story, ann, bob):
    story.topic("a", (0,), (0,))
    run_id = interrupted_run(story, ann, plan(a=[(1,)] * 2), megabytes_per_s=5, batch_size=1)
    bob("execute PLAN --throttle 1MB", a=[(0,)])
    story.requests.clear()
    assert REVERTED in ann(f"apply {run_id} {RESUME}", exit_code=1)[1]
    assert story.sent("alter_partition_reassignments") == []


@pytest.mark.parametrize("command", [None, "stop --yes", f"rollback {APPLY}"])
def test_moves_that_never_began_or_that_the_user_has_ended_need_no_confirmation(story, ann, command):
    story.topic("a", (0,), (0,))
    story.ann.apply(plan(a=[(1,)] * 2), options(megabytes_per_s=5, batch_size=1))
    story.play(2, story.ann)
    story.ann.kill()
    run_id = ann.data("history")["entries"][0]["id"]
    if command:
        ann(command)
    ann(f"apply {run_id} {RESUME}")
    ann("verify PLAN --strict", a=[(1,)] * 2)
