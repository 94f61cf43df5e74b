"""ConsumerGroupHeartbeat and ConsumerGroupDescribe on an in-memory broker: rejected requests, and metadata changes."""

import asyncio
from typing import Any

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.consumer_group_describe import Assignment as Described
from kcli_protocol.messages.consumer_group_describe import ConsumerGroupDescribeRequest, DescribedGroup, Member
from kcli_protocol.messages.consumer_group_describe import TopicPartitions as DescribedPartitions
from kcli_protocol.messages.consumer_group_heartbeat import (
    Assignment,
    ConsumerGroupHeartbeatRequest,
    ConsumerGroupHeartbeatResponse,
    TopicPartitions,
)
from kcli_server.metadata import metadata_records as r
from tests.support.server_parts.data_plane import DataPlane, topic_id
from tests.unit.server.handlers.worlds import plane

NEWEST = 1
JOIN: dict[str, Any] = {"rebalance_timeout_ms": 60_000, "subscribed_topic_names": ["t"], "topic_partitions": []}


async def coordinating(level: int = 1, **topics: int) -> DataPlane:
    data_plane = plane(**topics)
    data_plane.publish(r.FeatureLevelRecord("group.version", level))
    data_plane.create("__consumer_offsets", 1, cleanup_policy="compact")
    for shard in data_plane.broker.group_coordinator:
        assert shard.loading is not None
        await shard.loading
    return data_plane


async def beat(plane: DataPlane, member_id: str, epoch: int, **fields: Any) -> Any:
    return await plane.call(ConsumerGroupHeartbeatRequest("g", member_id, epoch, **fields), NEWEST)


@pytest.mark.parametrize(
    ("request_", "version", "message"),
    [
        (ConsumerGroupHeartbeatRequest("", "a", 0, **JOIN), 1, "GroupId can't be empty."),
        (ConsumerGroupHeartbeatRequest("g", "", 0, **JOIN), 1, "MemberId can't be empty."),
        (ConsumerGroupHeartbeatRequest("g", "", 1), 0, "MemberId can't be empty."),
        (ConsumerGroupHeartbeatRequest("g", "a", 0, instance_id="", **JOIN), 1, "InstanceId can't be empty."),
        (ConsumerGroupHeartbeatRequest("g", "a", 1, rack_id=""), 1, "RackId can't be empty."),
        (
            ConsumerGroupHeartbeatRequest("g", "a", 0, subscribed_topic_names=["t"], topic_partitions=[]),
            1,
            "RebalanceTimeoutMs must be provided in first request.",
        ),
        (
            ConsumerGroupHeartbeatRequest("g", "a", 0, rebalance_timeout_ms=1, subscribed_topic_names=["t"]),
            1,
            "TopicPartitions must be empty when (re-)joining.",
        ),
        (
            ConsumerGroupHeartbeatRequest("g", "a", 0, rebalance_timeout_ms=1, topic_partitions=[]),
            1,
            "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.",
        ),
        (ConsumerGroupHeartbeatRequest("g", "a", -2), 1, "InstanceId can't be null."),
        (
            ConsumerGroupHeartbeatRequest("g", "a", -3),
            1,
            "MemberEpoch is invalid.",
        ),
    ],
)
async def test_invalid_heartbeat_is_rejected_with_kafkas_message(
    request_: ConsumerGroupHeartbeatRequest, version: int, message: str
) -> None:
    with pytest.raises(Rejected) as caught:
        await (await coordinating(t=1)).call(request_, version)
    assert (caught.value.code, caught.value.message) == (ErrorCode.INVALID_REQUEST, message)


async def test_unknown_assignor_is_rejected_with_unsupported_assignor() -> None:
    with pytest.raises(Rejected) as caught:
        await beat(await coordinating(t=1), "a", 0, server_assignor="best", **JOIN)
    words = "ServerAssignor best is not supported. Supported assignors: uniform, range."
    assert (caught.value.code, caught.value.message) == (ErrorCode.UNSUPPORTED_ASSIGNOR, words)


async def test_group_version_0_rejects_the_consumer_protocol() -> None:
    data_plane = await coordinating(0, t=1)
    with pytest.raises(Rejected) as caught:
        await beat(data_plane, "a", 0, **JOIN)
    assert caught.value.code is ErrorCode.UNSUPPORTED_VERSION
    described = await data_plane.call(ConsumerGroupDescribeRequest(["g"]), NEWEST)
    assert described.groups == [DescribedGroup(ErrorCode.UNSUPPORTED_VERSION, None, "g")]


async def test_heartbeat_reflects_new_topics_and_group_config_changes() -> None:
    data_plane = await coordinating(t=1)
    data_plane.publish(r.ConfigRecord(32, "g", "consumer.heartbeat.interval.ms", "7000"))
    first = await beat(data_plane, "a", 0, **(JOIN | {"subscribed_topic_names": ["t", "u"]}))
    assigned = [TopicPartitions(topic_id("t"), [0])]
    assert first == ConsumerGroupHeartbeatResponse(0, 0, None, "a", 2, 100, Assignment(assigned))
    await asyncio.sleep(10)  # let the assignment age
    assert await beat(data_plane, "a", 2) == ConsumerGroupHeartbeatResponse(0, 0, None, "a", 2, 7000, None)
    data_plane.create("u", 1)
    data_plane.publish(r.ConfigRecord(32, "g", "consumer.assignment.interval.ms", "0"))
    second = await beat(data_plane, "a", 2)
    assert second.member_epoch == 3
    assignment = second.assignment.topic_partitions
    assert sorted(topic.topic_id for topic in assignment) == sorted([topic_id("t"), topic_id("u")])


async def test_a_group_is_described_with_its_epochs_and_assignments() -> None:
    data_plane = await coordinating(t=2)
    await beat(data_plane, "a", 0, rack_id="r", **JOIN)
    description = Described([DescribedPartitions(topic_id("t"), "t", [0, 1])])
    response = await data_plane.call(ConsumerGroupDescribeRequest(["g", "h"]), NEWEST)
    group, missing = response.groups
    (member,) = group.members
    assert member == Member(
        "a", None, "r", 2, member.client_id, member.client_host, ["t"], "", description, description, 1
    )
    expected = DescribedGroup(0, None, "g", "Stable", 2, 2, "uniform", [member])
    assert group == expected
    assert missing == DescribedGroup(ErrorCode.GROUP_ID_NOT_FOUND, "Group h not found.", "h")


async def test_a_regular_expression_is_resolved_between_two_heartbeats() -> None:
    """As in Apache Kafka, the member joins at once, and gets its partitions with the next heartbeat."""

    data_plane = await coordinating(orders=1, payments=1)
    by_regex = {**JOIN, "subscribed_topic_names": [], "subscribed_topic_regex": r"[[:alpha:]]+s"}
    first = await beat(data_plane, "a", 0, **by_regex)
    assert first == ConsumerGroupHeartbeatResponse(0, 0, None, "a", 1, 100, Assignment([]))
    await asyncio.sleep(1)
    second = await beat(data_plane, "a", 1)
    assert second.member_epoch == 2
    assert {topic.topic_id for topic in second.assignment.topic_partitions} == {
        topic_id("orders"),
        topic_id("payments"),
    }
    data_plane.create("refunds", 1)
    assert (await beat(data_plane, "a", 2)).heartbeat_interval_ms == 100
    await asyncio.sleep(1)
    assert len((await beat(data_plane, "a", 2)).assignment.topic_partitions) == 3


@pytest.mark.parametrize(
    ("regex", "words"),
    [
        ("t(", "missing closing )"),
        ("(?!t)", "invalid or unsupported Perl syntax"),
        ("[[:foo:]]", "invalid character class range"),
    ],
)
async def test_invalid_subscription_regex_is_rejected_with_kafkas_message(regex: str, words: str) -> None:
    data_plane = await coordinating(t=1)
    with pytest.raises(Rejected) as caught:
        await beat(data_plane, "a", 0, **(JOIN | {"subscribed_topic_regex": regex}))
    message = f"SubscribedTopicRegex `{regex}` is not a valid regular expression: {words}."
    assert (caught.value.code, caught.value.message) == (ErrorCode.INVALID_REGULAR_EXPRESSION, message)
    described = await data_plane.call(ConsumerGroupDescribeRequest(["g"]), NEWEST)
    assert described.groups[0].error_code == ErrorCode.GROUP_ID_NOT_FOUND
