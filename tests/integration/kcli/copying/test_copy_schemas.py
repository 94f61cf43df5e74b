"""kcli copy between two clusters with separate schema registries."""

import json
from collections.abc import Iterator
from typing import NamedTuple

import confluent_kafka
import pytest

from kcli.clock import wall_clock_ms
from kcli.copying.schema_plan import LAST_OFFSETS
from kcli.records.registry import AVRO, Reference, Schema
from kcli.records.registry.client import RegistryClient
from kcli.records.serialization import VALUE, framing
from kcli.records.serialization.decoder import RecordDecoder
from tests.support.project.copy_output import SCHEMA
from tests.support.project.schemas import validate
from tests.support.servers.broker import Broker
from tests.support.waiting import free_port, until
from tests.support.workloads.clients import consume, create_topic, librdkafka_consumer, produce
from tests.support.workloads.keyed_application import KeyedApplication


class Side(NamedTuple):
    bootstrap: str
    registry: RegistryClient

    def records(self, topic: str) -> list:
        return consume(self.bootstrap, topic, partition=0, start=confluent_kafka.OFFSET_BEGINNING)

    def decoded(self, topic: str) -> list[tuple]:
        """Return the topic's keys and values, decoded with this cluster's registry."""
        decoder, pairs = RecordDecoder(lambda: self.registry), []
        for record in self.records(topic):
            headers = record.headers or ()
            key, value = decoder.key(record.key, headers, topic), decoder.value(record.value, headers, topic)
            pairs.append((key.value if key else record.key, value.value if value else record.value))
        return pairs


def avro(name: str, *references: Reference, **fields: str) -> Schema:
    field_list = [
        {"name": field, "type": kind} | ({"default": 0} if kind == "int" else {}) for field, kind in fields.items()
    ]
    return Schema(AVRO, json.dumps({"type": "record", "name": name, "fields": field_list}), references)


def started(directory) -> Iterator[Side]:
    address = f"127.0.0.1:{free_port()}"
    with Broker(directory, {"schema.registry.listener": address, "log.cleaner.backoff.ms": "200"}) as node:
        yield Side(node.bootstrap, RegistryClient({"schema.registry.url": f"http://{address}"}))


@pytest.fixture(scope="module")
def source(tmp_path_factory) -> Iterator[Side]:
    yield from started(tmp_path_factory.mktemp("source"))


@pytest.fixture(scope="module")
def target(tmp_path_factory) -> Iterator[Side]:
    """A cluster whose registry uses the first IDs for other schemas.

    The registry also has a different first version of subject money.
    """
    for side in started(tmp_path_factory.mktemp("target")):
        side.registry.register("money", avro("Money", euros="int"))
        for number in range(30):
            side.registry.register(f"taken-{number}", avro(f"Taken{number}", count="int"))
        yield side


@pytest.fixture
def copy(calls, source, target, tmp_path):
    def call(line: str, exit_code: int = 0, *, to: Side = target) -> dict | str:
        """Run kcli copy. Return its JSON output, or its error message if there is no output."""
        clusters = f"--bootstrap-server {source.bootstrap} --to-bootstrap-server {to.bootstrap}"
        result = calls.kcli(f"copy {line} {clusters} --create --output json".split(), b"", tmp_path)
        assert result.returncode == exit_code, result.stderr
        if not result.stdout:
            return result.stderr.decode()
        validate(data := json.loads(result.stdout), SCHEMA)
        return data

    return call


def test_conflicting_schema_ids_are_rejected_without_keep_schema_ids(source, target, copy) -> None:
    topic = create_topic(source.bootstrap)
    schema_id = source.registry.register(f"{topic}-value", avro("Stock", left="int"))
    values = [*[b"text"] * 50, framing.prefix(schema_id) + b"\x06", *[b"text"] * 50]
    produce(source.bootstrap, topic, values)
    for option in ("--dry-run", ""):
        assert copy(f"{topic} {option}", 1).startswith(
            f"The values of {topic} use schema ID {schema_id}, which is a different schema for {topic} in the target "
            "registry.\n"
        )
    assert copy(f"{topic} --keep-schema-ids")["topics"][0]["created"]
    assert [record.value for record in target.records(topic)] == values


def test_copy_with_schemas_decodes_like_the_source(source, target, copy) -> None:
    """Keys and values, two versions with the newer one first, a reference, a GUID in a header, and binary data."""
    topic, registry = create_topic(source.bootstrap), source.registry
    registry.register("money", avro("Money", cents="int"))
    key_id = registry.register(f"{topic}-key", Schema(AVRO, '"string"'))
    old_id = registry.register(f"{topic}-value", avro("Order", count="int"))
    new_id = registry.register(f"{topic}-value", avro("Order", count="int", size="int"))
    refund = avro("Refund", Reference("Money", "money", 1), amount="Money")._replace(
        metadata='{"properties": {"a": "b"}}'
    )
    refund_id = registry.register("Refund", refund)
    looks_like_an_id = framing.prefix(refund_id) + b"\xff\xff\xff"
    values = [framing.prefix(new_id) + b"\2\4", framing.prefix(old_id) + b"\6", None, b"text"]
    produce(source.bootstrap, topic, values, key=framing.prefix(key_id) + b"\2k", config={"compression.type": "lz4"})
    header = framing.HEADERS[VALUE], framing.header_value(registry.schema_by_id(refund_id).guid)
    produce(source.bootstrap, topic, [b"\x0e"], key=looks_like_an_id, headers=[header])

    assert copy(f"{topic} --to-topic orders --schemas --dry-run")["subjects"] == [
        "Refund",
        "orders-key",
        "orders-value",
    ]
    assert "orders-value" not in target.registry.subjects()
    assert copy(f"{topic} --to-topic orders --schemas")["result"]["schemas"] == 4

    assert target.decoded("orders") == source.decoded(topic)
    assert target.decoded("orders")[-1] == (looks_like_an_id, {"amount": {"cents": 7}})
    assert target.registry.version("orders-value").schema.content == registry.schema_by_id(new_id).content
    assert json.loads(target.registry.version("Refund").schema.metadata) == {"properties": {"a": "b"}}


@pytest.mark.long
def test_dry_run_reports_a_schema_that_the_target_registry_rejects(source, target, copy) -> None:
    topic = create_topic(source.bootstrap)
    target.registry.register(f"{topic}-value", Schema(AVRO, '"string"'))
    schema_id = source.registry.register(f"{topic}-value", Schema(AVRO, '"boolean"'))
    produce(source.bootstrap, topic, [framing.prefix(schema_id) + b"\1"])
    error = copy(f"{topic} --schemas --dry-run", 1)
    assert error.startswith(f"The target registry rejected a schema for subject {topic}-value: ")


@pytest.mark.long
def test_copy_in_one_registry_needs_new_schema_ids_only_for_a_non_default_context(source, copy) -> None:
    plain, in_context = (create_topic(source.bootstrap) for _ in range(2))
    for topic, context in ((plain, ""), (in_context, ":.eu:")):
        schema_id = source.registry.register(f"{context}{topic}-value", avro("Pay", **{f"cents{len(context)}": "int"}))
        produce(source.bootstrap, topic, [framing.prefix(schema_id) + b"\2"])
    assert copy(f"{plain} --to-prefix backup.", to=source)["warnings"] == []
    assert "which is a different schema" in copy(f"{in_context} --to-prefix backup.", 1, to=source)
    copy(f"{in_context} --to-prefix backup. --schemas", to=source)
    assert source.decoded(f"backup.{in_context}") == [(None, {"cents5": 1})]


def test_a_copy_without_schemas_succeeds_if_the_ids_mean_the_same_in_both_registries(source, target, copy) -> None:
    topic, schema = create_topic(source.bootstrap), avro("Same", count="int")
    for side in (source, target):
        side.registry.set_mode("IMPORT", f"{topic}-value")
        assert side.registry.mode(f"{topic}-value") == "IMPORT"
        side.registry.request(
            "POST", f"/subjects/{topic}-value/versions", schema.to_json() | {"id": 5000, "version": 1}
        )
    produce(source.bootstrap, topic, [framing.prefix(5000) + b"\x06", b"text"])
    assert copy(topic)["warnings"] == []
    assert target.decoded(topic) == [(None, {"count": 3}), (None, b"text")]


def test_schema_ids_that_only_one_registry_knows_need_keep_schema_ids(source, target, copy, tmp_path) -> None:
    topic, binary = (create_topic(source.bootstrap) for _ in range(2))
    schema_id = source.registry.register(f"{topic}-value", avro("Lone", count="int"))
    produce(source.bootstrap, topic, [framing.prefix(schema_id) + b"\2"])
    produce(source.bootstrap, binary, [(1 << 40).to_bytes(8)])
    (tmp_path / "plain.properties").write_text("schema.registry.url=")
    without_target = f"--to-config {tmp_path / 'plain.properties'}"
    for options in (without_target, "--command-property schema.registry.url="):
        assert "add --keep-schema-ids" in copy(f"{topic} {options} --yes", 1)
    assert copy(f"{topic} {without_target} --keep-schema-ids")["result"]["records"] == 1
    assert copy(f"{binary} {without_target}")["result"]["records"] == 1, "the source's registry lacks that ID"


def test_a_copy_that_needs_the_source_registry_fails_without_it(source, target, copy) -> None:
    topic = create_topic(source.bootstrap)
    schema_id = source.registry.register(f"{topic}-value", avro("Unreachable", count="int"))
    produce(source.bootstrap, topic, [framing.prefix(schema_id) + b"\x54"])
    address = f"127.0.0.1:{free_port()}"
    error = copy(f"{topic} --grep 42 --schemas --command-property schema.registry.url=http://{address}", 1)
    assert address in error
    assert f"{topic}-value" not in target.registry.subjects()


def account_keys(side: Side, topic: str, name: str = "Account") -> list[bytes]:
    """Return the keys as an application of this cluster serializes them."""
    schema_id = side.registry.register(f"{topic}-key", avro(name, number="int"))
    return [framing.prefix(schema_id) + bytes([2 * number]) for number in range(60)]


def has_key_warning(data: dict) -> bool:
    return any("another schema ID" in warning for warning in data["warnings"])


@pytest.mark.parametrize(
    ("counts", "is_same_registry", "partitioner", "moves_new_keys"),
    [
        ((3, 3), False, "consistent_random", True),
        pytest.param((3, 3), False, "murmur2_random", True, marks=pytest.mark.long),
        pytest.param((3, 4), False, "murmur2_random", False, marks=pytest.mark.long),
        pytest.param((1, 1), False, "murmur2_random", False, marks=pytest.mark.long),
        pytest.param((3, 3), True, "murmur2_random", False, marks=pytest.mark.long),
    ],
)
def test_an_application_continues_on_a_copy_of_keys_with_schemas(
    source, target, copy, counts, is_same_registry, partitioner, moves_new_keys
) -> None:
    side = source if is_same_registry else target
    topic = create_topic(source.bootstrap, partitions=counts[0])
    copied = create_topic(side.bootstrap, partitions=counts[1])
    KeyedApplication(source.bootstrap, topic, partitioner).put(account_keys(source, topic), b"open")
    reports = [copy(f"{topic} --to-topic {copied} --schemas {option}", to=side) for option in ("--dry-run", "")]
    application = KeyedApplication(side.bootstrap, copied, partitioner)
    assert application.wrong_keys_after_changes(account_keys(side, copied), b"open") == set()
    assert [*map(has_key_warning, reports)] == [moves_new_keys] * 2


@pytest.mark.long
@pytest.mark.parametrize("keeps_id", [True, False])
def test_an_application_continues_on_keys_whose_schema_id_was_free_at_the_target(calls, tmp_path, keeps_id) -> None:
    for old in started(tmp_path / "old"):
        for new in started(tmp_path / "new"):
            if not keeps_id:
                old.registry.register("other-value", Schema(AVRO, '"boolean"'))
            create_topic(old.bootstrap, "accounts", partitions=3)
            KeyedApplication(old.bootstrap, "accounts").put(account_keys(old, "accounts"), b"open")
            line = f"copy accounts --create --schemas -b {old.bootstrap} --to-bootstrap-server {new.bootstrap}"
            assert calls.kcli(line.split(), b"", tmp_path).returncode == 0
            keys = account_keys(new, "accounts")
            assert KeyedApplication(new.bootstrap, "accounts").wrong_keys_after_changes(keys, b"open") == set()


@pytest.mark.long
def test_keys_with_a_new_id_stay_in_the_partitions_that_their_application_has_chosen(source, target, copy) -> None:
    topic = create_topic(source.bootstrap, partitions=2)
    keys = account_keys(source, topic)
    KeyedApplication(source.bootstrap, topic).send({"key": key, "partition": key[-1] // 60} for key in keys)
    (warning,) = copy(f"{topic} --schemas")["warnings"]
    assert ("keep their partitions" in warning, target.decoded(topic)) == (True, source.decoded(topic))


@pytest.mark.long
def test_groups_follow_records_with_new_schema_ids_and_without_a_backlog_if_keys_move(source, target, copy) -> None:
    plain, keyed = (create_topic(source.bootstrap, partitions=2) for _ in range(2))
    prefix = framing.prefix(source.registry.register(f"{plain}-value", avro("Count", count="int")))
    produce(source.bootstrap, plain, [prefix + b"\2"] * 5)
    KeyedApplication(source.bootstrap, keyed).put(account_keys(source, keyed), b"open")
    with librdkafka_consumer(source.bootstrap, {"group.id": plain}) as consumer:
        offsets = [confluent_kafka.TopicPartition(topic, 0, 3) for topic in (plain, keyed)]
        consumer.commit(offsets=offsets, asynchronous=False)
    assert copy(f"{plain} --schemas --groups {plain}")["groups"][0]["partitions"][0]["targetOffset"] == 3
    assert "Keys move to other partitions" in copy(f"{keyed} --schemas --groups {plain}", 1)
    copy(f"{keyed} --schemas")
    assert "Keys move to other partitions" in copy(f"{keyed} --schemas --groups {plain}", 1)
    with librdkafka_consumer(source.bootstrap, {"group.id": plain}) as consumer:
        ends = [len(consume(source.bootstrap, keyed, partition=partition)) for partition in range(2)]
        offsets = [confluent_kafka.TopicPartition(keyed, *item) for item in enumerate(ends)]
        consumer.commit(offsets=offsets, asynchronous=False)
    (group,) = copy(f"{keyed} --schemas --groups {plain}")["groups"]
    assert sum(row["offset"] for row in group["targetPartitions"]) == 60


@pytest.mark.long
def test_a_key_with_a_new_id_is_reported_although_the_samples_lack_it(source, copy) -> None:
    """The rate limit ends the sample of the first records with their first batch."""
    topic = create_topic(source.bootstrap, partitions=2)
    produce(source.bootstrap, topic, [bytes(200_000)])
    produce(source.bootstrap, topic, [b"before"] * LAST_OFFSETS)
    produce(source.bootstrap, topic, [b"open"], key=account_keys(source, topic)[0])
    produce(source.bootstrap, topic, [b"after"] * LAST_OFFSETS)
    assert has_key_warning(copy(f"{topic} --schemas --limit-rate 200kB"))


@pytest.mark.long
def test_new_key_ids_in_a_topic_that_has_grown_need_a_confirmation(source, copy) -> None:
    topic = create_topic(source.bootstrap, partitions=2)
    application = KeyedApplication(source.bootstrap, topic)
    application.put(account_keys(source, topic), b"old")
    application.grow(3)
    application.put(account_keys(source, topic), b"new")
    assert "an old value comes last" in copy(f"{topic} --schemas", 1)


@pytest.mark.parametrize(
    ("option", "target_count"),
    [
        ("--schemas", 2),
        pytest.param("--schemas", 3, marks=pytest.mark.long),
        pytest.param("--keep-schema-ids", 2, marks=pytest.mark.long),
    ],
)
def test_an_earlier_copy_of_an_untidy_log_is_recognized(source, target, copy, option, target_count) -> None:
    """Each partition is compacted, and ends with an old timestamp and an aborted transaction."""
    cleaning = {"cleanup_policy": "compact", "segment_ms": "1", "min_cleanable_dirty_ratio": "0.01"}
    topic = create_topic(source.bootstrap, partitions=2, **cleaning)
    create_topic(target.bootstrap, topic, partitions=target_count)
    application = KeyedApplication(source.bootstrap, topic)
    keys = account_keys(source, topic)
    prefix = framing.prefix(source.registry.register(f"{topic}-value", avro("Balance", cents="int")))
    now_ms = wall_clock_ms()
    for age_ms, changed_keys in ((3000, keys), (2000, keys[10:]), (1000, keys[50:]), (60_000, keys[40:])):
        application.put(changed_keys, prefix + b"\2", timestamp=now_ms - age_ms)
    application.send([{"key": key, "value": prefix + b"\4"} for key in keys], "abort")
    until(lambda: len(application.records()) < 140, 30, "compaction")
    copy(f"{topic} {option}")
    # With another selection, the journal of the first copy does not apply.
    assert copy(f"{topic} {option} --partition 0,1", 1).startswith(f"{topic} already has a record that would be copied")


@pytest.mark.long
def test_a_copy_with_another_filter_needs_no_confirmation(source, target, copy) -> None:
    topic = create_topic(source.bootstrap)
    prefix = framing.prefix(source.registry.register(f"{topic}-value", avro("Trip", fare="int")))
    KeyedApplication(source.bootstrap, topic).put([b"ann", b"bob"] * 5, prefix + b"\2")
    assert [copy(f"{topic} --schemas --key {key}")["result"]["records"] for key in ("ann", "bob")] == [5, 5]


def produce_two_versions(source: Side) -> str:
    topic = create_topic(source.bootstrap)
    for fields in ({"fare": "int"}, {"fare": "int", "tip": "int"}):
        prefix = framing.prefix(source.registry.register(f"{topic}-value", avro("Trip", **fields)))
        produce(source.bootstrap, topic, [prefix + b"\2" * len(fields)])
    return topic


def test_an_older_schema_becomes_the_latest_only_after_a_confirmation(source, target, copy) -> None:
    topic = produce_two_versions(source)
    assert copy(f"{topic} --schemas --from-offset 1")["warnings"] == []
    message = f"Version 1 of the source's schema becomes the latest version of {topic}-value "
    assert message in copy(f"{topic} --schemas --until-offset 1", 1)
    assert "tip" in target.registry.version(f"{topic}-value").schema.text
    (warning,) = copy(f"{topic} --schemas --until-offset 1 --yes")["warnings"]
    assert warning.startswith(message)
    assert "tip" not in target.registry.version(f"{topic}-value").schema.text


@pytest.mark.long
def test_older_schemas_are_recognized_although_their_references_have_other_numbers(source, target, copy) -> None:
    topic = create_topic(source.bootstrap)
    for version, fields in enumerate(({"cents": "int"}, {"cents": "int", "mills": "int"}), start=1):
        source.registry.register(f"{topic}-price", avro("Price", **fields))
        schema = avro("Trip", Reference("Price", f"{topic}-price", version), fare="Price")
        prefix = framing.prefix(source.registry.register(f"{topic}-value", schema))
        produce(source.bootstrap, topic, [prefix + b"\2" * len(fields)])
    for name in ("euros", "francs"):
        target.registry.register(f"{topic}-price", avro("Price", **{name: "int"}))
    target.registry.set_compatibility("NONE", f"{topic}-value")
    copy(f"{topic} --schemas --from-offset 1")
    error = copy(f"{topic} --schemas --until-offset 1", 1)
    assert [f"the latest version of {topic}-{name} " in error for name in ("value", "price")] == [True, True]


@pytest.mark.long
@pytest.mark.parametrize("later_records", [0, LAST_OFFSETS])
def test_an_older_schema_among_later_records_never_becomes_the_latest_unasked(
    source, target, copy, later_records
) -> None:
    """The rate limit ends the sample of the first records with their first batch."""
    topic = create_topic(source.bootstrap)
    old, new = (
        framing.prefix(source.registry.register(f"{topic}-value", avro("Trip", **fields))) + b"\2" * len(fields)
        for fields in ({"fare": "int"}, {"fare": "int", "tip": "int"})
    )
    produce(source.bootstrap, topic, [new], headers=[("padding", bytes(200_000))])
    produce(source.bootstrap, topic, [*[new] * LAST_OFFSETS, old, *[new] * later_records])
    line = f"{topic} --schemas --limit-rate 200kB"
    failures = copy(line, 1 if later_records else 0)["failed"]
    assert "tip" in target.registry.version(f"{topic}-value").schema.text
    if later_records:
        assert failures[0].endswith("To continue it anyway, add --yes.")
        copy(f"{line} --yes")
    assert target.decoded(topic) == source.decoded(topic)


@pytest.mark.long
def test_a_schema_that_evolves_between_copies_causes_no_warning(source, target, copy) -> None:
    topic = produce_two_versions(source)
    for selection in ("--until-offset 1", "--from-offset 1", "--from-offset 0 --until-offset 1 --allow-duplicates"):
        assert copy(f"{topic} --schemas {selection}")["warnings"] == []
