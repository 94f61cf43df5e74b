"""Timestamps that users type, and how kcli prints timestamps."""

from datetime import UTC, datetime, timedelta, timezone

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kcli.text.format_timestamps import format_utc, timestamp_notes
from kcli.text.parse_timestamps import doubtful_number, doubtful_text, is_fixed, parse_end, parse_timestamp
from kcli.text.typed_timestamp import TypedTimestamp

EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
MS = 1_700_000_000_000  # 2023-11-14T22:13:20
NOW = MS + 10


@given(st.integers(-(10**12), 10**13), st.integers(-18 * 60, 18 * 60))
def test_iso_timestamps_are_parsed(ms: int, zone_minutes: int) -> None:
    time = (EPOCH + timedelta(milliseconds=ms)).astimezone(timezone(timedelta(minutes=zone_minutes)))
    expected = TypedTimestamp(max(ms, 0), is_before_1970=ms < 0)
    assert parse_timestamp(time.isoformat(timespec="milliseconds"), NOW) == expected


@pytest.mark.parametrize(
    ("text", "utc"),
    [
        ("07:00", "2023-11-14T07:00:00Z"),
        ("7:00:30", "2023-11-14T07:00:30Z"),
        ("23:00", "2023-11-13T23:00:00Z"),
        ("07:00+08:00", "2023-11-13T23:00:00Z"),
        ("06:00+08:00", "2023-11-14T22:00:00Z"),
        ("today", "2023-11-14T00:00:00Z"),
        ("Yesterday", "2023-11-13T00:00:00Z"),
        ("yesterday 07:00-05:00", "2023-11-13T12:00:00Z"),
        ("2 hours ago", "2023-11-14T20:13:20Z"),
    ],
)
def test_informal_times_get_a_note_with_their_utc_interpretation(text: str, utc: str) -> None:
    assert timestamp_notes(text, parse_timestamp(text, NOW), NOW, 0) == (f"{text} is read as {utc}.",)


def test_end_time_without_a_date_is_resolved_to_after_the_start_time() -> None:
    start_ms = parse_timestamp("21:00", NOW).ms
    ends = [format_utc(parse_end(text, NOW, start_ms).ms, "minutes") for text in ("22:00", "23:00", "yesterday")]
    assert ends == ["2023-11-14T22:00Z", "2023-11-14T23:00Z", "2023-11-13T00:00Z"]


def test_a_time_of_day_is_in_utc_and_the_notes_say_how_to_write_local_time() -> None:
    notes = timestamp_notes("yesterday", parse_timestamp("yesterday", NOW), NOW, 60)
    assert notes[1] == "That is UTC. For local time write 'yesterday 00:00+01:00'."


@pytest.mark.parametrize("zone", ["Z", "+00:00", "+00", "-0000"])
def test_a_time_zone_is_recognized(zone: str) -> None:
    assert parse_timestamp(f"2023-11-14T22:13:20.000{zone}", NOW) == TypedTimestamp(MS)


@pytest.mark.parametrize(
    ("text", "ms"),
    [
        ("2023-11-14T22:13:20.000", MS),
        ("2023-11-14 22:13:20", MS),
        ("20231114T221320", MS),
        ("2023-11-14T22:13", MS - 20_000),
        ("2023-11-14", MS - 80_000_000),
        ("2023-11-14T22:13:20,123456", MS + 123),
        ("2023-11-14T22:13:20.7", MS + 7),
    ],
)
def test_without_a_time_zone_the_time_is_utc(text: str, ms: int) -> None:
    assert parse_timestamp(text, NOW) == TypedTimestamp(ms, has_zone=False)


def test_bare_number_is_parsed_as_epoch_milliseconds() -> None:
    assert parse_timestamp(str(MS), NOW) == TypedTimestamp(MS)


@pytest.mark.parametrize(
    "text",
    ["", "noon", "2023-02-29", "2023-13-01", "2023-01-01T24:00", "2023-01-01T00:60", "2023-0101", "-5", "T12:00", "١٢"],
)
def test_malformed_dates_are_not_parsed_as_timestamps(text: str) -> None:
    assert parse_timestamp(text, NOW) is None


@pytest.mark.parametrize(
    ("text", "seconds"), [("-5m", 300), ("-90s", 90), ("-36h", 129_600), ("-1d12h", 129_600), ("-1h30m5s", 5_405)]
)
def test_a_timestamp_may_be_relative_to_now(text: str, seconds: int) -> None:
    assert parse_timestamp(text, NOW) == TypedTimestamp(NOW - 1000 * seconds)


@pytest.mark.parametrize("text", ["-", "5m", "-5", "-m", "+5m", "-5M", "--5m", f"-{10**18}d"])
def test_malformed_relative_time_is_not_parsed_as_a_timestamp(text: str) -> None:
    assert parse_timestamp(text, NOW) is None


@given(st.integers(-62_135_596_800_000, 253_402_300_799_999))
def test_timestamps_are_printed_in_iso_format(ms: int) -> None:
    expected = (EPOCH + timedelta(milliseconds=ms)).replace(tzinfo=None).isoformat(timespec="milliseconds")
    assert format_utc(ms) == f"{expected}Z"


@pytest.mark.parametrize(
    ("ms", "text"),
    [
        (-1, "1969-12-31T23:59:59.999Z"),
        (-62_135_596_800_001, "0000-12-31T23:59:59.999Z"),
        (-62_167_219_200_001, "-001-12-31T23:59:59.999Z"),
        (253_402_300_800_000, "10000-01-01T00:00:00.000Z"),
        (2**63 - 1, "292278994-08-17T07:12:55.807Z"),
        (-(2**63), "-292275055-05-16T16:47:04.192Z"),
    ],
)
def test_timestamps_of_records_may_be_in_any_year(ms: int, text: str) -> None:
    """A record has any 64-bit number as its timestamp; Python's dates end with the year 9999."""
    assert format_utc(ms) == text
    assert format_utc(ms, "seconds") == f"{text[:-5]}Z"


@given(st.integers(1, 365 * 86_400_000 - 1))
def test_numeric_timestamp_in_1970_gets_a_warning(number: int) -> None:
    warning = doubtful_text(str(number), "--to-offset")
    assert warning.message.startswith(f"{number} means 1970-")
    assert warning.advice.endswith(f" For an offset, use --to-offset {number}.")


@given(st.integers(-(2**63), 0) | st.integers(10**12, 10**13 - 1))
def test_special_values_and_current_timestamps_get_no_warning(number: int) -> None:
    assert doubtful_number(number) is None


@given(st.integers(946_684_800, 4_102_444_799))
def test_timestamp_typed_as_seconds_or_date_digits_gets_a_correction(seconds: int) -> None:
    time = datetime.fromtimestamp(seconds, UTC)
    assert doubtful_number(seconds).advice == f"If it is in seconds, write {seconds}000, which is {time:%FT%T}Z."
    for typed, meant in (("%Y%m%d", "%F"), ("%Y%m%d%H%M", "%FT%R"), ("%Y%m%d%H%M%S", "%FT%T")):
        assert doubtful_text(f"{time:{typed}}").advice == f"If it is a date, write {time:{meant}}."


@pytest.mark.parametrize("text", ["1970-01-02", "1970-01-01T00:00:01Z", "now", "-5m", "-2", "0", "latest"])
def test_only_bare_numbers_get_a_timestamp_warning(text: str) -> None:
    assert doubtful_text(text) is None


@pytest.mark.parametrize(
    ("number", "year", "advice"),
    [
        (1798275395000000, 58955, "If it is in microseconds, write 1798275395000, which is 2026-12-26T08:56:35Z."),
        (1798275395000000000, 56987048, "If it is in nanoseconds, write 1798275395000, which is 2026-12-26T08:56:35Z."),
        (17982753950000, 2539, "Write a time as 2026-01-31T12:00"),
    ],
)
def test_timestamp_with_too_many_digits_gets_a_warning(number: int, year: int, advice: str) -> None:
    warning = doubtful_number(number, "--before-offset")
    assert warning.message.startswith(f"{number} means the year {year}:")
    assert warning.advice.startswith(advice)


@pytest.mark.parametrize("text", ["-99999999w", "1969-12-31T23:59:59.999", "1970-01-01T00:00+01:00"])
def test_time_before_1970_is_clamped_to_zero_instead_of_becoming_a_negative_timestamp(text: str) -> None:
    """-1 would mean the end of a log, and delete-records would delete all of it."""
    timestamp = parse_timestamp(text, now_ms=1_798_275_395_000)
    assert timestamp.ms == 0
    assert timestamp_notes(text, timestamp, 0, 0) == (
        f"{text} is before 1970, where Kafka's timestamps begin. It counts as 1970-01-01.",
    )


@pytest.mark.parametrize(
    "text", ["2026-01-31", "2026-01-31 12:00+01:00", "1769860800000", "-1h", "2h ago", "09:00", "today", "now"]
)
def test_a_timestamp_is_fixed_if_it_does_not_depend_on_the_current_time(text: str) -> None:
    assert is_fixed(text) == (parse_timestamp(text, NOW) == parse_timestamp(text, NOW + 10**9))
