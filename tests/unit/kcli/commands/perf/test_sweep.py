"""The result of a sweep, from fixed measurements."""

from kcli.commands.perf.load_options import LoadOptions
from kcli.commands.perf.sweep import Combination, _report
from kcli.perf.disk_use import Room
from kcli.perf.limits import Limits
from kcli.perf.producer_run import ProducerResult
from tests.support.sample_data.benchmark_runs import run_of


def test_a_sweep_names_the_run_that_misses_its_limit_by_a_stall():
    healthy, stalled = run_of(1000), run_of(1000)
    stalled.total.end_ms += 8000
    stalled.total.add(stalled.total.end_ms, 8000, 5, 500)
    results = [ProducerResult(run, sent=1000, failed=0, unconfirmed=0, batch_bytes=0) for run in (healthy, stalled)]
    request = LoadOptions("orders", None, 100, yes=True, limits=Limits(10_000, 1000, None))
    report = _report([Combination("none", acks, 100) for acks in ("1", "all")], results, None, request, Room())
    complaint = (
        "none, acks all, batch.size 100: The 99th percentile (send to ack) is unknown, so --max-p99 1,000 ms is not "
        "met.\nFew records were measured during a stall of 8,000 ms. To accept such a stall, raise --max-p99."
    )
    assert (report.failures, report.exit_code) == ((complaint,), 2)
