"""The tables that `make bench-page` writes from the results of its runs."""

from benchmarks import page
from benchmarks.page import PAGE, README, published_results
from benchmarks.support.rounds import Row, Table
from benchmarks.tables import (
    BLOCK,
    HEADLINE_ROWS,
    Line,
    PartResult,
    Results,
    Run,
    blocks,
    fill,
    from_json,
    readme_blocks,
    to_json,
)

AHEAD = Row("produced", "MB/s", ([1200, 1500, 1300], [600, 500, 650]), True, table=Table.BROKER)
DETAIL = Row("memory", "MB", ([45], [900]), table=Table.BROKER)
PLAIN = Row("no keys", "µs", ([50], [100]), table=Table.BROKER_CPU, note="not warm")
KEYED = Row("12 partitions", "µs", ([250], [200]), table=Table.BROKER_CPU)
SPREAD = Row("100 partitions", "µs", ([800, 1000], [400, 600]), table=Table.BROKER_CPU)
RUN = Run("2026-01-02", "2 cores", "Python 3.11", "make bench-page")
TOOL = Row("small batches", "µs", ([8.0], [2.0]), table=Table.TOOL_CPU)


def run_with(run: Run = RUN, **rows: list[Row]) -> Results:
    """Build the results of a run, as if they were read from their file."""
    return from_json(to_json({name: PartResult(run, [*map(Line.of, part)]) for name, part in rows.items()}))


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


def test_a_row_without_another_side_has_no_ratio() -> None:
    row = TOOL._replace(what="JSON input", figures=([8.0, 9.0, 7.0], ()))
    assert blocks(run_with(cpu=[row]))["tool_cpu"].splitlines()[2:] == ["| JSON input | 8.0 µs | - | - |"]


def test_a_table_that_was_never_measured_says_so() -> None:
    assert blocks(run_with(steady=[AHEAD]) | {"sql": None})["sql"] == "Not measured yet."


def test_rows_of_two_runs_say_which_run_and_machine_they_are_from() -> None:
    later = Run("2026-02-03", "8 cores", "Python 3.12", 'make bench-page BENCH="--only cpu"')
    texts = blocks(run_with(steady=[AHEAD]) | run_with(later, cpu=[KEYED]))
    assert texts["run"].splitlines()[2:] == [
        "| 1 | 2026-01-02 | 2 cores | Python 3.11 | `make bench-page` |",
        '| 2 | 2026-02-03 | 8 cores | Python 3.12 | `make bench-page BENCH="--only cpu"` |',
    ]
    assert [texts[name].splitlines()[-1] for name in ("broker", "broker_cpu")] == ["From run 1.", "From run 2."]


def test_the_page_shows_the_published_results() -> None:
    text = PAGE.read_text()
    assert fill(text, blocks(published_results())) == text


def test_the_readme_shows_every_headline_row_of_the_published_results() -> None:
    text = README.read_text()
    assert fill(text, readme_blocks(published_results())) == text
    assert [what for _, what in HEADLINE_ROWS if f"| {what} " not in text] == []


def test_a_new_result_reaches_the_page_and_the_readme(tmp_path, monkeypatch) -> None:
    for name in ("PAGE", "README", "RESULTS"):
        monkeypatch.setattr(page, name, getattr(page, name).copy_into(tmp_path))
    what = "Time from an empty directory to the first consumed record"
    page.publish(published_results() | run_with(**{"first-record": [Row(what, "s", ([2], [8]), table=Table.BROKER)]}))
    for path in (page.PAGE, page.README):
        assert f"| {what} | 2.0 s | 8.0 s | 4.0x |" in path.read_text().splitlines()


def test_only_the_generated_blocks_of_a_page_are_replaced() -> None:
    text = "Before.\n<!-- bench-page: sql -->\n{}<!-- bench-page: end -->\nAfter.\n"
    assert fill(text.format("old\n"), {"sql": "new"}) == text.format("\nnew\n\n")


def test_the_page_has_a_marker_for_every_generated_block() -> None:
    names = [block[2] for block in BLOCK.finditer(PAGE.read_text())]
    assert sorted(names) == sorted(blocks(run_with()))
