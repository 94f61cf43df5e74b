from hypothesis import given
from hypothesis import strategies as st

from kcli_server.log.leader_epoch_cache import UNDEFINED, LeaderEpochCache

LEO = 100


def cache(*entries: tuple[int, int]) -> LeaderEpochCache:
    return LeaderEpochCache(entries)


def test_an_epoch_ends_where_the_next_one_begins_and_the_latest_at_the_leo() -> None:
    epochs = cache((2, 10), (5, 40), (6, 60))
    assert epochs.end_offset_for(2, LEO) == (2, 40)
    assert epochs.end_offset_for(5, LEO) == (5, 60)
    assert epochs.end_offset_for(6, LEO) == (6, 100)


def test_end_offset_lookup_for_an_unknown_leader_epoch_uses_the_next_lower_epoch() -> None:
    """KIP-279: the follower then sends another request with that epoch."""
    assert cache((2, 10), (5, 40)).end_offset_for(4, LEO) == (2, 40)


def test_epoch_end_offset_is_the_start_for_too_old_and_undefined_for_too_new_epochs() -> None:
    epochs = cache((2, 10), (5, 40))
    assert epochs.end_offset_for(1, LEO) == (1, 10)
    assert epochs.end_offset_for(6, LEO) == UNDEFINED
    assert epochs.end_offset_for(-1, LEO) == UNDEFINED
    assert cache().end_offset_for(0, LEO) == UNDEFINED


def test_assigning_a_cached_epoch_again_keeps_its_start_offset() -> None:
    epochs = cache((2, 10))
    epochs.dirty = False
    epochs.assign(2, 15)
    assert (epochs.entries, epochs.dirty) == ([(2, 10)], False)


def test_new_epoch_replaces_entries_at_or_after_its_start_offset() -> None:
    epochs = cache((2, 10), (5, 40), (6, 60))
    epochs.assign(7, 40)
    assert epochs.entries == [(2, 10), (7, 40)]


def test_truncation_removes_epochs_that_begin_at_or_after_the_new_end() -> None:
    epochs = cache((2, 10), (5, 40), (6, 60))
    epochs.truncate_end(40)
    assert (epochs.entries, epochs.latest) == ([(2, 10)], 2)


def test_a_new_log_start_moves_the_start_of_the_oldest_epoch() -> None:
    epochs = cache((2, 10), (5, 40), (6, 60))
    epochs.truncate_start(50)
    assert epochs.entries == [(5, 50), (6, 60)]
    epochs.truncate_start(60)
    assert epochs.entries == [(6, 60)]
    epochs.dirty = False
    epochs.truncate_start(20)
    assert (epochs.entries, epochs.dirty) == ([(6, 60)], False)


@given(st.lists(st.tuples(st.integers(0, 9), st.integers(0, 30)), max_size=8), st.integers(0, 31), st.integers(0, 9))
def test_epochs_increase_and_agree_with_a_linear_search(
    given_entries: list[tuple[int, int]], offset: int, epoch: int
) -> None:
    epochs = cache(*given_entries)
    entries = epochs.entries
    assert entries == sorted(set(entries))
    assert len({start for _, start in entries}) == len({e for e, _ in entries}) == len(entries)
    by_offset = [max((e for e, start in entries if start <= at), default=None) for at in range(31)]
    assert epochs.epoch_of(offset) == (by_offset[offset] if offset < 31 else epochs.latest)
    if epoch in dict(entries):
        end = max(at for at in range(31) if by_offset[at] == epoch) + 1
        assert epochs.end_offset_for(epoch, 31) == (epoch, end)
