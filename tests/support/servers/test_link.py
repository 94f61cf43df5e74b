"""The link counts what crosses it, and closes the connection that a test chooses."""

import socket
import struct

import pytest

from tests.support.servers.broker import Broker
from tests.support.servers.link import Link
from tests.support.servers.nodes import HOST


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Broker(tmp_path_factory.mktemp("link")) as node:
        yield node


def exchange(address, *rounds):
    """Send so many ApiVersions requests together in each round, and return the number of responses."""
    responses = 0
    with (
        socket.create_connection((HOST, int(address.partition(":")[2])), 30) as client,
        client.makefile("rb") as stream,
    ):
        for count in rounds:
            client.sendall(b"".join(struct.pack(">ihhih", 10, 18, 0, responses + n, -1) for n in range(count)))
            for _ in range(count):
                if not stream.read(int.from_bytes(stream.read(4))):
                    return responses
                responses += 1
    return responses


def test_requests_that_are_sent_together_take_one_round_trip(node):
    with Link(round_trip_s=0.01, bytes_per_s=100_000) as link:
        assert exchange(link.forward(node.port), 3, 1) == 4
    assert (link.traffic.requests, link.traffic.sent_bytes, link.traffic.round_trips) == (["ApiVersions"] * 4, 56, 3)


def test_only_the_responses_before_the_chosen_request_arrive(node):
    with Link() as link:
        traffic = link.watch(close_after_request=3)
        assert exchange(link.forward(node.port), 5) == 2
    assert (len(traffic.requests), traffic.has_closed) == (3, True)


def test_only_the_chosen_connection_is_closed(node):
    with Link() as link:
        address = link.forward(node.port)
        link.watch(close_connection=2)
        assert exchange(address, 1) == 1
        with socket.create_connection((HOST, int(address.partition(":")[2])), 30) as second:
            assert second.recv(1) == b""
        assert exchange(address, 1) == 1
