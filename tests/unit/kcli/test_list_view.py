"""What a list reads, how long it waits, and what it reports."""

import threading
from operator import itemgetter

from kcli import list_view
from kcli.changes.optional_reads import Unknown
from kcli.client.admin import connect
from kcli.client.connection import Connection
from kcli.command_line.list_options import ListOptions
from kcli.errors import Failure
from kcli.list_view import show_list
from kcli.presentation import Presentation
from kcli.report import Report
from kcli.text.columns import NAME, SIZE, UNKNOWN, Column
from kcli.text.joining import join_lines
from kcli.text.listing import Listing

TOPICS = Listing("topic", [Column("topic", itemgetter(0), NAME), Column("size", itemgetter(1), SIZE, reads=["sizes"])])
VIEW = Presentation(is_short_form=True, is_terminal=True)
PIPE = Presentation(is_short_form=True)


def listed(read_sizes, presentation, times=None, **options):
    def report(view):
        sizes = view.start("sizes", read_sizes)()
        rows = view.select((name, UNKNOWN if isinstance(sizes, Unknown) else sizes[name]) for name in "ab")
        return Report(join_lines(view.table(rows) if view.is_table else [name for name, _ in rows]), len(rows))

    # The client connects only for a request, and these reads send none.
    with connect(Connection((("127.0.0.1", 1),), {})) as admin:
        return show_list(admin, TOPICS, ListOptions(**options), presentation, report, interval_s=0, times=times)


def denied(admin):
    raise Failure("Cluster authorization failed.")


def test_a_plain_list_in_a_pipe_reads_no_figures():
    reads = []
    assert (listed(reads.append, PIPE, where=("topic=b",)).text, reads) == ("b\n", [])


def test_a_row_that_is_unknown_is_not_selected_but_reported():
    report = listed(lambda admin: {"a": 0, "b": UNKNOWN}, PIPE, where=("size=0",))
    assert report.text == "a\n"
    assert report.failures == ("--where leaves out 1 topic whose SIZE is unknown, or only a bound: b",)


def test_a_figure_that_is_denied_fails_the_list_only_if_it_was_asked_for():
    table = "TOPIC  SIZE\na         ?\nb         ?\n"
    assert listed(denied, VIEW) == Report(table, 2)
    assert listed(denied, VIEW, columns=("+size",)) == Report(table, 2, ("Cluster authorization failed.",))


def test_a_view_does_not_wait_for_a_slow_figure(monkeypatch):
    monkeypatch.setattr(list_view, "PATIENCE_S", 0)
    ended = threading.Event()
    report = listed(lambda admin: ended.wait(), VIEW)
    ended.set()
    assert report == Report("TOPIC  SIZE\na         ?\nb         ?\n", 2)


def test_watch_prints_a_line_of_json_for_each_update(capsys):
    report = listed(denied, PIPE._replace(output="json"), times=3, watch=True)
    assert (capsys.readouterr().out, report.data) == ("2\n2\n", 2)


def test_watch_fits_the_height_of_the_terminal(capsys, monkeypatch):
    monkeypatch.setenv("LINES", "4")
    list_view.watch(lambda: Report("1\n2\n3\n4\n5\n", None), VIEW, interval_s=0, times=2)
    assert capsys.readouterr().out == "1\n2\nand 3 more\n"


def test_a_view_tells_the_texts_with_which_one_column_is_compared():
    options = ListOptions(where=("topic=a*", "size>1", "topic!=ab"))
    report = show_list(None, TOPICS, options, PIPE, lambda view: Report("", view.compared_texts("topic")))
    assert report.data == ["a*", "ab"]
