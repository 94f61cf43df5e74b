"""The history of a cluster, in SQLite: every sample of the last hour, averages over minutes and hours, and changes.

Each cluster has a file, named by its id. Several monitors may use it at the same time.
"""

import os
import sqlite3
import threading
import weakref
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from urllib.parse import quote

import orjson

from kcli.errors import Failure
from kcli.monitor import samples
from kcli.monitor.changes import ClusterChange
from kcli.monitor.samples import Sample, Series
from kcli.monitor.state import Poll

MINUTE = 60_000
HOUR = 60 * MINUTE
DAY = 24 * HOUR
# How long samples are kept, by the time span that they cover; 0 is a single poll.
SINGLE_POLL = 0
RETENTION = {SINGLE_POLL: HOUR, MINUTE: 7 * DAY, HOUR: 365 * DAY}
CHANGES_RETENTION = 7 * DAY
MAX_CHANGES = 100
MAX_POINTS = 300  # of a series: more than a chart can show
LOCK_TIMEOUT_S = 5.0
FORMAT = 1
TABLES = """
create table series (id integer primary key, kind text, name text, measure text, unique (kind, name, measure));
create table samples (span integer, at_ms integer, numbers blob, primary key (span, at_ms)) without rowid;
create table changes (at_ms integer, tone text, text text, unique (at_ms, text));
"""
# The names in recent changes, which other monitors leave out of theirs. Earlier releases ignore this table.
NAMES_TABLE = "create table if not exists changed_names (at_ms integer, what text, names blob)"


class History:
    """The SQLite history file of one cluster. Every method raises Failure if the file cannot be read or written."""

    def __init__(self, path: str) -> None:
        self._path = path
        self._lock = threading.Lock()
        self._ids: dict[Series, int] = {}
        with self._errors_as_failures():
            if path != ":memory:":
                os.makedirs(os.path.dirname(path), mode=0o700, exist_ok=True)
            self._database = sqlite3.connect(
                path, timeout=LOCK_TIMEOUT_S, check_same_thread=False, isolation_level=None
            )
            weakref.finalize(self, self._database.close)
            with self._transaction():
                (format_,) = self._database.execute("pragma user_version").fetchone()
                if not format_:
                    for statement in TABLES.split(";"):
                        self._database.execute(statement)
                    self._database.execute(f"pragma user_version = {FORMAT}")
                if format_ <= FORMAT:
                    self._database.execute(NAMES_TABLE)
            if format_ > FORMAT:
                raise Failure(f"{path} was written by a newer kcli", "Update kcli, or move the file away.")
            self._ids = {Series(*row): id_ for id_, *row in self._database.execute("select * from series")}

    def close(self) -> None:
        with self._lock:
            self._database.close()

    def add(
        self, at_ms: int, sample: Sample, changes: Iterable[ClusterChange] = (), previous: Poll | None = None
    ) -> None:
        """Store a sample and cluster changes.

        When a minute or hour has ended, store its average and delete expired data.

        previous  this monitor's previous poll; the changes that another monitor has stored since then are left out
        """
        with self._errors_as_failures(), self._transaction():
            values = {self._id(series): value for series, value in sample.items()}
            query = "select max(at_ms) from samples where span = ?"
            (previous_ms,) = self._database.execute(query, (SINGLE_POLL,)).fetchone()
            self._write(SINGLE_POLL, at_ms, values)
            self._write_changes(self._unless_stored_by_others(changes, previous) if previous else changes)
            if previous_ms is None or previous_ms // MINUTE == at_ms // MINUTE:
                return
            self._average(SINGLE_POLL, MINUTE, previous_ms)
            if previous_ms // HOUR != at_ms // HOUR:
                self._average(MINUTE, HOUR, previous_ms)
            for span, retention in RETENTION.items():
                self._database.execute("delete from samples where span = ? and at_ms < ?", (span, at_ms - retention))
            self._database.execute("delete from changes where at_ms < ?", (at_ms - CHANGES_RETENTION,))
            self._database.execute("delete from changed_names where at_ms < ?", (at_ms - HOUR,))

    def values(
        self, series: Sequence[Series], since_ms: int, now_ms: int
    ) -> tuple[list[int], list[list[float | None]]]:
        """Return sample times and each series' values at those times, in the finest retained resolution.

        An unknown value is None.
        """
        span = next((span for span, retention in RETENTION.items() if now_ms - since_ms <= retention), HOUR)
        query = "select at_ms from samples where span = ? and at_ms >= ? order by at_ms"
        with self._errors_as_failures(), self._lock:
            ids = [self._ids.get(one_series) for one_series in series]
            times = samples.thin_out((at for (at,) in self._database.execute(query, (span, since_ms))), MAX_POINTS)
            rows = [samples.pick(self._read(span, at), ids) for at in times]
        return times, [[row[column] for row in rows] for column in range(len(series))]

    def sample_before(self, at_ms: int) -> Mapping[Series, float]:
        """Return the last sample before a time, or else the first sample after it; empty if there are no samples."""
        query = (
            "select coalesce(max(case when at_ms <= :at then at_ms end), min(at_ms)) from samples where span = :span"
        )
        with self._errors_as_failures(), self._lock:
            (sample_ms,) = self._database.execute(query, {"at": at_ms, "span": SINGLE_POLL}).fetchone()
            values = {} if sample_ms is None else samples.unpack(self._read(SINGLE_POLL, sample_ms))
            return {series: values[id_] for series, id_ in self._ids.items() if id_ in values}

    def changes(self, since_ms: int) -> list[ClusterChange]:
        """Return the cluster changes since a time, newest first."""
        query = "select at_ms, tone, text from changes where at_ms >= ? order by at_ms desc, rowid limit ?"
        with self._errors_as_failures(), self._lock:
            return [ClusterChange(*row) for row in self._database.execute(query, (since_ms, MAX_CHANGES))]

    def _write_changes(self, changes: Iterable[ClusterChange]) -> None:
        for at_ms, tone, text, _, what, names in changes:
            self._database.execute("insert or ignore into changes values (?, ?, ?)", (at_ms, tone, text))
            if names:
                self._database.execute("insert into changed_names values (?, ?, ?)", (at_ms, what, orjson.dumps(names)))

    def _unless_stored_by_others(self, changes: Iterable[ClusterChange], previous: Poll) -> Iterator[ClusterChange]:
        period = "at_ms >= ? and at_ms != ?"
        times_ms = (previous.at_ms - previous.took_ms, previous.at_ms)
        texts = {text for (text,) in self._database.execute(f"select text from changes where {period}", times_ms)}
        for change in changes:
            query = f"select names from changed_names where what = ? and {period}"
            rows = self._database.execute(query, (change.what, *times_ms)).fetchall()
            if rows or change.text not in texts:
                yield from change.without({name for (names,) in rows for name in orjson.loads(names)})

    def _average(self, from_span: int, to_span: int, last_ms: int) -> None:
        """Downsample the metrics of the minute or hour that contains `last_ms` into one averaged sample."""
        start_ms = last_ms // to_span * to_span
        query = "select numbers from samples where span = ? and at_ms >= ? and at_ms < ?"
        rows = self._database.execute(query, (from_span, start_ms, start_ms + to_span))
        self._write(to_span, start_ms, samples.average([samples.unpack(data) for (data,) in rows]))

    def _id(self, series: Series) -> int:
        if series not in self._ids:
            self._database.execute("insert or ignore into series (kind, name, measure) values (?, ?, ?)", series)
            query = "select id from series where kind = ? and name = ? and measure = ?"
            (self._ids[series],) = self._database.execute(query, series).fetchone()
        return self._ids[series]

    def _write(self, span: int, at_ms: int, values: Mapping[int, float]) -> None:
        self._database.execute("insert or replace into samples values (?, ?, ?)", (span, at_ms, samples.pack(values)))

    def _read(self, span: int, at_ms: int) -> bytes:
        query = "select numbers from samples where span = ? and at_ms = ?"
        row = self._database.execute(query, (span, at_ms)).fetchone()
        return row[0] if row else samples.pack({})  # another monitor may have deleted it in the meantime

    @contextmanager
    def _transaction(self) -> Iterator[None]:
        """Run a block in an SQLite transaction, holding the lock."""
        with self._lock:
            previous_ids = dict(self._ids)
            self._database.execute("begin immediate")
            try:
                yield
            except BaseException:
                self._database.execute("rollback")
                self._ids = previous_ids
                raise
            self._database.execute("commit")

    @contextmanager
    def _errors_as_failures(self) -> Iterator[None]:
        try:
            yield
        except (sqlite3.Error, OSError) as error:
            raise Failure(
                f"The history in {self._path} cannot be used: {error}", "Repair the file, or move it away."
            ) from error


def history_path(state_directory: str, cluster_id: str | None) -> str:
    """The file with the history of a cluster."""
    return os.path.join(state_directory, "monitor", f"{quote(cluster_id or 'unnamed', safe='')}.sqlite")
