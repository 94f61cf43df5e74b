"""kcli copy with a real broker; librdkafka writes the sources and reads both sides. Kills: tests/chaos/copying.py."""

import json
from pathlib import Path

import confluent_kafka
import jsonschema
import pytest

from tests.support.broker import Broker
from tests.support.clients import consume, create_topic, librdkafka_admin, produce
from tests.support.secured import Secured

SCHEMA = json.loads((Path(__file__).parents[2] / "schemas/output/copy.schema.json").read_text())
VALUES = [b"value-%03d" % number for number in range(100)]


@pytest.fixture
def kcli(calls, broker, tmp_path):
    def call(line: str) -> tuple[str, str, int]:
        result = calls.kcli([*line.split(), "--bootstrap-server", broker.bootstrap], b"", tmp_path)
        return result.stdout.decode(), result.stderr.decode(), result.returncode

    return call


@pytest.fixture
def copy(kcli):
    def call(line: str, exit_code: int = 0) -> dict:
        out, err, code = kcli(f"copy {line} --output json")
        assert code == exit_code, err
        jsonschema.validate(data := json.loads(out), SCHEMA)
        return data

    return call


def contents(broker, topic: str, partition: int = 0) -> list[tuple]:
    records = consume(broker.bootstrap, topic, partition=partition, start=confluent_kafka.OFFSET_BEGINNING)
    return [(record.timestamp_ms, record.key, record.value, record.headers) for record in records]


def test_a_copy_is_exact_and_a_second_run_copies_only_new_records(broker, copy) -> None:
    source = create_topic(broker.bootstrap, partitions=2, message_timestamp_type="LogAppendTime")
    zstd = {"compression.type": "zstd"}
    produce(broker.bootstrap, source, VALUES, partition=1, config=zstd, key=b"\xff", headers=[("a", None), ("a", b"")])
    dry_run = copy(f"{source} --to-prefix copy- --create --dry-run")
    assert (dry_run["estimate"]["records"], dry_run["result"]) == (100, None)
    first = copy(f"{source} --to-prefix copy- --create")
    assert first["topics"][0]["created"]
    assert first["result"]["comparedRecords"] == 100
    assert first["result"]["sourceChecksum"] == first["result"]["targetChecksum"]
    produce(broker.bootstrap, source, [b"later"], partition=1)
    assert copy(f"{source} --to-prefix copy-")["result"]["records"] == 1
    assert contents(broker, f"copy-{source}", 1) == contents(broker, source, 1)


def test_a_copy_continues_at_the_record_that_the_target_refused(broker, copy, kcli) -> None:
    source, target = create_topic(broker.bootstrap), create_topic(broker.bootstrap, max_message_bytes="1000")
    produce(broker.bootstrap, source, [*VALUES[:70], bytes(2000), *VALUES[70:]], config={"linger.ms": 500})
    failed = copy(f"{source} --to-topic {target}", exit_code=1)
    assert failed["failed"][0].startswith(f"Cannot write to {target}-0: ")
    produce(broker.bootstrap, target, [b"of another producer"])
    assert kcli(f"configs --alter --topic {target} --add-config max.message.bytes=9000")[2] == 0
    continued = copy(f"{source} --to-topic {target}")
    assert (continued["resumed"], continued["result"]["comparedRecords"]) == (True, 101)
    assert continued["warnings"][0].startswith(f"Others write to {target}, too.")
    copies = contents(broker, target)
    assert copies.pop(70)[2] == b"of another producer"
    assert copies == contents(broker, source)


def test_records_that_the_source_deletes_during_an_interruption_are_reported(broker, copy, kcli) -> None:
    source, target = create_topic(broker.bootstrap), create_topic(broker.bootstrap, max_message_bytes="1000")
    values = [*VALUES[:70], bytes(2000), *VALUES[70:]]
    produce(broker.bootstrap, source, values)
    copy(f"{source} --to-topic {target}", exit_code=1)
    admin = librdkafka_admin(broker.bootstrap)
    for deletion in admin.delete_records([confluent_kafka.TopicPartition(source, 0, 10)]).values():
        deletion.result(30)
    assert kcli(f"configs --alter --topic {target} --add-config max.message.bytes=9000")[2] == 0
    result = copy(f"{source} --to-topic {target}", exit_code=1)["result"]
    assert (result["complete"], result["possibleDuplicates"], result["deleted"][0]["endOffset"]) == (True, 10, 10)
    assert [value for _, _, value, _ in contents(broker, target)] == values


def test_aborted_records_are_left_out_and_open_transactions_are_named(broker, copy) -> None:
    source = create_topic(broker.bootstrap)
    producer = confluent_kafka.Producer({"bootstrap.servers": broker.bootstrap, "transactional.id": source})
    producer.init_transactions(30)
    for value, end in ((b"aborted", producer.abort_transaction), (b"kept", producer.commit_transaction), (b"open", id)):
        producer.begin_transaction()
        producer.produce(source, value)
        producer.flush(30)
        end(30)
    data = copy(f"{source} --to-prefix copy- --create")
    producer.abort_transaction(30)
    assert data["warnings"][0] == f"Open transactions hold back the records of {source}-0 from offset 4 on"
    assert [value for _, _, value, _ in contents(broker, f"copy-{source}")] == [b"kept"]


def test_keys_choose_the_partitions_as_other_producers_would(broker, copy) -> None:
    source = create_topic(broker.bootstrap)
    target, expected = (create_topic(broker.bootstrap, partitions=2, compression_type="gzip") for _ in range(2))
    producer = confluent_kafka.Producer({"bootstrap.servers": broker.bootstrap, "partitioner": "murmur2"})
    for topic in (source, expected):
        for number, value in enumerate(VALUES):
            producer.produce(topic, value, key=value, timestamp=1000 + number)
    producer.flush(30)
    data = copy(f"{source} --to-topic {target} --grep value-0 --until 1050 --last 30")
    assert data["result"]["comparedRecords"] == 30
    assert [warning.split(":")[0] for warning in data["warnings"]] == [
        f"{source} has 1 partition and {target} has 2",
        f"{target} will soon delete up to 30 records of {source}",
    ]
    assert contents(broker, target, 1) == [row for row in contents(broker, expected, 1) if 1020 <= row[0] < 1050]


def test_without_a_journal_a_second_copy_needs_yes(broker, copy, kcli) -> None:
    source = create_topic(broker.bootstrap)
    produce(broker.bootstrap, source, VALUES)
    copy(f"{source} --to-prefix copy- --create")
    out, err, code = kcli(f"copy {source} --to-prefix copy- --last 5")
    assert (out, code) == ("", 1)
    assert err.startswith(f"copy-{source} ends with a record that would be copied from {source} again")
    assert copy(f"{source} --to-prefix copy- --last 5 --yes")["result"]["records"] == 5


def test_a_topic_is_not_copied_onto_itself_through_another_address(broker, kcli) -> None:
    source = create_topic(broker.bootstrap)
    _, err, code = kcli(f"copy {source} --to-bootstrap-server localhost:{broker.port}")
    assert (err.splitlines()[0], code) == (
        f"Topic {source} would be copied onto itself: it is a source and a target.",
        1,
    )


def test_each_cluster_gets_only_its_own_login(broker, calls, tmp_path) -> None:
    secured, node = Secured(tmp_path), Broker(tmp_path / "secured")
    node.properties |= secured.properties(node)
    login, address = secured.written("ann.properties", secured.kcli("SASL_SSL")), secured.bootstrap("SASL_SSL")
    source = create_topic(broker.bootstrap)
    produce(broker.bootstrap, source, VALUES)
    there = f"--bootstrap-server {broker.bootstrap} --to-bootstrap-server {address} --to-config {login}"
    back = f"--bootstrap-server {address} --command-config {login} --to-bootstrap-server {broker.bootstrap}"
    with node:
        for line in (f"copy {source} --create {there}", f"copy {source} --create --to-prefix back- {back}"):
            result = calls.kcli(line.split(), b"", tmp_path)
            assert result.returncode == 0, result.stderr
    assert contents(broker, f"back-{source}") == contents(broker, source)
