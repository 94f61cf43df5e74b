"""LogView: where epochs end, and where logs diverge."""

from hypothesis import given
from hypothesis import strategies as st

from kcli_protocol.ids import RaftEpoch
from kcli_server.raft.rpc import FetchedBatch
from tests.unit.server.raft.nodes import at, log_of


def test_end_offset_of_a_raft_epoch_is_the_start_offset_of_the_next_epoch() -> None:
    log = log_of((1, 3), (3, 4), (4, 1))
    ends = [log.end_of(RaftEpoch(epoch)) for epoch in range(6)]
    assert ends == [at(0, 0), at(3, 1), at(3, 1), at(7, 3), at(8, 4), at(8, 4)]
    assert log.last == at(8, 4)


def test_empty_raft_log_ends_at_offset_0_and_epoch_0() -> None:
    assert log_of().last == at(0, 0)
    assert log_of().has_prefix(at(0, 0))


def test_raft_log_with_only_a_snapshot_ends_at_the_snapshots_offset_and_epoch() -> None:
    log = log_of(start=10, snapshots=[at(10, 5)])
    assert log.last == at(10, 5)
    assert log.high_watermark == 10
    assert log.has_prefix(at(10, 5))
    assert not log.is_cut_before(at(10, 5))


def test_fetch_offset_or_epoch_before_the_raft_log_start_requires_a_snapshot() -> None:
    log = log_of((5, 2), (7, 2), start=10, snapshots=[at(10, 5), at(12, 5)])
    cut = {
        place: log.is_cut_before(at(*place)) for place in ((9, 5), (10, 4), (10, 5), (12, 4), (12, 5), (12, 6), (13, 7))
    }
    assert cut == {
        (9, 5): True,
        (10, 4): True,
        (10, 5): False,
        (12, 4): True,
        (12, 5): False,
        (12, 6): False,
        (13, 7): False,
    }
    assert not log_of((5, 2)).is_cut_before(at(0, 0))


def test_end_offset_lookup_for_an_epoch_older_than_all_records_returns_the_snapshot() -> None:
    log = log_of((7, 2), start=10, snapshots=[at(10, 5)])
    assert log.end_of(RaftEpoch(6)) == at(10, 5)
    assert log.has_prefix(at(10, 5))
    assert not log.has_prefix(at(10, 6))


EPOCHS = st.lists(st.integers(1, 4), max_size=12).map(sorted)


@given(EPOCHS, EPOCHS)
def test_a_follower_finds_the_last_common_record(leaders: list[int], followers: list[int]) -> None:
    """The follower truncates epoch by epoch until the leader has what is left, and never cuts shared records.

    Two logs with the same epoch at an offset share everything before it (the log matching property), so the test's logs
    have a common history up to a point, and diverge from there.
    """
    common = 0
    while common < min(len(leaders), len(followers)) and leaders[common] == followers[common]:
        common += 1
    followers = followers[:common] + [epoch for epoch in followers[common:] if epoch not in leaders]
    leader, follower = (log_of(*((e, es.count(e)) for e in dict.fromkeys(es))) for es in (leaders, followers))
    for _ in range(len(followers) + 1):
        if leader.has_prefix(follower.last):
            break
        point = follower.truncation_point(leader.end_of(follower.last.epoch))
        assert common <= point < follower.end_offset
        follower.truncate_to(point)
    assert leader.has_prefix(follower.last)
    assert follower.end_offset == common


def test_first_append_in_an_epoch_records_the_epochs_start_offset() -> None:
    log = log_of((1, 2))
    log.append_as_leader(2, RaftEpoch(2))  # nothing was appended
    assert log.epochs == [(1, 0)]
    log.append_as_leader(4, RaftEpoch(2))
    log.append_as_leader(5, RaftEpoch(2))
    assert (log.epochs, log.flushed) == ([(1, 0), (2, 2)], 2)
    log.append_fetched([FetchedBatch(5, 6, RaftEpoch(2)), FetchedBatch(6, 8, RaftEpoch(3))])
    assert (log.epochs, log.end_offset, log.flushed) == ([(1, 0), (2, 2), (3, 6)], 8, 2)


def test_truncation_removes_the_epochs_after_the_new_log_end() -> None:
    log = log_of((1, 2), (2, 2), (3, 2))
    log.truncate_to(4)
    assert log.last == at(4, 2)
    log.truncate_to(3)
    assert log.last == at(3, 2)


def test_moving_the_log_start_to_a_snapshot_drops_older_epochs() -> None:
    log = log_of((1, 4), (2, 4), (3, 4))
    log.high_watermark = 10
    log.snapshot_taken(at(4, 1))
    log.snapshot_taken(at(6, 2))
    log.start_moved(6)
    assert (log.start_offset, log.epochs, log.snapshots) == (6, [(2, 6), (3, 8)], [at(6, 2)])
    log.snapshot_taken(at(8, 2))
    log.start_moved(8)
    assert (log.epochs, log.has_prefix(at(8, 2)), log.is_cut_before(at(8, 1))) == ([(3, 8)], True, True)
