"""python -m tests.moves: play many seeds of whole reassignments on the model, or one with its output (--seed S)."""

import argparse
import sys
import tempfile
import traceback
from collections import Counter
from pathlib import Path

from kcli.printing import print_result
from tests.moves.campaign import Campaign
from tests.moves.layouts import SIZES


def size_of(seed):
    """Of 100 seeds, one has 100 brokers and 20,000 partitions, and nine have up to 30 brokers."""
    return "large" if seed % 100 == 99 else "medium" if seed % 10 == 9 else "small"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=int, default=1000)
    parser.add_argument("--first", type=int, default=0)
    parser.add_argument("--seed", type=int)
    parser.add_argument("--size", choices=SIZES, help="default: by the seed")
    options = parser.parse_args()
    seeds = range(options.first, options.first + options.seeds) if options.seed is None else [options.seed]
    counts = Counter()
    for seed in seeds:
        with tempfile.TemporaryDirectory() as home:
            campaign = Campaign(seed, options.size or size_of(seed), Path(home))
            try:
                campaign.play()
            except Exception as error:
                counts["FAILED"] += 1
                print_result(f"seed {seed}: {type(error).__name__}: {error}")
                if options.seed is not None:
                    traceback.print_exception(error)
        counts.update(campaign.counts)
    print_result(f"{len(seeds)} seeds: " + ", ".join(f"{count} {name}" for name, count in sorted(counts.items())))
    return 1 if counts["FAILED"] else 0


if __name__ == "__main__":
    sys.exit(main())
