"""The state of the terminal UI: the current view, the position in it, and the user's input."""

import time
from collections.abc import Callable, Sequence
from functools import partial

from kcli.client.model.groups import GroupLag
from kcli.monitor import text
from kcli.monitor.monitored_cluster import MonitoredCluster
from kcli.monitor.poll_loop import PollLoop
from kcli.monitor.records.selection import LIVE, NEWEST, Selection
from kcli.monitor.state import ClusterState
from kcli.monitor.terminal import details, views
from kcli.monitor.terminal.record_feed import RecordFeed
from kcli.monitor.text import Window
from kcli.report import printable

VIEWS = OVERVIEW, BROKERS, TOPICS, GROUPS, FINDINGS, RECORDS = (
    *("Overview", "Brokers", "Topics"),
    *("Groups", "Findings", "Records"),
)
STYLES = {"critical": "fg:ansired bold", "warning": "fg:ansiyellow"}  # by the first word of a line
HELP = {
    TOPICS: "/ filter  Enter records",
    GROUPS: "/ filter  Enter open",
    RECORDS: "/ search  Enter open  l live  m more",
}
FIXED_LINES = {BROKERS: 1, TOPICS: 1, GROUPS: 1, RECORDS: 2}  # the number of heading lines, which do not scroll


class Screen:
    """The state and content of the monitor's terminal UI.

    typed   the text of a filter while the user types it, else None
    window  returns the size between the two bars
    """

    def __init__(self, poll_loop: PollLoop, cluster: MonitoredCluster, window: Callable[[], Window]) -> None:
        self._poll_loop, self._original_cluster, self._window = poll_loop, cluster, window
        self.records = RecordFeed()
        self.typed: str | None = None
        self._view, self._position = OVERVIEW, 0  # the first visible row; in a list, the selected row
        # The lines of the group or record that is open, and the position in the list to return to.
        self._opened: Callable[[], list[str]] | None = None
        self._list_position = 0
        self._filters = dict.fromkeys(HELP, "")

    def show_view(self, view: str) -> None:
        self._view, self._position, self._opened = view, 0, None

    def next_view(self, step: int) -> None:
        self.show_view(VIEWS[(VIEWS.index(self._view) + step) % len(VIEWS)])

    def move(self, lines: int = 0, pages: int = 0) -> None:
        fixed, rows = self._lines()
        step = lines + pages * max(1, (self._window().lines or 0) - len(fixed))
        self._position = max(0, min(self._position + step, len(rows) - 1))

    def open_row(self) -> None:
        """Show the records of the selected topic, or the details of the selected group or record."""
        state = self._poll_loop.status.state
        if state is None or self._opened:
            return
        if self._view == TOPICS and (name := self._chosen(self._topic_names(state))):
            self._filters[RECORDS] = ""
            self._read(Selection(name))
        elif self._view == GROUPS and (group := self._chosen(self._groups(state))):
            self._open(partial(self._group_lines, group.group))
        elif self._view == RECORDS and (record := self._chosen(self.records.records)):
            self._open(lambda: details.record(record, self._window()))

    def close_row(self) -> None:
        if self._opened:
            self._opened, self._position = None, self._list_position

    def toggle_live(self) -> None:
        if self._view == RECORDS and (selection := self.records.selection):
            self._read(selection._replace(order=NEWEST if selection.order == LIVE else LIVE))

    def begin_typing(self) -> None:
        self.close_row()
        self.typed = self._filters.get(self._view)

    def type(self, characters: str) -> None:
        if self.typed is not None and characters.isprintable():  # other keys arrive as escape sequences
            self.typed += characters

    def erase(self) -> None:
        self.typed = self.typed and self.typed[:-1]

    def cancel_typing(self) -> None:
        self.typed = None

    def end_typing(self) -> None:
        self._filters[self._view], self.typed, self._position = self.typed or "", None, 0
        if self._view == RECORDS and (selection := self.records.selection):
            self._read(selection._replace(text=self._filters[RECORDS]))

    def header(self) -> str:
        state = self._poll_loop.status.state
        polled_at = time.strftime("%H:%M:%S%z", time.localtime(state.poll.at_ms / 1000)) if state else ""
        tabs = [f"[{view}]" if view == self._view else f" {view} " for view in VIEWS]
        return f"{''.join(tabs)} {printable(self._original_cluster.title)} {polled_at}"

    def footer(self) -> str:
        if self.typed is not None:
            return f" Text: {self.typed}_   (Enter applies it, Esc cancels)"
        keys = ["Tab, 1-6 views", "arrows", "Esc back" if self._opened else HELP.get(self._view), "q quit"]
        active_filter = self._filters.get(self._view)
        return " " + "  ".join(filter(None, [*keys, active_filter and f"'{active_filter}'"]))

    def body(self) -> list[tuple[str, str]]:
        """Return (style, text) for each visible line between the terminal UI's top and bottom bars."""
        fixed, rows = self._lines()
        height = max(1, (self._window().lines or 0) - len(fixed))
        position = min(self._position, max(0, len(rows) - 1))
        chosen = position if self._view in HELP and not self._opened else None
        first = position if chosen is None else chosen - chosen % height
        styles = STYLES if self._view in (OVERVIEW, FINDINGS) else {}
        return [
            *((STYLES.get(line.partition(" ")[0], "bold"), line) for line in fixed),
            *(
                ("reverse" if index == chosen else styles.get(line.partition(" ")[0], ""), line)
                for index, line in enumerate(rows[first : first + height], first)
            ),
        ]

    @property
    def _cluster(self) -> MonitoredCluster:
        return self._original_cluster.with_working_address(self._poll_loop.doctor_loop.snapshot)

    def _chosen[Item](self, rows: Sequence[Item]) -> Item | None:
        return rows[min(self._position, len(rows) - 1)] if rows else None

    def _open(self, lines: Callable[[], list[str]]) -> None:
        self._opened, self._list_position, self._position = lines, self._position, 0

    def _groups(self, state: ClusterState) -> list[GroupLag]:
        return [group for group in state.groups if self._filters[GROUPS].lower() in group.group.lower()]

    def _group_lines(self, name: str) -> list[str]:
        state = self._poll_loop.current_state()
        group = state.group(name)
        return details.group(state, group, self._window()) if group else ["The group no longer exists."]

    def _read(self, selection: Selection) -> None:
        self.records.start(self._cluster, selection, self._poll_loop.current_state().poll.leaderless(selection.topic))
        self.show_view(RECORDS)

    def _topic_names(self, state: ClusterState) -> list[str]:
        return [topic.name for topic in state.poll.topics if self._filters[TOPICS].lower() in topic.name.lower()]

    def _lines(self) -> tuple[list[str], list[str]]:
        """Return the fixed lines at the top, and the scrollable rows below them."""
        state, error, window = self._poll_loop.status.state, self._poll_loop.error, self._window()
        errors = text.wrapped([f"critical  {printable(error.message)}"], window) if error else []
        if self._view == RECORDS and self.records.problem:
            errors += text.wrapped([f"warning   {self.records.problem}"], window)
        if state is None:
            findings = views.findings(self._poll_loop.doctor_loop.result, self._cluster.cluster_options, window)
            return errors, findings if error else ["The first poll is running."]
        if self._view == GROUPS and state.poll.lacks_groups:
            errors += text.wrapped([f"warning   Groups may be missing: {text.NO_COORDINATOR}."], window)
        if self._opened:
            return errors, self._opened()
        lines = self._view_lines(state, window._replace(lines=(window.lines or 0) - len(errors)))
        count = FIXED_LINES.get(self._view, 0)
        return [*errors, *lines[:count]], lines[count:]

    def _view_lines(self, state: ClusterState, window: Window) -> list[str]:
        doctor_result, options = self._poll_loop.doctor_loop.result, self._cluster.cluster_options
        lines: dict[str, Callable[[], list[str]]] = {
            OVERVIEW: lambda: views.overview(state, doctor_result, options, window),
            BROKERS: lambda: views.brokers(state),
            TOPICS: lambda: views.topics(state, self._topic_names(state), window),
            GROUPS: lambda: text.groups_table(self._groups(state), window.columns),
            FINDINGS: lambda: views.findings(doctor_result, options, window),
            RECORDS: self.records.lines,
        }
        return lines[self._view]()
