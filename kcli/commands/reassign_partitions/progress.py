"""Measures the progress of ongoing reassignments, including those of other tools, for `list` and `verify`."""

from collections.abc import Collection, Sequence

from kcli.client.admin import Admin
from kcli.client.model import Reassignment, TopicPartition
from kcli.client.model.moves import PlanProgress
from kcli.client.model.results import require_all
from kcli.clock import monotonic_ms
from kcli.errors import Failure
from kcli.reassignments import queries
from kcli.reassignments.rules.copies import Copy
from kcli.reassignments.rules.partition_status import leaders_by_partition
from kcli.reassignments.runs import render_runs, throttles
from kcli.reassignments.runs.decisions.progress import ProgressMeter, sizes_at
from kcli.reassignments.runs.output import ProgressBar
from kcli.reassignments.throttles import throttle_claims
from kcli.text.units import count_of

POLL_S = 0.5


class MovesProgress:
    """Measures the progress of reassignments over repeated calls. A move that disappears between calls counts as done.

    partitions  a plan's partitions, which count as done unless they are moving
    """

    def __init__(self, admin: Admin, partitions: Collection[TopicPartition] = ()) -> None:
        self._admin = admin
        self._partitions = {*partitions}
        self._meter = ProgressMeter(())
        self.problem: str | None = None

    def measure(self, moves: Sequence[Reassignment], now_ms: int) -> PlanProgress | None:
        """Return the progress of `moves`, or None if their sizes cannot be read, with the reason in `problem`.

        Reading sizes takes more permissions than listing moves.
        """
        try:
            with self._admin.within(queries.QUERY_TIMEOUT_MS):
                return self._measure(moves, now_ms)
        except Failure as failure:
            self.problem = failure.message
            return None

    def describe(self, moves: Sequence[Reassignment]) -> str:
        """Measure the progress, and return it as a sentence."""
        measured = self.measure(moves, monotonic_ms())
        return render_runs.progress(measured) if measured else self._unknown_progress(moves)

    def update(self, bar: ProgressBar, moves: Sequence[Reassignment]) -> None:
        """Measure and show the progress, if the bar is due for an update."""
        now_ms = monotonic_ms()
        if not (moves and bar.is_line_due(now_ms)):
            return
        if measured := self.measure(moves, now_ms):
            bar.update(measured, now_ms)
        else:
            bar.update_text(self._unknown_progress(moves), now_ms)

    def _unknown_progress(self, moves: Sequence[Reassignment]) -> str:
        return f"{count_of(len(moves), 'partition')} moving; the bytes are unknown: {self.problem}"

    def _measure(self, moves: Sequence[Reassignment], now_ms: int) -> PlanProgress | None:
        admin = self._admin
        topics = sorted({move.topic for move in moves})
        leaders = leaders_by_partition(admin.describe_topics(topics))
        copies = [
            Copy(move.topic_partition, leaders.get(move.topic_partition), frozenset(move.adding)) for move in moves
        ]
        moving = {move.topic_partition for move in moves}
        alive = {broker.id for broker in admin.describe_cluster().brokers}
        brokers = alive.intersection(broker for move in moves for broker in move.replicas)
        log_dirs = admin.describe_log_dirs(brokers, partitions=dict.fromkeys(brokers, moving))
        sizes = sizes_at(require_all(log_dirs), now_ms)
        self._partitions |= moving
        self._meter.record(copies, self._partitions - moving, sizes)
        if not self._meter.copies:
            self.problem = "No leader reports the size of a moving partition."
            return None
        configs, _ = throttles.read_throttles(admin, brokers, topics)
        rate = throttle_claims.lowest_rate(throttle_claims.claims_of_listed_moves(moves, configs))
        return self._meter.progress(rate)._replace(of_partitions=len(self._partitions))
