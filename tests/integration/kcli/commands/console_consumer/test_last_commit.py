"""A consumer whose last commit is denied says so, exits with 1, and frees its partitions."""

import pytest

from kcli.testing import Cluster
from tests.support.workloads.clients import create_topic, produce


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
    assert errors[-2:] == [
        "Topic authorization failed.",
        "The last offsets were not committed, so the group will read those records again.",
    ]
    assert kcli(f"groups list {protocol} --where members>0 --columns group")[:2] == (0, "")
    assert kcli(consume)[:2] == (0, "book\n")
