"""Plans that move replicas between the log directories of a broker."""

from collections.abc import Sequence
from random import Random

import pytest

from kcli.client.model.moves import LogDirectory, StoredReplica
from kcli.errors import Failure
from kcli.reassignments.model import Policy
from kcli.reassignments.planner.disks import DiskMove, balance_directories, drain_directories

GB = 10**9


def directory(path: str, capacity_gb: int, *sizes_gb: int) -> LogDirectory:
    replicas = tuple(StoredReplica(path[1:], index, size * GB, 0, False) for index, size in enumerate(sizes_gb))
    return LogDirectory(path, 0, replicas, capacity_gb * GB, (capacity_gb - sum(sizes_gb)) * GB)


def after(directories: Sequence[LogDirectory], moves: Sequence[DiskMove]) -> list[LogDirectory]:
    destinations = {move.topic_partition: move.destination for move in moves}
    places = [
        (destinations.get(replica[:2], log_dir.path), replica)
        for log_dir in directories
        for replica in log_dir.replicas
    ]
    result = []
    for log_dir in directories:
        replicas = tuple(replica for path, replica in places if path == log_dir.path)
        result.append(
            log_dir._replace(replicas=replicas, usable_bytes=log_dir.total_bytes - sum(r.size for r in replicas))
        )
    return result


def used_gb(directories: Sequence[LogDirectory]) -> list[int]:
    return [(log_dir.total_bytes - log_dir.usable_bytes) // GB for log_dir in directories]


def test_a_drain_fills_the_other_directories_by_their_capacities() -> None:
    disks = [directory("/a", 100, *[10] * 6), directory("/b", 100), directory("/c", 200)]
    assert used_gb(after(disks, drain_directories(1, disks, ["/a"]))) == [0, 20, 40]


def test_drain_neither_uses_a_cordoned_directory_nor_overfills_a_disk() -> None:
    disks = [directory("/a", 100, 50), directory("/b", 100, 48), directory("/c", 100)._replace(is_cordoned=True)]
    with pytest.raises(Failure, match=r"No other log directory on broker 1 has space for a-0 \(50.0 GB\)"):
        drain_directories(1, disks, ["/a"])


def test_directory_balance_respects_the_topic_and_byte_limits() -> None:
    disks = [directory("/a", 100, 10, 10, 10, 10), directory("/b", 100)]
    assert used_gb(after(disks, balance_directories({1: disks}))) == [20, 20]
    assert used_gb(after(disks, balance_directories({1: disks}, max_bytes=15 * GB))) == [30, 10]
    assert balance_directories({1: disks}, topics={"other"}) == []


@pytest.mark.parametrize("seed", range(10))
def test_directory_balance_evens_out_usage_and_is_idempotent(seed: int) -> None:
    rng = Random(seed)
    disks = [
        directory(path, rng.choice([2000, 4000]), *(rng.randint(1, 9) for _ in range(rng.randint(60, 200))))
        for path in ("/a", "/b", "/c")
    ]
    balanced = after(disks, balance_directories({1: disks}))
    level = sum(used_gb(disks)) * GB / sum(log_dir.total_bytes for log_dir in disks)
    assert max(1 - log_dir.usable_bytes / log_dir.total_bytes for log_dir in balanced) <= 1.05 * level
    assert balance_directories({1: balanced}) == []


def test_log_dir_balance_moves_nothing_for_a_negligible_improvement() -> None:
    disks = [directory("/a", 500, 100, 100, 3), directory("/b", 500, 100)]
    assert balance_directories({1: disks}) == []


def test_directory_balance_respects_tolerance_max_disk_and_exclusions() -> None:
    disks = [directory("/a", 100, 10, 10, 10, 10), directory("/b", 100, 10, 10)]
    assert len(balance_directories({1: disks})) == 1
    for policy in (Policy(tolerance=0.5), Policy(max_disk=0.25), Policy(excluded=frozenset({1}))):
        assert balance_directories({1: disks}, policy=policy) == []
