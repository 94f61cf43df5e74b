"""Play many seeds of three campaigns on the model, and check the guard in every state of one partition.

--seed S plays only that seed, and explains its failure.

Usage: python -m tests.campaigns.reassignments
"""

import argparse
import os
import sys
import tempfile
import traceback
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from multiprocessing import get_context
from pathlib import Path

from kcli.printing import print_result
from tests.campaigns.reassignments.campaign import Campaign
from tests.campaigns.reassignments.every_state.controllers import CONTROLLERS, reachable_states
from tests.campaigns.reassignments.every_state.rules import check_healthy_cluster, check_states
from tests.campaigns.reassignments.layouts import SIZES
from tests.campaigns.reassignments.maintenance import Maintenance
from tests.campaigns.reassignments.reports.typed_plans import TypedPlans
from tests.support.shards import add_shard_option
from tests.support.thorough import FIRST_SEED


def size_of(seed):
    """Return a seed's cluster size.

    Of 100 seeds, one has 100 brokers and 20,000 partitions, and nine have up to 30 brokers.
    """
    return "large" if seed % 100 == 99 else "medium" if seed % 10 == 9 else "small"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=int, default=1000)
    parser.add_argument("--first", type=int, default=FIRST_SEED, help="the default follows TEST_SEED")
    parser.add_argument("--seed", type=int)
    parser.add_argument("--size", choices=SIZES, help="default: by the seed")
    parser.add_argument("--only", choices=["plans", "maintenance", "reports", "guard"])
    parser.add_argument("--brokers", type=int, default=4, help="for the states of the guard")
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), help="processes")
    add_shard_option(parser)
    options = parser.parse_args()
    all_seeds = range(options.first, options.first + options.seeds)
    seeds = options.shard.select(all_seeds) if options.seed is None else [options.seed]
    names = [name for name in ("plans", "maintenance", "reports") if options.only in (None, name)]
    # A spawned process could not import its functions from __main__.
    with ProcessPoolExecutor(options.jobs, mp_context=get_context("fork")) as pool:
        failures = [play(pool, name, seeds, options) for name in names]
        if options.only == "guard" or (options.only is None and options.seed is None):
            check_guard(pool, frozenset(range(options.brokers)), options.shard.select(CONTROLLERS))
    return 1 if any(failures) else 0


def check_guard(pool, brokers, controllers):
    """Print a summary, or raise AssertionError with the first case that the guard gets wrong."""
    counts = Counter()
    for controller_counts in pool.map(partial(check_controller, brokers), controllers):
        counts.update(controller_counts)
    print_result(f"guard, {len(brokers)} brokers: " + ", ".join(f"{count} {kind}" for kind, count in counts.items()))


def check_controller(brokers, controller):
    states = reachable_states(controller, brokers)
    return {
        "states": len(states),
        "cases": check_states(controller, brokers, states),
        "healthy cases": check_healthy_cluster(controller, brokers),
    }


def play(pool, name, seeds, options):
    """Run a campaign for each seed, print a summary, and return the number of failed seeds."""
    counts = Counter()
    for seed_counts in pool.map(partial(play_seed, name, options), seeds):
        counts.update(seed_counts)
    print_result(
        f"{name}, {len(seeds)} seeds: " + ", ".join(f"{count} {kind}" for kind, count in sorted(counts.items()))
    )
    return counts["FAILED"]


def play_seed(name, options, seed):
    """Run a campaign with one seed, explain its failure, and return its counts."""
    campaigns = {
        "plans": lambda seed, home: Campaign(seed, options.size or size_of(seed), home),
        "maintenance": Maintenance,
        "reports": TypedPlans,
    }
    with tempfile.TemporaryDirectory() as home:
        campaign = campaigns[name](seed, Path(home))
        try:
            campaign.play()
        except Exception as error:
            print_result(f"{name}, seed {seed}: {type(error).__name__}: {error}")
            if options.seed is None:
                arguments = f"--only {name} --seed {seed}" + (f" --size {options.size}" if options.size else "")
                print_result(f"To repeat: {sys.executable} -m tests.campaigns.reassignments {arguments}")
            else:
                traceback.print_exception(error)
            return {**campaign.counts, "FAILED": 1}
    return campaign.counts


if __name__ == "__main__":
    sys.exit(main())
