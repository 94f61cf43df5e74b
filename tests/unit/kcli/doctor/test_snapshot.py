"""The logins of a snapshot, and the certificates that it reads."""

import ssl
import time
from datetime import UTC, datetime
from functools import partial

import pytest

from kcli.client.admin import KafkaAdmin
from kcli.client.admin.blocking_connection import Ports
from kcli.client.connection import Connection
from kcli.client.connection.cluster_pin import ClusterPin
from kcli.cluster import certificate_authority
from kcli.doctor import plan, reachability, render
from kcli.doctor.snapshot import take_snapshot
from tests.sim.kcli_admin import without_threads
from tests.support.fake_brokers.log_broker import LogCluster
from tests.support.server_parts.sasl_frames import plain

AUTHORITY = certificate_authority.create("tests")
ISSUED_AT = datetime.fromtimestamp(time.time_ns() // 10**9, UTC)
EXPIRY_MS = (ISSUED_AT + certificate_authority.LIFETIME).timestamp() * 1000
TLS = {
    "security.protocol": "SASL_SSL",
    "ssl.truststore.type": "PEM",
    "ssl.truststore.certificates": AUTHORITY.certificate,
}
LOGIN_PARTS = plan.parts_needed(["login"])
connect = partial(KafkaAdmin, ports=Ports(clock=lambda: 0.0))  # nothing times out


@pytest.fixture
def cluster(tmp_path):
    keystore = tmp_path / "node.pem"
    keystore.write_text(certificate_authority.issue(AUTHORITY, "node", ["127.0.0.1"], ISSUED_AT))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(keystore)
    with LogCluster({"t": 3}, nodes=3, session_ms=3_600_000, checks_clients=True) as cluster:
        for node in cluster.nodes:
            node.tls_context = context
        yield cluster


@pytest.fixture
def connection(cluster):
    return Connection((cluster.nodes[0].address,), plain() | TLS, pin=ClusterPin())


def test_each_snapshot_reads_the_certificates_with_one_login_for_each_broker(cluster, connection):
    for count in (1, 2):
        snapshot = take_snapshot(connect, connection, LOGIN_PARTS)
        assert (snapshot.certificates, snapshot.unknown) == (dict.fromkeys(range(3), EXPIRY_MS), {})
        assert [node.connections for node in cluster.nodes] == [count] * 3


def test_queries_use_the_connections_of_finished_queries(cluster, connection):
    with without_threads():
        take_snapshot(connect, connection, plan.parts_needed(plan.DEFAULT_CHECKS))
    assert all("ListOffsets" in [name for name, _, _ in node.requests] for node in cluster.nodes)
    assert [node.connections for node in cluster.nodes] == [1, 1, 1]


def test_certificates_that_no_connection_has_shown_get_their_own(connection):
    snapshot = take_snapshot(connect, connection, [plan.BROKERS])
    assert reachability.certificates(snapshot, connection) == dict.fromkeys(range(3), EXPIRY_MS)


def test_the_certificate_of_a_live_broker_that_does_not_respond_is_unknown(cluster, connection):
    cluster.nodes[2].away = 1000
    pauses = []
    ports = Ports(clock=lambda: sum(pauses), sleep=pauses.append)
    with without_threads():
        snapshot = take_snapshot(partial(KafkaAdmin, ports=ports), connection, LOGIN_PARTS)
    assert (snapshot.certificates.keys(), snapshot.unknown) == ({0, 1}, {plan.CERTIFICATES: ("broker 2: no answer",)})


def test_a_certificate_that_cannot_be_read_is_unknown(cluster, connection):
    """Broker 0 responds, but the newer metadata of broker 1 has another address for it, which closes connections."""
    new_address = cluster.advertised.pop()
    cluster.nodes[2].away = 1

    def move_broker(name, peer, frame):
        cluster.advertised[0] = new_address
        cluster.metadata_offset = 1
        peer.sendall(frame)

    cluster.nodes[1].send = move_broker
    with without_threads():
        snapshot = take_snapshot(connect, connection, LOGIN_PARTS)
    assert snapshot.certificates == {1: EXPIRY_MS}
    assert [*render.unknown(snapshot)] == ["Unknown: certificates. broker 0: no answer"]
