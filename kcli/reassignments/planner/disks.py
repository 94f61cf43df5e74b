"""Plans that move replicas between the log directories of a broker, to empty directories or to balance them."""

import math
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.client.model.moves import LogDirectory
from kcli.errors import Failure
from kcli.reassignments.model import Policy
from kcli.reassignments.planner.balancing.assignment import NEGLIGIBLE_BYTES
from kcli.reassignments.planner.balancing.noise import SIZE_NOISE
from kcli.reassignments.rules.disk_order import disk_spaces
from kcli.text.units import format_size

DEFAULT_POLICY = Policy()
# Balancing continues down to this fraction of the tolerance, so that the next run finds nothing to do.
_AIM = 0.5


class DiskMove(NamedTuple):
    topic_partition: TopicPartition
    broker: int
    source: str
    destination: str
    size: int


class _Disks:
    """The online directories of a broker while a plan is made. A directory is *open* if it may get replicas."""

    def __init__(
        self, broker: int, directories: Iterable[LogDirectory], max_disk: float, closed: Collection[str] = ()
    ) -> None:
        online = [directory for directory in directories if not directory.error_code]
        self.broker = broker
        self.replicas = {directory.path: _sizes(directory) for directory in online}
        self.used = {path: sum(sizes.values()) for path, sizes in self.replicas.items()}
        self._origins = {partition: path for path, sizes in self.replicas.items() for partition in sizes}
        open_directories = [
            directory for directory in online if not directory.is_cordoned and directory.path not in closed
        ]
        are_measured = all(directory.total_bytes > 0 and directory.usable_bytes >= 0 for directory in open_directories)
        self.capacities = {
            directory.path: directory.total_bytes if are_measured else 1 for directory in open_directories
        }
        spaces = disk_spaces({broker: tuple(open_directories)})
        self._limits = {path: self.used[path] + space.room(max_disk) for (_, path), space in spaces.items()}
        self.adopted = set[TopicPartition]()
        for directory in online:
            for replica in directory.replicas:
                if replica.future:
                    self._adopt(replica.topic_partition, directory.path, sources=closed or self.capacities)

    def _adopt(self, partition: TopicPartition, destination: str, sources: Collection[str]) -> None:
        """Make a move in progress part of the plan. Raises Failure if it has another goal."""
        if self._origins.get(partition) not in sources or destination not in self.capacities:
            message = f"Replicas are moving between the directories of broker {self.broker}"
            raise Failure(message, "Wait for them:", command=("reassign", "status", "--watch"))
        self.move(partition, self._origins[partition], destination)
        self.adopted.add(partition)

    def fill(self, path: str, added: int = 0) -> float:
        return (self.used[path] + added) / self.capacities[path]

    def ranked_fills(self) -> list[float]:
        return sorted(map(self.fill, self.capacities), reverse=True)

    def overloaded(self, tolerance: float) -> list[str]:
        """Return the open directories that exceed their shares by more than the tolerance, the fullest first."""
        level = sum(self.used[path] for path in self.capacities) / max(1, sum(self.capacities.values()))
        shares = {path: level * capacity for path, capacity in self.capacities.items()}
        paths = [
            path for path, share in shares.items() if self.used[path] - share > max(tolerance * share, NEGLIGIBLE_BYTES)
        ]
        return sorted(paths, key=self.fill, reverse=True)

    def emptiest(self, size: int) -> str | None:
        """Return the open directory that would be least full with `size` more bytes; None if they fit nowhere."""
        roomy = [
            path for path in self.capacities if not size or self.used[path] + size <= self._limits.get(path, math.inf)
        ]
        return min(roomy, key=lambda path: (self.fill(path, size), len(self.replicas[path])), default=None)

    def move(self, partition: TopicPartition, source: str, destination: str) -> None:
        size = self.replicas[destination][partition] = self.replicas[source].pop(partition)
        self.used[source] -= size
        self.used[destination] += size

    def moves(self) -> list[DiskMove]:
        moves = [
            DiskMove(partition, self.broker, self._origins[partition], path, size)
            for path, sizes in self.replicas.items()
            for partition, size in sizes.items()
            if self._origins[partition] != path
        ]
        return sorted(moves, key=lambda move: (-move.size, move.topic_partition))


def _sizes(directory: LogDirectory) -> dict[TopicPartition, int]:
    return {replica.topic_partition: replica.size for replica in directory.replicas if not replica.future}


def drain_directories(
    broker: int, directories: Sequence[LogDirectory], paths: Collection[str], policy: Policy = DEFAULT_POLICY
) -> list[DiskMove]:
    """Plan moving all replicas in `paths` to the broker's other directories, the largest first."""
    disks = _Disks(broker, directories, policy.max_disk, paths)
    whole_broker = ("reassign", "drain", str(broker))
    for path in paths:
        if path not in (existing := [directory.path for directory in directories]):
            raise Failure(
                f"Broker {broker} has no log directory {path}", f"Its log directories: {', '.join(existing)}."
            )
        if path not in disks.replicas:
            advice = "Replace the disk and restart the broker; it copies the replicas from their leaders."
            raise Failure(f"Log directory {path} on broker {broker} is offline and cannot be read", advice)
    if not disks.capacities:
        message = f"Broker {broker} has no other log directory that is online and not cordoned"
        raise Failure(message, "To move its replicas to other brokers:", command=whole_broker)
    leaving = [(size, partition, path) for path in paths for partition, size in disks.replicas[path].items()]
    for size, partition, path in sorted(leaving, key=lambda replica: (-replica[0], replica[1])):
        if (destination := disks.emptiest(size)) is None:
            message = f"No other log directory on broker {broker} has space for {partition} ({format_size(size)})"
            raise Failure(message, "To move its replicas to other brokers:", command=whole_broker)
        disks.move(partition, path, destination)
    return disks.moves()


def balance_directories(
    log_dirs: Mapping[int, Sequence[LogDirectory]],
    topics: Collection[str] | None = None,
    max_bytes: float = math.inf,
    policy: Policy = DEFAULT_POLICY,
) -> list[DiskMove]:
    """Fill the open directories of each broker to the same level. Only `topics` may move; None stands for all."""
    moves: list[DiskMove] = []
    for broker in sorted(log_dirs.keys() - policy.excluded):
        disks = _Disks(broker, log_dirs[broker], policy.max_disk)
        if not (disks.adopted or disks.overloaded(policy.tolerance)):
            continue
        fills_before = disks.ranked_fills()
        aim = _AIM * policy.tolerance
        spare_bytes = max_bytes
        while step := _best_step(disks, topics, spare_bytes, aim):
            disks.move(step.topic_partition, step.source, step.destination)
            spare_bytes -= step.size
        # One directory may have grown by the noise, and another one shrunk.
        fills = zip(fills_before, disks.ranked_fills(), strict=True)
        if (
            disks.adopted
            or not disks.overloaded(aim)
            or any(after < (1 - 2 * SIZE_NOISE) * before for before, after in fills)
        ):
            moves += disks.moves()
            max_bytes = spare_bytes
    return moves


def _best_step(disks: _Disks, topics: Collection[str] | None, max_bytes: float, tolerance: float) -> DiskMove | None:
    """Return the replica move that best relieves an overloaded log directory, or None.

    After the move, both source and destination must be less full than the source was before.
    """
    for source in disks.overloaded(tolerance):
        best_peak = disks.fill(source, -NEGLIGIBLE_BYTES)
        best_step = None
        for partition, size in disks.replicas[source].items():
            is_allowed = (
                size <= max_bytes and partition not in disks.adopted and (topics is None or partition.topic in topics)
            )
            if is_allowed and disks.fill(source, -size) < best_peak and (destination := disks.emptiest(size)):
                peak = max(disks.fill(source, -size), disks.fill(destination, size))
                if peak < best_peak:
                    best_peak = peak
                    best_step = DiskMove(partition, disks.broker, source, destination, size)
        if best_step:
            return best_step
    return None
