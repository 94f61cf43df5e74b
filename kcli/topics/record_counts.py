"""Count the records that a shorter retention, or the deletion of a topic, would delete."""

from collections.abc import Mapping

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.errors import Refused
from kcli_protocol.special_timestamps import EARLIEST, LATEST


def count_records_before(admin: Admin, times_ms: Mapping[str, int]) -> dict[str, int]:
    """The number of offsets of each topic before a time, or before LATEST.

    A topic is left out if it does not exist, or if a leader does not answer.
    """
    topics = admin.describe_topics([*times_ms])
    times = {
        TopicPartition(topic.name, partition.id): times_ms[topic.name]
        for topic in topics
        for partition in topic.partitions
    }
    starts, ends = (admin.list_offsets(dict.fromkeys(times, at)) for at in (EARLIEST, LATEST))
    positions = admin.list_offsets(times)
    counts = dict.fromkeys((topic.name for topic in topics), 0)
    for key in times:
        start = starts[key]
        end = ends[key]
        position = positions[key]
        if isinstance(start, Refused) or isinstance(end, Refused) or isinstance(position, Refused):
            counts.pop(key[0], None)
        elif key[0] in counts:
            counts[key[0]] += (end.offset if position.offset < 0 else position.offset) - start.offset
    return counts
