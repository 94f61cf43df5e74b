"""The records of new partitions, whose replicas are placed by the controller, or assigned by the user.

Source: KIP-631; the error messages are Kafka's.
"""

from collections.abc import Sequence

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import DirectoryId, LeaderEpoch, NodeId, TopicId
from kcli_server.metadata.controller.replica_placement import (
    RandomBelow,
    is_cordoned,
    new_directory,
    place_replicas,
    usable_brokers,
)
from kcli_server.metadata.image import Image
from kcli_server.metadata.metadata_records import PartitionRecord
from kcli_server.model.features import DIRECTORIES_SINCE

FIRST_LEADER_EPOCH, FIRST_PARTITION_EPOCH = LeaderEpoch(0), 0
Replicas = tuple[NodeId, ...]


def place_partitions(
    image: Image, topic_id: TopicId, first_index: int, count: int, replication_factor: int, random_below: RandomBelow
) -> tuple[PartitionRecord, ...]:
    """Choose the brokers of new partitions, and return the records of these partitions.

    Raises Rejected(INVALID_REPLICATION_FACTOR).
    """
    try:
        replica_lists = place_replicas(usable_brokers(image), count, replication_factor, random_below)
    except Rejected as error:
        message = f"Unable to replicate the partition {replication_factor} time(s): {error.message}"
        raise Rejected(error.code, message) from None
    # A large topic has few different replica lists.
    states = {replicas: _isr_and_directories(image, replicas) for replicas in set(replica_lists)}
    return tuple(
        _partition_record(topic_id, index, replicas, *states[replicas])
        for index, replicas in enumerate(replica_lists, first_index)
    )


def assign_partitions(
    image: Image,
    topic_id: TopicId,
    first_index: int,
    replica_lists: Sequence[Sequence[int]],
    replication_factor: int | None,
) -> tuple[PartitionRecord, ...]:
    """Return the records of new partitions with a manual replica assignment.

    replication_factor  the required length of each list; None: the length of the first list
    raises              Rejected(INVALID_REPLICA_ASSIGNMENT)
    """
    records = []
    for index, brokers in enumerate(replica_lists, first_index):
        check_assignment(image, brokers, replication_factor)
        replication_factor = len(brokers)
        replicas = tuple(map(NodeId, brokers))
        if not any(map(image.is_active, replicas)):
            raise _invalid_assignment(
                f"All brokers specified in the manual partition assignment for partition {index} are fenced or in "
                "controlled shutdown."
            )
        records.append(_partition_record(topic_id, index, replicas, *_isr_and_directories(image, replicas)))
    return tuple(records)


def check_assignment(image: Image, brokers: Sequence[int], replication_factor: int | None) -> None:
    """Validate the replica list of a manual assignment. Raises Rejected(INVALID_REPLICA_ASSIGNMENT)."""
    if not brokers:
        raise _invalid_assignment("The manual partition assignment includes an empty replica list.")
    previous = None
    for broker in sorted(brokers):
        if broker not in image.brokers:
            raise _invalid_assignment(
                f"The manual partition assignment includes broker {broker}, but no such broker is registered."
            )
        if is_cordoned(image.brokers[NodeId(broker)]):
            raise _invalid_assignment(
                f"The manual partition assignment includes broker {broker}, but all its log directories are cordoned."
            )
        if broker == previous:
            raise _invalid_assignment(f"The manual partition assignment includes the broker {broker} more than once.")
        previous = broker
    if replication_factor not in (None, len(brokers)):
        raise _invalid_assignment(
            f"The manual partition assignment includes a partition with {len(brokers)} replica(s), but this is not "
            f"consistent with previous partitions, which have {replication_factor} replica(s)."
        )


def _isr_and_directories(image: Image, replicas: Replicas) -> tuple[Replicas, tuple[DirectoryId, ...]]:
    """Return a new partition's initial ISR (the replicas on active brokers) and its replicas' directories."""
    isr = tuple(replica for replica in replicas if image.is_active(replica))
    if image.metadata_version < DIRECTORIES_SINCE:
        return isr, ()
    return isr, tuple(new_directory(image, replica) for replica in replicas)


def _partition_record(
    topic_id: TopicId, index: int, replicas: Replicas, isr: Replicas, directories: tuple[DirectoryId, ...]
) -> PartitionRecord:
    """Build the record of a new partition, with the first ISR replica as its leader."""
    return PartitionRecord(
        index,
        topic_id,
        replicas,
        isr,
        leader=isr[0],
        leader_epoch=FIRST_LEADER_EPOCH,
        partition_epoch=FIRST_PARTITION_EPOCH,
        directories=directories,
    )


def _invalid_assignment(message: str) -> Rejected:
    return Rejected(ErrorCode.INVALID_REPLICA_ASSIGNMENT, message)
