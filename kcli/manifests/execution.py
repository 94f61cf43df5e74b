"""Carry out a plan, batch by batch: look again, write the journal, send, and wait until the cluster shows the result.

The first refusal or conflict ends the run, since later steps rely on earlier ones: nothing is revoked after a grant
that failed.
"""

import time
from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import NamedTuple

from kcli.client.admin import Admin
from kcli.client.model.offsets import LATEST
from kcli.command_line.progress import print_message
from kcli.errors import FAILED, SUCCESS, Failure, few_lines
from kcli.manifests import files, journal, render, replicas
from kcli.manifests.cluster_state import read_state
from kcli.manifests.journal import Recorder
from kcli.manifests.kinds import KINDS
from kcli.manifests.kinds.kind import Batch, Credentials, Refusals
from kcli.manifests.model import Change, Edits, Manifest, Plan, State, Step
from kcli.manifests.plan import diff, undo
from kcli.reassignments.batches import ApplyOptions
from kcli.reassignments.stop_requests import Stopped, StopRequests
from kcli.topics.record_counts import count_records_before

# A batch has about this many values. The client cuts it into requests that controllers accept.
BATCH_FIELDS = 10_000
# How long brokers may take to learn of a change.
VISIBLE_S = 30.0
# The same at the end, when each change has been seen once.
FINAL_VISIBLE_S = 2.0
FIRST_PAUSE_S, MAX_PAUSE_S = 0.02, 1.0
# A failure lists at most this many lines.
MAX_LINES = 20


class Result(NamedTuple):
    """The changes that the cluster has accepted, and why the run has stopped; no `failures` if it is done."""

    made: tuple[Change, ...] = ()
    failures: tuple[str, ...] = ()
    exit_code: int = SUCCESS
    entry: str | None = None


class Execution:
    def __init__(self, admin: Admin, plan: Plan, recorder: Recorder, options: ApplyOptions) -> None:
        self._admin, self._plan, self._recorder, self._options = admin, plan, recorder, options
        self._made = list[Change]()
        self._stop_requests = StopRequests()

    def run(self, credentials: Credentials, expected: Edits) -> Result:
        """Carry out the plan. `expected` has to be in the cluster at the end, besides the results of its changes."""
        failures, exit_code, outcome = tuple[str, ...](), SUCCESS, journal.STOPPED
        try:
            with self._stop_requests:
                self._continue_earlier_run()
                batches = [*_batches(self._plan.changes)]
                for number, batch in enumerate(batches, start=1):
                    self._stop_requests.check()
                    self._apply(batch, credentials, render.progress(batch[0].step, number, len(batches)))
                if self._plan.changes:
                    self._wait_for(diff.outcome(self._plan.changes, expected), FINAL_VISIBLE_S)
            outcome = journal.DONE
        except Stopped as stopped:
            failures, exit_code = ("Interrupted.",), stopped.exit_code
        except Failure as failure:
            failures, exit_code = failure.lines, FAILED
        finally:
            self._recorder.finish(outcome)
        return Result(tuple(self._made), failures, exit_code, self._recorder.entry)

    def _continue_earlier_run(self) -> None:
        self._recorder.confirm((), self._plan.seen)
        replicas.clear_throttles(self._admin, undo.moved_topics(self._recorder.record))

    def _apply(self, batch: Sequence[Change], credentials: Credentials, progress: str) -> None:
        """Make a batch of changes, unless somebody else has changed their resources. Raises Failure, Stopped."""
        state = read_state(self._admin, [change.resource for change in batch])
        changes, conflicts = diff.still_to_do(batch, self._plan.seen, state)
        conflicts += self._no_longer_empty(changes)
        if conflicts:
            raise _failure("Somebody else has changed the cluster since the plan was made:", conflicts)
        if not changes:
            return
        print_message(progress)
        self._recorder.intend(changes, state)
        if changes[0].step in replicas.STEPS:
            refusals = self._move(changes)
        else:
            refusals = KINDS[changes[0].resource.section].send(self._admin, Batch(changes, credentials))
        accepted = _without(changes, [change for change, _ in refusals])
        self._made += accepted
        self._recorder.confirm(accepted, state)
        if refusals:
            raise _failure("The cluster has refused:", render.refusals(refusals))
        self._recorder.confirm((), self._wait_for(diff.outcome(changes, {}), VISIBLE_S))

    def _no_longer_empty(self, changes: Sequence[Change]) -> list[str]:
        """The user has agreed to delete these topics because they had no records."""
        deletions = (change for change in changes if change.step == Step.DELETE_TOPICS)
        empty = [change.resource.name for change in deletions if self._plan.costs[change.key].records == 0]
        counts = count_records_before(self._admin, dict.fromkeys(empty, LATEST)) if empty else {}
        return [f"topic {name} was empty, and may have records now" for name in empty if counts.get(name) != 0]

    def _move(self, changes: Sequence[Change]) -> Refusals:
        report = replicas.move(self._admin, changes, self._options)
        if report.exit_code > FAILED:
            raise Stopped(report.exit_code)
        if report.failed or report.failures:
            raise _failure("The reassignment has not been completed.", report.failures)
        return []

    def _wait_for(self, expected: Edits, timeout_s: float) -> State:
        """Read the cluster until it has these values. Raises Failure: it does not get them."""
        deadline, pause_s = time.monotonic() + timeout_s, FIRST_PAUSE_S
        while differences := diff.differences(expected, state := read_state(self._admin, expected)):
            if time.monotonic() >= deadline:
                raise _failure("The cluster does not have what it should; somebody may have changed it:", differences)
            self._stop_requests.sleep(pause_s)
            pause_s = min(2 * pause_s, MAX_PAUSE_S)
        return state


def fill_empty_cluster(admin: Admin, manifest: Manifest) -> None:
    """Create what a manifest says in a cluster that has nothing to lose, without a journal. Raises Failure."""
    plan = diff.make_plan(manifest, read_state(admin, manifest.resources), set_passwords=True)
    credentials, errors = files.credentials(manifest, plan.changes)
    if problems := [*plan.refusals, *errors]:
        raise _failure("The manifest cannot be applied:", problems)
    for batch in _batches(plan.changes):
        if refusals := KINDS[batch[0].resource.section].send(admin, Batch(batch, credentials)):
            raise _failure("The cluster has refused a part of the manifest:", render.refusals(refusals))


def _failure(heading: str, lines: Sequence[str]) -> Failure:
    return Failure("\n  ".join([heading, *few_lines(lines, MAX_LINES)]))


def _batches(changes: Sequence[Change]) -> Iterator[list[Change]]:
    """Replicas move in one reassignment, which has batches of its own."""
    for step, of_step in groupby(changes, key=lambda change: change.step):
        batch, size = list[Change](), 0
        for change in of_step:
            if size >= BATCH_FIELDS and step not in replicas.STEPS:
                yield batch
                batch, size = [], 0
            batch.append(change)
            size += len(change.new)
        yield batch


def _without(changes: Sequence[Change], parts: Sequence[Change]) -> list[Change]:
    refused = {(part.resource, field) for part in parts for field in part.new}
    return [
        change.part(fields)
        for change in changes
        if (fields := [field for field in change.new if (change.resource, field) not in refused])
    ]
