"""`make smoke` reads half of the states; `make thorough` reads all, and follows the advice."""

import subprocess
import sys

import pytest

from tests.support import ROOT
from tests.support.thorough import IS_THOROUGH

SAMPLE = ["--without-advice", "--only", "refill|disk|destination|pause|cordon|stalled|stopped run|silent|that moves"]


@pytest.mark.timeout(1800 if IS_THOROUGH else 600)
@pytest.mark.long
@pytest.mark.campaign
def test_all_readers_agree_on_the_state_of_a_cluster_and_their_advice_works():
    """The campaign runs in a separate process, which replaces the clock and forks for every state."""
    command = [sys.executable, "-m", "tests.campaigns.cluster_states", *([] if IS_THOROUGH else SAMPLE)]
    result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert result.returncode == 0, f"{result.stdout}{result.stderr}"
