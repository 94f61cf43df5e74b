"""The comparison of two runs."""

from typing import Any

import pytest

from kcli.commands.perf.plan import ComparedMeasure, compare_runs

LATENCY = {"avg": 2.0, "p50": 1.0, "p95": 3.0, "p99": 4.0, "p999": 5.0, "max": 6.0}


def run(rate: float = 100.0, *, rates: tuple[float, ...] = (), crc: float = 10.0, **fields: Any) -> dict[str, Any]:
    """Return the result of a run; `rates` are the records/s of its intervals."""
    series = [{"records": records, "elapsed_ms": 1000.0} for records in rates or (rate,) * 5]
    return {
        "tool": "producer-perf-test",
        "run": {"topics": ["t"]},
        "client": {"acks": "1"},
        "versions": {"kcli": "1"},
        "machine": {"crc32c_gb_per_s": crc, "load": 0.5, "cpus": 2},
        "records_per_s": rate,
        "mb_per_s": rate / 1000,
        "latency_ms": LATENCY,
        "series": series,
    } | fields


def test_steady_run_that_is_twice_as_fast_is_reported_as_faster() -> None:
    comparison = compare_runs(run(100.0), run(200.0))
    assert comparison.rows[:3] == (
        ComparedMeasure("records/s", 100.0, 200.0, 2.0, 0.0, "faster", "records/s"),
        ComparedMeasure("MB/s", 0.1, 0.2, 2.0, 0.0, "faster", "MiB/s"),
        ComparedMeasure("latency avg, ms", 2.0, 2.0, 1.0, None, "", "send to ack avg, ms"),
    )
    assert (comparison.differences, comparison.cautions) == ((), ())


def test_an_unknown_load_does_not_hide_an_overloaded_machine() -> None:
    machine = {"crc32c_gb_per_s": 10.0, "cpus": 2}
    assert compare_runs(run(machine=machine), run(machine=machine)).cautions == ()
    (caution,) = compare_runs(run(machine=machine), run(machine=machine | {"load": 3})).cautions
    assert caution.startswith("A machine was overloaded")


def test_very_different_latencies_are_called_longer_or_shorter() -> None:
    verdicts = [compare_runs(run(), run(latency_ms=LATENCY | {"avg": avg})).rows[2].verdict for avg in (6.8, 2.6, 1.0)]
    assert verdicts == ["longer", "", "shorter"]


def test_perf_compare_treats_a_difference_within_two_standard_errors_as_noise() -> None:
    """For 80, 100, 120 and 100 the standard error is 8.165, twice that 16.3 %; the last interval is incomplete."""
    noisy = run(rates=(80, 100, 120, 100, 7))
    noisy["series"][-1]["elapsed_ms"] = 70.0
    row = compare_runs(noisy, run(110.0)).rows[0]
    assert row.noise is not None
    assert abs(row.noise - 0.16330) < 1e-5
    assert row.verdict == "within the noise"
    assert compare_runs(noisy, run(80.0)).rows[0].verdict == "slower"


@pytest.mark.parametrize(
    "rates",
    [
        pytest.param((100,) * 30 + (2,) * 30, id="a collapse"),
        pytest.param((100,) * 30 + (0,) * 30, id="an outage until the end"),
        pytest.param((100,) * 20 + (0,) * 20 + (100,) * 20, id="an outage in the middle"),
        pytest.param((1, 1, 1, 1, 100), id="a recovery at the end"),
        pytest.param((1, 1, 1, 1, 230), id="just under half the rate"),
    ],
)
def test_a_large_drop_within_a_run_is_no_noise(rates) -> None:
    disturbed = run(sum(rates) / len(rates), rates=rates)
    pairs = [(run(), disturbed), (disturbed, run()), (disturbed, disturbed)]
    assert [compare_runs(*pair).rows[0].verdict for pair in pairs] == ["slower", "faster", "within the noise"]


def test_two_unsteady_runs_may_differ_by_a_third() -> None:
    first = run(90.0, rates=(30, 150, 30, 150, 90))
    second = run(60.0, rates=(100, 20, 100, 20, 60))
    assert compare_runs(first, second).rows[0].verdict == "within the noise"


def batched(period_s: int, duration_s: int = 25) -> dict[str, Any]:
    """Return a run over a steady link, on which 300 records arrive together every few seconds."""
    counts = tuple(0 if second % period_s else 300 for second in range(1, duration_s + 1))
    return run(sum(counts) / duration_s, rates=counts)


def test_batches_that_are_longer_than_an_interval_are_no_noise() -> None:
    assert compare_runs(batched(2), batched(3)).rows[0].verdict == "slower"


def test_a_last_batch_that_only_one_run_has_finished_is_noise() -> None:
    assert compare_runs(batched(3, 24), batched(3, 23)).rows[0].verdict == "within the noise"


def test_a_short_run_gives_no_verdict() -> None:
    row = compare_runs(run(rates=(100, 100, 100)), run()).rows[0]
    assert (row.ratio, row.noise, row.verdict) == (1.0, None, "too few intervals to say")


def test_different_options_are_listed_with_warnings() -> None:
    comparison = compare_runs(run(), run(crc=20.0, client={"acks": "all"}, failed=3, latency_ms=None))
    assert comparison.differences == (("acks", "1", "all"),)
    assert [caution.split(":")[0] for caution in comparison.cautions] == [
        "The machines differ",
        "In the second run 3 records were not acknowledged.",
    ]
    assert len(comparison.rows) == 2


def test_a_run_without_a_rate_has_no_ratio() -> None:
    assert compare_runs(run(records_per_s=None), run()).rows[0].ratio is None
    assert compare_runs(run(records_per_s=0.0), run()).rows[0].ratio is None
