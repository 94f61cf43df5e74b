"""Produces the JSON lines of standard input with confluent-kafka's serializers, and imports only what it needs.

Usage: confluent_producer.py BOOTSTRAP REGISTRY TOPIC SCHEMA_FILE

For a .proto file, the module that protoc has generated must be beside it.
"""

import json
import runpy
import sys
from collections.abc import Callable
from pathlib import Path

from confluent_kafka import Producer
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.serialization import MessageField, SerializationContext

FLUSH_S = 120
Encode = Callable[[dict[str, object]], bytes | None]


def protobuf_encoder(path: Path, registry: SchemaRegistryClient, context: SerializationContext) -> Encode:
    from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
    from google.protobuf.json_format import ParseDict

    message_class = runpy.run_path(str(path.with_name(f"{path.stem}_pb2.py")))[path.stem.title()]
    serializer = ProtobufSerializer(message_class, registry)
    return lambda value: serializer(ParseDict(value, message_class()), context)


def json_encoder(path: Path, registry: SchemaRegistryClient, context: SerializationContext) -> Encode:
    from confluent_kafka.schema_registry.json_schema import JSONSerializer

    serializer = JSONSerializer(path.read_text(), registry)
    return lambda value: serializer(value, context)


def main(bootstrap: str, registry_url: str, topic: str, schema_file: str) -> int:
    encoder = protobuf_encoder if schema_file.endswith(".proto") else json_encoder
    context = SerializationContext(topic, MessageField.VALUE)
    encode = encoder(Path(schema_file), SchemaRegistryClient({"url": registry_url}), context)
    producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True, "queue.buffering.max.messages": 0})
    for line in sys.stdin.buffer:
        producer.produce(topic, encode(json.loads(line)))
    return 1 if producer.flush(FLUSH_S) else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
