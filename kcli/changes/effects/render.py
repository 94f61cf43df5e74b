"""The effects of a change on records, as the sentences of a preview."""

from collections.abc import Collection, Iterable, Mapping

from kcli.changes.effects.plan import Effect, Losses, total
from kcli.errors import few_of
from kcli.text.units import UNLIMITED_MS, count_of, format_config_duration

MAX_NAMED = 10  # topics in one line
# Counts are differences of offsets.
COUNT_NOTE = "Counts include transaction markers."
UNSEEN_TOPICS = "Topics that this user cannot see, or whose configs could not be read, may lose records."
MOVED_KEYS = (
    "Adding partitions maps most keys to a different partition, so consumers may receive a key's records out of "
    "order. Partitions cannot be removed."
)


def retention_lines(losses: Losses) -> list[str]:
    topics = losses.topics.values()
    lines = [_expiry_line(age_ms, expired) for age_ms, expired in losses.expired_by_age.items()]
    lines += [
        f"Brokers will delete the oldest records of partitions larger than {size} bytes." for size in losses.size_limits
    ]
    if compacted := [loss.records for loss in topics if loss.change.starts_compaction and loss.records != 0]:
        lines.append(
            "Compaction will keep only the latest record for each key, and delete records without a key"
            f"{_present_records(compacted)}."
        )
    if at_risk := [loss.records for loss in topics if loss.change.is_unknown and loss.records != 0]:
        lines.append(
            "The retention that will apply could not be read, so brokers may delete records"
            f"{_present_records(at_risk)}."
        )
    return [*lines, UNSEEN_TOPICS] if losses.has_unseen_topics else lines


def _expiry_line(age_ms: int, expired: int | None) -> str:
    if age_ms == UNLIMITED_MS:
        return "The retention time will be unlimited."
    return f"Brokers will delete records older than {format_config_duration(age_ms)}: {number(expired)} now."


def number(records: int | None) -> str:
    return "an unknown number" if records is None else str(records)


def _present_records(counts: Iterable[int | None]) -> str:
    records = total(counts)
    return "" if records is None else f": there are {records} now"


def lost_records(counts: Mapping[str, int | None]) -> list[str]:
    """Return the preview lines for deleting topics with these record counts."""
    known = sum(count for count in counts.values() if count is not None)
    lines = [f"This permanently deletes {count_of(known, 'record')}. {COUNT_NOTE}"] if known else []
    if uncounted := [name for name, count in counts.items() if count is None]:
        lines.append(f"The number of records in {few_of(uncounted, most=MAX_NAMED)} is unknown.")
    return lines


def consumers(groups: Collection[str], *, is_complete: bool) -> list[str]:
    """The groups that consume the affected topics. `is_complete` is whether the user could read all groups."""
    lines = [f"Consumed by {'group' if len(groups) == 1 else 'the groups'} {few_of(groups)}."] if groups else []
    if not is_complete:
        lines.append(f"{'Other groups' if groups else 'Groups'} that this user cannot see may consume these records.")
    return lines


def moved_keys(effects: Mapping[str, Effect]) -> list[str]:
    """Return the warning that adding partitions remaps keys, for topics whose records have or may have keys."""
    facts = []
    if keyed := [name for name, effect in effects.items() if effect is Effect.SOME]:
        facts.append(f"the records in {few_of(keyed, most=MAX_NAMED)} have keys")
    if unread := [name for name, effect in effects.items() if effect is Effect.UNKNOWN]:
        facts.append(f"the records in {few_of(unread, most=MAX_NAMED)} could not be read, and may have keys")
    return [f"Warning: {'; '.join(facts)}. {MOVED_KEYS}"] if facts else []
