"""Java's SplittableRandom in Python. The expected numbers are those of Kafka's tool."""

import pytest

from kcli.perf.java_random import BLOCK, SplittableRandom

MASK = (1 << 64) - 1


def java_draws(seed: int, count: int) -> list[int]:
    """Compute Java's `nextInt()` results one at a time, as unsigned numbers."""
    draws = []
    for _ in range(count):
        seed = seed + 0x9E3779B97F4A7C15 & MASK
        mixed = (seed ^ seed >> 33) * 0x62A9D9ED799705F5 & MASK
        draws.append(((mixed ^ mixed >> 28) * 0xCB24D0A5C88C35B3 & MASK) >> 32)
    return draws


def test_alternating_random_letters_and_numbers_match_javas_splittable_random() -> None:
    rng = SplittableRandom(42)
    assert [(rng.letters(5), *rng.numbers(1000, 1)) for _ in range(3)] == [
        (b"VOJSB", 71),
        (b"MPQEL", 151),
        (b"VSGBK", 849),
    ]


@pytest.mark.parametrize("seed", [0, 7, -1, -(1 << 63), (1 << 63) - 1])
def test_random_letters_generated_in_bulk_equal_those_generated_one_at_a_time(seed: int) -> None:
    draws = java_draws(seed, 5 * BLOCK)
    assert SplittableRandom(seed).letters(5 * BLOCK) == bytes(ord("A") + (draw >> 1) % 26 for draw in draws)


@pytest.mark.parametrize("bound", [1, 3, 64, 1 << 30, (1 << 30) + 1, (1 << 31) - 1])
def test_all_numbers_below_a_bound_are_equally_likely(bound: int) -> None:
    numbers = SplittableRandom(5).numbers(bound, 3 * BLOCK)
    assert len(numbers) == 3 * BLOCK
    assert 0 <= min(numbers) <= max(numbers) < bound
    if bound == (1 << 30) + 1:  # every second draw is above the last multiple of the bound
        usable = [draw >> 1 for draw in java_draws(5, 9 * BLOCK) if draw >> 1 < bound]
        assert numbers == usable[: len(numbers)]


def test_random_letters_skip_draws_that_would_cause_modulo_bias_as_java_does() -> None:
    """One in 90 million draws is too high; with this seed it is the third. Java prints the same letters."""
    assert java_draws(-7506703762372030305, 3)[2] == 0xFFFFFFF0
    assert SplittableRandom(-7506703762372030305).letters(12) == b"POASRSBMSHLU"
