"""The terminal's records view: runs a search in a dedicated thread, and formats its results as lines."""

import threading
from collections.abc import Collection
from contextlib import closing

from kcli.errors import Failure
from kcli.monitor.json_output import Row
from kcli.monitor.monitored_cluster import MonitoredCluster
from kcli.monitor.records.search import RecordSearch
from kcli.monitor.records.selection import LIVE, Selection
from kcli.monitor.terminal import details
from kcli.report import printable

MAX_RECORDS = 1_000


class _Search:
    """A background search for one selection of records. Its thread replaces field values, never mutating them."""

    def __init__(self, search: RecordSearch, selection: Selection) -> None:
        self.selection, self.is_stopped, self.is_running = selection, False, False
        self.records: list[Row] = []
        self.progress: Row = {}
        self.problem = ""
        self._search = search

    def start(self) -> None:
        self.is_running = True
        threading.Thread(target=self._run, daemon=True).start()

    def _run(self) -> None:
        try:
            with closing(self._search.events(self.progress.get("cursor", ""))) as events:
                for event in events:
                    if self.is_stopped:
                        return
                    self._add(event)
        except Failure as failure:
            self.problem = failure.message
        finally:
            self.is_running = False

    def _add(self, event: Row) -> None:
        self.problem = " ".join(event.get("notices", ())) or self.problem
        if "records" in event:
            new, self.progress = event["records"], event
            is_live = self.selection.order == LIVE
            self.records = (
                [*new[::-1], *self.records][:MAX_RECORDS] if is_live else [*self.records, *new][-MAX_RECORDS:]
            )


class RecordFeed:
    def __init__(self) -> None:
        self._current: _Search | None = None

    @property
    def selection(self) -> Selection | None:
        return self._current.selection if self._current else None

    @property
    def records(self) -> list[Row]:
        return self._current.records if self._current else []

    @property
    def problem(self) -> str:
        """Return the record search's error or its notice about skipped data; empty if there is neither."""
        if self._current is None:
            return ""
        return printable(" ".join([self._current.problem, *self._current.progress.get("troubles", ())]).strip())

    def start(self, cluster: MonitoredCluster, selection: Selection, leaderless: Collection[int]) -> None:
        self.stop()
        self._current = _Search(RecordSearch(cluster, selection, leaderless), selection)
        self._current.start()

    def continue_search(self) -> None:
        if self._current and not self._current.is_running and self._current.progress.get("cursor"):
            self._current.start()

    def stop(self) -> None:
        if self._current:
            self._current.is_stopped = True

    def lines(self) -> list[str]:
        """Return a summary of the search, the table heading, and the records."""
        if self._current is None:
            return ["Choose a topic in view 3, and press Enter."]
        search = self._current
        return [printable(f"{search.selection.topic}: {_progress_text(search)}"), *details.records(search.records)]


def _progress_text(search: _Search) -> str:
    progress = search.progress
    if not progress:
        return "reading …" if search.is_running else "nothing was read."
    if search.selection.order == LIVE:
        return f"{'live' if search.is_running else 'stopped'}, new records: {progress['searched']:,}."
    verb = "searching" if search.is_running else "searched" if search.selection.is_filtered else "read"
    return f"{verb} {progress['searched']:,} of {progress['total']:,} records, the newest first."
