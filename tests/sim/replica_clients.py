"""Clients of the simulated partition: idempotent producers and consumers.

All clients record what they observe in one history (tests/support/workloads/history.py). Each sends to the leader in
its view of the metadata, and never goes back to older metadata (KIP-320). A client has one request in flight; after a
timeout it retries and ignores the response to the earlier request.
"""

from collections.abc import Coroutine
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple, cast

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.fetch import FetchPartition, FetchRequest, PartitionData
from kcli_protocol.messages.list_offsets import ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic
from kcli_protocol.records import batch, body
from kcli_protocol.records.build import build
from kcli_protocol.special_timestamps import LATEST
from kcli_server.broker.broker import Broker
from kcli_server.broker.partitions.partition import Partition
from kcli_server.broker.requests.fetch_reader import FetchResult
from kcli_server.handlers import list_offsets
from kcli_server.log.partition_log import AppendOrigin
from kcli_server.request_context import RequestContext

if TYPE_CHECKING:
    from tests.sim.replica_parts import Replica
    from tests.sim.replica_world import World

PLACE = "t-0"
PATIENCE = 0.15  # the probability, on each turn, that a waiting client times out and retries
RENEWAL = 0.05  # the probability that a producer takes a new producer ID before a window of batches


class Batch(NamedTuple):
    values: tuple[str, ...]
    base_sequence: int


class _Client:
    def __init__(self, world: World, name: str) -> None:
        self.world, self.name = world, name
        self._seen = 0  # index of the metadata image that the client uses
        self._question = 0
        self._waits = False

    def _target(self) -> Replica:
        """Return the leader according to the client's metadata, which is sometimes refreshed first."""
        world = self.world
        if world.rng.random() < 0.7:
            self._seen = world.rng.randint(self._seen, len(world.images) - 1)
        return world.replicas[world.leader_by(self._seen)]

    def _next_request_id(self) -> int | None:
        """Return the ID of the next request, or None while the client is still waiting for a response."""
        if self._waits and self.world.rng.random() > PATIENCE:
            return None
        self._question, self._waits = self._question + 1, True
        return self._question

    def _accept_response(self, request_id: int) -> bool:
        """Return whether the client was waiting for the response to this request, and if so stop waiting."""
        is_awaited = self._waits and request_id == self._question
        if is_awaited:
            self._waits = False
        return is_awaited


class Writer(_Client):
    """An idempotent producer that sends a window of batches in order and retries until each is acknowledged.

    The current leader must never reject a window as out of order, even after a restart, because it knows each
    producer's last batches.
    """

    def __init__(self, world: World, name: str, producer_id: int, width: int) -> None:
        super().__init__(world, name)
        self._producer_id, self._width = producer_id, width
        self._window: list[Batch] = []
        self._sequence = self._number = 0

    @property
    def idle(self) -> bool:
        return not self._window

    def act(self, *, may_begin: bool = True) -> None:
        if not self._window:
            if not may_begin:
                return
            self._begin()
        request_id = self._next_request_id()
        if request_id is None:
            return
        target, window, producer_id = self._target(), tuple(self._window), self._producer_id
        self.world.send(self.name, target.node, lambda: self._arrive(target, request_id, window, producer_id))

    def renew(self) -> bool:
        """Switch to a new producer ID, as after a restart. Return False if batches are still unacknowledged."""
        if self._window:
            return False
        self._producer_id, self._sequence = self._producer_id + 100, 0
        return True

    def _begin(self) -> None:
        rng = self.world.rng
        if rng.random() < RENEWAL:
            self.renew()
        for _ in range(rng.randint(1, self._width)):
            count = rng.randint(1, 3)
            values = tuple(f"{self.name}.{self._number + n}" for n in range(count))
            self._window.append(Batch(values, self._sequence))
            self._number, self._sequence = self._number + count, self._sequence + count
            for value in values:
                self.world.note("invoke", "send", self.name, value=value)

    def _arrive(self, target: Replica, request_id: int, window: tuple[Batch, ...], producer_id: int) -> None:
        """On the broker: append the batches in order, up to the first one that is rejected."""
        partition = target.partition
        code = ErrorCode.NONE
        if partition is None:
            return
        current = self.world.leads_now(target)
        for pending in window:
            try:
                staged = partition.stage(
                    self._data(pending, producer_id), all_replicas=True, origin=AppendOrigin.CLIENT
                )
            except Rejected as e:
                code = e.code
                break
            on_commit = partial(self._done, target, pending, staged.base_offset, producer_id)
            target.acks.append((staged.last_offset, partition.leader_epoch, on_commit))
        target.writes.flush()
        if code != ErrorCode.NONE:
            self.world.send(
                target.node, self.name, lambda: self._rejected(request_id, code, producer_id, current=current)
            )
        self.world.settle(target)

    def _data(self, pending: Batch, producer_id: int) -> bytearray:
        records = [batch.Record(0, self.world.clock.timestamp_ms(), None, value.encode()) for value in pending.values]
        return bytearray(build(records, producer_id=producer_id, producer_epoch=0, base_sequence=pending.base_sequence))

    def _done(self, target: Replica, pending: Batch, base_offset: int, producer_id: int) -> None:
        """On the broker: the batch is committed, and the response is sent."""

        def on_response() -> None:
            if producer_id != self._producer_id or pending not in self._window:
                return
            self._window.remove(pending)
            self._waits = bool(self._window) and self._waits
            for at, value in enumerate(pending.values, base_offset):
                self.world.note("ok", "send", self.name, value=value, offset=at)

        self.world.acked(target)
        self.world.send(target.node, self.name, on_response)

    def _rejected(self, request_id: int, code: ErrorCode, producer_id: int, *, current: bool) -> None:
        if not self._accept_response(request_id) or producer_id != self._producer_id:
            return
        if code in (ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, ErrorCode.UNKNOWN_PRODUCER_ID) and current:
            raise AssertionError(f"forgotten-producer: {self.name} was told {code.name} by the one who leads")


class Reader(_Client):
    """A consumer that fetches the partition from the beginning and queries its end offset."""

    def __init__(self, world: World, name: str) -> None:
        super().__init__(world, name)
        self.position = 0

    def act(self) -> None:
        request_id = self._next_request_id()
        if request_id is None:
            return
        target = self._target()
        if self.world.rng.random() < 0.6:
            at = self.position
            self.world.send(self.name, target.node, lambda: self._fetch(target, request_id, at))
        else:
            self.world.note("invoke", "end", self.name)
            self.world.send(self.name, target.node, lambda: self._find(target, request_id))

    def _fetch(self, target: Replica, request_id: int, at: int) -> None:
        partition, world = target.partition, self.world
        if partition is None:
            return
        current, request = world.leads_now(target), FetchRequest(replica_id=-1, isolation_level=0)
        fetch_partition = FetchPartition(0, -1, at, partition_max_bytes=world.rng.choice([1, 1000]))
        try:
            result = FetchResult(request, None).read_partition(partition, fetch_partition, 1_000, minimum_one=True)
        except Rejected as e:
            result = PartitionData(0, e.code, -1, records=b"")
        result.records = bytes(cast(Any, result.records) or b"")
        world.send(target.node, self.name, lambda: self._take(request_id, at, result, current=current))

    def _take(self, request_id: int, at: int, result: PartitionData, *, current: bool) -> None:
        if not self._accept_response(request_id):
            return
        outside = result.error_code == ErrorCode.OFFSET_OUT_OF_RANGE and current
        assert not outside, f"out-of-range: {self.name} read up to {at}, and the one who leads has not got that"
        data = cast(bytes, result.records)
        polled: list[tuple[int, str]] = []
        for where, head in batch.headers(data):
            records = [(r.offset, bytes(r.value or b"").decode()) for r in body.of_batch(data, where) if r.offset >= at]
            polled += records
            self.position = max(self.position, head.next_offset)
        if polled:
            self.world.note("ok", "poll", self.name, records=tuple(polled), start=at)

    def _find(self, target: Replica, request_id: int) -> None:
        """On the broker: look up the latest offset with the production ListOffsets handler."""
        if target.partition is None:
            return
        topic = ListOffsetsTopic("t", [ListOffsetsPartition(0, timestamp=LATEST)])
        response = _at_once(
            list_offsets.handle(
                cast(Broker, _BrokerStub(target.partition)),
                cast(RequestContext, _Newest),
                ListOffsetsRequest(replica_id=-1, topics=[topic]),
            )
        )
        result = response.topics[0].partitions[0]

        def on_response() -> None:
            if self._accept_response(request_id) and result.error_code == ErrorCode.NONE:
                self.world.note("ok", "end", self.name, offset=result.offset)

        self.world.send(target.node, self.name, on_response)


def _at_once[T](coroutine: Coroutine[Any, Any, T]) -> T:
    """Run a coroutine that never has to wait, and return its result."""
    try:
        coroutine.send(None)
    except StopIteration as end:
        return cast(T, end.value)
    raise AssertionError("it waits")


class _Newest:
    api_version = 11


class _BrokerStub:
    """The parts of a broker that the ListOffsets handler uses."""

    def __init__(self, partition: Partition) -> None:
        self._partition = partition

    def partition(self, topic: str, index: int) -> Partition:
        return self._partition
