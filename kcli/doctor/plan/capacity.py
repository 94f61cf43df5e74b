"""Checks of resources that run out: disks on all brokers, open files and memory on this machine."""

import posixpath
from collections import defaultdict
from collections.abc import Iterator, Mapping

from kcli.client.model.moves import LogDirectory
from kcli.doctor.model import (
    CRITICAL,
    NOTE,
    WARNING,
    BrokerProcess,
    ByteSize,
    DiskSpace,
    Duration,
    Fact,
    Finding,
    LocalMachine,
    Snapshot,
)
from kcli.text.shell_commands import quoted
from kcli.text.units import count_of

# Fractions of a disk. Brokers stop when a disk has no space left.
FULL = 0.95
NEARLY_FULL = 0.85

HOUR_MS = 3_600_000
DAY_MS = 86_400_000
# The minimum time between measurements: one minute's growth does not predict when a disk will be full.
FORECAST_MS = HOUR_MS
SOON_MS = 7 * DAY_MS
SAME_DISK = 0.01  # fraction of a disk by which the free space that brokers on the same disk report may differ
# Fractions of a process's limit of open files.
MANY_FILES = 0.8
TOO_MANY_FILES = 0.95

OPEN_FILES = "open files and connections", "Raise the limit: LimitNOFILE=100000 in systemd, or ulimit -n."
MEMORY_MAPS = "memory-mapped files", "Raise the limit: sysctl -w vm.max_map_count=262144, and keep it in /etc/sysctl.d."
LITTLE_MEMORY = 0.05  # of the machine's memory: the system needs free memory to cache logs
LogDirectoryKey = tuple[int, str]  # a broker, and the path of a log directory


def measure_disk_space(snapshot: Snapshot) -> Mapping[LogDirectoryKey, DiskSpace]:
    """Return the free and used space of all log directories, so that a later check can forecast when disks fill up."""
    return {
        (broker, directory.path): DiskSpace(snapshot.seen_ms, directory.usable_bytes, _log_bytes(directory))
        for broker, directories in snapshot.directories.items()
        for directory in directories
        if directory.usable_bytes >= 0
    }


def disks(snapshot: Snapshot) -> Iterator[Finding]:
    measured: dict[LogDirectoryKey, LogDirectory] = {}
    for broker, directories in sorted(snapshot.directories.items()):
        for directory in directories:
            if directory.error_code:
                message = "Log directory {directory} on broker {broker} has failed and is offline."
                facts: dict[str, Fact] = {"broker": broker, "directory": directory.path}
                advice = "Repair the disk or free up space, then restart the broker."
                yield Finding("disks", CRITICAL, message, facts, advice)
            elif directory.total_bytes > 0 and directory.usable_bytes >= 0:
                measured[broker, directory.path] = directory
    for keys in _by_disk(snapshot, measured):
        yield from _full_disk(snapshot, {key: measured[key] for key in keys})


def _by_disk(snapshot: Snapshot, directories: Mapping[LogDirectoryKey, LogDirectory]) -> list[list[LogDirectoryKey]]:
    """Group the log directories that are on the same disk: on one host, with the same size and free space."""
    hosts = {broker.id: broker.host for broker in snapshot.brokers}
    disks_by_size: dict[tuple[str, int], list[list[LogDirectoryKey]]] = defaultdict(list)
    for key, directory in directories.items():
        disks = disks_by_size[hosts.get(key[0], ""), directory.total_bytes]
        for keys in disks:
            if abs(directories[keys[0]].usable_bytes - directory.usable_bytes) <= SAME_DISK * directory.total_bytes:
                keys.append(key)
                break
        else:
            disks.append([key])
    return [keys for disks in disks_by_size.values() for keys in disks]


def _full_disk(snapshot: Snapshot, directories: Mapping[LogDirectoryKey, LogDirectory]) -> Iterator[Finding]:
    """Report a disk that is nearly full, or will be soon. `directories` are the log directories on this disk."""
    ((broker, path), disk), *_ = directories.items()
    used = 1 - disk.usable_bytes / disk.total_bytes
    earlier_space = snapshot.earlier.disk_space
    earlier = earlier_space.get((broker, path))
    time_left_ms = _time_until_full(snapshot, disk, earlier) if earlier else None
    if used < NEARLY_FULL and (time_left_ms is None or time_left_ms > SOON_MS):
        return
    log_bytes = sum(map(_log_bytes, directories.values()))
    facts: dict[str, Fact] = {
        "broker": broker,
        "directory": path,
        "brokers": sorted({broker for broker, _ in directories}),
        "directories": [path for _, path in directories],
        "free": ByteSize(disk.usable_bytes),
        "used": round(100 * used),
        "logs": ByteSize(log_bytes),
    }
    message = "The disk of {brokers broker} at {directories} is {used}% full, with {free} free."
    if earlier and time_left_ms is not None:
        earlier_log_bytes = sum(earlier_space[key].log_bytes for key in directories if key in earlier_space)
        facts |= {
            "left": Duration(time_left_ms),
            "grown": ByteSize(earlier.usable_bytes - disk.usable_bytes),
            "span": Duration(snapshot.seen_ms - earlier.seen_ms),
            "logs_grown": ByteSize(max(0, log_bytes - earlier_log_bytes)),
        }
        message += " In the last {span}, usage grew by {grown}, including {logs_grown} of Kafka logs."
        message += " At this rate it will be full in {left}."
    is_soon = time_left_ms is not None and time_left_ms < DAY_MS and used >= NEARLY_FULL
    severity = CRITICAL if used >= FULL or is_soon else WARNING
    if log_bytes < used * disk.total_bytes / 2:
        advice = "Kafka's logs use only {logs}. Run du to find what uses the rest."
        yield Finding("disks", severity, message, facts, advice)
    else:
        advice = "A broker stops when its disk is full. Expand the disk or add a broker. To see what uses the space:"
        yield Finding(
            check="disks", severity=severity, message=message, facts=facts, advice=advice, commands=(("log-dirs",),)
        )


def _time_until_full(snapshot: Snapshot, disk: LogDirectory, earlier: DiskSpace) -> int | None:
    """Return the ms until a disk is full; None if the measurements are too close together, or usage is not growing."""
    passed_ms = snapshot.seen_ms - earlier.seen_ms
    growth = earlier.usable_bytes - disk.usable_bytes
    return disk.usable_bytes * passed_ms // growth if passed_ms >= FORECAST_MS and growth > 0 else None


def _log_bytes(directory: LogDirectory) -> int:
    return sum(replica.size for replica in directory.replicas)


def _stray_logs(process: BrokerProcess) -> Finding:
    log_dirs = sorted({posixpath.dirname(path) for path in process.stray_logs})
    facts: dict[str, Fact] = {
        "broker": process.broker,
        "count": len(process.stray_logs),
        "size": ByteSize(sum(process.stray_logs.values())),
        "patterns": " ".join(f"{quoted(log_dir)}/*-stray" for log_dir in log_dirs),
    }
    logs = count_of(len(process.stray_logs), "stray log")
    message = f"Broker {{broker}} has {{size}} in {logs} that were deleted or reassigned while it was down."
    return Finding(
        "machine", NOTE, message, facts, "Brokers never read or delete them. To remove them: rm -r {patterns}"
    )


def machine(snapshot: Snapshot) -> Iterator[Finding]:
    local = snapshot.machine or LocalMachine()
    for process in local.processes:
        for use, (what, advice) in ((process.open_files, OPEN_FILES), (process.memory_maps, MEMORY_MAPS)):
            if use and use.count > MANY_FILES * use.limit:
                severity = CRITICAL if use.count > TOO_MANY_FILES * use.limit else WARNING
                message = f"Broker {{broker}} (process {{pid}}) has {{count}} {what}; the limit is {{most}}."
                facts: dict[str, Fact] = {
                    "broker": process.broker,
                    "pid": process.pid,
                    "count": use.count,
                    "most": use.limit,
                }
                yield Finding("machine", severity, message, facts, advice)
        if process.stray_logs:
            yield _stray_logs(process)
    total = local.total_bytes
    available = local.available_bytes
    if local.processes and total and available is not None and available < LITTLE_MEMORY * total:
        message = "This machine runs brokers and has only {available} of {total} memory available."
        advice = "Brokers may slow down or be killed. To see what uses the memory: ps aux --sort=-rss | head"
        yield Finding(
            "machine", CRITICAL, message, {"available": ByteSize(available), "total": ByteSize(total)}, advice
        )
