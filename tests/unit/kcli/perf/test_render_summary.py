"""The summary of a benchmark on a terminal."""

from kcli.perf.json_results import period
from kcli.perf.model import RunStats
from kcli.perf.render_summary import summary
from kcli.text.tables import on_terminal


def stats(records, latency_ms, elapsed_ms):
    run = RunStats(0, 5000)
    run.add(0, latency_ms, records, 1000 * records)
    run.end_ms = elapsed_ms
    return period(run)


def test_after_a_warmup_the_figures_are_those_of_the_steady_state():
    result = stats(10_000, 90, 12_000) | {"steady": stats(9000, 2.5, 9000)}
    with on_terminal(80):
        text = summary("producer-perf-test", {"Topic": "first"}, "Produced", result)
    assert text.splitlines() == [
        "Topic:      first",
        "Produced:   10,000 records (10.0 MB) in 12 s",
        "Measured:   9,000 records (9.0 MB) in 9 s, after the warm-up",
        "Throughput: 1,000 records/s, 1.0 MB/s",
        "",
        "LATENCY (ms)  AVG  P50  P95  P99  P99.9  MAX",
        "send to ack   2.5  2.5  2.5  2.5    2.5  2.5",
    ]


def test_a_run_without_records_has_no_throughput_or_latency():
    assert (
        summary("consumer-perf-test", {}, "Consumed", stats(0, 0, 300)) == "Consumed:   0 records (0 bytes) in 300 ms\n"
    )
