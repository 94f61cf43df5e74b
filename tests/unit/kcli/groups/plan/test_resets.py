"""The target offsets of an offset reset, and the parsing of its datetimes and durations."""

import pytest

from kcli.client.model import TopicPartition
from kcli.client.model.groups import CommittedOffset, OffsetReset
from kcli.client.model.offsets import LogPosition
from kcli.errors import Failure, UsageError
from kcli.groups.plan import resets

ONE, TWO = TopicPartition("t", 0), TopicPartition("t", 1)


@pytest.mark.parametrize("text", ["2023-02-29T00:00:00.000", "2023-13-01T00:00", "2023-01-01T24:00:00.000", "x T1"])
def test_invalid_reset_datetime_is_rejected(text: str) -> None:
    with pytest.raises(Failure, match=f'Unparseable date: "{text}Z"'):
        resets.parse_datetime(text, 0)


@pytest.mark.parametrize(
    ("text", "ms"),
    [
        ("PT1M", 60_000),
        ("P1D", 86_400_000),
        ("P1DT2H3M4.5S", 93_784_500),
        ("pt0.001s", 1),
        ("PT-0.5S", -500),
        ("-PT1H", -3_600_000),
        ("-P-1D", 86_400_000),
        ("PT1H-30M", 1_800_000),
        ("PT1,25S", 1250),
    ],
)
def test_durations_are_parsed_as_in_java(text: str, ms: int) -> None:
    assert resets.parse_duration(text) == ms


@pytest.mark.parametrize("text", ["", "P", "PT", "1h", "P1M", "P1DT", "PT1.0H", "P 1D", "PT1S "])
def test_invalid_iso_duration_is_rejected(text: str) -> None:
    with pytest.raises(Failure, match="Text cannot be parsed to a Duration"):
        resets.parse_duration(text)


def test_reset_offset_is_clamped_to_the_log_start_and_end() -> None:
    starts, ends = {ONE: 5, TWO: 5}, {ONE: 9, TWO: 9}
    cut, words = resets.limit_to_log({ONE: 3, TWO: 12}, starts, ends)
    assert cut == {ONE: 5, TWO: 9}
    assert words == {
        ONE: "New offset (3) is lower than earliest offset for topic partition t-0. Value will be set to 5.",
        TWO: "New offset (12) is higher than latest offset for topic partition t-1. Value will be set to 9.",
    }
    assert resets.limit_to_log({ONE: 5, TWO: 9}, starts, ends) == ({ONE: 5, TWO: 9}, {})


def test_only_committed_offsets_can_be_shifted() -> None:
    assert resets.shift_offsets([ONE], {ONE: CommittedOffset(7)}, -9) == {ONE: -2}
    with pytest.raises(UsageError, match="Cannot shift offset for partition t-1"):
        resets.shift_offsets([ONE, TWO], {ONE: CommittedOffset(7)}, 1)


def test_reset_to_a_time_after_all_records_uses_the_end_offset() -> None:
    positions = {ONE: LogPosition(4, 100), TWO: LogPosition(-1), TopicPartition("t", 2): LogPosition(-1)}
    assert resets.offsets_at_time(positions, {ONE: 9, TWO: 8}) == ({ONE: 4, TWO: 8}, [TWO])


def test_skipped_records_are_counted_from_committed_or_log_start_offset() -> None:
    plans = {
        "g": [OffsetReset("t", 0, CommittedOffset(7), 9), OffsetReset("t", 1, None, 9)],
        "h": [OffsetReset("t", 0, CommittedOffset(9), 9)],
    }
    assert resets.skipped_records(plans, {ONE: 0, TWO: 4}) == {"g": {ONE: 2, TWO: 5}}


def test_offset_reset_counts_skipped_and_repeated_records() -> None:
    now = {ONE: CommittedOffset(7), TWO: CommittedOffset(2)}
    first, second, third = resets.offset_resets({TopicPartition("u", 0): 5, TWO: 9, ONE: 3}, now)
    assert (first, first.skipped, first.repeated) == (OffsetReset("t", 0, CommittedOffset(7), 3), 0, 4)
    assert (second, second.skipped, second.repeated) == (OffsetReset("t", 1, CommittedOffset(2), 9), 7, 0)
    assert (third, third.skipped, third.repeated) == (OffsetReset("u", 0, None, 5), 0, 0)
