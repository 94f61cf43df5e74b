"""Find out which topics have been written to recently, and which are read by a group of any type."""

from collections.abc import Mapping, Sequence

from kcli.client.admin import Admin
from kcli.client.admin.time_lookup import MissedRecord, check_no_record, find_untimed
from kcli.client.model import Topic, TopicPartition
from kcli.client.model.groups import SHARE_TYPE, FailedItem
from kcli.client.model.results import successes
from kcli.client.transport import request_trace
from kcli.doctor.model import TopicUse
from kcli.errors import BrokerError
from kcli.groups import lookup
from kcli.groups.plan.groups import only_consumer_groups
from kcli.topics.plan.internal_topics import is_internal
from kcli_protocol.special_timestamps import EARLIEST, LATEST

Failed = dict[FailedItem, BrokerError]


def topic_use(admin: Admin, topics: Sequence[Topic], since_ms: int, failed: Failed) -> tuple[TopicUse, ...]:
    """Return whether each non-internal topic is written to and read. Topics with incomplete information are omitted."""
    group_errors: Failed = {}
    read_topics = _read_topics(admin, group_errors)
    failed |= group_errors
    if group_errors:
        return ()
    partitions = {
        topic.name: [TopicPartition(topic.name, partition.id) for partition in topic.partitions]
        for topic in topics
        if not is_internal(topic.name, flagged=topic.internal)
    }
    all_partitions = [tp for tps in partitions.values() for tp in tps]
    starts, ends, recent = (
        lookup.list_offsets(admin, all_partitions, time, failed) for time in (EARLIEST, LATEST, since_ms)
    )
    uses = [
        TopicUse(
            name,
            was_written=any(ends[tp] for tp in tps),
            has_records=any(starts[tp] < ends[tp] for tp in tps),
            has_recent_records=any(recent[tp] >= 0 for tp in tps),
            has_readers=name in read_topics,
        )
        for name, tps in partitions.items()
        if all(tp in starts and tp in ends and tp in recent for tp in tps)
    ]
    idle = {
        partition: ends[partition]
        for use in uses
        if not use.has_recent_records and not use.has_readers
        for partition in partitions[use.name]
        if starts[partition] < ends[partition]
    }
    doubted = _possibly_recent_topics(admin, idle, since_ms, failed)
    return tuple(use._replace(has_recent_records=True) if use.name in doubted else use for use in uses)


def _possibly_recent_topics(
    admin: Admin, ends: Mapping[TopicPartition, int], since_ms: int, failed: Failed
) -> set[str]:
    """Return the topics that may have recent records, although brokers have found none in these partitions.

    A record without a timestamp has no age, so a log that ends with one may be in use.
    """
    topics = set[str]()
    proven = []
    for partition, record in check_no_record(admin, dict.fromkeys(ends, since_ms), ends=ends, max_bytes=0).items():
        if isinstance(record, BrokerError) or record.untimed_offset is not None:
            topics.add(partition.topic)
        elif record.is_proven:  # otherwise the check has read the last batch already
            proven.append(partition)
        if isinstance(record, BrokerError) and not isinstance(record, MissedRecord):
            failed[partition] = record
    last_offsets = {partition: ends[partition] - 1 for partition in proven if partition.topic not in topics}
    with request_trace.optional_requests():
        untimed = successes(find_untimed(admin, last_offsets))
    return topics | {partition.topic for partition, is_untimed in untimed.items() if is_untimed}


def _read_topics(admin: Admin, failed: Failed) -> set[str]:
    """Return the topics for which any group has offsets, or which are assigned to a member of a consumer group."""
    groups = admin.list_groups(failed)
    shares = [group.id for group in groups if group.type == SHARE_TYPE]
    others = [group.id for group in groups if group.type != SHARE_TYPE]
    consumers = [group.id for group in only_consumer_groups(groups)]
    topics = set[str]()
    for group, offsets in (
        *(admin.list_share_group_offsets(shares) if shares else {}).items(),
        *(admin.list_group_offsets(others) if others else {}).items(),
    ):
        if isinstance(offsets, BrokerError):
            failed[group] = offsets
        else:
            topics.update(topic for topic, _ in offsets)
    for group, description in (admin.describe_groups(consumers) if consumers else {}).items():
        if isinstance(description, BrokerError):
            failed[group] = description
        else:
            topics.update(topic for member in description.members for topic, _ in member.assignment)
    return topics
