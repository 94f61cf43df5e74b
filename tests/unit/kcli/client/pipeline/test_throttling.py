"""Messages that report time spent throttled by quotas."""

from kcli.client.pipeline.throttling import ThrottleTime


def test_overlapping_throttle_times_of_several_brokers_count_once() -> None:
    held_up = ThrottleTime(0)
    assert held_up.add_wait(1_000, 3_000, "a:1") is None
    assert held_up.add_wait(2_000, 4_000, "b:1") is None
    assert held_up.add_wait(2_500, 4_000, "b:1") is None  # the same wait, seen again
    assert held_up.summary(10_000) == (
        "Throttled by a quota (producer_byte_rate, consumer_byte_rate or request_percentage) for 3 s of 10 s"
    )


def test_summary_counts_only_throttle_time_that_has_elapsed() -> None:
    held_up = ThrottleTime(0)
    notice = held_up.add_wait(1_000, 61_000, "a:1")
    assert notice == "This client is throttled by a quota: the broker at a:1 accepts requests again in 60 s"
    assert held_up.add_wait(2_000, 90_000, "b:1") is None  # once is enough
    assert held_up.summary(1_500) is None
    assert (held_up.summary(12_000) or "").endswith("for 11 s of 12 s")
