"""The guard in every state of one partition on three brokers. `make moves` runs the same checks on four."""

from tests.campaigns.reassignments.every_state.controllers import CONTROLLERS, new_partitions, reachable_states
from tests.campaigns.reassignments.every_state.rules import check_healthy_cluster, check_states

THREE_BROKERS = frozenset(range(3))
FOUR_BROKERS = frozenset(range(4))


def test_the_guard_rejects_only_what_would_delete_every_live_in_sync_replica():
    for controller in CONTROLLERS:
        assert check_states(controller, THREE_BROKERS, reachable_states(controller, THREE_BROKERS))


def test_the_guard_never_rejects_or_waits_on_a_healthy_cluster():
    for controller in CONTROLLERS:
        assert check_healthy_cluster(controller, THREE_BROKERS)


def test_a_shrink_waits_for_a_crashed_broker_even_if_it_also_adds_a_replica():
    """The smallest example needs four brokers: from 0,1,2 to 2,3."""
    for controller in CONTROLLERS:
        assert check_states(controller, FOUR_BROKERS, new_partitions(FOUR_BROKERS))
