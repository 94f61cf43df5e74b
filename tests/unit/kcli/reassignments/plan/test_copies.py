"""What copies demand of a throttle while producers write."""

from kcli.client.model import TopicPartition
from kcli.reassignments.plan.copies import (
    Copy,
    copy_seconds,
    duration_notice,
    joint_throttle_warnings,
    throttle_warnings,
)

MB = 1_000_000


def copy(index=0, *, leader=1, to=(4,), followers=0, size=100 * MB, write_rate=0):
    return Copy(TopicPartition("t", index), leader, frozenset(to), followers, size, write_rate)


def test_only_the_rest_of_the_throttle_shortens_a_move():
    assert [copy_seconds([copy(write_rate=rate * MB)], 10 * MB) for rate in (0, 5, 9, 10)] == [10, 20, 100, None]


def test_a_long_duration_is_announced_and_a_tiny_throttle_doubted():
    assert [duration_notice([copy()], throttle, 5) for throttle in (10 * MB, MB, 1000)] == [
        None,
        "At a throttle of 1.0 MB/s, this takes at least 1m 40s.",
        "Warning: At a throttle of 1.0 kB/s, this takes at least 1d 3h. "
        "--throttle is in bytes per second: did you mean 1000MB?",
    ]


def test_partitions_that_move_together_share_the_rest():
    copies = [copy(index, write_rate=MB) for index in range(4)]
    assert (copy_seconds(copies, 10 * MB), copy_seconds(copies, 10 * MB, moves_per_broker=1)) == (67, 45)


def test_a_leader_sends_a_partition_once_for_each_new_replica():
    assert copy_seconds([copy(to=(4, 5))], 10 * MB) == 20
    assert copy_seconds([copy(0, to=(4,)), copy(1, to=(5,))], 10 * MB) == 20
    assert copy_seconds([copy(0, to=(4,)), copy(1, leader=2, to=(5,))], 10 * MB) == 10


def test_a_change_that_copies_nothing_ends_at_any_write_rate():
    reordering = [copy(to=(), followers=2, write_rate=50 * MB)]
    assert (copy_seconds(reordering, MB), joint_throttle_warnings(reordering, MB)) == (0, [])


def test_a_throttle_below_the_write_rate_is_named_with_one_that_is_enough():
    copies = [copy(0, write_rate=2 * MB), copy(1, to=(4, 5), write_rate=600_000), copy(2, write_rate=1000)]
    assert [*throttle_warnings(copies, MB)] == [
        "the reassignment cannot finish at a throttle of 1.0 MB/s: t-0 grows by 2.0 MB/s, t-1 grows by 600.0 kB/s for "
        "each of 2 new replicas. Use a throttle of 4MB or more."
    ]
    assert [*throttle_warnings(copies, 4 * MB)] == []


def test_apache_kafka_also_counts_the_followers_in_sync():
    """KIP-73: all replication of a throttled partition counts, though replicas in sync are never held back."""
    assert [*throttle_warnings([copy(followers=2, write_rate=2 * MB)], 5 * MB)] == [
        "the reassignment may never finish at a throttle of 5.0 MB/s: t-0 grows by 2.0 MB/s, and Apache Kafka counts "
        "the traffic to all followers against the throttle. Use a throttle of 12MB or more."
    ]


def test_partitions_that_all_move_at_once_can_be_too_much_together():
    copies = [copy(index, write_rate=2 * MB) for index in range(3)]
    assert [*throttle_warnings(copies, 5 * MB)] == []
    assert joint_throttle_warnings(copies, 5 * MB) == [
        "the reassignment may never finish at a throttle of 5.0 MB/s: on one broker, produce traffic to the moving "
        "partitions uses up to 6.0 MB/s of it. Raise the throttle, or move fewer partitions at a time."
    ]


def test_a_throttle_of_zero_is_named_even_if_nothing_is_written():
    copies = [Copy(TopicPartition("orders", 0), 1, frozenset({2}), size=1000)]
    assert [*throttle_warnings(copies, 0)] == [
        "the reassignment cannot finish with a throttle of 0, which copies nothing. Omit --throttle for no limit."
    ]
