"""Compare kcli's controller, group coordinator and logs with Apache Kafka's.

Usage: python -m tests.campaigns.differential
"""

import argparse
import sys
from collections import defaultdict
from collections.abc import Sequence

from kcli.printing import print_result
from tests.campaigns.differential.comparison import Difference, compare, shrink
from tests.campaigns.differential.decisions.runs import compare_decisions
from tests.campaigns.differential.programs import generate
from tests.support.shards import add_shard_option
from tests.support.thorough import FIRST_SEED

DEFAULT_SEED_COUNTS = {"controller": 300, "groups": 300, "logs": 1000}


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.campaigns.differential", description=__doc__)
    parser.add_argument("--only", choices=DEFAULT_SEED_COUNTS, help="compare only this part")
    parser.add_argument("--seeds", type=int, help=f"the number of seeds of each part; default: {DEFAULT_SEED_COUNTS}")
    parser.add_argument(
        "--seed", type=int, help="play only this seed; with --only, print the steps of controller or groups"
    )
    parser.add_argument("--first", type=int, default=FIRST_SEED, help="the first seed; the default follows TEST_SEED")
    add_shard_option(parser)
    options = parser.parse_args()
    all_agree = True
    for part in [options.only] if options.only else DEFAULT_SEED_COUNTS:
        all_seeds = range(options.first, options.first + (options.seeds or DEFAULT_SEED_COUNTS[part]))
        seeds = options.shard.select(all_seeds) if options.seed is None else [options.seed]
        if part == "logs":
            all_agree &= compare_logs(seeds)
        else:
            all_agree &= compare_decisions(part, seeds, prints_steps=bool(options.only) and options.seed is not None)
    return 0 if all_agree else 1


def compare_logs(seeds: Sequence[int]) -> bool:
    """Return whether the programs have the same results on both brokers. Shrink and print those that differ."""
    differences = dict(zip(seeds, compare([generate(seed) for seed in seeds]), strict=True))
    by_kind: dict[str, dict[int, Difference]] = defaultdict(dict)
    for seed, difference in differences.items():
        if difference:
            by_kind[difference.kind][seed] = difference
    print_result(f"{sum(map(len, by_kind.values()))} of {len(seeds)} programs differ.")

    examples = [min(group.values(), key=lambda difference: len(difference.program)) for group in by_kind.values()]
    for group, example in zip(by_kind.values(), shrink(examples), strict=True):
        print_result(f"\nSeeds {', '.join(map(str, group))}:\n{example}")
        print_result(f"To repeat: make differential ONLY=logs SEED={min(group)}")
    return not by_kind


if __name__ == "__main__":
    sys.exit(main())
