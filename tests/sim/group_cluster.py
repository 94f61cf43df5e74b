"""A small simulated cluster, on which a test runs console consumers of the group g."""

import asyncio
import re
import signal
from random import Random
from types import MappingProxyType
from typing import NamedTuple

from kcli.client.connection import Connection
from kcli.client.consumer.group import group_requests
from kcli.client.consumer.group.group_configs import GroupConfig
from kcli.client.consumer.read_log import OffsetOrigin
from kcli.client.consumer.topic_subscription import TopicSelection
from kcli.client.model import TopicPartition
from kcli.client.pipeline.client_configs import FetchConfig
from kcli.client.pipeline.stop_signals import Stopped
from kcli.commands.console_consumer.group_reader import MemberReader
from kcli_protocol.api_keys import ApiKey
from tests.sim.actors import Place
from tests.sim.kcli_network import SimNetwork
from tests.sim.nodes import PORT, SimNodes
from tests.sim.reader_topics import Topics
from tests.sim.reader_world import CLASSIC, NO_LIMIT, PROPERTIES, Pipe, application, read_task
from tests.sim.story import no_trace
from tests.sim.turns import Turns

T0 = TopicPartition("t", 0)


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
    bootstrap_host = "node0"
    may_create_topics = False

    async def start(self, join_delay_ms=0, more_brokers=0, seed=1, trace=no_trace):
        properties = PROPERTIES | {
            "group.initial.rebalance.delay.ms": str(join_delay_ms),
            "offsets.topic.replication.factor": str(1 + more_brokers),
        }
        self.nodes = SimNodes(Random(seed), combined=1, brokers=more_brokers, properties=properties, trace=trace)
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
            selection=TopicSelection(topics, include and re.compile(include), create=self.may_create_topics),
            configs=FetchConfig.of(configs),
            **changes,
        )
        turns, notices, rng = Turns(), [], self.nodes.rng
        pipe = (Pipe if ending is None else UnreadPipe)(turns, rng, quick=True)
        connection = Connection(((self.bootstrap_host, PORT),), configs)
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

    async def commit(self, offset, epoch, partitions=(T0,)):
        """Commit as another client."""
        if "__consumer_offsets" not in self.nodes[0].broker.image.topics:
            await self.consume(CLASSIC, "none", timeout_ms=100)  # which creates it
        offsets, origins = dict.fromkeys(partitions, offset), dict.fromkeys(partitions, OffsetOrigin(epoch=epoch))
        request = group_requests.offset_commit_request(GroupConfig("g"), group_requests.MemberEpoch(), offsets, origins)
        assert not any(group_requests.commit_errors(await self._call(ApiKey.OFFSET_COMMIT, 9, request)).values())

    async def committed(self, partition=T0):
        """Return the group's offset and its leader epoch."""
        request = group_requests.offset_fetch_request(GroupConfig("g"), [partition])
        (entry,) = (await self._call(ApiKey.OFFSET_FETCH, 7, request)).topics[0].partitions
        return entry.committed_offset, entry.committed_leader_epoch

    async def begin_commit(self, offset):
        """Return a producer whose open transaction has committed an offset for the group."""
        producer = await application(self.nodes)
        await producer.commit_offset("g", Place("t", 0), offset)
        return producer

    async def _call(self, api_key, version, request):
        """Send a request to the group's coordinator, or to node 0 while there is none."""
        offsets_topic = self.nodes[0].broker.image.topics.get("__consumer_offsets")
        client = self.nodes.client(offsets_topic.partitions[0].leader if offsets_topic else 0)
        client.use(api_key, version)
        return await client.call(api_key, request)


async def after(seconds, step):
    await asyncio.sleep(seconds)
    return await step
