"""Seeded simulation of console consumers in a group, with slow output, message limits, signals and restarts.

    report = run(seed)      # raises AssertionError on a violation; the same seed gives the same event order

The brokers and the console consumer run production code; the network and the output pipe are simulated. The seed
chooses whether members are static or select different topics, what happens to the topics (reader_topics.py), and
whether an application commits offsets for the group in transactions.

After each life of a member, it has printed only what it selected, and the group has committed only what was printed.
The last members must catch up while they run, because one more rebalance would heal a stall. In the end, every record
has been printed exactly once; reader_judge.py names the exceptions. If a member stops because a log has lost records,
the world stops the others, and resets the group as the member has advised.

With every fourth seed, partitions also move between brokers, and decoding a batch can outlast the session timeout.
With every fifth seed, the coordinator accepts no commits by topic id.
The fetcher's index of partitions is checked before each poll.
"""

import asyncio
import re
import signal
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from errno import EPIPE
from functools import partial
from math import inf
from random import Random

from kcli.client.connection import Connection
from kcli.client.consumer.group.effects import MemberEpoch
from kcli.client.consumer.group.group_configs import PACKAGE, GroupConfig
from kcli.client.consumer.group.group_requests import (
    commit_errors,
    offset_commit_request,
    read_committed_epochs,
    read_committed_offsets,
)
from kcli.client.consumer.topic_subscription import TopicSelection
from kcli.client.model import TopicPartition
from kcli.client.pipeline.client_configs import FetchConfig
from kcli.client.pipeline.nonblocking_output import CHECK_MS, pipe_portion
from kcli.client.pipeline.stop_signals import Stopped
from kcli.commands.console_consumer import group_reader, reader
from kcli.commands.console_consumer.read_range import ReadRange
from kcli.records.plan.console import StartOffset
from kcli.records.plan.record_filter import RecordFilter
from kcli.records.render.console import Text
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages.offset_fetch import OffsetFetchRequest
from tests.sim.actors import Place
from tests.sim.client import Broken
from tests.sim.kcli_network import SimNetwork
from tests.sim.loop import simulate
from tests.sim.nodes import PORT, SimNodes
from tests.sim.reader_judge import BEYOND_THE_END, Judge
from tests.sim.reader_topics import Topics
from tests.sim.story import no_trace
from tests.sim.turns import Turns
from tests.sim.txn_client import Hosts, TxnClient
from tests.support.fake_brokers.readers import check_index
from tests.support.servers.nodes import SLOW_FENCING

TOPIC, PARTITIONS = "t", 4
PIPE_BYTES = 1 << 16
ALL_TOPICS = TopicSelection(include=re.compile("[tu].*"))
SELECTIONS = (
    TopicSelection((TOPIC,)),
    TopicSelection(("u",)),
    TopicSelection((TOPIC, "u")),
    TopicSelection(include=re.compile("t.*")),
    ALL_TOPICS,
)
NO_LIMIT = 1 << 60
CATCH_UP_S = 30
STOP_S = 60
COMMITS_BY_NAME = {ApiKey.OFFSET_COMMIT: 9}  # the newest version before Kafka 4.2
PROPERTIES = {
    "offsets.topic.num.partitions": "1",
    "offsets.topic.replication.factor": "1",
    "transaction.state.log.num.partitions": "1",
    "transaction.state.log.replication.factor": "1",
    "transaction.state.log.min.isr": "1",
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
    stops: int = 0  # because a log has lost records before a committed offset


class Pipe:
    """A simulated pipe whose reader drains it at a randomly changing rate, pauses, and may close it."""

    in_flight_bytes = 0

    def __init__(self, turns: Turns, rng: Random, *, quick: bool = False) -> None:
        self._turns, self._rng, self._quick = turns, rng, quick
        self._loop = asyncio.get_running_loop()
        self.taken = bytearray()
        self.line_count = 0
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

    def resume_soon(self) -> None:
        """End the reader's pause within the member's next few attempts to write."""
        self._until = self._loop.time() + self._rng.uniform(0, 3 * CHECK_MS / 1000)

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
            self.line_count += bytes(part).count(b"\n")
            self._held += len(part)
            done += len(part)
        return done


class SlowText(Text):
    """Decodes 50 records a second."""

    def __init__(self, turns: Turns) -> None:
        super().__init__({})
        self._turns = turns

    def layout(self, topic, partition, append_time):
        return None  # every record has to be decoded

    def decoded(self, records, topic="", partition=0, iterate=iter):
        for record in iterate(records):
            if record.offset % 10 == 0:
                self._turns.wait(lambda: asyncio.sleep(0.2))
        return records


@dataclass(eq=False)
class Life:
    """One run of the console consumer."""

    selection: TopicSelection
    slot: str = ""  # the group.instance.id of a static member
    reset: str = "earliest"
    timeout_ms: float = inf
    max_messages: int = NO_LIMIT
    signal_s: float = inf
    until_end: bool = False
    is_slow: bool = False
    notices: list[str] = field(default_factory=list)


class World:
    def __init__(self, seed: int, trace: Callable[[str], None]) -> None:
        self.rng = rng = Random(seed)
        self.report = Report(seed)
        self._loop = asyncio.get_running_loop()
        self._trace = lambda text: trace(f"{self._loop.time():9.3f} {text}")
        shape = rng.choice([{"combined": 1}, {"combined": 1, "brokers": 2}])
        self._is_busy = seed % 4 == 3
        # With slow fencing, a killed broker is usually back before its partitions have lost their leader.
        self.nodes = SimNodes(rng, **shape, properties=PROPERTIES | (SLOW_FENCING if self._is_busy else {}))
        self.topics = topics = Topics(self.nodes, self._trace)
        self._commits_by_id = seed % 5 != 4
        self._judge = Judge(topics)
        self._manner = rng.choice(MANNERS)
        self._static = rng.random() < 0.4
        self._grows = rng.random() < 0.6
        self._has_transactions = rng.random() < 0.4
        self._selections = rng.sample(SELECTIONS, rng.randint(1, 3))
        faults = [fault for fault in (topics.restart_broker, topics.corrupt, topics.truncate) if rng.random() < 0.3]
        self._changes = faults + ([topics.add_partition, topics.add_topic] if self._grows else [])
        self._running: dict[Life, Pipe] = {}
        self._changing = asyncio.Lock()  # no broker crashes during a transaction, whose result must be certain
        self._starting = asyncio.Lock()
        self._resetting = asyncio.Lock()
        self._catch_up_deadline_s = 0.0

    async def run(self) -> Report:
        self._trace(f"members have {self._manner}, and are {'static' if self._static else 'dynamic'}")
        await self.nodes.up()
        await self.topics.create(TOPIC, PARTITIONS)
        await self.topics.create("u", 2)
        await self.topics.fill(self.rng.randint(50, 3_000))
        # Later consumers may reset to the latest offset if the first one has not committed offsets.
        await self._live(Life(ALL_TOPICS, timeout_ms=30_000, max_messages=1))
        last_lives = [Life(self.rng.choice(self._selections), str(slot)) for slot in range(self.rng.randint(1, 3))]
        ends = self._loop.time() + 50
        await asyncio.gather(self._change_and_catch_up(last_lives), *(self._slot(life, ends) for life in last_lives))
        while (
            await self._live(Life(ALL_TOPICS, reset=self._reset("latest"), timeout_ms=12_000))
            or self._judge.advised_resets
        ):
            self._trace("the group had more to print")
        lost = self._judge.unprinted([ALL_TOPICS])
        assert not lost, f"never printed: {self._judge.describe(lost)}"
        self._judge.check_repeats()
        self._judge.check_stops()
        self.report.stops = len(self._judge.stops)
        self.report.records = len(self.topics.partition_of)
        self.report.crashes = self.topics.crashes
        return self.report

    # --- the cluster

    async def _change_and_catch_up(self, last_lives: list[Life]) -> None:
        """Change the topics until about when the last members have started, and stop these once they have caught up."""
        while not self._running.keys() >= {*last_lives} or self.rng.random() < 0.3:
            await asyncio.sleep(self.rng.uniform(0.5, 8))
            async with self._changing:
                if self._is_busy:
                    await self.topics.move()
                await self.topics.fill(self.rng.randint(1, 300))
                for change in self._changes:
                    if self.rng.random() < 0.25:
                        await change()
        self._catch_up_deadline_s = self._loop.time() + CATCH_UP_S
        while stalled := self._unprinted(*(life.selection for life in last_lives)):
            is_in_time = self._loop.time() < self._catch_up_deadline_s or self._judge.advised_resets
            assert is_in_time, f"the running members do not read {self._judge.describe(stalled)}"
            await asyncio.sleep(1)
        for life in last_lives:
            life.signal_s = self._loop.time()

    async def _commit_in_transaction(self, is_pending: asyncio.Event) -> None:
        """As an application, process the rest of a partition, or commit a wrong offset. Members may join meanwhile."""
        async with self._changing:
            partition, log = self.rng.choice([*self.topics.logs.items()])
            offset = self.rng.choice([len(log), len(log), BEYOND_THE_END])
            commits = self.rng.random() < 0.8
            client = await application(self.nodes)
            await client.commit_offset("g", Place(*partition), offset)
            self._trace(f"offset {offset} of {partition} is pending, and is {'committed' if commits else 'aborted'}")
            if commits and offset != BEYOND_THE_END:
                self._judge.on_transaction(partition, offset)
            is_pending.set()
            await asyncio.sleep(self.rng.uniform(0, 6))
            await client.end(commits)
            client.hosts.close()

    async def _committed_offsets(self) -> tuple[dict[TopicPartition, int], dict[TopicPartition, int]]:
        """Return the offsets and their leader epochs."""
        response = await self._call_coordinator(
            ApiKey.OFFSET_FETCH, OffsetFetchRequest("g", None), lambda response: read_committed_offsets(response)[0]
        )
        return read_committed_offsets(response)[1], read_committed_epochs(response)

    async def _run_advised_resets(self) -> None:
        """As an operator, wait until the members have stopped, and commit the offsets that they have printed."""
        async with self._resetting:
            if not self._judge.advised_resets:
                return
            deadline_s = self._loop.time() + STOP_S
            while self._running:
                assert self._loop.time() < deadline_s, "the members do not stop"
                await asyncio.sleep(0.2)
            self._trace(f"the group is reset to {self._judge.advised_resets}")
            request = offset_commit_request(GroupConfig("g"), MemberEpoch(), self._judge.advised_resets)
            await self._call_coordinator(
                ApiKey.OFFSET_COMMIT, request, lambda response: any(commit_errors(response).values())
            )
            self._judge.on_reset()
            self._catch_up_deadline_s = self._loop.time() + CATCH_UP_S

    async def _call_coordinator(self, api_key: int, request, has_failed):
        """Ask each broker in turn until one succeeds."""
        for node in 100 * self.nodes.brokers:
            client = self.nodes.client(node)
            client.use(api_key, 7)
            with suppress(Broken):  # the broker is down
                response = await client.call(api_key, request)
                client.disconnect()
                if not has_failed(response):
                    return response
            await asyncio.sleep(0.2)
        raise AssertionError(f"no coordinator accepts {request}")

    # --- the readers

    async def _slot(self, last_life: Life, ends: float) -> None:
        """Run consumers one after another until `ends`, and then the last one, which is restarted if it fails."""
        while self._loop.time() < last_life.signal_s:
            await asyncio.sleep(self.rng.uniform(0, 5))
            transactions = []
            async with self._starting:
                # A member that already has the partition would rightly ignore the transaction.
                if self._has_transactions and not self._running and self.rng.random() < 0.6:
                    is_pending = asyncio.Event()
                    transactions.append(asyncio.ensure_future(self._commit_in_transaction(is_pending)))
                    async with asyncio.timeout(60):
                        await is_pending.wait()
            await self._live(self._short_life(last_life.slot, ends) if self._loop.time() < ends else last_life)
            await asyncio.gather(*transactions)

    def _short_life(self, slot: str, ends: float) -> Life:
        rng = self.rng
        now_s = self._loop.time()
        return Life(
            rng.choice(self._selections),
            slot,
            reset=self._reset(rng.choice(["earliest", "latest"])),
            timeout_ms=rng.choice([1_000, 5_000, 20_000]),
            max_messages=rng.choice([NO_LIMIT, rng.randint(1, 1_000)]),
            signal_s=min(now_s + rng.choice([inf, rng.uniform(0.1, 5), rng.uniform(1, 30)]), ends + rng.uniform(0, 15)),
            until_end=rng.random() < 0.3,
            is_slow=True,
        )

    def _reset(self, preferred: str) -> str:
        """With `latest`, a member rightly skips the first records of an added partition."""
        return "earliest" if self._grows else preferred

    def _collect_output(self) -> None:
        for life, pipe in self._running.items():
            self._judge.on_output(life.selection, pipe.taken)

    def _unprinted(self, *selections: TopicSelection) -> set[bytes]:
        self._collect_output()
        return self._judge.unprinted(selections)

    async def _live(self, life: Life) -> int:
        """Run a consumer, judge it, and return how many records it has printed."""
        await self._run_advised_resets()
        self.report.lives += 1
        name = f"reader{self.report.lives}"
        pipe = self._running[life] = Pipe(Turns(), self.rng, quick=not life.is_slow)
        backlog = self._unprinted(life.selection)
        self._trace(f"{name} begins: {life}")
        try:
            exit_code = await self._run_consumer(name, life, pipe)
        except Stopped:
            self.report.signals += 1
            exit_code = 128 + signal.SIGTERM
        self._trace(f"{name} ends with {pipe.line_count} lines, and exit code {exit_code}")
        backlog &= self._unprinted(life.selection)
        assert not self._running.pop(life).taken, "a record was printed in part"
        is_shared = any("is left to other members" in notice for notice in life.notices)
        if life.until_end and exit_code == 0 and pipe.line_count < life.max_messages and not is_shared:
            assert not backlog, f"--until latest succeeded without {self._judge.describe(backlog)}"
        offsets, epochs = await self._committed_offsets()
        self._collect_output()
        self._judge.check_commits(offsets, epochs)
        return pipe.line_count

    async def _run_consumer(self, name: str, life: Life, pipe: Pipe) -> int:
        turns = pipe._turns
        configs = {**self._manner, "max.poll.interval.ms": str(self.rng.choice([4_000, 300_000]))}
        if life.slot and self._static:
            configs["group.instance.id"] = life.slot
        if self._grows:
            configs["metadata.max.age.ms"] = str(self.rng.choice([2_000, 10_000]))
        group = GroupConfig.of({**configs, "auto.offset.reset": life.reset}, "g")
        task = read_task(life.timeout_ms, life.max_messages, group)
        task = task._replace(selection=life.selection, until_end=life.until_end)
        if self._is_busy and life.is_slow:
            task = task._replace(formatter=SlowText(turns))
        connection = Connection((("node0", PORT),), configs)
        notice = partial(self._on_notice, name, life)
        network = SimNetwork(turns, self.nodes.network.host(name), connection, self.rng, notice=notice)
        network.newest_versions = {} if self._commits_by_id else COMMITS_BY_NAME
        assignment = frozenset[TopicPartition]()

        def check() -> None:
            if self._loop.time() >= life.signal_s or self._judge.advised_resets:
                raise Stopped(signal.SIGTERM)

        def observe(consumer: group_reader.MemberReader) -> None:
            nonlocal assignment
            check_index(consumer._fetcher)
            member = consumer.printer.member
            for partition in member.assignment - assignment:
                self._judge.start_offsets[partition].add(member.position(partition))
            assignment = member.assignment

        def work() -> int:
            with network:
                network.start()
                consumer = group_reader.MemberReader(task, network, group, pipe, check, self.rng.randbytes)
                network.before_poll = partial(observe, consumer)
                return consumer.run()

        return await turns.run(work)

    def _on_notice(self, name: str, life: Life, text: str) -> None:
        life.notices.append(text)
        if "max.poll.interval.ms" in text:
            self.report.left += 1
            if self.report.seed % 4 == 0:  # by chance alone, an output would rarely continue while its member leaves
                self._running[life].resume_soon()
        self._judge.has_lost_members |= self.topics.crashes > 0 and "has removed this member" in text
        if "The last offsets were not committed" in text:  # the same, for a member that is leaving
            self._judge.has_lost_members |= any("Lost the connection" in notice for notice in life.notices)
        self._trace(f"{name}: {text}")
        self._judge.on_notice(text)


async def application(nodes: SimNodes) -> TxnClient:
    """Return a transactional producer that commits offsets, and writes no records."""
    hosts = Hosts(nodes.client, any_broker=lambda: 0)
    client = TxnClient(nodes.rng, hosts, "application", version=2, leader=None, topic_id=None, now_ms=None)
    await client.init(timeout_ms=60_000)
    return client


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

    try:
        return simulate(main(), Random(seed))
    except AssertionError as error:
        error.add_note(f"in the reader world of seed {seed}")
        raise
