"""Cuts, searches and the newest records, in logs whose timestamps are out of order."""

from itertools import pairwise
from random import Random

import pytest

from kcli.client.model import TopicPartition
from kcli.copying.range_limits import ended_at_markers
from kcli.records.plan.record_filter import record_filter
from kcli.records.ranges import late_records
from kcli.records.ranges.look_ahead import LOOK_AHEAD_BYTES, records_of
from kcli.records.ranges.matches import Matcher, NewestSearch
from kcli.records.ranges.merge import Match
from kcli.records.ranges.offset_range import Bounds, LateRecords, OffsetRange
from kcli.records.ranges.ranking import Block, Ranking
from kcli_protocol.records.batch import APPEND_TIME, Record
from kcli_protocol.records.build import build
from tests.support.fake_brokers.log_broker import LogCluster
from tests.support.fake_brokers.open_ranges import opened
from tests.support.fake_brokers.segmented_log import LAST_MS, STEP_MS, SegmentedLog, random_log
from tests.support.thorough import seeds

T0 = TopicPartition("t", 0)
PARTITIONS = 8
MEGABYTE = b"x" * 1_000_000
ALL = Matcher(lambda batch: batch.records())


def offsets_in(source, ranges):
    return sorted((batch.partition, offset) for batch in source.read(ranges) for offset in batch.offsets())


def log_of(*minutes, value=b""):
    """A log with a batch for each timestamp. A string is a commit marker."""
    log = SegmentedLog()
    for minute in minutes:
        if isinstance(minute, str):
            log.append_marker(int(minute) * STEP_MS)
        else:
            log.append([minute * STEP_MS], value)
    return log


@pytest.fixture
def cluster():
    with LogCluster({"t": 1}) as cluster:
        yield cluster


@pytest.mark.parametrize("seed", seeds(8, thorough=500))
def test_cuts_meet_and_searches_find_what_the_timestamps_say(seed):
    rng = Random(seed)
    logs = [random_log(rng) for _ in range(PARTITIONS)]
    records = [(partition, record) for partition, log in enumerate(logs) for record in log.records()]
    times = [None, *sorted(rng.sample(range(10 * STEP_MS, LAST_MS, STEP_MS), 2)), None]

    def cut_record(partition, time_ms):
        return next((record for record in logs[partition].records() if record.timestamp >= time_ms), None)

    with LogCluster({"t": PARTITIONS}) as cluster, opened(cluster) as source:
        for partition, log in enumerate(logs):
            cluster.set_log(("t", partition), log)
        partitions = source.partitions(["t"])
        delivered = []
        for since_ms, until_ms in pairwise(times):
            bounds = Bounds(since_ms, until_ms)
            in_range = [pair for pair in records if (since_ms or 0) <= pair[1].timestamp < (until_ms or LAST_MS + 1)]
            cuts = source.cuts(partitions, bounds)
            delivered += offsets_in(source, [cut.offsets for cut in cuts])

            late = {part.topic_partition.partition: part.records for part in late_records.find(source, cuts, bounds)}
            for partition, cut in enumerate(cuts):
                end = until_ms and cut_record(partition, until_ms)
                assert cut.offsets.end == (end.offset if end else logs[partition].end)
                behind = [record for at, record in in_range if at == partition and record.offset > cut.offsets.end]
                assert late.get(partition, 0) == sum(record.timestamp < end.timestamp - 60_000 for record in behind)

            look_ahead = source.look_ahead(source.cuts(partitions, bounds, is_search=True), bounds)
            look_ahead.finish()
            searched = offsets_in(source, look_ahead.ranges())
            assert {(partition, record.offset) for partition, record in in_range} <= {*searched}
        assert sorted(delivered) == [(partition, record.offset) for partition, record in records]

        count = rng.randint(1, 30)
        newest = NewestSearch(source, source.resolve(partitions), count, ALL).all_matches()
    records.sort(key=lambda pair: (pair[1].timestamp, -pair[0], pair[1].offset), reverse=True)
    assert [(match.partition, match.record) for match in newest] == records[:count]


@pytest.mark.parametrize("seed", seeds(30, thorough=2000))
def test_pages_of_the_newest_matches_have_each_once_even_beyond_the_look_ahead(seed):
    """Ten records are a look-ahead here, so some matches come too late for their place in the order."""
    rng = Random(seed)
    logs = [[offset + rng.choice((0, 0, 0, -50, 50)) for offset in range(rng.randrange(150))] for _ in range(2)]
    matches = {(partition, offset) for partition in (0, 1) for offset in range(len(logs[partition])) if offset % 3}
    ranges = [OffsetRange("t", partition, 0, len(log)) for partition, log in enumerate(logs)]
    shown = []
    while ranges:
        ranking = Ranking(ranges, 7)
        while (pieces := ranking.next_pieces()) and rng.random() < 0.95:
            for piece in pieces:
                places = [(piece.partition, offset) for offset in range(piece.start, piece.end)]
                times = logs[piece.partition]
                ranking.offer(piece, [Match(place[1], times[place[1]], place) for place in places if place in matches])
                ranking.add(piece, [Block(times[offset], 25_000, 1) for _, offset in places])
            shown += ranking.take()
        ranges = ranking.remaining()
    assert sorted(shown) == sorted(matches)


@pytest.mark.parametrize(
    ("minutes", "late"),
    [
        ((1, 2, 30, 3), [LateRecords(T0, 2, 1, is_lower_bound=False, is_majority=False)]),
        ((1, 30, 2), [LateRecords(T0, 1, 1, is_lower_bound=False, is_majority=False)]),
        ((1, 30, 2, 3), [LateRecords(T0, 1, 2, is_lower_bound=False, is_majority=True)]),
        ((1, "30", 2, 3, "30", 20), []),
        ((10, 9, 9), []),
        ((1, 30, 0, 0), []),
    ],
)
def test_late_records_are_in_the_range_and_over_a_minute_older_than_the_cut(cluster, minutes, late):
    cluster.set_log(T0, log_of(*minutes))
    bounds = Bounds(STEP_MS, 10 * STEP_MS)
    with opened(cluster) as source:
        assert late_records.find(source, source.cuts([T0], bounds), bounds) == late


def test_a_filter_applies_to_the_late_and_the_delivered_records(cluster):
    log = SegmentedLog()
    for minute, value in ((1, b"a"), (2, b"a"), (30, b"a"), (3, b"a"), (4, b"b")):
        log.append([minute * STEP_MS], value)
    cluster.set_log(T0, log)
    bounds = Bounds(until_ms=10 * STEP_MS)
    with opened(cluster) as source:
        late = late_records.find(source, source.cuts([T0], bounds), bounds, selected=record_filter(texts=["b"]))
    assert late == [LateRecords(T0, 2, 1, is_lower_bound=False, is_majority=True)]


@pytest.mark.parametrize(("read_to_end", "end", "has_note"), [(None, 12, True), (True, 43, False), (False, 1, False)])
def test_a_search_ends_after_a_look_ahead_without_older_records(cluster, read_to_end, end, has_note):
    assert 10 * len(MEGABYTE) < LOOK_AHEAD_BYTES < 25 * len(MEGABYTE)
    cluster.set_log(T0, log_of(1, *[30] * 10, 2, *[30] * 30, 3, value=MEGABYTE))
    bounds = Bounds(until_ms=10 * STEP_MS)
    with opened(cluster) as source:
        look_ahead = source.look_ahead(source.cuts([T0], bounds, is_search=True), bounds, read_to_end=read_to_end)
        look_ahead.finish()
    note = (
        "About 15.0 MB after the time range, in 1 partition, were not searched for late records. "
        "To search them, add --read-to-end."
    )
    assert (look_ahead.ranges(), look_ahead.unread_notes()) == ([OffsetRange("t", 0, 0, end)], [note] * has_note)


@pytest.mark.parametrize(("last_type", "end"), [(APPEND_TIME, 1), (0, 5)])
def test_log_append_time_needs_no_look_ahead_if_the_log_also_ends_with_it(cluster, last_type, end):
    """The fourth record cannot occur. It shows that the rest is not read."""
    log = log_of(1)
    for minute, timestamp_type in ((30, APPEND_TIME), (31, APPEND_TIME), (2, APPEND_TIME), (3, last_type)):
        record = Record(0, minute * STEP_MS, None, MEGABYTE)
        log.batches.append((log.end, build([record], base_offset=log.end, timestamp_type=timestamp_type)))
        log.end += 1
    cluster.set_log(T0, log)
    bounds = Bounds(until_ms=10 * STEP_MS)
    with opened(cluster) as source:
        look_ahead = source.look_ahead(source.cuts([T0], bounds, is_search=True), bounds)
        look_ahead.finish()
    assert (look_ahead.ranges(), look_ahead.unread_notes()) == ([OffsetRange("t", 0, 0, end)], [])


@pytest.mark.parametrize("timestamp_type", [0, APPEND_TIME])
def test_each_record_between_a_commit_marker_and_the_cut_is_delivered_once(cluster, timestamp_type):
    log = log_of(1, "30")
    for minute in (2, 3, 4, 30):
        record = Record(0, minute * STEP_MS, None, MEGABYTE)
        log.batches.append((log.end, build([record], base_offset=log.end, timestamp_type=timestamp_type)))
        log.end += 1
    cluster.set_log(T0, log)
    bounds = Bounds(until_ms=10 * STEP_MS)
    with opened(cluster) as source:
        look_ahead = source.look_ahead(source.cuts([T0], bounds, is_search=True), bounds)
        offsets = [record.offset for chunks in look_ahead.polls() for chunk in chunks for record in records_of(chunk)]
    assert offsets == [2, 3, 4]


@pytest.mark.parametrize("replayed", [1, 5])
def test_large_old_records_at_the_end_do_not_hide_the_newest(cluster, replayed):
    cluster.set_log(T0, log_of(20, 21, 22, 23, *range(replayed), value=MEGABYTE))
    with opened(cluster) as source:
        (newest,) = NewestSearch(source, source.resolve([T0]), 1, ALL).all_matches()
    assert newest.record.offset == 3


@pytest.mark.parametrize("is_streamed", [False, True])
@pytest.mark.parametrize("until_ms", [None, 35 * STEP_MS])
def test_a_backfill_before_the_last_record_does_not_hide_the_newest(cluster, until_ms, is_streamed):
    cluster.set_log(T0, log_of(20, 21, 22, 23, *range(5), 30, *[40] * (until_ms is not None), value=MEGABYTE))
    with opened(cluster) as source:
        search = NewestSearch(source, source.resolve([T0], Bounds(until_ms=until_ms)), 3, ALL)
        rounds = search.rounds() if is_streamed else [search.all_matches()]
        assert [match.record.offset for matches in rounds for match in matches or ()] == [9, 3, 2]


def test_a_copy_that_has_ended_at_a_commit_marker_can_continue(cluster):
    cluster.set_log(T0, log_of(1, "30", 2, 30))
    with opened(cluster) as source:
        assert [ended_at_markers(source, [OffsetRange("t", 0, end, end)]) for end in (1, 3)] == [{T0}, set()]
