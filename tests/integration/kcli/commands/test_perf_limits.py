"""The durations and limits of the performance tests, in real runs."""

import json

import pytest

from tests.support.project.schemas import validate
from tests.support.running.consoles import SCHEMAS, Kcli, fill, numbers

TOOLS = [
    ("producer-perf-test", "--throughput 1000"),
    ("consumer-perf-test", ""),
    ("e2e-latency", "--producer-acks 1 --record-size 10"),
    ("perf", "mixed --throughput 1000"),
    ("perf", "sweep --acks 1 --batch-sizes 1000 --record-size 10"),
]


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
