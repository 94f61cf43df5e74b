"""The journal of manifests: one entry for each run, however often it is interrupted and continued.

Changes are written into the entry before they are sent. So after a kill it may have changes that were never made;
`undo` finds their previous values in place, and skips them.
"""

import hashlib
import json
import os
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from typing import NamedTuple

from kcli import server_files
from kcli.changes.contradictions import contradiction
from kcli.changes.journal import Document, Journal
from kcli.client.connection.properties import HIDDEN
from kcli.errors import Failure
from kcli.manifests.kinds import title
from kcli.manifests.model import BROKERS, Change, Manifest, Resource, State
from kcli.manifests.notation import values
from kcli.manifests.plan import undo
from kcli.manifests.plan.undo import Record
from kcli.system import locks

SCHEMA = "journal-manifest"
APPLY = "apply"
COLUMNS = ("section", "name", "field", "old", "new")
RUNNING = "running"
DONE = "done"
STOPPED = "stopped"


class Run(NamedTuple):
    """The journal entry of one `kcli manifest` run that changed the cluster.

    goal        a digest that is the same for a run and the runs that resume it
    outcome     RUNNING, DONE or STOPPED; a run that was killed stays RUNNING
    is_partial  whether this is an undo that could not restore everything
    """

    id: str
    cluster_id: str | None
    when: str
    what: str
    files: Sequence[str]
    goal: str
    outcome: str
    record: Record
    undoes: str | None
    is_partial: bool = False


class Task(NamedTuple):
    """What a `kcli manifest` run sets out to do, as stored in its journal entry.

    `what` is the action, `goal` the manifest's digest, and `undoes` the id of the entry to revert, if any.
    """

    what: str
    goal: str
    files: Sequence[str] = ()
    undoes: str | None = None


def goal_of(manifest: Manifest) -> str:
    """Return a digest of a manifest's resources and scope. Passwords are not included."""
    resources = sorted((resource, sorted(fields.items())) for resource, fields in manifest.resources.items())
    return hashlib.sha256(json.dumps([resources, manifest.scope]).encode()).hexdigest()


def rows_of(record: Record) -> list[list[str | None]]:
    """Flatten the changes of a manifest run to journal rows: one list of COLUMNS for each changed value."""
    return [[*resource, field, *sides] for resource, fields in record.items() for field, sides in fields.items()]


def _read(entry: str, document: Document) -> Run:
    record = dict[Resource, dict[str, tuple[str | None, str | None]]]()
    for section, name, field, old, new in document["changes"]:
        if field in values.SETS:
            # Entries of earlier releases have the items in the order in which they were written.
            old, new = (value and values.exact_config(field, value, "list") for value in (old, new))
        record.setdefault(Resource(section, name), {})[field] = old, new
    return Run(id=entry, record=record, **{name: document[name] for name in Run._fields if name in document})


JOURNAL = Journal("manifest", SCHEMA, _read, missing="The journal of kcli manifest has no change", indent=None)


def unfinished_run(cluster_id: str | None, task: Task) -> Run | None:
    """Return the last run on a cluster if it was for the same task and did not finish, otherwise None."""
    last = JOURNAL.newest_readable(cluster_id)
    return last if last and last.outcome != DONE and (last.what, last.goal) == (task.what, task.goal) else None


def with_last_run(
    cluster_id: str | None, state: State, is_reverted: Callable[[Resource, str], bool]
) -> tuple[State, tuple[str, ...]]:
    """Correct `state` for a lagging broker by overlaying the values that the last manifest run has set.

    Return the corrected state, and a warning if any value was overlaid.

    is_reverted  whether the next plan reverts a field; only such fields are overlaid, or the plan would skip them
    """
    last = JOURNAL.newest_readable(cluster_id)
    if last is None or last.outcome == RUNNING:
        return state, ()
    result = dict(state)
    names = []
    for resource, fields in undo.unreported_values(last.record, state).items():
        reverted = {field: value for field, value in fields.items() if is_reverted(resource, field)}
        names += [f"{field} of {title(resource)}" for field in reverted]
        if reverted:
            merged = {**state.get(resource, {}), **reverted}
            result[resource] = {field: value for field, value in merged.items() if value is not None}
    warning = f"{contradiction(last.id, names)} The plan starts from the values of that change."
    return result, (warning,) if names else ()


@contextmanager
def only_run(cluster_id: str | None) -> Iterator[None]:
    """Hold a lock so that this user runs only one manifest command on the cluster at a time.

    A concurrent run would mistake this run for an interrupted one.

    Raises Failure if the lock is already held.
    """
    with ExitStack() as stack:
        # Without a directory or locks there is no journal either, which `Recorder` reports.
        with suppress(OSError):
            os.makedirs(JOURNAL.directory, exist_ok=True)
            name = hashlib.sha256(str(cluster_id).encode()).hexdigest()[:16]
            file = stack.enter_context(locks.open_file(os.path.join(JOURNAL.directory, f"{name}.lock")))
            try:
                locks.lock(file, wait=False)
            except BlockingIOError:
                raise Failure("Another kcli manifest run is changing this cluster", "Wait for it to finish.") from None
        yield


class Recorder:
    """Writes the journal entry of one manifest run.

    `entry` is the entry's id, or None until there is a change to record.
    """

    def __init__(self, cluster_id: str | None, task: Task, continued: Run | None) -> None:
        self._cluster_id = cluster_id
        self._task = task
        self.entry = continued.id if continued else None
        self.record: Record = continued.record if continued else {}
        self._confirmed = self.record
        self._is_writable = True
        self._reported = {(resource, field) for resource, fields in self.record.items() for field in fields}

    def intend(self, changes: Iterable[Change], state: State) -> None:
        """Record changes in the journal before they are sent."""
        self.record = undo.with_topic_ids(undo.with_changes(self._confirmed, changes), state)
        if self.entry is not None:
            self._update(self.entry, RUNNING)
        elif self._is_writable:
            what, goal, files, undoes = self._task
            fields = {"files": [*files], "goal": goal, "undoes": undoes, "outcome": RUNNING}
            self.entry = JOURNAL.add(self._cluster_id, what, **fields, changes=self._rows())
            self._is_writable = self.entry is not None

    def confirm(self, changes: Iterable[Change], state: State) -> None:
        """Record `changes` as made, and drop the other changes announced with `intend`, which the cluster rejected."""
        self._reported.update(
            (resource, field) for resource in state if resource.section == BROKERS for field in state[resource]
        )
        self._confirmed = self.record = undo.with_topic_ids(undo.with_changes(self._confirmed, changes), state)

    def correct_factors(self, factors: Mapping[str, tuple[str, str]]) -> None:
        """Record other old and new replication factors of topics than the cluster shows. Call this between batches."""
        self._confirmed = self.record = undo.with_previous_factors(self._confirmed, factors)

    def _update(self, entry: str, outcome: str) -> None:
        JOURNAL.complete(entry, outcome=outcome, changes=self._rows())
        JOURNAL.mark_active(entry)

    def _rows(self) -> list[list[str | None]]:
        """Return the journal rows, hiding the values of broker configs that may be secret.

        As on brokers, a config that Kafka does not know is secret, unless the cluster reports its value.
        """
        record = dict(self.record)
        for resource in [resource for resource in record if resource.section == BROKERS]:
            record[resource] = {
                field: (old, HIDDEN if old is None and self._is_secret(resource, field) else new)
                for field, (old, new) in record[resource].items()
            }
        return rows_of(record)

    def _is_secret(self, resource: Resource, field: str) -> bool:
        return (resource, field) not in self._reported and not server_files.is_plain_config(field)

    def finish(self, outcome: str) -> None:
        if self.entry is not None and self.record:
            self._update(self.entry, outcome)
        else:
            JOURNAL.forget(self.entry)
            self.entry = None
