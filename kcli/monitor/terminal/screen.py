"""What the terminal shows: the view, the place in it, and what the user types."""

import time
from collections.abc import Callable

from kcli.monitor import text
from kcli.monitor.monitored_cluster import MonitoredCluster
from kcli.monitor.poll_loop import PollLoop
from kcli.monitor.records.selection import LIVE, NEWEST, Selection
from kcli.monitor.state import ClusterState
from kcli.monitor.terminal import views
from kcli.monitor.terminal.record_feed import RecordFeed
from kcli.render.lag import Window
from kcli.report import printable

VIEWS = OVERVIEW, BROKERS, TOPICS, GROUPS, FINDINGS, RECORDS = (
    *("Overview", "Brokers", "Topics"),
    *("Groups", "Findings", "Records"),
)
STYLES = {"critical": "fg:ansired bold", "warning": "fg:ansiyellow"}  # by the first word of a line
HELP = {
    TOPICS: "/ filter  Enter records",
    GROUPS: "/ filter",
    RECORDS: "/ search  l live  m more",
}
FIXED_LINES = {BROKERS: 1, TOPICS: 1, GROUPS: 1, RECORDS: 2}  # that do not scroll


class Screen:
    """typed: the text of a filter while the user types it, else None. window: the size between the two bars"""

    def __init__(self, poll_loop: PollLoop, cluster: MonitoredCluster, window: Callable[[], Window]) -> None:
        self._poll_loop, self._original_cluster, self._window = poll_loop, cluster, window
        self.records = RecordFeed()
        self.typed: str | None = None
        self._view, self._position = OVERVIEW, 0  # the first visible row; among topics, the chosen one
        self._filters = dict.fromkeys(HELP, "")

    def show_view(self, view: str) -> None:
        self._view, self._position = view, 0

    def next_view(self, step: int) -> None:
        self.show_view(VIEWS[(VIEWS.index(self._view) + step) % len(VIEWS)])

    def move(self, lines: int = 0, pages: int = 0) -> None:
        fixed, rows = self._lines()
        step = lines + pages * max(1, (self._window().lines or 0) - len(fixed))
        self._position = max(0, min(self._position + step, len(rows) - 1))

    def open_topic(self) -> None:
        state = self._poll_loop.status.state
        if self._view == TOPICS and state and (names := self._topic_names(state)):
            self._filters[RECORDS] = ""
            self._read(Selection(names[min(self._position, len(names) - 1)]))

    def toggle_live(self) -> None:
        if self._view == RECORDS and (selection := self.records.selection):
            self._read(selection._replace(order=NEWEST if selection.order == LIVE else LIVE))

    def begin_typing(self) -> None:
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
        polled_at = time.strftime("%H:%M:%S", time.localtime(state.poll.at_ms / 1000)) if state else ""
        tabs = [f"[{view}]" if view == self._view else f" {view} " for view in VIEWS]
        return f"{''.join(tabs)} {polled_at} {printable(self._original_cluster.title)}"

    def footer(self) -> str:
        if self.typed is not None:
            return f" Text: {self.typed}_   (Enter applies it, Esc cancels)"
        keys = ["Tab, 1-6 views", "arrows scroll", HELP.get(self._view), "q quit"]
        active_filter = self._filters.get(self._view)
        return " " + "  ".join(filter(None, [*keys, active_filter and f"'{active_filter}'"]))

    def body(self) -> list[tuple[str, str]]:
        """The visible lines, each with its style."""
        fixed, rows = self._lines()
        height = max(1, (self._window().lines or 0) - len(fixed))
        position = min(self._position, max(0, len(rows) - 1))
        chosen = position if self._view == TOPICS else None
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

    def _read(self, selection: Selection) -> None:
        self.records.start(self._cluster, selection, self._poll_loop.current_state().poll.leaderless(selection.topic))
        self.show_view(RECORDS)

    def _topic_names(self, state: ClusterState) -> list[str]:
        return [topic.name for topic in state.poll.topics if self._filters[TOPICS].lower() in topic.name.lower()]

    def _lines(self) -> tuple[list[str], list[str]]:
        """The lines that stay in their place, and the rows below them."""
        state, error, window = self._poll_loop.status.state, self._poll_loop.error, self._window()
        errors = text.wrapped([f"critical  {printable(error.message)}"], window) if error else []
        if self._view == RECORDS and self.records.problem:
            errors += text.wrapped([f"warning   {self.records.problem}"], window)
        if state is None:
            findings = views.findings(self._poll_loop.doctor_loop.result, self._cluster.cluster_options, window)
            return errors, findings if error else ["The first poll is running."]
        lines = self._view_lines(state, window._replace(lines=(window.lines or 0) - len(errors)))
        count = FIXED_LINES.get(self._view, 0)
        return [*errors, *lines[:count]], lines[count:]

    def _view_lines(self, state: ClusterState, window: Window) -> list[str]:
        doctor_result, options = self._poll_loop.doctor_loop.result, self._cluster.cluster_options
        groups = (group for group in state.groups if self._filters[GROUPS].lower() in group.group.lower())
        lines: dict[str, Callable[[], list[str]]] = {
            OVERVIEW: lambda: views.overview(state, doctor_result, options, window),
            BROKERS: lambda: views.brokers(state),
            TOPICS: lambda: views.topics(state, self._topic_names(state), window),
            GROUPS: lambda: text.groups_table(groups, window._replace(lines=None)).splitlines(),
            FINDINGS: lambda: views.findings(doctor_result, options, window),
            RECORDS: self.records.lines,
        }
        return lines[self._view]()
