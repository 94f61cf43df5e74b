"""A rate that is set for all brokers is reported, and never removed."""

import json

import pytest

from kcli.client.model import ConfigEntry
from kcli.reassignments.throttles.throttle_configs import DEFAULT_SOURCE, DIRECTORY_RATE
from tests.support.fake_admin.world import Script, World, run


class WorldWithDefaultRate(World):
    def _of_broker(self, name):
        return (*super()._of_broker(name), ConfigEntry(DIRECTORY_RATE, "1000", DEFAULT_SOURCE))


@pytest.fixture
def script(tmp_path):
    script = Script(tmp_path)
    script.world = WorldWithDefaultRate()
    script("broker 1 2\ntopic orders 1:12:12")
    return script


@pytest.mark.parametrize(
    "line",
    [
        "reassign status",
        "reassign unthrottle",
        "reassign unthrottle --dry-run",
        "reassign unthrottle --leftovers",
        "doctor throttles",
    ],
)
def test_a_default_rate_is_reported_with_the_command_that_removes_it(script, line):
    output = " ".join(script(f"kcli {line}").split())
    assert f"A default throttle is set for all brokers: {DIRECTORY_RATE}=1000." in output
    assert f"kcli configs alter --broker-defaults --delete-config {DIRECTORY_RATE}" in output
    assert ("No throttle is set" in output, "incremental_alter_configs" in script.world.requests) == (False, False)


def test_the_json_of_status_has_the_default_rates(script, tmp_path):
    output = run(["reassign", "status", "--json"], script.world, tmp_path)[0]
    assert json.loads(output)["defaultThrottles"] == {DIRECTORY_RATE: 1000}
