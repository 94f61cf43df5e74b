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
from tests.support.broker_partition import ID, THREE, TWO, US, World, registered


class Controller:
    """Returns the results that the test defines, in order: an error code, an exception, or nothing for success."""

    def __init__(self, *answers: ErrorCode | Exception) -> None:
        self.answers, self.asked = list(answers), list[AlterPartitionRequest]()

    async def ask(self, request: AlterPartitionRequest) -> AlterPartitionResponse:
        self.asked.append(request)
        answer = self.answers.pop(0) if self.answers else ErrorCode.NONE
        if isinstance(answer, Exception):
            raise answer
        row = request.topics[0].partitions[0]
        isr = [epoch.broker_id for epoch in row.new_isr_with_epochs]
        answer_row = ResponsePartitionData(0, answer, US, row.leader_epoch, isr, 0, row.partition_epoch + 1)
        return AlterPartitionResponse(topics=[ResponseTopicData(ID, [answer_row])])


def leading(controller: Controller) -> Partition:
    """We lead; TWO is in sync, THREE is not; proposals go to `controller`."""
    world = World()
    changes = AlterPartitionManager(US, lambda: BrokerEpoch(11), controller.ask)
    world.partition._host.propose_isr = changes.propose
    return world.become(registered(replicas=(1, 2, 3), isr=(1, 2), epoch=4, partition_epoch=7))


def isr(partition: Partition) -> set[int]:
    assert partition.leader is not None
    return set(partition.leader.isr)


async def test_a_proposal_names_the_registrations_of_its_members() -> None:
    controller = Controller()
    p = leading(controller)
    p.follower_fetched(THREE, 0, 0, broker_epoch=13)
    await asyncio.sleep(1)
    (request,) = controller.asked
    row = request.topics[0].partitions[0]
    assert (request.broker_id, request.broker_epoch, row.leader_epoch, row.partition_epoch) == (US, 11, 4, 7)
    assert row.new_isr_with_epochs == [BrokerState(US, 11), BrokerState(TWO, -1), BrokerState(THREE, 13)]
    assert isr(p) == {US, TWO, THREE}


async def test_a_proposal_without_an_answer_is_sent_again_as_it_was() -> None:
    controller = Controller(Unreachable("gone"), Rejected(ErrorCode.NOT_CONTROLLER), ErrorCode.NOT_CONTROLLER)
    p = leading(controller)
    p.follower_fetched(THREE, 0)
    await asyncio.sleep(5)
    assert len(controller.asked) == 4
    assert all(each == controller.asked[0] for each in controller.asked)
    assert isr(p) == {US, TWO, THREE}


async def test_a_refusal_that_rests_on_what_was_never_committed_is_not_the_last_word() -> None:
    """The controller had fenced a broker, and lost its leadership before that was committed."""

    controller = Controller(ErrorCode.INVALID_UPDATE_VERSION, ErrorCode.FENCED_LEADER_EPOCH)
    p = leading(controller)
    p.follower_fetched(THREE, 0)
    await asyncio.sleep(5)
    assert isr(p) == {US, TWO, THREE}


async def test_after_a_refusal_the_replica_is_proposed_anew_when_it_fetches() -> None:
    controller = Controller(ErrorCode.INELIGIBLE_REPLICA)
    p = leading(controller)
    p.follower_fetched(THREE, 0)
    await asyncio.sleep(1)
    assert isr(p) == {US, TWO}
    p.follower_fetched(THREE, 0)
    await asyncio.sleep(1)
    assert isr(p) == {US, TWO, THREE}


async def test_a_proposal_that_the_metadata_has_overtaken_is_dropped() -> None:
    controller = Controller(*[Unreachable("gone")] * 50)
    p = leading(controller)
    p.follower_fetched(THREE, 0)
    await asyncio.sleep(0.01)
    p.become(registered(replicas=(1, 2, 3), isr=(1,), epoch=4, partition_epoch=8), US, 1, 30_000)
    asked = len(controller.asked)
    await asyncio.sleep(30)
    assert len(controller.asked) == asked
    assert isr(p) == {US}


async def test_a_change_that_elects_another_leader_is_no_refusal() -> None:
    """It ended a reassignment that takes this leader out."""

    controller = Controller(ErrorCode.NEW_LEADER_ELECTED)
    p = leading(controller)
    p.follower_fetched(THREE, 0)
    await asyncio.sleep(5)
    assert len(controller.asked) == 1


async def test_a_refused_proposal_holds_up_nobody_else() -> None:
    async def ask(request: AlterPartitionRequest) -> AlterPartitionResponse:
        """Partition 0 is refused, always."""
        (topic,) = request.topics
        rows = [
            ResponsePartitionData(
                row.partition_index,
                ErrorCode.NONE if row.partition_index else ErrorCode.INVALID_UPDATE_VERSION,
                isr=[epoch.broker_id for epoch in row.new_isr_with_epochs],
                partition_epoch=row.partition_epoch + 1,
            )
            for row in topic.partitions
        ]
        return AlterPartitionResponse(topics=[ResponseTopicData(ID, rows)])

    changes = AlterPartitionManager(US, lambda: BrokerEpoch(11), ask)
    refused, other = World().partition, World().partition
    other.index = 1
    for partition in (refused, other):
        partition._host.propose_isr = changes.propose
        partition.become(registered(replicas=(1, 2, 3), isr=(1, 2), epoch=4, partition_epoch=7), US, 1, 30_000)
    refused.follower_fetched(THREE, 0)
    await asyncio.sleep(60)  # it is asked for once a second by now
    other.follower_fetched(THREE, 0)
    await asyncio.sleep(0.01)
    assert (isr(refused), isr(other)) == ({US, TWO}, {US, TWO, THREE})
    changes.close()
