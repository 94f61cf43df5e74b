"""confluent-kafka's registry client and serializers, with the registry of a real broker."""

import json
from collections.abc import Iterator

import pytest
from confluent_kafka.schema_registry import (
    Metadata,
    MetadataProperties,
    Schema,
    SchemaReference,
    SchemaRegistryClient,
    SchemaRegistryError,
    header_schema_id_serializer,
)
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import message_factory

from kcli.testing import Cluster
from kcli_schemas.proto_compiler import compile_schema
from tests.support.servers.nodes import SMALL_INTERNAL_TOPICS

CUSTOMER = {"type": "record", "name": "shop.Customer", "fields": [{"name": "name", "type": "string"}]}
ORDER = {"type": "record", "name": "shop.Order", "fields": [{"name": "customer", "type": "shop.Customer"}]}
CUSTOMER_PROTO = 'syntax = "proto3"; package shop; message Customer { string name = 1; }'
ORDER_PROTO = """
syntax = "proto3";
package shop;
import "shop/customer.proto";
import "google/protobuf/timestamp.proto";
message Order {
  map<string, int32> stock = 1;
  message Line { Customer customer = 1; google.protobuf.Timestamp at = 2; optional int32 count = 3; }
}
"""


@pytest.fixture(scope="module")
def cluster(tmp_path_factory) -> Iterator[Cluster]:
    with Cluster(tmp_path_factory.mktemp("cluster"), schema_registry=True, config=SMALL_INTERNAL_TOPICS) as cluster:
        yield cluster


@pytest.fixture
def new_client(cluster):
    """Return a function that creates clients. Each has an empty cache, so it must query the registry."""
    clients = []

    def connect() -> SchemaRegistryClient:
        clients.append(SchemaRegistryClient({"url": cluster.schema_registry_url}))
        return clients[-1]

    yield connect
    for client in clients:
        client.__exit__()


def value_of(topic: str) -> SerializationContext:
    return SerializationContext(topic, MessageField.VALUE, [])


def avro(schema: object, *references: SchemaReference) -> Schema:
    return Schema(json.dumps(schema), "AVRO", list(references))


def test_avro_schema_with_a_reference_round_trips(new_client):
    client = new_client()
    customer_id = client.register_schema("customer", avro(CUSTOMER))
    order = avro(ORDER, SchemaReference("shop.Customer", "customer", 1))
    data = AvroSerializer(client, order)({"customer": {"name": "Ann"}}, value_of("avro"))
    assert data == b"\0" + (customer_id + 1).to_bytes(4) + b"\x06Ann"
    assert AvroDeserializer(new_client())(data, value_of("avro")) == {"customer": {"name": "Ann"}}
    assert new_client().get_referenced_by("customer", 1) == [customer_id + 1]
    with pytest.raises(SchemaRegistryError) as rejection:
        client.delete_subject("customer")
    assert (rejection.value.http_status_code, rejection.value.error_code) == (422, 42206)


def test_schema_guid_in_record_headers_round_trips(new_client):
    context = value_of("guid")
    serializer = AvroSerializer(new_client(), '"string"', conf={"schema.id.serializer": header_schema_id_serializer})
    data = serializer("hello!", context)
    assert (data, [name for name, _ in context.headers]) == (b"\x0chello!", ["__value_schema_id"])
    assert AvroDeserializer(new_client())(data, context) == "hello!"


@pytest.mark.long
def test_json_schema_with_a_reference_round_trips(new_client):
    client = new_client()
    client.register_schema("price", Schema('{"type": "number", "minimum": 0}', "JSON"))
    text = json.dumps({"title": "Offer", "type": "object", "properties": {"price": {"$ref": "price.json"}}})
    offer = Schema(text, "JSON", [SchemaReference("price.json", "price", 1)])
    data = JSONSerializer(offer, client)({"price": 1.5}, value_of("json"))
    assert JSONDeserializer(None, schema_registry_client=new_client())(data, value_of("json")) == {"price": 1.5}


@pytest.mark.long
def test_protobuf_with_an_import_and_a_nested_message_round_trips(new_client):
    pool = compile_schema(ORDER_PROTO, {"shop/customer.proto": CUSTOMER_PROTO}, "shop/order.proto").pool
    line_class = message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Order.Line"))
    line = line_class(customer={"name": "Ann"}, at={"seconds": 5}, count=0)
    writing_client = new_client()
    data = ProtobufSerializer(line_class, writing_client)(line, value_of("protobuf"))
    for client in (new_client(), writing_client):
        assert ProtobufDeserializer(line_class, {}, client)(data, value_of("protobuf")) == line
    order_class = message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Order"))
    for conf in ({"auto.register.schemas": False}, {"auto.register.schemas": False, "use.latest.version": True}):
        serializer = ProtobufSerializer(order_class, new_client(), conf)
        assert serializer(order_class(stock={"pen": 1}), value_of("protobuf"))[:5] == data[:5]
    assert new_client().get_latest_version("shop/customer.proto").schema.schema_str == (
        'syntax = "proto3";\npackage shop;\n\nmessage Customer {\n  string name = 1;\n}\n'
    )


@pytest.mark.long
def test_subject_versions_follow_compatibility_checks_and_deletions(new_client):
    client = new_client()
    first_id = client.register_schema("numbers", avro("int"))
    assert client.test_compatibility("numbers", avro({"type": "double"}))
    assert not client.test_compatibility_all_versions("numbers", avro("string"))
    with pytest.raises(SchemaRegistryError) as rejection:
        client.register_schema("numbers", avro("string"))
    assert (rejection.value.http_status_code, rejection.value.error_code) == (409, 40901)
    client.set_compatibility("numbers", "NONE")
    assert client.get_compatibility("numbers") == "NONE"
    assert client.register_schema_full_response("numbers", avro("string")).version == 2
    assert client.delete_version("numbers", 1) == 1
    assert (new_client().get_versions("numbers"), new_client().get_versions("numbers", deleted=True)) == ([2], [1, 2])
    assert new_client().lookup_schema("numbers", avro("int"), deleted=True).schema_id == first_id
    assert new_client().get_schema(first_id).schema_str == '"int"'
    assert client.delete_subject("numbers") == [2]
    assert "numbers" in set(client.get_subjects(deleted=True)) - set(client.get_subjects())


@pytest.mark.long
def test_normalized_schemas_share_an_id(new_client):
    texts = ('{"type": "string", "title": "Name"}', '{"title": "Name", "type": "string"}')
    assert len({new_client().register_schema("name", Schema(text, "JSON"), True) for text in texts}) == 1


@pytest.mark.long
def test_latest_schema_version_can_be_looked_up_by_metadata(new_client):
    client = new_client()
    for major, schema in (("1", "int"), ("2", "long")):
        metadata = Metadata(None, MetadataProperties({"major": major}), None)
        client.register_schema("tagged", Schema(json.dumps(schema), "AVRO", metadata=metadata))
    assert new_client().get_latest_with_metadata("tagged", {"major": "1"}).version == 1


def test_readonly_subject_mode_rejects_new_schemas(new_client):
    client = new_client()
    assert (client.get_global_mode(), client.update_mode("frozen", "READONLY")) == ("READWRITE", "READONLY")
    with pytest.raises(SchemaRegistryError) as rejection:
        client.register_schema("frozen", avro("int"))
    assert rejection.value.error_code == 42205
    assert client.delete_mode("frozen") == "READONLY"
