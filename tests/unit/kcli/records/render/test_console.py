"""Printed records: Kafka's formatters byte for byte, its deserializers, and JSON."""

import json
import struct
from pathlib import Path

import jsonschema
import pytest

from kcli.client.consumer.shares.share_reader import DeliveredRecord
from kcli.errors import Failure, UsageError
from kcli.logs.internal_records import coordinator_records
from kcli.records.render import console
from kcli.records.render.console import Json, Nothing, Text, formatter
from kcli.text import java, utf8
from kcli_protocol.records.batch import Record

SCHEMA = json.loads((Path(__file__).parents[5] / "schemas/output/console-consumer.schema.json").read_text())
PLAIN = Record(123, 456, b"key", b"value", (("h1", b"v1"), ("h2", b"v2")))
BARE = Record(7, -1, None, None, ())
ALL = {f"print.{name}": "true" for name in ("timestamp", "partition", "offset", "delivery", "epoch", "headers", "key")}


def shown(properties: dict[str, str], *records: Record, append_time: bool = False) -> str:
    return Text(properties).records("t", 0, append_time, records).decode()


@pytest.mark.parametrize(
    ("properties", "expected"),
    [
        ({}, "value\n"),
        ({"print.key": "true"}, "key\tvalue\n"),
        ({"print.key": " TRUE "}, "key\tvalue\n"),
        ({"print.key": "yes"}, "value\n"),
        ({"print.key": "true", "print.value": "false"}, "key\n"),
        ({"print.value": "false"}, ""),
        (
            ALL,
            "CreateTime:456\tPartition:0\tOffset:123\tDelivery:NOT_PRESENT\tEpoch:NOT_PRESENT\th1:v1,h2:v2\tkey\tvalue\n",
        ),
        (
            ALL | {"key.separator": "<sep>", "line.separator": "<end>", "headers.separator": "|"},
            "CreateTime:456<sep>Partition:0<sep>Offset:123<sep>Delivery:NOT_PRESENT<sep>Epoch:NOT_PRESENT<sep>"
            "h1:v1|h2:v2<sep>key<sep>value<end>",
        ),
    ],
)
def test_record_fields_are_printed_in_kafkas_order(properties: dict[str, str], expected: str) -> None:
    assert shown(properties, PLAIN) == expected


def test_missing_record_fields_are_printed_as_placeholders() -> None:
    printed = shown({"print.timestamp": "true", "print.headers": "true", "print.key": "true"}, BARE)
    assert printed == "NO_TIMESTAMP\tNO_HEADERS\tnull\tnull\n"
    assert shown({"print.key": "true", "null.literal": "(nil)"}, BARE) == "(nil)\t(nil)\n"
    nothing = PLAIN._replace(headers=(("h", None),))
    assert shown({"print.headers": "true", "print.value": "false", "null.literal": "-"}, nothing) == "h:-\n"


def test_broker_timestamp_is_labeled_log_append_time() -> None:
    assert shown({"print.timestamp": "true"}, PLAIN, append_time=True) == "LogAppendTime:456\tvalue\n"


def test_values_are_printed_as_they_are() -> None:
    records = [BARE._replace(value=value) for value in (b"a", None, b"", b"\xff\n")]
    assert Text({}).records("t", 0, False, records) == b"a\nnull\n\n\xff\n\n"
    assert Text({"line.separator": ";", "null.literal": "nil"}).records("t", 0, False, records) == b"a;nil;;\xff\n;"
    assert Text({}).records("t", 0, False, []) == b""


@pytest.mark.parametrize(
    ("name", "raw", "expected"),
    [
        ("String", "é".encode(), "é"),
        ("ByteArray", b"raw", "raw"),
        ("Short", struct.pack(">h", -5), "-5"),
        ("Integer", struct.pack(">i", 123456), "123456"),
        ("Long", struct.pack(">q", -(1 << 60)), str(-(1 << 60))),
        ("Float", struct.pack(">f", 0.1), "0.1"),
        ("Double", struct.pack(">d", 1e10), "1.0E10"),
        ("Boolean", b"\1", "true"),
        ("UUID", b"00000000-0000-0000-0000-000000000007", "00000000-0000-0000-0000-000000000007"),
    ],
)
@pytest.mark.parametrize("package", ["", console.SERDES])
def test_kafka_deserializers_apply_to_keys_values_and_headers(
    package: str, name: str, raw: bytes, expected: str
) -> None:
    record = Record(0, 0, raw, raw, (("h", raw),))
    properties = {f"{field}.deserializer": f"{package}{name}Deserializer" for field in ("key", "value", "headers")}
    printed = shown(properties | {"print.key": "true", "print.headers": "true"}, record)
    assert printed == f"h:{expected}\t{expected}\t{expected}\n"


@pytest.mark.parametrize(
    ("name", "words"),
    [
        ("Integer", "Size of data received by IntegerDeserializer is not 4"),
        ("Long", "Size of data received by LongDeserializer is not 8"),
        ("UUID", "Error parsing data into UUID"),
        ("Void", "Data should be null for a VoidDeserializer."),
    ],
)
def test_deserializer_rejects_data_of_the_wrong_length(name: str, words: str) -> None:
    with pytest.raises(Failure) as failure:
        shown({"value.deserializer": f"{name}Deserializer"}, PLAIN)
    assert failure.value.message == words


def test_an_unknown_deserializer_is_reported_and_ignored() -> None:
    notices: list[str] = []
    text = Text({"value.deserializer": "no.such.Class"}, notices.append)
    assert text.records("t", 0, False, [PLAIN]) == b"value\n"
    assert notices == ["Unable to instantiate a deserializer from no.such.Class; printing raw bytes"]


@pytest.mark.parametrize(
    ("value", "expected"),
    [
        (0.0, "0.0"), (-0.0, "-0.0"), (1.0, "1.0"), (100.0, "100.0"), (0.001, "0.001"), (0.0009, "9.0E-4"),
        (9999999.0, "9999999.0"), (1e7, "1.0E7"), (123456.789, "123456.789"), (1.5e300, "1.5E300"),
        (float("inf"), "Infinity"), (float("-inf"), "-Infinity"), (float("nan"), "NaN"),
    ],
)  # fmt: skip
def test_numbers_as_java_prints_them(value: float, expected: str) -> None:
    assert java.number(value) == expected


@pytest.mark.parametrize(
    ("value", "expected"), [(0.1, "0.1"), (16777216.0, "1.6777216E7"), (3.4028235e38, "3.4028235E38")]
)
def test_floats_as_java_prints_them(value: float, expected: str) -> None:
    (single,) = struct.unpack(">f", struct.pack(">f", value))
    assert java.number(single, single=True) == expected


@pytest.mark.parametrize(
    ("record", "expected"),
    [
        (
            PLAIN,
            {
                "topic": "t", "partition": 3, "offset": 123, "timestamp": 456, "timestamp_type": "CreateTime",
                "key": "key", "value": "value",
                "headers": [{"key": "h1", "value": "v1"}, {"key": "h2", "value": "v2"}],
            },
        ),
        (
            BARE,
            {
                "topic": "t", "partition": 3, "offset": 7, "timestamp": -1, "timestamp_type": "CreateTime",
                "key": None, "value": None,
            },
        ),
        (
            Record(7, -1, b"\xff", "é\n".encode(), (("h", b"\xff"), ("i", None))),
            {
                "topic": "t", "partition": 3, "offset": 7, "timestamp": -1, "timestamp_type": "CreateTime",
                "key_base64": "/w==", "value": "é\n",
                "headers": [{"key": "h", "value_base64": "/w=="}, {"key": "i", "value": None}],
            },
        ),
    ],
)  # fmt: skip
def test_json_output_has_one_object_per_line_and_matches_the_schema(
    record: Record, expected: dict[str, object]
) -> None:
    text = Json().records("t", 3, False, [record, record])
    lines = text.decode().splitlines()
    assert [json.loads(line) for line in lines] == [expected, expected]
    assert text.endswith(b"\n")
    jsonschema.Draft202012Validator(SCHEMA).validate(json.loads(lines[0]))


@pytest.mark.parametrize(
    "name", ["DefaultMessageFormatter", console.DEFAULT, console.LOGGING, "kafka.tools.DefaultMessageFormatter"]
)
def test_text_formatter_is_selected_by_kafkas_class_names(name: str) -> None:
    assert isinstance(formatter(name, {}, print, coordinator_records.read_coordinator_record), Text)


def test_no_op_message_formatter_prints_nothing() -> None:
    nothing = formatter("NoOpMessageFormatter", {}, print, coordinator_records.read_coordinator_record)
    assert isinstance(nothing, Nothing)
    assert nothing.records("t", 0, False, [PLAIN]) == b""


def test_unknown_formatter_is_rejected() -> None:
    """This is what a shell leaves of an unquoted GroupMetadataManager$OffsetsMessageFormatter."""
    with pytest.raises(UsageError) as usage:
        formatter(
            "kafka.coordinator.group.GroupMetadataManager", {}, print, coordinator_records.read_coordinator_record
        )
    assert usage.value.message == "kafka.coordinator.group.GroupMetadataManager"


COMMIT = Record(0, 0, b"\0\1\0\1g\0\1t\0\0\0\3", b"\0\3" + struct.pack(">qih", 5, -1, 0) + bytes(8), ())
GROUP = Record(1, 0, b"\0\2\0\1g", None, ())
FUTURE = Record(2, 0, b"\0\x63", b"", ())
COMMIT_JSON = (
    '{"key":{"type":1,"data":{"group":"g","topic":"t","partition":3}},'
    '"value":{"version":3,"data":{"offset":5,"leaderEpoch":-1,"metadata":"","commitTimestamp":0}}}\n'
)


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("OffsetsMessageFormatter", COMMIT_JSON),
        ("kafka.coordinator.group.GroupMetadataManager$OffsetsMessageFormatter", COMMIT_JSON),
        (console.GROUP_METADATA, '{"key":{"type":2,"data":{"group":"g"}},"value":null}\n'),
    ],
)
def test_records_of_coordinators_are_printed_as_by_kafka(name: str, expected: str) -> None:
    printer = formatter(name, {}, print, coordinator_records.read_coordinator_record)
    assert printer.records("__consumer_offsets", 0, False, [COMMIT, GROUP, BARE, FUTURE]).decode() == expected


def test_coordinator_formatter_rejects_a_malformed_record() -> None:
    with pytest.raises(Failure):
        formatter(console.TRANSACTION_LOG, {}, print, coordinator_records.read_coordinator_record).records(
            "t", 0, False, [BARE._replace(key=b"\0\0\0\5t")]
        )


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("StringDeserializer", "\ufffd\\ü"),
        ("BytesDeserializer", "\\xFF\\x5C\\xC3\\xBC"),
        ("ByteArrayDeserializer", None),
    ],
)
def test_invalid_utf_8_is_replaced_only_by_string_deserializers(name: str, expected: str | None) -> None:
    """Java replaces invalid bytes in strings; bytes that are not read as a string are printed unchanged."""
    raw = b"\xff\\" + "ü".encode()
    text = Text({"value.deserializer": name})
    records = text.records("t", 0, False, [BARE._replace(value=raw)])
    assert records == (raw if expected is None else expected.encode()) + b"\n"


def test_non_utf_8_header_name_is_replaced_in_text_and_base64_in_json() -> None:
    record = BARE._replace(headers=(("h\udcff", b"v"),))
    assert shown({"print.headers": "true"}, record) == "h\ufffd:v\tnull\n"
    document = json.loads(Json().records("t", 3, False, [record]))
    assert document["headers"] == [{"key_base64": "aP8=", "value": "v"}]
    jsonschema.Draft202012Validator(SCHEMA).validate(document)


@pytest.mark.parametrize(("raw", "count"), [(b"\xff\xff", 2), (b"\xe2\x82", 1), (b"\xed\xa0\x80", 1), (b"\xed\xa0", 1)])
def test_invalid_bytes_are_replaced_as_in_java(raw: bytes, count: int) -> None:
    assert utf8.text(b"a" + raw + b"b") == "a" + count * "\ufffd" + "b"


def test_a_record_of_a_share_group_is_printed_with_its_delivery_count() -> None:
    assert shown({"print.delivery": "true"}, DeliveredRecord(*PLAIN, 2)) == "Delivery:2\tvalue\n"
