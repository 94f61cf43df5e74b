"""Apache Kafka can find no record at or after a time, although it has one. kcli's broker hides these states."""

import json

import pytest
from kafka import KafkaProducer

from kcli.clock import wall_clock_ms
from tests.support.apache_kafka import kafka
from tests.support.apache_kafka.kafka_releases import ZOOKEEPER_RELEASE, ReleaseCluster
from tests.support.servers.broker import kcli

pytestmark = [pytest.mark.long, pytest.mark.timeout(600)]
HOUR_MS = 3_600_000
CALL_S = 120
VALUE = bytes(400_000)  # a segment holds two
BROKER_CONFIGS = {"log.segment.bytes": "1048576", "log.retention.ms": "-1"}


@pytest.fixture(scope="module", params=[kafka.VERSION, ZOOKEEPER_RELEASE])
def cluster(request, tmp_path_factory):
    try:
        with ReleaseCluster(
            request.param, tmp_path_factory.mktemp("kafka"), brokers=1, properties=BROKER_CONFIGS
        ) as running:
            yield running
    except kafka.Unavailable as reason:
        pytest.skip(str(reason))


def run(cluster, line, code=0):
    """Return the standard output and the standard error."""
    result = kcli(*line.split(), "--bootstrap-server", cluster.bootstrap, seconds=CALL_S)
    assert result.returncode == code, result.stderr
    return result.stdout.decode(), result.stderr.decode()


def create(cluster, topic, ages_h):
    """Create a topic with a record of each age in hours. None stands for a record without a timestamp."""
    run(cluster, f"topics create {topic} --partitions 1")
    producer = KafkaProducer(bootstrap_servers=cluster.bootstrap)
    for age_h in ages_h:
        time_ms = -1 if age_h is None else wall_clock_ms() - age_h * HOUR_MS
        producer.send(topic, VALUE, timestamp_ms=time_ms).get(CALL_S)
    producer.close()


def reset_offset(cluster, topic):
    line = f"consumer-groups reset-offsets readers --topic {topic} --to-datetime=-3h --dry-run --output json"
    return json.loads(run(cluster, line)[0])["offsets"][0]["newOffset"]


def log_start(cluster, topic):
    return int(run(cluster, f"get-offsets --topic {topic} --time earliest")[0].rpartition(":")[2])


@pytest.mark.parametrize(("topic", "last_age_h"), [("ordered", 1), ("late", 7)])
def test_a_purged_record_from_a_fast_clock_hides_no_newer_record(cluster, topic, last_age_h):
    create(cluster, topic, [0, 9, 8, 2, last_age_h])
    run(cluster, f"delete-records {topic} --before-offset 1 --yes")
    assert run(cluster, f"get-offsets --topic {topic} --time=-3h")[0] == ""
    assert reset_offset(cluster, topic) == 3
    for group in ("", f"--group {topic}"):
        line = f"consume {topic} -n 1 -f %o -X auto.offset.reset=by_duration:PT3H {group}"
        assert run(cluster, line)[0].strip() == "3"
    run(cluster, f"delete-records {topic} --before=-3h --yes")
    assert log_start(cluster, topic) == 3


def test_a_segment_without_timestamps_hides_no_newer_record(cluster):
    create(cluster, "legacy", [None, None, 8, 2, 1])
    out, err = run(cluster, "get-offsets --topic legacy --time=-3h")
    assert out == ""
    assert "legacy-0 (offset 3)" in err
    assert reset_offset(cluster, "legacy") == 3
    assert "without a timestamp" in run(cluster, "delete-records legacy --before=-3h --yes", code=1)[1]
    assert log_start(cluster, "legacy") == 0
