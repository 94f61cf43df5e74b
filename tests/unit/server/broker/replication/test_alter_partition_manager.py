"""ISR changes that are sent to the active controller."""

import asyncio

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import BrokerEpoch
from kcli_protocol.messages.alter_partition import (
    AlterPartitionRequest,
    AlterPartitionResponse,
    BrokerState,
    ResponsePartitionData,
    ResponseTopicData,
)
from kcli_server.broker.partitions.partition import Partition
from kcli_server.broker.replication.alter_partition_manager import AlterPartitionManager
from kcli_server.net.node_client import Unreachable
from tests.support.server_parts.broker_partition import ID, THREE, TWO, US, World, registered


class Controller:
    """A fake controller that returns scripted results in order: an error code or an exception, then success."""

    def __init__(self, *results: ErrorCode | Exception) -> None:
        self.results, self.requests = list(results), list[AlterPartitionRequest]()

    async def alter_partition(self, request: AlterPartitionRequest) -> AlterPartitionResponse:
        self.requests.append(request)
        result = self.results.pop(0) if self.results else ErrorCode.NONE
        if isinstance(result, Exception):
            raise result
        partition = request.topics[0].partitions[0]
        isr = [epoch.broker_id for epoch in partition.new_isr_with_epochs]
        result_partition = ResponsePartitionData(
            0, result, US, partition.leader_epoch, isr, 0, partition.partition_epoch + 1
        )
        return AlterPartitionResponse(topics=[ResponseTopicData(ID, [result_partition])])


def leading(controller: Controller) -> Partition:
    """Return a partition that we lead, with TWO in the ISR and THREE outside the ISR.

    The partition sends proposals to `controller`.
    """
    world = World()
    changes = AlterPartitionManager(US, lambda: BrokerEpoch(11), controller.alter_partition)
    world.partition._host.propose_isr = changes.propose
    return world.become(registered(replicas=(1, 2, 3), isr=(1, 2), epoch=4, partition_epoch=7))


def isr(partition: Partition) -> set[int]:
    assert partition.leader is not None
    return set(partition.leader.isr)


async def test_alter_partition_request_includes_the_broker_epochs_of_the_isr() -> None:
    controller = Controller()
    p = leading(controller)
    p.follower_fetched(THREE, 0, 0, broker_epoch=13)
    await asyncio.sleep(1)
    (request,) = controller.requests
    partition = request.topics[0].partitions[0]
    assert (request.broker_id, request.broker_epoch, partition.leader_epoch, partition.partition_epoch) == (
        US,
        11,
        4,
        7,
    )
    assert partition.new_isr_with_epochs == [BrokerState(US, 11), BrokerState(TWO, -1), BrokerState(THREE, 13)]
    assert isr(p) == {US, TWO, THREE}


async def test_alter_partition_is_retried_unchanged_until_a_controller_responds() -> None:
    controller = Controller(Unreachable("gone"), Rejected(ErrorCode.NOT_CONTROLLER), ErrorCode.NOT_CONTROLLER)
    p = leading(controller)
    p.follower_fetched(THREE, 0)
    await asyncio.sleep(5)
    assert len(controller.requests) == 4
    assert all(request == controller.requests[0] for request in controller.requests)
    assert isr(p) == {US, TWO, THREE}


async def test_alter_partition_is_retried_after_stale_epoch_errors() -> None:
    """The controller's errors may rest on uncommitted state.

    The controller fenced a broker, but lost leadership before the commit.
    """

    controller = Controller(ErrorCode.INVALID_UPDATE_VERSION, ErrorCode.FENCED_LEADER_EPOCH)
    p = leading(controller)
    p.follower_fetched(THREE, 0)
    await asyncio.sleep(5)
    assert isr(p) == {US, TWO, THREE}


async def test_ineligible_replica_is_proposed_again_on_its_next_fetch() -> None:
    controller = Controller(ErrorCode.INELIGIBLE_REPLICA)
    p = leading(controller)
    p.follower_fetched(THREE, 0)
    await asyncio.sleep(1)
    assert isr(p) == {US, TWO}
    p.follower_fetched(THREE, 0)
    await asyncio.sleep(1)
    assert isr(p) == {US, TWO, THREE}


async def test_isr_proposal_is_dropped_when_newer_partition_metadata_arrives() -> None:
    controller = Controller(*[Unreachable("gone")] * 50)
    p = leading(controller)
    p.follower_fetched(THREE, 0)
    await asyncio.sleep(0.01)
    p.become(registered(replicas=(1, 2, 3), isr=(1,), epoch=4, partition_epoch=8), US, 1, 30_000)
    request_count = len(controller.requests)
    await asyncio.sleep(30)
    assert len(controller.requests) == request_count
    assert isr(p) == {US}


async def test_alter_partition_is_not_retried_after_new_leader_elected() -> None:
    """NEW_LEADER_ELECTED means that the ISR change completed a reassignment that removes this leader."""

    controller = Controller(ErrorCode.NEW_LEADER_ELECTED)
    p = leading(controller)
    p.follower_fetched(THREE, 0)
    await asyncio.sleep(5)
    assert len(controller.requests) == 1


async def test_rejected_isr_proposal_does_not_delay_other_partitions() -> None:
    async def send(request: AlterPartitionRequest) -> AlterPartitionResponse:
        """Reject partition 0 every time, and accept all others."""
        (topic,) = request.topics
        partitions = [
            ResponsePartitionData(
                partition.partition_index,
                ErrorCode.NONE if partition.partition_index else ErrorCode.INVALID_UPDATE_VERSION,
                isr=[epoch.broker_id for epoch in partition.new_isr_with_epochs],
                partition_epoch=partition.partition_epoch + 1,
            )
            for partition in topic.partitions
        ]
        return AlterPartitionResponse(topics=[ResponseTopicData(ID, partitions)])

    changes = AlterPartitionManager(US, lambda: BrokerEpoch(11), send)
    rejected, other = World().partition, World().partition
    other.index = 1
    for partition in (rejected, other):
        partition._host.propose_isr = changes.propose
        partition.become(registered(replicas=(1, 2, 3), isr=(1, 2), epoch=4, partition_epoch=7), US, 1, 30_000)
    rejected.follower_fetched(THREE, 0)
    await asyncio.sleep(60)  # by now the proposal is retried once a second
    other.follower_fetched(THREE, 0)
    await asyncio.sleep(0.01)
    assert (isr(rejected), isr(other)) == ({US, TWO}, {US, TWO, THREE})
    changes.close()
