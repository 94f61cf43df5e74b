"""The throttles of a user who may alter configs, but not describe them."""

from itertools import product

import pytest

from tests.campaigns.reassignments.cluster import FOLLOWER_RATE, FOLLOWERS, LEADER_RATE
from tests.campaigns.reassignments.shell import APPLY, KAFKAS_EXECUTE
from tests.campaigns.reassignments.stories import MB


@pytest.mark.parametrize("line", ["verify PLAN --wait", "cancel PLAN"])
def test_a_user_who_may_not_read_rates_changes_and_removes_those_of_execute(story, ann, line):
    story.topic("a", (0,))
    story.ann.admin.denies_broker_configs = True
    ann("execute PLAN --throttle 1MB", a=[(1,)])
    ann("execute PLAN --throttle 50MB", a=[(1,)])
    assert story.configs()["1"] == dict.fromkeys((LEADER_RATE, FOLLOWER_RATE), f"0{50 * MB}")
    ann(line, a=[(1,)])
    assert story.configs() == {}


@pytest.mark.parametrize(
    ("release", "is_denied_at_the_end"),
    [*product(["verify PLAN --wait", "cancel PLAN"], [False, True]), ("stop --yes", False)],
)
@pytest.mark.parametrize(("change", "exit_code"), [("throttle 80MB", 1), ("execute PLAN --throttle 80MB", 0)])
def test_a_saved_rate_survives_the_loss_of_the_permission(story, ann, change, exit_code, is_denied_at_the_end, release):
    story.topic("a", (0,))
    story.cluster.configs["broker", "1"][FOLLOWER_RATE] = "77777777"
    before = story.configs()
    ann("execute PLAN --throttle 50MB", a=[(1,)])
    story.ann.admin.denies_broker_configs = True
    ann(change, a=[(1,)], exit_code=exit_code)
    story.ann.admin.denies_broker_configs = is_denied_at_the_end
    ann(release, a=[(1,)])
    assert story.configs() == before


@pytest.mark.parametrize("start", ["execute PLAN", KAFKAS_EXECUTE])
@pytest.mark.parametrize("denial", ["denies_broker_configs", "denies_topic_configs"])
@pytest.mark.parametrize(
    ("line", "exit_code"),
    [("stop --yes", 1), ("unthrottle --leftovers", 1), (f"apply PLAN {APPLY} --throttle none", 0), ("verify PLAN", 1)],
)
def test_an_outdated_record_changes_no_config_that_cannot_be_read(story, ann, bob, start, denial, line, exit_code):
    story.topic("a", (0,))
    story.topic("b", (2, 0))
    setattr(story.ann.admin, denial, True)
    ann(f"{start} --throttle 50000000", a=[(1,)])
    story.play(10)
    bob("--verify --reassignment-json-file PLAN", a=[(1,)])
    story.cluster.configs["broker", "1"][FOLLOWER_RATE] = "44444444"
    story.cluster.configs["topic", "a"][FOLLOWERS] = "*"
    before = story.configs()
    is_claim_of_other_plan = (start, line) == (KAFKAS_EXECUTE, "verify PLAN")
    ann(line, b=[(0, 2)], exit_code=0 if is_claim_of_other_plan else exit_code)
    assert story.configs() == before


def test_a_rejected_execute_withdraws_the_rates_that_it_cannot_read(story, ann):
    story.topic("a", (0,))
    story.ann.admin.denies_broker_configs = True
    story.ann.admin.rejected_partitions = {("a", 0)}
    ann("execute PLAN --throttle 50MB", a=[(1,)], exit_code=1)
    assert story.configs() == {}


def test_after_a_stop_that_cannot_read_the_rates_verify_restores_them(story, ann, permanent):
    ann("execute PLAN --throttle 50MB", a=[(1,)])
    story.ann.admin.denies_broker_configs = True
    _, errors = ann("stop --yes", exit_code=1)
    assert "broker 1 was not cleared: it cannot be read, which needs the DescribeConfigs permission" in errors
    ann("verify PLAN", a=[(1,)])
    assert story.configs() == permanent


@pytest.mark.parametrize("line", ["stop --yes", "unthrottle --leftovers"])
def test_a_sweep_fails_if_it_cannot_read_a_topic_that_this_machine_has_throttled(story, ann, line):
    story.topic("a", (0,))
    story.topic("b", (2,))
    ann("execute PLAN", b=[(3,)])
    story.play(10)
    ann("execute PLAN --throttle 50MB", a=[(1,)])
    story.ann.admin.denies_topic_configs = True
    _, errors = ann(line, exit_code=1)
    assert "The throttle on topic a was not cleared" in errors
    assert "It is unknown whether kcli has left a throttle on topic b," in errors
    story.ann.admin.denies_topic_configs = False
    ann("stop --yes")
    assert story.configs() == {}


def test_throttle_keeps_the_rates_that_it_may_not_read_and_has_not_set(story, ann):
    story.topic("a", (0,))
    story.cluster.configs["broker", "1"][FOLLOWER_RATE] = "77777777"
    story.ann.admin.denies_broker_configs = True
    ann("execute PLAN", a=[(1,)])
    before = story.configs()
    for line in ("throttle 50MB --dry-run", "throttle 50MB"):
        assert "Get the DescribeConfigs permission" in "".join(ann(line, exit_code=1))
    assert story.configs() == before
    story.ann.admin.denies_broker_configs = False
    ann("throttle 50MB")
    assert story.configs()["1"][FOLLOWER_RATE] == f"00{50 * MB}"
    ann("cancel PLAN", a=[(1,)])
    assert story.configs() == before


def test_verify_says_that_it_cannot_read_the_rates_of_another_machine(story, ann, bob):
    story.topic("a", (0,))
    story.ann.admin.denies_broker_configs = True
    bob("execute PLAN --throttle 50MB", a=[(1,)])
    output, errors = ann("verify PLAN --wait", a=[(1,)], columns=80)
    assert "The throttles on brokers 0,1 cannot be read" in errors
    assert "have been cleared" not in output
    ann("--verify --reassignment-json-file PLAN", a=[(1,)])
    assert story.configs() == {}


def test_leftovers_are_unknown_to_a_user_who_may_not_read_rates(story, ann, bob):
    story.topic("a", (0,))
    story.ann.admin.denies_broker_configs = True
    bob("execute PLAN --throttle 1MB", a=[(1,)])
    ann("cancel PLAN", a=[(1,)])
    output, errors = ann("unthrottle --leftovers")
    assert (output, "It is unknown whether kcli has left a throttle" in errors) == ("", True)


@pytest.mark.parametrize(
    ("denies_brokers", "denies_topics", "places"),
    [(True, True, "brokers 0,1,2,3 and topic a"), (True, False, "brokers 0,1,2,3"), (False, True, "topic a")],
)
def test_stop_says_which_throttles_it_cannot_read(story, ann, bob, denies_brokers, denies_topics, places):
    story.topic("a", (0,))
    story.ann.admin.denies_broker_configs = denies_brokers
    story.ann.admin.denies_topic_configs = denies_topics
    bob("execute PLAN --throttle 1MB", a=[(1,)])
    for line in ("stop --dry-run", "stop --yes", "stop --yes"):  # at last, no partition is moving
        _, errors = ann(line)
        assert f"It is unknown whether kcli has left a throttle on {places}, because" in errors
        assert "run: kcli reassign unthrottle --leftovers" in errors
    assert story.replicas("a") == [(0,)]
    story.ann.admin.denies_broker_configs = story.ann.admin.denies_topic_configs = False
    ann("unthrottle --leftovers")
    assert story.configs() == {}


@pytest.mark.parametrize(("count", "places"), [(20, "topics t00,t01,"), (21, "0 brokers and 21 topics,")])
def test_stop_only_counts_many_topics_that_it_cannot_read(story, ann, count, places):
    for number in range(count):
        story.topic(f"t{number:02}", (0,))
    story.ann.admin.denies_topic_configs = True
    assert f"has left a throttle on {places}" in ann("stop --yes")[1]


@pytest.mark.parametrize("is_own_plan", [False, True])
def test_verify_says_that_it_cannot_read_the_topics_of_its_plan(story, ann, bob, is_own_plan):
    story.topic("a", (0,))
    (ann if is_own_plan else bob)("execute PLAN --throttle 50MB", a=[(1,)])
    story.play(10)
    story.ann.admin.denies_topic_configs = True
    output, errors = ann("verify PLAN", a=[(1,)], columns=80, exit_code=int(is_own_plan))
    assert "topic a" in errors
    assert "cannot be read" in errors
    assert "have been cleared" not in output
    ann("--verify --reassignment-json-file PLAN", a=[(1,)])
    assert story.configs() == {}


def test_the_advice_for_unreadable_throttles_keeps_a_permanent_rate(story, ann):
    story.topic("a", (0,))
    story.cluster.configs["broker", "1"][FOLLOWER_RATE] = "77777777"
    before = story.configs()
    ann("execute PLAN --throttle 50MB", a=[(1,)])
    story.ann.admin.denies_topic_configs = True
    ann("verify PLAN --wait", a=[(1,)], exit_code=1)
    _, errors = ann("verify PLAN", a=[(1,)])
    assert "Verify the plan with the DescribeConfigs permission" in errors
    assert "also deletes permanent rates" in errors
    story.ann.admin.denies_topic_configs = False
    ann("verify PLAN", a=[(1,)])
    assert story.configs() == before


@pytest.mark.parametrize("option", ["", "--dry-run"])
def test_a_throttled_run_fails_before_any_change_if_the_user_may_not_read_rates(story, ann, permanent, option):
    story.topic("b", (0,))
    story.ann.admin.denies_broker_configs = True
    _, errors = ann(f"apply PLAN {APPLY} --throttle 50MB {option}", exit_code=1, b=[(1,)])
    assert "needs the DescribeConfigs permission" in errors
    assert "--verify" not in errors
    assert story.configs() == permanent
    ann(f"apply PLAN {APPLY} --throttle none", b=[(1,)])
