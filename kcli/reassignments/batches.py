"""Carry out a plan: check it, ask the user, write the journal's entry, let the loop (run.py) work, and report."""

from collections.abc import Mapping
from typing import NamedTuple

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.moves import (
    ANY,
    NO_CORDONS,
    Cordons,
    ReassignmentPlan,
    RecordedReassignment,
    ReplicaKey,
    TargetReplicas,
)
from kcli.command_line import dry_runs, prompts, suggestions
from kcli.command_line.confirmation import Subject, ask
from kcli.errors import ClusterChanged, Failure, Setup
from kcli.printing import print_message
from kcli.reassignments import cordons, journal, queries, render, render_batches, throttles
from kcli.reassignments.copy_watch import CopyWatch
from kcli.reassignments.journal import AUTO, JOURNAL
from kcli.reassignments.model import MAX_DISK, ReplicaMove
from kcli.reassignments.observer import Observer
from kcli.reassignments.output import ProgressBar
from kcli.reassignments.plan import checks, disk_order, entries, first_look, reconcile, throttle_claims
from kcli.reassignments.plan.auto_throttle import AutoThrottle
from kcli.reassignments.plan.copies import Copy, busiest_writes, duration_notice, throttle_warnings
from kcli.reassignments.plan.copies_in_flight import partition_sizes
from kcli.reassignments.plan.next_batch import Pace
from kcli.reassignments.plan.reconcile import Goal, RunState
from kcli.reassignments.plan.throttle_claims import Throttle
from kcli.reassignments.rates import current_write_rates
from kcli.reassignments.run import Run, monotonic_ms
from kcli.reassignments.stop_requests import Stopped, StopRequests
from kcli.report import Report


class ApplyOptions(NamedTuple):
    """The options of `apply`.

    throttle       bytes per second; negative: that of the run which is resumed, or none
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


class Task(NamedTuple):
    """What a plan is carried out for.

    resume          the words of a command that resumes it, e.g. apply FILE; if empty, `apply` with the journal's entry
    undone          the entry that is rolled back
    title           the heading of the moves, which are shown before the user is asked; None if that has been done
    yes             whether to continue without asking
    of_manifest     whether it is a step of a manifest, which is resumed and undone as a whole
    former_cordons  the cordons that brokers get back first, since no replica can move to a cordoned place
    dry_run         whether the moves are only shown
    """

    resume: tuple[str, ...] = ()
    undone: RecordedReassignment | None = None
    title: str | None = None
    yes: bool = False
    of_manifest: bool = False
    former_cordons: Cordons = NO_CORDONS
    dry_run: bool = False

    @property
    def action(self) -> str:
        return "rollback" if self.undone else "apply"


def carry_out(admin: Admin, plan: ReassignmentPlan, options: ApplyOptions, task: Task) -> Report:
    """Carry out a plan, or the rest of it. Raises Failure: it does not fit the cluster, or the user does not agree."""
    job = Job(admin, plan, options, task)
    if task.dry_run:
        job.show_duration()
        return dry_runs.report(job.planned_changes())
    job.measure_write_rates()
    job.ask_user()
    with StopRequests() as stop_requests:
        run = job.begin()
        try:
            run.complete(stop_requests, options.interval_ms)
        except Stopped as stopped:
            return job.end(run, stopped)._replace(exit_code=stopped.exit_code)
        except Failure as failure:
            job.end(run, failure)
            raise
        return job.end(run)


class Job:
    """A plan on its cluster, from its checks to its report. Making one changes nothing. Raises Failure."""

    def __init__(self, admin: Admin, plan: ReassignmentPlan, options: ApplyOptions, task: Task) -> None:
        self._admin = admin
        self._options = options
        self._task = task
        # The drain of an empty broker, and its rollback, change only cordons.
        if plan.targets or not (plan.cordons or task.former_cordons):
            checks.check_plan(plan)
        self._cluster = admin.describe_cluster()
        if not options.force:
            checks.check_cluster(plan, self._cluster.id)
        self._history = journal.recent_entries(self._cluster.id)
        self._resumed = entries.resumed_entry(self._history, plan, task.undone.id if task.undone else None)
        stored_throttle = entries.throttle_in_force(self._resumed)
        self._is_auto = options.auto_throttle or (options.throttle < 0 and stored_throttle == AUTO)
        targets = entries.with_entry(plan, self._resumed).targets if self._resumed else plan.targets
        self._observer = Observer(admin, [row.key for row in targets], surveys=options.pace.abort or self._is_auto)
        cluster = self._observer.observe(targets)
        if cluster.silent:  # their disks decide whether the plan is accepted
            cluster = self._observer.observe(targets, is_suspicious=True)
        self._first = first_look.with_cordons(cluster, task.former_cordons)
        if self._resumed and not first_look.can_resume(plan, self._resumed, self._first):
            self._resumed = None
        self._plan = entries.with_entry(plan, self._resumed) if self._resumed else plan
        self._goal = self._checked_goal()
        state = RunState(
            self._safe_targets(), self._first_throttle(), ignored=self._first.under_replicated or frozenset()
        )
        self._state = state._replace(sizes=partition_sizes(self._first))
        self._preview = reconcile.decide(self._goal, self._state, self._first, monotonic_ms())
        self._copies = {copy.key: copy for copy in (*self._preview.moving, *self._preview.waiting)}
        self._entry: str | None = None
        self._is_new_entry = False
        self._added_cordons = NO_CORDONS
        self._failures = list[str]()
        self._bar = ProgressBar() if options.watch else None

    def _checked_goal(self) -> Goal:
        plan = self._plan
        options = self._options
        cluster = self._first
        if not (plan.former or self._resumed) and not cluster.partitions and plan.targets:
            # This raises, with the name that may have been meant.
            queries.current_replicas(plan, queries.describe_topics(self._admin, (row.topic for row in plan.targets)))
        is_begun = bool(self._resumed or self._task.undone)
        goal = first_look.goal_of(plan, cluster, force=options.force, is_begun=is_begun)
        if not {broker for target in plan.targets for broker in target.replicas} <= goal.alive_at_start:
            registered = {broker.id for broker in self._admin.describe_cluster(fenced=True).brokers}
            first_look.check_brokers(plan, goal, cluster, registered)
        checks.check_log_dirs(plan, cluster.log_dirs)
        # The former replicas of a rollback's plan are those that the undone entry was heading for.
        former = {key: cluster.replicas(key) for key in goal.former} if self._task.undone else {}
        former |= entries.plan_of(self._resumed).former if self._resumed else {}
        return goal._replace(
            former={**goal.former, **former},
            pace=options.pace,
            max_disk=options.disk_limit or plan.max_disk or MAX_DISK,
            elect=options.elect,
            min_isr=queries.min_in_sync_replicas(self._admin, {topic for topic, _ in cluster.partitions}),
        )

    def _safe_targets(self) -> tuple[TargetReplicas, ...]:
        """A resumed run keeps the order of its entry: the room that its last moves have made may not be free yet."""
        if self._resumed:
            return self._plan.targets
        return first_look.safe_targets(self._plan, self._goal, self._first)

    def _first_throttle(self) -> Throttle:
        """A run owns the throttles of its entry, of the entry that it undoes, and of the moves that it takes over."""
        cluster = self._first
        resumed = self._resumed
        owners = [entry for entry in (self._continued_entry(), self._task.undone) if entry]
        claims = entries.unreleased_claims(owners)
        inherited = entries.unreleased_claims(self._history)
        stored_throttle = entries.throttle_in_force(resumed)
        rate = stored_throttle if isinstance(stored_throttle, int) else None
        if resumed is None or resumed.topic_ids is None:
            moves = [cluster.moves[row.key] for row in self._plan.targets if reconcile.is_moving_to(row, cluster)]
            cancelled = [cluster.moves[key] for key in self._goal.to_cancel.keys() & cluster.moves.keys()]
            rate = throttle_claims.lowest_rate(throttle_claims.claims_of_listed_moves(moves, cluster.configs))
            if self._task.undone and self._task.undone.topic_ids is None:
                moves += cancelled
            listed = throttle_claims.claims_of_listed_moves(moves, cluster.configs)
            claims = {**{key: inherited.get(key, claim) for key, claim in listed.items()}, **claims}
        throttle = Throttle(rate, claims=claims, inherited=inherited, seen=cluster.configs)
        if self._is_auto:
            return throttle._replace(is_new_rate=True).with_auto(AutoThrottle.above(0))
        if self._options.throttle >= 0:
            return throttle._replace(rate=self._options.throttle, is_new_rate=True)
        return throttle

    def _continued_entry(self) -> RecordedReassignment | None:
        return self._resumed or entries.continued_drain(self._history, self._plan)

    @property
    def _has_moves(self) -> bool:
        preview = self._preview
        return len(preview.done) + len(preview.skipped) < len(self._plan.targets) or bool(preview.actions.elect)

    def measure_write_rates(self) -> None:
        """That takes a moment, so it is done only if there is a throttle which the writes could use up."""
        leaders = {key: copy.leader for key, copy in self._copies.items() if copy.receivers}
        if leaders and self._state.throttle.rate is not None:
            self.use_write_rates(current_write_rates(self._admin, leaders))

    def use_write_rates(self, rates: Mapping[TopicPartition, int]) -> None:
        self._state = self._state._replace(write_rates=rates)
        self._copies = {key: copy._replace(write_rate=rates.get(key, 0)) for key, copy in self._copies.items()}

    def planned_changes(self) -> list[str]:
        """What is left to do of the plan, for a dry run."""
        self._report_skipped(self._preview.skipped)
        restored = cordons.restorations(self._admin, self._task.former_cordons)
        moving = {copy.key for copy in self._preview.moving}
        targets = [row for row in self._state.targets if row.key in self._copies and row.key not in moving]
        replicas = {target.key: self._first.replicas(target.key) for target in targets}
        claimed = throttle_claims.places(self._state.throttle.claims)
        return [
            *(f"restore the former cordons of {change.name}" for change in restored),
            *(f"cordon {change.name}" for change in cordons.additions(self._admin, self._plan.cordons)),
            *(f"cancel the move of {key}" for key in sorted(self._goal.to_cancel)),
            *(f"wait for {key}, which is moving" for key in sorted(moving)),
            *render.planned_moves(targets, replicas),
            *render.planned_releases(claimed),
        ]

    def ask_user(self) -> None:
        """Show what will move, and ask the user. Raises Setup: the user does not agree."""
        if not self._has_moves:
            return
        if self._task.title is not None:
            self._show_moves(self._task.title)
        if self._options.throttle >= 0:
            for warning in throttle_warnings(self._copies.values(), self._options.throttle):
                print_message(f"Warning: {warning}")
        if self._task.title is not None:
            self.show_duration()
        if self._task.title is None or self._task.yes or not prompts.can_prompt():
            return
        if not ask("Apply this plan?", subject=Subject(self._admin, {topic for topic, _ in self._first.partitions})):
            raise Setup("Nothing was changed.")

    def show_duration(self) -> None:
        throttle = self._options.throttle
        pace = self._options.pace
        if throttle > 0 and (notice := duration_notice(self._copies.values(), throttle, pace.moves_per_broker)):
            print_message(notice)

    def _show_moves(self, title: str) -> None:
        moves = [
            ReplicaMove(
                target.key,
                self._first.replicas(target.key),
                target.replicas,
                self._state.sizes.get(target.key),
                {broker: target.directories[broker] for broker in self._copies[target.key].relocating},
            )
            for target in self._state.targets
            if target.key in self._copies
        ]
        broker = self._cluster.brokers[0]
        where = f"on the cluster {self._cluster.id or 'without an id'} ({broker.host}:{broker.port})"
        print_message(render_batches.moves(f"{title} {where}", moves))

    def begin(self) -> Run:
        """Write the journal's entry, and change the cordons. Raises Failure."""
        self._introduce()
        new_cordons = cordons.additions(self._admin, self._plan.cordons)
        former_cordons = cordons.restorations(self._admin, self._task.former_cordons)
        undone = self._task.undone
        is_first_rollback = undone and not any(entry.undoes == undone.id for entry in self._history)
        earlier = self._continued_entry()
        is_unfinished = earlier and (earlier.outcome != "done" or earlier.claims)
        if is_unfinished or self._has_moves or new_cordons or former_cordons or is_first_rollback:
            self._record(new_cordons)
        self._failures += cordons.restore_cordons(self._admin, former_cordons)
        for broker in sorted(self._task.former_cordons.keys() - self._goal.alive_at_start):
            self._failures.append(f"Cannot remove the cordon: broker {broker} is not alive.")
        self._added_cordons = cordons.add_cordons(self._admin, new_cordons)
        if self._entry and (rejected := {change.broker for change in new_cordons} - self._added_cordons.keys()):
            journal.forget_cordons(self._entry, rejected)
        bytes_to_copy = {row.key: _bytes_to_copy(self._copies.get(row.key)) for row in self._state.targets}
        return Run(
            self._admin,
            self._observer,
            self._goal,
            self._preview._replace(state=self._state),
            entry=self._entry,
            watch=CopyWatch(self._admin, bytes_to_copy, self._bar),
            lifts_cordon=bool(self._task.former_cordons),
        )

    def _introduce(self) -> None:
        """Say what the run finds, and choose the first rate of an automatic throttle."""
        preview = self._preview
        cluster = self._first
        if self._state.ignored and self._options.pace.abort:
            names = render_batches.names(sorted(self._state.ignored))
            print_message(f"Already under-replicated, and not in the plan: {names}.")
        for line in render_batches.resumed(len(preview.done), [copy.key for copy in preview.moving]):
            print_message(line)
        # The cancellations of an unfinished run change the order of replicas, too.
        is_first_attempt = not self._resumed and (self._task.undone is None or self._task.undone.outcome == "done")
        if is_first_attempt and (changed := first_look.overwritten_changes(self._plan, self._goal)):
            print_message(f"Somebody else has changed {render_batches.names(changed)}; the plan overrides that change.")
        if not (cluster.moves or preview.moving or self._state.throttle.claims):
            throttles.warn_of_throttles(self._admin)
        is_limit_given = self._options.disk_limit is not None
        if unmeasured := first_look.unmeasured_brokers(self._copies.values(), cluster, is_limit_given=is_limit_given):
            print_message(render_batches.unmeasured(unmeasured))
        if self._is_auto and self._has_moves:
            first_keys = [copy.key for copy in (*preview.moving, *(start.copy for start in preview.actions.start))]
            auto = AutoThrottle.above(busiest_writes(self._copies[key] for key in first_keys))
            self._state = self._state._replace(throttle=self._state.throttle.with_auto(auto))
            print_message(render_batches.auto_throttle_begins(auto.rate))

    def _record(self, new_cordons: list[cordons.CordonChange]) -> None:
        """The entry has the present log directory of each replica for which the plan names one."""
        cluster = self._first
        task = self._task
        targets = [target for target in self._state.targets if target.key not in self._preview.skipped]
        places = disk_order.replica_places(cluster.log_dirs)
        former = []
        for target in sorted(targets):
            replicas = self._goal.former[target.key]
            paths = {broker: places.get(ReplicaKey(*target.key, broker), (ANY, 0))[0] for broker in target.directories}
            former.append(TargetReplicas(*target.key, replicas, tuple(paths.get(broker, ANY) for broker in replicas)))
        entry = journal.new_entry(task.action, self._cluster.id, targets, former, cluster.topic_ids)._replace(
            undoes=task.undone.id if task.undone else None,
            cordons=self._plan.cordons,
            former_cordons={change.broker: change.before for change in new_cordons},
            of_manifest=task.of_manifest,
            demoted=self._plan.demoted,
            max_disk=self._goal.max_disk,
        )
        earlier = self._continued_entry()
        self._is_new_entry = earlier is None
        if earlier:
            entry = entries.continuation(earlier, entry, is_same_plan=bool(self._resumed))
        self._entry = journal.save(journal.with_throttle(entry, self._state.throttle))
        if self._entry and task.undone and task.undone.claims:
            journal.record_claims(task.undone.id, {})

    def end(self, run: Run, cause: Stopped | Failure | None = None) -> Report:
        """Record and report the end of a run; `cause` has kept it from finishing."""
        if self._bar:
            self._bar.clear()
        moving = [] if cause is None else run.halt(cause)
        outcome = self._outcome(run, cause)
        throttle = run.state.throttle
        if isinstance(cause, Stopped) or moving:
            is_throttled = throttle.rate is not None
            print_message(
                render_batches.halted(moving, is_interrupt=isinstance(cause, Stopped), throttled=is_throttled)
            )
        elif run.state.under_replicated and not run.cancelled:
            print_message("No reassignments were in progress.")
        self._report_skipped(run.decision.skipped)
        is_void = self._is_new_entry and self._has_moves and not (run.has_changed_replicas or self._preview.moving)
        if is_void and outcome != "done" and not (throttle.claims or self._task.former_cordons):
            self._forget_entry()
        elif self._entry:
            JOURNAL.complete(self._entry, outcome=outcome)
        if outcome != "done" and self._entry and not self._task.of_manifest:
            self._suggest_commands(throttle, is_moving=bool(moving))
        cleared = run.cleared
        if cleared.data and not throttle.claims:
            self._release_earlier_entries()
        for line in () if moving else (*cleared.remaining, *cleared.notes):
            print_message(line)
        return self._report(run, outcome, cleared)

    def _release_earlier_entries(self) -> None:
        """This run has taken over some of their throttles. The others are no more needed than its own."""
        try:
            throttles.release_entries(self._admin, journal.recent_entries(self._cluster.id))
        except Failure as failure:
            print_message(f"Earlier runs may have left throttles behind: {failure.message}")

    def _outcome(self, run: Run, cause: Stopped | Failure | None) -> str:
        if cause is not None:
            # Without a rejection, it is open what the cluster has done.
            is_open = isinstance(cause, Stopped | ClusterChanged) or queries.is_transient(cause)
            return "interrupted" if is_open else "failed"
        if run.state.under_replicated or run.state.given_up:
            return "stopped"
        return "failed" if run.state.failed.keys() - run.decision.skipped.keys() or self._failures else "done"

    def _report_skipped(self, skipped: Mapping[TopicPartition, str]) -> None:
        for line in render_batches.skipped_partitions(skipped):
            print_message(line)

    def _forget_entry(self) -> None:
        """Leave nothing of a run that has moved nothing. If its cordons cannot be lifted, the entry stays for them."""
        try:
            failures = cordons.restore_cordons(self._admin, cordons.restorations(self._admin, self._added_cordons))
        except Failure as failure:
            failures = [f"The cordon remains until you roll back: {failure.message}"]
        self._failures += failures
        if not failures:
            JOURNAL.forget(self._entry)
            self._entry = None
        elif self._entry:
            JOURNAL.complete(self._entry, outcome="failed")

    def _suggest_commands(self, throttle: Throttle, *, is_moving: bool) -> None:
        undone = self._task.undone
        resume = self._task.resume or ("apply", str(self._entry))
        if throttle.rate is not None:
            resume += ("--throttle", AUTO if throttle.auto else str(throttle.rate))
        commands = {
            "Resume with": resume,
            "Cancel with": ("stop",) if is_moving else (),
            "Roll back with": ("apply", undone.id) if undone else ("rollback",),
        }
        for label, words in commands.items():
            if words:
                print_message(f"{label}: {suggestions.suggest_command('reassign', *words)}")

    def _report(self, run: Run, outcome: str, cleared: throttles.ClearedThrottles) -> Report:
        done = {*run.decision.done}
        skipped = run.decision.skipped
        failed = {key: reason for key, reason in run.state.failed.items() if key not in skipped}
        waits = {key: wait for wait, keys in run.decision.waits.items() for key in keys} | {**run.state.given_up}
        data = {
            "action": self._task.action,
            "clusterId": self._cluster.id,
            "journal": self._entry,
            "outcome": outcome,
            "partitions": len(self._plan.targets),
            "done": [render.row_data(key) for key in sorted(done)],
            "left": [render.row_data(target.key) for target in self._plan.targets if target.key not in done],
            "failed": [render.row_data(key, message=failed[key]) for key in sorted(failed)],
            "skipped": [render.row_data(key, message=skipped[key]) for key in sorted(skipped)],
            "underReplicated": [render.row_data(key) for key in sorted(run.state.under_replicated)],
            "awaited": [
                render.row_data(key, brokers=[waits[key].broker])
                for key in sorted(waits)
                if waits[key].broker is not None
            ],
            "elected": [render.row_data(key) for key in sorted(run.elected)],
            "bytes": sum(map(_bytes_to_copy, self._copies.values())),
            "throttle": run.state.throttle.rate,
            "clearedThrottles": cleared.data,
        }
        text = ""
        if outcome == "done" and done:
            are_throttles_cleared = cleared.data is not None and not cleared.claims
            text = render_batches.done(len(done), len(run.elected), throttles_cleared=are_throttles_cleared)
        # A partition that the plan knew, and that was deleted since, has nothing left to move.
        known = self._plan.former.keys() | self._first.partitions.keys()
        is_incomplete = any(reason != reconcile.TOPIC_DELETED or key not in known for key, reason in skipped.items())
        has_failed = outcome != "done" or is_incomplete or bool(cleared.remaining)
        return Report(text, data, (*render_batches.failures(failed), *self._failures), has_failed)


def _bytes_to_copy(copy: Copy | None) -> int:
    return copy.size * len(copy.receivers) if copy else 0
