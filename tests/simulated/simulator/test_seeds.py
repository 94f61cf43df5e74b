"""Runs every kind of simulation with the seeds that are known to catch bugs, and with TEST_SEED."""

import pytest

from tests.sim.planted import MUTANTS
from tests.sim.worlds import KINDS, play
from tests.support.thorough import FIRST_SEED

pytestmark = pytest.mark.timeout(300)


def play_and_name(kind: str, seed: int) -> None:
    """Run a simulation, which checks its own invariants. If it fails, add the command that repeats it to the error."""
    try:
        play(seed, kind)
    except BaseException as error:
        error.add_note(f"To repeat it: make sim WORLD={kind} SEED={seed}")
        raise


@pytest.mark.parametrize(("kind", "seed"), sorted({(mutant.world, mutant.seed) for mutant in MUTANTS}))
@pytest.mark.long
def test_seed_that_catches_a_mutant_passes_on_unmutated_code(kind: str, seed: int) -> None:
    play_and_name(kind, seed)


@pytest.mark.parametrize("kind", KINDS)
def test_each_simulation_keeps_its_invariants_with_the_test_runs_seed(kind: str) -> None:
    play_and_name(kind, FIRST_SEED)
