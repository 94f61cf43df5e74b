"""Plans leader elections: parses the JSON list of partitions, and predicts which leaders would change."""

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import Any

from kcli.client.model import Topic, TopicPartition
from kcli.client.model.moves import ElectionPreview, LeaderChange, SkippedElection
from kcli.errors import BrokerError, Failure
from kcli_protocol.errors import ErrorCode

PREFERRED = "PREFERRED"
UNCLEAN = "UNCLEAN"


def partitions_of(document: Mapping[str, Any]) -> tuple[TopicPartition, ...]:
    """The partitions of {"partitions": [{"topic": ..., "partition": ...}]}. Raises Failure: one is repeated."""
    partitions = [TopicPartition(entry["topic"], entry["partition"]) for entry in document["partitions"]]
    repeated = sorted(partition for partition, times in Counter(partitions).items() if times > 1)
    if repeated:
        names = ", ".join(str(partition) for partition in repeated)
        raise Failure(f"Replica election data contains duplicate partitions: [{names}]")
    return tuple(partitions)


def preview(
    election_type: str, topics: Iterable[Topic], partitions: Collection[TopicPartition] | None, alive: Collection[int]
) -> ElectionPreview:
    """Return the leader changes that an election would make, and the partitions that it would skip.

    election_type  PREFERRED or UNCLEAN
    partitions     the requested partitions, or None for all partitions of `topics`
    alive          the brokers that can lead
    """
    changes = []
    skipped = []
    requested = None if partitions is None else {*partitions}
    for topic in topics:
        for partition in topic.partitions:
            if requested is not None and TopicPartition(topic.name, partition.id) not in requested:
                continue
            if election_type == PREFERRED:
                preferred = partition.replicas[0]
                if partition.leader == preferred:
                    continue
                if preferred in partition.isr and preferred in alive:
                    changes.append(LeaderChange(topic.name, partition.id, partition.leader, preferred))
                else:
                    state = "is not alive" if preferred not in alive else "is not in sync"
                    why = f"its preferred leader {preferred} {state}"
                    skipped.append(SkippedElection(topic.name, partition.id, why))
            elif partition.leader is None:
                live_replica = next((broker for broker in partition.replicas if broker in alive), None)
                if live_replica is not None:
                    changes.append(LeaderChange(topic.name, partition.id, None, live_replica))
                else:
                    skipped.append(SkippedElection(topic.name, partition.id, "none of its replicas is alive"))
    return ElectionPreview(tuple(changes), tuple(skipped))


def unknown_partitions(
    topics: Iterable[Topic], requested: Iterable[TopicPartition]
) -> dict[TopicPartition, BrokerError]:
    """Return the error that the controller would give for each requested partition that does not exist."""
    partitions = {topic.name: {partition.id for partition in topic.partitions} for topic in topics}
    messages = {
        tp: f"No such partition as {tp}" if tp.topic in partitions else f"No such topic as {tp.topic}"
        for tp in requested
        if tp.partition not in partitions.get(tp.topic, ())
    }
    return {tp: BrokerError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, message) for tp, message in messages.items()}


def batches(changes: Sequence[LeaderChange], size: int) -> Iterator[tuple[TopicPartition, ...]]:
    """Yield the partitions of `changes` in tuples of at most `size`."""
    for start in range(0, len(changes), size):
        yield tuple(TopicPartition(change.topic, change.partition) for change in changes[start : start + size])
