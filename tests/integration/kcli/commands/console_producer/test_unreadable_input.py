"""kcli produce with a standard input whose reads fail."""

import json
import os
import socket
import struct
import sys

import pytest

from tests.support.running.consoles import SECONDS

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="The errors are those of Linux")


@pytest.mark.parametrize("options", ["", "--dry-run"])
@pytest.mark.parametrize(
    ("path", "mode", "reason"),
    [(os.devnull, "wb", b"Bad file descriptor"), ("/proc/self/mem", "rb", b"Input/output error")],
    ids=["as nohup leaves it", "like a bad disk"],
)
def test_an_unreadable_input_is_not_an_empty_one(kcli, options, path, mode, reason):
    with open(path, mode) as file, kcli.running(f"produce t {options}", stdin=file) as process:
        _, err = process.communicate(timeout=SECONDS)
    assert (err.splitlines()[0], process.returncode) == (b"Cannot read standard input: " + reason, 1)


def test_the_whole_lines_before_a_read_error_are_stored(kcli):
    with socket.create_server(("127.0.0.1", 0)) as server, socket.create_connection(server.getsockname()) as reader:
        with server.accept()[0] as writer:
            writer.sendall(b"first\nsecond\nthi")
            writer.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))  # closing resets it
        with kcli.running("produce t --json", stdin=reader) as process:
            out, err = process.communicate(timeout=SECONDS)
    assert err.startswith(b"Cannot read standard input: Connection reset by peer\n")
    assert (json.loads(out), process.returncode) == ({"topic": "t", "sent": 2, "failed": 0, "nextLine": 3}, 1)
    assert kcli.cluster.values() == [b"first", b"second"]


def test_the_error_of_a_terminal_whose_other_side_is_closed_ends_the_input(kcli):
    reading_side, writing_side = os.openpty()
    with open(reading_side, "rb") as terminal:
        with open(writing_side, "wb") as writer:
            writer.write(b"first\nsecond\n")
        with kcli.running("produce t", stdin=terminal) as process:
            process.communicate(timeout=SECONDS)
    assert (kcli.cluster.values(), process.returncode) == ([b"first", b"second"], 0)
