"""Admin calls about share groups. Listing them works as for other groups.

Source: KIP-932, KIP-1226 (lag).
"""

from collections.abc import Collection, Mapping
from typing import Any

from kcli.client.admin.groups import PartitionErrors, change_offsets, delete_groups_of_kind, read_assignment
from kcli.client.admin.response_values import error_of
from kcli.client.admin.routing import Routing, partitions_by_topic, unknown_group
from kcli.client.model import Broker, TopicPartition
from kcli.client.model.groups import SHARE_TYPE, Group, GroupMember, ShareStart
from kcli.client.model.results import require
from kcli.errors import BrokerError

Starts = dict[TopicPartition, ShareStart | BrokerError | None]


def delete_share_groups(kafka: Routing, groups: Collection[str]) -> Mapping[str, BrokerError | None]:
    return delete_groups_of_kind(kafka, groups, describe_share_groups)


def describe_share_groups(kafka: Routing, groups: Collection[str]) -> Mapping[str, Group | BrokerError]:
    from kcli_protocol.messages.share_group_describe import ShareGroupDescribeRequest, ShareGroupDescribeResponse

    def send(broker: int, group_ids: list[str]) -> dict[str, Group | BrokerError]:
        coordinator = Broker(broker, *kafka.address_of(broker))
        response: ShareGroupDescribeResponse = kafka.request_from(broker, ShareGroupDescribeRequest(group_ids))
        return {group.group_id: error_of(group) or _group(group, coordinator) for group in response.groups}

    return kafka.query_coordinators(groups, send, unknown_group)


def list_share_group_offsets(
    kafka: Routing, groups: Collection[str]
) -> Mapping[str, Mapping[TopicPartition, ShareStart | BrokerError | None] | BrokerError]:
    from kcli_protocol.messages.describe_share_group_offsets import (
        DescribeShareGroupOffsetsRequest,
        DescribeShareGroupOffsetsRequestGroup,
        DescribeShareGroupOffsetsResponse,
    )

    def send(broker: int, group_ids: list[str]) -> dict[str, Starts | BrokerError]:
        request_groups = [DescribeShareGroupOffsetsRequestGroup(group_id, None) for group_id in group_ids]
        response: DescribeShareGroupOffsetsResponse = kafka.request_from(
            broker, DescribeShareGroupOffsetsRequest(request_groups)
        )
        return {group.group_id: error_of(group) or _starts(group) for group in response.groups}

    return kafka.query_coordinators(groups, send, lambda group: {})


def alter_share_group_offsets(
    kafka: Routing, offsets: Mapping[str, Mapping[TopicPartition, int]]
) -> Mapping[str, Mapping[TopicPartition, BrokerError | None] | BrokerError]:
    from kcli_protocol.messages.alter_share_group_offsets import (
        AlterShareGroupOffsetsRequest,
        AlterShareGroupOffsetsRequestPartition,
        AlterShareGroupOffsetsRequestTopic,
        AlterShareGroupOffsetsResponse,
    )

    def request(group: str, partitions: list[TopicPartition]) -> AlterShareGroupOffsetsRequest:
        starts = offsets[group]
        topics = [
            AlterShareGroupOffsetsRequestTopic(
                name,
                [
                    AlterShareGroupOffsetsRequestPartition(index, starts[TopicPartition(name, index)])
                    for index in indexes
                ],
            )
            for name, indexes in partitions_by_topic(partitions).items()
        ]
        return AlterShareGroupOffsetsRequest(group, topics)

    def read_errors(response: AlterShareGroupOffsetsResponse) -> PartitionErrors | BrokerError:
        return error_of(response) or {
            TopicPartition(topic.topic_name, partition.partition_index): error_of(partition)
            for topic in response.responses
            for partition in topic.partitions
        }

    return change_offsets(kafka, {group: [[*starts]] for group, starts in offsets.items()}, request, read_errors)


def delete_share_group_offsets(kafka: Routing, group: str, topics: Collection[str]) -> Mapping[str, BrokerError | None]:
    from kcli_protocol.messages.delete_share_group_offsets import (
        DeleteShareGroupOffsetsRequest,
        DeleteShareGroupOffsetsRequestTopic,
        DeleteShareGroupOffsetsResponse,
    )

    request = DeleteShareGroupOffsetsRequest(group, [*map(DeleteShareGroupOffsetsRequestTopic, topics)])

    def send(broker: int, group_ids: list[str]) -> dict[str, dict[str, BrokerError | None] | BrokerError]:
        response: DeleteShareGroupOffsetsResponse = kafka.change_at(broker, request)
        return {group: error_of(response) or {topic.topic_name: error_of(topic) for topic in response.responses}}

    def find_results(_: list[str]) -> dict[str, dict[str, BrokerError | None]]:
        """Check whether the share group's offsets were deleted although the response was lost; a retry would fail."""
        starts = list_share_group_offsets(kafka, [group])[group]
        is_deleted = not isinstance(starts, BrokerError) and {topic for topic, _ in starts}.isdisjoint(topics)
        return {group: dict.fromkeys(topics)} if is_deleted else {}

    return require(kafka.change_at_coordinators([group], send, find_results=find_results)[group])


def _group(group: Any, coordinator: Broker) -> Group:
    members = tuple(
        GroupMember(
            id=member.member_id,
            instance_id=None,
            client_id=member.client_id,
            host=member.client_host,
            assignment=read_assignment(member.assignment),
            epoch=member.member_epoch,
            subscribed_topics=tuple(member.subscribed_topic_names),
        )
        for member in group.members
    )
    epochs = (group.group_epoch, group.assignment_epoch)
    return Group(group.group_id, SHARE_TYPE, group.group_state, group.assignor_name, members, coordinator, *epochs)


def _starts(group: Any) -> Starts:
    return {
        TopicPartition(topic.topic_name, partition.partition_index): _start(partition)
        for topic in group.topics
        for partition in topic.partitions
    }


def _start(partition: Any) -> ShareStart | BrokerError | None:
    """Return a share partition's start offset and lag, or its error; None if it has no start offset yet."""
    if partition.error_code or partition.start_offset < 0:
        return error_of(partition)
    return ShareStart(partition.start_offset, partition.leader_epoch, partition.lag if partition.lag >= 0 else None)
