"""kcli reassign drain, set-rf, balance, place, apply, rollback: their JSON output, signals and files."""

import json
import signal
from pathlib import Path
from typing import Any

import jsonschema
import pytest

from kcli.reassignments.runs.stop_requests import Stopped, StopRequests
from kcli.reassignments.throttles.throttle_configs import DIRECTORY_RATE, LEADERS
from tests.support.fake_admin.world import Script, World, run
from tests.support.running.terminal import TerminalText

SCHEMAS = Path(__file__).parents[5] / "schemas"
SCHEMA = json.loads((SCHEMAS / "output/reassign-partitions.schema.json").read_text())
RULES = json.loads((SCHEMAS / "placement-rules.schema.json").read_text())
ORDERS = [{"topic": "orders", "partition": number} for number in range(3)]
AUDIT = [{"topic": "audit", "partition": 0}]
THROTTLES = "leader.replication.throttled.rate"
CORDON_OF_3 = {"3": {"cordoned.log.dirs": "*"}}


def set_configs(world: World) -> dict[str, dict[str, str]]:
    return {resource: configs for resource, configs in world.configs.items() if configs}


@pytest.fixture
def script(tmp_path: Path) -> Script:
    script = Script(tmp_path)
    script("broker 1 2 3 4\ntopic orders 3:32:32 2:23:23 3:31:31\ntopic audit 1:12:12\nsteps 2")
    return script


@pytest.fixture
def world(script: Script) -> World:
    return script.world


def run_json(line: str, world: World, home: Path) -> tuple[Any, int]:
    out, _, code = run(["reassign", *line.split(), "--output", "json"], world, home)
    data = json.loads(out)
    jsonschema.Draft202012Validator(SCHEMA).validate(data)
    return data, code


def test_drain_without_execute_writes_a_plan_and_changes_nothing(world: World, tmp_path: Path) -> None:
    data, code = run_json("drain 3 --throttle 1kB --plan-file plan.json", world, tmp_path)
    assert (code, data["action"], data["planFile"], data["applied"]) == (0, "drain", "plan.json", None)
    preview = data["preview"]
    assert (preview["partitions"], preview["bytes"], preview["seconds"]) == (3, 3000, 2)
    assert [broker["after"]["replicas"] for broker in preview["brokers"]] == [3, 3, 0, 2]
    plan = json.loads((tmp_path / "plan.json").read_text())
    assert (plan["cluster_id"], plan["partitions"]) == ("world", data["plan"]["partitions"])
    assert [partition["replicas"] for partition in plan["former"]["partitions"]] == [[3, 2], [2, 3], [3, 1]]
    assert not {"alter_partition_reassignments", "incremental_alter_configs"} & {*world.requests}


@pytest.mark.parametrize("line", ["drain 3", "set-rf --topic orders 1", "balance"])
def test_planning_again_after_applying_a_plan_gives_an_empty_plan(line: str, world: World, tmp_path: Path) -> None:
    data, code = run_json(f"{line} --yes --interval 1", world, tmp_path)
    assert (code, data["applied"]["outcome"], data["applied"]["left"]) == (0, "done", [])
    again, _ = run_json(line, world, tmp_path)
    assert again["plan"]["partitions"] == []


@pytest.mark.parametrize(("answer", "moved"), [("y\n", True), ("n\n", False), ("\n", False)])
def test_drain_execute_prompts_on_a_terminal(
    answer: str, moved: bool, world: World, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("sys.stdin", TerminalText(answer))
    out, err, code = run(["reassign", "drain", "3", "--execute", "--interval", "1"], world, tmp_path)
    assert (code, "Apply this plan at localhost:9092? [y/N]" in out + err) == (0 if moved else 1, True)
    assert (world.topics["orders"].partitions[0].replicas == (1, 2)) is moved


@pytest.mark.parametrize("planner", ["drain 3 --plan-file plan.json", "drain 3 --json", "set-rf orders 1", "demote 3"])
@pytest.mark.parametrize(("option", "code"), [("--execute", 1), ("--dry-run", 0), ("", 0)])
def test_a_declined_plan_fails_and_a_preview_succeeds(planner, option, code, world, tmp_path, monkeypatch):
    monkeypatch.setattr("sys.stdin", TerminalText("n\n"))
    out, err, exit_code = run(f"reassign {planner} {option}".split(), world, tmp_path)
    assert (exit_code, "[y/N]" in out + err, replicas(world)) == (code, option == "--execute", ORIGINAL)


def test_a_planner_that_has_nothing_to_execute_succeeds(world, tmp_path, monkeypatch):
    monkeypatch.setattr("sys.stdin", TerminalText("n\n"))
    assert run(["reassign", "set-rf", "orders", "2", "--execute"], world, tmp_path)[2] == 0


def test_place_moves_partitions_according_to_rules(world: World, tmp_path: Path) -> None:
    rules = {"rules": [{"topics": "orders", "brokers": [1, 4], "leaders": [4]}]}
    (tmp_path / "rules.json").write_text(json.dumps(rules))
    run_json("place --rules rules.json --yes --interval 1", world, tmp_path)
    assert [partition.replicas for partition in world.topics["orders"].partitions] == [(4, 1)] * 3
    assert [partition.leader for partition in world.topics["orders"].partitions] == [4] * 3


def test_examples_in_the_placement_rules_schema_are_valid() -> None:
    for example in RULES["examples"]:
        jsonschema.Draft202012Validator(RULES).validate(example)


def test_apply_and_rollback_report_their_result_as_json(world: World, tmp_path: Path) -> None:
    run_json("drain 3 --plan-file plan.json", world, tmp_path)
    data, code = run_json("apply plan.json --throttle 9 --batch-size 1 --interval 1 --watch", world, tmp_path)
    assert (code, data["outcome"], data["done"], data["bytes"], data["throttle"]) == (0, "done", ORDERS, 3000, 9)
    assert data["clearedThrottles"] == {"brokers": [1, 2, 3, 4], "topics": ["orders"]}
    again, code = run_json("apply plan.json --interval 1", world, tmp_path)
    assert (code, again["done"], again["journal"], again["clearedThrottles"]) == (0, ORDERS, None, None)
    back, code = run_json(f"rollback {data['journal']} --interval 1", world, tmp_path)
    assert (code, back["action"], back["elected"]) == (0, "rollback", [])


def test_a_new_preferred_leader_is_elected(world: World, tmp_path: Path) -> None:
    (tmp_path / "rules.json").write_text(json.dumps({"rules": [{"topics": "orders", "leaders": [1]}]}))
    data, _ = run_json("place --rules rules.json --yes --interval 1", world, tmp_path)
    assert data["applied"]["elected"] == [ORDERS[2]]


def test_balance_gives_the_same_plan_from_a_snapshot_file_as_from_the_live_cluster(
    world: World, tmp_path: Path
) -> None:
    snapshot, _ = run_json("snapshot", world, tmp_path)
    (tmp_path / "cluster.json").write_text(json.dumps(snapshot))
    online, _ = run_json("balance", world, tmp_path)
    world.requests.clear()
    assert run_json("balance --snapshot cluster.json", world, tmp_path) == (online, 0)
    assert world.requests == []


@pytest.mark.parametrize(("name", "code"), [("SIGINT", 130), ("SIGTERM", 143), ("SIGHUP", 129)])
def test_apply_can_be_resumed_after_a_signal(name: str, code: int, script: Script, tmp_path: Path) -> None:
    run_json("drain 3 --plan-file plan.json", script.world, tmp_path)
    script(f"steps never\nat 4 signal {name}")
    data, ended = run_json("apply plan.json --throttle 9 --batch-size 2 --interval 1", script.world, tmp_path)
    assert (ended, data["outcome"], data["left"]) == (code, "interrupted", ORDERS)
    assert {script.world.configs[broker][THROTTLES] for broker in "1234"} == {"09"}
    script("steps 2")
    entry = data["journal"]
    data, ended = run_json(f"apply {entry} --interval 1", script.world, tmp_path)
    assert (ended, data["outcome"], data["journal"], data["throttle"]) == (0, "done", entry, 9)
    assert set_configs(script.world) == CORDON_OF_3
    run_json("rollback --interval 1", script.world, tmp_path)
    assert [partition.replicas for partition in script.world.topics["orders"].partitions] == [(3, 2), (2, 3), (3, 1)]


@pytest.mark.parametrize("corrupt", ["20991231-235959", "of the plan"])
def test_apply_can_be_resumed_despite_a_corrupt_journal_entry(corrupt: str, script: Script, tmp_path: Path) -> None:
    run_json("drain 3 --plan-file plan.json", script.world, tmp_path)
    script("steps never\nat 4 signal SIGINT")
    data, _ = run_json("apply plan.json --batch-size 2 --interval 1", script.world, tmp_path)
    entry = data["journal"] if corrupt == "of the plan" else corrupt
    (tmp_path / f"kcli-kafka/journal/reassign-partitions/{entry}.json").write_text('{"cluster_id": "wor')
    script("steps 2")
    data, ended = run_json("apply plan.json --interval 1", script.world, tmp_path)
    assert (ended, data["outcome"]) == (0, "done")


def test_apply_without_throttle_leaves_existing_throttles_unchanged(script: Script, tmp_path: Path) -> None:
    run_json("drain 3 --plan-file plan.json", script.world, tmp_path)
    script(f"set 1 {THROTTLES}=5\nset orders follower.replication.throttled.replicas=0:4")
    _, err, _ = run(["reassign", "apply", "plan.json", "--interval", "1"], script.world, tmp_path)
    assert "Throttles are set on broker 1 and topic orders, and no reassignment is in progress." in err
    standing = {"1": {THROTTLES: "5"}, "orders": {"follower.replication.throttled.replicas": "0:4"}}
    assert set_configs(script.world) == CORDON_OF_3 | standing


def test_partitions_move_in_the_order_of_the_plan(world: World, tmp_path: Path) -> None:
    partitions = [{"topic": "orders", "partition": index, "replicas": [1, 4]} for index in (2, 0, 1)]
    (tmp_path / "plan.json").write_text(json.dumps({"partitions": partitions}))
    _, err, _ = run(["reassign", "apply", "plan.json", "--interval", "1"], world, tmp_path)
    assert "Moving orders-2, orders-0, orders-1.\n" in err
    recorded = run_json("history", world, tmp_path)[0]["entries"][0]["plan"]["partitions"]
    assert [partition["partition"] for partition in recorded] == [2, 0, 1]


def configs_at(polls: int, world: World, name: str) -> dict[str, str]:
    """Return a dict that receives the configs of a broker or topic after `polls` more polls of the reassignments."""
    configs = dict[str, str]()
    world.later(polls, lambda: configs.update(world.configs[name]))
    return configs


def test_only_the_moving_partitions_are_throttled(world: World, tmp_path: Path) -> None:
    run_json("drain 3 --plan-file plan.json", world, tmp_path)
    first, second = configs_at(3, world, "orders"), configs_at(6, world, "orders")
    run_json("apply plan.json --throttle 9 --batch-size 1 --interval 1", world, tmp_path)
    assert ({*first.values()}, {*second.values()}) == ({"00:2,00:3", "00:1"}, {"01:2,01:3", "01:4"})


@pytest.mark.parametrize("permanent", ["*", "0:3", "0:2,0:3,1:2,1:3"])
@pytest.mark.parametrize("start", [["execute plan.json --throttle 9"], ["execute plan.json", "throttle 9"]])
@pytest.mark.parametrize("end", ["verify plan.json --wait", "apply plan.json --interval 1", "cancel plan.json"])
def test_permanent_throttled_replicas_outlast_a_plan_that_lists_them_too(
    permanent: str, start: list[str], end: str, world: World, tmp_path: Path
) -> None:
    world.configs["orders"] = {LEADERS: permanent}
    plan = {"version": 1, "partitions": [{**ORDERS[0], "replicas": [1, 2]}]}
    (tmp_path / "plan.json").write_text(json.dumps(plan))
    world.steps = None if end.startswith("cancel") else 5
    for line in (*start, end):
        out, err, code = run(["reassign", *line.split()], world, tmp_path)
        assert code == 0, out + err
    assert set_configs(world) == {"orders": {LEADERS: permanent}}


@pytest.mark.parametrize("throttle", ["", "--throttle 9"])
def test_permanent_throttled_replicas_outlast_every_verify(throttle: str, world: World, tmp_path: Path) -> None:
    world.configs["orders"] = {LEADERS: "0:3"}
    (tmp_path / "plan.json").write_text(json.dumps({"version": 1, "partitions": [{**ORDERS[0], "replicas": [1, 2]}]}))
    world.steps = 5
    for line in (f"execute plan.json {throttle}", "verify plan.json --wait", "verify plan.json"):
        assert run(["reassign", *line.split()], world, tmp_path)[2] == 0
    assert set_configs(world) == {"orders": {LEADERS: "0:3"}}


def test_the_throttled_replicas_that_another_machine_has_listed_for_a_plan_are_not_permanent(
    world: World, tmp_path: Path, tmp_path_factory: pytest.TempPathFactory
) -> None:
    plan = {"version": 1, "partitions": [{**ORDERS[0], "replicas": [1, 2]}]}
    world.steps = None
    for home in (tmp_path_factory.mktemp("colleague"), tmp_path):
        (home / "plan.json").write_text(json.dumps(plan))
        assert run(["reassign", "execute", "plan.json", "--throttle", "9"], world, home)[2] == 0
    assert run(["reassign", "cancel", "plan.json"], world, tmp_path)[2] == 0
    assert set_configs(world) == {}


def test_an_automatic_throttle_is_set_and_cleared(world: World, tmp_path: Path) -> None:
    run_json("drain 3 --plan-file plan.json", world, tmp_path)
    configs = configs_at(3, world, "4")
    data, code = run_json("apply plan.json --throttle auto --interval 1", world, tmp_path)
    assert (code, configs[THROTTLES], data["throttle"]) == (0, "010000000", 10_000_000)
    assert set_configs(world) == CORDON_OF_3


@pytest.mark.parametrize("option", ["", "--throttle=9", "--throttle=auto"])
def test_running_apply_adopts_the_rate_of_the_throttle_command(option: str, world: World, tmp_path: Path) -> None:
    run_json("drain 3 --plan-file plan.json", world, tmp_path)
    world.later(3, lambda: run_json("throttle 5000", world, tmp_path))
    of_broker, of_topic = configs_at(10, world, "4"), configs_at(10, world, "orders")
    _, err, code = run(f"reassign apply plan.json --batch-size 1 --interval 1 {option}".split(), world, tmp_path)
    assert (code, err.count("The throttle was set to 5.0 kB/s by another command")) == (0, 1)
    assert (of_broker[THROTTLES], of_topic["follower.replication.throttled.replicas"]) == ("05000", "02:4")
    assert set_configs(world) == CORDON_OF_3


def test_throttle_changes_the_rate_of_the_moves_in_progress(script: Script, tmp_path: Path) -> None:
    script("steps never\nmove orders 0 +4 -3")
    data, code = run_json("throttle 80MB", script.world, tmp_path)
    assert (code, data) == (0, {"action": "throttle", "throttle": 80_000_000, "brokers": [2, 3, 4], "partitions": 1})
    assert {script.world.configs[broker][THROTTLES] for broker in "234"} == {"080000000"}
    assert script.world.configs["orders"]["follower.replication.throttled.replicas"] == "00:4"


@pytest.mark.parametrize(
    ("rate", "message"),
    [
        ("80MB", "No reassignment is in progress"),
        ("0", "The rate must be above 0"),
        ("fast", "'fast' is not a rate\nExamples: 50000000"),
        ("auto", "'auto' is not a rate\nAn automatic throttle must be set when the plan is applied"),
    ],
)
def test_throttle_command_rejects_impossible_requests_without_changes(
    rate: str, message: str, world: World, tmp_path: Path
) -> None:
    _, err, code = run(["reassign", "throttle", rate], world, tmp_path)
    assert (code, err.startswith(message), any(world.configs.values())) == (1, True, False)


def test_abort_on_stops_a_run_if_other_partitions_become_under_replicated(script: Script, tmp_path: Path) -> None:
    run_json("drain 3 --plan-file plan.json", script.world, tmp_path)
    script("steps never\nat 4 isr audit 0 2")
    data, code = run_json(
        "apply plan.json --throttle 9 --interval 1 --abort-on under-replicated", script.world, tmp_path
    )
    assert (code, data["outcome"], data["underReplicated"]) == (1, "stopped", AUDIT)
    assert script.world.moves == {}
    assert not any(THROTTLES in configs for configs in script.world.configs.values())


def test_apply_continues_after_the_cluster_was_briefly_unreachable(script: Script, tmp_path: Path) -> None:
    run_json("drain 3 --plan-file plan.json", script.world, tmp_path)
    script.world.silent = 3
    data, code = run_json("apply plan.json --interval 1", script.world, tmp_path)
    assert (code, data["outcome"]) == (0, "done")


def test_rollback_of_a_half_done_plan_restores_the_original_replicas(script: Script, tmp_path: Path) -> None:
    run_json("drain 3 --plan-file plan.json", script.world, tmp_path)
    script("at 6 steps never\nat 6 signal SIGINT")
    data, _ = run_json("apply plan.json --batch-size 1 --interval 1", script.world, tmp_path)
    assert (data["done"], data["left"]) == (ORDERS[:1], ORDERS[1:])
    script("steps 2")
    back, code = run_json("rollback --interval 1", script.world, tmp_path)
    assert (code, back["done"], script.world.moves) == (0, ORDERS, {})
    assert [partition.replicas for partition in script.world.topics["orders"].partitions] == [(3, 2), (2, 3), (3, 1)]
    previous = run_json("history", script.world, tmp_path)[0]["entries"][-1]["former"]["partitions"]
    assert [partition["replicas"] for partition in previous] == [[1, 2], [2, 3], [3, 1]]


DRAINED, ORIGINAL = [(1, 2), (2, 4), (4, 1)], [(3, 2), (2, 3), (3, 1)]


def replicas(world: World) -> list[tuple[int, ...]]:
    return [partition.replicas for partition in world.topics["orders"].partitions]


def test_second_rollback_resumes_an_interrupted_rollback_instead_of_reversing_it(
    script: Script, tmp_path: Path
) -> None:
    run_json("drain 3 --plan-file plan.json", script.world, tmp_path)
    first, _ = run_json("apply plan.json --interval 1", script.world, tmp_path)
    assert replicas(script.world) == DRAINED
    script("at 6 steps never\nat 6 signal SIGINT")
    back, code = run_json("rollback --batch-size 1 --interval 1", script.world, tmp_path)
    assert (code, back["outcome"], len(back["done"])) == (130, "interrupted", 1)
    entries = run_json("history", script.world, tmp_path)[0]["entries"]
    assert [(entry["action"], entry["undoes"], entry["outcome"]) for entry in entries] == [
        ("apply", None, "done"),
        ("rollback", first["journal"], "interrupted"),
    ]
    script("steps 2")
    for moved in (True, False):
        back, code = run_json("rollback --interval 1", script.world, tmp_path)
        assert (code, back["action"], back["outcome"], back["journal"] is not None) == (0, "rollback", "done", moved)
        assert replicas(script.world) == ORIGINAL
    assert [entry["outcome"] for entry in run_json("history", script.world, tmp_path)[0]["entries"]] == ["done", "done"]
    run_json(f"apply {first['journal']} --interval 1", script.world, tmp_path)
    assert replicas(script.world) == DRAINED


@pytest.mark.parametrize(("typed", "code", "after"), [("y\n", 0, ORIGINAL), ("n\n", 1, DRAINED)])
def test_rollback_shows_the_moves_and_prompts(
    typed: str, code: int, after: list[Any], world: World, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    run_json("drain 3 --yes --interval 1", world, tmp_path)
    monkeypatch.setattr("sys.stdin", TerminalText(typed))
    _, err, ended = run(["reassign", "rollback", "--interval", "1"], world, tmp_path)
    assert "orders-0   1,2   3,2  1.0 kB" in err
    assert (ended, replicas(world)) == (code, after)


def test_history_shows_the_action_and_outcome_of_each_entry(world: World, tmp_path: Path) -> None:
    run_json("drain 3 --yes --interval 1", world, tmp_path)
    run_json("rollback --interval 1", world, tmp_path)
    (tmp_path / "plan.json").write_text('{"partitions": [{"topic": "audit", "partition": 0, "replicas": [2, 3]}]}')
    run(["reassign", "--execute", "--reassignment-json-file", "plan.json"], world, tmp_path)
    lines = run(["reassign", "history"], world, tmp_path)[0].splitlines()
    first = lines[0].split()[0]
    summaries = [line.split("  ")[1] for line in lines]
    assert [summary.partition(":")[0] for summary in summaries] == [
        "drain, done",
        f"rollback of {first}, done",
        "execute, started",
    ]
    run(["reassign", "--cancel", "--reassignment-json-file", "plan.json"], world, tmp_path)
    assert "  execute, cancelled: " in run(["reassign", "history"], world, tmp_path)[0].splitlines()[-1]


def test_rejected_reassignment_is_not_recorded_in_the_journal(script: Script, tmp_path: Path) -> None:
    run_json("drain 3 --plan-file plan.json", script.world, tmp_path)
    script("refuse 31 alter_partition_reassignments")
    _, err, code = run(["reassign", "apply", "plan.json", "--throttle", "9", "--interval", "1"], script.world, tmp_path)
    assert (code, "Cluster authorization failed." in err) == (1, True)
    assert run_json("history", script.world, tmp_path)[0]["entries"] == []
    assert not any(THROTTLES in configs for configs in script.world.configs.values())


def test_apply_also_moves_replicas_between_log_directories(script: Script, tmp_path: Path) -> None:
    script("dirs 4 /a/4 /b/4")
    partitions = [{"topic": "audit", "partition": 0, "replicas": [1, 4], "log_dirs": ["any", "/b/4"]}]
    (tmp_path / "plan.json").write_text(json.dumps({"partitions": partitions}))
    script.world.settle_dirs = True
    data, code = run_json("apply plan.json --interval 1", script.world, tmp_path)
    assert (code, data["done"]) == (0, AUDIT)
    assert script.world.places["audit", 0, 4] == "/b/4"


def test_sigterm_is_deferred_to_the_next_check_and_does_not_interrupt_cleanup() -> None:
    with StopRequests() as stop_requests:
        signal.raise_signal(signal.SIGTERM)
        with pytest.raises(Stopped) as stopped:
            stop_requests.check()
        stop_requests.check()  # the clean-up is not interrupted
        stop_requests.sleep(0)
        assert stopped.value.exit_code == 143
        signal.raise_signal(signal.SIGINT)
        with pytest.raises(KeyboardInterrupt):
            signal.raise_signal(signal.SIGINT)


@pytest.mark.parametrize(("throttle", "rate"), [("5MB", "05000000"), ("auto", "010000000")])
def test_the_drain_of_a_disk_is_throttled_while_it_runs(throttle, rate, script, tmp_path) -> None:
    script("dirs 2 /a /b\nsettle")
    run_json("drain 2:/a --plan-file plan.json", script.world, tmp_path)
    rates = []
    script.world.later(3, lambda: rates.append(script.world.configs["2"].get(DIRECTORY_RATE)))
    data, code = run_json(f"apply plan.json --throttle {throttle} --interval 1", script.world, tmp_path)
    assert (code, data["bytes"], rates) == (0, 3000, [rate])
    assert set_configs(script.world) == {"2": {"cordoned.log.dirs": "/a"}}
