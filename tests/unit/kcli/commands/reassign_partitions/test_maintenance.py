"""Drains and demotions: the journal only withholds, and every command can be repeated on any machine."""

import itertools
import json

import jsonschema
import pytest

from tests.support import ROOT
from tests.support.fake_admin.world import Script, run

APPLY = "apply plan.json"


@pytest.fixture
def script(tmp_path):
    script = Script(tmp_path)
    script("broker 1 2 3\ntopic orders 1:12:12 2:23:23 3:31:31 1:13:13 2:21:21 3:32:32\nsteps 1")
    return script


@pytest.fixture
def reassign(script, tmp_path):
    """Return a function that runs a command with --output json, checks that it succeeds, and returns the JSON."""

    def run_command(line):
        output, errors, exit_code = run(["reassign", *line.split(), "--output", "json"], script.world, tmp_path)
        assert exit_code == 0, errors
        return json.loads(output)

    return run_command


@pytest.fixture
def elsewhere(script, tmp_path_factory):
    """Return a function that runs a command on a new machine, and returns its exit code."""

    def run_command(line):
        return run(
            ["reassign", *line.split(), "--yes", "--interval", "1"], script.world, tmp_path_factory.mktemp("home")
        )[2]

    return run_command


def throttles(script):
    return [
        name for configs in script.world.configs.values() for name in configs if "throttled" in name or "io.max" in name
    ]


def assignment(script):
    return [partition.replicas for partition in script.world.topics["orders"].partitions]


def leaders(script):
    return [partition.leader for partition in script.world.topics["orders"].partitions]


def planned_brokers(data):
    return {broker for partition in data["plan"]["partitions"] for broker in partition["replicas"]}


@pytest.mark.parametrize("has_cordons", [True, False])
def test_balance_does_not_refill_a_drained_broker_until_the_drain_is_ended(has_cordons, script, reassign):
    if not has_cordons:
        script("refuse 31 incremental_alter_configs")
    reassign("drain 3 --yes --interval 1")
    assert bool(script.world.configs.get("3")) == has_cordons
    assert 3 not in planned_brokers(reassign("balance"))

    assert reassign("drain 3 --end --yes") == {"action": "end-drain", "brokers": [3]}
    assert not script.world.configs.get("3")
    assert 3 in planned_brokers(reassign("balance"))


def test_drain_end_is_a_dry_run_without_execute(script, reassign):
    reassign("drain 3 --yes --interval 1")
    reassign("drain 3 --end")
    assert script.world.configs["3"] == {"cordoned.log.dirs": "*"}


def test_drain_end_of_a_dead_broker_prints_the_command_for_a_controller(script, reassign):
    reassign("drain 3 --yes --interval 1")
    script("broker 3 gone")
    assert script("kcli reassign drain 3 --end --yes").endswith(
        "kcli configs --alter --broker 3 --delete-config cordoned.log.dirs --bootstrap-controller HOST:PORT\nexit 1"
    )


def test_drain_end_accepts_a_broker_that_is_not_drained_but_no_unknown_one(script, reassign):
    assert reassign("drain 2 --end --yes") == {"action": "end-drain", "brokers": []}
    assert "Broker 9 is not in the cluster" in script("kcli reassign drain 9 --end --yes")


def test_demote_end_restores_the_leaders_of_one_of_two_demoted_brokers(script, reassign):
    reassign("demote 1 --yes --interval 1")
    reassign("demote 2 --yes --interval 1")

    reassign("demote 1 --end --yes --interval 1")
    assert leaders(script) == [1, 3, 3, 1, 1, 3]
    assert reassign("balance --leaders-only")["preview"]["brokers"][1]["after"]["leaders"] == 0

    reassign("demote 2 --end --yes --interval 1")
    assert assignment(script) == [(1, 2), (2, 3), (3, 1), (1, 3), (2, 1), (3, 2)]
    assert leaders(script) == [1, 2, 3, 1, 2, 3]


def test_demote_end_does_not_roll_back_a_later_plan(script, reassign):
    reassign("demote 1 --yes --interval 1")
    reassign("set-rf --topic orders 3 --yes --interval 1")
    reassign("demote 1 --end --yes --interval 1")
    assert {len(replicas) for replicas in assignment(script)} == {3}
    assert [leaders(script)[partition] for partition in (0, 3)] == [1, 1]


def test_demote_end_fails_while_the_broker_is_down_and_can_be_repeated(script, reassign):
    reassign("demote 1 --yes --interval 1")
    script("broker 1 gone")
    assert "exit 1" in script("kcli reassign demote 1 --end --yes --interval 1 --broker-timeout 5")
    script("broker 1")
    reassign("demote 1 --end --yes --interval 1")
    assert leaders(script) == [1, 2, 3, 1, 2, 3]


@pytest.mark.parametrize(
    ("option", "rate"), [("", 7_000_000), ("--throttle 9MB", 9_000_000), ("--throttle none", None)]
)
def test_reassignment_uses_the_context_throttle_unless_overridden(option, rate, script, reassign):
    script("kcli context set prod --bootstrap-server host1:9092 --throttle 7MB")
    assert reassign(f"drain 3 --yes --interval 1 --context prod {option}")["applied"]["throttle"] == rate


def test_a_context_throttle_of_0_matters_only_without_a_throttle_of_the_command(script, reassign, tmp_path):
    script("kcli context set prod --bootstrap-server host1:9092 --throttle 7777777")
    (file,) = tmp_path.rglob("config.toml")
    file.write_text(file.read_text().replace("7777777", "0"))  # as earlier releases stored it
    assert "To replace it: kcli context set prod --throttle" in script("kcli reassign drain 3 --context prod")
    assert reassign("drain 3 --yes --interval 1 --context prod --throttle 9MB")["applied"]["throttle"] == 9_000_000


def test_a_demotion_lasts_although_a_second_demotion_gives_the_broker_leaders_back(script, reassign):
    script("topic pairs 1:12:12 1:12:12 1:12:12")
    reassign("demote 1 --yes --interval 1")
    reassign("demote 2 --yes --interval 1")
    assert "Broker 1 is demoted" in script("kcli reassign balance --leaders-only")


def test_a_demotion_that_was_ended_on_another_machine_has_ended_here_too(script, reassign, elsewhere):
    reassign("demote 1 --yes --interval 1")
    assert elsewhere("demote 1 --end") == 0
    assert "demoted" not in script("kcli reassign balance --yes --interval 1")
    reassign("demote 1 --end --yes --interval 1")
    assert sorted(leaders(script)) == [1, 1, 2, 2, 3, 3]


@pytest.mark.parametrize("command", ["balance", "balance --leaders-only", "set-rf new 3", "set-rf new 1", "drain 2"])
def test_a_demoted_broker_keeps_the_leaders_that_it_has_and_gets_no_others(command, script, reassign):
    reassign("demote 1 --yes --interval 1")
    script("topic new 1:12:12")
    reassign(f"{command} --yes --interval 1")
    assert script.world.topics["new"].partitions[0].leader == 1
    assert 1 not in leaders(script)


def test_the_drain_of_a_dead_broker_can_be_repeated_and_ends_when_it_is_unregistered(script, reassign, elsewhere):
    script("broker 3 gone\ntopic orders 1:12:12 2:23:2 1:31:1 1:13:1 2:21:21 2:32:2")
    reassign("drain 3 --yes --interval 1")
    assert elsewhere("drain 3") == 0
    assert "no longer registered" in script("kcli cluster unregister --id 3 -b host1:9092\nbroker 3")
    assert 3 in planned_brokers(reassign("balance"))


def test_an_empty_plan_replaces_the_file_and_can_be_applied(script):
    script("kcli reassign drain 3 --plan-file plan.json\nkcli reassign balance --plan-file plan.json")
    assert script("kcli reassign apply plan.json").strip() == "The plan has nothing to move."


@pytest.mark.parametrize("is_same_machine", [True, False])
@pytest.mark.parametrize("have_moves_ended", [True, False])
@pytest.mark.parametrize("command", ["drain 3", "set-rf orders 3", "balance"])
def test_an_interrupted_job_is_finished_by_its_retry(
    command, have_moves_ended, is_same_machine, script, reassign, elsewhere
):
    job = f"{command} --throttle 5MB --batch-size 2"
    script("broker 4\nsteps never\nat 7 signal SIGTERM")
    assert "Still moving, with the throttle" in script(f"kcli reassign {job} --yes --interval 1")
    started = {partition.partition: {*move.target} for partition, move in script.world.moves.items()}
    for partition in [*script.world.moves] if have_moves_ended else ():
        script.world.finish(partition)
    script("at 6 steps 1")

    if is_same_machine:
        reassign(f"{job} --yes --interval 1")
    else:
        assert elsewhere(job) == 0

    assert {index: {*assignment(script)[index]} for index in started} == started
    assert (reassign(command)["plan"]["partitions"], throttles(script)) == ([], [])


def interrupt_after_a_batch(script, job):
    script("broker 4\nsteps never\nat 7 signal SIGTERM")
    assert "Still moving" in script(f"kcli reassign {job} --batch-size 1 --yes --interval 1")
    script("finish\nsteps 1")


@pytest.mark.parametrize(("job", "retry"), [("{}", "{}"), (APPLY, APPLY), (APPLY, "{}")])
@pytest.mark.parametrize("command", ["drain 3", "set-rf orders 3", "balance"])
def test_a_rollback_restores_the_state_before_the_first_attempt(command, job, retry, script, reassign):
    original = assignment(script)
    script(f"broker 4\nkcli reassign {command} --plan-file plan.json")
    interrupt_after_a_batch(script, job.format(command))
    script(f"kcli reassign {command} --plan-file plan.json")
    reassign(f"{retry.format(command)} --yes --interval 1")
    assert [entry["outcome"] for entry in reassign("history")["entries"]] == ["done"]

    reassign("rollback --yes --interval 1")
    assert assignment(script) == original


def test_a_watch_says_that_its_time_ran_out(script, tmp_path):
    script("steps 1000000\nkcli reassign generate orders -p 0 --replicas 1,3 --plan-file plan.json")
    script("kcli reassign execute plan.json")
    _, errors, exit_code = run(["reassign", "status", "--watch", "--timeout", "3s"], script.world, tmp_path)
    assert exit_code == 1
    assert errors.endswith("The time ran out, and the cluster is not at rest.\n")


def test_throttle_sets_no_rate_that_nothing_would_clear(script):
    script("set orders follower.replication.throttled.replicas=0:3")
    assert "No reassignment is in progress" in script("kcli reassign throttle 50MB")
    assert "throttled.rate" not in script("kcli configs --describe --entity-type brokers")


def test_stop_ends_a_job_so_that_the_next_one_is_rolled_back_alone(script, reassign):
    interrupt_after_a_batch(script, "set-rf orders 3")
    assert reassign("status")["state"] == "interrupted"
    reassign("stop --yes")
    assert reassign("status --watch")["state"] == "idle"
    stopped = assignment(script)

    reassign("set-rf orders 3 --yes --interval 1")
    reassign("rollback --yes --interval 1")
    assert assignment(script) == stopped


@pytest.mark.parametrize(("job", "is_drain"), [("drain 3", True), ("set-rf orders 3", False)])
def test_stop_says_that_it_ends_only_the_run_of_a_drain(job, is_drain, script):
    interrupt_after_a_batch(script, job)
    output = script("kcli reassign stop --yes")
    assert "Ended the run" in output
    assert ("That does not end its drain" in output) == is_drain


def test_a_stopped_drain_that_another_machine_has_ended_is_not_continued(script, reassign, elsewhere):
    interrupt_after_a_batch(script, "drain 3 --throttle 300kB")
    reassign("stop --yes")
    assert elsewhere("drain 3 --end") == 0
    ended = assignment(script)
    assert "continues" not in script("kcli reassign drain 3")
    reassign("drain 3 --yes --interval 1")
    reassign("rollback --yes --interval 1")
    assert assignment(script) == ended


@pytest.mark.parametrize("has_cordons", [True, False])
def test_a_drain_that_was_stopped_and_finished_is_rolled_back_as_a_whole(has_cordons, script, reassign):
    if not has_cordons:
        script("refuse 31 incremental_alter_configs")
    original = assignment(script)
    interrupt_after_a_batch(script, "drain 3")
    reassign("stop --yes")
    reassign("drain 3 --yes --interval 1")
    reassign("rollback --yes --interval 1")
    assert assignment(script) == original


@pytest.fixture
def move_elsewhere(elsewhere, tmp_path):
    """Return a function that gives a topic's first partition these replicas, on another machine."""

    def move(topic, replicas):
        plan_file = tmp_path / "other.json"
        partitions = [{"topic": topic, "partition": 0, "replicas": replicas}]
        plan_file.write_text(json.dumps({"version": 1, "partitions": partitions}))
        assert elsewhere(f"apply {plan_file}") == 0

    return move


@pytest.mark.parametrize("replicas", [(3, 1), (3, 1, 2), (3,), (3, 2)])
def test_the_rollback_of_a_drain_keeps_what_others_have_changed_in_its_pause(
    replicas, script, reassign, move_elsewhere
):
    script("topic pay 3:31:31\nrefuse 31 incremental_alter_configs")
    original = assignment(script)
    interrupt_after_a_batch(script, "drain 3")
    reassign("stop --yes")
    assert assignment(script) != original
    move_elsewhere("pay", replicas)
    reassign("drain 3 --yes --interval 1")
    reassign("rollback --yes --interval 1")
    assert (assignment(script), script.world.topics["pay"].partitions[0].replicas) == (original, replicas)


def test_a_drain_that_makes_the_same_plan_again_also_keeps_a_change_in_its_pause(script, reassign, move_elsewhere):
    script("topic orders 3:31:31\nrefuse 31 incremental_alter_configs\nsteps never\nat 7 signal SIGTERM")
    assert "Still moving" in script("kcli reassign drain 3 --yes --interval 1")
    reassign("stop --yes")
    script("steps 1")
    plan = reassign("drain 3")["plan"]
    move_elsewhere("orders", (2, 3))
    assert reassign("drain 3 --yes --interval 1")["plan"] == plan
    reassign("rollback --yes --interval 1")
    assert assignment(script) == [(2, 3)]


def test_the_preview_of_a_continued_drain_names_the_throttle_that_it_inherits(script, reassign):
    interrupt_after_a_batch(script, "drain 3 --throttle 300kB")
    reassign("stop --yes")
    assert "with its throttle of 300.0 kB/s." in script("kcli reassign drain 3")
    assert "continues" not in script("kcli reassign drain 3 --throttle 1MB")


def test_the_preview_of_a_continued_drain_estimates_its_time_at_the_inherited_throttle(script, reassign):
    interrupt_after_a_batch(script, "drain 3 --throttle 300kB")
    reassign("stop --yes")
    preview = reassign("drain 3")["preview"]
    assert preview == reassign("drain 3 --throttle 300kB")["preview"]
    assert preview != reassign("drain 3 --throttle none")["preview"]


@pytest.mark.parametrize(
    ("is_ended", "retry", "entry_count"), [(True, "drain 3", 2), (False, "drain 3", 1), (True, APPLY, 1)]
)
def test_a_drain_that_was_stopped_before_any_move_ends_with_its_cordon(
    is_ended, retry, entry_count, script, reassign, elsewhere
):
    script("steps never\nat 7 signal SIGTERM")
    assert "Still moving" in script("kcli reassign drain 3 --plan-file plan.json --batch-size 1 --yes --interval 1")
    reassign("stop --yes")
    if is_ended:
        assert elsewhere("drain 3 --end") == 0
    script("steps 1")
    reassign(f"{retry} --yes --interval 1")
    assert sum(entry["action"] == "apply" for entry in reassign("history")["entries"]) == entry_count


def test_a_rollback_undoes_the_continued_drain_and_not_a_job_of_its_pause(script, reassign):
    script("topic other 1:1:1")
    original = assignment(script)
    interrupt_after_a_batch(script, "drain 3")
    reassign("stop --yes")
    reassign("set-rf other 2 --yes --interval 1")
    reassign("drain 3 --yes --interval 1")
    reassign("rollback --yes --interval 1")
    assert (assignment(script), len(script.world.topics["other"].partitions[0].replicas)) == (original, 2)


def test_a_second_drain_of_a_broker_is_rolled_back_alone(script, reassign):
    script("refuse 31 incremental_alter_configs")
    reassign("drain 3 --yes --interval 1")
    drained = assignment(script)
    script("topic later 3:3:3")
    reassign("drain 3 --yes --interval 1")
    reassign("rollback --yes --interval 1")
    assert assignment(script) == drained


def test_a_plan_file_that_moves_a_finished_partition_is_another_job(script, reassign):
    script("kcli reassign set-rf orders 3 --plan-file plan.json")
    interrupt_after_a_batch(script, APPLY)
    interrupted = assignment(script)
    script("kcli reassign set-rf orders 1 --plan-file plan.json")
    reassign(f"{APPLY} --yes --interval 1")
    reassign("rollback --yes --interval 1")
    assert assignment(script) == interrupted


@pytest.mark.parametrize("between", ["stop", "set-rf audit 2 --interval 1"])
def test_a_rollback_names_the_unfinished_run_before_it_and_that_command_reverts_it(between, script, reassign, tmp_path):
    original = assignment(script)
    script("topic audit 1:1:1")
    interrupt_after_a_batch(script, "set-rf orders 3")
    reassign(f"{between} --yes")
    reassign("set-rf orders 3 --yes --interval 1")
    _, output, _ = run(["reassign", "rollback", "--yes", "--interval=1"], script.world, tmp_path)
    assert assignment(script) != original
    assert "exit" not in script(f"{suggested(output, 'To revert that afterwards')} --yes")
    assert assignment(script) == original


def test_a_rollback_names_no_run_that_was_rolled_back(script, reassign):
    interrupt_after_a_batch(script, "set-rf orders 3")
    reassign("rollback --yes --interval 1")
    reassign("set-rf orders 3 --yes --interval 1")
    assert "To revert that" not in script("kcli reassign rollback --dry-run")


def test_a_rollback_names_no_run_whose_partitions_another_machine_has_changed(script, reassign, elsewhere):
    interrupt_after_a_batch(script, "set-rf orders 3")
    reassign("stop --yes")
    assert elsewhere("set-rf orders 1") == 0
    reassign("set-rf orders 2 --yes --interval 1")
    assert "To revert that" not in script("kcli reassign rollback --dry-run")


def test_a_cordon_counts_as_a_drain_unless_status_ignores_it(script, reassign):
    script("set 3 cordoned.log.dirs=*")
    assert (reassign("status")["state"], reassign("status --ignore-cordons")["state"]) == ("in progress", "idle")


def test_status_does_not_ignore_the_cordon_of_a_drain_in_the_journal(script, reassign):
    interrupt_after_a_batch(script, "drain 3")
    reassign("stop --yes")
    assert reassign("status --ignore-cordons")["state"] == "in progress"


def test_status_shows_no_demotion_of_a_broker_that_has_left_the_cluster(script, reassign):
    reassign("demote 3 --yes --interval 1")
    reassign("drain 3 --yes --interval 1")
    script("broker 3 gone")
    assert reassign("status")["brokers"] == []


def test_balance_does_not_blame_a_byte_limit_that_exceeds_all_data(script):
    script("topic skewed 1:12:12 1:12:12 1:12:12")
    for partition, broker in itertools.product((0, 1, 2), (1, 2)):
        script(f"size skewed {partition} {broker} 900000000")
    for limit, is_blamed in (("1MB", True), ("500GB", False)):
        output = script(f"kcli reassign balance --exclude-topic skewed --max-bytes {limit}")
        assert ("--max-bytes" in output) == is_blamed


def test_execute_raises_the_rate_of_its_own_move_between_log_directories(script):
    script.world.disks[2] = ["/a", "/b"]
    plan = {"partitions": [{"topic": "orders", "partition": 0, "replicas": [1, 2], "log_dirs": ["any", "/b"]}]}
    script(f"file plan.json '{json.dumps({'version': 1, **plan})}'")
    for rate in ("10kB", "50MB"):
        script(f"kcli reassign execute plan.json --replica-alter-log-dirs-throttle {rate}")
    assert script.world.configs["2"] == {"replica.alter.log.dirs.io.max.bytes.per.second": "050000000"}


@pytest.mark.parametrize("other_job", ["set-rf audit 2", "balance"])
def test_another_job_does_not_continue_an_interrupted_one(other_job, script, reassign):
    script("topic audit 1:1:1")
    interrupt_after_a_batch(script, "set-rf orders 3")
    reassign(f"{other_job} --yes --interval 1")
    assert sorted(entry["outcome"] for entry in reassign("history")["entries"]) == ["done", "interrupted"]


def test_balance_waits_for_all_batches_of_another_machine_before_it_plans(script, tmp_path):
    script("broker 4\nsteps never\nmove orders 0 +2 -1\nat 4 finish\nat 5 move orders 1 +3 -2\nat 12 finish")
    output = script("kcli reassign balance --plan-file plan.json")
    assert "Waiting for 1 reassignment in progress" in output
    assert (script.world.moves, script.world.events, (tmp_path / "plan.json").exists()) == ({}, {}, True)


def test_the_retry_of_a_directory_drain_names_the_throttle_that_it_has_restored(script):
    script.world.disks[2] = ["/a", "/b"]
    script("settle\nset 2 replica.alter.log.dirs.io.max.bytes.per.second=300000")
    output = script("kcli reassign drain 2:/a --throttle 5MB --yes --interval 1")
    assert "The earlier throttle of 300.0 kB/s is in force again on broker 2." in output
    assert "cleared" not in output
    assert "kcli reassign balance --disks" in script("kcli reassign drain 2:/a --end --yes")


def test_a_retry_adopts_the_moves_between_log_directories(script, elsewhere):
    script.world.disks[2] = ["/a", "/b", "/c"]
    script("at 6 signal SIGTERM")
    assert elsewhere("drain 2:/a --throttle 5MB") == 143
    started = {**script.world.futures}
    script("at 6 settle")
    assert elsewhere("drain 2:/a --throttle 5MB") == 0
    assert (script.world.places, throttles(script)) == (started, [])


@pytest.mark.parametrize("command", ["drain 1", "set-rf orders 3", "balance"])
def test_moves_with_another_goal_are_not_adopted(command, script, elsewhere):
    script("steps never\nat 7 signal SIGTERM")
    assert elsewhere("drain 3") == 143
    script.world.configs.clear()  # not even the cordon reveals their goal
    assert "4 reassignments in progress" in script(f"kcli reassign {command}")


@pytest.mark.parametrize(("label", "replicas_on_3"), [("Resume with", 0), ("Cancel with", 4), ("Roll back with", 4)])
def test_each_command_that_an_interrupted_run_suggests_ends_it(label, replicas_on_3, script, tmp_path):
    script("steps never\nat 7 signal SIGTERM")
    _, output, _ = run(["reassign", "drain", "3", "--throttle=5MB", "--yes", "--interval=1"], script.world, tmp_path)
    script("at 8 steps 1")
    assert "exit" not in script(suggested(output, label))
    assert sum(3 in replicas for replicas in assignment(script)) == replicas_on_3
    assert (script.world.moves, throttles(script)) == ({}, [])


def test_the_suggested_commands_keep_the_typed_limits_and_lead_back_to_a_balanced_cluster(script):
    limits = "--throttle 5MB --batch-size 9 --max-disk 80%"
    apply = suggested(script(f"kcli reassign drain 3 --plan-file plan.json {limits}"), "Carry it out with")
    assert apply == f"kcli reassign apply plan.json {limits} --interval 1"
    script(apply)
    end = suggested(script("kcli reassign set-rf orders 3"), "use one of these again")
    balance = suggested(script(f"{end} --yes {limits}"), "To move replicas back")
    assert balance == f"kcli reassign balance {limits} --interval 1"
    script(f"{balance} --yes")
    script(suggested(script("kcli reassign demote 3 --yes --interval 1"), "After the maintenance") + " --yes")
    assert sorted(leaders(script)) == [1, 1, 2, 2, 3, 3]


def suggested(output, label):
    """Return the command after a label, with quick polling."""
    command = output.partition(f"{label}: ")[2].splitlines()[0]
    return command if command.endswith("stop") else f"{command} --interval 1"


def test_status_does_not_advise_draining_a_broker_that_only_this_machine_cannot_reach(script, reassign, tmp_path):
    script.world.mute.add(2)
    assert run(["reassign", "status"], script.world, tmp_path)[0].splitlines() == [
        "Broker 2 is down.",
        "Counted as down because unreachable from this machine: broker 2.",
        "Check the brokers, and any tunnel that leads to them.",
    ]
    assert reassign("status")["state"] == "broker down"


def test_the_json_of_status_follows_its_schema_and_covers_the_whole_run(script, reassign):
    script("steps never\nat 7 signal SIGTERM\nkcli reassign drain 3 --throttle 50 --batch-size 1 --yes --interval 1")
    script("isr orders 0 1")
    status = reassign("status")
    jsonschema.validate(status, json.loads((ROOT / "schemas/output/reassign-partitions.schema.json").read_text()))
    assert (status["moving"], status["progress"]["partitions"], status["progress"]["bytesLeft"]) == (1, 4, 3750)
    assert {broker["broker"]: broker["states"] for broker in status["brokers"]} == {2: ["refilling"], 3: ["draining"]}


def test_the_advice_to_resume_a_rollback_keeps_its_id_and_force(script, tmp_path):
    script("kcli reassign drain 3 --yes --interval 1")
    entry_id = run(["reassign", "history"], script.world, tmp_path)[0].split()[0]
    script("steps never\nat 7 signal SIGTERM")
    _, output, _ = run(["reassign", "rollback", entry_id, "--force", "--yes", "--interval=1"], script.world, tmp_path)
    assert f"Resume with: kcli reassign rollback {entry_id} --force\n" in output


def test_the_history_shows_a_plan_that_a_rollback_has_cancelled(script):
    script("steps never\nkcli reassign set-rf orders 3 --plan-file plan.json\nkcli reassign execute plan.json")
    assert "execute, started" in script("kcli reassign history")
    assert "exit" not in script("kcli reassign rollback --yes --interval 1")
    assert "execute, cancelled" in script("kcli reassign history")
