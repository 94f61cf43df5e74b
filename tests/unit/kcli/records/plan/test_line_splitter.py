"""Splitting input into lines, if it arrives in pieces of any size."""

import io
import random

import pytest

from kcli.errors import ConfigurationError, Failure
from kcli.records.plan.line_splitter import CRLF, LF, LineSplitter
from tests.support.thorough import seeds


def split(text: bytes, ending: str | None = None, size: int = 1 << 20, delimiter: bytes | None = None) -> list[bytes]:
    splitter = LineSplitter(ending, delimiter)
    pieces = [text[at : at + size] for at in range(0, len(text), size)]
    return [line for piece in pieces for line in splitter.feed(piece)] + splitter.end()


@pytest.mark.parametrize("size", [1, 2, 3, 7, 100])
@pytest.mark.parametrize("seed", seeds(8, thorough=20))
def test_lines_end_as_java_reads_them(seed: int, size: int) -> None:
    """BufferedReader.readLine has the rule of Python's universal newlines."""
    rng = random.Random(seed)
    text = bytes(rng.choices(b"ab\r\n\xff", k=rng.randint(0, 60)))
    expected = io.TextIOWrapper(io.BytesIO(text), "latin-1", newline=None).read().encode("latin-1").split(b"\n")
    assert split(text, size=size) == (expected if expected[-1] else expected[:-1])


@pytest.mark.parametrize("delimiter", [b"a", b"aa", b"aba", b"\r\n", b"abaab"])
@pytest.mark.parametrize("seed", seeds(4, thorough=50))
def test_a_delimiter_is_found_wherever_the_pieces_end(seed: int, delimiter: bytes) -> None:
    text = b"\xef\xbb\xbf" + bytes(random.Random(seed).choices(b"aaabb\r\n", k=200))
    expected = text.split(delimiter)
    for size in (1, 2, 3, 7, 1000):
        assert split(text, size=size, delimiter=delimiter) == (expected if expected[-1] else expected[:-1])


@pytest.mark.parametrize("size", [1, 2, 100])
@pytest.mark.parametrize(
    ("ending", "text", "expected"),
    [
        (LF, b"a\r\nb\rc\nd\r", [b"a\r", b"b\rc", b"d\r"]),
        (CRLF, b"a\r\nb\rc\nd\r\r\ne", [b"a", b"b\rc", b"d\r", b"e"]),
        (LF, b"\xef\xbb\xbfa\n", [b"\xef\xbb\xbfa"]),
        (CRLF, b"\xef\xbb\xbfa\r\n", [b"a"]),
        (None, b"\xef\xbb\xbfa\n", [b"a"]),
        (None, b"\xef\xbb", [b"\xef\xbb"]),
        (None, b"\xef\n\xbb\xbf", [b"\xef", b"\xbb\xbf"]),
        (LF, b"\xff\xfea\0\n", [b"\xff\xfea\0"]),
    ],
)
def test_splitter_handles_byte_order_marks_and_configured_line_endings(
    ending: str | None, text: bytes, expected: list[bytes], size: int
) -> None:
    assert split(text, ending, size) == expected


@pytest.mark.parametrize(
    ("text", "words"),
    [
        (b"\xef\xbb\xbfa\n", "The byte order mark at the start of the input is removed."),
        (b"a\rb\n", "A carriage return alone also ends a line, as in Kafka's tool."),
        (b"a\r\nb\r\n", ""),
    ],
)
def test_unusual_encodings_and_line_ends_are_reported(text: bytes, words: str) -> None:
    splitter = LineSplitter(None)
    splitter.feed(text)
    assert (splitter.notice or "").startswith(words)
    assert bool(splitter.notice) == bool(words)


@pytest.mark.parametrize("size", [1, 100])
@pytest.mark.parametrize("encoding", ["utf-16-le", "utf-16-be"])
def test_utf_16_is_rejected(encoding: str, size: int) -> None:
    with pytest.raises(Failure, match="begins with the byte order mark of UTF-16"):
        split("\ufeffgrün\n".encode(encoding), None, size)


def test_unknown_line_ending_is_rejected() -> None:
    with pytest.raises(ConfigurationError, match="Invalid value cr for line"):
        LineSplitter("cr")


def test_an_endless_line_casts_doubt_on_the_delimiter():
    with pytest.raises(Failure) as raised:
        LineSplitter(None, b";", max_request=1).feed(bytes(17 << 20))
    assert raised.value.advice == "Check that --delimiter is what separates the records."


def test_an_endless_line_is_rejected_soon_after_the_largest_record():
    splitter = LineSplitter(None, max_request=1 << 20)
    assert list(splitter.feed(b"first\nsecond\n")) == [b"first", b"second"]
    piece = bytes(1 << 20)
    for _ in range(32):
        splitter.feed(piece)
    with pytest.raises(Failure, match=r"Line 3 has no end after 33554432 bytes, and max\.request\.size is 1048576"):
        splitter.feed(b"x")
