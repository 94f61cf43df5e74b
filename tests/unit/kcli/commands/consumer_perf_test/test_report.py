"""The result of a consumer benchmark, from fixed measurements."""

import re

import pytest

from kcli.commands.consumer_perf_test.report import CLOCKS, make_report, start_progress
from kcli.perf.consumer_stats import ConsumerResult, ConsumerTask
from kcli.perf.limits import NO_STALLS, Stalls
from kcli.perf.model import Interval, Schedule, StatsWindow
from kcli.perf.perf_consumers import NO_RECORDS
from kcli.presentation import Presentation
from tests.support.running.parsing import parse_request
from tests.support.sample_data.benchmark_runs import run_of, stats_of

PIPE = Presentation()
TERMINAL = Presentation(is_short_form=True, is_terminal=True)
IDLE = "The results leave out the last 3 s, which were idle."


def report(options, run=None, presentation=PIPE, stalls=NO_STALLS, **fields):
    result = ConsumerResult(run or run_of(1000), joined_ms=0, timed_out=False, idle_ms=0)._replace(**fields)
    request = parse_request(f"perf consume orders {options}")
    return make_report(result, stalls, request, Schedule(), {"client.id": "bench"}, presentation)


def facts(text):
    return dict(re.findall(r"(Topic|Consumers|Group|Joining): +(.*)", text))


@pytest.mark.parametrize(
    ("options", "joined_ms", "expected"),
    [
        ("", 1000, {}),
        ("--consumers 2", 0, {"Consumers": "2"}),
        ("--group g", 0.5, {"Group": "g"}),
        ("--group g", 1000, {"Group": "g", "Joining": "1 s of the run; after that, 1,000 records/s, 100.0 kB/s"}),
    ],
)
def test_the_view_names_the_consumers_and_their_group(options, joined_ms, expected):
    assert facts(report(options, presentation=TERMINAL, joined_ms=joined_ms).text) == {"Topic": "orders", **expected}


@pytest.mark.parametrize(
    ("options", "records", "fields", "advice", "failed"),
    [
        ("", 9, {}, "", False),
        ("", 0, {}, NO_RECORDS, True),
        ("--group g", 0, {}, "Group g has no records left to consume.", True),
        ("--group g --from-latest", 0, {}, NO_RECORDS, True),
        ("--num-records 10", 0, {"timed_out": True}, "No records arrived for 10 s (--timeout).", True),
        ("--duration 1m", 9, {"timed_out": True}, "No records arrived for 10 s (--timeout).", True),
        ("--duration 1m", 9, {"timed_out": True, "idle_ms": 3000}, f"The topic ran out after 9 records. {IDLE}", False),
        (
            "--num-records 10",
            9,
            {"timed_out": True, "idle_ms": 3000},
            f"The topic ran out after 9 of 10 records. {IDLE}",
            True,
        ),
    ],
)
def test_missing_records_are_explained(options, records, fields, advice, failed):
    result = report(options, run_of(records), TERMINAL, **fields)
    assert (result.advice, result.failed, result.data["complete"]) == (advice, failed, not failed)


def test_the_steady_state_has_lines_of_its_own():
    run = run_of(1000, steady=stats_of(400))
    run.total.end_to_end.add(9, 1000)
    run.steady.end_to_end.add(5, 400)
    _, *lines = report("--latency --warmup-time 1s", run).text.splitlines()
    assert [line.split(", ")[:2] for line in lines] == [
        ["400 steady state records consumed", "200.0000 records/sec (0.02 MB/sec)."],
        ["1000 records read end to end", "9.00 ms avg latency"],
        ["400 steady state records read end to end", "5.00 ms avg latency"],
    ]


@pytest.mark.parametrize(
    ("latency_ms", "records", "notices"),
    [
        (2500, 1000, []),
        (2501, 1000, ["Some timestamps are older than the run. To measure only new records, use --from-latest."]),
        (5, 999, ["It leaves out 1 record without a valid timestamp."]),
    ],
)
def test_doubtful_timestamps_are_pointed_out(latency_ms, records, notices):
    run = run_of(1000)
    run.total.end_to_end.add(latency_ms, records)
    assert report("--latency", run).advice.splitlines() == [CLOCKS, *notices]


def test_json_has_the_topic_and_the_times_in_microsecond_precision():
    data = report("--count-only", joined_ms=1.23456, idle_ms=2.34567).data
    assert (data["run"]["topic"], data["measured"], data["joined_ms"], data["idle_ms"]) == (
        "orders",
        "count",
        1.235,
        2.346,
    )


@pytest.mark.parametrize(("options", "has_group"), [("", False), ("--group g", True)])
def test_only_a_group_has_coordinator_metrics(options, has_group):
    assert ("heartbeat-total" in report(f"--print-metrics {options}").text) is has_group


def test_detailed_rows_add_up_the_intervals(capsys):
    request = parse_request("perf consume orders --show-detailed-stats --hide-header")
    bar = start_progress(request, ConsumerTask(None, 1000, timeout_ms=1000, schedule=Schedule()), PIPE)
    for start_ms in (0, 2000):
        bar.on_interval(Interval(StatsWindow(start_ms, 2000, records=10, bytes=2**20, total_ms=0, max_ms=0)))
    rows = [line.split(", ")[2:6] for line in capsys.readouterr().out.splitlines()]
    assert rows == [["1.0000", "0.5000", "10", "5.0000"], ["2.0000", "0.5000", "20", "5.0000"]]


@pytest.mark.parametrize(
    ("unread", "slow", "warns", "exit_code"), [(0, 0, False, 0), (10, 0, True, 0), (11, 0, True, 2), (6, 6, True, 2)]
)
def test_the_limit_is_missed_if_unread_and_slow_records_together_are_over_one_percent(unread, slow, warns, exit_code):
    run = run_of(1000)
    run.total.end_to_end.add(5, 1000 - slow)
    run.total.end_to_end.add(1500, slow)
    result = report("--latency --max-p99 1s", run, stalls=Stalls(unread=unread))
    assert (f"leaves out {unread} late records" in result.advice, result.exit_code) == (warns, exit_code)
