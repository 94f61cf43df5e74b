"""The channel to the active controller, over a network in memory, with a controller that the test defines."""

import asyncio
from collections.abc import Callable, Coroutine
from random import Random
from types import SimpleNamespace
from typing import Any, cast

import pytest

from kcli_protocol import api as wire
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.frames import decode_request_header, response_frame
from kcli_protocol.ids import NodeId
from kcli_protocol.messages.api_versions import ApiVersion, ApiVersionsResponse
from kcli_protocol.messages.broker_heartbeat import BrokerHeartbeatRequest, BrokerHeartbeatResponse
from kcli_protocol.messages.create_topics import (
    CreatableTopic,
    CreatableTopicResult,
    CreateTopicsRequest,
    CreateTopicsResponse,
)
from kcli_protocol.messages.envelope import EnvelopeResponse
from kcli_server.active_controller.controller import ActiveController
from kcli_server.broker.membership.controller_channel import ControllerChannel
from kcli_server.net.connection import ConnectionOptions
from kcli_server.net.connection_limits import ConnectionLimits
from kcli_server.net.connection_registry import ConnectionRegistry
from kcli_server.net.listener import listen
from kcli_server.net.service import Service
from kcli_server.raft.voters import RaftPeer
from kcli_server.request_context import ClientConnection, RequestContext
from tests.sim.doors import SimClock
from tests.sim.loop import simulate
from tests.sim.network import MemoryNetwork

CREATE_VERSION = 7
LOCAL = ClientConnection("10.0.0.1", 1, "PLAINTEXT")


class World:
    """A broker's channel on host "a", and a controller on host "b" that needs `create_s` for each forwarded request."""

    def __init__(self, create_s: float) -> None:
        self.create_s, self.beat_s, self.request_count = create_s, 0.0, 0
        self.net = MemoryNetwork(Random(0))
        self.leader = SimpleNamespace(active=False, leader_peer=RaftPeer(NodeId(1), "b", 1))
        controller = cast(ActiveController, self.leader)
        self.channel = ControllerChannel(
            controller, {}, _no_local_controller, self.net.host("a"), SimClock(), NodeId(0)
        )

    async def up(self) -> None:
        self.registry = ConnectionRegistry(ConnectionLimits())
        await listen(self.net.host("b"), ConnectionOptions(self.registry, self._service, lambda: None), "", 1)

    def _service(self, _: object) -> Service:
        return self._respond

    def _respond(self, frame: memoryview) -> Any:
        header, at = decode_request_header(frame)
        wire.decode_request(header.api_key, header.version, frame, at)
        if header.api_key == ApiKey.ENVELOPE:
            return self._create(header)
        keys = [
            ApiVersion(ApiKey.API_VERSIONS, 0, 4),
            ApiVersion(ApiKey.ENVELOPE, 0, 0),
            ApiVersion(ApiKey.BROKER_HEARTBEAT, 0, 1),
        ]
        if header.api_key == ApiKey.BROKER_HEARTBEAT:
            return self._beat(header)
        return self._frame(header, ApiVersionsResponse(0, keys))

    async def _beat(self, header: Any) -> list[Any]:
        await asyncio.sleep(self.beat_s)
        return self._frame(header, BrokerHeartbeatResponse())

    async def _create(self, header: Any) -> list[Any]:
        self.request_count += 1
        await asyncio.sleep(self.create_s)
        inner = CreateTopicsResponse(topics=[CreatableTopicResult("t")])
        body = wire.encode_response(ApiKey.CREATE_TOPICS, CREATE_VERSION, inner)
        data = response_frame(0, wire.header_versions(ApiKey.CREATE_TOPICS, CREATE_VERSION)[1], body)
        return self._frame(header, EnvelopeResponse(bytes(data)[4:]))

    def _frame(self, header: Any, response: Any) -> list[Any]:
        body = wire.encode_response(header.api_key, header.version, response)
        return [response_frame(header.correlation_id, wire.header_versions(header.api_key, header.version)[1], body)]

    async def create(self, timeout_ms: int) -> ErrorCode:
        request = CreateTopicsRequest([CreatableTopic("t", 1, 1)], timeout_ms)
        response = await self.channel.forward(
            RequestContext(CREATE_VERSION, "c", LOCAL, False, {}), ApiKey.CREATE_TOPICS, request
        )
        return ErrorCode(response.topics[0].error_code)


async def _no_local_controller(client: ClientConnection, frame: memoryview) -> bytes:
    raise AssertionError("the controller is elsewhere")


def run(world: World, main: Callable[[], Coroutine[Any, Any, None]]) -> None:
    async def body() -> None:
        await world.up()
        await main()

    simulate(body())


def test_slow_forwarded_request_is_not_resent_and_does_not_block_broker_heartbeats() -> None:
    world = World(create_s=20)

    async def main() -> None:
        task = asyncio.create_task(world.create(timeout_ms=1000))
        for _ in range(6):
            await world.channel.request(ApiKey.BROKER_HEARTBEAT, BrokerHeartbeatRequest(), timeout_ms=100)
            await asyncio.sleep(3)
        assert not task.done()
        assert await task == ErrorCode.NONE
        assert world.request_count == 1

    run(world, main)


def test_forwarding_waits_as_long_as_the_requests_timeout_ms() -> None:
    world = World(create_s=100)

    async def main() -> None:
        assert await world.create(timeout_ms=120_000) == ErrorCode.NONE
        assert world.request_count == 1

    run(world, main)


def test_forwarded_requests_do_not_wait_for_each_other() -> None:
    world = World(create_s=20)

    async def main() -> None:
        started = asyncio.get_running_loop().time()
        await asyncio.gather(*(world.create(timeout_ms=1000) for _ in range(4)))
        assert asyncio.get_running_loop().time() - started < 21

    run(world, main)


def test_response_timeout_may_exceed_the_controller_lookup_timeout() -> None:
    world = World(create_s=0)
    world.beat_s = 4

    async def main() -> None:
        beat = BrokerHeartbeatRequest()
        await world.channel.request(ApiKey.BROKER_HEARTBEAT, beat, timeout_ms=1000, response_ms=10_000)
        with pytest.raises(Rejected):
            await world.channel.request(ApiKey.BROKER_HEARTBEAT, beat, timeout_ms=1000)

    run(world, main)


def test_closing_the_channel_fails_requests_with_broker_not_available() -> None:
    """The error is not "no controller", which clients would retry, with a closed channel always responding at once."""
    world = World(create_s=20)

    async def main() -> None:
        task = asyncio.create_task(world.create(timeout_ms=1000))
        await asyncio.sleep(1)
        world.channel.close()
        with pytest.raises(Rejected) as rejected:
            await task
        assert rejected.value.code is ErrorCode.BROKER_NOT_AVAILABLE

    run(world, main)


@pytest.mark.parametrize("turns", range(5))
def test_request_canceled_during_a_controller_change_is_not_retried(turns: int) -> None:
    """Cancellation works in every turn of the event loop. A node that kept sending heartbeats would never stop."""
    world = World(create_s=0)
    world.leader.leader_peer = None

    async def main() -> None:
        task = asyncio.create_task(world.channel.request(ApiKey.BROKER_HEARTBEAT, BrokerHeartbeatRequest()))
        await asyncio.sleep(0.01)
        world.channel.leader_changed()
        for _ in range(turns):
            await asyncio.sleep(0)
        task.cancel()
        await asyncio.wait([task])
        assert task.cancelled()

    run(world, main)
