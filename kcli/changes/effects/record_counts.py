"""Count the records that a shorter retention, or the deletion of a topic, would delete."""

from collections.abc import Mapping

from kcli.changes.optional_reads import Unknown, if_available
from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.errors import BrokerError
from kcli_protocol.special_timestamps import EARLIEST, LATEST


def count_records(admin: Admin, times_ms: Mapping[str, int], *, is_preview: bool = True) -> dict[str, int | None]:
    """Return, for each topic, the number of offsets before its timestamp in `times_ms`, which may be LATEST.

    The number is None if the topic is not reported, or if a leader does not respond in time.
    """
    counts = if_available(admin, lambda: _read_counts(admin, times_ms) if times_ms else {}, is_preview=is_preview)
    return {topic: None if isinstance(counts, Unknown) else counts.get(topic) for topic in times_ms}


def _read_counts(admin: Admin, times_ms: Mapping[str, int]) -> dict[str, int]:
    topics = admin.describe_topics([*times_ms])
    times = {
        TopicPartition(topic.name, partition.id): times_ms[topic.name]
        for topic in topics
        for partition in topic.partitions
    }
    starts = admin.list_offsets(dict.fromkeys(times, EARLIEST))
    # Each further request would wait again for a leader that does not respond.
    counts = dict.fromkeys({topic.name for topic in topics} - {partition.topic for partition in _failed(starts)}, 0)
    times = {partition: time_ms for partition, time_ms in times.items() if partition.topic in counts}
    ends = admin.list_offsets(dict.fromkeys(times, LATEST))
    positions = ends if {*times.values()} <= {LATEST} else admin.list_offsets(times)
    for partition in times:
        start = starts[partition]
        end = ends[partition]
        position = positions[partition]
        if isinstance(start, BrokerError) or isinstance(end, BrokerError) or isinstance(position, BrokerError):
            counts.pop(partition.topic, None)
        elif partition.topic in counts:
            counts[partition.topic] += (end.offset if position.offset < 0 else position.offset) - start.offset
    return counts


def _failed(positions: Mapping[TopicPartition, object]) -> list[TopicPartition]:
    return [partition for partition, position in positions.items() if isinstance(position, BrokerError)]
