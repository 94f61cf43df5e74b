"""A client that sends small requests and measures the longest response time while others cause heavy work.

It is a separate process, because a thread would also measure how long the benchmark holds the GIL.
"""

import os
import select
import socket
import subprocess
import sys
from time import perf_counter
from typing import NamedTuple, Self

from tests.support.servers.nodes import HOST, Node

# ApiVersions v0, which needs only the broker's event loop.
PROBE_REQUEST = bytes.fromhex("0000000a 0012 0000 00000001 ffff")
PAUSE_S = 0.002


class ProbedWork(NamedTuple):
    seconds: float  # how long the work took
    longest_ms: float  # the longest response time that the probe saw meanwhile


class LatencyProbe:
    """Connects when it is created, and sends one request after another inside its `with` block."""

    def __init__(self, node: Node) -> None:
        command = [sys.executable, "-m", __name__, str(node.port)]
        self._process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        self._read_seconds()

    @property
    def longest_s(self) -> float:
        """The longest response time so far, including the request that is in flight."""
        self._process.stdin.write(b"?")
        return self._read_seconds()

    def _read_seconds(self) -> float:
        line = self._process.stdout.readline()
        assert line, "the probe process has exited"
        return float(line)

    def __enter__(self) -> Self:
        self._process.stdin.write(b"!")
        return self

    def __exit__(self, *_: object) -> None:
        self._process.communicate()


def _probe_until_input_ends(port: int) -> None:
    """Start at the first byte of standard input; print the longest time at the start and for each further byte."""
    commands, longest_s = sys.stdin.buffer.raw, 0.0
    with socket.create_connection((HOST, port)) as connection:
        _response_seconds(connection)
        os.write(1, b"0\n")
        commands.read(1)
        while True:
            if not select.select([commands], [], [], PAUSE_S)[0]:
                longest_s = max(longest_s, _response_seconds(connection))
            elif commands.read(1):
                os.write(1, b"%f\n" % longest_s)
            else:
                return


def _response_seconds(connection: socket.socket) -> float:
    sent_at = perf_counter()
    connection.sendall(PROBE_REQUEST)
    size = int.from_bytes(connection.recv(4, socket.MSG_WAITALL), "big")
    assert 0 < size == len(connection.recv(size, socket.MSG_WAITALL)), "the connection was closed"
    return perf_counter() - sent_at


if __name__ == "__main__":
    _probe_until_input_ends(int(sys.argv[1]))
