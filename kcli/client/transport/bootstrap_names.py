"""Waits until a bootstrap server's name resolves (bootstrap.resolve.timeout.ms).

This is for clients that start before their cluster.

Source: KIP-909.
"""

import socket
import time
from collections.abc import Callable

from kcli.client.connection import Connection
from kcli.errors import Unreachable
from kcli.system.input_files import HOSTS_FILE
from kcli.waits import Wait

RETRY_S = 0.1


def resolves(host: str) -> bool:
    try:
        return bool(socket.getaddrinfo(host, None))
    except OSError, UnicodeError:
        return False


def wait_for_names(
    connection: Connection,
    timeout_ms: int,
    resolves: Callable[[str], bool] = resolves,
    clock: Callable[[], float] = time.monotonic,
    sleep: Callable[[float], None] = time.sleep,
) -> None:
    """Wait until the host name of any bootstrap server resolves. Raises Unreachable on timeout."""
    deadline_s = clock() + timeout_ms / 1000
    with Wait(f"a host name in {connection.named} to resolve"):
        while not any(resolves(host) for host, _ in connection.bootstrap):
            if clock() >= deadline_s:
                raise Unreachable(
                    f"Failed to resolve bootstrap servers after {timeout_ms}ms. "
                    "Please check your bootstrap.servers configuration and DNS settings.",
                    f"No host name in {connection.named} resolves. Check DNS and {HOSTS_FILE}.",
                )
            sleep(RETRY_S)
