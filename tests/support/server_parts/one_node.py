"""A whole node in virtual time, with a formatted memory disk, for tests of several parts together.

world = OneNode()
node = await world.start()          # ready; world.call(key, request) reaches the handler without a connection
world.power_cut() ; node = await world.start()
"""

import asyncio
from random import Random
from typing import Any

from kcli_protocol.ids import DirectoryId, NodeId
from kcli_server import apis
from kcli_server import config as node_config
from kcli_server.log import meta_properties
from kcli_server.model.features import LATEST_METADATA_VERSION
from kcli_server.node import Node
from kcli_server.request_context import ClientConnection, RequestContext
from tests.sim.disk import MemoryDisk
from tests.sim.doors import BIRTH_MS, SimClock, SimRng, SimWorkers
from tests.sim.inodes import Temper
from tests.sim.loop import Process, SimLoop, spawn
from tests.sim.network import MemoryNetwork
from tests.sim.new_cluster import write_first_snapshot
from tests.support.servers.nodes import CLUSTER_ID

PROPERTIES = """
process.roles=broker,controller
node.id=0
controller.quorum.voters=0@node:9093
listeners=PLAINTEXT://node:9092,CONTROLLER://node:9093
controller.listener.names=CONTROLLER
log.dirs=/data
"""


class OneNode:
    def __init__(self, seed: int = 0, properties: str = "", metadata_version: int = LATEST_METADATA_VERSION) -> None:
        self.rng = Random(seed)
        self.clock = SimClock()
        self.network = MemoryNetwork(self.rng)
        self.disk = MemoryDisk(self.clock.timestamp_ms, self.rng)
        self.properties = PROPERTIES + properties
        self.node: Node
        self._process = Process("node")
        self.format_directory("/data")
        write_first_snapshot(self.disk, "/data", BIRTH_MS, metadata_version)

    def format_directory(self, path: str) -> None:
        """Make a log directory as `kcli storage format` does."""
        self.disk.make_dirs(path)
        self.disk.sync_dir("/")
        meta = meta_properties.MetaProperties(CLUSTER_ID, NodeId(0), DirectoryId(SimRng(self.rng).uuid()))
        self.disk.replace(f"{path}/{meta_properties.FILE}", meta_properties.format(meta, BIRTH_MS).encode())

    async def start(self) -> Node:
        """Start a node on the disk; an earlier one must have stopped or lost its power."""
        config = node_config.load(self.properties, "server.properties")
        network, disk = self.network.host("node"), self.disk.session()
        workers = SimWorkers(disk, self.rng)
        self.node = Node(config, clock=self.clock, network=network, disk=disk, rng=SimRng(self.rng), workers=workers)
        self._process = Process("node")
        await spawn(self._process, self.node.start)
        return self.node

    def power_cut(self, temper: Temper = Temper.LOSE) -> None:
        """Stop the node and lose unsynced data (`Temper.KEEP`: as after kill -9, keep it)."""
        loop = asyncio.get_running_loop()
        assert isinstance(loop, SimLoop)
        loop.kill(self._process)
        self.network.crash("node", power=temper is not Temper.KEEP)
        self.disk.crash(self.rng, temper)
        self.network.restore("node")

    async def call(self, key: int, request: Any, version: int | None = None, *, controller: bool = False) -> Any:
        """Call the handler of API `key` directly, and return its response."""
        plane = apis.CONTROLLER if controller else apis.BROKER
        handled = apis.route(plane, key, apis.TABLE[key].versions[1] if version is None else version)
        assert handled is not None
        client = ClientConnection("127.0.0.1", 1, "CONTROLLER" if controller else "PLAINTEXT")
        context = RequestContext(handled.version, "test", client, controller, apis.advertised(plane))
        response = handled.handle(self.node.broker, context, request)
        return await response if asyncio.iscoroutine(response) else response
