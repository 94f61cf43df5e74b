"""The committed offsets of consumer groups, and how long their oldest unread records have been waiting.

Most groups are always close to the end. Time indexes show which ones are not, and a record is read only for groups
that lag far behind, to get its age.
"""

from collections.abc import Iterable, Mapping

from kcli.client.admin import Admin
from kcli.client.admin.time_lookup import checked_offsets
from kcli.client.model import TopicPartition
from kcli.client.model.groups import CommittedOffset, FailedItem, Group
from kcli.client.model.results import broker_errors, successes
from kcli.doctor.model import GroupProgress, Snapshot, UnreadPartition
from kcli.doctor.plan.consumer_groups import CONSOLE_CONSUMER, OLD_MS
from kcli.errors import BrokerError
from kcli.groups import lookup, unread_records
from kcli.groups.lost_records import first_lost_offsets
from kcli.groups.plan.stuck import GroupOffsets
from kcli.groups.plan.unread_records import KnownLog, count_unread
from kcli.groups.stuck import stuck_partitions
from kcli_protocol.special_timestamps import EARLIEST, LATEST

MAX_PARTITIONS_READ = 200  # each response has up to 64 kB
Failed = dict[FailedItem, BrokerError]


def group_progress(admin: Admin, snapshot: Snapshot, failed: Failed) -> tuple[GroupProgress, ...]:
    names = [listing.id for listing in lookup.list_groups(admin, failed)]
    descriptions = admin.describe_groups(names) if names else {}
    groups = {name: group for name, group in descriptions.items() if not isinstance(group, BrokerError)}
    offset_results = admin.list_group_offsets(list(groups)) if groups else {}
    for errors in (descriptions, offset_results):
        failed.update({name: error for name, error in errors.items() if isinstance(error, BrokerError)})
    committed = {name: offsets for name, offsets in offset_results.items() if not isinstance(offsets, BrokerError)}
    partitions = sorted({partition for offsets in committed.values() for partition in offsets})
    end_positions = lookup.list_positions(admin, partitions, LATEST, failed)
    ends = {partition: position.offset for partition, position in end_positions.items()}
    commits = [commit for offsets in committed.values() for commit in offsets.items()]
    lost = first_lost_offsets(admin, commits, end_positions, failed)
    unread_partitions = _unread_partitions(admin, committed, ends, snapshot.now_ms, failed)
    progress = tuple(
        GroupProgress(
            name,
            groups[name].state,
            len(groups[name].members),
            {partition: committed.offset for partition, committed in offsets.items()},
            tuple(
                unread_partitions[partition, committed.offset]
                for partition, committed in sorted(offsets.items())
                if (partition, committed.offset) in unread_partitions
            ),
            diverged=tuple(partition for partition, commit in sorted(offsets.items()) if (partition, commit) in lost),
        )
        for name, offsets in sorted(committed.items())
    )
    stuck = stuck_partitions(admin, _offsets_over_time(progress, groups, snapshot), ends, snapshot.now_ms)
    return tuple(group._replace(stuck=stuck.get(group.group, ())) for group in progress)


def _offsets_over_time(
    groups: Iterable[GroupProgress], described: Mapping[str, Group], snapshot: Snapshot
) -> list[GroupOffsets]:
    """Return each group's committed offsets, both now and in the previous snapshot of the cluster.

    Console consumer groups without members are skipped.
    """
    previous = snapshot.earlier.previous or snapshot
    earlier = {group.group: group.committed for group in previous.groups or ()}
    watched_ms = snapshot.seen_ms - previous.seen_ms
    return [
        GroupOffsets(
            group.group, described[group.group].members, group.committed, earlier.get(group.group, {}), watched_ms
        )
        for group in groups
        if group.members or not CONSOLE_CONSUMER.fullmatch(group.group)
    ]


def _unread_partitions(
    admin: Admin,
    committed: Mapping[str, Mapping[TopicPartition, CommittedOffset]],
    ends: Mapping[TopicPartition, int],
    now_ms: int,
    failed: Failed,
) -> dict[tuple[TopicPartition, int], UnreadPartition]:
    """Describe the unread records after each committed offset, keyed by (partition, committed offset).

    Consumer groups that have committed the same offset share an entry.
    """
    positions: dict[TopicPartition, set[int]] = {}
    for offsets in committed.values():
        for partition, committed_offset in offsets.items():
            if committed_offset.offset < ends.get(partition, 0):
                positions.setdefault(partition, set()).add(committed_offset.offset)
    starts = lookup.list_offsets(admin, sorted(positions), EARLIEST, failed)
    first_recent = checked_offsets(admin, dict.fromkeys(sorted(starts), now_ms - OLD_MS))
    failed.update(broker_errors(first_recent).items())
    old_positions = {}
    for partition, recent in sorted(successes(first_recent).items()):
        end_of_old = ends[partition] if recent.offset < 0 else recent.offset  # -1: there is no recent record
        first_unread = {max(offset, starts[partition]) for offset in positions[partition]}
        old_positions[partition] = sorted(offset for offset in first_unread if offset < end_of_old)
    furthest_behind = sorted(
        (partition for partition, offsets in old_positions.items() if offsets),
        key=lambda partition: old_positions[partition][0] - ends[partition],
    )[:MAX_PARTITIONS_READ]
    to_read = {partition: old_positions[partition] for partition in furthest_behind}
    pieces_read = unread_records.read_pieces(admin, to_read, failed) if to_read else {}
    logs = {
        partition: KnownLog(starts[partition], ends[partition], pieces) for partition, pieces in pieces_read.items()
    }
    result = {}
    for partition, start in starts.items():
        for offset in positions[partition]:
            is_old = max(offset, start) in old_positions.get(partition, ())
            since_ms = count_unread(logs[partition], offset).since_ms if is_old and partition in logs else None
            result[partition, offset] = UnreadPartition(*partition, offset, start, ends[partition], is_old, since_ms)
    return result
