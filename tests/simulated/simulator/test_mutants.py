"""Mutants (planted bugs): each still applies to the code, and the quickest are caught here.

`make sim-mutants` runs all.
"""

import pytest

from tests.sim import mutants
from tests.sim.mutants import hunt_in_subprocess
from tests.sim.planted import MUTANTS, Mutant
from tests.sim.worlds import KINDS
from tests.support.project.planting import Unplantable, mutated

QUICK = ("serve-above-hw", "elect-from-outside-the-isr", "commit-by-counting-old-epochs")
MIN_MUTANTS = 20


def test_there_are_enough_distinct_mutants_for_known_simulations() -> None:
    assert len({mutant.name for mutant in MUTANTS}) == len(MUTANTS) >= MIN_MUTANTS
    assert {mutant.world for mutant in MUTANTS} <= KINDS.keys()


@pytest.mark.parametrize("mutant", MUTANTS, ids=lambda mutant: mutant.name)
def test_mutant_applies_to_the_current_code_and_compiles(mutant: Mutant) -> None:
    compile(mutated(mutant), mutant.file, "exec")


def test_mutant_whose_pattern_is_not_in_the_code_is_an_error() -> None:
    with pytest.raises(Unplantable, match="holds 'what nobody wrote' 0 times, not once"):
        mutated(Mutant("m", "replica", "server/kcli_server/node.py", "what nobody wrote", "", ""))


@pytest.mark.parametrize("name", QUICK)
@pytest.mark.long
def test_simulator_catches_the_quick_mutants(name: str) -> None:
    mutant = next(mutant for mutant in MUTANTS if mutant.name == name)
    verdict = hunt_in_subprocess(mutant, 40)
    assert verdict.seed is not None
    assert any(name in row and verdict.anomaly[:20] in row for row in mutants.rows([verdict]))
