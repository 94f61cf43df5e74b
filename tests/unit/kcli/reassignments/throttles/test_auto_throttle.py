"""The feedback control of --throttle auto, and what it measures."""

import pytest

from kcli.client.model import Partition, Topic, TopicPartition
from kcli.reassignments.rules.copies import Copy
from kcli.reassignments.throttles.auto_throttle import (
    AutoThrottle,
    ReplicaSizes,
    Traffic,
    busiest_copy_rate,
    lagging_brokers,
)

MB = 1_000_000
TOPICS = [Topic("t", "id", (Partition(0, 1, (1, 2, 3, 4), (1, 2, 3)),))]


def rates(steps, *, writes, capacity):
    """Return the successive throttle rates on a cluster whose followers lag if the throttle exceeds `capacity`."""
    throttle, history = AutoThrottle.above(writes), []
    for _ in range(steps):
        history.append(throttle.rate)
        throttle = throttle.after(Traffic(writes, min(throttle.rate, capacity) - writes, throttle.rate > capacity))
    return history


def sizes(seconds, *megabytes):
    return ReplicaSizes(1000 * seconds, {("t", 0, broker): size * MB for broker, size in enumerate(megabytes, 1)})


def test_auto_throttle_rises_fast_backs_off_holds_then_rises_slowly():
    assert [rate // MB for rate in rates(10, writes=5 * MB, capacity=50 * MB)] == [
        20,
        30,
        45,
        67,
        33,
        33,
        33,
        33,
        37,
        40,
    ]


@pytest.mark.parametrize("capacity", [20 * MB, 125 * MB, 1250 * MB])
def test_auto_throttle_settles_below_the_cluster_capacity(capacity):
    settled = rates(200, writes=2 * MB, capacity=capacity)[50:]
    assert 0.65 * capacity < sum(settled) / len(settled) < capacity
    assert max(settled) <= 1.1 * capacity


def test_auto_throttle_stays_above_the_produce_rate():
    assert min(rates(20, writes=40 * MB, capacity=40 * MB)) == 49 * MB
    assert AutoThrottle(10 * MB).after(Traffic(writes=100 * MB, copied=0)).rate == 121 * MB


def test_auto_throttle_does_not_rise_while_replication_stays_far_below_it():
    assert AutoThrottle(100 * MB).after(Traffic(writes=MB, copied=20 * MB)).rate == 100 * MB


def test_a_follower_lags_if_it_appends_clearly_less_than_its_leader():
    assert lagging_brokers(TOPICS, sizes(0, 100, 100, 100, 0), sizes(5, 150, 145, 120, 1)) == [3]


def test_follower_is_not_considered_lagging_if_a_log_shrinks_or_its_size_is_unknown():
    assert lagging_brokers(TOPICS, sizes(0, 100, 100, 100), sizes(5, 150, 50)) == []
    assert lagging_brokers(TOPICS, sizes(0, 100, 100, 100), sizes(5, 50, 100, 100)) == []


def test_outgoing_replication_rate_of_a_leader_is_the_sum_over_its_new_replicas():
    copies = [Copy(TopicPartition("t", 0), 1, frozenset({2, 3}))]
    assert busiest_copy_rate(copies, sizes(0, 100, 10), sizes(5, 100, 60, 25)) == 15 * MB
