"""Throttles that were set before a reassignment outlast it."""

import re

import pytest

from tests.campaigns.reassignments.cluster import FOLLOWER_RATE, FOLLOWERS, LEADERS
from tests.campaigns.reassignments.shell import APPLY, KAFKAS_EXECUTE
from tests.campaigns.reassignments.stories import MB, options, plan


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
    assert story.configs()["2"][FOLLOWER_RATE] == f"0{5 * MB}"
    ann("cancel PLAN", a=[None, (2,)])
    assert story.configs() == permanent


@pytest.mark.parametrize("line", ["verify PLAN", "cancel PLAN"])
def test_the_last_plan_that_uses_the_rate_of_an_earlier_one_restores_it(story, ann, permanent, line):
    story.topic("b", (0,))
    ann("execute PLAN --throttle 1MB", a=[(1,)])
    ann("execute PLAN --throttle 5MB --additional", b=[(1,)])
    ann("cancel PLAN", a=[(1,)])
    assert story.configs()["1"][FOLLOWER_RATE] == f"00{MB}"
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
    output, _ = ann("cancel PLAN", a=[(1,)], columns=80)
    assert ("The throttles have been cleared." in output) == (not is_shared)


@pytest.mark.parametrize("line", ["apply PLAN", "rollback"])
@pytest.mark.parametrize("option", ["", "--throttle 9MB"])
@pytest.mark.parametrize("is_owner", [True, False], ids=["verify", "unthrottle"])
def test_a_forced_run_says_that_the_throttle_of_a_colleagues_move_remains(story, ann, bob, line, option, is_owner):
    story.topic("a", (0,))
    ann(f"apply PLAN {APPLY}", a=[(2,)])
    bob(f"{KAFKAS_EXECUTE} --throttle 1MB", a=[(1,)])
    output, errors = ann(f"{line} --force {APPLY} {option}", a=[(3,)], columns=80)
    assert "The throttles have been cleared." not in output
    assert "The throttle of the cancelled moves was not cleared on topic a," in errors
    assert story.configs()["a"] == {LEADERS: "0:2", FOLLOWERS: "0:1"}
    if is_owner:
        bob("verify PLAN", a=[(1,)])
    else:
        ann("unthrottle --yes")
    assert story.configs() == {}


@pytest.mark.parametrize("case", ["own move", "colleague's move", "no throttle", "taken over", "finished part"])
def test_a_forced_run_that_leaves_no_throttle_says_so(story, ann, bob, case):
    story.topic("a", (0,), (0,))
    operator = ann if case == "own move" else bob
    option = "" if case == "no throttle" else "--throttle 1MB"
    second_target = (2,) if case in ("taken over", "finished part") else None
    operator(f"execute PLAN {option}", a=[(1,), second_target])
    if case == "finished part":
        story.cluster.finish_copy(story.cluster.partition(("a", 1)), 2)
    output, errors = ann(f"apply PLAN --force {APPLY} --throttle 9MB", a=[(3,), second_target], columns=80)
    assert ("The throttles have been cleared." in output, "not cleared" in errors) == (True, False)
    assert story.configs() == {}


def test_a_forced_run_clears_the_lists_that_it_takes_over_beside_another_plan_of_this_machine(story, ann, bob):
    story.topic("a", (0,), (0,))
    story.topic("b", (0,))
    ann("execute PLAN --throttle 1MB", b=[(2,)])
    bob("execute PLAN --throttle 1MB --additional", a=[(1,), (2,)])
    _, errors = ann(f"apply PLAN --force {APPLY} --throttle 9MB", a=[(3,), (2,)])
    assert ("a" in story.configs(), "not cleared" in errors) == (False, False)


def test_a_forced_run_does_not_take_a_colleagues_other_move_for_cancelled(story, ann, bob):
    story.topic("a", (0,))
    story.topic("b", (0,))
    bob(f"{KAFKAS_EXECUTE} --throttle 1MB", a=[(1,)], b=[(1,)])
    _, errors = ann(f"apply PLAN --force {APPLY}", a=[(3,)])
    assert "was not cleared on topic a," in errors
    assert story.configs()["b"] == {LEADERS: "0:0", FOLLOWERS: "0:1"}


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
    assert "The rate on broker 1 stays, because only another machine knows" in ann(line, a=[(1,)])[1]
    assert story.configs() == permanent | {"1": {FOLLOWER_RATE: f"00{50 * MB}"}}
    bob("unthrottle --leftovers")
    assert story.configs() == permanent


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


@pytest.mark.parametrize("first", ["execute PLAN", f"apply PLAN {APPLY}"], ids=["execute", "apply"])
@pytest.mark.parametrize("line", ["apply PLAN", "apply PLAN --throttle 9MB", "set-rf b 2"])
def test_a_permanent_throttle_that_names_a_removed_replica_outlasts_a_repeated_job(story, ann, permanent, first, line):
    story.topic("b", (0, 1, 2))
    story.cluster.configs["topic", "b"] |= {LEADERS: "0:0,0:1", FOLLOWERS: "0:2"}
    before = story.configs()
    ann(first, b=[(0, 2)])
    ann(f"{line} {APPLY}", b=[(0, 2)])
    assert story.configs() == before


@pytest.mark.parametrize("replicas", [(0, 1), (0, 2)], ids=["moved", "in place"])
def test_apply_clears_the_throttle_of_a_colleague_who_has_made_its_move_again(story, ann, bob, replicas):
    story.topic("a", replicas, (0,))
    ann(f"apply PLAN {APPLY}", a=[(0, 2), (1,)])
    bob(f"apply PLAN {APPLY}", a=[(0, 1)])
    bob("execute PLAN --throttle 50MB", a=[(0, 2)])
    story.play(10)
    ann(f"apply PLAN {APPLY}", a=[(0, 2)])
    assert story.configs() == {}


def test_a_move_of_a_deleted_topic_says_nothing_about_the_throttle_of_its_successor(story, ann, bob):
    story.topic("a", (0, 3))
    ann(f"apply PLAN {APPLY}", a=[(0, 2)])
    story.cluster.delete_topic("a")
    story.topic("a", (0, 1))
    bob("execute PLAN --throttle 50MB", a=[(0, 2)])
    story.play(10)
    ann(f"apply PLAN {APPLY}", a=[(0, 2)])
    assert story.configs() == {}


@pytest.mark.parametrize("lists", ["*", "0:0"])
@pytest.mark.parametrize("topic", ["b", "c"], ids=["the same goal", "another goal"])
def test_a_planner_restores_the_rates_of_a_killed_attempt_whose_moves_have_ended(story, ann, permanent, lists, topic):
    story.topic("b", (0,))
    story.topic("c", (0, 1))
    story.cluster.configs["topic", "b"] |= {LEADERS: lists, FOLLOWERS: lists}
    before = story.configs()
    story.ann.apply(plan(b=[(0, 1)]), options(50))
    story.play(1, story.ann)
    story.ann.kill()
    story.play(10)
    throttled = story.configs()
    ann(f"set-rf {topic} 2 {APPLY}")
    assert throttled != before
    assert story.configs() == before


@pytest.mark.parametrize(
    ("before", "later"),
    [("*", "0:0"), ("0:0", "0:0,0:2"), (None, "0:0"), (None, "*"), (None, None)],
    ids=["narrowed", "extended", "listed", "wildcard", "only rates"],
)
def test_a_planner_keeps_a_throttle_that_was_set_after_its_killed_attempt(story, ann, bob, before, later):
    story.topic("b", (0,))
    story.cluster.configs["topic", "b"] |= dict.fromkeys((LEADERS, FOLLOWERS), before) if before else {}
    story.ann.apply(plan(b=[(0, 1)]), options(50))
    story.play(1, story.ann)
    story.ann.kill()
    story.play(10)
    bob("unthrottle --yes")
    story.cluster.configs["broker", "1"][FOLLOWER_RATE] = str(50 * MB)
    story.cluster.configs["topic", "b"] |= dict.fromkeys((LEADERS, FOLLOWERS), later) if later else {}
    throttled = story.configs()
    ann(f"set-rf b 2 {APPLY}")
    assert story.configs() == throttled


def test_a_planner_keeps_the_only_list_that_was_changed_after_its_killed_attempt(story, ann):
    story.topic("b", (0,))
    story.cluster.configs["topic", "b"] |= {LEADERS: "*", FOLLOWERS: "*"}
    story.ann.apply(plan(b=[(0, 1)]), options(50))
    story.play(1, story.ann)
    story.ann.kill()
    story.play(10)
    story.cluster.configs["topic", "b"][LEADERS] = "0:0"
    ann(f"set-rf b 2 {APPLY}")
    assert story.configs()["b"] == {LEADERS: "0:0", FOLLOWERS: "*"}


def test_a_planner_reports_the_throttle_of_a_killed_attempt_on_a_dead_broker(story, ann, permanent):
    story.topic("b", (3,))
    story.cluster.configs["topic", "b"] |= {LEADERS: "*", FOLLOWERS: "*"}
    story.ann.apply(plan(b=[(0, 1)]), options(50))
    story.play(1, story.ann)
    story.ann.kill()
    story.play(10)
    story.cluster.kill_broker(3)
    assert "Broker 3 is not alive, so any throttles on it were not cleared." in ann(f"set-rf b 2 {APPLY}")[1]
    story.cluster.start_broker(3)
    ann("unthrottle --leftovers")
    assert story.configs() == permanent | {"b": {LEADERS: "*", FOLLOWERS: "*"}}


@pytest.mark.parametrize("case", ["execute", "older job"])
def test_a_planner_keeps_permanent_lists_that_follow_a_throttle_which_a_colleague_has_cleared(story, ann, bob, case):
    story.topic("b", (0,))
    story.topic("c", (2,))
    if case == "execute":
        ann("execute PLAN --throttle 50MB", b=[(0, 1)])
    else:
        story.ann.apply(plan(b=[(0, 1)]), options(50))
        story.play(1, story.ann)
        story.ann.kill()
    bob("verify PLAN --wait", b=[(0, 1)])
    if case == "older job":
        ann(f"apply PLAN {APPLY}", c=[(3,)])
    story.cluster.configs["topic", "b"] |= {LEADERS: "0:0,0:1", FOLLOWERS: "0:0,0:1"}
    before = story.configs()
    ann(f"set-rf b 2 {APPLY}")
    assert story.configs() == before


def test_apply_clears_the_throttle_of_a_colleagues_move_that_follows_its_own(story, ann, bob):
    story.topic("a", (0,))
    ann(f"apply PLAN {APPLY}", a=[(2,)])
    ann(f"apply PLAN {APPLY}", a=[(1,)])
    bob("execute PLAN --throttle 50MB", a=[(2,)])
    story.play(10)
    ann(f"apply PLAN {APPLY}", a=[(2,)])
    assert story.configs() == {}


def test_a_resumed_plan_clears_a_colleagues_throttle_of_a_move_back_to_its_earlier_target(story, ann, bob):
    story.topic("a", (0,))
    ann(f"apply PLAN {APPLY}", a=[(1,)])
    bob(f"apply PLAN {APPLY}", a=[(2,)])
    ann("execute PLAN", a=[(1,)])
    bob("throttle 5MB")
    ann(f"apply PLAN {APPLY}", a=[(1,)])
    assert story.configs() == {}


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


def test_apply_clears_the_throttle_that_a_colleague_has_given_its_earlier_attempt(story, ann, bob):
    story.topic("a", (0,), (0,))
    ann("execute PLAN", a=[(0, 1), (0, 1)])
    bob("throttle 50MB")
    story.cluster.finish_copy(story.cluster.partition(("a", 0)), 1)
    ann("cancel PLAN --preserve-throttles", a=[None, (0, 1)])
    ann(f"apply PLAN {APPLY}", a=[(0, 1), (0, 1)])
    assert story.configs() == {}


def test_a_resumed_plan_clears_the_throttle_of_a_colleagues_move_to_its_replicas(story, ann, bob):
    story.topic("a", (0,))
    ann("execute PLAN", a=[(0, 1, 2)])
    bob("cancel PLAN", a=[(0, 1, 2)])
    bob("execute PLAN", a=[(0, 1)])
    story.play(10)
    bob("execute PLAN --throttle 5MB", a=[(0, 1, 2)])
    ann(f"apply PLAN {APPLY}", a=[(0, 1, 2)])
    assert story.configs() == {}


def test_apply_restores_the_rates_that_another_plan_of_this_machine_has_replaced(story, ann, permanent):
    story.topic("b", (0,))
    story.topic("c", (2,))
    before = story.configs()
    ann("execute PLAN --throttle 50MB", b=[(1,)])
    story.play(10)
    ann(f"apply PLAN {APPLY}", b=[(1,)], c=[(0,)])
    assert story.configs() == before


@pytest.fixture
def stale_claim(story, ann, bob):
    """Bob has cleared the throttle of Ann's plan, and has then made the same rate permanent. Return all configs."""
    story.topic("a", (0,), megabytes=1)
    story.topic("b", (0,), megabytes=1)
    ann(f"{KAFKAS_EXECUTE} --throttle {5 * MB}", a=[(1,)])
    story.play(5)
    bob("--verify --reassignment-json-file PLAN", a=[(1,)])
    story.cluster.configs["broker", "1"][FOLLOWER_RATE] = str(5 * MB)
    return story.configs()


@pytest.mark.parametrize("start", ["execute PLAN", f"{KAFKAS_EXECUTE} --throttle 9000000"])
def test_a_claim_does_not_count_for_another_plan(story, ann, stale_claim, start):
    ann(start, b=[(1,)])
    ann("verify PLAN --wait", b=[(1,)])
    assert story.configs() == stale_claim


@pytest.mark.parametrize("line", ["unthrottle --leftovers", "stop", f"apply PLAN {APPLY}"])
def test_a_claim_whose_throttle_was_cleared_elsewhere_counts_for_no_other_command(story, ann, stale_claim, line):
    ann(line, a=[(2,)])
    assert story.configs() == stale_claim
