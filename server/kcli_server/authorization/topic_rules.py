"""Authorization rules for requests about topics: their records, offsets and metadata, and the topics themselves."""

from dataclasses import replace
from typing import Any

from kcli_protocol.acls import CLUSTER_NAME, Operation, Resource
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.buffers import Buffer
from kcli_protocol.error_response import error_entries
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import ZERO_UUID, TopicId
from kcli_server.authorization.access_check import AccessCheck
from kcli_server.authorization.filtered_request import (
    AuthorizationRule,
    EntryCheck,
    FilteredRequest,
    append_entries,
    filter_response,
    keep_visible_entries,
    remove_rejected_entries,
)

TOPIC_REJECTED = ErrorCode.TOPIC_AUTHORIZATION_FAILED
NAME_FIELDS = ("name", "topic", "topic_name")  # the field with the topic's name, which varies by request
FIRST_EMPTY_LIST_VERSION = 1  # of Metadata: an empty list requests no topics; before, it requested all
ATTRIBUTES_POSITION = 22  # the low byte of the attributes in a record batch
TRANSACTIONAL_BIT = 0x10
# Apache Kafka's audit log counts the partitions of these requests.
PARTITION_FIELDS = {
    ApiKey.PRODUCE: "partition_data",
    ApiKey.FETCH: "partitions",
    ApiKey.ADD_PARTITIONS_TO_TXN: "partitions",
}
FINAL_EPOCH = -1  # session epoch of a Fetch request without a session


def topic_name_of(access: AccessCheck, topic: Any) -> str | None:
    """Return the name of a topic in a request. Returns None for an unknown topic id, which the handler reports."""
    if isinstance(topic, str):
        return topic
    name: str | None = next(filter(None, (getattr(topic, field, None) for field in NAME_FIELDS)), None)
    return name or access.image.topic_names.get(TopicId(getattr(topic, "topic_id", ZERO_UUID)))


def topic_check(access: AccessCheck, operation: Operation) -> EntryCheck:
    """Return a check that authorizes `operation` on each topic entry of a request."""
    partitions_field = PARTITION_FIELDS.get(access.api_key)

    def check(topic: Any) -> ErrorCode | None:
        name = topic_name_of(access, topic)
        count = len(getattr(topic, partitions_field)) if partitions_field else 1
        return None if name is None or access.authorize(operation, Resource.TOPIC, name, count) else TOPIC_REJECTED

    return check


def require_on_topics(field: str, operation: Operation, *cluster_operations: Operation) -> AuthorizationRule:
    """A rule that requires an operation on each topic, or one of `cluster_operations` on the cluster."""

    def rule(access: AccessCheck, request: Any) -> FilteredRequest | None:
        if cluster_operations and access.allows_on_cluster(*cluster_operations):
            return None
        return remove_rejected_entries(access, request, field, topic_check(access, operation))

    return rule


def produce(access: AccessCheck, request: Any) -> FilteredRequest | None:
    if any(_is_transactional(partition.records) for topic in request.topic_data for partition in topic.partition_data):
        if request.transactional_id is None:
            raise Rejected(ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
        access.require(Operation.WRITE, Resource.TRANSACTIONAL_ID, request.transactional_id)
    return remove_rejected_entries(access, request, "topic_data", topic_check(access, Operation.WRITE))


def _is_transactional(records: Buffer | None) -> bool:
    return (
        records is not None
        and len(records) > ATTRIBUTES_POSITION
        and bool(records[ATTRIBUTES_POSITION] & TRANSACTIONAL_BIT)
    )


def fetch(access: AccessCheck, request: Any) -> FilteredRequest | None:
    """Authorize a Fetch request.

    The handler checks a consumer's fetch session, as the request omits most partitions.
    """
    if max(request.replica_id, request.replica_state.replica_id) >= 0:
        if access.allows_on_cluster(Operation.CLUSTER_ACTION):
            return None
        access.authorize(Operation.CLUSTER_ACTION, Resource.CLUSTER, CLUSTER_NAME)
        return FilteredRequest(
            None, append_entries(*error_entries(access.api_key, access.api_version, request, TOPIC_REJECTED))
        )
    if request.session_epoch != FINAL_EPOCH:
        return None
    return remove_rejected_entries(access, request, "topics", topic_check(access, Operation.READ))


def metadata(access: AccessCheck, request: Any) -> FilteredRequest | None:
    is_for_all_topics = request.topics is None or (not request.topics and access.api_version < FIRST_EMPTY_LIST_VERSION)
    may_create = request.allow_auto_topic_creation and access.creates_topics

    def check(topic: Any) -> ErrorCode | None:
        name = topic_name_of(access, topic)
        if name is None:
            return None
        if not access.authorize(Operation.DESCRIBE, Resource.TOPIC, name):
            return TOPIC_REJECTED
        if may_create and name not in access.image.topics and not access.allows_on_cluster(Operation.CREATE):
            return None if access.authorize(Operation.CREATE, Resource.TOPIC, name) else TOPIC_REJECTED
        return None

    filtered = None if is_for_all_topics else remove_rejected_entries(access, request, "topics", check)
    is_empty = filtered is not None and filtered.request is None

    def filter_topics(response: Any) -> Any:
        operations = response.cluster_authorized_operations
        is_visible = operations < 0 or access.allows_on_cluster(Operation.DESCRIBE)
        return replace(
            response,
            topics=[] if is_empty else _visible_topics(access, response),
            cluster_authorized_operations=(
                access.allowed_operations(operations, Resource.CLUSTER, CLUSTER_NAME) if is_visible else 0
            ),
        )

    # Even a client that may see none of the requested topics gets the rest of the response: brokers, the controller.
    completed = filter_response(filtered, request, filter_topics)
    return completed._replace(request=replace(request, topics=[])) if is_empty else completed


def describe_topic_partitions(access: AccessCheck, request: Any) -> FilteredRequest:
    filtered = remove_rejected_entries(access, request, "topics", topic_check(access, Operation.DESCRIBE))
    return filter_response(
        filtered, request, lambda response: replace(response, topics=_visible_topics(access, response))
    )


def _visible_topics(access: AccessCheck, response: Any) -> list[Any]:
    """The topics of a response that the client may describe, with its allowed operations."""
    return [
        replace(
            topic,
            topic_authorized_operations=access.allowed_operations(
                topic.topic_authorized_operations, Resource.TOPIC, topic.name or ""
            ),
        )
        for topic in response.topics
        if not topic.name or access.allows(Operation.DESCRIBE, Resource.TOPIC, topic.name)
    ]


def create_topics(access: AccessCheck, request: Any) -> FilteredRequest:
    """Authorize CreateTopics. The response omits the configs of topics on which the client lacks DESCRIBE_CONFIGS."""

    def hide_configs(topic: Any) -> Any:
        if topic.error_code or access.allows(Operation.DESCRIBE_CONFIGS, Resource.TOPIC, topic.name):
            return topic
        return replace(
            topic, topic_config_error_code=TOPIC_REJECTED, num_partitions=-1, replication_factor=-1, configs=[]
        )

    filtered = require_on_topics("topics", Operation.CREATE, Operation.CREATE)(access, request)
    return filter_response(
        filtered, request, lambda response: replace(response, topics=[hide_configs(topic) for topic in response.topics])
    )


def delete_topics(access: AccessCheck, request: Any) -> FilteredRequest | None:
    if access.allows_on_cluster(Operation.DELETE):
        return None

    def check(topic: Any) -> ErrorCode | None:
        name = topic_name_of(access, topic)
        if name is None:
            return None
        if name not in access.image.topics and access.allows(Operation.DESCRIBE, Resource.TOPIC, name):
            return None  # the handler reports that there is no such topic, which the client may know
        return None if access.authorize(Operation.DELETE, Resource.TOPIC, name) else TOPIC_REJECTED

    return remove_rejected_entries(access, request, "topics" if request.topics else "topic_names", check)


def list_transactions(access: AccessCheck, request: Any) -> FilteredRequest:
    def is_visible(transaction: Any) -> bool:
        return access.allows(Operation.DESCRIBE, Resource.TRANSACTIONAL_ID, transaction.transactional_id)

    return FilteredRequest(request, keep_visible_entries("transaction_states", is_visible))
