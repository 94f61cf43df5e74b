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


def test_a_full_pipe_takes_no_more_and_holds_whole_lines(pipe: tuple[int, int]) -> None:
    outlet, data = NonblockingOutput(pipe[1]), memoryview(b"a line that a pipe has no even number of\n" * 10_000)
    out = outlet.write(data, 0)
    assert 0 < out < len(data)
    assert data[out - 1 : out] == b"\n"
    assert outlet.write(data[out:], 0) == 0
    assert not outlet.is_writable(0)
    os.read(pipe[0], 1 << 20)
    assert outlet.write(data[out:], 0) > 0


def test_a_reader_that_is_gone_is_noticed_when_nothing_more_is_taken(pipe: tuple[int, int]) -> None:
    outlet = NonblockingOutput(pipe[1])
    assert not outlet.is_closed
    os.close(pipe[0])
    assert outlet.is_closed
    with pytest.raises(BrokenPipeError):
        outlet.write(memoryview(b"x"), 0)


def test_who_has_to_end_waits_only_while_something_is_taken(pipe: tuple[int, int]) -> None:
    clock = iter(range(0, 1 << 20, 600))
    data = b"x" * (1 << 20)
    out = write_rest(NonblockingOutput(pipe[1]), data, lambda: float(next(clock)))
    assert 0 < out < len(data)


def test_a_file_takes_all_at_once(tmp_path: Path) -> None:
    with (tmp_path / "out").open("wb") as file:
        data = b"x" * (1 << 20)
        assert NonblockingOutput(file.fileno()).write(memoryview(data), 0) == len(data)
    assert (tmp_path / "out").read_bytes() == data


def test_a_line_that_is_longer_than_a_piece_is_cut() -> None:
    long = memoryview(b"x" * 2 * select.PIPE_BUF + b"\n")
    assert len(pipe_portion(long)) == select.PIPE_BUF
    assert bytes(pipe_portion(memoryview(b"ab\n" + bytes(long)))) == b"ab\n"
    assert bytes(pipe_portion(memoryview(b"ab"))) == b"ab"
