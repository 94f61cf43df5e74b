"""The journal says which throttle of a replaced broker is in force."""

import pytest

from kcli.reassignments.throttles.refill_changes import recorded_throttle
from tests.support.fake_admin.world import Script


@pytest.fixture
def script(tmp_path):
    script = Script(tmp_path)
    script("broker 1 2 3\ntopic orders 1:123:12\nbroker 3 gone\nkcli reassign throttle 5MB --broker 3")
    return script


def test_a_throttle_belongs_to_its_cluster(script, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    assert recorded_throttle("world").brokers == {3}
    assert recorded_throttle("another").brokers == set()


def test_a_removal_that_was_partly_rejected_can_be_repeated(script):
    assert "exit 1" in script("dirs 2 /b\nset 2 cordoned.log.dirs=/a\nkcli reassign unthrottle --broker 3")
    assert "Removed the throttle for broker 3" in script("dirs 2 /a /b\nkcli reassign unthrottle --broker 3")
    assert "throttled.rate" not in script("kcli configs --describe --entity-type brokers")


def test_a_rejection_without_a_remedy_suggests_no_other_command(script):
    output = script("refuse 31 incremental_alter_configs\nkcli reassign throttle 9MB --broker 3")
    assert "Cannot change leader.replication.throttled.rate of broker 1" in output
    assert [line for line in output.splitlines() if "kcli" in line] == [
        "! Any other change is in force. Repeat the command, or restore the previous throttles: "
        "kcli reassign unthrottle --broker 3"
    ]


FINISHED_MOVE = """topic clicks 1:1:1
file plan.json '{"partitions":[{"topic":"clicks","partition":0,"replicas":[2]}]}'
kcli reassign execute plan.json --throttle 1MB --yes
finish clicks 0"""


def test_a_new_rate_outlasts_the_verification_of_a_finished_reassignment(script):
    script(FINISHED_MOVE)
    assert "Broker 3 is limited to 9.0 MB/s" in script("kcli reassign throttle 9MB --broker 3")
    script("kcli reassign verify plan.json")
    assert script.world.configs["1"] == {"leader.replication.throttled.rate": "9000000"}


def test_the_rate_that_a_reassignment_brings_back_is_still_removed(script):
    script(FINISHED_MOVE)
    script("kcli reassign throttle 1MB --broker 3")
    script("kcli reassign verify plan.json\nkcli reassign unthrottle --broker 3")
    assert "throttled.rate" not in script("kcli configs --describe --entity-type brokers")
