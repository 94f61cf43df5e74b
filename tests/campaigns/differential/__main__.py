"""Compare kcli's broker with Apache Kafka, and shrink the programs that differ.

Usage: python -m tests.campaigns.differential
"""

import argparse
import sys
from collections import defaultdict

from kcli.printing import print_result
from tests.campaigns.differential.comparison import Difference, compare, shrink
from tests.campaigns.differential.programs import generate


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.campaigns.differential", description=__doc__)
    parser.add_argument("--seeds", type=int, default=1000, help="the number of programs")
    parser.add_argument("--seed", type=int, help="play only this program")
    options = parser.parse_args()
    seeds = range(options.seeds) if options.seed is None else [options.seed]

    differences = dict(zip(seeds, compare([generate(seed) for seed in seeds]), strict=True))
    by_kind: dict[str, dict[int, Difference]] = defaultdict(dict)
    for seed, difference in differences.items():
        if difference:
            by_kind[difference.kind][seed] = difference
    print_result(f"{sum(map(len, by_kind.values()))} of {len(seeds)} programs differ.")

    examples = [min(group.values(), key=lambda difference: len(difference.program)) for group in by_kind.values()]
    for group, example in zip(by_kind.values(), shrink(examples), strict=True):
        print_result(f"\nSeeds {', '.join(map(str, group))}:\n{example}")
    return 1 if by_kind else 0


if __name__ == "__main__":
    sys.exit(main())
