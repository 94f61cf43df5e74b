"""NodeClient: a connection to another node, over an in-memory network, to a service that each test defines."""

import asyncio
from collections.abc import Awaitable, Callable
from random import Random
from typing import Any

import pytest

from kcli_protocol import api as wire
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.frames import decode_request_header, response_frame
from kcli_protocol.messages.api_versions import ApiVersion, ApiVersionsResponse
from kcli_protocol.messages.fetch import FetchableTopicResponse, FetchRequest, FetchResponse, PartitionData
from kcli_protocol.messages.list_groups import ListGroupsRequest, ListGroupsResponse
from kcli_server.net.connection import ConnectionOptions
from kcli_server.net.connection_limits import ConnectionLimits
from kcli_server.net.connection_registry import ConnectionRegistry
from kcli_server.net.listener import listen
from kcli_server.net.node_client import NodeClient, NodeClientLimits, Unreachable
from kcli_server.net.service import Disconnect, Service
from tests.sim.network import MemoryNetwork

Serve = Callable[[int, int, Any], Any]


class World:
    """A client on host "a", and a server at b:1 that responds with `serve(api_key, version, request)`."""

    def __init__(self, serve: Serve, versions: dict[int, tuple[int, int]] | None = None) -> None:
        self.net = MemoryNetwork(Random(0))
        self.versions = versions or {ApiKey.FETCH: (4, 18), ApiKey.LIST_GROUPS: (0, 5), ApiKey.API_VERSIONS: (0, 4)}
        self.serve, self.connections = serve, 0
        self.registry = ConnectionRegistry(ConnectionLimits())
        self.peer = NodeClient(self.net.host("a"), "b", 1, "test")

    async def up(self) -> None:
        self.listening = await listen(
            self.net.host("b"), ConnectionOptions(self.registry, self._service, lambda: None), "", 1
        )

    def down(self) -> None:
        self.listening.close()
        self.registry.close_all()

    def _service(self, _: object) -> Service:
        self.connections += 1
        return self._respond

    def _respond(self, frame: memoryview) -> Any:
        header, at = decode_request_header(frame)
        request = wire.decode_request(header.api_key, header.version, frame, at)
        if header.api_key == ApiKey.API_VERSIONS:
            response = ApiVersionsResponse(0, [ApiVersion(key, *span) for key, span in self.versions.items()])
            return self._frame(header, response)
        response = self.serve(header.api_key, header.version, request)
        return self._later(header, response) if asyncio.iscoroutine(response) else self._frame(header, response)

    async def _later(self, header: Any, response: Awaitable[Any]) -> list[Any]:
        return self._frame(header, await response)

    def _frame(self, header: Any, response: Any) -> list[Any]:
        body = wire.encode_response(header.api_key, header.version, response)
        version = wire.header_versions(header.api_key, header.version)[1]
        return [response_frame(header.correlation_id, version, body)]


def groups(throttle_time_ms: int = 0) -> ListGroupsResponse:
    return ListGroupsResponse(throttle_time_ms)


async def test_requests_have_the_newest_version_that_both_nodes_know() -> None:
    world = World(lambda key, version, request: groups(version), {ApiKey.LIST_GROUPS: (0, 3)})
    await world.up()
    assert (await world.peer.request(ApiKey.LIST_GROUPS, ListGroupsRequest(), 1000)).throttle_time_ms == 3
    assert (
        await world.peer.request(ApiKey.LIST_GROUPS, ListGroupsRequest(), 1000, max_version=1)
    ).throttle_time_ms == 1
    assert world.connections == 1


async def test_request_without_a_common_api_version_gets_unsupported_version() -> None:
    world = World(lambda *_: groups(), {ApiKey.LIST_GROUPS: (9, 9)})
    await world.up()
    with pytest.raises(Rejected) as rejected:
        await world.peer.request(ApiKey.LIST_GROUPS, ListGroupsRequest(), 1000)
    assert rejected.value.code == ErrorCode.UNSUPPORTED_VERSION


async def test_requests_are_pipelined_over_one_connection() -> None:
    count = iter(range(100))
    world = World(lambda *_: groups(next(count)))
    await world.up()
    requests = [world.peer.request(ApiKey.LIST_GROUPS, ListGroupsRequest(), 1000) for _ in range(20)]
    assert [response.throttle_time_ms for response in await asyncio.gather(*requests)] == list(range(20))
    assert world.connections == 1


@pytest.mark.parametrize("size", [10, 60_000, 70_000, 1_000_000])
async def test_fetched_records_are_not_overwritten_by_later_responses(size: int) -> None:
    sent = iter(range(1, 100))

    def fetched(*_: object) -> FetchResponse:
        partition = PartitionData(0, aborted_transactions=None, records=bytes([next(sent)]) * size)
        return FetchResponse(responses=[FetchableTopicResponse("t", partitions=[partition])])

    world = World(fetched)
    await world.up()
    fetched_records = []
    for _ in range(12):
        response = await world.peer.request(ApiKey.FETCH, FetchRequest(), 5000)
        fetched_records.append(response.responses[0].partitions[0].records)
    assert all(isinstance(records, memoryview) for records in fetched_records)
    assert [bytes(records) for records in fetched_records] == [bytes([n]) * size for n in range(1, 13)]


@pytest.mark.parametrize("size", [10, 60_000, 70_000, 1_000_000])
async def test_receive_buffer_is_reused_when_no_memoryview_refers_to_it(size: int) -> None:
    def serve(*_: Any) -> FetchResponse:
        return FetchResponse(responses=[FetchableTopicResponse("a", partitions=[PartitionData(records=bytes(size))])])

    world = World(serve)
    await world.up()

    async def buffer() -> Any:
        response = await world.peer.request(ApiKey.FETCH, FetchRequest(), 1000)
        return response.responses[0].partitions[0].records.obj

    await buffer()  # a large one gets its buffer now
    assert await buffer() is await buffer()


async def test_econnrefused_is_distinguished_from_a_response_timeout() -> None:
    world = World(lambda *_: groups())
    with pytest.raises(Unreachable, match="b:1 refuses connections") as rejected:
        await world.peer.request(ApiKey.LIST_GROUPS, ListGroupsRequest(), 1000)
    assert rejected.value.rejected
    world.net.cut("a", "b")
    with pytest.raises(Unreachable, match="did not answer within 1000 ms") as silent:
        await world.peer.request(ApiKey.LIST_GROUPS, ListGroupsRequest(), 1000)
    assert not silent.value.rejected


async def test_a_client_reconnects_when_the_other_node_is_back() -> None:
    world = World(lambda *_: groups())
    await world.up()
    await world.peer.request(ApiKey.LIST_GROUPS, ListGroupsRequest(), 1000)
    world.down()
    for _ in range(5):
        with pytest.raises(Unreachable):
            await world.peer.request(ApiKey.LIST_GROUPS, ListGroupsRequest(), 1000)
    await world.up()
    await world.peer.request(ApiKey.LIST_GROUPS, ListGroupsRequest(), 1000)
    assert world.connections == 2


async def test_failed_connection_attempts_have_a_growing_backoff() -> None:
    world, now = World(lambda *_: groups()), asyncio.get_running_loop().time
    waited = []
    for _ in range(8):
        began = now()
        with pytest.raises(Unreachable):
            await world.peer.request(ApiKey.LIST_GROUPS, ListGroupsRequest(), 1000)
        waited.append(round(now() - began, 1))
    limits = NodeClientLimits()
    assert waited[0] == 0.0
    assert waited[-1] == pytest.approx(limits.reconnect_backoff_max_ms / 1000, abs=0.1)


async def test_all_pending_requests_fail_when_the_connection_closes() -> None:
    world = World(lambda *_: asyncio.sleep(1000))
    await world.up()
    requests = [world.peer.request(ApiKey.LIST_GROUPS, ListGroupsRequest(), 60_000) for _ in range(3)]
    waiting = asyncio.gather(*requests, return_exceptions=True)
    await asyncio.sleep(1)
    world.down()
    assert [type(result) for result in await waiting] == [Unreachable] * 3


async def test_response_timeout_closes_the_connection() -> None:
    slow = iter([asyncio.sleep(1000)])
    world = World(lambda *_: next(slow, groups()))
    await world.up()
    with pytest.raises(Unreachable, match="did not answer"):
        await world.peer.request(ApiKey.LIST_GROUPS, ListGroupsRequest(), 500)
    assert not world.peer.connected
    await world.peer.request(ApiKey.LIST_GROUPS, ListGroupsRequest(), 500)
    assert world.connections == 2


class Counting:
    """Repeats a request until the counter in a response (its throttle time) equals `last`."""

    def __init__(self, last: int) -> None:
        self.last, self.frame, self.heard_of = last, b"", list[int]()

    def first_request(self, frame: bytes) -> None:
        self.frame = frame

    def next_request(self, response: memoryview, correlation_id: int) -> bytes | None:
        count = int.from_bytes(response[5:9])  # the throttle time follows the header
        self.heard_of.append(count)
        if count == 99:
            raise Rejected(ErrorCode.KAFKA_STORAGE_ERROR)
        return None if count == self.last else self.frame[:8] + correlation_id.to_bytes(4) + self.frame[12:]


async def test_polling_resends_a_request_until_its_callback_stops_and_returns_last_response() -> None:
    count = iter(range(100))

    async def slowly() -> ListGroupsResponse:
        await asyncio.sleep(0.4)
        return groups(next(count))

    world = World(lambda *_: slowly())
    await world.up()
    await world.peer.request(ApiKey.LIST_GROUPS, ListGroupsRequest(), 500)
    again = Counting(last=10)
    response = await world.peer.request(ApiKey.LIST_GROUPS, ListGroupsRequest(), 500, again=again)
    assert (response.throttle_time_ms, again.heard_of) == (10, list(range(1, 11)))
    assert (await world.peer.request(ApiKey.LIST_GROUPS, ListGroupsRequest(), 500)).throttle_time_ms == 11


async def test_node_client_applies_the_timeout_to_each_request_of_a_polling_loop() -> None:
    responses = iter([groups(0), groups(1), groups(2), asyncio.sleep(1000)])
    world = World(lambda *_: next(responses))
    await world.up()
    await world.peer.request(ApiKey.LIST_GROUPS, ListGroupsRequest(), 500)
    again = Counting(last=10)
    with pytest.raises(Unreachable, match="did not answer within 500 ms"):
        await world.peer.request(ApiKey.LIST_GROUPS, ListGroupsRequest(), 500, again=again)
    assert again.heard_of == [1, 2]


async def test_error_in_a_polling_loop_reaches_the_caller_and_leaves_the_client_usable() -> None:
    responses = iter([groups(0), groups(1), groups(99), groups(3)])
    world = World(lambda *_: next(responses))
    await world.up()
    await world.peer.request(ApiKey.LIST_GROUPS, ListGroupsRequest(), 500)
    with pytest.raises(Rejected):
        await world.peer.request(ApiKey.LIST_GROUPS, ListGroupsRequest(), 500, again=Counting(last=10))
    assert (await world.peer.request(ApiKey.LIST_GROUPS, ListGroupsRequest(), 500)).throttle_time_ms == 3


async def test_an_invalid_response_closes_the_connection() -> None:
    world = World(lambda *_: groups())
    await world.up()
    await world.peer.request(ApiKey.LIST_GROUPS, ListGroupsRequest(), 500)
    world._frame = lambda header, response: [response_frame(header.correlation_id + 1, 1, b"")]  # type: ignore[method-assign]
    with pytest.raises(Unreachable, match="cannot be read"):
        await world.peer.request(ApiKey.LIST_GROUPS, ListGroupsRequest(), 500)
    assert not world.peer.connected


@pytest.mark.parametrize("again", [None, Counting(last=10)])
async def test_a_response_to_an_unknown_request_closes_the_connection(again: Counting | None) -> None:
    world = World(lambda *_: groups())
    await world.up()
    await world.peer.request(ApiKey.LIST_GROUPS, ListGroupsRequest(), 500)
    make_frame = world._frame
    world._frame = lambda header, response: make_frame(header._replace(correlation_id=77), response)  # type: ignore[method-assign]
    with pytest.raises(Unreachable, match="a response to request 77"):
        await world.peer.request(ApiKey.LIST_GROUPS, ListGroupsRequest(), 500, again=again)
    assert again is None or again.heard_of == []


async def test_response_larger_than_max_response_bytes_fails_the_request() -> None:
    partition = PartitionData(0, aborted_transactions=None, records=bytes(5000))
    world = World(lambda *_: FetchResponse(responses=[FetchableTopicResponse("t", partitions=[partition])]))
    world.peer = NodeClient(world.net.host("a"), "b", 1, "test", NodeClientLimits(max_response_bytes=4000))
    await world.up()
    with pytest.raises(Unreachable, match="a frame of 50"):
        await world.peer.request(ApiKey.FETCH, FetchRequest(), 500)


async def test_a_closed_client_sends_no_requests() -> None:
    def hang_up(*_: object) -> None:
        raise Disconnect("never asked")

    world = World(hang_up)
    await world.up()
    waiting = asyncio.ensure_future(world.peer.request(ApiKey.LIST_GROUPS, ListGroupsRequest(), 500))
    await asyncio.sleep(0)
    world.peer.close()
    with pytest.raises(Unreachable, match="closed"):
        await waiting
    with pytest.raises(Unreachable, match="closed"):
        await world.peer.request(ApiKey.LIST_GROUPS, ListGroupsRequest(), 500)


@pytest.mark.parametrize("cancelled", [False, True])
async def test_request_fails_when_the_client_is_closed_while_connecting(cancelled: bool) -> None:
    world = World(lambda *_: groups())
    task = asyncio.create_task(world.peer.request(ApiKey.LIST_GROUPS, ListGroupsRequest(), 1000))
    await asyncio.sleep(0)
    world.peer.close()
    if cancelled:
        task.cancel()
    await asyncio.wait([task])
    assert task.cancelled() is cancelled
    if not cancelled:
        assert "was closed" in str(task.exception())
