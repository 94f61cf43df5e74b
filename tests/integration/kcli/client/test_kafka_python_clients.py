"""kafka-python in the performance tests and in kcli.testing, on one secured node.

tests/test_wheel.py runs both with the oldest kafka-python that kcli accepts.
"""

import json
import signal
import subprocess
import sys

import pytest
from kafka.admin import NewTopic
from kafka.errors import KafkaError, TopicAuthorizationFailedError

from kcli.errors import Failure
from kcli.testing import Cluster
from tests.support import ROOT
from tests.support.project.schemas import validate
from tests.support.running import in_process

SCHEMAS = ROOT / "schemas/output"
CONFIG = {"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1"}
pytestmark = pytest.mark.kafka_python


@pytest.fixture(scope="module")
def shared_cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("cluster"), secure=True, config=CONFIG) as cluster:
        yield cluster


@pytest.fixture
def cluster(shared_cluster):
    shared_cluster.reset()
    shared_cluster.admin().create_topics([NewTopic("orders", 1, 1)])
    return shared_cluster


def arguments(cluster, line):
    return [*line.split(), "-b", cluster.bootstrap, "--command-config", str(cluster.client_properties())]


@pytest.fixture
def kcli(cluster, tmp_path):
    def run(line):
        result = in_process.kcli(arguments(cluster, line), b"", tmp_path)
        return result.stdout.decode(), result.stderr.decode(), result.returncode

    return run


@pytest.fixture
def measure(kcli):
    def run(tool, options):
        out, err, code = kcli(f"{tool} --client kafka-python --json {options}")
        assert code == 0, err
        result = json.loads(out)
        validate(result, json.loads((SCHEMAS / f"{tool}.schema.json").read_text()))
        return result

    return run


def test_secured_cluster_clients_connect_and_accept_kafka_python_options(cluster) -> None:
    with cluster.requests("Produce") as requests:
        cluster.producer(client_id="shop", acks=1).send("orders", b"book").get(30)
    assert [(request.client_id, request.principal) for request in requests] == [("shop", "User:admin")]
    assert next(cluster.consumer("orders")).value == b"book"
    assert "orders" in cluster.admin().list_topics()


def test_a_client_has_only_the_permissions_of_its_user(cluster) -> None:
    with pytest.raises(TopicAuthorizationFailedError):
        cluster.producer(user="user", acks=1).send("orders", b"book").get(30)
    with pytest.raises(Failure, match="no stored password for 'ann'"):
        cluster.admin(user="ann")


def test_cluster_reset_closes_its_clients_even_if_they_wait_for_a_paused_node(cluster) -> None:
    producer = cluster.producer()
    producer.send("orders", b"book").get(30)
    consumer = cluster.consumer("orders", group_id="billing")
    next(consumer)
    cluster.pause(0)
    producer.send("orders", b"lamp")
    cluster.reset()
    with pytest.raises(KafkaError, match="closed"):
        producer.send("orders", b"desk")
    with pytest.raises(KafkaError, match="closed"):
        consumer.poll()


def test_kcli_and_kafka_python_perf_producers_write_the_same_records(cluster, kcli, measure) -> None:
    options = "orders --num-records 300 --record-size 20 --keys 7 --headers 1 --random-seed 3"
    assert kcli(f"producer-perf-test {options}")[2] == 0
    result = measure("producer-perf-test", f"{options} --warmup-records 100")
    assert (result["records"], result["bytes"], result["failed"], result["steady"]["records"]) == (300, 6000, 0, 200)
    assert (result["run"]["client"], "kafka-python" in result["versions"]) == ("kafka-python", True)
    consumer = cluster.consumer("orders")
    records = [(record.key, record.value, record.headers) for _, record in zip(range(600), consumer, strict=False)]
    assert records[:300] == records[300:]


def test_kcli_and_kafka_python_perf_consumers_agree_and_can_be_merged(kcli, measure, tmp_path) -> None:
    kcli("producer-perf-test orders --num-records 1200 --record-size 20 --record-size-max 90 --keys 7")
    kcli_result = json.loads(kcli("consumer-perf-test orders --num-records 1200 --json")[0])
    result = measure("consumer-perf-test", "orders --num-records 1200")
    assert (result["records"], result["bytes"], result["batches"]) == (1200, kcli_result["bytes"], None)
    (tmp_path / "own.json").write_text(json.dumps(kcli_result))
    (tmp_path / "other.json").write_text(json.dumps(result))
    merged = in_process.kcli(["perf", "merge", "own.json", "other.json"], b"", tmp_path)
    assert json.loads(merged.stdout)["records"] == 2400
    assert b"client (kcli, kafka-python)" in merged.stderr


def test_the_producer_sends_with_the_specified_configs_at_the_specified_rate(cluster, measure) -> None:
    with cluster.requests("Produce") as requests:
        result = measure(
            "producer-perf-test",
            "orders --duration 300ms --throughput 100 --print-metrics "
            "--command-property acks=1 client.id=7 compression.type=gzip",
        )
    assert {(request.client_id, request.fields["acks"]) for request in requests} == {("7", 1)}
    assert 0 < result["records"] <= 30
    assert result["elapsed_ms"] >= 300
    assert result["metrics"]["producer-metrics:compression-rate-avg:{client-id=7}"] > 0


def test_a_group_consumes_and_commits_the_transactions_of_several_producers(cluster, kcli, measure) -> None:
    line = "producer-perf-test orders --client kafka-python --num-records 200 --producers 2 --transactional-id shop"
    subprocess.run([sys.executable, "-m", "kcli", *arguments(cluster, line)], check=True, capture_output=True)
    kcli("producer-perf-test orders-old --num-records 5")
    result = measure(
        "consumer-perf-test",
        "--include (?i)ORDERS --num-records 200 --group billing --command-property isolation.level=read_committed",
    )
    assert (result["records"], result["joined_ms"] > 0) == (200, True)
    cluster.wait_until_consumed("billing")


def test_rejected_records_are_counted_with_exit_code_1(cluster, kcli) -> None:
    with cluster.fault("Produce", error="TOPIC_AUTHORIZATION_FAILED"):
        out, err, code = kcli(
            "producer-perf-test orders --client kafka-python --num-records 5 --command-property acks=1"
        )
    assert (out.startswith("0 records sent, "), code) == (True, 1)
    assert "TopicAuthorizationFailedError" in err
    assert err.endswith("5 of 5 records were not sent.\n")


def test_producer_perf_test_exits_with_1_if_no_broker_accepts_records(cluster, kcli) -> None:
    timeouts = "delivery.timeout.ms=1000 request.timeout.ms=500"
    with cluster.fault("Produce", error="NOT_ENOUGH_REPLICAS"):
        _, err, code = kcli(
            f"producer-perf-test orders --client kafka-python --duration 1h --command-property {timeouts}"
        )
    assert ("No broker has accepted a record for 1000 ms" in err, code) == (True, 1)


def test_the_consumer_times_out_on_an_empty_topic_and_creates_no_topic(cluster, kcli) -> None:
    out, _, code = kcli("consumer-perf-test orders --client kafka-python --num-records 1 --timeout 200")
    assert ("WARNING: Exiting before consuming the expected number of records" in out, code) == (True, 1)
    _, err, code = kcli("consumer-perf-test missing --client kafka-python --num-records 1")
    assert (err.splitlines()[0], code) == ("Topic missing does not exist", 1)
    assert "missing" not in cluster.admin().list_topics()


def test_a_signal_aborts_the_transaction_and_prints_the_totals(cluster) -> None:
    line = (
        "producer-perf-test orders --client kafka-python --duration 1h --throughput 100 --reporting-interval 10 "
        "--transaction-duration-ms 3600000"
    )
    command = [sys.executable, "-m", "kcli", *arguments(cluster, line)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as run:
        run.stdout.readline()
        run.send_signal(signal.SIGTERM)
        out, err = run.communicate(timeout=60)
    assert (run.returncode, out.endswith("99.9th.\n")) == (143, True)
    assert err.startswith("The open transaction was aborted")


@pytest.mark.parametrize(
    ("line", "name"),
    [
        ("consumer-perf-test --count-only", "--count-only"),
        ("consumer-perf-test --group billing --command-property group.protocol=consumer", "group.protocol"),
        ("producer-perf-test --producers 2 --print-metrics", "--print-metrics"),
        ("producer-perf-test --command-property compression.zstd.level=3", "compression.zstd.level"),
    ],
)
def test_an_option_that_kafka_python_lacks_is_rejected_by_name(tmp_path, line, name) -> None:
    words = f"{line} --client kafka-python --topic orders --num-records 5 -b localhost:1".split()
    result = in_process.kcli(words, b"", tmp_path)
    assert (result.returncode, result.stdout) == (1, b"")
    assert f"does not support {name}" in result.stderr.decode()


@pytest.mark.parametrize("codec", ["gzip", "snappy", "lz4", "zstd"])
def test_clients_of_a_test_cluster_produce_and_consume_with_each_codec(cluster, codec):
    cluster.producer(compression_type=codec).send("orders", b"book " * 200).get(timeout=30)
    assert next(cluster.consumer("orders")).value == b"book " * 200
