"""What deleting records frees on the brokers' disks, and which groups have not read those records.

All previews of a deletion share this: `delete-records`, `topics delete`, and a lower retention.
"""

from collections import defaultdict
from collections.abc import Collection, Mapping

from kcli.changes.effects import amounts, render, usage
from kcli.changes.effects.amounts import DoomedRecords, ReplicaSizes
from kcli.changes.optional_reads import Unknown, if_available
from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.results import successes

# A broker that is slow to report its disks must not hold up the prompt.
LOG_DIRS_TIMEOUT_MS = 2_000


def impact_lines(
    admin: Admin, doomed: Mapping[str, DoomedRecords], *, removes_topics: bool = False, is_bound: bool = False
) -> list[str]:
    """Return the preview's lines about disk space and groups. `doomed` has the topics that may lose records.

    removes_topics  whether whole logs are removed; otherwise brokers free only whole segments
    is_bound        whether compaction may have removed some of these records already
    """
    if not doomed:
        return []
    measured = [topic for topic, records in doomed.items() if records.ranges and not records.is_compacted]
    sizes = _replica_sizes(admin, measured) if measured else {}
    estimate = amounts.estimate(doomed, sizes)
    lines = render.freed_space(estimate, removes_topics=removes_topics) if measured else []
    if all(amounts.count(ranges) == 0 for ranges in estimate.ranges.values()):
        return lines
    groups = usage.group_offsets(admin, doomed)
    if isinstance(groups, Unknown):
        return [*lines, render.UNKNOWN_GROUPS]
    unread = {group: amounts.unread_records(offsets, estimate.ranges) for group, offsets in groups.offsets.items()}
    return lines + render.unread_records(
        unread, is_estimated=estimate.by_size, is_complete=groups.is_complete, is_bound=is_bound
    )


def _replica_sizes(admin: Admin, names: Collection[str]) -> ReplicaSizes:
    topics = if_available(admin, lambda: admin.describe_topics([*names]))
    sizes = dict[TopicPartition, dict[int, int | None]]()
    hosted = defaultdict[int, list[TopicPartition]](list)
    for topic in () if isinstance(topics, Unknown) else topics:
        for partition in topic.partitions:
            key = TopicPartition(topic.name, partition.id)
            sizes[key] = dict.fromkeys(partition.replicas)
            for broker in {*partition.replicas} - {*partition.offline}:
                hosted[broker].append(key)
    with admin.within(LOG_DIRS_TIMEOUT_MS):
        responses = if_available(admin, lambda: admin.describe_log_dirs([*hosted], partitions=hosted))
    for broker, directories in ({} if isinstance(responses, Unknown) else successes(responses)).items():
        for replica in (replica for directory in directories for replica in directory.replicas):
            if replica.topic_partition in sizes and not replica.future:
                sizes[replica.topic_partition][broker] = replica.size
    return sizes
