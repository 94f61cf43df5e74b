"""Connections to brokers: the errors of unreachable ones, and the length of polls."""

import threading
import time
from functools import partial

from kcli.client.connection import Connection
from kcli.client.pipeline.network import Network
from kcli_protocol.messages import metadata
from tests.support.call_counts import counted_calls
from tests.support.fake_brokers.log_broker import LogCluster
from tests.support.fake_brokers.readers import reader
from tests.support.fake_brokers.scripted import SILENCE, ScriptedBroker

BROKER = metadata.MetadataResponseBroker(7, "127.0.0.1", 1)


def test_unreachable_advertised_address_is_attributed_to_its_broker() -> None:
    with ScriptedBroker({}) as gone:
        pass
    brokers = (metadata.MetadataResponseBroker(7, *gone.address),)
    notices: list[str] = []
    with ScriptedBroker({"Metadata": metadata.MetadataResponse(brokers=brokers)}) as first:
        where = "{}:{}".format(*first.address)
        with Network(Connection((first.address,), {}), notice=notices.append) as network:
            network.start()
            network.keep_metadata_of([])
            while not notices:
                network.connection_to(7)
                network.poll(100)
    assert notices[0] == (
        f"No broker answers at 127.0.0.1:{gone.address[1]} "
        f"(the address of broker 7, as the broker at {where} reports it); trying again"
    )
    assert "advertised.listeners" in notices[1]


def test_stale_metadata_causes_no_busy_polling_while_throttled() -> None:
    """KIP-219: a throttled client must wait without using CPU."""
    throttled = metadata.MetadataResponse(throttle_time_ms=1_000, brokers=(BROKER,))
    with ScriptedBroker({"Metadata": throttled}) as broker:
        configs = {"metadata.max.age.ms": "50"}
        with Network(Connection((broker.address,), configs)) as network:
            network.start()
            network.keep_metadata_of([])
            while not network.throttled:
                network.poll(100)
            ends = time.monotonic() + 0.3
            polls = 0
            while time.monotonic() < ends:
                network.poll(1000 * (ends - time.monotonic()))
                polls += 1
    assert polls <= 5


def test_new_connection_stays_open_if_the_wakeup_socket_is_full() -> None:
    """It fills up when hundreds of connections open between two polls."""
    with ScriptedBroker({"Metadata": SILENCE}) as broker, Network(Connection((broker.address,), {})) as network:
        for _ in range(10_000):
            network.wake()
        network.topology.nodes[7] = broker.address
        earlier_threads = set(threading.enumerate())
        assert network.connection_to(7) is None
        for thread in set(threading.enumerate()) - earlier_threads:
            if "_open_in_thread" in thread.name:
                thread.join()
        network.poll(0)
        assert network.connection_to(7) is not None


def test_a_long_pass_without_a_poll_checks_once_for_closed_connections() -> None:
    now_s = 1.0
    with (
        LogCluster({"t": 3}, nodes=3) as cluster,
        reader(cluster, network=partial(Network, clock=lambda: now_s)) as consumer,
    ):
        consumer.until_known()
        now_s += 5
        with counted_calls() as calls:
            for partition in range(100):
                consumer.network.connection_to(partition % 3)
    assert calls["BrokerConnection.receive"] == 3
