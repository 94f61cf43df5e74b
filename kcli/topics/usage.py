"""What a change of topics would cost: their records, whether these have keys, and the groups that consume them.

None of this is needed for the change itself. So what the cluster does not tell in time is unknown, and stops nothing.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from typing import TypeVar

from kcli.client.admin import Admin
from kcli.client.model import Topic, TopicPartition
from kcli.client.model.groups import SHARE_TYPE
from kcli.client.model.offsets import LogPosition
from kcli.client.transport import request_trace
from kcli.command_line import confirmation
from kcli.errors import ClusterChanged, Failure, Refused, few_of
from kcli.topics.record_counts import count_records_before
from kcli.topics.render import topics as render
from kcli_protocol.errors import Rejected
from kcli_protocol.special_timestamps import EARLIEST, LATEST

Result = TypeVar("Result")
TIMEOUT_MS = 5000
# The newest batches of so many partitions show whether a topic has keys.
SAMPLED_PARTITIONS = 3


def count_records(admin: Admin, times_ms: Mapping[str, int]) -> Mapping[str, int]:
    """As `count_records_before`."""
    return _if_known(admin, lambda: count_records_before(admin, times_ms)) or {}


def deletion_lines(admin: Admin, topics: Sequence[Topic]) -> list[str]:
    """For a user at a terminal: what the deletion of topics loses."""
    if not topics or not confirmation.is_interactive():
        return []
    return loss_lines(
        admin, [topic.name for topic in topics], count_records(admin, {topic.name: LATEST for topic in topics})
    )


def loss_lines(admin: Admin, names: Sequence[str], counts: Mapping[str, int]) -> list[str]:
    """How many records the deletion of topics loses, and who consumes them. Nothing if all are known to be empty."""
    with_records = [name for name in names if counts.get(name) != 0]
    return [*render.lost_records(with_records, counts), *consumer_lines(admin, with_records)] if with_records else []


def consumer_lines(admin: Admin, topics: Collection[str]) -> list[str]:
    """A sentence about the groups that have offsets in these topics, if there are any."""
    groups = _if_known(admin, lambda: _consuming_groups(admin, topics))
    if groups is None:
        return ["Could not determine which groups consume these records."]
    return [f"Consumed by {'group' if len(groups) == 1 else 'the groups'} {few_of(groups)}."] if groups else []


def _consuming_groups(admin: Admin, topics: Collection[str]) -> list[str]:
    groups = admin.list_groups()
    shares = [group.id for group in groups if group.type == SHARE_TYPE]
    others = [group.id for group in groups if group.type != SHARE_TYPE]
    offsets = {
        **(admin.list_group_offsets(others) if others else {}),
        **(admin.list_share_group_offsets(shares) if shares else {}),
    }
    return sorted(
        group
        for group, partitions in offsets.items()
        if not isinstance(partitions, Refused) and any(topic in topics for topic, _ in partitions)
    )


def topics_with_keys(admin: Admin, topics: Sequence[Topic]) -> list[str]:
    """The topics whose newest records have keys."""
    return _if_known(admin, lambda: _sample_keys(admin, topics)) or []


def _sample_keys(admin: Admin, topics: Sequence[Topic]) -> list[str]:
    partitions = [TopicPartition(topic.name, partition.id) for topic in topics for partition in topic.partitions]
    starts, ends = (admin.list_offsets(dict.fromkeys(partitions, place)) for place in (EARLIEST, LATEST))
    keyed = []
    for topic in topics:
        places = []
        for key in (TopicPartition(topic.name, partition.id) for partition in topic.partitions):
            start = starts[key]
            end = ends[key]
            if isinstance(start, LogPosition) and isinstance(end, LogPosition) and start.offset < end.offset:
                # The last offset may be the marker of a transaction.
                places.append((key, max(start.offset, end.offset - 2)))
        batches = admin.read_records(places[:SAMPLED_PARTITIONS], whole=True) if places else {}
        if any(_has_keys(data) for data in batches.values() if not isinstance(data, Refused)):
            keyed.append(topic.name)
    return keyed


def _has_keys(data: bytes) -> bool:
    # Most changes of topics read no records.
    from kcli.client.pipeline.decoding import FetchedBatch, split_batches

    return any(
        record.key is not None
        for header, batch in split_batches(memoryview(data))
        if not header.is_control
        for record in FetchedBatch("", 0, header, batch, header.base_offset).records()
    )


def _if_known(admin: Admin, read: Callable[[], Result]) -> Result | None:
    try:
        with request_trace.optional_requests(), admin.within(TIMEOUT_MS):
            return read()
    except ClusterChanged:
        raise
    except (Failure, Rejected):
        return None
