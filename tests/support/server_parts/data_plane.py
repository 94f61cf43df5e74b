"""A broker without a quorum: real partitions on any Disk, and metadata from the test.

plane = DataPlane(MemoryDisk(), SimClock(), SimRng(Random(0)), orders=3)
plane.broker            # what handlers receive
plane.publish(record)   # as if the quorum had committed it
plane.call(request, 9)   # the response of the handler of that request's API
"""

import asyncio
import importlib
import inspect
from collections import deque
from collections.abc import Callable, Iterable
from random import Random
from typing import Any, cast
from uuid import UUID

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import BrokerEpoch, DirectoryId, LeaderEpoch, NodeId, TopicId
from kcli_protocol.messages.allocate_producer_ids import AllocateProducerIdsResponse
from kcli_protocol.messages.by_hand import ALL
from kcli_protocol.messages.create_topics import CreatableTopicResult, CreateTopicsRequest, CreateTopicsResponse
from kcli_protocol.records.batch import Record
from kcli_protocol.records.build import build
from kcli_server import apis, authentication, config, dispatch
from kcli_server.active_controller.broker_heartbeat_manager import BrokerHeartbeatManager
from kcli_server.active_controller.controller import ActiveController
from kcli_server.background.inline_workers import InlineWorkers
from kcli_server.broker.broker import Broker
from kcli_server.broker.configs.listener_security import ListenerSecurity
from kcli_server.broker.environment import BrokerEnvironment
from kcli_server.broker.metadata_cache import MetadataCache
from kcli_server.broker.partitions.partition import Partition
from kcli_server.fast_paths.enabled_hooks import enabled_hooks
from kcli_server.log import meta_properties
from kcli_server.log.log_manager import LogManager
from kcli_server.metadata import metadata_records as r
from kcli_server.metadata.delta import Delta
from kcli_server.metadata.image import Image
from kcli_server.net.service import AfterWrite, ConnectionPeer, Service
from kcli_server.ports import Clock, Disk, Rng, Workers
from kcli_server.request_context import ClientConnection, RequestContext
from tests.sim.network import MemoryNetwork

US = NodeId(1)
CLUSTER = "a-cluster-of-tests-abc"
LISTENER = "PLAINTEXT"
PROPERTIES = """
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093
controller.listener.names=CONTROLLER
controller.quorum.voters=1@127.0.0.1:9093
"""


def topic_id(name: str) -> TopicId:
    return TopicId(UUID(bytes=name.encode().rjust(16, b"\x01")[:16]))


class LoneController:
    """Replaces the controller: it assigns producer ids and creates topics, and supports nothing else.

    make: a callback that creates a topic with this name and partition count, on the only broker
    """

    active, kraft_version = True, 0

    def __init__(self, make: Callable[[str, int], None]) -> None:
        self.local_handlers = {ApiKey.ALLOCATE_PRODUCER_IDS: self._allocate, ApiKey.CREATE_TOPICS: self._create}
        self._next, self._make = 1000, make

    async def _allocate(self, _: Any) -> AllocateProducerIdsResponse:
        self._next += 1000
        return AllocateProducerIdsResponse(producer_id_start=self._next - 1000, producer_id_len=1000)

    async def _create(self, request: CreateTopicsRequest) -> CreateTopicsResponse:
        results = []
        for topic in request.topics:
            fits = topic.replication_factor in (-1, 1)
            if fits:
                self._make(topic.name, topic.num_partitions)
            code = ErrorCode.NONE if fits else ErrorCode.INVALID_REPLICATION_FACTOR
            results.append(CreatableTopicResult(topic.name, error_code=code, error_message=None))
        return CreateTopicsResponse(topics=results)


class ReplaceableWorkers:
    """A proxy for the Workers port, whose implementation tests can replace."""

    def __init__(self, workers: Workers) -> None:
        self.workers = workers

    def __getattr__(self, name: str) -> Any:
        return getattr(self.workers, name)


class DataPlane:
    def __init__(
        self,
        disk: Disk,
        clock: Clock,
        rng: Rng,
        *,
        dirs: Iterable[str] = ("/data",),
        properties: dict[str, str] | None = None,
        workers: Workers | None = None,
        **topics: int,
    ) -> None:
        """`topics` maps names to partition counts; this broker is the leader and only replica of each partition."""
        self.disk, self.clock = disk, clock
        paths = tuple(dirs)
        self.config = config.load(PROPERTIES, "test.properties", {"log.dirs": ",".join(paths)} | (properties or {}))
        for number, path in enumerate(paths):
            self._format(path, DirectoryId(UUID(int=1000 + number)))
        worker_proxy = ReplaceableWorkers(InlineWorkers(disk))  # logs are loaded inline, without waiting for a thread
        self.logs = LogManager(disk, clock, rng, paths, workers=worker_proxy)
        self.logs.claim(US)
        network = MemoryNetwork(Random(0)).host("host1")
        controller = LoneController(self.create)
        security = ListenerSecurity(self.config, network)
        self.broker = Broker(
            BrokerEnvironment(
                self.config, CLUSTER, self.logs, MetadataCache(Image(), LISTENER), clock, security.between_brokers
            ),
            cast(ActiveController, controller),
            cast(BrokerHeartbeatManager, controller),
            dispatch.handle_forwarded,
            rng,
            listener_security=security,
            fast_path_hooks=enabled_hooks(self.config),
        )
        self.client = ClientConnection("10.0.0.9", 5555, LISTENER)
        self.publish(
            r.RegisterBrokerRecord(
                US, broker_epoch=BrokerEpoch(1), end_points=(r.EndPoint(LISTENER, "host1", 9092),), fenced=False
            )
        )
        for name, count in topics.items():
            self.create(name, count)
        self.logs.load(self.broker.log_configs)
        worker_proxy.workers = workers or worker_proxy.workers
        deque(self.broker.open_replicas(), 0)

    def _format(self, path: str, directory_id: DirectoryId) -> None:
        self.disk.make_dirs(path)
        file = f"{path}/{meta_properties.FILE}"
        if not self.disk.exists(file):
            meta = meta_properties.MetaProperties(CLUSTER, US, directory_id)
            self.disk.replace(file, meta_properties.format(meta, self.clock.timestamp_ms()).encode())

    def publish(self, *records: r.Record) -> None:
        image = self.broker.image
        delta = Delta(image)
        for record in records:
            delta.replay(record)
        self.broker.publish(delta, delta.image(image.offset + len(records), 1, self.clock.timestamp_ms()))

    def create(self, name: str, partitions: int = 1, **configs: str) -> None:
        """Create a topic; underscores in config names stand for dots."""
        self.publish(
            r.TopicRecord(name, topic_id(name)),
            *(r.ConfigRecord(2, name, key.replace("_", "."), value) for key, value in configs.items()),
            *(self.registration(name, index) for index in range(partitions)),
        )

    def registration(
        self,
        name: str,
        index: int = 0,
        *,
        leader: int = US,
        epoch: int = 0,
        replicas: tuple[int, ...] = (US,),
        isr: tuple[int, ...] = (US,),
        partition_epoch: int = 0,
    ) -> r.PartitionRecord:
        return r.PartitionRecord(
            index,
            topic_id(name),
            tuple(map(NodeId, replicas)),
            tuple(map(NodeId, isr)),
            leader=NodeId(leader),
            leader_epoch=LeaderEpoch(epoch),
            partition_epoch=partition_epoch,
            directories=tuple(DirectoryId(UUID(int=1000)) for _ in replicas),
        )

    def partition(self, name: str, index: int = 0) -> Partition:
        return self.broker.partition(name, index)

    def batch(self, *values: bytes, timestamp_ms: int | None = None, **options: Any) -> bytearray:
        now = self.clock.timestamp_ms() if timestamp_ms is None else timestamp_ms
        return bytearray(build([Record(i, now, None, value) for i, value in enumerate(values)], **options))

    def context(self, version: int) -> RequestContext:
        return RequestContext(version, "a-client", self.client, False, apis.advertised(apis.BROKER))

    def start(self, request: Any, version: int) -> Any:
        """Call the handler of this request, and write the staged batches. An awaitable result becomes a task."""
        module = type(request).__module__.rpartition(".")[2]
        assert any(known[0] == module for known in ALL.values()), module
        response = importlib.import_module(f"kcli_server.handlers.{module}").handle(
            self.broker, self.context(version), request
        )
        if isinstance(response, AfterWrite):
            self.broker.staged_writes.flush()
            response = response.settle()
        return asyncio.ensure_future(response) if inspect.isawaitable(response) else response

    async def call(self, request: Any, version: int) -> Any:
        response = self.start(request, version)
        while inspect.isawaitable(response) or isinstance(response, AfterWrite):
            if isinstance(response, AfterWrite):
                self.broker.staged_writes.flush()
                response = response.settle()
            else:
                response = await response
        return response

    def connect(self, plane: int = apis.BROKER) -> Service:
        """Return the service of a new connection, as a listener would create it."""
        return authentication.service(self.broker, ConnectionPeer("10.0.0.9", 5555), LISTENER, plane)
