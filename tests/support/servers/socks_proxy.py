"""A SOCKS5 proxy on the loopback that knows only one host name, which no DNS resolves."""

import select
import socket
import threading
from contextlib import contextmanager, suppress
from socketserver import BaseRequestHandler, ThreadingTCPServer

HOST = "kafka.test"
PASSWORD = "hunter@2"


class _Session(BaseRequestHandler):
    def handle(self):
        with suppress(ConnectionError):
            if self._authenticate():
                self._connect()

    def _read(self, size):
        data = self.request.recv(size, socket.MSG_WAITALL)
        if len(data) < size:
            raise ConnectionError
        return data

    def _read_field(self):
        return self._read(self._read(1)[0])

    def _authenticate(self):
        """Check the password if the client offers one."""
        self._read(1)
        has_password = 2 in self._read_field()
        self.request.sendall(b"\5\2" if has_password else b"\5\0")
        if not has_password:
            return True
        self._read(1)
        is_valid = (self._read_field(), self._read_field()) == (b"ann", PASSWORD.encode())
        self.request.sendall(b"\1\0" if is_valid else b"\1\1")
        return is_valid

    def _connect(self):
        if self._read(4)[3] != 3 or self._read_field() != HOST.encode():
            self.request.sendall(b"\5\4\0\1" + bytes(6))  # host unreachable
            return
        with socket.create_connection(("127.0.0.1", int.from_bytes(self._read(2)))) as server:
            self.request.sendall(b"\5\0\0\1" + bytes(6))
            peers = {server: self.request, self.request: server}
            while True:
                for source in select.select(peers, [], [])[0]:
                    if not (data := source.recv(1 << 16)):
                        return
                    peers[source].sendall(data)


class _Server(ThreadingTCPServer):
    daemon_threads = True
    request_queue_size = 128


@contextmanager
def socks_proxy():
    """Yield the proxy's HOST:PORT."""
    with _Server(("127.0.0.1", 0), _Session) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield "{}:{}".format(*server.server_address)
        finally:
            server.shutdown()
