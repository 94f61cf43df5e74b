"""A consumer whose last commit is denied says so, and frees its partitions."""

import signal
import subprocess
import sys

import pytest

from kcli.testing import Cluster
from tests.support.workloads.clients import create_topic, produce

NOT_COMMITTED = [
    "Topic authorization failed.",
    "The last offsets were not committed, so the group will read those records again.",
]


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("cluster"), config={"offsets.topic.num.partitions": "1"}) as running:
        yield running


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_the_next_consumer_reads_the_records_of_a_denied_commit_again(protocol, cluster, calls, tmp_path):
    topic = create_topic(cluster.bootstrap)
    produce(cluster.bootstrap, topic, [b"book"])

    def kcli(line):
        result = calls.kcli([*line.split(), "-b", cluster.bootstrap], b"", tmp_path)
        return result.returncode, result.stdout.decode(), result.stderr.decode().splitlines()

    configs = f"-X group.protocol={protocol} -X auto.commit.interval.ms=600000"
    consume = f"consume {topic} --group {protocol} --from-beginning --max-messages 1 {configs}"
    with cluster.fault("OffsetCommit", group=protocol, error="TOPIC_AUTHORIZATION_FAILED"):
        code, out, errors = kcli(consume)
    assert (code, out) == (1, "book\n")
    assert errors[-2:] == NOT_COMMITTED
    assert kcli(f"groups list {protocol} --where members>0 --columns group")[:2] == (0, "")
    assert kcli(consume)[:2] == (0, "book\n")


def test_a_complete_benchmark_reports_its_denied_commit_once(cluster, calls, tmp_path):
    topic = create_topic(cluster.bootstrap)
    produce(cluster.bootstrap, topic, [b"book"])
    line = f"consumer-perf-test --topic {topic} --group complete --num-records 1 -X auto.commit.interval.ms=600000"
    with cluster.fault("OffsetCommit", group="complete", error="TOPIC_AUTHORIZATION_FAILED"):
        result = calls.kcli([*line.split(), "-b", cluster.bootstrap], b"", tmp_path)
    assert (result.returncode, result.stderr.decode().count("\n".join(NOT_COMMITTED))) == (1, 1)


def test_an_interrupted_benchmark_reports_its_denied_commit(cluster):
    topic = create_topic(cluster.bootstrap)
    produce(cluster.bootstrap, topic, [b"book"])
    line = (
        f"consumer-perf-test -b {cluster.bootstrap} --topic {topic} --group benchmark --num-records 2 --timeout 600000 "
        "--show-detailed-stats --reporting-interval 10 --hide-header -X auto.commit.interval.ms=600000"
    )
    command = [sys.executable, "-m", "kcli", *line.split()]
    with (
        cluster.fault("OffsetCommit", group="benchmark", error="TOPIC_AUTHORIZATION_FAILED"),
        subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as benchmark,
    ):
        try:
            record_counts = (row.split(", ")[4] for row in benchmark.stdout)
            assert "1" in record_counts
        finally:
            benchmark.terminate()
        _, errors = benchmark.communicate()
    assert benchmark.returncode == 128 + signal.SIGTERM
    assert "\n".join(NOT_COMMITTED) in errors
