"""Reads what is being copied, whoever has started it: for `status`, `list`, `verify`, and a `balance` that waits."""

from collections.abc import Callable, Collection, Sequence

from kcli.access.hidden import has_hidden_topics
from kcli.brokers.offered import is_not_offered
from kcli.client.admin import Admin
from kcli.client.model import Cluster, Reassignment, TopicPartition
from kcli.client.model.moves import PlanProgress
from kcli.client.model.results import require_all, successes
from kcli.clock import monotonic_ms
from kcli.errors import Failure
from kcli.polling import Polling
from kcli.reassignments import journal, live_entry, queries
from kcli.reassignments.layout import build_layout, with_confirmed_health
from kcli.reassignments.rules.broker_health import refill_copies
from kcli.reassignments.rules.entries import is_unfinished
from kcli.reassignments.rules.partition_status import future_replica_sizes, partitions_of
from kcli.reassignments.runs import policy, render_runs
from kcli.reassignments.runs.decisions.next_batch import BROKER_TIMEOUT_MS
from kcli.reassignments.runs.decisions.status import ClusterReading, Status, StatusMeter
from kcli.reassignments.runs.output import ProgressBar
from kcli.reassignments.throttles import cluster_throttles
from kcli.reassignments.throttles.release_rule import ClusterThrottles
from kcli.text.units import count_of

POLL_S = 0.5
STATUS_POLL_S = 2.0
# A run on another machine starts its next batch within about this many polls.
QUIET_POLLS = 3


def _read(admin: Admin, cluster: Cluster, moves: Sequence[Reassignment], *, only_moves: bool) -> ClusterReading:
    """Read the whole cluster, or only the partitions and brokers of `moves`. A silent broker counts as down."""
    moving = {move.topic_partition: move for move in moves}
    alive = {broker.id for broker in cluster.brokers}
    partitions = partitions_of(admin.describe_topics(sorted({move.topic for move in moves}) if only_moves else None))
    if only_moves:
        partitions = {partition: partitions[partition] for partition in moving.keys() & partitions.keys()}
        alive &= {broker for move in moves for broker in move.replicas}
    elif refill_copies(partitions, moves, alive):  # these may be the new replicas of moves that have just begun
        moving |= {move.topic_partition: move for move in admin.list_partition_reassignments()}
    results = admin.describe_log_dirs(alive, partitions=dict.fromkeys(alive, moving.keys()) if only_moves else None)
    failures = {broker: result for broker, result in results.items() if isinstance(result, Failure)}
    silent = {broker for broker, failure in failures.items() if queries.is_transient(failure)}
    rejected = {broker: failures[broker] for broker in failures.keys() - silent}
    require_all({broker: failure for broker, failure in rejected.items() if not is_not_offered(admin, failure)})
    configs, unresponsive = cluster_throttles.read_throttles(
        admin, alive - silent, {tp.topic for tp in (*partitions, *moving)}
    )
    silent |= unresponsive
    log_dirs = dict(successes(results))
    layout = build_layout([broker for broker in cluster.brokers if broker.id in alive - silent], partitions, log_dirs)
    return ClusterReading(monotonic_ms(), layout, partitions, log_dirs, moving, configs, frozenset(silent))


class StatusWatch:
    """Reads the status of the whole cluster, with the journal of this machine.

    current    the last status
    throttles  the throttles as of that status
    """

    def __init__(self, admin: Admin, *, ignore_cordons: bool = False) -> None:
        self._admin = admin
        self._meter = StatusMeter(ignore_cordons=ignore_cordons)
        self.current = self._read_status()

    def refresh(self) -> None:
        self._admin.pause(STATUS_POLL_S)
        self.current = self._read_status()

    def wait_while(self, is_busy: Callable[[Status], bool], timeout_s: float | None = None) -> None:
        """Wait until the cluster has not been busy for some polls, or until the timeout.

        Without a timeout, the wait ends when no run has been active, and nothing copied, for the broker timeout.
        """
        polling = Polling(BROKER_TIMEOUT_MS / 1000 if timeout_s is None else timeout_s, STATUS_POLL_S)
        quiet_polls = 0 if is_busy(self.current) else QUIET_POLLS
        with ProgressBar() as bar:
            while quiet_polls < QUIET_POLLS and not polling.has_timed_out():
                refills = [broker.refill for broker in self.current.brokers]
                if progress := next(filter(None, (self.current.progress, *refills)), None):
                    bar.update(progress, monotonic_ms())
                try:
                    self.refresh()
                except Failure as failure:
                    if not queries.is_transient(failure) or polling.has_timed_out():
                        raise
                    continue
                quiet_polls = 0 if is_busy(self.current) else quiet_polls + 1
                if timeout_s is None and (self.current.may_advance or self.current.is_running):
                    polling = Polling(BROKER_TIMEOUT_MS / 1000, STATUS_POLL_S)

    def _read_status(self) -> Status:
        admin = self._admin
        moves = admin.list_partition_reassignments()
        cluster = admin.describe_cluster()
        reading = _read(admin, cluster, moves, only_moves=False)
        entries = journal.recent_entries(cluster.id)
        running = [entry for entry in entries if live_entry.is_running(entry.id)]
        interrupted = [entry for entry in entries[:1] if entry.outcome in (None, "interrupted")]
        directories = [directory for described in reading.log_dirs.values() for directory in described or ()]
        drains = policy.drain_entries(cluster.id)
        reading = reading._replace(
            layout=policy.with_maintenance(with_confirmed_health(admin, reading.layout), cluster.id),
            run=next(iter(running or filter(is_unfinished, interrupted)), None),
            is_running=bool(running),
            drains=frozenset(broker for broker in drains if drains[broker][-1].outcome != "done"),
            has_hidden_topics=has_hidden_topics(admin, directories, {topic for topic, _ in reading.partitions}),
        )
        relocating = future_replica_sizes(reading.log_dirs)
        self.throttles = ClusterThrottles(
            reading.configs, reading.layout.brokers, moves, relocating, reading.partitions
        )
        return self._meter.status(reading)


class MovesProgress:
    """Measures the progress of some reassignments over repeated calls. A move that disappears counts as done.

    partitions  a plan's partitions, which count as done unless they are moving
    """

    def __init__(self, admin: Admin, partitions: Collection[TopicPartition] = ()) -> None:
        self._admin = admin
        self._meter = StatusMeter(partitions)

    def measure(self, moves: Sequence[Reassignment]) -> tuple[ClusterReading, Status]:
        with self._admin.within(queries.QUERY_TIMEOUT_MS):
            reading = _read(self._admin, self._admin.describe_cluster(), moves, only_moves=True)
        return reading, self._meter.status(reading)

    def update(self, bar: ProgressBar, moves: Sequence[Reassignment]) -> None:
        """Measure and show the progress, if the bar is due for an update."""
        now_ms = monotonic_ms()
        if moves and bar.is_line_due(now_ms):
            progress = self._progress(moves)
            if isinstance(progress, str):
                bar.update_text(progress, now_ms)
            else:
                bar.update(progress, now_ms)

    def describe(self, moves: Sequence[Reassignment]) -> str:
        progress = self._progress(moves)
        return progress if isinstance(progress, str) else render_runs.progress(progress)

    def _progress(self, moves: Sequence[Reassignment]) -> PlanProgress | str:
        """Return the progress, or why there is none. Reading sizes takes more permissions than listing moves."""
        unknown = f"{count_of(len(moves), 'partition')} moving; the bytes are unknown"
        try:
            _, current = self.measure(moves)
        except Failure as failure:
            return f"{unknown}: {failure.message}"
        if current.obstacles:
            return render_runs.blocked(current.obstacles)
        return current.progress or f"{unknown}: No leader reports the size of a moving partition."
