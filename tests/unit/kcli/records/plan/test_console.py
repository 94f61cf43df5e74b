"""Parsing lines as records, as Kafka's LineMessageReader does, and the option --offset."""

from random import Random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kcli.command_line.console_properties import PROPERTIES
from kcli.errors import ConfigurationError, Failure
from kcli.records.plan.console import (
    ParsedRecord,
    RecordParser,
    StartOffset,
    parse_start_offset,
    property_warnings,
    to_chunk,
)
from kcli_protocol.records.line_kernel import split_lines
from tests.support.thorough import seeds

HEADERS = {"parse.headers": "true"}
KEY = {"parse.key": "true"}
BOTH = HEADERS | KEY


def parsed(text: str | bytes, properties: dict[str, str]) -> list[ParsedRecord]:
    raw = text if isinstance(text, bytes) else text.encode()
    lines = RecordParser(properties)
    return [lines.parse(line, number) for number, line in enumerate(raw.split(b"\n"), 1)]


def record(key: str | None, value: str | None, *headers: tuple[str, str | None]) -> ParsedRecord:
    raw = tuple((name, None if content is None else content.encode()) for name, content in headers)
    return ParsedRecord(None if key is None else key.encode(), None if value is None else value.encode(), raw)


@pytest.mark.parametrize(
    ("properties", "text", "records"),
    [
        ({}, "value", [record(None, "value")]),
        ({}, "", [record(None, "")]),
        (KEY, "key0\tvalue0\nkey1\tvalue1", [record("key0", "value0"), record("key1", "value1")]),
        (KEY, "key\t", [record("key", "")]),
        (KEY | {"key.separator": ":"}, "k:v:3", [record("k", "v:3")]),
        (BOTH, "h0:v0,h1:v1\tk\tv", [record("k", "v", ("h0", "v0"), ("h1", "v1"))]),
        (HEADERS, "h0:v0\tv\tw", [record(None, "v\tw", ("h0", "v0"))]),
        (BOTH, ":\t\t", [record("", "", ("", ""))]),
        (
            BOTH | {"key.separator": "\t\t", "headers.delimiter": "---", "headers.key.separator": "::::"},
            "h0::::,h1::::v1---k\t\tv",
            [record("k", "v", ("h0", ""), ("h1", "v1"))],
        ),
        (
            BOTH
            | {
                "key.separator": "#",
                "headers.delimiter": "!",
                "headers.separator": "&",
                "headers.key.separator": ":",
            },
            "h0:v0&h1:v1!k#v\nh0:v0!#",
            [record("k", "v", ("h0", "v0"), ("h1", "v1")), record("", "", ("h0", "v0"))],
        ),
        (HEADERS, "a:b,,\tv", [record(None, "v", ("a", "b"))]),  # Java drops empty pieces at the end
        (
            HEADERS | {"headers.separator": "[;,]"},
            "a:1;b:2,c:3\tv",
            [record(None, "v", ("a", "1"), ("b", "2"), ("c", "3"))],
        ),
        (KEY | {"parse.key": " TRUE "}, "k\tv", [record("k", "v")]),
        (KEY | {"parse.key": "yes"}, "k\tv", [record(None, "k\tv")]),
    ],
)
def test_lines_are_parsed_like_kafkas_line_message_reader(
    properties: dict[str, str], text: str, records: list[ParsedRecord]
) -> None:
    assert parsed(text, properties) == records


@pytest.mark.parametrize("properties", [KEY, HEADERS])
@pytest.mark.parametrize(("line", "advice"), [("", "This line is empty."), ("value", "Expected a tab")])
def test_an_empty_line_is_not_blamed_on_the_separator(properties, line, advice) -> None:
    with pytest.raises(Failure, match="on line number 2") as failure:
        parsed(f"a:b\tvalue\n{line}\nc:d\tvalue", properties)
    assert failure.value.advice.startswith(advice)


@pytest.mark.parametrize(
    ("properties", "text", "words"),
    [
        (KEY, "key0\tvalue0\nkey1", "No key separator found on line number 2: 'key1'"),
        (HEADERS, "novalue", "No headers delimiter found on line number 1: 'novalue'"),
        (HEADERS, "key-val\tvalue", "No header key separator found in pair 'key-val' on line number 1"),
        (HEADERS, "\tvalue", "No header key separator found in pair '' on line number 1"),
        (HEADERS, "a:b,,c:d\tvalue", "No header key separator found in pair '' on line number 1"),
        (
            HEADERS | {"null.marker": "NULL"},
            "NULL:x\tv",
            "Header keys should not be equal to the null marker 'NULL' as they can't be null",
        ),
        (KEY, b"\xff", "No key separator found on line number 1: '\\xff'"),
        (HEADERS, b"\xff:1\tv", "The header key '\\xff' on line number 1 is not UTF-8 text"),
    ],
)
def test_malformed_lines_fail_with_kafkas_error_message(
    properties: dict[str, str], text: str | bytes, words: str
) -> None:
    with pytest.raises(Failure) as failure:
        parsed(text, properties)
    assert failure.value.message == words


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        # Without a headers delimiter, the tab in front of the value is taken for it.
        ("h0:v0\tkey\tvalue", record("key", "value", ("h0", "v0"))),
        ("h0:key\tvalue", record(None, "value", ("h0", "key"))),
        ("value", record(None, "value")),
        ("key-val\tk\tv", record("k", "v", ("key-val", None))),
    ],
)
def test_ignore_error_accepts_lines_with_missing_separators(text: str, expected: ParsedRecord) -> None:
    assert parsed(text, BOTH | {"ignore.error": "true"}) == [expected]


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("NULL\tNULL\tNULL", record(None, None)),
        ("h:NULL\tk\tv", record("k", "v", ("h", None))),
        ("h:x\tNULL\tNULLs", record(None, "NULLs", ("h", "x"))),
    ],
)
def test_a_null_marker_becomes_null(text: str, expected: ParsedRecord) -> None:
    assert parsed(text, BOTH | {"null.marker": "NULL"}) == [expected]


def test_a_value_without_a_key_may_be_null() -> None:
    assert parsed("NULL", {"null.marker": "NULL"}) == [record(None, None)]


@pytest.mark.parametrize(
    ("properties", "words"),
    [
        ({"headers.delimiter": ","}, "headers.delimiter and headers.separator may not be equal"),
        ({"headers.delimiter": ":"}, "headers.delimiter and headers.key.separator may not be equal"),
        ({"headers.separator": ":"}, "headers.separator and headers.key.separator may not be equal"),
        ({"null.marker": "\t"}, "null.marker and key.separator may not be equal"),
        ({"null.marker": ","}, "null.marker and headers.separator may not be equal"),
        ({"null.marker": "|", "headers.delimiter": "|"}, "null.marker and headers.delimiter may not be equal"),
        ({"null.marker": ":"}, "null.marker and headers.key.separator may not be equal"),
        ({"key.separator": ""}, "key.separator may not be empty"),
    ],
)
def test_contradictory_reader_properties_are_rejected(properties: dict[str, str], words: str) -> None:
    with pytest.raises(ConfigurationError) as setup:
        RecordParser(properties)
    assert setup.value.message == words


def test_arbitrary_bytes_in_keys_and_values_are_preserved() -> None:
    every = bytes(byte for byte in range(256) if byte not in b"\t\n")
    assert parsed(every + b"\t" + every, KEY) == [ParsedRecord(every, every, ())]


@pytest.mark.parametrize(
    ("properties", "plain"),
    [({}, True), ({"key.separator": ":"}, True), (KEY, False), (HEADERS, False), ({"null.marker": "x"}, False)],
)
def test_lines_that_contain_only_values_are_read_fast(properties: dict[str, str], plain: bool) -> None:
    assert RecordParser(properties).plain is plain


def test_misspelled_reader_property_gets_a_warning_with_a_suggestion() -> None:
    warnings = property_warnings("reader", {"parse.keys": "true", "parse.key": "true", "topic": "t"}, PROPERTIES)
    assert warnings == ["The reader does not recognize the property 'parse.keys'. Did you mean parse.key?"]


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("earliest", StartOffset(word="earliest")),
        ("LatEst", StartOffset(word="latest")),
        ("0", StartOffset(offset=0)),
        ("123", StartOffset(offset=123)),
        ("-5", StartOffset(last=5)),
        ("@2026-01-31T12:00", StartOffset(when="2026-01-31T12:00")),
    ],
)
def test_offset_option_values_are_parsed(text: str, expected: StartOffset) -> None:
    assert parse_start_offset(text) == expected


@pytest.mark.parametrize("text", ["abc", "", "1.5", "--1", "@", "9223372036854775808", "+1", "1 2", "²"])
def test_invalid_offset_option_values_are_rejected(text: str) -> None:
    with pytest.raises(ConfigurationError) as setup:
        parse_start_offset(text)
    assert setup.value.message == (
        f"The provided offset value '{text}' is incorrect. Valid values are 'earliest', 'latest', or a non-negative "
        "long."
    )


@given(
    lines=st.lists(
        st.lists(st.sampled_from([b"a", b"\t", b"\t", b"-"]), max_size=4).map(b"".join), min_size=1, max_size=3
    ),
    properties=st.sampled_from([{}, KEY, KEY | {"key.separator": "a\t"}]),
    null=st.sampled_from([{}, {"null.marker": "-"}, {"null.marker": ""}]),
)
def test_parsing_lines_in_bulk_equals_parsing_them_one_by_one(
    lines: list[bytes], properties: dict[str, str], null: dict[str, str]
) -> None:
    parser = RecordParser(properties | null)
    chunk = parser.parse_together(lines)
    if chunk is None:
        with pytest.raises(Failure, match="No key separator"):
            parsed(b"\n".join(lines), properties | null)
    else:
        assert [*chunk.contents()] == [*to_chunk(parsed(b"\n".join(lines), properties | null)).contents()]


@pytest.mark.parametrize("seed", seeds(20, thorough=500))
def test_parsing_headers_in_bulk_equals_parsing_them_one_by_one(seed: int) -> None:
    rng = Random(seed)
    properties = {"parse.headers": "true"} | rng.choice([{}, KEY]) | rng.choice([{}, {"null.marker": "-"}])
    parser = RecordParser(properties | rng.choice([{}, {"headers.separator": ", *"}]))
    usual = [b"a:1", b"a:1,a:2", b"a:-, b:", b":", b"a:b:c", "größe:\0".encode()]
    for odd in (b"a:1", b"", b"a", b"a:1,", b"-", b"-:1", b"\xff:1", b"a:1,,b:2"):
        lines = [block + b"\tkey\t" + rng.choice([b"", b"-", b"a\tb"]) for block in (*rng.choices(usual, k=5), odd)]
        chunk = parser.parse_together(split_lines(b"\n".join(lines) + b"\n", b"\n")[0])
        assert chunk or odd != b"a:1"
        if chunk:
            assert [*chunk.contents()] == [*to_chunk([parser.parse(line, 1) for line in lines]).contents()]
