"""The advice for a broker that has never been reached."""

import pytest

from kcli.client.connection.routes import DIRECT, Route
from kcli.client.transport.sockets import wrong_advertised_address
from kcli.errors import TunnelFailed, Unreachable


@pytest.mark.parametrize(("working", "suggests_tunnel"), [(("kafka-1", 9092), False), (("localhost", 9092), True)])
def test_a_tunnel_is_suggested_only_if_no_advertised_address_has_worked(working, suggests_tunnel):
    addresses = {1: ("kafka-1", 9092), 2: ("kafka-2", 9092)}
    advice = wrong_advertised_address(Unreachable("Refused"), 2, addresses, working, DIRECT).advice
    assert ("--connect-to" in advice, "Broker 2 may be down." in advice) == (suggests_tunnel, not suggests_tunnel)


def test_a_tunnel_is_suggested_if_an_advertised_address_has_worked_only_through_one():
    addresses = {1: ("kafka-1", 9092), 2: ("kafka-2", 9092)}
    route = Route({"kcli.routes": "kafka-1:9092=localhost:19092"})
    assert "--connect-to" in wrong_advertised_address(Unreachable("Refused"), 2, addresses, addresses[1], route).advice


@pytest.mark.parametrize(
    ("failure", "brokers", "advice"),
    [
        (Unreachable("Silent"), [1, 2], "Broker 1 may be down. Check its pod in kubernetes://dev/kafka."),
        (TunnelFailed("No pod", "Run: kubectl get pods"), [1, 2], "Run: kubectl get pods"),
        (
            TunnelFailed("No pod", "Run: kubectl get pods"),
            [1],
            "Run: kubectl get pods. Or add: --connect-to kafka-1:9092=bootstrap:9092",
        ),
    ],
)
def test_a_pod_need_not_be_reachable_from_this_machine(failure, brokers, advice):
    addresses = {broker: (f"kafka-{broker}", 9092) for broker in brokers}
    route = Route({"kcli.proxy": "kubernetes://dev/kafka"})
    assert wrong_advertised_address(failure, 1, addresses, ("bootstrap", 9092), route).advice == advice
