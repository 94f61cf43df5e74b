"""Select partitions and offsets for kafka-get-offsets.sh and kafka-delete-records.sh.

Regular expressions for topics work as in kcli.topics.plan.selection.
"""

import re
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

from kcli.client.model import TopicPartition
from kcli.client.model.offsets import RecordDeletion
from kcli.errors import Failure, few_of
from kcli.text import parse_timestamps as timestamps
from kcli.text.typed_timestamp import TypedTimestamp
from kcli.topics.plan.selection import topic_matcher
from kcli_protocol.special_timestamps import (
    EARLIEST,
    EARLIEST_LOCAL,
    EARLIEST_PENDING_UPLOAD,
    LATEST,
    LATEST_TIERED,
    MAX_TIMESTAMP,
)

PLACES = {
    "latest": LATEST,
    "earliest": EARLIEST,
    "max-timestamp": MAX_TIMESTAMP,
    "earliest-local": EARLIEST_LOCAL,
    "latest-tiered": LATEST_TIERED,
    "earliest-pending-upload": EARLIEST_PENDING_UPLOAD,
}
HIGH_WATERMARK = -1  # instead of the offset before which records are deleted
PartitionFilter = Callable[[str, int], bool]  # takes a topic and the index of a partition
RULE = re.compile(r"([^:,]*)(?::(?:([0-9]*)|([0-9]*)-([0-9]*)))?")


def parse_time(text: str, now_ms: int) -> TypedTimestamp:
    """Parse --time: a name such as `earliest`, its ListOffsets value such as -2, or a timestamp.

    Raises Failure with Kafka's message.
    """
    if text in PLACES:
        return TypedTimestamp(PLACES[text])
    if timestamp := timestamps.parse_timestamp(text, now_ms):
        return timestamp
    if not re.fullmatch(r"[+-]?[0-9]{1,19}", text) or not -(1 << 63) <= int(text) < 1 << 63:
        known = " / ".join(f"{number} or {word}" for word, number in PLACES.items())
        raise Failure(
            f"Malformed time argument {text}. Please use {known}, or a specified long format timestamp",
            (f"Specify milliseconds since the epoch, such as 1700000000000, or a time such as {timestamps.EXAMPLES}."),
        )
    return TypedTimestamp(int(text))


def partition_filter(topic: str | None, partitions: str | None, *, exclude_internal: bool) -> PartitionFilter:
    """The partitions that --topic and --partitions select. Raises Failure with Kafka's message."""
    matches = topic_matcher(topic, exclude_internal=exclude_internal)
    indexes = None if not partitions else _parse_partitions(partitions)
    return lambda name, index: (indexes is None or index in indexes) and matches(name)


def rule_filter(text: str, *, exclude_internal: bool) -> PartitionFilter:
    """The partitions that --topic-partitions selects: rules such as `topic`, `topic:N`, `topic:N-M`, M not included.

    Raises Failure. Source: KIP-635.
    """
    texts = text.split(",")
    while text and texts and not texts[-1]:  # as in Java, a comma at the end adds nothing
        texts.pop()
    rules = [_parse_rule(rule, exclude_internal) for rule in texts]
    return lambda name, index: any(rule(name, index) for rule in rules)


def sort_as_text(partitions: Iterable[TopicPartition]) -> list[TopicPartition]:
    """Sort partitions as kafka-get-offsets.sh does: as strings, so orders-10 comes before orders-2."""
    return sorted(partitions, key=lambda partition: str(partition))


def offsets_in_document(document: Mapping[str, Any]) -> dict[TopicPartition, int]:
    """Return the offsets in a delete-records JSON document. Raises Failure if a partition appears twice."""
    if document.get("version", 1) != 1:
        raise Failure(f"Not supported version field value {document['version']}", "Only version 1 is supported.")
    partitions = [TopicPartition(entry["topic"], entry["partition"]) for entry in document["partitions"]]
    duplicates = [partition for partition, count in Counter(partitions).items() if count > 1]
    if duplicates:
        names = few_of([str(partition) for partition in duplicates], ",")
        raise Failure(f"Offset json file contains duplicate topic partitions: {names}")
    return {TopicPartition(entry["topic"], entry["partition"]): entry["offset"] for entry in document["partitions"]}


def record_deletions(
    offsets: Mapping[TopicPartition, int], starts: Mapping[TopicPartition, int], ends: Mapping[TopicPartition, int]
) -> tuple[RecordDeletion, ...]:
    """Return each partition's log start offset before and after DeleteRecords up to `offsets`, and its end."""
    deletions = []
    for partition, offset in offsets.items():
        start = starts[partition]
        end = ends[partition]
        deletions.append(RecordDeletion(partition, start, max(start, end if offset == HIGH_WATERMARK else offset), end))
    return tuple(deletions)


def _parse_partitions(text: str) -> frozenset[int]:
    parts: Sequence[str] = [part.strip() for part in text.split(",")]
    if not all(re.fullmatch(r"[+-]?[0-9]{1,10}", part) for part in parts):
        raise Failure(f"--partitions expects a comma separated list of numeric partition ids, but received: {text}")
    return frozenset(map(int, parts))


def _parse_rule(text: str, exclude_internal: bool) -> PartitionFilter:
    match = RULE.fullmatch(text.strip())
    if not match:
        raise Failure(
            f"Invalid rule specification: {text}", "A rule is TOPIC, TOPIC:N, TOPIC:N-M, TOPIC:N- or TOPIC:-M."
        )
    topic, single, low, high = match.groups()
    matches = topic_matcher(topic or ".*", exclude_internal=exclude_internal)
    if single:
        return lambda name, index: index == int(single) and matches(name)
    first = int(low or 0)
    end = int(high) if high else None
    return lambda name, index: index >= first and (end is None or index < end) and matches(name)
