"""Waits for other processes, with a deadline."""

import os
import random
import secrets
import select
import socket
import struct
import threading
from collections import deque
from collections.abc import Callable
from time import monotonic

STEP_S = 0.02
SLOW_STEP_S = 0.2  # for a condition that starts a process or connects to a cluster
API_VERSIONS_V0 = struct.pack(">ihhih", 10, 18, 0, 7, -1)


def until[T](condition: Callable[[], T], seconds: float, what: str, step_s: float = STEP_S) -> T:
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


def _ports_of_this_worker() -> range:
    """Return this pytest-xdist worker's share of the ports that neither Linux nor `kcli cluster up` assigns."""
    worker = int(os.environ.get("PYTEST_XDIST_WORKER", "gw0").removeprefix("gw"))
    return range(61_000 + worker, 65_500, int(os.environ.get("PYTEST_XDIST_WORKER_COUNT", "1")))


_OWN_PORTS = _ports_of_this_worker()
_recent_ports = deque[int](maxlen=len(_OWN_PORTS) // 2)


def free_port() -> int:
    """Return a port that stays free until its server starts, and while that server is restarted.

    Binding to port 0 would give an ephemeral port, which any other test's socket can get in the meantime.
    """
    for _ in _OWN_PORTS:
        port = secrets.choice(_OWN_PORTS)  # some campaigns seed `random`
        if port not in _recent_ports and _can_bind(port):
            _recent_ports.append(port)
            return port
    raise OSError(f"found no free port in {_OWN_PORTS}")


def free_ports(count: int, *, below: int = 32_000) -> int:
    """The first of `count` free ports in a row, none of which the system uses for outgoing connections."""
    while True:
        first = random.randrange(10_000, below)
        if all(_can_bind(port) for port in range(first, first + count)):
            return first


def _can_bind(port: int) -> bool:
    with socket.socket() as probe:
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            return False
    return True
