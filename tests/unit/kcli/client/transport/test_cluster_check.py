"""A client notices when an address of its metadata leads to another broker (KIP-1242)."""

import pytest

from kcli.client.model.results import require
from kcli.client.transport import cluster_check
from kcli.errors import ConfigurationError
from tests.support.fake_brokers.log_broker import LogCluster
from tests.support.fake_brokers.scripted import ScriptedBroker
from tests.support.fake_brokers.scripted_admin import admin
from tests.support.fake_brokers.senders import sender


def named_brokers(broker: ScriptedBroker) -> list[tuple[str | None, int]]:
    """Return the cluster id and node id of each ApiVersions v5 request that the broker received."""
    requests = [request for name, version, request in broker.requests if (name, version) == ("ApiVersions", 5)]
    return [(request.cluster_id, request.node_id) for request in requests]


def test_cluster_check_applies_to_advertised_but_not_bootstrap_addresses() -> None:
    with LogCluster({"t": 2}, nodes=2, checks_clients=True) as cluster, sender(cluster) as producer:
        producer.producer.send("t", None, b"a", partition=1)
        producer.producer.flush()
    assert [named_brokers(node) for node in cluster.nodes] == [[], [("c", 1)]]
    assert (producer.delivered, producer.notices) == (1, [])


def test_producer_rebootstraps_instead_of_writing_to_another_cluster() -> None:
    with LogCluster({"t": 2}, nodes=2) as cluster, LogCluster({"t": 2}, checks_clients=True) as other:
        cluster.advertised[1] = other.nodes[0].address
        with sender(cluster) as producer:
            producer.producer.send("t", None, b"a", partition=1)
            while cluster.nodes[0].connections < 2:
                producer.producer.poll(100)
            cluster.advertised[1] = cluster.nodes[1].address
            producer.producer.flush()
    assert (cluster.values(), other.produce_requests) == ([b"a"], 0)
    assert producer.notices == [
        f"The broker at {other.bootstrap} is not broker 1 of the cluster c; trying again",
        "If this persists, check advertised.listeners of broker 1, and any proxy or port forward.",
    ]


def test_admin_client_rebootstraps_after_reaching_the_wrong_broker() -> None:
    with LogCluster({}, nodes=2, checks_clients=True) as cluster, admin(cluster.nodes[0]) as kafka:
        cluster.advertised[0] = cluster.nodes[1].address
        with pytest.raises(cluster_check.WrongBroker, match="is not broker 0 of the cluster c"):
            require(kafka.api_versions([0])[0])
        cluster.advertised[0] = cluster.nodes[0].address
        assert require(kafka.api_versions([0])[0])
        assert cluster.nodes[0].connections == 3  # twice as a bootstrap server, then as broker 0


@pytest.mark.parametrize("configs", [{cluster_check.CONFIG: "false"}, {"metadata.recovery.strategy": "none"}])
def test_cluster_check_can_be_disabled(configs: dict[str, str]) -> None:
    with LogCluster({}, nodes=2, checks_clients=True) as cluster, admin(cluster.nodes[0], configs=configs) as kafka:
        cluster.advertised[0] = cluster.nodes[1].address
        assert require(kafka.api_versions([0])[0])
    assert named_brokers(cluster.nodes[1]) == []


def test_cluster_check_is_skipped_without_api_versions_v5() -> None:
    versions = {"ApiVersions": (0, 4), "Metadata": (0, 13)}
    with LogCluster({}, nodes=2, versions=versions) as cluster, admin(cluster.nodes[0]) as kafka:
        assert require(kafka.api_versions([1])[1])
    assert [version for _, version, _ in cluster.nodes[1].requests] == [0]


def test_non_boolean_cluster_check_config_is_rejected() -> None:
    with pytest.raises(ConfigurationError, match="Expected value to be either true or false"):
        cluster_check.is_enabled({cluster_check.CONFIG: "no"})
