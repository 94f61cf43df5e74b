"""Runs the steps of a search, and shows its progress."""

import time

from kcli.perf.disk_use import ANNOUNCED_BYTES, RECORD_FRAME_BYTES, TYPICAL_RATE, describe_size
from kcli.perf.max_rate import processes, render
from kcli.perf.max_rate.clients import Workload
from kcli.perf.max_rate.model import Goal, Measurement, Step, StepPlan
from kcli.perf.max_rate.topic import SearchTopic
from kcli.perf.progress import ProgressBar
from kcli.printing import print_message
from kcli.text.units import format_bar, format_size

BAR_WIDTH = 20
# Roughly this many steps of a search write at nearly the highest rate.
FAST_STEPS = 10


class StepRunner:
    """Runs the fixed-rate benchmark steps of `kcli perf max`, and shows progress and warnings on `line`."""

    def __init__(self, workload: Workload, topic: SearchTopic, line: ProgressBar) -> None:
        self._workload = workload
        self._topic = topic
        self._line = line
        self.record_bytes = workload.record_bytes + RECORD_FRAME_BYTES

    def measure(self, plan: StepPlan) -> Measurement:
        """Run one fixed-rate benchmark step once the brokers have disk space for it, and return its measurements.

        Raises Failure.
        """
        topic = self._topic
        size = plan.records * self.record_bytes
        self._announce("The next step writes up to", size)
        topic.refresh_brokers()
        topic.make_room(size, lambda: self._line.show("Waiting for the brokers to free disk space"))
        rest_end_s = time.monotonic() + plan.rest_ms / 1000
        while (remaining_s := rest_end_s - time.monotonic()) > 0:
            self._show("Waiting for the quota to recover", plan.rest_ms - remaining_s * 1000, plan.rest_ms)
            time.sleep(min(remaining_s, processes.TICK_S))
        return processes.measure(
            self._workload,
            topic.name,
            topic.partitions,
            plan,
            notice=self._line.warn,
            on_progress=lambda elapsed_ms: self._show(render.plan_text(plan), elapsed_ms, plan.writing_ms),
        )

    def report(self, step: Step) -> None:
        print_message(render.step_line(step))

    def announce_search(self, goal: Goal) -> None:
        """Print an estimate of how much data the whole `kcli perf max` benchmark will write."""
        bytes_per_s = min(goal.max_rate * self.record_bytes, TYPICAL_RATE)
        size = bytes_per_s * (goal.confirm_ms + FAST_STEPS * goal.step_ms) / 1000
        self._announce(f"If it reaches {format_size(int(bytes_per_s))}/s, the search writes about", size)

    def _announce(self, beginning: str, size: float) -> None:
        replicated = size * self._topic.replication_factor
        if replicated > ANNOUNCED_BYTES:
            print_message(f"{beginning} {describe_size(size, replicated)}.")

    def _show(self, text: str, elapsed_ms: float, total_ms: float) -> None:
        if self._line.is_due():
            self._line.show(f"{format_bar(int(min(elapsed_ms, total_ms)), int(total_ms), BAR_WIDTH)} {text}")
