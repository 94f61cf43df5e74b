"""EndTxn (key 26): a producer commits or aborts its transaction.

The response is sent once the outcome is committed; the markers follow. From version 5 on (transactions v2) the response
has the epoch, and perhaps the producer id, for the next transaction.

Errors: CONCURRENT_TRANSACTIONS, COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, INVALID_PRODUCER_EPOCH (for
PRODUCER_FENCED before v2), INVALID_PRODUCER_ID_MAPPING, INVALID_REQUEST, INVALID_TXN_STATE, NOT_COORDINATOR,
PRODUCER_FENCED.
Source: KIP-98, KIP-588 (v2), KIP-890 (v5).
"""

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.end_txn import EndTxnRequest, EndTxnResponse
from kcli_server.broker.broker import Broker
from kcli_server.model.coordination import Producer
from kcli_server.request_context import RequestContext
from kcli_server.txn.end_transaction import TransactionEnd
from kcli_server.txn.transaction_metadata import TV2

FIRST_FENCED_VERSION, FIRST_BUMPING_VERSION = 2, 5


async def handle(broker: Broker, ctx: RequestContext, request: EndTxnRequest) -> EndTxnResponse:
    version = TV2 if ctx.api_version >= FIRST_BUMPING_VERSION else 0
    producer = Producer(request.producer_id, request.producer_epoch)
    transaction_end = TransactionEnd(request.transactional_id, producer, request.committed, version)
    try:
        next_producer = await broker.txn_coordinator.end(transaction_end)
    except Rejected as e:
        if e.code == ErrorCode.PRODUCER_FENCED and ctx.api_version < FIRST_FENCED_VERSION:
            raise Rejected(ErrorCode.INVALID_PRODUCER_EPOCH, e.message) from e
        raise
    return EndTxnResponse(producer_id=next_producer.id, producer_epoch=next_producer.epoch)
