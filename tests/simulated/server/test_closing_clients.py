"""Clients that send requests with acks=0 and close, while their connections wait, under small limits."""

import asyncio
from collections.abc import Awaitable, Callable
from pathlib import Path
from random import Random

import pytest

from kcli_protocol import api, frames
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages.alter_client_quotas import AlterClientQuotasRequest, EntityData, OpData, RequestEntryData
from kcli_server.local_control.resetting import reset_metadata
from kcli_server.net.connection_limits import READ_MAX_BYTES
from kcli_server.net.connection_registry import ConnectionRegistry
from tests.support.server_parts import fetch_requests
from tests.support.server_parts.intercepted_node import InterceptedNode
from tests.support.server_parts.logs import stored_records
from tests.support.server_parts.produce_frames import CLIENT_ID, produce_frame
from tests.support.server_parts.share_node import BROKER, ShareNode
from tests.support.thorough import seeds

TOPIC = 2
MEMORY_BYTES = 2 * READ_MAX_BYTES
LIMITS = f"""
connections.max.idle.ms=2000
queued.max.request.bytes={MEMORY_BYTES}
socket.request.max.bytes={MEMORY_BYTES}
"""


class Client(asyncio.Protocol):
    transport: asyncio.Transport

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self.transport = transport


async def started(seed: int = 0) -> ShareNode:
    world = ShareNode(LIMITS)
    world.rng.seed(seed)
    await world.set_up()
    return world


async def send(world: ShareNode, data: bytes) -> asyncio.Transport:
    client = await world.network.host("client").dial(Client, "node", 9092)
    client.transport.write(data)
    return client.transport


async def send_and_close(world: ShareNode, data: bytes) -> None:
    (await send(world, data)).close()


def registry(world: ShareNode) -> ConnectionRegistry:
    return world.node._listeners.registries[0]


def stored_keys(world: ShareNode) -> list[bytes]:
    return [record.key or b"" for record in stored_records(world.node.broker.partition("orders", 0).log)]


def endless_fetch() -> bytes:
    request = fetch_requests.request(fetch_requests.want("orders"), min_bytes=1 << 30, wait_ms=1 << 30)
    header = frames.RequestHeader(ApiKey.FETCH, 12, 1, CLIENT_ID)
    return frames.request_frame(header, api.encode_request(ApiKey.FETCH, 12, request))


async def set_quota(world: ShareNode, byte_rate: float) -> None:
    entry = RequestEntryData([EntityData("client-id", CLIENT_ID)], [OpData("producer_byte_rate", byte_rate)])
    await world.call_api(AlterClientQuotasRequest([entry]))


async def take_the_only_place(world: ShareNode) -> None:
    await world.set(BROKER, "0", {"listener.name.plaintext.max.connections": "1"})
    await send(world, b"")


async def take_all_memory(world: ShareNode) -> None:
    for _ in range(4):  # they stall, two at a time, until they are closed as idle
        await send(world, produce_frame(size=READ_MAX_BYTES + 1000)[:-1])


async def do_nothing(world: ShareNode) -> None:
    pass


# How to make a connection wait, and the size of its first record.
WAITS: dict[str, tuple[Callable[[ShareNode], Awaitable[None]], int]] = {
    "a worker": (lambda world: world.set(TOPIC, "orders", {"compression.type": "gzip"}), READ_MAX_BYTES),
    "a throttle": (lambda world: set_quota(world, 1000), 500),
    "a quota that is not reached": (lambda world: set_quota(world, 1e9), 10),
    "memory": (take_all_memory, READ_MAX_BYTES),
    "admission": (take_the_only_place, 10),
    "the creation rate": (lambda world: world.set(BROKER, "0", {"max.connection.creation.rate": "1"}), 10),
    "a fetch": (do_nothing, 10),
}


@pytest.mark.parametrize("seed", seeds(1, thorough=10))
@pytest.mark.parametrize("wait", WAITS)
async def test_every_complete_request_is_stored_in_order_and_nothing_leaks(wait: str, seed: int) -> None:
    world, rng = await started(seed), Random(seed)
    cause_wait, size = WAITS[wait]
    await cause_wait(world)
    keys = {client: [b"%s%d" % (client, number) for number in range(4)] for client in (b"a", b"b", b"c")}
    for client in keys:
        requests = [endless_fetch()] * 2 if wait == "a fetch" else []
        for number, key in enumerate(keys[client]):  # each needs more memory than the one before
            requests.append(produce_frame(key, size + 1000 * number, version=rng.choice([3, 8, 9, 12])))
        await send_and_close(world, b"".join(requests) + produce_frame(b"incomplete")[: rng.randrange(100)])
    await asyncio.sleep(30)
    assert sorted(stored_keys(world), key=lambda key: key[:1]) == [key for client in keys for key in keys[client]]
    assert (len(registry(world)), registry(world).waiting("PLAINTEXT"), registry(world).held_bytes) == (0, 0, 0)
    assert not world.node.broker.partition("orders", 0).polls


@pytest.mark.parametrize("rest", [b"", endless_fetch(), produce_frame()[:-1]], ids=["nothing", "fetch", "incomplete"])
@pytest.mark.parametrize("byte_rate", [10, 1e9])
async def test_a_connection_with_nothing_left_to_store_frees_its_place_at_once(byte_rate: float, rest: bytes) -> None:
    world = await started()
    await set_quota(world, byte_rate)
    await send_and_close(world, produce_frame(b"a", 3000) + rest)
    await asyncio.sleep(0.5)
    assert (stored_keys(world), len(registry(world))) == ([b"a"], 0)


async def is_bystander_served(world: ShareNode) -> bool:
    """Return whether the large request of a client without a quota is stored within a second."""
    await send(world, produce_frame(b"bystander", READ_MAX_BYTES + 1000, client_id="bystander"))
    await asyncio.sleep(1)
    return b"bystander" in stored_keys(world)


@pytest.mark.parametrize("next_size", [10, READ_MAX_BYTES + 1000])
@pytest.mark.parametrize(("acks", "closes"), [(0, True), (0, False), (1, False), (-1, False)])
async def test_throttled_producers_hold_no_memory_that_others_need(acks: int, closes: bool, next_size: int) -> None:
    world = await started()
    await set_quota(world, 1000)
    for key in (b"a", b"b"):
        requests = produce_frame(key, READ_MAX_BYTES + 1000, acks=acks) + produce_frame(b"next", next_size, acks=acks)
        await (send_and_close if closes else send)(world, requests)
    await asyncio.sleep(0.5)
    assert (sorted(stored_keys(world)), len(registry(world)), registry(world).held_bytes) == ([b"a", b"b"], 2, 0)
    assert await is_bystander_served(world)


async def test_large_requests_behind_held_requests_take_no_memory_that_others_need(tmp_path: Path) -> None:
    async with InterceptedNode(tmp_path, LIMITS) as world:
        world.fault("Fetch", hold=True)
        for _ in range(2):
            await send(world, endless_fetch() + produce_frame(b"next", READ_MAX_BYTES + 1000))
        await asyncio.sleep(0.5)
        assert await is_bystander_served(world)
        assert stored_keys(world) == [b"bystander"]


@pytest.mark.parametrize("count", [4, 100], ids=["the close was seen", "the close is behind unread requests"])
async def test_a_reset_drops_the_requests_of_closed_producers(count: int) -> None:
    world = await started()
    await set_quota(world, 100)
    await send_and_close(world, produce_frame(b"a", 1400) * count)
    other_client = await send(world, b"")
    await asyncio.sleep(0.5)
    assert await reset_metadata(world.node, [], [])
    await world.create("orders")
    await asyncio.sleep(0.5)
    assert not other_client.is_closing()
    await asyncio.sleep(10)
    assert (stored_keys(world), len(registry(world))) == ([], 0)


async def test_requests_behind_a_held_first_request_are_stored_after_its_release(tmp_path: Path) -> None:
    async with InterceptedNode(tmp_path) as world:
        fault = world.fault("Produce", hold=True)
        await send_and_close(world, produce_frame(b"a") + produce_frame(b"b"))
        await asyncio.sleep(1)
        assert stored_keys(world) == []
        world.release(fault)
        await asyncio.sleep(1)
        assert stored_keys(world) == [b"a", b"b"]
