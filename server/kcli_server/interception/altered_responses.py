"""Fault effects that alter the response of a processed request: corrupt and truncated batches, and stale leaders.

Such a rule counts only the responses that it can alter: most responses to a Fetch have no records.
"""

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any, Protocol

from kcli_protocol.records import batch
from kcli_server.interception.rules import Rule
from kcli_server.interception.selector import Selector
from kcli_server.interception.subjects import TopicNames


class Leadership(Protocol):
    @property
    def leader(self) -> int: ...
    @property
    def leader_epoch(self) -> int: ...


class Topic(Protocol):
    @property
    def partitions(self) -> Mapping[int, Leadership]: ...


def alter(response: Any, rule: Rule, topic_names: TopicNames, previous_topics: Mapping[str, Topic]) -> Any | None:
    """Apply a fault rule's effect to the selected partitions of a response. Returns None if nothing changes.

    previous_topics  the metadata when the rule began
    """
    array = "topics" if rule.effect.stale else "responses"
    topics = []
    is_altered = False
    for topic in getattr(response, array):
        name = getattr(topic, "name", "") or getattr(topic, "topic", "") or topic_names.get(topic.topic_id, "")
        partitions = list(topic.partitions)
        for position, partition in enumerate(partitions):
            if partition.error_code or not _selects(rule.selector, name, partition.partition_index):
                continue
            if rule.effect.stale:
                partitions[position] = _with_previous_leader(partition, previous_topics.get(name))
            else:
                partitions[position] = _with_corruption(partition, _corrupt if rule.effect.corrupt else _truncate)
            is_altered |= partitions[position] != partition
        topics.append(replace(topic, partitions=partitions))
    return replace(response, **{array: topics}) if is_altered else None


def _selects(selector: Selector, topic: str, partition: int) -> bool:
    """Return whether a selector matches a partition. Its other fields were already matched against the request."""
    return selector.topic in (None, topic) and selector.partition in (None, partition)


def _with_previous_leader(partition: Any, previous_topic: Topic | None) -> Any:
    previous = None if previous_topic is None else previous_topic.partitions.get(partition.partition_index)
    if previous is None:
        return partition
    # Before version 7, the epoch is always -1.
    return replace(
        partition, leader_id=previous.leader, leader_epoch=min(previous.leader_epoch, partition.leader_epoch)
    )


def _with_corruption(partition: Any, corruption: Callable[[bytes], bytes]) -> Any:
    records = bytes(partition.records or b"")
    # An older rule may have left no complete batch.
    return replace(partition, records=corruption(records)) if any(batch.frames(records)) else partition


def _corrupt(records: bytes) -> bytes:
    """Flip a bit near the end of the first batch, so that its CRC check fails.

    In an uncompressed batch without record headers, the bit is in the last record's value.
    """
    _, size, _ = next(batch.frames(records))
    corrupt = bytearray(records)
    corrupt[size - 2] ^= 1
    return bytes(corrupt)


def _truncate(records: bytes) -> bytes:
    """Cut off the last batch partway through its records, as Apache Kafka does at the size limit of a fetch."""
    *_, (position, size, _) = batch.frames(records)
    return records[: position + (batch.HEADER_SIZE + size - 1) // 2]
