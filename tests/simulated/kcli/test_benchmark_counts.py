"""The counts of a benchmark agree with the stored records, although responses are lost."""

import re
from random import Random

import pytest

from kcli.perf import hdr_histogram
from tests.sim.benchmarks import CLIENT, benchmark_cluster
from tests.support.thorough import seeds

INTERRUPTED = 130
LOAD = "orders --record-size 100 --throughput 20 -X request.timeout.ms=300"


def lose_responses(cluster, since_s):
    cluster.at(since_s, cluster.nodes.network.cut, "node1", CLIENT)


def count_in(stderr, outcome):
    match = re.search(rf"(-?\d+) of \d+ records were {outcome}", stderr)
    return int(match[1]) if match else 0


@pytest.mark.parametrize("seed", seeds(2, thorough=20))
@pytest.mark.parametrize("tool", ["produce", "mixed"])
def test_after_ctrl_c_each_stored_record_is_acknowledged_or_unconfirmed(tool, seed):
    """The signal comes while a request is in flight, or after it has timed out and waits for a new connection."""
    rng = Random(seed)
    silent_s = rng.uniform(0.2, 0.5)
    with benchmark_cluster(((1,),), seed) as cluster:
        lose_responses(cluster, silent_s)
        cluster.at(silent_s + rng.uniform(0.15, 1), cluster.interrupt)
        outcome = cluster.kcli(f"perf {tool} {LOAD} --num-records 100")
    acknowledged = outcome.data["records"]
    unconfirmed = count_in(outcome.stderr, "not confirmed")
    assert outcome.exit_code == INTERRUPTED
    assert acknowledged < len(cluster.stored) <= acknowledged + unconfirmed
    assert acknowledged + unconfirmed + count_in(outcome.stderr, "not sent") == 100


def test_ctrl_c_at_a_full_buffer_counts_the_records_of_the_blocked_call():
    with benchmark_cluster(((1,),)) as cluster:
        cluster.nodes.network.delay_range = (0.02, 0.02)
        cluster.at(0.5, cluster.interrupt)
        outcome = cluster.kcli(
            "perf produce orders --num-records 50 --duration 60s -X batch.size=1000 -X buffer.memory=2000"
        )
    assert 0 < outcome.data["records"] == len(cluster.stored) == 50 - count_in(outcome.stderr, "not sent")


@pytest.mark.parametrize(
    "configs",
    [
        pytest.param("-X fetch.min.bytes=1000000 -X fetch.max.wait.ms=2200", id="duplicates in one poll"),
        pytest.param("-X max.partition.fetch.bytes=1", id="a batch in each poll"),
    ],
)
def test_a_mixed_run_counts_each_record_once_however_polls_divide_the_duplicates(configs):
    with benchmark_cluster(((1,),)) as cluster:
        lose_responses(cluster, 0.2)
        cluster.at(0.8, cluster.mend)
        outcome = cluster.kcli(f"perf mixed {LOAD} --num-records 50 -X enable.idempotence=false {configs}")
    read_back = sum(count for _, count in hdr_histogram.decoded(outcome.data["histogram"]["hdr"]))
    assert len(cluster.stored) > 50
    assert (outcome.exit_code, outcome.data["records"], read_back) == (0, 50, 50)
    assert outcome.data["end_to_end_ms"]["max"] >= 600
