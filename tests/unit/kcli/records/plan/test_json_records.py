"""Records as lines of JSON: what console-consumer prints, console-producer reads."""

import json
import random
from itertools import zip_longest

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kcli.errors import Failure
from kcli.records.plan.console import FixedPartsParser, LineParser, ParsedRecord
from kcli.records.plan.json_records import JsonRecordParser
from kcli.records.render.console import Json
from kcli_protocol.records.batch import Record
from tests.support.thorough import tries

FIELD = st.none() | st.binary(max_size=20) | st.text(max_size=20).map(str.encode)
HEADER_NAME = st.binary(max_size=5).map(lambda raw: raw.decode("utf-8", "surrogateescape"))
RECORDS = st.builds(
    Record,
    offset=st.integers(0, 2**62),
    timestamp=st.integers(-1, 2**62),
    key=FIELD,
    value=FIELD,
    headers=st.lists(st.tuples(HEADER_NAME, FIELD), max_size=3).map(tuple),
)


def parse(line: str) -> ParsedRecord | None:
    return JsonRecordParser().parse(line.encode(), 7)


@given(RECORDS, st.integers(0, 1000))
@settings(max_examples=tries(40, thorough=200), database=None, deadline=None)
def test_printed_records_are_read_back_exactly(record: Record, partition: int) -> None:
    line = Json().records("orders", partition, append_time=False, records=[record])
    assert JsonRecordParser().parse(line, 1) == ParsedRecord(
        record.key, record.value, record.headers, partition, record.timestamp
    )


def test_lines_written_by_hand_need_only_a_value() -> None:
    assert parse('{"value": "a"}') == ParsedRecord(None, b"a", ())
    assert parse('{"key": "a", "value": {"id": 1, "name": "é"}}') == ParsedRecord(
        b"a", '{"id":1,"name":"é"}'.encode(), ()
    )
    assert parse('{"value": [123456789012345678901234567890, 1.5, true]}') == ParsedRecord(
        None, b"[123456789012345678901234567890,1.5,true]", ()
    )
    assert parse('{"value": null, "headers": {"source": "web", "try": 1}}') == ParsedRecord(
        None, None, (("source", b"web"), ("try", b"1"))
    )
    assert parse("  ") is None


def test_partition_and_timestamp_may_be_json_floats_or_strings() -> None:
    expected = ParsedRecord(None, b"a", (), 3, 1769860800000)
    assert parse('{"value": "a", "partition": 3.0, "timestamp": "1769860800000"}') == expected
    assert parse('{"value": "a", "partition": "3", "timestamp": 1.7698608e12}') == expected


def test_a_line_without_a_timestamp_gets_the_current_time_even_if_it_was_consumed() -> None:
    lines = [b'{"offset": 7, "value": "a"}', b'{"offset": 8, "value": "a", "timestamp": null}']
    parser = JsonRecordParser()
    assert [parser.parse(line, 1).timestamp_ms for line in lines] == [None, None]
    assert list(parser.parse_together(lines).timestamps_ms) == [None, None]


@pytest.mark.parametrize("timestamp", ["-1", "-1.0", '"-1"'])
def test_a_record_can_have_no_timestamp(timestamp: str) -> None:
    assert parse(f'{{"value": "a", "timestamp": {timestamp}}}') == ParsedRecord(None, b"a", (), None, -1)


def test_the_first_timestamp_in_seconds_gets_a_warning() -> None:
    parser = JsonRecordParser()
    first, second = (parser.parse(b'{"value": "a", "timestamp": 1769860800}', number) for number in (1, 2))
    (warning,) = first.warnings
    assert warning.startswith("Warning: in line 1, the timestamp 1769860800 means 1970-01-21T11:37:40.800Z")
    assert (first.timestamp_ms, second.warnings) == (1769860800, ())


def test_partition_field_is_ignored_unless_partitions_are_kept() -> None:
    assert JsonRecordParser(keeps_partitions=False).parse(b'{"value":"a","partition":3}', 1) == ParsedRecord(
        None, b"a", ()
    )


@pytest.mark.parametrize(
    ("line", "problem"),
    [
        ("x", "is not JSON: unexpected character"),
        ("1", "is not a JSON object"),
        ("[", "starts a JSON array, not an object"),
        ('{"value":"a","partition":0.5}', "has a partition that is not a number from 0 to 2147483647"),
        ("{}", 'has no value: write "value": null for a tombstone'),
        ('{"value":"a","vlaue":1}', "has the unknown field 'vlaue'"),
        ('{"value":"a","value_base64":"AA=="}', "has both value and value_base64"),
        ('{"value_base64":"A"}', "has a value_base64 that is not base64"),
        ('{"value_base64":7}', "has a value_base64 that is not base64"),
        ('{"value":"a","partition":-1}', "has a partition that is not a number from 0 to 2147483647"),
        ('{"value":"a","timestamp":"now"}', "has a timestamp that is not a number from 0 to 9223372036854775807"),
        ('{"value":"a","headers":"h"}', "has headers that are neither an object nor a list of objects"),
        ('{"value":"a","headers":[{"value":"h"}]}', "has a header without a key"),
    ],
)
def test_invalid_json_line_is_reported_with_its_line_number(line: str, problem: str) -> None:
    with pytest.raises(Failure) as rejected:
        parse(line)
    assert rejected.value.message.startswith(f"Line 7 {problem}")


@pytest.mark.parametrize(
    ("line", "as_bytes", "to_encode"),
    [
        (b'{"offset":1,"value_base64":"AAE=","value_decoded":{"id":2},"value_schema":{}}', b"\0\1", b'{"id":2}'),
        (b'{"offset":1,"value":"{\\"id\\":2}"}', b'{"id":2}', b'{"id":2}'),
        (b'{"value":"text"}', b"text", b'"text"'),
        (b'{"value":12345678901234567890.10}', b"12345678901234567890.10", b"12345678901234567890.10"),
    ],
)
def test_value_base64_is_used_unless_the_value_is_encoded_with_a_schema(
    line: bytes, as_bytes: bytes, to_encode: bytes
) -> None:
    assert JsonRecordParser().parse(line, 1).value == as_bytes
    assert JsonRecordParser(encoded=["value"]).parse(line, 1).value == to_encode


@pytest.mark.parametrize(
    ("line", "problem"),
    [('{"value_decoded":{}}', "only value_decoded, which needs --schema"), ('{"a":1,"b":2}', "neither a key nor")],
)
def test_json_line_without_a_usable_key_or_value_is_rejected(line: str, problem: str) -> None:
    with pytest.raises(Failure, match=problem):
        parse(line)


# For each field: contents that are valid, and one that is rare since it is invalid or gets a warning.
CONTENTS = {
    "key": ([None, "", "ann", 7], None),
    "key_base64": ([None], "AP8="),
    "value": ([None, "ä", {"id": 10**20 + 1}, 10**20 + 1, 1.5], None),
    "value_base64": ([None], "?"),
    "headers": ([None, [], {"a": "b"}, [{"key": "a", "value_base64": "AP8="}]], 1),
    "partition": ([None, 0, "3"], -1),
    "timestamp": ([None, 1769860800000], 1769860800),
    "offset": ([5], 5),
}


@pytest.mark.parametrize("number", [b"12345678901234567890123", b"0.12345678901234567890", b"0.00000000000000000"])
@pytest.mark.parametrize("value", [b"%s", b"[%s]", b'{"id":%s}'])
def test_a_long_number_among_other_lines_keeps_its_digits(number: bytes, value: bytes) -> None:
    values = [value % b"1", value % number]
    lines = [b'{"key":%s,"value":%s,"headers":{"a":%s}}' % (content, content, content) for content in values]
    chunk = JsonRecordParser().parse_together(lines)
    assert (chunk.keys, chunk.values, chunk.headers) == (values, values, [(("a", content),) for content in values])


def random_line(rng: random.Random) -> bytes:
    if rng.random() < 0.05:
        return rng.choice([b"", b"[]", b"{", b"{}", b'{"value":1,"other":2}', b'{"value_decoded":1}'])
    names = [name for name in CONTENTS if rng.random() < (0.97 if name == "value" else 0.3)]
    fields = {name: rng.choice(CONTENTS[name][0]) if rng.random() < 0.9 else CONTENTS[name][1] for name in names}
    return json.dumps(fields).encode()


@pytest.mark.parametrize("keeps_partitions", [True, False])
@pytest.mark.parametrize("has_fixed_parts", [True, False])
def test_parsing_json_lines_in_bulk_equals_parsing_them_one_by_one(
    keeps_partitions: bool, has_fixed_parts: bool
) -> None:
    """Bulk parsing falls back to `parse` exactly if a line is empty, is invalid or gets a warning."""
    rng = random.Random(1)
    for _ in range(300):
        lines = [random_line(rng) for _ in range(rng.randint(1, 3))]
        parser: LineParser = JsonRecordParser(keeps_partitions=keeps_partitions)
        if has_fixed_parts:
            parser = FixedPartsParser(parser, rng.choice([None, "k"]), ["a=1"], partition=rng.choice([None, 0]))
        chunk = parser.parse_together(lines)
        try:
            records = [parser.parse(line, 1) for line in lines]
        except Failure:
            records = [None]
        if all(record and not record.warnings for record in records):
            assert chunk, lines
            assert records == [
                ParsedRecord(key, value, headers or (), partition, timestamp_ms)
                for value, key, headers, timestamp_ms, partition in zip_longest(*chunk)
            ]
        else:
            assert chunk is None, lines


@pytest.mark.parametrize("number", [b"18446744073709551617", b"-9223372036854775809", b"0.12345678901234567891"])
def test_a_long_number_keeps_its_digits(number: bytes) -> None:
    assert JsonRecordParser().parse(b'{"key":"k","value":%b}' % number, 1) == ParsedRecord(b"k", number, ())


def test_dump_of_kcat_is_read_as_a_record() -> None:
    line = (
        b'{"topic":"t","partition":2,"offset":7,"tstype":"create","ts":1769860800000,"broker":1,'
        b'"headers":["a","1","b",null],"key":"ann","payload":null}'
    )
    assert JsonRecordParser().parse(line, 1) == ParsedRecord(b"ann", None, (("a", b"1"), ("b", None)), 2, 1769860800000)


def test_a_decoded_document_may_be_too_deep_to_compare():
    nested = b"[" * 1020 + b"]" * 1020
    assert JsonRecordParser().parse(b'{"value": "%b", "value_decoded": %b}' % (nested, nested), 1).value == nested


@pytest.mark.parametrize("template", [b'{"value":%b}', b'{"key":%b,"value":1}', b'{"headers":{"a":%b},"value":1}'])
def test_a_line_that_is_nested_too_deeply_is_invalid(template):
    line = template % (b"[" * 1020 + b"]" * 1020)
    assert JsonRecordParser().parse_together([line]) is None
    with pytest.raises(Failure, match="Line 7 is nested too deeply"):
        JsonRecordParser().parse(line, 7)


def test_the_names_of_kcat_are_unknown_in_a_line_without_its_payload():
    with pytest.raises(Failure, match="has the unknown field 'ts'"):
        parse('{"offset": 1, "key": "ann", "ts": 5}')
