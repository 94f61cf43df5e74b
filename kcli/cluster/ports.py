"""Ports of this machine: whether a port is free, which process uses it, and whether a broker responds there.

Source: KIP-35 (ApiVersions, the first request that every broker serves), proc(5) for the process that uses a port.
"""

import errno
import os
import random
import socket
import struct
import sys
from collections.abc import Iterable, Iterator, Mapping
from collections.abc import Set as AbstractSet
from contextlib import suppress
from typing import Any, NamedTuple

from kcli.client.transport.deadlines import Deadline, receive, send
from kcli.cluster.node_configs import FIRST_CONNECTION_PORT
from kcli.errors import Failure
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.frames import RequestHeader, decode_first_api_versions, decode_response_header, request_frame
from kcli_protocol.primitives import Malformed
from kcli_server.model.cluster_directory import CONTROL_CLIENT_ID

RESPONSE_S = 1.0
CORRELATION_ID = 0
# ApiVersions version 0. No fault rule applies to its client id.
API_VERSIONS = request_frame(RequestHeader(ApiKey.API_VERSIONS, 0, CORRELATION_ID, CONTROL_CLIENT_ID), b"")
# DescribeCluster version 0, as above, without the authorized operations.
DESCRIBE_CLUSTER = request_frame(RequestHeader(ApiKey.DESCRIBE_CLUSTER, 0, CORRELATION_ID, CONTROL_CLIENT_ID), bytes(2))
MAX_RESPONSE_BYTES = 1 << 20
# Socket states in /proc/net/tcp.
LISTEN = "0A"
TIME_WAIT = "06"

FIRST_FREE_PORT = 10_000
RANDOM_ATTEMPTS = 100
MAX_COMMAND_CHARS = 100  # of another program's command line in a message


class PortHolder(NamedTuple):
    """The socket that occupies a port: its TCP state, and a description of its process (empty if unknown)."""

    state: str
    process: str


def port_problem(host: str, port: int) -> str | None:
    """Return why a server cannot listen on `port`, or None if it can.

    Raises Failure if `host` is not a local address.
    """
    could_listen = False
    for family, kind, protocol, _, address in resolve_host(host, port):
        try:
            probe = socket.socket(family, kind, protocol)
        except OSError:
            continue  # the name may have an IPv6 address although the machine has no IPv6
        with probe:
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            if family == socket.AF_INET6:
                probe.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1)
            try:
                probe.bind(address)
                probe.listen(1)
            except OSError as error:
                if error.errno == errno.EADDRNOTAVAIL:
                    continue
                if error.errno == errno.EADDRINUSE:
                    return _in_use_message(port)
                return f"Port {port} cannot be used: {error.strerror}."
            could_listen = True
    if not could_listen:
        raise Failure(f"{host} is not an address of this machine.", "See: ip address (on a Mac: ifconfig)")
    # BSD and macOS let a server listen on one address although another server listens on that port of all addresses.
    return _in_use_message(port) if sys.platform != "linux" and accepts_connections(host, port) else None


def resolve_host(host: str, port: int = 0) -> Iterable[tuple[int, int, int, str, tuple[Any, ...]]]:
    """The addresses of a host name, as socket.getaddrinfo returns them. Raises Failure: it has none."""
    try:
        return socket.getaddrinfo(host or None, port, type=socket.SOCK_STREAM, flags=socket.AI_PASSIVE)
    except OSError as error:
        if host != "localhost":
            raise Failure(f"Cannot resolve {host}: {error.strerror}.") from error
        raise Failure(
            "Cannot resolve localhost: /etc/hosts lacks the line '127.0.0.1 localhost'.",
            "Add it, or use the address itself: --host 127.0.0.1",
        ) from error


def _in_use_message(port: int) -> str:
    """Return a message that says that a port is in use, and by which process."""
    holder = port_holder(port)
    if holder is None:
        return f"Port {port} is in use."
    by = f" by {holder.process}" if holder.process else ""
    if holder.state == LISTEN:
        return f"Port {port} is in use{by}."
    if holder.state == TIME_WAIT:
        return f"Port {port} was used by a recently closed connection; the system releases it within a minute."
    return f"Port {port} is the local port of a connection{by}, and becomes free when that closes."


def find_free_port(host: str, avoid: frozenset[int]) -> int:
    """A port that is free now and not in `avoid`.

    The port is outside the ephemeral range for outgoing connections, since it has to stay free until the server starts,
    and between a stop and the next start.
    """
    last = _first_connection_port() - 1
    for _ in range(RANDOM_ATTEMPTS if last > FIRST_FREE_PORT else 0):
        port = random.randint(FIRST_FREE_PORT, last)
        if port not in avoid and port_problem(host, port) is None:
            return port
    while True:  # hardly any port in that range is free: accept any port
        with socket.create_server(("", 0)) as probe:
            port = int(probe.getsockname()[1])
        if port not in avoid and port_problem(host, port) is None:
            return port


def _first_connection_port() -> int:
    """Return the first port of the ephemeral range, which the system uses for outgoing connections (ip(7))."""
    try:
        with open("/proc/sys/net/ipv4/ip_local_port_range", encoding="ascii") as file:
            return int(file.read().split()[0])
    except OSError:
        return FIRST_CONNECTION_PORT


def port_holder(port: int) -> PortHolder | None:
    """Return the holder of `port`, or None if the system shows no socket.

    A listening socket is preferred to a connection.
    """
    sockets = _sockets_at(port)
    if not sockets:
        return None
    state = LISTEN if any(state == LISTEN for state, _ in sockets) else min(sockets)[0]
    pid = _owner({file for file_state, file in sockets if file_state == state})
    return PortHolder(state, "" if pid is None else _describe_process(pid))


def listening_pid(port: int) -> int | None:
    """The pid of the process that listens at `port`; None if there is none, or the system does not show it."""
    pid = _owner({file for state, file in _sockets_at(port) if state == LISTEN})
    return None if pid is None else int(pid)


def _sockets_at(port: int) -> set[tuple[str, str]]:
    """Return the TCP state and the /proc/PID/fd link target of each socket with this local port."""
    sockets = set()
    for path in ("/proc/net/tcp", "/proc/net/tcp6"):
        with suppress(FileNotFoundError), open(path, encoding="ascii") as file:
            entries = [line.split() for line in file.readlines()[1:]]
            sockets |= {
                (fields[3], f"socket:[{fields[9]}]")
                for fields in entries
                if int(fields[1].rpartition(":")[2], 16) == port
            }
    return sockets


def _owner(sockets: AbstractSet[str]) -> str | None:
    """The pid of the process that has one of these sockets open, if we may see its files."""
    pids = filter(str.isdigit, os.listdir("/proc")) if sockets else ()
    return next((pid for pid in pids if not sockets.isdisjoint(_open_files(pid))), None)


def _open_files(pid: str) -> Iterator[str]:
    """The open files of a process; none if it ends meanwhile or belongs to another user."""
    with suppress(FileNotFoundError, PermissionError, ProcessLookupError):
        for number in os.listdir(f"/proc/{pid}/fd"):
            with suppress(FileNotFoundError):  # closed meanwhile
                yield os.readlink(f"/proc/{pid}/fd/{number}")


def _describe_process(pid: str) -> str:
    """Return `process PID (command)`, or "" if the process has ended."""
    try:
        with open(f"/proc/{pid}/cmdline", encoding="utf-8", errors="replace") as file:
            command = " ".join(file.read().replace("\0", " ").split())
    except FileNotFoundError:
        return ""
    shortened = command if len(command) <= MAX_COMMAND_CHARS else f"{command[:MAX_COMMAND_CHARS]}..."
    return f"process {pid} ({shortened})"


def responds_to_api_versions(host: str, port: int, credentials: Mapping[str, str] = {}) -> bool:
    """Return whether a node at this address responds to ApiVersions from a client with these security configs."""
    response = _response(host, port, credentials, API_VERSIONS)
    if response is None:
        return False
    try:
        _, body_at = decode_response_header(response, 0)
        error_code, _ = decode_first_api_versions(response[body_at:])
    except struct.error:
        return False
    return not error_code


def broker_identity(host: str, port: int, credentials: Mapping[str, str] = {}) -> tuple[str, int] | None:
    """The cluster id and node id of the kcli broker at this address; None if there is none.

    The node id is the response's controller id: a kcli broker reports its own id there, Apache Kafka any broker's.
    """
    response = _response(host, port, credentials, DESCRIBE_CLUSTER)
    if response is None:
        return None
    from kcli_protocol import api  # most commands never get here

    try:
        _, body_at = decode_response_header(response, api.header_versions(ApiKey.DESCRIBE_CLUSTER, 0)[1])
        cluster = api.decode_response(ApiKey.DESCRIBE_CLUSTER, 0, response, body_at)
    except Malformed:
        return None
    return None if cluster.error_code else (cluster.cluster_id, cluster.controller_id)


def _response(host: str, port: int, credentials: Mapping[str, str], request: bytes) -> bytes | None:
    """Return the response to a request with its header, or None if no valid response arrives within RESPONSE_S."""
    deadline = Deadline(RESPONSE_S)
    try:
        with _connect(host, port, credentials) as connection:
            send(connection, request, deadline)
            size = int.from_bytes(receive(connection, 4, deadline))
            if not 4 < size <= MAX_RESPONSE_BYTES:
                return None
            response = bytes(receive(connection, size, deadline))
    except OSError, Failure:
        return None
    return response if decode_response_header(response, 0)[0] == CORRELATION_ID else None


def _connect(host: str, port: int, credentials: Mapping[str, str]) -> socket.socket:
    """Connect to a node, and authenticate if the cluster is secured. Raises OSError, Failure."""
    if not credentials:
        return socket.create_connection((host, port), RESPONSE_S)
    from kcli.client.transport import sockets  # only for secured clusters

    return sockets.open_session((host, port), {**credentials, "client.id": CONTROL_CLIENT_ID}, RESPONSE_S).socket


def accepts_connections(host: str, port: int) -> bool:
    """Return whether any server listens at this address, even if it requires TLS or a password."""
    try:
        with socket.create_connection((host, port), RESPONSE_S):
            return True
    except OSError:
        return False
