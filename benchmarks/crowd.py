"""The cost of a thousand clients: consumers that wait for records, and producers that send ten records per second.

All connections belong to this process, and repeatedly send the same bytes to either system: a Fetch that waits for 500
ms, like an idle consumer's, or a Produce of one record of 100 bytes with acks=1.
"""

import asyncio
from collections.abc import Callable, Iterator
from functools import partial
from struct import Struct
from typing import NamedTuple, cast

import uvloop

from benchmarks.bench import Bench, Row, each
from benchmarks.bench_data_plane import batch_of, fetch_request, produce_request
from benchmarks.measures import cpu_s, resident_mb
from tests.support.servers.nodes import HOST, Node
from tests.support.workloads.clients import create_topic

CLIENTS, EVERY_S = 1_000, 0.1
SETTLE_S, MEASURED_S = 1.5, 3.0
SIZE = Struct(">i")


class Cost(NamedTuple):
    """The cost for a broker during the test."""

    cpu_s: float
    resident_mb: float
    responses_per_s: float


class RepeatingClient(asyncio.Protocol):
    """Sends `request` every `every_s` seconds, but not before the previous response has arrived."""

    def __init__(self, request: bytes, every_s: float) -> None:
        self._request, self._every_s = request, every_s
        self._due = 0.0
        self.response_count = 0
        self._loop = asyncio.get_running_loop()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        self._due = self._loop.time()
        self._send_request()

    def _send_request(self) -> None:
        if not self._transport.is_closing():
            self._pending = bytearray()
            self._due += self._every_s
            self._transport.write(self._request)

    def data_received(self, data: bytes) -> None:
        self._pending += data
        if len(self._pending) >= SIZE.size and len(self._pending) == SIZE.size + SIZE.unpack_from(self._pending)[0]:
            self.response_count += 1
            self._loop.call_at(self._due, self._send_request)


def crowded(node: Node, request: bytes, every_s: float) -> Cost:
    with asyncio.Runner(loop_factory=uvloop.new_event_loop) as runner:
        return runner.run(_crowded(node, request, every_s))


async def _crowded(node: Node, request: bytes, every_s: float) -> Cost:
    loop = asyncio.get_running_loop()
    clients = []
    for _ in range(CLIENTS):
        transport, client = await loop.create_connection(partial(RepeatingClient, request, every_s), HOST, node.port)
        clients.append((transport, client))
    await asyncio.sleep(SETTLE_S)
    before, responses = cpu_s(node.pid), sum(client.response_count for _, client in clients)
    await asyncio.sleep(MEASURED_S)
    spent, responses = cpu_s(node.pid) - before, sum(client.response_count for _, client in clients) - responses
    cost = Cost(spent, resident_mb(node.pid), responses / MEASURED_S)
    for transport, _ in clients:
        transport.abort()
    return cost


def consumers(bench: Bench) -> Iterator[Row]:
    yield from _costs(bench, "idle consumers", lambda topic: fetch_request(topic, 0, 1 << 20), 0.0)


def producers(bench: Bench) -> Iterator[Row]:
    batch = batch_of(100)
    yield from _costs(bench, "producers of 10 records/s", lambda topic: produce_request(topic, batch, 1), EVERY_S)


def _costs(bench: Bench, clients: str, request_for: Callable[[str], bytes], every_s: float) -> Iterator[Row]:
    topic = create_topic(bench.ours.bootstrap)
    create_topic(bench.theirs.bootstrap, topic)
    measure = partial(crowded, request=request_for(topic), every_s=every_s)

    # Java compiles the code of these requests during the first run.
    measure(bench.theirs)
    runs = bench.both(measure)
    what = f"{CLIENTS:,} {clients}"
    note = " and ".join(f"{side[-1].responses_per_s:,.0f}" for side in runs) + " responses/s"

    # Per response, since a busy machine may keep one side from responding to all requests.
    spent_us = each(runs, lambda cost: cost.cpu_s / (cost.responses_per_s * MEASURED_S) * 1e6)
    yield Row(f"{what}: CPU time per response", "µs", spent_us, note=note)
    yield Row(f"{what}: memory", "MB", each(runs, lambda cost: cost.resident_mb))
