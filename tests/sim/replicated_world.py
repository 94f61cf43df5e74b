"""A seeded simulation of a replicated cluster: whole nodes, producers, consumers, crashes, clean stops and cut links.

    report = run(seed)      # raises AssertionError on an anomaly; the same seed gives the same trace

Topics have three replicas and min.insync.replicas=2; producers use acks=all. At the end the history checker verifies
that no acknowledged record is lost or duplicated and that offsets do not change. All replicas must have the same bytes.
"""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import dataclass
from functools import partial
from random import Random
from typing import NamedTuple

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import NO_LEADER, BrokerEpoch, LeaderEpoch, NodeId, TopicId
from kcli_protocol.messages.create_topics import CreatableTopic, CreatableTopicConfig, CreateTopicsRequest
from kcli_protocol.special_timestamps import EARLIEST, LATEST
from kcli_server.broker.partitions.partition import Partition
from kcli_server.metadata.image import Image
from kcli_server.ports import Network
from tests.sim import quorum_world
from tests.sim.actors import Consumer, Place, Producer, Scene, end_of
from tests.sim.client import Broken, Client, Connection
from tests.sim.nodes import PORT, SimNodes
from tests.sim.quorum_world import HEAL_S, WatchedNode, Witness
from tests.sim.story import no_trace
from tests.support.workloads import history
from tests.support.workloads.history import FINAL, Event

TOPICS = {
    "plain": {"min.insync.replicas": "2"},
    "rolling": {"min.insync.replicas": "2", "segment.bytes": "1048576", "segment.ms": "700"},
}
PLACES = tuple(Place(topic, index) for topic in TOPICS for index in range(2))
PROPERTIES = {
    "replica.lag.time.max.ms": "3000",
    "replica.fetch.wait.max.ms": "200",
    "broker.session.timeout.ms": "3000",
    "broker.heartbeat.interval.ms": "500",
    "unclean.recovery.timeout.ms": "60000",  # no replica stays away for as long
}
# Half of a simulation's cost is idle nodes that poll one another.
QUIET = PROPERTIES | {
    "replica.fetch.wait.max.ms": "1000",
    "broker.heartbeat.interval.ms": "1000",
    "metadata.max.idle.interval.ms": "5000",
}
HW_PROPAGATION_S = 2  # how long followers may take to learn the last high watermark
PATIENCE_S = 6.0  # the clients' timeout: a little longer than a broker takes to report a request timeout
FIRST_EPOCH_VERSION = 4  # of ListOffsets: older versions have no leader epoch, so they cannot detect a deposed leader


@dataclass
class Report(quorum_world.Report):
    records: int = 0
    read: int = 0
    elections: int = 0


class Led(NamedTuple):
    """The metadata of one partition. leads: whether it has a leader; host: the leader's host, or any host."""

    epoch: LeaderEpoch
    host: str
    leads: bool


class LeaderClient(Client):
    """A client that finds the leader of one partition.

    Like a Kafka client, it never goes back to an older leader epoch than it has seen (KIP-320): a leader that does not
    know yet that it was deposed would return stale data.
    """

    patience_s = PATIENCE_S

    def __init__(self, network: Network, rng: Random, find: Callable[[], Led]) -> None:
        self._led = find()
        super().__init__(network, rng, self._led.host, PORT)
        self._find = find

    @property
    def metadata_epoch(self) -> int:
        return self._led.epoch

    def look(self) -> bool:
        latest = self._find()
        if latest.epoch >= self._led.epoch:
            self._led = latest
            if latest.host != self._host:
                self.disconnect()
                self._host = latest.host
        return self._led.leads

    async def _connected(self) -> Connection:
        self.look()
        connection = await super()._connected()
        if self._spoken[ApiKey.LIST_OFFSETS][1] >= FIRST_EPOCH_VERSION:
            self._versions.setdefault(
                ApiKey.LIST_OFFSETS, self._rng.randint(FIRST_EPOCH_VERSION, self._spoken[ApiKey.LIST_OFFSETS][1])
            )
        return connection


class World(quorum_world.World):
    def __init__(self, seed: int, seconds: float, trace: Callable[[str], None]) -> None:
        super().__init__(seed, seconds, trace)
        self.rng = Random(seed)
        self.report: Report = Report(seed)
        self.witness = WatchedNode.witness = Witness(trace=trace)
        shape = self.rng.choice([{"combined": 3}, {"combined": 3}, {"combined": 3, "brokers": 1}])
        self.nodes = SimNodes(self.rng, **shape, properties=QUIET, trace=trace, make=WatchedNode)
        self.topics = TOPICS
        self.events: list[Event] = []
        self._actors: list[asyncio.Task[None]] = []
        self._scenes: list[Scene] = []
        self._wound: tuple[NodeId, BrokerEpoch] | None = None  # the broker that lost power, and its broker epoch

    @property
    def places(self) -> tuple[Place, ...]:
        return tuple(place for place in PLACES if place.topic in self.topics)

    async def run(self) -> quorum_world.Report:
        self.nodes.randomize_hardware()
        await self.nodes.up()
        for name, config in self.topics.items():
            await self._make_topic(name, config)
        await self._wait_until_converged()
        for number, place in enumerate(self.places):
            scene = self._scene(place)
            mains = [Producer(scene, f"p{number}{suffix}", place).run for suffix in "ab"[: self.rng.randint(1, 2)]]
            mains.append(Consumer(scene, f"c{number}", place).run)
            self._actors += [asyncio.get_running_loop().create_task(main()) for main in mains]
        await self._inject_faults()
        await self._heal()
        await self._in_sync()
        await asyncio.sleep(self.rng.uniform(0, 2))
        for scene in self._scenes:
            scene.stopping = True
        async with _in_time("unanswered: a client waits for ever"):
            await asyncio.gather(*self._actors)
        await self._judge()
        self.report.records = history.acknowledged(self.events)
        self.report.read = sum(len(event.records) for event in self.events)
        self.report.elections = sum(
            registration.leader_epoch
            for topic in self.image.topics.values()
            for registration in topic.partitions.values()
        )
        return self.report

    async def _make_topic(self, name: str, config: dict[str, str]) -> None:
        configs = [CreatableTopicConfig(key, value) for key, value in config.items()]
        request = CreateTopicsRequest([CreatableTopic(name, 2, 3, configs=configs)], 5000)
        while True:
            client = self.nodes.client(self.rng.choice(self.nodes.brokers))
            client.use_newest(ApiKey.CREATE_TOPICS)
            try:
                response = await client.call(ApiKey.CREATE_TOPICS, request)
            except Broken:
                continue
            finally:
                client.disconnect()
            if response.topics[0].error_code in (ErrorCode.NONE, ErrorCode.TOPIC_ALREADY_EXISTS):
                self.created[name] = True
                return
            await asyncio.sleep(0.1)

    # -- clients

    @property
    def image(self) -> Image:
        """The metadata image of the active controller, or of any live node if there is none."""
        leader = self.nodes.leader()
        if leader is not None:
            return self.nodes[leader].broker.image
        living = [node.node for node in self.nodes.nodes if node.node is not None and hasattr(node.node, "broker")]
        return living[0].broker.image if living else Image()

    def _scene(self, place: Place) -> Scene:
        scene = Scene(self.rng, partial(self._leader_client, place), self._topic_id, self.events)
        self._scenes.append(scene)
        return scene

    def _leader_client(self, place: Place) -> Client:
        self.nodes._clients += 1
        network = self.nodes.network.host(f"client{self.nodes._clients}")
        return LeaderClient(network, self.rng, lambda: self._leader_of(place))

    def _leader_of(self, place: Place) -> Led:
        """Return the partition's leader (a random broker if there is none) and leader epoch (-1 if unknown)."""
        topic = self.image.topics.get(place.topic)
        registration = None if topic is None else topic.partitions[place.index]
        if registration is None:
            return Led(LeaderEpoch(-1), self.nodes.nodes[self.rng.choice(self.nodes.brokers)].host, leads=False)
        leads = registration.leader != NO_LEADER
        leader = registration.leader if leads else self.rng.choice(self.nodes.brokers)
        return Led(registration.leader_epoch, self.nodes.nodes[leader].host, leads)

    def _topic_id(self, name: str) -> TopicId:
        return self.topic_ids[name]

    @property
    def topic_ids(self) -> dict[str, TopicId]:
        if not hasattr(self, "_ids"):
            self._ids = {name: topic.topic_id for name, topic in self.image.topics.items()}
        return self._ids

    # -- faults

    async def _crash(self) -> None:
        """Crash one node or all. A node may lose its page cache only while all replicas are in sync.

        Without fsync Kafka promises no more: two hosts that lose power may hold the only copies of a record.
        """
        healed = self._healed()
        living = [node.id for node in self.nodes.nodes if node.process.alive]
        known = self.image.brokers.keys() >= set(self.nodes.brokers) and self.image.topics.keys() >= self.topics.keys()
        whole = known and len(living) == len(self.nodes.nodes) and not self._lagging(self.image)
        power = healed and whole and self.rng.random() < 0.4
        count = 1 if self.rng.random() < 0.7 else len(living)
        for number, node_id in enumerate(self.rng.sample(living, min(count, len(living)))):
            power = power and number == 0
            if power and node_id in self.nodes.brokers:
                self._wound = NodeId(node_id), self.image.brokers[NodeId(node_id)].epoch
            self.nodes.crash(node_id, power=power)
            self.report.power_cuts += power
            self.report.crashes += not power
            self._restart_later(self.rng.choice([0.0, self.rng.uniform(0, 8)]), node_id)

    def _healed(self) -> bool:
        """Whether the data that the last power cut destroyed has been copied back."""
        if self._wound is not None:
            node, epoch = self._wound
            known = self.image.brokers.get(node)
            if known is None or known.epoch == epoch or not self.image.topics or self._lagging(self.image):
                return False
            self._wound = None
        return True

    # -- final checks

    @staticmethod
    def _lagging(image: Image) -> list[str]:
        return [
            f"{topic.name}-{index}: {registration}"
            for topic, index, registration in image.all_partitions()
            if topic.name in TOPICS and (set(registration.isr) != set(registration.replicas) or registration.leader < 0)
        ]

    async def _in_sync(self) -> None:
        """Wait until no partition is under-replicated. Raises AssertionError on timeout."""
        try:
            async with asyncio.timeout(HEAL_S):
                while True:
                    await asyncio.sleep(0.05)
                    if self.nodes.leader() is not None and not self._lagging(self.image):
                        return
        except TimeoutError:
            raise AssertionError("\n".join(self._lagging(self.image))) from None

    async def _judge(self) -> None:
        for place in self.places:
            scene = self._scene(place)
            reader, client = Consumer(scene, FINAL, place), self._leader_client(place)
            async with _in_time(f"unreadable: {place} cannot be read to its end"):
                reader.position = start = await end_of(scene, client, place, EARLIEST)
                end = await end_of(scene, client, place, LATEST)
                scene.note("ok", "poll", FINAL, str(place), start=start)
                await reader.read_to(end)
            client.disconnect()
        anomalies = history.check(self.events, frozenset(map(str, self.places)))
        assert not anomalies, "\n".join(map(str, anomalies[:10]))
        await self._wait_for_hw_propagation()
        for place in self.places:
            self._same_bytes(place)
        await super()._judge()

    async def _wait_for_hw_propagation(self) -> None:
        """Wait for a while until the followers know the last high watermark."""
        until_s = asyncio.get_running_loop().time() + HW_PROPAGATION_S
        while any(replica.hw < replica.leo for place in self.places for replica in self._replicas(place)):
            if asyncio.get_running_loop().time() > until_s:
                return
            await asyncio.sleep(0.05)

    def _replicas(self, place: Place) -> list[Partition]:
        registration = self.image.topics[place.topic].partitions[place.index]
        return [self.nodes[node].broker.partition(place.topic, place.index) for node in registration.replicas]

    def _same_bytes(self, place: Place) -> None:
        replicas = self._replicas(place)
        start, end = max(replica.log_start_offset for replica in replicas), min(replica.hw for replica in replicas)
        assert end == max(replica.leo for replica in replicas), (
            f"{place}: {[(replica.hw, replica.leo) for replica in replicas]}"
        )
        texts = {_bytes(replica, start, end) for replica in replicas}
        assert len(texts) == 1, f"the logs of {place} differ in [{start}, {end}): {[len(text) for text in texts]} bytes"
        epochs = [replica.log.epochs.entries for replica in replicas]
        written = [[entry for entry in epoch if entry[1] < end] for epoch in epochs]
        assert all(entries == written[0] for entries in written), f"{place}: epochs differ: {epochs}"


@asynccontextmanager
async def _in_time(anomaly: str) -> AsyncIterator[None]:
    """Raise AssertionError with the message `anomaly` if the block does not finish in time."""
    try:
        async with asyncio.timeout(5 * HEAL_S):
            yield
    except TimeoutError:
        raise AssertionError(anomaly) from None


def _bytes(partition: Partition, start: int, end: int) -> bytes:
    data, offset = b"", start
    while offset < end:
        got = partition.read(offset, 1 << 20, end, minimum_one=True)
        data, offset = data + bytes(got.data), got.next_offset
    return data


def run(seed: int, seconds: float = 12, trace: Callable[[str], None] = no_trace) -> Report:
    """Run one simulation. Raises AssertionError, with the seed in a note."""
    report = quorum_world.run(seed, seconds, trace, World)
    assert isinstance(report, Report)
    return report
