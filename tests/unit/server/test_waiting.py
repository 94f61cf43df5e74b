"""Long requests are processed in small steps, and other clients are served in between.

The length of a step is counted in function calls: MOST calls take a few milliseconds.
"""

import asyncio
from collections.abc import Awaitable, Sequence
from functools import partial
from typing import Any

import pytest

from kcli_protocol import api, frames
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.frames import RequestHeader
from kcli_protocol.messages.alter_client_quotas import AlterClientQuotasRequest, EntityData, OpData, RequestEntryData
from kcli_protocol.messages.create_topics import CreatableTopic, CreateTopicsRequest
from kcli_protocol.messages.delete_groups import DeleteGroupsRequest
from kcli_protocol.messages.delete_topics import DeleteTopicsRequest, DeleteTopicState
from kcli_protocol.messages.describe_configs import DescribeConfigsRequest, DescribeConfigsResource
from kcli_protocol.messages.describe_groups import DescribeGroupsRequest
from kcli_protocol.messages.fetch import FetchPartition, FetchRequest, FetchTopic
from kcli_protocol.messages.find_coordinator import FindCoordinatorRequest
from kcli_protocol.messages.incremental_alter_configs import (
    AlterableConfig,
    AlterConfigsResource,
    IncrementalAlterConfigsRequest,
)
from kcli_protocol.messages.join_group import JoinGroupRequest, JoinGroupRequestProtocol
from kcli_protocol.messages.metadata import MetadataRequest, MetadataRequestTopic
from kcli_protocol.messages.offset_commit import (
    OffsetCommitRequest,
    OffsetCommitRequestPartition,
    OffsetCommitRequestTopic,
)
from kcli_server import authentication, dispatch
from kcli_server.apis import BROKER
from kcli_server.net.connection import Connection, ConnectionOptions
from kcli_server.net.connection_limits import ConnectionLimits
from kcli_server.net.connection_registry import ConnectionRegistry
from kcli_server.request_context import ClientConnection
from tests.support.server_parts.one_node import OneNode
from tests.support.server_parts.turns import busiest_turn
from tests.support.thorough import tries
from tests.support.workloads.raw_client import KEYS
from tests.unit.server.net.wires import Wire
from tests.unit.server.net.wires import frame as framed

MOST = 60_000  # calls
TOPICS, LARGE, CLIENTS, GROUPS = 2_000, 3_000, tries(30, thorough=100), 2_000
TOPIC, BROKERS = 2, 4
NAMES_TOPICS = 8  # the last version of OffsetCommit that has topic names


def sent(request: Any, version: int | None = None) -> tuple[int, int, memoryview]:
    key = KEYS[type(request).__module__.rpartition(".")[2]]
    version = api.served_versions(key)[1] if version is None else version
    frame = frames.request_frame(RequestHeader(key, version, 7, "test"), api.encode_request(key, version, request))
    return key, version, memoryview(bytearray(frame))[4:]


async def served(world: OneNode, frame: memoryview) -> bytes:
    """Serve a request frame as if from a client on a new connection, and return the response bytes."""
    response = dispatch.client_session(world.node.broker, ClientConnection("127.0.0.1", 1, "PLAINTEXT"), BROKER)(frame)
    world.node.broker.staged_writes.flush()
    if hasattr(response, "settle"):
        response = response.settle()
    pieces: Any = await response if isinstance(response, Awaitable) else response
    return b"".join(pieces)


async def send_request(world: OneNode, request: Any, version: int | None = None) -> Any:
    key, version, frame = sent(request, version)
    return decode_response_frame(key, version, await served(world, frame))


def decode_response_frame(key: int, version: int, data: bytes) -> Any:
    _, at = frames.decode_response_header(data, api.header_versions(key, version)[1], 4)
    return api.decode_response(key, version, data, at)


async def longest(world: OneNode, requests: Sequence[Any], version: int | None = None) -> int:
    """Send all these requests at once, and return the number of function calls in the longest event loop turn."""
    request_frames = [sent(request, version)[2] for request in requests]
    with busiest_turn() as turns:
        await asyncio.gather(*(served(world, frame) for frame in request_frames))
        await world.node.broker.replica_manager.wait_until_applied()
    assert turns.total > 2 * MOST, "this is no heavy work"
    return turns.longest


@pytest.mark.slow
@pytest.mark.long
async def test_requests_about_thousands_of_topics_do_not_block_the_event_loop() -> None:
    world = OneNode()
    await world.start()
    names = [f"t-{number}" for number in range(TOPICS)]
    longest_turns = {}

    async def see(what: str, *requests: Any) -> None:
        longest_turns[what] = await longest(world, requests)

    # The first request of its kind also imports its handler and compiles its codecs.
    await send_request(world, CreateTopicsRequest([CreatableTopic("small", 1, 1)]))
    await see("creating a large topic", CreateTopicsRequest([CreatableTopic("large", LARGE, 1)]))
    await see("creating", CreateTopicsRequest([CreatableTopic(name, 1, 1) for name in names], timeout_ms=60_000))
    request = MetadataRequest([MetadataRequestTopic(name="large")], False)
    await see("many clients that ask about a large topic", *[request] * CLIENTS)
    await see("many clients that ask about all", *[MetadataRequest(None)] * 10)
    partitions = [FetchPartition(index, partition_max_bytes=1_000) for index in range(LARGE)]
    id_ = world.node.broker.image.topics["large"].topic_id
    await see(
        "reading", FetchRequest(max_wait_ms=500, min_bytes=1, session_epoch=0, topics=[FetchTopic("", id_, partitions)])
    )
    described = [DescribeConfigsResource(TOPIC, name, None) for name in names]
    await see("settings", DescribeConfigsRequest(described, True, True))
    changed = [AlterConfigsResource(TOPIC, name, [AlterableConfig("retention.ms", 0, "1000000")]) for name in names]
    await see("changing settings", IncrementalAlterConfigsRequest(changed))
    everywhere = AlterConfigsResource(BROKERS, "", [AlterableConfig("log.retention.ms", 0, "2000000")])
    await see("changing the default of all", IncrementalAlterConfigsRequest([everywhere]))
    assert {log.configs.retention_ms for log in world.node.logs if log.topic.startswith("t-")} == {1_000_000}
    assert {log.configs.retention_ms for log in world.node.logs if log.topic == "large"} == {2_000_000}
    quotas = [RequestEntryData([EntityData("client-id", name)], [OpData("producer_byte_rate", 1e6)]) for name in names]
    await see("quotas", AlterClientQuotasRequest(quotas))
    await see("deleting", DeleteTopicsRequest(topics=[DeleteTopicState(name) for name in names], timeout_ms=60_000))
    assert not [what for what, calls in longest_turns.items() if calls > MOST], longest_turns


@pytest.mark.slow
@pytest.mark.long
async def test_requests_about_thousands_of_groups_do_not_block_the_event_loop() -> None:
    world = OneNode(properties="offsets.topic.num.partitions=4\noffsets.topic.replication.factor=1\n")
    await world.start()
    await send_request(world, CreateTopicsRequest([CreatableTopic("large", LARGE, 1)]))
    names = [f"g-{number}" for number in range(GROUPS)]
    await send_request(world, FindCoordinatorRequest(coordinator_keys=["g"]))
    await asyncio.sleep(60)  # the coordinators are there now
    longest_turns = {}

    def offsets(group: str, partitions: int) -> OffsetCommitRequest:
        commits = [OffsetCommitRequestPartition(index, 5) for index in range(partitions)]
        return OffsetCommitRequest(group, topics=[OffsetCommitRequestTopic("large", partitions=commits)])

    longest_turns["committing"] = await longest(world, [offsets("g", LARGE)], NAMES_TOPICS)
    for name in names:
        await send_request(world, offsets(name, 1), NAMES_TOPICS)
    longest_turns["describing"] = await longest(world, [DescribeGroupsRequest(names)])
    longest_turns["deleting"] = await longest(world, [DeleteGroupsRequest(names)])
    assert not [what for what, calls in longest_turns.items() if calls > MOST], longest_turns


@pytest.mark.parametrize("members", [400, 800])
@pytest.mark.slow
@pytest.mark.long
async def test_hundreds_of_simultaneous_joins_do_not_block_the_event_loop(members: int) -> None:
    world = OneNode(properties="offsets.topic.num.partitions=4\noffsets.topic.replication.factor=1\n")
    broker = (await world.start()).broker
    await send_request(world, FindCoordinatorRequest(coordinator_keys=["busy"]))
    await asyncio.sleep(60)  # the coordinators are there now
    serve = partial(authentication.service, broker, listener="PLAINTEXT", plane=BROKER)
    options = ConnectionOptions(ConnectionRegistry(ConnectionLimits()), serve, broker.staged_writes.flush)
    *wires, other = (Wire(Connection(options)) for _ in range(members + 1))
    joining = JoinGroupRequest("busy", 10_000, 10_000, "", None, "consumer", [JoinGroupRequestProtocol("range")])
    join_frame, metadata_frame = (
        framed(bytes(sent(*arguments)[2])) for arguments in ((joining, 3), (MetadataRequest([]),))
    )
    with busiest_turn() as turns:
        for wire in wires:
            wire.send(join_frame)
        other.send(metadata_frame)
        assert other.sent, "it does not wait for the members"
        await asyncio.sleep(9)
    assert {decode_response_frame(ApiKey.JOIN_GROUP, 3, wire.sent).generation_id for wire in wires} == {1}
    assert turns.total > 2 * MOST, "this is no heavy work"
    assert turns.longest <= MOST
