"""Explains why a group cannot start or commit: by the broker's message, or by the state of the offsets topic."""

from collections.abc import Collection

from kcli.client.pipeline.topology import Topology
from kcli.errors import Failure, error_code, error_message, few_of
from kcli_protocol.errors import ErrorCode
from kcli_protocol.hashing import partition_for

OFFSETS_TOPIC = "__consumer_offsets"


def coordinator_message(error: int, message: str | None) -> str | None:
    """Return the coordinator's error message, or None if it says no more than the error code."""
    known_error = error_code(error)
    return (
        message
        if message
        and message not in (error_message(error), *((known_error.name, known_error.exception) if known_error else ()))
        else None
    )


def pending_offsets(group: str) -> Failure:
    return Failure(
        f"The group {group} is waiting for an open transaction that has committed offsets for it.",
        "Kafka aborts a transaction soon after its timeout. From Kafka 3.0, look for the state Ongoing in:",
        command=("transactions", "list"),
    )


def dropped_commit(group: str, topics: Collection[str]) -> Failure:
    """A deleted topic looks the same as a new one that the brokers have not learned of yet."""
    return Failure(
        f"The last offsets of the group {group} in {few_of(sorted(topics))} were not committed: the topic is unknown.",
        "Unless it has been deleted, its last records will be read again.",
    )


def explain(group: str, error: int, topology: Topology) -> str:
    """Explain a coordinator error as far as the metadata shows. The metadata must include __consumer_offsets."""
    if error != ErrorCode.COORDINATOR_NOT_AVAILABLE:
        return error_message(error)
    offsets_topic = topology.topics.get(OFFSETS_TOPIC)
    if offsets_topic is None or not offsets_topic.leaders:
        count = len(topology.nodes)
        live_brokers = "1 broker is" if count == 1 else f"{count} brokers are"
        return (
            f"the topic {OFFSETS_TOPIC} does not exist. Creating it requires as many brokers as "
            f"offsets.topic.replication.factor (default: 3), but {live_brokers} alive"
        )
    partition = partition_for(group, len(offsets_topic.leaders))
    if topology.leader(OFFSETS_TOPIC, partition) is None:
        return f"{OFFSETS_TOPIC}-{partition}, which stores this group, has no leader"
    return error_message(error)
