"""The journal tracks drained and demoted brokers until `--end` is run for the broker."""

import json

import pytest

from tests.support.fake_admin.world import Script, run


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


def test_drain_end_rejects_a_broker_that_was_not_drained(script):
    assert "There is no drain of 2 to end" in script("kcli reassign drain 2 --end --yes")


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
    assert "exit 1" in script("kcli reassign demote 1 --end --yes --interval 1")
    script("broker 1")
    reassign("demote 1 --end --yes --interval 1")
    assert leaders(script) == [1, 2, 3, 1, 2, 3]


@pytest.mark.parametrize(
    ("option", "rate"), [("", 7_000_000), ("--throttle 9MB", 9_000_000), ("--throttle none", None)]
)
def test_reassignment_uses_the_context_throttle_unless_overridden(option, rate, script, reassign):
    script("kcli context set prod --bootstrap-server host1:9092 --throttle 7MB")
    assert reassign(f"drain 3 --yes --interval 1 --context prod {option}")["applied"]["throttle"] == rate


def test_a_demotion_lasts_although_a_second_demotion_gives_the_broker_leaders_back(script, reassign):
    script("topic pairs 1:12:12 1:12:12 1:12:12")
    reassign("demote 1 --yes --interval 1")
    reassign("demote 2 --yes --interval 1")
    assert "Broker 1 is demoted" in script("kcli reassign balance --leaders-only")
