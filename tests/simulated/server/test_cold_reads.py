"""The event loop never waits for records or indexes that are not in the page cache: a thread loads them."""

import asyncio
from random import Random

import pytest

from kcli_protocol.messages.list_offsets import ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic
from kcli_protocol.records.batch import header
from kcli_protocol.special_timestamps import MAX_TIMESTAMP
from kcli_server.log.partition_log import AppendOrigin
from kcli_server.net.connection import ConnectionOptions
from kcli_server.net.connection_limits import ConnectionLimits
from kcli_server.net.connection_registry import ConnectionRegistry
from kcli_server.net.listener import listen
from tests.sim.doors import SimRng
from tests.sim.network import MemoryNetwork
from tests.support.server_parts.data_plane import DataPlane
from tests.support.server_parts.fetch_requests import fetch, only_partition, want
from tests.support.server_parts.logs import NOW, NoOwner, new_disk, open_log, records
from tests.support.server_parts.share_node import ShareNode
from tests.unit.server.handlers.worlds import plane


class ReadingThread(NoOwner):
    """A fake worker thread that moves the cold reads of its jobs from `disk.waited_for` to `loaded`.

    What remains in `disk.waited_for` blocked the event loop.
    """

    def __init__(self, disk):
        self.disk, self.loaded = disk, []

    def run_in_thread(self, job, queue=""):
        before = len(self.disk.waited_for)
        job.run()
        self.loaded += [path.rpartition(".")[2] for path in self.disk.waited_for[before:]]
        del self.disk.waited_for[before:]
        asyncio.get_running_loop().call_later(0.01, job.finish)


def restarted_with_three_segments():
    """Return a broker with a cold page cache, and its worker thread. The timestamp of a record is its offset."""
    before = plane()
    before.create("a", segment_bytes="1048576")
    for offset in range(30):
        batch = before.batch(bytes(100_000), timestamp_ms=offset)
        before.partition("a").append(batch, all_replicas=False, origin=AppendOrigin.COORDINATOR)
    before.logs.close()
    broker = DataPlane(before.disk, before.clock, SimRng(Random(0)), a=1)
    assert len(broker.partition("a").log.segments) == 3
    broker.disk.drop_caches()
    broker.logs.workers = thread = ReadingThread(broker.disk)
    return broker, thread


async def test_fetch_loads_cold_segment_and_indexes_in_a_thread():
    broker, thread = restarted_with_three_segments()
    stored = only_partition(await fetch(broker, want(offset=13, max_bytes=1))).records
    assert header(stored.read(0, len(stored))).base_offset == 13
    assert (thread.loaded, broker.disk.waited_for) == (["index", "timeindex", "log"], [])


@pytest.mark.parametrize(("timestamp", "offset"), [(13, 13), (MAX_TIMESTAMP, 29), (30, -1)])
async def test_list_offsets_by_timestamp_loads_cold_segment_in_a_thread(timestamp, offset):
    broker, thread = restarted_with_three_segments()
    request = ListOffsetsRequest(-1, topics=[ListOffsetsTopic("a", [ListOffsetsPartition(0, -1, timestamp)])])
    assert (await broker.call(request, 11)).topics[0].partitions[0].offset == offset
    assert (thread.loaded.count("log"), broker.disk.waited_for) == (offset >= 0, [])


async def test_share_fetch_loads_cold_records_in_a_thread():
    node = ShareNode()
    await node.set_up()
    await node.produce(b"a", b"b")
    await node.join()
    await node.fetch(0, 0)
    logs = node.node.broker.logs
    logs.workers = thread = ReadingThread(node.disk)
    node.disk.drop_caches()
    (acquired,) = await node.fetch(1, 10)
    assert (acquired.first_offset, acquired.last_offset) == (0, 1)
    assert (thread.loaded, node.disk.waited_for) == (["log"], [])


class PausingReader(asyncio.Protocol):
    def connection_made(self, transport):
        self.transport, self.received = transport, b""
        transport.pause_reading()
        transport.write(bytes(4))

    def data_received(self, data):
        self.received += data


@pytest.mark.parametrize("is_committed", [True, False], ids=["sent from the file", "sent in portions"])
async def test_records_evicted_during_slow_read_are_reloaded_in_a_thread(is_committed):
    disk, network = new_disk(), MemoryNetwork(Random(0))
    thread = ReadingThread(disk)
    log = open_log(disk, owner=thread)
    for _ in range(20):
        log.append(records(size=100_000), 0, NOW)
    log.hw = log.leo if is_committed else 0
    expected = b"head" + log.read(0, 1 << 30, log.leo).data

    def serve(request):
        return [b"head", log.find_batches(0, 1 << 30, log.leo, at_once=0).data]

    options = ConnectionOptions(ConnectionRegistry(ConnectionLimits()), lambda peer: serve, lambda: None)
    await listen(network.host("broker"), options, "", 9092)
    reader = await network.host("reader").dial(PausingReader, "broker", 9092)
    await asyncio.sleep(1)
    disk.drop_caches()
    reader.transport.resume_reading()
    await asyncio.sleep(1)
    assert reader.received == expected
    assert (thread.loaded, disk.waited_for) == (["log"], [])
