"""Find out which topics have been written lately, and which ones groups of any kind read."""

from collections.abc import Sequence

from kcli.client.admin import Admin
from kcli.client.model import Topic, TopicPartition
from kcli.client.model.groups import SHARE_TYPE, FailedItem
from kcli.doctor.model import TopicUse
from kcli.errors import Refused
from kcli.groups import lookup
from kcli.groups.plan.groups import only_consumer_groups
from kcli.topics.plan.internal_topics import is_internal
from kcli_protocol.special_timestamps import EARLIEST, LATEST

Failed = dict[FailedItem, Refused]


def topic_use(admin: Admin, topics: Sequence[Topic], since_ms: int, failed: Failed) -> tuple[TopicUse, ...]:
    """The use of the topics that are not internal, and about which everything could be read."""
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
    all_keys = [key for keys in partitions.values() for key in keys]
    starts, ends, recent = (lookup.list_offsets(admin, all_keys, time, failed) for time in (EARLIEST, LATEST, since_ms))
    return tuple(
        TopicUse(
            name,
            was_written=any(ends[key] for key in keys),
            has_records=any(starts[key] < ends[key] for key in keys),
            has_recent_records=any(recent[key] >= 0 for key in keys),
            has_readers=name in read_topics,
        )
        for name, keys in partitions.items()
        if all(key in starts and key in ends and key in recent for key in keys)
    )


def _read_topics(admin: Admin, failed: Failed) -> set[str]:
    """The topics for which a group has offsets, or which are assigned to a consumer that has committed none."""
    groups = admin.list_groups(failed)
    shares = [group.id for group in groups if group.type == SHARE_TYPE]
    others = [group.id for group in groups if group.type != SHARE_TYPE]
    consumers = [group.id for group in only_consumer_groups(groups)]
    topics = set[str]()
    for group, offsets in (
        *(admin.list_share_group_offsets(shares) if shares else {}).items(),
        *(admin.list_group_offsets(others) if others else {}).items(),
    ):
        if isinstance(offsets, Refused):
            failed[group] = offsets
        else:
            topics.update(topic for topic, _ in offsets)
    for group, description in (admin.describe_groups(consumers) if consumers else {}).items():
        if isinstance(description, Refused):
            failed[group] = description
        else:
            topics.update(topic for member in description.members for topic, _ in member.assignment)
    return topics
