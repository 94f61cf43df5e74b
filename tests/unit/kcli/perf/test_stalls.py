"""The merged latencies of two workers are those of their records, wherever one of them stalls. Time is simulated."""

from collections import Counter

import pytest

from kcli.client.consumer.topic_subscription import TopicSelection
from kcli.perf.consumer_stats import ConsumerResult, ConsumerStats, ConsumerTask, Poll
from kcli.perf.limits import ENDLESS, Stalls
from kcli.perf.model import Latencies, Schedule, SentRecords
from kcli.perf.payloads import random_letters
from kcli.perf.producer_run import ProducerLoad, ProducerResult, ProducerStats
from kcli.perf.progress import ProgressBar
from kcli.perf.workers import new_workers
from kcli.presentation import Presentation

TOPICS = ("orders", "refunds")
WARMUP_MS = 300
SCHEDULE = Schedule(duration_ms=1000, warmup_ms=WARMUP_MS)
STEP_MS = 10  # between two sends, and until a healthy broker responds
DUE_TIMES_MS = range(0, 1000, STEP_MS)
EPOCH_MS = 1_700_000_000_000
NO_STALL = range(0)
STALLS = {"in the warm-up": range(100, 200), "across its end": range(200, 700), "in the middle": range(500, 800)}
stalls = pytest.mark.parametrize("stall_ms", STALLS.values(), ids=STALLS)


def delayed(time_ms, stall_ms):
    return stall_ms.stop if time_ms in stall_ms else time_ms


def by_ms(latencies: Latencies):
    return Counter(round(us / 1000) for us in Counter(latencies.counts).elements())


def measure_producer(times_ms, schedule, warmup_records):
    """`times_ms` says when each record was due, sent and acknowledged."""
    load = ProducerLoad(TOPICS, len(times_ms), random_letters(10), schedule, 1000 / STEP_MS, warmup_records)
    stats = ProducerStats(load, ProgressBar(Presentation()))
    stats.start(0, late_ms=0)
    for _, sent_ms, _ in times_ms:
        stats.before_send(sent_ms)
        stats.sent += 1
    for index, (_, sent_ms, acknowledged_ms) in enumerate(times_ms):
        stats.add_acknowledged(SentRecords(sent_ms, index, 10), [0], acknowledged_ms)
    return stats.finish(schedule.duration_ms, None, {})


@stalls
@pytest.mark.parametrize("blocks_sending", [False, True])
@pytest.mark.parametrize("warmup_records", [0, 30])
def test_the_histograms_of_producers_have_each_record_once(stall_ms, blocks_sending, warmup_records):
    healthy, stalled = (
        [
            (due_ms, delayed(due_ms, stall) if blocks_sending else due_ms, delayed(due_ms, stall) + STEP_MS)
            for due_ms in DUE_TIMES_MS
        ]
        for stall in (NO_STALL, stall_ms)
    )
    if warmup_records:
        schedule = SCHEDULE._replace(warmup_ms=None)
        steady = healthy[warmup_records:] + stalled[warmup_records:]
    else:
        schedule = SCHEDULE
        steady = [(due, sent, acknowledged) for due, sent, acknowledged in healthy + stalled if sent >= WARMUP_MS]
    results = [measure_producer(times_ms, schedule, warmup_records) for times_ms in (healthy, stalled)]
    run = ProducerResult.merged(results, None).run
    for stats, times_ms in ((run.total, healthy + stalled), (run.steady, steady)):
        assert by_ms(stats.latencies) == Counter(acknowledged - sent for _, sent, acknowledged in times_ms)
        assert by_ms(stats.from_due) == Counter(acknowledged - due for due, _, acknowledged in times_ms)


class StallingConsumer:
    """Each topic gets a record at each due time. `deliveries` says when the returned ones were produced and read."""

    def __init__(self, stall_ms):
        self.time_ms = 0
        self.deliveries = []
        self._stall_ms = stall_ms

    def poll(self, wait_ms, missing_records):
        start_ms = self.time_ms
        self.time_ms = delayed(start_ms, self._stall_ms) + STEP_MS
        produced_ms = [*range(start_ms, self.time_ms, STEP_MS)] * len(TOPICS)
        self.deliveries += [(time_ms, self.time_ms) for time_ms in produced_ms]
        return Poll(len(produced_ms), 10 * len(produced_ms), Counter(EPOCH_MS + time_ms for time_ms in produced_ms))

    def has_assignment(self):
        return True


def measure_consumer(consumer, worker):
    task = ConsumerTask(TopicSelection(TOPICS), ENDLESS, 10_000, SCHEDULE, measures_end_to_end=True)
    listener = ProgressBar(Presentation())
    stats = ConsumerStats(
        consumer, task, worker, listener, lambda: consumer.time_ms, lambda: EPOCH_MS + consumer.time_ms
    )
    while not stats.is_over:
        stats.poll()
    return stats.finish(0, None, has_run_out=lambda: False)


@stalls
def test_the_histograms_of_consumers_have_each_record_once(stall_ms):
    healthy, stalled = StallingConsumer(NO_STALL), StallingConsumer(stall_ms)
    run = ConsumerResult.merged([*map(measure_consumer, (healthy, stalled), new_workers(2), strict=False)], None).run
    deliveries = healthy.deliveries + stalled.deliveries
    assert run.total.records == run.total.latencies.records == len(deliveries)
    for stats, since_ms in ((run.total, 0), (run.steady, WARMUP_MS)):
        latencies_ms = Counter(read - produced for produced, read in deliveries if produced >= since_ms)
        assert by_ms(stats.end_to_end) == latencies_ms


def test_records_that_have_waited_for_a_consumer_to_join_are_not_part_of_the_steady_state():
    run = measure_consumer(StallingConsumer(range(600)), *new_workers(1)).run
    assert (run.total.end_to_end.max_ms, run.steady.end_to_end.max_ms) == (600 + STEP_MS, STEP_MS)


def run_producer(load, sent_ms, acknowledged_ms, end_ms):
    """Send a record at each of the times `sent_ms`."""
    stats = ProducerStats(load, ProgressBar(Presentation()))
    stats.start(0, late_ms=0)
    for index, times_ms in enumerate(zip(sent_ms, acknowledged_ms, strict=True)):
        stats.sent += 1
        stats.add_acknowledged(SentRecords(times_ms[0], index, 10), [0], times_ms[1])
    return stats.finish(end_ms, None, {})


def test_a_producer_on_schedule_does_not_make_up_for_the_unsent_records_of_another():
    load = ProducerLoad(TOPICS, ENDLESS, random_letters(10), Schedule(1000), 1000 / STEP_MS, max_p99_ms=300)
    results = [run_producer(load, times_ms, times_ms, 1000) for times_ms in (DUE_TIMES_MS, DUE_TIMES_MS[:50])]
    assert ProducerResult.merged(results, None).stalls == Stalls(unsent=20)


def test_a_stall_that_begins_in_the_warmup_counts_from_its_end():
    load = ProducerLoad(TOPICS, ENDLESS, random_letters(10), SCHEDULE)
    assert run_producer(load, [100, 900], [900, 910], 1000).stalls == Stalls(longest_ms=900 - WARMUP_MS)
