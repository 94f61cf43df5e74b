"""How a run adds its replicas to a topic's list of throttled replicas."""

import pytest

from kcli.client.model import ConfigChange, TopicPartition
from kcli.client.model.moves import ConfigKey
from kcli.reassignments.throttles.run_throttle import Throttle, hold_throttles
from kcli.reassignments.throttles.throttle_configs import LEADERS, ReplicationRoute
from kcli.reassignments.throttles.throttle_use import ThrottlesInUse, ThrottleUse


@pytest.mark.parametrize(
    ("listed", "value", "operation"),
    [(None, "00:1", "set"), ("5:2", "00:1", "append"), ("0:1", "00:1", "append"), (",5:2", "00:1,5:2", "set")],
)
def test_a_list_is_replaced_only_if_it_is_empty_or_has_an_empty_item(listed, value, operation) -> None:
    key = ConfigKey("topic", "t", LEADERS)
    use = ThrottleUse({TopicPartition("t", 0): ReplicationRoute(frozenset({1}), frozenset({2}))})
    _, changes = hold_throttles(Throttle(rate=9), use, {key: listed}, ThrottlesInUse(), ())
    assert changes == ({}, {key: ConfigChange(LEADERS, value, operation)})
