"""Admin clients that share their connections log in less often, and notice the same faults."""

import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from types import SimpleNamespace

import pytest

from kcli.client.admin import KafkaAdmin
from kcli.client.admin.blocking_connection import OPEN_CONNECTIONS, BlockingConnection, Ports
from kcli.client.admin.broker_connections import DEFAULT_CONNECT_TIMEOUT_MS
from kcli.client.admin.connection_pool import ConnectionPool
from kcli.client.connection import Connection
from kcli.client.connection.cluster_pin import ClusterPin
from kcli.client.connection.routes import CONNECT_TO, format_address
from kcli.client.model import TopicPartition
from kcli.client.transport.cluster_check import WrongBroker
from kcli.errors import ClusterChanged, WrongRule
from kcli_protocol.special_timestamps import LATEST
from tests.support.fake_brokers.log_broker import LogCluster
from tests.support.server_parts.sasl_frames import plain

ENDS = {TopicPartition("t", 0): LATEST, TopicPartition("t", 1): LATEST}


@pytest.fixture(params=[True, False], ids=["Kafka 4.4", "older"])
def cluster(request):
    with LogCluster({"t": 2}, nodes=2, session_ms=3_600_000, checks_clients=request.param) as cluster:
        yield cluster


@pytest.fixture
def clock():
    """The time of the clients, which only a test advances."""
    return SimpleNamespace(now_s=0.0)


@pytest.fixture
def client(cluster, clock):
    """A function that creates the clients of one pool."""
    connection = Connection((cluster.nodes[0].address,), plain(), pin=ClusterPin())

    def create(**changes):
        admin = KafkaAdmin(connection._replace(**changes), Ports(lambda: clock.now_s))
        admin.share_connections(pool)
        return admin

    with closing(ConnectionPool()) as pool:
        yield create


def read_ends(admin):
    with admin:
        return [position.offset for position in admin.list_offsets(ENDS).values()]


def logins(cluster):
    return [node.connections for node in cluster.nodes]


def test_a_second_client_needs_one_round_trip_in_place_of_a_login(cluster, client):
    with client() as first, client() as second:
        first.list_offsets(ENDS)
        cluster.nodes[1].requests.clear()
        for admin in (second, first, second):
            admin.list_offsets(ENDS)
    assert logins(cluster) == [1, 1]
    assert [name for name, _, _ in cluster.nodes[1].requests] == ["ApiVersions", *["ListOffsets"] * 3]


def test_slow_queries_block_no_other(cluster, client):
    all_arrived = threading.Barrier(4)

    def respond_together(name, peer, frame):
        if name == "ListOffsets":
            all_arrived.wait(20)
        peer.sendall(frame)

    read_ends(client())
    cluster.nodes[1].send = respond_together
    with ThreadPoolExecutor(4) as threads:
        assert [*threads.map(read_ends, [client() for _ in range(4)])] == [[0, 0]] * 4


def test_a_third_call_waits_for_a_connection_instead_of_logging_in(cluster):
    address = cluster.nodes[0].address

    def third_call():
        with pool.turn_at(address):
            return pool.take(address)

    with (
        closing(ConnectionPool(longest_wait_s=60)) as pool,
        closing(BlockingConnection(address, plain(), 60, 60, Ports())) as connection,
        ThreadPoolExecutor() as threads,
    ):
        pool.record_login(connection, duration_s=60)
        with pool.turn_at(address), pool.turn_at(address):
            result = threads.submit(third_call)
            pool.put(connection)
        assert result.result() is connection


def test_a_broker_that_begins_to_hang_gets_only_the_timeout_of_a_new_connection(cluster, client, clock):
    def respond_late(name, peer, frame):
        clock.now_s += DEFAULT_CONNECT_TIMEOUT_MS / 1000 + 1
        peer.sendall(frame)

    read_ends(client())
    cluster.nodes[1].send = respond_late
    with client() as admin:
        assert "did not answer ApiVersions" in admin.api_versions([1])[1].message


def test_a_bootstrap_server_that_begins_to_hang_gets_no_query(cluster, client):
    read_ends(client())
    cluster.nodes[0].send = lambda name, peer, frame: None
    cluster.nodes[0].requests.clear()
    with client(bootstrap=tuple(cluster.advertised)) as admin:
        assert admin.describe_cluster().id == "c"
    assert "Metadata" not in [name for name, _, _ in cluster.nodes[0].requests]


def test_a_closed_connection_is_replaced(cluster, client):
    read_ends(client())
    cluster.nodes[1].hang_up()
    assert (read_ends(client()), logins(cluster)) == ([0, 0], [1, 2])


def test_idle_connections_take_at_most_half_of_the_file_descriptors(cluster, monkeypatch):
    address = cluster.nodes[0].address
    limit = 2 * (len(OPEN_CONNECTIONS) + 2)
    monkeypatch.setattr("os.sysconf", lambda name: limit)
    connections = [BlockingConnection(address, plain(), 60, 60, Ports()) for _ in range(4)]
    with closing(ConnectionPool()) as pool:
        for connection in connections:
            pool.put(connection)
        assert [connection.is_usable() for connection in connections] == [False, False, True, True]
    assert not any(connection.is_usable() for connection in connections)


def test_a_throttled_connection_is_not_passed_on(cluster, client):
    with client() as admin:
        admin.list_offsets(ENDS)
        cluster.throttle_ms = 1
        admin.list_offsets(ENDS)
    cluster.throttle_ms = 0
    assert (read_ends(client()), logins(cluster)) == ([0, 0], [2, 2])


def test_a_client_of_another_cluster_sends_no_query_on_a_shared_connection(client):
    read_ends(client())
    with client(pin=ClusterPin("other")) as admin, pytest.raises(ClusterChanged):
        admin.describe_features()


@pytest.mark.parametrize("cluster", [True], indirect=True)
def test_a_shared_connection_does_not_pass_for_another_broker(cluster, client):
    cluster.advertised[1] = cluster.advertised[0]
    with client() as admin:
        admin.api_versions([0])
        assert isinstance(admin.api_versions([1])[1], WrongBroker)


def test_a_rule_is_verified_on_a_shared_connection(cluster, client):
    first, second = cluster.advertised
    configs = {**plain(), CONNECT_TO: f"{format_address(second)}={format_address(first)}"}
    with client(bootstrap=(second,), configs=configs) as admin, pytest.raises(WrongRule):
        admin.api_versions([1])
