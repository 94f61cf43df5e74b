"""Protocol decoders reject invalid bytes promptly, and only ever with Malformed."""

import random
from contextlib import suppress
from dataclasses import dataclass
from typing import Any
from uuid import UUID

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kcli_protocol import api
from kcli_protocol.buffers import Buffer
from kcli_protocol.codec import Decoder, Malformed, decoder, encoder
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.index import APIS
from kcli_protocol.primitives import read_uvarint, uvarint
from kcli_protocol.schema import Struct
from kcli_protocol.schema_text import parse
from tests.support.apache_kafka.sample_messages import sample_message
from tests.support.thorough import tries

KEYS = sorted(APIS)


@dataclass
class Row:
    name: str = ""
    data: bytes | None = None
    numbers: tuple[int, ...] = ()
    ids: tuple[UUID, ...] = ()
    extra: int = 0


LEGACY = parse("Legacy", "name string, data nullable bytes, numbers []int32, ids []uuid", Row)
FLEXIBLE = parse("Flexible", "name compact string, numbers compact []int16, <tags 3: extra int32>", Row)
SAMPLE = Row("nam\u00e9", b"data", (1, -2), (UUID(int=5), UUID(int=0)))


def encode(struct: Struct, message: Any) -> bytes:
    out = bytearray()
    encoder(struct)(message, out)
    return bytes(out)


def decode_error(struct: Struct, data: Buffer, at: int = 0) -> str:
    with pytest.raises(Malformed) as caught:
        decoder(struct)(data, at)
    assert caught.value.code == ErrorCode.INVALID_REQUEST
    return str(caught.value.message)


@pytest.mark.parametrize("kind", [bytes, bytearray, memoryview])
def test_any_type_of_buffer_is_decoded_at_any_offset(kind: Any) -> None:
    data = encode(LEGACY, SAMPLE)
    assert decoder(LEGACY)(kind(b"before" + data + b"after"), 6) == (SAMPLE, 6 + len(data))


def test_fields_are_encoded_as_specified() -> None:
    data = (
        "00056e616dc3a9" + "0000000464617461" + "0000000200000001fffffffe" + "00000002" + "00" * 15 + "05" + "00" * 16
    )
    assert encode(LEGACY, SAMPLE).hex() == data
    assert encode(FLEXIBLE, Row("a", numbers=(1,), extra=7)).hex() == "0261" + "020001" + "01030400000007"


@pytest.mark.parametrize("count", [0, 1, 126, 127, 128, 200, 20_000])
def test_compact_lengths_round_trip_at_varint_size_boundaries(count: int) -> None:
    message = Row("n" * count, numbers=tuple(range(-5, count - 5)))
    assert decoder(FLEXIBLE)(encode(FLEXIBLE, message), 0)[0] == message


def test_lists_and_tuples_are_encoded_equally() -> None:
    message = Row("a")
    message.numbers = [1, 2]  # type: ignore[assignment]
    assert encode(FLEXIBLE, message) == encode(FLEXIBLE, Row("a", numbers=(1, 2)))


def test_unknown_tags_are_skipped() -> None:
    data = bytes.fromhex("0261" + "01" + "03" + "0002abcd" + "030400000007" + "050101")
    assert decoder(FLEXIBLE)(data, 0) == (Row("a", extra=7), len(data))


@pytest.mark.parametrize(
    ("struct", "data", "complaint"),
    [
        (LEGACY, "ffff", "null or negative"),  # a name that may not be null
        (LEGACY, "7fff", "ends before Legacy.name"),
        (LEGACY, "0001ff", "not UTF-8"),
        (LEGACY, "0000" + "7fffffff", "ends before Legacy.data"),
        (LEGACY, "0000" + "ffffffff" + "7fffffff", "ends before Legacy.numbers"),
        (LEGACY, "0000" + "ffffffff" + "ffffffff", "null or negative"),
        (LEGACY, "0000" + "ffffffff" + "00000000" + "00000002" + "00" * 31, "ends before Legacy.ids"),
        (FLEXIBLE, "00", "null or negative"),
        (FLEXIBLE, "ffffffff0f", "ends before Flexible.name"),
        (FLEXIBLE, "ffffffff1f", "larger than 32 bits"),
        (FLEXIBLE, "8080808080808001", "longer than 5 bytes"),
        (FLEXIBLE, "808080808000", "longer than 5 bytes"),
        (FLEXIBLE, "80" * 1000, "longer than 5 bytes"),
        (FLEXIBLE, "01" + "ffffffff0f", "ends before Flexible.numbers"),
        (FLEXIBLE, "01" + "01" + "ffffffff0f", "ends before Flexible tags"),
        (FLEXIBLE, "01" + "01" + "01" + "0305" + "0000000000", "size"),  # a tag that is longer than its field
        (FLEXIBLE, "01" + "01" + "01" + "0303" + "0000000000", "size"),
        (FLEXIBLE, "01" + "01" + "01" + "0709" + "00", "ends before Flexible tags"),
        (FLEXIBLE, "", "ends inside Flexible"),
    ],
)
def test_decoding_invalid_bytes_raises_malformed_with_the_reason(struct: Struct, data: str, complaint: str) -> None:
    assert complaint in decode_error(struct, bytes.fromhex(data))


def test_compact_strings_have_the_length_limit_of_legacy_ones() -> None:
    assert "too long" in decode_error(FLEXIBLE, uvarint(32_769) + b"a" * 32_768 + b"\0" * 100)
    assert decoder(FLEXIBLE)(uvarint(32_768) + b"a" * 32_767 + b"\1\0", 0)[0] == Row("a" * 32_767)
    with pytest.raises(ValueError, match="longer than 32767"):
        encode(FLEXIBLE, Row("a" * 32_768))


def test_nothing_after_the_end_of_a_view_is_read() -> None:
    data = encode(LEGACY, SAMPLE)
    for end in range(len(data)):
        decode_error(LEGACY, memoryview(data)[:end])


def test_a_negative_length_is_null_for_nullable_fields() -> None:
    """Kafka reads any negative length as null, but writes -1."""
    data = bytes.fromhex("0000" + "fffffffe" + "00000000" + "00000000")
    assert decoder(LEGACY)(data, 0)[0] == Row("", None)


@given(st.integers(0, 2**32 - 1))
def test_unsigned_varints_survive_a_round_trip(value: int) -> None:
    data = uvarint(value)
    assert read_uvarint(data, 0) == (value, len(data))
    assert len(data) == max(1, -(-value.bit_length() // 7))


@pytest.mark.parametrize("data", ["", "80", "ffff"])
def test_an_incomplete_varint_is_malformed(data: str) -> None:
    with pytest.raises(Malformed):
        read_uvarint(bytes.fromhex(data), 0)


def samples(key: int) -> list[tuple[Decoder, bytes]]:
    """Return a decoder and a sample encoded message for every request and response version of an API."""
    _, _, first, last, _ = APIS[key]
    structs = [
        make(key, version) for version in range(first, last + 1) for make in (api.request_struct, api.response_struct)
    ]
    return [(decoder(struct), encode(struct, sample_message(struct))) for struct in structs]


@pytest.mark.parametrize("key", KEYS, ids=lambda key: APIS[key][0])
@pytest.mark.slow
def test_every_truncated_message_is_malformed(key: int) -> None:
    for decode, data in samples(key):
        assert decode(data, 0)[1] == len(data)
        for end in range(len(data)):
            # pytest.raises would take longer than the decoder.
            with suppress(Malformed):
                pytest.fail(f"{end} of {len(data)} bytes are decoded: {decode(memoryview(data)[:end], 0)}")


@pytest.mark.parametrize("key", KEYS, ids=lambda key: APIS[key][0])
@pytest.mark.slow
def test_mutated_messages_are_decoded_or_raise_malformed(key: int) -> None:
    rng = random.Random(key)
    for decode, data in samples(key):
        for _ in range(60):
            changed = bytearray(data)
            for _ in range(rng.choice((1, 1, 2, 5))):
                if changed:
                    changed[rng.randrange(len(changed))] = rng.choice((0, 1, 0x7F, 0x80, 0xFF, rng.randrange(256)))
            try:
                decode(changed, 0)
            except Malformed:
                continue


@settings(max_examples=tries(30, thorough=150), deadline=None, database=None)
@given(data=st.binary(max_size=120), key=st.sampled_from(KEYS))
def test_random_bytes_are_decoded_or_malformed(data: bytes, key: int) -> None:
    for decode, _ in samples(key)[-2:]:
        try:
            _, end = decode(data, 0)
        except Malformed:
            continue
        assert end <= len(data)
