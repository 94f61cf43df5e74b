"""The search for the highest produce rate, on modeled clusters with known capacities."""

from typing import Any

import pytest

from kcli.commands.perf.plan import compare_searches
from kcli.perf.max_rate import render
from tests.support.sample_data.modelled_cluster import ModelledCluster

MINUTE_MS = 60_000


def result_of(cluster: ModelledCluster, **changes: float) -> dict[str, Any]:
    return render.search_data(cluster.search(**changes), 1000, runs_here=False)


@pytest.mark.parametrize("capacity", [40, 900, 1000, 12_345, 64_001, 250_000, 3_000_000])
@pytest.mark.parametrize("p99_ms", [50, 10_000])
def test_search_finds_the_cluster_capacity_within_three_minutes(capacity: int, p99_ms: int) -> None:
    """With the generous limit, only the growing latency shows that a rate is too high."""
    cluster = ModelledCluster(capacity)
    result = result_of(cluster, p99_ms=p99_ms)
    assert 0.94 * capacity <= result["records_per_second"] <= 1.015 * capacity
    assert (result["limited_by"], result["producers"], result["cautions"]) == ("cluster", 1, [])
    assert cluster.now_ms < 3 * MINUTE_MS


@pytest.mark.parametrize("quota", [150, 990, 3950, 4100, 7000, 15_000, 100_000])
def test_initial_quota_burst_does_not_inflate_the_result(quota: int) -> None:
    cluster = ModelledCluster(500_000, quota=quota)
    result = result_of(cluster)
    assert 0.95 * quota <= result["records_per_second"] <= 1.01 * quota
    assert result["limited_by"] == "quota"
    assert cluster.now_ms < 4 * MINUTE_MS


def test_search_finds_the_quota_even_if_an_earlier_run_used_it_up() -> None:
    cluster = ModelledCluster(500_000, quota=4000)
    cluster.usage.record(39_000, 0)
    assert 3800 <= result_of(cluster)["records_per_second"] <= 4040


def test_quota_is_detected_even_if_only_the_confirmation_step_hits_it() -> None:
    result = result_of(ModelledCluster(500_000, quota=4000), step_ms=500, max_rate=6000)
    assert (3800 <= result["records_per_second"] <= 4040, result["limited_by"]) == (True, "quota")


def test_confirmation_too_short_to_detect_a_quota_adds_a_caution() -> None:
    result = result_of(ModelledCluster(500_000, quota=4000), step_ms=500, confirm_ms=500, max_rate=6000)
    assert result["cautions"] == ["The run was too short to detect a quota, which allows a burst of up to 11 s."]


@pytest.mark.parametrize("latency_ms", [80, 2000])
def test_rate_search_finds_no_rate_if_even_one_record_per_second_misses_the_p99_limit(latency_ms: int) -> None:
    cluster = ModelledCluster(100_000, latency_ms)
    result = result_of(cluster)
    assert (result["records_per_second"], result["steps"][-1]["records_per_second"]) == (None, 1)
    assert "No rate meets the limit of 50 ms for the 99th percentile.\n" in render.search_text(result, None)
    assert result["reason"] == "At 1 record/s, the brokers answered too slowly."
    assert cluster.now_ms < MINUTE_MS


def test_rate_search_adds_producers_until_the_cluster_is_the_bottleneck() -> None:
    result = result_of(ModelledCluster(100_000, per_producer=30_000))
    assert (result["producers"], result["limited_by"]) == (4, "cluster")
    assert 94_000 <= result["records_per_second"] <= 101_000


def test_client_machine_with_few_cpus_is_reported_as_the_limit() -> None:
    result = result_of(ModelledCluster(100_000, per_producer=30_000, processors=2))
    assert (result["producers"], result["limited_by"]) == (2, "processors")
    assert 56_000 <= result["records_per_second"] <= 60_600


def test_growing_consumer_lag_fails_a_search_step() -> None:
    result = result_of(ModelledCluster(100_000, read_capacity=20_000))
    assert 18_800 <= result["records_per_second"] <= 20_400
    assert {step["outcome"] for step in result["steps"]} == {"met", "lagging"}


@pytest.mark.parametrize("cold_ms", [2500, MINUTE_MS])
def test_search_finds_the_warm_rate_of_a_cluster_that_starts_slowly(cold_ms: int) -> None:
    assert result_of(ModelledCluster(50_000, cold_ms=cold_ms))["records_per_second"] >= 47_000


@pytest.mark.parametrize("seed", range(10))
def test_rare_pauses_do_not_mislead_the_search(seed: int) -> None:
    """A cluster near capacity recovers slowly from a pause, so the correct result is well below the capacity."""
    result = result_of(ModelledCluster(100_000, pauses_per_min=1, seed=seed))
    assert 45_000 <= result["records_per_second"] <= 101_000
    assert result["latency_ms"]["p99"] <= 50


def test_rate_that_fails_the_long_confirmation_step_is_not_reported() -> None:
    search = ModelledCluster(100_000, pauses_per_min=10, pause_ms=500).search(step_ms=200, confirm_ms=60_000)
    result = render.search_data(search, 1000, runs_here=False)
    assert result["records_per_second"] is None
    assert "in a longer run, although short steps did." in render.search_text(result, None)


def test_the_search_stays_below_the_highest_allowed_rate() -> None:
    result = result_of(ModelledCluster(100_000), max_rate=3000)
    assert [(step["phase"], step["records_per_second"]) for step in result["steps"]] == [
        ("raise", 1000),
        ("raise", 2000),
        ("raise", 3000),
        ("confirm", 3000),
    ]
    assert result["limited_by"] == "none"


def test_no_step_writes_more_than_fits_on_the_disks() -> None:
    search = ModelledCluster(100_000).search(max_records=50_000)
    result = render.search_data(search, 1000, runs_here=False)
    assert max(step.plan.records for step in search.steps) == 50_000
    assert result["reason"].startswith("A faster step would not fit on the brokers' disks")
    assert result["cautions"][0].startswith("The confirmation was shorter than --duration")


def test_client_cpu_that_is_busy_from_the_first_step_adds_a_caution() -> None:
    (caution,) = result_of(ModelledCluster(100_000, per_producer=1050, processors=1))["cautions"]
    assert caution.startswith("This machine's CPUs were 95% busy even at 1,000 records/s.")


def test_broker_that_left_during_the_search_adds_a_caution() -> None:
    result = render.search_data(ModelledCluster(3000).search(), 1000, runs_here=False, lost_brokers={2})
    assert result["cautions"] == ["Broker 2 left the cluster during the search, which may have changed the result."]


def test_search_report_has_a_row_for_each_tested_rate() -> None:
    assert render.search_text(result_of(ModelledCluster(3000)), 80).splitlines() == [
        "records/s  producers  p50 ms   p99 ms  p99, log scale",
        "    1,000          1     5.0      5.0  ██········|            ok",
        "    2,000          1     5.0      5.0  ██········|            ok",
        "    2,910          1     5.0      5.0  ██········|            ok",
        "    3,000          1     5.0      5.0  ██········|            highest",
        "    3,090          1    93.8    150.6  ██████████|████        fell behind",
        "    3,708          1   587.3    959.7  ██████████|██████████  fell behind",
        "    4,000          2   667.5  1,055.0  ██████████|██████████  fell behind",
        "",
        "The highest rate is 3,000 records/s (3.0 MB/s): for 30 s with 1 producer, the",
        "99th percentile was 5.0 ms, within the limit of 50 ms.",
        "The limit was the cluster. At 3,090 records/s, the brokers did not keep up with",
        "the producers.",
    ]


@pytest.mark.parametrize("fetch_delay_ms", [300, 1500, 2000, 3000, 7000])
def test_constant_consumer_lag_does_not_fail_a_search_step(fetch_delay_ms: int) -> None:
    result = result_of(ModelledCluster(100_000, read_capacity=20_000, fetch_delay_ms=fetch_delay_ms), max_rate=500)
    assert (result["records_per_second"], result["limited_by"]) == (500, "none")


def test_growing_consumer_lag_is_detected_on_top_of_a_constant_lag() -> None:
    result = result_of(ModelledCluster(100_000, read_capacity=5000, fetch_delay_ms=2000))
    assert 4700 <= result["records_per_second"] <= 5150


def test_steps_extended_for_a_slow_consumer_still_fit_on_the_disks() -> None:
    search = ModelledCluster(100_000, read_capacity=5000, fetch_delay_ms=7000).search(max_records=15_000)
    assert max(step.plan.records for step in search.steps) == pytest.approx(15_000)


def test_the_end_to_end_latency_is_shown_and_can_be_limited() -> None:
    cluster = ModelledCluster(100_000, read_capacity=20_000, fetch_delay_ms=100)
    met = render.search_text(result_of(cluster, max_rate=500, end_to_end_ms=300), None)
    assert "\nFrom end to end, it was 205.0 ms, within the limit of 300 ms.\n" in met
    missed = result_of(cluster, end_to_end_ms=150)
    assert {step["outcome"] for step in missed["steps"]} == {"late"}
    assert "\nNo rate meets the limit of 50 ms (150 ms end to end) for" in render.search_text(missed, None)


def test_rate_search_adds_producers_on_a_busy_machine_if_max_in_flight_limits_them() -> None:
    result = result_of(ModelledCluster(6000, in_flight_rate=1600, per_producer=30_000, other_load=1.0))
    assert (result["producers"], result["records_per_second"] >= 5600) == (4, True)


def stored_result(capacity: int, **changes: float) -> dict[str, Any]:
    machine = {"crc32c_gb_per_s": 10.0, "load": 0.1, "cpus": 2}
    return result_of(ModelledCluster(capacity), **changes) | {
        "machine": machine,
        "run": {},
        "client": {},
        "versions": {},
    }


@pytest.mark.parametrize(("capacity", "verdict"), [(24_000, "faster"), (12_200, "within the noise"), (6000, "slower")])
def test_two_searches_are_compared_by_their_rates_and_curves(capacity: int, verdict: str) -> None:
    comparison = compare_searches(stored_result(12_000), stored_result(capacity, p99_ms=60))
    rows = {row.what: row for row in comparison.rows}
    assert rows["highest records/s"].verdict == verdict
    assert rows["highest records/s"].ratio == pytest.approx(capacity / 12_000, rel=0.06)
    assert rows["99th at 2,000/s, ms"][1:4] == (5.0, 5.0, 1.0)
    assert comparison.differences == (("p99_limit_ms", "50", "60"),)


@pytest.mark.parametrize("changes", [{"max_rate": 1000}, {"p99_ms": 1}], ids=["bounded", "no result"])
def test_comparison_has_no_verdict_if_a_search_found_no_limit(changes: dict[str, float]) -> None:
    assert compare_searches(stored_result(12_000), stored_result(12_000, **changes)).rows[0].verdict == ""
