"""The tables that `make bench-page` writes from the results of a run."""

from benchmarks.bench import Row, Table
from benchmarks.page import PAGES
from benchmarks.tables import BLOCK, Run, blocks, fill
from tests.support import ROOT

AHEAD = Row("produced", "MB/s", ([1200, 1500, 1300], [600, 500, 650]), True, table=Table.BROKER, headline="Throughput")
DETAIL = Row("memory", "MB", ([45], [900]), table=Table.BROKER)
PLAIN = Row("no keys", "µs", ([50], [100]), table=Table.BROKER_CPU, note="not warm")
KEYED = Row("12 partitions", "µs", ([250], [200]), table=Table.BROKER_CPU)
SPREAD = Row("100 partitions", "µs", ([800, 1000], [400, 600]), table=Table.BROKER_CPU)
TOOL = Row("JSON input", "µs", ([8.0], [2.0]), table=Table.TOOL_CPU)


def run_with(**rows: list[Row]) -> Run:
    """Build a benchmark run, round-tripped through JSON as if read from its file."""
    finished = [name for name, part in rows.items() if part]
    return Run.from_json(Run("2026-01-02", "2 cores", "Python 3.11", 3, 1.0, rows, finished).to_json())


def test_benchmark_table_shows_medians_and_the_ratio_to_kafka_with_its_range() -> None:
    assert blocks(run_with(steady=[AHEAD, DETAIL]))["broker"].splitlines() == [
        "| Benchmark | kcli | Apache Kafka | Ratio |",
        "|---|---|---|---|",
        "| produced | 1,300 MB/s | 600 MB/s | 2.2x (2.0 to 3.0) |",
        "| memory | 45 MB | 900 MB | 20x |",
    ]


def test_a_lost_row_is_bold_and_a_note_follows_its_label() -> None:
    assert blocks(run_with(cpu=[SPREAD, PLAIN]))["broker_cpu"].splitlines()[2:] == [
        "| 100 partitions | 900 µs | 500 µs | **0.56x** (0.50 to 0.60) |",
        "| no keys (not warm) | 50 µs | 100 µs | 2.0x |",
    ]


def test_readme_leads_with_the_tools_and_shows_the_worst_cpu_results() -> None:
    assert blocks(run_with(steady=[AHEAD, DETAIL], cpu=[PLAIN, KEYED, SPREAD, TOOL]))["begin"].splitlines()[2:] == [
        "| Tool CPU time per record: JSON input | 8.0 µs | 2.0 µs | **0.25x** |",
        "| Throughput | 1,300 MB/s | 600 MB/s | 2.2x (2.0 to 3.0) |",
        "| Broker CPU time per producer flush: 100 partitions | 900 µs | 500 µs | **0.56x** (0.50 to 0.60) |",
        "",
        "Machine: 2 cores.",
    ]


def test_failed_benchmark_is_listed_as_not_measured() -> None:
    texts = blocks(run_with(steady=[AHEAD], sql=[]))
    assert texts["sql"] == "Not measured in this run."
    assert texts["run"].endswith("**Not finished, so rows are missing: sql**")
    assert texts["begin"].endswith("Not measured: sql.")


def test_only_the_generated_blocks_of_a_page_are_replaced() -> None:
    page = "Before.\n<!-- bench-page: sql -->\n{}<!-- bench-page: end -->\nAfter.\n"
    assert fill(page.format("old\n"), {"sql": "new"}) == page.format("\nnew\n\n")


def test_pages_have_a_marker_for_every_generated_block() -> None:
    names = [block[2] for page in PAGES for block in BLOCK.finditer((ROOT / page).read_text())]
    assert sorted(names) == sorted(blocks(run_with()))
