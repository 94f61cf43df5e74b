"""Runs a list: reads what its columns need, selects and sorts its rows, and repeats it for --watch.

def report(view: ListView[Row]) -> Report:
    sizes = view.start("sizes", read_sizes)
    rows = view.select(make_rows(admin.list_topics(), sizes()))
    return Report(join_lines(view.table(rows)) if view.is_table else names(rows), data(rows))

return show_list(admin, TOPICS, request.listing, presentation, report)
"""

import itertools
import math
import time
from collections.abc import Callable, Iterable, Sequence
from functools import cache

import click

from kcli.changes.optional_reads import Unknown
from kcli.client.admin import Admin
from kcli.client.transport import request_trace, sockets
from kcli.command_line.list_options import ListOptions
from kcli.errors import ClusterChanged, Failure, WrongRule, few_lines, few_of
from kcli.presentation import Presentation
from kcli.printing import format_message, print_message, print_stream
from kcli.report import Report
from kcli.text.columns import UNKNOWN
from kcli.text.fitting import draw
from kcli.text.joining import join_lines
from kcli.text.listing import Listing, Query, parse_query
from kcli.text.tables import is_on_terminal, labelled_lines, on_terminal, text_width
from kcli.text.units import count_of
from kcli.waits import Wait
from kcli_protocol.errors import Rejected

# How long a view waits for all figures that the user has not asked for.
PATIENCE_S = 1.0
# Each of their calls ends sooner, so that the figures of the brokers that respond are still in time.
CALL_MS = 800
WATCH_INTERVAL_S = 2.0
CLEAR = "\x1b[H\x1b[2J"
FOOTER_SHARE = 3  # with --watch, messages get at most a third of the terminal
MAX_NAMED_ROWS = 50


class Reads:
    """The reads for the further figures of a view. They run at the same time, each with an Admin of its own.

    failures  why the reads that the user has asked for have failed
    """

    def __init__(self, admin: Admin | None) -> None:
        self._admin = admin
        self._deadline_s: float | None = None
        self.failures: list[str] = []

    def start[Result](
        self, read: Callable[[Admin], Result], *, is_asked: bool = False
    ) -> Callable[[], Result | Unknown]:
        """Start a read, and return a function that waits for its result. A read that fails gives Unknown.

        Unless the user has asked for it, so does a read that is still running PATIENCE_S after the first wait began.
        """
        assert self._admin is not None

        def limited(admin: Admin) -> Result:
            with request_trace.optional_requests(), admin.within(CALL_MS, limits_calls=True):
                return read(admin)

        wait = self._admin.start_read(read if is_asked else limited)
        clock = sockets.timeout_clock(self._admin.route, time.monotonic)

        @cache
        def result() -> Result | Unknown:
            if self._deadline_s is None:
                self._deadline_s = clock() + PATIENCE_S
            try:
                with Wait("the brokers"):
                    return wait(math.inf if is_asked else self._deadline_s - clock())
            except ClusterChanged, WrongRule:
                raise
            except (Failure, Rejected) as error:
                failure = error if isinstance(error, Failure) else Failure(str(error))
                self.failures += [failure.message] if is_asked else []
                return Unknown(failure)

        return result


class ListView[Row]:
    """One update of a list.

    is_table         whether to print the table. Otherwise the command prints its plain list, such as names
    asked_columns    the names of the columns of --columns, --sort and --where
    matches_loosely  whether names follow the rule of `patterns.match_names`, which a pipe and --where do not
    """

    def __init__(
        self, reads: Reads, listing: Listing[Row], query: Query[Row], presentation: Presentation, *, is_table: bool
    ) -> None:
        self.is_table = is_table
        self.asked_columns = [column.name for column in query.asked]
        self.matches_loosely = presentation.is_terminal_view and not query.conditions
        self._reads = reads
        self._listing = listing
        self._query = query
        self._is_drawn = is_table and presentation.is_text
        self._undecided: list[str] = []

    def is_asked(self, read: str) -> bool:
        """Whether a column of --columns, --sort or --where needs a read."""
        return any(read in column.reads for column in self._query.asked)

    def compared_texts(self, column_name: str) -> list[str]:
        """Return the names or globs with which --where compares a column."""
        return [str(condition.operand) for condition in self._query.conditions if condition.column.name == column_name]

    def needs(self, read: str) -> bool:
        return self.is_asked(read) or (self._is_drawn and any(read in column.reads for column in self._query.shown))

    def start[Result](self, name: str, read: Callable[[Admin], Result]) -> Callable[[], Result | Unknown]:
        """As `Reads.start`, if a column needs the read of this name. Otherwise its result is Unknown."""
        if not self.needs(name):
            return lambda: Unknown(Failure(f"No column needs the {name}"))
        return self._reads.start(read, is_asked=self.is_asked(name))

    def select(self, rows: Iterable[Row]) -> list[Row]:
        """Apply --where and --sort. Rows for which --where cannot be decided are left out, and become failures."""
        selection = self._query.select(rows)
        label = self._listing.label or self._listing.name_column.cell
        by_column: dict[str, list[str]] = {}
        for row, column in selection.undecided:
            by_column.setdefault(column.name, []).append(label(row))
        self._undecided += [
            f"--where leaves out {count_of(len(labels), self._listing.noun)} whose {name.upper()} is unknown, or only "
            f"a bound: {few_of(labels, most=MAX_NAMED_ROWS)}"
            for name, labels in by_column.items()
        ]
        return selection.rows

    def table(self, rows: Sequence[Row]) -> list[str]:
        """In a pipe, a single column of names has no heading, so that it can feed another command."""
        first, *others = self._query.shown
        lines = draw(self._query.shown, rows)
        return lines[1:] if first.kind.is_name and not others and not is_on_terminal() else lines

    def unknown_note(self, rows: Sequence[Row], table: Sequence[str]) -> list[str]:
        """Tell a person how to get the figures of `table` that the view has not waited for, or could not read."""
        headings = {*table[0].split()} if is_on_terminal() else ()
        names = [
            column.name
            for column in self._query.shown
            if column.reads
            and column.name.upper() in headings
            and column.name not in self.asked_columns
            and any(column.value(row) == UNKNOWN for row in rows)
        ]
        note = f"? is unknown. To wait for it, or to see why: --columns +{','.join(names)}"
        return labelled_lines("", note) if names else []

    def failures(self) -> tuple[str, ...]:
        return (*self._reads.failures, *self._undecided)


def show_list[Row](
    admin: Admin | None,
    listing: Listing[Row],
    options: ListOptions,
    presentation: Presentation,
    report: Callable[[ListView[Row]], Report],
    *,
    is_table: bool = False,
    interval_s: float = WATCH_INTERVAL_S,
    times: int | None = None,
) -> Report:
    """Return the report of a list; with --watch, print its updates. Raises UsageError before any request.

    admin     None if the list starts no reads
    is_table  the list is a table even in a pipe, and without --columns or --sort
    """
    query = parse_query(listing, options.columns, options.sort, options.where)
    is_table = is_table or presentation.is_terminal_view or bool(options.columns) or options.sort not in (None, "name")

    def update() -> Report:
        view = ListView(Reads(admin), listing, query, presentation, is_table=is_table)
        result = report(view)
        return result._replace(failures=tuple(dict.fromkeys((*result.failures, *view.failures()))))

    return watch(update, presentation, interval_s=interval_s, times=times) if options.watch else update()


def watch(
    update: Callable[[], Report],
    presentation: Presentation,
    *,
    interval_s: float = WATCH_INTERVAL_S,
    times: int | None = None,
) -> Report:
    """Print a report again and again, until Ctrl-C or the reader of a pipe ends it. Return update number `times`."""
    import json  # only --watch needs these two, which take 10 ms to import
    import shutil

    for number in itertools.count(1):
        is_screen = presentation.is_terminal and presentation.is_text
        columns, lines = shutil.get_terminal_size()
        with on_terminal(columns if is_screen else None):
            report = update()
        if report.error:
            return report
        if is_screen:
            click.echo(CLEAR, nl=False)  # noqa: TID251 - a control sequence of our own
        if number == times:
            return report
        messages = [*report.failures, *(report.advice or "").splitlines()]
        if is_screen:
            _print_screen(report, messages, columns, lines - 1)  # the cursor takes a line
        else:
            print_stream(report.text if presentation.is_text else json.dumps(report.data))
            for message in messages if number == 1 else report.failures:
                print_message(message)
        time.sleep(interval_s)
    raise AssertionError("the count does not end")


def _print_screen(report: Report, messages: Sequence[str], columns: int, height: int) -> None:
    """Print as much of an update as the terminal shows without scrolling."""
    footer = _first_lines(
        [line for message in messages for line in format_message(message).splitlines()], columns, height // FOOTER_SHARE
    )
    body = _first_lines(report.text.splitlines(), columns, height - sum(_height(line, columns) for line in footer))
    print_stream(join_lines(body), nl=False, alarms=report.alarms)
    for line in footer:
        print_message(line)


def _first_lines(lines: Sequence[str], columns: int, height: int) -> list[str]:
    """Return the lines that fit into `height`. If there are more, the last line counts them."""
    ends = [*itertools.accumulate(_height(line, columns) for line in lines)]
    return few_lines(lines, len(lines) if max(ends, default=0) <= height else sum(end < height for end in ends))


def _height(line: str, columns: int) -> int:
    return max(math.ceil(text_width(line) / columns), 1)
