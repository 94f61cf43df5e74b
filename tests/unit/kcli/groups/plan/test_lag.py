"""The lag of groups, and the time until they have caught up."""

import pytest

from kcli.client.model import ANY_TOPIC, Broker, TopicPartition
from kcli.client.model.groups import CommittedOffset, Group, GroupLag, GroupMember, PartitionLag
from kcli.groups.plan import lag
from kcli.groups.plan.lag import OffsetSnapshot
from kcli.groups.plan.unread_records import KnownLog, LogBatch, LogPiece

ONE, TWO = TopicPartition("t", 0), TopicPartition("t", 1)
T0 = 1_700_000_000_000  # a time later than the first release of Kafka


def group(name: str, *assignment: tuple[str, int]) -> Group:
    members = (GroupMember("m", None, "c", "h", assignment),) if assignment else ()
    return Group(name, "Classic", "Empty", "", members, Broker(1, "h", 1))


def snapshot(now_ms: int, ends: tuple[int, int], **offsets: tuple[int, int]) -> OffsetSnapshot:
    committed = {
        name: {ONE: CommittedOffset(first), TWO: CommittedOffset(second)} for name, (first, second) in offsets.items()
    }
    return OffsetSnapshot(now_ms, committed, {ONE: ends[0], TWO: ends[1]})


def log(end: int, first_ms: int = T0) -> KnownLog:
    """Return a log with one record per second."""
    return KnownLog(0, end, [LogPiece(0, [LogBatch(at, at + 1, 1, first_ms + 1000 * at) for at in range(end)])])


def test_time_lag_of_a_group_is_the_age_of_its_oldest_unread_record() -> None:
    """The delay grows even if nothing more is written."""
    logs = {ONE: log(10), TWO: log(10, T0 + 5000)}
    (group_lag,) = lag.group_lags({"g": group("g")}, None, snapshot(0, (10, 10), g=(4, 10)), logs, T0 + 60_000)
    partitions = (PartitionLag("t", 0, 4, 10, 6, 56_000, T0 + 4000), PartitionLag("t", 1, 10, 10, 0, 0))
    assert group_lag == GroupLag("g", "Empty", 0, partitions)
    assert (group_lag.lag, group_lag.is_complete, group_lag.lag_ms, group_lag.since_ms) == (6, True, 56_000, T0 + 4000)


def test_future_record_timestamps_give_no_negative_delay() -> None:
    """The delay is then at least the time between the next record and the newest one."""
    at, logs = snapshot(0, (10, 10), g=(4, 10)), {ONE: log(10)}
    assert lag.future_timestamps(logs, at, T0 + 1000) == [ONE]
    (group_lag,) = lag.group_lags({"g": group("g")}, None, at, logs, T0 + 1000)
    assert group_lag.lag_ms == 0
    (group_lag,) = lag.group_lags(
        {"g": group("g")}, None, at, {ONE: logs[ONE]._replace(newest_ms=T0 + 9000)}, T0 + 1000
    )
    assert group_lag.lag_ms == 5000
    assert lag.future_timestamps(logs, at, T0 + 4000) == []


def test_rates_are_computed_from_two_measurements() -> None:
    """In 10 s, 10 + 20 records were written, and 4 + 26 were read."""
    before, after = snapshot(1000, (100, 100), g=(50, 60)), snapshot(11_000, (110, 120), g=(54, 86))
    (group_lag,) = lag.group_lags({"g": group("g")}, before, after, {}, 0)
    assert (group_lag.rate_in, group_lag.rate_out, group_lag.is_stuck) == (3.0, 3.0, False)


@pytest.mark.parametrize("assignment", [(ONE, TWO), ()], ids=["with a member", "with manual assignment"])
def test_a_commit_within_a_short_sample_is_no_rate(assignment) -> None:
    """The group consumes 32 of 100 records/s, and has just committed those of 5 s."""
    before, after = snapshot(0, (900, 0), g=(0, 0)), snapshot(1000, (1000, 0), g=(160, 0))
    (group_lag,) = lag.group_lags({"g": group("g", *assignment)}, before, after, {ONE: log(1000)}, 0)
    assert (group_lag.rate_in, group_lag.rate_out, group_lag.catch_up_s) == (100.0, None, None)


@pytest.mark.parametrize(("offset", "catch_up_s"), [(135, None), (200, 80.0)])
def test_one_more_commit_in_the_sample_is_not_taken_for_catching_up(offset: int, catch_up_s: float | None) -> None:
    """A group that consumes 9 of 10 records/s can commit three times in 10 s, which makes 135 records."""
    before, after = snapshot(0, (900, 0), g=(0, 0)), snapshot(10_000, (1000, 0), g=(offset, 0))
    (group_lag,) = lag.group_lags({"g": group("g", ONE)}, before, after, {ONE: log(1000)}, 0)
    assert group_lag.catch_up_s == catch_up_s


@pytest.mark.parametrize(
    ("ends", "start", "is_complete"), [({TWO: 7}, 0, False), ({}, 0, False), ({TWO: 7}, 7, True), ({TWO: 0}, 0, True)]
)
def test_a_stopped_group_has_a_lower_bound_if_a_partition_without_its_offset_may_have_records(
    ends, start: int, is_complete: bool
) -> None:
    after = OffsetSnapshot(0, {"g": {ONE: CommittedOffset(5)}}, {ONE: 10, **ends}, partitions={"t": [ONE, TWO]})
    (group_lag,) = lag.group_lags({"g": group("g")}, None, after, {ONE: log(10), TWO: KnownLog(start, 7)}, 0)
    assert (group_lag.lag, group_lag.is_complete) == (5, is_complete)
    assert lag.unknown_lags([group_lag], 100, None) == (
        {} if is_complete else {"no committed offset yet": ["g at t-1"]}
    )


def test_short_gap_between_commits_does_not_mark_a_group_as_stuck() -> None:
    before, soon, later = (snapshot(ms, (20, 20), g=(5, 5)) for ms in (0, 1000, 10_000))
    logs = {ONE: log(20), TWO: log(20)}
    for groups, after, rates in (
        ({"g": group("g", ONE)}, soon, (0.0, None, False)),
        ({"g": group("g", ONE)}, later, (0.0, 0.0, True)),
        ({"g": group("g")}, soon, (0.0, 0.0, True)),
    ):
        (group_lag,) = lag.group_lags(groups, before, after, logs, 0)
        assert (group_lag.rate_in, group_lag.rate_out, group_lag.is_stuck) == rates


@pytest.mark.parametrize(("offset", "losing"), [(50, False), (49, True)])
def test_uncommitted_progress_does_not_count_as_falling_behind(offset: int, losing: bool) -> None:
    """100 records were written in 10 s, half of them in the 5 s for which a consumer may delay its commits."""
    before, after = snapshot(0, (0, 0), g=(0, 0)), snapshot(10_000, (100, 0), g=(offset, 0))
    (group_lag,) = lag.group_lags({"g": group("g", ONE)}, before, after, {ONE: log(100)}, 0)
    assert (group_lag.rate_in, group_lag.rate_out, group_lag.is_losing) == (10.0, offset / 10, losing)


def test_consumption_rate_is_unknown_after_only_one_commit() -> None:
    before, after = (
        OffsetSnapshot(0, {"g": {}}, {ONE: 0}),
        OffsetSnapshot(20_000, {"g": {ONE: CommittedOffset(5)}}, {ONE: 20}),
    )
    (group_lag,) = lag.group_lags({"g": group("g", ONE)}, before, after, {ONE: log(20)}, 0)
    assert (group_lag.rate_in, group_lag.rate_out, group_lag.is_stuck) == (1.0, None, False)


def test_a_group_that_is_faster_than_its_producers_catches_up() -> None:
    partitions = (PartitionLag("t", 0, 0, 100, 100, None),)
    assert GroupLag("g", "Stable", 1, partitions, 5.0, 25.0).catch_up_s == 5.0
    assert GroupLag("g", "Stable", 1, partitions, 5.0, 5.0).catch_up_s is None
    assert GroupLag("g", "Stable", 1, partitions, None, None).catch_up_s is None
    assert GroupLag("g", "Stable", 1, (PartitionLag("t", 0, 100, 100, 0, 0),), 5.0, 0.0).catch_up_s == 0.0


def test_groups_are_sorted_by_their_delay() -> None:
    """Groups with unknown lag come first. Groups with equal delays are sorted by their number of records."""

    def lag_of(name: str, records: int | None, ms: int | None) -> GroupLag:
        return GroupLag(name, "Empty", 0, (PartitionLag("t", 0, 0, 9, records, ms),))

    groups = [
        lag_of("a", 0, 0), lag_of("b", 1, 60), lag_of("c", 10, 10), lag_of("d", 5, 10), lag_of("e", None, None),
    ]  # fmt: skip
    assert [group_lag.group for group_lag in lag.worst_first(groups)] == ["e", "b", "c", "d", "a"]


def test_missing_end_offset_makes_the_total_lag_incomplete() -> None:
    before, after = snapshot(0, (10, 10), g=(1, 1)), snapshot(10_000, (10, 10), g=(1, 3))
    without_end = after._replace(ends={TWO: 10})
    (group_lag,) = lag.group_lags({"g": group("g")}, before, without_end, {TWO: log(10)}, T0 + 3000)
    partitions = (PartitionLag("t", 0, 1, None, None, None), PartitionLag("t", 1, 3, 10, 7, 0, T0 + 3000))
    assert group_lag == GroupLag("g", "Empty", 0, partitions, 0.0, 0.2)
    assert (group_lag.lag, group_lag.is_complete, group_lag.catch_up_s) == (7, False, None)
    assert lag.unread_offsets(without_end) == {TWO: [3]}


def test_a_committed_offset_beyond_the_end_of_the_log_is_reported() -> None:
    after = snapshot(0, (10, 10), g=(11, 10))
    assert list(lag.offsets_beyond_end(after)) == [ONE]
    (group_lag,) = lag.group_lags({"g": group("g")}, None, after, {}, 0)
    assert [partition.lag for partition in group_lag.partitions or ()] == [None, 0]


def test_lag_without_committed_offset_is_unknown_unless_partition_is_empty() -> None:
    groups = {"g": group("g", ONE, TWO, TopicPartition("t", 2))}
    after = OffsetSnapshot(0, {"g": {}}, {ONE: 10, TWO: 0, TopicPartition("t", 2): 7})
    assert lag.uncommitted_partitions(groups, after) == {ONE, ("t", 2)}
    (group_lag,) = lag.group_lags(
        groups, None, after, {ONE: KnownLog(0, 10), TopicPartition("t", 2): KnownLog(7, 7)}, 0
    )
    assert [(partition.committed, partition.lag) for partition in group_lag.partitions or ()] == [
        (None, None),
        (None, 0),
        (None, 0),
    ]
    assert lag.unknown_lags([group_lag], None, None) == {}
    assert lag.unknown_lags([group_lag], 5, None) == {"no committed offset yet": ["g at t-0"]}


def test_offset_committed_by_several_groups_is_looked_up_only_once() -> None:
    assert lag.unread_offsets(snapshot(0, (10, 10), g=(10, 10), h=(10, 9), i=(3, 9))) == {ONE: [3], TWO: [9]}


@pytest.mark.parametrize(
    ("records", "seconds", "messages"),
    [
        (None, None, []),
        (7, None, []),
        (6, None, ["g is 7 record(s) behind, more than 6"]),
        (None, 2.5, []),
        (None, 2.4, ["g is 2.5 s behind, more than 2.4 s"]),
        (0, 0.0, ["g is 7 record(s) behind, more than 0", "g is 2.5 s behind, more than 0 s"]),
    ],
)
def test_lag_equal_to_a_limit_does_not_exceed_it(
    records: int | None, seconds: float | None, messages: list[str]
) -> None:
    group_lag = GroupLag("g", "Empty", 0, (PartitionLag("t", 0, 3, 10, 7, 2500),))
    assert lag.exceeded_limits([group_lag], records, seconds) == tuple(messages)


def test_lag_limit_can_be_exceeded_even_if_the_lag_of_one_partition_is_unknown() -> None:
    partitions = (PartitionLag("t", 0, 3, 10, 7, None), PartitionLag("t", 1, 3, None, None, None))
    group_lag = GroupLag("g", "Empty", 0, partitions)
    assert lag.exceeded_limits([group_lag], 6, None) == ("g is at least 7 record(s) behind, more than 6",)
    assert lag.unknown_lags([group_lag], 6, None) == {}
    assert lag.unknown_lags([group_lag], None, 9) == {"the age of its oldest unread record is unknown": ["g at t-0"]}


def test_the_delay_is_unknown_if_timestamps_are_wrong() -> None:
    """Some producers send seconds instead of milliseconds, so their records have dates in January 1970."""
    at, logs = snapshot(0, (10, 10), g=(4, 10)), {ONE: log(10, T0 // 1000)}
    (group_lag,) = lag.group_lags({"g": group("g")}, None, at, logs, T0)
    assert (group_lag.lag, group_lag.lag_ms, group_lag.since_ms) == (6, None, None)
    assert "seconds" in lag.wrong_timestamps(at, logs)[ONE].message
    assert lag.wrong_timestamps(at, {ONE: log(10)}) == {}


@pytest.mark.parametrize(("members", "lag_ms", "keeps_up"), [(1, 3_000, True), (1, 60_000, False), (0, 3_000, False)])
def test_group_keeps_up_if_it_has_members_and_its_unread_records_are_recent(
    members: int, lag_ms: int, keeps_up: bool
) -> None:
    group_lag = GroupLag("g", "Stable", members, (PartitionLag("t", 0, 1, 9, 8, lag_ms),), 1.0, 1.0)
    assert group_lag.keeps_up == keeps_up
    assert not group_lag._replace(rate_out=None).keeps_up
    assert not group_lag._replace(may_have_hidden_offsets=True).keeps_up


@pytest.mark.parametrize(
    ("assignment", "denied", "is_complete"),
    [
        ((), (), True),
        ((), (ANY_TOPIC,), False),
        ((ONE, TWO), (ANY_TOPIC,), True),
        ((ONE, TWO, TopicPartition("hidden", 0)), (ANY_TOPIC, "hidden"), False),
    ],
)
def test_lag_is_a_bound_if_the_group_may_consume_a_hidden_topic(assignment, denied, is_complete) -> None:
    at = snapshot(0, (10, 10), g=(10, 10))._replace(denied=denied)
    (group_lag,) = lag.group_lags({"g": group("g", *assignment)}, None, at, {}, T0)
    assert (group_lag.lag, group_lag.is_complete) == (0, is_complete)
