"""Runs the checks of kcli doctor while the monitor runs: every minute, and as soon as something has changed."""

import threading
import time
from collections import deque
from collections.abc import Callable, Mapping

from kcli.doctor import plan, render
from kcli.doctor.model import NO_EARLIER_SNAPSHOTS, DiskSpace, EarlierSnapshots, Snapshot
from kcli.doctor.plan import capacity
from kcli.errors import Failure
from kcli.monitor.resets import Resets
from kcli.monitor.state import DoctorResult

INTERVAL_S = 60
MIN_INTERVAL_S = 10
COMPARE_AFTER_MS = 300_000  # the minimum age of a snapshot to compare with: any active group has committed since
DISK_SPACE_INTERVAL_MS = 600_000  # between two measurements that are kept


def run_checks(snapshot: Snapshot) -> DoctorResult:
    return DoctorResult(snapshot.now_ms, plan.run_checks(snapshot, plan.DEFAULT_CHECKS), render.unknown(snapshot))


class SnapshotMemory:
    """Keeps earlier cluster snapshots and disk usage samples, so that doctor checks can detect trends.

    Only a few snapshots are kept, since each takes megabytes.
    """

    def __init__(self) -> None:
        self._previous: Snapshot | None = None
        self._older: tuple[Snapshot, ...] = ()
        self._disk_space: deque[tuple[int, Mapping[capacity.LogDirectoryKey, DiskSpace]]] = deque()

    def earlier_snapshots(self, now_ms: int, resets: Resets) -> EarlierSnapshots:
        older = next((snapshot for snapshot in self._older if now_ms - snapshot.seen_ms >= COMPARE_AFTER_MS), None)
        if older and older.groups:
            # The offsets that a group had before its reset say nothing about its progress.
            reset_groups = resets.since(older.seen_ms)
            older = older._replace(groups=tuple(group for group in older.groups if group.group not in reset_groups))
        return EarlierSnapshots(self._previous, older, self._disk_space[0][1] if self._disk_space else {})

    def add(self, snapshot: Snapshot) -> None:
        snapshot = snapshot._replace(earlier=NO_EARLIER_SNAPSHOTS)
        now_ms = snapshot.seen_ms
        if snapshot.cluster:  # a snapshot of an unreachable cluster is useless for comparison
            self._previous = snapshot
        if not self._older or now_ms - self._older[0].seen_ms >= COMPARE_AFTER_MS:
            self._older = (snapshot, *self._older[:1])
        if snapshot.directories and (
            not self._disk_space or now_ms - self._disk_space[-1][0] >= DISK_SPACE_INTERVAL_MS
        ):
            self._disk_space.append((now_ms, capacity.measure_disk_space(snapshot)))
        while len(self._disk_space) > 1 and now_ms - self._disk_space[1][0] >= capacity.FORECAST_MS:
            self._disk_space.popleft()


class DoctorLoop:
    """Runs the checks of kcli doctor repeatedly, in a dedicated thread.

    result    the last run's result, replaced atomically; None until a run ends, and again once it is outdated
    snapshot  the last snapshot in which a broker responded
    error     why the last run failed; None if it succeeded
    resets    the offset resets that polling has detected, replaced atomically
    """

    def __init__(self, take_snapshot: Callable[[EarlierSnapshots], Snapshot]) -> None:
        self.result: DoctorResult | None = None
        self.snapshot: Snapshot | None = None
        self.error: Failure | None = None
        self.resets = Resets()
        self._take_snapshot = take_snapshot
        self._memory = SnapshotMemory()
        self._discard_count = 0
        self._result_lock = threading.Lock()
        self._run_requested = threading.Event()
        self._is_urgent = threading.Event()
        self._stopped = threading.Event()

    def run(self, on_snapshot: Callable[[Snapshot], None] | None = None) -> None:
        """Run the checks until `stop`. `on_snapshot` is called with each snapshot, before its findings are shown."""
        while not self._stopped.is_set():
            self._run_requested.clear()
            self._is_urgent.clear()
            self.run_once(on_snapshot)
            if not self._stopped.is_set() and not self._is_urgent.wait(MIN_INTERVAL_S):
                self._run_requested.wait(INTERVAL_S - MIN_INTERVAL_S)

    def run_once(self, on_snapshot: Callable[[Snapshot], None] | None = None) -> None:
        memory = self._memory
        discard_count = self._discard_count
        try:
            snapshot = self._take_snapshot(memory.earlier_snapshots(time.monotonic_ns() // 1_000_000, self.resets))
        except Failure as failure:  # the brokers went down between two requests: the next run reports why
            with self._result_lock:
                self.result = self.result and self.result._replace(unknown=(f"{failure}",))
            self.error = failure
            return
        if on_snapshot:
            on_snapshot(snapshot)
        if memory is not self._memory:  # the snapshot may be of the previous cluster
            return
        self.error = None
        result = run_checks(snapshot)
        self.snapshot = snapshot if snapshot.cluster else self.snapshot
        memory.add(snapshot)
        with self._result_lock:
            if discard_count == self._discard_count:
                self.result = result

    def discard_findings(self) -> None:
        """Withdraw the findings, and those of a run in progress, because they are outdated. Rerun the checks now."""
        with self._result_lock:
            self._discard_count += 1
            self.result = None
        self.run_now()

    def start_over(self) -> None:
        """Discard all snapshots and findings, because the cluster was replaced, and rerun the checks soon."""
        self._memory = SnapshotMemory()
        self.result = self.snapshot = self.error = None
        self.resets = Resets()
        self.run_soon()

    def run_soon(self) -> None:
        """Run the checks without waiting for the interval, because something has changed."""
        self._run_requested.set()

    def run_now(self) -> None:
        """Run the checks without any pause, because the user may be looking at findings that have ended."""
        self._is_urgent.set()
        self._run_requested.set()

    def stop(self) -> None:
        self._stopped.set()
        self.run_now()
