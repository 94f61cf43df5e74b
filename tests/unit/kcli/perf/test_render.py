"""The output of Kafka's performance tools."""

import math
from datetime import datetime, timedelta, timezone

import pytest

from kcli.errors import ConfigurationError
from kcli.perf import render as perf
from kcli.perf.java_dates import format_date
from kcli.perf.model import Latencies, RunStats, StatsWindow

TIME = datetime(2026, 1, 5, 15, 4, 9, 7_000, tzinfo=timezone(timedelta(hours=1), "CET"))


@pytest.mark.parametrize(
    ("value", "places", "text"),
    [
        (0.25, 1, "0.3"),
        (0.15, 1, "0.2"),
        (0.125, 2, "0.13"),
        (1.005, 2, "1.01"),
        (2.675, 2, "2.68"),
        (1e22, 1, "10000000000000000000000.0"),
        (math.inf, 2, "Infinity"),
        (-math.inf, 2, "-Infinity"),
        (math.nan, 2, "NaN"),
    ],
)
def test_decimals_are_rounded_as_java_does(value: float, places: int, text: str) -> None:
    assert perf.decimal(value, places) == text


def test_producer_interval_line_has_kafkas_format() -> None:
    line = "2223 records sent, 1111.5 records/sec (0.11 MB/sec), 112.7 ms avg latency, 254.9 ms max latency."
    assert perf.window(StatsWindow(0, 2000, 2223, 222_300, 2223 * 112.7, 254.9)) == line


def test_producer_summary_line_has_kafkas_format() -> None:
    stats = RunStats(0, 5000)
    for latency_ms, count in {4: 50, 9.9995: 45, 20.5: 5}.items():
        stats.add(0, latency_ms, count, count << 20)
    stats.end_ms = 2000
    assert perf.total(stats) == (
        "100 records sent, 50.000000 records/sec (50.00 MB/sec), 7.52 ms avg latency, 20.50 ms max latency, "
        "9 ms 50th, 20 ms 95th, 20 ms 99th, 20 ms 99.9th."
    )


def test_summary_line_without_records_shows_nan_average_latency() -> None:
    stats = RunStats(0, 5000)
    stats.end_ms = 10
    assert perf.total(stats, steady=True) == (
        "0 steady state records sent, 0.000000 records/sec (0.00 MB/sec), NaN ms avg latency, 0.00 ms max latency, "
        "0 ms 50th, 0 ms 95th, 0 ms 99th, 0 ms 99.9th."
    )


def test_the_metrics_are_printed_as_by_kafka() -> None:
    rows: dict[str, float | str] = {"b:long-name:{client-id=x}": 1.0, "a:n:{client-id=x}": "4.3.1"}
    assert perf.metrics(rows) == (
        "\nMetric Name                 Value\na:n:{client-id=x}         : 4.3.1\nb:long-name:{client-id=x} : 1.000\n"
    )
    assert perf.metrics({}) == ""


def test_consumer_result_rows_have_kafkas_format() -> None:
    """As printed by Kafka's tool for 80042 records of 100 bytes."""
    assert perf.consumed(8_004_200, 80_042, 3636, 1865) == (
        "7.6334, 2.0994, 80042, 22013.7514, 1865, 1771, 4.3102, 45195.9345"
    )
    assert perf.consumed(0, 0, 3125, 0) == "0.0000, 0.0000, 0, 0.0000, 0, 3125, 0.0000, 0.0000"
    interval = StatsWindow(0, 206, 9500, 950_000, 0, 0)
    assert perf.consumed_since(950_100, 9501, interval, 0) == (
        "0, 0.9061, 4.3980, 9501, 46116.5049, 0, 206, 4.3980, 46116.5049"
    )


@pytest.mark.parametrize(
    ("pattern", "text"),
    [
        ("yyyy-MM-dd HH:mm:ss:SSS", "2026-01-05 15:04:09:007"),
        ("d MMM yy, h 'o''clock' a", "5 Jan 26, 3 o'clock PM"),
        ("EEEE EEE MMMM D''", "Monday Mon January 5'"),
        ("K k S z Z X XX XXX", "3 15 7 CET +0100 +01 +0100 +01:00"),
    ],
)
def test_dates_are_formatted_like_javas_simple_date_format(pattern: str, text: str) -> None:
    assert format_date(TIME, pattern) == text


@pytest.mark.parametrize("pattern", ["bbb", "yyyy 'open"])
def test_invalid_date_pattern_is_rejected(pattern: str) -> None:
    with pytest.raises(ConfigurationError):
        format_date(TIME, pattern)


@pytest.mark.parametrize(
    ("value", "text"),
    [
        (124.420124, "124.420124"),
        (1.7667899999999999, "1.7667899999999999"),
        (0.0, "0.0"),
        (0.001, "0.001"),
        (0.00095, "9.5E-4"),
        (0.0001, "1.0E-4"),
        (12345678.5, "1.23456785E7"),
        (1e7, "1.0E7"),
    ],
)
def test_doubles_are_written_as_java_does(value: float, text: str) -> None:
    assert perf.plain_double(value) == text


def test_end_to_end_latency_summary_has_average_and_percentiles() -> None:
    latencies = Latencies({1_500: 18, 20_000: 1, 191_000: 1}.items())
    assert perf.latency_summary(latencies, 387_590_000) == (
        "Avg latency: 19.3795 ms\nPercentiles: 50th = 1, 99th = 191, 99.9th = 191\n"
    )


@pytest.mark.parametrize(
    ("target", "shown"), [(2_000_000.0, "2000000"), (999_999.7, "1000000"), (20_000.0, "20000"), (0.5, "0.5")]
)
def test_the_note_on_coordinated_omission_has_the_target_without_an_exponent(target, shown):
    assert f" due at {shown} records/sec " in perf.corrected(Latencies([(1000, 1)]), target)
