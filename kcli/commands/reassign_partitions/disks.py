"""kcli reassign drain BROKER:DIRECTORY and balance --disks: plans that move replicas within their brokers."""

import math
from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.moves import ANY, NO_CORDONS, Cordons, LogDirectory, ReassignmentPlan, TargetReplicas
from kcli.commands.reassign_partitions.plan_input import moves_in_progress
from kcli.commands.reassign_partitions.planning import (
    PlanOptions,
    read_cluster,
    with_inherited_throttle,
    write_and_execute,
)
from kcli.errors import Failure, UsageError
from kcli.reassignments.model import ClusterLayout
from kcli.reassignments.planner.balance_scope import BalanceScope
from kcli.reassignments.planner.disks import DiskMove, balance_directories, drain_directories
from kcli.reassignments.planner.effects import full_disk_warnings
from kcli.reassignments.planner.obstacles import left_out_brokers
from kcli.reassignments.rules.copies import Copy, copy_seconds, throttle_warnings
from kcli.reassignments.rules.disk_order import DiskSpace, disk_spaces, order_by_disks
from kcli.reassignments.rules.partition_status import replica_sizes
from kcli.reassignments.runs.apply_options import Task
from kcli.reassignments.runs.throttle_preview import preview_throttle
from kcli.reassignments.throttles.throttle_use import ThrottleUse
from kcli.report import Report
from kcli.text.tables import table_text
from kcli.text.units import count_of, format_duration, format_size

HEADINGS = ("BROKER", "DIRECTORY", "REPLICAS", "SIZE", "CAPACITY", "FULL")
SNAPSHOT_ADVICE = "Use a snapshot from 'kcli reassign snapshot', which includes them."


class DirectoryChange(NamedTuple):
    """A log directory's replica count, replica bytes and disk space, before and after a reassignment plan."""

    broker: int
    path: str
    replicas: tuple[int, int]
    size: tuple[int, int]
    capacity: int | None
    spaces: tuple[DiskSpace, ...]  # empty if the broker does not report them


def drain_disks(admin: Admin | None, paths_by_broker: Cordons, plan_options: PlanOptions) -> Report:
    cluster, log_dirs = _read_directories(admin, plan_options)
    if missing := paths_by_broker.keys() - log_dirs.keys():
        raise Failure(
            f"The log directories of broker {min(missing)} are unknown", "To see the brokers:", command=("brokers",)
        )
    if admin is None:
        _check_snapshot(cluster, paths_by_broker)
    moves = [
        move
        for broker, paths in paths_by_broker.items()
        for move in drain_directories(broker, log_dirs[broker], paths, cluster.layout.policy)
    ]
    names = ", ".join(f"{broker}:{path}" for broker, paths in paths_by_broker.items() for path in paths)
    shown = {broker: log_dirs[broker] for broker in paths_by_broker}
    return _show_and_execute(
        admin,
        action="drain",
        title=f"Drain {names}",
        cluster=cluster,
        log_dirs=shown,
        moves=moves,
        plan_options=plan_options,
        cordons=paths_by_broker,
    )


def balance_disks(admin: Admin | None, scope: BalanceScope, plan_options: PlanOptions) -> Report:
    cluster, log_dirs = _read_directories(admin, plan_options)
    if not log_dirs:
        raise Failure("No broker has reported its log directories", SNAPSHOT_ADVICE if admin is None else None)
    if admin is None:
        _check_snapshot(cluster, log_dirs)
    layout = scope.restrict(cluster.layout)
    max_bytes = math.inf if scope.max_bytes is None else scope.max_bytes
    healthy = {broker: directories for broker, directories in log_dirs.items() if broker not in layout.unhealthy}
    moves = balance_directories(healthy, scope.topics(layout), max_bytes, layout.policy)
    shown = {broker: directories for broker, directories in log_dirs.items() if len(directories) > 1}
    notes = [*left_out_brokers(layout)]
    return _show_and_execute(
        admin,
        action="balance",
        title="Balance disks",
        cluster=cluster,
        log_dirs=shown,
        moves=moves,
        plan_options=plan_options,
        notes=notes,
    )


def _read_directories(
    admin: Admin | None, plan_options: PlanOptions
) -> tuple[ClusterLayout, dict[int, tuple[LogDirectory, ...]]]:
    if plan_options.add_brokers:
        raise UsageError(
            "--add-brokers cannot be used for moves between log directories", "These moves stay within one broker."
        )
    cluster, _, moves = read_cluster(admin, plan_options)
    if admin and moves:
        raise moves_in_progress(admin, moves)
    return cluster, {broker: directories for broker, directories in cluster.layout.log_dirs.items() if directories}


def _check_snapshot(cluster: ClusterLayout, brokers: Iterable[int]) -> None:
    """Reject a snapshot that lacks the log directories or the sizes of these brokers' replicas."""
    log_dirs = {broker: cluster.layout.log_dirs[broker] or () for broker in brokers}
    stored = replica_sizes(log_dirs)
    # The replicas in an offline directory are listed nowhere.
    online = {
        broker for broker, directories in log_dirs.items() if not any(directory.error_code for directory in directories)
    }
    complete = {broker for broker in online if len(log_dirs[broker]) > 1}
    for partition, replicas in cluster.layout.partitions.items():
        for broker in complete.intersection(replicas):
            if (*partition, broker) not in stored or partition not in cluster.layout.sizes:
                field = "directories" if (*partition, broker) not in stored else "bytes"
                message = f"The snapshot has no '{field}' for {partition}, which is on broker {broker}"
                raise Failure(message, SNAPSHOT_ADVICE)


def _show_and_execute(
    admin: Admin | None,
    action: str,
    title: str,
    cluster: ClusterLayout,
    log_dirs: Mapping[int, Sequence[LogDirectory]],
    moves: Sequence[DiskMove],
    plan_options: PlanOptions,
    cordons: Cordons = NO_CORDONS,
    notes: Sequence[str] = (),
) -> Report:
    # A log that is not among its partition's replicas is about to be deleted.
    moves = [move for move in moves if move.broker in cluster.layout.partitions.get(move.topic_partition, ())]
    destinations = defaultdict[TopicPartition, dict[int, str]](dict)
    for move in moves:
        destinations[move.topic_partition][move.broker] = move.destination
    previous = {partition: cluster.layout.partitions[partition] for partition in destinations}
    targets = tuple(
        TargetReplicas(*partition, replicas, tuple(destinations[partition].get(broker, ANY) for broker in replicas))
        for partition, replicas in previous.items()
    )
    order = order_by_disks(
        targets, previous, cluster.layout.sizes, cluster.layout.log_dirs, cluster.layout.policy.max_disk
    )
    order.check(cluster.layout.policy.max_disk)
    changes = _directory_changes(log_dirs, moves)
    rates = cluster.layout.rates
    plan = ReassignmentPlan(order.targets, cluster.cluster_id, previous, cordons).for_topics(cluster.topic_ids)
    plan_options = with_inherited_throttle(admin, plan, plan_options)
    apply_options = plan_options.apply_options
    copies = [
        Copy(
            topic_partition=move.topic_partition,
            leader=None,
            destinations=frozenset(),
            followers=0,
            size=move.size,
            write_rate=rates.get(move.topic_partition, 0),
            relocating=frozenset({move.broker}),
        )
        for move in moves
    ]
    use = ThrottleUse(relocating=frozenset(move.broker for move in moves))
    throttling = preview_throttle(admin, copies, use, destinations, apply_options)
    rate = None if throttling.lower_rate else apply_options.fixed_rate
    costs = _costs(copies, rate, apply_options.pace.moves_per_broker)
    plan_options.show(_preview_text(title, costs, changes))
    spaces = {(change.broker, change.path): change.spaces[-1] for change in changes if change.spaces}
    warnings = [*full_disk_warnings(spaces, cluster.layout.policy.max_disk)]
    # An executed plan prints its own warnings, with the current write rates.
    if apply_options.fixed_rate and not plan_options.is_carried_out:
        warnings += throttle_warnings(copies, apply_options.fixed_rate)
    for line in (*notes, *throttling.sentences, *(f"Warning: {warning}" for warning in warnings)):
        plan_options.show(f"\n{line}\n")
    data = {
        "action": action,
        "directories": [_change_data(change) for change in changes],
        "notes": [*notes, *throttling.lower_rate],
        "warnings": warnings,
    }
    return write_and_execute(admin, plan, data, plan_options, Task(planner=action))


def _directory_changes(
    log_dirs: Mapping[int, Sequence[LogDirectory]], moves: Iterable[DiskMove]
) -> list[DirectoryChange]:
    added_replicas = Counter[tuple[int, str]]()
    added_bytes = Counter[tuple[int, str]]()
    for move in moves:
        for path, sign in ((move.source, -1), (move.destination, 1)):
            added_replicas[move.broker, path] += sign
            added_bytes[move.broker, path] += sign * move.size
    spaces = disk_spaces({broker: tuple(directories) for broker, directories in log_dirs.items()})
    changes = []
    for broker, directories in sorted(log_dirs.items()):
        for directory in (directory for directory in directories if not directory.error_code):
            key = (broker, directory.path)
            count = sum(not replica.future for replica in directory.replicas)
            size = sum(replica.size for replica in directory.replicas if not replica.future)
            space = spaces.get(key)
            change = DirectoryChange(
                *key,
                replicas=(count, count + added_replicas[key]),
                size=(size, size + added_bytes[key]),
                capacity=directory.total_bytes if directory.total_bytes > 0 else None,
                spaces=(space, space._replace(used=space.used + added_bytes[key])) if space else (),
            )
            changes.append(change)
    return changes


def _costs(copies: Sequence[Copy], throttle: int | None, moves_per_broker: int) -> str:
    if not copies:
        return "nothing has to move"
    costs = f"{count_of(len(copies), 'replica')} to move, {format_size(sum(copy.size for copy in copies))} to copy"
    if throttle and (seconds := copy_seconds(copies, throttle, moves_per_broker)):
        costs += f", at least {format_duration(seconds)} at {format_size(throttle)}/s"
    return costs


def _preview_text(title: str, costs: str, changes: Sequence[DirectoryChange]) -> str:
    if not changes:
        return f"{title}: nothing has to move, since no broker has more than one log directory.\n"
    rows = [
        (
            str(change.broker),
            change.path,
            " -> ".join(map(str, dict.fromkeys(change.replicas))),
            " -> ".join(map(format_size, dict.fromkeys(change.size))),
            "-" if change.capacity is None else format_size(change.capacity),
            " -> ".join(dict.fromkeys(f"{space.used / space.capacity:.0%}" for space in change.spaces)) or "-",
        )
        for change in changes
    ]
    return f"{title}: {costs}.\n\n{table_text(HEADINGS, rows)}"


def _change_data(change: DirectoryChange) -> dict[str, object]:
    return {
        "broker": change.broker,
        "path": change.path,
        "capacity": change.capacity,
        "before": {"replicas": change.replicas[0], "bytes": change.size[0]},
        "after": {"replicas": change.replicas[1], "bytes": change.size[1]},
    }
