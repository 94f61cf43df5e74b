"""The responses to transactional producers, compared with those of Apache Kafka 4.4.0.

The golden files are Kafka's own responses: `pytest tests/golden/test_txn_dialogues.py --kafka --rewrite` records them
again.
"""

from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from tests.support.golden_files import datadriven
from tests.support.golden_files.txn_dialogue import TxnDialogue
from tests.support.servers.nodes import Node
from tests.support.workloads.clients import create_topic

TEXTS = sorted((Path(__file__).parent / "txn_dialogues").glob("*.dialogue"))
PARTITIONS = 3
PROPERTIES = {
    "offsets.topic.num.partitions": "1",
    "transaction.state.log.num.partitions": "1",
    "transaction.abort.timed.out.transaction.cleanup.interval.ms": "200",
}


@pytest.fixture(scope="module")
def broker(tmp_path_factory: pytest.TempPathFactory, broker_kind: type[Node]) -> Iterator[Node]:
    with broker_kind(tmp_path_factory.mktemp("transactions"), PROPERTIES) as node:
        yield node


@pytest.mark.parametrize("path", TEXTS, ids=lambda path: path.stem)
def test_responses_to_transactional_producers_match_those_of_apache_kafka(
    path: Path, broker: Node, rewrite: bool
) -> None:
    prefix = f"{path.stem}."
    create_topic(broker.bootstrap, f"{prefix}t", PARTITIONS)
    with closing(TxnDialogue(broker.bootstrap, prefix)) as say:
        datadriven.run(path, say, rewrite=rewrite)
