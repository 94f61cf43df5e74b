"""How the server of a container is described to `kcli cluster`, and reached. tests/containers runs the image."""

import os

import pytest

from kcli.client.connection.routes import CONNECT_TO
from kcli.cluster import container_node, processes
from kcli.cluster.own_client import own_connection
from kcli.errors import Failure

NODE = {"process.roles": "broker, controller", "node.id": "1", "controller.listener.names": "CONTROLLER"}


@pytest.fixture(autouse=True)
def control_directory(tmp_path, monkeypatch):
    monkeypatch.setattr(container_node, "CONTROL_DIRECTORY", str(tmp_path))


def connection_to(configs):
    """Return the connection of kcli's own client, with this process standing in for the server."""
    container_node.create_directory(NODE | configs).record_process(processes.find_process(os.getpid()))
    return own_connection(container_node.container_cluster())


def test_container_node_is_reached_through_its_inter_broker_listener() -> None:
    connection = connection_to(
        {
            "listeners": "CONTROLLER://0.0.0.0:9094, PLAINTEXT://0.0.0.0:9093, broker://0.0.0.0:9092",
            "advertised.listeners": "PLAINTEXT://localhost:32771,BROKER://kafka:9092",
            "inter.broker.listener.name": "BROKER",
            "listener.security.protocol.map": "BROKER:PLAINTEXT, PLAINTEXT:PLAINTEXT",
        }
    )
    assert (connection.bootstrap, connection.configs[CONNECT_TO]) == (
        (("localhost", 9092),),
        "kafka:9092=localhost:9092",
    )


def test_advertised_port_of_a_container_is_routed_to_its_internal_listener_port() -> None:
    connection = connection_to({"listeners": "PLAINTEXT://:9092", "advertised.listeners": "PLAINTEXT://[::1]:32771"})
    assert connection.configs[CONNECT_TO] == "::1:32771=localhost:9092"


def test_a_node_without_a_plaintext_listener_says_what_it_needs() -> None:
    with pytest.raises(Failure, match="all of whose listeners need TLS or SASL"):
        connection_to({"listeners": "SASL_SSL://localhost:9092,CONTROLLER://:9093"})


def test_no_node_directory_is_created_for_an_invalid_server_config() -> None:
    assert container_node.create_directory(NODE | {"listeners": "PLAINTEXT://:port"}) is None
    assert container_node.container_cluster() is None
