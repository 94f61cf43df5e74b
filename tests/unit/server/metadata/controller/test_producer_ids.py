import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import NodeId, ProducerId
from kcli_protocol.messages.allocate_producer_ids import AllocateProducerIdsRequest, AllocateProducerIdsResponse
from kcli_server.metadata import metadata_records as r
from kcli_server.metadata.controller import producer_ids
from kcli_server.metadata.controller.producer_ids import BLOCK_SIZE, LARGEST_ID
from tests.unit.server.metadata.random_controller import RandomController


def allocate(controller: RandomController, broker: int = 0) -> AllocateProducerIdsResponse:
    epoch = controller.image.brokers[NodeId(broker)].epoch
    decision = producer_ids.allocate_producer_ids(controller.image, AllocateProducerIdsRequest(broker, epoch))
    controller.append(decision.records)
    return decision.response


def test_producer_ids_are_allocated_in_blocks_of_1000() -> None:
    controller = RandomController(0)
    controller.add_brokers(0, 1)
    blocks = [allocate(controller, broker) for broker in (0, 1, 0)]
    assert [(block.producer_id_start, block.producer_id_len) for block in blocks] == [
        (0, 1000),
        (1000, 1000),
        (2000, 1000),
    ]
    epoch = controller.image.brokers[NodeId(0)].epoch
    assert controller.batches[-1][1] == (r.ProducerIdsRecord(NodeId(0), epoch, ProducerId(3000)),)


@pytest.mark.parametrize(
    ("broker", "epoch", "code"),
    [(0, -1, ErrorCode.STALE_BROKER_EPOCH), (9, -1, ErrorCode.BROKER_ID_NOT_REGISTERED)],
)
def test_only_registered_brokers_can_allocate_producer_ids(broker: int, epoch: int, code: ErrorCode) -> None:
    controller = RandomController(0)
    controller.add_brokers(0)
    with pytest.raises(Rejected) as rejected:
        producer_ids.allocate_producer_ids(controller.image, AllocateProducerIdsRequest(broker, epoch))
    assert rejected.value.code is code


def test_allocation_fails_when_no_producer_ids_are_left() -> None:
    controller = RandomController(0)
    controller.add_brokers(0)
    epoch = controller.image.brokers[NodeId(0)].epoch
    controller.append((r.ProducerIdsRecord(NodeId(0), epoch, ProducerId(LARGEST_ID - BLOCK_SIZE)),))
    assert allocate(controller).producer_id_start == LARGEST_ID - BLOCK_SIZE
    with pytest.raises(Rejected, match="Exhausted all producerIds"):
        allocate(controller)
