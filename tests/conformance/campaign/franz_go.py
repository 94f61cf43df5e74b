"""franz-go's own tests against a broker of either kind: what passes on Apache Kafka passes on ours.

The tests come with its Go module. Only those that talk to a broker are run: pipelines of classic, consumer and share
groups and of transactions, whose members join and leave, and regression tests for reported issues.
"""

import os
import re
import subprocess
from pathlib import Path

from tests.conformance.campaign.checks import Bench
from tests.conformance.campaign.programs import SOURCES, built, program
from tests.support.apache_kafka import kafka
from tests.support.servers.nodes import Node

PACKAGE = "github.com/twmb/franz-go/pkg/kgo"
TEST_PATTERN = (
    "^Test(848|AddRemove|Client_|Consume(Max|Regex|TopicR)|DirectPartition|Group(ETL|Simple)|HookPollStart$"
    "|Issue([1-8]..$|1034|Fetch|ProduceSync)|Pause|Ping|Pooling|ShareGroup|TxnEtl|UnknownGroup)"
)
PASSED = re.compile(r"^ *--- PASS: (\S+)", re.MULTILINE)
RECORDS = 5_000  # through each pipeline
RUN_S = 900


def own_tests(bench: Bench) -> str:
    tests = kafka.cache() / "clients" / "franz_go" / "kgo.test"
    built(program("go"), "test", "-c", "-o", str(tests), PACKAGE, directory=SOURCES / "franz_go")
    ours, theirs = (_run(tests, node) for node in bench.pair)
    passed = set(PASSED.findall(theirs))
    assert passed, f"no test passes on Apache Kafka:\n{theirs[-3000:]}"
    worse = sorted(passed - set(PASSED.findall(ours)))
    assert not worse, f"{', '.join(worse)}: passed on Apache Kafka, not here\n{ours[-3000:]}"
    return f"{len(passed)} pass on Apache Kafka, and here"


def _run(tests: Path, node: Node) -> str:
    """Run the selected franz-go tests against `node`, and return their output."""
    environment = {
        "KGO_SEEDS": node.bootstrap,
        "KGO_TEST_RF": "1",
        "KGO_TEST_RECORDS": str(RECORDS),
        "KGO_LOG_LEVEL": "none",
    }
    command = [str(tests), "-test.v", "-test.run", TEST_PATTERN, "-test.timeout", f"{RUN_S}s"]
    return subprocess.run(
        command, env={**os.environ, **environment}, capture_output=True, text=True, timeout=RUN_S + 60, check=False
    ).stdout
