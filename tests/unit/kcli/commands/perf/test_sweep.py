"""The result of a sweep, from fixed measurements."""

import pytest

from kcli.commands.perf.load_options import LoadOptions
from kcli.commands.perf.ranking import Combination
from kcli.commands.perf.sweep import Sweep, SweepRequest, SweepRun, _plan, _report
from kcli.perf.limits import BYTES_PER_S, Limits, Rate
from kcli.perf.producer_run import ProducerResult
from kcli.text.tables import on_terminal
from tests.support.sample_data.benchmark_runs import run_of

LOAD = LoadOptions("orders", None, 100, yes=True, limits=Limits(None, None, None))
COMBINATIONS = [
    Combination("none", "all", 100, 0),
    Combination("zstd", "all", 100, 20),
    Combination("lz4", "1", 100, 0),
]


def result_of(records, from_due_ms=None, **fields):
    """A run of 2 s, whose batches have 40 bytes for each record."""
    run = run_of(records)
    if from_due_ms:
        run.total.from_due.add(from_due_ms, records)
    return ProducerResult(run, sent=records, failed=0, unconfirmed=0, batch_bytes=40 * records)._replace(**fields)


def report(*results, **fields):
    plan = Sweep(COMBINATIONS, LOAD, topic_compression="producer")._replace(**fields)
    runs = [
        SweepRun(combination, combination.linger_ms, result)
        for combination, result in zip(COMBINATIONS, results, strict=False)
    ]
    return _report(plan, runs, None, None)


def test_a_sweep_ends_with_the_fastest_row_as_client_properties():
    with on_terminal(80):
        text = report(result_of(1000), result_of(1100)).text
    assert text.splitlines() == [
        "compression  acks  batch.size  linger.ms  records/s  p50 ms  p99 ms    stored",
        "                                                                     B/record",
        "none          all        100B          0     500.00    5.00    5.00     40.00",
        "zstd          all        100B         20     550.00    5.00    5.00     40.00",
        "",
        "The runner-up is within 10% of the best: none, acks all, batch.size 100,",
        "linger.ms 0.",
        "The highest throughput:",
        "compression.type=zstd",
        "acks=all",
        "batch.size=100",
        "linger.ms=20",
    ]


@pytest.mark.parametrize(("records", "runner_up"), [(899, None), (900, 0)])
def test_only_a_runner_up_within_ten_percent_is_named(records, runner_up):
    assert report(result_of(records), result_of(1000)).data["best"]["close_runner_up"] == runner_up


def test_a_paced_sweep_chooses_the_lowest_p99_among_the_rows_that_reach_the_throughput():
    result = report(result_of(1000, 30), result_of(950, 20), result_of(949, 5), throughput=500)
    assert result.data["best"] == {"index": 1, "configs": COMBINATIONS[1].configs, "close_runner_up": None}


def test_a_row_that_misses_the_throughput_is_marked_however_long_it_lingers():
    result = report(result_of(1000, 30), result_of(945, 20), throughput=500)
    lines = result.text.splitlines()
    assert [line.split()[4] for line in lines[1:3]] == ["500.00", "*472.50"]
    assert lines[4].startswith("* Below 95% of --throughput, so this row cannot be the best.")
    assert [row["reached_throughput"] for row in result.data["runs"]] == [True, False]
    assert result.data["best"]["index"] == 0


def test_no_row_is_the_best_if_none_reaches_the_throughput():
    result = report(result_of(100, 30), throughput=500)
    assert (result.data["best"], "No run has reached --throughput" in result.text) == (None, True)


@pytest.mark.parametrize("fields", [{"failed": 1}, {"missing_from_log": 1}])
def test_a_run_that_has_lost_records_is_not_the_best(fields):
    assert report(result_of(1000), result_of(2000, **fields)).data["best"]["index"] == 0


def test_a_best_row_with_weaker_acks_says_what_it_risks():
    assert "With acks=1, a broker failure can lose records." in report(*map(result_of, (1, 2, 3))).text


@pytest.mark.parametrize(
    ("compression", "sizes"),
    [("producer", [40, 40]), ("zstd", [None, 40]), ("uncompressed", [40, None]), (None, [None, None])],
)
def test_the_stored_size_is_known_only_if_the_topic_keeps_the_batches(compression, sizes):
    result = report(result_of(10), result_of(10), topic_compression=compression)
    assert [row["stored_bytes_per_record"] for row in result.data["runs"]] == sizes
    assert ("is unknown" in result.text) is (None in sizes)


@pytest.mark.parametrize(("file_bytes", "is_noted"), [(99, True), (100, False)])
def test_a_payload_file_that_is_smaller_than_a_compressed_batch_gets_a_note(file_bytes, is_noted):
    assert ("compress too well" in report(result_of(1), result_of(1), pieces=[bytes(file_bytes)]).text) is is_noted


@pytest.mark.parametrize(("records", "duration_ms"), [(None, 10_000), (50, None)])
def test_a_paced_run_has_a_default_duration_and_a_rate_by_the_size_of_its_payloads(tmp_path, records, duration_ms):
    (tmp_path / "values").write_text("a\nbb\n")
    load = LOAD._replace(num_records=records)
    plan = _plan(SweepRequest("1", None, "1", "none", Rate(300, BYTES_PER_S), str(tmp_path / "values"), "\n", load))
    assert (plan.throughput, plan.load.limits.duration) == (200, duration_ms)


def test_a_sweep_names_the_run_that_misses_its_limit_by_a_stall():
    healthy, stalled = result_of(1000), result_of(100_000)
    stalled.run.total.end_ms += 8000
    stalled.run.total.add(stalled.run.total.end_ms, 8000, 5, 500)
    result = report(healthy, stalled, load=LOAD._replace(limits=Limits(10_000, 1000, None)))
    complaint = (
        f"{COMBINATIONS[1]}: The 99th percentile (send to ack) is unknown, so --max-p99 1,000 ms is not met.\n"
        "Few records were measured during a stall of 8,000 ms. To accept such a stall, raise --max-p99."
    )
    assert (result.failures, result.exit_code, result.data["best"]["index"]) == ((complaint,), 2, 0)
