"""Non-blocking ListOffsets lookups at the partition leaders, by timestamp, EARLIEST or LATEST."""

from collections.abc import Callable, Mapping
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.client.pipeline.network import Network
from kcli.client.pipeline.topology import NO_LEADER, STALE_METADATA
from kcli.errors import BrokerError, Failure, error_message
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.list_offsets import (
    ListOffsetsPartition,
    ListOffsetsRequest,
    ListOffsetsResponse,
    ListOffsetsTopic,
)
from kcli_protocol.records.compression import MAX_DECOMPRESSED_BYTES

NO_REPLICA = -1  # the replica id of consumers
# Errors after which another broker, or a retry, may succeed.
RETRIABLE = STALE_METADATA | {
    ErrorCode.UNKNOWN_SERVER_ERROR,
    ErrorCode.REQUEST_TIMED_OUT,
    ErrorCode.OFFSET_NOT_AVAILABLE,
}


class FoundOffset(NamedTuple):
    """The ListOffsets result for a partition. Offset -1 without an error means that there is no such record."""

    error: int
    timestamp: int
    offset: int


NO_RESPONSE = FoundOffset(ErrorCode.REQUEST_TIMED_OUT, -1, -1)


def partition_failure(error: int, partition: TopicPartition) -> Failure:
    """The error of a partition that cannot be read."""
    if error == ErrorCode.TOPIC_AUTHORIZATION_FAILED:
        return BrokerError(error, f"Not authorized to access topics: [{partition.topic}]")
    return BrokerError(error, f"{partition}: {error_message(error)}")


def _not_searchable(partition: TopicPartition) -> Failure:
    return BrokerError(
        ErrorCode.CORRUPT_MESSAGE,
        f"{partition} cannot be searched by time: one of its batches is corrupt, or exceeds the broker's "
        f"decompression limit ({MAX_DECOMPRESSED_BYTES} bytes in kcli's broker).",
        "Select records by offset instead.",
    )


class OffsetRequests:
    """Requests offsets from leaders, one request per leader at a time.

    With `committed`, open transactions are ignored.
    """

    def __init__(self, network: Network, committed: bool) -> None:
        self._network = network
        self._committed = committed
        self._nodes_in_flight: set[int] = set()

    def is_ready(self, node: int) -> bool:
        """Return whether a leader can get a request now. If it has no connection, one is opened."""
        return node not in self._nodes_in_flight and self._network.connection_to(node) is not None

    def request(
        self, times: Mapping[TopicPartition, int], on_offsets: Callable[[Mapping[TopicPartition, FoundOffset]], None]
    ) -> list[TopicPartition]:
        """Send ListOffsets requests, and return the partitions included.

        The leaders of the other partitions are busy or unavailable.

        `on_offsets` receives the offsets, or a retriable error if there is no response.
        """
        topics_by_node: dict[int, dict[str, list[ListOffsetsPartition]]] = {}
        for (topic, partition), time_ms in times.items():
            leader = self._network.topology.leader(topic, partition)
            if leader is None:
                self._network.refresh_metadata()
            elif leader.node not in self._nodes_in_flight:
                topics_by_node.setdefault(leader.node, {}).setdefault(topic, []).append(
                    ListOffsetsPartition(partition, leader.epoch, time_ms)
                )
        requested: list[TopicPartition] = []
        for node, topics in topics_by_node.items():
            connection = self._network.connection_to(node)
            if connection is None:
                continue
            self._nodes_in_flight.add(node)
            timeout_ms = self._network.configs.request_timeout_ms
            request = ListOffsetsRequest(
                replica_id=NO_REPLICA,
                isolation_level=int(self._committed),
                topics=[ListOffsetsTopic(topic, partitions) for topic, partitions in topics.items()],
                timeout_ms=timeout_ms,
            )
            node_partitions = [
                TopicPartition(topic, entry.partition_index)
                for topic, partitions in topics.items()
                for entry in partitions
            ]

            def on_response(
                response: ListOffsetsResponse | None,
                node: int = node,
                node_partitions: list[TopicPartition] = node_partitions,
            ) -> None:
                self._nodes_in_flight.discard(node)
                offsets = dict.fromkeys(node_partitions, NO_RESPONSE) if response is None else _read_offsets(response)
                if any(result.error in STALE_METADATA for result in offsets.values()):
                    self._network.refresh_metadata()
                on_offsets(offsets)

            connection.request(ApiKey.LIST_OFFSETS, request, self._network.now_ms() + timeout_ms, on_response)
            requested += node_partitions
        return requested


def _read_offsets(response: ListOffsetsResponse) -> dict[TopicPartition, FoundOffset]:
    return {
        TopicPartition(topic.name, partition.partition_index): FoundOffset(
            partition.error_code, partition.timestamp, partition.offset
        )
        for topic in response.topics
        for partition in topic.partitions
    }


class OffsetLookup:
    """An offset lookup for several partitions; `found` grows while the network is polled."""

    def __init__(self, network: Network, requests: OffsetRequests, times: Mapping[TopicPartition, int]) -> None:
        self._network = network
        self._requests = requests
        self.missing = dict(times)
        self.found: dict[TopicPartition, FoundOffset] = {}
        self._failure: Failure | None = None
        self._retry_at_ms: dict[TopicPartition, float] = {}
        self._by_leader: dict[int, list[TopicPartition]] = {}  # has at least the missing partitions
        self._routed_version: int | None = None

    def request_missing(self) -> float:
        """Send ListOffsets for the partitions whose offset is still unknown; return the ms until the next retry.

        Raises Failure.
        """
        if self._failure:
            raise self._failure
        now_ms = self._network.now_ms()
        due_times = {
            partition: self.missing[partition]
            for partition in self._missing_at_ready_leaders()
            if self._retry_at_ms.get(partition, 0) <= now_ms
        }
        requested = self._requests.request(due_times, self._on_offsets) if due_times else []
        self._retry_at_ms |= dict.fromkeys(requested, now_ms + self._network.configs.retry_backoff_ms)
        return float(self._network.configs.retry_backoff_ms)

    def _missing_at_ready_leaders(self) -> list[TopicPartition]:
        """Also returns the partitions without a leader, for which a request refreshes the metadata."""
        topology = self._network.topology
        if self._routed_version != topology.version:
            self._routed_version = topology.version
            self._by_leader = {}
            for partition in self.missing:
                leader = topology.leader(*partition)
                self._by_leader.setdefault(leader.node if leader else NO_LEADER, []).append(partition)
        ready: list[TopicPartition] = []
        for node, partitions in [*self._by_leader.items()]:
            if self.missing.keys().isdisjoint(partitions):
                del self._by_leader[node]
            elif node == NO_LEADER or self._requests.is_ready(node):
                ready += [partition for partition in partitions if partition in self.missing]
        return ready

    def _on_offsets(self, offsets: Mapping[TopicPartition, FoundOffset]) -> None:
        for partition, offset in offsets.items():
            if offset.error == ErrorCode.CORRUPT_MESSAGE:
                self._failure = _not_searchable(partition)
            elif offset.error and offset.error not in RETRIABLE:
                self._failure = partition_failure(offset.error, partition)
            elif not offset.error and self.missing.pop(partition, None) is not None:
                self.found[partition] = offset
