"""Seeded simulation of console consumers in a group, with slow output, message limits, signals and restarts.

    report = run(seed)      # raises AssertionError on a violation; the same seed gives the same event order

The brokers and the console consumer run production code; the network and the output pipe are simulated. At the end
every record must have been printed exactly once. Duplicates are allowed only if a coordinator crashed during a
rebalance and lost its members, which then cannot commit what they printed last.

With every fourth seed, partitions also move between brokers, and decoding a batch can outlast the session timeout.
The fetcher's index of partitions is checked before each poll.
"""

import asyncio
import signal
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass
from errno import EPIPE
from functools import partial
from random import Random
from typing import Any

from kcli.client.connection import Connection
from kcli.client.consumer.group.group_configs import PACKAGE, GroupConfig
from kcli.client.consumer.topic_subscription import TopicSelection
from kcli.client.pipeline.client_configs import FetchConfig
from kcli.client.pipeline.nonblocking_output import pipe_portion
from kcli.client.pipeline.stop_signals import Stopped
from kcli.commands.console_consumer import group_reader, reader
from kcli.commands.console_consumer.read_range import ReadRange
from kcli.records.plan.console import StartOffset
from kcli.records.plan.record_filter import RecordFilter
from kcli.records.render.console import Text
from kcli.system.standard_streams import PIPE_BUF
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages import alter_partition_reassignments as reassignments
from kcli_protocol.messages import produce
from kcli_protocol.messages.create_topics import CreatableTopic, CreateTopicsRequest
from kcli_protocol.messages.list_partition_reassignments import ListPartitionReassignmentsRequest
from kcli_protocol.records.batch import Record
from kcli_protocol.records.build import build
from tests.sim.doors import BIRTH_MS
from tests.sim.kcli_network import SimNetwork
from tests.sim.loop import simulate
from tests.sim.nodes import PORT, SimNodes
from tests.sim.story import no_trace
from tests.sim.turns import Turns
from tests.support.fake_brokers.readers import check_index
from tests.support.servers.nodes import SLOW_FENCING

TOPIC, PARTITIONS = "t", 4
PIPE_BYTES = 1 << 16
# A line, with its number and line feed, fits into one atomic write. A longer one may be cut short and printed again.
PADDINGS = (1, 90, min(900, PIPE_BUF - 7))
PROPERTIES = {
    "offsets.topic.num.partitions": "1",
    "offsets.topic.replication.factor": "1",
    "group.initial.rebalance.delay.ms": "300",
    "group.min.session.timeout.ms": "1000",
    "group.consumer.min.session.timeout.ms": "1000",
    "group.consumer.session.timeout.ms": "6000",
    "group.consumer.min.heartbeat.interval.ms": "100",
    "group.consumer.heartbeat.interval.ms": "1000",
    "group.share.min.session.timeout.ms": "1000",
    "group.share.session.timeout.ms": "6000",
    "group.share.min.heartbeat.interval.ms": "100",
    "group.share.heartbeat.interval.ms": "1000",
    "group.share.min.record.lock.duration.ms": "1000",
    "group.share.record.lock.duration.ms": "6000",
    "share.coordinator.state.topic.num.partitions": "1",
    "share.coordinator.state.topic.replication.factor": "1",
    "share.coordinator.state.topic.min.isr": "1",
}
CLASSIC = {"session.timeout.ms": "6000", "heartbeat.interval.ms": "1000"}
MANNERS: tuple[dict[str, str], ...] = (
    CLASSIC,
    CLASSIC | {"partition.assignment.strategy": f"{PACKAGE}RangeAssignor"},
    CLASSIC | {"partition.assignment.strategy": f"{PACKAGE}CooperativeStickyAssignor"},
    {"group.protocol": "consumer"},
)


@dataclass
class Report:
    seed: int
    records: int = 0
    lives: int = 0
    signals: int = 0
    crashes: int = 0
    left: int = 0  # how often a member left the group because its output was blocked


class Pipe:
    """A simulated pipe whose reader drains it at a randomly changing rate, pauses, and may close it."""

    in_flight_bytes = 0

    def __init__(self, turns: Turns, rng: Random, *, quick: bool = False) -> None:
        self._turns, self._rng, self._quick = turns, rng, quick
        self._loop = asyncio.get_running_loop()
        self.taken = bytearray()
        self._held, self._at = 0.0, self._loop.time()
        self._rate, self._until = 1e9, 0.0
        self.is_closed = False

    def _drain(self) -> None:
        now = self._loop.time()
        while self._at < now:
            if self._at >= self._until and not self._quick:
                self._until = self._at + self._rng.uniform(0.5, 9)
                self._rate = self._rng.choice([0, 500, 5_000, 20_000, 1e9])
            end = now if self._quick else min(now, self._until)
            self._held = max(0.0, self._held - self._rate * (end - self._at))
            self._at = end

    def is_writable(self, wait_ms: float) -> bool:
        self._drain()
        if self._held + 4096 > PIPE_BYTES and wait_ms:
            self._turns.wait(lambda: asyncio.sleep(wait_ms / 1000))
            self._drain()
        return self.is_closed or self._held + 4096 <= PIPE_BYTES

    def write(self, data: memoryview, wait_ms: float) -> int:
        done = 0
        while done < len(data) and self.is_writable(0 if done else wait_ms):
            if self.is_closed:
                raise OSError(EPIPE, "gone")
            part = pipe_portion(data[done:])
            self.taken += part
            self._held += len(part)
            done += len(part)
        return done


class SlowText(Text):
    """Decodes 50 records a second."""

    def __init__(self, turns: Turns) -> None:
        super().__init__({})
        self._turns = turns

    def decoded(self, records, topic="", partition=0, iterate=iter):
        for record in iterate(records):
            if record.offset % 10 == 0:
                self._turns.wait(lambda: asyncio.sleep(0.2))
        return records


class World:
    def __init__(self, seed: int, trace: Callable[[str], None]) -> None:
        self.rng, self.report, self._trace = Random(seed), Report(seed), trace
        self._loop = asyncio.get_running_loop()
        shape = self.rng.choice([{"combined": 1}, {"combined": 1, "brokers": 2}])
        # With slow fencing, a killed broker is usually back before its partitions have lost their leader.
        fencing = SLOW_FENCING if seed % 4 == 3 else {}
        self.nodes = SimNodes(self.rng, **shape, properties=PROPERTIES | fencing)
        self._manner = self.rng.choice(MANNERS)
        self._fragile, self._static = self.rng.random() < 0.3, self.rng.random() < 0.2
        self._is_busy = seed % 4 == 3
        self.expected: list[bytes] = []
        self.printed = bytearray()
        self._clients, self._forgotten = 0, False

    async def run(self) -> Report:
        await self.nodes.up()
        await self.create_topic()
        first = await self.fill(self.rng.randint(50, 3_000))
        # Later consumers may reset to the latest offset if the first one has not committed offsets.
        await self._run_consumer(
            Pipe(Turns(), self.rng, quick=True), "earliest", timeout_ms=30_000, max_messages=1, stop_s=1e9
        )
        slots = self.rng.randint(1, 3)
        ends = self._loop.time() + 60
        more = asyncio.ensure_future(self._trickle(ends))
        await asyncio.gather(*(self._slot(str(number), ends) for number in range(slots)))
        await more
        while True:
            before = len(self.printed)
            await self._run_consumer(
                Pipe(Turns(), self.rng, quick=True), "latest", timeout_ms=20_000, max_messages=1 << 60, stop_s=1e9
            )
            if len(self.printed) == before:
                break
        self._judge()
        assert self.report.records > first
        return self.report

    def _judge(self) -> None:
        counts = Counter(bytes(self.printed).splitlines())
        missing = [line[:6] for line in self.expected if line not in counts]
        twice = [line[:6] for line, count in counts.items() if count > 1]
        unexpected = [line[:20] for line in counts.keys() - {*self.expected}]
        context = f"seed {self.report.seed}, {self._manner}"
        assert not missing, f"{context}: {len(missing)} of {len(self.expected)} are lost: {missing[:5]}"
        assert not unexpected, f"{context}: printed in part: {unexpected[:5]}"
        assert self._forgotten or not twice, (
            f"{context}: {len(twice)} of {len(self.expected)} are printed twice: {twice[:5]}"
        )
        self.report.records = len(self.expected)

    # --- the topic

    async def create_topic(self) -> None:
        client = self.nodes.client(0)
        client.use_newest(ApiKey.CREATE_TOPICS)
        response = await client.call(
            ApiKey.CREATE_TOPICS, CreateTopicsRequest([CreatableTopic(TOPIC, PARTITIONS, 1)], 5000)
        )
        assert response.topics[0].error_code == ErrorCode.NONE
        client.disconnect()

    async def _trickle(self, ends: float) -> None:
        while self._loop.time() < ends:
            await asyncio.sleep(self.rng.uniform(0.5, 8))
            if self._fragile and self.rng.random() < 0.2:
                await self._restart(self.rng.randrange(len(self.nodes.nodes)))
            if self._is_busy:
                await self._move(self.rng.randrange(PARTITIONS), self.rng.choice(self.nodes.brokers))
            await self.fill(self.rng.randint(1, 300))

    async def _move(self, partition: int, broker: int) -> None:
        """Give a partition another leader, and wait for that: a Produce request must not be repeated."""
        self._trace(f"{self._loop.time():9.3f} partition {partition} moves to broker {broker}")
        client = self.nodes.client(0)
        client.use_newest(ApiKey.ALTER_PARTITION_REASSIGNMENTS)
        client.use_newest(ApiKey.LIST_PARTITION_REASSIGNMENTS)
        topic = reassignments.ReassignableTopic(TOPIC, [reassignments.ReassignablePartition(partition, [broker])])
        await client.call(
            ApiKey.ALTER_PARTITION_REASSIGNMENTS, reassignments.AlterPartitionReassignmentsRequest(topics=[topic])
        )
        is_moving = True
        while is_moving:
            await asyncio.sleep(0.5)
            response = await client.call(ApiKey.LIST_PARTITION_REASSIGNMENTS, ListPartitionReassignmentsRequest())
            is_moving = bool(response.topics)
        client.disconnect()
        await asyncio.sleep(1)  # for the brokers' metadata

    async def _restart(self, node: int) -> None:
        """Kill a broker, possibly the coordinator, and start it again."""
        self._trace(f"{self._loop.time():9.3f} broker {node} is killed")
        self.report.crashes += 1
        self.nodes.crash(node)
        await asyncio.sleep(self.rng.uniform(0.1, 3))
        self.nodes.launch(node)
        await self.nodes.ready(node)

    async def fill(self, count: int) -> int:
        """Produce `count` records to random partitions, and return the total produced so far."""
        while count > 0:
            size = min(count, self.rng.choice([1, 3, 40, 400]))
            lines = [b"%06d%s" % (len(self.expected) + n, b"x" * self.rng.choice(PADDINGS)) for n in range(size)]
            now = BIRTH_MS + int(self._loop.time() * 1000)
            data = build([Record(0, now, None, line) for line in lines], codec=self.rng.choice([0, 0, 1, 4]))
            index = self.rng.randrange(PARTITIONS)
            partitions = [produce.PartitionProduceData(index, bytes(data))]
            request = produce.ProduceRequest(
                None, -1, 5000, [produce.TopicProduceData(TOPIC, partition_data=partitions)]
            )
            self.expected += lines
            await self._write(request)
            count -= size
        return len(self.expected)

    async def _write(self, request: produce.ProduceRequest) -> None:
        """Send the Produce request to each broker in turn until the partition leader accepts it."""
        for turn in range(1_000):
            client = self.nodes.client(self.nodes.brokers[turn % len(self.nodes.brokers)])
            client.use(ApiKey.PRODUCE, 9)  # this version identifies topics by name
            response = await client.call(ApiKey.PRODUCE, request)
            client.disconnect()
            if not response.responses[0].partition_responses[0].error_code:
                return
            await asyncio.sleep(0.01)
        raise AssertionError("nobody leads it")

    # --- the readers

    async def _slot(self, name: str, ends: float) -> None:
        """Run consumers one after another until `ends`; static members all use `name` as their group.instance.id."""
        while self._loop.time() < ends:
            await asyncio.sleep(self.rng.uniform(0, 5))
            stop_s = self.rng.choice([1e9, self.rng.uniform(0.1, 5), self.rng.uniform(1, 30)])
            max_messages = self.rng.choice([1 << 60, self.rng.randint(1, 1_000)])
            timeout = self.rng.choice([1_000, 5_000, 20_000])
            reset = self.rng.choice(["earliest", "latest"])
            await self._run_consumer(
                Pipe(Turns(), self.rng), reset, name, timeout_ms=timeout, max_messages=max_messages, stop_s=stop_s
            )

    async def _run_consumer(
        self, pipe: Pipe, reset: str, instance: str = "", *, timeout_ms: float, max_messages: int, stop_s: float
    ) -> None:
        turns, loop = pipe._turns, self._loop
        self._clients += 1
        self.report.lives += 1
        name, until = f"reader{self._clients}", loop.time() + stop_s
        configs = {**self._manner, "max.poll.interval.ms": str(self.rng.choice([4_000, 300_000]))}
        if instance and self._static:
            configs["group.instance.id"] = instance
        group = GroupConfig.of({**configs, "auto.offset.reset": reset}, "g")
        connection = Connection((("node0", PORT),), configs)
        network = SimNetwork(
            turns, self.nodes.network.host(name), connection, self.rng, notice=partial(self._on_notice, name)
        )

        def check() -> None:
            if loop.time() >= until:
                raise Stopped(signal.SIGTERM)

        def work() -> Any:
            with network:
                network.start()
                task = read_task(timeout_ms, max_messages, group)
                if self._is_busy and instance:
                    task = task._replace(formatter=SlowText(turns))
                member = group_reader.MemberReader(task, network, group, pipe, check, self.rng.randbytes)
                network.before_poll = partial(check_index, member._fetcher)
                return member.run()

        self._trace(
            f"{loop.time():9.3f} {name} begins: most {max_messages}, timeout {timeout_ms}, stops at {until:.1f}"
        )
        try:
            await turns.run(work)
        except Stopped:
            self.report.signals += 1
        self._trace(f"{loop.time():9.3f} {name} ends with {pipe.taken.count(10)} lines")
        self.printed += pipe.taken

    def _on_notice(self, name: str, text: str) -> None:
        self.report.left += "max.poll.interval.ms" in text
        self._forgotten |= self.report.crashes > 0 and "has removed this member" in text
        self._trace(f"{self._loop.time():9.3f} {name}: {text}")


def read_task(timeout_ms: float, max_messages: int, group: GroupConfig) -> reader.ReadTask:
    return reader.ReadTask(
        TopicSelection((TOPIC,)),
        FetchConfig(reset="earliest"),
        ReadRange(StartOffset(), until_end=False),
        Text({}),
        RecordFilter(),
        max_messages,
        timeout_ms,
        skip=False,
        until_end=False,
        systest=False,
        group=group,
    )


def run(seed: int, trace: Callable[[str], None] = no_trace) -> Report:
    """Run one consumer group simulation. Raises AssertionError, which includes the seed."""

    async def main() -> Report:
        return await World(seed, trace).run()

    return simulate(main(), Random(seed))
