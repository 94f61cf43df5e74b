"""The schedule of `produce --rate`, in virtual time."""

from collections import Counter, deque

import pytest

from kcli.commands.console_producer.pace import Pace


def send(
    rate, duration_ms, *, acknowledged_at=lambda sent_ms: sent_ms + 1, is_paused=lambda now_ms: False, linger_ms=0
):
    """Return how many records are sent in each millisecond."""
    pace = Pace(rate, linger_ms)
    counts = Counter()
    in_flight = deque()
    pending = 0
    for now_ms in range(duration_ms):
        while in_flight and acknowledged_at(in_flight[0]) <= now_ms:
            pending -= counts[in_flight[0]]
            pace.on_acknowledged(in_flight.popleft(), now_ms)
        if not is_paused(now_ms) and (count := pace.take_turn(now_ms, pending)):
            pace.on_sent(count)
            counts[now_ms] = count
            pending += count
            in_flight.append(now_ms)
    return counts


def between(counts, start_ms, end_ms):
    return sum(counts[time_ms] for time_ms in range(start_ms, end_ms))


def test_a_low_rate_sends_single_records_and_the_first_at_once():
    assert send(0.5, 5000) == {0: 1, 2000: 1, 4000: 1}


def test_a_high_rate_sends_the_records_of_5_ms_together():
    assert send(8000, 20) == {0: 1, 5: 40, 10: 40, 15: 40}


def test_a_coarse_timer_does_not_lower_the_rate():
    assert send(8000, 1601, is_paused=lambda now_ms: now_ms % 16).total() == 1 + 8 * 1600


def test_a_pause_of_the_input_is_not_made_up_for():
    assert send(100, 1020, is_paused=lambda now_ms: 15 < now_ms < 1003) == {0: 1, 10: 1, 1003: 1, 1013: 1}


def test_each_pause_of_the_brokers_lets_only_a_tenth_of_a_second_pile_up():
    def acknowledged_at(sent_ms):
        return 4000 if 1000 <= sent_ms < 4000 else 7000 if 4100 <= sent_ms < 7000 else sent_ms + 1

    counts = send(1000, 8000, acknowledged_at=acknowledged_at)
    assert (between(counts, 1000, 4000), between(counts, 4100, 7000), max(counts.values())) == (102, 102, 5)


def test_a_distant_cluster_gets_the_full_rate_after_the_first_round_trip():
    counts = send(1000, 3000, acknowledged_at=lambda sent_ms: sent_ms + 600)
    assert (between(counts, 601, 3000), max(counts)) == (2995 - 600, 2995)


def test_the_requests_to_a_distant_cluster_are_spread_over_its_round_trip():
    counts = send(1000, 3000, acknowledged_at=lambda sent_ms: sent_ms + 200)
    assert [count for time_ms, count in counts.items() if time_ms >= 2000] == [50] * 20


def test_the_rate_recovers_if_the_latency_stays_high():
    counts = send(1000, 6000, acknowledged_at=lambda sent_ms: sent_ms + (1 if sent_ms < 1000 else 400))
    assert between(counts, 4000, 6000) == 2000


def test_a_long_linger_does_not_lower_the_rate():
    assert send(100, 5000, acknowledged_at=lambda sent_ms: sent_ms + 4000, linger_ms=4000).total() == 500


@pytest.mark.parametrize("latency_ms", [1000, 60_000])
def test_the_backlog_of_an_overloaded_cluster_is_limited(latency_ms):
    pace = Pace(1000, linger_ms=0)
    pace.on_acknowledged(0, latency_ms)
    assert pace.max_pending == 2100
