"""Commands between the crash of a broker and its fencing, when the controller still counts on that broker.

These tests show how commands use the guard. `every_state` checks the decisions of the guard itself.
"""

import json
import signal
from unittest import mock

import pytest

from kcli.errors import BrokerError, ClusterChanged, ConfigurationError, WrongRule
from kcli_protocol.errors import ErrorCode
from tests.campaigns.reassignments.cluster import FOLLOWER_RATE, FOLLOWERS, MIN_ISR, SESSION_S
from tests.campaigns.reassignments.stories import MAX_SECONDS, options, plan
from tests.support import ROOT
from tests.support.fake_admin.world import run

WAITING = "No response from broker 2, which may have just failed."
WARNING = "Warning: kcli cannot reach broker 2, which the controller still considers alive."
SHRINKS = ["execute plan.json --yes", "apply plan.json --yes", "set-rf --topic t 1 --yes"]
CANCELLATIONS = ["cancel plan.json --preserve-throttles", "stop --yes", "rollback --yes"]


@pytest.fixture
def reassign(story, tmp_path):
    """Run `kcli reassign` in the model's time, and return its exit code and standard error."""

    def run_command(line, on_sleep=lambda: None):
        def sleep(seconds):
            on_sleep()
            story.cluster.tick(seconds)
            assert story.cluster.now_s < MAX_SECONDS

        with mock.patch("time.sleep", sleep), mock.patch("time.monotonic", side_effect=lambda: story.cluster.now_s):
            _, errors, code = run(["reassign", *line.split()], story.ann.admin, tmp_path)
        return code, errors

    return run_command


@pytest.fixture
def save_plan(tmp_path):
    def save(*assignments):
        partitions = [{"topic": "t", "partition": index, "replicas": ids} for index, ids in enumerate(assignments)]
        (tmp_path / "plan.json").write_text(json.dumps({"version": 1, "partitions": partitions}))

    return save


@pytest.fixture
def half_moved(story, reassign, save_plan):
    """Move a partition to brokers 0 and 1, until only broker 0 has caught up."""

    def move_from(*replicas):
        story.topic("t", replicas)
        story.cluster.configs["topic", "t"][FOLLOWERS] = "0:1"
        story.cluster.configs["broker", "1"][FOLLOWER_RATE] = "1"
        save_plan([0, 1])
        assert reassign("execute plan.json --yes")[0] == 0
        story.play(2)
        assert story.cluster.topics["t"][0].isr == (*replicas, 0)

    return move_from


def test_only_the_guarded_module_sends_reassignments():
    sources = (ROOT / "kcli").rglob("*.py")
    calls = (".alter_partition_reassignments(", "CheckedTargets(")
    assert [path.name for path in sources if any(call in path.read_text() for call in calls)] == ["fencing.py"]


@pytest.mark.parametrize(("line", "result"), [*zip(SHRINKS, [(1, (2, 0)), (1, (2, 0)), (0, (0,))], strict=True)])
def test_a_shrink_keeps_the_live_replica(story, reassign, save_plan, line, result):
    story.topic("t", (2, 0))
    save_plan([2])
    story.cluster.crash_broker(2)
    code, errors = reassign(line)
    assert (code, *story.replicas("t")) == result
    assert (errors.count(WAITING), WARNING in errors) == (1, False)
    assert story.cluster.now_s < 2 * SESSION_S


@pytest.mark.parametrize("line", SHRINKS)
def test_the_wait_covers_the_session_timeout_that_the_cluster_reports(story, reassign, save_plan, line):
    story.topic("t", (2, 0))
    save_plan([2])
    story.cluster.configs["broker", "0"]["broker.session.timeout.ms"] = "60000"
    story.cluster.crash_broker(2, fenced_after_s=64)
    reassign(line)
    assert 0 in story.replicas("t")[0]


@pytest.mark.parametrize("line", CANCELLATIONS)
def test_a_cancellation_keeps_the_only_live_replica(story, reassign, half_moved, line):
    half_moved(2)
    story.cluster.crash_broker(2)
    code, errors = reassign(line)
    assert (code, story.replicas("t"), errors.count(WAITING)) == (1, [(0, 1, 2)], 1)


@pytest.mark.parametrize("line", ["cancel plan.json", "stop", "rollback", "apply plan.json --force"])
def test_a_dry_run_predicts_that_no_cancellation_is_sent_while_the_original_catches_up(
    story, reassign, half_moved, save_plan, tmp_path, line
):
    half_moved(2)
    story.cluster.kill_broker(2)
    story.cluster.start_broker(2, has_lost_logs=True)
    save_plan([3])
    story.requests.clear()
    configs = story.configs()
    output, errors, code = run(["reassign", *line.split(), "--dry-run"], story.ann.admin, tmp_path)
    assert (code, "t-0" in output, "Cannot cancel t-0: Unable to revert" in errors) == (1, False, True)
    assert (reassign(f"{line} --yes")[0], story.sent("alter_partition_reassignments")) == (1, [])
    assert story.configs() == configs


@pytest.mark.parametrize(
    ("has_zookeeper", "target", "is_rejected"), [(True, [1], True), (True, [0, 3], False), (False, [1], False)]
)
def test_with_zookeeper_a_second_plan_must_keep_an_in_sync_replica(
    story, reassign, half_moved, save_plan, has_zookeeper, target, is_rejected
):
    half_moved(2)
    story.cluster.kill_broker(2)
    story.cluster.reports_features = not has_zookeeper
    save_plan(target)
    story.requests.clear()
    line = "execute plan.json --additional --throttle 5MB"
    predicted_code, errors = reassign(f"{line} --dry-run")
    assert ("Cannot reassign t-0" in errors) == is_rejected
    assert reassign(f"{line} --yes")[0] == predicted_code == int(is_rejected)
    changes = [*story.sent("incremental_alter_configs"), *story.sent("alter_partition_reassignments")]
    assert (changes == []) == is_rejected


@pytest.mark.parametrize(
    ("has_zookeeper", "target", "code"), [(True, [3], 1), (True, [0, 3], 0), (True, [2], 0), (False, [3], 0)]
)
def test_with_zookeeper_a_second_plan_must_keep_a_new_replica_that_leads(
    story, reassign, half_moved, save_plan, has_zookeeper, target, code
):
    half_moved(2)
    story.cluster.topics["t"][0].leader = 0
    story.cluster.reports_features = not has_zookeeper
    save_plan(target)
    assert [reassign(f"execute plan.json --additional {option}")[0] for option in ("--dry-run", "--yes")] == [code] * 2


@pytest.fixture
def offline(story, half_moved):
    """Stop the original replica, and then the new one that has taken over."""
    half_moved(2)
    for broker in (2, 0):
        story.cluster.kill_broker(broker)
    story.requests.clear()


@pytest.mark.parametrize("line", ["cancel plan.json", "stop", "rollback"])
@pytest.mark.parametrize("option", ["--dry-run", "--yes"])
def test_a_cancellation_keeps_the_last_leader_of_an_offline_partition(story, reassign, offline, line, option):
    code, errors = reassign(f"{line} {option}")
    assert (code, story.sent("alter_partition_reassignments")) == (1, [])
    assert option == "--yes" or "kcli reassign cancel PLAN --force" in errors


@pytest.mark.parametrize(("running", "is_election_safe"), [({2}, True), ({1, 2}, False), ({1}, False), (set(), False)])
def test_an_unclean_election_is_advised_only_if_it_cannot_choose_an_unfinished_copy(
    story, reassign, offline, running, is_election_safe
):
    if 1 not in running:
        story.cluster.kill_broker(1)
    if 2 in running:
        story.cluster.start_broker(2)
    errors = reassign("cancel plan.json --dry-run")[1]
    first_step = errors.partition("To give up that broker's records")[2].split("`")[1]
    assert ("leader-election unclean" if is_election_safe else "PLAN --force") in first_step
    assert ("unclean.leader.election.enable" in errors) == (not running)
    assert ("a plan with only broker 2 for this partition" in errors) == (running == {1, 2})
    assert ("start an original replica" in errors) == (running == {1})


@pytest.mark.parametrize(
    ("has_zookeeper", "unclean", "code"), [(True, "false", 0), (False, "true", 0), (False, "false", 1)]
)
def test_force_leaves_the_cancellation_of_an_offline_partition_to_the_controller(
    story, reassign, offline, has_zookeeper, unclean, code
):
    story.cluster.reports_features = not has_zookeeper
    story.cluster.configs["topic", "t"]["unclean.leader.election.enable"] = unclean
    assert reassign("cancel plan.json --force --dry-run")[0] == code
    reassign("cancel plan.json --force")
    assert story.sent("alter_partition_reassignments") == [({("t", 0): None},)]


def test_the_move_of_an_offline_partition_is_cancelled_if_an_original_replica_has_led_last(story, reassign, half_moved):
    half_moved(2)
    for broker in (0, 2):
        story.cluster.kill_broker(broker)
    assert (reassign(CANCELLATIONS[0])[0], story.replicas("t")) == (0, [(2,)])


@pytest.mark.parametrize(
    ("error", "result"),
    [
        (WrongRule("The tunnel leads to another broker"), (0, True, [(2, 3)])),
        (ConfigurationError("The certificate has another name"), (0, True, [(2, 3)])),
        (ClusterChanged("host2:9092", "model", "other"), (1, False, [(0, 1, 2, 3)])),
    ],
)
def test_a_misconfigured_route_only_delays_a_cancellation_unless_it_leads_to_another_cluster(
    story, reassign, half_moved, error, result
):
    def fail_for_configs(name, arguments, is_done):
        if name == "describe_configs":
            raise error

    half_moved(3, 2)
    story.ann.admin.probe_errors[2] = error
    story.ann.admin.interfere = fail_for_configs
    code, errors = reassign(CANCELLATIONS[0])
    assert (code, WARNING in errors, story.replicas("t")) == result


def test_stop_warns_of_min_insync_replicas_after_the_fencing(story, reassign, half_moved):
    half_moved(3, 2)
    story.cluster.configs["topic", "t"][MIN_ISR] = "2"
    story.cluster.crash_broker(2)
    _, errors = reassign("stop --yes")
    assert story.replicas("t") == [(3, 2)]
    assert "min.insync.replicas" in errors


@pytest.mark.parametrize("line", [SHRINKS[0], *(f"{line} --batch-size 1" for line in SHRINKS[1:])])
def test_an_unreachable_broker_delays_a_shrink_only_once(story, reassign, save_plan, line):
    story.topic("t", *[(2, 0)] * 3)
    save_plan(*[[2]] * 3)
    story.cluster.unreachable.add(2)
    code, errors = reassign(line)
    assert (code, story.replicas("t")) == (0, [(2,)] * 3)
    assert (errors.count(WAITING), errors.count(WARNING)) == (1, 1)


@pytest.mark.parametrize("line", [*CANCELLATIONS, "rollback --yes --broker-timeout 1000"])
def test_an_unreachable_broker_only_delays_a_cancellation(story, reassign, half_moved, line):
    half_moved(2)
    story.cluster.unreachable.add(2)
    _, errors = reassign(line)
    assert (story.replicas("t"), errors.count(WAITING), errors.count(WARNING)) == ([(2,)], 1, 1)


@pytest.mark.parametrize("line", [*SHRINKS, *CANCELLATIONS])
def test_ctrl_c_ends_the_wait_without_a_request(story, reassign, save_plan, half_moved, line):
    if line in SHRINKS:
        story.topic("t", (2, 0))
        save_plan([2])
    else:
        half_moved(2)
    story.cluster.unreachable.add(2)
    story.requests.clear()
    previous_handler = signal.signal(signal.SIGINT, signal.default_int_handler)  # a background job ignores SIGINT
    try:
        code, _ = reassign(line, on_sleep=lambda: signal.raise_signal(signal.SIGINT))
    finally:
        signal.signal(signal.SIGINT, previous_handler)
    assert (code, story.sent("alter_partition_reassignments")) == (130, [])


@pytest.mark.parametrize(
    ("line", "target"),
    [
        ("execute plan.json --yes", [1, 2]),
        ("execute plan.json --yes", [0]),
        ("apply plan.json --yes", [1, 2]),
        ("execute plan.json --dry-run", [2]),
        ("apply plan.json --dry-run", [2]),
        ("demote 0", [2]),
    ],
)
def test_ordinary_moves_and_previews_do_not_wait(story, reassign, save_plan, line, target):
    story.topic("t", (0, 2))
    save_plan(target)
    story.cluster.unreachable.add(2)
    code, errors = reassign(line)
    assert (code, WAITING in errors) == (0, False)


@pytest.fixture(params=["controller", "hidden topic", "hidden topic with ZooKeeper"])
def cancel_blindly(request, story, reassign):
    """Run a `cancel` that cannot see the ISR."""

    def deny_topics(name, arguments, is_done):
        if name == "describe_topics_at":
            raise BrokerError(ErrorCode.TOPIC_AUTHORIZATION_FAILED)

    def cancel(options="", **arguments):
        story.cluster.reports_features = "ZooKeeper" not in request.param
        story.ann.admin.interfere = deny_topics
        address = "--bootstrap-controller c:9093" if request.param == "controller" else ""
        return reassign(f"{CANCELLATIONS[0]} {address} {options}", **arguments)

    return cancel


@pytest.mark.parametrize("dead_brokers", [(), (1,), (0, 1)])
def test_a_blind_cancellation_is_quiet_while_all_original_replicas_run(story, half_moved, cancel_blindly, dead_brokers):
    half_moved(2, 3)
    for broker in dead_brokers:
        story.cluster.kill_broker(broker)
    assert (cancel_blindly(), story.replicas("t")) == ((0, ""), [(2, 3)])


def test_a_blind_cancellation_waits_for_an_original_replica_of_each_move(story, reassign, save_plan, cancel_blindly):
    story.topic("t", (2,), (3,))
    story.cluster.configs["topic", "t"][FOLLOWERS] = "0:1,1:1"
    story.cluster.configs["broker", "1"][FOLLOWER_RATE] = "1"
    save_plan([0, 1], [0, 1])
    assert reassign("execute plan.json --yes")[0] == 0
    story.play(2)
    story.cluster.crash_broker(3)
    back_at_s = story.cluster.now_s + 3

    def restart_when_due():
        if story.cluster.now_s >= back_at_s and 3 not in story.cluster.running:
            story.cluster.start_broker(3)

    code, _ = cancel_blindly(on_sleep=restart_when_due)
    assert (code, story.replicas("t")) == (0, [(2,), (3,)])


@pytest.mark.parametrize("dead_brokers", [(2,), (0, 2, 3), (0, 1, 2)])
def test_a_blind_cancellation_needs_force_while_an_original_replica_is_down(
    story, half_moved, cancel_blindly, dead_brokers
):
    half_moved(2, 3)
    for broker in dead_brokers:
        story.cluster.kill_broker(broker)
    code, errors = cancel_blindly()
    assert (code, story.replicas("t"), "To cancel anyway, add --force." in errors) == (1, [(0, 1, 2, 3)], True)
    assert (cancel_blindly("--force"), story.replicas("t")) == ((0, ""), [(2, 3)])


@pytest.mark.parametrize("options", ["", "--yes"])
def test_a_blind_cancellation_keeps_the_only_live_replica(story, half_moved, cancel_blindly, options):
    half_moved(2)
    story.cluster.crash_broker(2)
    code, errors = cancel_blindly(options)
    assert (code, story.replicas("t"), errors.count("To cancel anyway, add --force.")) == (1, [(0, 1, 2)], 1)


def test_a_dry_run_predicts_the_rejection_of_a_blind_cancellation(story, half_moved, cancel_blindly):
    half_moved(2)
    story.cluster.kill_broker(2)
    code, errors = cancel_blindly("--dry-run")
    assert (code, "Cannot cancel t-0" in errors, "add --force" in errors) == (1, True, True)


def test_force_sends_a_blind_cancellation(story, half_moved, cancel_blindly):
    half_moved(2)
    story.cluster.crash_broker(2)
    assert (cancel_blindly("--force"), story.replicas("t")) == ((0, ""), [(2,)])


def test_force_does_not_lift_the_check_of_a_visible_isr(story, reassign, half_moved):
    half_moved(2)
    story.cluster.crash_broker(2)
    code, errors = reassign(f"{CANCELLATIONS[0]} --force")
    assert (code, story.replicas("t"), "--force" in errors) == (1, [(0, 1, 2)], False)


def test_a_move_that_ends_during_the_check_does_not_fail_a_blind_cancellation(story, half_moved, cancel_blindly):
    half_moved(2)
    story.cluster.configs["broker", "1"].clear()
    assert (cancel_blindly(on_sleep=lambda: story.play(10)), story.cluster.moving) == ((0, ""), {})


def test_a_crash_between_two_batches_deletes_no_further_replica(story):
    story.topic("t", *[(2, 0)] * 3)
    story.ann.apply(plan(t=[(2,)] * 3), options(batch_size=1, broker_timeout_ms=5000))
    story.play(1, story.ann)
    story.cluster.crash_broker(2)
    assert story.finish(story.ann).data["outcome"] == "stopped"
    assert story.replicas("t") == [(2,), (2, 0), (2, 0)]


def test_the_other_moves_of_a_run_start_during_its_wait(story):
    story.topic("t", (2, 0), (0, 1))
    story.ann.apply(plan(t=[(2,), (0, 3)]))
    story.cluster.crash_broker(2)
    story.play(2, story.ann)
    assert story.replicas("t") == [(2, 0), (0, 3)]


def test_a_broker_that_has_responded_again_gets_a_new_wait(story):
    story.topic("t", *[(2, 0)] * 3)
    story.cluster.unreachable.add(2)
    story.ann.apply(plan(t=[(2,)] * 3), options(batch_size=1, broker_timeout_ms=5000))
    while not story.sent("alter_partition_reassignments"):
        story.play(1, story.ann)
    story.cluster.unreachable.clear()
    story.play(1, story.ann)
    story.cluster.crash_broker(2)
    story.finish(story.ann)
    assert story.replicas("t") == [(2,), (2,), (2, 0)]


@pytest.mark.parametrize("line", ["drain 2 --yes", "apply drain.json --yes"])
def test_a_broker_that_has_just_crashed_is_drained(story, reassign, line):
    story.topic("t", (0, 2))
    reassign("drain 2 --plan-file drain.json")
    story.cluster.crash_broker(2)
    assert (reassign(line)[0], 2 in story.replicas("t")[0]) == (0, False)


@pytest.mark.parametrize(("replicas", "result"), [((0, 2), (1, 0)), ((0, 2, 1), (0, 1))])
def test_a_demotion_chooses_a_live_leader_or_fails(story, reassign, replicas, result):
    story.topic("t", replicas)
    story.cluster.crash_broker(2)
    code, _ = reassign("demote 0 --yes")
    assert (code, story.cluster.topics["t"][0].leader) == result
    assert story.replicas("t")[0][0] != 2


@pytest.mark.parametrize("replicas", [(2, 0, 1), (2, 1, 0)])
def test_a_demotion_passes_over_a_preferred_replica_that_has_crashed(story, reassign, replicas):
    story.topic("t", replicas)
    story.cluster.topics["t"][0].leader = 0
    story.cluster.crash_broker(2)
    assert (reassign("demote 0 --yes")[0], story.cluster.topics["t"][0].leader) == (0, 1)


def test_a_demotion_fails_if_its_broker_has_to_take_over_from_a_crashed_leader(story, reassign):
    story.topic("t", (2, 0))
    story.cluster.crash_broker(2)
    assert (reassign("demote 0 --yes")[0], story.cluster.topics["t"][0].leader) == (1, 0)


def test_a_running_demotion_elects_no_broker_that_has_crashed(story):
    story.topic("t", (0, 2))
    story.ann.apply(plan(t=[(2, 0)])._replace(demoted=(0,)), options(broker_timeout_ms=5000))
    story.cluster.crash_broker(2)
    assert (story.finish(story.ann).data["outcome"], story.sent("elect_leaders")) == ("failed", [])


def test_a_demotion_elects_again_after_a_failover_has_undone_its_election(story):
    """The final check sees the new leader of t-0, and waits for broker 1 to catch up with t-1."""
    story.topic("t", (0, 2), (0, 1))
    story.cluster.kill_broker(1)
    story.cluster.start_broker(1, has_lost_logs=True)
    story.ann.apply(plan(t=[(2, 0), (1, 0)])._replace(demoted=(0,)), options())
    story.play(5, story.ann)
    assert story.cluster.topics["t"][0].leader == 2
    story.cluster.kill_broker(2)
    story.cluster.start_broker(2)
    assert story.finish(story.ann).data["outcome"] == "done"
    assert [partition.leader for partition in story.cluster.topics["t"]] == [2, 1]


def test_a_demotion_fails_if_its_topic_is_replaced_just_before_the_election(story):
    def replace_topic_once_it_is_seen_reordered(name, arguments, is_done):
        if is_done and name.startswith("describe_topics") and story.replicas("t") == [(2, 0)]:
            story.cluster.delete_topic("t")
            story.topic("t", (0, 2))

    story.topic("t", (0, 2))
    story.ann.apply(plan(t=[(2, 0)])._replace(demoted=(0,)), options())
    story.ann.admin.interfere = replace_topic_once_it_is_seen_reordered
    assert (story.finish(story.ann).data["outcome"], story.cluster.topics["t"][0].leader) == ("failed", 0)


def test_a_demotion_fails_if_its_election_reaches_a_recreated_topic(story):
    def recreate_topic(name, arguments, is_done):
        if name == "elect_leaders" and not is_done:
            story.cluster.delete_topic("t")
            story.topic("t", (0, 2))

    story.topic("t", (0, 2))
    story.ann.apply(plan(t=[(2, 0)])._replace(demoted=(0,)), options())
    story.ann.admin.interfere = recreate_topic
    assert (story.finish(story.ann).data["outcome"], story.cluster.topics["t"][0].leader) == ("failed", 0)


@pytest.mark.parametrize(("is_back", "leaders"), [(True, [0, 1, 2, 2]), (False, [0, 1, 1, 1])])
def test_the_end_of_a_demotion_returns_or_lists_the_leaderships_of_a_broker_that_was_down(
    story, reassign, tmp_path, is_back, leaders
):
    story.topic("t", (0, 1, 2), (1, 2, 0), (2, 0, 1), (2, 1, 0))
    story.cluster.kill_broker(2)
    assert reassign("demote 0 --yes")[0] == 0
    if is_back:
        story.cluster.start_broker(2)
    preview, _, _ = run(["reassign", "demote", "0", "--end"], story.ann.admin, tmp_path)
    assert ("because it is not in sync: t-2, t-3." in " ".join(preview.split())) != is_back
    assert reassign("demote 0 --end --yes")[0] == 0
    assert [replicas[0] for replicas in story.replicas("t")] == leaders
    assert [partition.leader for partition in story.cluster.topics["t"]] == leaders
