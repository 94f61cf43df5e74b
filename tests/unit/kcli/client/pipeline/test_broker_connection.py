"""A broker connection: framing with any frame and read sizes, peers that are not brokers, and TLS."""

import select
import socket
import struct
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress

import pytest

from kcli.client.connection import Connection
from kcli.client.pipeline.api_versions import THROTTLED_FROM, VERSIONS, api_name
from kcli.client.pipeline.broker_connection import (
    STAGING_BYTES,
    BrokerConnection,
    BrokerVersions,
    Malformed,
    monotonic_ms,
)
from kcli.client.pipeline.handshake import open_connection
from kcli.client.pipeline.meter import CLIENT, Meter
from kcli.client.pipeline.network import Network
from kcli.errors import BrokerError, Failure, Unreachable
from kcli_protocol import api, frames
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages.api_versions import ApiVersion, ApiVersionsResponse, FinalizedFeatureKey
from kcli_protocol.messages.metadata import MetadataRequest, MetadataRequestTopic
from tests.support.fake_brokers.log_broker import LogCluster
from tests.support.fake_brokers.scripted import HANG_UP, SILENCE, ScriptedBroker

VERSION = 7  # its header has no tags


@contextmanager
def linked(
    now_ms: Callable[[], float] = monotonic_ms, spoken: Mapping[int, tuple[int, int]] | None = None
) -> Iterator[tuple[BrokerConnection, socket.socket]]:
    ours, theirs = socket.socketpair()
    with ours, theirs:
        # Tests send whole responses before they read them, and the buffers of macOS have only 8 kB.
        for end in (ours, theirs):
            end.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 200_000)
            end.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 200_000)
        yield (
            BrokerConnection(ours, ("h", 1), "me", BrokerVersions(spoken or {ApiKey.FETCH: (4, 17)}, {}), now_ms),
            theirs,
        )


def frame(correlation: int, body: bytes) -> bytes:
    return struct.pack(">ii", len(body) + 4, correlation) + body


def send_requests(link: BrokerConnection, count: int) -> list[bytes | None]:
    """Send `count` requests, and return the list that will collect their responses."""
    responses: list[bytes | None] = []

    def on_responses(received) -> None:
        responses.extend(None if response is None else bytes(response) for response in received)

    for _ in range(count):
        link.request_encoded(ApiKey.FETCH, VERSION, [[b"body"]], 1000, on_responses)
    link.flush()
    return responses


@pytest.mark.parametrize("piece", [1, 3, 1000, 1 << 20])
def test_responses_are_reassembled_from_reads_of_any_size(piece: int) -> None:
    bodies = [b"", b"a", b"b" * 100, b"c" * STAGING_BYTES, b"", b"d" * (STAGING_BYTES // 2), b"e" * 200_000, b"f"]
    stream = b"".join(frame(number, body) for number, body in enumerate(bodies, 1))
    if piece < 1000:
        stream, bodies = stream[: 12 + 9 + 108], bodies[:3]
    with linked() as (link, broker):
        responses = send_requests(link, len(bodies))
        broker.setblocking(False)
        while stream:
            with suppress(BlockingIOError):
                stream = stream[broker.send(stream[:piece]) :]
            link.receive()
        assert responses == bodies


@pytest.mark.parametrize("piece", [7, 1000, 70_000])
def test_many_small_responses_are_reassembled_from_any_reads(piece: int) -> None:
    bodies = [bytes([number % 256]) * (number % 90) for number in range(3000)]
    stream = b"".join(frame(number, body) for number, body in enumerate(bodies, 1))
    with linked() as (link, broker):
        responses = send_requests(link, len(bodies))
        for at in range(0, len(stream), piece):
            broker.sendall(stream[at : at + piece])
            link.receive()
        assert responses == bodies


def test_responses_that_arrive_with_a_rejection_are_not_lost() -> None:
    def reject(_bodies) -> None:
        raise Failure("The commit is denied")

    with linked() as (link, broker):
        link.request_encoded(ApiKey.FETCH, VERSION, [[]], 1000, reject)
        responses = send_requests(link, 2)
        broker.sendall(frame(1, b"commit") + frame(2, b"heartbeat"))
        with pytest.raises(Failure, match="The commit is denied"):
            link.receive()
        broker.sendall(frame(3, b"leave"))
        link.receive()
        assert responses == [b"heartbeat", b"leave"]


def test_receive_buffer_is_not_reused_while_an_earlier_response_references_it() -> None:
    """Consecutive large responses reuse the same buffer."""
    held: list[memoryview] = []
    bodies = [bytes([number]) * 100_000 for number in range(6)]
    with linked() as (link, broker):
        for number, body in enumerate(bodies, 1):
            link.request_encoded(ApiKey.FETCH, VERSION, [[]], 1000, held.extend)
            broker.sendall(frame(number, body))
            while len(held) < min(number, 3):
                link.receive()
            assert held == bodies[max(number - 3, 0) : number]
            if number >= 3:
                held.pop(0)


def test_meter_counts_socket_reads_and_writes() -> None:
    with linked() as (link, broker):
        link.meter = Meter(lambda: 0.0)
        send_requests(link, 2)  # in one write
        for number in (1, 2):
            broker.sendall(frame(number, b""))
            link.receive()
        assert link.meter.rows[CLIENT, "operation"].times == 3


def test_topic_name_too_long_to_encode_is_rejected() -> None:
    with (
        linked(spoken={ApiKey.METADATA: (0, 13)}) as (link, _),
        pytest.raises(BrokerError, match="do not fit into a request"),
    ):
        link.request(ApiKey.METADATA, MetadataRequest([MetadataRequestTopic(name=40_000 * "x")]), 1000, [].append)


def test_requests_are_framed_and_numbered() -> None:
    with linked() as (link, broker):
        send_requests(link, 2)
        head = struct.pack(">hh", ApiKey.FETCH, VERSION)
        expected = b"".join(
            struct.pack(">i", 16) + head + struct.pack(">ih", number, 2) + b"me" + b"body" for number in (1, 2)
        )
        assert broker.recv(1000) == expected
        assert link.in_flight == 2


def test_bytes_that_the_socket_does_not_accept_are_sent_later() -> None:
    with linked() as (link, broker):
        body = bytes(range(256)) * 20_000
        link.request_encoded(ApiKey.FETCH, VERSION, [[body[:1000], body[1000:]]], 1000, None)
        link.flush()
        assert link.has_unsent_data
        got = b""
        while link.has_unsent_data or select.select([broker], [], [], 0)[0]:
            got += broker.recv(1 << 20)
            link.flush()
        assert got.endswith(body)
        assert len(got) == len(body) + 16
        assert link.in_flight == 0  # it expects no response


def test_nothing_is_sent_while_the_connection_is_throttled() -> None:
    """KIP-219. While throttled, neither sent nor queued requests time out."""
    now = [1000.0]
    with linked(lambda: now[0]) as (link, broker):
        send_requests(link, 2)
        broker.recv(1000)
        link.mute(300)
        assert (link.muted_until_ms, link.next_deadline_ms) == (1300, 1300)
        now[0] = 1100
        link.mute(100)  # within the existing throttle time
        link.request_encoded(ApiKey.FETCH, VERSION, [[b"body"]], 1150, lambda response: None)
        link.flush()
        assert select.select([broker], [], [], 0)[0] == []
        for number in (1, 2):
            broker.sendall(frame(number, b""))
        link.receive()
        assert link.next_deadline_ms == 1350
        link.muted_until_ms = 0.0
        link.flush()
        assert len(broker.recv(1000)) == 20


@pytest.mark.parametrize(
    ("key", "version"), [(key, version) for key in VERSIONS for version in {VERSIONS[key][0], THROTTLED_FROM[key]}]
)
def test_throttle_time_in_any_response_mutes_the_connection(key: int, version: int) -> None:
    """Older brokers delayed their response instead. The versions match `shouldClientThrottle` in Kafka's clients."""
    request, response = api.request_struct(key, version).make(), api.response_struct(key, version).make()
    if hasattr(response, "throttle_time_ms"):
        response.throttle_time_ms = 70
    responses = []
    with linked(lambda: 0.0, {key: VERSIONS[key]}) as (link, broker):
        link.request(key, request, 1000, responses.append, newest=version)
        body = api.encode_response(key, version, response)
        broker.sendall(frames.response_frame(1, api.header_versions(key, version)[1], body))
        link.receive()
        assert link.muted_until_ms == (70 if version >= THROTTLED_FROM[key] else 0), api_name(key)
    assert [type(response) for response in responses] == [type(response)]


def test_dropped_connection_notifies_all_pending_requests() -> None:
    with linked() as (link, _):
        responses = send_requests(link, 2)
        link.drop()
        assert responses == [None, None]


def test_connection_closed_by_broker_raises_connection_error() -> None:
    with linked() as (link, broker):
        send_requests(link, 1)
        broker.close()
        with pytest.raises(ConnectionError):
            link.receive()


@pytest.mark.parametrize("stream", [frame(99, b""), b"HTTP/1.1 400 Bad Request", struct.pack(">i", -1), bytes(4)])
def test_bad_frame_or_correlation_id_raises_malformed(stream: bytes) -> None:
    with linked() as (link, broker):
        send_requests(link, 1)
        broker.sendall(stream)
        with pytest.raises(Malformed):
            link.receive()


@pytest.mark.parametrize(
    ("response", "words"),
    [
        (SILENCE, "did not answer ApiVersions within 0.2 s"),
        (HANG_UP, "closed the connection during ApiVersions"),
        (b"HTTP/1.1 400 Bad Request", "does not speak Kafka's protocol"),
        (b"SSH-2.0-OpenSSH_9.2p1 Debian-2+deb12u3\r\n", "does not speak Kafka's protocol"),
    ],
)
def test_peer_without_a_valid_api_versions_response_is_reported(response: object, words: str) -> None:
    with ScriptedBroker({"ApiVersions": response}) as broker, pytest.raises(Failure, match=words) as failure:
        open_connection(broker.address, {}, 0.2)
    assert isinstance(failure.value, Unreachable) or isinstance(response, bytes)


def test_a_tls_alert_in_place_of_a_response_points_to_the_security_protocol() -> None:
    alert = bytes.fromhex("15030300020250")
    with ScriptedBroker({"ApiVersions": alert}) as broker, pytest.raises(Failure) as failure:
        open_connection(broker.address, {}, 5)
    assert failure.value.advice == "Check the port and security.protocol: this may be a TLS listener, or ZooKeeper."


def test_bootstrap_uses_the_first_reachable_broker() -> None:
    with LogCluster({}) as gone:
        pass
    with LogCluster({"t": 1}) as cluster:
        both = (gone.nodes[0].address, cluster.nodes[0].address)
        with Network(Connection(both, {})) as network:
            network.start()
            network.keep_metadata_of(None)
            while "t" not in network.topology.topics:
                network.poll(1000)


# --- TLS


def test_api_versions_is_retried_with_v0_for_an_old_broker() -> None:
    unknown = struct.pack(">iihi", 10, 0, 35, 0)
    responses = iter([unknown, ApiVersionsResponse(api_keys=[ApiVersion(ApiKey.FETCH, 4, 11)])])
    with ScriptedBroker({"ApiVersions": lambda request: next(responses)}) as broker:
        link = open_connection(broker.address, {}, 5)
        link.close()
        assert [version for _, version, _ in broker.requests] == [3, 0]
        assert (link.version(ApiKey.FETCH), link.features) == (11, {})


def test_finalized_feature_levels_are_read_from_api_versions() -> None:
    response = ApiVersionsResponse(
        api_keys=[ApiVersion(ApiKey.FETCH, 4, 11)],
        finalized_features=[FinalizedFeatureKey("transaction.version", 2, 1)],
    )
    with ScriptedBroker({"ApiVersions": response}) as broker:
        link = open_connection(broker.address, {}, 5)
        link.close()
        assert link.features == {"transaction.version": 2}


@pytest.mark.parametrize(
    ("arrived", "deadline_ms"),
    [(frame(1, b"response"), 1900), (frame(1, bytes(9000))[:5000], 1900), (frame(1, bytes(9000))[:50], 1050)],
    ids=["the previous response", "a good part", "a drip"],
)
def test_what_arrives_renews_the_deadline(arrived: bytes, deadline_ms: int) -> None:
    now_ms = 0.0
    with linked(lambda: now_ms) as (link, broker):
        link.request_encoded(ApiKey.FETCH, VERSION, [[b"first"], [b"second"]], 1000, lambda bodies: None)
        now_ms = link.received_ms = 900
        broker.sendall(arrived)
        link.receive()
        assert link.next_deadline_ms == deadline_ms
