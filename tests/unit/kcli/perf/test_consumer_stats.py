"""The measured window of a consumer benchmark, with a scripted consumer and its clock."""

from collections import Counter
from math import inf

import pytest

from kcli.client.consumer.topic_subscription import TopicSelection
from kcli.client.model import TopicPartition
from kcli.perf.consumer_stats import ConsumerStats, ConsumerTask, Poll
from kcli.perf.limits import ENDLESS
from kcli.perf.model import Schedule
from kcli.perf.progress import ProgressBar
from kcli.perf.workers import new_workers
from kcli.presentation import Presentation

PARTITION = TopicPartition("orders", 0)
TASK = ConsumerTask(TopicSelection(("orders",)), ENDLESS, timeout_ms=10_000, schedule=Schedule(5000, interval_ms=150))


class ScriptedConsumer:
    """Each poll takes 100 ms, and returns the next of `counts`. With `is_idle`, empty polls are at the log's end."""

    def __init__(self, counts, is_idle):
        self.time_ms = 0
        self._counts = iter(counts)
        self._position = 0
        self._is_idle = is_idle

    def poll(self, wait_ms, missing_records):
        count = next(self._counts, 0)
        self.time_ms += 100
        self._position += count
        return Poll(count, 10 * count, Counter())

    def has_assignment(self):
        return True

    def positions(self):
        return {PARTITION: self._position}

    def is_at_end(self):
        return self._is_idle


class NarrowLink(ScriptedConsumer):
    """Brokers share a link of 150 records/s, which is down during `outage_ms`. A response has 400 records of 1 kB."""

    def __init__(self, brokers, outage_ms=range(0), *, is_aborted=False):
        super().__init__((), is_idle=False)
        self._arrived = [0] * brokers
        self._first_byte_ms = [inf] * brokers
        self._outage_ms = outage_ms
        self._records = 0 if is_aborted else 400

    def poll(self, wait_ms, missing_records):
        is_up = self.time_ms not in self._outage_ms
        broker = self.time_ms // 10 % len(self._arrived)
        self.time_ms += 10
        if is_up:
            self._arrived[broker] += 1500
            self._first_byte_ms[broker] = min(self._first_byte_ms[broker], self.time_ms)
        if self._arrived[broker] < 400_000:
            return Poll(0, 0, Counter(), 0, sum(self._arrived), min(self._first_byte_ms))
        self._arrived[broker] -= 400_000
        self._first_byte_ms[broker] = self.time_ms
        size = 1000 * self._records
        return Poll(self._records, size, Counter(), size, sum(self._arrived), min(self._first_byte_ms))


def measure(counts, task=TASK, *, is_idle=True):
    return measure_consumer(ScriptedConsumer(counts, is_idle), task)


def measure_consumer(consumer, task):
    stats = ConsumerStats(consumer, task, *new_workers(1), ProgressBar(Presentation()), lambda: consumer.time_ms)
    while not stats.is_over:
        stats.poll()
    return stats.finish(0, None, has_run_out=consumer.is_at_end)


def test_idle_time_before_the_first_record_and_after_the_last_is_left_out():
    result = measure([0, 0, 0, 5, 0, 5, 5])
    total = result.run.total
    assert (total.records, total.elapsed_ms, result.idle_ms) == (15, 400, 4300)
    assert [(window.start_ms, window.elapsed_ms, window.records) for window in total.windows] == [
        (0, 150, 5),
        (150, 150, 0),
        (300, 100, 10),
    ]


def test_waiting_for_a_slow_cluster_is_measured():
    result = measure([0, 0, 0, 5, 0, 5, 5], is_idle=False)
    assert (result.run.total.elapsed_ms, result.idle_ms) == (5000, 0)


@pytest.mark.parametrize("end", [{"records": 10}, {"backlog": {PARTITION: range(10)}}])
def test_a_run_ends_at_its_count_or_end_offset_although_more_records_arrive(end):
    result = measure([5] * 20, TASK._replace(**end))
    assert (result.run.total.records, result.run.total.elapsed_ms, result.timed_out) == (10, 200, False)


def test_the_steady_state_begins_after_the_warmup():
    steady = measure([1, 1, 50, 50, 50], TASK._replace(schedule=Schedule(500, warmup_ms=200))).run.steady
    assert (steady.records, steady.elapsed_ms) == (150, 300)


def test_a_run_that_finishes_no_fetch_after_the_one_of_the_warmup_has_no_steady_state():
    task = TASK._replace(schedule=Schedule(500, warmup_ms=200))
    run = measure([0, 0, 300] * 2, task, is_idle=False).run
    assert (run.total.records, run.steady) == (300, None)


def test_the_steady_state_has_its_share_of_a_slow_fetch_that_began_in_the_warmup():
    task = TASK._replace(schedule=Schedule(900, warmup_ms=250))
    steady = measure([0, 0, 300] * 3, task, is_idle=False).run.steady
    assert (steady.records, steady.elapsed_ms) == (650, 650)


@pytest.mark.parametrize(("duration_ms", "elapsed_ms"), [(1100, 650), (2000, 1450)])
def test_the_steady_state_leaves_out_the_last_unfinished_fetch_but_not_an_outage(duration_ms, elapsed_ms):
    task = TASK._replace(schedule=Schedule(duration_ms, warmup_ms=250))
    steady = measure([0, 0, 300] * 3, task, is_idle=False).run.steady
    assert (steady.records, steady.elapsed_ms) == (650, elapsed_ms)


@pytest.mark.parametrize("brokers", [1, 3])
@pytest.mark.parametrize("duration_ms", [17_000, 30_000, 45_000])
def test_the_steady_throughput_is_that_of_the_link(brokers, duration_ms):
    run = measure_consumer(NarrowLink(brokers), TASK._replace(schedule=Schedule(duration_ms, warmup_ms=4000))).run
    assert 1000 * run.steady.records / run.steady.elapsed_ms == pytest.approx(150, rel=0.02)


def test_responses_that_had_arrived_together_are_no_steady_state():
    class ThreeBuffered(ScriptedConsumer):
        def poll(self, wait_ms, missing_records):
            polled = super().poll(wait_ms, missing_records)
            return polled._replace(encoded_bytes=polled.bytes, held_bytes=3000 - 10 * self._position)

    task = TASK._replace(records=300, schedule=Schedule(warmup_ms=50))
    run = measure_consumer(ThreeBuffered([100] * 3, is_idle=False), task).run
    assert (run.total.records, run.steady) == (300, None)


@pytest.mark.parametrize("brokers", [1, 3])
def test_the_series_of_a_narrow_link_is_even_and_an_outage_is_a_gap(brokers):
    task = TASK._replace(schedule=Schedule(30_000, interval_ms=1000))
    windows = measure_consumer(NarrowLink(brokers, outage_ms=range(3990, 6990)), task).run.total.windows
    assert [window.records for window in windows[:12]] == pytest.approx([150] * 4 + [0] * 3 + [150] * 5, rel=0.02)


def test_a_due_timeout_waits_for_a_response_that_is_arriving():
    result = measure_consumer(NarrowLink(1), TASK._replace(records=800, timeout_ms=1000, schedule=Schedule()))
    assert (result.run.total.records, result.timed_out) == (800, False)


def test_a_due_timeout_does_not_wait_for_later_responses():
    link = NarrowLink(3, is_aborted=True)
    result = measure_consumer(link, TASK._replace(timeout_ms=1000, schedule=Schedule(60_000)))
    assert (link.time_ms, result.timed_out) == (pytest.approx(8000, abs=30), True)
