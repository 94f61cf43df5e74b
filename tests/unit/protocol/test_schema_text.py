"""The text notation for record schemas, and the validation of parsed structs."""

import re
from dataclasses import dataclass, make_dataclass
from pathlib import Path
from typing import Any
from uuid import UUID

import pytest

from kcli_protocol.codec import decoder, encoder
from kcli_protocol.schema import Struct
from kcli_protocol.schema_text import parse

ZERO = UUID(int=0)
TEXTS = (Path(__file__).parent / "record_texts.txt").read_text().splitlines()


@dataclass(frozen=True)
class Endpoint:
    name: str = ""
    host: str = ""
    port: int = 0


@dataclass
class Change:
    partition_id: int
    topic_id: UUID = ZERO
    isr: tuple[int, ...] | None = None
    leader: int = -2
    endpoint: Endpoint | None = None


TEXT = "partition_id int32, topic_id uuid, <tags 0: isr compact []int32, 1: leader int32>"


def shape(struct: Struct) -> list[tuple[Any, ...]]:
    return [(f.name, f.type, f.array, f.nullable, f.tag, f.default) for f in struct.fields]


def round_trip_hex(struct: Struct, message: Any) -> str:
    out = bytearray()
    encoder(struct)(message, out)
    assert decoder(struct)(out, 0) == (message, len(out))
    return out.hex()


def test_parsed_schema_takes_its_field_defaults_from_the_message_class() -> None:
    struct = parse("Change", TEXT, Change)
    assert struct.flexible
    assert shape(struct) == [
        ("partition_id", "int32", False, False, None, None),
        ("topic_id", "uuid", False, False, None, ZERO),
        ("isr", "int32", True, True, 0, None),
        ("leader", "int32", False, False, 1, -2),
    ]


def test_a_tagged_field_is_only_written_if_it_differs_from_its_default() -> None:
    struct = parse("Change", TEXT, Change)
    assert round_trip_hex(struct, Change(1)) == "00000001" + "00" * 16 + "00"
    assert round_trip_hex(struct, Change(1, isr=())) == "00000001" + "00" * 16 + "01" + "000101"
    assert (
        round_trip_hex(struct, Change(1, isr=(7,), leader=3))
        == "00000001" + "00" * 16 + "02" + "00050200000007" + "010400000003"
    )


def test_nullable_struct_is_encoded_with_a_leading_null_indicator() -> None:
    """KIP-893: the marker is -1 or 1, but an unsigned varint in a tagged field, as in Kafka's generated classes."""
    inner = "endpoint nullable {name compact string, host compact string, port uint16, <tags>}"
    plain = parse("Plain", f"partition_id int32, {inner}, <tags>", Change, {"endpoint": Endpoint})
    tagged = parse("Tagged", f"partition_id int32, <tags 0: {inner}>", Change, {"endpoint": Endpoint})
    example = Change(1, endpoint=Endpoint("a", "b", 258))
    assert round_trip_hex(plain, Change(1)) == "00000001" + "ff" + "00"
    assert round_trip_hex(plain, example) == "00000001" + "01" + "0261" + "0262" + "0102" + "00" + "00"
    assert round_trip_hex(tagged, Change(1)) == "00000001" + "00"
    assert round_trip_hex(tagged, example) == "00000001" + "01" + "00" + "08" + "01" + "0261" + "0262" + "0102" + "00"
    assert decoder(tagged)(bytes.fromhex("00000001" + "01" + "00" + "01" + "00"), 0)[0] == Change(1)


def test_null_in_a_tagged_field_with_a_non_null_default_is_written() -> None:
    holder = make_dataclass(
        "Holder", [("end", Endpoint | None, Endpoint("a")), ("ids", object, ()), ("n", str | None, "")]
    )
    inner = "{name compact string, host compact string, port uint16, <tags>}"
    text = f"<tags 0: end nullable {inner}, 1: ids compact nullable []int8, 2: n compact nullable string>"
    struct = parse("Holder", text, holder, {"end": Endpoint})
    assert round_trip_hex(struct, holder()) == "00"
    assert round_trip_hex(struct, holder(Endpoint("a"))) == "00"
    assert round_trip_hex(struct, holder(None, None, None)) == "03" + "000100" + "010100" + "020100"
    assert round_trip_hex(struct, holder(Endpoint("a"), (1,), "é")) == "02" + "01020201" + "020303c3a9"


def test_flexible_struct_can_contain_a_legacy_string() -> None:
    """As for the client ID in a request header: the struct has tags, but the string has an int16 length."""
    header = make_dataclass("Header", [("id", int), ("client", str | None)])
    struct = parse("Header", "id int32, client nullable string, <tags>", header)
    assert round_trip_hex(struct, header(1, "ab")) == "00000001" + "0002" + "6162" + "00"
    assert round_trip_hex(struct, header(1, None)) == "00000001" + "ffff" + "00"


def test_constructors_of_inner_structs_are_found_by_name_or_path() -> None:
    inner, outer = make_dataclass("Inner", [("a", int)]), make_dataclass("Outer", [("rows", object)])
    other = make_dataclass("Other", [("rows", object)])
    text = "rows []{rows []{a int32}}"
    struct = parse("Outer", text, outer, {"rows": other, "rows.rows": inner})
    assert round_trip_hex(struct, outer((other((inner(5),)),))) == "00000001" * 2 + "00000005"


def test_schema_without_tags_is_not_flexible() -> None:
    struct = parse("Key", "partition_id int32", Change)
    assert round_trip_hex(struct, Change(5)) == "00000005"


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        ("partition_id int33", "not a type"),
        ("partition_id", "where a word is expected"),
        ("partition_id int32 topic_id uuid", "where , is expected"),
        ("partition_id int32, <tags 0: isr compact []int32", "is expected"),
        ("partition_id int32; topic_id uuid", "unreadable"),
        ("partition_id int32, <tags>, topic_id uuid", "follows the end"),
        ("partition_id int32, epoch int32", "takes no epoch"),
        ("topic_id uuid", "needs partition_id"),
        ("topic_id uuid, <tags 0: partition_id int32>", "needs a default"),
        ("partition_id int32, isr compact []int32", "compact"),
        ("partition_id int32, endpoint {name string}", "not declared nullable"),
        ("partition_id int32, ends []{name string}", "no constructor"),
    ],
)
def test_invalid_schema_text_is_rejected(text: str, complaint: str) -> None:
    with pytest.raises(ValueError, match=complaint):
        parse("Change", text, Change, {"endpoint": Endpoint})


class AnyMaker(dict[str, Any]):
    """A mapping that returns a generic constructor for any field path."""

    def __missing__(self, path: str) -> Any:
        return lambda **values: tuple(values.items())

    def get(self, path: str, default: Any = None) -> Any:
        return self[path]


@pytest.mark.parametrize("line", TEXTS, ids=lambda line: line.partition(" ")[0])
def test_every_record_schema_of_kafka_can_be_parsed(line: str) -> None:
    """Record formats that Kafka 4.3.1's own classes print."""
    name, text = re.split(r" ", line, maxsplit=1)
    struct = parse(name, text, lambda **values: values, AnyMaker())
    decoder(struct), encoder(struct)
    assert len(struct.fields) == len({field.name for field in struct.fields})


def test_client_id_is_the_only_field_with_a_non_compact_length_in_flexible_versions() -> None:
    odd = {}
    for line in TEXTS:
        name, text = line.split(" ", 1)
        struct = parse(name, text, lambda **values: values, AnyMaker())
        if struct.flexible and (legacy := [field.name for field in struct.fields if field.legacy]):
            odd[name] = legacy
    assert odd == {"RequestHeaderData.v2": ["client_id"]}
