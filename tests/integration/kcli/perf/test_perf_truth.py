"""Each benchmark's result agrees with the stored records and with an injected delay, on a machine of any speed."""

import json
import re
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from itertools import pairwise
from random import Random

import pytest
from confluent_kafka import Producer

from kcli.perf import hdr_histogram
from kcli.perf.limits import MISSED
from kcli.testing import Cluster
from tests.support.project.schemas import validate
from tests.support.running.consoles import SCHEMAS, SECONDS
from tests.support.thorough import seeds

CLIENTS = ["kcli", pytest.param("kafka-python", marks=pytest.mark.long)]
BEYOND_HIGH_WATERMARK = -2  # the replica id of such a lookup
STALL_S = 0.2
SHOWN_STALL_MS = 195  # timers and timestamps have whole milliseconds


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    config = {"offsets.topic.num.partitions": "1", "share.coordinator.state.topic.num.partitions": "1"}
    with Cluster(tmp_path_factory.mktemp("cluster"), config=config) as cluster:
        yield cluster


@pytest.fixture
def kcli(cluster, calls, tmp_path):
    """Runs a command on a cluster with the empty topics a, b and c, and returns the finished process."""

    def run(line):
        process = calls.kcli([*line.split(), "-b", cluster.bootstrap], b"", tmp_path, seconds=SECONDS)
        assert process.returncode == 0, process.stderr
        return process

    cluster.reset()
    run("topics create a b c --partitions 1")
    return run


def measure(kcli, line):
    return json.loads(kcli(f"{line} --json").stdout)


def stored_counts(kcli):
    return [int(line.split(b":")[2]) for line in kcli("get-offsets --topic [abc]").stdout.splitlines()]


def log_bytes(kcli, topic):
    return int(re.search(rb'"size":(\d+)', kcli(f"log-dirs --describe --topic-list {topic}").stdout)[1])


def latencies_us(histogram):
    """Return the latency of each record, in ascending order."""
    return sorted(Counter(dict(hdr_histogram.decoded(histogram["hdr"]))).elements())


@pytest.mark.parametrize("client", CLIENTS)
@pytest.mark.parametrize(
    ("options", "counts", "steady_records"),
    [
        ("--num-records 2000", [667, 667, 666], None),
        ("--num-records 2 --producers 2", [1, 1, 0], None),
        ("--num-records 9 --producers 2 --warmup-records 1", [3, 3, 3], 8),
        ("--num-records 20k --producers 2 --warmup-records 50", [6667, 6667, 6666], 19_950),
    ],
)
def test_topics_and_the_steady_state_get_their_shares_of_the_records(kcli, client, options, counts, steady_records):
    result = measure(kcli, f"perf produce a,b,c --record-size 100 --client {client} {options}")
    assert stored_counts(kcli) == counts
    assert result["records"] == len(latencies_us(result["histogram"])) == sum(counts)
    assert (result["steady"] or {}).get("records") == steady_records


@pytest.mark.parametrize("client", CLIENTS)
def test_two_paced_producers_count_each_record_once_and_show_a_stall(cluster, kcli, client):
    line = f"perf produce a,b --num-records 60 --throughput 600 --producers 2 --warmup-records 4 --client {client}"
    # Each batch has one record, so the tenth request for a topic has a record of the steady state.
    with cluster.fault("Produce", topic="b", delay=STALL_S, skip=9, times=1):
        result = measure(kcli, f"{line} -X batch.size=1000")
    assert stored_counts(kcli) == [30, 30, 0]
    for period, records in ((result, 60), (result["steady"], 56)):
        from_sending, from_schedule = latencies_us(period["histogram"]), latencies_us(period["corrected_histogram"])
        assert period["records"] == len(from_sending) == len(from_schedule) == records
        assert all(sent <= scheduled for sent, scheduled in zip(from_sending, from_schedule, strict=True))
        assert period["latency_ms"]["max"] >= SHOWN_STALL_MS


@pytest.mark.parametrize("client", CLIENTS)
def test_two_consumers_count_each_record_once_and_show_a_stall(cluster, kcli, client):
    kcli("perf produce a,b --num-records 200")
    with cluster.fault("Fetch", topic="b", delay=STALL_S, skip=4, times=1):
        result = measure(kcli, f"perf consume a,b --consumers 2 --latency --fetch-size 20000 --client {client}")
    counts = [len(latencies_us(result[name])) for name in ("histogram", "end_to_end_histogram")]
    assert (result["records"], counts) == (200, [200, 200])
    assert result["elapsed_ms"] >= SHOWN_STALL_MS


@pytest.mark.long
@pytest.mark.parametrize("client", ["kcli", "kafka-python"])
def test_transaction_markers_and_a_refused_lookup_leave_no_records_unread(cluster, kcli, client):
    kcli("perf produce a --num-records 20 --transactional-id committed")
    line = f"perf consume a --duration 3s --latency -X isolation.level=read_committed --client {client}"
    # The first three lookups are for the consumer's start, and for whether the topic has run out.
    refusal = cluster.fault("ListOffsets", topic="a", error="INVALID_REQUEST", skip=3, times=1)
    with refusal, cluster.requests("ListOffsets", errors_only=True) as refused:
        assert b"Warning: The latency" not in kcli(line).stderr
    assert [request.fields["replica_id"] for request in refused] == [BEYOND_HIGH_WATERMARK]


@pytest.mark.long
@pytest.mark.parametrize(
    "tool",
    [
        "perf consume gaps --latency",  # without a limit, it warns of any record that was there and is unread
        "perf consume gaps --latency --client kafka-python",
        "perf consume gaps --max-p99 2500ms",
        "share-consumer-perf-test gaps --group gaps --max-p99 2500ms",
    ],
)
def test_the_gaps_of_a_compacted_topic_are_no_unread_records(cluster, kcli, tool):
    kcli("topics create gaps --partitions 1 --config cleanup.policy=compact --config delete.retention.ms=0")
    kcli("configs --alter --group gaps --add-config share.auto.offset.reset=earliest")
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "batch.num.messages": 7})
    for number in range(100):
        producer.produce("gaps", b"value", key=str(number % 5))
    producer.produce("gaps", None, key="4")  # the log also ends with a gap
    assert producer.flush(SECONDS) == 0
    cluster.compact("gaps")
    cluster.compact("gaps")  # removes the tombstone
    process = kcli(f"{tool} --duration 4s --json")
    assert json.loads(process.stdout)["records"] == 4
    assert b"The results leave out the last" in process.stderr
    assert b"Warning: The latency" not in process.stderr


@pytest.mark.long
def test_a_share_group_that_has_read_all_transactions_is_idle(kcli):
    kcli("configs --alter --group idle --add-config share.auto.offset.reset=earliest")
    kcli("perf produce a --num-records 20 --transactional-id committed")
    assert b"The results leave out the last" in kcli("share-consumer-perf-test a --group idle --duration 4s").stderr


@pytest.mark.long
@pytest.mark.parametrize(
    "line", ["produce z -X batch.size=900000", "sweep z --acks 1 --batch-sizes 900000", "mixed z -X batch.size=900000"]
)
def test_a_topic_with_a_codec_cannot_compress_the_letters_beyond_their_entropy(kcli, line):
    """A random letter has 4.7 bits."""
    kcli("topics create z --partitions 1 --config compression.type=zstd")
    kcli(f"perf {line} --num-records 11000 -X linger.ms=200")
    assert log_bytes(kcli, "z") > 0.55 * 11_000_000


def test_a_sweep_reports_the_bytes_that_its_payloads_take_in_the_log(kcli, tmp_path):
    (tmp_path / "values").write_text("".join(f"order {number}\n" for number in range(100, 200)))
    options = "--lingers 0,20ms --compressions none,gzip --acks all --batch-sizes 500 --throughput 5000"
    result = measure(kcli, f"perf sweep a {options} --payload-file {tmp_path / 'values'} --num-records 100")
    validate(result, json.loads((SCHEMAS / "perf.schema.json").read_text()))
    assert [(run["linger_ms"], run["bytes"]) for run in result["runs"]] == [(0, 900), (20, 900)] * 2
    assert sum(100 * run["stored_bytes_per_record"] for run in result["runs"]) == pytest.approx(log_bytes(kcli, "a"))


@pytest.mark.long
def test_neither_old_aborted_records_nor_a_failing_idle_partition_miss_a_consumers_limit(cluster, kcli):
    kcli("perf produce a --num-records 20")
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "transactional.id": "old"})
    producer.init_transactions(SECONDS)
    producer.begin_transaction()
    for _ in range(400):
        producer.produce("b", bytes(10_000), timestamp=1)
    producer.flush(SECONDS)
    producer.abort_transaction(SECONDS)
    line = "perf consume --include [abc] --num-records 20 --latency --max-p99 10m -X isolation.level=read_committed"
    with cluster.fault("ListOffsets", topic="c", error="LEADER_NOT_AVAILABLE"):
        assert measure(kcli, line)["records"] == 20


@pytest.mark.parametrize(
    ("line", "field"),
    [
        ("perf sweep a --acks 1 --batch-sizes 1000", "latency_ms"),
        ("perf mixed a -X batch.size=1000", "corrected_latency_ms"),
        ("e2e-latency a", "latency_ms"),
    ],
)
def test_a_benchmark_with_one_producer_counts_each_record_once_and_shows_a_stall(cluster, kcli, line, field):
    with cluster.fault("Produce", delay=STALL_S, skip=5, times=1):
        result = measure(kcli, f"{line} --num-records 10")
    (run,) = result.get("runs", [result])
    assert (run["records"], stored_counts(kcli)) == (10, [10, 0, 0])
    assert run[field]["max"] >= SHOWN_STALL_MS
    if "sweep" not in line:  # it has no histogram
        assert len(latencies_us(run["histogram"])) == 10


def test_a_mixed_run_sends_all_records_and_counts_each_once_although_retries_store_some_twice(cluster, kcli):
    with cluster.fault("Produce", error="REQUEST_TIMED_OUT", after_work=True, times=3):
        result = measure(kcli, "perf mixed a --num-records 16 --throughput 100 -X acks=1 -X retry.backoff.ms=1")
    assert (result["records"], len(latencies_us(result["histogram"])), result["foreign"]) == (16, 16, 0)
    assert stored_counts(kcli)[0] >= 16 + 3


def test_a_mixed_run_in_a_pipe_prints_the_latency_from_the_schedule_on_standard_error(kcli):
    assert kcli("perf mixed a --num-records 5").stderr.startswith(b"Counted from the moment when each record was due")


def test_two_share_consumers_count_each_record_once_and_show_a_stall(cluster, kcli):
    kcli("configs --alter --group perf-share-consumer --add-config share.auto.offset.reset=earliest")
    kcli("perf produce a --num-records 50")
    # All fetches are late, since one consumer would take over the records of the other.
    with cluster.fault("ShareFetch", delay=STALL_S):
        result = measure(kcli, "share-consumer-perf-test a --num-records 50 --threads 2")
    assert result["records"] == 50
    assert result["elapsed_ms"] >= SHOWN_STALL_MS


@pytest.mark.long
def test_a_search_with_two_producers_counts_each_record_once_and_shows_a_stall(cluster, kcli):
    with cluster.fault("Produce", delay=STALL_S):
        result = measure(kcli, "perf max a --producers 2 --p99 20s --max-rate 4 --duration 2s")
    step = result["steps"][-1]
    latencies = latencies_us(result["histogram"])
    assert len(latencies) == step["records"] == step["records_per_second"] * step["measured_ms"] / 1000
    assert latencies[0] >= 1000 * SHOWN_STALL_MS


@pytest.mark.long
@pytest.mark.parametrize("seed", seeds(1, thorough=6))
def test_a_search_confirms_no_step_during_which_the_broker_has_stalled(cluster, kcli, calls, tmp_path, seed):
    """A step has so few records that each of them has to meet the limit."""
    kcli("configs --alter --topic a --add-config message.timestamp.type=LogAppendTime")
    line = f"perf max a --p99 1s --max-rate 10 --min-rate 10 --duration 2s --json -b {cluster.bootstrap}"
    with cluster.fault("Produce", delay=2, skip=Random(seed).randrange(10, 50), times=1):
        process = calls.kcli(line.split(), b"", tmp_path, seconds=3 * SECONDS)
    assert process.returncode in (0, MISSED), process.stderr
    stored_ms = [*map(int, kcli("consume a --last 1000 -f %T\\n").stdout.split())]
    assert max(later - earlier for earlier, later in pairwise(stored_ms)) >= 1990
    if process.returncode == 0:
        confirmed_ms = stored_ms[-json.loads(process.stdout)["steps"][-1]["records"] :]
        assert len(confirmed_ms) == 20
        assert max(later - earlier for earlier, later in pairwise(confirmed_ms)) <= 1000 + 100


@pytest.mark.long
def test_a_share_consumer_does_not_time_out_while_the_others_get_records(kcli):
    kcli("configs --alter --group busy --add-config share.auto.offset.reset=earliest")
    # Within one timeout, there are fewer records than consumers.
    with ThreadPoolExecutor() as pool:
        producer = pool.submit(kcli, "perf produce a --num-records 14 --throughput 1")
        result = measure(kcli, "share-consumer-perf-test a --group busy --threads 12 --timeout 6000 --duration 12s")
        producer.result()
    assert result["records"] > 0
