"""--verify and --list: how far reassignments have progressed."""

import math
import time
from collections.abc import Sequence
from typing import NamedTuple

from kcli.client.admin import Admin
from kcli.client.model import Reassignment, TopicPartition
from kcli.client.model.moves import CopyProgress, DirectoryMoveStatus, MoveStatus, ReassignmentPlan
from kcli.commands.reassign_partitions.progress import MovesProgress
from kcli.errors import FAILED, SUCCESS
from kcli.polling import Polling
from kcli.printing import print_message, print_result
from kcli.reassignments import queries, render
from kcli.reassignments.plans.partition_status import (
    leaders_by_partition,
    log_dir_statuses,
    partition_statuses,
    replicas_by_partition,
)
from kcli.reassignments.runs import render_runs
from kcli.reassignments.runs.output import ProgressBar
from kcli.reassignments.runs.run import monotonic_ms
from kcli.reassignments.runs.throttles import ClearedThrottles, clear_throttles, find_throttles, warn_of_throttles
from kcli.report import Report
from kcli.text.units import count_of

IN_PROGRESS = 2  # the exit code of --strict
POLL_S = 0.5


class VerifyOptions(NamedTuple):
    """The options of --verify.

    strict      the exit code says: 0 done, 1 failed, 2 in progress
    wait        wait until nothing of the plan is in progress any more
    timeout_ms  how long to wait; None: without a limit
    """

    preserve_throttles: bool = False
    strict: bool = False
    wait: bool = False
    timeout_ms: int | None = None
    dry_run: bool = False


class PlanStatus(NamedTuple):
    """The status of the partitions and log directories in a plan, and all reassignments of the cluster."""

    partitions: tuple[MoveStatus, ...]
    replicas: tuple[DirectoryMoveStatus, ...]
    moves: tuple[Reassignment, ...]

    @property
    def is_moving(self) -> bool:
        return any(status.moving for status in self.partitions) or any(status.moving for status in self.replicas)

    @property
    def is_done(self) -> bool:
        return all(status.done for status in self.partitions) and all(
            status.state == "completed" for status in self.replicas
        )


def verify(admin: Admin, plan: ReassignmentPlan, options: VerifyOptions) -> Report:
    """Show the status of a plan; clear the throttles if no reassignment of the cluster is in progress any more."""
    status = _wait(admin, plan, options.timeout_ms) if options.wait else _status(admin, plan)
    print_result(render.verified(status.partitions, status.replicas), nl=False, text_only=True)
    progress = _copy_progress(admin, plan, status) if status.is_moving else None
    cleared = ClearedThrottles()
    advice = None
    if not status.moves and all(replica.settled for replica in status.replicas) and not options.preserve_throttles:
        if options.dry_run:
            advice = _planned_clearing(admin, plan)
        else:
            cleared = clear_throttles(admin, plan)
            warn_of_throttles(admin, cleared.places)
    data = {
        "action": "verify",
        "state": "done" if status.is_done else "in progress" if status.is_moving else "failed",
        "partitions": list(map(render.status_data, status.partitions)),
        "replicas": list(map(render.log_dir_status_data, status.replicas)),
        "progress": progress._asdict() if progress else None,
        "clearedThrottles": cleared.data,
    }
    exit_code = SUCCESS if status.is_done or not options.strict else IN_PROGRESS if status.is_moving else FAILED
    missing = [
        TopicPartition(partition.topic, partition.partition)
        for partition in status.partitions
        if not partition.replicas
    ]
    return Report(
        "", data, (*render.missing_partitions(missing), *cleared.remaining), exit_code=exit_code, advice=advice
    )


def _planned_clearing(admin: Admin, plan: ReassignmentPlan) -> str | None:
    leftover = find_throttles(admin)
    plan_topics = {target.topic for target in plan.targets}
    places = leftover._replace(topics=tuple(topic for topic in leftover.topics if topic in plan_topics))
    return "\n".join(f"Would {change}." for change in render.planned_releases(places)) or None


def list_reassignments(admin: Admin, *, controllers: bool, watch: bool) -> Report:
    """List the running reassignments. `controllers` says whether `admin` is connected to controllers."""
    moves = admin.list_partition_reassignments()
    print_result(render.listed(moves), nl=False, text_only=True)
    progress = MovesProgress(admin)
    with ProgressBar(is_requested=True) as bar:
        if moves and bar.is_terminal and not (watch or controllers):
            measured = progress.measure(moves, monotonic_ms())
            print_message(render_runs.progress(measured) if measured else _unknown_progress(progress, moves))
        while watch and moves:
            _show_progress(bar, progress, () if controllers else moves)
            time.sleep(POLL_S)
            previous_moves = moves
            moves = admin.list_partition_reassignments()
            if moves != previous_moves:
                print_result(render.listed(moves), nl=False, text_only=True)
    if not moves and not controllers:
        warn_of_throttles(admin)
    return Report("", {"action": "list", "reassignments": list(map(render.reassignment_data, moves))})


def _status(admin: Admin, plan: ReassignmentPlan) -> PlanStatus:
    moves = admin.list_partition_reassignments()
    moves_by_partition = {move.topic_partition: move for move in moves}
    topics = sorted({target.topic for target in plan.targets if target.topic_partition not in moves_by_partition})
    replicas = replicas_by_partition(admin.describe_topics(topics)) if topics else {}
    log_dirs = queries.describe_log_dirs(admin, {broker for _, _, broker in plan.directories})
    return PlanStatus(
        partition_statuses(plan.targets, moves_by_partition, replicas),
        log_dir_statuses(plan.directories, log_dirs),
        moves,
    )


def _wait(admin: Admin, plan: ReassignmentPlan, timeout_ms: int | None) -> PlanStatus:
    polling = Polling(math.inf if timeout_ms is None else timeout_ms / 1000, POLL_S)
    partitions = {target.topic_partition for target in plan.targets}
    progress = MovesProgress(admin, partitions)
    with ProgressBar() as bar:
        while (status := _status(admin, plan)).is_moving:
            _show_progress(bar, progress, [move for move in status.moves if move.topic_partition in partitions])
            if not polling.pause():
                break
    return status


def _show_progress(bar: ProgressBar, progress: MovesProgress, moves: Sequence[Reassignment]) -> None:
    now_ms = monotonic_ms()
    if not (moves and bar.is_line_due(now_ms)):
        return
    if measured := progress.measure(moves, now_ms):
        bar.update(measured, now_ms)
    else:
        bar.update_text(_unknown_progress(progress, moves), now_ms)


def _unknown_progress(progress: MovesProgress, moves: Sequence[Reassignment]) -> str:
    return f"{count_of(len(moves), 'partition')} moving; the bytes are unknown: {progress.problem}"


def _copy_progress(admin: Admin, plan: ReassignmentPlan, status: PlanStatus) -> CopyProgress:
    """Return how much data the plan's reassignments have copied."""
    partitions = {target.topic_partition for target in plan.targets}
    moves = [move for move in status.moves if move.topic_partition in partitions]
    topics = admin.describe_topics(sorted({move.topic for move in moves})) if moves else ()
    return queries.measure_copies(admin, moves, leaders_by_partition(topics))
