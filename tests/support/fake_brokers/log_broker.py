"""A small cluster for tests of clients: real sockets, partitions in memory, and faults on request.

Each node is a ScriptedBroker; all share the partitions, so any node can become a leader. Each Produce request takes the
next entry of `troubles`, which says what happens to the request:

    None            no fault: it is handled normally
    an error code   every batch is rejected with it
    DROP            the connection ends before anything is appended
    LOSE            the batches are appended, then the connection ends
    MOVE            another node has become the leader: NOT_LEADER_OR_FOLLOWER
    FORGET          the broker drops all producer state, then handles the request
    STALL           no response is sent, but the connection stays open
"""

import threading
from collections.abc import Iterable
from contextlib import ExitStack
from itertools import count
from types import TracebackType
from typing import Any, Self
from uuid import UUID

from kcli.client.model.offsets import LogPosition
from kcli_protocol import api
from kcli_protocol.messages.api_versions import ApiVersion, ApiVersionsRequest, ApiVersionsResponse
from kcli_protocol.messages.create_topics import CreatableTopicResult, CreateTopicsRequest, CreateTopicsResponse
from kcli_protocol.messages.fetch import FetchableTopicResponse, FetchRequest, FetchResponse, PartitionData
from kcli_protocol.messages.init_producer_id import InitProducerIdResponse
from kcli_protocol.messages.list_offsets import (
    ListOffsetsPartitionResponse,
    ListOffsetsRequest,
    ListOffsetsResponse,
    ListOffsetsTopicResponse,
)
from kcli_protocol.messages.metadata import (
    MetadataRequest,
    MetadataResponse,
    MetadataResponseBroker,
    MetadataResponsePartition,
    MetadataResponseTopic,
)
from kcli_protocol.messages.offset_for_leader_epoch import (
    EpochEndOffset,
    OffsetForLeaderEpochRequest,
    OffsetForLeaderEpochResponse,
    OffsetForLeaderTopicResult,
)
from kcli_protocol.messages.produce import (
    PartitionProduceResponse,
    ProduceRequest,
    ProduceResponse,
    TopicProduceResponse,
)
from kcli_protocol.messages.sasl_authenticate import SaslAuthenticateResponse
from kcli_protocol.messages.sasl_handshake import SaslHandshakeResponse
from kcli_protocol.records import body
from kcli_protocol.special_timestamps import EARLIEST, LATEST
from tests.support.fake_brokers.partition_log import PartitionLog
from tests.support.fake_brokers.scripted import HANG_UP, KEYS, SILENCE, ScriptedBroker
from tests.support.fake_brokers.segmented_log import SegmentedLog

DROP, LOSE, MOVE, FORGET, STALL = "drop", "lose", "move", "forget", "stall"
OUT_OF_RANGE, UNKNOWN_TOPIC, NOT_LEADER, MESSAGE_TOO_LARGE, INVALID_TOPIC = 1, 3, 6, 10, 17
FENCED_LEADER_EPOCH, REBOOTSTRAP_REQUIRED = 74, 129


class LogCluster:
    """An in-memory cluster, used as a context manager. `topics` maps each topic name to its number of partitions."""

    def __init__(
        self,
        topics: dict[str, int],
        *,
        nodes: int = 1,
        troubles: Iterable[Any] = (),
        max_message_bytes: int = 1 << 20,
        versions: dict[str, tuple[int, int]] | None = None,
        auto_create: bool = False,
        throttle_ms: int = 0,
        session_ms: int = 0,
        slack_s: float = 0,
        checks_clients: bool = False,
    ) -> None:
        self.lock = threading.Lock()
        self.ids = {name: UUID(int=number + 1) for number, name in enumerate(topics)}
        self.logs = {(name, index): PartitionLog() for name, count in topics.items() for index in range(count)}
        self.leaders = {tp: number % nodes for number, tp in enumerate(self.logs)}
        self.epochs = dict.fromkeys(self.logs, 0)
        self.log_start = dict.fromkeys(self.logs, 0)
        self.ends: dict[tuple[str, int], int] = {}  # reported instead of the real end offset
        self.stable: dict[tuple[str, int], int] = {}  # where an open transaction begins
        self.aborted: dict[tuple[str, int], tuple[Any, ...]] = {}
        self.troubles = list(troubles)
        self.produce_requests = 0
        self._producer_ids = count(7)
        self.fetch_error: dict[tuple[str, int], list[int]] = {}
        # The follower that consumers with a rack are redirected to (KIP-392).
        self.near: dict[tuple[str, int], int] = {}
        self._max_message_bytes, self._auto_create = max_message_bytes, auto_create
        self.throttle_ms = throttle_ms  # reported in every response
        self.session_ms = session_ms  # the SASL session lifetime; any credentials are accepted
        self._checks_clients = checks_clients  # whether it serves ApiVersions v5, as Kafka 4.4 does
        self.moved = False  # whether Metadata returns REBOOTSTRAP_REQUIRED
        self.nodes = [ScriptedBroker(self._handlers(node), versions, slack_s=slack_s) for node in range(nodes)]
        self.advertised = [node.address for node in self.nodes]  # the addresses reported in Metadata
        self.cluster_id = "c"
        self.metadata_offset = -1  # reported with `checks_clients`
        self.racks: dict[int, str] = {}
        self._open = ExitStack()

    def __enter__(self) -> Self:
        for node in self.nodes:
            self._open.enter_context(node)
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, at: TracebackType | None) -> None:
        self._open.close()

    @property
    def bootstrap(self) -> str:
        host, port = self.nodes[0].address
        return f"{host}:{port}"

    def values(self, topic: str = "t") -> list[bytes | None]:
        """The values of all partitions of a topic."""
        return [value for (name, _), log in self.logs.items() if name == topic for value in log.values()]

    def move(self) -> None:
        """Move the leader of every partition to the next node."""
        for tp in self.leaders:
            self.leaders[tp] = (self.leaders[tp] + 1) % len(self.nodes)
            self.epochs[tp] += 1

    def elect_unclean(self, tp: tuple[str, int], end: int, batches: Iterable[bytes] = ()) -> None:
        """Make the next node the partition's leader with only the records before `end`, and append `batches` there."""
        with self.lock:
            log = self.logs[tp]
            self.leaders[tp] = (self.leaders[tp] + 1) % len(self.nodes)
            self.epochs[tp] = log.epoch = self.epochs[tp] + 1
            log.truncate(end)
            for data in batches:
                log.append(data)

    def add_topic(self, name: str, partitions: int) -> None:
        self.ids[name] = UUID(int=len(self.ids) + 1)
        for index in range(partitions):
            self.add_partition(name, index)

    def set_log(self, tp: tuple[str, int], log: SegmentedLog) -> None:
        """Give a partition a log that answers lookups by time as Apache Kafka does."""
        self.logs[tp] = log
        self.log_start[tp] = log.start

    def add_partition(self, name: str, index: int) -> None:
        self.logs[name, index], self.leaders[name, index] = PartitionLog(), 0
        self.epochs[name, index] = self.log_start[name, index] = 0

    def _handlers(self, node: int) -> dict[str, Any]:
        handlers = {
            "Metadata": self._metadata,
            "CreateTopics": self._create_topics,
            "Produce": lambda request: self._produce(node, request),
            "Fetch": lambda request: self._fetch(node, request),
            "ListOffsets": lambda request: self._list_offsets(node, request),
            "OffsetForLeaderEpoch": self._epoch_ends,
            "InitProducerId": lambda request: InitProducerIdResponse(
                producer_id=next(self._producer_ids), producer_epoch=0
            ),
        }

        if self._checks_clients:
            handlers["ApiVersions"] = lambda request: _api_versions(node, request, handlers, self.metadata_offset)
        if self.session_ms:
            handlers["SaslHandshake"] = lambda request: SaslHandshakeResponse(mechanisms=("PLAIN",))
            handlers["SaslAuthenticate"] = lambda request: SaslAuthenticateResponse(session_lifetime_ms=self.session_ms)

        def locked(handler: Any) -> Any:
            def handle(request: Any) -> Any:
                with self.lock:
                    response = handler(request)
                if self.throttle_ms and hasattr(response, "throttle_time_ms"):
                    response.throttle_time_ms = self.throttle_ms
                return response

            return handle

        return {name: locked(handler) for name, handler in handlers.items()}

    def _metadata(self, request: MetadataRequest) -> MetadataResponse:
        if self.moved:
            return MetadataResponse(error_code=REBOOTSTRAP_REQUIRED)
        names = sorted(self.ids) if request.topics is None else [topic.name or "" for topic in request.topics]
        if self._auto_create and request.allow_auto_topic_creation:
            for name in set(names) - set(self.ids):
                if " " not in name:
                    self.add_topic(name, 1)
        topics = []
        for name in names:
            partitions = tuple(
                MetadataResponsePartition(0, index, self.leaders[tp], self.epochs[tp], (0,), (0,))
                for tp in self.logs
                for index in (tp[1],)
                if tp[0] == name
            )
            error = 0 if partitions else INVALID_TOPIC if " " in name else UNKNOWN_TOPIC
            internal = name.startswith("__")
            topics.append(MetadataResponseTopic(error, name, self.ids.get(name, UUID(int=0)), internal, partitions))
        brokers = tuple(
            MetadataResponseBroker(number, *at, self.racks.get(number)) for number, at in enumerate(self.advertised)
        )
        return MetadataResponse(brokers=brokers, cluster_id=self.cluster_id, controller_id=0, topics=tuple(topics))

    def _create_topics(self, request: CreateTopicsRequest) -> CreateTopicsResponse:
        for topic in request.topics:
            self.add_topic(topic.name, max(topic.num_partitions, 1))
        return CreateTopicsResponse(topics=tuple(CreatableTopicResult(topic.name) for topic in request.topics))

    def _topic(self, name: str, identity: UUID) -> str:
        return name or next((known for known, its in self.ids.items() if its == identity), "")

    def _produce(self, node: int, request: ProduceRequest) -> Any:
        self.produce_requests += 1
        trouble = self.troubles.pop(0) if self.troubles else None
        if trouble == DROP:
            return HANG_UP
        if trouble == STALL:
            return SILENCE
        if trouble == MOVE:
            self.move()
        if trouble == FORGET:
            for log in self.logs.values():
                log.producers.clear()
        topics = []
        for topic in request.topic_data:
            name = self._topic(topic.name, topic.topic_id)
            results = []
            for partition in topic.partition_data:
                error, offset = self._append(node, (name, partition.index), bytes(partition.records or b""), trouble)
                results.append(PartitionProduceResponse(partition.index, error, offset))
            topics.append(TopicProduceResponse(topic.name, topic.topic_id, tuple(results)))
        return HANG_UP if trouble == LOSE else ProduceResponse(responses=tuple(topics)) if request.acks else b""

    def _append(self, node: int, tp: tuple[str, int], data: bytes, trouble: Any) -> tuple[int, int]:
        if isinstance(trouble, int):
            return trouble, -1
        if tp not in self.logs:
            return UNKNOWN_TOPIC, -1
        if self.leaders[tp] != node:
            return NOT_LEADER, -1
        if len(data) > self._max_message_bytes:
            return MESSAGE_TOO_LARGE, -1
        return self.logs[tp].append(data)

    def _fetch(self, node: int, request: FetchRequest) -> FetchResponse:
        topics, room = [], request.max_bytes
        for topic in request.topics:
            name = self._topic(topic.topic, topic.topic_id)
            results = []
            for partition in topic.partitions:
                tp = name, partition.partition
                errors = self.fetch_error.get(tp, [])
                error = errors.pop(0) if errors else 0
                log = self.logs.get(tp)
                near = self.near.get(tp)
                if not error and (log is None or node not in (self.leaders[tp], near)):
                    error = NOT_LEADER if log else UNKNOWN_TOPIC
                if not error and 0 <= partition.current_leader_epoch < self.epochs[tp]:
                    error = FENCED_LEADER_EPOCH
                if not error and log and not self.log_start[tp] <= partition.fetch_offset <= log.end:
                    error = OUT_OF_RANGE
                result = PartitionData(partition.partition, error)
                if near is not None and near != node and request.rack_id and not error:
                    result.preferred_read_replica = near
                elif log and not error:
                    result.high_watermark = result.last_stable_offset = log.end
                    result.records = (
                        log.read(partition.fetch_offset, partition.partition_max_bytes) if room > 0 else b""
                    )
                    room -= len(result.records)  # the first partition with data is returned in full (KIP-74)
                    result.aborted_transactions = self.aborted.get(tp, ()) if request.isolation_level else None
                results.append(result)
            topics.append(FetchableTopicResponse(topic.topic, topic.topic_id, tuple(results)))
        return FetchResponse(responses=tuple(topics))

    def _list_offsets(self, node: int, request: ListOffsetsRequest) -> ListOffsetsResponse:
        topics = []
        for topic in request.topics:
            results = []
            for partition in topic.partitions:
                tp = topic.name, partition.partition_index
                if self.leaders.get(tp) != node:
                    results.append(ListOffsetsPartitionResponse(partition.partition_index, NOT_LEADER))
                    continue
                offset, time_ms, _ = self._look_up(tp, partition.timestamp)
                if request.isolation_level and partition.timestamp == LATEST:
                    offset = self.stable.get(tp, offset)
                results.append(ListOffsetsPartitionResponse(partition.partition_index, 0, time_ms, offset))
            topics.append(ListOffsetsTopicResponse(topic.name, tuple(results)))
        return ListOffsetsResponse(topics=tuple(topics))

    def _epoch_ends(self, request: OffsetForLeaderEpochRequest) -> OffsetForLeaderEpochResponse:
        topics = []
        for topic in request.topics:
            results = [
                EpochEndOffset(
                    0,
                    partition.partition,
                    *self.logs[topic.topic, partition.partition].end_of_epoch(partition.leader_epoch),
                )
                for partition in topic.partitions
            ]
            topics.append(OffsetForLeaderTopicResult(topic.topic, results))
        return OffsetForLeaderEpochResponse(topics=topics)

    def _look_up(self, tp: tuple[str, int], timestamp: int) -> LogPosition:
        log = self.logs[tp]
        if isinstance(log, SegmentedLog):
            return log.list_offset(timestamp)
        return LogPosition(self._offset_for_timestamp(tp, timestamp))

    def _offset_for_timestamp(self, tp: tuple[str, int], timestamp: int) -> int:
        log = self.logs[tp]
        if timestamp in (EARLIEST, LATEST):
            return self.log_start[tp] if timestamp == EARLIEST else self.ends.get(tp, log.end)
        later = (
            record.offset for _, data in log.batches for record in body.of_batch(data) if record.timestamp >= timestamp
        )
        return next(later, -1)


def _api_versions(
    node: int, request: ApiVersionsRequest, names: Iterable[str], metadata_offset: int
) -> ApiVersionsResponse:
    if request.node_id not in (-1, node):
        return ApiVersionsResponse(error_code=REBOOTSTRAP_REQUIRED)
    return ApiVersionsResponse(
        api_keys=[ApiVersion(KEYS[name], *api.served_versions(KEYS[name])) for name in names],
        finalized_features_epoch=metadata_offset,
    )
