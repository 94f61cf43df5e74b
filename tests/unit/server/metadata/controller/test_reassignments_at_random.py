"""Random requests during a reassignment: the partition stays consistent, and a single request ends at its target."""

from dataclasses import dataclass, field

from hypothesis import given, settings
from hypothesis import strategies as st

from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import NO_LEADER, NodeId
from kcli_protocol.messages.alter_partition import AlterPartitionRequest, RequestPartitionData, RequestTopicData
from kcli_protocol.messages.alter_partition_reassignments import (
    AlterPartitionReassignmentsRequest,
    ReassignablePartition,
    ReassignableTopic,
)
from kcli_protocol.messages.elect_leaders import ElectLeadersRequest
from kcli_server.metadata.controller import alter_partition, brokers, elect_leaders, reassignments
from kcli_server.metadata.delta import apply_records
from kcli_server.metadata.image import Image, Partition
from kcli_server.metadata.metadata_records import Record
from tests.support.thorough import tries
from tests.unit.server.metadata.controller.partition_images import BROKERS, NAME, TOPIC, image, partition

Replicas = tuple[NodeId, ...]
some_brokers = st.permutations(BROKERS).flatmap(lambda order: st.integers(1, 4).map(lambda count: tuple(order[:count])))
steps = st.lists(
    st.one_of(
        st.tuples(st.just("move"), some_brokers),
        st.tuples(st.just("cancel"), st.just(())),
        st.tuples(st.just("sync"), some_brokers),
        st.tuples(st.just("fence"), some_brokers),
        st.tuples(st.just("unfence"), some_brokers),
        st.tuples(st.just("elect"), st.just(())),
    ),
    max_size=25,
)


@dataclass
class Moving:
    """An image, the replicas before the current reassignment, and the targets that were requested since then."""

    now: Image
    start: Replicas
    wanted: list[Replicas] = field(default_factory=list)

    @property
    def partition(self) -> Partition:
        return self.now.topics[NAME].partitions[0]

    def take(self, records: tuple[Record, ...]) -> None:
        self.now = apply_records(self.now, records)
        state = self.partition
        if not reassignments.is_reassigning(state):
            self.start, self.wanted = state.replicas, []

    def step(self, kind: str, nodes: Replicas) -> None:
        match kind:
            case "move":
                self.alter(nodes)
            case "cancel":
                self.alter(None)
            case "sync":
                self.sync(nodes)
            case "fence":
                self.take(brokers.fence_broker(self.now, {}, nodes[0]).records)
            case "unfence":
                self.take(brokers.unfence_broker(self.now, {}, nodes[0]).records)
            case "elect":
                self.take(elect_leaders.elect_leaders(self.now, {}, ElectLeadersRequest(0, None)).records)

    def alter(self, replicas: Replicas | None) -> ErrorCode:
        target = ReassignablePartition(0, replicas)
        request = AlterPartitionReassignmentsRequest(topics=[ReassignableTopic(NAME, [target])])
        decision = reassignments.alter_reassignments(self.now, {}, request)
        if replicas is not None:
            self.wanted.append(replicas)
        self.take(decision.records)
        return ErrorCode(decision.response.responses[0].partitions[0].error_code)

    def sync(self, who: Replicas) -> None:
        """Send an AlterPartition in which the leader proposes itself and the live replicas among the given brokers."""
        state = self.partition
        if state.leader == NO_LEADER:
            return
        members = [state.leader, *(node for node in who if node in state.replicas and node != state.leader)]
        members = [node for node in members if self.now.is_active(node)]
        change = RequestPartitionData(0, state.leader_epoch, members, partition_epoch=state.partition_epoch)
        epoch = self.now.brokers[state.leader].epoch
        request = AlterPartitionRequest(state.leader, epoch, [RequestTopicData(TOPIC, [change])])
        self.take(alter_partition.alter_isr(self.now, {}, request).records)


def assert_consistent(moving: Moving) -> None:
    state = moving.partition
    replicas, adding, removing = {*state.replicas}, {*state.adding_replicas}, {*state.removing_replicas}
    assert len(replicas) == len(state.replicas) == len(state.directories)
    assert {*state.isr} | {*state.elr} <= replicas
    assert adding | removing <= replicas
    assert state.leader in state.isr or state.leader == NO_LEADER
    assert replicas - removing, "all replicas would go"


@settings(max_examples=tries(20, thorough=60), deadline=None)
@given(some_brokers, steps)
def test_a_partition_is_consistent_at_every_step_of_a_reassignment(
    start: Replicas, todo: list[tuple[str, Replicas]]
) -> None:
    moving = Moving(image(partition(start)), start)
    for kind, nodes in todo:
        before = moving.partition
        targets = [{*replicas} for replicas in (moving.start, *moving.wanted)]
        moving.step(kind, nodes)
        assert_consistent(moving)
        after = moving.partition
        if after != before:
            assert after.partition_epoch > before.partition_epoch
        if not {*before.replicas} <= {*after.replicas}:
            assert after.leader_epoch > before.leader_epoch, "who is no replica any more has to learn it"
        if (
            kind not in ("move", "cancel")
            and reassignments.is_reassigning(before)
            and not reassignments.is_reassigning(after)
            and len(targets) == 2
        ):
            assert {*after.replicas} in targets, "it ends where somebody wanted it"


@settings(max_examples=tries(20, thorough=60), deadline=None)
@given(some_brokers, some_brokers, st.booleans())
def test_cancelling_a_reassignment_restores_the_original_replicas(
    start: Replicas, requested: Replicas, grows: bool
) -> None:
    """No added replica is left, even if it had joined the ISR."""
    moving = Moving(image(partition(start)), start)
    moving.alter(requested)
    if not reassignments.is_reassigning(moving.partition):
        return  # the reassignment completed at once
    if grows:
        moving.sync(moving.partition.adding_replicas[:-1] + start)
    assert moving.alter(None) == ErrorCode.NONE
    state = moving.partition
    assert {*state.replicas} == {*start}
    assert (state.adding_replicas, state.removing_replicas) == ((), ())


@settings(max_examples=tries(20, thorough=60), deadline=None)
@given(some_brokers, st.lists(some_brokers, min_size=1, max_size=4))
def test_repeated_cancel_and_reassign_ends_at_the_last_target(start: Replicas, requests: list[Replicas]) -> None:
    moving = Moving(image(partition(start)), start)
    for target in requests:
        moving.alter(None)
        moving.alter(target)
    moving.sync(tuple(BROKERS))
    state = moving.partition
    assert state.replicas == requests[-1]
    assert {*state.isr} == {*requests[-1]}
    assert (state.adding_replicas, state.removing_replicas) == ((), ())
