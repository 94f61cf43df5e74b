"""StreamsGroupHeartbeat and StreamsGroupDescribe on an in-memory broker: validation and internal topic creation."""

import asyncio
from typing import Any

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.streams_group_describe import (
    Assignment,
    DescribedGroup,
    StreamsGroupDescribeRequest,
    TaskIds,
)
from kcli_protocol.messages.streams_group_heartbeat import (
    Subtopology,
    TaskOffset,
    TopicInfo,
    Topology,
)
from tests.support.server_parts.streams_heartbeats import JOIN, beat, coordinating
from tests.unit.server.groups.streams.streams_group_simulation import WORD_COUNT

AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}


def topology(**fields: Any) -> Topology:
    return Topology(0, [Subtopology("0", **fields)])


@pytest.mark.parametrize(
    ("member_id", "epoch", "fields", "message"),
    [
        ("", 0, JOIN, "MemberId can't be empty."),
        ("a", 0, JOIN | {"rack_id": " "}, "RackId can't be empty."),
        ("a", 0, JOIN | {"instance_id": ""}, "InstanceId can't be empty."),
        ("a", 0, JOIN | {"task_offsets": [TaskOffset("0", 1, 5), TaskOffset("0", 1, 6)]},
         "Task offsets contain a duplicate entry for subtopology 0 and partition 1."),
        ("a", 0, JOIN | {"topology": topology(source_topic_regex=["a.*"])},
         "Regular expressions for source topics are not supported yet."),
        ("a", 0, JOIN | {"rebalance_timeout_ms": -1}, "RebalanceTimeoutMs must be provided in first request."),
        ("a", 0, JOIN | {"active_tasks": None}, "ActiveTasks must be empty when (re-)joining."),
        ("a", 0, JOIN | {"topology": None}, "Topology must be non-null when (re-)joining."),
        ("a", 1, {"topology": WORD_COUNT}, "Topology can only be provided when (re-)joining."),
        ("a", 1, {"active_tasks": []}, "If one task-type is non-null, all must be non-null."),
        ("a", -2, {}, "InstanceId can't be null."),
        ("a", -3, {}, "MemberEpoch is -3, but must be greater than or equal to -2."),
    ],
)  # fmt: skip
async def test_invalid_streams_heartbeat_is_rejected_with_kafkas_message(
    member_id: str, epoch: int, fields: dict[str, Any], message: str
) -> None:
    with pytest.raises(Rejected) as caught:
        await beat(await coordinating(lines=1), member_id, epoch, **fields)
    assert (caught.value.code, caught.value.message) == (ErrorCode.INVALID_REQUEST, message)


@pytest.mark.parametrize(
    ("wrong", "message"),
    [
        (topology(source_topics=["__consumer_offsets"]),
         "Use of Kafka internal topics __consumer_offsets in a Kafka Streams topology is prohibited."),
        (topology(source_topics=["a b", "c"]), "Topic names a b are not valid topic names."),
        (topology(source_topics=["a"], state_changelog_topics=[TopicInfo("log", 3)]),
         "Changelog topic log must have an undefined partition count, but it is set to 3."),
    ],
)  # fmt: skip
async def test_topology_with_forbidden_topics_gets_streams_invalid_topology(wrong: Topology, message: str) -> None:
    with pytest.raises(Rejected) as caught:
        await beat(await coordinating(lines=1), "a", 0, **(JOIN | {"topology": wrong}))
    assert (caught.value.code, caught.value.message) == (ErrorCode.STREAMS_INVALID_TOPOLOGY, message)


async def test_streams_apis_get_unsupported_version_without_the_feature() -> None:
    data_plane = await coordinating(0, lines=1)
    with pytest.raises(Rejected) as caught:
        await beat(data_plane, "a", 0, **JOIN)
    assert caught.value.code is ErrorCode.UNSUPPORTED_VERSION
    described = await data_plane.call(StreamsGroupDescribeRequest(["g"]), 0)
    assert described.groups == [DescribedGroup(ErrorCode.UNSUPPORTED_VERSION, None, "g")]


async def test_joining_creates_internal_topics_and_the_group_can_be_described() -> None:
    data_plane = await coordinating(lines=2)
    first = await beat(data_plane, "a", 0, **JOIN)
    assert (first.heartbeat_interval_ms, first.active_tasks) == (100, [])
    assert {name: len(data_plane.broker.image.topics[name].partitions) for name in ("words", "totals")} == {
        "words": 2,
        "totals": 2,
    }
    await asyncio.sleep(2)
    second = await beat(data_plane, "a", first.member_epoch)
    group, other = (await data_plane.call(StreamsGroupDescribeRequest(["g", "h"]), 0)).groups
    tasks = [TaskIds("0", [0, 1]), TaskIds("1", [0, 1])]
    assert (group.group_state, group.group_epoch, group.assignment_epoch) == ("Stable", 3, 3)
    assert [(member.member_epoch, member.assignment) for member in group.members] == [(3, Assignment(tasks, [], []))]
    assert second.member_epoch == 3
    assert [
        topic.partitions for subtopology in group.topology.subtopologies for topic in subtopology.state_changelog_topics
    ] == [2]
    assert other == DescribedGroup(ErrorCode.GROUP_ID_NOT_FOUND, "Group h not found.", "h")


async def test_failed_internal_topic_creation_is_reported_in_the_status() -> None:
    data_plane = await coordinating(lines=2)
    source = Subtopology("0", ["lines"], state_changelog_topics=[TopicInfo("log", replication_factor=3)])
    response = await beat(data_plane, "a", 0, **(JOIN | {"topology": Topology(0, [source])}))
    detail = "Internal topics are missing: log; Creation failed: log (INVALID_REPLICATION_FACTOR)."
    assert [status.status_detail for status in response.status] == [detail]
    assert response.heartbeat_interval_ms == 5_000


async def test_internal_topics_are_not_created_without_create_permission() -> None:
    data_plane = await coordinating(properties=AUTHORIZER, lines=2)
    response = await beat(data_plane, "a", 0, **JOIN)
    detail = "Internal topics are missing: totals, words; Unauthorized to CREATE on topics totals, words."
    assert [status.status_detail for status in response.status] == [detail]
    assert "words" not in data_plane.broker.image.topics
