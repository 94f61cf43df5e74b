"""kcli reassign-partitions: its JSON output, its requests and its exit codes."""

import copy
import io
import json
from pathlib import Path
from typing import Any

import jsonschema
import pytest

from kcli.client.model.nodes import QuorumReplica
from kcli.errors import BrokerError, Unreachable
from kcli.reassignments.runs.decisions.cancellations import STILL_RUNNING
from kcli_protocol.errors import ErrorCode
from tests.support.fake_admin.world import Script, World, run

SCHEMA = json.loads((Path(__file__).parents[5] / "schemas/output/reassign-partitions.schema.json").read_text())
PLAN = {
    "version": 1,
    "partitions": [
        {"topic": "orders", "partition": 0, "replicas": [1, 3], "log_dirs": ["any", "/data/3"]},
        {"topic": "orders", "partition": 1, "replicas": [2, 3]},
    ],
}
PLAN_OPTION = "--reassignment-json-file plan.json"


@pytest.fixture
def script(tmp_path: Path) -> Script:
    script = Script(tmp_path)
    script("broker 1 2 3\ntopic orders 1:12:12 2:23:23\ntopic __consumer_offsets 1:1:1")
    (tmp_path / "plan.json").write_text(json.dumps(PLAN))
    return script


@pytest.fixture
def world(script: Script) -> World:
    return script.world


def run_json(line: str, world: World, home: Path) -> tuple[Any, int]:
    out, _, code = run(["reassign", *line.split(), "--output", "json"], world, home)
    data = json.loads(out)
    jsonschema.Draft202012Validator(SCHEMA).validate(data)
    return data, code


def test_json_output_of_all_reassign_actions_matches_the_schema(world: World, script: Script, tmp_path: Path) -> None:
    proposed, _ = run_json("--generate --seed 3", world, tmp_path)
    assert {item["topic"] for item in proposed["proposed"]["partitions"]} == {"orders"}
    started, code = run_json(
        f"--execute {PLAN_OPTION} --throttle 5MB --replica-alter-log-dirs-throttle 7", world, tmp_path
    )
    assert (code, started["throttle"], started["logDirThrottle"]) == (0, 5_000_000, 7)
    assert started["logDirMoves"] == [{"topic": "orders", "partition": 0, "broker": 3, "logDir": "/data/3"}]
    listed, _ = run_json("--list", world, tmp_path)
    assert listed["reassignments"] == [
        {"topic": "orders", "partition": 0, "replicas": [1, 3, 2], "addingReplicas": [3], "removingReplicas": [2]}
    ]
    seen, _ = run_json(f"--verify {PLAN_OPTION}", world, tmp_path)
    assert (seen["state"], seen["clearedThrottles"]) == ("in progress", None)
    assert seen["progress"] == {"copied": 250, "total": 1000, "replicas": 1}
    script("finish orders 0")
    seen, _ = run_json(f"--verify {PLAN_OPTION}", world, tmp_path)
    assert (seen["state"], seen["progress"]) == ("done", None)
    assert seen["clearedThrottles"] == {"brokers": [1, 2, 3], "topics": ["orders"]}
    assert [item["id"] for item in run_json("history", world, tmp_path)[0]["entries"]] == [started["journal"]]
    run_json(f"--execute {PLAN_OPTION} --additional", world, tmp_path)
    script("move orders 0 +2 -3")
    cancelled, _ = run_json(f"--cancel {PLAN_OPTION} --preserve-throttles", world, tmp_path)
    assert cancelled["cancelled"] == [{"topic": "orders", "partition": 0}]
    assert run_json("unthrottle", world, tmp_path)[0] == {"action": "unthrottle", "brokers": [], "topics": []}


def test_rejected_partitions_are_listed_in_the_json_output(world: World, tmp_path: Path) -> None:
    (tmp_path / "plan.json").write_text('{"partitions": [{"topic": "orders", "partition": 0, "replicas": [1]}]}')
    data, code = run_json(f"--execute {PLAN_OPTION} --disallow-replication-factor-change", world, tmp_path)
    assert (code, data["started"], data["journal"]) == (1, [], None)
    assert [failure["error"] for failure in data["failed"]] == ["INVALID_REPLICATION_FACTOR"]


@pytest.mark.parametrize(
    ("line", "requests"),
    [
        (f"--execute {PLAN_OPTION} --verify", []),
        ("--execute --reassignment-json-file absent.json", []),
        ("--generate --broker-list a", []),
        ("history", []),
        (
            f"--verify {PLAN_OPTION} --preserve-throttles",
            ["list_partition_reassignments", "describe_topics", "describe_log_dirs"],
        ),
        ("--generate --broker-list 1,2", ["describe_topics", "describe_cluster", "list_partition_reassignments",
                                          *["describe_log_dirs"] * 3, *["describe_configs"] * 3]),
    ],
)  # fmt: skip
def test_each_reassign_action_sends_only_the_requests_it_needs(
    line: str, requests: list[str], world: World, tmp_path: Path
) -> None:
    run(["reassign", *line.split()], world, tmp_path)
    assert world.requests == requests


@pytest.mark.parametrize(
    ("lines", "state", "code"),
    [("", "in progress", 2), ("finish orders 0", "done", 0), ("move orders 0 +3\nfinish orders 0", "failed", 1)],
)
def test_strict_verify_exit_code_reflects_the_reassignment_state(
    lines: str, state: str, code: int, script: Script, tmp_path: Path
) -> None:
    (tmp_path / "plan.json").write_text('{"partitions": [{"topic": "orders", "partition": 0, "replicas": [1, 3]}]}')
    run(["reassign", "--execute", *PLAN_OPTION.split()], script.world, tmp_path)
    script(lines)
    data, ended = run_json(f"--verify {PLAN_OPTION} --strict", script.world, tmp_path)
    assert (data["state"], ended) == (state, code)
    assert run(["reassign", "--verify", *PLAN_OPTION.split()], script.world, tmp_path)[2] == 0


def test_verify_waits_until_the_plan_is_done(script: Script, tmp_path: Path) -> None:
    run(["reassign", "--execute", *PLAN_OPTION.split()], script.world, tmp_path)
    script("lasts 2")
    out, err, code = run(["reassign", "--verify", *PLAN_OPTION.split(), "--wait", "--strict"], script.world, tmp_path)
    assert ("still in progress" in out, err, code) == (False, "", 0)


@pytest.mark.parametrize(("lagging_polls", "code"), [(20, 0), (1000, 1)])
def test_verify_waits_a_while_for_brokers_that_still_show_an_ended_move(lagging_polls, code, script, tmp_path):
    world = script.world
    run(["reassign", "execute", "plan.json"], world, tmp_path)
    world.describe_topics = copy.deepcopy(world).describe_topics
    world.later(lagging_polls, lambda: delattr(world, "describe_topics"))
    script("lasts 2")
    assert run(["reassign", "verify", "plan.json", "--wait"], world, tmp_path)[2] == code


def test_verify_waits_for_a_broker_that_has_missed_the_whole_move(script, tmp_path):
    world = script.world
    before = copy.deepcopy(world)
    run(["reassign", "execute", "plan.json"], world, tmp_path)
    script("finish orders 0")
    after = copy.deepcopy(world)
    world.describe_topics = before.describe_topics
    world.describe_topics_at = lambda broker, names: (before if broker == 1 else after).describe_topics(names)
    world.later(20, lambda: delattr(world, "describe_topics"))
    assert run(["reassign", "verify", "plan.json", "--wait"], world, tmp_path)[2] == 0


def test_verify_does_not_wait_long_for_a_cancelled_plan(world, tmp_path):
    run(["reassign", "execute", "plan.json"], world, tmp_path)
    world.later(2, lambda: world.alter_partition_reassignments(dict.fromkeys(world.moves)))
    world.later(20, lambda: pytest.fail("verify is still waiting"))
    assert run(["reassign", "verify", "plan.json", "--wait"], world, tmp_path)[2] == 1


def test_verify_waits_only_until_the_timeout(script: Script, tmp_path: Path) -> None:
    run(["reassign", "--execute", *PLAN_OPTION.split()], script.world, tmp_path)
    line = f"--verify {PLAN_OPTION} --wait --strict --timeout 0"
    out, _, code = run(["reassign", *line.split()], script.world, tmp_path)
    assert ("Reassignment of partition orders-0 is still in progress." in out, code) == (True, 2)


def test_execute_works_even_if_the_journal_cannot_be_written(world: World, tmp_path: Path) -> None:
    (tmp_path / "kcli-kafka").write_text("a file where the folder should be")
    out, err, code = run(["reassign", "--execute", *PLAN_OPTION.split()], world, tmp_path)
    assert ("Successfully started" in out, code) == (True, 0)
    assert err.startswith("The journal in ")


def test_history_reports_the_path_of_a_corrupt_journal_entry(world: World, tmp_path: Path) -> None:
    run(["reassign", "--execute", *PLAN_OPTION.split()], world, tmp_path)
    (entry,) = (tmp_path / "kcli-kafka/journal/reassign-partitions").iterdir()
    entry.write_text("{")
    _, err, code = run(["reassign", "history"], world, tmp_path)
    assert (str(entry) in err, code) == (True, 1)


def test_journal_entries_of_the_same_second_have_different_ids(world: World, tmp_path: Path) -> None:
    for number in range(12):
        target = {"topic": "orders", "partition": 0, "replicas": [3, 1 + number % 2]}
        (tmp_path / "next.json").write_text(json.dumps({"partitions": [target]}))
        run(["reassign", "--execute", "--reassignment-json-file", "next.json", "--additional"], world, tmp_path)
    entries = run_json("history", world, tmp_path)[0]["entries"]
    assert len({entry["id"] for entry in entries}) == 12
    assert [entry["began"] for entry in entries] == sorted(entry["began"] for entry in entries)
    newest = entries[-1]["former"]["partitions"][0]["replicas"]
    assert sorted(newest) == [1, 2], "a replica that a move is only adding was not there before"


def test_cancel_with_bootstrap_controller_clears_the_throttles_on_all_brokers(world, tmp_path, monkeypatch) -> None:
    (tmp_path / "plan.json").write_text(
        json.dumps({"partitions": [{"topic": "orders", "partition": 0, "replicas": [1, 3]}]})
    )
    run_json(f"--execute {PLAN_OPTION} --throttle 1000", world, tmp_path)
    world.voters += [QuorumReplica(broker, "", 0, 1, 1) for broker in world.brokers]
    cluster = world.describe_cluster()
    quorum = cluster._replace(controller=100, brokers=(cluster.brokers[0]._replace(id=100),))
    with monkeypatch.context() as patch:
        patch.setattr(world, "describe_cluster", lambda controllers=False: quorum)
        patch.setitem(world.brokers, 100, quorum.brokers[0])
        data, code = run_json(f"--cancel {PLAN_OPTION} --bootstrap-controller c:9093", world, tmp_path)
    assert (data["clearedThrottles"], code) == ({"brokers": [1, 2, 3, 100], "topics": ["orders"]}, 0)
    assert run(["reassign", "--list"], world, tmp_path)[1] == ""


def test_verify_does_not_warn_of_the_throttles_that_it_has_cleared(script, tmp_path, monkeypatch) -> None:
    world = script.world
    (tmp_path / "plan.json").write_text(
        json.dumps({"partitions": [{"topic": "orders", "partition": 0, "replicas": [1, 3]}]})
    )
    run_json(f"--execute {PLAN_OPTION} --throttle 1000", world, tmp_path)
    script("finish")
    # The controller accepts the change, but the brokers have not received it yet.
    monkeypatch.setattr(world, "incremental_alter_configs", dict.fromkeys)
    assert run(["reassign", "--verify", *PLAN_OPTION.split()], world, tmp_path)[1:] == ("", 0)


def test_partly_rejected_plan_reports_which_partitions_have_started(world, tmp_path) -> None:
    partitions = [
        {"topic": "orders", "partition": 0, "replicas": [1, 3]},
        {"topic": "orders", "partition": 1, "replicas": [1]},
    ]
    (tmp_path / "plan.json").write_text(json.dumps({"partitions": partitions}))
    line = f"reassign --execute {PLAN_OPTION} --disallow-replication-factor-change --throttle 1000"
    _, err, code = run(line.split(), world, tmp_path)
    assert "\nThe rest of the plan has started: orders-0. The throttles remain until --verify " in err
    assert "\nTo roll it back: kcli reassign rollback " in err
    assert code == 1


def test_repeated_execute_keeps_the_original_journal_entry(world: World, tmp_path: Path) -> None:
    run(["reassign", "--execute", *PLAN_OPTION.split()], world, tmp_path)
    first = run_json("history", world, tmp_path)[0]["entries"]
    for partition in [*world.moves]:
        world.finish(partition)
    assert run(["reassign", "--execute", *PLAN_OPTION.split()], world, tmp_path)[2] == 0
    assert run_json("history", world, tmp_path)[0]["entries"] == first


def test_the_output_of_generate_can_be_piped_into_execute(world: World, tmp_path: Path, monkeypatch) -> None:
    generated, _, _ = run(["reassign", "generate", "orders", "--brokers", "1,3"], world, tmp_path)
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(generated.encode())))
    executed, code = run_json("execute -", world, tmp_path)
    assert (code, executed["started"]) == (0, [{"topic": "orders", "partition": index} for index in (0, 1)])


@pytest.mark.parametrize(
    ("error", "may_have_started"), [(ErrorCode.REQUEST_TIMED_OUT, True), (ErrorCode.POLICY_VIOLATION, False)]
)
def test_throttle_and_journal_entry_stay_unless_the_plan_was_certainly_rejected(
    error, may_have_started, world, tmp_path
):
    world.rejections["alter_partition_reassignments"] = error
    assert run(["reassign", "execute", "plan.json", "--throttle", "5000"], world, tmp_path)[2] == 1
    entries = run_json("history", world, tmp_path)[0]["entries"]
    assert (bool(world.configs["3"]), bool(entries)) == (may_have_started, may_have_started)


def test_status_as_json_has_the_run_its_progress_and_the_throttles(world, script, tmp_path):
    started, _ = run_json("execute plan.json --throttle 50", world, tmp_path)
    script("set 3 leader.replication.throttled.rate=25 follower.replication.throttled.rate=25")
    status, _ = run_json("status", world, tmp_path)
    assert status["run"] == {"id": started["journal"], "command": "execute", "active": False}
    assert (status["progress"]["bytes"], status["progress"]["bytesLeft"]) == (1000, 750)
    assert {row["broker"]: row["rate"] for row in status["throttles"]} == {1: 50, 3: 25}


@pytest.mark.parametrize(
    ("line", "seconds", "code"),
    [("verify plan.json --wait --timeout 3s", 3, 2), ("status --watch --timeout 6s", 6, 1)],
)
def test_a_wait_ends_at_its_timeout(line, seconds, code, world, script, tmp_path, monkeypatch):
    script("kcli reassign execute plan.json\nlasts 50")
    pauses = []
    world.pause = pauses.append
    monkeypatch.setattr("time.monotonic", lambda: sum(pauses))
    assert (run_json(line, world, tmp_path)[1], sum(pauses)) == (code, seconds)


@pytest.mark.parametrize(
    ("topics", "selection"), [("abcdefghij", " a b c d e f g h i j"), ("abcdefghijk", " --path-to-json-file plan.json")]
)
def test_the_election_that_verify_suggests_lists_up_to_ten_topics(topics, selection, script, tmp_path):
    script("\n".join(f"topic {topic} 2:12:12" for topic in topics))
    partitions = [{"topic": topic, "partition": 0, "replicas": [1, 2]} for topic in topics]
    (tmp_path / "plan.json").write_text(json.dumps({"partitions": partitions}))
    assert script("terminal kcli reassign verify plan.json").endswith(f"kcli leader-election preferred{selection}")


@pytest.mark.parametrize(
    ("options", "leaders"),
    [("", [1, 3]), ("--topic a", [1, 4]), ("--exclude-brokers 2", [2, 3]), ("--no-elections", [2, 4])],
)
def test_balancing_leaders_elects_only_within_its_scope(options, leaders, tmp_path):
    script = Script(tmp_path)
    script("broker 1 2 3 4\ntopic a 2:12:12\ntopic b 4:34:34")
    _, code = run_json(f"balance --leaders-only --by replicas --yes --interval 1 {options}", script.world, tmp_path)
    assert ([topic.partitions[0].leader for topic in script.world.topics.values()], code) == (leaders, 0)


@pytest.mark.parametrize(("planner", "code"), [("demote 1", 0), ("drain 1", 1), ("balance", 1)])
def test_outdated_rules_stop_every_plan_but_a_demotion(planner, code, world, tmp_path):
    (tmp_path / "rules.json").write_text('{"version": 1, "rules": [{"topics": "orders", "brokers": [1, 2, 3, 9]}]}')
    assert run(["reassign", *planner.split(), "--rules", "rules.json"], world, tmp_path)[2] == code


@pytest.mark.parametrize("columns", [None, 80])
def test_a_rejected_cancellation_keeps_the_throttle(columns, world, script, tmp_path):
    script("kcli reassign execute plan.json --throttle 5000")
    error = BrokerError(ErrorCode.INVALID_REPLICA_ASSIGNMENT, "It needs an unclean election.")
    world.alter_partition_reassignments = lambda targets, **options: dict.fromkeys(targets, error)
    out, _, code = run(["reassign", "cancel", "plan.json"], world, tmp_path, columns=columns)
    assert (out.endswith(f"orders-0: {error.message}\n"), code) == (True, 1)
    assert world.configs["3"]["follower.replication.throttled.rate"] == "05000"


def test_a_repeated_rollback_says_that_it_is_done(script):
    script("steps 1\nkcli reassign apply plan.json --interval 1")
    first, second = (script("kcli reassign rollback --interval 1") for _ in range(2))
    assert ["The last change was undone already" in output for output in (first, second)] == [False, True]


def test_a_plan_names_the_directory_of_a_new_replica_if_there_are_several(world, script, tmp_path):
    script("dirs 3 /data/a /data/b\nroom 3 100000 90000")
    target, _ = run_json("set-rf orders 3", world, tmp_path)[0]["plan"]["partitions"]
    assert (target["replicas"], target["log_dirs"][:2]) == ([1, 2, 3], ["any", "any"])
    assert target["log_dirs"][2] in ("/data/a", "/data/b")


def test_a_load_that_has_ended_does_not_prolong_the_estimate(script):
    script("now 1700000000000\nsize orders 0 1 360000\nlog orders 0 0 100 1699997000000 1")
    assert "at least 6m 1s at 1.0 kB/s" in script("kcli reassign drain 1 --to 3 --throttle 1000")


def test_moves_between_directories_copy_nothing_between_brokers(world, script, tmp_path):
    script("topic orders 1:13:13 2:23:23\ndirs 3 /data/old /data/3\nfuture orders 0 3 /data/3")
    status, _ = run_json("verify plan.json", world, tmp_path)
    assert (status["state"], status["progress"]) == ("in progress", {"copied": 0, "total": 0, "replicas": 0})


def test_a_cluster_that_reports_no_disks_gets_no_advice_about_snapshots(script):
    script("dirs 1\ndirs 2\ndirs 3")
    assert script("kcli reassign balance --disks") == "! No broker has reported its log directories\nexit 1"


def test_stop_fails_if_an_accepted_cancellation_has_no_effect(world, script, tmp_path, monkeypatch):
    script("kcli reassign execute plan.json")
    cancellations = []

    def accept_and_ignore(targets, **options):
        cancellations.append(targets)
        return dict.fromkeys(targets)

    world.alter_partition_reassignments = accept_and_ignore
    monkeypatch.setattr("time.monotonic", lambda: len(cancellations) * 3600)
    _, err, code = run(["reassign", "stop"], world, tmp_path)
    assert (f"orders-0: {STILL_RUNNING}" in err, code) == (True, 1)


def test_json_has_each_directory_before_and_after_its_drain(world, script, tmp_path):
    script("dirs 3 /data/a /data/b")
    directories = run_json("drain 3:/data/a", world, tmp_path)[0]["directories"]
    used, empty = {"replicas": 1, "bytes": 1000}, {"replicas": 0, "bytes": 0}
    assert [(directory["before"], directory["after"]) for directory in directories] == [(used, empty), (empty, used)]


def test_a_balance_does_not_adopt_the_moves_of_execute(script):
    script("kcli reassign execute plan.json")
    assert script("kcli reassign balance").startswith("! 1 reassignment in progress: a plan made now would soon be")


def test_a_dry_run_of_stop_lists_an_active_run_and_its_moves(script):
    previews = []
    script("steps 5")
    script.world.later(4, lambda: previews.append(script("kcli reassign stop --dry-run")))
    script("kcli reassign apply plan.json --interval 1")
    assert previews[0].splitlines()[:2] == ["Would stop the run ENTRY.", "Would cancel the move of orders-0."]


@pytest.mark.parametrize(
    ("failures", "options", "code"),
    [
        ([BrokerError(ErrorCode.REQUEST_TIMED_OUT)], "", 0),
        ([None, BrokerError(ErrorCode.NOT_CONTROLLER), Unreachable("No broker answers")], "", 0),
        ([BrokerError(ErrorCode.REQUEST_TIMED_OUT)], "--timeout 0s", 2),
        ([BrokerError(ErrorCode.REQUEST_TIMED_OUT)] * 2, "--timeout 0s", 1),
        ([None, BrokerError(ErrorCode.CLUSTER_AUTHORIZATION_FAILED)], "", 1),
        ([Unreachable("No broker answers")], "", 1),
    ],
    ids=["first poll", "outage", "last poll", "outage until the timeout", "denial", "wrong address"],
)
def test_verify_keeps_waiting_only_after_passing_failures(failures, options, code, script, tmp_path, monkeypatch):
    world = script.world
    run(["reassign", "execute", "plan.json"], world, tmp_path)
    script("lasts 4")
    remaining_failures = iter(failures)

    def list_or_fail():
        if failure := next(remaining_failures, None):
            raise failure
        return World.list_partition_reassignments(world)

    world.list_partition_reassignments = list_or_fail
    monkeypatch.setattr("time.sleep", lambda _: None)
    assert run(["reassign", "verify", "plan.json", "--wait", *options.split()], world, tmp_path)[2] == code
