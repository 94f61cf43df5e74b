"""Queries the source cluster about the topics and groups to clone. Nothing here changes the source."""

from collections.abc import Callable, Collection, Mapping, Sequence
from typing import NamedTuple

from kcli import server_files
from kcli.client.admin import Admin
from kcli.client.model import INTERNAL_TOPICS, ConfigResource, Topic, TopicPartition
from kcli.client.model.groups import CommittedOffset
from kcli.clones import plan
from kcli.clones.plan import Clone, Request
from kcli.errors import BrokerError, Failure, few_of
from kcli.polling import Polling
from kcli.records.ranges.source import RangeSource
from kcli.text.spelling import did_you_mean
from kcli.waits import Wait
from kcli_protocol.errors import ErrorCode
from kcli_protocol.records import batch

ELECTION_WAIT_S = 5.0  # then a partition without a leader is left for a later run
RETRY_S = 0.25
GroupOffsets = Mapping[str, Mapping[TopicPartition, CommittedOffset]]


class Selection(NamedTuple):
    """The topics and consumer groups selected for cloning, as the source cluster describes them.

    topics     each topic's description; None if the source no longer has it
    requested  the topics that the user specified, directly or through a group
    """

    topics: Mapping[str, Topic | None]
    requested: Collection[str]
    groups: GroupOffsets


def select(admin: Admin, ranges: RangeSource, clone: Clone, request: Request) -> Selection:
    """Choose the topics and groups to clone. Raises Failure if a specified topic or group does not exist."""
    # Committed offsets are read before the log end offsets, so that no committed offset is beyond the end.
    groups = _committed_offsets(admin, list(dict.fromkeys((*clone.groups, *request.groups))))
    of_groups = sorted({topic for group in request.groups for topic, _ in groups[group]})
    requested = request.topics or [topic.name for topic in admin.describe_topics(of_groups)]  # some may be deleted
    if internal := INTERNAL_TOPICS.intersection(requested):
        raise Failure(
            f"{min(internal)} is an internal topic and cannot be cloned.",
            "To copy the offsets of a group: --group NAME",
        )
    ranges.partitions(requested)
    for group in request.groups:
        if not any(topic in requested for topic, _ in groups[group]):
            raise _no_offsets(admin, group, requested, groups[group])
    names = requested or list(clone.topics)
    described = {topic.name: topic for topic in _describe_after_elections(admin, names)}
    # From now on the reader fails if one of these topics is replaced.
    ranges.partitions(described)
    return Selection({name: described.get(name) for name in names}, requested, groups)


def _describe_after_elections(admin: Admin, names: Sequence[str]) -> Sequence[Topic]:
    polling = Polling(ELECTION_WAIT_S, RETRY_S)
    with Wait("the partitions of the source to get leaders"):
        while True:
            topics = admin.describe_topics(names)
            has_leaders = all(partition.leader is not None for topic in topics for partition in topic.partitions)
            if has_leaders or not polling.pause():
                return topics


def _committed_offsets(admin: Admin, groups: Sequence[str]) -> GroupOffsets:
    offsets = {}
    for group, result in (admin.list_group_offsets(groups) if groups else {}).items():
        if isinstance(result, BrokerError):
            raise BrokerError(result.code, f"The offsets of group {group} cannot be read: {result.message}")
        offsets[group] = result
    return offsets


def _no_offsets(admin: Admin, group: str, topics: Collection[str], offsets: Collection[TopicPartition]) -> Failure:
    if offsets and topics:
        own_topics = few_of(sorted({topic for topic, _ in offsets}))
        return Failure(
            f"Group {group} has no committed offsets in {few_of(topics)}.", f"It has offsets in {own_topics}."
        )
    others = [listing.id for listing in admin.list_groups({}) if listing.id != group]
    return Failure(f"Group {group} has no committed offsets at the source.", did_you_mean(group, others))


def local_configs(admin: Admin, topics: Sequence[str], notice: Callable[[str], None]) -> dict[str, dict[str, str]]:
    """Return the configs for the local copies of the source's topics.

    If they cannot be read, warn and use the defaults.
    """
    resources = [ConfigResource("topic", name) for name in topics]
    configs = {}
    rejected = {}
    for resource, result in (admin.describe_configs(resources, plan.COPIED_CONFIGS) if topics else {}).items():
        if isinstance(result, BrokerError):
            rejected[resource.name] = result
        configs[resource.name] = plan.local_configs(() if isinstance(result, BrokerError) else result)
        for name, value in list(configs[resource.name].items()):
            try:
                server_files.check_topic_configs({name: value})
            except Failure:  # other implementations of Kafka have further values
                notice(f"Skipped the config {name}={value} of {resource.name}: it is not valid here.")
                del configs[resource.name][name]
    if rejected:
        reason = next(iter(rejected.values())).message
        notice(f"Cannot read the configs of {few_of(rejected)}, so the clone uses the defaults: {reason}")
    return configs


def truncated_partitions(admin: Admin, last_records: Mapping[TopicPartition, tuple[int, int]]) -> set[TopicPartition]:
    """Return the partitions where the source has a different record at the last copied offset.

    This can happen after an unclean election.

    last_records  the offset and leader epoch of each partition's last copied record
    """
    places = [(partition, offset) for partition, (offset, _) in last_records.items()]
    truncated = set()
    for (partition, offset), data in (admin.read_records(places) if places else {}).items():
        if isinstance(data, BrokerError):
            # The record was deleted; a shorter log is detected by its end offset.
            if data.code != ErrorCode.OFFSET_OUT_OF_RANGE:
                raise BrokerError(data.code, f"{partition} cannot be read: {data.message}")
        elif len(data) >= batch.HEADER_SIZE:
            head = batch.header(data)
            is_same_offset = head.magic == batch.MAGIC and head.base_offset <= offset  # else it was compacted since
            if is_same_offset and head.partition_leader_epoch != last_records[partition][1]:
                truncated.add(partition)
    return truncated
