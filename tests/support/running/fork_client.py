"""Requests a process from a fork server (`forks.py`). It imports little, as a shell may start it for each command.

`python fork_client.py SOCKET ARGUMENT...` starts the server's program with its own directory, environment and standard
streams, and ends with that program's exit code. It does not pass signals on.
"""

import marshal
import os
import socket
import sys

NUMBER_BYTES = 4


def request_start(
    address: str, args: list[str], cwd: str, environment: dict[str, str], streams: list[int]
) -> socket.socket:
    """Return the connection on which the server sends two numbers: the id of the new process, then its exit code."""
    connection = socket.socket(socket.AF_UNIX)
    connection.connect(address)
    socket.send_fds(connection, [b"\0"], streams)
    connection.sendall(marshal.dumps((args, cwd, environment)))
    return connection


def receive_number(connection: socket.socket) -> int:
    data = connection.recv(NUMBER_BYTES)
    if not data:
        raise ConnectionError("The fork server has ended.")
    return int.from_bytes(data, signed=True)


if __name__ == "__main__":
    with request_start(sys.argv[1], sys.argv[2:], os.getcwd(), dict(os.environ), [0, 1, 2]) as server:
        receive_number(server)
        exit_code = receive_number(server)
    sys.exit(exit_code if exit_code >= 0 else 128 - exit_code)
