"""AssignReplicasToDirs: a broker reports the directories of its replicas.

If a replica is in a directory that its broker has lost, it cannot lead, and leaves the ISR. If a replica is reported in
a good directory after its old one was lost, its log was created again. If the partition has a leader, the replica
catches up. If not, the replica does not count as one with every acknowledged record, nor as the last known leader,
because the log of that leader is lost; only an unclean election on request lets it lead with so few records. The only
replica of a partition leads again with what it has, as in Kafka, because no other replica has more. Source: KIP-858.
"""

from collections.abc import Sequence
from dataclasses import replace
from uuid import UUID

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import NO_LEADER, DirectoryId, NodeId, TopicId
from kcli_protocol.messages.assign_replicas_to_dirs import (
    AssignReplicasToDirsRequest,
    AssignReplicasToDirsResponse,
    ResponseDirectoryData,
    ResponsePartitionData,
    ResponseTopicData,
)
from kcli_server.metadata.configs_lookup import StaticConfigs
from kcli_server.metadata.controller.brokers import require_broker
from kcli_server.metadata.controller.controller_result import ControllerResult
from kcli_server.metadata.controller.leader_election import is_online, partition_changes
from kcli_server.metadata.delta import apply_records
from kcli_server.metadata.image import Image, PartitionEntry
from kcli_server.metadata.metadata_records import PartitionChangeRecord, Record
from kcli_server.model.features import ELR_VERSION


def assign_directories(
    image: Image, static: StaticConfigs, request: AssignReplicasToDirsRequest
) -> ControllerResult[AssignReplicasToDirsResponse]:
    """Store the directories of replicas; each partition succeeds or fails independently.

    Raises Rejected: BROKER_ID_NOT_REGISTERED, STALE_BROKER_EPOCH.
    Per-partition errors: INELIGIBLE_REPLICA (a lost log was recreated, and the cluster has no eligible leader
    replicas), NOT_LEADER_OR_FOLLOWER (the broker has no replica), UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION.
    """
    broker_id = NodeId(request.broker_id)
    require_broker(image, broker_id, request.broker_epoch)
    records: list[Record] = []
    directories = []
    for directory in request.directories:
        topics = []
        for topic in directory.topics:
            partitions = []
            for requested in topic.partitions:
                topic_id, index, code = TopicId(topic.topic_id), requested.partition_index, ErrorCode.NONE
                try:
                    changes = _assign_directory(
                        image, static, broker_id=broker_id, directory=directory.id, topic_id=topic_id, index=index
                    )
                except Rejected as error:
                    changes, code = (), error.code
                image = apply_records(image, changes)
                records += changes
                partitions.append(ResponsePartitionData(index, code))
            topics.append(ResponseTopicData(topic.topic_id, partitions))
        directories.append(ResponseDirectoryData(directory.id, topics))
    return ControllerResult(tuple(records), AssignReplicasToDirsResponse(directories=directories))


def _assign_directory(
    image: Image, static: StaticConfigs, broker_id: NodeId, directory: UUID, topic_id: TopicId, index: int
) -> Sequence[PartitionChangeRecord]:
    """Return the records that store the log directory of a broker's replica of a partition. Raises Rejected."""
    topic = image.topic_of(topic_id)
    if topic is None:
        raise Rejected(ErrorCode.UNKNOWN_TOPIC_ID)
    partition = topic.partitions.get(index)
    if partition is None:
        raise Rejected(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    if broker_id not in partition.replicas:
        raise Rejected(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    if partition.directory(broker_id) == directory:
        return ()
    was_lost = not is_online(image, partition, broker_id)
    position = partition.replicas.index(broker_id)
    directories = (
        *partition.directories[:position], DirectoryId(directory), *partition.directories[position + 1 :]
    )  # fmt: skip
    change = PartitionChangeRecord(index, topic_id, directories=directories)
    is_only_replica = len(partition.replicas) == 1
    if was_lost and partition.leader == NO_LEADER and not is_only_replica:
        if broker_id in partition.isr and not image.feature(ELR_VERSION):  # the last member may not leave the ISR
            raise Rejected(ErrorCode.INELIGIBLE_REPLICA)
        change = replace(
            change,
            isr=_without_replica(partition.isr, broker_id),
            eligible_leader_replicas=_without_replica(partition.elr, broker_id),
            last_known_elr=_without_replica(partition.last_known_elr, broker_id),
        )
    changed_partition = apply_records(image, (change,)).topics[topic.name].partitions[index]
    entry = PartitionEntry(topic, index, changed_partition)
    if not is_online(image, changed_partition, broker_id):
        if broker_id not in changed_partition.isr:
            return (change,)
        return (change, *partition_changes(image, static, [entry], remove=broker_id))
    if is_only_replica and changed_partition.leader == NO_LEADER:
        return (change, *partition_changes(image, static, [entry]))
    return (change,)


def _without_replica(replicas: tuple[NodeId, ...], removed: NodeId) -> tuple[NodeId, ...] | None:
    """Return the replicas without `removed`, or None (meaning unchanged) if it is not among them."""
    return tuple(replica for replica in replicas if replica != removed) if removed in replicas else None
