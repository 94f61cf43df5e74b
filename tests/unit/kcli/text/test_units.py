import pytest

from kcli.text.units import format_duration, format_size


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
