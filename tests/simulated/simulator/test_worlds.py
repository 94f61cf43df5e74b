"""A seed always gives the same simulation, regardless of earlier simulations and of string hash randomization."""

import os
import subprocess
import sys
from hashlib import sha256

import pytest

from tests.sim.worlds import KINDS, MIX, SECONDS, kind_of, play
from tests.support import ROOT
from tests.support.thorough import IS_THOROUGH, seeds, tries

# These take seconds, and have separate tests. Only `make thorough` runs them here.
COSTLY_KINDS = ("group", "reader", "reassign", "share", "txn", "update")
SEEDS = seeds(1, thorough=2, first=3)
WORLDS = [(kind, seed) for kind in KINDS if IS_THOROUGH or kind not in COSTLY_KINDS for seed in SEEDS]
PRINT_DIGESTS = """
import logging
from tests.simulated.simulator.test_worlds import WORLDS, digest
logging.disable(logging.CRITICAL)
print(*(digest(*world) for world in WORLDS))
"""


def digest(kind: str, seed: int) -> str:
    """Return a hash of a simulation's whole trace and its result."""
    digest = sha256()
    tally = play(seed, kind, lambda line: digest.update(line.encode() + b"\n"), tries(2, thorough=SECONDS))
    digest.update(str(tally).encode())
    return digest.hexdigest()


@pytest.mark.timeout(900)
@pytest.mark.long
def test_simulation_is_identical_in_another_process_and_in_any_order() -> None:
    """The other process has different string hashes and object addresses, and runs the simulations in reverse order."""
    printed = subprocess.check_output(
        [sys.executable, "-c", PRINT_DIGESTS],
        cwd=ROOT,
        env={**os.environ, "PYTHONHASHSEED": "12345"},
        text=True,
    )
    digests = {world: digest(*world) for world in reversed(WORLDS)}
    assert digests == dict(zip(WORLDS, printed.split(), strict=True))
    assert digests == {world: digest(*world) for world in WORLDS}, "a world leaves nothing behind for its next run"
    assert len(set(digests.values())) == len(WORLDS)


def test_default_mix_of_seeds_covers_every_kind_of_simulation() -> None:
    assert {kind_of(seed) for seed in range(len(MIX))} == KINDS.keys()


@pytest.mark.parametrize(
    ("kind", "seed"),
    [("broker", 409), ("quorum", 20815), ("txn", 20128), ("replicated", 50241), ("group", 200536), ("group", 600662)],
)
@pytest.mark.long
def test_seeds_that_once_found_a_bug_now_pass(kind: str, seed: int) -> None:
    """A simulation checks its own invariants, and raises an exception if one is violated."""
    play(seed, kind)
