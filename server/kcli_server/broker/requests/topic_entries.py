"""Merges a response's topic entries when this broker rejected some partitions and a coordinator handled the rest."""

from collections.abc import Iterable
from typing import Any


def merge_topic_entries(rejected: Iterable[Any], handled: Iterable[Any]) -> list[Any]:
    """Merge into one entry per topic. Clients that put topics into a map, such as sarama, would lose a duplicate."""
    by_topic: dict[str, Any] = {}
    for topic in (*rejected, *handled):
        # The entry of an unknown topic id has no name, and occurs only once.
        merged = by_topic.setdefault(topic.name or str(topic.topic_id), topic)
        if merged is not topic:
            merged.partitions = [*merged.partitions, *topic.partitions]
    return list(by_topic.values())
