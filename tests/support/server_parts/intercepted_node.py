"""A simulated node with fault rules and recordings, whose files are in a real directory."""

from pathlib import Path
from typing import Any

from kcli.cluster.faults import Fault
from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.recording import Recording
from kcli_protocol import api
from kcli_protocol.messages.fetch import FetchPartition, FetchRequest, FetchTopic
from kcli_protocol.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from kcli_protocol.records.batch import Record
from kcli_protocol.records.build import build
from kcli_server.local_control.interceptor import Interceptor
from tests.sim.client import Connection
from tests.support.server_parts import sasl_node
from tests.support.server_parts.share_node import ShareNode
from tests.support.workloads.raw_client import KEYS


class InterceptedNode(ShareNode):
    """A node with the topics `orders` and `users` (two partitions), and an additional SASL listener."""

    def __init__(self, directory: Path, properties: str = "") -> None:
        super().__init__(sasl_node.PROPERTIES + properties)
        self.cluster = LocalCluster(str(directory))
        self.interceptor: Interceptor
        self.connection: Connection

    async def __aenter__(self) -> InterceptedNode:
        await self.set_up()
        await self.create("users", partitions=2)
        await self.intercept()
        return self

    async def __aexit__(self, *exception: object) -> None:
        self.interceptor.close()

    async def intercept(self, release: str | None = None) -> None:
        """Start applying the fault rules in the cluster directory, as a node does at startup, and connect."""
        self.interceptor = Interceptor(self.cluster.path, self.node.broker, release)
        self.node.intercept_clients(self.interceptor.intercept)
        self.interceptor.reload()
        await self.connect()

    async def connect(self, port: int = 9092) -> None:
        self.connection = await self.network.host("client").dial(Connection, "node", port)

    def fault(self, *request: str, **options: Any) -> Fault:
        fault = Fault(self.cluster, request, **options)
        self.interceptor.reload()
        return fault

    def clear(self, fault: Fault) -> None:
        fault.clear()
        self.interceptor.reload()

    def release(self, fault: Fault) -> None:
        fault.release()
        self.interceptor.reload()

    def recording(self, *request: str, **options: Any) -> Recording:
        recording = Recording(self.cluster, request, **options)
        self.interceptor.reload()
        return recording

    def send(self, request: Any, version: int | None = None) -> Any:
        """Send a request, and return a future of the response."""
        key = KEYS[type(request).__module__.rpartition(".")[2]]
        return self.connection.send(key, api.served_versions(key)[1] if version is None else version, request)

    def produce_request(self, *partitions: tuple[str, int], acks: int = -1, **batch: Any) -> ProduceRequest:
        """Build a Produce request with one record for each partition; by default for orders-0."""
        records = build([Record(0, 1000, b"key", b"contents")], **batch)
        topics = [
            TopicProduceData(topic, self.topic_id(topic), [PartitionProduceData(index, records)])
            for topic, index in partitions or [("orders", 0)]
        ]
        return ProduceRequest(None, acks, 1000, topics)

    def fetch_request(self, *partitions: tuple[str, int], **fields: Any) -> FetchRequest:
        topics = [
            FetchTopic(topic, self.topic_id(topic), [FetchPartition(index, partition_max_bytes=1 << 20)])
            for topic, index in partitions
        ]
        return FetchRequest(topics=topics, **fields)

    def end_offset(self, topic: str = "orders", partition: int = 0) -> int:
        return self.node.broker.partition(topic, partition).log.leo
