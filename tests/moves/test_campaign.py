"""A sample of the campaign. `make moves` plays a thousand seeds, with clusters of up to 100 brokers."""

import pytest

from tests.moves.campaign import Campaign
from tests.support.thorough import seeds


@pytest.mark.parametrize("seed", seeds(25, thorough=200))
def test_the_rules_hold_after_every_step_on_a_small_cluster(seed, tmp_path):
    Campaign(seed, "small", tmp_path).play()


@pytest.mark.parametrize("seed", seeds(1, thorough=10))
def test_the_rules_hold_after_every_step_on_up_to_thirty_brokers(seed, tmp_path):
    Campaign(seed, "medium", tmp_path).play()
