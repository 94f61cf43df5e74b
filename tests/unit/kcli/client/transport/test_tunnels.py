"""A replaced address is verified, and a closed connection is explained by what is known about its route."""

from contextlib import contextmanager

import pytest

from kcli.client.connection import Connection
from kcli.client.connection.cluster_pin import ClusterPin
from kcli.client.connection.routes import CONNECT_TO, PROXY, Route, format_address
from kcli.client.model.results import require_all
from kcli.client.pipeline.network import Network
from kcli.client.transport import sockets
from kcli.errors import TunnelFailed, WrongRule
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.describe_configs import DescribeConfigsResponse, DescribeConfigsResult
from kcli_protocol.messages.metadata import MetadataResponse, MetadataResponseBroker
from tests.support.fake_brokers.scripted import ScriptedBroker
from tests.support.fake_brokers.scripted_admin import admin
from tests.support.waiting import free_port

ADVERTISED = [("kafka-0", 9092), ("kafka-1", 9092)]


def old_broker(node, *, is_allowed):
    """A broker before Kafka 4.4, which describes only its own configs."""

    def describe(request):
        name = request.resources[0].resource_name
        if not is_allowed:
            result = DescribeConfigsResult(ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
        elif name == str(node):
            result = DescribeConfigsResult()
        else:
            message = f"Unexpected broker id, expected {node} or empty string, but received {name}"
            result = DescribeConfigsResult(ErrorCode.INVALID_REQUEST, message)
        return DescribeConfigsResponse(results=[result])

    brokers = [MetadataResponseBroker(node, *address) for node, address in enumerate(ADVERTISED)]
    return ScriptedBroker({"Metadata": MetadataResponse(brokers=brokers, cluster_id="c"), "DescribeConfigs": describe})


@contextmanager
def forwarded(targets, *, is_allowed=True):
    """Yield two brokers, and the configs that lead each advertised address to the broker in `targets`."""
    with old_broker(0, is_allowed=is_allowed) as first, old_broker(1, is_allowed=is_allowed) as second:
        brokers = [first, second]
        rules = [
            f"{format_address(address)}={format_address(brokers[target].address)}"
            for address, target in zip(ADVERTISED, targets, strict=True)
        ]
        yield brokers, {CONNECT_TO: ",".join(rules)}


def test_a_rule_is_verified_once_for_each_connection(capsys):
    with forwarded([0, 1]) as (brokers, configs), admin(brokers[0], configs=configs) as kafka:
        require_all(kafka.api_versions([0, 1]))
        require_all(kafka.api_versions([0, 1]))
    assert [name for name, _, _ in brokers[1].requests] == ["ApiVersions", "DescribeConfigs"]
    assert capsys.readouterr().err == ""


@pytest.mark.parametrize(
    ("targets", "is_allowed", "problem"),
    [
        ([1, 0], True, "is not broker 1"),
        ([0, 0], True, "is not broker 1"),
        ([0, 0], False, "cannot be both broker 1 and broker 0"),
    ],
)
def test_a_wrong_rule_is_named(targets, is_allowed, problem):
    with (
        forwarded(targets, is_allowed=is_allowed) as (brokers, configs),
        admin(brokers[0], configs=configs) as kafka,
        pytest.raises(WrongRule) as rejected,
    ):
        kafka.api_versions([1])
    rule = f"--connect-to kafka-1:9092={format_address(brokers[0].address)}"
    assert rejected.value.message == f"The broker that {rule} leads to {problem}"


def test_rules_that_cannot_be_verified_are_reported_once(capsys):
    with forwarded([0, 1], is_allowed=False) as (brokers, configs), admin(brokers[0], configs=configs) as kafka:
        require_all(kafka.api_versions([1]))
        require_all(kafka.api_versions([0]))
    assert capsys.readouterr().err.splitlines() == [
        "The rules of --connect-to are not verified, because you lack DescribeConfigs on the cluster.",
        f"Check each of them yourself. For example, --connect-to kafka-1:9092={format_address(brokers[1].address)} "
        "must lead to broker 1.",
    ]


def test_producers_and_consumers_do_not_trust_the_rule_of_their_bootstrap_server():
    def connect(network):
        while not network.connection_to(0):
            network.poll(100)

    with forwarded([1, 0]) as (_, configs), Network(Connection((ADVERTISED[0],), configs)) as network:
        network.start()
        network.refresh_metadata()
        with pytest.raises(WrongRule, match="is not broker 0"):
            connect(network)


@pytest.mark.parametrize(
    ("configs", "peer"),
    [
        ({}, "The broker at kafka-0:9092"),
        ({PROXY: "socks5://ann:hunter@bastion"}, "The proxy at bastion:1080 or its target kafka-0:9092"),
        ({CONNECT_TO: "kafka-0:9092=localhost:19092"}, "The tunnel at localhost:19092 or its target kafka-0:9092"),
    ],
)
@pytest.mark.parametrize("step", [*sockets.PROTOCOL_ADVICE, "Metadata"])
def test_security_protocol_is_blamed_only_until_the_address_has_responded(configs, peer, step):
    pin = ClusterPin()
    failure = sockets.closed_connection(ADVERTISED[0], configs, pin, step)
    assert failure.message == f"{peer} closed the connection during {step}"
    assert "security.protocol" in failure.advice

    pin.reached_addresses.add(ADVERTISED[0])
    pin.check("kafka-0:9092", "c")
    assert "security.protocol" not in "".join(sockets.closed_connection(ADVERTISED[0], configs, pin, step).lines)


def test_the_near_end_of_a_rule_is_a_tunnel_in_messages_and_is_not_rerouted():
    configs = {CONNECT_TO: "kafka-0:9092=localhost:19092"}
    near_end = ("localhost", 19092)
    failure = sockets.closed_connection(near_end, configs, ClusterPin(), sockets.API_VERSIONS)
    assert failure.lines == sockets.closed_connection(ADVERTISED[0], configs, ClusterPin(), sockets.API_VERSIONS).lines
    assert Route(configs).destination(near_end) == near_end


@pytest.mark.parametrize(
    ("address", "is_tunnel", "server_name"),
    [
        (("127.0.0.1", 19092), True, "kafka-0"),
        (("localhost", 19092), True, "localhost"),
        (("localhost", 9092), False, "localhost"),
        (("kafka-1", 19092), False, "kafka-1"),
    ],
)
def test_another_name_of_the_near_end_changes_only_messages(address, is_tunnel, server_name):
    route = Route({CONNECT_TO: "kafka-0:9092=127.0.0.1:19092"})
    assert (route.is_tunnel(address), route.server_name(address)) == (is_tunnel, server_name)
    assert route.destination(address) == address


def test_a_forward_that_is_down_is_not_taken_for_a_missing_cluster():
    port = free_port()
    with pytest.raises(TunnelFailed) as failure:
        sockets.open_session(("127.0.0.1", port), {CONNECT_TO: f"kafka-0:9092=127.0.0.1:{port}"}, 10)
    assert failure.value.lines == (
        f"No broker answers at 127.0.0.1:{port} (the tunnel to kafka-0:9092)",
        "Check that the broker and any tunnel to it are running.",
    )
