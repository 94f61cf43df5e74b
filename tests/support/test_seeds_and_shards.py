"""TEST_SEED draws new seeds that can be repeated, and the shards of a suite are together the whole."""

import argparse
import os
import re
import subprocess
import sys

import pytest

from tests.support import ROOT
from tests.support.shards import Shard

RANDOM_TESTS = """
import pytest
from hypothesis import Phase, given, settings, strategies
from tests.support.thorough import seeds

@pytest.mark.parametrize("seed", seeds(3, thorough=5, first=10))
def test_seed(seed):
    assert seed % 100 != 11

@settings(phases=[Phase.generate], max_examples=3)
@given(strategies.integers(0, 1 << 64))
def test_example(number):
    print("\\nexample", number)
"""


@pytest.mark.parametrize("total", [1, 2, 7, 11])
def test_shards_have_each_case_once(total):
    shares = [Shard(number, total).select(range(10)) for number in range(1, total + 1)]
    assert sorted(case for share in shares for case in share) == [*range(10)]
    assert max(map(len, shares)) - min(map(len, shares)) <= 1


def test_the_cases_of_a_group_stay_together_and_in_order():
    rows = ["a: starts", "b", "a: stops", "c", "d"]
    shares = [Shard(number, 2).select(rows, lambda row: row[0]) for number in (1, 2)]
    assert shares == [["a: starts", "a: stops", "c"], ["b", "d"]]


@pytest.mark.parametrize("text", ["0/3", "4/3", "3", "a/b", "-1/3"])
def test_a_shard_that_does_not_exist_is_rejected(text):
    with pytest.raises(argparse.ArgumentTypeError):
        Shard.parse(text)


@pytest.fixture
def run_tests(tmp_path):
    (tmp_path / "test_random.py").write_text(RANDOM_TESTS)

    def run(*options, test_seed=""):
        command = [sys.executable, "-m", "pytest", "-p", "tests.conftest", "--basetemp", tmp_path / "temporary", "-vs"]
        environment = {**os.environ, "PYTHONPATH": str(ROOT), "TEST_SEED": test_seed, "THOROUGH": ""}
        return subprocess.run(
            [*command, *options], cwd=tmp_path, env=environment, capture_output=True, text=True
        ).stdout

    return run


@pytest.mark.long
def test_each_test_seed_has_its_own_seeds_and_examples_and_a_failure_says_how_to_repeat_it(run_tests):
    outputs = [run_tests(test_seed=test_seed) for test_seed in ("", "7", "7", "8")]
    usual, seventh, seventh_again, eighth = (tuple(re.findall(r"(?m)^example \d+", output)) for output in outputs)
    assert seventh == seventh_again
    assert len({usual, seventh, eighth}) == 3
    assert [re.search("To repeat: (.*)", output)[1] for output in outputs[:2]] == [
        f"{sys.executable} -m pytest 'test_random.py::test_seed[11]'",
        f"TEST_SEED=7 {sys.executable} -m pytest 'test_random.py::test_seed[7000011]'",
    ]


@pytest.mark.long
def test_shards_of_pytest_have_each_test_once(run_tests):
    shares = [re.findall(r"<Function (.*)>", run_tests("--collect-only", "--shard", shard)) for shard in ("1/2", "2/2")]
    assert shares == [["test_seed[10]", "test_seed[12]"], ["test_seed[11]", "test_example"]]
