"""Plans that move replicas between the log directories of their brokers: empty some of them, or even them out."""

import math
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.client.model.moves import LogDirectory
from kcli.errors import Failure
from kcli.reassignments.plan.balancing.numbered import MAX_DISK_USE
from kcli.text.units import format_size

# A directory may hold this much more than its share. No move is made for fewer bytes than the least excess.
MAX_RATIO, MIN_EXCESS = 1.05, 64 * 1024


class DiskMove(NamedTuple):
    key: TopicPartition
    broker: int
    source: str
    destination: str
    size: int


class _Disks:
    """The online directories of a broker while a plan is made. A directory is *open* if it may get replicas."""

    def __init__(self, broker: int, directories: Iterable[LogDirectory], closed: Collection[str] = ()) -> None:
        online = [directory for directory in directories if not directory.error_code]
        if any(replica.future for directory in online for replica in directory.replicas):
            message = f"Replicas are moving between the directories of broker {broker}"
            raise Failure(message, "Wait for them. To see them:", command=("log-dirs",))
        self.broker = broker
        self.replicas = {row.path: _sizes(row) for row in online}
        self.used = {path: sum(sizes.values()) for path, sizes in self.replicas.items()}
        self._origins = {key: path for path, sizes in self.replicas.items() for key in sizes}
        open_directories = [row for row in online if not row.is_cordoned and row.path not in closed]
        are_measured = all(row.total_bytes > 0 and row.usable_bytes >= 0 for row in open_directories)
        self.capacities = {row.path: row.total_bytes if are_measured else 1 for row in open_directories}
        self._limits = {
            row.path: MAX_DISK_USE * (self.used[row.path] + row.usable_bytes) if are_measured else math.inf
            for row in open_directories
        }

    def fill(self, path: str, added: int = 0) -> float:
        return (self.used[path] + added) / self.capacities[path]

    def emptiest(self, size: int) -> str | None:
        """The open directory that is least full with so many more bytes; None if they fit nowhere."""
        roomy = [path for path in self.capacities if self.used[path] + size <= self._limits[path]]
        return min(roomy, key=lambda path: (self.fill(path, size), len(self.replicas[path])), default=None)

    def move(self, key: TopicPartition, source: str, destination: str) -> None:
        size = self.replicas[destination][key] = self.replicas[source].pop(key)
        self.used[source] -= size
        self.used[destination] += size

    def moves(self) -> list[DiskMove]:
        moves = [
            DiskMove(key, self.broker, self._origins[key], path, size)
            for path, sizes in self.replicas.items()
            for key, size in sizes.items()
            if self._origins[key] != path
        ]
        return sorted(moves, key=lambda move: (-move.size, move.key))


def _sizes(directory: LogDirectory) -> dict[TopicPartition, int]:
    return {(replica.topic, replica.partition): replica.size for replica in directory.replicas}


def drain_directories(broker: int, directories: Sequence[LogDirectory], paths: Collection[str]) -> list[DiskMove]:
    """Move all replicas of these directories to the broker's other ones, the largest first."""
    disks, whole_broker = _Disks(broker, directories, paths), ("reassign", "drain", str(broker))
    for path in paths:
        if path not in (existing := [directory.path for directory in directories]):
            raise Failure(f"Broker {broker} has no log directory {path}", f"It has {', '.join(existing)}.")
        if path not in disks.replicas:
            advice = "Replace the disk and restart the broker; it copies the replicas from their leaders."
            raise Failure(f"The log directory {path} of broker {broker} is offline, and cannot be read", advice)
    if not disks.capacities:
        message = f"Broker {broker} has no other log directory that is online and not cordoned"
        raise Failure(message, "To move its replicas to other brokers:", command=whole_broker)
    leaving = [(size, key, path) for path in paths for key, size in disks.replicas[path].items()]
    for size, key, path in sorted(leaving, key=lambda replica: (-replica[0], replica[1])):
        if (destination := disks.emptiest(size)) is None:
            message = f"No other log directory of broker {broker} has room for {key[0]}-{key[1]} ({format_size(size)})"
            raise Failure(message, "To move its replicas to other brokers:", command=whole_broker)
        disks.move(key, path, destination)
    return disks.moves()


def balance_directories(
    log_dirs: Mapping[int, Sequence[LogDirectory]], topics: Collection[str] | None = None, max_bytes: float = math.inf
) -> list[DiskMove]:
    """Fill the open directories of each broker to the same level. Only `topics` may move; None stands for all."""
    moves: list[DiskMove] = []
    for broker, directories in sorted(log_dirs.items()):
        disks = _Disks(broker, directories)
        while step := _best_step(disks, topics, max_bytes):
            disks.move(step.key, step.source, step.destination)
            max_bytes -= step.size
        moves += disks.moves()
    return moves


def _best_step(disks: _Disks, topics: Collection[str] | None, max_bytes: float) -> DiskMove | None:
    """The move that best relieves the fullest directory. It leaves both ends less full than that was."""
    level = sum(disks.used[path] for path in disks.capacities) / max(1, sum(disks.capacities.values()))
    for source in sorted(disks.capacities, key=disks.fill, reverse=True):
        share = level * disks.capacities[source]
        if disks.used[source] <= max(MAX_RATIO * share, share + MIN_EXCESS):
            continue
        best_peak, best_step = disks.fill(source, -MIN_EXCESS), None
        for key, size in disks.replicas[source].items():
            is_allowed = size <= max_bytes and (topics is None or key[0] in topics)
            if is_allowed and disks.fill(source, -size) < best_peak and (destination := disks.emptiest(size)):
                peak = max(disks.fill(source, -size), disks.fill(destination, size))
                if peak < best_peak:
                    best_peak, best_step = peak, DiskMove(key, disks.broker, source, destination, size)
        if best_step:
            return best_step
    return None
