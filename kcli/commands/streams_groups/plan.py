"""Groups of Kafka Streams: the progress of their tasks, and their internal topics."""

import re
from collections.abc import Iterable, Mapping

from kcli.client.model import TopicPartition
from kcli.client.model.groups import CommittedOffset
from kcli.client.model.streams import StreamsProgress

# The name patterns of an application's internal topics, which begin with its id. Source: KIP-1071.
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
    """Return the committed offset, log end offset and lag of each partition whose log end offset is known."""
    progress = []
    for partition in partitions:
        if partition in ends:
            offset = committed.get(partition)
            lag = ends[partition] - (offset.offset if offset else starts[partition])
            progress.append(StreamsProgress(*partition, offset, ends[partition], lag))
    return tuple(progress)


def own_topics(group: str, topics: Iterable[str]) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Split `topics` into those named like the group's internal topics, and the rest."""
    all_topics = tuple(topics)
    own = tuple(topic for topic in all_topics if topic.startswith(f"{group}-") and INTERNAL.fullmatch(topic))
    return own, tuple(topic for topic in all_topics if topic not in own)
