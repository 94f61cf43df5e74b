"""Compute the new offsets of consumer groups for the scenarios of --reset-offsets.

Source: KIP-122.
"""

from collections.abc import Iterable, Mapping
from typing import NamedTuple, Self

from kcli.client.model import TopicPartition
from kcli.client.model.groups import CommittedOffset, OffsetReset
from kcli.client.model.offsets import LogPosition
from kcli.errors import Failure, UsageError
from kcli.text import parse_timestamps as timestamps
from kcli.text.durations import duration_in_ms
from kcli.text.typed_timestamp import TypedTimestamp

SCENARIOS = (
    "to-offset", "to-earliest", "to-current", "to-latest", "by-duration", "to-datetime", "from-file", "shift-by"
)  # fmt: skip
Plan = dict[TopicPartition, int]


class ScenarioOptions(NamedTuple):
    """The --reset-offsets options that select the new offsets. A short form accepts informal times, too."""

    to_offset: int | None = None
    to_earliest: bool = False
    to_latest: bool = False
    to_datetime: str | None = None
    from_file: str | None = None
    to_current: bool = False
    shift_by: int | None = None
    by_duration: str | None = None
    accepts_informal_time: bool = False

    @property
    def is_relative(self) -> bool:
        """Whether the new offsets depend on the committed offsets (--to-current, --shift-by)."""
        return self.to_current or self.shift_by is not None

    def resolve_latest(self) -> Self:
        """Return the options with `--to-datetime latest` replaced by --to-latest."""
        is_latest = (self.to_datetime or "").strip().lower() == "latest"
        return self._replace(to_datetime=None, to_latest=True) if is_latest else self


def parse_datetime(text: str, now_ms: int, *, informal: bool = False) -> TypedTimestamp:
    """Parse the value of --to-datetime; if `informal`, also 07:00 or yesterday. Raises Failure with Kafka's message."""
    timestamp = timestamps.parse_timestamp(text, now_ms)
    if timestamp and (informal or not timestamp.is_informal):
        return timestamp
    time = text.partition("T")[2]
    if time:
        has_zone = any(sign in time for sign in "+-Z")
        error = f'Unparseable date: "{text}{"" if has_zone else "Z"}"'
    else:
        error = "Error parsing timestamp. It does not contain a 'T' according to ISO8601 format"
    raise Failure(f"java.text.ParseException: {error}", f"Write it as {timestamps.EXAMPLES}.")


def parse_duration(text: str) -> int:
    """Parse PnDTnHnMnS to milliseconds. Raises Failure with Kafka's message."""
    duration_ms = duration_in_ms(text)
    if duration_ms is None:
        raise Failure("Text cannot be parsed to a Duration", "Write it as P1D, PT6H, PT30M or P1DT12H30M.")
    return duration_ms


def limit_to_log(plan: Plan, starts: Plan, ends: Plan) -> tuple[Plan, dict[TopicPartition, str]]:
    """Clamp each offset to its partition's start and end; also return Kafka's message for each clamped offset."""
    limited: Plan = {}
    messages = {}
    for partition, offset in plan.items():
        start = starts[partition]
        end = ends[partition]
        limited[partition] = min(max(offset, start), end)
        if limited[partition] != offset:
            comparison = "higher than latest" if offset > end else "lower than earliest"
            messages[partition] = (
                f"New offset ({offset}) is {comparison} offset for topic partition {partition}. "
                f"Value will be set to {limited[partition]}."
            )
    return limited, messages


def shift_offsets(
    partitions: Iterable[TopicPartition], committed: Mapping[TopicPartition, CommittedOffset], by: int
) -> Plan:
    """Return the committed offsets shifted by `by`. Raises UsageError if a partition has no committed offset."""
    plan = {}
    for partition in partitions:
        if partition not in committed:
            name = str(partition)
            raise UsageError(f"Cannot shift offset for partition {name} since there is no current committed offset")
        plan[partition] = committed[partition].offset + by
    return plan


def offsets_at_time(positions: Mapping[TopicPartition, LogPosition], ends: Plan) -> tuple[Plan, list[TopicPartition]]:
    """Return the offsets for a reset to a timestamp, and the partitions that have no record at or after that time.

    These partitions are reset to their end offset.
    """
    without = [partition for partition, position in positions.items() if position.offset < 0 and partition in ends]
    plan = {partition: position.offset for partition, position in positions.items() if position.offset >= 0}
    return plan | {partition: ends[partition] for partition in without}, without


def skipped_records(
    plans: Mapping[str, Iterable[OffsetReset]], starts: Mapping[TopicPartition, int]
) -> dict[str, dict[TopicPartition, int]]:
    """Return how many records a reset would skip, by group and partition. Partitions that skip none are omitted."""
    skipped: dict[str, dict[TopicPartition, int]] = {}
    for group, resets in plans.items():
        for reset in resets:
            partition = TopicPartition(reset.topic, reset.partition)
            next_offset = max(starts.get(partition, reset.new_offset), reset.current.offset if reset.current else 0)
            if reset.new_offset > next_offset:
                skipped.setdefault(group, {})[partition] = reset.new_offset - next_offset
    return skipped


def offset_resets(plan: Plan, committed: Mapping[TopicPartition, CommittedOffset]) -> tuple[OffsetReset, ...]:
    return tuple(OffsetReset(*partition, committed.get(partition), plan[partition]) for partition in sorted(plan))
