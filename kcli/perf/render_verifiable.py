"""The output of the verifiable tools: JSON objects with the same fields, in the same order, as Kafka's.

System tests of Kafka and of others parse it, so no field is added or left out.
"""

from collections.abc import Collection, Iterable, Mapping
from typing import Any

import orjson

from kcli.client.model import TopicPartition
from kcli.errors import exception_class
from kcli.text import utf8


def event(timestamp_ms: int, name: str, **fields: Any) -> bytes:
    """Return one event as a JSON line, with the fields in the order of the arguments."""
    return orjson.dumps({"timestamp": timestamp_ms, "name": name, **fields}, option=orjson.OPT_APPEND_NEWLINE)


def text(field: bytes | None) -> str | None:
    """Decode a record's key or value as UTF-8, as Java's StringDeserializer does. None stays None."""
    return None if field is None else utf8.text(field)


def sent(timestamp_ms: int, key: bytes | None, value: bytes | None, place: TopicPartition, offset: int) -> bytes:
    fields = {
        "key": text(key),
        "value": text(value),
        "offset": offset,
        "partition": place.partition,
        "topic": place.topic,
    }
    return event(timestamp_ms, "producer_send_success", **fields)


def not_sent(timestamp_ms: int, topic: str, key: bytes | None, value: bytes | None, error: int, message: str) -> bytes:
    fields = {
        "topic": topic,
        "key": text(key),
        "value": text(value),
        "exception": f"class {exception_class(error)}",
        "message": message,
    }
    return event(timestamp_ms, "producer_send_error", **fields)


def producer_total(timestamp_ms: int, sent_: int, acked: int, target: int, elapsed_ms: float) -> bytes:
    average = 1000 * acked / elapsed_ms if elapsed_ms else 0.0
    fields = {"sent": sent_, "acked": acked, "target_throughput": target, "avg_throughput": average}
    return event(timestamp_ms, "tool_data", **fields)


def record(timestamp_ms: int, key: bytes | None, value: bytes | None, partition: TopicPartition, offset: int) -> bytes:
    fields = {
        "key": text(key),
        "value": text(value),
        "topic": partition.topic,
        "partition": partition.partition,
        "offset": offset,
    }
    return event(timestamp_ms, "record_data", **fields)


def partitions(timestamp_ms: int, name: str, topic_partitions: Iterable[TopicPartition]) -> bytes:
    """Return a `partitions_assigned` or `partitions_revoked` event."""
    entries = [{"topic": topic, "partition": partition} for topic, partition in sorted(topic_partitions)]
    return event(timestamp_ms, name, partitions=entries)


def consumed(timestamp_ms: int, count: int, offsets: Mapping[TopicPartition, tuple[int, int, int]]) -> bytes:
    """Return the `records_consumed` event for `count` polled records.

    For each partition, `offsets` has the number of used records, and their first and last offset.
    """
    entries = [
        {"topic": topic, "partition": partition, "count": used, "minOffset": first, "maxOffset": last}
        for (topic, partition), (used, first, last) in offsets.items()
    ]
    return event(timestamp_ms, "records_consumed", count=count, partitions=entries)


def shared(
    timestamp_ms: int,
    name: str,
    offsets: Mapping[TopicPartition, Collection[int]],
    error: str | None = None,
    counts_by_type: Mapping[str, int] | None = None,
) -> bytes:
    """Return a share consumer's `records_consumed` or `offsets_acknowledged` event, which lists every offset."""
    entries = [
        {"topic": topic, "partition": partition, "count": len(numbers), "offsets": list(numbers)}
        for (topic, partition), numbers in offsets.items()
    ]
    result: dict[str, object] = {} if name == "records_consumed" else {"success": error is None}
    result |= {} if error is None else {"error": error}
    result |= {} if counts_by_type is None else {"ackTypeCounts": counts_by_type}
    return event(timestamp_ms, name, count=sum(map(len, offsets.values())), partitions=entries, **result)


def committed(timestamp_ms: int, offsets: Mapping[TopicPartition, int], error: str | None) -> bytes:
    entries = [
        {"topic": topic, "partition": partition, "offset": offset} for (topic, partition), offset in offsets.items()
    ]
    error_field = {} if error is None else {"error": error}
    return event(timestamp_ms, "offsets_committed", offsets=entries, **error_field, success=error is None)
