"""Short programs of `tests/campaigns/differential` have the results that they have on Apache Kafka 4.4.0.

`pytest tests/golden/test_programs.py --kafka --rewrite` records them again, without the known differences.
"""

from pathlib import Path

import pytest

from tests.campaigns.differential.known_differences import comparable
from tests.campaigns.differential.runs import play_all
from tests.support.golden_files import datadriven

PATHS = sorted(Path(__file__).with_name("programs").glob("*.txt"))

pytestmark = pytest.mark.timeout(300)  # the first test plays all programs


@pytest.fixture(scope="module")
def results_by_path(broker_kind, tmp_path_factory):
    programs = [datadriven.commands(path) for path in PATHS]
    return dict(zip(PATHS, play_all(broker_kind, tmp_path_factory.mktemp("programs"), programs), strict=True))


@pytest.mark.parametrize("path", PATHS, ids=lambda path: path.stem)
def test_differential_test_program_gets_the_same_results_as_on_kafka(path, results_by_path, rewrite):
    results = iter(results_by_path[path])
    datadriven.run(path, lambda step: comparable(step, next(results)), rewrite=rewrite)
