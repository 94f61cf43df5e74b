"""Seeded simulation of a cluster with admin clients, crashes and cut links, checked against acknowledged operations.

    report = run(seed)      # raises AssertionError on a violation; the same seed gives the same trace

Invariants: no acknowledged admin operation is lost, each quorum epoch has one leader, all nodes commit the same
records, and at the end the metadata logs are byte-identical.
"""

import asyncio
import logging
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from random import Random
from typing import Any, ClassVar

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.create_topics import CreatableTopic, CreateTopicsRequest
from kcli_protocol.messages.delete_topics import DeleteTopicsRequest, DeleteTopicState
from kcli_server.log.partition_log import PartitionLog
from kcli_server.metadata.delta import Delta
from kcli_server.metadata.image import Image
from kcli_server.node import Node
from tests.sim.client import Broken
from tests.sim.loop import simulate
from tests.sim.nodes import SimNodes
from tests.sim.quorum_changes import Changes
from tests.sim.story import no_trace

HEAL_S = 60
STOP_S = 30.0  # how long a clean shutdown may take before the node is killed
LEAST_PEACE_S = 1.2  # the upper bound of the pause between two faults is at least this, even in a short run
SMALL_LOGS = {
    "metadata.log.max.record.bytes.between.snapshots": "3000",
    "metadata.max.retention.bytes": "8000",
    "metadata.log.segment.ms": "1000",
}


@dataclass
class Report:
    seed: int
    acknowledged: int = 0
    crashes: int = 0
    power_cuts: int = 0
    link_cuts: int = 0
    stops: int = 0
    epochs: int = 0


@dataclass
class Witness:
    """Records quorum leaders and committed metadata from all nodes, and reports where they disagree."""

    leaders: dict[int, int] = field(default_factory=dict)  # epoch -> leader ID
    committed: dict[int, tuple[int, int, int]] = field(default_factory=dict)  # offset -> summary of the metadata image
    problems: list[str] = field(default_factory=list)
    trace: Callable[[str], None] = no_trace
    # The latest partition epoch already traced, for each partition.
    known_epochs: dict[tuple[str, int], int] = field(default_factory=dict)

    def tell(self, line: str) -> None:
        self.trace(f"{asyncio.get_running_loop().time():.6f} {line}")

    def log_partition_changes(self, delta: Delta, image: Image) -> None:
        """Trace each partition change when the first node applies it."""
        for topic_id, indexes in delta.partitions_changed.items():
            topic = image.topic_of(topic_id)
            for index in sorted(indexes & topic.partitions.keys()) if topic is not None else ():
                assert topic is not None
                partition = topic.partitions[index]
                if self.known_epochs.get((topic.name, index), -1) < partition.partition_epoch:
                    self.known_epochs[topic.name, index] = partition.partition_epoch
                    self.tell(
                        f"{topic.name}-{index}: leader {partition.leader}, epoch {partition.leader_epoch}, "
                        f"isr {list(partition.isr)}, elr {list(partition.elr)}, "
                        f"partition epoch {partition.partition_epoch}"
                    )

    def same(self, known: dict[int, Any], at: int, value: Any, what: str) -> None:
        if known.setdefault(at, value) != value:
            self.problems.append(f"{what} {at}: {known[at]} and {value}")


class WatchedNode(Node):
    """A production node that reports its leadership and metadata images to a Witness."""

    witness: ClassVar[Witness]

    def lead(self) -> None:
        self.witness.same(self.witness.leaders, self.quorum.core.epoch, self.config.node_id, "two leaders of epoch")
        self.witness.tell(f"node{self.config.node_id} leads the quorum in epoch {self.quorum.core.epoch}")
        super().lead()

    def publish(self, delta: Delta, image: Image) -> None:
        summary = (image.epoch, len(image.topics), len(image.brokers))
        self.witness.same(self.witness.committed, image.offset, summary, "two metadata logs differ at")
        self.witness.log_partition_changes(delta, image)
        super().publish(delta, image)


class World:
    def __init__(self, seed: int, seconds: float, trace: Callable[[str], None]) -> None:
        self.rng = Random(seed)
        self.report, self.seconds, self.stop_s = Report(seed), seconds, STOP_S
        self.witness = WatchedNode.witness = Witness(trace=trace)
        shape = self.rng.choice([{"combined": 3}, {"combined": 3, "brokers": 1}, {"controllers": 3, "brokers": 2}])
        properties = SMALL_LOGS if self.rng.random() < 0.5 else {}
        self.nodes = SimNodes(self.rng, **shape, properties=properties, trace=trace, make=WatchedNode)
        # Topic name -> whether it must exist; a topic that is not listed may or may not exist.
        self.created: dict[str, bool] = {}
        self.changes = Changes()
        self._names = 0
        self._stopping = False

    async def run(self) -> Report:
        self.nodes.randomize_hardware()
        await self.nodes.up()
        actors = [asyncio.get_running_loop().create_task(self._administrate()) for _ in range(3)]
        await self._inject_faults()
        await self._heal()
        self._stopping = True
        await asyncio.gather(*actors)
        await self._judge()
        self.report.epochs = len(self.witness.leaders)
        return self.report

    # -- clients

    async def _administrate(self) -> None:
        """Create, change and delete topics through any node, and remember what was acknowledged."""
        loop = asyncio.get_running_loop()
        client, until = None, 0.0
        while not self._stopping:
            await asyncio.sleep(self.rng.expovariate(5))
            if client is None or loop.time() > until:
                client, until = self.nodes.client(self.rng.choice(self.nodes.brokers)), loop.time() + 5
            existing = [name for name, exists in self.created.items() if exists and name not in self.changes.open]
            chance = self.rng.random()
            try:
                if existing and chance < 0.25:
                    await self._delete(client, self.rng.choice(existing))
                elif existing and chance < 0.6:
                    changed = await self.changes.change(client, self.rng, self.rng.choice(existing))
                    self.report.acknowledged += changed
                else:
                    await self._create(client)
            except Broken:
                client = None

    async def _create(self, client: Any) -> None:
        self._names += 1
        name = f"topic-{self._names}"
        new_topic = CreatableTopic(name, self.rng.randint(1, 3), self.rng.randint(1, 2))
        client.use_newest(ApiKey.CREATE_TOPICS)
        response = await client.call(ApiKey.CREATE_TOPICS, CreateTopicsRequest([new_topic], 5000))
        if response.topics[0].error_code == ErrorCode.NONE:
            self.changes.made(name, new_topic.num_partitions)
            self.created[name] = True
            self.report.acknowledged += 1

    async def _delete(self, client: Any, name: str) -> None:
        del self.created[name]
        client.use_newest(ApiKey.DELETE_TOPICS)
        response = await client.call(ApiKey.DELETE_TOPICS, DeleteTopicsRequest(topics=[DeleteTopicState(name)]))
        if response.responses[0].error_code == ErrorCode.NONE:
            self.created[name] = False
            self.report.acknowledged += 1

    # -- faults

    async def _inject_faults(self) -> None:
        rng, loop = self.rng, asyncio.get_running_loop()
        kinds = [self._crash, self._cut, self._stop]
        chosen = rng.sample(kinds, rng.randint(1, len(kinds)))
        end = loop.time() + self.seconds
        while loop.time() < end:
            await asyncio.sleep(rng.uniform(0.05, max(self.seconds / 4, LEAST_PEACE_S)))
            await rng.choice(chosen)()

    async def _crash(self) -> None:
        """Crash one node, or sometimes all at once."""
        living = [node.id for node in self.nodes.nodes if node.process.alive]
        count = len(living) if self.rng.random() < 0.1 else 1
        for node_id in self.rng.sample(living, min(count, len(living))):
            power = self.rng.random() < 0.4
            self.nodes.crash(node_id, power=power)
            self.report.power_cuts += power
            self.report.crashes += not power
            self._restart_later(self.rng.choice([0.0, self.rng.uniform(0, 8)]), node_id)

    async def _stop(self) -> None:
        ready = [node.id for node in self.nodes.nodes if node.process.alive and node.up.is_set()]
        if ready:
            node_id = self.rng.choice(ready)
            self.report.stops += 1
            process = self.nodes.nodes[node_id].process
            stop = asyncio.get_running_loop().create_task(self.nodes.stop(node_id))
            await asyncio.wait([stop], timeout=self.stop_s)
            if process.alive:
                self.nodes.crash(node_id)
                stop.cancel()
            self._restart_later(self.rng.uniform(0, 3), node_id)

    def _restart_later(self, seconds: float, node_id: int) -> None:
        def restart() -> None:
            if not self.nodes.nodes[node_id].process.alive:
                self.nodes.launch(node_id)

        asyncio.get_running_loop().call_later(seconds, restart)

    async def _cut(self) -> None:
        first, second = self.rng.sample([node.host for node in self.nodes.nodes], 2)
        pairs = self.rng.choice([[(first, second)], [(first, second), (second, first)], [(first, "*")], [("*", first)]])
        self.report.link_cuts += 1
        for pair in pairs:
            self.nodes.network.cut(*pair)
            asyncio.get_running_loop().call_later(self.rng.uniform(0.5, 15), self.nodes.network.mend, *pair)

    async def _heal(self) -> None:
        self.nodes.network.mend()
        for node in self.nodes.nodes:
            if not node.process.alive:
                self.nodes.launch(node.id)
        await self.nodes.ready(seconds=HEAL_S)

    # -- checks

    async def _judge(self) -> None:
        await self._wait_until_converged()
        problems = [*self.nodes.problems, *self.witness.problems]
        for node in self.nodes.nodes:
            image = self.nodes[node.id].broker.image
            topics = image.topics
            for name, must_exist in self.created.items():
                if (name in topics) != must_exist:
                    problems.append(
                        f"{node.host} {'lost' if must_exist else 'still has'} {name}, which was acknowledged"
                    )
                elif must_exist and name in self.changes:
                    problems += [f"{node.host}: {problem}" for problem in self.changes.problems(image, name)]
            fenced = [broker.broker_id for broker in image.brokers.values() if broker.fenced]
            problems += [f"{node.host} takes broker {broker_id} for fenced" for broker_id in fenced]
        problems += self._log_differences()
        assert not problems, "\n".join(problems[:10])

    async def _wait_until_converged(self) -> None:
        """Wait until all nodes have all committed records, and all brokers are ready."""

        def settled() -> bool:
            leader = self.nodes.leader()
            if leader is None:
                return False
            images = [self.nodes[node.id].broker.image for node in self.nodes.nodes]
            behind = [image for image in images if image.offset < self.nodes[leader].broker.image.offset]
            return not behind and not any(broker.fenced for image in images for broker in image.brokers.values())

        async with asyncio.timeout(HEAL_S):
            while True:
                await asyncio.sleep(0.05)
                if settled():
                    return

    def _log_differences(self) -> list[str]:
        """Compare the committed part of all nodes' metadata logs byte by byte, and return any problems."""
        logs = {node.host: self.nodes[node.id].quorum.log for node in self.nodes.nodes}
        start = max(log.log_start_offset for log in logs.values())
        end = min(self.nodes[node.id].quorum.core.high_watermark for node in self.nodes.nodes)
        contents = {host: b"".join(_batches(log, start, end)) for host, log in logs.items()}
        return [] if len(set(contents.values())) == 1 else [f"the metadata logs differ in [{start}, {end})"]


def _batches(log: PartitionLog, start: int, end: int) -> Iterator[bytes]:
    while start < end:
        batches = log.read(start, 1 << 30, end, minimum_one=True)
        yield bytes(batches.data)
        start = batches.next_offset


class _Errors(logging.Handler):
    def __init__(self) -> None:
        super().__init__(logging.ERROR)
        self.lines: list[str] = []

    def emit(self, record: logging.LogRecord) -> None:
        self.lines.append(logging.Formatter().format(record))


def run(seed: int, seconds: float = 20, trace: Callable[[str], None] = no_trace, make: type[World] = World) -> Report:
    """Run one cluster simulation. Raises AssertionError, which includes the seed."""
    errors, logger = _Errors(), logging.getLogger("kcli_server")
    logger.addHandler(errors)

    async def main() -> Report:
        return await make(seed, seconds, trace).run()

    try:
        report = simulate(main(), Random(seed))
        assert not errors.lines, "logged as errors:\n" + "\n".join(errors.lines[:5])
        return report
    except BaseException as e:
        e.add_note(f"in the cluster of seed {seed}")
        raise
    finally:
        logger.removeHandler(errors)
