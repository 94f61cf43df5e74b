"""Connections and partitions are freed without the garbage collector, which examines long-lived objects only rarely."""

import asyncio
import gc
import ssl
import weakref
from collections.abc import Iterator
from pathlib import Path

import pytest
import uvloop

from kcli.cluster import certificate_authority
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages.create_topics import CreatableTopic, CreateTopicsRequest
from kcli_protocol.messages.delete_topics import DeleteTopicsRequest, DeleteTopicState
from kcli_protocol.messages.fetch import FetchPartition, FetchRequest, FetchTopic
from kcli_protocol.messages.find_coordinator import FindCoordinatorRequest
from kcli_protocol.messages.join_group import JoinGroupRequest, JoinGroupRequestProtocol
from kcli_security import tls
from kcli_server.log.partition_log import PartitionLog
from kcli_server.net.connection import Connection, ConnectionOptions
from kcli_server.net.tcp_network import TcpNetwork
from kcli_server.ports import Tls
from kcli_server.request_context import ClientConnection
from tests.sim.client import Broken
from tests.support.server_parts.one_node import OneNode
from tests.support.server_parts.sasl_node import World as SaslNode
from tests.support.servers.nodes import HOST
from tests.unit.server.net.wires import World, frame, turn


@pytest.fixture(autouse=True)
def without_collector() -> Iterator[None]:
    gc.disable()
    yield
    gc.enable()


def tls_contexts(directory: Path) -> tuple[Tls, ssl.SSLContext]:
    """Return the TLS contexts for a server and for its client."""
    authority = certificate_authority.create("ours")
    (directory / "node.pem").write_text(certificate_authority.issue(authority, "node", [HOST]))
    context = tls.server_context({"ssl.keystore.location": str(directory / "node.pem")})
    return Tls(lambda: context, pytest.fail), ssl.create_default_context(cadata=authority.certificate)


@pytest.mark.parametrize("make_loop", [asyncio.new_event_loop, uvloop.new_event_loop], ids=["asyncio", "uvloop"])
@pytest.mark.parametrize("encrypted", [False, True])
def test_connection_closed_with_a_pending_request_is_freed_without_garbage_collection(
    make_loop, encrypted: bool, tmp_path: Path
) -> None:
    server_tls, client_tls = tls_contexts(tmp_path) if encrypted else (None, None)

    async def main() -> None:
        world, lost, connections = World(), asyncio.Event(), weakref.WeakSet[Connection]()
        world.responses["w"] = world.wait("w")

        def serve(peer):
            peer.on_lost.append(lost.set)
            return world.serve

        def accept() -> Connection:
            connection = Connection(ConnectionOptions(world.registry, serve, world.flush))
            connections.add(connection)
            return connection

        listening = await TcpNetwork().listen(accept, HOST, 0, server_tls)
        reader, writer = await asyncio.open_connection(HOST, listening.port, ssl=client_tls)
        writer.write(frame(b"a") + frame(b"w"))
        assert await reader.readexactly(2) == b"A;"
        assert len(connections) == 1
        writer.close()
        await writer.wait_closed()
        await lost.wait()
        await turn(10)
        listening.close()
        assert not connections

    with asyncio.Runner(loop_factory=make_loop) as runner:
        runner.run(main())


async def test_closed_consumer_connections_are_freed_without_garbage_collection() -> None:
    def clients() -> list[ClientConnection]:
        return [obj for obj in gc.get_objects() if type(obj) is ClientConnection and obj.listener == listener]

    world, listener = SaslNode(), "SASL_PLAINTEXT"
    world.properties += "offsets.topic.replication.factor=1\n"
    await world.start()
    await world.call(ApiKey.CREATE_TOPICS, CreateTopicsRequest([CreatableTopic("first", 1, 1)]))
    await world.call(ApiKey.FIND_COORDINATOR, FindCoordinatorRequest(coordinator_keys=["g"]))
    await asyncio.sleep(10)  # the coordinators are there now
    asyncio.get_running_loop().set_task_factory(None)  # the simulator's task factory keeps finished tasks
    gc.collect()
    consumer, member = await world.connect(), await world.connect()
    for connection in (consumer, member):
        await world.authenticate("ann", "secret", connection=connection)
    topics = [FetchTopic("first", partitions=[FetchPartition(0, partition_max_bytes=1_000)])]
    fetch = FetchRequest(max_wait_ms=500, min_bytes=1, topics=topics)
    for _ in range(3):  # so that the fast path responds
        await consumer.send(ApiKey.FETCH, 12, fetch)
    join = JoinGroupRequest("g", 10_000, 10_000, "", None, "consumer", [JoinGroupRequestProtocol("range")])
    pending = [consumer.send(ApiKey.FETCH, 12, fetch), member.send(ApiKey.JOIN_GROUP, 3, join)]
    await asyncio.sleep(0.1)
    assert len(clients()) == 2
    consumer.close()
    member.close()
    for request in pending:
        with pytest.raises(Broken):
            await request
    await asyncio.sleep(1)
    assert not clients()
    await world.node.stop()


@pytest.mark.slow
async def test_deleted_partitions_and_coordinators_are_freed_without_gc() -> None:
    world = OneNode(properties="offsets.topic.num.partitions=2\noffsets.topic.replication.factor=1\n")
    node = await world.start()
    asyncio.get_running_loop().set_task_factory(None)
    await world.call(ApiKey.FIND_COORDINATOR, FindCoordinatorRequest(coordinator_keys=["g"]))
    await asyncio.sleep(10)
    join = JoinGroupRequest("g", 10_000, 10_000, "", None, "consumer", [JoinGroupRequestProtocol("range")])
    assert not (await world.call(ApiKey.JOIN_GROUP, join, 3)).error_code
    shard = node.broker.group_coordinator.shard_for("g")
    parts = [weakref.ref(part) for part in (shard, shard.core)]
    log_id = id(shard.partition.log)
    del shard
    await world.call(ApiKey.DELETE_TOPICS, DeleteTopicsRequest(topics=[DeleteTopicState("__consumer_offsets")]))
    await asyncio.sleep(600)  # the directories are deleted after a delay
    assert [part() for part in parts] == [None, None]
    assert not [log for log in gc.get_objects() if type(log) is PartitionLog and id(log) == log_id]
    await node.stop()
