"""kcli doctor finds why dead letters are lost, and its commands mend that. `--kafka`: on Apache Kafka."""

import shlex
from pathlib import Path

from tests.support.calls import Calls
from tests.support.nodes import Node
from tests.support.waiting import until

WAIT_S = 30
SETUP = """
features downgrade --feature share.version=1
topics --create --topic dlq.closed
topics --create --topic dlq.compacted --config cleanup.policy=compact --config errors.deadletterqueue.group.enable=true
topics --create --topic dlq.right --config errors.deadletterqueue.group.enable=true
"""
TOPICS = {
    "a": "dlq.absent",
    "b": "dlq.closed",
    "c": "dlq.compacted",
    "d": "dlq.not legal",
    "e": "dead",
    "f": "dlq.right",
}
FINDINGS = [
    "Dead letters of groups 'a', 'b', 'c', 'd', 'e' and 1 more are lost: they need share.version 2, and the "
    "cluster has 1.",
    "Dead letters of group 'e' are lost: the name 'dead' does not begin with 'dlq.'.",
    "Dead letters of group 'a' are lost: the topic 'dlq.absent' does not exist, and brokers may not create it.",
    "Dead letters of group 'b' are lost: the topic 'dlq.closed' is not enabled for them.",
    "Dead letters of group 'c' are lost: the topic 'dlq.compacted' is compacted, so it refuses them, as they have "
    "no keys.",
    "Dead letters of group 'd' are lost: no topic can have the name 'dlq.not legal'.",
]


def test_each_cause_is_named_with_commands_that_mend_it(tmp_path: Path, broker_kind: type[Node], calls: Calls) -> None:
    with broker_kind(tmp_path) as node:

        def kcli(line: str, exit_codes: tuple[int, ...] = (0,)) -> list[str]:
            tool, *words = shlex.split(line)
            cluster = () if "--bootstrap-server" in words else ("--bootstrap-server", node.bootstrap)
            result = calls.kcli([tool, *cluster, *words], b"", tmp_path)
            assert result.returncode in exit_codes, (line, result.stderr)
            return [line.strip() for line in result.stdout.decode().splitlines()]

        def findings() -> list[str]:
            lines = kcli("doctor dead-letters", (0, 2))
            return [line.partition("dead-letters: ")[2] for line in lines if line.startswith("warning")]

        for line in SETUP.strip().splitlines():
            kcli(line)
        for group, topic in TOPICS.items():
            kcli(f"configs --alter --group {group} --add-config 'errors.deadletterqueue.topic.name={topic}'")
        until(lambda: len(findings()) == len(FINDINGS), WAIT_S, "the broker knows all changes")
        assert findings() == FINDINGS

        for line in kcli("doctor dead-letters", (2,)):
            if line.startswith("kcli "):
                kcli(line.removeprefix("kcli "))
        until(lambda: not findings(), WAIT_S, "no dead letters are lost any more")
