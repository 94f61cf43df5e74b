"""kcli copy with a real broker; librdkafka writes the sources and reads both sides.

See tests/campaigns/chaos/copying.py for kills.
"""

import json
from contextlib import closing

import confluent_kafka
import kafka
import pytest

from kcli.clock import wall_clock_ms
from kcli.copying import copier, risks
from tests.support.project.copy_output import SCHEMA
from tests.support.project.schemas import validate
from tests.support.running import in_process
from tests.support.running.shell import Shell
from tests.support.servers.broker import Broker
from tests.support.servers.nodes import OPEN_WITH_ACLS
from tests.support.servers.secured import Secured
from tests.support.waiting import until
from tests.support.workloads.clients import consume, create_topic, librdkafka_admin, produce
from tests.support.workloads.keyed_application import KeyedApplication, advised_commands

VALUES = [b"value-%03d" % number for number in range(100)]
KEYS = [b"key-%d" % number for number in range(90)]
HOUR_MS = 3_600_000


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
        validate(data := json.loads(out), SCHEMA)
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


def test_copy_reports_and_skips_a_record_that_the_target_rejects(broker, copy, kcli) -> None:
    source, target = create_topic(broker.bootstrap), create_topic(broker.bootstrap, max_message_bytes="1000")
    produce(broker.bootstrap, source, [*VALUES[:70], bytes(2000), *VALUES[70:]], config={"linger.ms": 500})
    data = copy(f"{source} --to-topic {target}", exit_code=1)
    assert data["failed"][0].startswith(f"Not copied: 1 record.\n{source}-0 at offset 70: {target}-0 rejected it: ")
    assert (data["result"]["complete"], data["result"]["comparedRecords"]) == (True, 100)
    assert copy(f"{source} --to-topic {target}")["warnings"][0].endswith(f"{source}-0 at offset 70.")
    assert kcli(f"configs --alter --topic {target} --add-config max.message.bytes=9000")[2] == 0
    copy(f"{source} --to-topic {target} --partition 0 --from-offset 70 --until-offset 71")
    assert [value for _, _, value, _ in contents(broker, target)] == [*VALUES, bytes(2000)]


def interrupted_copy(broker, copy, kcli) -> tuple[str, str]:
    """Run a copy that aborts after too many rejected records, then fix the target's config. Return both topic names.

    The target accepts 70 records, rejects one, accepts 30, and then rejects more than the limit.
    """
    source, target = create_topic(broker.bootstrap), create_topic(broker.bootstrap, cleanup_policy="compact")
    for values, key in ((VALUES[:70], b"key"), ([b"no key"], None), (VALUES[70:], b"key")):
        produce(broker.bootstrap, source, values, key=key, config={"linger.ms": 500, "compression.type": "gzip"})
    # These have to be one batch. librdkafka may split them, if its metadata arrives during the flush.
    with closing(
        kafka.KafkaProducer(bootstrap_servers=broker.bootstrap, linger_ms=10_000, batch_size=1 << 20)
    ) as sender:
        for _ in range(copier.MAX_REJECTED + 1):
            sender.send(source, b"later", partition=0)
        sender.flush()
    failed = copy(f"{source} --to-topic {target}", exit_code=1)
    assert failed["failed"][0].startswith(f"Cannot write to {target}-0: more than 1000 records were rejected.")
    assert kcli(f"configs --alter --topic {target} --add-config cleanup.policy=delete")[2] == 0
    return source, target


@pytest.mark.kafka_python
def test_copy_resumes_after_aborting_on_too_many_rejected_records(broker, copy, kcli) -> None:
    source, target = interrupted_copy(broker, copy, kcli)
    produce(broker.bootstrap, target, [b"of another producer"])
    continued = copy(f"{source} --to-topic {target}", exit_code=1)
    assert (continued["resumed"], continued["result"]["comparedRecords"]) == (True, 1101)
    assert [left["range"]["startOffset"] for left in continued["result"]["left"]] == [70]
    assert continued["warnings"][0].startswith(f"Other producers are also writing to {target}.")
    copies, originals = contents(broker, target), contents(broker, source)
    assert (copies.pop(100)[2], originals.pop(70)[2]) == (b"of another producer", b"no key")
    assert copies == originals


def delete_records(broker, topic: str, before: int) -> None:
    admin = librdkafka_admin(broker.bootstrap)
    for deletion in admin.delete_records([confluent_kafka.TopicPartition(topic, 0, before)]).values():
        deletion.result(30)


@pytest.mark.kafka_python
def test_records_that_the_source_deletes_during_an_interruption_are_reported(broker, copy, kcli) -> None:
    source, target = interrupted_copy(broker, copy, kcli)
    delete_records(broker, source, 10)
    data = copy(f"{source} --to-topic {target}", exit_code=1)
    result = data["result"]
    assert (result["complete"], result["possibleDuplicates"], result["deleted"][0]["endOffset"]) == (True, 10, 10)
    assert [value for _, _, value, _ in contents(broker, target)] == [*VALUES, *[b"later"] * 1001]
    assert data["warnings"] == [], "the deleted offsets are no old records"


@pytest.mark.kafka_python
def test_copy_reports_no_checksums_if_copied_records_were_deleted_from_the_target(broker, copy, kcli) -> None:
    source, target = interrupted_copy(broker, copy, kcli)
    delete_records(broker, target, 10)
    data = copy(f"{source} --to-topic {target}", exit_code=1)
    assert data["failed"][0] == f"The target has deleted copied records: {target}-0 from offset 0 to 9."
    assert (data["result"]["sourceChecksum"], data["result"]["targetChecksum"]) == (None, None)


def test_copy_rejects_an_until_time_in_1970_and_suggests_the_until_offset_option(kcli) -> None:
    _, err, code = kcli("copy orders --to-topic copies --until 500")
    assert (code, "1970" in err, "--until-offset" in err) == (1, True, True)


def test_copy_skips_aborted_records_and_reports_open_transactions(broker, copy) -> None:
    source = create_topic(broker.bootstrap)
    producer = confluent_kafka.Producer({"bootstrap.servers": broker.bootstrap, "transactional.id": source})
    producer.init_transactions(30)
    for value, end in ((b"aborted", producer.abort_transaction), (b"kept", producer.commit_transaction), (b"open", id)):
        producer.begin_transaction()
        producer.produce(source, value)
        producer.flush(30)
        end(30)
    data = copy(f"{source} --to-prefix copy- --create")
    earlier_range = copy(f"{source} --to-prefix early- --create --until-offset 3 --dry-run")
    producer.abort_transaction(30)
    assert earlier_range["warnings"] == []
    assert data["warnings"][0] == f"Open transactions are blocking the records of {source}-0 from offset 4 on"
    assert [value for _, _, value, _ in contents(broker, f"copy-{source}")] == [b"kept"]


def test_copy_repartitions_by_key_like_the_murmur2_partitioner(broker, copy) -> None:
    source = create_topic(broker.bootstrap)
    target, expected = (create_topic(broker.bootstrap, partitions=2, compression_type="gzip") for _ in range(2))
    producer = confluent_kafka.Producer({"bootstrap.servers": broker.bootstrap, "partitioner": "murmur2"})
    for topic in (source, expected):
        for number, value in enumerate(VALUES):
            producer.produce(topic, value, key=value, timestamp=1000 + number)
    producer.flush(30)
    data = copy(f"{source} --to-topic {target} --grep value-0 --until 1970-01-01T00:00:01.050Z --last 30")
    assert data["result"]["comparedRecords"] == 30
    assert [warning.split(":")[0] for warning in data["warnings"]] == [
        f"{source} has 1 partition and {target} has 2",
        f"{target} will soon delete up to 30 records of {source}",
    ]
    assert contents(broker, target, 1) == [
        record for record in contents(broker, expected, 1) if 1020 <= record[0] < 1050
    ]


def test_repeating_a_copy_without_its_journal_requires_a_confirmation(broker, copy, kcli) -> None:
    source = create_topic(broker.bootstrap)
    produce(broker.bootstrap, source, VALUES)
    copy(f"{source} --to-prefix copy- --create")
    out, err, code = kcli(f"copy {source} --to-prefix copy- --last 5 --yes")
    assert (out, code) == ("", 1)
    assert err.startswith(f"copy-{source} already has a record that would be copied")
    assert copy(f"{source} --to-prefix copy- --last 5 --allow-duplicates")["result"]["records"] == 5


def test_a_topic_is_not_copied_onto_itself_through_another_address(broker, kcli) -> None:
    source = create_topic(broker.bootstrap)
    _, err, code = kcli(f"copy {source} --to-bootstrap-server localhost:{broker.port}")
    assert (err.splitlines()[0], code) == (
        f"Topic {source} would be copied onto itself: it is both a source and a target.",
        1,
    )


def test_source_and_target_clusters_use_separate_credentials(broker, calls, tmp_path) -> None:
    secured, node = Secured(tmp_path), Broker(tmp_path / "secured")
    node.properties |= secured.properties(node)
    config_file, address = secured.written("ann.properties", secured.kcli("SASL_SSL")), secured.bootstrap("SASL_SSL")
    source = create_topic(broker.bootstrap)
    produce(broker.bootstrap, source, VALUES)
    there = f"--bootstrap-server {broker.bootstrap} --to-bootstrap-server {address} --to-config {config_file}"
    back = f"--bootstrap-server {address} --command-config {config_file} --to-bootstrap-server {broker.bootstrap}"
    with node:
        for line in (f"copy {source} --create {there}", f"copy {source} --create --to-prefix back- {back}"):
            result = calls.kcli(line.split(), b"", tmp_path)
            assert result.returncode == 0, result.stderr
    assert contents(broker, f"back-{source}") == contents(broker, source)


def test_a_list_of_partitions_resumes_the_copy_of_repeated_options(broker, calls, tmp_path) -> None:
    """The journals of earlier releases identify a copy by a flat list, in the order of the command line."""
    source = create_topic(broker.bootstrap, partitions=3)
    for partitions in ("-p 2 -p 0", "-p 2,0"):
        for partition in range(3):
            produce(broker.bootstrap, source, [partitions.encode()], partition=partition)
        line = f"copy {source} --to-prefix copy- --create {partitions} --json -b {broker.bootstrap}"
        result = calls.kcli(line.split(), b"", tmp_path, environment={"XDG_STATE_HOME": str(tmp_path)})
        assert json.loads(result.stdout)["result"]["records"] == 2
    assert [len(contents(broker, f"copy-{source}", partition)) for partition in range(3)] == [2, 0, 2]
    journal = b"".join(path.read_bytes() for path in tmp_path.rglob("*") if path.is_file())
    assert b'"partition":[2,0]' in journal.replace(b" ", b"")


def hours_ago(hours: int) -> int:
    return wall_clock_ms() - hours * HOUR_MS


def fill_table(broker, topic: str, counts: tuple[int, int], partitioner: str = "murmur2_random") -> None:
    """Create a topic whose keys get an old value with the first partition count, and a new one with the second."""
    create_topic(broker.bootstrap, topic, counts[0], cleanup_policy="compact")
    application = KeyedApplication(broker.bootstrap, topic, partitioner)
    application.put(KEYS, b"old", timestamp=hours_ago(2))
    if counts[1] > counts[0]:
        application.grow(counts[1])
    application.put(KEYS, b"new")


@pytest.mark.parametrize(
    ("counts", "target_count", "partitioner", "options"),
    [
        ((3, 3), 2, "murmur2_random", ""),
        ((2, 3), 1, "murmur2_random", ""),
        pytest.param((3, 3), 3, "consistent_random", "", marks=pytest.mark.long),
        pytest.param((3, 3), 5, "murmur2_random", "--no-verify", marks=pytest.mark.long),
        pytest.param((3, 3), 2, "consistent_random", "-X partitioner=consistent_random", marks=pytest.mark.long),
        pytest.param((2, 3), 2, "fnv1a_random", "-X partitioner=fnv1a_random", marks=pytest.mark.long),
        pytest.param((2, 6), 2, "murmur2_random", "--since -1h", marks=pytest.mark.long),
        pytest.param((3, 3), 3, "murmur2_random", "--grep new", marks=pytest.mark.long),
    ],
)
def test_an_application_continues_on_a_copy_unless_it_needs_a_confirmation(
    broker, copy, kcli, counts, target_count, partitioner, options
) -> None:
    target = create_topic(broker.bootstrap, partitions=target_count, cleanup_policy="compact")
    fill_table(broker, source := f"{target}-source", counts, partitioner)
    _, err, code = kcli(f"copy {source} --to-topic {target} {options}")
    application = KeyedApplication(broker.bootstrap, target, partitioner)
    if counts[0] < counts[1] and "--since" not in options:
        assert (code, "an old value comes last" in err, application.records()) == (1, True, [])
        assert "an old value comes last" in copy(f"{source} --to-topic {target} {options} --yes")["warnings"][1]
    else:
        assert (code, application.wrong_keys_after_changes(KEYS, b"new")) == (0, set())


@pytest.mark.parametrize("partitioner", ["consistent_random", pytest.param("murmur2_random", marks=pytest.mark.long)])
def test_keys_of_librdkafka_are_moved_only_by_a_specified_partitioner(broker, copy, kcli, partitioner) -> None:
    """The target is named as another cluster, which gets no other config of -X."""
    target = create_topic(broker.bootstrap, partitions=5)
    fill_table(broker, source := f"{target}-source", (3, 3), "consistent_random")
    line = f"{source} --to-topic {target} --to-bootstrap-server {broker.bootstrap}"
    _, err, code = kcli(f"copy {line} --yes")
    assert (code, f"-X partitioner={partitioner} " in err) == (1, True)
    copy(f"{line} -X partitioner={partitioner}")
    KeyedApplication(broker.bootstrap, source, "consistent_random").put(KEYS, b"newer")
    assert "are placed as in earlier runs" in copy(f"{line} -X partitioner=fnv1a")["warnings"][0]
    assert KeyedApplication(broker.bootstrap, target, partitioner).wrong_keys_after_changes(KEYS, b"newer") == set()


def test_moved_keys_follow_the_hash_that_the_keys_of_the_target_show(broker, copy) -> None:
    source, target = create_topic(broker.bootstrap), create_topic(broker.bootstrap, partitions=3)
    application = KeyedApplication(broker.bootstrap, target, "consistent_random")
    application.put(KEYS, b"old", timestamp=hours_ago(1))
    KeyedApplication(broker.bootstrap, source).put(KEYS, b"new")
    copy(f"{source} --to-topic {target}")
    assert application.wrong_keys_after_changes(KEYS, b"new") == set()


@pytest.mark.long
def test_keys_that_no_hash_has_placed_are_copied_to_a_plain_topic_with_a_warning(broker, copy) -> None:
    source, target = (create_topic(broker.bootstrap, partitions=count) for count in (3, 2))
    spread = ({"key": key, "value": b"v", "partition": partition} for key in KEYS for partition in range(3))
    KeyedApplication(broker.bootstrap, source).send(spread)
    assert "an old value comes last" in copy(f"{source} --to-topic {target}")["warnings"][1]


@pytest.mark.long
def test_timestamps_do_not_decide_the_order_of_a_key(broker, copy) -> None:
    source = create_topic(broker.bootstrap, partitions=12)
    target = create_topic(broker.bootstrap, partitions=2, cleanup_policy="compact")
    for value, age in ((b"old", 1), (b"corrected", 2)):
        KeyedApplication(broker.bootstrap, source).put(KEYS[:6], value, timestamp=hours_ago(age))
    copy(f"{source} --to-topic {target}")
    assert KeyedApplication(broker.bootstrap, target).wrong_keys_after_changes(KEYS[:6], b"corrected") == set()


@pytest.mark.parametrize(
    ("source_configs", "target_configs", "needs_yes"),
    [
        ({"retention_ms": "-1"}, {}, True),
        pytest.param(
            {"retention_ms": "-1"}, {"retention_ms": "-1", "retention_bytes": "500"}, True, marks=pytest.mark.long
        ),
        pytest.param({}, {}, False, marks=pytest.mark.long),
    ],
)
def test_a_copy_into_a_shorter_retention_needs_a_confirmation(
    broker, copy, kcli, source_configs, target_configs, needs_yes
) -> None:
    source, target = (create_topic(broker.bootstrap, **configs) for configs in (source_configs, target_configs))
    produce(broker.bootstrap, source, VALUES, timestamp=hours_ago(170))
    _, err, code = kcli(f"copy {source} --to-topic {target} --allow-duplicates")
    assert (code, err.count("To keep them, raise it first.")) == (needs_yes, 1)
    if needs_yes:
        data = copy(f"{source} --to-topic {target} --yes")
        assert (data["result"]["records"], len(data["warnings"])) == (100, 1)


def test_old_records_need_no_confirmation_if_the_target_gives_them_new_timestamps(broker, copy) -> None:
    source = create_topic(broker.bootstrap, retention_ms="-1")
    target = create_topic(broker.bootstrap, message_timestamp_type="LogAppendTime")
    produce(broker.bootstrap, source, VALUES, timestamp=hours_ago(170))
    assert copy(f"{source} --to-topic {target}")["result"]["records"] == 100


def test_a_filtered_copy_stops_before_it_exceeds_the_retention_bytes(broker, copy, kcli) -> None:
    source, few, many = (create_topic(broker.bootstrap, retention_bytes=limit) for limit in ("-1", "500", "500"))
    produce(broker.bootstrap, source, VALUES)
    assert copy(f"{source} --to-topic {few} --grep value-007")["result"]["records"] == 1
    _, err, code = kcli(f"copy {source} --to-topic {many} --grep value")
    assert (code, "exceeds its retention.bytes" in err, "add --yes" in err) == (1, True, True)
    assert copy(f"{source} --to-topic {many} --grep value --yes")["result"]["recordsOfThisRun"] == 100


@pytest.mark.long
def test_the_bytes_of_a_stopped_copy_count_when_it_is_resumed(broker, copy, kcli) -> None:
    """The rate limit gives each batch its own round. The target keeps two of the three."""
    source, target = create_topic(broker.bootstrap), create_topic(broker.bootstrap, retention_bytes="250000")
    for _ in range(3):
        produce(broker.bootstrap, source, [b"x" * 100_000])
    line = f"{source} --to-topic {target} --grep x -X max.partition.fetch.bytes=1000 --limit-rate 100kB"
    first, second = (copy(line, exit_code=1)["result"]["records"] for _ in range(2))
    assert 0 < first <= second <= 2


@pytest.mark.long
def test_only_recent_records_are_copied_unasked_to_a_target_with_unknown_configs(calls, broker_kind, tmp_path) -> None:
    configs = OPEN_WITH_ACLS | {"super.users": "User:other", "allow.everyone.if.no.acl.found": "true"}
    with broker_kind(tmp_path / "broker", configs) as broker:

        def call(line: str):
            return calls.kcli([*line.split(), "--bootstrap-server", broker.bootstrap], b"", tmp_path)

        create_topic(broker.bootstrap, "orders", retention_ms="-1")
        create_topic(broker.bootstrap, "inbox", 2)
        for age in (2, 0):
            produce(broker.bootstrap, "orders", VALUES, timestamp=hours_ago(age))
        call("acls --add --allow-principal User:ANONYMOUS --operation Write --topic inbox")
        call("acls --add --allow-principal User:ANONYMOUS --operation Create --operation Write --topic backup")
        refused = call("copy orders --to-topic inbox")
        assert (refused.returncode, b"inbox may soon delete up to 100 records" in refused.stderr) == (1, True)
        assert call("copy orders --to-topic inbox --since -10m").returncode == 0
        repeated = call("copy orders --to-topic inbox --since -11m")
        assert (repeated.returncode, b"you have no permission to read them" in repeated.stderr) == (1, True)
        assert call("copy orders --to-topic inbox --yes").returncode == 0
        assert call("copy orders --to-topic backup --create").returncode == 0
        call("acls --add --allow-principal User:ANONYMOUS --operation DescribeConfigs --topic backup")
        assert b"retention.ms=-1" in call("configs --describe --topic backup").stdout


@pytest.mark.long
def test_a_target_is_not_created_unasked_without_the_configs_of_its_source(calls, broker_kind, tmp_path) -> None:
    configs = OPEN_WITH_ACLS | {"super.users": "User:other", "allow.everyone.if.no.acl.found": "true"}
    with broker_kind(tmp_path / "broker", configs) as broker:

        def call(line: str):
            return calls.kcli([*line.split(), "--bootstrap-server", broker.bootstrap], b"", tmp_path)

        create_topic(broker.bootstrap, "users", cleanup_policy="compact")
        call("acls --add --allow-principal User:ANONYMOUS --operation Read --topic users")
        refused = call("copy users --to-topic backup --create")
        assert (refused.returncode, b"To choose its configs, create it first." in refused.stderr) == (1, True)
        create_topic(broker.bootstrap, "backup", cleanup_policy="compact")
        assert call("copy users --to-topic backup --create").returncode == 0


@pytest.mark.parametrize(
    "configs", [{}, pytest.param({"message_timestamp_type": "LogAppendTime"}, marks=pytest.mark.long)]
)
def test_an_earlier_copy_is_recognized_before_the_records_of_others(broker, copy, kcli, configs) -> None:
    source, target = create_topic(broker.bootstrap), create_topic(broker.bootstrap, **configs)
    produce(broker.bootstrap, source, VALUES, timestamp=hours_ago(1))
    produce(broker.bootstrap, target, [b"its own"])
    copy(f"{source} --to-topic {target}")
    produce(broker.bootstrap, target, [b"its own"])
    _, err, code = kcli(f"copy {source} --to-topic {target} --partition 0")
    assert (code, err.startswith(f"{target} already has a record that would be copied")) == (1, True)


@pytest.mark.parametrize("has_later_records", [False, True])
def test_an_earlier_copy_of_the_middle_of_any_partition_is_recognized(broker, copy, kcli, has_later_records) -> None:
    source, target = (create_topic(broker.bootstrap, partitions=5) for _ in range(2))
    for topic, age in ((target, 3), (source, 2)):
        messages = [{"value": value, "partition": number % 5} for number, value in enumerate(VALUES)]
        KeyedApplication(broker.bootstrap, topic).send(each | {"timestamp": hours_ago(age)} for each in messages)
    copy(f"{source} --to-topic {target} --partition 4 --from-offset 5 --until-offset 10")
    produce(broker.bootstrap, target, [b"its own"] * has_later_records, partition=4)
    _, err, code = kcli(f"copy {source} --to-topic {target}")
    assert (code, "It was probably copied with other options" in err) == (1, True)
    assert copy(f"{source} --to-topic {target} --from-offset 10")["result"]["records"] == 50


def test_a_late_record_that_only_another_filter_selects_is_no_earlier_copy(broker, copy) -> None:
    source, target = (create_topic(broker.bootstrap) for _ in range(2))
    produce(broker.bootstrap, source, VALUES)
    produce(broker.bootstrap, source, [b"late"], timestamp=hours_ago(1))
    counts = [copy(f"{source} --to-topic {target} --grep {text}")["result"]["records"] for text in ("late", "value")]
    assert counts == [1, 100]


@pytest.mark.long
def test_an_earlier_copy_of_a_late_record_is_recognized_with_another_partition_count(broker, copy, kcli) -> None:
    source, target = create_topic(broker.bootstrap, partitions=2), create_topic(broker.bootstrap)
    produce(broker.bootstrap, source, VALUES, partition=1)
    produce(broker.bootstrap, source, [b"late"], partition=1, timestamp=hours_ago(1))
    copy(f"{source} --to-topic {target} --grep late")
    _, err, code = kcli(f"copy {source} --to-topic {target}")
    assert (code, err.startswith(f"{target} already has a record that would be copied")) == (1, True)


def test_an_earlier_copy_is_recognized_in_another_partition(broker, kcli) -> None:
    source, target = (create_topic(broker.bootstrap, partitions=2) for _ in range(2))
    timestamp = hours_ago(1)
    for partition, topic in enumerate((source, target)):
        produce(broker.bootstrap, topic, [b"copied"], partition=partition, timestamp=timestamp)
    _, err, code = kcli(f"copy {source} --to-topic {target}")
    assert (code, "add --allow-duplicates." in err, contents(broker, target)) == (1, True, [])


def test_a_dry_run_reports_the_duplicates_for_which_the_copy_would_ask(broker, copy, kcli) -> None:
    source, target = (create_topic(broker.bootstrap) for _ in range(2))
    produce(broker.bootstrap, source, VALUES)
    copy(f"{source} --to-topic {target} --until-offset 50")
    line = f"{source} --to-topic {target} --dry-run"
    out, err, code = kcli(f"copy {line}")
    assert (code, f"{target} already has a record that would be copied" in out) == (0, True)
    assert err == (
        "This copy needs a confirmation. To copy the records even if that duplicates some, add --allow-duplicates.\n"
    )
    assert copy(line)["warnings"][0].startswith(f"{target} already has a record")
    assert [copy(f"{line} {option}")["warnings"] for option in ("--from-offset 50", "--allow-duplicates")] == [[], []]
    assert len(contents(broker, target)) == 50


def test_a_dry_run_advises_yes_for_a_loss_unless_it_has_that_option(broker, kcli) -> None:
    source, target = create_topic(broker.bootstrap), create_topic(broker.bootstrap, retention_bytes="100")
    produce(broker.bootstrap, source, VALUES)
    line = f"copy {source} --to-topic {target} --dry-run"
    assert kcli(line)[1:] == ("This copy needs a confirmation. To confirm, add --yes.\n", 0)
    assert kcli(f"{line} --yes")[1:] == ("", 0)


def test_a_dry_run_of_a_large_copy_says_that_it_skips_the_comparison(broker, tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(risks, "LARGE_BYTES", 100)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    source, target = (create_topic(broker.bootstrap) for _ in range(2))
    for topic in (source, target):
        produce(broker.bootstrap, topic, VALUES)
    words = ["copy", source, "--to-topic", target, "--dry-run", "--bootstrap-server", broker.bootstrap]
    notice = b"a dry run does not read more than 100 bytes"
    assert notice in in_process.kcli([*words, "--yes"], b"", tmp_path).stdout
    allowed = in_process.kcli([*words, "--allow-duplicates"], b"", tmp_path)
    assert (allowed.returncode, notice in allowed.stdout) == (0, False)


def test_a_corrected_key_format_starts_a_new_copy(broker, copy) -> None:
    source, target = (create_topic(broker.bootstrap) for _ in range(2))
    produce(broker.bootstrap, source, [b"paid"], key=(-4711).to_bytes(8, signed=True))
    line = f"{source} --to-topic {target} --key=-4711"
    assert [copy(f"{line} --key-format {name}")["result"]["records"] for name in ("int", "long")] == [0, 1]


def test_a_copy_replaces_older_values_of_a_compacted_target_but_no_newer_ones(broker, copy, kcli) -> None:
    older, newer, target = (create_topic(broker.bootstrap, cleanup_policy="compact") for _ in range(3))
    for topic, age in ((older, 3), (target, 2), (newer, 1)):
        produce(broker.bootstrap, topic, [topic.encode()], key=b"ann", timestamp=hours_ago(age))
    _, err, code = kcli(f"copy {older} --to-topic {target} --allow-duplicates")
    assert (code, "with values that are at least as new" in err) == (1, True)
    copy(f"{newer} --to-topic {target}")
    assert [value.decode() for _, _, value, _ in contents(broker, target)] == [target, newer]


def test_a_later_run_replaces_no_newer_value_of_another_producer(broker, copy, kcli) -> None:
    source, target = (create_topic(broker.bootstrap, cleanup_policy="compact") for _ in range(2))
    line = f"{source} --to-topic {target}"
    produce(broker.bootstrap, source, [b"first"], key=b"ann", timestamp=hours_ago(2))
    copy(line)
    produce(broker.bootstrap, source, [b"correction"], key=b"ann", timestamp=hours_ago(3))
    produce(broker.bootstrap, target, [b"another key"], key=b"bob")
    copy(line)
    produce(broker.bootstrap, source, [b"older"], key=b"ann", timestamp=hours_ago(1))
    produce(broker.bootstrap, target, [b"newest"], key=b"ann")
    _, err, code = kcli(f"copy {line}")
    assert (code, "1 key with values that are at least as new" in err) == (1, True)
    assert contents(broker, target)[-1][2] == b"newest"
    assert copy(f"{line} --yes")["result"]["records"] == 1


def test_the_guide_keeps_the_order_of_keys_in_a_topic_that_has_grown(broker, copy, tmp_path) -> None:
    fill_table(broker, "quotes", (2, 6))
    direct_target = create_topic(broker.bootstrap, partitions=2)
    _, warning = copy(f"quotes --to-topic {direct_target} --dry-run")["warnings"]
    shell = Shell(tmp_path)
    shell.environment["KCLI_BOOTSTRAP_SERVER"] = broker.bootstrap
    assert "an old value" not in shell.output(f"set -e\n{advised_commands(warning)}")
    assert KeyedApplication(broker.bootstrap, "latest-quotes").wrong_keys_after_changes(KEYS, b"new") == set()


@pytest.mark.long
@pytest.mark.parametrize("growth", [0, 300])
def test_an_earlier_copy_is_recognized_if_the_last_timestamp_is_out_of_order(broker, copy, kcli, growth) -> None:
    source = create_topic(broker.bootstrap)
    produce(broker.bootstrap, source, VALUES * 2)
    produce(broker.bootstrap, source, [b"late"], timestamp=hours_ago(1))
    copy(f"{source} --to-prefix copy- --create")
    produce(broker.bootstrap, source, [b"later"] * growth)
    _, err, code = kcli(f"copy {source} --to-prefix copy- --partition 0")
    assert (code, err.startswith(f"copy-{source} already has a record that would be copied")) == (1, True)


def test_a_fixed_since_reports_records_that_were_deleted_between_two_runs(broker, copy) -> None:
    """The first run fetches beyond the end of its range, as it does in a busy topic."""
    source = create_topic(broker.bootstrap)
    produce(broker.bootstrap, source, VALUES, timestamp=hours_ago(2))
    produce(broker.bootstrap, source, VALUES)
    line = f"{source} --to-prefix copy- --create --since 2020-01-01T00:00 --until -1h"
    assert copy(line)["result"]["records"] == 100
    produce(broker.bootstrap, source, VALUES, timestamp=hours_ago(2))
    delete_records(broker, source, 200)
    (deleted,) = copy(line, exit_code=1)["result"]["deleted"]
    assert (deleted["startOffset"], deleted["endOffset"]) == (100, 200)


@pytest.mark.long
@pytest.mark.parametrize(
    ("since", "until_age", "first_age", "later_age"),
    [("-3h", None, 0, 4), (3, None, 4, 4), (3, 1, 2, 0), (None, 1, 2, 0)],
    ids=["moving start", "start not reached", "after the end", "only an end"],
)
def test_deleted_records_that_were_never_selected_are_not_reported(
    broker, copy, since, until_age, first_age, later_age
) -> None:
    source = create_topic(broker.bootstrap)
    produce(broker.bootstrap, source, [b"first"], timestamp=hours_ago(first_age))
    line = f"{source} --to-prefix copy- --create"
    line += f" --since {since if isinstance(since, str) else hours_ago(since)}" if since else ""
    if until_age:
        line += f" --until {hours_ago(until_age)}"
        produce(broker.bootstrap, source, [b"ends the range"])
    copy(line)
    produce(broker.bootstrap, source, VALUES, timestamp=hours_ago(later_age))
    produce(broker.bootstrap, source, [b"last"])
    delete_records(broker, source, 50)
    assert copy(line)["result"]["deleted"] == []


@pytest.mark.long
@pytest.mark.parametrize(("last", "exit_code"), [(3, 0), (4, 1)])
def test_last_reports_a_gap_only_if_too_few_records_remain(broker, copy, kcli, last, exit_code) -> None:
    """Three records and a transaction marker remain, in four offsets."""
    source = create_topic(broker.bootstrap)
    produce(broker.bootstrap, source, VALUES[:10])
    line = f"{source} --to-prefix copy- --create --last {last}"
    copy(line)
    KeyedApplication(broker.bootstrap, source).send(({"value": value} for value in VALUES), "commit")
    until(lambda: kcli(f"get-offsets --topic {source}")[0].endswith(":111\n"), 30, "the marker")
    delete_records(broker, source, 107)
    result = copy(line, exit_code=exit_code)["result"]
    assert (result["records"], len(result["deleted"])) == (3, exit_code)


@pytest.mark.parametrize(
    "selection",
    ["--since -1h", *(pytest.param(text, marks=pytest.mark.long) for text in ("--last 500", "--until +1h"))],
)
def test_deleted_records_that_may_have_been_selected_are_reported_once(broker, copy, kcli, selection) -> None:
    """After the deletion, the log begins with a transaction marker, and not with a record."""
    source = create_topic(broker.bootstrap)
    produce(broker.bootstrap, source, VALUES[:10])
    line = f"{source} --to-prefix copy- --create {selection.replace('+1h', str(hours_ago(-1)))}"
    copy(line)
    KeyedApplication(broker.bootstrap, source).send(({"value": value} for value in VALUES), "commit")
    until(lambda: kcli(f"get-offsets --topic {source}")[0].endswith(":111\n"), 30, "the marker")
    produce(broker.bootstrap, source, VALUES[:5])
    delete_records(broker, source, 110)
    notice = f"The records of {source}-0 from offset 10 to 109 were deleted before they could be read."
    for option, exit_code in (("--dry-run", 0), ("", 1)):
        _, err, code = kcli(f"copy {line} {option}")
        assert ([text for text in err.splitlines() if "were deleted" in text], code) == ([notice], exit_code)
    assert len(contents(broker, f"copy-{source}")) == 15
