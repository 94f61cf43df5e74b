"""Helps with a record that the page sends: an example from its schema, and checks before the user is prompted."""

from collections.abc import Iterator
from http import HTTPStatus

from kcli.client.connection import Connection
from kcli.client.model import Topic
from kcli.errors import Failure, UsageError
from kcli.monitor.forms.command import LATEST_SCHEMA, OutgoingRecord
from kcli.monitor.records.examples import AvroExample, json_schema_example
from kcli.records.plan.json_records import InvalidLine, JsonRecordParser
from kcli.records.registry import AVRO, PROTOBUF, RegistryError, SchemaSource, SchemaVersion, discovery
from kcli.records.serialization import KEY, VALUE, InvalidValue, framing
from kcli.records.serialization.encoder import UnknownSchema, schema_encoder
from kcli.text import exact_json
from kcli.text.units import count_of

NULL = b"null"


def latest_schema(source: SchemaSource, subject: str) -> SchemaVersion | None:
    try:
        return source.version(subject)
    except RegistryError as error:
        if error.status != HTTPStatus.NOT_FOUND:
            raise
        return None


def example(source: SchemaSource, version: SchemaVersion) -> str | None:
    """Return a sample JSON value for a schema, as a template for a record to produce.

    Returns None if kcli cannot use the schema; `check_record` reports the reason.
    """
    try:
        codec = schema_encoder(source, f"{version.subject}@{version.version}").codec
    except Failure:
        return None
    if version.schema.type == PROTOBUF:
        return exact_json.dumps(codec.decode(b"")).decode()
    schema = exact_json.loads(version.schema.text.encode())
    value = AvroExample().of(schema) if version.schema.type == AVRO else json_schema_example(schema)
    return exact_json.dumps(value).decode()


def check_record(outgoing: OutgoingRecord, line: str, topic: Topic | None, connection: Connection) -> Iterator[str]:
    """Validate a record before it is produced, and yield notices about its topic and schemas.

    `line` is the record as JSON input for the console producer. Raises Failure if the record cannot be sent.

    topic  None if the topic does not exist
    """
    try:
        record = JsonRecordParser(encoded=outgoing.schemas).parse(line.encode(), 1)
    except InvalidLine as failure:
        raise UsageError(f"The record {failure.problem}") from failure
    assert record is not None
    if topic is None:
        yield f"There is no topic {outgoing.topic}. The brokers may create it."
    elif record.partition is not None and record.partition >= len(topic.partitions):
        partitions = count_of(len(topic.partitions), "partition")
        raise UsageError(f"There is no partition {record.partition}: {topic.name} has {partitions}")
    for part, data in ((KEY, record.key), (VALUE, record.value)):
        subject = f"{outgoing.topic}-{part}"
        if part in outgoing.schemas and data is not None and data.strip() != NULL:
            name, message_type = outgoing.schemas[part]
            source = discovery.schema_source(connection) or discovery.require_registry(connection)
            schema = subject if name == LATEST_SCHEMA else name
            try:
                schema_encoder(source, schema, message_type, subject=subject).encode_text(data)
            except UnknownSchema as failure:
                raise UsageError(failure.message, f"Choose another topic, or send the {part} as text.") from failure
            except InvalidValue as error:
                raise UsageError(f"The {part} does not fit the schema: {error.describe(part)}") from error
            yield f"The {part} fits its schema."
        elif part not in outgoing.schemas and data is not None and not framing.schema_id_of(data, record.headers, part):
            yield from _missing_schema(part, subject, connection)


def _missing_schema(part: str, subject: str, connection: Connection) -> Iterator[str]:
    try:
        source = discovery.schema_source(connection)
        if source and latest_schema(source, subject):
            yield f"The {part} is sent without a schema, though there is {subject}: consumers may fail to read it."
    except Failure as failure:
        yield f"Whether the {part} needs a schema is unknown: {failure.message}"
