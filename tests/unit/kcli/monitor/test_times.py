"""How the monitor reads the times in the page's fields."""

import pytest

from kcli.errors import UsageError
from kcli.monitor.forms.times import FieldTime, read_time
from kcli.monitor.records.selection import Selection

NOON_MS = 1_769_860_800_000  # 2026-01-31T12:00Z
HOUR_MS = 3_600_000


@pytest.mark.parametrize(
    ("value", "start", "time"),
    [
        ("2026-01-31T12:00+01:00", "", FieldTime(NOON_MS - HOUR_MS)),
        ("1h", "", FieldTime(NOON_MS - HOUR_MS)),
        ("11:00+01:00", "10:00+01:00", FieldTime(NOON_MS - 2 * HOUR_MS)),
        ("10:00+01:00", "11:00+01:00", FieldTime(NOON_MS + 21 * HOUR_MS, is_moved=True)),
        ("latest", "", None),
    ],
)
def test_a_time_is_read_as_the_commands_read_it(value, start, time):
    assert read_time(value, NOON_MS, start) == time


@pytest.mark.parametrize("value", ["500", "noonish"])
def test_the_advice_for_a_wrong_time_does_not_mention_utc(value):
    with pytest.raises(UsageError, match="in your time zone") as error:
        read_time(value, NOON_MS)
    assert "UTC" not in error.value.message


@pytest.mark.parametrize(("since", "until"), [("-1h", "-2h"), ("-1h", "-1h"), ("latest", ""), ("", "earliest")])
def test_an_empty_range_is_rejected_with_the_names_of_its_fields(since, until):
    with pytest.raises(UsageError, match="Since is not before Until"):
        Selection("t", since=since, until=until).bounds(NOON_MS)
