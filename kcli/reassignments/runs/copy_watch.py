"""Watch the replica copies of a run: show progress, warn of copies that fall behind, and steer `--throttle auto`."""

from collections.abc import Collection

from kcli.client.admin import Admin
from kcli.client.model import Topic, TopicPartition
from kcli.command_line import suggestions
from kcli.printing import print_message
from kcli.reassignments import queries
from kcli.reassignments.rules.copies import Copy, busiest_writes, enough_throttle, throttle_warnings
from kcli.reassignments.runs import render_runs
from kcli.reassignments.runs.decisions.observation import Observation, log_dirs_of
from kcli.reassignments.runs.decisions.progress import WINDOW_MS, ProgressMeter, sizes_at
from kcli.reassignments.runs.decisions.run_state import Decision, RunState
from kcli.reassignments.runs.output import ProgressBar
from kcli.reassignments.throttles.auto_throttle import (
    STEP_MS,
    ReplicaSizes,
    Traffic,
    busiest_copy_rate,
    lagging_brokers,
)


class CopyWatch:
    """Tracks how much data a reassignment has copied to new replicas, from their polled sizes."""

    def __init__(self, admin: Admin, meter: ProgressMeter, bar: ProgressBar) -> None:
        self._admin = admin
        self._bar = bar
        self._meter = meter
        self._fixed_rate: int | None = None
        # The sizes at the last step of the automatic throttle, and the copies since then.
        self._step_sizes: ReplicaSizes | None = None
        self._step_copies = dict[TopicPartition, Copy]()
        # The partitions that the user has been warned of, each with the throttle at that time.
        self._warned = set[tuple[TopicPartition, int | None]]()
        self._reported_stalls = set[TopicPartition]()

    def look(
        self, state: RunState, decision: Decision, cluster: Observation, topics: Collection[Topic], now_ms: int
    ) -> RunState:
        """Record the latest replica sizes, show the progress, and warn of slow copies.

        Return `state` with the measured produce rates and, with --throttle auto, the adjusted throttle.

        topics  the topics whose replicas have to keep up
        """
        if self._fixed_rate != state.throttle.fixed_rate:
            self._fixed_rate = state.throttle.fixed_rate
            self._meter.restart()
        log_dirs = log_dirs_of(cluster.log_dirs, (copy.topic_partition for copy in decision.moving))
        self._meter.record(decision.moving, decision.done, sizes_at(log_dirs, now_ms))
        waiting = {
            partition
            for wait, partitions in decision.waits.items()
            if wait.broker is not None
            for partition in partitions
        }
        self._warn_of_falling_behind(waiting)
        if stalled := {*self._meter.stalled()} - waiting - self._reported_stalls:
            self._reported_stalls |= stalled
            print_message(f"Warning: {render_runs.stalled(sorted(stalled), WINDOW_MS)}")
        if not decision.is_finished:
            self._bar.update(self._meter.progress(self._fixed_rate), now_ms)
        write_rates = {copy.topic_partition: copy.write_rate for copy in self._meter.copies}
        state = state._replace(write_rates={**state.write_rates, **write_rates})
        self._step_copies |= {copy.topic_partition: copy for copy in decision.moving}
        is_step = self._step_sizes is None or now_ms - self._step_sizes.time_ms >= STEP_MS
        if state.throttle.auto and is_step and not decision.is_finished:
            return self._adjust_throttle(state, cluster, topics, now_ms)
        return state

    def _adjust_throttle(
        self, state: RunState, cluster: Observation, topics: Collection[Topic], now_ms: int
    ) -> RunState:
        """Take one step of the automatic throttle. Only this step needs the sizes of all replicas in the cluster."""
        with self._admin.within(queries.QUERY_TIMEOUT_MS):
            measurable = {*cluster.controller.alive} if any(cluster.log_dirs.values()) else set()
            sizes = sizes_at(queries.describe_log_dirs(self._admin, measurable - cluster.silent), now_ms)
        previous = self._step_sizes
        self._step_sizes = sizes
        copies = self._step_copies
        self._step_copies = {}
        auto = state.throttle.auto
        if previous is None or auto is None:
            return state
        is_lagging = bool(state.health.suspected or lagging_brokers(topics, previous, sizes))
        copied = busiest_copy_rate(copies.values(), previous, sizes)
        throttle = state.throttle.with_auto(auto.after(Traffic(busiest_writes(self._meter.copies), copied, is_lagging)))
        if throttle.rate and throttle.rate != state.throttle.rate:
            print_message(render_runs.throttle_adjusted(throttle.rate, lagging=is_lagging))
        return state._replace(throttle=throttle)

    def _warn_of_falling_behind(self, waiting: Collection[TopicPartition]) -> None:
        """Warn of new replicas whose lag is growing, once per partition and throttle rate.

        The partitions in `waiting` are left out, since the user already knows that they wait for a broker.
        """
        rate = self._fixed_rate
        behind = [
            copy
            for copy in self._meter.falling_behind(rate)
            if copy.topic_partition not in waiting and (copy.topic_partition, rate) not in self._warned
        ]
        if not behind:
            return
        self._warned.update((copy.topic_partition, rate) for copy in behind)
        warnings = [*throttle_warnings(behind, rate)] if rate is not None else []
        for warning in warnings or [render_runs.falling_behind([copy.topic_partition for copy in behind])]:
            print_message(f"Warning: {warning}")
        if rate is not None:
            command = suggestions.suggest_command("reassign", "throttle", enough_throttle(behind, at_least=2 * rate))
            print_message(f"To raise the throttle, run in another terminal: {command}")
