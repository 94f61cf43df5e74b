"""Rendering of reassignment progress."""

from kcli.client.model import TopicPartition
from kcli.client.model.moves import PlanProgress
from kcli.reassignments.runs import render_runs


def test_progress_is_rendered_as_a_line_and_as_a_bar() -> None:
    halfway = PlanProgress(1, 3, 500, 1000, 50, 10)
    line = "1 of 3 partitions, 500 bytes of 1.0 kB copied (50%), 50 bytes/s, 10 s left"
    assert render_runs.progress(halfway) == line
    assert render_runs.bar(halfway) == f"[{'#' * 15}{'.' * 15}] {line}"
    empty = PlanProgress(1, 1, 0, 0, None, 0)
    assert render_runs.bar(empty) == f"[{'#' * 30}] 1 of 1 partition, 0 bytes of 0 bytes copied"


def test_progress_is_below_100_percent_until_all_partitions_are_in_place() -> None:
    assert render_runs.progress(PlanProgress(0, 1, 900, 900, None, 0)).endswith("copied (99%)")


def test_progress_shows_no_remaining_time_while_replicas_fall_behind() -> None:
    assert render_runs.progress(PlanProgress(0, 1, 500, 900, 50, None, falling_behind=True)).endswith(
        "(55%), 50 bytes/s, falling behind"
    )


def test_long_partition_list_is_truncated_after_ten() -> None:
    assert render_runs.names([TopicPartition("t", index) for index in range(12)]).endswith("t-9 and 2 more")


def test_a_bar_fits_into_the_terminal() -> None:
    current = PlanProgress(2, 6, 13_500_000, 150_600_000, 11_400_000, 12)
    assert [render_runs.bar(current, columns) for columns in (99, 60, 40, 20, 8)] == [
        "[##......................] 2 of 6 partitions, 13.5 MB of 150.6 MB copied (8%), 11.4 MB/s, 12 s left",
        "[##.......................] 2 of 6, 8%, 11.4 MB/s, 12 s left",
        "[##............................] 8%",
        "[#..............] 8%",
        "[...] 8%",
    ]
