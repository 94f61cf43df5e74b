"""python -m tests.perf --only balance: the time and the quality of plans for made-up clusters.

Kafka has no such planner, so the rows have no peer. The largest cluster is four times the one before, to show growth.
"""

from collections.abc import Iterator
from time import process_time

from kcli.reassignments.plan.balancing import balance
from tests.perf.bench import Bench, Row
from tests.support.uneven_clusters import GOAL, MIXED_DISKS_GOAL, balance_of, copied_share, uneven_cluster

CLUSTERS = {
    "6 brokers grown to 9": {"partitions": 2_000, "empty_brokers": 3},
    "12 skewed brokers": {"partitions": 1_500, "brokers": 12},
    "a fifth without regard to racks": {"partitions": 2_000, "misplaced": 0.2},
    "3 of 12 disks twice as large": {"partitions": 3_000, "brokers": 12, "large_disks": 3},
    "54 brokers grown to 60": {"partitions": 50_000, "brokers": 60, "empty_brokers": 6},
    "54 brokers grown to 60, again": {"partitions": 200_000, "brokers": 60, "empty_brokers": 6},
}


def plans(bench: Bench) -> Iterator[Row]:
    for name, shape in CLUSTERS.items():
        partitions = max(1_000, round(shape["partitions"] * bench.scale))
        goal = MIXED_DISKS_GOAL if "large_disks" in shape else GOAL
        seconds, shares, misses = [], [], {}
        for seed in range(bench.rounds):
            layout = uneven_cluster(seed, **(shape | {"partitions": partitions}))
            started = process_time()
            moves = balance(layout)
            seconds.append(process_time() - started)
            shares.append(copied_share(layout, moves))
            misses |= balance_of(layout.after(moves)).misses(goal)
        note = f"copies {sum(shares) / len(shares):.1%}; " + (f"misses {misses}" if misses else "reaches all goals")
        yield Row(f"balance {partitions:,} partitions, {name}", "s", (seconds, ()), note=note)
