"""A TLS port logs each peer that uses another protocol or stalls in the handshake, and still serves other peers."""

import asyncio
import socket
import ssl
from collections.abc import Awaitable, Callable
from datetime import UTC, datetime
from pathlib import Path

import pytest

from kcli.cluster import certificate_authority
from kcli_security import tls
from kcli_server.net.connection_limits import HANDSHAKE_SECONDS
from kcli_server.net.tls_server import TlsServer
from kcli_server.ports import Tls
from tests.support.servers.nodes import HOST

WELCOME, CLOSED = b"welcome", f"closed the connection of {HOST}: "
OURS = certificate_authority.create("ours")
LONG_AGO = datetime(2001, 1, 1, tzinfo=UTC)


class Skipping(asyncio.SelectorEventLoop):
    """An event loop whose clock can skip ahead by `skipped` seconds, and that counts its iterations in `turns`."""

    skipped, turns = 0.0, 0

    def _run_once(self) -> None:
        self.turns += 1
        super()._run_once()  # type: ignore[misc]

    def time(self) -> float:
        return super().time() + self.skipped


class Welcoming(asyncio.Protocol):
    def __init__(self, on_lost: Callable[[], None] = lambda: None) -> None:
        self._on_lost = on_lost

    def connection_lost(self, exc: Exception | None) -> None:
        self._on_lost()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        transport.write(WELCOME)
        transport.close()


def client(directory: Path, store: str) -> ssl.SSLContext:
    """Return a client's TLS context that trusts our certificate authority and presents the certificate in `store`."""
    context = ssl.create_default_context(cadata=OURS.certificate)
    path = directory / "client.pem"
    path.write_text(store)
    context.load_cert_chain(path)
    return context


def serve(directory: Path, main: Callable[[int, list[str]], Awaitable[None]]) -> list[str]:
    """Run `main` against a TLS port that requires client certificates. Returns the server's warnings."""
    complaints = list[str]()
    (directory / "node.pem").write_text(certificate_authority.issue(OURS, "node", [HOST]))
    (directory / "trust.pem").write_text(OURS.certificate)
    context = tls.server_context(
        {
            "ssl.keystore.location": str(directory / "node.pem"),
            "ssl.truststore.location": str(directory / "trust.pem"),
            "ssl.client.auth": "required",
        }
    )

    async def body() -> None:
        is_lost = asyncio.Event()
        listening = socket.create_server((HOST, 0))
        server = TlsServer([listening], lambda: Welcoming(is_lost.set), Tls(lambda: context, complaints.append))
        try:
            await main(server.port, complaints)
            good = client(directory, certificate_authority.issue(OURS, "ann"))
            reader, writer = await asyncio.open_connection(HOST, server.port, ssl=good)
            assert await reader.read() == WELCOME
            writer.close()
            # With TLS, each side keeps its socket until it has the other's close_notify. The loop must run that long.
            await writer.wait_closed()
            await is_lost.wait()
        finally:
            server.close()

    with asyncio.Runner(loop_factory=Skipping) as runner:
        runner.run(body())
    return complaints


def hello() -> bytes:
    """Return a TLS ClientHello message."""
    outgoing = ssl.MemoryBIO()
    with pytest.raises(ssl.SSLWantReadError):
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).wrap_bio(ssl.MemoryBIO(), outgoing, server_hostname=HOST).do_handshake()
    return outgoing.read()


def test_at_most_one_tls_handshake_starts_per_event_loop_iteration(tmp_path: Path) -> None:
    """Each handshake costs a signature, which takes a millisecond in which no other client is served."""
    begun = list[int]()
    (tmp_path / "node.pem").write_text(certificate_authority.issue(OURS, "node", [HOST]))
    server_context = tls.server_context({"ssl.keystore.location": str(tmp_path / "node.pem")})

    async def main() -> None:
        loop, all_begun = asyncio.get_running_loop(), asyncio.Event()
        assert isinstance(loop, Skipping)

        def context() -> ssl.SSLContext:
            begun.append(loop.turns)
            if len(begun) == len(clients):
                all_begun.set()
            return server_context

        server = TlsServer([socket.create_server((HOST, 0))], Welcoming, Tls(context, pytest.fail))
        clients = [socket.create_connection((HOST, server.port)) for _ in range(20)]
        for connection in clients:
            connection.sendall(hello())
        await all_begun.wait()
        server.close()
        for connection in clients:
            connection.close()

    with asyncio.Runner(loop_factory=Skipping) as runner:
        runner.run(main())
    assert len(set(begun)) == len(begun)


@pytest.mark.parametrize("said", [b"", hello()[:40], hello()], ids=["nothing", "half a hello", "a hello"])
def test_an_incomplete_handshake_times_out(said: bytes, tmp_path: Path) -> None:
    async def main(port: int, complaints: list[str]) -> None:
        reader, writer = await asyncio.open_connection(HOST, port)
        writer.write(said)
        loop = asyncio.get_running_loop()
        assert isinstance(loop, Skipping)
        while not complaints:
            loop.skipped += 1
            await asyncio.sleep(0.01)
        assert loop.skipped >= HANDSHAKE_SECONDS
        await reader.read()
        writer.close()

    assert serve(tmp_path, main) == [f"{CLOSED}no TLS handshake within {HANDSHAKE_SECONDS} s"]


@pytest.mark.parametrize(
    "said",
    [b"GET / HTTP/1.1\r\n\r\n", b"\0\0\0\x0e\0\x12\0\0\0\0\0\1\0\4kcli", b"\x16\3\1\xff\xff" * 99],
    ids=["HTTP", "Kafka", "noise"],
)
def test_a_client_without_tls_is_reported_in_one_line(said: bytes, tmp_path: Path) -> None:
    async def main(port: int, complaints: list[str]) -> None:
        reader, writer = await asyncio.open_connection(HOST, port)
        writer.write(said)
        assert len(await reader.read()) < 10, "an alert, at most"
        writer.close()

    (line,) = serve(tmp_path, main)
    assert line.startswith(f"{CLOSED}TLS handshake failed: ")  # and why, in OpenSSL's words


@pytest.mark.parametrize(
    ("store", "why"),
    [
        (certificate_authority.issue(OURS, "ann", now=LONG_AGO), "certificate has expired"),
        (
            certificate_authority.issue(certificate_authority.create("others"), "ann"),
            "unable to get local issuer certificate",
        ),
    ],
    ids=["expired", "foreign"],
)
def test_invalid_client_certificate_fails_the_tls_handshake(store: str, why: str, tmp_path: Path) -> None:
    async def main(port: int, complaints: list[str]) -> None:
        reader, writer = await asyncio.open_connection(HOST, port, ssl=client(tmp_path, store))
        with pytest.raises((ssl.SSLError, ConnectionError)):
            await reader.read()
        writer.close()

    (line,) = serve(tmp_path, main)
    assert line.startswith(f"{CLOSED}TLS handshake failed: the certificate of CN=ann is rejected: {why} (valid until ")


def test_connection_closed_before_any_tls_data_is_not_logged(tmp_path: Path) -> None:
    async def main(port: int, complaints: list[str]) -> None:
        _, writer = await asyncio.open_connection(HOST, port)
        writer.close()

    assert serve(tmp_path, main) == []
