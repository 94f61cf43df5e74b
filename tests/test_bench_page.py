"""The tables that `make bench-page` writes from the results of a run."""

from tests.perf.bench import Row, Table
from tests.perf.page import PAGES
from tests.perf.tables import BLOCK, Run, blocks, fill
from tests.support.pages import ROOT

AHEAD = Row("written", "MB/s", ([1200, 1500, 1300], [600, 500, 650]), True, table=Table.BROKER, headline=True)
DETAIL = Row("memory", "MB", ([45], [900]), table=Table.BROKER)
BEHIND = Row("counted", "s", ([4.0, 4.4], [1.0, 1.0]), table=Table.SQL)


def run_with(**rows: list[Row] | None) -> Run:
    """A run as it is read from its file."""
    return Run.from_json(Run("2026-01-02", "2 cores", "Python 3.11", 3, 1.0, rows).to_json())


def test_a_table_has_medians_ratios_and_their_spread() -> None:
    assert blocks(run_with(steady=[AHEAD, DETAIL]))["broker"].splitlines() == [
        "|  | our broker | Kafka's broker | ratio | ratios of the rounds |",
        "|---|---|---|---|---|",
        "| written | 1,300 MB/s | 600 MB/s | 2.2x | 2.0 to 3.0 |",
        "| memory | 45 MB | 900 MB | 20x |  |",
    ]


def test_the_readme_has_the_headlines_and_all_rows_in_which_we_are_behind() -> None:
    assert blocks(run_with(steady=[AHEAD, DETAIL], sql=[BEHIND]))["begin"].splitlines()[2:] == [
        "| **Our broker beside Kafka's, under the same client** |  |  |  |",
        "| written | 1,300 MB/s | 600 MB/s | 2.2x |",
        "| **SQL on a topic, beside DuckDB on a file** |  |  |  |",
        "| counted | 4.2 s | 1.0 s | **0.24x** |",
    ]


def test_a_part_that_has_failed_is_named_and_has_no_figures() -> None:
    texts = blocks(run_with(steady=[AHEAD], sql=None))
    assert texts["sql"] == "Not measured in this run."
    assert texts["run"].endswith("**Not measured, so their rows are missing: sql**")
    assert texts["begin"].endswith("Not measured: sql.")


def test_only_the_generated_blocks_of_a_page_are_replaced() -> None:
    page = "Before.\n<!-- bench-page: sql -->\n{}<!-- bench-page: end -->\nAfter.\n"
    assert fill(page.format("old\n"), {"sql": "new"}) == page.format("\nnew\n\n")


def test_the_pages_have_a_place_for_every_block() -> None:
    names = [block[2] for page in PAGES for block in BLOCK.finditer((ROOT / page).read_text())]
    assert sorted(names) == sorted(blocks(run_with()))
