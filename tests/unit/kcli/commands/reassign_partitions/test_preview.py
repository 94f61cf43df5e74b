"""A plan gets the same preview on every route, and the preview is true."""

from pathlib import Path

import pytest

from tests.support.fake_admin.world import Script
from tests.support.running.terminal import SlowUser

RATE = "follower.replication.throttled.rate"
REPLICAS = "follower.replication.throttled.replicas"
LEADER_RATE = "leader.replication.throttled.rate"
LEADER_REPLICAS = "leader.replication.throttled.replicas"
ROUTES = [
    "execute plan.json",
    "execute plan.json --dry-run",
    "--execute --reassignment-json-file plan.json --dry-run",
    "apply plan.json --interval 1",
    "apply plan.json --dry-run",
]


@pytest.fixture
def script(tmp_path: Path) -> Script:
    script = Script(tmp_path)
    script("broker 1 2 3\ntopic pay 1:12:12\nsteps 2")
    return script


def generate(script: Script, replicas: str = "1,3") -> str:
    return script(f"kcli reassign generate pay --replicas {replicas} --plan-file plan.json")


def notices(output: str) -> list[str]:
    return [line for line in output.splitlines() if line.startswith(("! Warning: ", "! Throttle: "))]


def replicas(script: Script) -> tuple[int, ...]:
    return script.world.topics["pay"].partitions[0].replicas


@pytest.mark.parametrize("route", ROUTES)
@pytest.mark.parametrize(
    ("state", "target", "notice"),
    [
        ("set pay min.insync.replicas=2", "1", "pay would have 1 replica, and min.insync.replicas is 2"),
        ("", "3", "the plan lowers the replication factor from 2 to 1: pay-0"),
        ("", "1,2,3", "the plan raises the replication factor from 2 to 3: pay-0"),
        ("rack 1 a\nrack 2 b\nrack 3 a", "1,3", "in fewer racks than now: pay-0"),
        (f"set 3 {RATE}=100000", "1,3", "Throttle: none."),
        (f"set 3 {RATE}=100000\nset pay {REPLICAS}=*", "1,3", "Throttle: 100.0 kB/s, which is already set for pay-0."),
        (f"set 3 {RATE}=0\nset pay {REPLICAS}=0:3", "1,3", "cannot finish with a throttle of 0"),
    ],
)
def test_every_route_shows_the_notices_of_generate(script, state, target, notice, route) -> None:
    script(state)
    proposal = notices(generate(script, target))
    assert notice in "\n".join(proposal)
    assert notices(script(f"kcli reassign {route}")) == proposal


def test_a_script_in_kafkas_syntax_gets_only_what_it_cannot_know(script: Script) -> None:
    line = "kcli reassign --generate --topic pay --broker-list 1,3"
    assert notices(script(line)) == []
    script(f"set 3 {RATE}=100000\nset pay {REPLICAS}=*")
    assert notices(script(line)) == ["! Throttle: 100.0 kB/s, which is already set for pay-0."]


def test_a_throttle_of_some_partitions_is_not_promised_for_all(script: Script) -> None:
    script(f"topic pay 1:12:12 1:12:12\nset 3 {RATE}=100000\nset pay {REPLICAS}=1:3")
    assert "already set for pay-1. It does not limit the other partitions." in generate(script)


@pytest.mark.parametrize(
    ("since", "throttle", "notice"),
    [
        ("", "none", "100.0 kB/s, which is already set for pay-0. It does not limit the other partitions."),
        (f"set pay {REPLICAS}=0:3,1:3", "none", "100.0 kB/s, which is already set for pay-0, pay-1."),
        ("finish", "none", "none. To limit the copying"),
        ("", "1MB", "1.0 MB/s for each broker."),
    ],
)
def test_a_retry_names_the_rate_that_its_running_moves_keep(script, since, throttle, notice) -> None:
    script("topic pay 1:12:12 1:12:12")
    generate(script)
    script("steps never\nat 7 signal SIGTERM")
    assert "Still moving" in script("kcli reassign apply plan.json --throttle 100kB --batch-size 1 --interval 1")
    script(since)
    assert f"! Throttle: {notice}" in script(f"kcli reassign apply plan.json --throttle {throttle} --dry-run")


def test_throttles_that_cannot_be_read_are_not_called_absent(script: Script) -> None:
    script("refuse 29 describe_configs")
    assert notices(generate(script)) == ["! Throttle: none from this command; the cluster's throttles are unknown."]


def test_apply_names_the_lower_rate_of_another_reassignment(script: Script) -> None:
    generate(script)
    script(f"topic logs 2:32:2\nmove logs 0 +3\nset logs {REPLICAS}=0:3\nset 3 {RATE}=100000")
    output = script("kcli reassign apply plan.json --throttle 50MB --dry-run")
    assert "A lower throttle of 100.0 kB/s is in use on broker 3, and stays." in output


@pytest.mark.parametrize(("rate_in_use", "has_duration"), [(100_000, False), (2_000_000, True)])
def test_no_duration_is_given_for_a_rate_that_will_not_hold(script: Script, rate_in_use, has_duration) -> None:
    script("size pay 0 1 900000000")
    generate(script)
    script(f"topic logs 2:32:2\nmove logs 0 +3\nset logs {REPLICAS}=0:3\nset 3 {RATE}={rate_in_use}")
    output = script("kcli reassign execute plan.json --additional --throttle 1MB --dry-run")
    assert ("At a throttle of 1.0 MB/s, this takes at least" in output) == has_duration


@pytest.mark.parametrize(
    ("line", "rate", "notice"),
    [
        ("execute plan.json", "05000000", "Throttle: 5.0 MB/s"),
        ("execute plan.json --throttle 1MB", "01000000", "Throttle: 1.0 MB/s"),
        ("execute plan.json --throttle none", None, "Throttle: none"),
        ("--execute --reassignment-json-file plan.json", None, "The context's throttle does not apply"),
        ("--execute --reassignment-json-file plan.json --json -y", None, "The context's throttle does not apply"),
    ],
)
def test_only_the_short_form_has_the_throttle_of_its_context(script, line, rate, notice) -> None:
    script("kcli context set prod -b host1:9092 --throttle 5MB")
    generate(script)
    assert notice in script(f"kcli reassign {line} --context prod")
    assert script.world.configs.get("3", {}).get(RATE) == rate


def test_the_context_does_not_raise_the_throttle_of_running_moves(script: Script) -> None:
    script("kcli context set prod -b host1:9092 --throttle 5MB")
    generate(script)
    script("kcli reassign execute plan.json --throttle 1MB")
    assert "Throttle: 1.0 MB/s" in script("kcli reassign execute plan.json --context prod")
    assert script.world.configs["3"][RATE] == "01000000"


@pytest.mark.parametrize(("slow_brokers", "is_set"), [("123", False), ("3", True)])
@pytest.mark.parametrize(("option", "claim"), [("", "limit was set to 50000000"), ("--json", '"throttle": 50000000')])
def test_execute_reports_only_a_rate_that_some_broker_gets(script, slow_brokers, is_set, option, claim) -> None:
    generate(script)
    script(f"topic logs 1:123:12\nmove logs 0 +3\nset logs {REPLICAS}=0:3\nset logs {LEADER_REPLICAS}=0:1,0:2")
    for broker in slow_brokers:
        script(f"set {broker} {RATE}=100000\nset {broker} {LEADER_RATE}=100000")
    output = script(f"kcli reassign execute plan.json --additional --throttle 50MB {option}")
    assert "A lower throttle of 100.0 kB/s is in use" in output
    assert (claim in output) == is_set


def test_generate_avoids_a_cordoned_broker(script: Script) -> None:
    script("set 2 cordoned.log.dirs=*")
    assert "Broker 2 is not used: it is cordoned." in script("kcli reassign generate pay --plan-file plan.json")
    script("kcli reassign execute plan.json\nfinish")
    assert sorted(replicas(script)) == [1, 3]


@pytest.mark.parametrize("options", ["", "--dry-run"])
def test_execute_starts_no_plan_that_a_cordon_would_break(script: Script, options: str) -> None:
    script("set 3 cordoned.log.dirs=*")
    assert "broker 3, which is cordoned" in generate(script)
    assert "would reject the replicas of pay-0" in script(f"kcli reassign execute plan.json {options}")
    assert "alter_partition_reassignments" not in script.world.requests


@pytest.mark.parametrize("route", ["execute plan.json", "apply plan.json --interval 1"])
@pytest.mark.parametrize(
    ("target", "is_typed", "expected"),
    [("1", True, (1, 2)), ("1", False, (1,)), ("1,2,3", True, (1, 2, 3))],
)
@pytest.mark.parametrize("min_isr", [1, 2])
def test_risks_prompt_a_person_but_no_ci_job(script, route, target, is_typed, expected, min_isr, monkeypatch) -> None:
    script(f"set pay min.insync.replicas={min_isr}")
    generate(script, target)
    monkeypatch.setattr("sys.stdin", SlowUser("n\n"))
    monkeypatch.setenv("CI", "" if is_typed else "true")
    script(f"terminal kcli reassign {route}\nfinish")
    assert replicas(script) == expected


def test_a_topic_that_is_recreated_during_the_prompt_is_not_moved(script: Script, monkeypatch) -> None:
    script("kcli context set prod -b host1:9092 --protected")
    generate(script)
    monkeypatch.setattr("sys.stdin", SlowUser("prod\n", lambda: script("topic pay 1:12:12")))
    assert "while the prompt was open" in script("kcli reassign execute plan.json --context prod")
    assert replicas(script) == (1, 2)


@pytest.mark.parametrize("level", ["--read-only", "--protected"])
def test_verify_needs_no_approval_unless_a_throttle_is_set(script: Script, level: str) -> None:
    generate(script, "1,2")
    script(f"kcli context set prod -b host1:9092 {level}")
    verify = "kcli reassign verify plan.json --wait --context prod"
    assert script(verify).endswith("pay-0 is completed.")
    script(f"set 3 {RATE}=100000\nset pay follower.replication.throttled.replicas=0:3")
    assert script(verify).endswith("add --preserve-throttles.\nexit 1")
    assert script(f"{verify} --preserve-throttles").endswith("pay-0 is completed.")


def test_a_wait_outlasts_metadata_that_lags_behind_the_controller(script: Script) -> None:
    generate(script)
    script("at 3 topic pay 1:13:13")
    assert "exit" not in script("kcli reassign verify plan.json --wait")


def test_the_commands_of_an_unclean_preview_elect_the_largest_replica(script: Script) -> None:
    script("topic pay -:312:3\nbroker 3 gone\nsize pay 0 2 7000000")
    preview = script("kcli leader-election unclean pay --dry-run")
    assert "pay-0      1 (1.0 kB)  2 (7.0 MB)" in preview
    commands = [line.removeprefix("!") for line in preview.splitlines() if line.startswith("!   kcli ")]
    assert preview.endswith("! Then repeat this command.")
    assert "exit" not in script("\n".join([*commands, "kcli leader-election unclean pay"]))
    assert (replicas(script), script.world.topics["pay"].partitions[0].leader) == ((2, 3, 1), 2)
