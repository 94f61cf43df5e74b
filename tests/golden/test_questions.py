"""Every version of a request is answered as Apache Kafka 4.4.0 answers it (tests/golden/questions).

`pytest tests/golden/test_questions.py --kafka --rewrite` asks Apache Kafka anew.
"""

from pathlib import Path

import pytest

from tests.support import datadriven
from tests.support.nodes import Node
from tests.support.questions import Asker

TEXTS = sorted(Path(__file__).with_name("questions").glob("*.txt"))


@pytest.mark.parametrize("path", TEXTS, ids=lambda path: path.stem)
def test_an_answer_is_that_of_kafka(path: Path, tmp_path: Path, broker_kind: type[Node], rewrite: bool) -> None:
    with broker_kind(tmp_path) as node, Asker(node.bootstrap) as asker:
        asker.wait_for_coordinators()
        datadriven.run(path, asker.ask, rewrite=rewrite)
