"""kcli marks its throttles, so any machine releases them. What the marks cannot say is in the first machine's state."""

import json
from pathlib import Path

import pytest

from kcli.client.model import ConfigResource
from kcli.client.model.moves import TargetReplicas
from kcli.errors import BrokerError
from kcli_protocol.errors import ErrorCode
from tests.campaigns.reassignments.cluster import FOLLOWER_RATE, FOLLOWERS, LEADER_RATE, LEADERS, Disk
from tests.campaigns.reassignments.shell import APPLY, KAFKAS_EXECUTE
from tests.campaigns.reassignments.stories import MB, options, plan
from tests.support import ROOT
from tests.support.project.schemas import validate

SCHEMA = ROOT / "schemas" / "own-throttles.schema.json"
STORED_BY_3_0_0 = Path(__file__).with_name("stored_by_3_0_0")
RELEASES = ["unthrottle --leftovers", "stop --yes", "verify PLAN", "cancel PLAN", f"apply PLAN {APPLY}"]


def rates(value):
    return dict.fromkeys((LEADER_RATE, FOLLOWER_RATE), value)


def own_file(operator):
    return operator.home / "kcli-kafka" / "throttles" / "model.json"


def kill_after_start(story, operator, megabytes_per_s=50, **topics):
    operator.apply(plan(**topics), options(megabytes_per_s))
    story.play(1, operator)
    operator.kill()


def test_a_rate_has_one_zero_or_two_if_it_replaces_another(story, ann, permanent):
    story.cluster.configs["topic", "a"][LEADERS] = "0:0"
    _, errors = ann("execute PLAN --throttle 5MB", a=[(1,)])
    assert story.configs() == {
        "a": {LEADERS: "0:0,00:0", FOLLOWERS: "*"},
        "0": rates("05000000"),
        "1": {LEADER_RATE: "05000000", FOLLOWER_RATE: "005000000"},
        "3": permanent["3"],
    }
    assert f"Only this machine can restore them:\n  {FOLLOWER_RATE}=77777777 on broker 1\n" in errors
    assert ann.data("status")["throttles"] == [{"broker": 0, "rate": 5 * MB}, {"broker": 1, "rate": 5 * MB}]
    validate(json.loads(own_file(story.ann).read_text()), json.loads(SCHEMA.read_text()))
    ann("cancel PLAN", a=[(1,)])
    assert not own_file(story.ann).exists()


def test_kafkas_form_writes_no_marks(story, ann, permanent):
    ann(f"{KAFKAS_EXECUTE} --throttle 5000", a=[(1,)])
    throttles = {"a": {LEADERS: "0:0", FOLLOWERS: "0:1"}, "0": rates("5000"), "1": rates("5000")}
    assert story.configs() == permanent | throttles
    ann("cancel PLAN", a=[(1,)])
    assert story.configs() == permanent


@pytest.mark.parametrize("line", RELEASES)
def test_any_machine_removes_the_throttle_of_a_killed_run(story, ann, bob, line):
    story.topic("a", (0,))
    story.topic("b", (2,))
    kill_after_start(story, story.bob, a=[(1,)])
    story.play(10)
    assert "throttle" in "".join(ann(f"{line} --dry-run", b=[(2,)]))
    ann(line, b=[(2,)])
    assert story.configs() == {}


def test_the_same_rate_that_a_person_sets_after_a_kill_stays(story, ann):
    story.topic("a", (0,))
    kill_after_start(story, story.ann, a=[(1,)])
    story.play(10)
    story.cluster.configs["broker", "1"][FOLLOWER_RATE] = str(50 * MB)
    story.cluster.configs["topic", "a"][LEADERS] = "0:0"
    ann("unthrottle --leftovers")
    assert story.configs() == {"1": {FOLLOWER_RATE: str(50 * MB)}, "a": {LEADERS: "0:0"}}


def test_a_machine_does_not_restore_a_rate_that_it_has_restored_before(story, ann, bob, permanent):
    ann(f"apply PLAN {APPLY} --throttle 50MB", a=[(1,)])
    story.cluster.configs["broker", "1"][FOLLOWER_RATE] = "88888888"
    kill_after_start(story, story.bob, a=[None, (1,)])
    story.play(10)
    assert "The rate on broker 1 stays" in ann("unthrottle --leftovers")[1]
    assert "The rate on broker 1 stays" in ann("list")[1]
    bob("unthrottle --leftovers")
    assert story.configs()["1"] == {FOLLOWER_RATE: "88888888"}


def test_leftovers_fail_only_for_a_throttle_of_this_machine_that_is_in_use(story, ann, bob):
    story.topic("a", (0,))
    ann("execute PLAN --throttle 1MB", a=[(1,)])
    assert "remains for other copies" in ann("unthrottle --leftovers", exit_code=1)[1]
    output, errors = bob("unthrottle --leftovers")
    assert (output, "remains for other copies" in errors) == ("", True)


@pytest.mark.parametrize("line", RELEASES)
@pytest.mark.parametrize("blindness", ["hides_rates", "drops_zeros"])
def test_a_machine_removes_its_throttle_although_the_cluster_shows_no_mark(story, ann, blindness, line):
    story.topic("a", (0,))
    setattr(story.ann.admin, blindness, True)
    kill_after_start(story, story.ann, a=[(1,)])
    story.play(10)
    ann(line, a=[(1,)])
    assert story.configs() == {}


def test_stop_removes_the_hidden_rates_of_kafkas_form(story, ann):
    story.topic("a", (0,))
    story.ann.admin.hides_rates = True
    ann(f"{KAFKAS_EXECUTE} --throttle 5000", a=[(1,)])
    ann("stop --yes")
    assert story.configs() == {}


def test_a_dry_run_of_execute_lists_the_rates_that_it_would_replace(story, ann, permanent):
    _, errors = ann("execute PLAN --throttle 5MB --dry-run", a=[(1,)])
    assert f"Only this machine could restore them:\n  {FOLLOWER_RATE}=77777777 on broker 1\n" in errors
    assert story.configs() == permanent


def test_a_service_that_drops_the_zeros_gets_its_permanent_throttles_back(story, ann):
    story.topic("a", (0,), (0,), (0,), megabytes=20)
    story.cluster.configs["broker", "1"][FOLLOWER_RATE] = "77777777"
    story.cluster.configs["topic", "a"] |= {LEADERS: "0:0", FOLLOWERS: "7:1"}
    before = story.configs()
    story.ann.admin.drops_zeros = True
    story.ann.apply(plan(a=[(1,)] * 3), options(2, batch_size=1))
    story.play(2, story.ann)
    ann("throttle 4MB")
    story.play(8, story.ann)
    assert story.configs()["a"] == {LEADERS: "0:0,2:0", FOLLOWERS: "7:1,2:1"}
    assert not story.finish(story.ann).failed
    assert story.configs() == before


def test_the_throttle_of_a_replaced_broker_outlasts_a_plan_on_a_service_that_drops_the_zeros(story, ann):
    story.topic("a", (0,))
    story.topic("b", (0, 2))
    story.ann.admin.drops_zeros = True
    ann("execute PLAN --throttle 5MB", a=[(1,)])
    ann("throttle 5MB --broker 2")
    ann("cancel PLAN", a=[(1,)])
    assert story.configs() == {"0": {LEADER_RATE: str(5 * MB)}, "b": {LEADERS: "0:0"}}


def test_a_replaced_broker_is_not_throttled_while_only_another_machine_knows_a_permanent_rate(story, ann, bob):
    story.topic("a", (0,))
    story.topic("b", (0, 2))
    story.cluster.configs["broker", "0"][LEADER_RATE] = "77777777"
    before = story.configs()
    bob("execute PLAN --throttle 50MB", a=[(1,)])
    story.play(10)
    assert "run there: kcli reassign unthrottle --leftovers" in ann("throttle 9MB --broker 2", exit_code=1)[1]
    bob("unthrottle --leftovers")
    ann("throttle 9MB --broker 2")
    ann("unthrottle --broker 2")
    assert story.configs() == before


@pytest.mark.parametrize("line", ["verify PLAN --wait", "cancel PLAN", f"apply PLAN {APPLY} --throttle 9MB"])
def test_the_plan_of_kafkas_tool_loses_only_its_own_throttle(story, ann, bob, permanent, line):
    story.topic("b", (0,), (0,))
    bob(f"{KAFKAS_EXECUTE} --throttle 5000000", b=[(2,)])
    story.cluster.configs["topic", "b"][LEADERS] += ",1:0"
    _, errors = ann(line, b=[(2,)])
    assert story.configs() == permanent | {"b": {LEADERS: "1:0"}}
    assert f"Set any permanent ones again:\n  {FOLLOWER_RATE}=5000000 on brokers 0,2\n" in errors


@pytest.mark.parametrize("line", ["stop --yes", "verify PLAN --wait", f"apply PLAN {APPLY}", f"rollback {APPLY}"])
def test_a_killed_run_that_has_taken_over_a_plan_still_removes_its_throttle_once(story, ann, bob, line):
    story.topic("a", (0,))
    bob(f"{KAFKAS_EXECUTE} --throttle 5000000", a=[(1,)])
    kill_after_start(story, story.ann, 9, a=[(1,)])
    ann(line, a=[(1,)])
    assert story.configs() == {}
    story.cluster.configs["topic", "a"][LEADERS] = "0:0"
    ann("unthrottle --leftovers")
    assert story.configs() == {"a": {LEADERS: "0:0"}}


@pytest.mark.parametrize("is_own", [True, False], ids=["unthrottled, on this machine", "throttled by kcli elsewhere"])
def test_apply_keeps_a_permanent_list_that_names_the_new_replica_of_its_move(story, ann, bob, is_own):
    story.topic("a", (0,))
    story.cluster.configs["topic", "a"] |= {LEADERS: "0:0", FOLLOWERS: "0:1"}
    story.cluster.configs["broker", "1"][FOLLOWER_RATE] = str(5 * MB)
    before = story.configs()
    if is_own:
        ann("execute PLAN", a=[(1,)])
    else:
        bob("execute PLAN --throttle 5MB", a=[(1,)])
    ann(f"apply PLAN {APPLY}", a=[(1,)])
    assert story.configs() == before


@pytest.mark.parametrize("line", ["verify PLAN --wait", "cancel PLAN"])
def test_a_permanent_list_that_names_the_new_replica_outlasts_a_plan_of_this_machine(story, ann, line):
    story.topic("a", (0,))
    story.cluster.configs["topic", "a"] |= {LEADERS: "0:0", FOLLOWERS: "0:1"}
    story.cluster.configs["broker", "1"][FOLLOWER_RATE] = "77777777"
    before = story.configs()
    ann("execute PLAN --throttle 50MB", a=[(1,)])
    ann(line, a=[(1,)])
    assert story.configs() == before


def test_a_verify_whose_rates_time_out_can_be_repeated(story, ann, bob):
    def time_out(name, arguments, is_done):
        if name == "incremental_alter_configs" and any(resource.kind == "broker" for resource in arguments[0]):
            raise BrokerError(ErrorCode.REQUEST_TIMED_OUT)

    story.topic("a", (0,))
    bob(f"{KAFKAS_EXECUTE} --throttle 50000000", a=[(1,)])
    interfere, story.ann.admin.interfere = story.ann.admin.interfere, time_out
    assert "The throttle on broker 0 was not cleared" in ann("verify PLAN --wait", a=[(1,)], exit_code=1)[1]
    story.ann.admin.interfere = interfere
    ann("verify PLAN", a=[(1,)])
    assert story.configs() == {}


@pytest.mark.parametrize("line", ["throttle 50MB", "execute PLAN --throttle 50MB --additional"])
def test_a_rate_that_was_not_read_in_time_is_not_replaced(story, ann, line):
    admin = story.ann.admin
    describe_configs = admin.describe_configs

    def time_out_on_broker_1(resources, names, **options):
        responses = describe_configs(resources, names, **options)
        slow = responses.keys() & {ConfigResource("broker", "1")}
        return responses | dict.fromkeys(slow, BrokerError(ErrorCode.REQUEST_TIMED_OUT))

    story.topic("a", (0,))
    story.cluster.configs["broker", "1"][FOLLOWER_RATE] = "77777777"
    before = story.configs()
    ann("execute PLAN", a=[(1,)])
    admin.describe_configs = time_out_on_broker_1
    assert "The rate on broker 1 is unchanged" in "".join(ann(line, a=[(1,)], exit_code=1))
    assert story.configs()["1"] == before["1"]
    admin.describe_configs = describe_configs
    ann(line, a=[(1,)])
    assert story.configs()["1"][FOLLOWER_RATE] == f"00{50 * MB}"
    ann("cancel PLAN", a=[(1,)])
    assert story.configs() == before


def before_request(operator, name, action):
    """Call `action` once, just before the operator's next request of this name."""
    actions = [action]

    def interfere(request, arguments, is_done):
        if request == name and not is_done and actions:
            actions.pop()()

    operator.admin.interfere = interfere


def test_a_release_puts_back_the_throttle_of_a_move_that_starts_meanwhile(story, ann, permanent):
    story.topic("b", (0,))
    ann("execute PLAN --throttle 5MB", b=[(1,)])
    ann("cancel PLAN --preserve-throttles", b=[(1,)])
    throttled = story.configs()
    partition = story.cluster.partition(("b", 0))
    before_request(story.ann, "incremental_alter_configs", lambda: story.cluster.reassign(partition, (1,)))
    assert "Cleared" not in ann("unthrottle --leftovers", exit_code=1)[0]
    assert story.configs() == throttled
    ann("cancel PLAN", b=[(1,)])
    assert story.configs() == permanent


def test_execute_sets_its_throttle_again_if_a_release_has_preceded_its_moves(story, ann, bob):
    story.topic("a", (0,))
    before_request(story.ann, "alter_partition_reassignments", story.bob.clear_leftovers)
    ann("execute PLAN --throttle 5MB", a=[(1,)])
    marked = rates("05000000")
    assert story.configs() == {"0": marked, "1": marked, "a": {LEADERS: "00:0", FOLLOWERS: "00:1"}}


def test_a_run_succeeds_although_it_may_not_remove_the_leftovers_of_another(story, ann, bob):
    def deny(name, arguments, is_done):
        if name == "incremental_alter_configs":
            raise BrokerError(ErrorCode.CLUSTER_AUTHORIZATION_FAILED)

    story.topic("a", (0,))
    story.topic("b", (0,))
    kill_after_start(story, story.bob, a=[(1,)])
    story.play(10)
    story.ann.admin.interfere = deny
    assert "The throttle on broker 0 was not cleared" in ann(f"apply PLAN {APPLY}", b=[(1,)])[1]


def test_a_run_reports_the_topics_that_it_has_unlisted(story, ann):
    story.topic("a", (0,))
    story.topic("b", (0,))
    data = ann.data(f"apply PLAN {APPLY} --throttle 50MB --batch-size 1", a=[(1,)], b=[(1,)])
    assert data["clearedThrottles"] == {"brokers": [0, 1], "topics": ["a", "b"]}


def test_unthrottle_forgets_a_broker_that_does_not_return(story, ann):
    story.topic("a", (0,))
    ann("execute PLAN --throttle 1MB", a=[(1,)])
    story.cluster.kill_broker(1)
    assert "broker 1 was not cleared: it is not alive" in ann("stop --yes", exit_code=1)[1]
    assert "Broker 1 is not alive" in ann("unthrottle --yes")[1]
    assert ann("unthrottle --leftovers") == ("kcli has left no throttle behind.\n", "")


def test_a_run_restores_a_rate_that_it_cannot_save(story, ann, permanent):
    own_file(story.ann).parent.parent.mkdir()
    own_file(story.ann).parent.write_text("not a directory")
    _, errors = ann(f"apply PLAN {APPLY} --throttle 50MB", a=[(1,)])
    assert "Warning: The replaced rates cannot be saved" in errors
    assert story.configs() == permanent


@pytest.mark.parametrize("text", ["", "[]", '{"throttles": [{"kind": "broker"}]}'])
def test_a_replacing_rate_stays_if_its_saved_rate_is_corrupt(story, ann, permanent, text):
    ann("execute PLAN --throttle 5MB", a=[(1,)])
    own_file(story.ann).write_text(text)
    assert "model.json cannot be read" in ann("cancel PLAN", a=[(1,)])[1]
    assert story.configs() == permanent | {"1": {FOLLOWER_RATE: "005000000"}}


def test_the_saved_rate_of_3_0_0_is_restored(story, ann):
    row = {"kind": "broker", "name": "1", "config": FOLLOWER_RATE, "values": ["005"], "is_seen": True, "replaced": "77"}
    own_file(story.ann).parent.mkdir(parents=True)
    own_file(story.ann).write_text(json.dumps({"throttles": [row]}))
    story.cluster.configs["broker", "1"][FOLLOWER_RATE] = "005"
    ann("unthrottle --leftovers")
    assert story.configs() == {"1": {FOLLOWER_RATE: "77"}}


@pytest.mark.parametrize("line", ["stop --yes", "verify PLAN --wait", f"apply PLAN {APPLY}", f"rollback {APPLY}"])
def test_a_takeover_of_3_0_0_is_released_from_its_files(story, ann, line):
    """`apply --throttle 900` had taken over the move of an `--execute --throttle 1000` when it was killed."""
    story.topic("sample", (0,), megabytes=0.001)
    story.cluster.reassign(story.cluster.partition(("sample", 0)), (1,))
    story.cluster.configs["topic", "sample"] |= {LEADERS: "0:0,00:0", FOLLOWERS: "0:1,00:1"}
    for broker in ("0", "1"):
        story.cluster.configs["broker", broker] |= rates("00900")
    entry = json.loads((STORED_BY_3_0_0 / "journal.json").read_text())
    entry |= {"cluster_id": "model", "topic_ids": story.cluster.topic_ids}
    journal = story.ann.home / "kcli-kafka" / "journal" / "reassign-partitions"
    journal.mkdir(parents=True)
    (journal / "20270108-203214.json").write_text(json.dumps(entry))
    own_file(story.ann).parent.mkdir()
    (STORED_BY_3_0_0 / "throttles.json").copy(own_file(story.ann))
    ann(line, sample=[(1,)])
    assert story.configs() == {}
    assert not any(entry.is_taken_over for entry in story.ann.entries())


@pytest.fixture
def run_of_2_0_0(story, ann):
    """2.0.0 was killed while it moved a-0. Return the permanent throttles that it has replaced."""

    def document(replica):
        return {
            "version": 1,
            "partitions": [{"topic": "a", "partition": 0, "replicas": [replica], "log_dirs": ["any"]}],
        }

    def claim(kind, name, config, former, value):
        key = {"kind": kind, "name": name, "config": config}
        return key | {"former": former, "value": value, "previous": value and former, "borrowed": None}

    story.topic("a", (0,))
    story.cluster.reassign(story.cluster.partition(("a", 0)), (1,))
    story.cluster.configs["topic", "a"] |= {LEADERS: "0:0,7:2", FOLLOWERS: "0:1"}
    claims = [claim("topic", "a", LEADERS, "7:2", None), claim("topic", "a", FOLLOWERS, None, None)]
    for broker, former in (("0", "77000000"), ("1", None)):
        story.cluster.configs["broker", broker] |= rates("5000000")
        claims += [claim("broker", broker, name, former, "5000000") for name in (LEADER_RATE, FOLLOWER_RATE)]
    entry = {
        "cluster_id": "model", "began": "2027-01-08T12:00:00Z", "action": "apply", "undoes": None,
        "plan": document(1), "former": document(0), "cordons": {}, "former_cordons": {},
        "topic_ids": story.cluster.topic_ids, "max_disk": 0.95, "throttle": 5000000, "limits": {},
        "stop_requested": False, "claims": claims,
    }  # fmt: skip
    journal = story.ann.home / "kcli-kafka" / "journal" / "reassign-partitions"
    journal.mkdir(parents=True)
    (journal / "20270108-120000.json").write_text(json.dumps(entry))
    return {"a": {LEADERS: "7:2"}, "0": rates("77000000")}


@pytest.mark.parametrize(
    "line",
    [
        f"apply PLAN {APPLY}",
        f"apply PLAN {APPLY} --throttle 9MB",
        f"rollback {APPLY}",
        "stop --yes",
        "verify PLAN --wait",
        "cancel PLAN",
    ],
)
def test_a_run_of_2_0_0_is_released_from_its_journal(story, ann, run_of_2_0_0, line):
    throttled = story.configs()
    ann("unthrottle --leftovers", exit_code=1)
    assert story.configs() == throttled
    ann(line, a=[(1,)])
    assert story.configs() == run_of_2_0_0
    assert not any(entry.claims for entry in story.ann.entries())


def test_a_rate_that_has_changed_since_a_run_of_2_0_0_stays(story, ann, run_of_2_0_0):
    story.cluster.configs["broker", "0"][LEADER_RATE] = "88000000"
    ann("stop --yes")
    assert story.configs()["0"] == {LEADER_RATE: "88000000", FOLLOWER_RATE: "77000000"}


def test_a_run_of_2_0_0_does_not_take_the_only_limit_from_a_replica_that_is_catching_up(story, ann, run_of_2_0_0):
    story.topic("refilled", (1, 2), megabytes=500)
    story.cluster.kill_broker(2)
    story.cluster.start_broker(2, has_lost_logs=True)
    story.cluster.configs["topic", "refilled"][LEADERS] = "*"
    assert "The throttle on broker 1 remains for other copies" in ann("stop --yes")[1]
    assert story.configs()["1"] == {LEADER_RATE: "5000000"}


def test_status_counts_the_whole_throttle_of_a_replaced_broker_as_used(story, ann):
    story.topic("large", (0, 1, 2), megabytes=500)
    story.cluster.kill_broker(2)
    ann("throttle 1MB --broker 2")
    story.cluster.start_broker(2, has_lost_logs=True)
    story.topic("in-sync", (3, 2))
    ann("throttle 1MB --broker 2")
    story.topic("other", (0,))
    story.cluster.configs["topic", "other"][LEADERS] = "*"
    assert ann.data("status")["unusedThrottles"] == {"brokers": [], "topics": ["other"]}


def test_a_run_of_2_0_0_is_released_on_a_stopped_broker_once_that_is_back(story, ann, run_of_2_0_0):
    story.cluster.kill_broker(1)
    assert "broker 1 was not cleared: it is not alive" in ann("stop --yes", exit_code=1)[1]
    story.cluster.start_broker(1)
    ann("unthrottle --leftovers")
    assert story.configs() == run_of_2_0_0


def test_list_advises_a_release_only_on_the_machine_that_has_left_a_throttle(story, ann, bob):
    story.topic("a", (0,))
    story.cluster.configs["topic", "a"] |= {LEADERS: "*", FOLLOWERS: "*"}
    kill_after_start(story, story.ann, a=[(1,)])
    story.play(10)
    report = "Throttles are set on brokers 0,1, and no reassignment is in progress.\n"
    assert bob("list")[1] == report
    assert ann("list")[1] == f"{report}To clear those that kcli has left behind: kcli reassign unthrottle --leftovers\n"


def test_status_never_advises_clearing_all_throttles_while_a_permanent_rate_is_replaced(story, ann, bob, permanent):
    kill_after_start(story, story.ann, a=[(1,)])
    story.play(10)
    ann("verify PLAN --preserve-throttles", a=[(1,)])
    assert "run there: kcli reassign unthrottle --leftovers" in bob("status")[0]
    assert "kcli reassign unthrottle\n" not in bob("status")[0]
    assert "left behind: kcli reassign unthrottle --leftovers\n" in ann("status")[0]
    ann("unthrottle --leftovers")
    assert story.configs() == permanent
    assert "Unless they are permanent, clear them: kcli reassign unthrottle\n" in ann("status")[0]


@pytest.mark.parametrize("line", RELEASES)
def test_a_dry_run_names_the_rate_that_it_would_restore(story, ann, permanent, line):
    ann("execute PLAN --throttle 50MB", a=[(1,)])
    story.play(10)
    listing = f"these rates, which were set before the reassignment:\n  {FOLLOWER_RATE}=77777777 on broker 1\n"
    assert f"Would restore {listing}" in ann(f"{line} --dry-run", a=[(1,)])[1]
    assert f"Restored {listing}" in ann(line, a=[(1,)])[1]


@pytest.mark.parametrize("line", ["verify PLAN", "cancel PLAN"])
def test_a_dry_run_names_the_unmarked_rates_that_it_would_delete(story, ann, bob, line):
    story.topic("a", (0,))
    bob(f"{KAFKAS_EXECUTE} --throttle 50000000", a=[(1,)])
    story.play(10)
    errors = ann(f"{line} --dry-run", a=[(1,)])[1]
    assert f"even if they are permanent:\n  {FOLLOWER_RATE}=50000000 on brokers 0,1\n" in errors


def test_a_release_does_not_wait_for_a_mark_that_a_person_has_overwritten(story, ann):
    def reads_of_cancel(edits):
        ann("execute PLAN --throttle 1MB", a=[(1,)])
        story.cluster.configs["broker", "1"] |= edits
        story.requests.clear()
        ann("cancel PLAN", a=[(1,)])
        return len(story.sent("describe_configs"))

    story.topic("a", (0,))
    assert reads_of_cancel({}) == reads_of_cancel({FOLLOWER_RATE: "88888888"})


def test_the_end_of_a_replaced_brokers_throttle_keeps_the_listed_replicas_of_a_plan(story, ann):
    story.topic("a", (0,), (3, 2))
    ann("execute PLAN --throttle 50MB", a=[(1,)])
    story.play(10)
    before = story.configs()
    ann("throttle 1MB --broker 2")
    ann("unthrottle --broker 2")
    assert story.configs() == before


def test_the_dry_run_of_a_cancellation_clears_the_rate_of_its_move_between_directories(story, ann):
    story.cluster.disks[0].append(Disk(0, "/other", 1000 * MB))
    story.topic("a", (0,))
    target = TargetReplicas("a", 0, (0,), ("/other",))
    ann("execute PLAN --replica-alter-log-dirs-throttle 1000000", target)
    assert ann("cancel PLAN --dry-run", target)[1] == "Would clear the throttles on broker 0.\n"
    ann("cancel PLAN", target)
    assert story.configs() == {}


def test_cancel_at_a_controller_does_not_call_the_rates_of_another_machine_cleared(story, ann, bob):
    story.topic("a", (0,))
    bob("execute PLAN --throttle 1MB", a=[(1,)])
    output, errors = ann("cancel PLAN --bootstrap-controller c:9093", a=[(1,)], columns=80)
    assert story.configs().keys() == {"0", "1"}
    assert "Controllers report no rates" in errors
    assert "have been cleared" not in output


def test_verify_does_not_call_the_throttles_cleared_if_a_broker_rejects_that(story, ann):
    def deny_rates(name, arguments, is_done):
        if name == "incremental_alter_configs" and any(resource.kind == "broker" for resource in arguments[0]):
            raise BrokerError(ErrorCode.CLUSTER_AUTHORIZATION_FAILED)

    story.topic("a", (0,))
    story.ann.admin.interfere = deny_rates
    story.cluster.configs["broker", "0"] |= rates("5000000")
    story.cluster.configs["topic", "a"][LEADERS] = "0:0"
    output, errors = ann("verify PLAN", a=[(0,)], columns=80, exit_code=1)
    assert "The throttle on broker 0 was not cleared" in errors
    assert "have been cleared" not in output


def test_the_end_of_a_replaced_brokers_throttle_restores_the_rate_that_a_finished_plan_had_replaced(story, ann):
    story.topic("a", (0,))
    story.topic("b", (0, 2))
    story.cluster.configs["broker", "0"][LEADER_RATE] = "77777777"
    before = story.configs()
    ann("execute PLAN --throttle 50MB", a=[(1,)])
    story.play(10)
    ann("throttle 1MB --broker 2")
    ann("verify PLAN", a=[(1,)])
    ann("unthrottle --broker 2")
    assert story.configs() == before
