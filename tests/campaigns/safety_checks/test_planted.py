"""The list of planted bugs keeps up with the code. `make guard-mutants` shows that their tests catch them."""

import re

import pytest

from tests.campaigns.safety_checks.planted import BUGS, GuardBug
from tests.support import ROOT
from tests.support.project.planting import mutated


def test_planted_bug_names_are_unique() -> None:
    assert len({bug.name for bug in BUGS}) == len(BUGS)


@pytest.mark.parametrize("bug", BUGS, ids=lambda bug: bug.name)
def test_each_deliberate_bug_applies_to_the_source_and_lists_tests_that_exist(bug: GuardBug) -> None:
    """If you have rewritten a guard, update its GuardBug, and run: make guard-mutants MUTANT=NAME."""
    compile(mutated(bug), bug.file, "exec")
    assert bug.tests
    for test in bug.tests:
        file, _, function = test.partition("[")[0].partition("::")
        assert re.search(rf"def {function or 'test_.*'}\(", (ROOT / file).read_text()), test
