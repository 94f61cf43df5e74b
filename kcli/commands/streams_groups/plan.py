"""Groups of Kafka Streams: the progress of their tasks, and their internal topics."""

import re
from collections.abc import Iterable, Mapping

from kcli.client.model import TopicPartition
from kcli.client.model.groups import CommittedOffset
from kcli.client.model.streams import StreamsProgress

# The names of an application's internal topics, after its id. Source: KIP-1071.
INTERNAL = re.compile(
    r".*-changelog|.*-repartition|.*-subscription-(?:registration|response)-topic"
    r"|.+-KTABLE-FK-JOIN-SUBSCRIPTION-(?:REGISTRATION|RESPONSE)-\d+-topic",
    re.DOTALL,
)


def task_progress(
    partitions: Iterable[TopicPartition],
    committed: Mapping[TopicPartition, CommittedOffset],
    starts: Mapping[TopicPartition, int],
    ends: Mapping[TopicPartition, int],
) -> tuple[StreamsProgress, ...]:
    """The progress in the partitions whose ends are known."""
    rows = []
    for key in partitions:
        if key in ends:
            offset = committed.get(key)
            lag = ends[key] - (offset.offset if offset else starts[key])
            rows.append(StreamsProgress(*key, offset, ends[key], lag))
    return tuple(rows)


def own_topics(group: str, topics: Iterable[str]) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """The topics that are named like internal topics of the group, and the others."""
    every = tuple(topics)
    own = tuple(topic for topic in every if topic.startswith(f"{group}-") and INTERNAL.fullmatch(topic))
    return own, tuple(topic for topic in every if topic not in own)
