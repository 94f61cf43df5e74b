"""Writing to a slow reader never blocks, and each piece ends with a complete line."""

import os
import select
from collections.abc import Iterator
from pathlib import Path

import pytest

from kcli.client.pipeline.nonblocking_output import NonblockingOutput, pipe_portion, write_rest


@pytest.fixture
def pipe() -> Iterator[tuple[int, int]]:
    ends = os.pipe()
    yield ends
    for end in ends:
        try:
            os.close(end)
        except OSError:
            assert end == ends[0], "one test closes it"


def test_nonblocking_write_to_a_full_pipe_stops_at_the_end_of_a_line(pipe: tuple[int, int]) -> None:
    outlet, data = NonblockingOutput(pipe[1]), memoryview(b"a line that a pipe has no even number of\n" * 10_000)
    out = outlet.write(data, 0)
    assert 0 < out < len(data)
    assert data[out - 1 : out] == b"\n"
    assert outlet.write(data[out:], 0) == 0
    assert not outlet.is_writable(0)
    os.read(pipe[0], 1 << 20)
    assert outlet.write(data[out:], 0) > 0


def test_closed_read_end_of_the_pipe_is_detected(pipe: tuple[int, int]) -> None:
    outlet = NonblockingOutput(pipe[1])
    assert not outlet.is_closed
    os.close(pipe[0])
    assert outlet.is_closed
    with pytest.raises(BrokenPipeError):
        outlet.write(memoryview(b"x"), 0)


def test_writing_the_remaining_output_times_out_if_nothing_reads_the_pipe(pipe: tuple[int, int]) -> None:
    clock = iter(range(0, 1 << 20, 600))
    data = b"x" * (1 << 20)
    out = write_rest(NonblockingOutput(pipe[1]), data, lambda: float(next(clock)))
    assert 0 < out < len(data)


def test_regular_file_accepts_all_data_in_one_write(tmp_path: Path) -> None:
    with (tmp_path / "out").open("wb") as file:
        data = b"x" * (1 << 20)
        assert NonblockingOutput(file.fileno()).write(memoryview(data), 0) == len(data)
    assert (tmp_path / "out").read_bytes() == data


def test_line_longer_than_pipe_buf_is_split() -> None:
    long = memoryview(b"x" * 2 * select.PIPE_BUF + b"\n")
    assert len(pipe_portion(long)) == select.PIPE_BUF
    assert bytes(pipe_portion(memoryview(b"ab\n" + bytes(long)))) == b"ab\n"
    assert bytes(pipe_portion(memoryview(b"ab"))) == b"ab"
