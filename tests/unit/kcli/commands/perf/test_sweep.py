"""The result of a sweep, from fixed measurements."""

import pytest

from kcli.commands.perf.load_options import LoadOptions
from kcli.commands.perf.sweep import Combination, _report
from kcli.perf.disk_use import Room
from kcli.perf.limits import Limits, Rate
from kcli.perf.producer_run import ProducerResult
from tests.support.sample_data.benchmark_runs import run_of


@pytest.mark.parametrize(("min_rate", "advice"), [(None, " To fail on stalls, add --min-rate."), (Rate(1), "")])
def test_a_sweep_warns_of_the_run_whose_stall_its_limit_does_not_show(min_rate, advice):
    healthy, stalled = run_of(1000), run_of(1000)
    stalled.total.end_ms += 8000
    stalled.total.add(stalled.total.end_ms, 8000, 5, 500)
    results = [ProducerResult(run, sent=1000, failed=0, unconfirmed=0, batch_bytes=0) for run in (healthy, stalled)]
    request = LoadOptions("orders", None, 100, yes=True, limits=Limits(10_000, 1000, min_rate))
    report = _report([Combination("none", acks, 100) for acks in ("1", "all")], results, None, request, Room())
    warning = "Warning: --max-p99 does not show a stall of 8 s, during which few records were sent."
    assert (report.advice, report.exit_code) == (f"none, acks all, batch.size 100: {warning}{advice}", 0)
