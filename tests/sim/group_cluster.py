"""A small simulated cluster, on which a test runs console consumers of the group g."""

import asyncio
import re
import signal
from random import Random
from types import MappingProxyType
from typing import NamedTuple

from kcli.client.connection import Connection
from kcli.client.consumer.group.group_configs import GroupConfig
from kcli.client.consumer.topic_subscription import TopicSelection
from kcli.client.pipeline.client_configs import FetchConfig
from kcli.client.pipeline.stop_signals import Stopped
from kcli.commands.console_consumer.group_reader import MemberReader
from tests.sim.actors import Place
from tests.sim.kcli_network import SimNetwork
from tests.sim.nodes import PORT, SimNodes
from tests.sim.reader_topics import Topics
from tests.sim.reader_world import NO_LIMIT, PROPERTIES, Pipe, application, read_task
from tests.sim.story import no_trace
from tests.sim.turns import Turns


class Run(NamedTuple):
    exit_code: int
    lines: list[bytes]
    notices: list[str]

    @property
    def summary(self):
        """The summary of a search, without its timestamps."""
        (summary,) = (notice for notice in self.notices if notice.startswith("Searched "))
        return re.sub(r", with timestamps from \S+ to \S+Z", "", summary)


class UnreadPipe(Pipe):
    def _drain(self):
        pass


class Cluster:
    """A broker with the topics t and u, which have one partition and ten records each."""

    newest_versions = MappingProxyType({})  # of the APIs, to imitate an older release

    async def start(self, join_delay_ms=0, more_brokers=0):
        properties = PROPERTIES | {
            "group.initial.rebalance.delay.ms": str(join_delay_ms),
            "offsets.topic.replication.factor": str(1 + more_brokers),
        }
        self.nodes = SimNodes(Random(1), combined=1, brokers=more_brokers, properties=properties)
        self.topics = Topics(self.nodes, no_trace)
        await self.nodes.up()
        for name in "tu":
            await self.topics.create(name, 1)
        for partition in self.topics.logs:
            await self.topics.append(partition, 10)
        return self

    def log(self, topic, partition=0):
        return self.topics.logs[topic, partition]

    async def consume(
        self, configs, *topics, include=None, timeout_ms=8_000, max_records=NO_LIMIT, ending=None, **changes
    ):
        """`ending` is called with the output whenever the consumer checks for signals."""
        configs = {"auto.offset.reset": "earliest", "metadata.max.age.ms": "1000"} | configs
        group = GroupConfig.of(configs, "g")
        task = read_task(timeout_ms, max_records, group)._replace(
            selection=TopicSelection(topics, include and re.compile(include)),
            configs=FetchConfig.of(configs),
            **changes,
        )
        turns, notices, rng = Turns(), [], self.nodes.rng
        pipe = (Pipe if ending is None else UnreadPipe)(turns, rng, quick=True)
        connection = Connection((("node0", PORT),), configs)
        network = SimNetwork(turns, self.nodes.network.host("reader"), connection, rng, notice=notices.append)
        network.newest_versions = self.newest_versions

        def work():
            with network:
                network.start()
                try:
                    return MemberReader(
                        task, network, group, pipe, lambda: ending and ending(pipe), rng.randbytes
                    ).run()
                except Stopped:
                    return 128 + signal.SIGTERM

        return Run(await turns.run(work), bytes(pipe.taken).splitlines(), notices)

    async def begin_commit(self, offset):
        """Return a producer whose open transaction has committed an offset for the group."""
        producer = await application(self.nodes)
        await producer.commit_offset("g", Place("t", 0), offset)
        return producer


async def after(seconds, step):
    await asyncio.sleep(seconds)
    return await step
