"""Selecting records by key, header and text: kcli console-consumer --key, --key-regex, --header, --grep."""

import re

import pytest

from kcli.errors import ConfigurationError
from kcli.records.plan.record_filter import RecordFilter, record_filter
from kcli.records.render.record_view import RecordView
from kcli_protocol.records.batch import Record
from kcli_protocol.records.body import record as encoded


def selected_keys(chosen: RecordFilter) -> list[bytes | None]:
    return [key for key in (None, b"", b"ab", b"abc") if chosen.selects(Record(0, 0, key, b"value", ()))]


def selected_values(chosen: RecordFilter, *values: str) -> list[str]:
    return [value for value in values if chosen.selects(Record(0, 0, b"key", value.encode(), ()))]


@pytest.mark.parametrize(
    ("chosen", "keys"),
    [
        (record_filter(), [None, b"", b"ab", b"abc"]),
        (record_filter("ab"), [b"ab"]),
        (record_filter(""), [b""]),
        (record_filter(None, "a."), [b"ab"]),
        (record_filter(None, ".*"), [b"", b"ab", b"abc"]),
    ],
)
def test_records_are_selected_by_key(chosen: RecordFilter, keys: list[bytes | None]) -> None:
    assert selected_keys(chosen) == keys


def test_record_must_contain_every_grep_string() -> None:
    assert selected_values(record_filter(texts=["a", "b"]), "ab", "a", "b", "x.b.a") == ["ab", "x.b.a"]
    assert selected_values(record_filter(texts=["key"]), "a") == ["a"]
    assert selected_values(record_filter(texts=["."]), "a.b", "ab") == ["a.b"]


def test_ignore_case_also_applies_to_non_ascii_letters() -> None:
    values = "Grüße", "GRÜSSE", "grüße", "x"
    assert selected_values(record_filter(texts=["GRÜ"], ignore_case=True), *values) == ["Grüße", "GRÜSSE", "grüße"]
    assert selected_values(record_filter(texts=["GRÜ"]), *values) == ["GRÜSSE"]


def test_headers_are_compared_with_name_and_value() -> None:
    chosen = record_filter(headers=["source=web", "try=a=b"])
    assert chosen.selects(Record(0, 0, None, None, (("try", b"a=b"), ("source", b"web"))))
    assert not chosen.selects(Record(0, 0, None, None, (("source", b"web"), ("source", b"app"))))
    assert record_filter(texts=["sour"]).selects(Record(0, 0, None, None, (("source", None),)))


@pytest.mark.parametrize(
    ("value", "typed"),
    [
        ((4711).to_bytes(8), r"\x00\x00\x00\x00\x00\x00\x12g"),
        (b"\xff\n\\\x00", r"\xff\n\\x00"),
        (rb"C:\temp", r"C:\temp"),
    ],
)
def test_a_binary_header_is_found_as_a_terminal_shows_it(value: bytes, typed: str) -> None:
    record = Record(0, 0, None, None, (("id", value),))
    assert f"header id={typed}\n".encode() in RecordView(100, shows_topic=False).records("t", 0, False, [record])
    chosen = record_filter(headers=[f"id={typed}"])
    assert chosen.selects(record)
    assert chosen.positions(encoded(0, 0, None, None, record.headers)) is None
    assert not chosen.selects(Record(0, 0, None, None, (("id", value + b"\x00"), ("other", value), ("id", None))))


def test_grep_filter_searches_raw_batch_bytes_without_decoding_the_records() -> None:
    batch = b"".join(encoded(at, 0, None, value, ()) for at, value in enumerate([b"one", b"two", b"one two"]))
    assert record_filter().positions(batch) is None
    assert list(record_filter(texts=["three"]).positions(batch) or ()) == []
    assert [batch[at : at + 3] for at in record_filter(texts=["two", "one"]).positions(batch) or ()] == [b"two"] * 2


def test_invalid_key_regex_and_header_filters_are_rejected() -> None:
    with pytest.raises(ConfigurationError, match=re.escape("--key-regex: '[' is not a regular expression")):
        record_filter(None, "[")
    with pytest.raises(ConfigurationError, match="--header web: expected a name and a value"):
        record_filter(headers=["web"])


@pytest.mark.parametrize("text", ['"id": 7, "by": "a b"', '"id":7,"by":"a b"', '{ "id" : 7,'])
def test_grep_for_a_json_fragment_ignores_whitespace(text: str) -> None:
    values = ['{"id":7,"by":"a b"}', '{\n  "id": 7,\n  "by": "a b"\n}']
    assert selected_values(record_filter(texts=[text]), *values, '{"id":8,"by":"a b"}') == values
    assert selected_values(record_filter(texts=[text.upper()], ignore_case=True), *values) == values


def test_whitespace_matters_outside_json_syntax() -> None:
    assert selected_values(record_filter(texts=["a: b"]), "a:b", "a: b") == ["a: b"]
    assert selected_values(record_filter(texts=['"by": "a, b"']), '{"by":"a,b"}') == []


@pytest.mark.parametrize(
    ("pattern", "expected"),
    [
        ("(?i)müller", ["Müller", "MÜLLER"]),
        ("M[uü]ller", ["Müller", "Muller"]),
        ('"Jörg"', [r'"J\u00f6rg"']),
        (r"M\xc3\xbcller|Jörg", ["Müller"]),
        ("(?L)Müller", ["Müller"]),
        ("M..ller", ["Müller"]),
    ],
)
def test_a_key_pattern_matches_bytes_and_if_it_is_not_ascii_also_characters(pattern: str, expected: list[str]) -> None:
    keys = ["Müller", "MÜLLER", "Muller", r'"J\u00f6rg"']
    chosen = record_filter(None, pattern)
    assert [key for key in keys if chosen.selects(Record(0, 0, key.encode(), None))] == expected
