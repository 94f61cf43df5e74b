"""The results of changes that few commands make: of members, share offsets, streams groups, ACLs and tokens."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any

import pytest

from kcli.client.admin import KafkaAdmin
from kcli.client.model.acls import Acl, AclEntry, ResourcePattern
from kcli.errors import BrokerError, RepeatRejected
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages import (
    create_acls,
    delete_groups,
    delete_share_group_offsets,
    describe_acls,
    describe_share_group_offsets,
    find_coordinator,
    leave_group,
    metadata,
    streams_group_describe,
    unregister_controller,
)
from tests.support.fake_brokers.scripted import HANG_UP, ScriptedBroker
from tests.support.fake_brokers.scripted_admin import admin

MEMBERS = [("member-1", None), ("member-2", "instance-2")]


@contextmanager
def one_broker(
    responses: Mapping[str, Any], versions: Mapping[str, tuple[int, int]] | None = None
) -> Iterator[tuple[KafkaAdmin, ScriptedBroker]]:
    """Yield a client, and a broker that is the controller and coordinates all groups."""

    def describe(request: Any) -> metadata.MetadataResponse:
        return metadata.MetadataResponse(brokers=[metadata.MetadataResponseBroker(1, *broker.address)], controller_id=1)

    def coordinators(request: Any) -> find_coordinator.FindCoordinatorResponse:
        nodes = [find_coordinator.Coordinator(key, 1, *broker.address) for key in request.coordinator_keys]
        return find_coordinator.FindCoordinatorResponse(coordinators=nodes)

    broker = ScriptedBroker({"Metadata": describe, "FindCoordinator": coordinators, **responses}, versions)
    with broker, admin(broker) as kafka:
        yield kafka, broker


def in_turn(*responses: Any) -> Any:
    remaining = iter(responses)
    return lambda request: next(remaining)


def sent(broker: ScriptedBroker, api: str) -> list[Any]:
    return [request for name, _, request in broker.requests if name == api]


def leave_response(group_code: int = 0, *member_codes: int) -> leave_group.LeaveGroupResponse:
    members = [leave_group.MemberResponse(*member, code) for member, code in zip(MEMBERS, member_codes, strict=False)]
    return leave_group.LeaveGroupResponse(error_code=group_code, members=members)


@pytest.mark.parametrize(
    "responses",
    [
        [leave_response(0, 0, 0)],
        [leave_response(0, ErrorCode.UNKNOWN_MEMBER_ID, 0)],
        [leave_response(ErrorCode.NOT_COORDINATOR), leave_response(0, 0, 0)],
        [HANG_UP, leave_response(0, ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.UNKNOWN_MEMBER_ID)],
    ],
    ids=["removed", "one has left", "new coordinator", "lost response"],
)
def test_members_are_removed_by_their_member_and_instance_ids(responses: list[Any]) -> None:
    with one_broker({"LeaveGroup": in_turn(*responses)}) as (kafka, broker):
        kafka.remove_group_members("app", MEMBERS)
    assert [
        (request.group_id, [(member.member_id, member.group_instance_id) for member in request.members])
        for request in sent(broker, "LeaveGroup")
    ] == [("app", MEMBERS)] * len(responses)


@pytest.mark.parametrize(
    ("response", "code"),
    [
        (leave_response(ErrorCode.GROUP_AUTHORIZATION_FAILED), ErrorCode.GROUP_AUTHORIZATION_FAILED),
        (leave_response(0, 0, ErrorCode.FENCED_INSTANCE_ID), ErrorCode.FENCED_INSTANCE_ID),
        (leave_response(0, ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.FENCED_INSTANCE_ID), ErrorCode.FENCED_INSTANCE_ID),
    ],
)
def test_a_removal_fails_if_any_member_stays(response: Any, code: int) -> None:
    with one_broker({"LeaveGroup": response}) as (kafka, _), pytest.raises(BrokerError) as caught:
        kafka.remove_group_members("app", MEMBERS)
    assert caught.value.code == code


def test_a_broker_that_cannot_remove_members_gets_no_request() -> None:
    versions = {"Metadata": (0, 12), "FindCoordinator": (0, 4), "LeaveGroup": (0, 2)}
    with one_broker({}, versions) as (kafka, broker), pytest.raises(BrokerError, match="too old to remove members"):
        kafka.remove_group_members("app", MEMBERS)
    assert sent(broker, "LeaveGroup") == []


def share_deletion(**codes: int) -> delete_share_group_offsets.DeleteShareGroupOffsetsResponse:
    topics = [
        delete_share_group_offsets.DeleteShareGroupOffsetsResponseTopic(topic, error_code=code)
        for topic, code in codes.items()
    ]
    return delete_share_group_offsets.DeleteShareGroupOffsetsResponse(responses=topics)


def share_offsets(*names: str) -> describe_share_group_offsets.DescribeShareGroupOffsetsResponse:
    messages = describe_share_group_offsets
    partitions = [messages.DescribeShareGroupOffsetsResponsePartition(0, 5)]
    topics = [messages.DescribeShareGroupOffsetsResponseTopic(name, partitions=partitions) for name in names]
    return messages.DescribeShareGroupOffsetsResponse(
        groups=[messages.DescribeShareGroupOffsetsResponseGroup("jobs", topics)]
    )


def test_each_topic_of_a_share_group_has_its_own_result() -> None:
    response = share_deletion(orders=0, secrets=ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    with one_broker({"DeleteShareGroupOffsets": response}) as (kafka, _):
        results = kafka.delete_share_group_offsets("jobs", ["orders", "secrets"])
    assert (results["orders"], results["secrets"].code) == (None, ErrorCode.TOPIC_AUTHORIZATION_FAILED)


def test_the_offsets_of_a_share_group_with_members_are_not_deleted() -> None:
    response = delete_share_group_offsets.DeleteShareGroupOffsetsResponse(error_code=ErrorCode.NON_EMPTY_GROUP)
    with one_broker({"DeleteShareGroupOffsets": response}) as (kafka, _), pytest.raises(BrokerError) as caught:
        kafka.delete_share_group_offsets("jobs", ["orders"])
    assert caught.value.code == ErrorCode.NON_EMPTY_GROUP


@pytest.mark.parametrize(("remaining_topics", "requests"), [(["other"], 1), (["other", "orders"], 2)])
def test_a_lost_deletion_of_share_offsets_is_repeated_only_if_they_remain(
    remaining_topics: list[str], requests: int
) -> None:
    responses = {
        "DeleteShareGroupOffsets": in_turn(HANG_UP, share_deletion(orders=0)),
        "DescribeShareGroupOffsets": share_offsets(*remaining_topics),
    }
    with one_broker(responses) as (kafka, broker):
        assert kafka.delete_share_group_offsets("jobs", ["orders"]) == {"orders": None}
    assert len(sent(broker, "DeleteShareGroupOffsets")) == requests


def test_a_lost_deletion_of_streams_groups_is_repeated_for_those_that_remain() -> None:
    descriptions = [
        streams_group_describe.DescribedGroup(ErrorCode.GROUP_ID_NOT_FOUND, group_id="deleted"),
        streams_group_describe.DescribedGroup(group_id="running", group_state="Stable"),
    ]
    rejection = delete_groups.DeletableGroupResult("running", ErrorCode.NON_EMPTY_GROUP)
    responses = {
        "DeleteGroups": in_turn(HANG_UP, delete_groups.DeleteGroupsResponse(results=[rejection])),
        "StreamsGroupDescribe": streams_group_describe.StreamsGroupDescribeResponse(groups=descriptions),
    }
    with one_broker(responses) as (kafka, broker):
        results = kafka.delete_streams_groups(["deleted", "running"])
    assert (results["deleted"], results["running"].code) == (None, ErrorCode.NON_EMPTY_GROUP)
    assert [[*request.groups_names] for request in sent(broker, "DeleteGroups")] == [
        ["deleted", "running"],
        ["running"],
    ]


def test_a_lost_creation_of_acls_is_repeated_for_those_that_are_missing() -> None:
    topic, literal, read, allow = 2, 3, 3, 3
    acls = [
        Acl(ResourcePattern("TOPIC", "orders", "LITERAL"), AclEntry(user, "*", "READ", "ALLOW"))
        for user in ("User:ann", "User:bob")
    ]
    existing = describe_acls.DescribeAclsResource(
        topic, "orders", literal, [describe_acls.AclDescription("User:ann", "*", read, allow)]
    )
    responses = {
        "CreateAcls": in_turn(HANG_UP, create_acls.CreateAclsResponse(results=[create_acls.AclCreationResult()])),
        "DescribeAcls": describe_acls.DescribeAclsResponse(resources=[existing]),
    }
    with one_broker(responses) as (kafka, broker):
        assert kafka.create_acls(acls) == dict.fromkeys(acls)
    principals = [[acl.principal for acl in request.creations] for request in sent(broker, "CreateAcls")]
    assert principals == [["User:ann", "User:bob"], ["User:bob"]]


def test_a_lost_creation_of_a_token_is_never_repeated() -> None:
    with one_broker({"CreateDelegationToken": HANG_UP}) as (kafka, broker):
        with pytest.raises(BrokerError, match="It is unknown whether the token was created"):
            kafka.create_delegation_token(None, [], -1)
        assert len(sent(broker, "CreateDelegationToken")) == 1


def test_a_broker_cannot_confirm_that_a_controller_was_unregistered() -> None:
    """Only controllers list the registered controllers, so the request is repeated."""
    rejection = unregister_controller.UnregisterControllerResponse(error_code=ErrorCode.CONTROLLER_ID_NOT_REGISTERED)
    with one_broker({"UnregisterController": in_turn(HANG_UP, rejection)}) as (kafka, broker):
        with pytest.raises(RepeatRejected):
            kafka.unregister_controller(5)
        assert len(sent(broker, "UnregisterController")) == 2
