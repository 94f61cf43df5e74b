"""Scores the planner of `kcli reassign balance`, to judge a change of its method or of a constant.

    python -m benchmarks.score_plans --save before.json       # before the change
    python -m benchmarks.score_plans --against before.json    # after it: each figure with its change
    python -m benchmarks.score_plans cluster.json             # files of 'kcli reassign snapshot' instead

Lower is better in every column. The measures share no code with the planner. Each is the mean over the seeds, except
AGAIN: the most that a second plan copies after sizes have changed by up to 2%, and rates by up to 10%.
"""

import argparse
import json
import sys
from collections.abc import Sequence
from pathlib import Path
from random import Random
from statistics import fmean
from time import process_time

from kcli.commands.reassign_partitions.plan_input import read_snapshot
from kcli.reassignments.model import ReplicaLayout
from kcli.reassignments.planner.balancing import balance
from kcli.text.tables import table_text
from tests.support.sample_data.uneven_clusters import balance_of, carried_out, copied_share, uneven_cluster, with_noise

CLUSTERS = {
    "6 grown to 9": {"partitions": 1_500, "empty_brokers": 3},
    "5 grown to 6, no racks": {"partitions": 600, "brokers": 6, "empty_brokers": 1, "racks": 0},
    "skewed": {"partitions": 1_000, "brokers": 12},
    "racks ignored": {"partitions": 1_000, "misplaced": 0.2},
    "mixed disks": {"partitions": 1_500, "brokers": 12, "large_disks": 3},
    "few partitions": {"partitions": 30, "brokers": 6, "empty_brokers": 1},
    "few for 24 brokers": {"partitions": 250, "brokers": 24, "empty_brokers": 3},
}
Score = dict[str, float]


def score(layout: ReplicaLayout, seed: int) -> Score:
    started = process_time()
    moves = balance(layout)
    seconds = process_time() - started
    after = carried_out(layout, moves)
    measures = balance_of(after)
    noisy = with_noise(after, Random(seed))
    return {
        "DISK": measures.disk,
        "TRAFFIC": measures.traffic,
        "LEADER TRAFFIC": measures.leader_traffic,
        "COUNTS": measures.replica_spread,
        "TOPICS": measures.topic_replicas[1],
        "TOPIC LEADERS": measures.topic_leaders[1],
        "COPIED": copied_share(layout, moves),
        "AGAIN": copied_share(noisy, balance(noisy)),
        "CPU S": seconds,
    }


def summary(layouts: Sequence[ReplicaLayout]) -> Score:
    scores = [score(layout, seed) for seed, layout in enumerate(layouts)]
    return {
        name: (max if name == "AGAIN" else fmean)([seed_score[name] for seed_score in scores]) for name in scores[0]
    }


def cell(value: float, previous: float | None) -> str:
    change = 0 if previous is None else round(value - previous, 3)
    return f"{value:.3f} ({change:+.3f})" if change else f"{value:.3f}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("snapshots", nargs="*", help="with sizes, rates and capacities; default: generated clusters")
    parser.add_argument("--seeds", type=int, default=5, help="clusters of each kind")
    parser.add_argument("--save", type=Path, help="write the scores to this file")
    parser.add_argument("--against", type=Path, help="compare with the scores in this file")
    arguments = parser.parse_args()
    clusters = {path: [read_snapshot(path).cluster.layout] for path in arguments.snapshots} or {
        name: [uneven_cluster(seed, **shape) for seed in range(arguments.seeds)] for name, shape in CLUSTERS.items()
    }
    scores = {name: summary(layouts) for name, layouts in clusters.items()}
    previous = json.loads(arguments.against.read_text()) if arguments.against else {}
    rows = [
        (name, *(cell(value, previous.get(name, {}).get(measure)) for measure, value in row.items()))
        for name, row in scores.items()
    ]
    sys.stdout.write(table_text(("CLUSTER", *next(iter(scores.values()))), rows))
    if arguments.save:
        arguments.save.write_text(json.dumps(scores))


if __name__ == "__main__":
    main()
