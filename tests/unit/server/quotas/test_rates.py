from dataclasses import dataclass
from math import floor

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kcli_server.quotas.rates import Rate, TokenBucket, Windows

WINDOWS = Windows(11, 1000)


@dataclass
class Slot:
    began: int
    last: int
    value: float = 0.0


class Ring:
    """A rate as in Apache Kafka: a ring of samples that are reused in turn."""

    def __init__(self, windows):
        self.number, self.size = windows
        self.slots, self.at = [], 0

    def record(self, value, now):
        if not self.slots:
            self.slots.append(Slot(now, now))
        if now - self.slots[self.at].began >= self.size:
            self.at = (self.at + 1) % (self.number + 1)
            if self.at < len(self.slots):
                self.slots[self.at] = Slot(now, now)
            else:
                self.slots.append(Slot(now, now))
        self.slots[self.at].value += value
        self.slots[self.at].last = now

    def wait_ms(self, limit, now):
        self.slots = [Slot(now, now) if now - slot.last >= self.number * self.size else slot for slot in self.slots]
        elapsed = now - min((slot.began for slot in self.slots), default=now)
        if elapsed // self.size < self.number - 1:
            elapsed += (self.number - 1 - elapsed // self.size) * self.size
        elapsed = max(elapsed, 1)
        rate = sum(slot.value for slot in self.slots) / (elapsed / 1000)
        return floor((rate - limit) / limit * elapsed + 0.5) if rate > limit else 0


STEPS = st.lists(st.tuples(st.integers(0, 3000), st.integers(0, 10_000)), max_size=60)
SIZES = st.builds(Windows, st.integers(1, 12), st.sampled_from([1, 500, 1000, 3000]))


@given(SIZES, STEPS, st.integers(1, 5000))
def test_throttle_time_matches_that_of_kafkas_sampled_rate_algorithm(windows, steps, most):
    rate, ring, now = Rate(windows), Ring(windows), 50_000
    for later, value in steps:
        now += later
        for meter in (rate, ring):
            meter.record(value, now)
        assert rate.wait_ms(most, now) == ring.wait_ms(most, now)


def test_a_client_can_use_the_quota_of_ten_seconds_at_once():
    rate = Rate(WINDOWS)
    for second in range(10):
        rate.record(400, second * 1000)
    assert rate.wait_ms(500, 9_000) == 0
    rate.record(2300, 10_500)
    assert rate.wait_ms(500, 10_500) == 2100  # 6300 bytes in 10.5 s, which take 12.6 s at the quota


def test_a_rate_is_zero_after_all_windows_have_passed():
    rate = Rate(WINDOWS)
    assert rate.is_idle(0)
    rate.record(1e9, 0)
    assert not rate.is_idle(10_999)
    assert rate.is_idle(11_000)
    assert rate.wait_ms(1, 11_000) == 0


def test_recording_a_negative_amount_undoes_earlier_usage():
    rate = Rate(WINDOWS)
    rate.record(9000, 0)
    rate.record(50_000, 100)
    assert rate.wait_ms(1000, 100)
    rate.record(-50_000, 100)
    assert rate.wait_ms(1000, 100) == 0


@pytest.mark.parametrize(("amount", "wait_ms"), [(55, 0), (60, 1000), (110, 11_000)])
def test_a_token_bucket_holds_the_quota_of_all_windows(amount, wait_ms):
    bucket = TokenBucket(WINDOWS)
    bucket.take(amount, 5, 0)
    assert bucket.wait_ms(5, 0) == wait_ms


@given(st.lists(st.tuples(st.integers(0, 5000), st.integers(0, 200)), max_size=40), st.integers(1, 50))
def test_token_bucket_never_grants_more_than_its_burst_plus_its_refill(steps, most):
    bucket, now, taken = TokenBucket(WINDOWS), 0, 0
    for later, amount in steps:
        now += later
        if bucket.wait_ms(most, now) == 0:
            bucket.take(amount, most, now)
            taken += amount
        assert taken <= most * (11 + now / 1000) + 200 + 1e-6  # the last take may leave the bucket below zero


def test_a_full_token_bucket_is_idle():
    bucket = TokenBucket(WINDOWS)
    assert bucket.is_idle(0)
    bucket.take(20, 10, 0)
    assert not bucket.is_idle(1999)
    assert bucket.is_idle(2000)
