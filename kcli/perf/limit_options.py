"""The options --duration, --max-p99 and --min-rate, which all measuring tools have. `Limits` gathers them."""

import re
from collections.abc import Callable
from typing import NamedTuple

import click

from kcli.command_line.options import Decorator, together
from kcli.errors import UsageError
from kcli.perf.limits import BYTES_PER_S, MISSED, Rate
from kcli.text import quantities

NUMBER = r"[0-9]{1,15}(?:\.[0-9]{1,9})?"
RATE_HELP = "records per second, or bytes such as 20MB/s"


class Quantity(NamedTuple):
    """The value type of a command-line option, such as a duration.

    `expected` describes valid values in error messages.
    """

    metavar: str
    parse: Callable[[str], object]
    expected: str

    def option(self, *names: str, help: str, default: str | None = None) -> Decorator:
        """Return a click option whose value is converted by `parse`; an invalid value raises UsageError."""

        def convert(text: str) -> object:
            try:
                return self.parse(text)
            except ValueError as error:
                raise UsageError(f"{names[0]}: '{text}' is not {self.expected}.") from error

        return click.option(*names, type=convert, metavar=self.metavar, default=default, help=help)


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


DURATION = Quantity("DURATION", _duration_ms, "a duration above zero, such as 30s or 5m")
LATENCY = Quantity("DURATION", _latency_ms, "a latency, such as 50ms or 2s")
RATE = Quantity("RATE", _rate, "a throughput above zero, such as 20000 (records per second) or 20MB/s")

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
