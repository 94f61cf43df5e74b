"""python -m benchmarks --only shares: members of a share group that read one partition, on both systems.

Every member accepts its records with its next fetch, as the Java consumer does in implicit mode. All connections are in
this process, and cost it the same with either system. A round ends when every record is accepted.
"""

import asyncio
from collections.abc import Iterator
from functools import partial
from os import urandom
from struct import Struct
from time import perf_counter, sleep, time_ns
from typing import cast
from uuid import UUID, uuid4

import uvloop

from benchmarks.bench import Bench, Row, each
from kcli_protocol import api, frames
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages.find_coordinator import FindCoordinatorRequest
from kcli_protocol.messages.incremental_alter_configs import (
    AlterableConfig,
    AlterConfigsResource,
    IncrementalAlterConfigsRequest,
)
from kcli_protocol.messages.metadata import MetadataRequest, MetadataRequestTopic
from kcli_protocol.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from kcli_protocol.messages.share_fetch import AcknowledgementBatch, FetchPartition, FetchTopic, ShareFetchRequest
from kcli_protocol.messages.share_group_heartbeat import ShareGroupHeartbeatRequest
from kcli_protocol.records.batch import Record
from kcli_protocol.records.build import build
from tests.support.servers.nodes import HOST, Node
from tests.support.workloads.clients import create_topic
from tests.support.workloads.raw_client import RawClient

VERSION = 2
GROUP_RESOURCE = 32
RECORDS, RECORD_BYTES, A_BATCH = 400_000, 100, 160
MEMBERS = (1, 10, 100)
ACCEPT = 1
WAIT_S = 120.0
SIZE = Struct(">i")


class Member(asyncio.Protocol):
    """Fetches and accepts records until all members together have accepted `wanted` records."""

    accepted = 0  # total over all members

    def __init__(self, group_id: str, topic_id: UUID, wanted: int, done: "asyncio.Future[None]") -> None:
        self._group_id, self._topic_id, self._wanted, self._done = group_id, topic_id, wanted, done
        self._id, self._epoch, self._held = uuid4().hex, 0, list[tuple[int, int]]()
        self._pending = bytearray()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        self._fetch()

    def _fetch(self) -> None:
        acknowledgements = [AcknowledgementBatch(first, last, (ACCEPT,)) for first, last in self._held]
        topics = (
            [FetchTopic(self._topic_id, [FetchPartition(0, acknowledgements)])]
            if acknowledgements or not self._epoch
            else []
        )
        request = ShareFetchRequest(
            self._group_id, self._id, self._epoch, 500, 1, 52_428_800, 500, 500, topics=topics
        )  # what the Java consumer sends by default
        header = frames.RequestHeader(ApiKey.SHARE_FETCH, VERSION, self._epoch, "perf")
        self._transport.write(frames.request_frame(header, api.encode_request(ApiKey.SHARE_FETCH, VERSION, request)))
        self._epoch += 1

    def data_received(self, data: bytes) -> None:
        self._pending += data
        if len(self._pending) < SIZE.size or len(self._pending) < SIZE.size + SIZE.unpack_from(self._pending)[0]:
            return
        frame, self._pending = bytes(self._pending[SIZE.size :]), bytearray()
        _, at = frames.decode_response_header(frame, api.header_versions(ApiKey.SHARE_FETCH, VERSION)[1])
        response = api.decode_response(ApiKey.SHARE_FETCH, VERSION, frame, at)
        partitions = [partition for topic in response.responses for partition in topic.partitions]
        rejected = [partition for partition in partitions if partition.acknowledge_error_code or partition.error_code]
        if (response.error_code or rejected) and not self._done.done():
            self._done.set_exception(RuntimeError(f"{response.error_code} {rejected}"))
            return
        Member.accepted += sum(last - first + 1 for first, last in self._held)
        self._held = [
            (record.first_offset, record.last_offset)
            for partition in partitions
            for record in partition.acquired_records
        ]
        if Member.accepted < self._wanted:
            self._fetch()
        elif not self._done.done():
            self._done.set_result(None)


def read(node: Node, name: str, records: int, members: int) -> float:
    """Consume the topic with a new share group of `members` members, and return the records per second."""
    group_id = f"g-{uuid4().hex[:8]}"
    with RawClient(node.bootstrap) as client:
        earliest = AlterableConfig("share.auto.offset.reset", 0, "earliest")
        client.call(IncrementalAlterConfigsRequest([AlterConfigsResource(GROUP_RESOURCE, group_id, [earliest])]))
        topic_id = client.call(MetadataRequest([MetadataRequestTopic(name=name)])).topics[0].topic_id
        epoch, assigned, member_id = 0, False, uuid4().hex
        while not assigned:  # the group's share-partition state is initialized when a member joins
            client.call(FindCoordinatorRequest(coordinator_keys=[group_id]))
            response = client.call(ShareGroupHeartbeatRequest(group_id, member_id, epoch, None, [name]))
            epoch = response.member_epoch if not response.error_code else epoch
            assigned = response.assignment is not None and bool(response.assignment.topic_partitions)
            sleep(0 if assigned else 0.05)
    with asyncio.Runner(loop_factory=uvloop.new_event_loop) as runner:
        return runner.run(_read(node, group_id, topic_id, records, members))


async def _read(node: Node, group_id: str, topic_id: UUID, records: int, members: int) -> float:
    loop = asyncio.get_running_loop()
    finished: asyncio.Future[None] = loop.create_future()
    Member.accepted = 0
    began = perf_counter()
    make = partial(Member, group_id, topic_id, records, finished)
    transports = [(await loop.create_connection(make, HOST, node.port))[0] for _ in range(members)]
    async with asyncio.timeout(WAIT_S):
        await finished
    seconds = perf_counter() - began
    for transport in transports:
        transport.abort()
    return records / seconds


def filled(node: Node, name: str, records: int) -> int:
    """Write about this many records; return the exact number."""
    create_topic(node.bootstrap, name)
    now = time_ns() // 1_000_000
    data = build([Record(at, now, None, urandom(RECORD_BYTES)) for at in range(A_BATCH)])
    with RawClient(node.bootstrap) as client:
        topic_id = client.call(MetadataRequest([MetadataRequestTopic(name=name)])).topics[0].topic_id
        for _ in range(-(-records // A_BATCH)):
            topic_data = [TopicProduceData(name, topic_id, [PartitionProduceData(0, data)])]
            response = client.call(ProduceRequest(None, 1, 30_000, topic_data))
            assert not response.responses[0].partition_responses[0].error_code, response
    return -(-records // A_BATCH) * A_BATCH


def shares(bench: Bench) -> Iterator[Row]:
    name = f"t-{uuid4().hex[:12]}"
    for node in (bench.ours, bench.theirs):
        records = filled(node, name, bench.records(RECORDS))
        read(node, name, records, 1)  # the first group waits for its coordinator's topic; the JVM compiles
    for members in MEMBERS:
        runs = bench.both(lambda node, members=members: read(node, name, records, members))  # type: ignore[misc]
        noun = "member" if members == 1 else "members"
        yield Row(f"one partition shared by {members} {noun}", "/s", each(runs, float), True)
