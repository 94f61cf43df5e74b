"""AddPartitionsToTxn (key 24): add partitions to a transaction, or verify that they are part of it.

Versions up to 3 come from clients, for one transaction. From 4 on they come from the leaders of partitions, for many:
when a leader gets the first batch of a transaction, it verifies the partition (verify_only) or adds it.

Codes of a partition: CONCURRENT_TRANSACTIONS, COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE,
INVALID_PRODUCER_EPOCH (for PRODUCER_FENCED before v2), INVALID_PRODUCER_ID_MAPPING, INVALID_REQUEST, NOT_COORDINATOR,
OPERATION_NOT_ATTEMPTED, PRODUCER_FENCED, TRANSACTION_ABORTABLE, UNKNOWN_TOPIC_OR_PARTITION.
Source: KIP-98, KIP-588 (v2), KIP-890 (v4, v5).
"""

import asyncio
from collections.abc import Mapping

from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.add_partitions_to_txn import (
    AddPartitionsToTxnPartitionResult,
    AddPartitionsToTxnRequest,
    AddPartitionsToTxnResponse,
    AddPartitionsToTxnResult,
    AddPartitionsToTxnTopicResult,
    AddPartitionsToTxnTransaction,
)
from kcli_server.broker.broker import Broker
from kcli_server.broker.coordinators.txn_coordinator import PATIENCE_MS
from kcli_server.broker.requests.request_slices import in_slices
from kcli_server.model.coordination import Producer
from kcli_server.request_context import RequestContext
from kcli_server.txn.transaction_log_records import partitions_by_topic
from kcli_server.txn.transaction_metadata import TV2, TopicPartition

FIRST_FENCED_VERSION, FIRST_BATCHED_VERSION = 2, 4
BATCH_PATIENCE_MS = 20  # kept short: while one transaction is ending, all others in the request wait


@in_slices("transactions", response_field="results_by_transaction", most=100)
async def handle(broker: Broker, ctx: RequestContext, request: AddPartitionsToTxnRequest) -> AddPartitionsToTxnResponse:
    if ctx.api_version >= FIRST_BATCHED_VERSION:
        results = await asyncio.gather(*(_add(broker, txn, TV2, BATCH_PATIENCE_MS) for txn in request.transactions))
        return AddPartitionsToTxnResponse(
            results_by_transaction=[
                AddPartitionsToTxnResult(txn.transactional_id, _topic_results(codes))
                for txn, codes in zip(request.transactions, results, strict=True)
            ]
        )
    txn = AddPartitionsToTxnTransaction(
        request.v3_and_below_transactional_id,
        request.v3_and_below_producer_id,
        request.v3_and_below_producer_epoch,
        topics=request.v3_and_below_topics,
    )
    codes = await _add(broker, txn, 0, PATIENCE_MS)
    if ctx.api_version < FIRST_FENCED_VERSION:
        codes = {txn: _without_producer_fenced(code) for txn, code in codes.items()}
    return AddPartitionsToTxnResponse(results_by_topic_v3_and_below=_topic_results(codes))


async def _add(
    broker: Broker, txn: AddPartitionsToTxnTransaction, version: int, patience_ms: int
) -> Mapping[TopicPartition, ErrorCode]:
    return await broker.txn_coordinator.add_or_verify(
        txn.transactional_id,
        Producer(txn.producer_id, txn.producer_epoch),
        [TopicPartition(topic.name, index) for topic in txn.topics for index in topic.partitions],
        verify_only=txn.verify_only,
        version=version,
        patience_ms=patience_ms,
    )


def _without_producer_fenced(code: ErrorCode) -> ErrorCode:
    return ErrorCode.INVALID_PRODUCER_EPOCH if code == ErrorCode.PRODUCER_FENCED else code


def _topic_results(codes: Mapping[TopicPartition, ErrorCode]) -> list[AddPartitionsToTxnTopicResult]:
    return [
        AddPartitionsToTxnTopicResult(
            topic, [AddPartitionsToTxnPartitionResult(index, codes[TopicPartition(topic, index)]) for index in indexes]
        )
        for topic, indexes in partitions_by_topic(codes).items()
    ]
