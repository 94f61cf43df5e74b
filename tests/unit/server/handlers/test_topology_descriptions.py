"""Streams topology descriptions: when the broker requests them from members, how it serves them, when it drops them."""

import asyncio
from typing import Any

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages import streams_group_describe as described
from kcli_protocol.messages.delete_groups import DeleteGroupsRequest
from kcli_protocol.messages.streams_group_describe import StreamsGroupDescribeRequest
from kcli_protocol.messages.streams_group_topology_description_update import (
    StreamsGroupTopologyDescriptionUpdateRequest,
    TopologyDescription,
    TopologyDescriptionGlobalStore,
    TopologyDescriptionNode,
    TopologyDescriptionSubtopology,
)
from kcli_server.config import ConfigError
from kcli_server.groups.streams.topology_description import DescriptionStatus, NodeType
from tests.support.server_parts.data_plane import DataPlane
from tests.support.server_parts.streams_heartbeats import JOIN, beat, coordinating

PLUGIN = "group.streams.topology.description.plugin.class"
KEPT = {"properties": {PLUGIN: "org.apache.kafka.server.streams.InMemoryTopologyDescriptionPlugin"}}
SOURCE = TopologyDescriptionNode("read", NodeType.SOURCE, ["lines"], successors=["count"])
COUNT = TopologyDescriptionNode("count", NodeType.PROCESSOR, stores=["totals"], successors=["write"])
SINK = TopologyDescriptionNode("write", NodeType.SINK, sink_topic="out")
WORDS = TopologyDescription([TopologyDescriptionSubtopology("0", [SOURCE, COUNT, SINK])])


async def send_description(
    plane: DataPlane, description: TopologyDescription = WORDS, member: str = "a", epoch: int = 0, group: str = "g"
) -> None:
    await plane.call(StreamsGroupTopologyDescriptionUpdateRequest(group, member, epoch, description), 0)


async def describe(plane: DataPlane) -> Any:
    request = StreamsGroupDescribeRequest(["g"], include_topology_description=True)
    return (await plane.call(request, 1)).groups[0]


async def test_broker_requests_a_streams_topology_description_once_and_serves_it_afterwards() -> None:
    plane = await coordinating(lines=2, **KEPT)
    await beat(plane, "a", 0, version=1, **JOIN)
    assert (await beat(plane, "a", 0, version=1, **JOIN)).topology_description_required
    assert (await describe(plane)).topology_description_status == DescriptionStatus.NOT_STORED
    await send_description(plane)
    group = await describe(plane)
    assert (group.topology_description_status, group.assignor_name) == (DescriptionStatus.AVAILABLE, "sticky")
    assert group.topology_description.subtopologies[0].nodes == [
        described.TopologyDescriptionNode("read", 1, ["lines"], None, [], ["count"]),
        described.TopologyDescriptionNode("count", 2, [], None, ["totals"], ["write"]),
        described.TopologyDescriptionNode("write", 3, [], "out", [], []),
    ]
    await asyncio.sleep(4_000)
    again = await beat(plane, "a", 0, version=1, **JOIN)
    assert not again.topology_description_required


async def test_topology_description_requests_back_off_if_the_member_ignores_them() -> None:
    plane = await coordinating(lines=2, **KEPT)
    await beat(plane, "a", 0, version=1, **JOIN)
    requested_at, seconds = [], 0
    while seconds < 300:
        response = await beat(plane, "a", 0, version=1, **JOIN)
        if response.topology_description_required:
            requested_at.append(seconds)
        await asyncio.sleep(10)
        seconds += 10
    assert requested_at == [0, 30, 90, 210]


async def test_heartbeat_v0_never_requests_a_topology_description() -> None:
    plane = await coordinating(lines=2, **KEPT)
    await beat(plane, "a", 0, **JOIN)
    assert not (await beat(plane, "a", 0, **JOIN)).topology_description_required


async def test_deleting_a_streams_group_deletes_its_topology_description() -> None:
    plane = await coordinating(lines=2, **KEPT)
    await beat(plane, "a", 0, version=1, **JOIN)
    await send_description(plane)
    await beat(plane, "a", -1, version=1)
    assert (await describe(plane)).topology_description_status == DescriptionStatus.AVAILABLE
    await plane.call(DeleteGroupsRequest(["g"]), 2)
    counts = plane.broker.group_coordinator.counts
    assert (counts["set-success"], counts["get-success"], counts["delete-success"]) == (1, 1, 1)


@pytest.mark.parametrize(
    ("fields", "code", "message"),
    [
        ({"member": " "}, ErrorCode.INVALID_REQUEST, "MemberId can't be empty."),
        ({"group": "other"}, ErrorCode.GROUP_ID_NOT_FOUND, "Group other not found."),
        ({"member": "b"}, ErrorCode.UNKNOWN_MEMBER_ID, "Member b is not a member of group g."),
        ({"epoch": 3}, ErrorCode.INVALID_REQUEST,
         "Topology epoch 3 does not match the group's current topology epoch 0."),
        ({"description": TopologyDescription([TopologyDescriptionSubtopology("0", [TopologyDescriptionNode("x", 4)])])},
         ErrorCode.INVALID_REQUEST, "Unknown topology node type: 4"),
        ({"description": TopologyDescription([], [TopologyDescriptionGlobalStore(SOURCE, SINK)])},
         ErrorCode.INVALID_REQUEST, "Global store must be composed of a source and a processor node."),
    ],
)  # fmt: skip
async def test_invalid_topology_description_updates_are_rejected(
    fields: dict[str, Any], code: ErrorCode, message: str
) -> None:
    plane = await coordinating(lines=2, **KEPT)
    await beat(plane, "a", 0, version=1, **JOIN)
    with pytest.raises(Rejected) as caught:
        await send_description(plane, **fields)
    assert (caught.value.code, caught.value.message) == (code, message)


async def test_topology_descriptions_are_unsupported_without_the_plugin() -> None:
    plane = await coordinating(lines=2)
    await beat(plane, "a", 0, version=1, **JOIN)
    assert not (await beat(plane, "a", 0, version=1, **JOIN)).topology_description_required
    with pytest.raises(Rejected) as caught:
        await send_description(plane)
    assert caught.value.code is ErrorCode.UNSUPPORTED_VERSION


async def test_unknown_topology_description_plugin_is_rejected_at_startup() -> None:
    with pytest.raises(ConfigError, match="there is one plugin; use"):
        await coordinating(lines=2, properties={PLUGIN: "com.example.Plugin"})
