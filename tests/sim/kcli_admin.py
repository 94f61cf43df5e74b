"""kcli's admin client on simulated nodes. It blocks, so the simulation runs whenever the client waits."""

import asyncio
import contextlib
import threading
from unittest import mock

from kcli.client.admin.api_codecs import codec, codec_of
from kcli.client.admin.blocking_connection import BlockingConnection, ConnectionBroken, Ports
from kcli.client.admin.kafka_admin import KafkaAdmin
from kcli.client.connection import Connection
from kcli.errors import Unreachable
from kcli_protocol import api
from tests.sim.client import Broken
from tests.sim.nodes import PORT


class SimConnection(BlockingConnection):
    """A connection to a simulated node. It has no socket, and uses the newest version of each API."""

    is_identified = True

    def __init__(self, loop, client, address):
        self._loop = loop
        self._client = client
        self.address = address

    def is_usable(self):
        return True

    def close(self):
        self._client.disconnect()

    def supports(self, name):
        return True

    def version(self, name):
        return api.served_versions(codec(name).key)[1]

    def request(self, requests, timeout_s, limit_s):
        key = codec_of(requests[0]).key
        self._client.use_newest(key)
        self._client.patience_s = timeout_s
        try:
            return [self._loop.run_until_complete(self._client.call(key, request)) for request in requests]
        except Broken as error:
            raise ConnectionBroken(f"The broker at {self.named} did not answer: {error}") from error


class SimAdmin(KafkaAdmin):
    def __init__(self, loop, nodes):
        self._loop = loop
        self._nodes = nodes
        self._node_ids = {(nodes.nodes[broker].host, PORT): broker for broker in nodes.brokers}
        super().__init__(Connection(tuple(self._node_ids), {}), Ports(loop.time, self._sleep))

    def _sleep(self, seconds):
        self._loop.run_until_complete(asyncio.sleep(seconds))

    def _open(self, address, deadline, broker):
        if not self._nodes.nodes[self._node_ids[address]].up.is_set():
            raise Unreachable(f"The broker at {address[0]} refuses the connection")
        return SimConnection(self._loop, self._nodes.client(self._node_ids[address]), address)


@contextlib.contextmanager
def without_threads():
    """Imitate a system that allows no threads, on which the client sends its requests one after the other.

    Servers that run in other threads can still start theirs.
    """
    client_thread = threading.current_thread()
    real_start = threading.Thread.start

    def start(thread):
        if threading.current_thread() is client_thread:
            raise RuntimeError("can't start new thread")
        real_start(thread)

    with mock.patch.object(threading.Thread, "start", start):
        yield
