"""kcli topics --traffic on what librdkafka has produced. With `--kafka`, the broker is Apache Kafka's."""

import json
import shlex
from random import Random

import pytest
from confluent_kafka import Producer

from kcli.clock import wall_clock_ms
from tests.support.project.schemas import validate_output
from tests.support.servers import broker
from tests.support.servers.nodes import SMALL_INTERNAL_TOPICS
from tests.support.workloads.clients import WAIT_S, create_topic

HOUR_MS = 3_600_000


@pytest.fixture(scope="module")
def node(tmp_path_factory, broker_kind):
    with broker_kind(tmp_path_factory.mktemp("traffic"), SMALL_INTERNAL_TOPICS) as node:
        yield node


def producer_of(node, **configs):
    configs = {name.replace("_", "."): value for name, value in configs.items()}
    return Producer({"bootstrap.servers": node.bootstrap, "log_level": 0, "linger.ms": 10_000, **configs})


def fill_two_hours(producer, topic, value, *, partition=0, step_ms=1000):
    now_ms = wall_clock_ms()
    for timestamp_ms in range(now_ms - 2 * HOUR_MS, now_ms, step_ms):
        producer.produce(topic, value, partition=partition, timestamp=timestamp_ms)
    assert producer.flush(WAIT_S) == 0


def kcli(node, line):
    result = broker.kcli(*shlex.split(line), KCLI_BOOTSTRAP_SERVER=node.bootstrap)
    assert result.returncode == 0, result.stderr
    return result.stdout


def topics_of(node, line):
    line = f"topics {line} --json"
    output = kcli(node, line).decode()
    validate_output(shlex.split(line), output)
    return {topic["topic"]: topic for topic in json.loads(output)["topics"]}


def test_the_list_has_the_rates_of_the_last_hour_unless_markers_or_timestamps_hide_them(node):
    for name in ("list-small", "list-large", "list-paid", "list-ahead", "list-backfill", "list-empty"):
        create_topic(node.bootstrap, name)
    producer = producer_of(node)
    fill_two_hours(producer, "list-small", bytes(100), step_ms=500)
    fill_two_hours(producer, "list-large", bytes(1000))
    producer.produce("list-backfill", b"", timestamp=wall_clock_ms() - 2 * HOUR_MS)
    producer.produce("list-ahead", b"", timestamp=wall_clock_ms() + HOUR_MS // 2)
    assert producer.flush(WAIT_S) == 0
    transactional = producer_of(node, transactional_id="traffic")
    transactional.init_transactions(WAIT_S)
    for _ in range(2):  # the second transaction waits for the marker of the first
        transactional.begin_transaction()
        transactional.produce("list-paid", b"")
        transactional.commit_transaction(WAIT_S)

    traffic = {name: topic["traffic"] for name, topic in topics_of(node, "list 'list-.*' --sort traffic").items()}

    assert [name for name in traffic if not traffic[name]["caveats"]] == ["list-large", "list-small", "list-empty"]
    assert traffic["list-large"]["bytesPerSecond"] == pytest.approx(1010, rel=0.05)
    assert {name: (rates["recordsPerSecond"], rates["caveats"]) for name, rates in traffic.items()} == {
        "list-large": (pytest.approx(1, rel=0.05), []),
        "list-small": (pytest.approx(2, rel=0.05), []),
        "list-paid": (None, ["transactions"]),
        "list-ahead": (None, ["future timestamps"]),
        "list-backfill": (None, ["idle or backfilled"]),
        "list-empty": (0, []),
    }


def test_a_description_has_the_hot_partitions_and_the_batches_of_each_producer(node):
    create_topic(node.bootstrap, "mixed", partitions=3)
    compressing = producer_of(node, compression_type="zstd", batch_num_messages=100, enable_idempotence=True)
    plain = producer_of(node, batch_num_messages=10, enable_idempotence=True)
    fill_two_hours(compressing, "mixed", b"a" * 200, partition=0, step_ms=250)
    fill_two_hours(plain, "mixed", b"a" * 300, partition=1, step_ms=10_000)

    topic = topics_of(node, "describe mixed --traffic")["mixed"]

    assert [(data["traffic"]["recordsPerSecond"], data["traffic"]["hot"]) for data in topic["partitions"]] == [
        (pytest.approx(4, rel=0.05), True),
        (pytest.approx(0.1, rel=0.05), True),  # by its bytes, which are not compressed
        (0, False),
    ]
    batches = topic["batches"]
    assert batches["recordsPerBatch"] == {"median": 100, "p99": 100}
    assert batches["recordBytes"] == {"median": 200, "p99": 300}
    assert (batches["producerIds"], batches["batchesWithoutProducerId"], batches["partitions"]) == (2, 0, [0, 1])
    assert batches["codecs"]["none"] == {"batches": pytest.approx(36, abs=1), "ratio": 1}
    assert batches["codecs"]["zstd"]["ratio"] > 10


@pytest.mark.long
def test_a_large_topic_is_read_only_at_its_end(node):
    create_topic(node.bootstrap, "large")
    producer = producer_of(node, linger_ms=5)
    for size in [100_000] * 700 + [50_000] * 400:
        producer.produce("large", bytes(size))
    assert producer.flush(WAIT_S) == 0
    batches = topics_of(node, "describe large --traffic")["large"]["batches"]
    assert 5_000_000 < batches["bytesRead"] <= 64_000_000
    assert batches["recordBytes"] == {"median": 50_000, "p99": 50_000}


@pytest.mark.long
def test_the_advice_for_tiny_batches_sends_the_topics_values_even_with_line_breaks(node, tmp_path):
    create_topic(node.bootstrap, "tiny", partitions=2)
    producer = producer_of(node, batch_num_messages=1)
    for seed in range(50):
        producer.produce("tiny", b"\n\xff" + Random(seed).randbytes(98), partition=1)
    assert producer.flush(WAIT_S) == 0

    *_, advice, consume, sweep = kcli(node, "topics describe tiny --traffic").decode().splitlines()

    assert advice.startswith("The batches are tiny and uncompressed.")
    consume, file = consume.removeprefix("  kcli ").split(" > ")
    (tmp_path / file).write_bytes(kcli(node, consume))
    sweep = sweep.removeprefix("  kcli ").replace(file, str(tmp_path / file))
    result = json.loads(kcli(node, f"{sweep} --num-records 1 --json"))
    assert (result["run"]["record_size"], len(result["runs"])) == (100, 6)
