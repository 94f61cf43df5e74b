"""Runs the commands of kcli's benchmarks on simulated brokers, and observes what these store.

A command blocks, so the simulation runs whenever it waits. Only its networks and the system's clocks are replaced.
"""

import asyncio
import gc
import json
import signal
import socket
import time
from contextlib import contextmanager
from random import Random
from typing import NamedTuple

import pytest
from click.testing import CliRunner

from kcli.cli import run
from kcli.client.model import NewTopic
from kcli.perf import consumer_run, latency_run, log_offsets, produce_and_consume_run, producer_run, share_consumer_run
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages import delete_topics, produce
from kcli_protocol.records import batch, body, build
from tests.sim.client import Broken
from tests.sim.doors import BIRTH_MS
from tests.sim.kcli_admin import SimAdmin, without_threads
from tests.sim.kcli_network import SimNetwork
from tests.sim.loop import SimLoop
from tests.sim.nodes import PORT, SimNodes

TOPIC = "orders"
CLIENT = "kcli"  # the host of the benchmark
TICK_S = 0.05  # the resolution of the client's timers, and of the observed times; a finer one costs CPU time
BATCH_RECORDS = 20  # an application sends a batch to each of its partitions five times a second
APPLICATION_RATE = 100
MODULES_WITH_NETWORKS = (
    consumer_run, latency_run, log_offsets, produce_and_consume_run, producer_run, share_consumer_run,
)  # fmt: skip
PROPERTIES = {
    "offsets.topic.num.partitions": "1",
    "offsets.topic.replication.factor": "1",
    "share.coordinator.state.topic.num.partitions": "1",
    "share.coordinator.state.topic.replication.factor": "1",
    "share.coordinator.state.topic.min.isr": "1",
}


class Outcome(NamedTuple):
    exit_code: int
    data: dict
    stderr: str


class StoredRecord(NamedTuple):
    """The times of a record, in seconds of the simulation. `stored_s` is up to TICK_S late."""

    partition: int
    created_s: float
    stored_s: float


class _LoopTurns:
    """Like Turns, for blocking code in the main thread, which alone can handle signals."""

    def __init__(self, loop):
        self._loop = loop

    def wait(self, awaited):
        return self._loop.run_until_complete(awaited())


class _CoarseNetwork(SimNetwork):
    """Waits for at least a tick. So does every hundredth poll without a timeout, or a busy loop would stop the time."""

    _instant_polls = 0

    def poll(self, timeout_ms):
        self._instant_polls = 0 if timeout_ms else (self._instant_polls + 1) % 100
        if self._instant_polls:
            return super().poll(0)
        return super().poll(max(timeout_ms, 1000 * TICK_S))

    def wake(self):
        self._changed.set()


class _SerialAdmin(SimAdmin):
    """Sends the lookups that follow a run one after the other, since only one thread can run the simulation."""

    @contextmanager
    def within(self, timeout_ms, **options):
        with without_threads(), super().within(timeout_ms, **options):
            yield


class BenchmarkCluster:
    """A controller, and brokers from 1 on. `assignment` has the replicas of each partition of TOPIC."""

    def __init__(self, loop, rng, assignment, topic_configs):
        self.loop = loop
        self._rng = rng
        self.nodes = loop.run_until_complete(self._start(max(map(max, assignment))))
        self.admin = _SerialAdmin(loop, self.nodes)
        with without_threads():
            self.admin.create_topics([NewTopic(TOPIC, assignment=assignment, configs=topic_configs)])
        self.wait(0.2)
        self._topic_id = self._topic.topic_id
        self._stored = [[] for _ in assignment]
        self._clients = {}  # of the application, by broker
        self._offsets = [0] * len(assignment)
        self.start_s = loop.time()
        self._tasks = [loop.create_task(self._observe())]

    async def _start(self, brokers):
        nodes = SimNodes(self._rng, controllers=1, brokers=brokers, properties=PROPERTIES)
        await nodes.up()
        return nodes

    @property
    def _topic(self):
        return self.nodes[0].broker.image.topics[TOPIC]

    def wait(self, seconds):
        self.loop.run_until_complete(asyncio.sleep(seconds))

    def at(self, seconds, action, *arguments):
        """Schedule an action for this many seconds after `start_s`, which is when the first command starts."""
        self.loop.call_at(self.start_s + seconds, action, *arguments)

    # --- faults

    def cut(self, broker, peer="*"):
        """Make a broker silent to a host, or to all as if it were paused. Its connections stay open."""
        self.nodes.network.cut(peer, f"node{broker}")
        self.nodes.network.cut(f"node{broker}", peer)

    def kill(self, broker):
        self._observe_leaders()  # clients may have read what it has stored since the last tick
        self.nodes.crash(broker)

    def delete_topic(self):
        """Delete the topic, and stop the application and the observation of its records."""
        for task in self._tasks:
            task.cancel()
        request = delete_topics.DeleteTopicsRequest([delete_topics.DeleteTopicState(TOPIC)], [TOPIC], 5000)
        client = self.nodes.client(1)
        client.use_newest(ApiKey.DELETE_TOPICS)
        self._tasks.append(self.loop.create_task(client.call(ApiKey.DELETE_TOPICS, request)))

    def mend(self):
        self.nodes.network.mend()

    def interrupt(self):
        signal.raise_signal(signal.SIGINT)

    # --- clients

    def kcli(self, line):
        arguments = [*line.split(), "--json", "--bootstrap-server", f"node1:{PORT}"]
        with CliRunner().isolation() as (out, err, _):
            exit_code = run(arguments, lambda connection: self.admin)
            stdout, stderr = out.getvalue(), err.getvalue().decode()
        assert stdout, stderr
        self.wait(2 * TICK_S)
        return Outcome(exit_code, json.loads(stdout), stderr)

    def network(self, connection, config=None, **options):
        async def create():
            host = self.nodes.network.host(CLIENT)
            return _CoarseNetwork(_LoopTurns(self.loop), host, connection, self._rng, config=config, **options)

        return self.loop.run_until_complete(create())

    def start_application(self, partition, since_s=0.0, until_s=600.0):
        """Produce APPLICATION_RATE records a second to a partition. Those that its leader does not take are dropped."""

        async def produce_steadily():
            for index in range(round((until_s - since_s) * APPLICATION_RATE / BATCH_RECORDS)):
                due_s = self.start_s + since_s + index * BATCH_RECORDS / APPLICATION_RATE
                if due_s >= self.loop.time():
                    await asyncio.sleep(due_s - self.loop.time())
                    await self.produce(partition)

        self._tasks.append(self.loop.create_task(produce_steadily()))

    async def produce(self, partition):
        """Send one batch with acks=1, and return whether it was acknowledged."""
        if (leader := self._topic.partitions[partition].leader) < 0:
            return False
        created_ms = BIRTH_MS + int(1000 * self.loop.time())
        records = build.build([batch.Record(offset, created_ms, None, b"value") for offset in range(BATCH_RECORDS)])
        data = produce.TopicProduceData(TOPIC, self._topic_id, [produce.PartitionProduceData(partition, records)])
        if leader not in self._clients:
            self._clients[leader] = self.nodes.client(leader)
        client = self._clients[leader]
        client.use_newest(ApiKey.PRODUCE)
        try:
            response = await client.call(ApiKey.PRODUCE, produce.ProduceRequest(None, 1, 5000, [data]))
        except Broken:
            return False
        return not response.responses[0].partition_responses[0].error_code

    # --- the stored records

    @property
    def stored(self):
        """The committed records of all partitions, in the order of their creation."""
        return sorted((record for records in self._stored for record in records), key=lambda record: record.created_s)

    async def _observe(self):
        while True:
            await asyncio.sleep(TICK_S)
            self._observe_leaders()

    def _observe_leaders(self):
        for index, state in self._topic.partitions.items():
            if state.leader > 0 and self.nodes.nodes[state.leader].up.is_set() and self.nodes.nodes[state.leader].node:
                self._observe_partition(index, self.nodes[state.leader].broker.partition(TOPIC, index))

    def _observe_partition(self, index, replica):
        while self._offsets[index] < replica.hw:
            data = bytes(replica.log.read(self._offsets[index], 1, replica.hw).data)
            self._offsets[index] = batch.header(data).next_offset
            self._stored[index] += [
                StoredRecord(index, (record.timestamp - BIRTH_MS) / 1000, self.loop.time())
                for record in body.of_batch(data)
            ]


@contextmanager
def benchmark_cluster(assignment, seed=0, topic_configs=None):
    loop = SimLoop(Random(seed))
    gc.disable()  # as in `simulate`
    try:
        cluster = BenchmarkCluster(loop, Random(seed), assignment, topic_configs or {})
        with pytest.MonkeyPatch.context() as patch:
            for module in MODULES_WITH_NETWORKS:
                patch.setattr(module, "Network", cluster.network)
            patch.setattr(time, "monotonic", loop.time)
            patch.setattr(time, "monotonic_ns", lambda: int(loop.time() * 10**9))
            patch.setattr(time, "time_ns", lambda: BIRTH_MS * 10**6 + int(loop.time() * 10**9))
            patch.setattr(socket, "getaddrinfo", lambda *address, **_: pytest.fail(f"{address} is not simulated"))
            yield cluster
        assert not loop.failures
        assert not loop.unretrieved()
    finally:
        loop.bury()
        loop.close()
        gc.enable()
