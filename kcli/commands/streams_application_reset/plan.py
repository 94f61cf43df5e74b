"""Resetting a Kafka Streams application: its internal topics, and the new offsets of its group.

Source: StreamsResetter of Apache Kafka.
"""

import re
from collections.abc import Collection, Iterable, Mapping

from kcli.client.model import TopicPartition
from kcli.errors import Failure

INTERNAL = re.compile(
    r".*(-changelog|-repartition|-subscription-registration-topic|-subscription-response-topic)"
    r"|(.+-)?KTABLE-FK-JOIN-SUBSCRIPTION-(REGISTRATION|RESPONSE)-[0-9]+-topic",
    re.DOTALL,
)
NOT_INTERNAL = (
    "java.lang.IllegalArgumentException: Invalid topic specified in the --internal-topics option. Ensure that "
    "the topics specified are all internal topics. Do a dry run without the --internal-topics option to see the list "
    "of all internal topics that can be deleted."
)
Offsets = Mapping[TopicPartition, int]


def split(text: str | None) -> tuple[str, ...]:
    """Split a comma-separated list into its distinct, non-empty items."""
    return tuple(dict.fromkeys(filter(None, (name.strip() for name in (text or "").split(",")))))


def internal_topics(application: str, topics: Iterable[str], user_topics: Collection[str]) -> list[str]:
    """Return the topics whose names match the application's internal topic pattern, in their original order.

    user_topics  the input and intermediate topics, which are excluded
    """
    return [
        topic
        for topic in topics
        if topic not in user_topics and topic.startswith(f"{application}-") and INTERNAL.fullmatch(topic)
    ]


def other_owners(application: str, topics: Iterable[str], groups: Iterable[str]) -> dict[str, str]:
    """Return the internal `topics` that belong to another application, each with that application's id.

    `shop-v2-store-changelog` begins with `shop-`, but belongs to `shop-v2` if there is such a group. Kafka's tool
    deletes it with the topics of `shop` (KAFKA-14922).
    """
    longer_ids = sorted((group for group in groups if group.startswith(f"{application}-")), key=len, reverse=True)
    owners = {topic: next((group for group in longer_ids if _has_store(group, topic)), None) for topic in topics}
    return {topic: owner for topic, owner in owners.items() if owner is not None}


def _has_store(application: str, topic: str) -> bool:
    """Return whether `topic` has the form APPLICATION-STORE-SUFFIX.

    `shop-store-changelog` has this form for the application `shop`, but not for `shop-store`.
    """
    prefix = f"{application}-"
    return topic.startswith(prefix) and INTERNAL.fullmatch(topic, len(prefix)) is not None


def topics_to_delete(internal: Collection[str], requested: Collection[str]) -> list[str]:
    """The requested topics, or all internal ones if none is requested. Raises Failure: a topic is not internal."""
    if not {*requested} <= {*internal}:
        raise Failure(NOT_INTERNAL)
    return list(requested or internal)


def clamp_offsets(offsets: Offsets, starts: Offsets, ends: Offsets) -> tuple[dict[TopicPartition, int], list[str]]:
    """Clamp offsets to each partition's range.

    Also return Kafka's notes, which it prints even for an offset exactly at a limit.
    """
    limited, notes = {}, []
    for partition, offset in offsets.items():
        limited[partition] = min(max(offset, starts[partition]), ends[partition])
        if offset >= ends[partition]:
            notes.append(f"New offset ({offset}) is higher than latest offset. Value will be set to {ends[partition]}")
        elif offset <= starts[partition]:
            notes.append(
                f"New offset ({offset}) is lower than earliest offset. Value will be set to {starts[partition]}"
            )
    return limited, notes
