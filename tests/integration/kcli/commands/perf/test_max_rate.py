"""kcli perf max on a real broker, with very short steps. tests/conformance/campaign/ceilings.py has full searches."""

import json
import signal
import sys
from pathlib import Path
from subprocess import PIPE, Popen

import pytest

from tests.support.fake_admin.world import run
from tests.support.project.schemas import validate
from tests.support.running.consoles import SCHEMAS, SECONDS
from tests.support.servers.broker import kcli
from tests.support.servers.nodes import Node

BRIEF = ("--p99", "20s", "--max-rate", "100", "--step-duration", "40ms", "--duration", "40ms")


def own_topics(broker: Node) -> list[str]:
    names = kcli("topics", "--list", "--bootstrap-server", broker.bootstrap).stdout.decode().split()
    return [name for name in names if name.startswith("perf-max-")]


def test_perf_max_confirms_its_rate_and_deletes_its_topic(broker: Node, tmp_path: Path) -> None:
    options = ("--groups", "2", "--record-size", "1KB", "--min-rate", "1MB/s", "--output", "json")
    done = kcli("perf", "max", *BRIEF, *options, "--bootstrap-server", broker.bootstrap)
    result = json.loads(done.stdout)
    validate(result, json.loads((SCHEMAS / "perf.schema.json").read_text()))
    last_step = result["steps"][-1]
    assert (last_step["phase"], last_step["outcome"], last_step["unanswered"]) == ("confirm", "met", 0)
    assert result["end_to_end_ms"] == last_step["end_to_end_ms"]
    assert result["records_per_second"] == last_step["records_per_second"]
    assert done.stderr.decode().endswith("below --min-rate 1.0 MB/s.\n")
    assert (done.returncode, own_topics(broker)) == (2, [])
    (tmp_path / "max.json").write_bytes(done.stdout)
    out, err, code = run(["perf", "plot", str(tmp_path / "max.json")], None, tmp_path)
    assert (out.startswith("records/s"), "\nThe highest rate is " in out, err, code) == (True, True, "", 0)
    out, err, code = run(["perf", "compare", *[str(tmp_path / "max.json")] * 2], None, tmp_path)
    assert (out.splitlines()[1].startswith("highest records/s"), err, code) == (True, "", 0)


def test_perf_max_writes_keys_headers_and_payloads_in_transactions(broker: Node, tmp_path: Path) -> None:
    place = ("--topic", "keyed-by-perf-max", "--bootstrap-server", broker.bootstrap)
    kcli("topics", "--create", "--partitions", "2", "--config", "cleanup.policy=compact", *place)
    (tmp_path / "payloads.txt").write_text("red\ngreen\n")
    records = ("--keys", "2", "--headers", "1", "--header-size", "2", "--payload-file", str(tmp_path / "payloads.txt"))
    producer = ("--transaction-duration-ms", "1000", "--command-property", "compression.type=zstd")
    done = kcli("perf", "max", *BRIEF, *records, *producer, *place, "--output", "json")
    assert (done.returncode, json.loads(done.stdout)["bytes_per_second"]) == (0, 400), done.stderr
    fields = ("--formatter-property", "print.key=true", "--formatter-property", "print.headers=true")
    reading = ("--from-beginning", "--max-messages", "12", "--isolation-level", "read_committed")
    lines = kcli("console-consumer", *place, *fields, *reading).stdout.decode().splitlines()
    headers, keys, values = map(set, zip(*(line.split("\t") for line in lines), strict=True))
    assert ("header-0:hh" in headers, keys, values) == (True, {"key-0000000", "key-0000001"}, {"red", "green"})


def test_perf_max_deletes_its_topic_after_an_error(broker: Node) -> None:
    done = kcli("perf", "max", *BRIEF, "--record-size", "2MB", "--bootstrap-server", broker.bootstrap)
    assert "which is the value of the max.request.size configuration" in done.stderr.decode()
    assert (done.stdout, done.returncode, own_topics(broker)) == (b"", 1, [])


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_perf_max_deletes_its_topic_after_a_signal(broker: Node, number: int) -> None:
    words = ["perf", "max", "--max-rate", "10", "--step-duration", "1m", "--bootstrap-server", broker.bootstrap]
    with Popen([sys.executable, "-m", "kcli", *words], stdout=PIPE, stderr=PIPE, text=True) as process:
        assert process.stderr
        introduction, during = process.stderr.readline(), own_topics(broker)
        process.send_signal(number)
        out, _ = process.communicate(timeout=SECONDS)
    assert (introduction.startswith("Searching for the maximum throughput"), len(during)) == (True, 1)
    assert out == "The search has ended early, without a result for the limit of 50 ms.\n"
    assert (process.returncode, own_topics(broker)) == (128 + number, [])


def test_perf_max_keeps_the_records_of_a_user_specified_topic(broker: Node) -> None:
    place = ("--topic", "kept-by-perf-max", "--bootstrap-server", broker.bootstrap)
    assert kcli("perf", "max", *BRIEF, *place).stderr.startswith(b"Topic kept-by-perf-max does not exist\n")
    kcli("topics", "--create", "--partitions", "1", "--config", "retention.bytes=1GB", *place)
    assert kcli("perf", "max", *BRIEF, *place).returncode == 0
    assert int(kcli("get-offsets", *place).stdout.rpartition(b":")[2]) >= 10
    rejected = kcli("perf", "max", *BRIEF, *place)
    assert (rejected.returncode, rejected.stderr.decode().splitlines()) == (
        1,
        [
            "Topic kept-by-perf-max has retention.bytes, so new records can cause existing ones to be deleted.",
            "Nothing was changed. To confirm, add --yes.",
        ],
    )


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ("--p99 fast", "--p99: 'fast' is not a latency, such as 50ms or 2s."),
        ("--max-p99 0", "--p99 should be greater than zero."),
        ("--end-to-end-p99 1s", "--end-to-end-p99 needs consumers: add --groups 1."),
        (
            "--keys 5 --record-key-range 5 --key-distribution range",
            "--keys and --record-key-range cannot be specified together.",
        ),
        ("--groups 17", "--groups must be a number from 0 to 16."),
        ("--max-rate 500B/s", "--max-rate is less than one record per second."),
        ("--topic t --partitions 3", 'Option "[topic]" can\'t be used with option "[partitions]"'),
        ("--command-property acks=0", "With acks=0 no record is acknowledged, so there is no latency to measure"),
    ],
)
def test_invalid_options_are_reported_before_connecting(words: str, message: str, tmp_path: Path) -> None:
    out, err, code = run(["perf", "max", *words.split()], None, tmp_path)
    assert (out, err.splitlines()[0], code) == ("", message, 1)
