"""Leader elections: the partitions in a document, and the leaders that an election would change."""

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import Any

from kcli.client.model import Topic, TopicPartition
from kcli.client.model.moves import ElectionPreview, LeaderChange, SkippedElection
from kcli.errors import Failure, Refused
from kcli_protocol.errors import ErrorCode

PREFERRED = "PREFERRED"
UNCLEAN = "UNCLEAN"


def partitions_of(document: Mapping[str, Any]) -> tuple[TopicPartition, ...]:
    """The partitions of {"partitions": [{"topic": ..., "partition": ...}]}. Raises Failure: one is repeated."""
    keys = [TopicPartition(row["topic"], row["partition"]) for row in document["partitions"]]
    repeated = sorted(key for key, times in Counter(keys).items() if times > 1)
    if repeated:
        names = ", ".join(str(key) for key in repeated)
        raise Failure(f"Replica election data contains duplicate partitions: [{names}]")
    return tuple(keys)


def preview(
    election_type: str, topics: Iterable[Topic], keys: Collection[TopicPartition] | None, alive: Collection[int]
) -> ElectionPreview:
    """What an election would do.

    election_type  PREFERRED or UNCLEAN
    keys           the requested partitions; None: all of `topics`
    alive          the brokers that can lead
    """
    turns = []
    skipped = []
    requested = None if keys is None else {*keys}
    for topic in topics:
        for partition in topic.partitions:
            if requested is not None and TopicPartition(topic.name, partition.id) not in requested:
                continue
            if election_type == PREFERRED:
                preferred = partition.replicas[0]
                if partition.leader == preferred:
                    continue
                if preferred in partition.isr and preferred in alive:
                    turns.append(LeaderChange(topic.name, partition.id, partition.leader, preferred))
                else:
                    state = "is not alive" if preferred not in alive else "is not in sync"
                    why = f"its preferred leader {preferred} {state}"
                    skipped.append(SkippedElection(topic.name, partition.id, why))
            elif partition.leader is None:
                live_replica = next((broker for broker in partition.replicas if broker in alive), None)
                if live_replica is not None:
                    turns.append(LeaderChange(topic.name, partition.id, None, live_replica))
                else:
                    skipped.append(SkippedElection(topic.name, partition.id, "none of its replicas is alive"))
    return ElectionPreview(tuple(turns), tuple(skipped))


def unknown_partitions(topics: Iterable[Topic], keys: Iterable[TopicPartition]) -> dict[TopicPartition, Refused]:
    """The controller's errors for those of the requested partitions that do not exist."""
    partitions = {topic.name: {partition.id for partition in topic.partitions} for topic in topics}
    messages = {
        key: f"No such partition as {key}" if key.topic in partitions else f"No such topic as {key.topic}"
        for key in keys
        if key.partition not in partitions.get(key.topic, ())
    }
    return {key: Refused(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, message) for key, message in messages.items()}


def batches(changes: Sequence[LeaderChange], size: int) -> Iterator[tuple[TopicPartition, ...]]:
    """The partitions whose leaders change, at most `size` at a time."""
    for start in range(0, len(changes), size):
        yield tuple(TopicPartition(change.topic, change.partition) for change in changes[start : start + size])
