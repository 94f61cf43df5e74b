"""--duration, --max-p99 and --min-rate: what they mean, and that every measuring tool has them."""

import json
from pathlib import Path

import pytest

from kcli.perf.limits import BYTES_PER_S, Limits, Rate, with_checks
from kcli.perf.model import Latencies
from kcli.report import Report
from tests.support.fake_admin.world import run
from tests.support.project.schemas import validate
from tests.support.running.consoles import SCHEMAS, Kcli, fill, numbers

# 99 of these 100 records took 10 ms, and one 80 ms.
LATENCIES = Latencies([(10_000, 99), (80_000, 1)])
TOOLS = [
    ("producer-perf-test", "--throughput 1000"),
    ("consumer-perf-test", ""),
    ("e2e-latency", "--producer-acks 1 --record-size 10"),
    ("perf", "mixed --throughput 1000"),
    ("perf", "sweep --acks 1 --batch-sizes 1000 --record-size 10"),
]


def complaints(limits: Limits, latencies: Latencies = LATENCIES) -> tuple[tuple[str, ...], int]:
    report = with_checks(Report("", {}), limits.check(latencies, 100, 100_000, 2000.0))
    return report.failures, report.exit_code


def test_results_exactly_at_the_perf_limits_pass() -> None:
    assert complaints(Limits(None, 80, Rate(50))) == ((), 0)


def test_each_missed_perf_limit_is_reported_with_exit_code_2() -> None:
    assert complaints(Limits(None, 79.5, Rate(60_000, BYTES_PER_S))) == (
        (
            "The 99th percentile was 80 ms, above --max-p99 79.5 ms.",
            "The throughput was 50.0 kB/s, below --min-rate 60.0 kB/s.",
        ),
        2,
    )


def test_unknown_latency_fails_the_max_p99_limit() -> None:
    assert complaints(Limits(None, 50, None), Latencies()) == (
        ("The 99th percentile is unknown, so --max-p99 50 ms is not met.",),
        2,
    )


@pytest.mark.parametrize(
    ("report", "exit_code"), [(Report("", {}, failed=True), 0), (Report("", {}, exit_code=130), 130)]
)
def test_missed_perf_limit_does_not_override_the_exit_code_of_a_failure_or_signal(
    report: Report, exit_code: int
) -> None:
    """An exit code of 0 in a failed report becomes 1 later."""
    assert with_checks(report, Limits(None, 1, None).check(LATENCIES, 1, 1, 1.0)).exit_code == exit_code


def test_paced_records_get_latencies_from_their_scheduled_times() -> None:
    slow, fast = Latencies(), Latencies()
    slow.add_paced(10.0, 2.0, range(3))
    fast.add_paced(10.0, 1 / 32, range(4))
    assert (slow.counts, fast.counts) == ({10_000: 1, 8000: 1, 6000: 1}, {10_000: 3, 9906: 1})


def test_latency_of_a_paced_record_counts_from_the_time_when_it_was_due() -> None:
    latencies = Latencies()
    latencies.add_paced(10.0, 1 / 32, [0, 2, 32, 64, 65])
    assert latencies.counts == {10_000: 2, 9000: 1, 8000: 2}


@pytest.mark.parametrize(("tool", "options"), TOOLS)
def test_a_tool_ends_after_its_duration_and_checks_its_limits(kcli: Kcli, tool: str, options: str) -> None:
    fill(kcli.cluster, *numbers(5))
    line = f"{tool} {options} --topic t --duration 300ms --max-p99 1m --min-rate 1TB/s --output json"
    out, err, code = kcli(line)
    document = json.loads(out)
    validate(document, json.loads((SCHEMAS / f"{tool}.schema.json").read_text()))
    (result,) = document.get("runs", [document])
    assert [(limit["option"], limit["met"]) for limit in result["limits"]] == [("max-p99", True), ("min-rate", False)]
    assert (document["run"]["duration_ms"], result["records"] > 0) == (300, True)
    assert "below --min-rate 1.0 TB/s.\n" in err
    assert code == 2


def test_consumer_perf_test_reports_idle_time_at_the_end_of_the_topic(kcli: Kcli) -> None:
    fill(kcli.cluster, *numbers(5))
    _, err, code = kcli("consumer-perf-test --topic t --duration 500ms")
    assert (err.startswith("The topic ran out after 5 records."), code) == (True, 0)


def test_a_consumer_that_reads_nothing_fails_and_says_why(kcli: Kcli) -> None:
    _, err, code = kcli("consumer-perf-test --topic t --duration 100ms")
    assert (err, code) == ("No records arrived during the run.\n", 1)


@pytest.mark.parametrize("tool", ["producer-perf-test", "perf mixed"])
def test_low_throughput_run_lasts_its_full_duration_and_misses_min_rate(kcli: Kcli, tool: str) -> None:
    out, _, code = kcli(f"{tool} --topic t --duration 200ms --throughput 1 --min-rate 6 --output json")
    assert (json.loads(out)["records"], code) == (1, 2)


def test_the_number_of_records_ends_a_run_before_its_duration(kcli: Kcli) -> None:
    _, err, code = kcli("producer-perf-test --topic t --num-records 7 --duration 1h --max-p99 1m --min-rate 0.01")
    assert (len(kcli.cluster.values()), err, code) == (7, "", 0)


def test_max_p99_uses_corrected_latency_when_throughput_is_set(kcli: Kcli) -> None:
    out, _, code = kcli("producer-perf-test --topic t --num-records 50 --throughput 1000 --max-p99 0 --output json")
    document = json.loads(out)
    assert (document["limits"][0]["measured"], code) == (document["corrected_latency_ms"]["p99"], 2)


def test_max_p99_limit_ignores_the_latencies_of_warmup_records(kcli: Kcli) -> None:
    out, _, _ = kcli("producer-perf-test --topic t --num-records 50 --warmup-records 20 --max-p99 1m --output json")
    document = json.loads(out)
    assert document["limits"][0]["measured"] == document["steady"]["latency_ms"]["p99"]


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ("--duration 0", "--duration: '0' is not a duration above zero, such as 30s or 5m."),
        ("--du soon", "--duration: 'soon' is not a duration above zero, such as 30s or 5m."),
        ("--duration 1s --max-p99 -1ms", "--max-p99: '-1ms' is not a latency, such as 50ms or 2s."),
        (
            "--duration 1s --min-rate nan",
            "--min-rate: 'nan' is not a throughput above zero, such as 20000 (records per second) or 20MB/s.",
        ),
        # This abbreviation still means --debug.
        ("--d", "argument --num-records is required"),
    ],
)
def test_invalid_perf_limit_options_are_rejected(words: str, message: str, tmp_path: Path) -> None:
    out, err, code = run(["producer-perf-test", *words.split()], None, tmp_path)
    assert (out, message in err.splitlines(), code) == ("", True, 1)
