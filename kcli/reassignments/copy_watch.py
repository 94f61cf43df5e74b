"""Watch the copies of a run: read the sizes of replicas, name partitions that fall behind, and steer the throttle."""

from collections.abc import Callable, Collection, Mapping

from kcli.client.admin import Admin
from kcli.client.model import Topic, TopicPartition
from kcli.client.model.moves import PlanProgress
from kcli.command_line import suggestions
from kcli.command_line.progress import print_message
from kcli.reassignments import queries, render_batches
from kcli.reassignments.plan.auto_throttle import STEP_MS, ReplicaSizes, Traffic, busiest_copy_rate, lagging_brokers
from kcli.reassignments.plan.copies import Copy, busiest_writes, enough_throttle, throttle_warnings
from kcli.reassignments.plan.next_batch import Decision
from kcli.reassignments.plan.partition_status import future_replica_sizes, replica_sizes
from kcli.reassignments.plan.progress import ProgressMeter
from kcli.reassignments.run_throttle import QUERY_TIMEOUT_MS, RunThrottle


class CopyWatch:
    """Reads sizes once in STEP_MS, or at every look at the cluster if the progress is shown."""

    def __init__(
        self, admin: Admin, throttle: RunThrottle, bytes_to_copy: Mapping[TopicPartition, int], *, is_shown: bool
    ) -> None:
        self._admin, self._throttle, self._is_shown = admin, throttle, is_shown
        self._meter = ProgressMeter(bytes_to_copy)
        self._fixed_rate = throttle.fixed_rate
        self._last_step: ReplicaSizes | None = None
        # The partitions that the user has been warned of, each with the throttle at that time.
        self._warned = set[tuple[TopicPartition, int | None]]()

    @property
    def progress(self) -> PlanProgress:
        return self._meter.progress(self._fixed_rate)

    @property
    def write_rates(self) -> dict[TopicPartition, int]:
        """The bytes per second that are written to the moving partitions."""
        return {copy.key: copy.write_rate for copy in self._meter.copies}

    def look(
        self,
        plan_copies: Callable[[], Mapping[TopicPartition, Copy]],
        decision: Decision,
        topics: Collection[Topic],
        now_ms: int,
    ) -> None:
        """Measure the copies. Once in each step, also adjust or follow the throttle, and warn of copies that lag.

        plan_copies  returns the copies of all partitions of the plan
        topics       the topics whose replicas have to keep up
        """
        is_step = self._last_step is None or now_ms - self._last_step.time_ms >= STEP_MS
        if not (is_step or self._is_shown):
            return
        copies = plan_copies()
        moving = [copies[key] for key in decision.moving]
        partitions = [partition for topic in topics for partition in topic.partitions]
        offline = {broker for partition in partitions for broker in partition.offline if broker not in partition.isr}
        brokers = {broker for copy in moving for broker, _ in copy.links}
        brokers |= {copy.leader for copy in moving if copy.relocating and copy.leader is not None}
        if is_step and self._throttle.is_auto:
            brokers |= {broker for partition in partitions for broker in partition.isr}
        with self._admin.within(QUERY_TIMEOUT_MS):
            log_dirs = queries.describe_log_dirs(self._admin, brokers - offline)
        sizes = ReplicaSizes(now_ms, replica_sizes(log_dirs), future_replica_sizes(log_dirs))
        self._meter.record(moving, decision.done, sizes)
        if not is_step:
            return
        previous, self._last_step = self._last_step, sizes
        if previous is None or decision.finished:
            return
        if self._throttle.is_auto:
            is_lagging = bool(decision.state.suspected or lagging_brokers(topics, previous, sizes))
            copied = busiest_copy_rate(copies.values(), previous, sizes)
            self._throttle.adjust(Traffic(busiest_writes(self._meter.copies), copied, is_lagging))
        else:
            self._throttle.follow_user()
        if self._fixed_rate != self._throttle.fixed_rate:
            self._fixed_rate = self._throttle.fixed_rate
            self._meter.restart()
        self._warn_of_falling_behind(decision.waiting.keys())

    def _warn_of_falling_behind(self, waiting: Collection[TopicPartition]) -> None:
        """Warn of copies that fall behind, once for each throttle.

        The partitions in `waiting` are left out, since the user already knows that they wait for an offline broker.
        """
        rate = self._fixed_rate
        behind = [
            copy
            for copy in self._meter.falling_behind(rate)
            if copy.key not in waiting and (copy.key, rate) not in self._warned
        ]
        if not behind:
            return
        self._warned.update((copy.key, rate) for copy in behind)
        warnings = [*throttle_warnings(behind, rate)] if rate is not None else []
        for warning in warnings or [render_batches.falling_behind([copy.key for copy in behind])]:
            print_message(f"Warning: {warning}")
        if rate is not None:
            command = suggestions.suggest_command("reassign", "throttle", enough_throttle(behind, at_least=2 * rate))
            print_message(f"To raise the throttle, run in another terminal: {command}")
