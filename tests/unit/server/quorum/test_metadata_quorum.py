"""MetadataQuorum: which work runs outside the event loop, and what waits for it."""

import asyncio
from collections.abc import Callable, Coroutine
from concurrent.futures import Future, ThreadPoolExecutor
from random import Random
from typing import Any
from uuid import UUID

from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import DirectoryId, NodeId, RaftEpoch
from kcli_protocol.messages import begin_quorum_epoch as begin
from kcli_protocol.records import batch, build
from kcli_server import config
from kcli_server.log import meta_properties
from kcli_server.log.log_manager import LogManager
from kcli_server.metadata.delta import Delta
from kcli_server.metadata.image import Image
from kcli_server.metadata.metadata_records import NoOpRecord
from kcli_server.metadata.record_format import encode
from kcli_server.model.features import LATEST_METADATA_VERSION
from kcli_server.ports import Network
from kcli_server.quorum import metadata_log_loader
from kcli_server.quorum.metadata_quorum import MetadataQuorum
from kcli_server.quorum.raft_peers import OnEvent, RaftPeers
from kcli_server.raft import events, response_messages, rpc
from kcli_server.raft.voters import RaftPeer
from tests.sim.disk import MemoryDisk
from tests.sim.doors import SimClock, SimRng
from tests.sim.inodes import Temper
from tests.sim.network import MemoryNetwork

CLUSTER = "a-cluster-of-tests-abc"
LEADER, ENDPOINT = RaftPeer(NodeId(2), "two", 9093), ("CONTROLLER", "two", 9093)
PROPERTIES = """
process.roles=controller
node.id=1
listeners=CONTROLLER://one:9093
controller.listener.names=CONTROLLER
controller.quorum.voters=1@one:9093,2@two:9093,3@three:9093
log.dirs=/data
"""


class Threads(ThreadPoolExecutor):
    """Holds jobs back until the test releases them."""

    def __init__(self) -> None:
        super().__init__(1)
        self.held: list[Callable[[], None]] = []

    def submit(self, fn: Callable[..., Any], /, *args: Any, **named: Any) -> Future[Any]:
        future: Future[Any] = Future()
        self.held.append(lambda: future.set_result(fn(*args, **named)))
        return future

    def work(self) -> None:
        held, self.held = self.held, []
        for job in held:
            job()


class Peers(RaftPeers):
    """Records requests instead of sending them; the test supplies the responses."""

    def __init__(self, network: Network, cluster_id: str, node_id: int, timeout_ms: int, on_event: OnEvent) -> None:
        super().__init__(network, cluster_id, node_id, timeout_ms, on_event)
        self.requests: list[rpc.Request] = []

    def send(self, peer: RaftPeer, request: rpc.Request) -> None:
        self.requests.append(request)

    @property
    def fetched_from(self) -> list[int]:
        """The offsets of the fetches so far, without repetitions; everything before each is on disk."""
        return list(dict.fromkeys(request.offset for request in self.requests if isinstance(request, rpc.FetchRequest)))

    def deliver_batch(self, count: int) -> None:
        """Respond to the last fetch with a batch of `count` records."""
        last_fetch = next(request for request in reversed(self.requests) if isinstance(request, rpc.FetchRequest))
        records = [batch.Record(0, 0, None, encode(NoOpRecord(), LATEST_METADATA_VERSION)) for _ in range(count)]
        data = bytes(build.build(records, base_offset=last_fetch.offset, leader_epoch=1))
        response = rpc.FetchResponse(
            ErrorCode.NONE,
            RaftEpoch(1),
            LEADER.id,
            batches=response_messages.batches_in(memoryview(data)),
            records=data,
        )
        self._on_event(events.ResponseReceived(LEADER, last_fetch, response))


class Silent:
    """A node that ignores all notifications."""

    def publish(self, delta: Delta, image: Image) -> None: ...

    def lead(self) -> None: ...

    def follow(self) -> None: ...

    def broken(self, error: BaseException) -> None:
        raise error


async def turns() -> None:
    """Let the event loop run everything that is ready."""
    for _ in range(5):
        await asyncio.sleep(0)


def opened(disk: MemoryDisk) -> tuple[MetadataQuorum, Peers]:
    """Start node 1 of three; return its quorum, and the recorder of its requests to the other nodes."""
    configs = config.load(PROPERTIES, "server.properties")
    clock, rng = SimClock(), SimRng(Random(1))
    disk.make_dirs("/data")
    disk.sync_dir("/")
    meta = meta_properties.MetaProperties(CLUSTER, NodeId(1), DirectoryId(UUID(int=1000)))
    disk.replace(f"/data/{meta_properties.FILE}", meta_properties.format(meta, 0).encode())
    logs = LogManager(disk, clock, rng, configs.log_dirs, metadata_dir=configs.metadata_log_dir)
    cluster_id, peers = logs.claim(1), list[Peers]()

    def connect(network: Network, cluster_id: str, node_id: int, timeout_ms: int, heard: OnEvent) -> RaftPeers:
        peers.append(Peers(network, cluster_id, node_id, timeout_ms, heard))
        return peers[-1]

    network = MemoryNetwork(Random(1)).host("one")
    quorum = metadata_log_loader.open_quorum(
        configs, cluster_id, logs, disk, network, clock, rng, Silent(), connect
    ).quorum
    quorum.start()
    return quorum, peers[0]


async def follower(disk: MemoryDisk) -> tuple[MetadataQuorum, Peers]:
    """Return node 1, which follows node 2 and has its first batch on disk."""
    quorum, peers = opened(disk)
    partition = begin.RequestPartitionData(0, UUID(int=1000), 2, 1)
    topics = [begin.RequestTopicData("__cluster_metadata", [partition])]
    await quorum.handle_replica_request(
        begin.BeginQuorumEpochRequest(CLUSTER, 1, topics, [begin.LeaderEndpoint(*ENDPOINT)])
    )
    peers.deliver_batch(1)
    await turns()
    return quorum, peers


def with_threads(main: Callable[[Threads], Coroutine[Any, Any, None]]) -> None:
    async def run() -> None:
        threads = Threads()
        asyncio.get_running_loop().set_default_executor(threads)
        await main(threads)

    asyncio.run(run())


def test_quorum_follower_acknowledges_records_only_after_syncing_them() -> None:
    """The sync runs in a thread while the event loop continues.

    The fetch that acknowledges the records waits for the sync.
    """

    async def main(threads: Threads) -> None:
        quorum, peers = await follower(MemoryDisk())
        peers.deliver_batch(2)
        await turns()
        assert (quorum.log.leo, peers.fetched_from, len(threads.held)) == (3, [0, 1], 1)
        threads.work()
        await turns()
        assert (peers.fetched_from, threads.held) == ([0, 1, 3], [])
        quorum.close()

    with_threads(main)


def test_acknowledged_metadata_records_survive_a_power_failure() -> None:
    async def main(threads: Threads) -> None:
        disk = MemoryDisk()
        quorum, peers = await follower(disk)
        peers.deliver_batch(2)
        await turns()
        threads.work()
        await turns()
        disk.crash(Random(1), Temper.LOSE)
        again, _ = opened(disk)
        assert again.log.leo == peers.fetched_from[-1] == 3
        quorum.close()

    with_threads(main)
