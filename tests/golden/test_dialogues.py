"""The responses to group members, compared with those of Apache Kafka 4.4.0.

The golden files are Kafka's own responses: `pytest tests/golden/test_dialogues.py --kafka --rewrite` records them
again. The broker configs that a file needs are in its first lines, `# name=value`.
"""

import re
from collections.abc import Iterator
from contextlib import ExitStack, closing
from pathlib import Path

import pytest

from tests.support.golden_files import datadriven
from tests.support.golden_files.dialogue import Dialogue
from tests.support.servers.nodes import Node
from tests.support.workloads.clients import create_topic

TEXTS = sorted((Path(__file__).parent / "dialogues").glob("*.dialogue"))
TOPICS = {"t": 6, "u": 2}  # t is shared evenly by one, two and three
PROPERTIES = {
    "group.initial.rebalance.delay.ms": "0",
    "group.consumer.assignment.interval.ms": "0",
    "offsets.topic.num.partitions": "1",
    "offsets.topic.replication.factor": "1",
}
CONFIG = re.compile(r"^# ([a-z.]+)=(\S+)$", re.MULTILINE)


class Brokers:
    """Starts one broker for each set of configs in the texts."""

    def __init__(self, directory: Path, kind: type[Node], stack: ExitStack) -> None:
        self._directory, self._kind, self._stack = directory, kind, stack
        self._running: dict[tuple[tuple[str, str], ...], Node] = {}

    def of(self, text: str) -> Node:
        configs = tuple(CONFIG.findall(text))
        if configs not in self._running:
            node = self._kind(self._directory / str(len(self._running)), PROPERTIES | dict(configs))
            self._running[configs] = self._stack.enter_context(node)
            for topic, partitions in TOPICS.items():
                create_topic(node.bootstrap, topic, partitions=partitions)
        return self._running[configs]


@pytest.fixture(scope="module")
def brokers(tmp_path_factory: pytest.TempPathFactory, broker_kind: type[Node]) -> Iterator[Brokers]:
    with ExitStack() as stack:
        yield Brokers(tmp_path_factory.mktemp("dialogues"), broker_kind, stack)


@pytest.mark.parametrize("path", TEXTS, ids=lambda path: path.stem)
def test_responses_to_group_members_match_those_of_apache_kafka(path: Path, brokers: Brokers, rewrite: bool) -> None:
    node = brokers.of(path.read_text())
    with closing(Dialogue(node.bootstrap, {"t": TOPICS["t"]}, f"{path.stem}.")) as say:
        datadriven.run(path, say, rewrite=rewrite)
