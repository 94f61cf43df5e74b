"""Reading the throttles of a cluster."""

import pytest

from kcli.client.model import ConfigEntry
from kcli.client.model.moves import ConfigKey
from kcli.reassignments.throttles.cluster_throttles import read_throttles
from kcli.reassignments.throttles.throttle_configs import LEADER_RATE, value_in_force
from kcli_server.model.features import LEVELS
from tests.support.fake_admin.world import World


class WorldWithDefaultRate(World):
    def cluster_id(self):
        return "world"

    def describe_configs(self, resources, names=None, **options):
        return dict.fromkeys(resources, (ConfigEntry(LEADER_RATE, "1000", "DYNAMIC_DEFAULT_BROKER_CONFIG"),))


@pytest.mark.parametrize(("release", "rate"), [("3.8-IV0", None), ("3.9-IV0", "1000")])
def test_a_default_rate_counts_only_on_brokers_that_apply_it(release, rate):
    """KAFKA-10190: a run that relied on it before Kafka 3.9 would copy without any limit."""
    world = WorldWithDefaultRate()
    world.features["metadata.version"] = world.features["metadata.version"]._replace(highest=LEVELS[release])
    configs, _ = read_throttles(world, [1], [])
    assert value_in_force(ConfigKey("broker", "1", LEADER_RATE), configs) == rate
