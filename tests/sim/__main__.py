"""python -m tests.sim: run many simulated clusters (--seeds N), or repeat one with its whole trace (--seed S --trace).

A seed says which world is played (tests/sim/worlds.py); --world plays one kind only. Each seed that fails is
summarised. At the end come the counts of all seeds and their speed. The exit code is 1 if one failed.
"""

import argparse
import gc
import logging
import os
import sys
import traceback
from collections.abc import Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from multiprocessing import get_context
from time import perf_counter
from typing import NamedTuple

import tests.support.frozen_values  # noqa: F401
from tests.sim import story
from tests.sim.tally import Tally
from tests.sim.worlds import KINDS, kind_of, play
from tests.support.shards import add_shard_option
from tests.support.thorough import FIRST_SEED

CHUNK = 5  # seeds that a process takes at a time
STORIES = 5  # failures that are reported in full


class Played(NamedTuple):
    """The result of one seed: its counts, or its failure report."""

    seed: int
    kind: str
    tally: Tally
    failure: str = ""


def run_seed(seed: int, kind: str | None) -> Played:
    chosen = kind or kind_of(seed)
    logging.disable(logging.WARNING)  # the simulations check logged errors themselves
    try:
        return Played(seed, chosen, play(seed, chosen))
    except Exception as error:
        lines: list[str] = []
        replay_error: Exception = error
        try:
            play(seed, chosen, lines.append)
            lines.append("played again, it did not fail: something outlives its world")
        except Exception as e:
            replay_error = e
        return Played(seed, chosen, Tally(), story.summarize(seed, chosen, replay_error, lines))


def run_seeds(seeds: Sequence[int], kind: str | None, jobs: int) -> Iterator[Played]:
    if jobs == 1 or len(seeds) == 1:
        yield from (run_seed(seed, kind) for seed in seeds)
        return
    # A spawned process could not import `run_seed` from __main__. Freezing keeps the GC from scanning the modules.
    with ProcessPoolExecutor(jobs, initializer=gc.freeze, mp_context=get_context("fork")) as pool:
        yield from pool.map(partial(run_seed, kind=kind), seeds, chunksize=CHUNK)


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.sim", description=__doc__)
    parser.add_argument("--seeds", type=int, default=100, help="how many worlds")
    parser.add_argument("--seed", type=int, help="play this one only")
    parser.add_argument("--first", type=int, default=FIRST_SEED, help="the first seed; the default follows TEST_SEED")
    add_shard_option(parser)
    parser.add_argument("--world", choices=KINDS, help="one kind of world only; default what each seed says")
    parser.add_argument("--trace", action="store_true", help="print what happens, line by line")
    parser.add_argument("--jobs", type=int, default=os.cpu_count() or 1, help="processes")
    args = parser.parse_args()
    if args.trace and args.seed is not None:
        return traced(args.seed, args.world)
    seeds = args.shard.select(range(args.first, args.first + args.seeds)) if args.seed is None else [args.seed]
    started, total, kinds, failed = perf_counter(), Tally(0), dict.fromkeys(KINDS, 0), list[Played]()
    for outcome in run_seeds(seeds, args.world, args.jobs):
        total += outcome.tally
        kinds[outcome.kind] += 1
        if outcome.failure:
            failed.append(outcome)
            say(outcome.failure if len(failed) <= STORIES else outcome.failure.splitlines()[0])
    seconds = perf_counter() - started
    say(f"{total}")
    say(f"{', '.join(f'{count} {kind}' for kind, count in kinds.items() if count)}")
    say(f"{seconds:.1f} s, {len(seeds) / seconds:.1f} seeds/s with {args.jobs} processes")
    say(f"failed seeds: {', '.join(f'{outcome.seed} ({outcome.kind})' for outcome in failed) or 'none'}")
    return 1 if failed else 0


def traced(seed: int, kind: str | None) -> int:
    """Run one world and print its whole trace."""
    try:
        say(str(play(seed, kind, say)))
    except Exception as error:
        say("".join(traceback.format_exception(error)))
        return 1
    return 0


def say(line: str) -> None:
    sys.stdout.write(line + "\n")
    sys.stdout.flush()


if __name__ == "__main__":
    sys.exit(main())
