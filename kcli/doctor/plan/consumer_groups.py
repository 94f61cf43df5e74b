"""Checks of consumer groups: whether they make progress, and whether records are deleted before they are read."""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from math import ceil

from kcli.client.model import TopicPartition
from kcli.doctor.model import (
    CRITICAL,
    NOTE,
    SEVERITIES,
    WARNING,
    ByteSize,
    Count,
    Duration,
    Fact,
    Finding,
    GroupProgress,
    Name,
    Snapshot,
    Timestamp,
    UnreadPartition,
)
from kcli.doctor.plan.naming import alter_topic, names, partition_names
from kcli.groups.plan.stuck import StuckPartition
from kcli.groups.plan.unread_records import is_plausible
from kcli.groups.render import stuck as stuck_text

CONSOLE_CONSUMER = re.compile(r"console-consumer-\d+")  # the group of a console consumer without --group
REBALANCING = ("PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling")
OLD_MS = 600_000  # live consumers poll at least every five minutes (max.poll.interval.ms)
MIN_INTERVAL_MS = 10_000  # between two snapshots that are compared: consumers commit every 5 s by default
MAX_GROUPS = 10  # groups that get a separate finding; the rest are only counted
SOON = 0.2  # fraction of retention.ms or retention.bytes
HOUR_MS = 3_600_000
MAX_SOON_MS = 86_400_000


def groups(snapshot: Snapshot) -> Iterator[Finding]:
    rebalancing = [group for group in snapshot.groups or () if _is_stuck_in_rebalance(group, snapshot)]
    yield from (_rebalancing_group(group, snapshot) for group in rebalancing[:MAX_GROUPS])
    others = [group for group in snapshot.groups or () if group not in rebalancing]
    stuck = sorted((group for group in others if _stuck_partitions(group)), key=lambda group: not group.members)
    stuck = stuck[:MAX_GROUPS]
    for group in stuck:
        yield from _stuck_group(group, snapshot)
    yield from (_diverged_logs(group) for group in snapshot.groups or () if group.diverged)
    lagging = [group for group in others if group not in stuck and _is_lagging(group)]
    abandoned = [group.group for group in lagging if CONSOLE_CONSUMER.fullmatch(group.group) and not group.members]
    lagging = sorted((group for group in lagging if group.group not in abandoned), key=_by_age)
    yield from (_lagging_group(group, snapshot) for group in lagging[:MAX_GROUPS])
    if omitted := [group.group for group in lagging[MAX_GROUPS:]]:
        facts: dict[str, Fact] = {"count": len(omitted), "groups": names(omitted)}
        yield Finding(
            check="groups",
            severity=WARNING,
            message="Consumer lag also affects another {count group}: {groups}.",
            facts=facts,
            advice=None,
            commands=(("lag",),),
        )
    if abandoned:
        options = [word for name in abandoned[:MAX_GROUPS] for word in ("--group", name)]
        facts = {"count": len(abandoned), "groups": names(abandoned)}
        message = "Console consumers have left {count group} behind: {groups}."
        yield Finding(
            check="groups",
            severity=NOTE,
            message=message,
            facts=facts,
            advice="To delete them:",
            commands=(("consumer-groups", "--delete", *options),),
        )


def _rebalancing_group(group: GroupProgress, snapshot: Snapshot) -> Finding:
    previous = snapshot.earlier.previous
    facts: dict[str, Fact] = {
        "group": Name(group.group),
        "lag": _lag(group),
        "apart": Duration(snapshot.seen_ms - previous.seen_ms if previous else 0),
    }
    message = "Group {group} has been rebalancing for {apart} and cannot consume until that finishes"
    message += "; its lag is {lag record}." if group.unread else "."
    advice = "A rebalance waits up to max.poll.interval.ms for members that are too busy to poll. To list the members:"
    return Finding(
        check="groups",
        severity=WARNING,
        message=message,
        facts=facts,
        advice=advice,
        commands=(_describe_members(group),),
    )


def _diverged_logs(group: GroupProgress) -> Finding:
    """The finding is tentative, because a wrong leader epoch looks the same as a loss."""
    return Finding(
        check="groups",
        severity=NOTE,
        message="Group {group} may have missed records that replaced lost ones before its offset: {partitions}.",
        facts={"group": Name(group.group), "partitions": partition_names(group.diverged)},
        advice="A client that commits wrong leader epochs looks the same. To see where the logs diverged:",
        commands=(("groups", "describe", "--group", group.group),),
        is_tentative=True,
    )


def _stuck_partitions(group: GroupProgress) -> list[StuckPartition]:
    partitions = [stuck for stuck in group.stuck if not stuck.is_only_stopped]
    return stuck_text.once_for_each_member(partitions)[: stuck_text.MAX_SHOWN]


def _stuck_group(group: GroupProgress, snapshot: Snapshot) -> Iterator[Finding]:
    """Yield a finding for each partition in which the group is stuck.

    If the group also lags, these findings explain the lag, and are at least as severe as the lag finding.
    """
    lag_severity = _lagging_group(group, snapshot).severity if _is_lagging(group) else None
    for finding in map(_stuck_partition, _stuck_partitions(group)):
        if lag_severity is None:
            yield finding
        else:
            severity = min(finding.severity, lag_severity, key=SEVERITIES.index)
            yield finding._replace(severity=severity, is_tentative=False)


def _stuck_partition(stuck: StuckPartition) -> Finding:
    """Return the finding for a stuck partition. It is tentative if the cause is a long transaction or only a guess."""
    place = stuck.place
    (topic, index) = stuck.place.partition
    facts: dict[str, Fact] = {
        "group": Name(place.group),
        "partition": Name(f"{topic}-{index}"),
        "offset": place.offset,
        "lag": Count(place.lag),
        "cause": stuck_text.cause_name(stuck),
    }
    is_odd = stuck.is_certain and stuck.difference is not None
    is_alarm = is_odd or (place.members > 0 and place.is_proven and not stuck.is_blocked)
    severity = CRITICAL if is_odd and place.members else WARNING if is_alarm or stuck.is_blocked else NOTE
    if stuck.stuck_member:
        facts["member"] = Name(stuck_text.member_name(stuck.stuck_member))
        message = stuck_text.member_message(stuck, "{group}", "{member}")
    else:
        message = stuck_text.message(stuck, "{group}", "{partition}", "{lag}")
    return Finding("groups", severity, message, facts, *stuck_text.remedy(stuck), is_tentative=not is_alarm)


def _lagging_group(group: GroupProgress, snapshot: Snapshot) -> Finding:
    since_ms = _oldest_unread_ms(group)
    facts: dict[str, Fact] = {
        "group": Name(group.group),
        "lag": _lag(group),
        "behind": Duration(OLD_MS if since_ms is None else snapshot.now_ms - since_ms),
    }
    lag = "a lag of {lag record}; the oldest has been waiting for "
    lag += "{behind}." if since_ms is not None else "more than {behind}."
    older = _same_group(group, snapshot, snapshot.earlier.older)
    watch_lag = ("lag", "--group", group.group, "--interval", "10")
    if older and _has_advanced(group, older):  # consumers that are not members may commit, too
        message = f"Group {{group}} has {lag}"
        return Finding(
            check="groups",
            severity=WARNING,
            message=message,
            facts=facts,
            advice="It is making progress. To see whether it is catching up:",
            commands=(watch_lag,),
        )
    if not group.members:
        message = f"Group {{group}} has no members and {lag}"
        command = ("lag", "--group", group.group, "--partitions")
        return Finding(
            check="groups",
            severity=WARNING,
            message=message,
            facts=facts,
            advice="Start its consumers. To see its offsets:",
            commands=(command,),
        )
    if older and older.committed == group.committed:
        message = f"Group {{group}} is making no progress and has {lag}"
        advice = "Its members are not committing offsets. Check their logs. To list them:"
        return Finding(
            check="groups",
            severity=CRITICAL,
            message=message,
            facts=facts,
            advice=advice,
            commands=(_describe_members(group),),
        )
    message = f"Group {{group}} has {lag}"
    return Finding(
        check="groups",
        severity=WARNING,
        message=message,
        facts=facts,
        advice="To see whether it is catching up:",
        commands=(watch_lag,),
    )


def _has_advanced(group: GroupProgress, older: GroupProgress) -> bool:
    """Return whether a group's offsets have moved forward. An offset that was rewound, lost or found is no progress."""
    partitions = group.committed.keys() & older.committed.keys()
    steps = [group.committed[partition] - older.committed[partition] for partition in partitions]
    return any(steps) and min(steps) >= 0


def _describe_members(group: GroupProgress) -> tuple[str, ...]:
    return "consumer-groups", "--describe", "--members", "--verbose", "--group", group.group


def _lag(group: GroupProgress) -> int:
    return sum(unread.end - max(unread.start, unread.committed) for unread in group.unread)


def _is_lagging(group: GroupProgress) -> bool:
    return any(map(_is_old, group.unread))


def _is_old(unread: UnreadPartition) -> bool:
    """Return whether a group's oldest unconsumed record in this partition has been waiting a long time.

    False if the record's timestamp is implausible, which the `retention` check reports instead.
    """
    return unread.is_old and (unread.since_ms is None or is_plausible(unread.since_ms))


def _by_age(group: GroupProgress) -> tuple[bool, int, str]:
    since_ms = _oldest_unread_ms(group)
    return since_ms is None, since_ms or 0, group.group


def _oldest_unread_ms(group: GroupProgress) -> int | None:
    """Return the timestamp of the group's oldest unread record, or None if the doctor did not fetch that record."""
    return min(
        (unread.since_ms for unread in group.unread if unread.since_ms is not None and _is_old(unread)), default=None
    )


def _same_group(group: GroupProgress, snapshot: Snapshot, earlier: Snapshot | None) -> GroupProgress | None:
    """Return the group's state in an earlier snapshot; None if the group is missing or the snapshot is too recent."""
    if earlier is None or earlier.groups is None or snapshot.seen_ms - earlier.seen_ms < MIN_INTERVAL_MS:
        return None
    return next((candidate for candidate in earlier.groups if candidate.group == group.group), None)


def _is_stuck_in_rebalance(group: GroupProgress, snapshot: Snapshot) -> bool:
    """Return whether the group is rebalancing in both snapshots and, despite lag, committed nothing in between."""
    previous = _same_group(group, snapshot, snapshot.earlier.previous)
    if previous is None or previous.state not in REBALANCING or group.state not in REBALANCING:
        return False
    may_have_unread = bool(group.unread) or not group.committed  # without committed offsets the lag is unknown
    return may_have_unread and previous.committed == group.committed


def retention(snapshot: Snapshot) -> Iterator[Finding]:
    """Report unread records that retention has deleted or will soon delete, except in compact-only topics."""
    yield from _wrong_timestamps(snapshot)
    sizes = _partition_sizes(snapshot)
    for group, unread_partitions in _deletable_backlogs(snapshot):
        yield from _lost_records(group, unread_partitions, snapshot)
        if finding := _expiring_records(group, unread_partitions, snapshot) or _displaced_records(
            group, unread_partitions, snapshot, sizes
        ):
            yield finding


def missed_records(snapshot: Snapshot) -> Iterator[Finding]:
    """Report the records that groups have missed, for `doctor groups` without the check `retention`."""
    for group, unread_partitions in _deletable_backlogs(snapshot):
        yield from (finding._replace(check="groups") for finding in _lost_records(group, unread_partitions, snapshot))


def _deletable_backlogs(snapshot: Snapshot) -> Iterator[tuple[GroupProgress, list[UnreadPartition]]]:
    for group in snapshot.groups or ():
        if not CONSOLE_CONSUMER.fullmatch(group.group):
            yield group, [unread for unread in group.unread if _cleanup_policy(snapshot, unread.topic) != "compact"]


def _wrong_timestamps(snapshot: Snapshot) -> Iterator[Finding]:
    """Report topics in which a group's oldest unread record has an implausible timestamp."""
    newest: dict[str, int] = defaultdict(int)
    for unread in (unread for group in snapshot.groups or () for unread in group.unread):
        if unread.since_ms is not None and not is_plausible(unread.since_ms):
            newest[unread.topic] = max(unread.since_ms, newest[unread.topic])
    if newest:
        is_deleted = any(
            _cleanup_policy(snapshot, topic) != "compact" for topic in newest if topic in snapshot.topic_configs
        )
        facts: dict[str, Fact] = {"topics": names(sorted(newest)), "at": Timestamp(max(newest.values()))}
        message = "Records have wrong timestamps, such as {at}: {topics}."
        message += " Retention deletes them within minutes." if is_deleted else ""
        advice = "Their producers send seconds, but Kafka expects milliseconds. "
        advice += "Until they are fixed, let the brokers set the timestamps:"
        change = ("--add-config", "message.timestamp.type=LogAppendTime")
        commands = tuple(alter_topic(topic, *change) for topic in sorted(newest))
        yield Finding(
            check="retention",
            severity=CRITICAL if is_deleted else WARNING,
            message=message,
            facts=facts,
            advice=advice,
            commands=commands,
        )


def _lost_records(
    group: GroupProgress, unread_partitions: Iterable[UnreadPartition], snapshot: Snapshot
) -> Iterator[Finding]:
    lost = [unread for unread in unread_partitions if unread.committed < unread.start]
    if lost and snapshot.topics is not None:
        facts: dict[str, Fact] = {
            "group": Name(group.group),
            "count": sum(unread.start - unread.committed for unread in lost),
            "partitions": partition_names(TopicPartition(unread.topic, unread.partition) for unread in lost),
        }
        message = "Group {group} missed {count record}, deleted before they were consumed: {partitions}."
        advice = "Raise retention.ms or retention.bytes to cover the longest expected consumer downtime."
        yield Finding("retention", CRITICAL if group.members else WARNING, message, facts, advice)


def _expiring_records(
    group: GroupProgress, unread_partitions: Iterable[UnreadPartition], snapshot: Snapshot
) -> Finding | None:
    """Return a finding if unread records will soon exceed retention.ms."""
    expiring = []
    for unread in unread_partitions:
        retention_ms = _limit(snapshot, unread.topic, "retention.ms")
        if (
            retention_ms is None
            or unread.since_ms is None
            or not is_plausible(unread.since_ms)
            or unread.committed < unread.start
        ):
            continue
        deleted_at_ms = unread.since_ms + retention_ms
        if deleted_at_ms - snapshot.now_ms < min(SOON * retention_ms, MAX_SOON_MS):
            expiring.append((deleted_at_ms, unread.topic, retention_ms))
    if not expiring:
        return None
    deleted_at_ms, topic, retention_ms = min(expiring)
    facts: dict[str, Fact] = {"group": Name(group.group), "topic": Name(topic), "at": Timestamp(deleted_at_ms)}
    facts["left"] = Duration(max(0, deleted_at_ms - snapshot.now_ms))
    message = "Records in {topic} that group {group} has not consumed will be deleted in {left}, at {at}."
    if deleted_at_ms <= snapshot.now_ms:
        message = (
            "Records in {topic} that group {group} has not consumed are past their retention and may be deleted "
            "at any time."
        )
    advice = f"{('Speed up' if group.members else 'Start')} its consumers, or increase the retention:"
    age_ms = snapshot.now_ms - deleted_at_ms + retention_ms
    hours = ceil(2 * max(retention_ms, age_ms) / HOUR_MS)
    command = alter_topic(topic, "--add-config", f"retention.ms={hours * HOUR_MS}")
    return Finding(
        check="retention", severity=CRITICAL, message=message, facts=facts, advice=advice, commands=(command,)
    )


def _displaced_records(
    group: GroupProgress,
    unread_partitions: Iterable[UnreadPartition],
    snapshot: Snapshot,
    sizes: Mapping[TopicPartition, int],
) -> Finding | None:
    """Return a warning if a partition is close to deleting the group's unread records due to retention.bytes."""
    nearly_full = []
    for unread in unread_partitions:
        partition = TopicPartition(unread.topic, unread.partition)
        limit = _limit(snapshot, unread.topic, "retention.bytes")
        if limit is not None and partition in sizes and unread.start <= unread.committed < unread.end:
            bytes_left = limit - sizes[partition] * (unread.end - unread.committed) // (unread.end - unread.start)
            if bytes_left < SOON * limit:
                nearly_full.append((max(0, bytes_left), partition))
    if not nearly_full:
        return None
    bytes_left, (topic, index) = min(nearly_full)
    facts: dict[str, Fact] = {
        "group": Name(group.group),
        "partition": Name(f"{topic}-{index}"),
        "left": ByteSize(bytes_left),
    }
    message = (
        "Records that group {group} has not consumed will be deleted once another {left} is produced to {partition}."
    )
    if not bytes_left:
        message = (
            "Records in {partition} that group {group} has not consumed exceed retention.bytes and may be deleted "
            "at any time."
        )
    return Finding("retention", WARNING, message, facts, "Start its consumers, or raise retention.bytes.")


def _partition_sizes(snapshot: Snapshot) -> dict[TopicPartition, int]:
    """Return the size of each partition's largest replica, in bytes."""
    sizes: dict[TopicPartition, int] = {}
    for directories in snapshot.directories.values():
        for replica in (replica for directory in directories for replica in directory.replicas):
            partition = TopicPartition(replica.topic, replica.partition)
            sizes[partition] = max(replica.size, sizes.get(partition, 0))
    return sizes


def _cleanup_policy(snapshot: Snapshot, topic: str) -> str | None:
    return snapshot.topic_configs.get(topic, {}).get("cleanup.policy")


def _limit(snapshot: Snapshot, topic: str, config: str) -> int | None:
    """Return a topic's retention.ms or retention.bytes; None if it is unlimited or unknown."""
    value = int(snapshot.topic_configs.get(topic, {}).get(config) or -1)
    return None if value < 0 else value
