"""Reading the throttles of a cluster."""

import pytest

from kcli.client.model import ConfigEntry
from kcli.client.model.moves import ConfigKey, ThrottleClaim
from kcli.reassignments.throttles.cluster_throttles import read_throttles
from kcli.reassignments.throttles.refill_throttle import RefillThrottle, lowered_by_moves
from kcli.reassignments.throttles.throttle_claims import ThrottlesInUse, release_claims
from kcli.reassignments.throttles.throttle_configs import DEFAULT, FOLLOWER_RATE, LEADER_RATE, value_in_force
from kcli_server.model.features import LEVELS
from tests.support.fake_admin.world import World


class WorldWithDefaultRate(World):
    def describe_configs(self, resources, names=None, **options):
        return dict.fromkeys(resources, (ConfigEntry(LEADER_RATE, "1000", "DYNAMIC_DEFAULT_BROKER_CONFIG"),))


@pytest.mark.parametrize(("release", "rate"), [("3.8-IV0", None), ("3.9-IV0", "1000")])
def test_a_default_rate_counts_only_on_brokers_that_apply_it(release, rate):
    """KAFKA-10190: a run that relied on it before Kafka 3.9 would copy without any limit."""
    world = WorldWithDefaultRate()
    world.features["metadata.version"] = world.features["metadata.version"]._replace(highest=LEVELS[release])
    configs, _ = read_throttles(world, [1], [])
    assert value_in_force(ConfigKey("broker", "1", LEADER_RATE), configs) == rate


@pytest.mark.parametrize(("foreign_rate", "is_kept"), [(None, False), ("50", True)])
def test_a_refill_falls_back_to_the_default_rate_only_if_the_run_has_replaced_that(foreign_rate, is_kept):
    """`stop` takes each rate that equals the one of a move for that move's, although it may be the refill's own."""
    key = ConfigKey("broker", "1", LEADER_RATE)
    claims = {key: ThrottleClaim(None, "50", stale_value="50", foreign_rate=foreign_rate)}
    configs = {key: "50", key._replace(kind=DEFAULT): "1000"}
    refill = ThrottlesInUse(of_refills=frozenset({key}))
    release = release_claims(claims, (), configs, moves=(), others=refill, is_late=False)
    assert (key in release.remaining, key in release.changes) == (is_kept, not is_kept)


@pytest.mark.parametrize(
    ("original", "leader_rate", "follower_rate", "expected"),
    [
        pytest.param("30", "90", "30", "90", id="unthrottle --broker has restored a permanent rate"),
        pytest.param("30", None, "30", None, id="unthrottle --broker has deleted the rate"),
        pytest.param("30", "80", "80", "30", id="somebody has sped up the move"),
        pytest.param("30", None, None, "30", id="Kafka's --verify has deleted all rates"),
        pytest.param("70", "90", "30", "70", id="the run has replaced a permanent rate"),
    ],
)
def test_a_release_does_not_bring_back_the_rate_of_a_refill_that_has_ended(
    original, leader_rate, follower_rate, expected
):
    leader, follower = (ConfigKey("broker", "1", name) for name in (LEADER_RATE, FOLLOWER_RATE))
    claims = {leader: ThrottleClaim(original, "30", stale_value=original), follower: ThrottleClaim(None, "30")}
    configs = {leader: leader_rate, follower: follower_rate}
    changes, _ = release_claims(claims, (), configs, moves=(), others=ThrottlesInUse(), is_late=False)
    after = configs | {key: change.value for key, change in changes.items()}
    assert after == {leader: expected, follower: None}


@pytest.mark.parametrize(
    ("leader_rate", "follower_rate", "is_lowered"),
    [("10", "10", True), ("10", None, False), ("30", "30", False), ("60", "60", False), ("20", "20", False)],
)
def test_a_rate_that_an_unverified_reassignment_has_lowered_is_recognized(leader_rate, follower_rate, is_lowered):
    leader, follower = (ConfigKey("broker", "1", name) for name in (LEADER_RATE, FOLLOWER_RATE))
    recorded = RefillThrottle(frozenset({3}), {leader: ThrottleClaim("20", "30", stale_value="20")})
    assert bool(lowered_by_moves(recorded, {leader: leader_rate, follower: follower_rate})) == is_lowered
