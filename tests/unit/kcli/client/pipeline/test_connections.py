"""Reconnecting in the middle of work loses no data, and is reported only if it causes a problem."""

import random
import time
from functools import partial

import pytest

from kcli.client.connection import Connection
from kcli.client.pipeline.network import Network
from kcli.errors import HungUp
from tests.support.fake_brokers.log_broker import DROP, LOSE, MOVE, LogCluster
from tests.support.fake_brokers.readers import T0, filled, reader
from tests.support.fake_brokers.scripted import HANG_UP, ScriptedBroker
from tests.support.fake_brokers.senders import QUICK, VALUES, Sender, sender
from tests.support.thorough import seeds
from tests.support.waiting import until

SASL_CONFIGS = {
    "security.protocol": "SASL_PLAINTEXT",
    "sasl.mechanism": "PLAIN",
    "sasl.jaas.config": 'PlainLoginModule required username="ann" password="secret";',
}


def network(*clusters: LogCluster, notices: list[str]) -> Network:
    """Return a Network that bootstraps from the first node of each cluster."""
    addresses = tuple(cluster.nodes[0].address for cluster in clusters)
    return Network(Connection(addresses, QUICK), rng=random.Random(1), notice=notices.append)


@pytest.mark.parametrize("acks", ["all", "1", "0"])
@pytest.mark.slow
def test_sasl_session_expiry_neither_loses_nor_reorders_records(acks: str) -> None:
    """KIP-368: after the end of the session a broker closes the connection at the next request."""
    configs = SASL_CONFIGS | {"acks": acks, "linger.ms": "0", "enable.idempotence": "false"}
    with LogCluster({"t": 1}, session_ms=300, slack_s=6) as cluster:
        sender = Sender(cluster, configs)
        with sender.network:
            sent = 0
            while cluster.nodes[0].connections < 5:
                sender.producer.send("t", None, b"%d" % sent)
                sent += 1
                sender.producer.poll(1)
            sender.producer.flush()
            until(lambda: len(cluster.values()) >= sent, 10, "the records")
            assert cluster.values() == [b"%d" % number for number in range(sent)]
    assert (sender.delivered, sender.failed, sender.notices) == (sent, [], [])


def test_consumer_keeps_reading_after_sasl_session_expiry() -> None:
    with LogCluster({"t": 1}, session_ms=300, slack_s=6) as cluster, reader(cluster, SASL_CONFIGS) as consumer:
        values = filled(cluster)
        consumer.fetcher.assign({T0: 0})
        assert consumer.until(T0, 50) == values
        while cluster.nodes[0].connections < 4:
            consumer.fetcher.poll(100)
        assert filled(cluster) == consumer.until(T0, 100)
    assert consumer.notices == []


@pytest.mark.parametrize("acks", ["all", "0"])
def test_a_connection_closed_between_polls_is_noticed_before_sending(acks: str) -> None:
    later = [0.0]
    with LogCluster({"t": 1}) as cluster:
        sender = Sender(cluster, {"acks": acks}, partial(Network, clock=lambda: time.monotonic() + later[0]))
        with sender.network:
            for value in VALUES[:3]:
                sender.producer.send("t", None, value)
                sender.producer.flush()
                until(lambda value=value: value in cluster.values(), 10, "the record")  # type: ignore[misc]
                cluster.nodes[0].hang_up()
                later[0] += 10
        assert cluster.values() == VALUES[:3]
    assert (sender.delivered, sender.notices) == (3, [])


def test_broker_that_is_also_bootstrap_server_gets_one_connection_at_a_time() -> None:
    with LogCluster({"t": 1}) as cluster:
        broker = cluster.nodes[0]
        with Network(Connection((broker.address,), QUICK | {"reconnect.backoff.ms": "0"})) as client:
            client.start()
            while not client.topology.nodes:
                client.poll(100)
            for _ in range(4):
                broker.hang_up()
                while client.connection_count:
                    client.poll(100)
                client.any_connection()  # tries the node and the bootstrap server in turn
                while client.connection_to(0) is None:
                    client.poll(100)
            assert (broker.connections, client.connection_count) == (5, 1)


def test_idle_connection_dropped_by_a_load_balancer_is_reopened_silently() -> None:
    """The connection only fails when something is sent."""
    later = [0.0]
    with LogCluster({"t": 1}, troubles=[None, DROP]) as cluster:
        sender = Sender(cluster, {}, partial(Network, clock=lambda: time.monotonic() + later[0]))
        with sender.network:
            for value in VALUES[:2]:
                sender.producer.send("t", None, value)
                sender.producer.flush()
                later[0] += 300
        assert cluster.values() == VALUES[:2]
    assert (sender.delivered, sender.notices) == (2, [])


def test_bootstrap_is_retried_if_closed_during_api_versions() -> None:
    """A load balancer closes connections this way while its brokers are offline."""
    notices: list[str] = []
    with LogCluster({"t": 1}) as cluster, network(cluster, notices=notices) as client:
        cluster.nodes[0].away = 3
        client.start()
        assert client.connection_count == 1
    assert notices == [
        f"The broker at {cluster.bootstrap} closed the connection during ApiVersions; trying again\n"
        "Check the port and security.protocol: this may be a TLS listener, or ZooKeeper."
    ]


def test_disconnect_at_first_request_suggests_that_sasl_is_required() -> None:
    notices: list[str] = []
    with ScriptedBroker({"Metadata": HANG_UP}) as broker:
        connection = Connection((broker.address,), {"reconnect.backoff.ms": "1", "retry.backoff.ms": "1"})
        with Network(connection, notice=notices.append) as consumer_network:
            consumer_network.start()
            consumer_network.keep_metadata_of(None)
            while len(notices) < 3:
                consumer_network.poll(10)
    assert [notice.startswith("This port may require SASL") for notice in notices[:3]] == [False, True, False]


def test_bootstrap_skips_an_address_that_closes_the_connection() -> None:
    notices: list[str] = []
    with LogCluster({"t": 1}) as first, LogCluster({"t": 1}) as other, network(first, other, notices=notices) as client:
        first.nodes[0].away = 1000
        client.start()
        assert client.any_connection().address == other.nodes[0].address  # type: ignore[union-attr]
    assert notices == []


def test_bootstrap_fails_if_the_peer_always_closes_the_connection() -> None:
    now = iter(range(1_000))
    with LogCluster({"t": 1}) as cluster:
        cluster.nodes[0].away = 1000
        connection = Connection((cluster.nodes[0].address,), QUICK)
        with (
            Network(connection, clock=lambda: next(now)) as client,
            pytest.raises(HungUp, match="closed the connection"),
        ):
            client.start()


@pytest.mark.parametrize("nodes", [1, 2, 3])
@pytest.mark.parametrize("place", [0, 1, 2])
def test_rebootstrap_tries_every_address_when_all_brokers_are_gone(nodes: int, place: int) -> None:
    """KIP-899: for any number of brokers, and any position of the live bootstrap address."""
    notices: list[str] = []
    with LogCluster({"new": 1}) as living:
        with LogCluster({"old": 1}, nodes=nodes) as gone:
            addresses = [gone.nodes[0].address] * 3
            addresses[place] = living.nodes[0].address
            network = Network(Connection(tuple(addresses), QUICK), rng=random.Random(1), notice=notices.append)
            network._add_connection(-1, network._dialer.open(gone.nodes[0].address, 1000))
            network.keep_metadata_of(None)
            while "old" not in network.topology.topics:
                network.poll(100)
        with network:
            while "new" not in network.topology.topics:
                network.poll(100)


def test_client_rebootstraps_when_the_cluster_has_moved() -> None:
    """KIP-1102."""
    notices: list[str] = []
    with (
        LogCluster({"old": 1}) as before,
        LogCluster({"new": 1}) as after,
        network(before, after, notices=notices) as client,
    ):
        client.start()
        client.keep_metadata_of(None)
        while "old" not in client.topology.topics:
            client.poll(100)
        before.moved = True
        client.refresh_metadata()
        while "new" not in client.topology.topics:
            client.poll(100)
        assert client.topology.nodes[0] == after.nodes[0].address
    assert notices == []


def test_produce_requests_respect_max_request_size() -> None:
    configs = {"max_request_size": "1000", "batch_size": "400", "linger_ms": "60000"}
    with LogCluster({"t": 8}) as cluster, sender(cluster, **configs) as producer:
        for index, value in enumerate(VALUES):
            producer.producer.send("t", None, value, partition=index % 8)
        producer.producer.flush()
        requests = [request for name, _, request in cluster.nodes[0].requests if name == "Produce"]
        sizes = [
            sum(len(partition.records) for topic in request.topic_data for partition in topic.partition_data)
            for request in requests
        ]
    assert 700 < max(sizes) <= 1000


@pytest.mark.parametrize("seed", seeds(2, thorough=5))
def test_sasl_session_expiry_amid_other_faults_causes_no_loss_or_duplicates(seed: int) -> None:
    rng = random.Random(seed)
    troubles = [rng.choice([None, None, None, DROP, LOSE, MOVE, 6, 20]) for _ in range(40)]
    with LogCluster({"t": 3}, nodes=2, troubles=troubles, session_ms=60, throttle_ms=rng.choice([0, 3])) as cluster:
        sender = Sender(cluster, SASL_CONFIGS | {"linger.ms": "0", "batch.size": "30"})
        with sender.network:
            for value in VALUES:
                sender.producer.send("t", None, value)
                sender.producer.poll(rng.choice([0, 0, 1]))
            sender.producer.flush()
        assert sorted(cluster.values(), key=VALUES.index) == VALUES  # type: ignore[arg-type]
        for log in cluster.logs.values():
            assert log.values() == sorted(log.values(), key=VALUES.index)  # type: ignore[arg-type]
    assert (sender.delivered, sender.failed) == (len(VALUES), [])
