"""The subjects of a registry as a list."""

import math
import time
from collections.abc import Callable, Sequence
from functools import partial
from typing import NamedTuple

from kcli.client.transport import parallel
from kcli.command_line.list_options import ListOptions
from kcli.commands.schemas import plan
from kcli.commands.schemas.arguments import Readable
from kcli.list_view import PATIENCE_S, ListView, show_list
from kcli.presentation import Presentation
from kcli.printing import print_message
from kcli.records.registry import RegistryError, SchemaVersion
from kcli.report import Report, printable
from kcli.text.columns import COUNT, ID, NAME, UNKNOWN, Column, Value
from kcli.text.joining import join_lines
from kcli.text.listing import Listing
from kcli.text.patterns import match_names
from kcli.text.tables import wrapped_text

REQUESTS_AT_ONCE = 8
MANY_SUBJECTS = 500
# The reads of the columns. Each takes a request for each subject.
LATEST, COMPATIBILITY = "latest version", "compatibility"


class SubjectRow(NamedTuple):
    """`latest` and `compatibility` are None if it is deleted, if they were not read, or if they are unknown."""

    subject: str
    is_deleted: bool = False
    latest: SchemaVersion | None = None
    compatibility: str | None = None
    failure: str | None = None
    is_late: bool = False

    def data(self) -> dict[str, object]:
        return {
            "subject": self.subject,
            "deleted": self.is_deleted,
            "type": self.latest and self.latest.schema.type,
            "version": self.latest and self.latest.version,
            "id": self.latest and self.latest.id,
            "compatibility": self.compatibility,
        }


def _figure(value: Callable[[SubjectRow], Value]) -> Callable[[SubjectRow], Value]:
    return lambda row: UNKNOWN if row.failure or row.is_late else value(row)


SUBJECTS = Listing[SubjectRow](
    "subject",
    [
        Column(
            "subject",
            lambda row: row.subject,
            NAME,
            lambda row: printable(row.subject) + (" (deleted)" if row.is_deleted else ""),
        ),
        Column("type", _figure(lambda row: row.latest and row.latest.schema.type), priority=3, reads=[LATEST]),
        Column("version", _figure(lambda row: row.latest and row.latest.version), COUNT, priority=4, reads=[LATEST]),
        Column("id", _figure(lambda row: row.latest and row.latest.id), ID, priority=2, reads=[LATEST]),
        Column("compatibility", _figure(lambda row: row.compatibility), priority=1, reads=[COMPATIBILITY]),
    ],
)


def list_subjects(
    registry: Readable,
    pattern: str | None,
    listing: ListOptions,
    presentation: Presentation,
    *,
    deleted: bool,
    names: bool,
) -> Report:
    """With `deleted`, soft-deleted subjects are included. With `names`, the text has only the names."""

    def report(view: ListView[SubjectRow]) -> Report:
        active = set(registry.subjects())
        known = sorted(registry.subjects(deleted=True) if deleted else active)
        heading = list[str]()
        if pattern and view.matches_loosely:
            match = match_names([pattern], known, or_substring=True)
            subjects = match.names
            heading = match.heading("Subjects")
        else:
            subjects = plan.matching(known, pattern)
        reads = [
            read
            for read in (LATEST, COMPATIBILITY)
            if view.is_asked(read) or (not names and (view.needs(read) or not presentation.is_text))
        ]
        is_optional = presentation.is_terminal and presentation.is_text and not any(map(view.is_asked, reads))
        listed = [SubjectRow(subject, subject not in active) for subject in subjects]
        all_rows = _read_rows(registry, listed, reads, PATIENCE_S if is_optional else math.inf)
        rows = view.select(all_rows)
        if names or not rows:
            text = join_lines(row.subject for row in rows)
        else:
            text = wrapped_text(heading) + join_lines(view.table(rows))
        problems = [f"{row.subject}: {row.failure}" for row in all_rows if row.failure]
        notes = [] if subjects else [f"{registry.url} has no subjects{f' that match {pattern}' if pattern else ''}."]
        if any(row.is_late for row in all_rows):
            notes.append("? is unknown. To wait for it: --columns +version")
        if is_optional:
            notes += problems
            problems = []
        return Report(
            text, {"subjects": [row.data() for row in rows]}, tuple(problems), advice="\n".join(notes) or None
        )

    # All of `kcli schemas` is kcli's own syntax.
    return show_list(None, SUBJECTS, listing, presentation._replace(is_short_form=True), report, is_table=True)


def _read_rows(registry: Readable, rows: list[SubjectRow], reads: Sequence[str], timeout_s: float) -> list[SubjectRow]:
    if not reads:
        return rows
    if len(rows) > MANY_SUBJECTS and timeout_s == math.inf:
        print_message(f"Reading {len(rows)} subjects one by one. A PATTERN or --names is faster.")
    deadline_s = time.monotonic() + timeout_s

    def completed(row: SubjectRow) -> SubjectRow:
        if time.monotonic() > deadline_s:
            return row._replace(is_late=True)
        try:
            return row._replace(
                latest=registry.version(row.subject) if LATEST in reads else None,
                compatibility=registry.compatibility(row.subject) if COMPATIBILITY in reads else None,
            )
        except RegistryError as error:
            return row._replace(failure=error.message)

    calls = {row.subject: partial(completed, row) for row in rows if not row.is_deleted}
    running = parallel.start_all(calls, REQUESTS_AT_ONCE)
    read = running.results(timeout_s) if running else {subject: call() for subject, call in calls.items()}
    return [read.get(row.subject) or row._replace(is_late=not row.is_deleted) for row in rows]
