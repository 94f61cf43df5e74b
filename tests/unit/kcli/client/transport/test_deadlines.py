"""Every wait for a response ends, even if single bytes keep arriving."""

import struct
from collections.abc import Callable
from contextlib import suppress

import pytest

from kcli.client.admin import metrics_listener
from kcli.client.admin.blocking_connection import BlockingConnection, Ports
from kcli.client.connection.routes import DIRECT
from kcli.client.pipeline.handshake import open_connection
from kcli.client.transport import sockets
from kcli.client.transport.deadlines import Deadline, in_seconds
from kcli.errors import Unreachable
from kcli_protocol.messages.metadata import MetadataRequest
from tests.support.fake_brokers.dripping import dripping
from tests.support.server_parts.sasl_frames import VERSIONS, WELCOME, plain

TIMEOUT_S = 0.3
SOME_FRAME = struct.pack(">ii", 400, 0)
TLS = {"security.protocol": "SSL"}
METADATA_ONLY = struct.pack(">hi3h", 0, 1, 3, 0, 13)


def authenticate(port: int) -> object:
    return sockets.open_session(("127.0.0.1", port), plain(), TIMEOUT_S)


def encrypt(port: int) -> object:
    return sockets.open_session(("127.0.0.1", port), TLS, TIMEOUT_S)


def produce_or_consume(port: int) -> object:
    return open_connection(("127.0.0.1", port), {}, TIMEOUT_S)


def administer(port: int) -> object:
    wire = BlockingConnection(("127.0.0.1", port), {}, TIMEOUT_S, TIMEOUT_S, Ports())
    try:
        return wire.request([MetadataRequest(None)], TIMEOUT_S)
    finally:
        wire.close()


def read_metrics(port: int) -> object:
    return metrics_listener.samples(DIRECT, "127.0.0.1", port, ("kafka",), TIMEOUT_S)


@pytest.mark.parametrize(
    ("connect", "begin", "responses", "complaint"),
    [
        (authenticate, SOME_FRAME, [], "did not answer the SASL handshake in time"),
        (authenticate, SOME_FRAME, [VERSIONS, WELCOME], "did not answer the SASL handshake in time"),
        (encrypt, bytes([22, 3, 3, 64, 0]), [], "did not answer the TLS handshake in time"),
        (produce_or_consume, SOME_FRAME, [], "did not answer ApiVersions within 0.3 s"),
        (administer, SOME_FRAME, [], "did not answer ApiVersions within 0.3 s"),
        (administer, SOME_FRAME, [METADATA_ONLY], "did not answer Metadata within 0.3 s"),
        (read_metrics, b"HTTP/1.1 200 OK\r\nX: ", [], "has not sent its metrics within 0.3 s"),
        (read_metrics, b"HTTP/1.1 200 OK\r\n\r\n", [], "has not sent its metrics within 0.3 s"),
    ],
)
def test_response_that_arrives_byte_by_byte_times_out_at_the_deadline(
    connect: Callable[[int], object], begin: bytes, responses: list[bytes], complaint: str
) -> None:
    with dripping(begin, *responses) as port, pytest.raises(Unreachable) as given_up:
        connect(port)
    assert complaint in given_up.value.message


@pytest.mark.parametrize(
    ("seconds", "words"), [(29.6622, "30 s"), (10, "10 s"), (2.5, "2.5 s"), (0.3, "0.3 s"), (9.96, "10 s")]
)
def test_timeouts_in_messages_are_shown_as_rounded_seconds(seconds: float, words: str) -> None:
    assert in_seconds(seconds) == words


@pytest.mark.parametrize(
    ("bytes_per_s", "limit_s", "expected_s"), [(0, 1000, 10), (500, 1000, 19), (5000, 1000, 100), (5000, 30, 30)]
)
def test_arriving_bytes_renew_a_deadline_up_to_its_limit(bytes_per_s: int, limit_s: int, expected_s: int) -> None:
    now_s = 0
    deadline = Deadline(10, lambda: now_s, limit_s)
    with suppress(TimeoutError):
        while now_s < 100:
            now_s += 1
            deadline.left_s()
            deadline.renew(bytes_per_s)
    assert now_s == expected_s
