"""kcli consume by time, in logs whose timestamps are out of order."""

from itertools import pairwise
from random import Random

import pytest

from kcli.clock import wall_clock_ms
from tests.support.fake_brokers.segmented_log import STEP_MS, SegmentedLog, random_log
from tests.support.running.consoles import fill
from tests.support.thorough import seeds

PARTITIONS = 12
RANGE = "--since 1970-01-01T00:02Z --until 1970-01-01T00:10Z"
ADVICE = "To select records by their timestamps, add --read-to-end. To accept the cut, add --no-read-to-end."


def write(kcli, *minutes):
    """Give t a record for each timestamp, with that as its value. A string is a commit marker."""
    log = SegmentedLog()
    for minute in minutes:
        if isinstance(minute, str):
            log.append_marker(int(minute) * STEP_MS)
        else:
            log.append([max(minute * STEP_MS, -1)], b"m%d" % minute)
    kcli.cluster.set_log(("t", 0), log)


@pytest.mark.parametrize("seed", seeds(1, thorough=60))
def test_adjacent_cuts_meet_a_search_equals_sql_and_newest_sorts(kcli, seed):
    rng = Random(seed)
    kcli.cluster.add_topic("events", PARTITIONS)
    timestamps = {}
    for partition in range(PARTITIONS):
        log = random_log(rng)
        kcli.cluster.set_log(("events", partition), log)
        timestamps |= {f"{partition},{record.offset}": record.timestamp for record in log.records()}
    first, second = sorted(rng.sample(range(20, 40), 2))
    since, until = (f"1970-01-01T00:{minute}Z" for minute in (first, second))

    def printed(options):
        return kcli(f"consume events -f %p,%o\\n {options}")[0].decode().split()

    cuts = [printed(f"--since {start} --until {end}") for start, end in pairwise(("earliest", since, until, "latest"))]
    assert sorted(place for cut in cuts for place in cut) == sorted(timestamps)

    query = f"SELECT partition, \"offset\" FROM events WHERE timestamp >= '{since}' AND timestamp < '{until}'"
    _, *rows = kcli("sql --output csv", b"", query.replace("Z", ":00Z"))[0].decode().split()
    in_range = [place for place, time_ms in timestamps.items() if first * STEP_MS <= time_ms < second * STEP_MS]
    assert sorted(printed(f"--since {since} --until {until} --grep value")) == sorted(rows) == sorted(in_range)

    newest = printed(f"--since {since} --until {until} --newest 15")
    assert [timestamps[place] for place in newest] == sorted(map(timestamps.get, in_range))[-15:]


def test_a_cut_reports_its_late_records(kcli):
    write(kcli, 1, 2, 3, 30, 4, 1)
    assert kcli(f"consume t {RANGE}") == (
        b"m2\nm3\n",
        "Processed a total of 2 messages\n"
        f"The time range lacks 1 late record, because a newer record ends it: t-0 at offset 3.\n{ADVICE}\n",
        0,
    )


@pytest.mark.parametrize(
    ("options", "values", "code"),
    [
        ("", b"m2", 1),
        ("--max 1", b"m2", 0),
        ("--max 2", b"m2", 1),
        ("--last 5", b"m2", 1),
        ("--from-offset 2", b"", 1),
        ("--no-read-to-end", b"m2", 0),
        ("--read-to-end", b"m2 m4 m3", 0),
        ("--grep m", b"m2 m4 m3", 0),
        ("--newest 2", b"m3 m4", 0),
    ],
)
def test_a_fast_clock_fails_a_cut_but_not_a_search(kcli, options, values, code):
    write(kcli, 2, 30, 4, 3)
    out, _, exit_code = kcli(f"consume t --until 1970-01-01T00:10Z {options}")
    assert (out.split(), exit_code) == (values.split(), code)


@pytest.mark.parametrize(
    ("options", "values"),
    [(RANGE, b"m2 m3 m4"), (f"{RANGE} --no-read-to-end", b"m2 m3 m4"), (f"{RANGE} --last 9", b"m2 m3 m4")],
)
def test_commit_markers_do_not_cut(kcli, options, values):
    write(kcli, 0, "50", 1, 2, "50", 3, 4, "50", 20, "50")
    out, _, code = kcli(f"consume t {options}")
    assert (out.split(), code) == (values.split(), 0)


def test_a_search_counts_the_matches_that_the_time_excludes(kcli):
    write(kcli, 2, 1, -1, 1, 3)
    out, err, _ = kcli(f"consume t {RANGE} --grep m")
    assert out == b"m2\nm3\n"
    assert err.endswith("The time range excludes 2 records with an older timestamp and 1 record without a timestamp.\n")


@pytest.mark.parametrize(("since", "code"), [("earliest", 0), ("1970-01-01T00:03Z", 1)])
def test_last_compares_the_late_records_with_its_whole_range(kcli, since, code):
    write(kcli, 1, 2, 3, 30, 4, 5)
    assert kcli(f"consume t --since {since} --until 1970-01-01T00:10Z --last 1")[::2] == (b"m3\n", code)


@pytest.mark.parametrize(
    ("minutes", "count", "is_reported"), [((1, -1, -1), 1, True), ((1, -1, -1), 3, False), ((-1, -1), 1, False)]
)
def test_newest_reports_the_records_that_lose_for_lack_of_a_timestamp(kcli, minutes, count, is_reported):
    write(kcli, *minutes)
    _, err, _ = kcli(f"consume t --newest {count}")
    assert ("Left out at least 2 records without a timestamp" in err, "Left out" in err) == (is_reported, is_reported)


def test_a_tail_drops_nothing_after_its_start(kcli):
    write(kcli, 0, "50", 1, 2, 1, -1)
    assert kcli("consume t --since 1970-01-01T00:02Z --grep m --max 3")[0] == b"m2\nm1\nm-1\n"


def test_a_reset_by_duration_finds_the_record_that_the_broker_misses(kcli):
    log = SegmentedLog()
    log.append([wall_clock_ms()], b"purged")
    log.append([0], b"old")
    log.roll()
    log.append([wall_clock_ms()], b"new")
    log.purge(1)
    kcli.cluster.set_log(("t", 0), log)
    assert kcli("consume t --max 1 -X auto.offset.reset=by_duration:PT1H")[::2] == (b"new\n", 0)


def test_reading_to_the_end_needs_an_end(kcli):
    fill(kcli.cluster, (None, b""))
    _, err, code = kcli("consume t --since -1h --read-to-end")
    assert ("--read-to-end needs a range with an end" in err, code) == (True, 1)


def test_reading_to_the_end_finds_a_record_beyond_the_look_ahead(kcli):
    log = SegmentedLog()
    for _ in range(25):
        log.append([30 * STEP_MS], b"x" * 1_000_000)
    log.append([3 * STEP_MS], b"late")
    kcli.cluster.set_log(("t", 0), log)
    assert [kcli(f"consume t {RANGE} --grep late {option}")[0] for option in ("", "--read-to-end")] == [b"", b"late\n"]
