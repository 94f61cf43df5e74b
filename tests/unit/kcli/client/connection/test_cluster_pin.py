"""Clients stay pinned to the first cluster that responded, even if an address later leads to another cluster."""

import pytest

from kcli.client.admin import KafkaAdmin
from kcli.client.connection import Connection
from kcli.client.connection.cluster_pin import ClusterPin
from kcli.client.model import NewTopic, TopicPartition
from kcli.client.pipeline.network import Network
from kcli.errors import ClusterChanged
from tests.support.fake_brokers.log_broker import LogCluster
from tests.support.fake_brokers.readers import T0, filled, reader
from tests.support.fake_brokers.scripted_admin import admin
from tests.support.fake_brokers.senders import sender

CHANGED = "its id is other, and was c"


def replace(cluster, cluster_id="other"):
    """Let another cluster take over all addresses."""
    cluster.cluster_id = cluster_id
    for node in cluster.nodes:
        node.hang_up()


def test_a_change_is_not_sent_to_another_cluster_after_a_reconnect():
    with LogCluster({}) as cluster, admin(cluster.nodes[0]) as kafka:
        kafka.create_topics([NewTopic("first")])
        replace(cluster)
        for _ in range(2):
            with pytest.raises(ClusterChanged, match=f"at {cluster.bootstrap} now: {CHANGED}"):
                kafka.create_topics([NewTopic("second")])
        assert (list(cluster.ids), kafka.cluster_id()) == (["first"], "c")


def test_cluster_change_behind_a_proxy_is_detected_by_the_next_metadata():
    with LogCluster({}) as cluster, admin(cluster.nodes[0]) as kafka:
        kafka.list_topics()
        cluster.cluster_id = "other"
        with pytest.raises(ClusterChanged):
            kafka.list_topics()
        with pytest.raises(ClusterChanged):
            kafka.create_topics([NewTopic("t")])
        assert cluster.ids == {}


@pytest.mark.parametrize("supports_kip_1242", [False, True])
def test_admin_client_fails_if_a_broker_address_leads_to_another_cluster(supports_kip_1242):
    with LogCluster({"t": 2}, nodes=2) as cluster, LogCluster({"t": 2}, checks_clients=supports_kip_1242) as other:
        other.cluster_id = "other"
        cluster.advertised[1] = other.nodes[0].address
        with admin(cluster.nodes[0]) as kafka, pytest.raises(ClusterChanged, match=CHANGED):
            kafka.list_offsets({TopicPartition("t", 1): -1})
        assert {name for name, *_ in other.nodes[0].requests} == {"ApiVersions", "Metadata"}


def test_producer_fails_if_a_broker_address_leads_to_another_cluster():
    with LogCluster({"t": 2}, nodes=2) as cluster, LogCluster({"t": 2}) as other:
        other.cluster_id = "other"
        cluster.advertised[1] = other.nodes[0].address
        with sender(cluster) as client, pytest.raises(ClusterChanged, match=CHANGED):
            produce(client.producer, b"a", partition=1)
        assert other.produce_requests == 0


def produce(producer, value, partition=0):
    producer.send("t", None, value, partition=partition)
    producer.flush()


def test_a_producer_sends_no_record_to_another_cluster_after_a_reconnect():
    with LogCluster({"t": 1}) as cluster, sender(cluster) as client:
        produce(client.producer, b"a")
        replace(cluster)
        with pytest.raises(ClusterChanged, match=CHANGED):
            produce(client.producer, b"b")
        assert cluster.values() == [b"a"]


def test_a_consumer_does_not_continue_at_another_cluster():
    with LogCluster({"t": 1}) as cluster, reader(cluster) as consumer:
        filled(cluster)
        consumer.until_known()
        consumer.fetcher.assign({T0: 0})
        replace(cluster)
        with pytest.raises(ClusterChanged, match=CHANGED):
            consumer.until(T0, 1)


def test_clients_of_one_connection_share_the_pinned_cluster_id():
    with LogCluster({}) as cluster:
        connection = Connection((cluster.nodes[0].address,), {}, pin=ClusterPin())
        with KafkaAdmin(connection) as kafka:
            assert kafka.cluster_id() == "c"
        replace(cluster)
        with Network(connection._replace(configs={"acks": "1"})) as network, pytest.raises(ClusterChanged):
            network.start()


@pytest.mark.parametrize("no_id", [None, ""])
def test_a_cluster_without_an_id_works_after_a_reconnect(no_id):
    with LogCluster({}) as cluster, admin(cluster.nodes[0]) as kafka:
        cluster.cluster_id = no_id
        assert kafka.cluster_id() is None
        replace(cluster, no_id)
        kafka.create_topics([NewTopic("t")])
        assert list(cluster.ids) == ["t"]


def test_pinning_the_cluster_id_needs_no_extra_metadata_request():
    with LogCluster({}) as cluster, admin(cluster.nodes[0]) as kafka:
        kafka.list_topics()
        kafka.create_topics([NewTopic(kafka.cluster_id())])
        assert [name for name, *_ in cluster.nodes[0].requests] == ["ApiVersions", "Metadata", "CreateTopics"]
