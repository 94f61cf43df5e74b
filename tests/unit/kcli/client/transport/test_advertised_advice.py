"""The advice for a broker that has never been reached."""

import pytest

from kcli.client.connection.routes import DIRECT
from kcli.client.transport.sockets import wrong_advertised_address
from kcli.errors import Unreachable


@pytest.mark.parametrize(("working", "suggests_tunnel"), [(("kafka-1", 9092), False), (("localhost", 9092), True)])
def test_a_tunnel_is_suggested_only_if_no_advertised_address_has_worked(working, suggests_tunnel):
    addresses = {1: ("kafka-1", 9092), 2: ("kafka-2", 9092)}
    advice = wrong_advertised_address(Unreachable("Refused"), 2, addresses, working, DIRECT).advice
    assert ("--connect-to" in advice, "Broker 2 may be down." in advice) == (suggests_tunnel, not suggests_tunnel)
