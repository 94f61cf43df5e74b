"""The notes about a timestamp that the user typed."""

from kcli.text.format_timestamps import timestamp_notes
from kcli.text.typed_timestamp import TypedTimestamp

HOUR_MS = 3_600_000


def test_timestamp_note_suggests_the_local_time_zone_if_it_is_not_utc() -> None:
    """A user in Shanghai types local time, which is eight hours ahead of UTC."""
    assert timestamp_notes("2026-12-22T14:25", TypedTimestamp(8 * HOUR_MS, has_zone=False), 0, 480) == (
        "2026-12-22T14:25 is read as UTC. For local time write 2026-12-22T14:25+08:00.",
        "2026-12-22T14:25 is in the future, 8h 0m from now.",
    )
    assert timestamp_notes("2026-12-22", TypedTimestamp(0, has_zone=False), 0, -210) == (
        "2026-12-22 is read as UTC. For local time write 2026-12-22T00:00-03:30.",
    )


def test_an_unambiguous_timestamp_in_the_past_needs_no_notes() -> None:
    assert timestamp_notes("2026-12-22T14:25", TypedTimestamp(0, has_zone=False), 0, 0) == ()
    assert timestamp_notes("2026-12-22T14:25Z", TypedTimestamp(0), 1, 480) == ()
