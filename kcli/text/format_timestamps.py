"""Formats timestamps and time zones, and notes about how a timestamp that the user entered was interpreted."""

from datetime import UTC, datetime, timedelta

from kcli.text.typed_timestamp import TypedTimestamp
from kcli.text.units import format_duration

EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
CYCLE_YEARS = 400  # the calendar repeats: this brings any year into Python's range
CYCLE_MS = 146_097 * 86_400_000


def timestamp_notes(text: str, timestamp: TypedTimestamp, now_ms: int, minutes_ahead: int) -> tuple[str, ...]:
    """Return notes for standard error on how a user's timestamp was interpreted. Most timestamps need none.

    minutes_ahead  how far local time was ahead of UTC at that time
    """
    if timestamp.is_before_1970:
        return (f"{text} is before 1970, where Kafka's timestamps begin. It counts as 1970-01-01.",)
    notes = []
    if timestamp.is_informal:
        notes.append(f"{text} is read as {format_utc(timestamp.ms, 'seconds')}.")
        if not timestamp.has_zone and minutes_ahead:
            with_time = text if ":" in text else f"{text} 00:00"
            notes.append(f"That is UTC. For local time write '{with_time}{format_zone(minutes_ahead)}'.")
    elif not timestamp.has_zone and minutes_ahead:
        with_time = text if "T" in text or " " in text else f"{text}T00:00"
        notes.append(f"{text} is read as UTC. For local time write {with_time}{format_zone(minutes_ahead)}.")
    if timestamp.ms > now_ms:
        notes.append(f"{text} is in the future, {format_duration((timestamp.ms - now_ms) / 1000)} from now.")
    return tuple(notes)


def format_utc(ms: int, precision: str = "milliseconds") -> str:
    """A timestamp, in ms since 1970, as 2026-01-31T12:00:00.000Z; `precision` may also be "seconds"."""
    cycles, ms_in_cycle = divmod(ms, CYCLE_MS)
    text = (EPOCH + timedelta(milliseconds=ms_in_cycle)).isoformat(timespec=precision).removesuffix("+00:00")
    return f"{int(text[:4]) + CYCLE_YEARS * cycles:04}{text[4:]}Z"


def format_zone(minutes_ahead: int) -> str:
    """The offset of a time zone from UTC, such as +08:00."""
    hours, minutes = divmod(abs(minutes_ahead), 60)
    return f"{'-' if minutes_ahead < 0 else '+'}{hours:02}:{minutes:02}"
