"""The description of a streams topology: when members are asked for it, who gets it, and when it goes."""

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
from tests.support.data_plane import DataPlane
from tests.support.streams_heartbeats import JOIN, beat, coordinating

PLUGIN = "group.streams.topology.description.plugin.class"
KEPT = {"properties": {PLUGIN: "org.apache.kafka.server.streams.InMemoryTopologyDescriptionPlugin"}}
SOURCE = TopologyDescriptionNode("read", NodeType.SOURCE, ["lines"], successors=["count"])
COUNT = TopologyDescriptionNode("count", NodeType.PROCESSOR, stores=["totals"], successors=["write"])
SINK = TopologyDescriptionNode("write", NodeType.SINK, sink_topic="out")
WORDS = TopologyDescription([TopologyDescriptionSubtopology("0", [SOURCE, COUNT, SINK])])


async def send_description(
    plane: DataPlane, description: TopologyDescription = WORDS, member: str = "a", epoch: int = 0, group: str = "g"
) -> None:
    await plane.ask(StreamsGroupTopologyDescriptionUpdateRequest(group, member, epoch, description), 0)


async def describe(plane: DataPlane) -> Any:
    request = StreamsGroupDescribeRequest(["g"], include_topology_description=True)
    return (await plane.ask(request, 1)).groups[0]


async def test_a_member_is_asked_once_and_its_description_is_shown() -> None:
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


async def test_a_member_that_does_not_answer_is_asked_less_and_less_often() -> None:
    plane = await coordinating(lines=2, **KEPT)
    await beat(plane, "a", 0, version=1, **JOIN)
    asked_after, seconds = [], 0
    while seconds < 300:
        answer = await beat(plane, "a", 0, version=1, **JOIN)
        if answer.topology_description_required:
            asked_after.append(seconds)
        await asyncio.sleep(10)
        seconds += 10
    assert asked_after == [0, 30, 90, 210]


async def test_members_of_version_0_are_not_asked() -> None:
    plane = await coordinating(lines=2, **KEPT)
    await beat(plane, "a", 0, **JOIN)
    assert not (await beat(plane, "a", 0, **JOIN)).topology_description_required


async def test_a_deleted_group_takes_its_description_with_it() -> None:
    plane = await coordinating(lines=2, **KEPT)
    await beat(plane, "a", 0, version=1, **JOIN)
    await send_description(plane)
    await beat(plane, "a", -1, version=1)
    assert (await describe(plane)).topology_description_status == DescriptionStatus.AVAILABLE
    await plane.ask(DeleteGroupsRequest(["g"]), 2)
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
async def test_wrong_descriptions_are_refused(fields: dict[str, Any], code: ErrorCode, message: str) -> None:
    plane = await coordinating(lines=2, **KEPT)
    await beat(plane, "a", 0, version=1, **JOIN)
    with pytest.raises(Rejected) as caught:
        await send_description(plane, **fields)
    assert (caught.value.code, caught.value.message) == (code, message)


async def test_a_broker_without_the_plugin_keeps_no_descriptions() -> None:
    plane = await coordinating(lines=2)
    await beat(plane, "a", 0, version=1, **JOIN)
    assert not (await beat(plane, "a", 0, version=1, **JOIN)).topology_description_required
    with pytest.raises(Rejected) as caught:
        await send_description(plane)
    assert caught.value.code is ErrorCode.UNSUPPORTED_VERSION


async def test_other_plugins_are_refused_at_the_start() -> None:
    with pytest.raises(ConfigError, match="there is one plugin; use"):
        await coordinating(lines=2, properties={PLUGIN: "com.example.Plugin"})
