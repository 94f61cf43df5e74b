"""InitProducerId (key 22): give a producer its id and its epoch.

Without a transactional id it gets a new id with epoch 0, and its previous id is ignored. With one, it fences the
previous producer of that id.

Errors: CONCURRENT_TRANSACTIONS, COORDINATOR_LOAD_IN_PROGRESS (also while no new id is available),
COORDINATOR_NOT_AVAILABLE, INVALID_PRODUCER_EPOCH (for PRODUCER_FENCED before v4), INVALID_REQUEST,
INVALID_TRANSACTION_TIMEOUT, NOT_COORDINATOR, PRODUCER_FENCED.
Source: KIP-98, KIP-360 (v3), KIP-588 (v4), KIP-730, KIP-890 (v5).
"""

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.init_producer_id import InitProducerIdRequest, InitProducerIdResponse
from kcli_server.broker.broker import Broker
from kcli_server.model.coordination import Producer
from kcli_server.request_context import RequestContext
from kcli_server.txn.init_producer_id import ProducerInit

FIRST_EPOCH = 0
NOTHING = -1
FIRST_FENCED_VERSION = 4


async def handle(broker: Broker, ctx: RequestContext, request: InitProducerIdRequest) -> InitProducerIdResponse:
    try:
        producer = await _init(broker, request)
    except Rejected as e:
        fenced = e.code == ErrorCode.PRODUCER_FENCED and ctx.api_version < FIRST_FENCED_VERSION
        code = ErrorCode.INVALID_PRODUCER_EPOCH if fenced else e.code
        return InitProducerIdResponse(error_code=code, producer_id=NOTHING, producer_epoch=NOTHING)
    return InitProducerIdResponse(producer_id=producer.id, producer_epoch=producer.epoch)


async def _init(broker: Broker, request: InitProducerIdRequest) -> Producer:
    """The id and the epoch for an idempotent or a transactional producer. Raises Rejected."""
    expected = Producer(request.producer_id, request.producer_epoch)
    if (expected.id == NOTHING) != (expected.epoch == NOTHING):
        raise Rejected(ErrorCode.INVALID_REQUEST)
    if request.transactional_id is None:
        return Producer(await broker.producer_ids.next(), FIRST_EPOCH)
    init = ProducerInit(
        request.transactional_id, request.transaction_timeout_ms, None if expected.id == NOTHING else expected
    )
    return await broker.txn_coordinator.init_producer_id(init)
