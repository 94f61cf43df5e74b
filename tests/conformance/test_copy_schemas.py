"""kcli copy between two clusters with separate schema registries."""

import json
from collections.abc import Iterator
from typing import NamedTuple

import confluent_kafka
import pytest

from kcli.records.registry import AVRO, Reference, Schema
from kcli.records.registry.client import RegistryClient
from kcli.records.serialization import VALUE, framing
from kcli.records.serialization.decoder import RecordDecoder
from tests.support.project.copy_output import SCHEMA
from tests.support.project.schemas import validate
from tests.support.servers.broker import Broker
from tests.support.waiting import free_port
from tests.support.workloads.clients import consume, create_topic, produce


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
    with Broker(directory, {"schema.registry.listener": address}) as node:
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
