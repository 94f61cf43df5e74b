"""kcli copy and kcli dead-letters by time, in a topic whose timestamps are out of order."""

import json
import re

import pytest
from confluent_kafka import Producer

from kcli import cli
from tests.support import ROOT
from tests.support.project.schemas import validate
from tests.support.servers.broker import Broker

pytestmark = pytest.mark.long

START_MS, HOUR_MS = 1_767_225_600_000, 3_600_000  # 2026-01-01
RANGE = "--since 2026-01-01T03:00Z --until 2026-01-01T05:00Z"
COPY_SCHEMA = json.loads((ROOT / "schemas" / "output" / "copy.schema.json").read_text())


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Broker(tmp_path_factory.mktemp("late"), {"log.retention.ms": "-1"}) as broker:
        assert cli.run(["topics", "create", "events", "orders", "--bootstrap-server", broker.bootstrap]) == 0
        producer = Producer({"bootstrap.servers": broker.bootstrap, "enable.idempotence": True})
        for hour in (1, 3, 9, 2, 4, 4):
            headers = {"__connect.errors.topic": "orders", "__connect.errors.partition": "0"}
            producer.produce("events", str(hour), partition=0, timestamp=START_MS + hour * HOUR_MS, headers=headers)
        assert producer.flush(60) == 0
        yield broker


@pytest.fixture
def kcli(node, capfd):
    def run(line):
        capfd.readouterr()
        code = cli.run([*line.split(), "--bootstrap-server", node.bootstrap])
        return *capfd.readouterr(), code

    return run


def test_a_copy_delivers_its_cut_and_fails_if_most_records_are_late(kcli):
    line = f"copy events --to-topic part --create --yes --json {RANGE}"
    out, err, code = kcli(line)
    document = json.loads(out)
    validate(document, COPY_SCHEMA)
    assert document["lateRecords"] == [{"topic": "events", "partition": 0, "cutOffset": 2, "records": 2}]
    assert ("The time range lacks 2 late records" in err, code) == (True, 1)
    assert [kcli(line)[2], kcli(f"{line} --no-read-to-end")[2]] == [1, 0]
    assert kcli("consume part --until latest")[0] == "3\n"


def test_the_advice_of_a_copy_leads_to_its_late_records(kcli):
    _, err, _ = kcli(f"copy events --to-topic rest --create --yes {RANGE}")
    since = re.search(r"use (--since \S+) without --until", err)[1]
    assert kcli(f"copy events --to-topic rest --yes {since}")[2] == 0
    assert kcli("consume rest --until latest")[0] == kcli("consume events --from-offset 1 --until latest")[0]


def test_a_repeated_copy_compares_the_late_records_with_its_whole_range(kcli):
    line = "copy events --to-topic first --create --yes --until 2026-01-01T03:00Z"
    for _ in range(2):
        _, err, code = kcli(line)
        assert ("The time range lacks 1 late record," in err, code) == (True, 0)


def test_a_replay_selects_by_timestamp(kcli):
    _, err, code = kcli(f"dead-letters replay events --yes {RANGE}")
    assert (err.count("The time range excludes 1 record with an older timestamp."), code) == (1, 0)
    assert kcli("consume orders --until latest")[0] == "3\n4\n4\n"
