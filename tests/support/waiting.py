"""Waits for other processes, with a deadline."""

import contextlib
import random
import select
import socket
import struct
import threading
from collections import deque
from collections.abc import Callable
from time import monotonic
from typing import TypeVar

T = TypeVar("T")
STEP_S = 0.02
SLOW_STEP_S = 0.2  # for a condition that starts a process or connects to a cluster
API_VERSIONS_V0 = struct.pack(">ihhih", 10, 18, 0, 7, -1)


def until(condition: Callable[[], T], seconds: float, what: str, step_s: float = STEP_S) -> T:
    """Call `condition` until its result is true, and return the result. Raises TimeoutError, which mentions `what`."""
    deadline = monotonic() + seconds
    never = threading.Event()
    while not (result := condition()):
        if monotonic() > deadline:
            raise TimeoutError(f"waited {seconds} s for {what}")
        never.wait(step_s)
    return result


def responds(host: str, port: int, seconds: float = 2) -> bool:
    """Return whether a Kafka broker responds to ApiVersions at this address."""
    try:
        with socket.create_connection((host, port), seconds) as connection:
            connection.sendall(API_VERSIONS_V0)
            ready, _, _ = select.select([connection], [], [], seconds)
            return bool(ready) and len(connection.recv(8)) == 8
    except OSError:
        return False


_recent_ports = deque[int](maxlen=200)


def free_port() -> int:
    """Return a free port that was not returned recently, since an earlier caller's server may not have started yet."""
    while True:
        with socket.socket() as probe:
            probe.bind(("127.0.0.1", 0))
            port: int = probe.getsockname()[1]
        if port not in _recent_ports:
            _recent_ports.append(port)
            return port


def free_ports(count: int, *, below: int = 32_000) -> int:
    """The first of `count` free ports in a row, none of which the system uses for outgoing connections."""
    while True:
        first = random.randrange(10_000, below)
        with contextlib.ExitStack() as probes, contextlib.suppress(OSError):
            for port in range(first, first + count):
                probes.enter_context(socket.socket()).bind(("127.0.0.1", port))
            return first
