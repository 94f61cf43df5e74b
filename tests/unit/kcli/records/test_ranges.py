"""Offset ranges: resolving bounds to offsets, estimating their size, and reading them."""

import random
from uuid import UUID

import pytest

from kcli.errors import ConfigurationError, Failure
from kcli.records.ranges.offset_range import Bounds, Estimate, OffsetRange, ReadProgress
from kcli.records.ranges.options import parse_bounds, parse_bytes, parse_time
from kcli.records.ranges.progress import progress_line
from kcli.records.ranges.source import SAMPLED_RANGES, RangeSource, UnknownTopic
from kcli_protocol.records.batch import header
from kcli_protocol.records.body import of_batch
from tests.support.fake_brokers.log_broker import LogCluster
from tests.support.fake_brokers.open_ranges import opened
from tests.support.fake_brokers.random_logs import fill
from tests.support.fake_brokers.readers import T0, batch, filled


def offsets_read(source: RangeSource, ranges: list[OffsetRange]) -> list[int]:
    return [record.offset for batch in source.read(ranges) for record in batch.records()]


@pytest.mark.parametrize(
    ("bounds", "start", "end"),
    [
        (Bounds(), 0, 50),
        (Bounds(since_ms=1007, until_ms=1023), 7, 23),
        (Bounds(until_ms=1023, last=4), 19, 23),
        (Bounds(since_ms=1047, last=10), 47, 50),
        (Bounds(since_ms=9000), 50, 50),
        (Bounds(last=0), 50, 50),
        (Bounds(from_offset=7, until_offset=23), 7, 23),
        (Bounds(since_ms=1009, last=30, from_offset=7, until_offset=99), 20, 50),
        (Bounds(from_offset=99), 50, 50),
    ],
)
def test_bounds_resolve_to_an_offset_range_that_is_read_exactly(bounds: Bounds, start: int, end: int) -> None:
    with LogCluster({"t": 1}) as cluster, opened(cluster) as source:
        filled(cluster)
        ranges = source.resolve(source.partitions(["t"]), bounds)
        cluster.logs[T0].append(batch([b"later"]))
        assert ranges == [OffsetRange("t", 0, start, end)]
        assert offsets_read(source, ranges) == list(range(start, end))
        assert source.estimate(ranges)[T0][::2] == (end - start, True)


@pytest.mark.parametrize("seed", range(8))
def test_last_n_skips_gaps_markers_and_deleted_records(seed: int) -> None:
    rng = random.Random(seed)
    with LogCluster({"t": 1}) as cluster, opened(cluster) as source:
        log = cluster.logs[T0]
        fill(log, rng, batches=rng.randint(0, 12))
        first = cluster.log_start[T0] = rng.randint(0, log.end // 2)
        batches = [data for _, data in log.batches if not header(data).is_control]
        offsets = [record.offset for data in batches for record in of_batch(data) if record.offset >= first]
        for last in (1, 4, len(offsets) + 3):
            assert offsets_read(source, source.resolve([T0], Bounds(last=last))) == offsets[-last:]


def test_a_large_range_is_estimated_from_samples() -> None:
    with LogCluster({"t": 1}) as cluster, opened(cluster) as source:
        data = batch([bytes(1000)] * 10)
        for _ in range(90):
            cluster.logs[T0].append(data)
        assert source.estimate(source.resolve([T0])) == {T0: Estimate(900, 90 * len(data), is_exact=False)}


def test_a_rough_estimate_reads_only_some_partitions_of_a_wide_topic() -> None:
    count = 2 * SAMPLED_RANGES
    sampled, other = batch([b"a"]), batch([b"larger"])
    with LogCluster({"t": count}) as cluster, opened(cluster) as source:
        for partition in range(count):
            cluster.logs["t", partition].append(other if partition % 2 else sampled)
        ranges = source.resolve(source.partitions(["t"]))
        assert source.estimate_roughly(ranges) == Estimate(count, count * len(sampled), is_exact=False)
        assert source.estimate_roughly(ranges[:2]) == Estimate(2, len(sampled + other), is_exact=True)


def test_records_deleted_during_the_read_are_reported() -> None:
    notices: list[str] = []
    with LogCluster({"t": 1}) as cluster, opened(cluster, notices) as source:
        filled(cluster)
        reader = source.read(source.resolve([T0]))
        cluster.log_start[T0] = 12
        assert [record.offset for batch in reader for record in batch.records()] == list(range(12, 50))
        assert reader.deleted == [OffsetRange("t", 0, 0, 12)]
        assert reader.progress()[:3] == (50, 50, 38)
    assert notices == ["The records of t-0 from offset 0 to 11 were deleted before they could be read."]


def test_read_fails_if_the_log_ends_before_the_position() -> None:
    with LogCluster({"t": 1}) as cluster, opened(cluster) as source:
        filled(cluster)
        with pytest.raises(Failure, match="t-0 ends before offset 60"):
            offsets_read(source, [OffsetRange("t", 0, 60, 70)])


def test_read_fails_if_the_topic_is_recreated() -> None:
    with LogCluster({"t": 1}) as cluster, opened(cluster) as source:
        reader = source.read(source.resolve([T0]), follow=True)
        cluster.ids["t"] = UUID(int=99)
        with pytest.raises(Failure, match="Topic t was deleted and recreated"):
            list(reader)


def test_follow_mode_reads_newly_produced_records_until_it_is_stopped() -> None:
    with LogCluster({"t": 1}) as cluster, opened(cluster) as source:
        reader = source.read(source.resolve([T0]), follow=True)
        cluster.logs[T0].append(batch([b"later"]))
        assert next(iter(reader)).values() == [b"later"]
        reader.stop()
        assert list(reader) == []
        assert reader.position(T0) == 1


def test_leaderless_partition_is_reported_after_the_timeout() -> None:
    with LogCluster({"t": 1}) as cluster, opened(cluster, default_api_timeout_ms="500") as source:
        filled(cluster)
        ranges = source.resolve([T0])
        cluster.leaders[T0] = -1
        with pytest.raises(Failure, match="t-0 has no leader: it was not read to the end"):
            offsets_read(source, ranges)


def test_a_lookup_without_a_response_fails_after_the_timeout() -> None:
    with (
        LogCluster({"t": 1}) as cluster,
        opened(cluster, default_api_timeout_ms="200", request_timeout_ms="3600000") as source,
    ):
        cluster.nodes[0].send = lambda name, peer, frame: name == "ListOffsets" or peer.sendall(frame)
        with pytest.raises(Failure, match="t-0 could not be read: the request for their start offsets timed out"):
            source.resolve(source.partitions(["t"]))


def test_the_timeout_for_a_missing_leader_does_not_limit_other_lookups(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("kcli.records.ranges.source.LEADER_TIMEOUT_MS", 0)
    with LogCluster({"t": 1}) as cluster, opened(cluster) as source:
        filled(cluster)
        assert source.resolve(source.partitions(["t"])) == [OffsetRange("t", 0, 0, 50)]


def test_missing_topics_and_partitions_are_reported_with_hints() -> None:
    with LogCluster({"orders": 2}) as cluster, opened(cluster) as source:
        with pytest.raises(UnknownTopic) as missing:
            source.partitions(["order"])
        assert missing.value.lines == ("Topic order does not exist", "Did you mean orders?")
        with pytest.raises(Failure, match="Topic orders has no partition 2: its last partition is 1"):
            source.partitions(["orders"], only=[2])


def test_invalid_time_bounds_and_rate_limit_are_rejected() -> None:
    assert parse_bounds("earliest", "latest") == Bounds()
    assert parse_bytes("--limit-rate", "20MB") == 20_000_000
    with pytest.raises(ConfigurationError, match="--since -1h is not before --until -2h"):
        parse_bounds("-1h", "-2h")
    with pytest.raises(ConfigurationError, match="--limit-rate fast is not a number of bytes"):
        parse_bytes("--limit-rate", "fast")


def test_progress_bar_shows_the_rate_and_the_time_left() -> None:
    line = progress_line(ReadProgress(250, 1000, 240, 50_000_000), elapsed_s=10)
    assert line == "[#####...............] 25%  240 records, 5.0 MB/s, 30 s left"


@pytest.mark.parametrize("number", ["1798275395", "1798275395000000"])
def test_commands_that_change_data_reject_a_numeric_timestamp_not_in_milliseconds(number: str) -> None:
    with pytest.raises(ConfigurationError, match="a number is a time in milliseconds"):
        parse_time(number, changes=True)
