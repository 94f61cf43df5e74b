"""Every version of a request gets the same response as from Apache Kafka 4.4.0 (tests/golden/questions).

`pytest tests/golden/test_questions.py --kafka --rewrite` records Apache Kafka's responses again.
"""

from pathlib import Path

import pytest

from tests.support.golden_files import datadriven
from tests.support.golden_files.questions import RequestRunner
from tests.support.servers.nodes import Node

TEXTS = sorted(Path(__file__).with_name("questions").glob("*.txt"))


@pytest.mark.parametrize("path", TEXTS, ids=lambda path: path.stem)
def test_responses_in_every_api_version_match_those_of_apache_kafka(
    path: Path, tmp_path: Path, broker_kind: type[Node], rewrite: bool
) -> None:
    with broker_kind(tmp_path) as node, RequestRunner(node.bootstrap) as runner:
        runner.wait_for_coordinators()
        datadriven.run(path, runner.run, rewrite=rewrite)
