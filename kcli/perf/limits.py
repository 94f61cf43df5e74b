"""What a run has to achieve (--max-p99, --min-rate), and whether it did."""

from collections.abc import Sequence
from math import inf
from typing import Any, NamedTuple

from kcli.perf.model import Latencies, per_second
from kcli.report import Report
from kcli.text.units import format_size

MISSED = 2
# The number of records of a run that is limited only by its duration.
ENDLESS = 1 << 62
RECORDS_PER_S = "records/s"
BYTES_PER_S = "bytes/s"


class Rate(NamedTuple):
    """A throughput from the command line, such as --min-rate, in either records or bytes per second."""

    amount: float
    unit: str = RECORDS_PER_S

    def records_per_s(self, record_size: float) -> float:
        return self.amount / max(record_size, 1) if self.unit == BYTES_PER_S else self.amount


class CheckedLimit(NamedTuple):
    """The result of comparing a benchmark with --max-p99 or --min-rate. If `measured` is None, the limit is not met."""

    option: str
    unit: str
    limit: float
    measured: float | None
    met: bool

    @property
    def complaint(self) -> str:
        subject, side = ("The 99th percentile", "above") if self.unit == "ms" else ("The throughput", "below")
        limit = f"--{self.option} {format_amount(self.limit, self.unit)}"
        if self.measured is None:
            return f"{subject} is unknown, so {limit} is not met."
        return f"{subject} was {format_amount(self.measured, self.unit)}, {side} {limit}."


class Limits(NamedTuple):
    """The options that all measuring tools have. `duration` and `max_p99` are in ms."""

    duration: float | None
    max_p99: float | None
    min_rate: Rate | None

    @property
    def duration_ms(self) -> float:
        return inf if self.duration is None else self.duration

    @property
    def run_data(self) -> dict[str, float]:
        """Return --duration as a `duration_ms` field for a benchmark's JSON result, or {} if it is not set."""
        return {} if self.duration is None else {"duration_ms": self.duration}

    def record_count(self, typed: int | None, default: int = 0) -> int:
        """Return the number of records after which a run ends. With --duration, the default count does not apply."""
        if typed is not None:
            return typed
        return default if self.duration is None else ENDLESS

    def check(self, latencies: Latencies, records: int, size: int, elapsed_ms: float) -> list[CheckedLimit]:
        """Compare a run with the limits that were given."""
        checks = []
        if self.max_p99 is not None:
            p99_ms = latencies.p99_ms
            checks.append(
                CheckedLimit("max-p99", "ms", self.max_p99, p99_ms, p99_ms is not None and p99_ms <= self.max_p99)
            )
        if self.min_rate is not None:
            minimum, unit = self.min_rate
            rate = round(per_second(size if unit == BYTES_PER_S else records, elapsed_ms), 3) if elapsed_ms else None
            checks.append(CheckedLimit("min-rate", unit, minimum, rate, rate is not None and rate >= minimum))
        return checks


def format_amount(amount: float, unit: str) -> str:
    if unit == BYTES_PER_S:
        return f"{format_size(int(amount))}/s"
    return f"{amount:,.3f}".rstrip("0").rstrip(".") + f" {unit}"


def limits_data(checks: Sequence[CheckedLimit]) -> dict[str, Any]:
    """The field `limits` of a JSON result; nothing if no limit was given."""
    return {"limits": [check._asdict() for check in checks]} if checks else {}


def with_complaints(report: Report, complaints: Sequence[str]) -> Report:
    """Add the messages about missed limits to a run's report. A failure or a signal keeps its exit code."""
    if not complaints:
        return report
    exit_code = report.exit_code or (0 if report.failures or report.failed else MISSED)
    return report._replace(failures=(*report.failures, *complaints), exit_code=exit_code)


def with_checks(report: Report, checks: Sequence[CheckedLimit]) -> Report:
    """Add the results of the --max-p99 and --min-rate checks to a benchmark's report.

    They affect its JSON data, its messages and its exit code.
    """
    assert isinstance(report.data, dict), "the result of a run is an object"
    report = report._replace(data=report.data | limits_data(checks))
    return with_complaints(report, [check.complaint for check in checks if not check.met])
