"""kcli doctor finds why dead-letter records are lost, and suggests commands that fix it.

`--kafka` tests Apache Kafka.
"""

import shlex
from pathlib import Path

import pytest

from tests.support.running.calls import Calls
from tests.support.servers.nodes import Node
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
    "Dead-letter records of groups 'a', 'b', 'c', 'd', 'e' and 1 more are being lost: they require share.version 2, "
    "but the cluster has 1.",
    "Dead-letter records of group 'e' are being lost: the name 'dead' does not begin with 'dlq.'.",
    "Dead-letter records of group 'a' are being lost: topic 'dlq.absent' does not exist, and brokers are not allowed "
    "to create it.",
    "Dead-letter records of group 'b' are being lost: topic 'dlq.closed' is not enabled as a DLQ.",
    "Dead-letter records of group 'c' are being lost: topic 'dlq.compacted' is compacted and rejects them because "
    "they have no keys.",
    "Dead-letter records of group 'd' are being lost: 'dlq.not legal' is not a valid topic name.",
]


@pytest.mark.long
def test_doctor_reports_each_cause_of_lost_dead_letters_with_a_command_that_fixes_it(
    tmp_path: Path, broker_kind: type[Node], calls: Calls
) -> None:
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
