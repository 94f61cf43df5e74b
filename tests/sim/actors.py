"""Clients in a simulated cluster: their work, and the events that they record (tests/support/workloads/history.py)."""

import asyncio
import contextlib
from collections.abc import Callable
from dataclasses import dataclass, field
from random import Random
from typing import Any, Literal, NamedTuple

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import TopicId
from kcli_protocol.messages import fetch, init_producer_id, list_offsets, produce
from kcli_protocol.records import batch, body, build
from kcli_protocol.special_timestamps import EARLIEST, LATEST
from tests.sim.client import Broken, Client
from tests.sim.doors import BIRTH_MS
from tests.support.workloads.history import Event

RETRY_S = (0.01, 0.5)
THINK_S = (0, 0.6)
ALL = -1
# Errors that mean the broker has lost a producer's state, which may happen only when unsynced files are lost.
PRODUCER_STATE_LOST = {
    ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
    ErrorCode.UNKNOWN_PRODUCER_ID,
    ErrorCode.INVALID_PRODUCER_EPOCH,
}
RETRIABLE = {
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ErrorCode.UNKNOWN_TOPIC_ID,
    ErrorCode.LEADER_NOT_AVAILABLE,
    ErrorCode.REQUEST_TIMED_OUT,
    ErrorCode.KAFKA_STORAGE_ERROR,
    ErrorCode.NOT_ENOUGH_REPLICAS,
    ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
    ErrorCode.OFFSET_NOT_AVAILABLE,
}
LEADER_EPOCH_MISMATCH = {ErrorCode.FENCED_LEADER_EPOCH, ErrorCode.UNKNOWN_LEADER_EPOCH}
SESSION_LOST = {ErrorCode.FETCH_SESSION_ID_NOT_FOUND, ErrorCode.INVALID_FETCH_SESSION_EPOCH}


@dataclass
class Scene:
    """The state that all clients share. `power_cuts` counts how often the broker may have lost unsynced data."""

    rng: Random
    new_client: Callable[[], Client]
    topic_id: Callable[[str], TopicId]
    events: list[Event] = field(default_factory=list)
    power_cuts: int = 0
    stopping: bool = False

    def note(
        self, kind: Literal["invoke", "ok", "fail", "info"], operation: Any, client: str, where: str, **fields: Any
    ) -> None:
        now_ns = round(asyncio.get_running_loop().time() * 1e9)
        # Two events of one instant keep their order: the checker sorts by time.
        last_ns = self.events[-1].time_ns if self.events else -1
        self.events.append(Event(kind, operation, max(now_ns, last_ns + 1), client, where, **fields))

    async def pause(self, seconds: tuple[float, float] = RETRY_S) -> None:
        await asyncio.sleep(self.rng.uniform(*seconds))


@dataclass(frozen=True, order=True)
class Place:
    topic: str
    index: int

    def __str__(self) -> str:
        return f"{self.topic}-{self.index}"


class Batch(NamedTuple):
    values: list[str]
    data: bytes


class Producer:
    """Sends windows of batches, and sends a window again until each batch has a response."""

    def __init__(self, scene: Scene, name: str, place: Place) -> None:
        self._scene, self._name, self._place = scene, name, place
        self._client = scene.new_client()
        self._idempotent = scene.rng.random() < 0.8
        self._producer_id, self._epoch, self._sequence, self._number = -1, -1, 0, 0

    async def run(self) -> None:
        rng = self._scene.rng
        while not self._scene.stopping:
            if self._idempotent and self._producer_id < 0:
                await self._begin()
            await self._send([self._values() for _ in range(rng.randint(1, 4))])
            if rng.random() < 0.05:
                self._client.disconnect()
            await self._scene.pause(THINK_S)

    def _values(self) -> list[str]:
        count = self._scene.rng.randint(1, 5)
        self._number += count
        size = self._scene.rng.choice([0, 10, 1000])
        return [f"{self._name}.{number}" + "." * size for number in range(self._number - count, self._number)]

    async def _begin(self) -> None:
        request = init_producer_id.InitProducerIdRequest(transactional_id=None, transaction_timeout_ms=1000)
        while True:
            try:
                response = await self._client.call(ApiKey.INIT_PRODUCER_ID, request)
            except Broken:
                await self._scene.pause()
                continue
            if response.error_code == ErrorCode.NONE:
                self._producer_id, self._epoch, self._sequence = response.producer_id, response.producer_epoch, 0
                return
            await self._scene.pause()

    async def _send(self, window: list[list[str]]) -> None:
        waiting = []
        for values in window:
            for value in values:
                self._scene.note("invoke", "send", self._name, str(self._place), value=value)
            waiting.append(Batch(values, self._batch(values)))
            self._sequence += len(values) if self._idempotent else 0
        while waiting:
            settled: set[int] = set()
            await self._client.calls(
                ApiKey.PRODUCE,
                [
                    (self._request(pending.data), self._response_handler(pending, waiting, settled))
                    for pending in waiting
                ],
            )
            waiting = [pending for pending in waiting if id(pending) not in settled]
            # Without a producer ID a retry would duplicate records, and a broker that lost our state cannot
            # deduplicate.
            if waiting and self._producer_id < 0:
                for pending in waiting:
                    self._record_outcome("info", pending.values)
                return
            if waiting:
                await self._scene.pause()

    def _response_handler(self, pending: Batch, window: list[Batch], settled: set[int]) -> Callable[[Any], None]:
        def on_response(response: produce.ProduceResponse) -> None:
            first = all(id(earlier) in settled for earlier in window[: window.index(pending)])
            if self._settled(pending.values, response, first=first):
                settled.add(id(pending))

        return on_response

    def _settled(self, values: list[str], response: produce.ProduceResponse, *, first: bool) -> bool:
        """Process the Produce response for a batch, and return whether the batch needs no retry.

        `first` is true if all earlier batches are settled, so OUT_OF_ORDER_SEQUENCE_NUMBER cannot mean that this batch
        came too early.
        """
        (topic,) = response.responses
        (partition,) = topic.partition_responses
        code = ErrorCode(partition.error_code)
        if code == ErrorCode.NONE:
            self._record_outcome("ok", values, partition.base_offset)
            return True
        if code == ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER and not first:
            return False
        if code in PRODUCER_STATE_LOST:
            assert self._scene.power_cuts, f"{self._name} was told {code.name}, and no power was cut"
            self._producer_id = -1
            return False
        if code == ErrorCode.DUPLICATE_SEQUENCE_NUMBER:
            self._record_outcome("info", values)
            return True
        assert code in RETRIABLE, f"{self._name} was told {code.name}: {partition.error_message}"
        return False

    def _record_outcome(self, kind: Literal["ok", "info"], values: list[str], offset: int = -1) -> None:
        for number, value in enumerate(values):
            where = offset + number if offset >= 0 else -1
            self._scene.note(kind, "send", self._name, str(self._place), value=value, offset=where)

    def _batch(self, values: list[str]) -> bytes:
        now_ms = BIRTH_MS + int(asyncio.get_running_loop().time() * 1000)
        records = [batch.Record(0, now_ms, None, value.encode()) for value in values]
        codec = self._scene.rng.choice([0, 0, 1, 2, 3, 4])
        if not self._idempotent:
            return build.build(records, codec=codec)
        return build.build(
            records,
            codec=codec,
            producer_id=self._producer_id,
            producer_epoch=self._epoch,
            base_sequence=self._sequence,
        )

    def _request(self, data: bytes) -> produce.ProduceRequest:
        partitions = [produce.PartitionProduceData(self._place.index, data)]
        topic = produce.TopicProduceData(self._place.topic, self._scene.topic_id(self._place.topic), partitions)
        return produce.ProduceRequest(acks=ALL, timeout_ms=5000, topic_data=[topic])


class Consumer:
    """Consumes one partition continuously from its start, with or without a fetch session."""

    def __init__(self, scene: Scene, name: str, place: Place) -> None:
        self._scene, self._name, self._place = scene, name, place
        self._client = scene.new_client()
        self._sessions = scene.rng.random() < 0.5
        self._session, self._session_epoch = 0, 0
        self.position = 0
        self._seek = True  # after a seek, the next records need not follow the previous records
        self._lost = self._outside = False

    async def run(self) -> None:
        while not self._scene.stopping:
            await self.poll()
            if self._scene.rng.random() < 0.02:
                self._client.disconnect()
            if self._scene.rng.random() < 0.2:
                await self._query_end_offset()

    async def poll(self, max_wait_ms: int = 500) -> None:
        """Fetch from the leader, with its epoch: any other broker may lack committed records."""
        if not self._client.look():
            await self._scene.pause()
            return
        self._lost = False
        try:
            await self._client.call(ApiKey.FETCH, self._request(max_wait_ms), self._on_fetch_response)
        except Broken:
            self._lost = True
        if self._lost:
            self._session = self._session_epoch = 0
            await self._scene.pause()
        if self._outside:
            self.position = await end_of(self._scene, self._client, self._place, EARLIEST)
            self._outside, self._seek = False, True

    async def read_to(self, end: int) -> None:
        self._sessions = False
        while self.position < end:
            await self.poll()

    def _on_fetch_response(self, response: fetch.FetchResponse) -> None:
        if ErrorCode(response.error_code) in SESSION_LOST:
            self._lost = True
            return
        assert response.error_code == ErrorCode.NONE, ErrorCode(response.error_code).name
        if self._sessions:
            self._session = response.session_id
            self._session_epoch = self._session_epoch + 1 if response.session_id else 0
        for topic in response.responses:
            for partition in topic.partitions:
                self._take(partition)

    def _take(self, partition: fetch.PartitionData) -> None:
        code = ErrorCode(partition.error_code)
        if code == ErrorCode.OFFSET_OUT_OF_RANGE:
            assert self._scene.power_cuts, f"{self._name} at {self.position} is out of range, and no power was cut"
            self._outside = True
            return
        if code != ErrorCode.NONE:
            assert code in RETRIABLE | LEADER_EPOCH_MISMATCH, f"{self._name} was told {code.name}"
            self._lost = True
            return
        data = (
            partition.records
            if isinstance(partition.records, bytes | bytearray | memoryview)
            else b"".join(partition.records or ())
        )
        polled: list[tuple[int, str]] = []
        for at, head in batch.headers(data):
            records = () if head.is_control else body.of_batch(data, at)
            polled += [(r.offset, bytes(r.value or b"").decode()) for r in records if r.offset >= self.position]
            self.position = max(self.position, head.next_offset)
        if polled:
            start = polled[0][0] if self._seek else -1
            self._scene.note("ok", "poll", self._name, str(self._place), records=tuple(polled), start=start)
            self._seek = False

    async def _query_end_offset(self) -> None:
        where = str(self._place)

        def on_offset(offset: int) -> None:
            self._scene.note("ok", "end", self._name, where, offset=offset)

        self._scene.note("invoke", "end", self._name, where)
        with contextlib.suppress(Broken):
            await list_offset(self._client, self._place, LATEST, on_offset)

    def _request(self, max_wait_ms: int) -> fetch.FetchRequest:
        """The request has the consumer's leader epoch, so that a lagging broker rejects it."""
        max_bytes = self._scene.rng.choice([1, 1000, 100_000])
        partitions = [
            fetch.FetchPartition(
                self._place.index,
                current_leader_epoch=self._client.metadata_epoch,
                fetch_offset=self.position,
                partition_max_bytes=max_bytes,
            )
        ]
        topic = fetch.FetchTopic(self._place.topic, self._scene.topic_id(self._place.topic), partitions)
        return fetch.FetchRequest(
            max_wait_ms=max_wait_ms,
            min_bytes=1,
            max_bytes=1_000_000,
            session_id=self._session,
            session_epoch=self._session_epoch if self._sessions else -1,
            topics=[topic],
        )


async def list_offset(client: Client, place: Place, timestamp: int, heard: Callable[[int], None]) -> None:
    """Send one ListOffsets request, and call `on_offset` with the offset if it succeeds. Raises Broken.

    The request has the leader epoch that the client knows, so that a deposed leader rejects it.
    """
    tp = place.topic, place.index
    leader_epoch = client.leader_epochs.get(tp, -1)
    partitions = [list_offsets.ListOffsetsPartition(place.index, leader_epoch, timestamp)]
    topic = list_offsets.ListOffsetsTopic(place.topic, partitions)

    def on_response(response: list_offsets.ListOffsetsResponse) -> None:
        partition = response.topics[0].partitions[0]
        code = ErrorCode(partition.error_code)
        if code == ErrorCode.FENCED_LEADER_EPOCH:
            # A later epoch exists; a real client would get it from the metadata.
            client.leader_epochs[tp] = leader_epoch + 1
            return
        assert code in (ErrorCode.NONE, ErrorCode.UNKNOWN_LEADER_EPOCH) or code in RETRIABLE, code.name
        if code == ErrorCode.NONE:
            client.leader_epochs[tp] = max(leader_epoch, partition.leader_epoch)
            heard(partition.offset)

    request = list_offsets.ListOffsetsRequest(replica_id=-1, topics=[topic], timeout_ms=5000)
    await client.call(ApiKey.LIST_OFFSETS, request, on_response)


async def end_of(scene: Scene, client: Client, place: Place, timestamp: int) -> int:
    """Return the partition's offset for `timestamp`, repeating ListOffsets until it succeeds."""
    offsets: list[int] = []
    while not offsets:
        with contextlib.suppress(Broken):
            await list_offset(client, place, timestamp, offsets.append)
        if not offsets:
            await scene.pause()
    return offsets[0]
