"""Runs a step: starts a process for each of its clients, lets all begin at once, and collects their reports.

Each step has new connections, and its consumers begin at the end of the topic. So it inherits no backlog.
"""

import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING

from kcli.client.pipeline.network import Network
from kcli.client.pipeline.stop_signals import DeferredStop
from kcli.errors import Failure
from kcli.perf.child_processes import ChildProcesses, readable
from kcli.perf.max_rate.clients import DRAIN_MS, WaitForStart, Workload, consume, produce
from kcli.perf.max_rate.model import Measurement, StepPlan
from kcli.perf.max_rate.plan.timeline import ConsumerReport, ProducerReport, join_reports
from kcli.perf.producer_run import wait_for_topics
from kcli.perf.workers import load_libraries, warn_of_interpreted_kernels

if TYPE_CHECKING:
    from kcli.system.process_start import Pipe

TICK_S = 0.2

ClientReport = ProducerReport | ConsumerReport
Client = Callable[[Network, Workload, str, StepPlan, WaitForStart, DeferredStop], ClientReport]


def measure(
    workload: Workload,
    topic: str,
    partitions: int,
    plan: StepPlan,
    *,
    notice: Callable[[str], None],
    on_progress: Callable[[float], None],
) -> Measurement:
    """Run one fixed-rate benchmark step in producer and consumer processes, and return its measurements.

    Each consumer group has one consumer per producer. `on_progress` receives the elapsed ms. Raises Failure.
    """
    members = range(min(plan.producers, partitions))
    clients: list[Client] = [partial(produce, number=number) for number in range(plan.producers)]
    clients += [partial(consume, group=group, member=member) for group in range(workload.groups) for member in members]
    warn_of_interpreted_kernels()
    load_libraries()  # once for all steps, if the processes are forked
    with ChildProcesses("Use fewer --producers or --groups.") as children:
        children.start([partial(_run_child, client, workload, topic, plan) for client in clients])
        reports = _collect(children, plan, notice, on_progress)
    return join_reports(
        [report for report in reports if isinstance(report, ProducerReport)],
        [report for report in reports if isinstance(report, ConsumerReport)],
    )


def _collect(
    children: ChildProcesses,
    plan: StepPlan,
    notice: Callable[[str], None],
    on_progress: Callable[[float], None],
) -> list[ClientReport]:
    reports: dict[Pipe, ClientReport] = {}
    ready_count = 0
    start_ms = None
    is_stopping = False
    while running := [pipe for pipe in children.pipes if pipe not in reports]:
        for pipe in readable(running, TICK_S):
            try:
                kind, content = pipe.recv()
            except (EOFError, OSError) as error:
                raise Failure("A process of the measurement ended unexpectedly") from error
            if kind == "failure":
                raise Failure(*content)
            if kind == "notice":
                notice(content)
            elif kind == "done":
                reports[pipe] = content
            else:
                ready_count += 1
        if start_ms is None and ready_count == len(children.pipes):
            start_ms = time.monotonic() * 1000
            for pipe in children.pipes:
                # If its process has ended, the next read reports that.
                with suppress(OSError):
                    pipe.send(start_ms)
        elapsed_ms = 0.0 if start_ms is None else time.monotonic() * 1000 - start_ms
        on_progress(elapsed_ms)
        is_overdue = elapsed_ms > plan.writing_ms + plan.patience_ms + DRAIN_MS
        if not is_stopping and (is_overdue or any(map(_decides_the_step, reports.values()))):
            is_stopping = True
            children.stop()
    return [*reports.values()]


def _decides_the_step(report: ClientReport) -> bool:
    return report.is_throttled or (isinstance(report, ProducerReport) and not report.is_complete)


def _run_child(client: Client, workload: Workload, topic: str, plan: StepPlan, pipe: Pipe) -> None:
    def wait_for_start() -> float:
        pipe.send(("ready", None))
        return float(pipe.recv())

    def notice(text: str) -> None:
        # The step's result line already reports throttling.
        if not network.throttled:
            pipe.send(("notice", text))

    load_libraries()
    try:
        with Network(workload.connection, notice=notice) as network:
            network.start()
            wait_for_topics(network, [topic])
            # The parent's signal must not interrupt the report.
            with DeferredStop(network.wake) as stop:
                pipe.send(("done", client(network, workload, topic, plan, wait_for_start, stop)))
    except Failure as failure:
        pipe.send(("failure", (failure.message, failure.advice)))
