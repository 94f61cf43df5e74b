"""The requests of a group member, and how it reads the responses."""

import pytest

from kcli.client.consumer.group import group_requests
from kcli.client.consumer.group.group_requests import JoinResult, MemberEpoch
from kcli.client.consumer.group.group_settings import GroupSettings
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

SETTINGS = GroupSettings("g", instance="i", stable=True)
ME = MemberEpoch("me", 5)
OFFSETS = {TopicPartition("b", 1): 7, TopicPartition("a", 0): 9, TopicPartition("b", 0): 3}


def test_a_member_joins_and_leaves() -> None:
    protocols = [JoinGroupRequestProtocol("range", b"abc"), JoinGroupRequestProtocol("roundrobin", b"abc")]
    expected = JoinGroupRequest("g", 45_000, 300_000, "me", "i", "consumer", protocols)
    assert group_requests.join_request(SETTINGS, "me", dict.fromkeys(("range", "roundrobin"), b"abc")) == expected
    assert group_requests.leave_request(SETTINGS, ME) == LeaveGroupRequest("g", "me", [MemberIdentity("me")])


@pytest.mark.parametrize(("leader", "skip"), [("me", False), ("you", False), ("me", True)])
def test_the_leader_assigns_unless_that_is_done(leader: str, skip: bool) -> None:
    members = (JoinGroupResponseMember("me", "i", b"abc"), JoinGroupResponseMember("you", None, b""))
    response = JoinGroupResponse(0, 0, 5, "consumer", "range", leader, skip, "me", members)
    expected = JoinResult(0, ME, leader == "me" and not skip, (("me", "i", b"abc"), ("you", None, b"")))
    assert group_requests.read_join(response) == expected


def test_offsets_are_asked_for_and_committed_by_topic() -> None:
    topics = [OffsetFetchRequestTopic("a", (0,)), OffsetFetchRequestTopic("b", (0, 1))]
    assert group_requests.offset_fetch_request(SETTINGS, list(OFFSETS)) == OffsetFetchRequest(
        "g", topics, require_stable=True
    )
    single, both = [[OffsetCommitRequestPartition(*row) for row in rows] for rows in ([(0, 9)], [(0, 3), (1, 7)])]
    rows = [OffsetCommitRequestTopic("a", partitions=single), OffsetCommitRequestTopic("b", partitions=both)]
    assert group_requests.offset_commit_request(SETTINGS, ME, OFFSETS) == OffsetCommitRequest(
        "g", 5, "me", "i", -1, rows
    )
    answer = [OffsetCommitResponseTopic("a", partitions=(OffsetCommitResponsePartition(0, 27),))]
    assert group_requests.commit_errors(OffsetCommitResponse(topics=answer)) == {("a", 0): 27}


@pytest.mark.parametrize(("whole", "single", "expected"), [(0, 0, 0), (16, 0, 16), (0, 88, 88)])
def test_committed_offsets_are_understood(whole: int, single: int, expected: int) -> None:
    rows = (OffsetFetchResponsePartition(0, 9, 2, "", 0), OffsetFetchResponsePartition(1, -1, -1, None, single))
    response = OffsetFetchResponse(topics=(OffsetFetchResponseTopic("a", rows),), error_code=whole)
    assert group_requests.read_committed_offsets(response) == (expected, {("a", 0): 9, ("a", 1): -1})


@pytest.mark.parametrize(("errors", "expected"), [((88, 88, 0), 88), ((0, 88, 29), 29), ((29, 88, 88), 29)])
def test_several_partitions_may_fail(errors: tuple[int, ...], expected: int) -> None:
    """A transaction commits offsets of many partitions (KIP-447); errors that a retry cannot solve are reported
    first.
    """
    rows = tuple(OffsetFetchResponsePartition(number, -1, -1, "", error) for number, error in enumerate(errors))
    response = OffsetFetchResponse(topics=(OffsetFetchResponseTopic("a", rows), OffsetFetchResponseTopic("b", rows)))
    error, found = group_requests.read_committed_offsets(response)
    assert (error, len(found)) == (expected, 6)
