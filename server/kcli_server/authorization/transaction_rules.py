"""Authorization rules for transactions and their producers."""

from dataclasses import replace
from typing import Any

from kcli_protocol.acls import CLUSTER_NAME, Operation, Resource
from kcli_protocol.error_response import error_entries
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.describe_transactions import TransactionState
from kcli_server.authorization.access_check import AccessCheck
from kcli_server.authorization.filtered_request import (
    FilteredRequest,
    append_entries,
    filter_response,
    remove_rejected_entries,
)
from kcli_server.authorization.topic_rules import topic_check

FIRST_BROKER_VERSION = 4  # from this version on, only brokers send AddPartitionsToTxn


def init_producer_id(access: AccessCheck, request: Any) -> None:
    if request.transactional_id is not None:
        access.require(Operation.WRITE, Resource.TRANSACTIONAL_ID, request.transactional_id)
    elif not access.authorizer.allows_on_any_resource(access.principal, access.host, Operation.WRITE, Resource.TOPIC):
        access.require(Operation.IDEMPOTENT_WRITE, Resource.CLUSTER, CLUSTER_NAME)


def add_partitions(access: AccessCheck, request: Any) -> FilteredRequest | None:
    """Authorize AddPartitionsToTxn. If any topic is denied, none of the request's topics is added."""
    if access.api_version >= FIRST_BROKER_VERSION:
        access.require_on_cluster(Operation.CLUSTER_ACTION)
        return None
    access.require(Operation.WRITE, Resource.TRANSACTIONAL_ID, request.v3_and_below_transactional_id)
    filtered = remove_rejected_entries(access, request, "v3_and_below_topics", topic_check(access, Operation.WRITE))
    if filtered is None or filtered.request is None:
        return filtered
    array, entries = error_entries(
        access.api_key, access.api_version, filtered.request, ErrorCode.OPERATION_NOT_ATTEMPTED
    )
    return FilteredRequest(None, lambda response: filtered.complete_response(append_entries(array, entries)(response)))


def add_offsets(access: AccessCheck, request: Any) -> None:
    access.require(Operation.WRITE, Resource.TRANSACTIONAL_ID, request.transactional_id)
    access.require(Operation.READ, Resource.GROUP, request.group_id)


def end_transaction(access: AccessCheck, request: Any) -> None:
    access.require(Operation.WRITE, Resource.TRANSACTIONAL_ID, request.transactional_id)


def commit_offsets(access: AccessCheck, request: Any) -> FilteredRequest | None:
    add_offsets(access, request)
    return remove_rejected_entries(access, request, "topics", topic_check(access, Operation.READ))


def describe_transactions(access: AccessCheck, request: Any) -> FilteredRequest:
    """Authorize DescribeTransactions. The response lists only the topics that the client may describe."""
    allowed, rejected = [], []
    for transactional_id in request.transactional_ids:
        if access.authorize(Operation.DESCRIBE, Resource.TRANSACTIONAL_ID, transactional_id):
            allowed.append(transactional_id)
        else:
            code = ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED
            rejected.append(TransactionState(code, transactional_id))

    def filter_topics(response: Any) -> Any:
        transactions = [
            replace(
                transaction,
                topics=[
                    topic
                    for topic in transaction.topics
                    if access.allows(Operation.DESCRIBE, Resource.TOPIC, topic.topic)
                ],
            )
            for transaction in response.transaction_states
        ]
        return replace(response, transaction_states=transactions)

    filtered = FilteredRequest(
        replace(request, transactional_ids=allowed) if allowed else None, append_entries("transaction_states", rejected)
    )
    return filter_response(filtered, request, filter_topics)
