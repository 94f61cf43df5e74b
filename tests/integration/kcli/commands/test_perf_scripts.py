"""Benchmark drivers call Kafka's scripts with 2>&1, and take the last line for the totals."""

import io
from contextlib import redirect_stderr, redirect_stdout

import pytest

from kcli import cli
from kcli.testing import Cluster

PACED = "--topic orders --num-records 30 --record-size 100 --throughput 1000"


@pytest.fixture(scope="module")
def merged_output(tmp_path_factory):
    """Runs a line on a cluster whose topic `full` has 30 records, and returns the lines of both streams."""
    with Cluster(tmp_path_factory.mktemp("cluster")) as cluster:

        def run(line):
            output = io.StringIO()
            with redirect_stdout(output), redirect_stderr(output):
                exit_code = cli.run([*line.split(), "--bootstrap-server", cluster.bootstrap])
            return output.getvalue().splitlines(), exit_code

        assert run("topics create orders full --partitions 1")[1] == 0
        assert run("perf produce full --num-records 30")[1] == 0
        yield run


def test_a_paced_producer_prints_only_its_totals(merged_output):
    (line,), exit_code = merged_output(f"kafka-producer-perf-test.sh {PACED}")
    assert (line.startswith("30 records sent, "), exit_code) == (True, 0)


def test_kclis_own_name_also_prints_the_latency_from_the_schedule(merged_output):
    lines, _ = merged_output(f"producer-perf-test {PACED}")
    assert [line.split()[:2] for line in lines] == [["30", "records"], ["Counted", "from"]]


@pytest.mark.parametrize(
    ("line", "totals"),
    [
        (f"kafka-producer-perf-test.sh {PACED}", "30 records sent, "),
        ("kafka-e2e-latency.sh --topic orders --num-records 2 --producer-acks 1 --record-size 5", "Percentiles: "),
    ],
)
def test_a_failure_precedes_the_totals(merged_output, line, totals):
    lines, exit_code = merged_output(f"{line} --min-rate 1TB/s")
    assert (any("below --min-rate" in line for line in lines), lines[-1].startswith(totals), exit_code) == (
        True,
        True,
        2,
    )


def test_a_consumer_whose_topic_runs_out_ends_with_its_row(merged_output):
    lines, exit_code = merged_output("kafka-consumer-perf-test.sh --topic full --num-records 1000 --timeout 1000")
    assert any(line.startswith("The topic ran out after 30 of 1,000 records.") for line in lines)
    assert (lines[-1].split(", ")[4], exit_code) == ("30", 1)


@pytest.mark.parametrize("option", ["--threads 4", "--threads=4", "--num-fetch-threads 1"])
def test_a_consumer_ignores_the_threads_of_kafka_3_with_a_notice(merged_output, option):
    lines, exit_code = merged_output(f"kafka-consumer-perf-test.sh {option} --topic full --num-records 30")
    assert lines[0] == f"{option[:-2]} has no effect. For several consumers: --consumers N"
    assert (lines[-1].split(", ")[4], exit_code) == ("30", 0)
