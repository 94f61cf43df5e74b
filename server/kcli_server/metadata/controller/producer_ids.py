"""AllocateProducerIds: brokers get unused producer ids in blocks.

Source: KIP-730.
"""

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import BrokerEpoch, NodeId, ProducerId
from kcli_protocol.messages.allocate_producer_ids import AllocateProducerIdsRequest, AllocateProducerIdsResponse
from kcli_server.metadata.controller.brokers import require_broker
from kcli_server.metadata.controller.controller_result import ControllerResult
from kcli_server.metadata.image import Image
from kcli_server.metadata.metadata_records import FIRST_PRODUCER_ID, ProducerIdsRecord

BLOCK_SIZE = 1000
LARGEST_ID = (1 << 63) - 1


def allocate_producer_ids(
    image: Image, request: AllocateProducerIdsRequest
) -> ControllerResult[AllocateProducerIdsResponse]:
    """Handle AllocateProducerIds: assign the next block of producer ids to a broker.

    Raises Rejected: BROKER_ID_NOT_REGISTERED, STALE_BROKER_EPOCH.
    """
    require_broker(image, NodeId(request.broker_id), request.broker_epoch)
    first = FIRST_PRODUCER_ID if image.next_producer_id is None else image.next_producer_id
    if first > LARGEST_ID - BLOCK_SIZE:
        raise Rejected(
            ErrorCode.UNKNOWN_SERVER_ERROR,
            "Exhausted all producerIds as the next block's end producerId has exceeded the int64 type limit",
        )
    record = ProducerIdsRecord(
        NodeId(request.broker_id), BrokerEpoch(request.broker_epoch), ProducerId(first + BLOCK_SIZE)
    )
    return ControllerResult((record,), AllocateProducerIdsResponse(producer_id_start=first, producer_id_len=BLOCK_SIZE))
