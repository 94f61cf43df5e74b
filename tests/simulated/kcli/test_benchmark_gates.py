"""A benchmark's gate passes only if the stored records and their times bear it out, and a healthy run passes."""

import re
from random import Random

import pytest

from kcli.client.model import ConfigChange, ConfigResource, TopicPartition
from kcli.perf.limits import MISSED
from kcli.perf.log_offsets import count_unread
from tests.sim.benchmarks import APPLICATION_RATE, CLIENT, TICK_S, TOPIC, benchmark_cluster
from tests.sim.doors import BIRTH_MS
from tests.support.thorough import seeds

UNKNOWN = -1
ONE_PARTITION = ((1,),)
TWO_PARTITIONS = ((1,), (2,))
CONSUME = "perf consume orders --from-latest --timeout 60000"
SHARE = "share-consumer-perf-test orders --timeout 60000"
# The buffer holds less than 1% of the records of a run, so those that wait in it do not decide the percentile.
SMALL_BUFFER = "--record-size 100 -X batch.size=700 -X buffer.memory=700"


def warnings(outcome):
    return [line for line in outcome.stderr.splitlines() if line.startswith("Warning")]


def share_from_earliest(cluster):
    earliest = ConfigChange("share.auto.offset.reset", "earliest")
    cluster.admin.incremental_alter_configs({ConfigResource("group", "perf-share-consumer"): [earliest]})


def test_a_consumer_misses_its_limit_if_a_broker_withholds_records_until_the_end():
    with benchmark_cluster(TWO_PARTITIONS) as cluster:
        cluster.start_application(0)
        cluster.start_application(1)
        cluster.at(1.1, cluster.cut, 2, CLIENT)
        outcome = cluster.kcli(f"{CONSUME} --duration 5s --latency --max-p99 1s")
    assert outcome.data["end_to_end_ms"]["p99"] < 1000
    assert (outcome.exit_code, outcome.data["limits"][0]["measured"]) == (MISSED, None)
    (warning,) = warnings(outcome)
    assert re.fullmatch(r"Warning: The latency leaves out (280|300) late records that did not arrive\.", warning)


def test_a_consumer_without_a_limit_warns_of_withheld_records():
    with benchmark_cluster(TWO_PARTITIONS) as cluster:
        cluster.start_application(0)
        cluster.start_application(1)
        cluster.at(0.5, cluster.cut, 2, CLIENT)
        outcome = cluster.kcli(f"{CONSUME} --duration 3s --latency")
    assert (outcome.exit_code, len(warnings(outcome))) == (0, 1)


def test_a_consumer_misses_its_limit_if_records_wait_for_a_follower():
    with benchmark_cluster(((1, 2),)) as cluster:
        cluster.start_application(0)
        cluster.at(1, cluster.cut, 2, "node1")
        outcome = cluster.kcli(f"{CONSUME} --duration 2500ms --latency --max-p99 1s")
    assert outcome.exit_code == MISSED
    assert re.search(r"The run ended with [46]0 late records unread", outcome.stderr)


@pytest.mark.parametrize(
    ("position", "with_backlog", "unread"), [(20, True, 120), (UNKNOWN, True, 80), (20, False, 80), (200, True, 0)]
)
def test_unread_records_count_from_the_position_or_the_start_of_the_run(position, with_backlog, unread):
    with benchmark_cluster(ONE_PARTITION) as cluster:
        cluster.start_application(0, until_s=2)
        cluster.wait(2)
        since_ms, before_ms = (BIRTH_MS + int(1000 * cluster.start_s) + time_ms for time_ms in (500, 1300))
        positions = {TopicPartition(TOPIC, 0): position}
        assert count_unread(cluster.admin, positions, since_ms, before_ms, with_backlog=with_backlog) == unread


def test_a_consumer_behind_a_slow_link_meets_its_limit_while_the_producer_continues():
    with benchmark_cluster(ONE_PARTITION) as cluster:
        cluster.start_application(0)
        cluster.nodes.network.delay_range = (0.06, 0.06)
        outcome = cluster.kcli(f"{CONSUME} --duration 3s --latency --max-p99 800ms")
    assert (outcome.exit_code, warnings(outcome)) == (0, [])


@pytest.mark.parametrize("tool", [CONSUME, f"{CONSUME} --latency", SHARE], ids=["poll", "end to end", "share"])
@pytest.mark.parametrize("is_stalled", [False, True], ids=["idle", "stalled"])
def test_the_last_wait_of_a_consumer_counts_only_if_records_remain(tool, is_stalled):
    with benchmark_cluster(ONE_PARTITION) as cluster:
        share_from_earliest(cluster)
        cluster.start_application(0, until_s=2.4 if is_stalled else 1.4)
        if is_stalled:
            cluster.at(1.5, cluster.cut, 1, CLIENT)
            cluster.at(5, cluster.mend)
        outcome = cluster.kcli(f"{tool} --duration 4500ms --max-p99 1500ms")
    assert (outcome.exit_code, outcome.data["elapsed_ms"] > 4000) == (MISSED if is_stalled else 0, is_stalled)


@pytest.mark.parametrize("tool", [CONSUME, SHARE], ids=["poll", "share"])
@pytest.mark.parametrize(
    ("records_until_s", "silent_until_s", "exit_code"),
    [
        pytest.param(7, 6, MISSED, id="ends during the run"),
        pytest.param(7, 8, MISSED, id="lasts", marks=pytest.mark.long),
        pytest.param(0.6, 6, 0, id="idle partition", marks=pytest.mark.long),
    ],
)
def test_a_silent_broker_is_a_stall_although_another_has_records(tool, records_until_s, silent_until_s, exit_code):
    with benchmark_cluster(TWO_PARTITIONS) as cluster:
        share_from_earliest(cluster)
        cluster.start_application(0)
        cluster.start_application(1, until_s=records_until_s)
        cluster.at(2.2, cluster.cut, 2, CLIENT)
        cluster.at(silent_until_s, cluster.mend)
        outcome = cluster.kcli(f"{tool} --duration 7s --max-p99 2s")
    assert outcome.data["latency_ms"]["p99"] < 2000
    assert (outcome.exit_code, "during a stall of" in outcome.stderr) == (exit_code, exit_code == MISSED)


@pytest.mark.long
@pytest.mark.parametrize(("options", "exit_code"), [("", MISSED), ("--warmup-time 5s", 0)])
def test_a_crashed_leader_is_a_stall_except_in_the_warmup(options, exit_code):
    with benchmark_cluster(TWO_PARTITIONS) as cluster:
        cluster.start_application(0)
        cluster.start_application(1)
        cluster.at(0.5, cluster.kill, 2)
        cluster.at(3.5, cluster.nodes.launch, 2)
        outcome = cluster.kcli(f"{CONSUME} --duration 7s --max-p99 1s {options}")
    assert outcome.exit_code == exit_code


@pytest.mark.long
@pytest.mark.parametrize("tool", [CONSUME, SHARE], ids=["poll", "share"])
@pytest.mark.parametrize("max_wait_ms", [500, 20_000])
def test_a_slow_producer_is_no_stall(tool, max_wait_ms):
    with benchmark_cluster(TWO_PARTITIONS) as cluster:
        share_from_earliest(cluster)
        cluster.start_application(0)
        cluster.start_application(1, until_s=0.4)
        cluster.start_application(1, since_s=4.4)
        outcome = cluster.kcli(f"{tool} --duration 5s --max-p99 2s -X fetch.max.wait.ms={max_wait_ms}")
    assert outcome.exit_code == 0


def test_a_pause_of_the_producers_is_no_stall():
    with benchmark_cluster(ONE_PARTITION) as cluster:
        for _ in range(12):  # the records after the pause must be fewer than 1%
            cluster.start_application(0, until_s=2)
        cluster.start_application(0, since_s=4.6, until_s=4.8)
        outcome = cluster.kcli(f"{CONSUME} --duration 5s --max-p99 1s")
    assert (outcome.exit_code, outcome.data["latency_ms"]["max"] > 2000) == (0, True)


def test_a_consumer_misses_its_limit_if_a_leader_does_not_say_whether_records_wait():
    with benchmark_cluster(TWO_PARTITIONS) as cluster:
        cluster.start_application(0, until_s=2)
        cluster.at(1, cluster.kill, 2)
        outcome = cluster.kcli(f"{CONSUME} --duration 2s --latency --max-p99 1s")
    assert (outcome.exit_code, outcome.data["limits"][0]["measured"]) == (MISSED, None)
    assert "Records may be waiting. orders-1: " in outcome.stderr
    assert "Repeat the run when all leaders respond." in outcome.stderr


@pytest.mark.long
def test_a_deleted_topic_is_no_silent_partition():
    with benchmark_cluster(ONE_PARTITION) as cluster:
        cluster.start_application(0)
        cluster.at(1, cluster.delete_topic)
        outcome = cluster.kcli("perf consume --include orders --from-latest --duration 5s --max-p99 1s")
    assert outcome.exit_code == 0


def test_a_deleted_topic_is_no_stall():
    with benchmark_cluster(ONE_PARTITION) as cluster:
        cluster.start_application(0)
        cluster.at(1, cluster.delete_topic)
        outcome = cluster.kcli(f"{CONSUME} --duration 5s --latency --max-p99 1s")
    assert (outcome.exit_code, warnings(outcome)) == (0, [])


def test_a_fetch_that_waits_for_its_maximum_time_is_no_stall():
    with benchmark_cluster(TWO_PARTITIONS) as cluster:
        cluster.start_application(0)
        cluster.start_application(1, until_s=0.5)
        outcome = cluster.kcli(f"{CONSUME} --duration 5s --latency --max-p99 1s -X fetch.max.wait.ms=20000")
    assert (outcome.exit_code, warnings(outcome)) == (0, [])


def test_the_steady_state_of_a_consumer_includes_an_outage_across_the_end_of_the_warmup():
    with benchmark_cluster(ONE_PARTITION) as cluster:
        cluster.start_application(0)
        cluster.at(1, cluster.cut, 1, CLIENT)
        cluster.at(5, cluster.mend)
        steady = cluster.kcli(f"{CONSUME} --duration 8s --warmup-time 2s").data["steady"]
    assert steady["elapsed_ms"] == pytest.approx(6000, abs=250)
    assert 5.8 <= steady["records"] / APPLICATION_RATE <= 7.2  # a second of the warm-up's records may arrive late


def test_the_steady_state_of_a_consumer_begins_with_the_end_of_the_warmup_even_if_it_is_idle():
    with benchmark_cluster(ONE_PARTITION) as cluster:
        cluster.start_application(0, until_s=1)
        cluster.start_application(0, since_s=5)
        outcome = cluster.kcli(f"{CONSUME} --duration 7s --warmup-time 2s --min-rate 95")
    assert (outcome.exit_code, outcome.data["steady"]["elapsed_ms"]) == (MISSED, pytest.approx(5000, abs=250))


def test_a_paced_mixed_run_misses_its_limit_if_its_producer_was_blocked():
    with benchmark_cluster(ONE_PARTITION) as cluster:
        cluster.at(1, cluster.cut, 1, CLIENT)
        cluster.at(5, cluster.mend)
        outcome = cluster.kcli(f"perf mixed orders --num-records 2000 --throughput 1000 --max-p99 1s {SMALL_BUFFER}")
    assert outcome.data["end_to_end_ms"]["p99"] < 1000
    assert outcome.exit_code == MISSED
    assert outcome.data["limits"][0]["measured"] == outcome.data["corrected_latency_ms"]["p99"]


def test_a_mixed_run_misses_its_limit_if_due_records_are_never_sent():
    with benchmark_cluster(ONE_PARTITION) as cluster:
        cluster.at(12, cluster.cut, 1, CLIENT)
        cluster.at(14.5, cluster.mend)
        outcome = cluster.kcli(f"perf mixed orders --duration 14s --throughput 200 --max-p99 2s {SMALL_BUFFER}")
    assert (outcome.exit_code, "late records unsent" in outcome.stderr) == (MISSED, True)


@pytest.mark.parametrize("tool", ["produce", "mixed"])
def test_a_short_paced_run_with_few_records_meets_its_limit(tool):
    with benchmark_cluster(ONE_PARTITION) as cluster:
        outcome = cluster.kcli(f"perf {tool} orders --duration 2500ms --throughput 1 --max-p99 400ms")
    assert (outcome.exit_code, outcome.data["records"]) == (0, 3)


def test_a_mixed_run_that_falls_behind_its_schedule_misses_its_limit_despite_fast_records():
    with benchmark_cluster(ONE_PARTITION) as cluster:
        cluster.nodes.network.delay_range = (0.06, 0.06)
        outcome = cluster.kcli(f"perf mixed orders --num-records 200 --throughput 2000000 --max-p99 2s {SMALL_BUFFER}")
    assert outcome.data["corrected_latency_ms"]["p99"] > 2000 > outcome.data["end_to_end_ms"]["p99"]
    assert (outcome.exit_code, "(schedule to ack) was" in outcome.stderr) == (MISSED, True)


def test_round_trips_miss_their_limit_if_one_of_them_stalls():
    with benchmark_cluster(ONE_PARTITION) as cluster:
        cluster.at(0.5, cluster.cut, 1, CLIENT)
        cluster.at(4.5, cluster.mend)
        outcome = cluster.kcli("e2e-latency --topic orders --num-records 150 --max-p99 1s")
    assert outcome.exit_code == MISSED
    assert re.search(r"during a stall of [45],\d+ ms", outcome.stderr)


# --- a fault at a drawn moment

RUN_S = 6
LIMIT_S = 2
RATE = 80
SLACK_S = 0.5 + 4 * TICK_S  # a fetch may wait for 500 ms before it is overdue
SHORT_S = (0.1, LIMIT_S)
LONG_S = (LIMIT_S + 1, RUN_S)
BEYOND_THE_END_S = (3 * RUN_S, 4 * RUN_S)
PRODUCE = f"orders --record-size 100 --max-p99 {LIMIT_S}s -X delivery.timeout.ms=8000 -X request.timeout.ms=4000"
PACED = f"{PRODUCE} --duration {RUN_S}s --throughput {RATE} --min-rate {0.8 * RATE}"


def draw_fault(cluster, seed, latest_s, durations_s):
    """Disconnect, pause or kill a broker. Return it, and the times at which this begins and ends.

    Any nine seeds in a row have each kind of fault with each range of `durations_s`.
    """
    rng = Random(seed)
    kind = ("disconnect", "pause", "kill")[seed % 3]
    broker = 1 if kind == "disconnect" else rng.choice([1, 2])  # clients do not talk to a follower
    begin_s = rng.uniform(0.05, latest_s)
    duration_s = rng.uniform(*durations_s[seed // 3 % 3])
    if kind == "kill":
        cluster.at(begin_s, cluster.kill, broker)
        cluster.at(begin_s + duration_s, cluster.nodes.launch, broker)
    else:
        cluster.at(begin_s, cluster.cut, broker, "*" if kind == "pause" else CLIENT)
        cluster.at(begin_s + duration_s, cluster.mend)
    return broker, cluster.start_s + begin_s, cluster.start_s + begin_s + duration_s


def met_limits(result):
    return {check["option"] for check in result["limits"] if check["met"]}


def late_share(latencies_s):
    return sum(latency_s > LIMIT_S + SLACK_S for latency_s in latencies_s) / len(latencies_s)


@pytest.mark.parametrize("seed", seeds(1, thorough=18))
@pytest.mark.parametrize(
    "line",
    [
        pytest.param(f"perf produce {PACED}", id="paced produce"),
        pytest.param(
            f"perf mixed {PACED} -X batch.size=200 -X buffer.memory=200", id="paced mixed", marks=pytest.mark.long
        ),
        pytest.param(f"perf produce {PRODUCE} --num-records 2000 --min-rate 500", id="unpaced produce"),
        pytest.param(
            f"perf sweep {PRODUCE} --num-records 2000 --min-rate 500 --acks all --batch-sizes 4000 --compressions none",
            id="sweep",
        ),
        pytest.param(f"e2e-latency orders --num-records 30 --max-p99 {LIMIT_S}s --min-rate 8", id="e2e-latency"),
    ],
)
def test_the_gates_of_a_producer_agree_with_the_stored_records(line, seed):
    is_paced = "--throughput" in line
    with benchmark_cluster(((1, 2),), seed) as cluster:
        if not is_paced:  # the run has to last until the fault
            cluster.nodes.network.delay_range = (0.005, 0.01)
        draw_fault(cluster, seed, RUN_S / 2 if is_paced else 0.5, [LONG_S, SHORT_S, BEYOND_THE_END_S])
        outcome = cluster.kcli(line)
    stored = cluster.stored
    for result in outcome.data.get("runs", [outcome.data]):
        assert result["records"] <= len(stored)
        if outcome.exit_code == 0:
            assert (result["records"], met_limits(result)) == (len(stored), {"max-p99", "min-rate"})
        if outcome.exit_code in (0, MISSED) and "max-p99" in met_limits(result):
            due_s = [
                stored[0].created_s + index / RATE if is_paced else record.created_s
                for index, record in enumerate(stored)
            ]
            assert late_share([record.stored_s - time_s for record, time_s in zip(stored, due_s, strict=True)]) <= 0.01
        if outcome.exit_code in (0, MISSED) and "min-rate" in met_limits(result):
            assert len(stored) / (stored[-1].stored_s - TICK_S - stored[0].created_s) >= result["limits"][1]["limit"]


@pytest.mark.parametrize("seed", seeds(1, thorough=18))
@pytest.mark.parametrize("is_shared", [False, True], ids=["consume", "share-consumer-perf-test"])
def test_the_gates_of_a_consumer_agree_with_the_stored_records(is_shared, seed):
    min_rate = 1.5 * APPLICATION_RATE
    gates = f"--max-p99 {LIMIT_S}s --min-rate {min_rate}"
    with benchmark_cluster(TWO_PARTITIONS, seed) as cluster:
        if is_shared:
            share_from_earliest(cluster)
        for partition in (0, 1):
            cluster.start_application(partition, since_s=0.1)
        broker, begin_s, end_s = draw_fault(cluster, seed, RUN_S / 2, [BEYOND_THE_END_S, LONG_S, SHORT_S])
        called_s = cluster.loop.time()
        outcome = cluster.kcli(
            f"share-consumer-perf-test orders --num-records {RUN_S * APPLICATION_RATE} --timeout 4000 {gates}"
            if is_shared
            else f"{CONSUME} --duration {RUN_S}s --latency {gates}"
        )
    result = outcome.data
    start_s = called_s if is_shared else (result["started_ms"] - BIRTH_MS) / 1000
    run_end_s = start_s + (result["elapsed_ms"] + result.get("idle_ms", 0)) / 1000
    stored = [record for record in cluster.stored if record.created_s < run_end_s]
    # The earliest time at which the consumer can have read each record
    read_s = [
        end_s if record.partition + 1 == broker and begin_s < record.created_s < end_s else record.created_s
        for record in stored
    ]
    readable = sum(time_s < run_end_s for time_s in read_s)
    assert result["records"] <= readable
    if outcome.exit_code == 0:
        assert met_limits(result) == {"max-p99", "min-rate"}
    if outcome.exit_code in (0, MISSED) and "min-rate" in met_limits(result):
        assert readable / (min(max(read_s), run_end_s) - stored[0].created_s - SLACK_S) >= min_rate
    if "max-p99" in met_limits(result) and not is_shared:  # its latency is that of a poll, and not of a record
        waits_s = [min(time_s, run_end_s) - record.created_s for record, time_s in zip(stored, read_s, strict=True)]
        assert late_share(waits_s) <= 0.01
