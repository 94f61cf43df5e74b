"""The nodes of a local cluster, their ports and configs."""

import pytest

from kcli.client.model.nodes import LocalNode
from kcli.cluster import node_configs
from kcli.cluster.node_configs import NodeAddresses
from kcli.errors import Failure

BOTH = ("broker", "controller")
ALONE = LocalNode(0, BOTH, 9092, 19092)


def any_port_is_free(port: int) -> int:
    return port or 1


def test_a_single_node_is_broker_and_controller() -> None:
    assert node_configs.plan_nodes(1, None, NodeAddresses(), any_port_is_free) == (ALONE,)


@pytest.mark.parametrize("port", [25_000, 60_000])
def test_a_controller_avoids_ports_of_outgoing_connections(port: int) -> None:
    """Ports above 65535 are avoided too. An outgoing connection could take the port while the cluster is down."""
    assert node_configs.plan_nodes(1, None, NodeAddresses(port), any_port_is_free) == (LocalNode(0, BOTH, port, 1),)


def test_larger_clusters_have_three_controllers() -> None:
    assert node_configs.plan_nodes(4, None, NodeAddresses(), any_port_is_free) == (
        LocalNode(0, BOTH, 9092, 19092),
        LocalNode(1, BOTH, 9093, 19093),
        LocalNode(2, BOTH, 9094, 19094),
        LocalNode(3, ("broker",), 9095, None),
    )


def test_requested_controllers_are_separate_nodes() -> None:
    assert node_configs.plan_nodes(2, 1, NodeAddresses(), any_port_is_free) == (
        LocalNode(0, ("broker",), 9092, None),
        LocalNode(1, ("broker",), 9093, None),
        LocalNode(2, ("controller",), None, 19094),
    )


def test_port_0_means_any_free_port_for_each_node() -> None:
    ports = iter(range(7, 20))
    assert node_configs.plan_nodes(1, 1, NodeAddresses(port=0), lambda port: port or next(ports)) == (
        LocalNode(0, ("broker",), 7, None),
        LocalNode(1, ("controller",), None, 8),
    )


def test_all_ports_and_addresses_can_be_chosen() -> None:
    """For CI jobs with a range of ports, and for containers."""
    nodes = node_configs.plan_nodes(2, None, NodeAddresses(7000, 7010, "0.0.0.0", "kafka"), any_port_is_free)
    assert nodes == (
        LocalNode(0, BOTH, 7000, 7010, "0.0.0.0", "kafka"),
        LocalNode(1, BOTH, 7001, 7011, "0.0.0.0", "kafka"),
    )
    configs = node_configs.server_properties(nodes, nodes[1], "/d", {})
    assert configs["listeners"] == "PLAINTEXT://0.0.0.0:7001,CONTROLLER://localhost:7011"
    assert configs["advertised.listeners"] == "PLAINTEXT://kafka:7001"
    assert configs["controller.quorum.voters"] == "0@localhost:7010,1@localhost:7011"
    assert node_configs.node_of(configs) == nodes[1]
    assert (node_configs.address(nodes[1]), node_configs.bootstrap_servers(nodes)) == (
        ("localhost", 7001),
        "kafka:7000,kafka:7001",
    )


def test_a_node_that_listens_at_all_addresses_is_advertised_as_localhost() -> None:
    (node,) = node_configs.plan_nodes(1, None, NodeAddresses(host="0.0.0.0"), any_port_is_free)
    configs = node_configs.server_properties((node,), node, "/d", {})
    assert configs["advertised.listeners"] == "PLAINTEXT://localhost:9092"
    assert node_configs.bootstrap_servers((node,)) == "localhost:9092"


def test_ipv6_addresses_are_written_in_brackets() -> None:
    (node,) = node_configs.plan_nodes(1, None, NodeAddresses(host="::1"), any_port_is_free)
    configs = node_configs.server_properties((node,), node, "/d", {})
    assert configs["listeners"] == "PLAINTEXT://[::1]:9092,CONTROLLER://[::1]:19092"
    assert node_configs.node_of(configs) == node
    assert node_configs.bootstrap_servers((node,)) == "[::1]:9092"


@pytest.mark.parametrize(
    ("places", "words"),
    [
        (NodeAddresses(65_535), "--port 65535: the ports would be 65535 to 65536, and the highest port is 65535."),
        (NodeAddresses(-1), "--port -1: the ports would be -1 to 0, and the highest port is 65535."),
        (NodeAddresses(7000, 65_535), "--controller-port 65535: the ports would be 65535 to 65536, "),
        (NodeAddresses(7000, 7001), "Port 7001 would be used by both a broker and a controller."),
    ],
)
def test_out_of_range_ports_are_rejected(places: NodeAddresses, words: str) -> None:
    with pytest.raises(Failure) as rejected:
        node_configs.plan_nodes(2, None, places, any_port_is_free)
    assert rejected.value.message.startswith(words)


@pytest.mark.parametrize(("brokers", "controllers", "words"), [(0, None, "--brokers 0"), (1, 0, "--controllers 0")])
def test_a_cluster_needs_a_broker_and_a_controller(brokers: int, controllers: int, words: str) -> None:
    with pytest.raises(Failure, match=words):
        node_configs.plan_nodes(brokers, controllers, NodeAddresses(), any_port_is_free)


def test_local_cluster_with_too_many_nodes_is_rejected() -> None:
    with pytest.raises(Failure, match="A cluster of 33 nodes is too large for one machine: the maximum is 32"):
        node_configs.plan_nodes(33, None, NodeAddresses(), any_port_is_free)
    with pytest.raises(Failure, match="A cluster of 33 nodes"):
        node_configs.plan_new_brokers([ALONE], range(1, 33), None, any_port_is_free)


THREE = (ALONE, LocalNode(1, ("broker",), 9093, None), LocalNode(2, ("controller",), None, 19094))


def test_node_is_reconstructed_from_its_server_properties() -> None:
    configs = [node_configs.server_properties(THREE, node, "/d", {"a": "b"}) for node in THREE]
    assert tuple(map(node_configs.node_of, configs)) == THREE
    assert configs[1]["controller.quorum.voters"] == "0@localhost:19092,2@localhost:19094"
    assert (configs[1]["default.replication.factor"], configs[1]["a"]) == ("2", "b")


def test_assigning_a_new_host_or_port_to_nodes_keeps_their_other_addresses() -> None:
    moved = node_configs.assign_addresses(THREE, NodeAddresses(7000), any_port_is_free)
    assert [(node.port, node.controller_port) for node in moved] == [(7000, 17_000), (7001, None), (None, 17_002)]
    assert node_configs.assign_addresses(THREE, NodeAddresses(host="127.0.0.1"), any_port_is_free) == tuple(
        node._replace(host="127.0.0.1") for node in THREE
    )
    assert node_configs.assign_addresses(THREE, NodeAddresses(port=0), lambda port: 7 if port == 9093 else port) == (
        THREE[0],
        THREE[1]._replace(port=7),
        THREE[2],
    )


def test_new_brokers_get_the_next_ports_and_an_existing_brokers_configs() -> None:
    added = node_configs.plan_new_brokers(THREE, [3, 4], None, any_port_is_free)
    assert added == (LocalNode(3, ("broker",), 9094, None), LocalNode(4, ("broker",), 9095, None))
    assert [node.port for node in node_configs.plan_new_brokers(THREE, [3, 4], 7000, any_port_is_free)] == [7000, 7001]
    model = node_configs.server_properties(
        THREE, ALONE, "/c/node-0/data", {"log.retention.hours": "1", "broker.rack": "a"}
    )
    configs = node_configs.configs_of_new_broker(model, added[0], "/c/node-3/data", {"log.segment.bytes": "2000000"})
    shared = {name: value for name, value in model.items() if name not in node_configs.PER_NODE}
    assert configs == shared | {
        "process.roles": "broker",
        "node.id": "3",
        "listeners": "PLAINTEXT://localhost:9094",
        "log.dirs": "/c/node-3/data",
        "log.segment.bytes": "2000000",
    }


@pytest.mark.parametrize(
    ("listener", "of_node_1", "of_node_3"),
    [
        ("localhost:9404", "localhost:9405", "localhost:9407"),
        ("localhost:0", "localhost:0", "localhost:0"),
        ("", "", ""),
    ],
)
def test_each_node_has_its_own_metrics_port(listener: str, of_node_1: str, of_node_3: str) -> None:
    config = {"metrics.listener": listener}
    model = node_configs.server_properties(THREE, THREE[1], "/d", config)
    assert model["metrics.listener"] == of_node_1
    new = node_configs.plan_new_brokers(THREE, [3], None, any_port_is_free)[0]
    assert node_configs.configs_of_new_broker(model, new, "/d", {})["metrics.listener"] == of_node_3
    assert node_configs.configs_of_new_broker(model, new, "/d", config)["metrics.listener"] == of_node_3


def test_new_brokers_do_not_get_the_ports_of_nodes_that_are_down() -> None:
    nodes = node_configs.plan_nodes(2, None, NodeAddresses(7000, 7002), any_port_is_free)
    free_ports = iter([7002, 8000])
    assert [node.port for node in node_configs.plan_new_brokers(nodes, [2], None, lambda port: next(free_ports))] == [
        8000
    ]
    with pytest.raises(Failure, match="--port 7003: port 7003 is used by another node"):
        node_configs.plan_new_brokers(nodes, [2], 7003, any_port_is_free)
    with pytest.raises(Failure, match="Port 7001 would be"):
        node_configs.assign_addresses(nodes, NodeAddresses(controller_port=7001), any_port_is_free)


@pytest.mark.parametrize("text", ["retention", "=1", "node.id=4", "log.dirs=/x", "listeners=PLAINTEXT://:1"])
def test_malformed_and_reserved_node_configs_are_rejected(text: str) -> None:
    with pytest.raises(Failure):
        node_configs.parse_config([text])


def test_config_value_may_contain_equals_signs() -> None:
    assert node_configs.parse_config(["a = b=c", "a=d", "e="]) == {"a": "d", "e": ""}


@pytest.mark.parametrize(
    ("brokers", "controllers", "words"),
    [
        (1, None, "--brokers 1: the existing cluster has 2."),
        (None, 3, "--controllers 3: the existing cluster has 2."),
    ],
)
def test_requesting_fewer_nodes_than_the_local_cluster_has_is_rejected(
    brokers: int | None, controllers: int | None, words: str
) -> None:
    with pytest.raises(Failure) as rejected:
        node_configs.check_counts(THREE, brokers, controllers)
    assert rejected.value.message == words


def test_requesting_at_least_as_many_brokers_as_the_local_cluster_has_is_accepted() -> None:
    node_configs.check_counts(THREE, 2, 2)
    node_configs.check_counts(THREE, 5, None)


def test_controllers_and_the_last_broker_cannot_be_removed() -> None:
    node_configs.check_removable(THREE, {1})
    with pytest.raises(Failure, match="Node 0 is a controller"):
        node_configs.check_removable(THREE, {0, 1})
    with pytest.raises(Failure, match="A cluster needs at least one broker"):
        node_configs.check_removable(THREE[1:], {1})


def test_each_broker_has_its_own_port_for_the_schema_registry() -> None:
    places = node_configs.NodeAddresses(port=9092, host="::", registry_port=8081)
    nodes = node_configs.plan_nodes(2, 1, places, lambda port: port)
    configs = node_configs.server_properties(nodes, nodes[1], "/d", {})
    assert configs["schema.registry.listener"] == "[::]:8082"
    assert node_configs.node_of(configs).registry_port == 8082
    added = node_configs.plan_new_brokers(nodes, [3], None, lambda port: port)
    assert node_configs.configs_of_new_broker(configs, added[0], "/d", {})["schema.registry.listener"] == "[::]:8083"
    assert node_configs.registry_urls([*nodes, *added]) == {
        node: f"http://localhost:{port}" for node, port in ((0, 8081), (1, 8082), (3, 8083))
    }
    with pytest.raises(Failure, match="Port 9093 would be used by both a node and the schema registry"):
        node_configs.plan_nodes(2, 1, places._replace(registry_port=9093), lambda port: port)


def test_the_advice_to_remove_a_cluster_has_its_directory() -> None:
    with pytest.raises(Failure) as failure:
        node_configs.check_counts(THREE, None, 1, " --dir /other")
    assert failure.value.lines[1].endswith(": kcli cluster down --dir /other; kcli cluster wipe --dir /other")
