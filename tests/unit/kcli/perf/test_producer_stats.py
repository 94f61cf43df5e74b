"""The steady state of a producer whose link delivers 500 records/s, while it sends 1,500."""

import pytest

from kcli.perf import render
from kcli.perf.model import Schedule, SentRecords, per_second
from kcli.perf.payloads import random_letters
from kcli.perf.producer_run import ProducerLoad, ProducerStats
from kcli.perf.progress import ProgressBar
from kcli.presentation import Presentation

RECORDS = 9000


def steady_state(warmup_ms=None, warmup_records=0):
    schedule = Schedule(warmup_ms=warmup_ms)
    load = ProducerLoad(["orders"], RECORDS, random_letters(10), schedule, warmup_records=warmup_records)
    stats = ProducerStats(load, ProgressBar(Presentation()))
    stats.start(0, late_ms=0)
    chunks = [SentRecords(index / 1.5, index, 10) for index in range(RECORDS)]
    for chunk in chunks:
        stats.before_send(chunk.sent_ms)
        stats.sent += 1
    for chunk in chunks:
        stats.add_acknowledged(chunk, [0], time_ms=2 * chunk.first + 1)
    return stats.finish(2 * RECORDS, None, {}).run.steady


@pytest.mark.parametrize(("warmup", "rate"), [({"warmup_ms": 4000}, 500), ({"warmup_records": 6000}, 214)])
def test_a_warmup_by_time_gives_the_throughput_of_the_link_and_one_by_records_gives_that_of_kafkas_tool(warmup, rate):
    steady = steady_state(**warmup)
    assert (round(per_second(steady.records, steady.elapsed_ms)), steady.latencies.records) == (rate, 3000)


def test_a_steady_state_in_which_only_the_backlog_arrives_has_no_latency():
    text = render.total(steady_state(warmup_ms=8000), steady=True)
    assert text == "5000 steady state records sent, 500.000000 records/sec (0.00 MB/sec)."


def test_a_run_that_ends_in_its_warmup_has_no_steady_state():
    assert steady_state(warmup_ms=20_000) is None
