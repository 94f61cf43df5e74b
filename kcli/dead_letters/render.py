"""The messages of `kcli dead-letters`, and its data for --output json."""

from collections import Counter
from collections.abc import Sequence
from typing import NamedTuple

from kcli.dead_letters.key_history import KeyChange
from kcli.dead_letters.plan import DeadLetterGroup
from kcli.errors import few_of
from kcli.report import Report, printable
from kcli.text.format_timestamps import format_utc
from kcli.text.joining import join_lines
from kcli.text.tables import labelled_lines
from kcli.text.units import count_of

# Limits of the text output.
MAX_SHOWN_GROUPS = 20
MAX_SHOWN_CHARACTERS = 200

MAX_LISTED = 1_000  # skipped records that are listed for each reason
UNKNOWN_HEADERS = "Some records have no known origin header. If you use a custom header, add --origin-header NAME."
CONTINUE = "Run the same command to replay the remaining records, without duplicates."
STARTS_OVER = "With --again, the next run starts from the first record."


class Example(NamedTuple):
    """The key and value of a sample dead-letter record, for display; decoded if they have a schema."""

    key: str | None
    value: str | None


class Reason(NamedTuple):
    """Why dead-letter records are not replayed. `code` is for scripts."""

    code: str
    text: str
    is_failure: bool = True


NO_ORIGIN = Reason("no-origin", "no known header contains the origin. For a custom header, add --origin-header NAME")
OWN_ORIGIN = Reason("bad-origin", "the origin is the dead letter topic itself")


def bad_origin(problem: str) -> Reason:
    return Reason("bad-origin", printable(problem))


def inherited_origin(origin: str, later_origin: str) -> Reason:
    return bad_origin(
        f"the headers may be inherited: this key and value were not found at their first origin, in {origin}. "
        f"Their last origin is {later_origin}. To send it to {origin} anyway: --overwrite"
    )


def no_original(origin: str, *, is_readable: bool) -> Reason:
    problem = (
        f"{origin} no longer has the original record, or the headers do not identify it"
        if is_readable
        else f"this user has no Read permission on {origin}"
    )
    return Reason("no-original", f"there is no value, and {problem}")


def younger_original(origin: str) -> Reason:
    problem = "is newer than the DLQ record: the topic may have been recreated"
    return Reason("no-original", f"there is no value, and the record at that offset of {origin} {problem}")


def unreadable(problem: str) -> Reason:
    return Reason("unreadable", problem)


def rejected(origin: str, problem: str) -> Reason:
    return Reason("refused", f"{origin} rejects the record. {printable(problem).rstrip('.')}")


def too_large(origin: str, max_bytes: int) -> Reason:
    return rejected(origin, f"Even compressed, it is larger than the topic's max.message.bytes, {max_bytes}")


def no_key(origin: str) -> Reason:
    return rejected(origin, "It has no key, and the topic is compacted")


def changed_key(origin: str, change: KeyChange | None) -> Reason:
    """A `change` of None is unknown. Only a certain change is no failure."""
    problem = {
        KeyChange.SUPERSEDED: "the key has a newer value there, or was deleted",
        KeyChange.GAP: "a gap in its offsets may have been a tombstone of the key",
        None: "cannot be read to check whether the key has a newer value",
    }[change]
    text = f"{origin} is compacted, and {problem}. To send it anyway: --overwrite"
    return Reason("superseded", text, is_failure=change != KeyChange.SUPERSEDED)


def maybe_compacted(origin: str) -> Reason:
    problem = f"this user has no DescribeConfigs permission to see whether {origin} is compacted"
    return Reason("superseded", f"the key may have a newer value, and {problem}. To send it anyway: --overwrite")


def too_many_attempts(limit: int) -> Reason:
    return Reason("max-attempts", f"replayed {count_of(limit, 'time')} or more already (--max-attempts)", False)


class ReplayResult:
    """What a replay has done so far.

    sent         acknowledged records by origin; in a dry run, the records that would be sent
    unconfirmed  records that were sent and not acknowledged
    unmatched    the number of dead-letter records read, if the options select none of them
    has_more     whether --max has ended the replay
    """

    def __init__(self, topic: str, *, dry_run: bool) -> None:
        self.topic = topic
        self.dry_run = dry_run
        self.sent = Counter[str]()
        self.left = Counter[Reason]()
        self.left_positions: dict[Reason, list[tuple[int, int]]] = {}
        self.replayed_before = self.unconfirmed = self.unmatched = 0
        self.has_more = False

    def leave(self, position: tuple[int, int], reason: Reason) -> None:
        self.left[reason] += 1
        if self.left[reason] <= MAX_LISTED:
            self.left_positions.setdefault(reason, []).append(position)


def summary_text(
    topic: str, groups: Sequence[DeadLetterGroup], examples: Sequence[Example], *, is_filtered: bool
) -> str:
    count = sum(group.count for group in groups)
    heading = f"{topic} has {count_of(count, 'matching dead letter' if is_filtered else 'dead letter')}.\n"
    if groups and not any(group.example.cause.format or group.example.cause.exception for group in groups):
        records = count_of(count, "matching record" if is_filtered else "record")
        heading = f"{topic} has {records} without the headers of dead letters. Is it a dead letter topic?\n"
    blocks = [_group_text(*pair) for pair in zip(groups[:MAX_SHOWN_GROUPS], examples, strict=False)]
    if hidden := groups[MAX_SHOWN_GROUPS:]:
        records_text = count_of(sum(group.count for group in hidden), "record")
        blocks.append(f"{records_text} in {len(hidden)} more groups: --output json shows all.\n")
    return "\n".join([heading, *blocks])


def _group_text(group: DeadLetterGroup, example: Example) -> str:
    dead_letter = group.example
    cause = group.example.cause
    position = f"partition {dead_letter.partition}, offset {dead_letter.record.offset}"
    if cause.partition is not None and cause.offset is not None:
        position += f"; from {cause.origin}-{cause.partition}, offset {cause.offset}"
    rows = {
        "stage": cause.stage,
        "failed in": cause.format and ": ".join(filter(None, (cause.format.name, few_of(sorted(group.consumers))))),
        "oldest": None if group.oldest_ms is None else format_utc(group.oldest_ms, "seconds"),
        "newest": None if group.newest_ms is None else format_utc(group.newest_ms, "seconds"),
        "replayed": f"{group.replayed}, from this machine" if group.replayed else None,
        "example": position,
        "  message": cause.message,
        "  key": example.key,
        "  value": example.value,
    }
    origin = cause.origin or "an unknown origin"
    exception = cause.exception or "unknown reason"
    lines = labelled_lines(f"{group.count} from ", f"{_shortened(origin)}: {_shortened(exception)}")
    for name, text in rows.items():
        lines += [] if text is None else labelled_lines(f"  {name:<11}", _shortened(text))
    return join_lines(lines)


def _shortened(text: str) -> str:
    """Truncate a string and escape its control characters, so that it fits on one line."""
    return printable(text[:MAX_SHOWN_CHARACTERS]) + ("..." if len(text) > MAX_SHOWN_CHARACTERS else "")


def summary_data(topic: str, groups: Sequence[DeadLetterGroup], examples: Sequence[Example]) -> dict[str, object]:
    entries = [_group_data(*pair) for pair in zip(groups, examples, strict=True)]
    return {"topic": topic, "count": sum(group.count for group in groups), "groups": entries}


def _group_data(group: DeadLetterGroup, example: Example) -> dict[str, object]:
    dead_letter = group.example
    cause = group.example.cause
    return {
        "origin": cause.origin,
        "exception": cause.exception,
        "stage": cause.stage,
        "cause": cause.id,
        "format": cause.format and cause.format.name,
        "consumers": sorted(group.consumers),
        "count": group.count,
        "replayed": group.replayed,
        "oldestMs": group.oldest_ms,
        "newestMs": group.newest_ms,
        "example": {
            "partition": dead_letter.partition,
            "offset": dead_letter.record.offset,
            "originPartition": cause.partition,
            "originOffset": cause.offset,
            "message": cause.message,
            "key": example.key,
            "value": example.value,
        },
    }


def replay_lines(result: ReplayResult) -> list[str]:
    verb = "Would replay" if result.dry_run else "Replayed"
    lines = [f"{verb} {count_of(count, 'record')} to {origin}." for origin, count in sorted(result.sent.items())]
    lines = lines or [f"{verb} no records."]
    if result.unmatched:
        records_text = count_of(result.unmatched, "record")
        lines.append(
            f"None of the {records_text} matches the options; without replay, kcli shows their origins and reasons."
        )
    if result.unconfirmed:
        lines.append(f"Up to {result.unconfirmed} more may have arrived.")
    if result.replayed_before:
        lines.append(f"Left out {count_of(result.replayed_before, 'record')} replayed before; --again sends them, too.")
    lines += [_left_line(result, reason) for reason in result.left if not reason.is_failure]
    return [*lines, "--max has ended the replay; more records are waiting."] if result.has_more else lines


def failure_lines(result: ReplayResult) -> list[str]:
    return [_left_line(result, reason) for reason in result.left if reason.is_failure]


def _left_line(result: ReplayResult, reason: Reason) -> str:
    positions = [f"{partition}/{offset}" for partition, offset in result.left_positions[reason][:10]]
    more = ", ..." if result.left[reason] > len(positions) else ""
    count = count_of(result.left[reason], "record")
    return f"Left {count} (partition/offset {', '.join(positions)}{more}): {reason.text}."


def replay_report(result: ReplayResult, *, error: str | None = None, exit_code: int = 0) -> Report:
    failures = failure_lines(result) + ([error] if error else [])
    data = {
        "topic": result.topic,
        "dryRun": result.dry_run,
        "replayed": [{"origin": origin, "count": count} for origin, count in sorted(result.sent.items())],
        "unconfirmed": result.unconfirmed,
        "replayedBefore": result.replayed_before,
        "more": result.has_more,
        "left": [
            {
                "reason": reason.code,
                "message": reason.text,
                "count": count,
                "letters": [{"partition": index, "offset": offset} for index, offset in result.left_positions[reason]],
            }
            for reason, count in result.left.items()
        ],
        "failed": failures,
    }
    text = join_lines(replay_lines(result))
    return Report(text, data, tuple(failures), exit_code=exit_code)
