"""The console tools and confluent-kafka's serializers read each other's records, with the registry of a real broker."""

import json
from dataclasses import replace
from datetime import UTC, date, datetime
from decimal import Decimal
from uuid import UUID

import pytest
from confluent_kafka import Producer
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import message_factory, text_format

from kcli.commands.console_producer.confluent_reader import ConfluentReader
from kcli.errors import ConfigurationError
from kcli.records.registry.client import RegistryClient
from kcli.testing import Cluster
from kcli_schemas.proto_compiler import compile_schema
from tests.support.project.schemas import validate
from tests.support.running.consoles import SCHEMAS
from tests.support.servers.nodes import SMALL_INTERNAL_TOPICS
from tests.support.workloads.clients import consume, create_topic

ALL = "--from-beginning --until latest"
CUSTOMER = {"type": "record", "name": "shop.Customer", "fields": [{"name": "name", "type": "string"}]}
ORDER_FIELDS = {
    "id": "long",
    "by": ["null", "shop.Customer"],
    "total": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2},
    "at": {"type": "long", "logicalType": "timestamp-millis"},
    "due": {"type": "int", "logicalType": "date"},
    "token": {"type": "string", "logicalType": "uuid"},
}
ORDER = {"type": "record", "name": "shop.Order", "fields": [{"name": n, "type": t} for n, t in ORDER_FIELDS.items()]}
AVRO_ORDER = {
    "id": 4711,
    "by": {"name": "Zoë"},
    "total": Decimal("12.50"),
    "at": datetime(2026, 1, 31, 12, tzinfo=UTC),
    "due": date(2026, 2, 1),
    "token": UUID(int=1),
}
PRINTED_ORDER = (
    '{"id":4711,"by":{"name":"Zoë"},"total":"12.50","at":"2026-01-31T12:00:00.000Z","due":"2026-02-01",'
    '"token":"00000000-0000-0000-0000-000000000001"}'
)
CUSTOMER_PROTO = 'syntax = "proto3"; package shop; message Customer { string full_name = 1; }'
ORDER_PROTO = """
syntax = "proto3";
package shop;
import "shop/customer.proto";
import "google/protobuf/timestamp.proto";
message Cart {}
message Order {
  map<string, int32> stock = 1;
  message Line { Customer by = 1; google.protobuf.Timestamp at = 2; oneof size { int64 count = 3; float kg = 4; } }
  message Note { string text = 1; }
}
"""
PRINTED_LINE = '{"by":{"full_name":"Ann"},"at":"1970-01-01T00:00:01Z","count":"7"}'


class Shop:
    """A cluster with a registry, and a new topic in it."""

    def __init__(self, cluster, calls, directory, registry):
        self.bootstrap, self.registry, self._calls, self.directory = cluster.bootstrap, registry, calls, directory
        self.topic = create_topic(self.bootstrap)

    def kcli(self, line, *more, stdin=""):
        """Run kcli without a registry option, and return standard output, standard error and the exit code."""
        arguments = [*line.split(), *more, "--topic", self.topic, "--bootstrap-server", self.bootstrap]
        result = self._calls.kcli(arguments, stdin.encode(), self.directory)
        return result.stdout.decode(), result.stderr.decode(), result.returncode

    def context(self, field=MessageField.VALUE, headers=None):
        return SerializationContext(self.topic, field, [] if headers is None else headers)

    def send(self, *records):
        """Produce records, each a tuple of key, value and headers."""
        producer = Producer({"bootstrap.servers": self.bootstrap})
        for key, value, headers in records:
            producer.produce(self.topic, value, key, headers=headers)
        assert producer.flush(60) == 0

    def records(self):
        return consume(self.bootstrap, self.topic)


@pytest.fixture(scope="module")
def registry_cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("cluster"), schema_registry=True, config=SMALL_INTERNAL_TOPICS) as cluster:
        yield cluster


@pytest.fixture
def shop(registry_cluster, calls, tmp_path):
    with SchemaRegistryClient({"url": registry_cluster.schema_registry_url}) as registry:
        yield Shop(registry_cluster, calls, tmp_path, registry)


def order_schema(shop):
    shop.registry.register_schema("customer", Schema(json.dumps(CUSTOMER), "AVRO"))
    return Schema(json.dumps(ORDER), "AVRO", [SchemaReference("shop.Customer", "customer", 1)])


def line_message():
    pool = compile_schema(ORDER_PROTO, {"shop/customer.proto": CUSTOMER_PROTO}, "shop/order.proto").pool
    line_class = message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Order.Line"))
    return text_format.Parse('by { full_name: "Ann" } at { seconds: 1 } count: 7', line_class())


def test_console_tools_and_confluent_serializers_exchange_avro(shop):
    key = AvroSerializer(shop.registry, '"string"')("ann", shop.context(MessageField.KEY))
    value = AvroSerializer(shop.registry, order_schema(shop))(AVRO_ORDER, shop.context())
    shop.send((key, value, []), (None, b"plain", []), (None, b"\0\0\0\x77\x77?", []), (key, None, []))
    out, err, code = shop.kcli(f"console-consumer {ALL}")
    assert (out, code) == (f"{PRINTED_ORDER}\nplain\n\0\0\0ww?\nnull\n", 0)
    assert err.splitlines()[1:] == [
        "1 value was not decoded: the schema registry has no schema 30583.",
        f"1 of 3 values has no schema: {shop.topic}-0, offset 1.",
    ]

    printed = shop.kcli(f"console-consumer {ALL} --key ann --grep 4711 --grep 12.50 -f", "%k %S %s")[0]
    assert printed == f'"ann" {len(value)} {PRINTED_ORDER}'

    typed = f'"bob"\t{PRINTED_ORDER}\n"bob"\t{PRINTED_ORDER.replace("12.50", "12.505")}\n'
    _, err, code = shop.kcli("console-producer --schema topic --key-schema topic", stdin=typed)
    problem = 'Line 2: value.total: expected at most 2 digits after the point, not "12.505"'
    assert (err.splitlines()[0], code) == (problem, 1)
    written = shop.records()[-1]
    assert AvroDeserializer(shop.registry)(written.key, shop.context(MessageField.KEY)) == "bob"
    assert AvroDeserializer(shop.registry)(written.value, shop.context()) == AVRO_ORDER


def test_console_tools_and_confluent_serializers_exchange_protobuf(shop, registry_cluster):
    line, in_header = line_message(), shop.context()
    with_prefix = ProtobufSerializer(type(line), shop.registry)(line, shop.context())
    serializer = ProtobufSerializer(type(line), shop.registry, {"schema.id.serializer": header_schema_id_serializer})
    shop.send((None, with_prefix, []))
    shop.send((None, serializer(line, in_header), in_header.headers))
    assert shop.kcli(f"console-consumer {ALL}")[0] == f"{PRINTED_LINE}\n" * 2

    assert shop.kcli("console-producer --schema topic --value-type Line", stdin=PRINTED_LINE) == ("", "", 0)
    written = shop.records()[-1].value
    assert written == with_prefix
    with SchemaRegistryClient({"url": registry_cluster.schema_registry_url}) as reader:  # with an empty cache
        assert ProtobufDeserializer(type(line), {}, reader)(written, shop.context()) == line


def test_console_tools_and_confluent_serializers_exchange_json_schema(shop):
    shop.registry.register_schema("price", Schema('{"type": "number", "minimum": 0}', "JSON"))
    item = {"title": "Item", "type": "object", "properties": {"price": {"$ref": "price.json"}}}
    schema = Schema(json.dumps(item), "JSON", [SchemaReference("price.json", "price", 1)])
    shop.send((None, JSONSerializer(schema, shop.registry)({"name": "Zoë", "price": 2}, shop.context()), []))
    assert shop.kcli(f"console-consumer {ALL} --grep Zoë")[0] == '{"name":"Zoë","price":2}\n'

    typed = '{"value": {"price": -1}}\n{"value": {"price": 0.5}}\n'
    _, err, code = shop.kcli("console-producer --schema topic --input json --skip-message-on-error", stdin=typed)
    assert (err, code) == ("Line 1: value.price: -1 is less than the minimum of 0 (skipped)\n", 0)
    deserializer = JSONDeserializer(None, schema_registry_client=shop.registry)
    assert deserializer(shop.records()[-1].value, shop.context()) == {"price": 0.5}


def test_json_output_can_be_produced_again_verbatim_or_reencoded(shop):
    in_header = shop.context()
    serializer = AvroSerializer(
        shop.registry, order_schema(shop), conf={"schema.id.serializer": header_schema_id_serializer}
    )
    shop.send((b"k", serializer(AVRO_ORDER, in_header), in_header.headers))
    printed = shop.kcli(f"console-consumer {ALL} --output json")[0]
    fields = json.loads(printed)
    validate(fields, json.loads((SCHEMAS / "console-consumer.schema.json").read_text()))
    assert (fields["key"], fields["value_decoded"]) == ("k", json.loads(PRINTED_ORDER))

    assert shop.kcli("console-producer --input json", stdin=printed)[2] == 0
    assert shop.kcli("console-producer --input json --schema topic", stdin=printed.replace(":4711,", ":1,"))[2] == 0
    original, copy, changed = shop.records()
    assert replace(copy, offset=0) == original
    assert (AvroDeserializer(shop.registry)(changed.value, shop.context())["id"], list(changed.headers)) == (1, [])


def test_schema_option_decodes_values_that_have_no_schema_id(shop):
    shop.registry.register_schema(f"{shop.topic}-value", Schema(json.dumps(CUSTOMER), "AVRO"))
    shop.send((None, b"\x06ann", [("order", b"4711")]))
    out, err, _ = shop.kcli(f"console-consumer {ALL} --schema topic --grep 4711 --grep", '"name": "ann"')
    assert out == '{"name":"ann"}\n'
    assert err.endswith("1 record matches. The match is in a header of 1 record; to print it, use -f '%k %h %s\\n'.\n")


def test_consumer_reports_a_schemaless_value_even_if_its_batch_has_no_avro_values(shop):
    shop.send((None, None, []), (None, b'"bob"', []))
    shop.send((None, AvroSerializer(shop.registry, '"string"')("ann", shop.context()), []))
    out, err, code = shop.kcli(f"console-consumer {ALL}")
    assert (out, code) == ('null\n"bob"\n"ann"\n', 0)
    assert err.splitlines()[1:] == [f"1 of 2 values has no schema: {shop.topic}-0, offset 1."]


def test_kafka_avro_console_scripts_accept_confluents_properties(shop):
    schema = {"type": "record", "name": "R", "fields": [{"name": "note", "type": ["null", "string"]}]}
    properties = (
        f"value.schema={json.dumps(schema)}",
        "parse.key=true",
        "key.separator=:",
        "key.serializer=LongSerializer",
    )
    options = [word for pair in properties for word in ("--property", pair)]
    assert shop.kcli("kafka-avro-console-producer", *options, stdin='7:{"note": {"string": "a"}}\n')[2] == 0
    registered = shop.registry.get_latest_version(f"{shop.topic}-value")
    assert AvroDeserializer(shop.registry)(shop.records()[0].value, shop.context()) == {"note": "a"}

    properties = ("print.key=true", "print.schema.ids=true", "key.deserializer=LongDeserializer")
    options = [word for pair in properties for word in ("--property", pair)]
    out, _, code = shop.kcli(f"kafka-avro-console-consumer {ALL}", *options)
    assert (out, code) == (f'7\t{{"note":{{"string":"a"}}}}\t{registered.schema_id}\n', 0)


@pytest.fixture
def registry(registry_cluster):
    return RegistryClient({"schema.registry.url": registry_cluster.schema_registry_url})


def confluent_encoders(registry, properties, schema_type="AVRO"):
    return ConfluentReader(schema_type, {"topic": "t", **properties}, registry).encoders()


@pytest.mark.parametrize(
    ("schema_type", "schema", "strategy", "subject"),
    [
        ("AVRO", json.dumps(CUSTOMER), "TopicRecordNameStrategy", "t-shop.Customer"),
        ("PROTOBUF", CUSTOMER_PROTO, "io.confluent.kafka.serializers.subject.RecordNameStrategy", "shop.Customer"),
        ("JSON", '{"title": "Visit"}', "RecordNameStrategy", "Visit"),
    ],
)
def test_confluents_scripts_can_name_the_subject_after_the_record(registry, schema_type, schema, strategy, subject):
    confluent_encoders(registry, {"value.schema": schema, "value.subject.name.strategy": strategy}, schema_type)
    assert registry.versions(subject) == [1]


def test_confluents_scripts_find_a_schema_without_registering_it(registry, tmp_path):
    first, latest = (confluent_encoders(registry, {"value.schema": text})["value"] for text in ('"int"', '"long"'))
    (tmp_path / "int.avsc").write_text('"int"')

    def encoder(properties):
        return confluent_encoders(registry, {"auto.register": "false", **properties})["value"]

    assert encoder({"value.schema.file": str(tmp_path / "int.avsc")}).prefix == first.prefix
    assert encoder({"value.schema.id": str(int.from_bytes(first.prefix))}).prefix == first.prefix
    assert encoder({"value.schema": '"int"', "use.latest.version": "true"}).prefix == latest.prefix
    with_header = encoder({"value.schema": '"long"', "value.schema.id.serializer": "HeaderSchemaIdSerializer"})
    assert (with_header.prefix, with_header.header) == (b"", b"\1" + UUID(registry.version("t-value").guid).bytes)


@pytest.mark.parametrize(
    ("properties", "ending"),
    [
        ({"key.serializer": "org.apache.kafka.common.serialization.ShortSerializer"}, b"\0\7"),
        ({"key.schema": '"int"'}, b"\x0e"),
    ],
)
def test_confluents_scripts_encode_keys_with_a_serializer_or_a_schema(registry, properties, ending):
    encoders = confluent_encoders(
        registry, {"topic": "keyed", "value.schema": '"int"', "parse.key": "true", **properties}
    )
    assert encoders["key"].encode_text(b"7") == encoders["key"].prefix + ending


@pytest.mark.parametrize(
    ("properties", "message"),
    [
        ({}, "Must provide the value schema"),
        ({"value.schema.id": "one"}, "Error parsing value.schema.id as int"),
        ({"value.schema.id": "1" * 11}, "Error parsing value.schema.id as int"),
        ({"value.rule.set": "{}"}, "The property value.rule.set is not supported"),
        ({"value.schema": "{}", "value.refs": "[1]"}, "value.refs is not a list of references"),
        ({"value.schema": "true", "value.subject.name.strategy": "RecordNameStrategy"}, "needs a schema with a name"),
        ({"value.schema": "{}", "value.subject.name.strategy": "Own"}, "strategy=Own is not supported"),
        ({"value.schema": '{"type": "null"}', "auto.register.schemas": "false"}, "does not have this value schema"),
        ({"value.schema": "{}", "parse.key": "true", "key.serializer": "Own"}, "key.serializer=Own is not supported"),
    ],
)
def test_confluents_scripts_reject_properties_that_they_cannot_follow(registry, properties, message):
    with pytest.raises(ConfigurationError, match=message):
        confluent_encoders(registry, {"topic": "rejected", **properties}, "JSON")


def test_a_topics_name_stands_for_its_subject(shop):
    schema_id = shop.registry.register_schema(f"{shop.topic}-value", Schema('"int"', "AVRO"))
    assert shop.kcli(f"produce --schema {shop.topic}@1 --value-format avro", stdin="1\n") == ("", "", 0)
    assert shop.records()[0].value == schema_id.to_bytes(5) + b"\2"
