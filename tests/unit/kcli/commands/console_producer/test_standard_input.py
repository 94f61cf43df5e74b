"""Reads of standard input are joined only while the writer is ahead."""

import socket

import pytest

from kcli.commands.console_producer.standard_input import CHUNK_BYTES, FULL_PIPE_BYTES, GatheredReads

FULL = bytes(FULL_PIPE_BYTES)


@pytest.fixture
def gathered():
    """Return a function that gives the reads of these pieces. The input is always readable, or never."""
    writer, reader = socket.socketpair()  # select takes a socket on every system

    def start(pieces, *, is_readable=True):
        def read_chunk():
            if isinstance(piece := next(remaining), OSError):
                raise piece
            return piece

        remaining = iter(pieces)
        if is_readable:
            writer.send(b"x")
        return GatheredReads(reader.fileno(), read_chunk, now_ms=lambda: 0).read

    with writer, reader:
        yield start


def test_the_chunks_of_a_fast_writer_grow_slowly_up_to_those_of_a_file(gathered):
    sizes = [len(chunk) // FULL_PIPE_BYTES for chunk in iter(gathered([FULL] * 70 + [b""] * 2), b"")]
    assert sizes == [1, 1, 1, 2, 3, 4, 6, 9, 14, CHUNK_BYTES // FULL_PIPE_BYTES, 13]


def test_a_short_read_is_returned_at_once(gathered):
    read = gathered([bytes(CHUNK_BYTES), FULL[1:], b"next"])
    assert [len(read()) for _ in range(3)] == [CHUNK_BYTES, FULL_PIPE_BYTES - 1, 4]


def test_a_full_read_is_returned_if_the_writer_pauses(gathered):
    read = gathered([bytes(CHUNK_BYTES), FULL, b"later"], is_readable=False)
    assert [len(read()) for _ in range(3)] == [CHUNK_BYTES, FULL_PIPE_BYTES, 5]


def test_an_error_comes_after_the_data_that_was_read_before_it(gathered):
    read = gathered([bytes(CHUNK_BYTES), FULL, b"last\n", ConnectionResetError()])
    read()
    assert read() == FULL + b"last\n"
    with pytest.raises(ConnectionResetError):
        read()
