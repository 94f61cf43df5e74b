"""Regular expressions of subscriptions: names are matched in short jobs, and only once."""

import asyncio
from typing import Any

from kcli_server.broker.coordinators.regex_matcher import RegexMatcher
from tests.sim.doors import SimClock


class Process:
    """A fake matcher process that uses `in`, and takes `ms_a_name` per name.

    work  the expression and the number of names of each piece
    """

    def __init__(self, ms_a_name: float = 0) -> None:
        self.ms_a_name, self.work = ms_a_name, list[tuple[str, int]]()

    async def run(self, work: Any) -> list[str]:
        self.work.append((work.regex, len(work.names)))
        await asyncio.sleep(len(work.names) * self.ms_a_name / 1000)
        return [name for name in work.names if work.regex in name]


def regexes(process: Process, topics: dict[str, None]) -> RegexMatcher:
    return RegexMatcher(process, SimClock(), lambda: dict(topics))  # type: ignore[arg-type]


async def test_regex_is_matched_only_against_new_topics_on_later_calls() -> None:
    """A thousand groups request a match after each new topic."""

    process, topics = Process(), {"a1": None, "a2": None, "b": None}
    matched = regexes(process, topics)
    assert await matched.matching_topics("a") == {"a1", "a2"}
    del topics["a1"]
    topics["a3"] = None
    assert await matched.matching_topics("a") == {"a2", "a3"}
    assert await matched.matching_topics("a") == {"a2", "a3"}
    topics["a1"] = None
    assert await matched.matching_topics("a") == {"a1", "a2", "a3"}
    assert process.work == [("a", 3), ("a", 1), ("a", 1)]


async def test_number_of_topic_names_per_matching_job_adapts_to_the_speed_of_the_regex() -> None:
    slow = Process(ms_a_name=100)
    assert len(await regexes(slow, {}).matching_names("x", ["x"] * 14)) == 14
    assert slow.work == [("x", 10)] + [("x", 1)] * 4
    quick = Process()
    await regexes(quick, {}).matching_names("x", ["x"] * 10_000)
    assert quick.work == [("x", 10), ("x", 200), ("x", 4_000), ("x", 5_790)]


async def test_matching_stops_when_the_pattern_is_no_longer_needed() -> None:
    process, topics = Process(), dict.fromkeys(f"a{number}" for number in range(50))
    matched = regexes(process, topics)
    await matched.matching_topics("a", lambda: not process.work)
    assert process.work == [("a", 10)]
    assert len(await matched.matching_topics("a")) == 50


async def test_deleted_topics_do_not_accumulate_in_the_regex_matcher() -> None:
    process, topics = Process(), {"a": None}
    matched = regexes(process, topics)
    for number in range(100):
        topics[f"a{number}"] = None
        assert await matched.matching_topics("a") == {"a", f"a{number}"}
        del topics[f"a{number}"]
    assert len(matched._names) < 20
