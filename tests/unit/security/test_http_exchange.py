"""An HTTP exchange ends by its deadline, however slowly the server responds."""

import contextlib
import socket
import ssl
from collections.abc import Iterator
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Event, Thread
from urllib.request import Request

import pytest

from kcli.cluster import certificate_authority
from kcli_security.http_exchange import MAX_BODY_BYTES, RequestFailed, Response, send_request
from tests.support.servers.authorization_server import authorization_server
from tests.support.servers.company_ca import plain_authority
from tests.support.waiting import free_port

RECORD = b"\x16\x03\x03\x3f\x00"  # the start of a long TLS record


@contextlib.contextmanager
def dripping(beginning: bytes) -> Iterator[int]:
    """Yield the port of a server that sends `beginning`, and then one byte at a time forever."""
    ended = Event()

    def serve() -> None:
        connection, _ = listener.accept()
        with connection, contextlib.suppress(OSError):
            connection.sendall(beginning)
            while not ended.wait(0.02):
                connection.sendall(b"x")

    with socket.create_server(("127.0.0.1", 0)) as listener:
        thread = Thread(target=serve)
        thread.start()
        yield listener.getsockname()[1]
        ended.set()
        socket.create_connection(listener.getsockname()).close()  # the deadline may have come before any connection
        thread.join()


@pytest.mark.parametrize(
    ("scheme", "beginning"),
    [("http", b""), ("http", b"HTTP/1.1 200 OK\r\nA: "), ("http", b"HTTP/1.1 500 No\r\n\r\n"), ("https", RECORD)],
)
def test_a_slow_response_ends_at_the_deadline(scheme: str, beginning: bytes) -> None:
    with dripping(beginning) as port, pytest.raises(RequestFailed, match=r"no complete response within 0\.2 s"):
        send_request(Request(f"{scheme}://127.0.0.1:{port}/"), 0.2, ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT))


def test_http_error_status_is_returned_as_a_response() -> None:
    with authorization_server() as server:
        server.troubles = [503]
        assert send_request(Request(server.url, b"grant_type=x"), 60) == Response(503, b"later")


def test_a_company_ca_among_the_systems_is_trusted(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    authority = plain_authority()
    (tmp_path / "ca.pem").write_text(authority.certificate)
    (tmp_path / "key.pem").write_text(certificate_authority.issue(authority, "server", ["127.0.0.1"]))
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "ca.pem"))
    with authorization_server(str(tmp_path / "key.pem")) as server:
        assert send_request(Request(server.url), 60).status == 200


def test_http_response_larger_than_1_mib_is_rejected() -> None:
    class Talker(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.send_response(200)
            self.end_headers()
            with contextlib.suppress(OSError):
                self.wfile.write(bytes(MAX_BODY_BYTES + 1))

        def log_message(self, *_: object) -> None:
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Talker) as server:
        Thread(target=server.serve_forever, args=(0.01,)).start()
        with pytest.raises(RequestFailed, match="more than 1 MiB"):
            send_request(Request(f"http://127.0.0.1:{server.server_port}/"), 60)
        server.shutdown()


def test_an_unreachable_server_is_reported() -> None:
    with pytest.raises(RequestFailed, match="Connection refused"):
        send_request(Request(f"http://127.0.0.1:{free_port()}/"), 60)


def test_a_route_is_not_bypassed_if_python_renames_its_private_hook(monkeypatch: pytest.MonkeyPatch) -> None:
    initialize = HTTPConnection.__init__

    def initialize_without_hook(connection, *args, **kwargs):
        initialize(connection, *args, **kwargs)
        del connection._create_connection

    monkeypatch.setattr(HTTPConnection, "__init__", initialize_without_hook)
    with authorization_server() as server:
        assert send_request(Request(server.url), 30).status == 200
        with pytest.raises(RequestFailed, match="cannot send HTTP through --proxy"):
            send_request(Request(server.url), 30, connect=socket.create_connection)
