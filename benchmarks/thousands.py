"""Requests about thousands of topics, partitions and groups, and how long other clients wait meanwhile.

Responses are not decoded: that would delay the latency probe, which runs in this process, too.
"""

import socket
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager
from time import perf_counter
from typing import Any
from uuid import uuid4

from benchmarks.latency_probe import LatencyProbe, ProbedWork
from kcli_protocol import api, frames
from kcli_protocol.messages.create_topics import CreatableTopic, CreateTopicsRequest
from kcli_protocol.messages.delete_groups import DeleteGroupsRequest
from kcli_protocol.messages.describe_configs import DescribeConfigsRequest, DescribeConfigsResource
from kcli_protocol.messages.find_coordinator import FindCoordinatorRequest
from kcli_protocol.messages.incremental_alter_configs import (
    AlterableConfig,
    AlterConfigsResource,
    IncrementalAlterConfigsRequest,
)
from kcli_protocol.messages.join_group import JoinGroupRequest, JoinGroupRequestProtocol
from kcli_protocol.messages.metadata import MetadataRequest
from kcli_protocol.messages.offset_commit import (
    OffsetCommitRequest,
    OffsetCommitRequestPartition,
    OffsetCommitRequestTopic,
)
from tests.support.servers.nodes import HOST, Node
from tests.support.waiting import until
from tests.support.workloads.clients import create_topic, librdkafka_admin, rdkafka
from tests.support.workloads.raw_client import KEYS, RawClient

TOPIC, GROUP = 2, 0
WAIT_S = 240
TOPICS_A_REQUEST = 500
# Both systems support these versions: they use topic names, and group members need no ID before they join.
VERSIONS = {MetadataRequest: 12, OffsetCommitRequest: 8, JoinGroupRequest: 3}


def metadata(topics: int, clients: int, node: Node) -> ProbedWork:
    """Measure concurrent Metadata requests for all topics, as clients send after a subscription change."""
    with _topics(node, topics):
        return _send_concurrently(node, [MetadataRequest(None)] * clients)


def configs(topics: int, node: Node) -> ProbedWork:
    with _topics(node, topics) as names:
        request = DescribeConfigsRequest([DescribeConfigsResource(TOPIC, name, None) for name in names])
        set_ = [AlterConfigsResource(TOPIC, name, [AlterableConfig("retention.ms", 0, "1000000")]) for name in names]
        return _send_concurrently(node, [request, IncrementalAlterConfigsRequest(set_)])


def validation(topics: int, node: Node) -> ProbedWork:
    new_topics = [CreatableTopic(f"validated-{number}", 1, 1) for number in range(topics)]
    return _send_concurrently(node, [CreateTopicsRequest(new_topics, WAIT_S * 1000, validate_only=True)])


def coordinators(count: int, node: Node) -> ProbedWork:
    names = [f"group-{number}" for number in range(count)]
    with RawClient(node.bootstrap, wait_s=WAIT_S) as client:
        _wait_for_coordinator(client, names[0])
    return _send_concurrently(node, [FindCoordinatorRequest(key_type=GROUP, coordinator_keys=names)])


def members(count: int, node: Node, *, connected: bool = False) -> ProbedWork:
    """Measure a classic group whose members all join at once.

    If `connected` is set, the members' connections are opened before the measurement starts.
    """
    protocol = JoinGroupRequestProtocol("range", bytes(20))
    group = f"group-{uuid4()}"
    with RawClient(node.bootstrap, wait_s=WAIT_S) as client:
        _wait_for_coordinator(client, group)
    joining = JoinGroupRequest(group, 45_000, 60_000, "", None, "consumer", [protocol])
    return _send_concurrently(node, [joining] * count, connected=connected)


def groups(count: int, node: Node) -> ProbedWork:
    """Measure one DeleteGroups request for `count` groups."""
    topic = create_topic(node.bootstrap)
    names = [f"{topic}-{number}" for number in range(count)]
    topics = [OffsetCommitRequestTopic(topic, partitions=[OffsetCommitRequestPartition(0, 1)])]
    with RawClient(node.bootstrap, wait_s=WAIT_S) as client:
        _wait_for_coordinator(client, names[0])

        def committed(name: str) -> bool:
            response = client.call(OffsetCommitRequest(name, topics=topics), VERSIONS[OffsetCommitRequest])
            return not response.topics[0].partitions[0].error_code

        for name in names:
            until(lambda name=name: committed(name), WAIT_S, "a coordinator")  # type: ignore[misc]
    return _send_concurrently(node, [DeleteGroupsRequest(names)])


def _wait_for_coordinator(client: RawClient, group: str) -> None:
    """Wait until the group has a coordinator; the first FindCoordinator request creates __consumer_offsets."""

    def has_coordinator() -> bool:
        response = client.call(FindCoordinatorRequest(key_type=GROUP, coordinator_keys=[group]))
        return not response.coordinators[0].error_code

    until(has_coordinator, WAIT_S, "a coordinator")


@contextmanager
def _topics(node: Node, count: int) -> Iterator[list[str]]:
    names, admin = [f"many-{uuid4().hex[:8]}-{number}" for number in range(count)], librdkafka_admin(node.bootstrap)
    for at in range(0, count, TOPICS_A_REQUEST):
        topics = [rdkafka.NewTopic(name, num_partitions=1) for name in names[at : at + TOPICS_A_REQUEST]]
        _done(admin.create_topics(topics, operation_timeout=WAIT_S, request_timeout=WAIT_S))
    yield names
    for at in range(0, count, TOPICS_A_REQUEST):
        some = names[at : at + TOPICS_A_REQUEST]
        _done(admin.delete_topics(some, operation_timeout=WAIT_S, request_timeout=WAIT_S))


def _done(futures: dict[str, Any]) -> None:
    for future in futures.values():
        future.result(WAIT_S)


def _send_concurrently(node: Node, requests: Iterable[Any], *, connected: bool = False) -> ProbedWork:
    """Send each request on a separate connection; measure the total time, and another client's longest wait.

    With `connected`, the node has accepted the connections beforehand. The latency probe always connects first.
    """
    sent = [_frame(request) for request in requests]
    with ExitStack() as stack:
        clients = list[socket.socket]()

        def connect() -> None:
            clients.extend(stack.enter_context(socket.create_connection((HOST, node.port))) for _ in sent)

        if connected:
            connect()
        probe = LatencyProbe(node)
        stack.enter_context(RawClient(node.bootstrap, wait_s=WAIT_S)).call(
            MetadataRequest([])
        )  # after all are accepted
        stack.enter_context(probe)
        started = perf_counter()
        if not connected:
            connect()
        for client, frame in zip(clients, sent, strict=True):
            client.sendall(frame)
        for client in clients:
            remaining = int.from_bytes(client.recv(4, socket.MSG_WAITALL), "big")
            assert remaining, "the connection was closed"
            while remaining:
                remaining -= len(client.recv(min(remaining, 1 << 20)))
        return ProbedWork(perf_counter() - started, probe.longest_s * 1000)


def _frame(request: Any) -> bytes:
    key = KEYS[type(request).__module__.rpartition(".")[2]]
    version = VERSIONS.get(type(request), api.served_versions(key)[1])
    return frames.request_frame(
        frames.RequestHeader(key, version, 1, "bench"), api.encode_request(key, version, request)
    )
