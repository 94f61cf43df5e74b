"""Authorization rules for groups and their offsets."""

from collections.abc import Callable, Iterable
from dataclasses import replace
from typing import Any

from kcli_protocol.acls import CLUSTER_NAME, Operation, Resource
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages import (
    consumer_group_describe,
    describe_groups,
    share_group_describe,
    streams_group_describe,
)
from kcli_protocol.messages.delete_groups import DeletableGroupResult
from kcli_protocol.messages.describe_share_group_offsets import (
    DescribeShareGroupOffsetsResponseGroup,
    DescribeShareGroupOffsetsResponsePartition,
    DescribeShareGroupOffsetsResponseTopic,
)
from kcli_protocol.messages.find_coordinator import Coordinator
from kcli_protocol.messages.offset_fetch import (
    OffsetFetchResponseGroup,
    OffsetFetchResponsePartitions,
    OffsetFetchResponseTopics,
)
from kcli_server.authorization.access_check import AccessCheck
from kcli_server.authorization.filtered_request import (
    AuthorizationRule,
    FilteredRequest,
    append_entries,
    filter_response,
    keep_visible_entries,
    remove_rejected_entries,
)
from kcli_server.authorization.topic_rules import TOPIC_REJECTED, topic_check, topic_name_of
from kcli_server.groups.streams.topology import topics_in

GROUP_REJECTED = ErrorCode.GROUP_AUTHORIZATION_FAILED
HIDDEN_TOPICS = "The group has described topic(s) that the client is not authorized to describe."
HIDDEN_STREAMS_TOPICS = "The described group uses topics that the client is not authorized to describe."
FIRST_GROUPS_VERSION = 8  # from this OffsetFetch version on, a request may list several groups
FIRST_KEYS_VERSION = 4  # from this FindCoordinator version on, a request may list several keys
COORDINATED_RESOURCES = {0: Resource.GROUP, 1: Resource.TRANSACTIONAL_ID}  # by key type of FindCoordinator


def require_on_group(operation: Operation, topics: Operation | None = None) -> AuthorizationRule:
    """Return a rule that requires an operation on the group, and optionally the operation `topics` on each topic."""

    def rule(access: AccessCheck, request: Any) -> FilteredRequest | None:
        access.require(operation, Resource.GROUP, request.group_id)
        return (
            None if topics is None else remove_rejected_entries(access, request, "topics", topic_check(access, topics))
        )

    return rule


def heartbeat(access: AccessCheck, request: Any) -> FilteredRequest | None:
    """Require READ on the group and DESCRIBE on its subscribed topics. The handler checks regex subscriptions."""
    access.require(Operation.READ, Resource.GROUP, request.group_id)
    for name in request.subscribed_topic_names or ():
        access.require(Operation.DESCRIBE, Resource.TOPIC, name)
    return None


def streams_heartbeat(access: AccessCheck, request: Any) -> FilteredRequest | None:
    """Require READ on the group and DESCRIBE on the topology's topics. The handler rejects invalid topic names."""
    access.require(Operation.READ, Resource.GROUP, request.group_id)
    for name in sorted(set(topics_in(request.topology))) if request.topology is not None else ():
        access.require(Operation.DESCRIBE, Resource.TOPIC, name)
    return None


def require_group_read(access: AccessCheck, request: Any) -> FilteredRequest | None:
    """Require READ on the group. The handler checks topics, as a share session has topics that the request omits."""
    access.require(Operation.READ, Resource.GROUP, request.group_id or "")
    return None


# groups


def _filter_groups(
    access: AccessCheck,
    request: Any,
    field: str,
    operation: Operation,
    error_entry: Callable[[str], Any],
    array: str = "groups",
) -> FilteredRequest | None:
    """Remove the group ids on which the client lacks `operation` from the request's array `field`.

    error_entry  builds the entry of an unauthorized group for the response's `array`
    """
    group_ids = getattr(request, field)
    allowed = [group_id for group_id in group_ids if access.authorize(operation, Resource.GROUP, group_id)]
    if len(allowed) == len(group_ids):
        return None
    rejected = set(group_ids) - set(allowed)
    entries = [error_entry(group_id) for group_id in group_ids if group_id in rejected]
    return FilteredRequest(replace(request, **{field: allowed}) if allowed else None, append_entries(array, entries))


def _with_allowed_operations(access: AccessCheck, group: Any) -> Any:
    allowed = access.allowed_operations(group.authorized_operations, Resource.GROUP, group.group_id)
    return replace(group, authorized_operations=allowed)


def describe_classic(access: AccessCheck, request: Any) -> FilteredRequest:
    def error_entry(group_id: str) -> describe_groups.DescribedGroup:
        return describe_groups.DescribedGroup(GROUP_REJECTED, group_id=group_id)

    def complete(response: Any) -> Any:
        return replace(response, groups=[_with_allowed_operations(access, group) for group in response.groups])

    filtered = _filter_groups(access, request, "groups", Operation.DESCRIBE, error_entry)
    return filter_response(filtered, request, complete)


def _describe_modern(
    access: AccessCheck, request: Any, group_class: Any, topics_of: Callable[[Any], Iterable[str]], hidden: str
) -> FilteredRequest:
    """Authorize a request that describes consumer, share or streams groups.

    A group with topics that the client may not describe is replaced by an error with the message `hidden`.
    `group_class` is the class of the groups in the response.
    """

    def complete_group(group: Any) -> Any:
        names = sorted(set(topics_of(group)))
        if all(access.authorize(Operation.DESCRIBE, Resource.TOPIC, name) for name in names):
            return _with_allowed_operations(access, group)
        return group_class(TOPIC_REJECTED, hidden, group.group_id)

    def error_entry(group_id: str) -> Any:
        return group_class(GROUP_REJECTED, None, group_id=group_id)

    filtered = _filter_groups(access, request, "group_ids", Operation.DESCRIBE, error_entry)
    return filter_response(
        filtered,
        request,
        lambda response: replace(response, groups=[complete_group(group) for group in response.groups]),
    )


def describe_consumers(access: AccessCheck, request: Any) -> FilteredRequest:
    def topics_of(group: Any) -> Iterable[str]:
        assignments = (part for member in group.members for part in (member.assignment, member.target_assignment))
        return (topic.topic_name for assignment in assignments for topic in assignment.topic_partitions)

    return _describe_modern(access, request, consumer_group_describe.DescribedGroup, topics_of, HIDDEN_TOPICS)


def describe_shares(access: AccessCheck, request: Any) -> FilteredRequest:
    def topics_of(group: Any) -> Iterable[str]:
        return (topic.topic_name for member in group.members for topic in member.assignment.topic_partitions)

    return _describe_modern(access, request, share_group_describe.DescribedGroup, topics_of, HIDDEN_TOPICS)


def describe_streams(access: AccessCheck, request: Any) -> FilteredRequest:
    def topics_of(group: Any) -> Iterable[str]:
        return () if group.topology is None else topics_in(group.topology)

    return _describe_modern(access, request, streams_group_describe.DescribedGroup, topics_of, HIDDEN_STREAMS_TOPICS)


def delete_groups(access: AccessCheck, request: Any) -> FilteredRequest | None:
    def error_entry(group_id: str) -> DeletableGroupResult:
        return DeletableGroupResult(group_id, GROUP_REJECTED)

    return _filter_groups(
        access, request, field="groups_names", operation=Operation.DELETE, error_entry=error_entry, array="results"
    )


def list_groups(access: AccessCheck, request: Any) -> FilteredRequest | None:
    if access.allows_on_cluster(Operation.DESCRIBE):
        return None

    def is_visible(group: Any) -> bool:
        return access.allows(Operation.DESCRIBE, Resource.GROUP, group.group_id)

    return FilteredRequest(request, keep_visible_entries("groups", is_visible))


# offsets


def _filter_group_topics(
    access: AccessCheck, request: Any, rejected_group: Callable[[str], Any], rejected_topic: Callable[[Any], Any]
) -> FilteredRequest:
    """Filter a request that lists groups, each with specific topics or with none, meaning all topics.

    A listed topic that the client may not describe gets an error; in a request for all topics it is omitted. The two
    callbacks build the response entries for an unauthorized group and an unauthorized topic.
    """
    groups, rejected_groups, rejected_topics = [], [], dict[str, list[Any]]()
    check = topic_check(access, Operation.DESCRIBE)
    for group in request.groups:
        if not access.authorize(Operation.DESCRIBE, Resource.GROUP, group.group_id):
            rejected_groups.append(rejected_group(group.group_id))
            continue
        codes = [(topic, check(topic)) for topic in group.topics or ()]
        rejected_topics[group.group_id] = [rejected_topic(topic) for topic, code in codes if code is not None]
        if rejected_topics[group.group_id]:
            group = replace(group, topics=[topic for topic, code in codes if code is None])
        groups.append(group)

    def complete_group(group: Any) -> Any:
        visible = [topic for topic in group.topics if _is_visible(access, topic)]
        return replace(group, topics=[*visible, *rejected_topics.get(group.group_id, ())])

    return FilteredRequest(
        replace(request, groups=groups) if groups else None,
        lambda response: replace(response, groups=[*map(complete_group, response.groups), *rejected_groups]),
    )


def _is_visible(access: AccessCheck, topic: Any) -> bool:
    name = topic_name_of(access, topic)
    return name is None or access.allows(Operation.DESCRIBE, Resource.TOPIC, name)


def offset_fetch(access: AccessCheck, request: Any) -> FilteredRequest | None:
    if access.api_version < FIRST_GROUPS_VERSION:
        access.require(Operation.DESCRIBE, Resource.GROUP, request.group_id)
        if request.topics is None:
            return FilteredRequest(request, keep_visible_entries("topics", lambda topic: _is_visible(access, topic)))
        return remove_rejected_entries(access, request, "topics", topic_check(access, Operation.DESCRIBE))

    def rejected_group(group_id: str) -> OffsetFetchResponseGroup:
        return OffsetFetchResponseGroup(group_id, error_code=GROUP_REJECTED)

    def rejected_topic(topic: Any) -> OffsetFetchResponseTopics:
        partitions = [
            OffsetFetchResponsePartitions(index, -1, -1, "", TOPIC_REJECTED) for index in topic.partition_indexes
        ]
        return OffsetFetchResponseTopics(topic.name, topic.topic_id, partitions)

    return _filter_group_topics(access, request, rejected_group, rejected_topic)


def describe_share_offsets(access: AccessCheck, request: Any) -> FilteredRequest:
    def rejected_group(group_id: str) -> DescribeShareGroupOffsetsResponseGroup:
        return DescribeShareGroupOffsetsResponseGroup(group_id, error_code=GROUP_REJECTED)

    def rejected_topic(topic: Any) -> DescribeShareGroupOffsetsResponseTopic:
        partitions = [
            DescribeShareGroupOffsetsResponsePartition(
                partition_index=index,
                start_offset=-1,
                leader_epoch=0,
                lag=-1,
                error_code=TOPIC_REJECTED,
                error_message=TOPIC_REJECTED.words,
            )
            for index in topic.partitions
        ]
        return DescribeShareGroupOffsetsResponseTopic(topic.topic_name, partitions=partitions)

    return _filter_group_topics(access, request, rejected_group, rejected_topic)


def alter_share_offsets(access: AccessCheck, request: Any) -> FilteredRequest | None:
    """Require READ on the group and each topic. Unauthorized topics get their id in the response, as in Kafka."""
    filtered = require_on_group(Operation.READ, topics=Operation.READ)(access, request)
    if filtered is None:
        return None

    def with_topic_id(result: Any) -> Any:
        topic = access.image.topics.get(result.topic_name)
        return result if topic is None else replace(result, topic_id=topic.topic_id)

    def complete(response: Any) -> Any:
        completed = filtered.complete_response(response)
        return replace(completed, responses=[with_topic_id(result) for result in completed.responses])

    return filtered._replace(complete_response=complete)


def delete_share_offsets(access: AccessCheck, request: Any) -> FilteredRequest | None:
    """Require DELETE on the group and READ on each topic.

    The handler runs even if no topic is left in the request, to check that the group exists.
    """
    filtered = require_on_group(Operation.DELETE, topics=Operation.READ)(access, request)
    return filtered and filtered._replace(request=filtered.request or replace(request, topics=[]))


def find_coordinator(access: AccessCheck, request: Any) -> FilteredRequest | None:
    resource = COORDINATED_RESOURCES.get(request.key_type)
    if resource is None:
        if access.authorize(Operation.CLUSTER_ACTION, Resource.CLUSTER, CLUSTER_NAME):
            return None
        code = ErrorCode.CLUSTER_AUTHORIZATION_FAILED
        coordinators = [
            Coordinator(key=key, node_id=-1, host="", port=-1, error_code=code, error_message=code.words)
            for key in request.coordinator_keys
        ]
        return FilteredRequest(None, append_entries("coordinators", coordinators))
    if access.api_version < FIRST_KEYS_VERSION:
        access.require(Operation.DESCRIBE, resource, request.key)
        return None
    code = GROUP_REJECTED if resource is Resource.GROUP else ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED
    allowed, rejected = [], []
    for key in request.coordinator_keys:
        if access.authorize(Operation.DESCRIBE, resource, key):
            allowed.append(key)
        else:
            rejected.append(Coordinator(key=key, node_id=-1, host="", port=-1, error_code=code, error_message=""))
    if not rejected:
        return None
    filtered_request = replace(request, coordinator_keys=allowed) if allowed else None
    return FilteredRequest(filtered_request, append_entries("coordinators", rejected))
