"""The summary of a benchmark on a terminal."""

from kcli.perf.model import RunStats
from kcli.perf.render_summary import summary
from kcli.text.tables import on_terminal


def stats(records, latency_ms, elapsed_ms):
    run = RunStats(0, 5000)
    run.add(latency_ms, records, 1000 * records)
    run.finish(elapsed_ms)
    return run


def test_after_a_warmup_the_figures_are_those_of_the_steady_state():
    with on_terminal(80):
        text = summary({"Topic": "first"}, "Produced", stats(10_000, 90, 12_000), stats(9000, 2.5, 9000), "send to ack")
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
    assert summary({}, "Consumed", stats(0, 0, 300), None, "poll") == "Consumed:   0 records (0 bytes) in 300 ms\n"
