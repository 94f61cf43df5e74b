"""The loop that reconciles a cluster with a goal: observe, decide (plan/reconcile.py), send the requests.

A first run, a resumed run, a rollback and `stop` differ only in their goal. The claims of throttles are in the journal
before the throttles change, so a run can be killed at any moment.
"""

import time
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.moves import ReplicaKey
from kcli.errors import ClusterChanged, Failure, Refused
from kcli.printing import print_message
from kcli.reassignments import cordons, journal, queries, render_batches, throttles
from kcli.reassignments.copy_watch import CopyWatch
from kcli.reassignments.log_dir_moves import cancel_log_dir_moves
from kcli.reassignments.observer import Observer
from kcli.reassignments.plan import reconcile
from kcli.reassignments.plan.observation import Observation
from kcli.reassignments.plan.reconcile import Decision, Goal, RunState, Start, Submission, Wait
from kcli.reassignments.plan.throttle_claims import ConfigChanges, Throttle
from kcli.reassignments.stop_requests import StopRequests
from kcli_protocol.errors import ErrorCode

# How long requests may fail for a reason that passes: longer than a broker takes to restart, or a controller to change.
FAILING_MS = 60_000


class Run:
    """The rounds of one process.

    entry         the id of the journal's entry; None if there is none
    watch         measures and reports the copies; without it the run prints no moves
    lifts_cordon  whether the controller may still reject a move because of a cordon that was just lifted
    partitions    those whose throttled replicas are removed from the claimed lists at the end, beside the run's own
    """

    def __init__(
        self,
        admin: Admin,
        observer: Observer,
        goal: Goal,
        first: Decision,
        *,
        entry: str | None = None,
        watch: CopyWatch | None = None,
        lifts_cordon: bool = False,
        partitions: Collection[TopicPartition] = (),
    ) -> None:
        self._admin = admin
        self._observer = observer
        self._goal = goal
        self._entry = entry
        self._watch = watch
        self._lifts_cordon = lifts_cordon
        self._partitions = {*partitions, *(target.key for target in first.state.targets)}
        self._failing_since_ms: int | None = None
        self._reported_waits = set[Wait]()
        self.decision = first
        self.state = first.state
        self.has_changed_replicas = False
        self.cancelled = set[TopicPartition]()
        self.refused_cancellations = dict[TopicPartition, Refused]()
        self.elected = list[TopicPartition]()
        self.cleared = throttles.ClearedThrottles()

    def complete(self, stop_requests: StopRequests, interval_ms: int) -> None:
        """Play rounds until the run is finished. Raises Stopped, Failure."""
        stop_requests.check()
        while not self.step(monotonic_ms()):
            stop_requests.sleep(interval_ms / 1000)

    def step(self, time_ms: int) -> bool:
        """Play a round, and return whether the run is finished. Raises Failure, unless it may pass."""
        try:
            self._round(time_ms)
        except Failure as failure:
            if not queries.is_transient(failure):
                raise
            if self._failing_since_ms is None:
                self._failing_since_ms = time_ms
                print_message(render_batches.retrying(failure.message, FAILING_MS))
            if time_ms - self._failing_since_ms >= FAILING_MS:
                raise
            return False
        self._failing_since_ms = None
        return self.decision.is_finished

    def halt(self, cause: Exception) -> list[TopicPartition]:
        """End a run that is not finished. Returns the partitions that may be moving; their throttle stays."""
        unconfirmed = [key for key, submission in self.state.submitted.items() if not submission.is_confirmed]
        moving = {copy.key for copy in self.decision.moving} | (self.state.submitted.keys() - {*self.decision.done})
        if isinstance(cause, ClusterChanged):
            return sorted(moving)
        try:
            with self._admin.within(queries.QUERY_TIMEOUT_MS):
                cluster = self._observer.observe(self.state.targets, self.state.placed)
                self.decision = reconcile.decide(self._goal, self.state, cluster, monotonic_ms())
                moving = {copy.key for copy in self.decision.moving} | ({*unconfirmed} - {*self.decision.done})
                if not moving:
                    self._release_throttles()
        except Failure as failure:
            print_message(f"The current state of the reassignments is unknown: {failure.message}")
        return sorted(moving)

    def _round(self, time_ms: int) -> None:
        is_suspicious = self._goal.pace.abort and bool(self.state.suspected)
        cluster = self._observer.observe(self.state.targets, self.state.placed, is_suspicious=is_suspicious)
        former = self.state
        self.decision = reconcile.decide(self._goal, former, cluster, time_ms)
        self.state = self.decision.state
        self._report(former, cluster)
        actions = self.decision.actions
        if any(actions.config_changes) or _owned(former.throttle) != _owned(self.state.throttle):
            journal.record_throttle(self._entry, self.state.throttle)
        self._cancel(actions.cancel, actions.cancel_relocations)
        for changes in actions.config_changes:
            self._change_throttles(changes, former.throttle)
        self._start(actions.start, cluster)
        self._elect(actions.elect)
        if self._watch:
            self.state = self._watch.look(self.state, self.decision, cluster, self._observer.surveyed_topics, time_ms)
        if self.decision.is_finished:
            self._release_throttles()

    def _report(self, former: RunState, cluster: Observation) -> None:
        state = self.state
        waits = self.decision.waits
        lines = [render_batches.waiting(wait, waits[wait]) for wait in waits if wait not in self._reported_waits]
        self._reported_waits = {*waits}
        if state.throttle.fixed_rate != former.throttle.fixed_rate or state.throttle.auto != former.throttle.auto:
            lines.append(render_batches.throttle_adopted(state.throttle.rate, was_auto=bool(former.throttle.auto)))
        if state.under_replicated and not former.under_replicated:
            dead = self._goal.alive_at_start.difference(cluster.controller.alive)
            lines.append(render_batches.stopped_for_others(sorted(state.under_replicated), sorted(dead)))
        for key, disk in self.decision.overflows.items():
            lines.append(render_batches.overflow(key, disk.describe(self._goal.max_disk)))
        for line in lines:
            print_message(line)

    def _cancel(self, keys: Sequence[TopicPartition], relocations: Mapping[ReplicaKey, str]) -> None:
        if not (keys or relocations):
            return
        self.has_changed_replicas = True
        responses = self._admin.alter_partition_reassignments(dict.fromkeys(keys)) if keys else {}
        if relocations:
            cancel_log_dir_moves(self._admin, relocations)
        cancelled = sorted({key for key in keys if responses[key] is None} | {replica.key for replica in relocations})
        self.cancelled.update(cancelled)
        if cancelled and self._watch:
            print_message(f"Cancelled the reassignments in progress: {render_batches.names(cancelled)}.")
        refusals = _final_refusals(responses, ErrorCode.NO_REASSIGNMENT_IN_PROGRESS)
        self.refused_cancellations |= refusals
        reasons = {key: f"The reassignment cannot be cancelled: {refusal.message}" for key, refusal in refusals.items()}
        self.state = self.state.after_rejection(reasons)
        _raise_transient(responses)

    def _change_throttles(self, changes: ConfigChanges, former: Throttle) -> None:
        """Raises Failure: nothing may begin to move without its throttle."""
        refusals = throttles.change_throttles(self._admin, changes)
        rejected = {key: refusal for key, refusal in refusals.items() if not queries.is_transient(refusal)}
        if rejected:
            throttle = self.state.throttle
            claims = {key: claim for key, claim in throttle.claims.items() if key not in rejected}
            claims |= {key: former.claims[key] for key in rejected.keys() & former.claims.keys()}
            self.state = self.state._replace(throttle=throttle._replace(claims=claims))
            journal.record_throttle(self._entry, self.state.throttle)
            raise throttles.rejected_throttle(self._admin, next(iter(rejected.values())))
        for refusal in refusals.values():
            raise refusal

    def _start(self, starts: Sequence[Start], cluster: Observation) -> None:
        if not starts:
            return
        unknown = self.state.throttle.use.config_keys - cluster.configs.keys()
        if self.state.throttle.rate is not None:
            throttles.check_readable(self._admin, unknown, cluster.controller.alive)
        if self._watch:
            keys = [start.copy.key for start in starts]
            print_message(render_batches.submitted(keys, len(self.decision.waiting) - len(keys)))
        had_changed_replicas = self.has_changed_replicas
        self.has_changed_replicas = True
        sent = {start.copy.key: Submission(start.copy.relocating, is_confirmed=False) for start in starts}
        self.state = self.state.after_sending(sent)
        responses = self._request_directories(starts)
        is_relocating = any(start.copy.relocating and not responses[start.copy.key] for start in starts)
        targets = {row.copy.key: row.replicas for row in starts if row.replicas and not responses[row.copy.key]}
        rejection = None
        try:
            responses |= self._reassign(targets)
        except Refused as refusal:
            responses |= dict.fromkeys(targets, refusal)
            rejection = refusal
        accepted = {key: sent[key]._replace(is_confirmed=True) for key in sent if responses[key] is None}
        reasons = {key: refusal.message for key, refusal in _final_refusals(responses).items()}
        self.state = self.state.after_sending(accepted).after_rejection(reasons)
        self.has_changed_replicas = had_changed_replicas or is_relocating or len(reasons) < len(starts)
        if rejection:
            raise rejection
        _raise_transient(responses)

    def _request_directories(self, starts: Sequence[Start]) -> dict[TopicPartition, Refused | None]:
        """Move replicas to their directories. For one that it does not have yet, a broker remembers the directory."""
        paths = defaultdict[int, dict[TopicPartition, str]](dict)
        copies = {start.copy.key: start.copy for start in starts}
        for start in starts:
            for broker, path in start.directories.items():
                paths[broker][start.copy.key] = path
        responses: dict[TopicPartition, Refused | None] = dict.fromkeys(copies)
        for broker in sorted(paths):
            try:
                results = self._admin.alter_replica_log_dirs(broker, paths[broker])
            except Refused as refusal:
                results = dict.fromkeys(paths[broker], refusal)
            for key, result in results.items():
                is_new = broker in copies[key].destinations
                if result and not (is_new and result.code == ErrorCode.REPLICA_NOT_AVAILABLE):
                    message = f"Broker {broker} rejected log directory {paths[broker][key]}: {result.message}"
                    responses[key] = Refused(result.code, message)
        return responses

    def _reassign(self, targets: Mapping[TopicPartition, Sequence[int]]) -> Mapping[TopicPartition, Refused | None]:
        if self._lifts_cordon and targets:
            return cordons.reassign_after_lift(self._admin, targets)
        return self._admin.alter_partition_reassignments(targets) if targets else {}

    def _elect(self, keys: Sequence[TopicPartition]) -> None:
        """The replicas are in place without this step, so a rejection is only reported."""
        if not keys:
            return
        try:
            responses = self._admin.elect_leaders("PREFERRED", keys)
        except Refused as refusal:
            responses = dict.fromkeys(keys, refusal)
        refusals = _final_refusals(responses, ErrorCode.ELECTION_NOT_NEEDED)
        answered = [key for key, refusal in responses.items() if not (refusal and queries.is_transient(refusal))]
        self.elected += [key for key in answered if key not in refusals]
        self.state = self.state._replace(elections_tried=self.state.elections_tried.union(answered))
        for line in render_batches.not_elected({key: refusal.message for key, refusal in refusals.items()}):
            print_message(line)
        _raise_transient(responses)

    def _release_throttles(self) -> None:
        throttle = self.state.throttle
        if not throttle.claims:
            return
        cleared = throttles.release(self._admin, throttle.claims, self._partitions)
        self.cleared = throttles.ClearedThrottles(self.cleared.places).together_with(cleared)
        self.state = self.state._replace(throttle=throttle._replace(claims={**cleared.superseded, **cleared.claims}))
        journal.record_throttle(self._entry, self.state.throttle)
        if cleared.transient_failure and self.decision.is_finished:
            raise cleared.transient_failure


def _owned(throttle: Throttle) -> tuple[object, ...]:
    """What the journal has to know of a throttle."""
    return throttle.fixed_rate, {key: claim._replace(previous=None) for key, claim in throttle.claims.items()}


def _final_refusals(
    responses: Mapping[TopicPartition, Refused | None], harmless: ErrorCode | None = None
) -> dict[TopicPartition, Refused]:
    """The refusals that repeating would not change."""
    return {
        key: refusal
        for key, refusal in responses.items()
        if refusal and refusal.code != harmless and not queries.is_transient(refusal)
    }


def _raise_transient(responses: Mapping[TopicPartition, Refused | None]) -> None:
    for refusal in responses.values():
        if refusal and queries.is_transient(refusal):
            raise refusal


def monotonic_ms() -> int:
    return int(time.monotonic() * 1000)
