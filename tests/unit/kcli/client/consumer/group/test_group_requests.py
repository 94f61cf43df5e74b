"""The requests of a group member, and how it reads the responses."""

import pytest

from kcli.client.consumer.group import group_requests
from kcli.client.consumer.group.group_configs import GroupConfig
from kcli.client.consumer.group.group_requests import JoinResult, MemberEpoch
from kcli.client.model import TopicPartition
from kcli_protocol.messages.join_group import (
    JoinGroupRequest,
    JoinGroupRequestProtocol,
    JoinGroupResponse,
    JoinGroupResponseMember,
)
from kcli_protocol.messages.leave_group import LeaveGroupRequest, MemberIdentity
from kcli_protocol.messages.offset_commit import (
    OffsetCommitRequest,
    OffsetCommitRequestPartition,
    OffsetCommitRequestTopic,
    OffsetCommitResponse,
    OffsetCommitResponsePartition,
    OffsetCommitResponseTopic,
)
from kcli_protocol.messages.offset_fetch import (
    OffsetFetchRequest,
    OffsetFetchRequestTopic,
    OffsetFetchResponse,
    OffsetFetchResponsePartition,
    OffsetFetchResponseTopic,
)

CONFIGS = GroupConfig("g", instance="i", stable=True)
ME = MemberEpoch("me", 5)
OFFSETS = {TopicPartition("b", 1): 7, TopicPartition("a", 0): 9, TopicPartition("b", 0): 3}


def test_join_group_and_leave_group_requests_have_the_member_fields() -> None:
    protocols = [JoinGroupRequestProtocol("range", b"abc"), JoinGroupRequestProtocol("roundrobin", b"abc")]
    expected = JoinGroupRequest("g", 45_000, 300_000, "me", "i", "consumer", protocols)
    assert group_requests.join_request(CONFIGS, "me", dict.fromkeys(("range", "roundrobin"), b"abc")) == expected
    assert group_requests.leave_request(CONFIGS, ME) == LeaveGroupRequest("g", "me", [MemberIdentity("me")])


@pytest.mark.parametrize(("leader", "skip"), [("me", False), ("you", False), ("me", True)])
def test_group_leader_leads_even_if_skip_assignment_is_set(leader: str, skip: bool) -> None:
    members = (JoinGroupResponseMember("me", "i", b"abc"), JoinGroupResponseMember("you", None, b""))
    response = JoinGroupResponse(0, 0, 5, "consumer", "range", leader, skip, "me", members)
    expected = JoinResult(0, ME, leader == "me", (("me", "i", b"abc"), ("you", None, b"")))
    assert group_requests.read_join(response) == expected


def test_offset_fetch_and_offset_commit_group_partitions_by_topic() -> None:
    topics = [OffsetFetchRequestTopic("a", (0,)), OffsetFetchRequestTopic("b", (0, 1))]
    assert group_requests.offset_fetch_request(CONFIGS, list(OFFSETS)) == OffsetFetchRequest(
        "g", topics, require_stable=True
    )
    single, both = [
        [OffsetCommitRequestPartition(*entry) for entry in entries] for entries in ([(0, 9)], [(0, 3), (1, 7)])
    ]
    commit_topics = [OffsetCommitRequestTopic("a", partitions=single), OffsetCommitRequestTopic("b", partitions=both)]
    assert group_requests.offset_commit_request(CONFIGS, ME, OFFSETS) == OffsetCommitRequest(
        "g", 5, "me", "i", -1, commit_topics
    )
    response_topics = [OffsetCommitResponseTopic("a", partitions=(OffsetCommitResponsePartition(0, 27),))]
    assert group_requests.commit_errors(OffsetCommitResponse(topics=response_topics)) == {("a", 0): 27}


@pytest.mark.parametrize(("whole", "single", "expected"), [(0, 0, 0), (16, 0, 16), (0, 88, 88)])
def test_offset_fetch_response_yields_offsets_and_error_code(whole: int, single: int, expected: int) -> None:
    partitions = (OffsetFetchResponsePartition(0, 9, 2, "", 0), OffsetFetchResponsePartition(1, -1, -1, None, single))
    response = OffsetFetchResponse(topics=(OffsetFetchResponseTopic("a", partitions),), error_code=whole)
    assert group_requests.read_committed_offsets(response) == (expected, {("a", 0): 9, ("a", 1): -1})


@pytest.mark.parametrize(("errors", "expected"), [((88, 88, 0), 88), ((0, 88, 29), 29), ((29, 88, 88), 29)])
def test_offset_fetch_reports_fatal_partition_error_before_retriable_one(
    errors: tuple[int, ...], expected: int
) -> None:
    """A transaction commits offsets of many partitions (KIP-447), so several partitions may have errors."""
    partitions = tuple(OffsetFetchResponsePartition(number, -1, -1, "", error) for number, error in enumerate(errors))
    response = OffsetFetchResponse(
        topics=(OffsetFetchResponseTopic("a", partitions), OffsetFetchResponseTopic("b", partitions))
    )
    error, offsets = group_requests.read_committed_offsets(response)
    assert (error, len(offsets)) == (expected, 6)
