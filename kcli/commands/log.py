"""kcli log: show how a record is found on disk, and compare the files of two replicas.

Both commands read log files written by kcli or Apache Kafka. They need no broker, but a broker may be running.
"""

import re
from typing import Any

import click

from kcli.clock import wall_clock_ms
from kcli.command_line import options
from kcli.command_line.option_types import DIRECTORY
from kcli.errors import Failure, UsageError
from kcli.logs import partition_directory, record_lookup, render, replica_comparison
from kcli.logs.replica_comparison import Comparison
from kcli.report import Report
from kcli.text import parse_timestamps as timestamps
from kcli.text.joining import join_lines

EXAMPLES = """
    kcli log explain orders-0 1234
    kcli log explain orders-0 @2026-01-31T12:00
    kcli log explain /var/lib/kafka/orders-0 1234
    kcli log diff /mnt/broker0/orders-0 /mnt/broker1/orders-0
"""
DIFFERENT = 2


@click.group(cls=options.ToolGroup, examples=EXAMPLES)
def command() -> None:
    """Trace an offset lookup on disk, or compare the logs of two replicas."""


@command.command(
    examples="""
    kcli log explain orders-0 1234
    kcli log explain orders-0 @2026-01-31T12:00 --dir /var/lib/kafka
    kcli log explain /var/lib/kafka/orders-0 1234 --output json
    """
)
@click.argument("partition", metavar="TOPIC-PARTITION")
@click.argument("place", metavar="OFFSET|@TIME")
@click.option(
    "--dir", "directory", type=DIRECTORY, help="The log directory. Default: the local cluster's log directories."
)
@options.output
def explain(partition: str, place: str, directory: str | None) -> Report:
    """Show the segment, index entry and batch that a broker uses to look up an offset or a timestamp.

    You can also specify the partition by the path of its directory.
    """
    offset, time_ms = _parse_position(place)
    path, *others = partition_directory.find_partition(partition, directory)
    segments = partition_directory.find_segments(path)
    lookup = (
        record_lookup.find_by_offset(segments, offset)
        if time_ms is None
        else record_lookup.find_by_time(segments, time_ms)
    )
    count = f"{len(segments)} segment{'s'[: len(segments) > 1]}"
    summary = f"{path} has {count}; the first one starts at offset {segments[0].base}."
    if others:
        summary += f" Other replicas are in {', '.join(others)}."
    data = {
        "directory": path,
        "steps": [step.data for step in lookup.steps],
        "result": lookup.result,
        "record": render.record_data(lookup.record) if lookup.record else None,
    }
    return Report(
        render.explanation(summary, lookup.steps, lookup.record, lookup.result), data, failed=lookup.record is None
    )


def _parse_position(text: str) -> tuple[int, int | None]:
    """Parse OFFSET or @TIME into (offset, None) or (0, timestamp in ms). Raises UsageError."""
    if text.startswith("@"):
        timestamp = timestamps.parse_timestamp(text[1:], wall_clock_ms())
        if timestamp is None:
            raise UsageError(f"'{text[1:]}' is not a time", f"Write it as @{timestamps.EXAMPLES}.")
        options.check_timestamp(text[1:], timestamp)
        return 0, timestamp.ms
    if not re.fullmatch(r"[0-9]{1,19}", text):
        raise UsageError(
            f"'{text}' is not an offset", "An offset is a number. Prefix a timestamp with @: @2026-01-31T12:00."
        )
    return int(text), None


@command.command(examples="kcli log diff /mnt/broker0/orders-0 /mnt/broker1/orders-0")
@click.argument("one", type=DIRECTORY, metavar="DIR")
@click.argument("other", type=DIRECTORY, metavar="DIR")
@options.output
def diff(one: str, other: str) -> Report:
    """Compare two replicas byte by byte over their common offsets, and show the first difference.

    The exit code is 2 if they differ. For compacted topics that is normal: brokers compact independently.
    """
    comparison = replica_comparison.compare_replicas(
        partition_directory.find_segments(one), partition_directory.find_segments(other)
    )
    if (
        comparison.start >= min(comparison.ends)
        and comparison.difference is None
        and comparison.ends[0] != comparison.ends[1]
    ):
        ends = f"{one} ends before offset {comparison.ends[0]}, {other} before {comparison.ends[1]}"
        raise Failure("They have no offset in common", f"{ends}; one of them begins at {comparison.start}.")
    data: dict[str, Any] = {
        "same": comparison.difference is None,
        "start": comparison.start,
        "sameUntil": comparison.same_until,
    }
    data["ends"] = list(comparison.ends)
    if comparison.difference:
        difference = comparison.difference
        data["difference"] = {
            "offset": difference.offset,
            "files": list(difference.files),
            "positions": list(difference.positions),
            "field": difference.field,
            "values": [render.short_value(value) for value in difference.values],
            "sound": list(difference.sound),
        }
    return Report(_difference((one, other), comparison), data, exit_code=DIFFERENT if comparison.difference else 0)


def _difference(paths: tuple[str, str], comparison: Comparison) -> str:
    lines = []
    if comparison.same_until > comparison.start:
        lines.append(f"The same bytes from offset {comparison.start} to {comparison.same_until - 1}.")
    if comparison.difference:
        difference = comparison.difference
        lines.append(f"They differ at offset {difference.offset}, in {difference.field}.")
        for file, position, value, sound in zip(
            difference.files, difference.positions, difference.values, difference.sound, strict=True
        ):
            corruption = "" if sound else " (damaged: the CRC of the batch does not match its bytes)"
            lines.append(f"  {file}, batch at position {position}: {render.short_value(value)}{corruption}")
    for path, end, other_end in zip(paths, comparison.ends, reversed(comparison.ends), strict=True):
        if end > other_end:
            lines.append(f"{path} continues to offset {end - 1}.")
    return join_lines(lines) or "Both are empty.\n"
