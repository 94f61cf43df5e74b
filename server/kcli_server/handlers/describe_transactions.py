"""DescribeTransactions (key 65): the transactions of transactional ids.

Errors, per transactional id: COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, INVALID_REQUEST, NOT_COORDINATOR,
TRANSACTIONAL_ID_NOT_FOUND.
Source: KIP-664.
"""

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.describe_transactions import (
    DescribeTransactionsRequest,
    DescribeTransactionsResponse,
    TopicData,
    TransactionState,
)
from kcli_server.broker.broker import Broker
from kcli_server.request_context import RequestContext
from kcli_server.txn.transaction_log_records import partitions_by_topic


async def handle(
    broker: Broker, ctx: RequestContext, request: DescribeTransactionsRequest
) -> DescribeTransactionsResponse:
    states = await broker.loop_turns.gather(_describe(broker, id_) for id_ in request.transactional_ids)
    return DescribeTransactionsResponse(transaction_states=states)


async def _describe(broker: Broker, transactional_id: str) -> TransactionState:
    try:
        txn = await broker.txn_coordinator.describe(transactional_id)
    except Rejected as e:
        return TransactionState(e.code, transactional_id)
    return TransactionState(
        error_code=ErrorCode.NONE,
        transactional_id=transactional_id,
        transaction_state=txn.state.label,
        transaction_timeout_ms=txn.timeout_ms,
        transaction_start_time_ms=txn.started_ms,
        producer_id=txn.producer_id,
        producer_epoch=txn.producer_epoch,
        topics=[TopicData(topic, indexes) for topic, indexes in partitions_by_topic(txn.partitions).items()],
    )
