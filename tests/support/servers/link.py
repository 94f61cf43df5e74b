"""A proxy on the loopback that imitates a distant, narrow or unreliable link, and counts what crosses it.

with Link(round_trip_s=0.08, bytes_per_s=500_000) as link:
    address = link.add_listener(node)  # before the node starts
    link.watch(close_after_request=3)
    ...
    link.traffic.received_bytes

Like an SSH tunnel, it accepts a connection before it tries the target, and takes a client's bytes long before it
delivers them. It imitates neither lost packets nor TCP's windows.
"""

import math
import queue
import socket
import socketserver
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field
from typing import Any, Self

from kcli.client.pipeline.api_versions import api_name
from tests.support.servers.nodes import HOST, Node
from tests.support.waiting import free_port

_TLS_HANDSHAKE = b"\x16"
_LATEST = b""  # in place of a correlation id: with TLS, a response counts for the latest request
_LARGEST_READ_BYTES = 1 << 18
_PACKETS_PER_S = 100  # connections take turns this often
_READ_AHEAD_S = 0.05  # keeps the link busy while a thread waits for a CPU


@dataclass
class Traffic:
    """What has crossed a link, as the clients see it. TLS hides the requests."""

    close_connection: int | None = None
    close_after_request: int | None = None
    connections: int = 0
    sent_bytes: int = 0
    received_bytes: int = 0
    requests: list[str] = field(default_factory=list)  # the names of their APIs
    # The longest chain of requests in which each followed the previous one's response. TCP's handshake counts as one.
    round_trips: int = 0
    has_closed: bool = False


class Link:
    """All connections share `bytes_per_s`, in each direction."""

    def __init__(self, round_trip_s: float = 0, bytes_per_s: float = math.inf) -> None:
        self.round_trip_s = round_trip_s
        self.bytes_per_s = bytes_per_s
        self.traffic = Traffic()
        self.lock = threading.Lock()
        self._busy_until_s = {"up": 0.0, "down": 0.0}
        self._servers = ExitStack()

    def watch(self, *, close_connection: int | None = None, close_after_request: int | None = None) -> Traffic:
        """Count the traffic of new connections from zero. Connections and requests are numbered from 1.

        close_connection     close this connection at once, as a broker does above its limit of connections
        close_after_request  let the broker handle this request, and close the connection in place of the response
        """
        self.traffic = Traffic(close_connection, close_after_request)
        return self.traffic

    def forward(self, port: int) -> str:
        """Return a new address that leads over the link to a port of the loopback."""
        server = self._servers.enter_context(_Entrance(self, port))
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self._servers.callback(server.shutdown)
        return f"{HOST}:{server.server_address[1]}"

    def add_listener(self, node: Node, protocol: str = "PLAINTEXT") -> str:
        """Give a broker that has not started a listener behind the link, and return the address that it advertises."""
        port = free_port()
        address = self.forward(port)
        node.properties["listeners"] += f",FAR://{HOST}:{port}"
        node.properties["advertised.listeners"] += f",FAR://{address}"
        node.properties["listener.security.protocol.map"] += f",FAR:{protocol}"
        return address

    def carry(self, direction: str, source: socket.socket) -> Iterator[tuple[float, bytes]]:
        """Read no faster than the link allows, and yield the data with the time of its arrival at the other end."""
        with suppress(OSError):
            while data := source.recv(int(min(self.bytes_per_s / _PACKETS_PER_S, _LARGEST_READ_BYTES))):
                with self.lock:
                    sent_s = max(self._busy_until_s[direction], time.monotonic()) + len(data) / self.bytes_per_s
                    self._busy_until_s[direction] = sent_s
                yield sent_s + self.round_trip_s / 2, data
                _sleep_until(sent_s - _READ_AHEAD_S)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._servers.close()


class _Entrance(socketserver.ThreadingTCPServer):
    daemon_threads = True
    request_queue_size = 128

    def __init__(self, link: Link, target_port: int) -> None:
        super().__init__((HOST, 0), socketserver.BaseRequestHandler)
        self._link = link
        self._target_port = target_port

    def finish_request(self, client: Any, client_address: Any) -> None:
        traffic = self._link.traffic
        with self._link.lock:
            traffic.connections += 1
            if traffic.connections == traffic.close_connection:
                traffic.has_closed = True
                return
        with suppress(ConnectionError), socket.create_connection((HOST, self._target_port)) as broker:
            _Connection(self._link, traffic).serve(client, broker)


class _Frames:
    """Finds the frames in a stream without keeping their bodies."""

    HEAD_BYTES = 12  # the size, and a request's API key, version and correlation id

    def __init__(self) -> None:
        self._head = b""
        self._seen_bytes = 0

    def completed_by(self, data: bytes) -> Iterator[tuple[bytes, int]]:
        """Yield the head of each frame that ends in `data`, with the position of its end."""
        position = 0
        while position < len(data):
            size = 4 + int.from_bytes(self._head[:4]) if self._seen_bytes >= 4 else 4
            step = min(size - self._seen_bytes, len(data) - position)
            self._head += data[position : position + min(step, self.HEAD_BYTES - len(self._head))]
            self._seen_bytes += step
            position += step
            if self._seen_bytes == size > 4:
                yield self._head, position
                self._head, self._seen_bytes = b"", 0


class _Connection:
    def __init__(self, link: Link, traffic: Traffic) -> None:
        self._link = link
        self._traffic = traffic
        self._is_tls: bool | None = None
        self._requests = _Frames()
        self._responses = _Frames()
        self._handshake_place = traffic.round_trips + 1
        self._places: dict[bytes, int] = {}  # of each request in its chain of round trips, by correlation id
        self._last_id: bytes | None = None  # the correlation id of the request whose response is lost

    def serve(self, client: socket.socket, broker: socket.socket) -> None:
        """Pass data on in both directions, until either side closes the connection."""
        upstream = threading.Thread(target=_deliver, args=(self._sent(client), broker, bytes), daemon=True)
        upstream.start()
        _deliver(self._link.carry("down", broker), client, self._receive)
        with suppress(OSError):
            client.shutdown(socket.SHUT_RD)
        upstream.join()

    def _sent(self, client: socket.socket) -> Iterator[tuple[float, bytes]]:
        for due_s, data in self._link.carry("up", client):
            if self._last_id is None:
                with self._link.lock:
                    passed = self._count_requests(data)
                yield due_s, passed

    def _count_requests(self, data: bytes) -> bytes:
        """Return the part of the data that reaches the broker."""
        traffic = self._traffic
        traffic.sent_bytes += len(data)
        if self._is_tls is None:
            self._is_tls = data.startswith(_TLS_HANDSHAKE)
        place = max(traffic.round_trips, self._handshake_place) + 1
        if self._is_tls:
            self._places[_LATEST] = place
            return data
        for head, end in self._requests.completed_by(data):
            traffic.requests.append(api_name(int.from_bytes(head[4:6])))
            self._places[head[8:12]] = place
            if len(traffic.requests) == traffic.close_after_request:
                self._last_id = head[8:12]
                return data[:end]
        return data

    def _receive(self, data: bytes) -> bytes:
        """Count and return data that reaches the client. Raises _Cut at the response that is to be lost."""
        traffic = self._traffic
        with self._link.lock:
            traffic.received_bytes += len(data)
            if self._is_tls:
                traffic.round_trips = max(traffic.round_trips, self._places[_LATEST])
                return data
            for head, end in self._responses.completed_by(data):
                if head[4:8] == self._last_id:
                    traffic.has_closed = True
                    raise _Cut(data[: max(end - 4 - int.from_bytes(head[:4]), 0)])
                traffic.round_trips = max(traffic.round_trips, self._places.pop(head[4:8], 0))
        return data


class _Cut(Exception):
    """The link closes a connection after these last bytes."""

    def __init__(self, last_bytes: bytes) -> None:
        self.last_bytes = last_bytes


def _deliver(
    packets: Iterator[tuple[float, bytes]], target: socket.socket, on_arrival: Callable[[bytes], bytes]
) -> None:
    """Send each packet at its time, and then close this direction."""
    under_way = queue.SimpleQueue[tuple[float, bytes] | None]()

    def send() -> None:
        with suppress(OSError):
            try:
                for due_s, data in iter(under_way.get, None):
                    _sleep_until(due_s)
                    target.sendall(on_arrival(data))
            except _Cut as cut:
                target.sendall(cut.last_bytes)
                target.shutdown(socket.SHUT_RD)
            target.shutdown(socket.SHUT_WR)

    target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    sender = threading.Thread(target=send, daemon=True)
    sender.start()
    for packet in packets:
        if not sender.is_alive():
            break
        under_way.put(packet)
    under_way.put(None)
    sender.join()


def _sleep_until(moment_s: float) -> None:
    time.sleep(max(moment_s - time.monotonic(), 0))
