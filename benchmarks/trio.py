"""Three combined nodes of either system, as processes on this machine, and the requests that benchmarks send to them.

Requests go over plain sockets, in versions that both systems support, so that they cost both sides the same.
"""

from collections.abc import Iterable, Mapping
from functools import partial
from pathlib import Path
from time import monotonic
from types import TracebackType
from typing import Any, Self

from kcli_protocol.messages.list_offsets import ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic
from kcli_protocol.messages.metadata import MetadataRequest, MetadataRequestTopic, MetadataResponse
from kcli_protocol.special_timestamps import LATEST
from tests.support.servers.nodes import HOST, Node
from tests.support.waiting import until
from tests.support.workloads.clients import librdkafka_admin, rdkafka
from tests.support.workloads.raw_client import RawClient

NODES = 3
METADATA_VERSION, LIST_OFFSETS_VERSION = 12, 7
TOPICS_A_REQUEST = 100
WAIT_S = 240.0
REQUEST_TIMEOUT_S = 60.0
IN_SYNC_EVERYWHERE = {
    "offsets.topic.replication.factor": "3",
    "transaction.state.log.replication.factor": "3",
    "transaction.state.log.min.isr": "2",
}


class Trio:
    """A three-node cluster. As a context manager, it formats and starts the nodes, and kills them on exit."""

    def __init__(self, kind: type[Node], directory: Path, properties: Mapping[str, str] | None = None) -> None:
        self.nodes = [kind(directory / str(number), properties, node_id=number) for number in range(NODES)]
        voters = ",".join(f"{node.node_id}@{HOST}:{node.controller_port}" for node in self.nodes)
        for node in self.nodes:
            node.properties |= IN_SYNC_EVERYWHERE | {"controller.quorum.voters": voters}
        self.bootstrap = ",".join(node.bootstrap for node in self.nodes)

    def format(self) -> None:
        for node in self.nodes:
            node.format()

    def start(self) -> None:
        """Start all and wait until each of them knows all three."""
        for node in self.nodes:
            node.launch()
        for node in self.nodes:
            until(partial(self._knows_all, node), WAIT_S, f"{node.bootstrap} to know all nodes")

    def stop(self) -> None:
        for node in self.nodes:
            node.kill()

    def __enter__(self) -> Self:
        self.format()
        try:
            self.start()
        except BaseException:
            self.stop()
            raise
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, at: TracebackType | None) -> None:
        self.stop()

    @property
    def running(self) -> list[Node]:
        return [node for node in self.nodes if node.process is not None]

    # -- topics

    def create(self, names: Iterable[str], partitions: int, **config: str) -> None:
        """Create topics in several requests, and wait for the topics.

        Kafka's controller accepts at most 10,000 records at once.
        """
        configs = {key.replace("_", "."): value for key, value in config.items()}
        topics = [
            rdkafka.NewTopic(name, num_partitions=partitions, replication_factor=3, config=configs) for name in names
        ]
        admin = librdkafka_admin(self.bootstrap)
        for at in range(0, len(topics), TOPICS_A_REQUEST):
            some = topics[at : at + TOPICS_A_REQUEST]
            for future in admin.create_topics(some, operation_timeout=WAIT_S, request_timeout=WAIT_S).values():
                future.result(WAIT_S)

    def leader(self, topic: str, partition: int = 0) -> Node:
        """Return the node that leads a partition, once all its replicas are in sync."""
        self.wait_in_sync(1, [topic])
        partitions = [
            entry
            for topic_metadata in self.metadata(self.running[0], [topic]).topics
            for entry in topic_metadata.partitions
        ]
        return self.nodes[next(entry.leader_id for entry in partitions if entry.partition_index == partition)]

    def wait_in_sync(self, partitions: int, topics: Iterable[str] | None = None, seconds: float = WAIT_S) -> None:
        """Wait until every running node reports at least `partitions` partitions, all with a leader and a full ISR.

        Raises TimeoutError if a node does not do so within `seconds`.
        """
        topic_names, deadline = None if topics is None else list(topics), monotonic() + seconds
        for node in self.running:
            what = f"{node.bootstrap} to tell of {partitions} partitions in sync"
            until(partial(self._in_sync, node, topic_names, partitions), deadline - monotonic(), what)

    def _in_sync(self, node: Node, topics: list[str] | None, partitions: int) -> bool:
        try:
            response = self.metadata(node, topics)
        except OSError:
            return False
        entries = [partition for topic in response.topics for partition in topic.partitions]
        in_sync = all(
            partition.leader_id >= 0 and len(partition.isr_nodes) == len(partition.replica_nodes)
            for partition in entries
        )
        return in_sync and len(entries) >= partitions

    def wait_led(self) -> None:
        """Wait until the leader of each partition says that it is the leader."""
        by_leader: dict[int, dict[str, list[int]]] = {}
        for topic in self.metadata(self.running[0], None).topics:
            for partition in topic.partitions:
                by_leader.setdefault(partition.leader_id, {}).setdefault(topic.name or "", []).append(
                    partition.partition_index
                )
        for leader, topics in by_leader.items():
            request = ListOffsetsRequest(
                -1,
                topics=[
                    ListOffsetsTopic(name, [ListOffsetsPartition(index, timestamp=LATEST) for index in indexes])
                    for name, indexes in topics.items()
                ],
            )
            until(partial(self._led, self.nodes[leader], request), WAIT_S, "all leaders")

    def _led(self, node: Node, request: ListOffsetsRequest) -> bool:
        response = _send_request(node, request, LIST_OFFSETS_VERSION)
        return not any(partition.error_code for topic in response.topics for partition in topic.partitions)

    # -- requests

    def metadata(self, node: Node, topics: list[str] | None) -> MetadataResponse:
        requested = None if topics is None else [MetadataRequestTopic(name=name) for name in topics]
        request = MetadataRequest(requested, allow_auto_topic_creation=False)
        response: MetadataResponse = _send_request(node, request, METADATA_VERSION)
        return response

    def _knows_all(self, node: Node) -> bool:
        try:
            return len(self.metadata(node, []).brokers) == NODES
        except OSError:
            return False


def _send_request(node: Node, request: Any, version: int) -> Any:
    """Send one request on a new connection, and return the response. Raises OSError if the node does not respond."""
    with RawClient(node.bootstrap, "bench", REQUEST_TIMEOUT_S) as client:
        return client.call(request, version)
