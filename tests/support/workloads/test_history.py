"""The history checker accepts a valid history, and reports each kind of anomaly."""

from itertools import count

import pytest

from tests.support.workloads.history import FINAL, NO_OFFSET, Anomaly, Event, acknowledged, check

Events = list[Event]


class Story:
    """A builder for the events of one partition, in order."""

    def __init__(self) -> None:
        self.events: Events = []
        self._time = count()

    def add(self, kind: str, operation: str, **fields: object) -> Story:
        event = Event(kind, operation, next(self._time), **{"partition": "t-0", "client": "c", **fields})  # type: ignore[arg-type]
        self.events.append(event)
        return self

    def sent(self, value: str, offset: int, client: str = "c") -> Story:
        self.add("invoke", "send", value=value, client=client)
        return self.add("ok", "send", value=value, offset=offset, client=client)

    def invoked(self, *values: str) -> Story:
        for value in values:
            self.add("invoke", "send", value=value)
        return self

    def polled(self, *records: tuple[int, str], start: int = -1, client: str = "r") -> Story:
        return self.add("ok", "poll", records=records, start=start, client=client)

    def final(self, *records: tuple[int, str]) -> Story:
        return self.polled(*records, start=0, client=FINAL)

    def end(self, offset: int) -> Story:
        return self.add("invoke", "end").add("ok", "end", offset=offset)

    def power_cut(self) -> Story:
        return self.add("info", "power-cut", partition="", client="")

    def anomalies(self, **options: frozenset[str]) -> list[str]:
        return [anomaly.name for anomaly in check(self.events, **options)]


A, B, C = (0, "a"), (1, "b"), (2, "c")


def test_consistent_produce_and_poll_history_has_no_anomalies() -> None:
    story = Story().sent("a", 0).invoked("b").polled(A, start=0).end(1).sent("c", 2).polled(B, C).end(3).final(A, B, C)
    assert story.anomalies() == []
    assert acknowledged(story.events) == 2


@pytest.mark.parametrize(
    ("name", "story"),
    [
        ("lost-write", Story().sent("a", 0).sent("b", 1).final(B)),
        ("lost-write", Story().invoked("x").sent("a", 0).sent("b", 1).final((0, "x"), B)),
        ("lost-write", Story().sent("a", NO_OFFSET).sent("b", 0).final((0, "b"))),
        ("unseen", Story().sent("a", 0).sent("b", 1).final(A)),
        ("unseen", Story().sent("a", 0).final()),
        ("unseen", Story().invoked("a").polled(A).final()),
        ("duplicate", Story().sent("a", 0).final(A, (1, "a"))),
        ("inconsistent-offsets", Story().sent("a", 0).invoked("b").polled((0, "b"))),
        ("inconsistent-offsets", Story().invoked("a", "b").polled(A).polled((0, "b"), start=0)),
        ("inconsistent-offsets", Story().sent("a", 0).invoked("b").final((0, "b"), (1, "a"))),
        ("unwritten-read", Story().polled(A)),
        ("aborted-read", Story().invoked("a").add("fail", "send", value="a").polled(A)),
        ("nonmonotonic-send", Story().sent("b", 1).sent("a", 0)),
        ("nonmonotonic-send", Story().invoked("a").sent("b", 1).add("ok", "send", value="a", offset=2)),
        ("nonmonotonic-poll", Story().invoked("a", "b").polled(A, B).polled(A)),
        ("nonmonotonic-poll", Story().invoked("a", "b").polled(B, A)),
        ("nonmonotonic-poll", Story().invoked("a", "b").polled(A, start=1)),
        ("poll-skip", Story().sent("a", 0).sent("b", 1).sent("c", 2).polled(A, C)),
        ("poll-skip", Story().sent("a", 0).sent("b", 1).polled(B, start=0)),
        ("end-offset-regression", Story().end(2).end(1)),
        ("end-offset-regression", Story().sent("a", 0).end(0)),
        ("end-offset-regression", Story().invoked("a", "b").polled(A, B, client="c").end(1)),
        ("hole", Story().sent("a", 0).sent("b", 1).sent("c", 2).power_cut().invoked("x").final(A, (1, "x"), C)),
        ("inconsistent-offsets", Story().power_cut().sent("a", 0).invoked("x").polled((0, "x"))),
        ("unseen", Story().power_cut().sent("a", 0).final()),
    ],
)
def test_each_kind_of_anomaly_is_reported(name: str, story: Story) -> None:
    assert name in story.anomalies()


@pytest.mark.parametrize(
    "story",
    [
        Story().invoked("a").sent("b", 1, client="d").add("ok", "send", value="a", offset=0),  # acknowledged late
        Story().sent("b", 1).polled(B, start=1).polled(B, start=1).final(B),  # a seek; the log start moved
        Story().sent("a", 0).polled((5, "z"), start=5, client="s").invoked("z"),  # unknown offsets need not be records
        # Requested before the write was acknowledged.
        Story().add("invoke", "end").sent("a", 0).add("ok", "end", offset=0),
        Story().sent("a", 0).sent("b", 1).power_cut().final(A),
        Story().sent("a", 0).sent("b", NO_OFFSET).sent("c", 2).final(A, B, C),
        Story().sent("a", 0).sent("b", NO_OFFSET).power_cut().final(A),
        Story().sent("a", 0).end(1).power_cut().end(0).invoked("x").final((0, "x")),
        Story().invoked("a").add("info", "send", value="a").final(A),
        Story().invoked("a").add("info", "send", value="a").final(),
        # From a deposed leader, which this client still queries.
        Story().invoked("a", "b").polled(A, B, client="r").end(1),
    ],
)
def test_a_valid_history_has_no_anomalies(story: Story) -> None:
    assert story.anomalies() == []


def test_loss_after_a_power_cut_is_an_anomaly_for_durable_partitions() -> None:
    story = Story().sent("a", 0).sent("b", 1).power_cut().final(A)
    assert story.anomalies(durable=frozenset({"t-0"})) == ["unseen"]
    story = Story().end(2).power_cut().end(0)
    assert story.anomalies(durable=frozenset({"t-0"})) == ["end-offset-regression"]


def test_partitions_are_checked_independently() -> None:
    story = Story().sent("a", 0).add("invoke", "send", value="x", partition="t-1")
    story.add("ok", "send", value="x", offset=0, partition="t-1").final(A)
    story.add("ok", "poll", records=(), start=0, partition="t-1", client=FINAL)
    assert check(story.events) == [Anomaly("unseen", "t-1", "'x', acknowledged or read at offset 0")]


def test_events_round_trip_through_json() -> None:
    for event in Story().sent("a", 0).polled(A, B).events:
        assert Event.parse(event.json()) == event


@pytest.mark.parametrize(
    ("name", "shows", "sound"),
    [
        (
            "lost-write",
            Story().sent("a", 0).sent("b", 1).final(B),
            # The other write was never acknowledged.
            Story().sent("b", 1).invoked("a").add("info", "send", value="a").final(B),
        ),
        ("unseen", Story().sent("a", 0).final(), Story().invoked("a").final()),
        ("duplicate", Story().sent("a", 0).final(A, (1, "a")), Story().sent("a", 0).sent("b", 1).final(A, B)),
        (
            "inconsistent-offsets",
            Story().sent("a", 0).invoked("b").final((0, "b"), (1, "a")),
            Story().sent("a", 0).invoked("b").final(A, B),
        ),
        (
            "aborted-read",
            Story().invoked("a").add("fail", "send", value="a").polled(A),
            Story().invoked("a").add("info", "send", value="a").polled(A),  # the write was not reported as failed
        ),
        ("unwritten-read", Story().polled(A), Story().invoked("a").polled(A)),
        ("nonmonotonic-send", Story().sent("b", 1).sent("a", 0), Story().sent("b", 1).sent("a", 0, client="d")),
        (
            "nonmonotonic-poll",
            Story().invoked("a", "b").polled(A, B).polled(A),
            Story().invoked("a", "b").polled(A, B).polled(A, start=0),  # the consumer seeked back on purpose
        ),
        (
            "poll-skip",
            Story().sent("a", 0).sent("b", 1).polled(B, start=0),
            Story().sent("a", 0).sent("b", 1).polled(B, start=1),
        ),
        ("end-offset-regression", Story().end(2).end(1), Story().end(2).end(2)),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_each_anomaly_is_distinguished_from_a_similar_valid_history(name: str, shows: Story, sound: Story) -> None:
    """Each case has the smallest history with the anomaly, and the closest valid history."""
    assert name in shows.anomalies()
    assert sound.anomalies() == []
