"""The quick disk check of a round never starts a move that the full one would hold back or redirect."""

import random
from collections import Counter

from kcli.client.model.moves import ANY, LogDirectory, StoredReplica, TargetReplicas
from kcli.reassignments.rules import disk_order

BROKERS = range(4)
MAX_DISK = 0.9


def test_if_there_is_room_for_all_moves_the_full_check_starts_them_all_unchanged():
    rng = random.Random(0)
    verdicts = Counter()
    for _ in range(500):
        paths = {broker: ["/a", "/b"][: rng.randint(1, 2)] for broker in BROKERS}
        targets, replicas, sizes = [], {}, {}
        stored = {(broker, path): [] for broker in BROKERS for path in paths[broker]}
        for index in range(4):
            brokers = tuple(rng.sample(BROKERS, 2))
            target = TargetReplicas("t", index, brokers, tuple(rng.choice([ANY, ANY, *paths[b]]) for b in brokers))
            targets.append(target)
            replicas[target.topic_partition] = tuple(rng.sample(BROKERS, 2))
            size = sizes[target.topic_partition] = rng.choice((0, 10, 20))
            for broker in replicas[target.topic_partition]:
                stored[broker, rng.choice(paths[broker])].append(StoredReplica("t", index, size, 0, future=False))
        log_dirs = {
            broker: tuple(
                LogDirectory(path, 0, tuple(stored[broker, path]), 100, rng.choice((5, 30, 40, 60, 90, 90, -1)))
                for path in paths[broker]
            )
            for broker in BROKERS
        }
        spaces = disk_order.disk_spaces(log_dirs)
        has_room = disk_order.has_room_for_all(targets, replicas, sizes, spaces, MAX_DISK)
        verdicts[has_room] += 1
        if has_room:
            chosen = disk_order.choose_directories(targets, replicas, sizes, log_dirs, spaces, MAX_DISK)
            uses = disk_order.disk_uses(chosen, replicas, sizes, log_dirs)
            assert disk_order.startable_moves(uses, spaces, MAX_DISK) == targets
    assert min(verdicts[True], verdicts[False]) > 50
