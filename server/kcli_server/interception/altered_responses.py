"""The effects that alter a response after its work: corrupt and truncated batches, and stale leaders.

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


def alter(response: Any, rule: Rule, topic_names: TopicNames, former_topics: Mapping[str, Topic]) -> Any | None:
    """The response with the effect of a rule in its selected partitions; None if that changes nothing.

    former_topics  the metadata when the rule began
    """
    array = "topics" if rule.effect.stale else "responses"
    topics = []
    is_altered = False
    for topic in getattr(response, array):
        name = getattr(topic, "name", "") or getattr(topic, "topic", "") or topic_names.get(topic.topic_id, "")
        rows = list(topic.partitions)
        for position, row in enumerate(rows):
            if row.error_code or not _selects(rule.selector, name, row.partition_index):
                continue
            if rule.effect.stale:
                rows[position] = _with_former_leader(row, former_topics.get(name))
            else:
                rows[position] = _with_damage(row, _corrupt if rule.effect.corrupt else _truncate)
            is_altered |= rows[position] != row
        topics.append(replace(topic, partitions=rows))
    return replace(response, **{array: topics}) if is_altered else None


def _selects(selector: Selector, topic: str, partition: int) -> bool:
    """The other parts of the selector have been compared with the request."""
    return selector.topic in (None, topic) and selector.partition in (None, partition)


def _with_former_leader(row: Any, former_topic: Topic | None) -> Any:
    former = None if former_topic is None else former_topic.partitions.get(row.partition_index)
    if former is None:
        return row
    # Before version 7, the epoch is always -1.
    return replace(row, leader_id=former.leader, leader_epoch=min(former.leader_epoch, row.leader_epoch))


def _with_damage(row: Any, damage: Callable[[bytes], bytes]) -> Any:
    records = bytes(row.records or b"")
    # An older rule may have left no complete batch.
    return replace(row, records=damage(records)) if any(batch.frames(records)) else row


def _corrupt(records: bytes) -> bytes:
    """Flip a bit in the first batch, so that its CRC is wrong. Without compression and headers, it is in a value."""
    _, size, _ = next(batch.frames(records))
    damaged = bytearray(records)
    damaged[size - 2] ^= 1
    return bytes(damaged)


def _truncate(records: bytes) -> bytes:
    """Cut the last batch in the middle of its records, as Apache Kafka does at the size limit of a fetch."""
    *_, (position, size, _) = batch.frames(records)
    return records[: position + (batch.HEADER_SIZE + size - 1) // 2]
