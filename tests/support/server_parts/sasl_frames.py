"""The frames of a SASL/PLAIN authentication, and a server that responds with them."""

import socket
import ssl
import struct
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from kcli.client.transport.deadlines import Deadline, receive


def plain(password: str = "pencil") -> dict[str, str]:
    jaas = f"x.PlainLoginModule required username='user' password='{password}';"
    return {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.jaas.config": jaas}


@contextmanager
def broker(
    *responses: bytes, key: Path | None = None, certificate: Path | None = None, clients: Path | None = None
) -> Iterator[tuple[int, list[bytes]]]:
    """Serve one connection, replying to each frame with the next response.

    Yields the port and the list of received frames.

    clients  the CA file for client certificates, which are then required
    """
    received: list[bytes] = []
    listener = socket.create_server(("127.0.0.1", 0))

    def serve() -> None:
        try:
            connection, _ = listener.accept()
            context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
            if key and certificate:
                context.load_cert_chain(certificate, key)
            if clients:
                context.load_verify_locations(clients)
                context.verify_mode = ssl.CERT_REQUIRED
            with connection, context.wrap_socket(connection, server_side=True) if key else connection as spoken:
                for response in responses:
                    (size,) = struct.unpack(">i", receive(spoken, 4, Deadline(60)))
                    received.append(bytes(receive(spoken, size, Deadline(60))))
                    spoken.sendall(struct.pack(">i", len(response) + 4) + received[-1][4:8].ljust(4, b"\0") + response)
        except OSError:
            return  # the client hung up, which is what some of these tests are about

    thread = threading.Thread(target=serve)
    thread.start()
    try:
        yield listener.getsockname()[1], received
    finally:
        listener.shutdown(socket.SHUT_RDWR)
        thread.join()
        listener.close()


VERSIONS = struct.pack(">hi6h", 0, 2, 17, 0, 1, 36, 0, 2)
WELCOME = struct.pack(">hih5s", 0, 1, 5, b"PLAIN")
DONE = struct.pack(">hhiq", 0, -1, 0, 60_000)
