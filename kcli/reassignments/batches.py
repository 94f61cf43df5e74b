"""Carry out a plan in batches and wait for them; a run can be stopped at any time and resumed later.

The decisions are in plan/next_batch.py; this module queries the cluster and sends the requests. Throttles are removed
however the run ends, except after SIGKILL: the next command that sees them says so.
"""

import sys
import time
from collections.abc import Mapping
from typing import NamedTuple

from kcli.client.admin import Admin
from kcli.client.model import Cluster, Reassignment, Topic, TopicPartition
from kcli.client.model.moves import ANY, PlanProgress, ReassignmentPlan, TargetReplicas
from kcli.command_line import suggestions
from kcli.command_line.confirmation import Subject, ask
from kcli.command_line.progress import print_message, write_stderr
from kcli.errors import Failure, Refused, Setup, Unreachable
from kcli.reassignments import queries, render, render_batches, throttles
from kcli.reassignments.journal import JOURNAL, record
from kcli.reassignments.log_dir_moves import move_log_dirs
from kcli.reassignments.model import ReplicaMove, Replicas
from kcli.reassignments.output import ProgressBar
from kcli.reassignments.plan import checks, next_batch
from kcli.reassignments.plan.next_batch import ClusterState, Pace, RunState
from kcli.reassignments.plan.partition_status import log_dir_statuses
from kcli.reassignments.plan.throttles import replication_routes
from kcli.reassignments.stop_requests import Stopped, StopRequests
from kcli.report import Report
from kcli_protocol.errors import ErrorCode

UNREACHABLE_S = 60.0  # how long no broker may answer
LOG_DIRS_TIMEOUT_MS = 10_000  # how long moves between log directories may take to start
CONFLICT_ADVICE = "Wait for it, or cancel it; --force continues in spite of it."


class ApplyOptions(NamedTuple):
    """The options of `apply`.

    throttle     bytes per second; negative: do not change the settings
    watch        show the progress whenever the cluster is queried
    elect        elect the preferred leaders that the plan has changed
    interval_ms  between two queries
    force        also if the plan is for another cluster, or the cluster has changed since
    """

    pace: Pace = Pace()
    throttle: int = -1
    watch: bool = False
    elect: bool = True
    interval_ms: int = 1000
    force: bool = False


class Task(NamedTuple):
    """What a plan is carried out for.

    resume  the words of a command that resumes it, e.g. apply FILE; empty: `apply` with the journal's entry does
    action  apply, or rollback
    undoes  the entry of the journal that is rolled back
    before  the replicas when the plan was first begun; empty: it has not been
    title   what it is. Then the moves are shown first, and the user is asked. None: that has been done
    yes     do not ask
    advises whether to print the commands of `kcli reassign` that resume it and roll it back
    """

    resume: tuple[str, ...] = ()
    action: str = "apply"
    undoes: str | None = None
    before: Mapping[TopicPartition, Replicas] = {}
    title: str | None = None
    yes: bool = False
    advises: bool = True


class Observation(NamedTuple):
    """The state of the cluster, and the responses that it was made from."""

    cluster: ClusterState
    topics: tuple[Topic, ...]
    moves: tuple[Reassignment, ...]


def carry_out(admin: Admin, plan: ReassignmentPlan, options: ApplyOptions, task: Task) -> Report:
    """Carry out a plan, or the rest of it. Raises Failure: it does not fit the cluster, or the user does not agree."""
    checks.check_plan(plan)
    cluster = admin.describe_cluster()
    if not options.force:
        checks.check_cluster(plan, cluster.id)
    checks.check_brokers(plan, {broker.id for broker in cluster.brokers})
    queries.current_replicas(admin, plan)
    checks.check_log_dirs(plan, queries.describe_log_dirs(admin, {broker for _, _, broker in plan.directories}))
    run = _Run(admin, plan, options, cluster, task)
    run.ask_user()
    with StopRequests() as stop_requests:
        outcome, exit_code = run.run(stop_requests)
    return run.report(outcome, exit_code)


class _Run:
    def __init__(
        self, admin: Admin, plan: ReassignmentPlan, options: ApplyOptions, cluster: Cluster, task: Task
    ) -> None:
        self._admin, self._plan, self._options, self._cluster, self._task = admin, plan, options, cluster, task
        self._alive = {broker.id for broker in cluster.brokers}
        self._keys = [target.key for target in plan.targets]
        self._entry: str | None = None  # of the journal
        self._elected: list[TopicPartition] = []
        self._election_failures: tuple[str, ...] = ()
        self._throttled: frozenset[int] | None = None  # brokers; None: this run has set no throttles
        self._cleared = throttles.ClearedThrottles()
        self._first = self._observe()
        if not options.force:
            self._check_fit()
        replicas = self._first.cluster.replicas
        self._before = {key: task.before.get(key, replicas[key]) for key in self._keys}
        state = RunState(tuple(sorted(plan.targets)), self._query_sizes(), self._find_under_replicated())
        self._bytes_to_copy = {
            target.key: next_batch.bytes_to_copy(target, self._before[target.key], state.sizes)
            for target in state.targets
        }
        self._started_at = time.monotonic()
        self._copied_before = 0
        self._decision = next_batch.decide(state, self._first.cluster, options.pace, _now_ms())

    def _observe(self) -> Observation:
        moves = self._admin.list_partition_reassignments()
        names = None if self._options.pace.abort else sorted({target.topic for target in self._plan.targets})
        topics = self._admin.describe_topics(names)
        log_dirs = queries.describe_log_dirs(self._admin, {broker for _, _, broker in self._plan.directories})
        statuses = log_dir_statuses(self._plan.directories, log_dirs)
        return Observation(next_batch.cluster_state(topics, moves, statuses), topics, moves)

    def _check_fit(self) -> None:
        """Raises Failure: the cluster has changed since the plan was made, or moves partitions to other places."""
        changed = checks.changed_partitions(self._plan, self._first.cluster.replicas)
        if changed:
            raise Failure(render.stale(changed), render.STALE_PLAN_ADVICE)
        conflicts = next_batch.conflicting_moves(self._plan, self._first.cluster)
        if conflicts:
            raise Failure(render_batches.conflicts(conflicts), CONFLICT_ADVICE)

    def _query_sizes(self) -> dict[TopicPartition, int]:
        """Bytes of the leaders' replicas."""
        keys = {*self._keys}
        leaders = {key: leader for key, leader in _leaders(self._first.topics).items() if key in keys}
        log_dirs = queries.describe_log_dirs(self._admin, {leader for leader in leaders.values() if leader is not None})
        return {
            (stored.topic, stored.partition): stored.size
            for broker, directories in log_dirs.items()
            for directory in directories or ()
            for stored in directory.replicas
            if leaders.get((stored.topic, stored.partition)) == broker and not stored.future
        }

    def _find_under_replicated(self) -> frozenset[TopicPartition]:
        """Partitions outside the plan that are under-replicated before the run."""
        keys = self._first.cluster.under_replicated - {*self._keys}
        if keys and self._options.pace.abort:
            print_message(f"Under-replicated already, and not in the plan: {render_batches.names(sorted(keys))}.")
        return keys

    def ask_user(self) -> None:
        """Show what will move, and ask the user. Raises Setup: the user does not agree."""
        if self._task.title is None or self._decision.finished:
            return
        replicas, sizes, done = self._first.cluster.replicas, self._decision.state.sizes, {*self._decision.done}
        moves = [
            ReplicaMove(target.key, replicas[target.key], target.replicas, sizes.get(target.key))
            for target in self._decision.state.targets
            if target.key not in done
        ]
        broker = self._cluster.brokers[0]
        where = f"on the cluster {self._cluster.id or 'without an id'} ({broker.host}:{broker.port})"
        write_stderr(render_batches.moves(f"{self._task.title} {where}", moves) + "\n")
        subject = Subject(self._admin, {move.topic for move in self._plan.targets})
        if not self._task.yes and sys.stdin.isatty() and not ask("Carry it out?", subject=subject):
            raise Setup("Nothing was changed.")

    def run(self, stop_requests: StopRequests) -> tuple[str, int]:
        """Carry out the plan. Returns the outcome (done, failed, stopped, interrupted) and the exit code."""
        resumed_entry = self._find_resumed_entry()
        outcome = "failed"
        try:
            outcome, exit_code = self._run(stop_requests, resumed_entry)
        finally:
            entry = self._entry or (resumed_entry if outcome == "done" else None)
            if entry is not None:
                JOURNAL.complete(entry, outcome=outcome)
        return outcome, exit_code

    def _run(self, stop_requests: StopRequests, resumed_entry: str | None) -> tuple[str, int]:
        for line in render_batches.resumed(len(self._decision.done), self._decision.moving):
            print_message(line)
        if not self._first.moves:
            throttles.warn_of_throttles(self._admin)
        is_new_entry = False
        try:
            if not self._decision.finished:
                self._entry = resumed_entry or self._record()
                is_new_entry = resumed_entry is None
                if self._options.throttle >= 0:
                    self._set_throttles()
            self._move_batches(stop_requests)
            if self._decision.must_stop:
                self._cancel_moves()
                self._suggest_commands()
                return "stopped", 1
            if self._options.elect:
                self._elect_leaders()
            return ("failed" if self._decision.state.failed or self._election_failures else "done"), 0
        except Stopped as stopped:
            for line in render_batches.interrupted(self._decision.moving, throttled=self._throttled is not None):
                print_message(line)
            self._suggest_commands()
            return "interrupted", stopped.exit_code
        except Failure:
            self._suggest_commands()
            raise
        finally:
            if is_new_entry and not self._decision.state.missing_since:  # nothing was submitted
                JOURNAL.forget(self._entry)
                self._entry = None
            self._clear_throttles()

    def _record(self) -> str | None:
        former = [
            TargetReplicas(*key, self._before[key], (ANY,) * len(self._before[key])) for key in sorted(self._before)
        ]
        return record(self._task.action, self._cluster.id, self._plan.targets, former, self._task.undoes)

    def _find_resumed_entry(self) -> str | None:
        """The journal's entry of this plan if it was begun before; that entry has the original replicas."""
        if not (self._decision.done or self._decision.moving):
            return None
        last = JOURNAL.newest_readable(self._cluster.id)
        targets = {target.key: target.replicas for target in self._plan.targets}
        return last.id if last and {target.key: target.replicas for target in last.plan} == targets else None

    def _set_throttles(self) -> None:
        data_routes = replication_routes(self._first.moves, self._plan.targets, self._first.cluster.replicas)
        self._throttled = frozenset(self._alive)  # if the next line fails, any of them may have a throttle
        self._throttled = throttles.set_throttles(self._admin, data_routes, self._options.throttle, self._alive)

    def _move_batches(self, stop_requests: StopRequests) -> None:
        """Submit batches and wait for them, until all is done or the run must stop."""
        self._started_at = time.monotonic()
        self._copied_before = self._copied_bytes(self._first) if self._options.watch else 0
        bar = ProgressBar()
        deadline: float | None = None
        waiting_lines: list[str] = []
        try:
            while not (self._decision.finished or self._decision.must_stop):
                stop_requests.check()
                try:
                    self._submit()
                    stop_requests.sleep(self._options.interval_ms / 1000)
                    observation = self._observe()
                    self._decision = next_batch.decide(
                        self._decision.state, observation.cluster, self._options.pace, _now_ms()
                    )
                    printed, waiting_lines = waiting_lines, render_batches.waiting(self._decision.waiting)
                    for line in waiting_lines:
                        if line not in printed:
                            print_message(line)
                    if self._options.watch:
                        bar.update(self._progress(observation))
                    deadline = None
                except Unreachable:
                    deadline = deadline or time.monotonic() + UNREACHABLE_S
                    if time.monotonic() >= deadline:
                        raise
                    self._decision = self._decision._replace(submit=())
                    stop_requests.sleep(self._options.interval_ms / 1000)
        finally:
            bar.clear()

    def _submit(self) -> None:
        batch = self._decision.submit
        if not batch:
            return
        keys = [target.key for target in batch]
        remaining = len(self._decision.state.targets) - len(self._decision.done) - len(keys)
        print_message(render_batches.submitted(keys, remaining))
        responses = self._admin.alter_partition_reassignments({target.key: target.replicas for target in batch})
        refused = {key: refusal.message for key, refusal in responses.items() if refusal is not None}
        moving = tuple(key for key in keys if key not in refused)
        state = self._decision.state.after_submission(keys, refused)
        self._decision = self._decision._replace(state=state, submit=(), moving=moving)
        log_dirs = {key: path for key, path in self._plan.directories.items() if key[:2] in moving}
        if log_dirs:
            move_log_dirs(self._admin, log_dirs, LOG_DIRS_TIMEOUT_MS)

    def _suggest_commands(self) -> None:
        """Print the commands that resume the plan and that roll it back."""
        resume = self._task.resume or (("apply", self._entry) if self._entry else ())
        if (self._decision.state.missing_since or self._decision.moving) and resume and self._task.advises:
            roll_back = ("apply", self._task.undoes) if self._task.undoes else ("rollback",)
            print_message(f"Resume with: {suggestions.suggest_command('reassign', *resume)}")
            print_message(f"Roll back with: {suggestions.suggest_command('reassign', *roll_back)}")

    def _cancel_moves(self) -> None:
        """Cancel the moves in progress: they put load on a cluster in trouble, or would never end."""
        decision = self._decision
        moving = [key for key in decision.moving if key in decision.state.missing_since or key in decision.given_up]
        responses: Mapping[TopicPartition, Refused | None] = {}
        if moving:
            responses = self._admin.alter_partition_reassignments(dict.fromkeys(moving))
        cancelled = [key for key in moving if responses.get(key) is None]
        if decision.under_replicated:
            dead = self._alive - {broker.id for broker in self._admin.describe_cluster().brokers}
            lines = render_batches.stopped_for_others(decision.under_replicated, cancelled, sorted(dead))
        else:
            lines = render_batches.stopped_for_offline_broker(cancelled, self._options.pace.broker_timeout_ms)
        for line in lines:
            print_message(line)

    def _elect_leaders(self) -> None:
        topics = self._admin.describe_topics(sorted({target.topic for target in self._plan.targets}))
        keys = next_batch.partitions_to_elect(self._plan.targets, self._before, topics)
        if not keys:
            return
        failures = {
            key: f"no election: {refusal.message}"
            for key, refusal in self._admin.elect_leaders("PREFERRED", keys).items()
            if refusal is not None and refusal.code != ErrorCode.ELECTION_NOT_NEEDED
        }
        self._elected = [key for key in keys if key not in failures]
        self._election_failures = render_batches.failures(failures)

    def _clear_throttles(self) -> None:
        """Clear the throttles of this run, or of one that was killed; not those of other reassignments."""
        try:
            if self._throttled is None and self._admin.list_partition_reassignments():
                return
            self._cleared = throttles.clear_throttles_silently(self._admin, self._plan, self._throttled)
        except Failure as failure:
            remaining = throttles.uncleared_throttle("the plan", failure.message)
            self._cleared = throttles.ClearedThrottles(remaining=(remaining,))
        for line in self._cleared.remaining:
            print_message(line)

    def _copied_bytes(self, observation: Observation) -> int:
        """Bytes that have been copied for the plan."""
        moving = {*self._decision.moving}
        moves = [move for move in observation.moves if (move.topic, move.partition) in moving]
        in_progress = queries.measure_copies(self._admin, moves, _leaders(observation.topics)).copied
        return in_progress + sum(self._bytes_to_copy[key] for key in self._decision.done)

    def _progress(self, observation: Observation) -> PlanProgress:
        copied = self._copied_bytes(observation)
        return next_batch.estimate_progress(
            len(self._decision.done),
            len(self._bytes_to_copy),
            copied,
            sum(self._bytes_to_copy.values()),
            copied - self._copied_before,
            int((time.monotonic() - self._started_at) * 1000),
        )

    def report(self, outcome: str, exit_code: int) -> Report:
        decision, failed = self._decision, self._decision.state.failed
        done = {*decision.done}
        data = {
            "action": self._task.action,
            "clusterId": self._cluster.id,
            "journal": self._entry,
            "outcome": outcome,
            "partitions": len(self._keys),
            "done": [render.row_data(key) for key in decision.done],
            "left": [render.row_data(key) for key in self._keys if key not in done],
            "failed": [render.row_data(key, message=failed[key]) for key in sorted(failed)],
            "underReplicated": [render.row_data(key) for key in decision.under_replicated],
            "awaited": [render.row_data(key, brokers=[*decision.waiting[key]]) for key in sorted(decision.waiting)],
            "elected": [render.row_data(key) for key in sorted(self._elected)],
            "bytes": sum(self._bytes_to_copy.values()),
            "throttle": self._options.throttle if self._options.throttle >= 0 else None,
            "clearedThrottles": self._cleared.data,
        }
        text = ""
        if outcome == "done":
            are_throttles_cleared = self._cleared.data is not None and not self._cleared.remaining
            text = render_batches.done(len(decision.done), len(self._elected), throttles_cleared=are_throttles_cleared)
        has_failed = outcome != "done" or bool(self._cleared.remaining)
        failures = (*render_batches.failures(failed), *self._election_failures)
        return Report(text, data, failures, has_failed, exit_code)


def _leaders(topics: tuple[Topic, ...]) -> dict[TopicPartition, int | None]:
    return {(topic.name, partition.id): partition.leader for topic in topics for partition in topic.partitions}


def _now_ms() -> int:
    return int(time.monotonic() * 1000)
