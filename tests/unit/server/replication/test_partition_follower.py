"""The follower's core: where to fetch from, what to truncate, how much is committed."""

from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import LeaderEpoch
from kcli_protocol.messages.fetch import EpochEndOffset, PartitionData
from kcli_server.log.leader_epoch_cache import LeaderEpochCache
from kcli_server.replication.partition_follower import (
    Append,
    BackOff,
    Locate,
    LogStartAdvanced,
    PartitionFollower,
    Position,
    StartAt,
    Truncate,
)
from kcli_server.replication.partition_leader import HwAdvanced


class Log:
    """A log with `leo` records, whose epochs begin at the offsets in `epochs`."""

    def __init__(self, leo: int = 0, *epochs: tuple[int, int], start: int = 0) -> None:
        self.leo, self.log_start_offset = leo, start
        self.epochs = LeaderEpochCache(epochs)


def follower(log: Log, hw: int = 0, epoch: int = 7) -> PartitionFollower:
    return PartitionFollower(LeaderEpoch(epoch), log, hw)


def partition_data(records: bytes = b"", hw: int = 0, start: int = 0, error: int = 0) -> PartitionData:
    return PartitionData(0, error, hw, hw, start, records=records)


def diverging(epoch: int, end: int, hw: int = 0) -> PartitionData:
    return PartitionData(0, 0, hw, diverging_epoch=EpochEndOffset(epoch, end), records=b"")


def test_follower_fetches_from_its_log_end_offset_with_the_epoch_of_its_last_record() -> None:
    assert follower(Log(10, (3, 0), (5, 8))).position == Position(7, 10, 5)
    assert follower(Log()).position == Position(7, 0, -1)


def test_records_are_appended_and_then_committed_up_to_the_leaders_high_watermark() -> None:
    log = Log(10, (3, 0))
    f = follower(log, hw=4)
    assert f.on_fetch_response(f.position, partition_data(b"batches", hw=12)) == (Append(b"batches"),)
    log.leo = 15
    assert f.appended() == (HwAdvanced(12),)


def test_follower_high_watermark_never_exceeds_its_log_end_offset() -> None:
    f = follower(Log(10, (3, 0)), hw=4)
    assert f.on_fetch_response(f.position, partition_data(hw=12)) == (HwAdvanced(10),)


def test_the_high_watermark_does_not_decrease_with_a_new_leader() -> None:
    f = follower(Log(10, (3, 0)), hw=8)
    assert f.on_fetch_response(f.position, partition_data(hw=5)) == ()
    assert f.hw == 8


def test_a_response_to_an_earlier_fetch_changes_nothing() -> None:
    log = Log(10, (3, 0))
    f = follower(log)
    position = f.position
    log.leo = 11
    assert f.on_fetch_response(position, partition_data(b"batches", hw=10)) == ()
    assert f.on_fetch_response(position._replace(leader_epoch=6, offset=11), partition_data(b"batches")) == ()


def test_follower_truncates_to_the_leaders_end_offset_of_the_diverging_epoch() -> None:
    """KIP-101: epoch 5 ends at 9 on the leader, and at 12 here."""
    f = follower(Log(12, (3, 0), (5, 6)))
    assert f.on_fetch_response(f.position, diverging(5, 9)) == (Truncate(9),)


def test_follower_that_lacks_the_diverging_epoch_truncates_to_its_next_older_epoch() -> None:
    """KIP-279: the leader has epoch 4, this log has 3 and 5: epoch 5 is removed, and the next fetch has epoch 3."""
    f = follower(Log(12, (3, 0), (5, 6)))
    assert f.on_fetch_response(f.position, diverging(4, 8)) == (Truncate(6),)


def test_a_log_without_a_common_epoch_is_truncated_to_its_start() -> None:
    f = follower(Log(12, (3, 4), (5, 6), start=4))
    assert f.on_fetch_response(f.position, diverging(2, 3)) == (Truncate(3),)


def test_diverging_epoch_response_does_not_advance_the_high_watermark() -> None:
    """At the leader's high watermark this log may have other records."""
    log = Log(12, (3, 0), (5, 6))
    f = follower(log, hw=6)
    assert f.on_fetch_response(f.position, diverging(3, 8, hw=11)) == (Truncate(6),)
    assert f.hw == 6


def test_records_above_the_high_watermark_are_kept_while_the_leader_has_them() -> None:
    """KIP-101: the records may be committed, and this follower may be the next leader."""
    f = follower(Log(12, (3, 0)), hw=2)
    assert f.on_fetch_response(f.position, partition_data(hw=2)) == ()


def test_the_high_watermark_decreases_when_an_unclean_election_loses_records() -> None:
    log = Log(12, (3, 0), (5, 6))
    f = follower(log, hw=10)
    assert f.on_fetch_response(f.position, diverging(3, 6)) == (Truncate(6),)
    log.leo = 6
    log.epochs.truncate_end(6)
    f.truncated()
    assert (f.hw, f.position) == (6, Position(7, 6, 3))


def test_follower_backs_off_if_a_diverging_epoch_leaves_nothing_to_truncate() -> None:
    f = follower(Log(12, (3, 0)))
    assert f.on_fetch_response(f.position, diverging(3, 12)) == (BackOff(),)


def test_leadership_and_storage_errors_make_the_follower_back_off() -> None:
    for code in (
        ErrorCode.FENCED_LEADER_EPOCH,
        ErrorCode.UNKNOWN_LEADER_EPOCH,
        ErrorCode.NOT_LEADER_OR_FOLLOWER,
        ErrorCode.UNKNOWN_TOPIC_ID,
        ErrorCode.KAFKA_STORAGE_ERROR,
    ):
        f = follower(Log(3, (1, 0)))
        assert f.on_fetch_response(f.position, partition_data(error=code)) == (BackOff(),), code


def test_an_offset_out_of_range_causes_a_request_for_the_leaders_offsets() -> None:
    f = follower(Log(3, (1, 0)))
    assert f.on_fetch_response(f.position, partition_data(error=ErrorCode.OFFSET_OUT_OF_RANGE)) == (Locate(),)


def test_a_log_that_ends_before_the_leaders_start_is_restarted_there() -> None:
    f = follower(Log(3, (1, 0)), hw=3)
    assert f.located(f.position, 100, 120) == (StartAt(100),)


def test_a_log_longer_than_the_leaders_is_truncated_to_its_end() -> None:
    f = follower(Log(30, (1, 0)))
    assert f.located(f.position, 5, 20) == (Truncate(20),)


def test_follower_truncates_its_last_epoch_if_a_valid_offset_gets_offset_out_of_range() -> None:
    """The leader does not know the follower's last epoch; the logs may agree before that epoch."""
    f = follower(Log(30, (1, 0), (4, 20)))
    assert f.located(f.position, 5, 50) == (Truncate(20),)
    assert follower(Log()).located(Position(7, 0, -1), 0, 5) == (BackOff(),)


def test_follower_ignores_the_leaders_offset_range_if_its_own_log_changed_meanwhile() -> None:
    log = Log(3, (1, 0))
    f = follower(log)
    position = f.position
    log.leo = 4
    assert f.located(position, 100, 120) == ()


def test_follower_adopts_the_leaders_log_start_offset_up_to_its_own_log_end_offset() -> None:
    f = follower(Log(10, (3, 0)), hw=4)
    assert f.on_fetch_response(f.position, partition_data(hw=10, start=6)) == (HwAdvanced(10), LogStartAdvanced(6))
    f = follower(Log(10, (3, 0)), hw=10)
    assert f.on_fetch_response(f.position, partition_data(hw=40, start=30)) == (LogStartAdvanced(10),)
    assert f.on_fetch_response(f.position, partition_data(hw=40, start=0)) == ()
