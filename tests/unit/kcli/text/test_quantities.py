"""Durations, sizes and rates are parsed the same way wherever users type them."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kcli.manifests.notation.values import exact_config
from kcli.monitor.forms.command import byte_count, milliseconds
from kcli.text.parse_timestamps import parse_timestamp
from kcli.text.quantities import config_with_unit, parse_duration_ms, parse_rate, plain_config, plain_record_rate
from kcli.text.typed_timestamp import TypedTimestamp

SECOND, MINUTE, HOUR, DAY = 1000, 60_000, 3_600_000, 86_400_000
DURATION_UNITS = {
    "ms": 1, "s": SECOND, "m": MINUTE, "min": MINUTE, "minute": MINUTE, "minutes": MINUTE, "h": HOUR, "H": HOUR,
    "hour": HOUR, "hours": HOUR, "d": DAY, "day": DAY, "Days": DAY, "w": 7 * DAY,
}  # fmt: skip
SIZE_UNITS = {"B": 1, "kB": 10**3, "KB": 10**3, "KiB": 2**10, "MB": 10**6, "MiB": 2**20, "GB": 10**9, "TiB": 2**40}
NUMBERS, BLANKS = st.integers(0, 10**6), st.sampled_from(["", " "])
seeded = settings(database=None, deadline=None)


@seeded
@given(st.lists(st.tuples(NUMBERS, BLANKS, st.sampled_from([*DURATION_UNITS])), min_size=1, max_size=4), BLANKS)
def test_a_duration_means_the_same_in_options_manifests_and_forms(parts: list[tuple[int, str, str]], gap: str) -> None:
    text = gap.join(f"{number}{blank}{unit}" for number, blank, unit in parts)
    duration_ms = sum(number * DURATION_UNITS[unit] for number, _, unit in parts)
    assert parse_timestamp(f"-{text}", now_ms=duration_ms + 5) == TypedTimestamp(5)
    assert exact_config("retention.ms", text, "long") == str(duration_ms)
    assert milliseconds(text) == duration_ms


@seeded
@given(NUMBERS, BLANKS, st.sampled_from([*SIZE_UNITS]))
def test_a_size_means_the_same_in_options_manifests_and_forms(number: int, blank: str, unit: str) -> None:
    text, size = f"{number}{blank}{unit}", number * SIZE_UNITS[unit]
    assert parse_rate(text) == parse_rate(f"{text}/s") == byte_count(text) == size
    assert exact_config("retention.bytes", text, "long") == str(size)


@pytest.mark.parametrize(("text", "duration_ms"), [("1.5h", 90 * MINUTE), ("0.001s", 1), (" 1h 30m ", 90 * MINUTE)])
def test_duration_may_have_a_fraction_and_spaces(text: str, duration_ms: int) -> None:
    assert parse_duration_ms(text) == duration_ms


@pytest.mark.parametrize("text", ["", "5", "m", "-5m", "7x", "1h30", "0.5ms", "1,5h", "1M", "1 month", "\u0665s"])
def test_invalid_or_ambiguous_duration_is_rejected(text: str) -> None:
    with pytest.raises(ValueError, match=f"^{text}$"):
        parse_duration_ms(text)


@pytest.mark.parametrize(
    ("name", "value", "plain"),
    [
        ("retention.ms", "7d", "604800000"),
        ("log.retention.hours", "1w", "168"),
        ("buffer.memory", "64MiB", "67108864"),
        ("leader.replication.throttled.rate", "50MB/s", "50000000"),
        ("retention.ms", " -1", " -1"),
        ("retention.ms", "7GB", "7GB"),
        ("log.retention.hours", "90m", "90m"),
        ("group.max.size", "1kB", "1kB"),
    ],
)
def test_config_value_accepts_the_units_that_fit_its_name(name: str, value: str, plain: str) -> None:
    assert plain_config(name, value) == plain


def test_record_rate_accepts_k_and_m_suffixes() -> None:
    assert [plain_record_rate(text) for text in ("5000/s", "20k", "1.5M/s", "0.5/s")] == [
        "5000",
        "20000",
        "1500000",
        "0.5",
    ]


@pytest.mark.parametrize(
    ("name", "value", "shown"),
    [
        ("retention.ms", "604800000", "7d"),
        ("log.retention.hours", "36", "36h"),
        ("linger.ms", "1500", "1500ms"),
        ("segment.bytes", "1073741824", "1GiB"),
        ("max.message.bytes", "1048588", "1048588B"),
        ("producer_byte_rate", "5000000", "5MB/s"),
        ("retention.ms", "-1", "-1"),
        ("min.insync.replicas", "1024", "1024"),
    ],
)
def test_config_value_shown_with_a_unit_parses_back_to_the_same_value(name, value, shown):
    assert config_with_unit(name, value) == shown
    assert plain_config(name, shown) == value
