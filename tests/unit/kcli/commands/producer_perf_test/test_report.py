"""The result of a producer benchmark, from fixed measurements."""

import re

import pytest

from kcli.client.pipeline.client_configs import ProducerConfig
from kcli.commands.producer_perf_test.loads import plan_loads
from kcli.commands.producer_perf_test.report import make_report
from kcli.perf.disk_use import Room
from kcli.perf.model import Schedule
from kcli.perf.producer_run import ProducerResult
from kcli.presentation import Presentation
from tests.support.running.parsing import parse_request
from tests.support.sample_data.benchmark_runs import run_of

TERMINAL = Presentation(is_short_form=True, is_terminal=True)


def report(options, room=None, **fields):
    """Report a run in which 100 records were acknowledged."""
    request = parse_request(f"perf produce orders --payload-monotonic {options}")
    plan = plan_loads(request, ProducerConfig.of({}), Schedule(), ()).limited_to(Room(records=room))
    result = ProducerResult(run_of(100), sent=100, failed=0, unconfirmed=0, batch_bytes=0)._replace(**fields)
    return make_report(result, request, plan, {}, TERMINAL)


@pytest.mark.parametrize(("producers", "shown"), [(1, []), (2, ["2"])])
def test_the_view_counts_several_producers(producers, shown):
    assert re.findall(r"Producers: +(\d+)", report(f"--num-records 100 --producers {producers}").text) == shown


@pytest.mark.parametrize(
    ("options", "fields", "failures"),
    [
        ("--num-records 200", {"sent": 130, "failed": 30}, ("100 of 200 records were not sent.",)),
        ("--duration 2s", {"sent": 130, "failed": 30}, ("30 of 130 records were not sent.",)),
        ("--duration 2s --producers 2", {"room": 102}, ()),
        (
            "--duration 2s --producers 2",
            {"room": 100},
            ("The run ended early: the disk of the local cluster is nearly full.",),
        ),
    ],
)
def test_an_incomplete_run_says_what_is_missing(options, fields, failures):
    result = report(options, **fields)
    assert (result.failures, result.data["complete"]) == (failures, not failures)


def test_records_that_the_end_offsets_lack_are_unconfirmed():
    result = report("--num-records 100", missing_from_log=7)
    assert result.failures[0].startswith("7 of 100 records were not confirmed by the end offsets")
    assert result.data["unconfirmed"] == 7


@pytest.mark.parametrize(("options", "warns"), [("", False), ("--warmup-records 1", True), ("--warmup-time 1m", True)])
def test_a_run_that_ends_in_its_warmup_gets_a_warning(options, warns):
    assert ("before its steady state began" in report(f"--num-records 100 {options}").advice) is warns


@pytest.mark.parametrize(
    ("options", "seed", "warmup"), [("--warmup-records -1", 0, None), ("--random-seed 7 --warmup-records 5", 7, 5)]
)
def test_json_has_the_options_that_repeat_the_run(options, seed, warmup):
    run = report(f"--num-records 100 {options}").data["run"]
    assert (run["random_seed"], run.get("warmup_records")) == (seed, warmup)


@pytest.mark.parametrize(
    ("options", "stalled_records", "stall_ms", "blames_stall", "exit_code"),
    [
        ("--max-p99 1s", 5, 8000, True, 2),
        ("--max-p99 1s", 50, 8000, False, 2),
        ("--max-p99 1s", 5, 1900, False, 0),
        ("--max-p99 10s", 5, 8000, False, 0),
        ("", 5, 8000, False, 0),
    ],
)
def test_a_run_without_a_throughput_misses_its_limit_after_a_long_stall(
    options, stalled_records, stall_ms, blames_stall, exit_code
):
    run = run_of(1000)
    run.total.end_ms += stall_ms
    run.total.add(run.total.end_ms, stall_ms, stalled_records, 100 * stalled_records)
    result = report(f"--duration 10s {options}", run=run)
    assert ("during a stall of 8,000 ms" in "".join(result.failures), result.exit_code) == (blames_stall, exit_code)


@pytest.mark.parametrize(("overdue", "exit_code"), [(1, 0), (2, 2)])
def test_a_paced_run_misses_its_limit_if_over_one_percent_of_its_records_are_late_and_unsent(overdue, exit_code):
    run = run_of(100)
    run.total.from_due.add(5, 100)
    assert report("--duration 2s --throughput 100 --max-p99 1s", run=run, overdue=overdue).exit_code == exit_code
