"""The planning time and plan quality for synthetic clusters.

Kafka has no such planner, so the rows have no comparison.
"""

from collections.abc import Iterator
from time import process_time

from benchmarks.support.rounds import Bench, Row, Table
from kcli.reassignments.planner.balancing import balance
from tests.support.sample_data.uneven_clusters import GOAL, MIXED_DISKS_GOAL, balance_of, copied_share, uneven_cluster

CLUSTERS = {
    "Expansion from 6 to 9 brokers": {"partitions": 2_000, "empty_brokers": 3},
    "12 unevenly loaded brokers": {"partitions": 1_500, "brokers": 12},
    "20% of partitions not rack-aware": {"partitions": 2_000, "misplaced": 0.2},
    "12 brokers, 3 with disks of twice the size": {"partitions": 3_000, "brokers": 12, "large_disks": 3},
    "Expansion from 54 to 60 brokers": {"partitions": 50_000, "brokers": 60, "empty_brokers": 6},
}

# Larger clusters are planned once: that takes long, and varies little.
MAX_REPEATED_PARTITIONS = 10_000


def plans(bench: Bench) -> Iterator[Row]:
    for name, shape in CLUSTERS.items():
        partitions = max(1_000, round(shape["partitions"] * bench.scale))
        goal = MIXED_DISKS_GOAL if "large_disks" in shape else GOAL
        seconds, shares, misses = [], [], {}
        for seed in range(bench.rounds if partitions <= MAX_REPEATED_PARTITIONS else 1):
            layout = uneven_cluster(seed, **(shape | {"partitions": partitions}))
            started = process_time()
            moves = balance(layout)
            seconds.append(process_time() - started)
            shares.append(copied_share(layout, moves))
            misses |= balance_of(layout.after(moves)).misses(goal)
        outcome = f"misses the goals for {', '.join(misses)}" if misses else "meets all goals"
        note = f"copies {sum(shares) / len(shares):.1%} of all bytes; {outcome}"
        yield Row(f"{name}, {partitions:,} partitions", "s", (seconds, ()), note=note, table=Table.PLANNER)
