"""The console consumer's output for records with schemas, and how the console producer parses that output."""

import json

import pytest

from kcli.client.connection import Connection
from kcli.commands.console_producer.encoding import EncodingParser
from kcli.commands.console_producer.large_numbers import LargeNumberCheck
from kcli.commands.console_producer.raw_fields import RawFieldReader
from kcli.errors import Failure
from kcli.records.consoles.decoding_formatter import DecodingFormatter
from kcli.records.plan.json_records import JsonRecordParser
from kcli.records.registry import JSON, PROTOBUF
from kcli.records.render.console import Json
from kcli.records.serialization import framing
from kcli.records.serialization.decoder import RecordDecoder
from kcli.records.serialization.encoder import schema_encoder
from kcli_protocol.records.batch import Record
from tests.support.sample_data.memory_schemas import MemorySchemas

EVENTS = 'syntax = "proto3"; package shop; message Opened { string id = 1; } message Closed { string id = 1; }'
NOTE = {
    "type": "record",
    "name": "Note",
    "fields": [{"name": "id", "type": "long"}, {"name": "text", "type": "string"}],
}
SCHEMAS = MemorySchemas()
IDS = {
    subject: SCHEMAS.add(subject, *schema).id
    for subject, *schema in (
        ("events", EVENTS, PROTOBUF),
        ("moved", EVENTS.replace("shop", "bank"), PROTOBUF),
        ("opened", 'syntax = "proto3"; message Opened { string id = 1; }', PROTOBUF),
        ("note", NOTE),
        ("optional", ["null", "string"]),
        ("uuid", {"type": "string", "logicalType": "uuid"}),
        ("any", {}, JSON),
        ("key", '"string"'),
        ("key", {"type": "string", "doc": "The account."}),
    )
}
CLOSED = framing.prefix(IDS["events"], [1]) + b"\x0a\x01a"
LATIN_NOTE = framing.prefix(IDS["note"]) + b"\x0e\x08caf\xe9"


def new_formatter():
    return DecodingFormatter(Json(), RecordDecoder(lambda: SCHEMAS))


def records_of(*values):
    return [Record(offset, 0, None, value, ()) for offset, value in enumerate(values)]


def printed(value):
    formatter = new_formatter()
    return formatter.records("t", 0, False, formatter.decoded(records_of(value)))


def parser_for(subject, message_type=None, part="value"):
    encoders = {part: schema_encoder(SCHEMAS, subject, message_type)}
    connection = Connection((), {"schema.registry.url": ""})
    large_numbers = LargeNumberCheck(None, RawFieldReader(connection, "t", encoders), encoders)
    return EncodingParser(JsonRecordParser(encoded=[part]), encoders, large_numbers)


@pytest.mark.parametrize(
    ("subject", "value"),
    [
        ("events", CLOSED),
        ("events", framing.prefix(IDS["events"], [1]) + b"\x0a\x00"),
        ("note", LATIN_NOTE),
        ("optional", framing.prefix(IDS["optional"]) + b"\0"),
        ("optional", None),
        ("uuid", framing.prefix(IDS["uuid"]) + b"\x486630AAD4-CE76-484F-9ADD-9A4B7D0EEE01"),
        ("any", framing.prefix(IDS["any"]) + b'{"price": 1.10}'),
    ],
    ids=["message", "explicit default", "Latin-1", "encoded null", "tombstone", "capitals", "blanks"],
)
def test_unchanged_printed_line_is_encoded_to_the_original_bytes(subject, value):
    assert parser_for(subject).parse(printed(value), 1).value == value


def test_edited_consumer_output_is_encoded_as_same_named_protobuf_type_in_another_package():
    line = printed(CLOSED).replace(b'"id":"a"', b'"id":"b"')
    assert parser_for("moved").parse(line, 1).value == framing.prefix(IDS["moved"], [1]) + b"\x0a\x01b"


@pytest.mark.parametrize(
    ("subject", "message_type", "problem"),
    [("opened", None, "the schema has Opened"), ("events", "Opened", "the options specify the message type Opened")],
)
def test_producing_a_json_line_fails_if_its_protobuf_type_differs_from_the_target_type(subject, message_type, problem):
    with pytest.raises(Failure, match=rf"Line 1: value: it is a shop\.Closed, but {problem}"):
        parser_for(subject, message_type).parse(printed(CLOSED), 1)


def test_explicit_message_type_is_used_if_the_schema_lacks_the_printed_type():
    assert (
        parser_for("opened", "Opened").parse(printed(CLOSED), 1).value
        == framing.prefix(IDS["opened"], [0]) + b"\x0a\x01a"
    )


def test_fields_that_the_schema_lacks_are_left_out_only_without_the_raw_field():
    line = printed(CLOSED + b"\x10\x01")
    with pytest.raises(Failure, match="the value has fields that are not in the schema, and would be lost"):
        parser_for("events").parse(line, 1)
    without_bytes = json.dumps(json.loads(line) | {"value": None, "value_base64": None}).encode()
    record = parser_for("events").parse(without_bytes, 1)
    assert (record.value, record.warnings) == (CLOSED, ())


def test_edited_line_is_rejected_until_its_invalid_utf_8_is_corrected():
    line = printed(LATIN_NOTE).replace(b'"id":7', b'"id":8')
    with pytest.raises(Failure, match="one of its strings was not valid UTF-8"):
        parser_for("note").parse(line, 1)
    assert parser_for("note").parse(line.replace("\ufffd".encode(), b"e"), 1).value.endswith(b"\x10\x08cafe")


def test_null_for_a_non_nullable_schema_is_a_tombstone():
    line = printed(CLOSED).replace(b'{"id":"a"}', b"null")
    assert parser_for("events").parse(line, 1).value is None


def test_producing_tombstones_warns_once_if_the_key_schema_has_earlier_versions():
    lines = [b'{"key": "a", "value": "b"}', *[b'{"key": "a", "value": null}'] * 2]
    latest, first = parser_for("key", part="key"), parser_for("key@1", part="key")
    assert [len(latest.parse(line, 1).warnings) for line in lines] == [0, 1, 0]
    assert first.parse(lines[1], 1).warnings == ()


def test_schemaless_values_are_reported_only_in_topics_that_use_schemas():
    formatter = new_formatter()
    formatter.decoded(records_of(b"plain"), "logs", 0)
    formatter.decoded(records_of(None, b"{}"), "events", 4)
    assert formatter.problems() == []
    formatter.decoded(records_of(CLOSED, None, b"a", b"", b"c"), "events", 1)
    places = "events-4, offset 1; events-1, offset 2; events-1, offset 3; and 1 more"
    assert formatter.problems() == [f"4 of 5 values have no schema: {places}."]


def test_aws_glue_wire_format_is_recognized_and_reported():
    formatter = new_formatter()
    formatter.decoded(records_of(b"\3\0" + b"u" * 16 + b"\x06ann"))
    assert formatter.problems() == [
        "The values appear to use the format of AWS Glue. To decode them: --value-schema FILE"
    ]
