"""A server whose response never ends: it sends a byte every few milliseconds."""

import socket
import struct
import threading
from collections.abc import Iterator
from contextlib import contextmanager

from kcli.client.transport.deadlines import Deadline, receive

PAUSE_S = 0.01


@contextmanager
def dripping(begin: bytes, *answers: bytes) -> Iterator[int]:
    """The port of a server that sends `begin` and then endless zeros.

    answers  bodies of complete responses to the first requests
    """
    listener, over = socket.create_server(("127.0.0.1", 0)), threading.Event()

    def serve() -> None:
        try:
            connection, _ = listener.accept()
            with connection:
                for answer in answers:
                    (size,) = struct.unpack(">i", receive(connection, 4, Deadline(60)))
                    request = receive(connection, size, Deadline(60))
                    connection.sendall(struct.pack(">i", len(answer) + 4) + request[4:8] + answer)
                connection.recv(1)
                connection.sendall(begin)
                while not over.wait(PAUSE_S):
                    connection.sendall(b"\0")
        except OSError:
            return  # the client has had enough

    thread = threading.Thread(target=serve)
    thread.start()
    try:
        yield listener.getsockname()[1]
    finally:
        over.set()
        listener.shutdown(socket.SHUT_RDWR)
        thread.join()
        listener.close()
