"""The controller's handling of AlterPartition. Source: KIP-497, KIP-704, KIP-841, KIP-903, KIP-966."""

from typing import Any
from uuid import UUID

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import BrokerEpoch, DirectoryId, LeaderEpoch, NodeId, TopicId
from kcli_protocol.messages.alter_partition import (
    AlterPartitionRequest,
    AlterPartitionResponse,
    BrokerState,
    RequestPartitionData,
    RequestTopicData,
    ResponsePartitionData,
)
from kcli_server.metadata import metadata_records as r
from kcli_server.metadata.controller import alter_partition
from kcli_server.metadata.delta import apply_records
from kcli_server.metadata.image import RECOVERED, RECOVERING, Image
from kcli_server.model.features import ELR_VERSION, LATEST_METADATA_VERSION, METADATA_VERSION

TOPIC = TopicId(UUID(int=501))
A, B, C = NodeId(1), NodeId(2), NodeId(3)
EPOCHS = {A: 11, B: 12, C: 13}


def directory(node: NodeId) -> DirectoryId:
    return DirectoryId(UUID(int=600 + node))


def image(*members: NodeId, **fields: Any) -> Image:
    """Build an image of three brokers and a partition led by A: leader epoch 3, partition epoch 7, min ISR 2."""
    brokers = (
        r.RegisterBrokerRecord(node, broker_epoch=BrokerEpoch(EPOCHS[node]), fenced=False, log_dirs=(directory(node),))
        for node in (A, B, C)
    )
    partition = r.PartitionRecord(
        0,
        TOPIC,
        (A, B, C),
        members or (A, B),
        leader=A,
        leader_epoch=LeaderEpoch(3),
        partition_epoch=7,
        directories=tuple(map(directory, (A, B, C))),
        **fields,
    )
    features = (
        r.FeatureLevelRecord(METADATA_VERSION, LATEST_METADATA_VERSION),
        r.FeatureLevelRecord(ELR_VERSION, 1),
    )
    min_isr = r.ConfigRecord(2, "t", "min.insync.replicas", "2")
    return apply_records(Image(), (*features, *brokers, r.TopicRecord("t", TOPIC), min_isr, partition))


def proposal(*members: NodeId, **changes: Any) -> RequestPartitionData:
    states = [BrokerState(member, EPOCHS[member]) for member in members]
    fields: dict[str, Any] = {"leader_epoch": 3, "partition_epoch": 7, "new_isr_with_epochs": states} | changes
    return RequestPartitionData(0, **fields)


def alter(
    before: Image, *proposals: RequestPartitionData, broker: NodeId = A, epoch: int | None = None, topic: UUID = TOPIC
) -> tuple[tuple[r.Record, ...], AlterPartitionResponse]:
    request = AlterPartitionRequest(
        broker, EPOCHS[broker] if epoch is None else epoch, [RequestTopicData(topic, list(proposals))]
    )
    decision = alter_partition.alter_isr(before, {}, request)
    return decision.records, decision.response


def code(before: Image, proposed: RequestPartitionData, **who: Any) -> ErrorCode:
    records, response = alter(before, proposed, **who)
    assert records == ()
    return ErrorCode(response.topics[0].partitions[0].error_code)


def rejected(before: Image, proposed: RequestPartitionData) -> ErrorCode:
    """Assert that a rejected ISR proposal only bumps the partition epoch, and return the error code."""
    records, response = alter(before, proposed)
    partition = before.partition(TOPIC, 0)
    assert partition is not None
    assert records == (changed(isr=partition.isr),)
    return ErrorCode(response.topics[0].partitions[0].error_code)


def changed(**fields: Any) -> r.PartitionChangeRecord:
    return r.PartitionChangeRecord(0, TOPIC, **fields)


def test_the_leader_adds_a_replica_to_the_isr() -> None:
    records, response = alter(image(A, B), proposal(A, B, C))
    assert records == (changed(isr=(A, B, C)),)
    assert response.topics[0].partitions == [ResponsePartitionData(0, 0, A, 3, (A, B, C), RECOVERED, 8)]


def test_shrinking_the_isr_keeps_the_leader_epoch() -> None:
    records, response = alter(image(A, B, C), proposal(A, B))
    assert records == (changed(isr=(A, B)),)
    assert response.topics[0].partitions[0].leader_epoch == 3


def test_replicas_removed_below_min_insync_replicas_stay_eligible() -> None:
    """KIP-966."""
    records, _ = alter(image(A, B), proposal(A))
    assert records == (changed(isr=(A,), eligible_leader_replicas=(B,)),)


def test_proposing_the_current_isr_changes_nothing() -> None:
    records, response = alter(image(A, B), proposal(A, B))
    assert records == ()
    assert response.topics[0].partitions[0].partition_epoch == 7


def test_a_leader_reports_its_recovery_after_an_unclean_election() -> None:
    records, response = alter(image(A, leader_recovery_state=RECOVERING), proposal(A))
    assert records == (changed(leader_recovery_state=RECOVERED),)
    assert response.topics[0].partitions[0].leader_recovery_state == RECOVERED


def test_a_recovering_partition_has_one_in_sync_replica() -> None:
    before = image(A, leader_recovery_state=RECOVERING)
    assert code(before, proposal(A, B, leader_recovery_state=RECOVERING)) == ErrorCode.INVALID_REQUEST
    assert code(image(A), proposal(A, leader_recovery_state=RECOVERING)) == ErrorCode.INVALID_REQUEST


def test_alter_partition_with_stale_epochs_is_rejected() -> None:
    assert code(image(), proposal(A, B, C, leader_epoch=2)) == ErrorCode.FENCED_LEADER_EPOCH
    assert code(image(), proposal(A, B, C, partition_epoch=6)) == ErrorCode.INVALID_UPDATE_VERSION


def test_alter_partition_with_newer_epochs_gets_not_controller() -> None:
    assert code(image(), proposal(A, B, C, leader_epoch=4)) == ErrorCode.NOT_CONTROLLER
    assert code(image(), proposal(A, B, C, partition_epoch=8)) == ErrorCode.NOT_CONTROLLER


def test_only_the_leader_can_change_the_isr() -> None:
    assert code(image(), proposal(A, B), broker=B) == ErrorCode.INVALID_REQUEST


def test_an_isr_contains_the_leader_and_only_replicas_without_duplicates() -> None:
    assert code(image(), proposal(B, C)) == ErrorCode.INVALID_REQUEST
    assert code(image(), proposal(A, A, B)) == ErrorCode.INVALID_REQUEST
    assert (
        code(image(), proposal(new_isr_with_epochs=[BrokerState(A, 11), BrokerState(9, 1)]))
        == ErrorCode.INVALID_REQUEST
    )


def test_unknown_topics_and_partitions_are_reported() -> None:
    proposed = proposal(A, B)
    proposed.partition_index = 5
    assert code(image(), proposed) == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    assert code(image(), proposal(A, B), topic=UUID(int=999)) == ErrorCode.UNKNOWN_TOPIC_ID


@pytest.mark.parametrize("change", [{"fenced": 1}, {"in_controlled_shutdown": 1}])
def test_fenced_or_stopping_brokers_cannot_join_the_isr(change: dict[str, Any]) -> None:
    """KIP-841."""
    before = apply_records(image(), (r.BrokerRegistrationChangeRecord(C, BrokerEpoch(13), **change),))
    assert rejected(before, proposal(A, B, C)) == ErrorCode.INELIGIBLE_REPLICA


def test_late_duplicate_of_a_rejected_isr_change_is_not_applied() -> None:
    """The leader retried its request for lack of a response, and no longer waits for the rejected replica."""
    fenced = apply_records(image(), (r.BrokerRegistrationChangeRecord(C, BrokerEpoch(13), fenced=1),))
    records, _ = alter(fenced, proposal(A, B, C))
    later = apply_records(fenced, (*records, r.BrokerRegistrationChangeRecord(C, BrokerEpoch(13), fenced=-1)))
    assert later.brokers[C].active
    assert code(later, proposal(A, B, C)) == ErrorCode.INVALID_UPDATE_VERSION


def test_a_broker_that_restarted_after_catching_up_cannot_join_the_isr() -> None:
    """KIP-903."""
    states = [BrokerState(A, 11), BrokerState(B, 12), BrokerState(C, 9)]
    assert rejected(image(), proposal(new_isr_with_epochs=states)) == ErrorCode.INELIGIBLE_REPLICA


def test_alter_partition_accepts_an_isr_member_with_broker_epoch_minus_one() -> None:
    states = [BrokerState(A, 11), BrokerState(B, -1), BrokerState(C, 13)]
    assert alter(image(), proposal(new_isr_with_epochs=states))[0] == (changed(isr=(A, B, C)),)


def test_alter_partition_v2_works_without_broker_epochs() -> None:
    assert alter(image(), proposal(new_isr_with_epochs=(), new_isr=(A, B, C)))[0] == (changed(isr=(A, B, C)),)


def test_alter_partition_from_a_stale_or_unregistered_broker_is_rejected() -> None:
    for sender, expected in (
        ({"epoch": 10}, ErrorCode.STALE_BROKER_EPOCH),
        ({"broker": NodeId(9), "epoch": 1}, ErrorCode.BROKER_ID_NOT_REGISTERED),
    ):
        with pytest.raises(Rejected) as caught:
            alter(image(), proposal(A, B, C), **sender)  # type: ignore[arg-type]
        assert caught.value.code == expected


def test_alter_partition_returns_a_result_per_partition() -> None:
    unknown = proposal(A, B)
    unknown.partition_index = 5
    records, response = alter(image(), unknown, proposal(A, B, C))
    assert records == (changed(isr=(A, B, C)),)
    assert [partition.error_code for partition in response.topics[0].partitions] == [3, 0]


def test_alter_partition_from_a_replaced_leader_gets_new_leader_elected() -> None:
    """The leader's log directory went offline, and the leader sent AlterPartition before it got the new metadata."""
    before = apply_records(
        image(A, B), (r.BrokerRegistrationChangeRecord(A, BrokerEpoch(11), log_dirs=(directory(C),)),)
    )
    records, response = alter(before, proposal(A, B, C))
    assert records == (changed(isr=(A, B, C), leader=B),)
    assert response.topics[0].partitions[0].error_code == ErrorCode.NEW_LEADER_ELECTED
