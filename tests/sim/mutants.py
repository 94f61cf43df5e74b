"""Planted bugs: one-line mutations of the production code, each of which the simulator must catch.

    python -m tests.sim.mutants                  # check that the recorded seed of each mutant catches it
    python -m tests.sim.mutants NAME ...         # only these mutants
    python -m tests.sim.mutants --record         # replace each stale seed with the first seed that catches its mutant

A mutant is `old` replaced by `new` in `file`, for one process only: the file on disk stays as it is. An `old` that does
not occur exactly once is an error, so that the list keeps up with the code. A mutant that no seed of its world notices
is a hole in that world, or in the checker. The exit code is 1 if a mutant survived. A star marks a new seed.
"""

import argparse
import importlib.abc
import importlib.machinery
import importlib.util
import json
import logging
import os
import subprocess
import sys
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial
from time import perf_counter
from types import CodeType, ModuleType
from typing import NamedTuple

import tests.support.frozen_values  # noqa: F401
from tests.sim.planted import MUTANTS, SEEDS_FILE, Mutant
from tests.support import ROOT
from tests.support.project.planting import Unplantable, mutated

SEEDS = 10_000
SECONDS = 1200


class Verdict(NamedTuple):
    """The result of testing a mutant. `seed` is the first seed that failed, or None; `seeds` is how many were run."""

    name: str
    seed: int | None
    anomaly: str
    seeds: int
    seconds: float


def _module(mutant: Mutant) -> str:
    return mutant.file.removeprefix("server/").removesuffix(".py").replace("/", ".")


class _Planter(importlib.abc.MetaPathFinder, importlib.abc.InspectLoader):
    """An import hook that compiles one module from its mutated source."""

    def __init__(self, mutant: Mutant) -> None:
        self._name = _module(mutant)
        self._path, self._text = str(ROOT / mutant.file), mutated(mutant)

    def find_spec(
        self, fullname: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> importlib.machinery.ModuleSpec | None:
        if fullname != self._name:
            return None
        return importlib.util.spec_from_loader(fullname, self, origin=self._path)

    def get_source(self, fullname: str) -> str:
        return self._text

    def get_code(self, fullname: str) -> CodeType:
        return compile(self._text, self._path, "exec")


def hunt(mutant: Mutant, seeds: int) -> Verdict:
    """Add the bug in this process, which must not have imported the module yet, and run seeds until one fails."""
    module = _module(mutant)
    assert module not in sys.modules, f"{module} is imported already"
    sys.meta_path.insert(0, _Planter(mutant))
    from tests.sim.worlds import play

    logging.disable(logging.WARNING)
    started = perf_counter()
    for count, seed in enumerate([mutant.seed, *range(seeds)], 1):
        try:
            play(seed, mutant.world)
        except Exception as error:
            return Verdict(mutant.name, seed, _line(error), count, perf_counter() - started)
    return Verdict(mutant.name, None, "", count, perf_counter() - started)


def _line(error: Exception) -> str:
    """The first line of an error that describes it; headings are skipped."""
    text = str(error).strip().splitlines() or [repr(error)]
    kind = "" if isinstance(error, AssertionError) else f"{type(error).__name__}: "
    return kind + " ".join(text[: 2 if text[0].endswith(":") else 1])


def hunt_in_subprocess(mutant: Mutant, seeds: int = SEEDS) -> Verdict:
    """Run `hunt` in a new process, and return its verdict."""
    started = perf_counter()
    command = [sys.executable, "-m", "tests.sim.mutants", "--apart", mutant.name, "--seeds", str(seeds)]
    try:
        result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=SECONDS, check=False)
    except subprocess.TimeoutExpired:
        return Verdict(mutant.name, None, f"timed out after {SECONDS} s", seeds, perf_counter() - started)
    if result.returncode:
        raise Unplantable(f"{mutant.name}: {result.stderr[-2000:]}")
    return Verdict(*json.loads(result.stdout.splitlines()[-1]))


def _verified(mutant: Mutant, verdict: Verdict) -> Verdict:
    """Return the verdict, changed to a survival if the unmutated code also fails with a new seed.

    `test_seeds.py` runs the recorded seeds on the unmutated code.
    """
    from tests.sim.worlds import play

    logging.disable(logging.WARNING)
    if verdict.seed in (None, mutant.seed):
        return verdict
    try:
        play(verdict.seed, mutant.world)
    except Exception as error:
        return verdict._replace(seed=None, anomaly=f"for seed {verdict.seed} fails without it: {_line(error)}")
    return verdict


def rows(verdicts: Sequence[Verdict]) -> Iterator[str]:
    yield f"{'mutant':<35} {'world':<11} {'seed':>5}  anomaly"
    mutants = {mutant.name: mutant for mutant in MUTANTS}
    for verdict in verdicts:
        mutant = mutants[verdict.name]
        seed = "-" if verdict.seed is None else str(verdict.seed) if verdict.seed == mutant.seed else f"*{verdict.seed}"
        what = verdict.anomaly if verdict.seed is not None else f"SURVIVED {verdict.seeds} seeds {verdict.anomaly}"
        yield f"{verdict.name:<35} {mutant.world:<11} {seed:>5}  {what[:110]}"


def _record(verdicts: Sequence[Verdict]) -> None:
    seeds = {mutant.name: mutant.seed for mutant in MUTANTS}
    seeds |= {verdict.name: verdict.seed for verdict in verdicts if verdict.seed is not None}
    SEEDS_FILE.write_text(json.dumps(seeds, indent=2) + "\n")


@dataclass(frozen=True)
class _Arguments:
    names: list[str]
    seeds: int
    record: bool
    apart: str | None


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.sim.mutants", description=__doc__)
    parser.add_argument("names", nargs="*", help="these only")
    parser.add_argument("--seeds", type=int, default=SEEDS, help="--record tries at most so many for each mutant")
    parser.add_argument("--record", action="store_true", help="search for new seeds, and record them")
    parser.add_argument("--apart", help=argparse.SUPPRESS)
    arguments = _Arguments(**vars(parser.parse_args()))
    mutants = {mutant.name: mutant for mutant in MUTANTS}
    if arguments.apart:
        sys.stdout.write(json.dumps(hunt(mutants[arguments.apart], arguments.seeds)) + "\n")
        return 0
    unknown = [name for name in arguments.names if name not in mutants]
    if unknown:
        parser.error(f"no mutant is called {unknown[0]}; they are {', '.join(mutants)}")
    chosen = [mutants[name] for name in arguments.names] or list(MUTANTS)
    for mutant in chosen:
        mutated(mutant)
    started = perf_counter()
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        verdicts = list(pool.map(partial(hunt_in_subprocess, seeds=arguments.seeds if arguments.record else 0), chosen))
    verdicts = [_verified(mutants[verdict.name], verdict) for verdict in verdicts]
    survivors = [verdict.name for verdict in verdicts if verdict.seed is None]
    for row in rows(verdicts):
        sys.stdout.write(row + "\n")
    caught = len(verdicts) - len(survivors)
    sys.stdout.write(f"{caught} of {len(verdicts)} caught in {perf_counter() - started:.0f} s\n")
    if arguments.record:
        _record(verdicts)
    elif survivors:
        sys.stdout.write(f"These seeds are stale. Record new ones: make sim-seeds MUTANT='{' '.join(survivors)}'\n")
    return 1 if survivors else 0


if __name__ == "__main__":
    sys.exit(main())
