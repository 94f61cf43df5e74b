"""The listener over real sockets, on both event loops: behavior that a fake transport cannot show."""

import asyncio
import contextlib
import errno
import socket
import threading
from collections.abc import Callable, Iterator
from struct import pack
from typing import Any

import pytest
import uvloop

from kcli_server.net.connection import ConnectionOptions
from kcli_server.net.connection_limits import ConnectionLimits
from kcli_server.net.connection_registry import ConnectionRegistry
from kcli_server.net.listener import listen
from kcli_server.net.service import ServiceResult
from kcli_server.net.tcp_network import TcpNetwork
from kcli_server.ports import Listening
from tests.support.waiting import until

LOOPS = {"asyncio": asyncio.new_event_loop, "uvloop": uvloop.new_event_loop}
MIB = 1024 * 1024
PATIENCE_S = 20


class Server:
    """A server in a separate thread. It echoes each frame in uppercase; for a number N, it responds with N bytes."""

    def __init__(
        self, make_loop: Callable[[], asyncio.AbstractEventLoop], limits: ConnectionLimits, host: str, port: int
    ) -> None:
        self.registry = ConnectionRegistry(limits)
        self.unsent_bytes = 0  # the peak so far
        self.listening: Listening
        self.loop = make_loop()
        self.loop.run_until_complete(self._listen(host, port))
        self._thread = threading.Thread(target=self.loop.run_forever)
        self._thread.start()

    async def _listen(self, host: str, port: int) -> None:
        self.listening = await listen(
            TcpNetwork(), ConnectionOptions(self.registry, lambda peer: self.serve, lambda: None), host, port
        )

    def serve(self, request: memoryview) -> ServiceResult:
        for member in self.registry._idle_sweeps:
            self.unsent_bytes = max(self.unsent_bytes, member._transport.get_write_buffer_size())  # type: ignore[attr-defined]
        text = bytes(request)
        return [bytes(int(text))] if text.isdigit() else [text.upper()]

    def call(self, act: Callable[[], None]) -> None:
        finished = threading.Event()
        self.loop.call_soon_threadsafe(act)
        self.loop.call_soon_threadsafe(finished.set)
        assert finished.wait(PATIENCE_S)

    @contextlib.contextmanager
    def connect(self, host: str = "127.0.0.1") -> Iterator[socket.socket]:
        with socket.create_connection((host, self.listening.port), PATIENCE_S) as connection:
            yield connection

    def stop(self) -> None:
        self.call(self.listening.close)
        self.call(self.registry.close_all)
        until(lambda: not len(self.registry), PATIENCE_S, "connections to end")
        self.loop.call_soon_threadsafe(self.loop.stop)
        self._thread.join()
        self.loop.run_until_complete(asyncio.sleep(0))  # what was closed ends in the loop's next turn
        self.loop.close()


Start = Callable[..., Server]


@pytest.fixture(params=LOOPS)
def start(request: pytest.FixtureRequest) -> Iterator[Start]:
    with contextlib.ExitStack() as stack:

        def start_server(host: str = "127.0.0.1", port: int = 0, **limits: Any) -> Server:
            server = Server(LOOPS[request.param], ConnectionLimits(**limits), host, port)
            stack.callback(server.stop)
            return server

        yield start_server


def frame(body: bytes) -> bytes:
    return pack(">i", len(body)) + body


def receive(connection: socket.socket, size: int) -> bytes:
    got = bytearray()
    while len(got) < size:
        data = connection.recv(min(size - len(got), MIB))
        assert data, f"the connection ended after {len(got)} of {size} bytes"
        got += data
    return bytes(got)


def test_many_clients_are_served_at_once(start: Start) -> None:
    server = start()
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(server.connect()) for _ in range(50)]
        for _ in range(20):
            for n, client in enumerate(clients):
                client.sendall(frame(b"client %d;" % n) * 3)
        for n, client in enumerate(clients):
            expected = b"CLIENT %d;" % n * 60
            assert receive(client, len(expected)) == expected


def test_frame_larger_than_any_buffer_is_served_intact(start: Start) -> None:
    with start().connect() as client:
        body = b"abc" * MIB
        client.sendall(frame(body) + frame(b"next"))
        assert receive(client, len(body)) == body.upper()
        assert receive(client, 4) == b"NEXT"


def test_server_buffers_at_most_one_response_for_a_client_that_does_not_read(start: Start) -> None:
    server = start()
    with server.connect() as client:
        client.sendall(frame(b"%d" % MIB) * 100)
        for _ in range(100):
            assert receive(client, MIB) == bytes(MIB)
    assert server.unsent_bytes <= MIB


@pytest.mark.parametrize(
    ("garbage", "response"),
    [
        (b"GET / HTTP/1.1\r\n\r\n", b""),
        (b"\xff" * 99, b""),
        (pack(">i", 1001), b""),
        (frame(b"a") + b"\x16\x03\x01\x02\x00", b"A"),
    ],
)
def test_invalid_data_closes_only_its_connection(start: Start, garbage: bytes, response: bytes) -> None:
    server = start(socket_request_max_bytes=1000)
    with server.connect() as good, server.connect() as bad:
        bad.sendall(garbage)
        assert bad.recv(100) == response
        assert bad.recv(100) == b""
        good.sendall(frame(b"still here"))
        assert receive(good, 10) == b"STILL HERE"


@pytest.mark.parametrize(
    "data", [b"", b"\0\0", frame(b"abc")[:-1], frame(b"%d" % (64 * MIB)), frame(b"x" * MIB)[:-1]], ids=len
)
def test_a_closed_connection_leaves_nothing_in_memory(start: Start, data: bytes) -> None:
    server = start()
    with server.connect() as client:
        client.sendall(data)
    with server.connect() as client:
        client.sendall(frame(b"a"))
        assert receive(client, 1) == b"A"
    until(lambda: not len(server.registry), PATIENCE_S, "both to be gone")
    assert server.registry.held_bytes == 0


def test_a_port_in_use_is_an_error(start: Start) -> None:
    server = start()

    async def listen_there() -> None:
        await TcpNetwork().listen(asyncio.BufferedProtocol, "127.0.0.1", server.listening.port)

    with pytest.raises(OSError, match="in use") as caught:
        asyncio.run(listen_there())
    assert caught.value.errno == errno.EADDRINUSE


def test_listen_skips_resolved_addresses_that_this_machine_lacks(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """/etc/hosts gives localhost 127.0.0.1 and ::1, and the machine has one of them."""

    def resolve(host: str, port: int, *_: object, **__: object) -> list[tuple[Any, ...]]:
        return [(socket.AF_INET, socket.SOCK_STREAM, 6, "", (address, port)) for address in ("192.0.2.1", "127.0.0.1")]

    async def listen_there() -> None:
        listening = await TcpNetwork().listen(asyncio.BufferedProtocol, "localhost", 0)
        socket.create_connection(("127.0.0.1", listening.port), PATIENCE_S).close()
        listening.close()

    monkeypatch.setattr(socket, "getaddrinfo", resolve)
    asyncio.run(listen_there())


def test_empty_host_listens_on_all_addresses(start: Start) -> None:
    server = start("")
    with server.connect("127.0.0.1") as client:
        client.sendall(frame(b"by ipv4"))
        assert receive(client, 7) == b"BY IPV4"
        assert {member.host for member in server.registry._idle_sweeps} == {"127.0.0.1"}


def test_shutdown_closes_open_connections_and_rejects_new_ones(start: Start) -> None:
    server = start()
    with server.connect() as client:
        client.sendall(frame(b"a"))
        assert receive(client, 1) == b"A"
        server.call(server.listening.close)
        server.call(server.registry.close_all)
        with contextlib.suppress(ConnectionResetError):
            assert client.recv(1) == b""
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection(("127.0.0.1", server.listening.port), PATIENCE_S)


def test_a_waiting_connection_is_served_when_another_one_ends(start: Start) -> None:
    server = start(max_connections=1)
    with server.connect() as first:
        first.sendall(frame(b"first"))
        assert receive(first, 5) == b"FIRST"
        second = socket.create_connection(("127.0.0.1", server.listening.port), PATIENCE_S)
        second.sendall(frame(b"%d" % MIB) + frame(b"second" * 10_000))  # more than is received while it waits
        until(lambda: bool(server.registry._waiting), PATIENCE_S, "the second one to wait")
    with second:
        assert receive(second, MIB + 60_000) == bytes(MIB) + b"SECOND" * 10_000


class Caller(asyncio.BufferedProtocol):
    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        transport.close()


def test_dial_returns_the_protocol_instance_of_the_new_connection(start: Start) -> None:
    server, callers = start(), list[Caller]()

    def make() -> Caller:
        callers.append(Caller())
        return callers[-1]

    async def dial() -> Caller:
        caller = await TcpNetwork().dial(make, "127.0.0.1", server.listening.port)
        await asyncio.sleep(0)
        return caller

    assert asyncio.run(dial()) is callers[0]
