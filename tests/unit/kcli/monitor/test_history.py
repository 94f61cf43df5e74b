import sqlite3
from contextlib import closing

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kcli.errors import Failure
from kcli.monitor.changes import ClusterChange, find_changes
from kcli.monitor.history import DAY, HOUR, MAX_POINTS, MINUTE, History
from kcli.monitor.samples import GROUP, LAG, Series, average, pack, pick, thin_out, unpack
from tests.unit.kcli.monitor.polls import poll

LAG_OF_G = Series(GROUP, "g", LAG)
BEGAN = 1_700_000_000_000 // DAY * DAY


@given(st.dictionaries(st.integers(0, 2**31), st.floats(width=32, allow_nan=False)))
def test_metric_history_values_survive_a_pack_and_unpack_round_trip(values: dict[int, float]) -> None:
    assert unpack(pack(values)) == values


@given(st.dictionaries(st.integers(0, 9), st.floats(width=32, allow_nan=False)))
def test_individual_metric_values_can_be_read_by_key_from_a_packed_sample(values: dict[int, float]) -> None:
    keys = [*range(11), None]
    assert pick(pack(values), keys) == [None if key is None else values.get(key) for key in keys]


def test_a_mean_ignores_unknown_values() -> None:
    assert average([{1: 2.0, 2: 7.0}, {1: 4.0}]) == {1: 3.0, 2: 7.0}


@given(st.integers(0, 1000), st.integers(1, 50))
def test_downsampling_a_series_keeps_the_newest_point(count: int, most: int) -> None:
    points = thin_out(range(count), most)
    assert len(points) <= most
    assert points[-1:] == [*range(count)][-1:]


def test_samples_are_aggregated_by_minute_and_hour_and_old_ones_are_deleted() -> None:
    history = History(":memory:")
    for at in range(BEGAN, BEGAN + 3 * HOUR, 30_000):
        history.add(at, {LAG_OF_G: (at - BEGAN) / MINUTE})
    now = BEGAN + 3 * HOUR
    times, (numbers,) = history.values([LAG_OF_G], now - HOUR, now)
    assert (times[0], times[1] - times[0], numbers[-1]) == (now - HOUR, 30_000, 179.5)
    times, (numbers,) = history.values([LAG_OF_G], now - 3 * HOUR, now)
    assert (times[-1] % MINUTE, numbers[-1]) == (0, 178.25)
    assert len(times) <= MAX_POINTS
    times, (numbers,) = history.values([LAG_OF_G], now - 30 * DAY, now)
    assert (times, numbers) == ([BEGAN, BEGAN + HOUR], [29.75, 89.75])


def test_missing_sample_is_returned_as_none() -> None:
    history = History(":memory:")
    history.add(BEGAN, {LAG_OF_G: 5})
    history.add(BEGAN + 1, {})
    assert history.values([LAG_OF_G, LAG_OF_G._replace(name="h")], BEGAN, BEGAN + 1)[1] == [[5, None], [None, None]]


def test_two_monitors_can_share_one_history_file(tmp_path) -> None:
    path = str(tmp_path / "monitor" / "x.sqlite")
    first, second = History(path), History(path)
    first.add(BEGAN, {LAG_OF_G: 5}, [ClusterChange(BEGAN, "bad", "Broker 1 is down")])
    second.add(BEGAN + 1, {LAG_OF_G: 6}, [ClusterChange(BEGAN + 1, "good", "Broker 1 is up")])
    assert first.sample_before(BEGAN) == {LAG_OF_G: 5}
    assert first.values([LAG_OF_G], BEGAN, BEGAN + 1)[1] == [[5, 6]]
    assert [change.text for change in first.changes(BEGAN)] == ["Broker 1 is up", "Broker 1 is down"]


def test_two_monitors_list_each_partition_of_an_event_once(tmp_path) -> None:
    path = str(tmp_path / "x.sqlite")
    states = ["topic t 1:12:12 1:12:12", "topic t 2:12:12 1:12:12", "topic t 2:12:12 2:12:12"]
    polls = [poll(tmp_path, f"broker 1 2\n{state}", 1000 * second) for second, state in enumerate(states)]
    History(path).add(polls[1].at_ms, {}, find_changes(polls[0], polls[1]), polls[0])
    History(path).add(polls[2].at_ms, {}, find_changes(polls[0], polls[2]), polls[0])
    texts = [change.text for change in History(path).changes(0)]
    assert texts == ["Partition with a new leader: t-1", "Partition with a new leader: t-0"]


HISTORY_OF_1_2_1 = """
pragma user_version = 1;
create table series (id integer primary key, kind text, name text, measure text, unique (kind, name, measure));
create table samples (span integer, at_ms integer, numbers blob, primary key (span, at_ms)) without rowid;
create table changes (at_ms integer, tone text, text text, unique (at_ms, text));
insert into series values (1, 'group', 'g', 'lag');
insert into samples values (0, 1700000000000, x'780163640081070e0002100122');
insert into changes values (1700000000000, 'neutral', 'Partition with a new leader: t-0');
"""
HISTORY_OF_2_0_0 = f"""{HISTORY_OF_1_2_1}
create table changed_names (at_ms integer, what text, names blob);
insert into changed_names values (1700000000000, 'with a new leader', cast('["t-0"]' as blob));
"""


@pytest.mark.parametrize(
    ("script", "new_event"),
    [
        pytest.param(HISTORY_OF_1_2_1, "2 partitions with a new leader: t-0, t-1", id="1.2.1"),
        pytest.param(HISTORY_OF_2_0_0, "Partition with a new leader: t-1", id="2.0.0"),
    ],
)
def test_the_history_of_a_release_opens_whole_and_is_continued(tmp_path, script, new_event) -> None:
    path, stored_ms = str(tmp_path / "x.sqlite"), 1_700_000_000_000
    with closing(sqlite3.connect(path)) as database:
        database.executescript(script)
    before = poll(tmp_path, "broker 1 2\ntopic t 1:12:12 1:12:12")._replace(at_ms=stored_ms - 1000)
    after = poll(tmp_path, "broker 1 2\ntopic t 2:12:12 2:12:12")._replace(at_ms=stored_ms + 1000)
    history = History(path)
    history.add(after.at_ms, {LAG_OF_G: 9.0}, find_changes(before, after), before)
    assert history.values([LAG_OF_G], stored_ms, after.at_ms) == ([stored_ms, after.at_ms], [[7.0, 9.0]])
    assert [change.text for change in history.changes(0)] == [new_event, "Partition with a new leader: t-0"]


def test_file_that_is_not_a_history_is_rejected_and_left_unchanged(tmp_path) -> None:
    path = tmp_path / "x.sqlite"
    path.write_text("my own notes" * 100)
    with pytest.raises(Failure, match=str(path)):
        History(str(path))
    assert path.read_text() == "my own notes" * 100


def test_the_history_of_a_newer_version_is_not_changed(tmp_path) -> None:
    path = str(tmp_path / "x.sqlite")
    with sqlite3.connect(path) as file:
        file.execute("pragma user_version = 99")
    file.close()
    with pytest.raises(Failure, match="newer kcli"):
        History(path)
