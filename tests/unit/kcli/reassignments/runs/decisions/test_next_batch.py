"""How many partitions move at once."""

from kcli.client.model import TopicPartition
from kcli.reassignments.rules.copies import Copy
from kcli.reassignments.runs.decisions.next_batch import Pace, next_batch

GB = 10**9


def copy(partition, leader, destination, size, write_rate=0):
    return Copy(TopicPartition("t", partition), leader, frozenset({destination}), size=size, write_rate=write_rate)


def batch(candidates, pace, moving=(), throttle=None):
    return [chosen.topic_partition[1] for chosen in next_batch(candidates, moving, pace, throttle)]


SMALL = [copy(0, 1, 4, 10), copy(1, 2, 4, 20), copy(2, 3, 4, 5)]


def test_a_batch_is_limited_by_partitions_and_bytes():
    assert batch(SMALL, Pace(2)) == [0, 1]
    assert batch(SMALL, Pace(9, 29)) == [0]
    assert batch(SMALL, Pace(9, 30)) == [0, 1]
    assert batch(SMALL, Pace(9, 1)) == [0], "a large partition moves alone"


def test_next_partition_starts_moving_as_soon_as_the_pace_allows():
    assert batch(SMALL[2:], Pace(1), moving=SMALL[1:2]) == []
    assert batch(SMALL[2:], Pace(2), moving=SMALL[1:2]) == [2]
    assert batch(SMALL[2:], Pace(2, 24), moving=SMALL[1:2]) == []


def test_partition_is_skipped_while_its_brokers_are_at_their_move_limit():
    pace = Pace(moves_per_broker=1)
    assert batch([copy(0, 1, 4, GB), copy(1, 2, 4, GB), copy(2, 3, 5, GB)], pace) == [0, 2]
    assert batch([copy(0, 3, 4, GB), copy(1, 2, 4, GB), copy(2, 3, 5, GB)], pace) == [0]
    assert batch([copy(0, 1, 4, GB), copy(2, 3, 5, GB)], pace, moving=[copy(1, 2, 4, GB)]) == [2]


def test_small_partitions_do_not_count_against_moves_per_broker():
    assert batch(SMALL, Pace(moves_per_broker=1)) == [0, 1, 2]


def test_partitions_whose_writes_would_use_up_the_throttle_move_one_after_the_other():
    busy = [copy(0, 1, 4, 10, write_rate=40), copy(1, 2, 4, 20, write_rate=40), copy(2, 3, 4, 5, write_rate=1)]
    assert batch(busy, Pace(), throttle=100) == [0]
    assert batch(busy, Pace(), throttle=170) == [0, 1, 2]
