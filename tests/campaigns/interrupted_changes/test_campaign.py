"""`make smoke` runs a fixed sample of the campaign; `make thorough` runs all of it."""

import subprocess
import sys

import pytest

from tests.campaigns.interrupted_changes.scenarios import SCENARIOS, WITHOUT_SCENARIO
from tests.support import ROOT
from tests.support.project.jobs import changing_jobs, jobs_of
from tests.support.thorough import IS_THOROUGH, TEST_SEED


def test_every_command_and_action_that_changes_a_cluster_has_a_scenario():
    assert jobs_of(scenario.line for scenario in SCENARIOS) == changing_jobs() - WITHOUT_SCENARIO


@pytest.mark.timeout(7200 if IS_THOROUGH else 600)
@pytest.mark.long
@pytest.mark.campaign
def test_commands_stay_correct_if_any_one_of_their_requests_is_disturbed():
    """The campaign runs in a separate process, which replaces the clock and forks for every run."""
    sample = [] if IS_THOROUGH else ["--scenarios", "10", "--sample", "10", "--seed", str(TEST_SEED), "--jobs", "1"]
    command = [sys.executable, "-m", "tests.campaigns.interrupted_changes", *sample]
    result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert result.returncode == 0, f"{' '.join(command)}\n{result.stdout}{result.stderr}"
