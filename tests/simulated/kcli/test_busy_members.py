"""Members of a group that need much longer than their session timeout for the records that they have fetched."""

import asyncio
import json
import signal
import sys
from contextlib import contextmanager
from math import inf

import pytest

from kcli.client.connection import Connection
from kcli.client.consumer.fetcher import Fetcher
from kcli.client.consumer.group.group_configs import GroupConfig
from kcli.client.consumer.group.group_reader import GroupReader
from kcli.client.consumer.shares.acquired_records import ACCEPT
from kcli.client.consumer.shares.share_configs import ShareConfig
from kcli.client.consumer.topic_subscription import TopicSelection
from kcli.client.pipeline.client_configs import FetchConfig
from kcli.client.pipeline.stop_signals import DeferredStop, Stopped
from kcli.commands.console_consumer.group_reader import MemberReader
from kcli.commands.console_share_consumer.reader import ShareGroupReader, ShareTask
from kcli.commands.verifiable_consumer import GroupRun, VerifiableConsumerRequest
from kcli.commands.verifiable_share_consumer import SYNC, ShareRun, VerifiableShareRequest
from kcli.perf import render_verifiable
from kcli.presentation import Presentation
from kcli.records.plan.record_filter import record_filter
from kcli.records.render.console import Text
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages import incremental_alter_configs as alter_configs
from tests.sim.kcli_network import SimNetwork
from tests.sim.nodes import PORT
from tests.sim.reader_world import CLASSIC, PARTITIONS, TOPIC, Pipe, SlowText, World, read_task
from tests.sim.story import no_trace
from tests.sim.turns import Turns

RECORDS = 1_000  # they take 20 s, and a session 6 s
GROUP_RESOURCE = 32
CONNECTION = Connection((("node0", PORT),), {})
protocols = pytest.mark.parametrize("protocol", [CLASSIC, {"group.protocol": "consumer"}], ids=["classic", "consumer"])


class SlowDecoder:
    """Takes 20 ms to find that a value has no schema."""

    def __init__(self, turns):
        self._turns = turns

    def may_decode_batch(self, records):
        return True

    def key(self, *record, is_shown):
        return None

    def value(self, *record, is_shown):
        self._turns.wait(lambda: asyncio.sleep(0.02))


@contextmanager
def slow_calls(network, function):
    """Imitate a slow machine: each call of a function for one record takes 20 ms of simulated time."""
    calls = 0

    def on_event(frame, event, _):
        nonlocal calls
        if event == "call" and frame.f_code is function.__code__:
            calls += 1
            assert calls <= RECORDS, "records were delivered again"
            if calls % 10 == 0:
                network.work_for(0.2)

    sys.setprofile(on_event)
    try:
        yield
    finally:
        sys.setprofile(None)


class Group:
    def __init__(self, protocol):
        self.world = World(1, no_trace)
        self.config = GroupConfig.of(protocol | {"auto.offset.reset": "earliest", "max.poll.interval.ms": "8000"}, "g")
        self.turns = Turns()
        self.notices = []

    async def start(self, max_batch_records=RECORDS):
        await self.world.nodes.up()
        await self.world.topics.create(TOPIC, PARTITIONS)
        for _ in range(RECORDS // max_batch_records):
            await self.world.topics.fill(max_batch_records)
        self.lines = [*self.world.topics.partition_of]
        return self

    async def run(self, work):
        host = self.world.nodes.network.host("reader")
        network = SimNetwork(self.turns, host, CONNECTION, self.world.rng, notice=self.notices.append)

        def connect_and_work():
            with network:
                network.start()
                work(network)

        await self.turns.run(connect_and_work)
        assert not [notice for notice in self.notices if "group" in notice or "commit" in notice]

    async def verify(self, run, capfd):
        """Run a verifiable consumer on a slow machine, and return its events."""

        def work(network):
            with slow_calls(network, render_verifiable.record):
                assert run.read_and_leave(CONNECTION, network, DeferredStop(network.wake)) == 0
            run.finish()

        await self.run(work)
        events = [json.loads(line) for line in capfd.readouterr().out.splitlines()]
        values = [event["value"].encode() for event in events if event["name"] == "record_data"]
        assert sorted(values) == self.lines
        return events

    async def consume(self, signal_after_s=inf, **changes):
        """Return the lines of `consume --group g --until latest`."""
        pipe = Pipe(self.turns, self.world.rng, quick=True)
        task = read_task(60_000, 2 * RECORDS, self.config)._replace(until_end=True, **changes)
        now_s = asyncio.get_running_loop().time
        signal_s = now_s() + signal_after_s

        def check():
            if now_s() >= signal_s:
                raise Stopped(signal.SIGTERM)

        try:
            await self.run(lambda network: MemberReader(task, network, self.config, pipe, check).run())
        except Stopped:
            assert now_s() < signal_s + 1
        return bytes(pipe.taken).splitlines()


@protocols
async def test_slowly_decoded_records_are_printed_once_and_committed(protocol):
    group = await Group(protocol).start()
    assert sorted(await group.consume(formatter=SlowText(group.turns))) == group.lines
    assert await group.consume() == []


@protocols
async def test_a_slow_search_without_matches_is_committed(protocol):
    group = await Group(protocol).start()
    assert await group.consume(filter=record_filter(texts=["absent"], decoder=SlowDecoder(group.turns))) == []
    assert await group.consume() == []


@protocols
async def test_a_signal_stops_a_busy_member_which_commits_what_it_has_written(protocol):
    group = await Group(protocol).start()
    first = await group.consume(signal_after_s=13, formatter=SlowText(group.turns))
    assert 0 < len(first) < RECORDS
    assert sorted(first + await group.consume()) == group.lines


@protocols
async def test_a_member_that_counts_records_stays_in_its_group(protocol):
    group = await Group(protocol).start(max_batch_records=40)  # it polls between partitions, so they must be even

    def count(network):
        def receive(records):
            network.work_for(0.008 * len([*records]))
            return 0

        fetcher = Fetcher(network, FetchConfig(starts_small=False))
        member = GroupReader(network, fetcher, TopicSelection((TOPIC,)), group.config)
        missing = RECORDS
        while missing > 0:
            member.discover()
            missing -= fetcher.count_records(min(member.wait_ms, 100), missing, receive, member.with_heartbeats)[
                0
            ].records
        member.leave()

    await group.run(count)
    assert await group.consume() == []


def verbose_request(kind, **options):
    options |= {"topic": TOPIC, "max_messages": RECORDS, "verbose": True}
    return kind(**dict.fromkeys(kind._fields) | options)


@protocols
async def test_a_slow_verifiable_consumer_keeps_its_partitions(protocol, capfd):
    group = await Group(protocol | {"max.poll.records": "50"}).start()
    # Without autocommit, the commit of each poll would also send the heartbeats.
    request = verbose_request(VerifiableConsumerRequest, enable_autocommit=True, close_timeout=30_000)
    await group.verify(GroupRun(request, FetchConfig(starts_small=False), group.config), capfd)
    assert await group.consume() == []


async def share_group():
    group = await Group({}).start()
    earliest = alter_configs.AlterableConfig("share.auto.offset.reset", 0, "earliest")
    resource = alter_configs.AlterConfigsResource(GROUP_RESOURCE, "g", [earliest])
    request = alter_configs.IncrementalAlterConfigsRequest([resource])
    await group.world.nodes.client(0).call(ApiKey.INCREMENTAL_ALTER_CONFIGS, request)
    return group


async def test_a_slow_verifiable_share_consumer_keeps_its_records(capfd):
    group = await share_group()
    request = verbose_request(VerifiableShareRequest, offset_reset_strategy="")
    events = await group.verify(ShareRun(request, SYNC, (), ShareConfig("g", records=RECORDS)), capfd)
    assert {event["success"] for event in events if event["name"] == "offsets_acknowledged"} == {True}


async def test_a_slow_console_share_consumer_prints_and_accepts_each_record_once(capfdbinary):
    group = await share_group()
    task = ShareTask(
        TOPIC,
        ShareConfig("g", records=RECORDS),
        Text({}),
        ACCEPT,
        max_records=2 * RECORDS,
        timeout_ms=8_000,
        rejects=False,
        systest=False,
        presentation=Presentation(),
    )

    def work(network):
        with slow_calls(network, Text.records):
            assert ShareGroupReader(task, network, DeferredStop(network.wake)).run() == 0

    await group.run(work)
    assert sorted(capfdbinary.readouterr().out.splitlines()) == group.lines
    assert group.notices == [f"Processed a total of {RECORDS} messages"]
