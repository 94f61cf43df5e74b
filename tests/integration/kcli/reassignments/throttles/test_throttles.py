"""Each reassignment run owns the throttles that it sets, and an interruption never adds load."""

import pytest

from kcli.commands.reassign_partitions.unthrottle import unthrottle_cluster
from kcli.errors import BrokerError
from kcli_protocol.errors import ErrorCode
from tests.campaigns.reassignments.cluster import FOLLOWER_RATE, FOLLOWERS, LEADER_RATE, LEADERS
from tests.campaigns.reassignments.layouts import MB
from tests.campaigns.reassignments.shell import APPLY
from tests.campaigns.reassignments.stories import options, plan


def rate(story, topic, broker, index=0):
    """Return the follower throttle of a new replica, in MB/s."""
    bytes_per_s = story.cluster.throttle(story.cluster.partition((topic, index)), broker, "follower")
    return bytes_per_s and bytes_per_s // MB


@pytest.mark.parametrize("standing_list", ["*", "0:0,0:1", "7:1"])
def test_preexisting_throttles_are_restored_even_by_a_resumed_run(standing_list, story):
    story.topic("t", (0,))
    story.cluster.configs["broker", "1"][FOLLOWER_RATE] = str(70 * MB)
    story.cluster.configs["topic", "t"][FOLLOWERS] = standing_list
    standing = story.configs()
    story.ann.apply(plan(t=[(1,)]), options(2))
    story.play(3, story.ann)
    story.ann.kill()
    story.ann.apply(plan(t=[(1,)]))
    story.play(3, story.ann)
    assert rate(story, "t", 1) == 2
    assert not story.finish(story.ann).failed
    assert story.configs() == standing


@pytest.mark.parametrize(("bobs_rate", "joint_rate"), [(1, 1), (2, 2), (50, 2), (None, 2)])
def test_short_reassignment_does_not_clear_the_throttle_of_a_long_one(bobs_rate, joint_rate, story):
    story.topic("t", (0,), (0,))
    story.cluster.topics["t"][1].size = 5 * MB
    story.ann.apply(plan(t=[(1,)]), options(2))
    story.play(2, story.ann)
    story.bob.apply(plan(t=[None, (1,)]), options(bobs_rate))
    story.play(1, story.bob, story.ann)
    assert rate(story, "t", 1) == joint_rate
    assert not story.finish(story.bob).failed
    assert rate(story, "t", 1) == joint_rate
    story.play(1, story.ann)
    assert rate(story, "t", 1) == 2
    story.finish(story.ann)
    assert story.configs() == {}


def test_a_lower_throttle_yields_when_its_reassignment_has_finished(story):
    story.topic("short", (0,), megabytes=10)
    story.topic("long", (0,))
    story.cluster.configs["broker", "1"][FOLLOWER_RATE] = str(70 * MB)
    standing = story.configs()
    story.ann.apply(plan(short=[(1,)]), options(2))
    story.play(1, story.ann)
    story.bob.apply(plan(long=[(1,)]), options(4))
    story.finish(story.ann, story.bob)
    assert story.ann.output[-1].startswith("The throttle on brokers 0,1 remains for other copies.")
    story.play(1, story.bob)
    assert rate(story, "long", 1) == 4
    story.finish(story.bob)
    story.ann.clear_leftovers()
    assert story.configs() == standing


def test_a_run_of_several_batches_clears_its_rates_although_brokers_hide_them(story):
    story.topic("t", (0,), (0,), megabytes=10)
    story.ann.admin.hides_rates = True
    story.ann.apply(plan(t=[(1,), (1,)]), options(4, batch_size=1))
    assert not story.finish(story.ann).failed
    assert story.configs() == {}


def test_a_run_does_not_replace_a_hidden_rate_but_unthrottle_clears_it(story):
    story.topic("t", (0,))
    story.ann.admin.hides_rates = True
    story.cluster.configs["broker", "1"][FOLLOWER_RATE] = str(70 * MB)
    story.ann.apply(plan(t=[(1,)]), options(4))
    story.play(3, story.ann)
    assert (story.cluster.moving, story.configs()["1"][FOLLOWER_RATE]) == ({}, str(70 * MB))
    assert "broker 1 is listed without its value" in story.ann.output[-1]
    with story.bob.machine():
        unthrottle_cluster(story.ann.admin, force=False)
    assert story.configs() == {}


def test_the_option_wins_over_a_lower_rate_that_no_move_uses(story):
    story.topic("t", (0,))
    story.cluster.configs["broker", "1"][FOLLOWER_RATE] = str(1 * MB)
    standing = story.configs()
    story.ann.apply(plan(t=[(1,)]), options(4))
    story.play(3, story.ann)
    assert rate(story, "t", 1) == 4
    story.finish(story.ann)
    assert story.configs() == standing


def test_the_throttle_stays_after_an_interruption_until_the_moves_are_stopped(story):
    story.topic("t", (2, 0))
    story.ann.apply(plan(t=[(0, 1)]), options(1))
    story.play(2, story.ann)
    story.ann.interrupt()
    assert (rate(story, "t", 1), story.ann.output[-4]) == (1, "Interrupted. Still moving, with the throttle: t-0.")
    story.ann.stop()
    story.finish(story.ann)
    assert (story.replicas("t"), story.configs(), story.ann.entries()[0].outcome) == ([(2, 0)], {}, "stopped")


@pytest.mark.parametrize("standing_list", [None, "*", "7:1"])
def test_a_throttle_that_kafkas_tool_has_cleared_is_set_again(standing_list, story):
    story.topic("t", (0,))
    story.cluster.configs["topic", "t"] |= {FOLLOWERS: standing_list} if standing_list else {}
    story.ann.apply(plan(t=[(1,)]), options(1))
    story.play(2, story.ann)
    story.cluster.clear_throttles(["t"])
    story.play(1, story.ann)
    assert rate(story, "t", 1) == 1
    assert story.ann.output[-1].endswith("was set to 1.0 MB/s again. To change it: kcli reassign throttle RATE")
    story.finish(story.ann)
    assert story.configs() == {}


def test_a_recreated_topic_does_not_get_the_wildcard_list_of_its_predecessor(story):
    story.topic("t", (0,))
    story.cluster.configs["topic", "t"][FOLLOWERS] = "*"
    story.ann.apply(plan(t=[(1,)]), options(1))
    story.play(2, story.ann)
    story.cluster.delete_topic("t")
    story.topic("t", (0,))
    story.finish(story.ann)
    assert story.configs() == {}


@pytest.mark.parametrize(("others_rate", "resulting_rate"), [(50, 2), (1, 1)])
def test_reassignment_lowers_a_raised_throttle_but_keeps_a_lower_one(others_rate, resulting_rate, story):
    story.topic("t", (0,))
    story.ann.apply(plan(t=[(1,)]), options(2))
    story.play(2, story.ann)
    story.cluster.configs["broker", "1"][FOLLOWER_RATE] = str(others_rate * MB)
    story.play(1, story.ann)
    assert rate(story, "t", 1) == resulting_rate
    story.finish(story.ann)
    assert story.configs() == {"1": {FOLLOWER_RATE: str(others_rate * MB)}}


def test_unthrottle_lifts_the_throttle_of_a_reassignment_run_from_the_same_machine(story):
    story.topic("t", (0,), (0,), megabytes=400)
    story.ann.apply(plan(t=[(1,), (2,)]), options(1, batch_size=1))
    story.play(2, story.ann)
    with story.ann.machine():
        unthrottle_cluster(story.ann.admin, force=True)
    story.play(8, story.ann)
    assert (story.replicas("t"), story.configs()) == ([(1,), (2,)], {})


def test_reassignment_adopts_and_finally_clears_a_throttle_set_by_kafkas_tool(story):
    story.topic("t", (0,), (0,), megabytes=10)
    story.cluster.reassign(story.cluster.partition(("t", 0)), (1,))
    story.cluster.configs["topic", "t"] |= {LEADERS: "0:0", FOLLOWERS: "0:1"}
    for broker in "01":
        story.cluster.configs["broker", broker] |= dict.fromkeys((LEADER_RATE, FOLLOWER_RATE), str(2 * MB))
    story.ann.apply(plan(t=[(1,), (2,)]))
    story.play(1, story.ann)
    assert rate(story, "t", 2, index=1) == 2
    story.finish(story.ann)
    assert story.configs() == {}


def test_a_batch_whose_replicas_do_not_fit_into_a_list_is_rejected_with_advice_that_works(story, ann):
    story.topic("t", (0,), (0,), megabytes=0)
    # This list has room for one more replica.
    story.cluster.configs["topic", "t"][LEADERS] = ",".join(f"{index}:0" for index in range(1000, 5680))
    standing = story.configs()
    targets = [(1,), (1,)]
    for line in ("execute PLAN", "execute PLAN --dry-run", f"apply PLAN {APPLY}"):
        output = "".join(ann(f"{line} --throttle 1MB", t=targets, exit_code=1))
        assert "Topic t cannot list so many throttled replicas" in output
    assert (story.configs(), story.cluster.moving, story.ann.entries()) == (standing, {}, [])
    ann(f"apply PLAN {APPLY} --batch-size 1 --throttle 1MB", t=targets)
    assert (story.configs(), story.replicas("t")) == (standing, targets)


def test_reassignment_does_not_start_if_the_cluster_rejects_throttles(story):
    def reject(name, arguments, is_done):
        if name == "incremental_alter_configs":
            raise BrokerError(ErrorCode.POLICY_VIOLATION, "Not here.")

    story.topic("t", (0,))
    story.ann.admin.interfere = reject
    story.ann.apply(plan(t=[(1,)]), options(1))
    assert story.finish(story.ann).failed
    assert story.ann.output == ["This cluster does not support throttles: Not here."]
    assert (story.replicas("t"), story.ann.entries()) == ([(0,)], [])


@pytest.mark.parametrize("is_set_during_the_run", [False, True])
def test_a_run_neither_raises_nor_clears_the_rate_of_a_refill(is_set_during_the_run, story):
    story.topic("refilled", (0, 1), megabytes=500)
    story.topic("t", (0,), megabytes=20)
    story.cluster.kill_broker(1)
    story.cluster.start_broker(1, has_lost_logs=True)
    story.cluster.configs["topic", "refilled"][LEADERS] = "*"
    if not is_set_during_the_run:
        story.cluster.configs["broker", "0"][LEADER_RATE] = str(2 * MB)
    story.ann.apply(plan(t=[(2,)]), options(5))
    story.play(2, story.ann)
    if is_set_during_the_run:
        story.cluster.configs["broker", "0"][LEADER_RATE] = str(2 * MB)
    story.play(2, story.ann)
    assert story.configs()["0"][LEADER_RATE] == str(2 * MB)

    story.finish(story.ann)
    assert story.configs() == {"refilled": {LEADERS: "*"}, "0": {LEADER_RATE: str(2 * MB)}}


def test_a_release_does_not_give_its_own_move_the_higher_rate_of_another_operator(story):
    story.topic("t", (0,), (0,))
    story.bob.apply(plan(t=[None, (1,)]), options(8))
    story.play(1, story.bob)
    story.ann.apply(plan(t=[(1,)]), options(2))
    story.play(2, story.ann)
    story.ann.interrupt()
    story.ann.clear_leftovers()
    assert rate(story, "t", 1) == 2


def test_a_run_restores_and_reports_the_rate_that_a_move_of_another_tool_has_used(story):
    story.topic("short", (0,), megabytes=20)
    story.topic("long", (0,), megabytes=40)
    story.cluster.configs["broker", "1"][FOLLOWER_RATE] = str(7 * MB)
    story.cluster.configs["topic", "short"] |= {LEADERS: "0:0", FOLLOWERS: "0:1"}
    story.cluster.reassign(story.cluster.topics["short"][0], (1,))
    story.ann.apply(plan(long=[(1,)]), options(4))
    story.finish(story.ann)
    assert story.configs()["1"] == {FOLLOWER_RATE: str(7 * MB)}
    assert f"  {FOLLOWER_RATE}={7 * MB} on broker 1" in story.ann.output
    assert story.ann.output[-1] == "Unless they are permanent, clear them: kcli reassign unthrottle"
