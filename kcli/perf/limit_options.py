"""The options for the time, throughput and limits of a run, which have the same units in all benchmarks."""

import re
from collections.abc import Callable
from contextlib import suppress
from math import isinf
from typing import NamedTuple

import click

from kcli.clock import wall_clock_ms
from kcli.command_line.option_types import DURATION_TEXT, RATE_TEXT, TIME, OptionType, RecordRate
from kcli.command_line.options import Decorator, check_timestamp, together
from kcli.errors import UsageError
from kcli.perf.limits import BYTES_PER_S, MISSED, Rate
from kcli.perf.model import Schedule
from kcli.text import quantities

NUMBER = r"[0-9]{1,15}(?:\.[0-9]{1,9})?"
HALF_DAY_MS = 43_200_000
RATE_HELP = "records per second, or bytes such as 20MB/s"


class Quantity(NamedTuple):
    """The value type of a command-line option, such as a duration.

    `kind` has its placeholder and units. `expected` describes valid values in error messages.
    """

    kind: OptionType
    parse: Callable[[str], object]
    expected: str

    def option(self, *names: str, help: str, default: str | None = None) -> Decorator:
        """Return a click option whose value is converted by `parse`; an invalid value raises UsageError."""

        def convert(text: str) -> object:
            try:
                return self.parse(text)
            except ValueError as error:
                raise UsageError(f"{names[0]}: '{text}' is not {self.expected}.") from error

        value_type = OptionType(self.kind.placeholder, convert, self.kind.units)
        return click.option(*names, type=value_type, default=default, help=help)


def _duration_ms(text: str) -> float:
    """Parse a duration into ms; a bare number is seconds. Raises ValueError for zero."""
    duration_ms = quantities.parse_duration_ms(f"{text}s" if re.fullmatch(NUMBER, text) else text)
    if not duration_ms:
        raise ValueError(text)
    return duration_ms


def _latency_ms(text: str) -> float:
    """Parse a latency into ms; a bare number is milliseconds, and unlike other durations may have a fraction."""
    match = re.fullmatch(f"({NUMBER}) *(?:ms)?", text.strip())
    return float(match[1] if match else quantities.parse_duration_ms(text))


def _rate(text: str) -> Rate:
    if "B" in text:
        rate = Rate(quantities.parse_rate(text), BYTES_PER_S)
    else:
        rate = Rate(float(quantities.plain_record_rate(text)))
    if not 0 < rate.amount <= quantities.MAX_LONG:
        raise ValueError(text)
    return rate


def _throughput(text: str) -> Rate:
    """Parse bytes per second, or records per second as a Java number (1000, 0.5, 1e3) other than NaN and Infinity."""
    if "B" in text:
        return _rate(text)
    if not re.fullmatch(r"[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?", text, re.ASCII) or isinf(float(text)):
        raise ValueError(text)
    return Rate(float(text))


DURATION = Quantity(DURATION_TEXT, _duration_ms, "a duration above zero, such as 30s or 5m")
LATENCY = Quantity(DURATION_TEXT, _latency_ms, "a latency, such as 50ms or 2s")
RATE = Quantity(RATE_TEXT, _rate, "a throughput above zero, such as 20000 (records per second) or 20MB/s")

min_rate = RATE.option(
    "--min-rate", help=f"Exit with {MISSED} if the throughput is lower: {RATE_HELP}. Kafka's MB/sec means MiB/s."
)


def limits(latency: str, run: str = "the run") -> Decorator:
    """Add --duration, --max-p99 and --min-rate. `latency` and `run` name their subjects in the help texts."""
    return together(
        DURATION.option("--duration", help=f"End {run} after this time, such as 60s, or after --num-records."),
        LATENCY.option("--max-p99", help=f"Exit with {MISSED} if the 99th percentile of {latency} is higher."),
        min_rate,
    )


def throughput(default: str) -> Decorator:
    help_text = f"The maximum throughput: {RATE_HELP}; -1: no limit. Default: {default}."
    return click.option("--throughput", type=RecordRate(_throughput, or_bytes=True), default=default, help=help_text)


def check_throughput(rate: Rate) -> None:
    if not rate.amount:
        raise UsageError("--throughput 0 would never send a record. Use -1 for no limit.")


start_and_warmup = together(
    click.option("--start-at", type=TIME, help="Connect, then start at this time, such as 12:00:00Z or +30s."),
    DURATION.option("--warmup-time", help="Also report the steady state, which begins after this time, such as 10s."),
)


class StartOptions(NamedTuple):
    """The values of --start-at and --warmup-time."""

    start_at: str | None
    warmup_time: float | None

    def schedule(self, duration_ms: float, interval_ms: float) -> Schedule:
        """Return the schedule of a run, and print how its start time was read. Raises Failure."""
        if self.warmup_time and self.warmup_time >= duration_ms:
            raise UsageError("--warmup-time must be shorter than --duration, which includes it.")
        start_at_ms = None if self.start_at is None else _start_time_ms(self.start_at)
        return Schedule(duration_ms, interval_ms, self.warmup_time, start_at_ms)


def _start_time_ms(text: str) -> int:
    from kcli.text.parse_timestamps import parse_timestamp  # few runs have a start time

    if text.startswith("+"):
        with suppress(ValueError):  # it is rejected below
            return wall_clock_ms() + min(round(quantities.parse_duration_ms(text[1:])), quantities.MAX_LONG // 2)
    # In other commands, a time of day is in the past. Here it is the nearest one.
    timestamp = parse_timestamp(text, wall_clock_ms() + (HALF_DAY_MS if re.match(r"\d+:", text) else 0))
    if timestamp is None:
        raise UsageError(f"--start-at: '{text}' is not a time, such as 2026-01-31T12:00:00Z, 12:00 (UTC) or +30s.")
    check_timestamp(text, timestamp, changes=True)
    return timestamp.ms
