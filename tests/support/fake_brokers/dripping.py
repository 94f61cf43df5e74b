"""A server whose response never ends: it sends a byte every few milliseconds."""

import socket
import struct
import threading
from collections.abc import Iterator
from contextlib import contextmanager

from kcli.client.transport.deadlines import Deadline, receive

PAUSE_S = 0.01


@contextmanager
def dripping(begin: bytes, *responses: bytes) -> Iterator[int]:
    """Run a server that sends `begin` and then endless zeros, and yield its port.

    responses  bodies of complete responses to the first requests
    """
    listener, over = socket.create_server(("127.0.0.1", 0)), threading.Event()

    def serve() -> None:
        try:
            connection, _ = listener.accept()
            with connection:
                for response in responses:
                    (size,) = struct.unpack(">i", receive(connection, 4, Deadline(60)))
                    request = receive(connection, size, Deadline(60))
                    connection.sendall(struct.pack(">i", len(response) + 4) + request[4:8] + response)
                connection.recv(1)
                connection.sendall(begin)
                while not over.wait(PAUSE_S):
                    connection.sendall(b"\0")
        except OSError:
            return  # the client has disconnected

    thread = threading.Thread(target=serve)
    thread.start()
    try:
        yield listener.getsockname()[1]
    finally:
        over.set()
        listener.shutdown(socket.SHUT_RDWR)
        thread.join()
        listener.close()
