"""Throttles: how much may be transferred, and when (KIP-73)."""

from hypothesis import given
from hypothesis import strategies as st

from kcli_server.replication.replication_throttle import (
    LEAST_MS,
    MAX_WAIT_MS,
    UNLIMITED,
    ReplicationThrottle,
    Throttled,
)


def throttle(rate: int, credit_ms: int = 500, now_ms: int = 10_000) -> ReplicationThrottle:
    throttle = ReplicationThrottle(credit_ms)
    throttle.set_rate(rate, now_ms)
    return throttle


def test_without_a_rate_nothing_is_throttled() -> None:
    free = ReplicationThrottle(500)
    assert (free.unlimited, free.allowance(0), free.wait_ms(0)) == (True, UNLIMITED, 0)


def test_bytes_allowed_by_a_replication_throttle_start_at_zero_and_grow_with_time() -> None:
    t = throttle(1000)
    assert (t.allowance(10_000), t.wait_ms(10_000)) == (0, LEAST_MS + 1)
    assert (t.allowance(10_049), t.wait_ms(10_049)) == (0, 2)
    assert t.allowance(10_050) == 50
    assert t.allowance(10_300) == 300


def test_idle_replication_throttle_allows_only_a_limited_burst() -> None:
    assert throttle(1000).allowance(1_000_000) == 500


def test_exceeding_the_throttle_delays_the_next_transfer() -> None:
    t = throttle(1000)
    t.record_bytes(1200, 10_200)
    assert t.allowance(11_000) == 0
    assert t.wait_ms(11_000) == 251
    assert t.allowance(11_250) == 50


def test_replication_throttle_delay_is_capped_so_that_a_rate_change_applies_soon() -> None:
    t = throttle(10)
    t.record_bytes(1_000_000, 10_000)
    assert t.wait_ms(10_000) == MAX_WAIT_MS
    stopped = throttle(0)
    assert (stopped.allowance(10**9), stopped.wait_ms(10**9)) == (0, MAX_WAIT_MS)


def test_throttle_rate_change_still_counts_excess_bytes_but_discards_unused_quota() -> None:
    t = throttle(1000)
    t.record_bytes(2000, 10_000)
    t.set_rate(10_000, 10_000)
    assert t.wait_ms(10_000) == 251
    t.set_rate(20_000, 20_000)
    assert t.allowance(20_000) == 0
    t.set_rate(20_000, 20_100)  # the same rate again
    assert t.allowance(20_100) == 2000
    t.set_rate(UNLIMITED, 20_100)
    assert t.allowance(20_100) == UNLIMITED


@given(st.integers(1, 10**9), st.lists(st.tuples(st.integers(0, 2000), st.integers(1, 2_000_000)), max_size=60))
def test_throttled_transfer_never_exceeds_the_rate_by_more_than_one_batch(
    rate: int, looks: list[tuple[int, int]]
) -> None:
    t, now, transferred, last = throttle(rate), 10_000, 0, 0
    for passed, batch in looks:
        now += passed
        allowed = t.allowance(now)
        if allowed:
            last = max(batch, allowed)  # a batch is never split
            t.record_bytes(last, now)
            transferred += last
            assert transferred - last <= rate * (now - 10_000) / 1000 + 1


@given(st.integers(1000, 10**8), st.integers(1, 40))
def test_fetcher_that_obeys_the_throttle_delays_reaches_the_configured_rate(rate: int, chunk_ms: int) -> None:
    """Calls are late by up to 40 ms, and batches are as large as half a second's allowance."""
    t, now, transferred = throttle(rate), 10_000, 0
    while now < 30_000:
        wait = t.wait_ms(now)
        if wait:
            now += wait + chunk_ms
            continue
        t.record_bytes(rate // 2, now)
        transferred += rate // 2
    assert 0.9 <= transferred / (rate * 20) <= 1.1


def test_throttled_replica_lists_match_by_partition_and_broker() -> None:
    throttled = Throttled(2)
    throttled.set("a", ("0:1", "1:2", "3:2"))
    throttled.set("b", ("*",))
    throttled.set("c", ("0:1",))
    partitions = [(topic, index) for topic in "abcd" for index in range(4)]
    assert [f"{topic}{index}" for topic, index in partitions if (topic, index) in throttled] == [
        "a1",
        "a3",
        "b0",
        "b1",
        "b2",
        "b3",
    ]
    throttled.set("a", ())
    throttled.set("b", ("1:1",))
    assert not throttled
