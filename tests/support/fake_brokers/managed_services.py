"""Imitations of services that speak Kafka's protocol, and are not Apache Kafka.

    with Imitation(SERVICES["event-hubs"], cluster.brokers) as imitation:
        imitation.bootstrap        # a local proxy that makes the cluster respond as the service does

The descriptions follow the vendors' documentation and public bug reports, cited with each service. Where those list
only some APIs, the rest have the versions of the Kafka release of that time. No real service was queried.
"""

import socket
import socketserver
import threading
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field, fields, is_dataclass, replace
from functools import partial
from typing import Any, Self

from kcli_protocol import api, frames
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.by_hand import ALL
from kcli_server.interception.injected_errors import error_response
from tests.support.servers.nodes import HOST, Node

KEYS = {definition[1]: key for key, definition in ALL.items()}
BROKER_RESOURCE = 4
DISK, BUCKET = "/var/lib/redpanda/data", "remote://tiered-storage"
BUCKET_BYTES = 500 * 10**9
POLL_S = 0.02
SERVICE_ACCOUNT = "User:sa-abc123"
ACCOUNT_NUMBER = "User:100200"
ALL_BY_NAME = "UserV2:*"
ACL_APIS = ("DescribeAcls", "CreateAcls", "DeleteAcls")


@dataclass(frozen=True)
class Service:
    """How a service differs from Apache Kafka.

    apis            the oldest and newest version of each API that it lists; None: all of Apache Kafka
    forbidden       APIs that it lists, but rejects with CLUSTER_AUTHORIZATION_FAILED for every user
    broker_configs  the errors with which it rejects requests for the configs of a broker, by API
    topic_configs   the only configs that its topics have; None: all
    has_bucket      whether it lists the replicas of a broker again, in a log directory that is a bucket
    account_numbers the number under which it stores each of these principals. It reports ACLs with the number,
                    unless the request has the name, or the filter ALL_BY_NAME
    """

    apis: Mapping[str, tuple[int, int]] | None = None
    forbidden: Collection[str] = ()
    broker_configs: Mapping[str, ErrorCode] = field(default_factory=dict)
    topic_configs: Collection[str] | None = None
    reports_replicas: bool = True
    lists_internal_topics: bool = False
    has_bucket: bool = False
    account_numbers: Mapping[str, str] = field(default_factory=dict)


def _versions(text: str) -> dict[str, tuple[int, int]]:
    """Parse API version ranges such as "Produce:7-9 Fetch:12", where a single number is the newest version."""
    ranges = dict(word.split(":") for word in text.split())
    return {name: (int(span.rpartition("-")[0] or 0), int(span.rpartition("-")[2])) for name, span in ranges.items()}


SERVICES = {
    # Azure/azure-event-hubs-for-kafka#209 and oliveigah/klife#13 (APIs); IBM/sarama#2470 (no replicas).
    "event-hubs": Service(
        apis=_versions("""
            Produce:7 Fetch:4-6 ListOffsets:8 Metadata:5 OffsetCommit:8 OffsetFetch:8 FindCoordinator:4 JoinGroup:9
            Heartbeat:4 LeaveGroup:5 SyncGroup:5 DescribeGroups:5 ListGroups:4 ApiVersions:3 CreateTopics:7
            DeleteTopics:6 InitProducerId:1 DescribeConfigs:2 CreatePartitions:1 DeleteGroups:0
        """),
        broker_configs={"DescribeConfigs": ErrorCode.UNKNOWN_TOPIC_OR_PARTITION},
        topic_configs=("cleanup.policy", "retention.ms"),
        reports_replicas=False,
    ),
    # tchiotludo/akhq#1113 and segmentio/topicctl#69 (APIs); provectus/kafka-ui#3331.
    "msk-serverless": Service(
        apis=_versions("""
            Produce:7-9 Fetch:10-12 ListOffsets:5-6 Metadata:7-11 OffsetCommit:6-8 OffsetFetch:5-7 FindCoordinator:2-3
            JoinGroup:4-7 Heartbeat:2-4 LeaveGroup:2-4 SyncGroup:2-5 DescribeGroups:2-5 ListGroups:2-4 ApiVersions:2-3
            CreateTopics:3-7 DeleteTopics:3-6 InitProducerId:1-4 OffsetForLeaderEpoch:2-4 AddPartitionsToTxn:1-3
            AddOffsetsToTxn:1-3 EndTxn:1-3 TxnOffsetCommit:1-3 DescribeConfigs:2-4 AlterConfigs:1-2 CreatePartitions:1-3
            DeleteGroups:1-2 IncrementalAlterConfigs:1 ListPartitionReassignments:0 OffsetDelete:0
        """),
        broker_configs=dict.fromkeys(("DescribeConfigs", "IncrementalAlterConfigs"), ErrorCode.INVALID_REQUEST),
    ),
    # kafbat/kafka-ui#1809 and #1672, tchiotludo/akhq#111; "ACL operation details" in its documentation.
    "confluent-cloud": Service(
        forbidden="""
            DescribeLogDirs AlterReplicaLogDirs DescribeQuorum DescribeClientQuotas AlterClientQuotas ElectLeaders
            AlterPartitionReassignments DescribeUserScramCredentials DescribeDelegationToken
        """.split(),  # noqa: SIM905
        broker_configs={"IncrementalAlterConfigs": ErrorCode.POLICY_VIOLATION},
        account_numbers={SERVICE_ACCOUNT: ACCOUNT_NUMBER},
    ),
    # Its list of handlers, and that of DescribeLogDirs; redpanda-data/documentation#606 and #1308.
    "redpanda": Service(
        apis=_versions("""
            Produce:7 Fetch:4-11 ListOffsets:4 Metadata:8 OffsetCommit:8 OffsetFetch:7 FindCoordinator:3 JoinGroup:6
            Heartbeat:4 LeaveGroup:4 SyncGroup:4 DescribeGroups:5 ListGroups:4 ApiVersions:3 CreateTopics:6
            DeleteTopics:4 DeleteRecords:2 InitProducerId:3 OffsetForLeaderEpoch:4 AddPartitionsToTxn:3
            AddOffsetsToTxn:1 EndTxn:3 TxnOffsetCommit:3 DescribeAcls:2 CreateAcls:2 DeleteAcls:2 DescribeConfigs:4
            AlterConfigs:2 DescribeLogDirs:2 CreatePartitions:3 DeleteGroups:2 IncrementalAlterConfigs:1
            AlterPartitionReassignments:0 ListPartitionReassignments:0 OffsetDelete:0 DescribeClientQuotas:1
            AlterClientQuotas:1 DescribeProducers:0 DescribeTransactions:0 ListTransactions:0
        """),
        broker_configs={"IncrementalAlterConfigs": ErrorCode.INVALID_CONFIG},
        lists_internal_topics=True,
        has_bucket=True,
    ),
    # "Protocol and Feature Support" in its documentation.
    "warpstream": Service(
        apis=_versions("""
            Produce:9 Fetch:12 ListOffsets:7 Metadata:12 OffsetCommit:8 OffsetFetch:8 FindCoordinator:4 JoinGroup:9
            Heartbeat:4 LeaveGroup:5 SyncGroup:5 DescribeGroups:5 ListGroups:4 ApiVersions:3 CreateTopics:7
            DeleteTopics:6 InitProducerId:4 AddPartitionsToTxn:3 AddOffsetsToTxn:3 EndTxn:3 TxnOffsetCommit:3
            DescribeAcls:3 CreateAcls:3 DeleteAcls:3 DescribeConfigs:4 AlterConfigs:2 CreatePartitions:3 DeleteGroups:2
            OffsetDelete:0 DescribeCluster:0 DescribeTransactions:0 ListTransactions:0
        """),
    ),
}


class Imitation:
    """A proxy for each broker, used as a context manager.

    `violations` lists requests for API versions that it does not offer.
    """

    def __init__(self, service: Service, brokers: Sequence[Node]) -> None:
        self.service = service
        self.violations: list[str] = []
        self._proxies = {broker.port: _Proxy(self, broker.port) for broker in brokers}
        self._ports = {port: proxy.server_address[1] for port, proxy in self._proxies.items()}
        self.bootstrap = f"{HOST}:{self._ports[brokers[0].port]}"
        self._running = ExitStack()

    def __enter__(self) -> Self:
        for proxy in self._proxies.values():
            self._running.enter_context(proxy)
            threading.Thread(target=proxy.serve_forever, args=(POLL_S,), daemon=True).start()
            self._running.callback(proxy.shutdown)
        return self

    def __exit__(self, *error: object) -> None:
        self._running.close()

    def respond(self, frame: bytes, broker: socket.socket) -> bytes:
        """Return the response frame for a request, or empty bytes if it has no response. Raises ConnectionError."""
        header, body_at = frames.decode_request_header(frame)
        key, version, name = header.api_key, header.version, ALL[header.api_key][1]
        oldest, newest = (0, version) if self.service.apis is None else self.service.apis.get(name, (0, -1))
        if name != "ApiVersions" and not oldest <= version <= newest:
            self.violations.append(f"{name} {version}")
            raise ConnectionError(self.violations[-1])
        request = api.decode_request(key, version, frame, body_at)
        header_version = api.header_versions(key, version)[1]
        if name in self.service.forbidden:
            response = error_response(key, version, request, ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
        elif name in self.service.broker_configs and _is_about_brokers(request):
            response = error_response(key, version, request, self.service.broker_configs[name])
        elif name in ACL_APIS:
            return respond_to_acl_request(self.service, frame, partial(_exchange, broker))
        else:
            broker.sendall(_sized(frame))
            if name == "Produce" and request.acks == 0:
                return b""
            served = _read_frame(broker)
            if name not in _EDITS:
                return _sized(served)
            _, body_at = frames.decode_response_header(served, header_version)
            response = _EDITS[name](self, api.decode_response(key, version, served, body_at))
        return frames.response_frame(header.correlation_id, header_version, api.encode_response(key, version, response))

    def _api_versions(self, response: Any) -> Any:
        if self.service.apis is None:
            return response
        offered = {KEYS[name]: versions for name, versions in self.service.apis.items()}
        api_keys = [
            replace(entry, min_version=offered[entry.api_key][0], max_version=offered[entry.api_key][1])
            for entry in response.api_keys
            if entry.api_key in offered
        ]
        return replace(
            response, api_keys=api_keys, supported_features=(), finalized_features=(), finalized_features_epoch=-1
        )

    def _at_proxy(self, node: Any) -> Any:
        return replace(node, port=self._ports.get(node.port, node.port))

    def _brokers(self, response: Any) -> Any:
        return replace(response, brokers=[self._at_proxy(broker) for broker in response.brokers])

    def _coordinators(self, response: Any) -> Any:
        return replace(
            self._at_proxy(response),
            coordinators=[self._at_proxy(coordinator) for coordinator in response.coordinators],
        )

    def _metadata(self, response: Any) -> Any:
        return self._topics(self._brokers(response))

    def _topics(self, response: Any) -> Any:
        topics = [topic for topic in response.topics if self.service.lists_internal_topics or not topic.is_internal]
        if not self.service.reports_replicas:
            topics = [
                replace(
                    topic,
                    partitions=[replace(partition, replica_nodes=(), isr_nodes=()) for partition in topic.partitions],
                )
                for topic in topics
            ]
        return replace(response, topics=topics)

    def _configs(self, response: Any) -> Any:
        if (names := self.service.topic_configs) is None:
            return response
        results = [
            replace(result, configs=[config for config in result.configs if config.name in names])
            for result in response.results
        ]
        return replace(response, results=results)

    def _log_dirs(self, response: Any) -> Any:
        if not self.service.has_bucket:
            return response
        (disk,) = response.results
        topics = [
            replace(
                topic, partitions=[replace(partition, partition_size=BUCKET_BYTES) for partition in topic.partitions]
            )
            for topic in disk.topics
        ]
        return replace(response, results=[replace(disk, log_dir=DISK), replace(disk, log_dir=BUCKET, topics=topics)])


_EDITS = {
    "ApiVersions": Imitation._api_versions,
    "DescribeCluster": Imitation._brokers,
    "DescribeConfigs": Imitation._configs,
    "DescribeLogDirs": Imitation._log_dirs,
    "DescribeTopicPartitions": Imitation._topics,
    "FindCoordinator": Imitation._coordinators,
    "Metadata": Imitation._metadata,
}


class _Proxy(socketserver.ThreadingTCPServer):
    daemon_threads = True
    request_queue_size = 64

    def __init__(self, imitation: Imitation, broker_port: int) -> None:
        super().__init__((HOST, 0), socketserver.BaseRequestHandler)
        self._imitation = imitation
        self._broker_port = broker_port

    def finish_request(self, client: Any, client_address: Any) -> None:
        """Serve one connection until either side closes it."""
        with suppress(ConnectionError), socket.create_connection((HOST, self._broker_port)) as broker:
            while True:
                client.sendall(self._imitation.respond(_read_frame(client), broker))


def _is_about_brokers(request: Any) -> bool:
    return any(resource.resource_type == BROKER_RESOURCE for resource in request.resources)


def respond_to_acl_request(service: Service, frame: bytes, exchange: Callable[[bytes], bytes]) -> bytes:
    """Return the service's response to an ACL request.

    `exchange` sends a size-prefixed frame to a broker and returns the reply.
    """
    header, body_at = frames.decode_request_header(frame)
    key, version = header.api_key, header.version
    numbers = {
        principal: number
        for principal, number in service.account_numbers.items()
        if principal.encode() in frame or ALL_BY_NAME.encode() in frame
    }
    if not numbers:
        return exchange(_sized(frame))
    stored = _with_principals(api.decode_request(key, version, frame, body_at), {**numbers, ALL_BY_NAME: None})
    served = exchange(_sized(frame[:body_at] + api.encode_request(key, version, stored)))[frames.SIZE_BYTES :]
    header_version = api.header_versions(key, version)[1]
    _, body_at = frames.decode_response_header(served, header_version)
    names = {number: principal for principal, number in numbers.items()}
    response = _with_principals(api.decode_response(key, version, served, body_at), names)
    return frames.response_frame(header.correlation_id, header_version, api.encode_response(key, version, response))


def _exchange(broker: socket.socket, frame: bytes) -> bytes:
    broker.sendall(frame)
    return _sized(_read_frame(broker))


def _with_principals(message: Any, spellings: Mapping[str, str | None]) -> Any:
    """Return a copy of the message with its principals replaced, at any depth."""
    if isinstance(message, list | tuple):
        return [_with_principals(item, spellings) for item in message]
    if not is_dataclass(message):
        return message
    values = {column.name: getattr(message, column.name) for column in fields(message)}
    for name, value in values.items():
        values[name] = (
            spellings.get(value, value) if name.startswith("principal") else _with_principals(value, spellings)
        )
    return replace(message, **values)


def _sized(frame: bytes) -> bytes:
    return len(frame).to_bytes(frames.SIZE_BYTES) + frame


def _read_frame(peer: socket.socket) -> bytes:
    return _read(peer, frames.frame_size(_read(peer, frames.SIZE_BYTES)))


def _read(peer: socket.socket, size: int) -> bytes:
    data = peer.recv(size, socket.MSG_WAITALL)
    if len(data) < size:
        raise ConnectionError("closed")
    return data
