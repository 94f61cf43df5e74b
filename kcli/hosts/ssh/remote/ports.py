"""Test connectivity between hosts: each host briefly opens its ports, and connects to the other hosts' ports."""

import contextlib
import errno
import socket
import threading

from kcli.hosts.ssh.remote import processes
from kcli.hosts.ssh.remote.messages import Request, Response

CONNECT_S = 3.0
GREETING_S = 1.0
BACKLOG = 64


class OpenPorts:
    """Temporary TCP listeners on the cluster's ports, used to test connectivity between hosts.

    Each client that connects is sent the name of this host.
    """

    def __init__(self) -> None:
        self._sockets: list[socket.socket] = []

    def open(self, request: Request) -> Response:
        """Listen on the request's `ports` for a connectivity test, unless a starting Kafka node needs them.

        greeting  the string to send to each client
        serves    whether a node was running when this host was queried. If not, any node counts as starting
        Returns `taken`, a list of [port, whether permission was denied] for the ports that could not be bound; and
        `closed`, the ports that were left unopened.
        """
        home = request["home"]
        has_begun = not request["serves"] and (processes.keeper(home) is not None or processes.servers(home))
        if has_begun or processes.has_starting_server(home):
            return {"taken": [], "closed": [port for port in request["ports"] if not processes.listening_sockets(port)]}
        taken = []
        for port in request["ports"]:
            try:
                listener = socket.create_server(("", port), backlog=BACKLOG)
            except OSError as error:
                if error.errno not in (errno.EADDRINUSE, errno.EACCES):
                    raise
                taken.append([port, error.errno == errno.EACCES])
                continue
            self._sockets.append(listener)
            threading.Thread(target=_greet, args=(listener, request["greeting"].encode()), daemon=True).start()
        return {"taken": taken, "closed": []}

    def close(self, request: Request) -> Response:
        """Close the connectivity test's listeners, so that the Kafka nodes can bind their ports."""
        for listener in self._sockets:
            listener.shutdown(socket.SHUT_RDWR)  # ends `accept`
            listener.close()
        self._sockets.clear()
        return {}


def _greet(listener: socket.socket, greeting: bytes) -> None:
    with contextlib.suppress(OSError):  # the port has been closed
        while True:
            client, _ = listener.accept()
            with client, contextlib.suppress(OSError):
                client.sendall(greeting)


def reach(request: Request) -> Response:
    """Connect to each (host, port) in the request's `places`, and return the greeting or the error for each."""
    results: list[Response] = [{} for _ in request["places"]]

    def connect(index: int, host: str, port: int) -> None:
        try:
            with socket.create_connection((host, port), CONNECT_S) as connection:
                connection.settimeout(GREETING_S)
                try:
                    results[index] = {"greeting": connection.recv(1000).decode(errors="replace")}
                except (TimeoutError, ConnectionResetError):  # a Kafka server waits for a request
                    results[index] = {"greeting": ""}
        except TimeoutError:
            results[index] = {"error": "no answer"}
        except OSError as error:
            results[index] = {"error": error.strerror or str(error)}

    threads = [threading.Thread(target=connect, args=(index, *place)) for index, place in enumerate(request["places"])]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    return {"results": results}
