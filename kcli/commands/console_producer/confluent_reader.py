"""The properties of kafka-avro-console-producer and its siblings.

The properties specify a schema, which is registered if it is new.

Source: SchemaMessageReader of Confluent's Schema Registry.
"""

import json
from collections.abc import Mapping
from functools import partial

from kcli.errors import ConfigurationError
from kcli.records.plan.console import is_true
from kcli.records.registry import AVRO, JSON, PROTOBUF, Schema
from kcli.records.registry.client import RegistryClient
from kcli.records.registry.references import referenced_schemas
from kcli.records.serialization import KEY, VALUE, Notation, json_values
from kcli.records.serialization.encoder import Encoder, format_encoder, schema_encoder
from kcli.records.serialization.formats import Format
from kcli.records.serialization.plain_codecs import NumberCodec
from kcli_schemas import InvalidSchema, read_schema_file

_OF_EACH_PART = ("schema", "schema.id", "schema.file", "schema.full.name", "schema.id.serializer", "refs")
PROPERTIES = (
    *(f"{part}.{name}" for part in (KEY, VALUE) for name in (*_OF_EACH_PART, "subject.name.strategy")),
    *("key.serializer", "auto.register", "auto.register.schemas", "use.latest.version", "normalize.schemas"),
    *("json.fail.invalid.schema", "latest.compatibility.strict"),  # every line is checked against the schema in use
)
UNSUPPORTED = tuple(f"{part}.{name}" for part in (KEY, VALUE) for name in ("metadata", "rule.set"))
_KEY_FORMATS = {"StringSerializer": "text", "IntegerSerializer": "int", "LongSerializer": "long"}


class ConfluentReader:
    """Reads lines as Confluent's script for this type of schema does. The properties include the topic."""

    def __init__(self, schema_type: str, properties: Mapping[str, str], registry: RegistryClient) -> None:
        self._schema_type = schema_type
        self._properties = properties
        self._registry = registry

    def encoders(self) -> dict[str, Encoder]:
        """Return the encoders that the properties specify, keyed by KEY and VALUE. Raises Failure."""
        for name in UNSUPPORTED:
            if name in self._properties:
                raise ConfigurationError(
                    f"The property {name} is not supported", "kcli does not apply data contract rules."
                )
        encoders = {VALUE: self._encoder(VALUE)}
        if self._flag("parse.key"):
            serializer = self._properties.get("key.serializer")
            encoders[KEY] = self._encoder(KEY) if serializer is None else _plain_key_encoder(serializer)
        return encoders

    def _flag(self, name: str, default: str = "false") -> bool:
        return is_true(self._properties.get(name, default))

    def _encoder(self, part: str) -> Encoder:
        schema = self._schema(part)
        subject = self._subject(part, schema)
        schema_id = self._schema_id(part, subject, schema)
        encoder = schema_encoder(
            self._registry, str(schema_id), self._message_type(part), Notation.CONFLUENT, subject=subject
        )
        if not self._properties.get(f"{part}.schema.id.serializer", "").endswith("HeaderSchemaIdSerializer"):
            return encoder
        registered = self._registry.lookup(subject, self._registry.schema_by_id(schema_id, subject))
        if registered is None or registered.guid is None:
            raise ConfigurationError(
                f"The schema registry reports no GUID for schema {schema_id}, which a header needs"
            )
        return encoder.with_header(registered.guid)

    def _schema(self, part: str) -> Schema:
        schema_id, text, path = (self._properties.get(f"{part}.schema{ending}") for ending in (".id", "", ".file"))
        if schema_id is not None:
            if not (schema_id.isascii() and schema_id.isdigit() and len(schema_id) <= 10):
                raise ConfigurationError(f"Error parsing {part}.schema.id as int")
            return self._registry.schema_by_id(int(schema_id), f"{self._properties['topic']}-{part}")
        if text is None and path is None:
            raise ConfigurationError(
                f"Must provide the {part} schema in either {part}.schema, {part}.schema.id, or {part}.schema.file"
            )
        try:
            text = read_schema_file(path or "") if text is None else text
            references = json.loads(self._properties.get(f"{part}.refs", "[]"))
            return Schema.from_json({"schema": text, "schemaType": self._schema_type, "references": references})
        except InvalidSchema as error:
            raise ConfigurationError(f"Error reading schema from {path}: {error}") from error
        except (KeyError, TypeError, ValueError) as error:
            example = '[{"name": "shop.Item", "subject": "item", "version": 1}]'
            raise ConfigurationError(f"{part}.refs is not a list of references", f"Write it as {example}.") from error

    def _schema_id(self, part: str, subject: str, schema: Schema) -> int:
        normalize = self._flag("normalize.schemas")
        if self._flag("auto.register", self._properties.get("auto.register.schemas", "true")):
            return self._registry.register(subject, schema, normalize=normalize)
        if self._flag("use.latest.version"):
            return self._registry.version(subject).id
        registered = self._registry.lookup(subject, schema, normalize=normalize)
        if registered is None:
            raise ConfigurationError(
                f"The subject {subject} does not have this {part} schema, and auto.register.schemas is false"
            )
        return registered.id

    def _message_type(self, part: str) -> str | None:
        return self._properties.get(f"{part}.schema.full.name", "").strip() or None

    def _subject(self, part: str, schema: Schema) -> str:
        topic = self._properties["topic"]
        config = f"{part}.subject.name.strategy"
        match self._properties.get(config, "TopicNameStrategy").rpartition(".")[2]:
            case "TopicNameStrategy":
                return f"{topic}-{part}"
            case "RecordNameStrategy":
                return self._record_name(part, schema)
            case "TopicRecordNameStrategy":
                return f"{topic}-{self._record_name(part, schema)}"
        advice = "Choose from TopicNameStrategy, RecordNameStrategy, TopicRecordNameStrategy."
        raise ConfigurationError(f"{config}={self._properties[config]} is not supported", advice)

    def _record_name(self, part: str, schema: Schema) -> str:
        try:
            name = _name_of(schema, self._registry, self._message_type(part))
        except ValueError as error:
            raise ConfigurationError(f"Cannot use the {part} schema: {error}") from error
        if not name:
            raise ConfigurationError(f"{part}.subject.name.strategy needs a schema with a name, and this one has none")
        return name


def _name_of(schema: Schema, registry: RegistryClient, message_type: str | None) -> str | None:
    """The full name of an Avro record or a Protobuf message, or the title of a JSON Schema. Raises ValueError."""
    if schema.type == JSON:
        fields = json.loads(schema.text)
        return fields.get("title") if isinstance(fields, dict) else None
    if schema.type == PROTOBUF:
        from kcli.records.serialization.formats import protobuf_schema

        messages = protobuf_schema(registry, schema, Notation.CONFLUENT)
        return messages.codec_at(messages.indexes_of(message_type)).name
    assert schema.type == AVRO
    from kcli.records.serialization.avro_schema import AvroSchema

    references = (referenced.text for referenced in referenced_schemas(registry, schema).values())
    return AvroSchema(schema.text, references, Notation.CONFLUENT).root.name


def _plain_key_encoder(class_name: str) -> Encoder:
    name = class_name.rpartition(".")[2]
    if name == "ShortSerializer":
        return Encoder(NumberCodec(">h", int, partial(json_values.to_integer, bits=16)))
    encoder = format_encoder(Format(_KEY_FORMATS[name])) if name in _KEY_FORMATS else None
    if encoder is None:
        advice = f"Choose from Kafka's {', '.join(_KEY_FORMATS)}, ShortSerializer."
        raise ConfigurationError(f"key.serializer={class_name} is not supported", advice)
    return encoder
