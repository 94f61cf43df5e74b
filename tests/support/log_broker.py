"""A small cluster for tests of clients: real sockets, partitions in memory, and faults on request.

Each node is a ScriptedBroker; all share the partitions, so that any of them can become a leader. `troubles` are taken
one for each Produce request, in order; each says what happens to it:

    None            nothing: it is answered
    an error code   every batch is refused with it
    DROP            the connection ends before anything is appended
    LOSE            the batches are appended, then the connection ends
    MOVE            another node has become the leader: NOT_LEADER_OR_FOLLOWER
    FORGET          the broker has forgotten all producers, then goes on
    STALL           nothing comes back, although the connection stands
"""

import threading
from collections.abc import Iterable
from contextlib import ExitStack
from itertools import count
from types import TracebackType
from typing import Any, Self
from uuid import UUID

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
from tests.support.partition_log import PartitionLog
from tests.support.scripted import HANG_UP, KEYS, SILENCE, ScriptedBroker

DROP, LOSE, MOVE, FORGET, STALL = "drop", "lose", "move", "forget", "stall"
OUT_OF_RANGE, UNKNOWN_TOPIC, NOT_LEADER, MESSAGE_TOO_LARGE, INVALID_TOPIC = 1, 3, 6, 10, 17
FENCED_LEADER_EPOCH, REBOOTSTRAP_REQUIRED = 74, 129


class LogCluster:
    """Use as a context manager. `topics`: name -> number of partitions."""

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
        self.leaders = {key: number % nodes for number, key in enumerate(self.logs)}
        self.epochs = dict.fromkeys(self.logs, 0)
        self.log_start = dict.fromkeys(self.logs, 0)
        self.ends: dict[tuple[str, int], int] = {}  # told in place of the real end
        self.stable: dict[tuple[str, int], int] = {}  # where an open transaction begins
        self.aborted: dict[tuple[str, int], tuple[Any, ...]] = {}
        self.troubles = list(troubles)
        self.produce_requests = 0
        self._producer_ids = count(7)
        self.fetch_error: dict[tuple[str, int], list[int]] = {}
        self.near: dict[tuple[str, int], int] = {}  # a follower that readers with a rack are sent to (KIP-392)
        self._max_message_bytes, self._auto_create = max_message_bytes, auto_create
        self.throttle_ms = throttle_ms  # what every answer says
        self.session_ms = session_ms  # how long a login holds; whoever says anything may log in
        self._checks_clients = checks_clients  # whether it answers ApiVersions 5, as Kafka 4.4 does
        self.moved = False  # whether clients are sent away, to where they first asked
        self.nodes = [ScriptedBroker(self._answers(node), versions, slack_s=slack_s) for node in range(nodes)]
        self.advertised = [node.address for node in self.nodes]  # what metadata says of them
        self.cluster_id = "c"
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
        for key in self.leaders:
            self.leaders[key] = (self.leaders[key] + 1) % len(self.nodes)
            self.epochs[key] += 1

    def elect_unclean(self, key: tuple[str, int], end: int, batches: Iterable[bytes] = ()) -> None:
        """Let the next node lead a partition with the records before `end`, and append batches there."""
        with self.lock:
            log = self.logs[key]
            self.leaders[key] = (self.leaders[key] + 1) % len(self.nodes)
            self.epochs[key] = log.epoch = self.epochs[key] + 1
            log.truncate(end)
            for data in batches:
                log.append(data)

    def add_topic(self, name: str, partitions: int) -> None:
        self.ids[name] = UUID(int=len(self.ids) + 1)
        for index in range(partitions):
            self.logs[name, index], self.leaders[name, index] = PartitionLog(), 0
            self.epochs[name, index] = self.log_start[name, index] = 0

    def _answers(self, node: int) -> dict[str, Any]:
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
            handlers["ApiVersions"] = lambda request: _api_versions(node, request, handlers)
        if self.session_ms:
            handlers["SaslHandshake"] = lambda request: SaslHandshakeResponse(mechanisms=("PLAIN",))
            handlers["SaslAuthenticate"] = lambda request: SaslAuthenticateResponse(session_lifetime_ms=self.session_ms)

        def locked(handler: Any) -> Any:
            def handle(request: Any) -> Any:
                with self.lock:
                    answer = handler(request)
                if self.throttle_ms and hasattr(answer, "throttle_time_ms"):
                    answer.throttle_time_ms = self.throttle_ms
                return answer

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
        rows = []
        for name in names:
            partitions = tuple(
                MetadataResponsePartition(0, index, self.leaders[key], self.epochs[key], (0,), (0,))
                for key in self.logs
                for index in (key[1],)
                if key[0] == name
            )
            error = 0 if partitions else INVALID_TOPIC if " " in name else UNKNOWN_TOPIC
            internal = name.startswith("__")
            rows.append(MetadataResponseTopic(error, name, self.ids.get(name, UUID(int=0)), internal, partitions))
        brokers = tuple(
            MetadataResponseBroker(number, *at, self.racks.get(number)) for number, at in enumerate(self.advertised)
        )
        return MetadataResponse(brokers=brokers, cluster_id=self.cluster_id, controller_id=0, topics=tuple(rows))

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
            rows = []
            for row in topic.partition_data:
                error, offset = self._append(node, (name, row.index), bytes(row.records or b""), trouble)
                rows.append(PartitionProduceResponse(row.index, error, offset))
            topics.append(TopicProduceResponse(topic.name, topic.topic_id, tuple(rows)))
        return HANG_UP if trouble == LOSE else ProduceResponse(responses=tuple(topics)) if request.acks else b""

    def _append(self, node: int, key: tuple[str, int], data: bytes, trouble: Any) -> tuple[int, int]:
        if isinstance(trouble, int):
            return trouble, -1
        if key not in self.logs:
            return UNKNOWN_TOPIC, -1
        if self.leaders[key] != node:
            return NOT_LEADER, -1
        if len(data) > self._max_message_bytes:
            return MESSAGE_TOO_LARGE, -1
        return self.logs[key].append(data)

    def _fetch(self, node: int, request: FetchRequest) -> FetchResponse:
        topics, room = [], request.max_bytes
        for topic in request.topics:
            name = self._topic(topic.topic, topic.topic_id)
            rows = []
            for row in topic.partitions:
                key = name, row.partition
                errors = self.fetch_error.get(key, [])
                error = errors.pop(0) if errors else 0
                log = self.logs.get(key)
                near = self.near.get(key)
                if not error and (log is None or node not in (self.leaders[key], near)):
                    error = NOT_LEADER if log else UNKNOWN_TOPIC
                if not error and 0 <= row.current_leader_epoch < self.epochs[key]:
                    error = FENCED_LEADER_EPOCH
                if not error and log and not self.log_start[key] <= row.fetch_offset <= log.end:
                    error = OUT_OF_RANGE
                answer = PartitionData(row.partition, error)
                if near is not None and near != node and request.rack_id and not error:
                    answer.preferred_read_replica = near
                elif log and not error:
                    answer.high_watermark = answer.last_stable_offset = log.end
                    answer.records = log.read(row.fetch_offset, row.partition_max_bytes) if room > 0 else b""
                    room -= len(answer.records)  # the first one that has data is given whole (KIP-74)
                    answer.aborted_transactions = self.aborted.get(key, ()) if request.isolation_level else None
                rows.append(answer)
            topics.append(FetchableTopicResponse(topic.topic, topic.topic_id, tuple(rows)))
        return FetchResponse(responses=tuple(topics))

    def _list_offsets(self, node: int, request: ListOffsetsRequest) -> ListOffsetsResponse:
        topics = []
        for topic in request.topics:
            rows = []
            for row in topic.partitions:
                key = topic.name, row.partition_index
                if self.leaders.get(key) != node:
                    rows.append(ListOffsetsPartitionResponse(row.partition_index, NOT_LEADER))
                    continue
                offset = self._found(key, row.timestamp)
                if request.isolation_level and row.timestamp == LATEST:
                    offset = self.stable.get(key, offset)
                rows.append(ListOffsetsPartitionResponse(row.partition_index, 0, -1, offset))
            topics.append(ListOffsetsTopicResponse(topic.name, tuple(rows)))
        return ListOffsetsResponse(topics=tuple(topics))

    def _epoch_ends(self, request: OffsetForLeaderEpochRequest) -> OffsetForLeaderEpochResponse:
        topics = []
        for topic in request.topics:
            rows = [
                EpochEndOffset(0, row.partition, *self.logs[topic.topic, row.partition].end_of_epoch(row.leader_epoch))
                for row in topic.partitions
            ]
            topics.append(OffsetForLeaderTopicResult(topic.topic, rows))
        return OffsetForLeaderEpochResponse(topics=topics)

    def _found(self, key: tuple[str, int], timestamp: int) -> int:
        log = self.logs[key]
        if timestamp in (EARLIEST, LATEST):
            return self.log_start[key] if timestamp == EARLIEST else self.ends.get(key, log.end)
        later = (
            record.offset for _, data in log.batches for record in body.of_batch(data) if record.timestamp >= timestamp
        )
        return next(later, -1)


def _api_versions(node: int, request: ApiVersionsRequest, names: Iterable[str]) -> ApiVersionsResponse:
    if request.node_id not in (-1, node):
        return ApiVersionsResponse(error_code=REBOOTSTRAP_REQUIRED)
    return ApiVersionsResponse(api_keys=[ApiVersion(KEYS[name], *api.served_versions(KEYS[name])) for name in names])
