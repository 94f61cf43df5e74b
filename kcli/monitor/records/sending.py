"""Helps with a record that the page sends: an example from its schema, and checks before the user is prompted."""

from collections.abc import Iterator
from http import HTTPStatus

from kcli.client.connection import Connection
from kcli.client.model import Topic
from kcli.client.pipeline.client_configs import ProducerConfig
from kcli.client.producer.partitioner import partitions_by_key
from kcli.errors import Failure, UsageError
from kcli.monitor.forms.command import LATEST_SCHEMA, OutgoingRecord
from kcli.monitor.records.examples import AvroExample, json_schema_example
from kcli.records.plan.json_records import InvalidLine, JsonRecordParser
from kcli.records.ranges import key_hash
from kcli.records.ranges.source import RangeSource
from kcli.records.registry import AVRO, PROTOBUF, RegistryError, SchemaSource, SchemaVersion, discovery
from kcli.records.serialization import KEY, VALUE, InvalidValue, framing
from kcli.records.serialization.encoder import UnknownSchema, schema_encoder
from kcli.text import exact_json
from kcli.text.units import count_of

NULL = b"null"
CLIENT_OF_HASH = {"murmur2": "Java", "consistent": "librdkafka", "fnv1a": "Sarama"}
SAMPLED_BYTES = 1 << 20  # of the latest records, while the user waits for a preview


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
    """Validate a record before it is produced, and yield notices about its topic, schemas and partition.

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
    key = record.key
    for part, data in ((KEY, record.key), (VALUE, record.value)):
        subject = f"{outgoing.topic}-{part}"
        if part in outgoing.schemas and data is not None and data.strip() != NULL:
            name, message_type = outgoing.schemas[part]
            source = discovery.schema_source(connection) or discovery.require_registry(connection)
            schema = subject if name == LATEST_SCHEMA else name
            try:
                encoded = schema_encoder(source, schema, message_type, subject=subject).encode_text(data)
            except UnknownSchema as failure:
                raise UsageError(failure.message, f"Choose another topic, or send the {part} as text.") from failure
            except InvalidValue as error:
                raise UsageError(f"The {part} does not fit the schema: {error.describe(part)}") from error
            key = encoded if part == KEY else key
            yield f"The {part} fits its schema."
        elif part not in outgoing.schemas and data is not None and not framing.schema_id_of(data, record.headers, part):
            yield from _missing_schema(part, subject, connection)
    if record.partition is not None:
        yield f"The record goes to partition {record.partition}."
        yield from _missing_leader(record.partition, topic)
    elif topic is not None:
        yield from _partition_notices(key, topic, outgoing.partitioner, connection)


def _partition_notices(key: bytes | None, topic: Topic, chosen: str, connection: Connection) -> Iterator[str]:
    """Say which partition the producer chooses, and whether the topic's other producers would choose another."""
    count = len(topic.partitions)
    config = ProducerConfig.of({**connection.configs, "partitioner": chosen} if chosen else connection.configs)
    partition = None if config.ignore_keys else partitions_by_key([key], count, config.partitioner).get(key)
    if count == 1:
        yield "The record goes to partition 0."
        yield from _missing_leader(0, topic)
    elif partition is None:
        yield f"The record {'has no key, so it ' if key is None else ''}goes to any of the {count} partitions."
    else:
        yield f"The record goes to partition {partition}, by {_partitioner_name(config.partitioner)}."
        yield from _missing_leader(partition, topic)
        yield from _other_partitioner(key, partition, topic, connection)


def _missing_leader(partition: int, topic: Topic | None) -> Iterator[str]:
    if topic is not None and topic.partitions[partition].leader is None:
        yield f"Warning: partition {partition} has no leader. The record cannot be produced until it has one."


def _other_partitioner(key: bytes | None, partition: int, topic: Topic, connection: Connection) -> Iterator[str]:
    count = len(topic.partitions)
    try:
        with RangeSource(connection, committed=False) as source:
            likely = key_hash.recognize(key_hash.last_keys(source, topic.name, SAMPLED_BYTES), count)
    except Failure as failure:
        yield f"The partitioner of the topic's producers is unknown: {failure.message}"
        return
    usual_partition = partitions_by_key([key], count, likely.partitioner).get(key, partition)
    if likely.sampled_keys and likely.fits and usual_partition != partition:
        yield (
            f"Warning: the latest keys of {topic.name} fit {_partitioner_name(likely.partitioner)}, which sends this "
            f'key to partition {usual_partition}. To keep the records of a key together, select it in "Partitioner".'
        )


def _partitioner_name(partitioner: str) -> str:
    return f"{CLIENT_OF_HASH[partitioner.partition('_')[0]]}'s partitioner"


def _missing_schema(part: str, subject: str, connection: Connection) -> Iterator[str]:
    try:
        source = discovery.schema_source(connection)
        if source and latest_schema(source, subject):
            yield f"The {part} is sent without a schema, though there is {subject}: consumers may fail to read it."
    except Failure as failure:
        yield f"Whether the {part} needs a schema is unknown: {failure.message}"
