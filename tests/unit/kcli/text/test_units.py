import pytest

from kcli.text.units import format_config_duration, format_duration, format_size


@pytest.mark.parametrize(
    ("count", "text"),
    [(0, "0 bytes"), (999, "999 bytes"), (1000, "1.0 kB"), (999_949, "999.9 kB"), (999_950, "1.0 MB"),
     (-1500, "-1.5 kB"), (2 * 10**18, "2000.0 PB")],
)  # fmt: skip
def test_sizes_are_in_powers_of_1000(count: int, text: str) -> None:
    assert format_size(count) == text


@pytest.mark.parametrize(
    ("seconds", "text"),
    [(0, "0 s"), (0.25, "0.2 s"), (5, "5 s"), (42.4, "42 s"), (60, "1m 0s"), (3599.9, "59m 59s"), (7800, "2h 10m"),
     (90_000, "1d 1h")],
)  # fmt: skip
def test_durations_have_their_two_largest_units(seconds: float, text: str) -> None:
    assert format_duration(seconds) == text


def test_duration_can_be_formatted_with_only_its_largest_unit() -> None:
    assert format_duration(3_700, 1) == "1h"


@pytest.mark.parametrize(
    ("duration_ms", "text"),
    [
        (0, "0 s"),
        (1, "1 ms"),
        (49, "49 ms"),
        (50, "0.1 s"),
        (500, "0.5 s"),
        (90_000, "1m 30s"),
        (2**63 - 1, "unlimited"),
    ],
)
def test_a_time_config_is_never_rounded_to_zero_and_may_be_unlimited(duration_ms: int, text: str) -> None:
    assert format_config_duration(duration_ms) == text
