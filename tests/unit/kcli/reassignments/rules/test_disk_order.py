"""Ordering replica moves so that no disk overfills along the way."""

from itertools import permutations
from random import Random

import pytest

from kcli.client.model import TopicPartition
from kcli.client.model.moves import ANY, LogDirectory, StoredReplica, TargetReplicas
from kcli.errors import Failure
from kcli.reassignments.rules import disk_order
from kcli.reassignments.rules.disk_order import FullDisk, order_by_disks


def disk(used, *stored, path="/data", capacity=100):
    replicas = tuple(StoredReplica("t", partition, size, 0, False) for partition, size in stored)
    return LogDirectory(path, 0, replicas, capacity, capacity - used)


def order(used, moves, max_disk=0.95):
    """Order single-replica moves, each a (source, destination, size), among brokers with one 100-byte disk each."""
    targets = [TargetReplicas("t", index, (move[1],)) for index, move in enumerate(moves)]
    replicas = {TopicPartition("t", index): (move[0],) for index, move in enumerate(moves)}
    sizes = {TopicPartition("t", index): move[2] for index, move in enumerate(moves)}
    return order_by_disks(targets, replicas, sizes, {broker: (disk(n),) for broker, n in enumerate(used)}, max_disk)


def partitions(targets):
    return [target.partition for target in targets]


def is_safe(used, moves):
    used = [*used]
    for source, destination, size in moves:
        used[destination] += size
        if used[destination] > 95:
            return False
        used[source] -= size
    return True


def test_moves_keep_their_order_if_there_is_room():
    assert partitions(order([50, 50, 50], [(0, 1, 9), (2, 0, 9), (1, 2, 9)]).targets) == [0, 1, 2]


def test_move_that_frees_disk_space_goes_first():
    assert partitions(order([92, 88, 48], [(1, 0, 22), (1, 2, 5), (0, 2, 26)]).targets) == [2, 1, 0]


def test_replica_move_is_ordered_after_a_swap_that_needs_the_same_disk_space():
    assert partitions(order([85, 85, 10], [(2, 0, 10), (0, 1, 20), (1, 0, 10)]).targets) == [2, 1, 0]


def test_replica_swap_is_rejected_if_either_move_would_temporarily_overfill_a_disk():
    swap = order([90, 80], [(0, 1, 20), (1, 0, 20)])
    assert swap.blocked == {("t", 0): FullDisk((1, "/data"), 100, 100), ("t", 1): FullDisk((0, "/data"), 100, 110)}
    with pytest.raises(Failure, match="with t-1, /data on broker 0 would be 15 bytes above 95% of 100 bytes"):
        swap.check(0.95)
    assert partitions(order([90, 80], [(0, 1, 20), (1, 0, 20)], max_disk=1).targets) == [0, 1]


def test_disk_above_the_limit_may_lose_replicas_and_receive_empty_ones():
    assert not order([99, 10], [(1, 0, 0), (0, 1, 2)]).blocked


def test_replica_move_may_start_only_if_it_leaves_disk_space_for_moves_planned_before_it():
    used = [85, 85, 10, 10]
    uses = order(used, [(2, 0, 10), (0, 1, 20), (1, 0, 10), (2, 3, 1)]).uses
    spaces = disk_order.disk_spaces({broker: (disk(size),) for broker, size in enumerate(used)})
    assert partitions(disk_order.startable_moves(uses, spaces, 0.95)) == [3, 2]


@pytest.mark.parametrize(("size", "path"), [(20, "/b"), (5, ANY)])
def test_target_log_dir_is_specified_if_the_broker_could_pick_a_full_one(size, path):
    log_dirs = {0: (disk(size, (0, size)),), 1: (disk(80, path="/a"), disk(0, path="/b"))}
    target = TargetReplicas("t", 0, (1,), (ANY,))
    result = order_by_disks([target], {target.topic_partition: (0,)}, {target.topic_partition: size}, log_dirs)
    assert result.targets == (target._replace(log_dirs=(path,)),)


def test_free_space_of_two_log_directories_is_not_combined():
    log_dirs = {1: (disk(60, path="/a"), disk(50, path="/b"))}
    result = order_by_disks(
        [TargetReplicas("t", 0, (1,))], {TopicPartition("t", 0): (0,)}, {TopicPartition("t", 0): 50}, log_dirs
    )
    assert result.blocked == {("t", 0): FullDisk((1, "/b"), 100, 100)}


def test_a_move_between_the_directories_of_a_broker_needs_and_frees_room():
    log_dirs = {1: (disk(60, (0, 30), path="/a"), disk(50, path="/b"))}
    [use] = disk_order.disk_uses(
        [TargetReplicas("t", 0, (1,), ("/b",))], {TopicPartition("t", 0): (1,)}, {TopicPartition("t", 0): 30}, log_dirs
    )
    assert (use.arrivals, use.departures) == ({(1, "/b"): 30}, {(1, "/a"): 30})


def test_remote_and_unknown_size_log_directories_are_not_counted_as_disks():
    log_dirs = {1: (disk(9), disk(100, path="remote://bucket")), 2: (LogDirectory("/data", 0, ()),), 3: None}
    assert [*disk_order.disk_spaces(log_dirs)] == [(1, "/data")]


def test_safe_move_order_is_found_whenever_brute_force_finds_one():
    rng = Random(1)
    for _ in range(300):
        used = [rng.randint(65, 94) for _ in range(3)]
        moves = [(*rng.sample(range(3), 2), rng.randint(1, 25)) for _ in range(5)]
        result = order(used, moves)
        assert is_safe(used, [moves[index] for index in partitions(result.targets)])
        assert (not result.blocked) == any(is_safe(used, candidate) for candidate in permutations(moves))
