"""Where version 0.1 of this broker stored groups and transactional ids in the coordinators' topics.

Kafka chooses the partition by the absolute value of Java's hash of the id. Version 0.1 cleared the sign bit instead,
which differs for negative hashes: it stored the ids of partition p in its `counterpart`, and the other way round.

Source: Utils.abs and partitionFor of Apache Kafka's coordinators.
"""

from kcli_protocol.hashing import SIGN, java_hash


def previous_partition_for(key: str, partitions: int) -> int:
    """Return the coordinator topic's partition that kcli 0.1 chose for a group id or transactional id."""
    return (java_hash(key) & (SIGN - 1)) % partitions


def counterpart(partition: int, partitions: int) -> int:
    """Return the other partition of __consumer_offsets or __transaction_state that may hold this one's keys.

    kcli 0.1 hashed some keys that belong in `partition` to that other partition. The relation is symmetric.
    """
    return (SIGN - partition) % partitions
