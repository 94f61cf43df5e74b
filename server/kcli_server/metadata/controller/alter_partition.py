"""AlterPartition: the leader of a partition proposes a new ISR.

The leader knows which followers keep up. The controller knows which brokers are active, under which broker epoch, and
whether the proposer still leads. A proposal contains the broker epoch, the leader epoch and the partition epoch that it
is based on. It is rejected if they are older than the controller's. If they are newer, this controller is outdated.

Source: KIP-497 (AlterPartition), KIP-704 (leader recovery), KIP-841 (fenced and stopping brokers), KIP-903 (broker
epochs of the proposed replicas), KIP-966 (ELR).
"""

from collections.abc import Mapping
from dataclasses import replace

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import NodeId, TopicId
from kcli_protocol.messages.alter_partition import (
    AlterPartitionRequest,
    AlterPartitionResponse,
    RequestPartitionData,
    ResponsePartitionData,
    ResponseTopicData,
)
from kcli_server.metadata.configs_lookup import StaticConfigs
from kcli_server.metadata.controller.brokers import require_broker
from kcli_server.metadata.controller.controller_result import ControllerResult
from kcli_server.metadata.controller.leader_election import (
    ElectionRules,
    ElectionRulesCache,
    change_partition,
    election_rules,
)
from kcli_server.metadata.delta import apply_partition_change
from kcli_server.metadata.image import RECOVERED, RECOVERING, Image, Partition, Topic
from kcli_server.metadata.metadata_records import PartitionChangeRecord

ANY_EPOCH = -1  # the leader does not know the broker epoch of a replica


def alter_isr(
    image: Image, static: StaticConfigs, request: AlterPartitionRequest
) -> ControllerResult[AlterPartitionResponse]:
    """Accept the proposed ISRs; each partition succeeds or fails independently.

    Raises Rejected: BROKER_ID_NOT_REGISTERED, STALE_BROKER_EPOCH.
    Errors of single partitions: FENCED_LEADER_EPOCH, INELIGIBLE_REPLICA, INVALID_REQUEST, INVALID_UPDATE_VERSION,
    NEW_LEADER_ELECTED, NOT_CONTROLLER, UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION.
    """
    proposer = NodeId(request.broker_id)
    require_broker(image, proposer, request.broker_epoch)
    records: list[PartitionChangeRecord] = []
    topics, rules_cache = [], ElectionRulesCache(image)
    for topic_data in request.topics:
        topic = image.topic_of(TopicId(topic_data.topic_id))
        rules = None if topic is None else election_rules(image, static, topic.name)
        partitions = []
        for proposal in topic_data.partitions:
            try:
                partition, isr = _check_proposal(image, topic, proposer, proposal)
                assert topic is not None
                assert rules is not None
                record = _isr_record(topic, proposal, partition, isr, rules_cache.for_partition(rules, partition))
            except Rejected as error:
                if error.code == ErrorCode.INELIGIBLE_REPLICA:
                    assert topic is not None
                    records.append(_outdate_proposals(topic, proposal.partition_index))
                partitions.append(ResponsePartitionData(proposal.partition_index, error.code))
                continue
            if record is not None:
                records.append(record)
                partition = apply_partition_change(partition, record)
            partitions.append(_partition_response(proposer, proposal, partition))
        topics.append(ResponseTopicData(topic_data.topic_id, partitions))
    return ControllerResult(tuple(records), AlterPartitionResponse(topics=topics))


def _proposed_isr(proposal: RequestPartitionData) -> Mapping[NodeId, int]:
    """Return the proposed ISR in order, with broker epochs. Raises Rejected if a replica is listed twice."""
    replicas = [(state.broker_id, state.broker_epoch) for state in proposal.new_isr_with_epochs]
    replicas = replicas or [(broker_id, ANY_EPOCH) for broker_id in proposal.new_isr]
    isr = {NodeId(broker_id): epoch for broker_id, epoch in replicas}
    if len(isr) < len(replicas):
        raise Rejected(ErrorCode.INVALID_REQUEST)
    return isr


def _check_proposal(
    image: Image, topic: Topic | None, proposer: NodeId, proposal: RequestPartitionData
) -> tuple[Partition, tuple[NodeId, ...]]:
    """Validate an ISR proposal, and return the current partition and the new ISR. Raises Rejected."""
    if topic is None:
        raise Rejected(ErrorCode.UNKNOWN_TOPIC_ID)
    partition = topic.partitions.get(proposal.partition_index)
    if partition is None:
        raise Rejected(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    if proposal.leader_epoch > partition.leader_epoch or proposal.partition_epoch > partition.partition_epoch:
        raise Rejected(ErrorCode.NOT_CONTROLLER)  # the leader has replayed records that this controller has not
    if proposal.leader_epoch < partition.leader_epoch:
        raise Rejected(ErrorCode.FENCED_LEADER_EPOCH)
    if proposer != partition.leader:
        raise Rejected(ErrorCode.INVALID_REQUEST)
    if proposal.partition_epoch < partition.partition_epoch:
        raise Rejected(ErrorCode.INVALID_UPDATE_VERSION)
    isr = _proposed_isr(proposal)
    is_recovering = proposal.leader_recovery_state == RECOVERING
    if proposer not in isr or not isr.keys() <= set(partition.replicas):
        raise Rejected(ErrorCode.INVALID_REQUEST)
    if is_recovering and (len(isr) > 1 or partition.leader_recovery_state == RECOVERED):
        raise Rejected(ErrorCode.INVALID_REQUEST)
    if not all(_is_eligible(image, replica, epoch) for replica, epoch in isr.items()):
        raise Rejected(ErrorCode.INELIGIBLE_REPLICA)
    return partition, tuple(isr)


def _outdate_proposals(topic: Topic, index: int) -> PartitionChangeRecord:
    """Return a record that only bumps the partition epoch, so that delayed copies of an ISR proposal are rejected.

    A proposal rejected because of a broker's state could otherwise be accepted later, if an earlier copy of the request
    is still in flight. That is unsafe, since the leader's high watermark no longer waits for the proposed replica.
    """
    return PartitionChangeRecord(index, topic.topic_id, isr=topic.partitions[index].isr)


def _is_eligible(image: Image, replica: NodeId, epoch: int) -> bool:
    broker = image.brokers.get(replica)
    return broker is not None and broker.active and epoch in (ANY_EPOCH, broker.epoch)


def _isr_record(
    topic: Topic, proposal: RequestPartitionData, partition: Partition, isr: tuple[NodeId, ...], rules: ElectionRules
) -> PartitionChangeRecord | None:
    record = change_partition(topic.topic_id, proposal.partition_index, partition, isr, rules)
    if partition.leader_recovery_state == RECOVERING and proposal.leader_recovery_state == RECOVERED:
        record = record or PartitionChangeRecord(proposal.partition_index, topic.topic_id)
        record = replace(record, leader_recovery_state=RECOVERED)
    return record


def _partition_response(
    proposer: NodeId, proposal: RequestPartitionData, partition: Partition
) -> ResponsePartitionData:
    if partition.leader != proposer:
        return ResponsePartitionData(proposal.partition_index, ErrorCode.NEW_LEADER_ELECTED)
    return ResponsePartitionData(
        proposal.partition_index,
        ErrorCode.NONE,
        partition.leader,
        partition.leader_epoch,
        partition.isr,
        partition.leader_recovery_state,
        partition.partition_epoch,
    )
