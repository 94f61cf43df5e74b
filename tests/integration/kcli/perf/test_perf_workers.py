"""The benchmarks on a real node: their topics, payloads and counts, with one worker and with several."""

import json
import re
import shlex
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from kcli.clock import wall_clock_ms
from kcli.testing import Cluster
from tests.support.project.schemas import validate
from tests.support.running import in_process
from tests.support.running.consoles import SCHEMAS, SECONDS
from tests.support.running.terminal import IN_TERMINAL_SESSION, Terminal
from tests.support.servers.link import Link

CLIENTS = ["kcli", pytest.param("kafka-python", marks=pytest.mark.long)]
HOUR_MS = 3_600_000


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("cluster"), config={"offsets.topic.num.partitions": "1"}) as cluster:
        yield cluster


@pytest.fixture
def kcli(cluster, calls, tmp_path):
    """Runs a command on a cluster whose only topic is orders, with four partitions."""

    def run(line):
        result = calls.kcli([*shlex.split(line), "-b", cluster.bootstrap], b"", tmp_path, seconds=SECONDS)
        return result.stdout.decode(), result.stderr.decode(), result.returncode

    cluster.reset()
    run("topics create orders --partitions 4")
    return run


@pytest.fixture
def perf(kcli):
    def run(line, exit_code=0):
        out, err, code = kcli(f"perf {line} --json")
        assert code == exit_code, err
        result = json.loads(out)
        schema = result["tool"] if line.startswith(("produce", "consume")) else "perf"
        validate(result, json.loads((SCHEMAS / f"{schema}.schema.json").read_text()))
        return result | {"stderr": err}

    return run


@pytest.mark.parametrize("tool", ["produce", "mixed"])
def test_counts_and_throughputs_have_units(perf, tool):
    result = perf(f"{tool} orders --num-records 1k --record-size 100 --throughput 2MB/s")
    assert (result["records"], result["run"]["throughput"]) == (1000, 20_000)


def test_all_benchmarks_have_the_same_default_topic(kcli, perf):
    perf("produce --num-records 5")
    assert kcli("e2e-latency --num-records 2 --json")[2] == 0
    assert perf("consume")["records"] == 7


def test_several_topics_are_plain_words(kcli, perf):
    kcli("topics create refunds")
    perf("produce orders refunds --num-records 1k")
    assert 0 < perf("consume refunds")["records"] < perf("consume orders refunds")["records"] == 1000


@pytest.mark.parametrize("client", CLIENTS)
@pytest.mark.parametrize(
    "options",
    ["", "--consumers 3", "--consumers 4 --num-records 2k", "-g a", "-g b --consumers 2 -X heartbeat.interval.ms=100"],
)
def test_consumers_read_each_record_of_uneven_partitions_once(perf, client, options):
    perf("produce orders --num-records 2k --record-size 10 --keys 3")
    result = perf(f"consume orders --client {client} {options}")
    assert (result["records"], result["complete"], result["idle_ms"]) == (2000, True, 0)
    assert sum(interval["records"] for interval in result["series"]) == 2000


@pytest.mark.parametrize("client", CLIENTS)
def test_a_partition_whose_committed_offset_is_beyond_its_end_is_read_from_the_start(cluster, perf, client):
    producer = Producer({"bootstrap.servers": cluster.bootstrap})
    for partition in (0, 1) * 10:
        producer.produce("orders", b"value", partition=partition)
    assert producer.flush(SECONDS) == 0
    with closing(Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "g"})) as consumer:
        consumer.commit(offsets=[TopicPartition("orders", 0, 0), TopicPartition("orders", 1, 50)], asynchronous=False)
    assert perf(f"consume orders -g g --client {client}")["records"] == 20


def test_the_end_of_a_topic_may_be_a_transaction_marker(perf):
    perf("produce orders --num-records 100 --keys 10 --transactional-id a")
    result = perf("consume orders -X isolation.level=read_committed")
    assert (result["records"], result["idle_ms"]) == (100, 0)


@pytest.mark.parametrize(("limit", "exit_code"), [("--duration 1h", 0), ("--num-records 11", 1)])
def test_running_out_of_records_fails_only_a_run_with_a_count(perf, limit, exit_code):
    perf("produce orders --num-records 10 --keys 10")
    result = perf(f"consume orders --timeout 700 {limit}", exit_code)
    assert result["stderr"].startswith("The topic ran out after 10 ")
    assert (result["idle_ms"] >= 700, result["complete"]) == (True, not exit_code)


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("consume orders", "There are no records in orders\nTo wait for records, add --duration 60s --timeout 60000."),
        ("consume order", "Topic order does not exist"),
        ("consume orders refunds", "Topic refunds does not exist"),
        ("consume orders --consumers 5 --duration 1s", "5 consumers cannot share 4 partitions"),
        ("consume orders --start-at soon", "--start-at: 'soon' is not a time"),
        ("consume orders --duration 1s --warmup-time 1s", "--warmup-time must be shorter than --duration"),
        ("consume orders --client kafka-python --max-p99 1s --duration 1s", "needs --latency for --max-p99"),
        ("produce orders 1000 --duration 1s", "'1000' is not a valid argument here"),
        ("produce a:b --num-records 2 --producers 2 --client kafka-python -X partitioner=fnv1a", "support partitioner"),
    ],
)
def test_a_run_that_cannot_start_says_why(kcli, line, message):
    out, err, code = kcli(f"perf {line}")
    assert (out, message in err, code) == ("", True, 1), err


@pytest.mark.parametrize("client", CLIENTS)
@pytest.mark.kafka_python
def test_timestamps_from_a_clock_that_is_ahead_give_negative_latencies(cluster, perf, client):
    cluster.producer().send("orders", b"book", timestamp_ms=wall_clock_ms() + HOUR_MS).get(SECONDS)
    result = perf(f"consume orders --latency --max-p99 1s --client {client}", exit_code=2)
    assert round(result["end_to_end_ms"]["max"] / HOUR_MS) == -1
    assert "1 of 1 end-to-end latencies are negative" in result["stderr"]


@pytest.mark.parametrize("line", ["produce orders --num-records 2 --producers 2", "consume orders"])
def test_a_worker_waits_for_its_start_time_or_says_that_it_was_late(perf, line):
    perf("produce orders --num-records 1")
    start_ms = wall_clock_ms() + 400
    assert perf(f"{line} --start-at {start_ms}")["started_ms"] >= start_ms
    late = perf(f"{line} --start-at {start_ms - HOUR_MS}")
    assert (late["late_ms"] // HOUR_MS, "The run started 1h" in late["stderr"]) == (1, True)


@pytest.mark.parametrize("line", ["produce orders --num-records 2", "consume orders"])
def test_a_killed_worker_makes_the_concatenated_results_incomplete(cluster, kcli, perf, tmp_path, line):
    perf("produce orders --num-records 1")
    command = [sys.executable, "-m", "kcli", "perf", *line.split(), "-b", cluster.bootstrap, "--json"]
    with subprocess.Popen([*command, "--start-at", "+1h"], stdout=subprocess.PIPE, text=True) as worker:
        unfinished = worker.stdout.readline()
        worker.kill()
    finished, _, _ = kcli(f"perf {line} --json")
    merge = in_process.kcli(["perf", "merge"], f"{unfinished}{finished}{unfinished}".encode(), tmp_path)
    assert (json.loads(merge.stdout)["complete"], merge.returncode) == (False, 1)
    assert b"2 workers of standard input failed or ended early" in merge.stderr


def test_workers_may_share_one_pipe(kcli, tmp_path):
    outputs = [kcli("perf produce orders --num-records 2 --json --start-at +0s")[0] for _ in range(2)]
    first_lines, rests = zip(*(output.split("\n", 1) for output in outputs), strict=True)
    assert [line.isspace() for line in first_lines] == [True, True]
    assert [json.loads(output)["records"] for output in outputs] == [2, 2]
    merge = in_process.kcli(["perf", "merge"], "\n".join(first_lines + rests).encode(), tmp_path)
    merged = json.loads(merge.stdout)
    assert (merged["records"], merged["complete"], merge.returncode) == (4, True, 0)


@pytest.mark.long
def test_a_sweep_waits_for_the_records_of_acks_0_before_its_next_run(cluster, kcli):
    kcli("topics create swept --partitions 1")
    with Link(bytes_per_s=20_000) as link:
        rule = f"{cluster.bootstrap}={link.forward(int(cluster.bootstrap.rpartition(':')[2]))}"
        assert kcli(f"perf sweep swept --num-records 20 --acks 0,1 --batch-sizes 2000 --connect-to {rule}")[2] == 0
    timestamps = kcli("consume swept --until latest --format %T,")[0].split(",")[:-1]
    assert (len(timestamps), timestamps) == (40, sorted(timestamps))


def test_a_producer_gets_its_id_before_the_start(cluster, kcli):
    with cluster.fault("InitProducerId", error="CLUSTER_AUTHORIZATION_FAILED"):
        _, err, code = kcli("perf produce orders --producers 2 --num-records 2 --start-at +1h")
    assert ("authorization failed" in err, code) == (True, 1)


@pytest.mark.long
def test_records_that_are_lost_with_acks_0_fail_the_run(kcli, perf):
    assert perf("produce orders --num-records 3 -X acks=0")["unconfirmed"] == 0
    kcli("topics create small --config max.message.bytes=500")
    assert perf("produce small --num-records 3 -X acks=0 -X linger.ms=1000", exit_code=1)["unconfirmed"] == 3


@pytest.mark.parametrize("client", CLIENTS)
def test_a_record_that_times_out_after_it_was_stored_is_not_confirmed(cluster, perf, client):
    with cluster.fault("Produce", error="REQUEST_TIMED_OUT", after_work=True):
        result = perf(f"produce orders --num-records 1 --client {client} -X retries=0 -X acks=1", exit_code=1)
    assert result["stderr"].endswith("1 of 1 records were not confirmed, and may have been stored.\n")
    assert perf("consume orders")["records"] == 1


@pytest.mark.long
def test_kafka_python_may_split_its_last_batch(kcli, perf):
    kcli("topics create small --config max.message.bytes=20000")
    configs = "--command-property batch.size=100000 linger.ms=1000"
    assert perf(f"produce small --num-records 500 --client kafka-python {configs}")["records"] == 500


def test_values_of_a_mixed_run_compress_like_random_letters(kcli, perf):
    perf("mixed orders --num-records 200 -X compression.type=zstd")
    stored_bytes = sum(map(int, re.findall(r'"size":(\d+)', kcli("log-dirs --describe --topic-list orders")[0])))
    assert 0.55 < stored_bytes / 200_000 < 0.8


@pytest.mark.long
@pytest.mark.kafka_python
def test_the_consumers_of_a_search_ignore_the_records_of_other_producers(cluster, perf):
    other_load = ["perf", "produce", "orders", "--duration=1m", "--throughput=2k", "--record-size=10"]
    with subprocess.Popen([sys.executable, "-m", "kcli", *other_load, "-b", cluster.bootstrap]) as other:
        try:
            next(cluster.consumer("orders"))
            search = perf("max orders --groups 1 --p99 20s --max-rate 100 --duration 1s")
        finally:
            other.kill()
    assert 0 < search["steps"][-1]["read_per_second"] < 200


@pytest.mark.long
def test_a_search_through_a_tunnel_takes_no_evidence_from_its_sockets(cluster, perf):
    other_name = "localhost" if cluster.bootstrap.startswith("127.") else "127.0.0.1"
    rule = f"{cluster.bootstrap}={other_name}:{cluster.bootstrap.rpartition(':')[2]}"
    search = perf(f"max orders --p99 20s --max-rate 100 --duration 200ms --connect-to {rule}")
    evidence = search["steps"][-1]["evidence"]
    assert [evidence[name] for name in ("congested", "at_brokers", "round_trip_ms")] == [None] * 3


def test_two_mixed_runs_count_only_their_own_records(kcli):
    with ThreadPoolExecutor() as pool:
        runs = pool.map(kcli, ["perf mixed orders --num-records 100 --throughput 200 --record-size 8"] * 2)
    for out, _, code in runs:
        assert ([line.split()[0] for line in out.splitlines()[-2:]], code) == (["100", "100"], 0)


@pytest.mark.parametrize(
    ("line", "prompts"),
    [
        ("perf produce orders --json", True),
        ("perf produce orders --yes", False),
        ("producer-perf-test --topic orders", True),
    ],
)
def test_a_typed_benchmark_prompts_before_it_produces_to_a_topic_that_a_group_consumes(cluster, perf, line, prompts):
    perf("produce orders --num-records 1")
    perf("consume orders -g billing")
    command = [
        *IN_TERMINAL_SESSION,
        sys.executable,
        "-m",
        "kcli",
        *line.split(),
        "--num-records",
        "1",
        "-b",
        cluster.bootstrap,
    ]
    with closing(Terminal()) as terminal, open(terminal.theirs, "rb") as screen:
        terminal.type(b"n\n")
        subprocess.run(command, stdin=screen, stdout=screen, stderr=screen, timeout=SECONDS, check=False)
        terminal.shows(b"Group billing has committed offsets there." if prompts else b"records/s")
    assert perf("consume orders")["records"] == (1 if prompts else 2)
