"""The effects of a change on records, as the sentences of a preview."""

from collections.abc import Collection, Iterable, Mapping

from kcli.changes.effects import amounts
from kcli.changes.effects.plan import KEEPS_ALL, Effect, Losses, MoveLosses, total
from kcli.errors import few_of
from kcli.report import printable
from kcli.text.units import UNLIMITED_MS, brokers_text, count_of, format_config_duration, format_size

MAX_NAMED = 10  # topics in one line
MAX_GROUP_LINES = 15
# Counts are differences of offsets.
COUNT_NOTE = "Counts include transaction markers."
COMPACTED_COUNT_NOTE = "Counts include transaction markers, and records that compaction may have removed."
UNSEEN_TOPICS = "Topics that this user cannot see, or whose configs could not be read, may lose records."
UNKNOWN_GROUPS = "Could not determine which groups consume these records."
WHOLE_SEGMENTS = (
    "Only whole segments are deleted, so some of these records may stay.",
    "To delete up to an exact time or offset, use 'kcli delete-records'.",
)
MOVED_KEYS = (
    "Adding partitions maps most keys to a different partition, so consumers may receive a key's records out of "
    "order. Partitions cannot be removed."
)


def retention_lines(losses: Losses) -> list[str]:
    topics = losses.topics.values()
    lines = _limit_lines(losses)
    if any(
        loss.change.limits.bytes is not None or (loss.change.limits.ms is not None and loss.expired != 0)
        for loss in topics
    ):
        lines += WHOLE_SEGMENTS
    lines += no_effect(losses.compacted_only)
    lines += _compaction_lines(losses)
    if at_risk := [loss.records for loss in topics if loss.change.is_unknown and loss.records != 0]:
        lines.append(
            "The retention that will apply could not be read, so brokers may delete records."
            f"{_present_records(at_risk)}"
        )
    return [*lines, UNSEEN_TOPICS] if losses.has_unseen_topics else lines


def move_warnings(moved: MoveLosses) -> list[str]:
    """Return the warnings about a reassignment to brokers that keep fewer records, or that may."""
    topics = moved.losses.topics
    warnings = []
    if effects := [*_limit_lines(moved.losses), *_compaction_lines(moved.losses)]:
        names = [name for name, loss in topics.items() if loss.change._replace(is_unknown=False) != KEEPS_ALL]
        warnings.append(
            f"{few_of(names)} would inherit a shorter retention on {brokers_text(moved.stricter_brokers)}. "
            f"{' '.join(effects)} To keep the records, set the topic's own retention first."
        )
    if names := [name for name, loss in topics.items() if loss.change.is_unknown and loss.records != 0]:
        warnings.append(
            f"the default retention of {brokers_text(moved.unread_brokers)} could not be read, "
            f"so the new replicas of {few_of(names)} may keep fewer records"
        )
    return warnings


def _limit_lines(losses: Losses) -> list[str]:
    lines = [_expiry_line(age_ms, expired) for age_ms, expired in losses.expired_by_age.items()]
    return lines + [
        f"Brokers will delete the oldest records of partitions larger than {size} bytes." for size in losses.size_limits
    ]


def _compaction_lines(losses: Losses) -> list[str]:
    counts = [loss.records for loss in losses.topics.values() if loss.change.starts_compaction and loss.records != 0]
    if not counts:
        return []
    line = "Compaction will keep only the latest record for each key, and delete records without a key."
    return [f"{line}{_present_records(counts)}"]


def _expiry_line(age_ms: int, expired: int | None) -> str:
    if age_ms == UNLIMITED_MS:
        return "The retention time will be unlimited."
    return f"Brokers will delete records older than {format_config_duration(age_ms)}: {up_to(expired)} now."


def no_effect(compacted: Collection[str]) -> list[str]:
    """Return the note that a new retention does nothing to these topics, which are only compacted."""
    if not compacted:
        return []
    names = few_of(compacted, most=MAX_NAMED)
    return [f"The retention has no effect on {names}, because cleanup.policy is compact, without delete."]


def up_to(expired: int | None) -> str:
    """Word the number of expired records as an upper limit, because brokers delete only whole segments."""
    if expired is None:
        return "an unknown number"
    return f"up to {expired}" if expired else "0"


def _present_records(counts: Iterable[int | None]) -> str:
    records = total(counts)
    return "" if records is None else f" The total is now {count_of(records, 'record')}."


def lost_records(counts: Mapping[str, int | None], *, is_bound: bool) -> list[str]:
    """Return the preview lines for deleting topics with these record counts."""
    known = sum(count for count in counts.values() if count is not None)
    amount = f"{'up to ' if is_bound else ''}{count_of(known, 'record')}"
    lines = [f"This permanently deletes {amount}. {COMPACTED_COUNT_NOTE if is_bound else COUNT_NOTE}"] if known else []
    if uncounted := [name for name, count in counts.items() if count is None]:
        lines.append(f"The number of records in {few_of(uncounted, most=MAX_NAMED)} is unknown.")
    return lines


def freed_space(estimate: amounts.Estimate, *, removes_topics: bool) -> list[str]:
    """Return the lines about the disk space that a deletion frees, and about the records beyond a size limit."""
    lines = []
    if estimate.by_size and (records := total(map(amounts.count, estimate.ranges.values()))) is not None:
        if not records:
            return ["No partition is larger than that now."]
        lines.append(f"In all, up to about {count_of(records, 'record')} will be deleted now.")
    if estimate.freed_bytes is None:
        return [*lines, "The disk space that this frees is unknown."]
    size = f"{'about' if removes_topics else 'up to about'} {format_size(estimate.freed_bytes)}"
    if estimate.is_partial:
        return [*lines, f"This frees {size} on some replicas. For the others, the amount is unknown."]
    return [*lines, f"This frees {size} on all replicas together."]


def unread_records(
    unread: Mapping[str, int | None], *, is_estimated: bool, is_complete: bool, is_bound: bool = False
) -> list[str]:
    """Return how many of the lost records each group has not read, the largest number first. None is unknown."""
    behind = sorted(((count, group) for group, count in unread.items() if count), key=lambda pair: -pair[0])
    about = ("up to " if is_bound else "") + ("about " if is_estimated else "")
    lines = [f"Group {printable(group)} has not read {about}{count} of these records." for count, group in behind]
    if others := [group for _, group in behind[MAX_GROUP_LINES:]]:
        lines[MAX_GROUP_LINES:] = [f"{_groups_have(others)} not read some of them either."]
    if unknown := [group for group, count in unread.items() if count is None]:
        lines.append(f"{_groups_have(unknown)} offsets there, but the number of unread records is unknown.")
    if done := [group for group, count in unread.items() if count == 0]:
        lines.append(f"{_groups_have(done)} {'probably ' if is_estimated else ''}read all of these records.")
    return lines if is_complete else [*lines, _unseen_groups(unread)]


def consumers(groups: Collection[str], *, is_complete: bool) -> list[str]:
    """The groups that consume the affected topics. `is_complete` is whether the user could read all groups."""
    lines = [f"{_groups_have(groups)} committed offsets there."] if groups else []
    return lines if is_complete else [*lines, _unseen_groups(groups)]


def _groups_have(groups: Collection[str]) -> str:
    names = printable(few_of(groups))
    return f"Group {names} has" if len(groups) == 1 else f"The groups {names} have"


def _unseen_groups(seen: Collection[str]) -> str:
    return f"{'Other groups' if seen else 'Groups'} that this user cannot see may consume these records."


def moved_keys(effects: Mapping[str, Effect]) -> list[str]:
    """Return the warning that adding partitions remaps keys, for topics whose records have or may have keys."""
    facts = []
    if keyed := [name for name, effect in effects.items() if effect is Effect.SOME]:
        facts.append(f"the records in {few_of(keyed, most=MAX_NAMED)} have keys")
    if unread := [name for name, effect in effects.items() if effect is Effect.UNKNOWN]:
        facts.append(f"the records in {few_of(unread, most=MAX_NAMED)} could not be read, and may have keys")
    return [f"Warning: {'; '.join(facts)}. {MOVED_KEYS}"] if facts else []
