"""Compression: the framings that other clients read and write, and decompression bombs."""

import gzip
import struct
from collections.abc import Callable
from functools import partial

import cramjam
import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.records import compression
from kcli_protocol.records.batch import GZIP, LZ4, SNAPPY, ZSTD

TEXT = b"the quick brown fox " * 9000  # larger than one block of every framing


@pytest.mark.parametrize("codec", [GZIP, SNAPPY, LZ4, ZSTD])
@pytest.mark.parametrize("data", [b"", b"a", TEXT, bytes(range(256)) * 600], ids=["empty", "one", "text", "bytes"])
def test_compressed_data_survives_a_round_trip(codec: int, data: bytes) -> None:
    assert compression.decompress(codec, compression.compress(codec, data)) == data


def test_incompressible_data_survives_an_lz4_round_trip() -> None:
    noise = cramjam.gzip.compress(bytes(range(256)) * 4000, level=9)
    data = bytes(noise) * 3
    packed = compression.compress(LZ4, data)
    assert compression.decompress(LZ4, packed) == data


@pytest.mark.parametrize(
    ("codec", "level"), [(GZIP, 1), (GZIP, 9), (GZIP, -1), (LZ4, 1), (LZ4, 17), (ZSTD, -5), (ZSTD, 22)]
)
def test_compression_levels_are_accepted(codec: int, level: int) -> None:
    """KIP-390."""
    assert compression.decompress(codec, compression.compress(codec, TEXT, level)) == TEXT


def test_snappy_is_read_with_and_without_frames_and_written_with_frames() -> None:
    """Java writes xerial's framing; librdkafka writes one unframed block."""
    bare = bytes(cramjam.snappy.compress_raw(TEXT))
    assert compression.decompress(SNAPPY, bare) == TEXT
    framed = compression.compress(SNAPPY, TEXT)
    assert framed[:16] == b"\x82SNAPPY\x00" + struct.pack(">ii", 1, 1)
    assert struct.unpack(">i", framed[16:20])[0] == len(cramjam.snappy.compress_raw(TEXT[: 32 << 10]))


def test_lz4_blocks_are_independent() -> None:
    """Java's reader rejects linked blocks. Flags 0x60: version 1, independent; 0x40: 64 KB."""
    assert compression.compress(LZ4, TEXT)[:7].hex() == "04224d18604082"


@pytest.mark.parametrize("codec", [GZIP, SNAPPY, LZ4, ZSTD])
def test_data_that_decompresses_beyond_the_limit_is_rejected(codec: int) -> None:
    bomb = compression.compress(codec, bytes(3 << 20))
    assert len(compression.decompress(codec, bomb, limit=3 << 20)) == 3 << 20
    with pytest.raises(Rejected) as rejected:
        compression.decompress(codec, bomb, limit=(3 << 20) - 1)
    assert rejected.value.code is ErrorCode.CORRUPT_MESSAGE


def test_snappy_block_with_a_huge_decompressed_size_is_rejected() -> None:
    with pytest.raises(Rejected, match="CORRUPT_MESSAGE"):
        compression.decompress(SNAPPY, b"\xff\xff\xff\xff\x0f" + b"x" * 20)


@pytest.mark.parametrize("codec", [GZIP, SNAPPY, LZ4, ZSTD])
@pytest.mark.parametrize("corruption", ["cut", "noise", "nothing"])
def test_corrupt_compressed_streams_are_rejected(codec: int, corruption: str) -> None:
    packed = compression.compress(codec, TEXT)
    broken = {"cut": packed[:-9], "noise": b"\x01\x02\x03" * 30, "nothing": packed[:3]}[corruption]
    with pytest.raises(Rejected) as rejected:
        compression.decompress(codec, broken)
    assert rejected.value.code is ErrorCode.CORRUPT_MESSAGE


def test_unknown_compression_codecs_are_rejected() -> None:
    with pytest.raises(Rejected, match="CORRUPT_MESSAGE"):
        compression.decompress(5, b"x")
    with pytest.raises(Rejected, match="UNSUPPORTED_COMPRESSION_TYPE"):
        compression.compress(5, b"x")


def test_gzip_can_be_read_by_python() -> None:
    assert gzip.decompress(compression.compress(GZIP, TEXT)) == TEXT


@pytest.mark.parametrize("level", [1, 8, 10, 17])
def test_only_the_default_lz4_level_uses_the_fast_compressor(level: int) -> None:
    """As in Kafka's Lz4BlockOutputStream, where level 9 compresses less than level 1."""
    data = b",".join(b'{"customer":%d}' % (number * 7919 % 10_007) for number in range(10_000))
    fast, high = compression.compress(LZ4, data, 9), compression.compress(LZ4, data, level)
    assert fast == compression.compress(LZ4, data)
    assert len(high) < len(fast)
    assert compression.decompress(LZ4, high) == data
    assert high[4] & 0x20, "Java's clients read only independent blocks"


@pytest.mark.parametrize("codec", [GZIP, SNAPPY, LZ4, ZSTD])
@pytest.mark.parametrize(
    "odd_one", [b"", b"a" + compression.SEPARATOR + b"b", compression.SEPARATOR[:-1], TEXT], ids=len
)
def test_parts_are_decompressed_together_whatever_they_contain(codec: int, odd_one: bytes) -> None:
    parts = [odd_one, *(b"record %d" % number for number in range(20)), odd_one]
    compressed = [compression.compress(codec, part) for part in parts]
    assert [*compression.decompress_all(codec, compressed, 1 << 20)] == parts


@pytest.mark.parametrize("codec", [GZIP, SNAPPY, LZ4, ZSTD])
def test_a_corrupt_part_or_too_much_data_fails_all_parts(codec: int) -> None:
    parts = [compression.compress(codec, b"ten bytes.")] * 20
    assert len([*compression.decompress_all(codec, parts, 200)]) == 20
    with pytest.raises(compression.TooLarge):
        list(compression.decompress_all(codec, parts, 199))
    with pytest.raises(compression.CorruptData):
        list(compression.decompress_all(codec, [*parts, b"not compressed", *parts], 1 << 20))


@pytest.mark.parametrize("codec", [1, 2])
def test_small_parts_have_the_same_results_and_errors_together_and_alone(codec: int) -> None:
    def outcome(decompress: Callable[[], object]) -> object:
        try:
            return decompress()
        except Rejected as error:
            return error.message

    data = compression.compress(codec, b"records " * 9)
    for part, limit in [(data, 72), (data, 71), (data[:-1], 99), (data[:-1] + b"x", 99), (data * 2, 999), (b"", 99)]:
        together = outcome(partial(next, compression.decompress_all(codec, [part], limit)))
        assert together == outcome(partial(compression.decompress, codec, part, limit))
