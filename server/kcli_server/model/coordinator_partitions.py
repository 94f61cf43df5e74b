"""Where version 0.1 of this broker stored groups and transactional ids in the coordinators' topics.

Kafka chooses the partition by the absolute value of Java's hash of the id. Version 0.1 cleared the sign bit instead,
which differs for negative hashes: it stored the ids of partition p in its `counterpart`, and the other way round.

Source: Utils.abs and partitionFor of Apache Kafka's coordinators.
"""

from kcli_protocol.hashing import SIGN, java_hash


def previous_partition_for(key: str, partitions: int) -> int:
    """The partition in which version 0.1 stored a key."""
    return (java_hash(key) & (SIGN - 1)) % partitions


def counterpart(partition: int, partitions: int) -> int:
    """Return the partition of a coordinator topic in which kcli 0.1 misplaced keys that belong in `partition`.

    The relation is symmetric.
    """
    return (SIGN - partition) % partitions
