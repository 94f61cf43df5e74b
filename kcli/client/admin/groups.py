"""Admin calls about consumer groups. They go to the groups' coordinators.

Groups of the consumer protocol (KIP-848) have a separate describe request. If the broker does not know the group or
that request, the group is described as a classic group.
"""

from collections.abc import Callable, Collection, Iterable, Mapping
from functools import partial
from typing import Any

from kcli.client.admin import response_values
from kcli.client.admin.blocking_connection import Interrupted
from kcli.client.admin.retries import chunks
from kcli.client.admin.routing import GROUP, Routing, partitions_by_topic, unknown_group
from kcli.client.model import Broker, TopicPartition
from kcli.client.model.groups import (
    CLASSIC_TYPE,
    CONSUMER_PROTOCOL,
    CONSUMER_TYPE,
    CommittedOffset,
    FailedItem,
    Group,
    GroupListing,
    GroupMember,
)
from kcli.client.model.results import as_broker_error
from kcli.errors import BrokerError, Unreachable
from kcli_protocol.errors import ErrorCode, Rejected

UNKNOWN = "Unknown"
DEAD = "Dead"
SEVERAL_LEAVE = 3  # the version of LeaveGroup that can remove other members
SEVERAL_FETCH = 8  # the version of OffsetFetch that takes several groups
TYPED_SINCE = 5  # the version of ListGroups that returns group types
# Offsets that are committed or deleted together form one batch in __consumer_offsets, limited to 1 MB by default.
MAX_BATCH_BYTES = 500_000
RECORD_BYTES = 64
MEMBER_KINDS = {0: False, 1: True}
PartitionErrors = dict[TopicPartition, BrokerError | None]


def list_groups(kafka: Routing, missing: dict[FailedItem, BrokerError] | None = None) -> tuple[GroupListing, ...]:
    from kcli_protocol.messages.list_groups import ListGroupsRequest, ListGroupsResponse

    def send(broker: int) -> list[GroupListing] | BrokerError:
        response: ListGroupsResponse = kafka.request_from(broker, ListGroupsRequest())
        typed = kafka.version_at(broker, "ListGroups") >= TYPED_SINCE
        return response_values.error_of(response) or [
            GroupListing(
                group.group_id,
                _type(group.group_type) if typed else CLASSIC_TYPE,
                group.protocol_type,
                group.group_state or UNKNOWN,
            )
            for group in response.groups
        ]

    listed = kafka.at_all_brokers(send, GROUP, missing)
    kafka.remember_coordinators(GROUP, {group.id: broker for broker, groups in listed.items() for group in groups})
    groups_by_id = {group.id: group for groups in listed.values() for group in groups}
    return tuple(groups_by_id[name] for name in sorted(groups_by_id))


def describe_groups(
    kafka: Routing, groups: Collection[str], *, classic: Collection[str] = ()
) -> Mapping[str, Group | BrokerError]:
    from kcli_protocol.messages.consumer_group_describe import (
        ConsumerGroupDescribeRequest,
        ConsumerGroupDescribeResponse,
    )
    from kcli_protocol.messages.describe_groups import DescribeGroupsRequest, DescribeGroupsResponse

    def send(broker: int, group_ids: list[str]) -> dict[str, Group | BrokerError]:
        coordinator = Broker(broker, *kafka.address_of(broker))
        groups_by_id: dict[str, Group | BrokerError] = {}
        are_classic = all(group_id in classic for group_id in group_ids)
        if not are_classic and kafka.version_at(broker, "ConsumerGroupDescribe") >= 0:
            new_response: ConsumerGroupDescribeResponse = kafka.request_from(
                broker, ConsumerGroupDescribeRequest(group_ids)
            )
            groups_by_id = {
                group.group_id: response_values.error_of(group) or _consumer_group(group, coordinator)
                for group in new_response.groups
            }
        remaining = [
            group_id
            for group_id in group_ids
            if group_id not in groups_by_id or _may_be_classic(groups_by_id[group_id])
        ]
        if remaining:
            classic_response: DescribeGroupsResponse = kafka.request_from(broker, DescribeGroupsRequest(remaining))
            classic_groups = {group.group_id: _classic_group(group, coordinator) for group in classic_response.groups}
            # If neither request finds the group, keep the first error: it says that the group is not a consumer group.
            groups_by_id |= {
                group_id: group
                for group_id, group in classic_groups.items()
                if group_id not in groups_by_id or not _is_unknown(group, groups_by_id[group_id])
            }
        return groups_by_id

    return kafka.query_coordinators(groups, send, unknown_group)


def list_group_offsets(
    kafka: Routing, groups: Collection[str]
) -> Mapping[str, Mapping[TopicPartition, CommittedOffset] | BrokerError]:
    from kcli_protocol.messages.offset_fetch import OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchResponse

    def send(broker: int, group_ids: list[str]) -> dict[str, dict[TopicPartition, CommittedOffset] | BrokerError]:
        if kafka.version_at(broker, "OffsetFetch") < SEVERAL_FETCH:
            requests = [OffsetFetchRequest(group_id, None) for group_id in group_ids]
            results = dict(zip(group_ids, kafka.request_all_from(broker, requests), strict=True))
        else:
            request_groups = [OffsetFetchRequestGroup(group_id, topics=None) for group_id in group_ids]
            response: OffsetFetchResponse = kafka.request_from(broker, OffsetFetchRequest(groups=request_groups))
            results = {result.group_id: result for result in response.groups}
        return {group: response_values.error_of(result) or _offsets(result.topics) for group, result in results.items()}

    return kafka.query_coordinators(groups, send, lambda group: {})


def alter_group_offsets(
    kafka: Routing, offsets: Mapping[str, Mapping[TopicPartition, CommittedOffset]]
) -> Mapping[str, Mapping[TopicPartition, BrokerError | None] | BrokerError]:
    from kcli_protocol.messages.offset_commit import (
        OffsetCommitRequest,
        OffsetCommitRequestPartition,
        OffsetCommitRequestTopic,
    )

    def request_partition(group: str, name: str, index: int) -> OffsetCommitRequestPartition:
        offset = offsets[group][TopicPartition(name, index)]
        return OffsetCommitRequestPartition(index, offset.offset, offset.leader_epoch, offset.metadata)

    def request(group: str, partitions: list[TopicPartition]) -> OffsetCommitRequest:
        topics = [
            OffsetCommitRequestTopic(name, partitions=[request_partition(group, name, index) for index in indexes])
            for name, indexes in partitions_by_topic(partitions).items()
        ]
        return OffsetCommitRequest(group, topics=topics)

    def size(group: str, partition: TopicPartition) -> int:
        return _record_bytes(group, partition) + len(offsets[group][partition].metadata)

    batches = {group: [*chunks(offsets[group], MAX_BATCH_BYTES, partial(size, group))] for group in offsets}
    return change_offsets(kafka, batches, request, lambda response: _common_error(_by_partition(response)))


def delete_group_offsets(
    kafka: Routing, partitions: Mapping[str, Collection[TopicPartition]]
) -> Mapping[str, Mapping[TopicPartition, BrokerError | None] | BrokerError]:
    from kcli_protocol.messages.offset_delete import (
        OffsetDeleteRequest,
        OffsetDeleteRequestPartition,
        OffsetDeleteRequestTopic,
    )

    def request(group: str, partitions_to_delete: list[TopicPartition]) -> OffsetDeleteRequest:
        topics = [
            OffsetDeleteRequestTopic(name, [*map(OffsetDeleteRequestPartition, indexes)])
            for name, indexes in partitions_by_topic(partitions_to_delete).items()
        ]
        return OffsetDeleteRequest(group, topics)

    batches = {
        group: [*chunks(partitions[group], MAX_BATCH_BYTES, partial(_record_bytes, group))] for group in partitions
    }
    # With ZooKeeper, a coordinator drops a group with its last offset.
    return change_offsets(
        kafka,
        batches,
        request,
        lambda response: response_values.error_of(response) or _by_partition(response),
        if_done=ErrorCode.GROUP_ID_NOT_FOUND,
    )


def _record_bytes(group: str, partition: TopicPartition) -> int:
    return RECORD_BYTES + len(group) + len(partition.topic)


def delete_groups(kafka: Routing, groups: Collection[str]) -> Mapping[str, BrokerError | None]:
    """Delete groups that may never have existed, so their absence does not show that a lost request took effect."""
    return delete_groups_of_kind(kafka, groups, None)


def delete_groups_of_kind(
    kafka: Routing, groups: Collection[str], describe: Callable[[Routing, list[str]], Mapping[str, Any]] | None
) -> dict[str, BrokerError | None]:
    """Delete groups of one type with DeleteGroups, and return each group's error or None.

    If a response is lost, `describe` is called to check whether the groups still exist.
    """
    from kcli_protocol.messages.delete_groups import DeleteGroupsRequest, DeleteGroupsResponse

    def send(broker: int, group_ids: list[str]) -> dict[str, BrokerError | None]:
        response: DeleteGroupsResponse = kafka.change_at(broker, DeleteGroupsRequest(group_ids))
        return {result.group_id: response_values.error_of(result) for result in response.results}

    def find_results(group_ids: list[str]) -> dict[str, None]:
        descriptions = describe(kafka, group_ids) if describe else {}
        return {group: None for group, response in descriptions.items() if _is_unknown(response)}

    return kafka.change_at_coordinators(groups, send, find_results=find_results, if_done=ErrorCode.GROUP_ID_NOT_FOUND)


def remove_group_members(kafka: Routing, group: str, members: Collection[tuple[str, str | None]]) -> None:
    from kcli_protocol.messages.leave_group import LeaveGroupRequest, LeaveGroupResponse, MemberIdentity

    request = LeaveGroupRequest(group, members=[MemberIdentity(*member) for member in members])
    has_left = ErrorCode.UNKNOWN_MEMBER_ID  # the member has already left

    def send(broker: int, group_ids: list[str]) -> dict[str, BrokerError | None]:
        if kafka.version_at(broker, "LeaveGroup") < SEVERAL_LEAVE:
            raise BrokerError(ErrorCode.UNSUPPORTED_VERSION, f"Broker {broker} is too old to remove members")
        response: LeaveGroupResponse = kafka.change_at(broker, request)
        codes = (
            response.error_code,
            *(member.error_code for member in response.members if member.error_code != has_left),
        )
        return {group: next((BrokerError(code) for code in codes if code), None)}

    response = kafka.change_at_coordinators([group], send)[group]
    if isinstance(response, BrokerError):
        raise response


def change_offsets(
    kafka: Routing,
    batches: Mapping[str, list[list[TopicPartition]]],
    request: Callable[[str, list[TopicPartition]], object],
    read_errors: Callable[[Any], PartitionErrors | BrokerError],
    if_done: int | None = None,
) -> dict[str, PartitionErrors | BrokerError]:
    """Send a request for each batch of each group: the first batches of all groups together, then the second ones.

    If a group's first request fails as a whole, that error is the group's result, and its other batches are not sent.
    """

    def send(index: int, broker: int, groups: list[str]) -> dict[str, PartitionErrors | BrokerError | Unreachable]:
        try:
            responses = kafka.change_all_at(broker, [request(group, batches[group][index]) for group in groups])
        except BrokerError as error:  # the other coordinators may have made their changes
            return dict.fromkeys(groups, error)
        except Interrupted as error:
            return {
                **dict.fromkeys(groups, error),
                **dict(zip(groups, map(read_errors, error.responses), strict=False)),
            }
        return dict(zip(groups, map(read_errors, responses), strict=True))

    errors: dict[str, PartitionErrors] = {group: {} for group in batches}
    rejected: dict[str, BrokerError] = {}
    for index in range(max(map(len, batches.values()), default=0)):
        groups = [group for group in batches if index < len(batches[group]) and group not in rejected]
        try:
            results = kafka.change_at_coordinators(groups, partial(send, index), if_done=if_done)
        except (BrokerError, Unreachable) as error:
            if index == 0 and isinstance(error, Unreachable):
                raise
            results = dict.fromkeys(groups, as_broker_error(error))
        for group, result in results.items():
            if not isinstance(result, BrokerError):
                errors[group] |= result
            elif index == 0:
                rejected[group] = result
            else:
                errors[group] |= dict.fromkeys(batches[group][index], result)
    return {**errors, **rejected}


def _type(text: str) -> str:
    """Capitalize a group type as Kafka's tools print it; brokers send it in lowercase."""
    return text[:1].upper() + text[1:] if text else UNKNOWN


def _may_be_classic(response: Group | BrokerError) -> bool:
    codes = (ErrorCode.GROUP_ID_NOT_FOUND, ErrorCode.UNSUPPORTED_VERSION)
    return isinstance(response, BrokerError) and response.code in codes


def _is_unknown(*results: Group | BrokerError) -> bool:
    return all(isinstance(group, BrokerError) and group.code == ErrorCode.GROUP_ID_NOT_FOUND for group in results)


def _consumer_group(group: Any, coordinator: Broker) -> Group:
    members = tuple(
        GroupMember(
            id=member.member_id,
            instance_id=member.instance_id,
            client_id=member.client_id,
            host=member.client_host,
            assignment=read_assignment(member.assignment),
            epoch=member.member_epoch,
            target=read_assignment(member.target_assignment),
            upgraded=MEMBER_KINDS.get(member.member_type),
            subscribed_topics=tuple(member.subscribed_topic_names),
            subscribed_regex=member.subscribed_topic_regex or None,
        )
        for member in group.members
    )
    epochs = (group.group_epoch, group.assignment_epoch)
    return Group(group.group_id, CONSUMER_TYPE, group.group_state, group.assignor_name, members, coordinator, *epochs)


def _classic_group(group: Any, coordinator: Broker) -> Group | BrokerError:
    if error := response_values.error_of(group):
        return error
    if group.group_state == DEAD:  # before version 6, brokers report this state for unknown groups
        return unknown_group(group.group_id)
    consumers = group.protocol_type == CONSUMER_PROTOCOL
    members = tuple(
        GroupMember(
            member.member_id,
            member.group_instance_id,
            member.client_id,
            member.client_host,
            read_classic_assignment(member.member_assignment) if consumers else (),
            subscribed_topics=_classic_subscription(member.member_metadata) if consumers else (),
        )
        for member in group.members
    )
    return Group(
        id=group.group_id,
        type=CLASSIC_TYPE,
        state=group.group_state,
        assignor=group.protocol_data,
        members=members,
        coordinator=coordinator,
    )


def read_assignment(assignment: Any) -> tuple[TopicPartition, ...]:
    """Return the sorted partitions of a member's assignment, as computed by the group coordinator."""
    return tuple(
        sorted(
            TopicPartition(topic.topic_name, index)
            for topic in assignment.topic_partitions
            for index in topic.partitions
        )
    )


def read_classic_assignment(data: bytes) -> tuple[TopicPartition, ...]:
    """The partitions that a classic consumer was assigned; empty if the bytes are not in the consumer format."""
    from kcli_protocol.consumer_protocol import read_assignment

    try:
        topics = read_assignment(data).assigned_partitions
    except Rejected:
        return ()
    return tuple(sorted(TopicPartition(topic.topic, index) for topic in topics for index in topic.partitions))


def _classic_subscription(data: bytes) -> tuple[str, ...]:
    """The topics of a classic consumer; empty during a rebalance, and if the bytes are not in the consumer format."""
    from kcli_protocol.consumer_protocol import read_subscription

    try:
        return tuple(read_subscription(data).topics)
    except Rejected:
        return ()


def _offsets(topics: Iterable[Any]) -> dict[TopicPartition, CommittedOffset]:
    """The committed offsets. Partitions with an error or without an offset are left out."""
    return {
        TopicPartition(topic.name, partition.partition_index): CommittedOffset(
            partition.committed_offset, partition.committed_leader_epoch, partition.metadata or ""
        )
        for topic in topics
        for partition in topic.partitions
        if not partition.error_code and partition.committed_offset >= 0
    }


def _by_partition(response: Any) -> PartitionErrors:
    return {
        TopicPartition(topic.name, partition.partition_index): response_values.error_of(partition)
        for topic in response.topics
        for partition in topic.partitions
    }


def _common_error(errors: PartitionErrors) -> PartitionErrors | BrokerError:
    """Return the error that all partitions share (a group error, such as a moved coordinator), else all results."""
    codes = {0 if error is None else error.code for error in errors.values()}
    first = next(iter(errors.values()), None)
    return first if first is not None and len(codes) == 1 else errors
