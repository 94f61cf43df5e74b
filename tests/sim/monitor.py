"""An HTTP client for the metrics listener of a simulated node.

page = await get(world.network.host("monitor"), "node1", "/metrics")
Scrape(page.body).value("kafka_server_brokertopicmetrics_bytesin_total", topic="t")
"""

import asyncio
from collections.abc import Mapping
from typing import NamedTuple

import h11
from prometheus_client.parser import text_string_to_metric_families

from kcli_server.ports import Network

PORT = 9404
LISTENER = {"metrics.listener": f"0.0.0.0:{PORT}"}


class Page(NamedTuple):
    status: int
    kind: str
    body: str


class _Connection(asyncio.Protocol):
    def __init__(self) -> None:
        self.received, self.ended = h11.Connection(h11.CLIENT), asyncio.Event()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self.transport = transport

    def data_received(self, data: bytes) -> None:
        self.received.receive_data(data)

    def connection_lost(self, exc: Exception | None) -> None:
        self.ended.set()


async def get(
    network: Network,
    host: str,
    path: str,
    method: str = "GET",
    port: int = PORT,
    content: bytes = b"",
    headers: Mapping[str, str] = {},
) -> Page:
    """Send an HTTP request to a simulated node, and return the response.

    Raises OSError or h11.RemoteProtocolError if the node is down, or stops before it has responded.
    """
    connection = await network.dial(_Connection, host, port)
    http = connection.received
    fields = {"Host": host, "Connection": "close", "Content-Length": str(len(content)), **headers}
    events = h11.Request(method=method, target=path, headers=[*fields.items()]), h11.Data(content), h11.EndOfMessage()
    connection.transport.write(b"".join(http.send(event) or b"" for event in events))
    async with asyncio.timeout(60):
        await connection.ended.wait()
    http.receive_data(b"")
    response, body = http.next_event(), b""
    assert isinstance(response, h11.Response)
    while isinstance(event := http.next_event(), h11.Data):
        body += event.data
    return Page(response.status_code, dict(response.headers)[b"content-type"].decode(), body.decode())


class Scrape:
    def __init__(self, page: str) -> None:
        self.families = {family.name: family for family in text_string_to_metric_families(page)}
        self.samples = [sample for family in self.families.values() for sample in family.samples]
        self.names = {sample.name for sample in self.samples}

    def value(self, name: str, **labels: str) -> float:
        """The value of the only sample with exactly these labels."""
        (value,) = [sample.value for sample in self.samples if sample.name == name and sample.labels == labels]
        return value
