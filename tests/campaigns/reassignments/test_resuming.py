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
