"""kcli manifest with 5,000 topics and 20,000 ACLs on one broker of ours; Kafka has no such tool."""

import os
from collections.abc import Iterator
from unittest.mock import patch

from benchmarks import tools
from benchmarks.bench import Bench, Row
from benchmarks.measures import process
from tests.support.servers.broker import Broker
from tests.support.servers.nodes import OPEN_WITH_ACLS

TOPICS, TOPICS_OF_USER = 5_000, 10


def manifest_text(topics: int) -> str:
    """Return a manifest in which each topic has two configs and four single-line ACLs."""
    lines = ['manages: {topics: ["*"], users: ["*"]}', "defaults: {partitions: 1, replicas: 1}", "topics:"]
    lines += [f"  t{number}: {{retention.ms: {1 + number % 30}d, segment.bytes: 100MB}}" for number in range(topics)]
    lines.append("acls:")
    for number in range(topics):
        lines += [f"  user-{number}:"] * (number % TOPICS_OF_USER == 0)
        lines += [f"    - {start} t{number}" for start in ("read", "write", "describe-configs", "group")]
    return "\n".join(lines)


def manifests(bench: Bench) -> Iterator[Row]:
    """Time each manifest command as a whole process. The apply, which creates everything, runs once."""
    topics, file = max(TOPICS_OF_USER, int(TOPICS * bench.scale)), bench.directory / "kafka.yaml"
    file.write_text(manifest_text(topics))
    broker = bench.stack.enter_context(Broker(bench.directory / "broker", OPEN_WITH_ACLS))
    bench.stack.enter_context(patch.dict(os.environ, XDG_STATE_HOME=str(bench.directory)))
    cluster = ("--bootstrap-server", broker.bootstrap)
    for name, rounds, arguments in (
        ("check", bench.rounds, (str(file),)),
        ("apply", 1, (str(file), "--yes", *cluster)),
        ("diff", bench.rounds, (str(file), *cluster)),
        ("export", bench.rounds, cluster),
    ):
        seconds = [process(tools.ours("manifest", name, *arguments)).seconds for _ in range(rounds)]
        yield Row(f"manifest {name}, {topics:,} topics, {4 * topics:,} ACLs", "s", (seconds, ()))
