"""Fetch responses that are late, or arrive slowly: the size of the next fetch, and the idle timeouts of readers."""

import queue
import socket
from functools import partial

import pytest

from kcli.client.consumer.fetch_sizer import FIRST_FETCH_BYTES
from kcli.client.pipeline.client_configs import FetchConfig
from kcli.client.pipeline.network import NEVER, Network
from kcli.errors import Unreachable
from kcli.records.ranges.offset_range import OffsetRange
from kcli.records.ranges.reader import RangeReader
from tests.support.fake_brokers.log_broker import LogCluster
from tests.support.fake_brokers.readers import T0, batch, reader

VALUE = bytes(400_000)


class SlowLink:
    """Holds back a broker's Fetch responses until the test sends them. Only the test advances the client's clock."""

    def __init__(self, broker):
        self.passed_s = 1.0
        self.step_s = 0  # passes whenever the client reads its clock
        self.network = partial(Network, clock=self._clock)
        self._responses = queue.SimpleQueue()
        broker.send = lambda name, peer, frame: (
            self._responses.put((peer, frame)) if name == "Fetch" else peer.sendall(frame)
        )

    def _clock(self):
        self.passed_s += self.step_s
        return self.passed_s

    def begin_response(self, consumer, poll):
        """Call `poll` until the client has received the beginning of the next response."""
        while self._responses.empty():
            poll(1)
        self._peer, self._frame = self._responses.get()
        self._peer.sendall(self._frame[:20])
        while not consumer.network.connection_to(0).arrived_bytes:
            poll(1)

    def finish_response(self, consumer):
        for start in range(20, len(self._frame), 10_000):
            self._peer.sendall(self._frame[start : start + 10_000])
            consumer.network.poll(0)
        while consumer.network.connection_to(0).arrived_bytes:
            consumer.network.poll(1)

    def cut(self):
        self._peer.shutdown(socket.SHUT_RDWR)


@pytest.fixture
def cluster():
    with LogCluster({"t": 1}) as cluster:
        cluster.logs[T0].append(batch([VALUE]))
        yield cluster


@pytest.fixture
def link(cluster):
    return SlowLink(cluster.nodes[0])


@pytest.fixture
def consumer(cluster, link):
    with reader(cluster, {"request.timeout.ms": "300000"}, link.network) as consumer:
        consumer.until_known()
        yield consumer


@pytest.mark.parametrize(
    ("wait_s", "transfer_s", "next_bytes"),
    [
        (0, 4, FIRST_FETCH_BYTES),  # a narrow link
        (0, 1.25, 640_000),
        (4, 0.5, 800_000),  # a slow broker
        (4, 0, 800_000),  # the same, or a caller that was busy while the response arrived
        (0, 0.1, 8_000_000),
    ],
)
def test_the_size_of_the_next_fetch(cluster, link, consumer, wait_s, transfer_s, next_bytes):
    consumer.fetcher.assign({T0: 0})
    consumer.fetcher.poll(0)
    link.passed_s += wait_s
    link.begin_response(consumer, consumer.fetcher.poll)
    link.passed_s += transfer_s
    link.finish_response(consumer)
    link.begin_response(consumer, consumer.fetcher.poll)
    sizes = [request.max_bytes for name, _, request in cluster.nodes[0].requests if name == "Fetch"]
    assert sizes == pytest.approx([FIRST_FETCH_BYTES, next_bytes], rel=0.01)


def test_an_idle_timeout_waits_only_for_a_response_that_began_in_time(link, consumer):
    fetcher = consumer.fetcher
    fetcher.assign({T0: 0})
    link.passed_s = 5
    link.begin_response(consumer, fetcher.poll)
    link.passed_s = 20
    assert (fetcher.idle_wait_ms(4000), fetcher.idle_wait_ms(6000) > 0, fetcher.idle_wait_ms(21_000)) == (0, True, 1000)
    link.finish_response(consumer)
    assert (fetcher.idle_wait_ms(6000), fetcher.first_byte_ms, fetcher.held_bytes > len(VALUE)) == (0, NEVER, True)


def overdue_range_reader(link, consumer):
    """Return a reader whose timeout of 60 s has expired within a poll, while a response is arriving."""
    ranges = RangeReader(consumer.network, FetchConfig.of({}), [OffsetRange(*T0, 0, 1)])
    link.begin_response(consumer, ranges.poll)
    link.step_s = 1
    while link.passed_s < 200:
        assert ranges.poll(0) == []
    link.step_s = 0
    return ranges


def test_a_range_is_read_although_its_response_outlasts_the_timeout(link, consumer):
    ranges = overdue_range_reader(link, consumer)
    link.finish_response(consumer)
    assert [value for fetched in ranges for value in fetched.values()] == [VALUE]


def test_a_range_fails_if_the_awaited_response_is_cut_off(link, consumer):
    ranges = overdue_range_reader(link, consumer)
    link.cut()
    with pytest.raises(Unreachable, match="No records of t-0 have arrived for 60 s"):
        list(ranges)


def test_the_beginning_of_a_response_shows_that_its_partitions_are_served(link, consumer):
    consumer.fetcher.assign({T0: 0})
    link.begin_response(consumer, consumer.fetcher.poll)
    assert consumer.fetcher.served_ms() == {T0: consumer.network.now_ms()}
