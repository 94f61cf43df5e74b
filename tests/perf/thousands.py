"""Requests about thousands of topics, partitions and groups, and how long other clients wait meanwhile.

Answers are not read as messages: that would hold up the one who asks, who is in this process, too.
"""

import socket
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager
from time import perf_counter
from typing import Any
from uuid import uuid4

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
from tests.perf.asker import Asked, Asker
from tests.support.asking import KEYS, Asking
from tests.support.clients import create_topic, librdkafka_admin, rdkafka
from tests.support.nodes import HOST, Node
from tests.support.waiting import until

TOPIC, GROUP = 2, 0
WAIT_S = 240
TOPICS_A_REQUEST = 500
# Both systems speak these; they name topics, and a group's members need no id before they join.
VERSIONS = {MetadataRequest: 12, OffsetCommitRequest: 8, JoinGroupRequest: 3}


def metadata(topics: int, clients: int, node: Node) -> Asked:
    """Each client asks for all topics, as it does after each change of what it subscribes to."""
    with _topics(node, topics):
        return _asked_at_once(node, [MetadataRequest(None)] * clients)


def settings(topics: int, node: Node) -> Asked:
    with _topics(node, topics) as names:
        request = DescribeConfigsRequest([DescribeConfigsResource(TOPIC, name, None) for name in names])
        set_ = [AlterConfigsResource(TOPIC, name, [AlterableConfig("retention.ms", 0, "1000000")]) for name in names]
        return _asked_at_once(node, [request, IncrementalAlterConfigsRequest(set_)])


def validation(topics: int, node: Node) -> Asked:
    rows = [CreatableTopic(f"validated-{number}", 1, 1) for number in range(topics)]
    return _asked_at_once(node, [CreateTopicsRequest(rows, WAIT_S * 1000, validate_only=True)])


def coordinators(count: int, node: Node) -> Asked:
    names = [f"group-{number}" for number in range(count)]
    with Asking(node.bootstrap, wait_s=WAIT_S) as client:
        _have_coordinator(client, names[0])
    return _asked_at_once(node, [FindCoordinatorRequest(key_type=GROUP, coordinator_keys=names)])


def members(count: int, node: Node, *, connected: bool = False) -> Asked:
    """A classic group whose members all join at the same moment. connected: as for `_asked_at_once`"""
    protocol = JoinGroupRequestProtocol("range", bytes(20))
    group = f"group-{uuid4()}"
    with Asking(node.bootstrap, wait_s=WAIT_S) as client:
        _have_coordinator(client, group)
    joining = JoinGroupRequest(group, 45_000, 60_000, "", None, "consumer", [protocol])
    return _asked_at_once(node, [joining] * count, connected=connected)


def groups(count: int, node: Node) -> Asked:
    """They are deleted by one request."""
    topic = create_topic(node.bootstrap)
    names = [f"{topic}-{number}" for number in range(count)]
    rows = [OffsetCommitRequestTopic(topic, partitions=[OffsetCommitRequestPartition(0, 1)])]
    with Asking(node.bootstrap, wait_s=WAIT_S) as client:
        _have_coordinator(client, names[0])

        def committed(name: str) -> bool:
            answer = client.ask(OffsetCommitRequest(name, topics=rows), VERSIONS[OffsetCommitRequest])
            return not answer.topics[0].partitions[0].error_code

        for name in names:
            until(lambda name=name: committed(name), WAIT_S, "a coordinator")  # type: ignore[misc]
    return _asked_at_once(node, [DeleteGroupsRequest(names)])


def _have_coordinator(client: Asking, group: str) -> None:
    """Its topic is made when somebody asks."""

    def there() -> bool:
        answer = client.ask(FindCoordinatorRequest(key_type=GROUP, coordinator_keys=[group]))
        return not answer.coordinators[0].error_code

    until(there, WAIT_S, "a coordinator")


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


def _asked_at_once(node: Node, requests: Iterable[Any], *, connected: bool = False) -> Asked:
    """Each on a connection of its own; done when all are answered.

    connected: the node has accepted these connections before. The asker's own is always older.
    """
    sent = [_frame(request) for request in requests]
    with ExitStack() as stack:
        clients = list[socket.socket]()

        def connect() -> None:
            clients.extend(stack.enter_context(socket.create_connection((HOST, node.port))) for _ in sent)

        if connected:
            connect()
        asker = Asker(node)
        stack.enter_context(Asking(node.bootstrap, wait_s=WAIT_S)).ask(MetadataRequest([]))  # after all are accepted
        stack.enter_context(asker)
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
        return Asked(perf_counter() - started, asker.longest_s * 1000)


def _frame(request: Any) -> bytes:
    key = KEYS[type(request).__module__.rpartition(".")[2]]
    version = VERSIONS.get(type(request), api.served_versions(key)[1])
    return frames.request_frame(
        frames.RequestHeader(key, version, 1, "bench"), api.encode_request(key, version, request)
    )
