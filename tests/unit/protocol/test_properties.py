"""The properties parser follows the documentation of Java's Properties.load."""

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from kcli_protocol.properties import (
    BadProperties,
    Property,
    encoding_note,
    format_properties,
    parse,
    parse_to_dict,
    trim_value,
)


@pytest.mark.parametrize(
    ("text", "name", "value"),
    [
        ("a=b", "a", "b"),
        ("a:b", "a", "b"),
        ("a b", "a", "b"),
        ("  a  =  b  ", "a", "b  "),
        ("a\t:\tb=c", "a", "b=c"),
        ("a", "a", ""),
        ("a=", "a", ""),
        ("=b", "", "b"),
        ("a = = b", "a", "= b"),
        (r"a\ b\=c=d", "a b=c", "d"),
        (r"path=C:\\dir", "path", "C:\\dir"),
        (r"a=\t\n\r\f\z", "a", "\t\n\r\fz"),
        (r"a=\u00e9A\u263A", "a", "éA☺"),
        ("a=b # no comment", "a", "b # no comment"),
        ("a=one,\\\n   two", "a", "one,two"),
        ("a=one\\\r\n two", "a", "one two".replace(" ", "")),
        (r"a=b\\", "a", "b\\"),
        ("a=b\\", "a", "b"),
        ("\\ a=b", " a", "b"),
        ("a\\\nb=c", "ab", "c"),
        ("a=${env:X}", "a", "${env:X}"),
    ],
)
def test_properties_line_is_split_into_a_name_and_a_value(text: str, name: str, value: str) -> None:
    assert parse(text) == [Property(name, value, 1)]


def test_comments_and_empty_lines_are_skipped_but_counted() -> None:
    text = "# one\n\n  ! two\r\na=1\rb=\\\n# not a comment\n\nc=3"
    assert parse(text) == [Property("a", "1", 4), Property("b", "# not a comment", 5), Property("c", "3", 8)]


def test_trailing_backslash_does_not_continue_a_comment_on_the_next_line() -> None:
    assert parse_to_dict("# one \\\na=1") == {"a": "1"}


def test_last_value_of_a_duplicate_property_wins() -> None:
    assert parse_to_dict("a=1\na=2") == {"a": "2"}


def test_an_invalid_escape_is_reported_with_its_line() -> None:
    with pytest.raises(BadProperties, match=r"Malformed \\uxxxx encoding\.") as rejected:
        parse("a=1\nb=\\u12")
    assert rejected.value.line == 2


@settings(suppress_health_check=[HealthCheck.too_slow])  # generating the first string takes a second on a busy machine
@given(st.dictionaries(st.text(min_size=1), st.text()))
def test_properties_survive_a_round_trip(properties: dict[str, str]) -> None:
    assert parse_to_dict(format_properties(properties)) == properties
    assert parse_to_dict(format_properties(properties).encode("ascii")) == properties


@pytest.mark.parametrize(
    "data",
    [
        "a=größe ☺\r\n".encode("utf-8-sig"),
        "a=größe ☺\r\n".encode("utf-16"),  # with a byte order mark
        "a=größe ☺\r\n".encode("utf-16-le"),
        "a=größe ☺\r\n".encode("utf-16-be"),
    ],
)
def test_a_byte_order_mark_determines_the_encoding(data: bytes) -> None:
    assert parse(data) == [Property("a", "größe ☺", 1)]


def test_without_a_byte_order_mark_the_encoding_is_guessed_and_reported() -> None:
    """Java reads the whole file as Latin-1; comments may be in any code page."""
    properties = parse("# 服务器\n".encode("gbk") + "a=x\npassword=größe\n".encode() + "user=jörg\n".encode("latin-1"))
    assert properties == [
        Property("a", "x", 2),
        Property("password", "größe", 3, "UTF-8"),
        Property("user", "jörg", 4, "Latin-1"),
    ]
    assert encoding_note(properties, "f") == (
        "f:3: password (and 1 more) is read as UTF-8, and as Latin-1 by Kafka's own tools. "
        "Characters escaped as \\uXXXX are read the same way everywhere."
    )
    assert encoding_note(properties[:1], "f") is None


def test_utf8_properties_file_may_have_invalid_utf8_in_a_comment() -> None:
    assert parse_to_dict(b"\xef\xbb\xbfa=1\n# \xb7\xfe\nb=\xc3\xa9") == {"a": "1", "b": "é"}


@pytest.mark.parametrize("data", [b"a=1\nb=\0\0\n", b"\xff\xfea\0\n\0b"])
def test_binary_data_is_rejected_with_its_line_number(data: bytes) -> None:
    with pytest.raises(BadProperties) as rejected:
        parse(data)
    assert rejected.value.line == 2


def test_escaped_surrogate_pair_becomes_one_character() -> None:
    assert parse_to_dict(r"a=\ud83d\ude00") == {"a": "😀"}


def test_property_values_are_trimmed_as_in_java() -> None:
    assert trim_value(" \t a b\x00\n") == "a b"
    assert trim_value("a\u00a0") == "a\u00a0"


def test_the_number_of_properties_is_limited() -> None:
    with pytest.raises(BadProperties, match="more than 100000 properties") as rejected:
        parse(b"a\n" * 100_001)
    assert rejected.value.line == 100_001
