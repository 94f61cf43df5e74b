"""The rate of a test, the payloads of a file, and the records of each producer."""

from collections import Counter
from itertools import cycle, islice
from random import Random

import pytest

from kcli.perf.plan import MIN_PAUSE_MS, Pace, TopicTurns, split_evenly, split_payloads


def test_the_pacer_returns_the_number_of_due_records() -> None:
    pace = Pace(1000.0)
    assert [pace.due(ms) for ms in (0, 0.9, 1, 10, 2500)] == [1, 1, 2, 11, 2501]
    assert pace.moment_ms(20) == 20.0


@pytest.mark.parametrize("target", [0.5, 3.0, 500.0, 20_000.0, 1e6])
def test_a_run_in_simulated_time_keeps_its_pace(target: float) -> None:
    pace, now, sent = Pace(target), 0.0, 0
    while now < 10_000:
        if pace.due(now) > sent:
            sent = pace.due(now)
        else:
            now = pace.next_ms(now, sent)
    assert sent == pytest.approx(target * now / 1000, abs=2 + target * MIN_PAUSE_MS / 1000)


def test_a_negative_rate_means_no_limit() -> None:
    assert (Pace(-1.0).limited, Pace(0.1).limited) == (False, True)


@pytest.mark.parametrize(
    ("text", "delimiter", "payloads"),
    [
        ("\n\n", "\\n", [""]),
        ("one\n\nthree\n", "\\n", ["one", "", "three"]),
        ("\none\n", "\\n", ["one"]),
        ("a\n\n\n", "\\n", ["a", "", ""]),
        ("one__two___", "_+", ["one", "two"]),
        ("abc", "", ["a", "b", "c"]),
        (",,a", ",", ["", "a"]),
        ("a1b22c", r"\d*", ["a", "b", "c"]),
        ("a", "a", []),
        ("aa", "a", [""]),
        ("aXbX", "X|", ["a", "b"]),
        ("alone", ",", ["alone"]),
        ("ab", "(?=b)", ["a", "b"]),
    ],
)
def test_payloads_are_split_as_in_java(text: str, delimiter: str, payloads: list[str]) -> None:
    """The results are those of java.util.Scanner in JDK 17."""
    assert split_payloads(text, delimiter) == payloads


def test_records_are_split_evenly() -> None:
    assert [split_evenly(10, 3), split_evenly(2, 2), split_evenly(0, 2)] == [[4, 3, 3], [1, 1], [0, 0]]


@pytest.mark.parametrize("seed", range(10))
def test_topics_get_even_shares_of_the_warmup_and_the_run_whatever_the_sizes_of_the_chunks(seed: int) -> None:
    rng = Random(seed)
    topics = [*"abcd"[: rng.randint(1, 4)]]
    turns = TopicTurns(topics)
    sent = Counter[str]()
    for records in (rng.randint(1, 9), rng.randint(10, 500)):
        while sent.total() < records:
            topic, missing = turns.next_topic(records)
            count = min(rng.choice([1, 7, 100]), missing)
            sent[topic] += count
            turns.end_turn(count)
        assert sent == Counter(islice(cycle(topics), records))
