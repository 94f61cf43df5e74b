"""Carry out a plan, some partitions at a time, and wait for it; a run can be stopped at any time and resumed later.

The decisions are in plan/next_batch.py; this module queries the cluster and sends the requests. Throttles are removed
however the run ends, except after SIGKILL: the next command that sees them says so.
"""

import sys
import time
from collections.abc import Iterable, Mapping
from typing import NamedTuple

from kcli.client.admin import Admin
from kcli.client.model import Cluster, Reassignment, Topic, TopicPartition
from kcli.client.model.moves import ANY, NO_CORDONS, Cordons, DirectoryMoveStatus, ReassignmentPlan, TargetReplicas
from kcli.command_line import dry_runs, suggestions
from kcli.command_line.confirmation import Subject, ask
from kcli.command_line.progress import print_message, write_stderr
from kcli.errors import Failure, Refused, Setup, Unreachable
from kcli.reassignments import cordons, queries, render, render_batches, throttles
from kcli.reassignments.copy_watch import CopyWatch
from kcli.reassignments.journal import JOURNAL, record, record_cordons
from kcli.reassignments.log_dir_moves import LOG_DIRS_TIMEOUT_MS, cancel_log_dir_moves, move_log_dirs
from kcli.reassignments.model import ReplicaMove, Replicas
from kcli.reassignments.output import ProgressBar
from kcli.reassignments.plan import checks, next_batch
from kcli.reassignments.plan.auto_throttle import AutoThrottle
from kcli.reassignments.plan.copies import Copy, busiest_writes, throttle_warnings
from kcli.reassignments.plan.disk_order import MAX_DISK
from kcli.reassignments.plan.next_batch import ClusterState, Pace, RunState
from kcli.reassignments.plan.partition_status import log_dir_statuses, replica_sizes
from kcli.reassignments.plan.throttles import Routes, brokers_on, replication_routes
from kcli.reassignments.rates import current_write_rates
from kcli.reassignments.run_throttle import RunThrottle
from kcli.reassignments.stop_requests import Stopped, StopRequests
from kcli.report import Report
from kcli_protocol.errors import ErrorCode

UNREACHABLE_S = 60.0  # how long no broker may answer
CONFLICT_ADVICE = "Wait for it, or cancel it; --force continues in spite of it."


class ApplyOptions(NamedTuple):
    """The options of `apply`.

    throttle       bytes per second; negative: do not change the settings
    watch          show the progress whenever the cluster is queried
    elect          elect the preferred leaders that the plan has changed
    interval_ms    between two queries
    force          also if the plan is for another cluster, or the cluster has changed since
    auto_throttle  choose the throttle, and adjust it to what the cluster can take
    disk_limit     the value of --max-disk; None: that of the plan, or the default
    """

    pace: Pace = Pace()
    throttle: int = -1
    watch: bool = False
    elect: bool = True
    interval_ms: int = 1000
    force: bool = False
    auto_throttle: bool = False
    disk_limit: float | None = None

    @property
    def max_disk(self) -> float:
        """The share of a log directory that moves may fill."""
        return self.disk_limit or MAX_DISK

    @property
    def is_throttled(self) -> bool:
        return self.auto_throttle or self.throttle >= 0


class Task(NamedTuple):
    """What a plan is carried out for.

    resume   the words of a command that resumes it, e.g. apply FILE; if empty, `apply` with the journal's entry
    action   apply, or rollback
    undoes   the entry of the journal that is rolled back
    before   the replicas when the plan was first begun; empty if this is its first run
    title    the heading of the moves, which are shown before the user is asked; None if that has been done
    yes      whether to go on without asking
    dry_run  whether the moves are only shown
    """

    resume: tuple[str, ...] = ()
    action: str = "apply"
    undoes: str | None = None
    before: Mapping[TopicPartition, Replicas] = {}
    title: str | None = None
    yes: bool = False
    # The run of a manifest is resumed and undone as a whole, not by the commands of `kcli reassign`.
    of_manifest: bool = False
    # A rollback first gives brokers these cordons again, since no replica can move to a cordoned place.
    former_cordons: Cordons = NO_CORDONS
    dry_run: bool = False


class Observation(NamedTuple):
    """The state of the cluster, and the responses that it was made from."""

    cluster: ClusterState
    topics: tuple[Topic, ...]
    moves: tuple[Reassignment, ...]
    log_dirs: tuple[DirectoryMoveStatus, ...]


def carry_out(admin: Admin, plan: ReassignmentPlan, options: ApplyOptions, task: Task) -> Report:
    """Carry out a plan, or the rest of it. Raises Failure: it does not fit the cluster, or the user does not agree."""
    # The drain of an empty broker, and its rollback, change only cordons.
    if plan.targets or not (plan.cordons or task.former_cordons):
        checks.check_plan(plan)
    cluster = admin.describe_cluster()
    if not options.force:
        checks.check_cluster(plan, cluster.id)
    _check_brokers(admin, plan, cluster)
    queries.current_replicas(admin, plan)
    checks.check_log_dirs(plan, queries.describe_log_dirs(admin, {broker for _, _, broker in plan.directories}))
    run = _Run(admin, plan, options, cluster, task)
    if task.dry_run:
        return dry_runs.report(run.planned_changes())
    run.ask_user()
    with StopRequests() as stop_requests:
        outcome, exit_code = run.run(stop_requests)
    return run.report(outcome, exit_code)


def _check_brokers(admin: Admin, plan: ReassignmentPlan, cluster: Cluster) -> None:
    alive = {broker.id for broker in cluster.brokers}
    if not all(alive.issuperset(target.replicas) for target in plan.targets):
        checks.check_brokers(plan, alive, {broker.id for broker in admin.describe_cluster(fenced=True).brokers})


class _Run:
    def __init__(
        self, admin: Admin, plan: ReassignmentPlan, options: ApplyOptions, cluster: Cluster, task: Task
    ) -> None:
        self._admin, self._plan, self._options, self._cluster, self._task = admin, plan, options, cluster, task
        self._alive = {broker.id for broker in cluster.brokers}
        self._keys = [target.key for target in plan.targets]
        self._entry: str | None = None  # of the journal
        self._cordons_before = NO_CORDONS
        self._elected: list[TopicPartition] = []
        self._election_failures: tuple[str, ...] = ()
        self._cleared = throttles.ClearedThrottles()
        self._first = self._observe()
        if not options.force:
            self._check_fit()
        replicas = self._first.cluster.replicas
        self._before = {key: task.before.get(key, replicas[key]) for key in self._keys}
        self._observation = self._first
        min_isr = queries.min_in_sync_replicas(admin, {topic for topic, _ in self._keys})
        relocating = next_batch.relocating_brokers(self._first.log_dirs)
        sizes, under_replicated = self._query_sizes(), self._find_under_replicated()
        state = RunState(plan.targets, sizes, under_replicated, min_isr=min_isr, relocating=relocating)
        copies = [state.copy_of(target, self._before[target.key], self._first.cluster) for target in plan.targets]
        self._bytes_to_copy = {copy.key: copy.size * len(copy.receivers) for copy in copies}
        self._decision = next_batch.decide(state, self._first.cluster, options.pace, _now_ms())
        self._rates = self._measure_write_rates()
        self._throttle = RunThrottle(admin, brokers_on(self._routes(plan.targets)), log_dirs=bool(relocating))

    def _observe(self) -> Observation:
        moves = self._admin.list_partition_reassignments()
        needs_all_topics = self._options.pace.abort or self._options.auto_throttle
        topics = self._admin.describe_topics(None if needs_all_topics else sorted({topic for topic, _ in self._keys}))
        log_dirs = queries.describe_log_dirs(self._admin, {broker for _, _, broker in self._plan.directories})
        statuses = log_dir_statuses(self._plan.directories, log_dirs)
        return Observation(next_batch.cluster_state(topics, moves, statuses), topics, moves, statuses)

    def _check_fit(self) -> None:
        """Check that the cluster has not changed since the plan was made, and moves no partition to another place.

        Raises Failure.
        """
        changed = checks.changed_partitions(self._plan, self._first.cluster.replicas)
        if changed:
            raise Failure(render.stale(changed), render.STALE_PLAN_ADVICE)
        conflicts = next_batch.conflicting_moves(self._plan, self._first.cluster)
        if conflicts:
            raise Failure(render_batches.conflicts(conflicts), CONFLICT_ADVICE)

    def _query_sizes(self) -> dict[TopicPartition, int]:
        """Bytes of the leaders' replicas."""
        leaders = {key: leader for key in self._keys if (leader := self._first.cluster.leaders[key]) is not None}
        sizes = replica_sizes(queries.describe_log_dirs(self._admin, leaders.values()))
        return {key: sizes[*key, leader] for key, leader in leaders.items() if (*key, leader) in sizes}

    def _measure_write_rates(self) -> dict[TopicPartition, int]:
        """That takes a moment, so it is done only if there is a throttle which the writes could use up."""
        cluster = self._first.cluster
        state = self._decision.state
        keys = [row.key for row in state.targets if state.copy_of(row, cluster.replicas[row.key], cluster).receivers]
        if not (keys and self._options.is_throttled):
            return {}
        return current_write_rates(self._admin, {key: cluster.leaders[key] for key in keys})

    def _copies(self) -> dict[TopicPartition, Copy]:
        """What the plan copies, from the replicas that its partitions had when this run began."""
        state, replicas = self._decision.state._replace(write_rates=self._rates), self._first.cluster.replicas
        return {
            target.key: state.copy_of(target, replicas[target.key], self._observation.cluster)
            for target in state.targets
        }

    def _routes(self, targets: Iterable[TargetReplicas]) -> Routes:
        """The routes of these targets and of the moves in progress, without those that others have begun meanwhile."""
        replicas, moves = self._observation.cluster.replicas, self._observation.moves
        topics = {topic for topic, _ in self._keys} | {move.topic for move in self._first.moves}
        existing = [target for target in targets if target.key in replicas]
        return replication_routes([move for move in moves if move.topic in topics], existing, replicas)

    def _find_under_replicated(self) -> frozenset[TopicPartition]:
        """Partitions outside the plan that are under-replicated before the run."""
        keys = self._first.cluster.under_replicated - {*self._keys}
        if keys and self._options.pace.abort:
            print_message(f"Under-replicated already, and not in the plan: {render_batches.names(sorted(keys))}.")
        return keys

    def planned_changes(self) -> list[str]:
        """What is left to do of the plan, for a dry run."""
        restored = cordons.restorations(self._admin, self._task.former_cordons)
        replicas, done = self._first.cluster.replicas, {*self._decision.done}
        return [
            *(f"restore the former cordons of {change.name}" for change in restored),
            *(f"cordon {change.name}" for change in cordons.additions(self._admin, self._plan.cordons)),
            *render.planned_moves([target for target in self._plan.targets if target.key not in done], replicas),
        ]

    def ask_user(self) -> None:
        """Show what will move, and ask the user. Raises Setup: the user does not agree."""
        if self._decision.finished:
            return
        if self._task.title is not None:
            self._show_moves(self._task.title)
        if self._options.throttle >= 0:
            for warning in throttle_warnings(self._copies().values(), self._options.throttle):
                print_message(f"Warning: {warning}")
        if self._task.title is None or self._task.yes or not sys.stdin.isatty():
            return
        if not ask("Carry it out?", subject=Subject(self._admin, {topic for topic, _ in self._keys})):
            raise Setup("Nothing was changed.")

    def _show_moves(self, title: str) -> None:
        replicas, sizes, done = self._first.cluster.replicas, self._decision.state.sizes, {*self._decision.done}
        relocating, directories = self._decision.state.relocating, self._plan.directories
        moves = [
            ReplicaMove(
                target.key,
                replicas[target.key],
                target.replicas,
                sizes.get(target.key),
                {broker: directories[*target.key, broker] for broker in relocating.get(target.key, ())},
            )
            for target in self._decision.state.targets
            if target.key not in done
        ]
        broker = self._cluster.brokers[0]
        where = f"on the cluster {self._cluster.id or 'without an id'} ({broker.host}:{broker.port})"
        write_stderr(render_batches.moves(f"{title} {where}", moves) + "\n")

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
        if not (self._first.moves or self._first.cluster.moving_log_dirs):
            throttles.warn_of_throttles(self._admin)
        is_new_entry = False
        new_cordons = cordons.additions(self._admin, self._plan.cordons)
        former_cordons = cordons.restorations(self._admin, self._task.former_cordons)
        try:
            if new_cordons or former_cordons or not self._decision.finished:
                self._entry = resumed_entry or self._record()
                cordons.restore_cordons(self._admin, former_cordons)
                self._add_cordons(new_cordons)
                is_new_entry = resumed_entry is None and not former_cordons and not self._decision.finished
            if not self._decision.finished:
                self._begin_throttle()
                # The first moves depend on the throttle. This is no second look at under-replicated partitions.
                self._decide(self._decision.state._replace(suspected=frozenset()))
            self._move_batches(stop_requests)
            if self._decision.must_stop:
                self._cancel_moves()
                self._suggest_commands()
                return "stopped", 1
            if self._options.elect:
                self._elect_leaders()
            return ("failed" if self._decision.state.failed or self._election_failures else "done"), 0
        except Stopped as stopped:
            is_throttled = self._throttle.throttled is not None
            for line in render_batches.interrupted(self._decision.moving, throttled=is_throttled):
                print_message(line)
            self._suggest_commands()
            return "interrupted", stopped.exit_code
        except Failure:
            self._suggest_commands()
            raise
        finally:
            if is_new_entry and not self._decision.state.missing_since:  # nothing was submitted
                self._forget_entry()
            self._clear_throttles()

    def _record(self) -> str | None:
        """Write the journal's entry. It has the present log directory of each replica for which the plan names one."""
        paths = {status[:3]: status.current for status in self._first.log_dirs}
        former = [
            TargetReplicas(*key, replicas, tuple(paths.get((*key, broker)) or ANY for broker in replicas))
            for key, replicas in sorted(self._before.items())
        ]
        task = self._task
        return record(
            task.action, self._cluster.id, self._plan.targets, former, task.undoes, of_manifest=task.of_manifest
        )

    def _add_cordons(self, changes: list[cordons.CordonChange]) -> None:
        self._cordons_before = cordons.add_cordons(self._admin, changes)
        if self._cordons_before and self._entry:
            record_cordons(self._entry, self._plan.cordons, self._cordons_before)

    def _forget_entry(self) -> None:
        """Leave nothing of a run that has moved nothing. If its cordons cannot be lifted, the entry stays for them."""
        try:
            cordons.restore_cordons(self._admin, cordons.restorations(self._admin, self._cordons_before))
        except Failure as failure:
            print_message(f"The cordon stays until a rollback: {failure.message}")
        else:
            JOURNAL.forget(self._entry)
            self._entry = None

    def _find_resumed_entry(self) -> str | None:
        """The journal's entry of this plan if it was begun before; that entry has the original replicas."""
        if not (self._decision.done or self._decision.moving):
            return None
        last = JOURNAL.newest_readable(self._cluster.id)
        targets = {target.key: target.replicas for target in self._plan.targets}
        if last is None or ReassignmentPlan(last.plan).directories != self._plan.directories:
            return None
        return last.id if {target.key: target.replicas for target in last.plan} == targets else None

    def _begin_throttle(self) -> None:
        if self._options.auto_throttle:
            copies, first_keys = self._copies(), [*self._decision.moving, *(row.key for row in self._decision.submit)]
            auto = AutoThrottle.above(busiest_writes(copies[key] for key in first_keys))
            print_message(render_batches.auto_throttle_begins(auto.rate))
            self._throttle.begin(auto, self._alive)
        elif self._options.throttle >= 0:
            self._throttle.begin(self._options.throttle, self._alive)
        elif self._decision.moving:
            self._throttle.take_over()

    def _decide(self, state: RunState) -> None:
        state = state._replace(write_rates=self._rates, throttle=self._throttle.rate)
        self._decision = next_batch.decide(state, self._observation.cluster, self._options.pace, _now_ms())

    def _move_batches(self, stop_requests: StopRequests) -> None:
        """Submit partitions whenever there is room for them, until all is done or the run must stop."""
        watch = CopyWatch(self._admin, self._throttle, self._bytes_to_copy, is_shown=self._options.watch)
        bar = ProgressBar()
        deadline: float | None = None
        waiting_lines: list[str] = []
        try:
            while not (self._decision.finished or self._decision.must_stop):
                stop_requests.check()
                try:
                    self._submit()
                    stop_requests.sleep(self._options.interval_ms / 1000)
                    self._observation = self._observe()
                    self._decide(self._decision.state)
                    printed, waiting_lines = waiting_lines, render_batches.waiting(self._decision.waiting)
                    for line in waiting_lines:
                        if line not in printed:
                            print_message(line)
                    if not self._decision.must_stop:
                        watch.look(self._copies, self._decision, self._observation.topics, _now_ms())
                        self._rates |= watch.write_rates
                    if self._options.watch:
                        bar.update(watch.progress)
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
        if batch:
            self._throttle.follow_user()
        self._throttle.apply_to(self._routes(batch))
        if not batch:
            return
        keys = [target.key for target in batch]
        remaining = len(self._decision.state.targets) - len(self._decision.done) - len(keys)
        remaining -= len(self._decision.moving) + len(self._decision.state.failed)
        print_message(render_batches.submitted(keys, remaining))
        targets = {target.key: target.replicas for target in batch}
        responses = (
            cordons.reassign_after_lift(self._admin, targets)
            if self._task.former_cordons
            else self._admin.alter_partition_reassignments(targets)
        )
        refused = {key: refusal.message for key, refusal in responses.items() if refusal is not None}
        moving = tuple(key for key in keys if key not in refused)
        state = self._decision.state.after_submission(keys, refused)
        self._decision = self._decision._replace(state=state, submit=(), moving=(*self._decision.moving, *moving))
        log_dirs = {key: path for key, path in self._plan.directories.items() if key[:2] in moving}
        if log_dirs:
            move_log_dirs(self._admin, log_dirs, LOG_DIRS_TIMEOUT_MS)

    def _suggest_commands(self) -> None:
        """Print the commands that resume the plan and that roll it back."""
        resume = self._task.resume or (("apply", self._entry) if self._entry else ())
        if (self._decision.state.missing_since or self._decision.moving) and resume and not self._task.of_manifest:
            roll_back = ("apply", self._task.undoes) if self._task.undoes else ("rollback",)
            print_message(f"Resume with: {suggestions.suggest_command('reassign', *resume)}")
            print_message(f"Roll back with: {suggestions.suggest_command('reassign', *roll_back)}")

    def _cancel_moves(self) -> None:
        """Cancel the moves in progress: they put load on a cluster in trouble, or would never end."""
        decision = self._decision
        moving = [key for key in decision.moving if key in decision.state.missing_since or key in decision.given_up]
        relocating = {
            status[:3]: status.current
            for status in self._observation.log_dirs
            if status.moving and status.current is not None and status[:2] in moving
        }
        responses: Mapping[TopicPartition, Refused | None] = {}
        if moving:
            responses = self._admin.alter_partition_reassignments(dict.fromkeys(moving))
        if relocating:
            cancel_log_dir_moves(self._admin, relocating)
        cancelled_log_dirs = {replica[:2] for replica in relocating}
        cancelled = [key for key in moving if responses.get(key) is None or key in cancelled_log_dirs]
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
            if self._throttle.throttled is None and self._admin.list_partition_reassignments():
                return
            self._cleared = throttles.clear_throttles_silently(self._admin, self._plan, self._throttle.throttled)
        except Failure as failure:
            remaining = throttles.uncleared_throttle("the plan", failure.message)
            self._cleared = throttles.ClearedThrottles(remaining=(remaining,))
        for line in self._cleared.remaining:
            print_message(line)

    def report(self, outcome: str, exit_code: int) -> Report:
        decision, failed = self._decision, self._decision.state.failed
        done = {*decision.done}
        data = {
            "action": self._task.action,
            "clusterId": self._cluster.id,
            "journal": self._entry,
            "outcome": outcome,
            "partitions": len(self._keys),
            "done": [render.row_data(key) for key in sorted(done)],
            "left": [render.row_data(key) for key in self._keys if key not in done],
            "failed": [render.row_data(key, message=failed[key]) for key in sorted(failed)],
            "underReplicated": [render.row_data(key) for key in decision.under_replicated],
            "awaited": [render.row_data(key, brokers=[*decision.waiting[key]]) for key in sorted(decision.waiting)],
            "elected": [render.row_data(key) for key in sorted(self._elected)],
            "bytes": sum(self._bytes_to_copy.values()),
            "throttle": self._last_rate(),
            "clearedThrottles": self._cleared.data,
        }
        text = ""
        if outcome == "done" and self._keys:
            are_throttles_cleared = self._cleared.data is not None and not self._cleared.remaining
            text = render_batches.done(len(decision.done), len(self._elected), throttles_cleared=are_throttles_cleared)
        has_failed = outcome != "done" or bool(self._cleared.remaining)
        failures = (*render_batches.failures(failed), *self._election_failures)
        return Report(text, data, failures, has_failed, exit_code)

    def _last_rate(self) -> int | None:
        if self._throttle.throttled is not None:
            return self._throttle.rate
        return self._options.throttle if self._options.throttle >= 0 else None


def _now_ms() -> int:
    return int(time.monotonic() * 1000)
