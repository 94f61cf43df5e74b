"""Replica fetchers: copy new records from the leaders on other nodes to the replicas that follow them here.

There is one fetcher for each leading broker, with one connection, one fetch session, and one request at a time for all
partitions that this node follows from there. A request names the end of each log, which tells the leader what the
replica holds. The batches of the answer are appended as views of the receive buffer.

After an error a partition is left out for a while. That time doubles with each further error, up to
replica.fetch.backoff.ms. The same holds for the whole fetcher if its leader cannot be reached. New metadata ends the
wait.

If a log is about to roll, and its present segment has to be synced first, the fetched records are appended after the
sync. A log that is being truncated is fetched again when that is done.

A throttled partition that is not in sync is left out while its throttle allows nothing, and asks for no more than its
share of what the throttle allows.

Source: KIP-73 (throttles), KIP-227 (sessions), KIP-516 (ids), KIP-595 (diverging epochs), KIP-903 (broker epochs).
"""

import asyncio
import logging
from collections.abc import Callable, Iterable
from functools import partial
from uuid import UUID

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import BrokerEpoch, NodeId, TopicIdPartition
from kcli_protocol.messages.fetch import FetchPartition, FetchRequest, FetchResponse, PartitionData, ReplicaState
from kcli_protocol.messages.list_offsets import ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic
from kcli_protocol.special_timestamps import EARLIEST, LATEST
from kcli_protocol.values import value_class
from kcli_server.broker.fast_path_hooks import FastPathHooks
from kcli_server.broker.partitions.partition import Partition
from kcli_server.broker.replication.replication_throttles import ReplicationThrottles
from kcli_server.config import NodeConfig
from kcli_server.net.node_client import NodeClient, NodeClientLimits, Unreachable
from kcli_server.ports import Clock
from kcli_server.replication.fetch_session_handler import FetchSessionHandler
from kcli_server.replication.partition_follower import BackOff, Locate, Position

logger = logging.getLogger(__name__)

WARN_AFTER_FAILURES = 5  # requests in a row
FIRST_BACKOFF_MS = 20
CATCHING_UP_MS = 50  # the leader's longest wait while replicas catch up: its answer tells whether they may join the ISR
DISCONNECTED_MS = 2_000  # how long a disconnected leader is hidden from clients; it may just be restarting
# The buffer holds several answers. One that does not fit is moved to a buffer of its own.
LIMITS = NodeClientLimits(receive_bytes=256 << 10)
Address = tuple[str, int]


@value_class
class ReplicaFetcherSettings:
    """The settings replica.fetch.* and replica.socket.timeout.ms."""

    partition_bytes: int
    response_bytes: int
    min_bytes: int
    wait_ms: int
    backoff_ms: int
    timeout_ms: int

    @staticmethod
    def of(config: NodeConfig) -> "ReplicaFetcherSettings":
        limits = "replica.fetch.max.bytes", "replica.fetch.response.max.bytes", "replica.fetch.min.bytes"
        times = "replica.fetch.wait.max.ms", "replica.fetch.backoff.ms", "replica.socket.timeout.ms"
        return ReplicaFetcherSettings(*map(config.number, limits), *map(config.number, times))

    def delay_s(self, failures: int) -> float:
        return min(FIRST_BACKOFF_MS << min(failures, 16), self.backoff_ms) / 1000


@value_class
class FetchingEnvironment:
    """What all fetchers of a node share."""

    node_id: NodeId
    settings: ReplicaFetcherSettings
    broker_epoch: Callable[[], BrokerEpoch]
    throttles: ReplicationThrottles
    clock: Clock
    hooks: FastPathHooks


class ReplicaFetcherManager:
    """All fetchers of a node, by leading broker."""

    def __init__(
        self,
        environment: FetchingEnvironment,
        address_of: Callable[[NodeId], Address | None],
        connect: Callable[[str, int], NodeClient],
    ) -> None:
        """`address_of` returns a broker's address for other brokers, or None while the metadata has none."""
        self._environment = environment
        self._address_of = address_of
        self._connect = connect
        self._fetchers: dict[NodeId, ReplicaFetcher] = {}
        self._leaders: dict[TopicIdPartition, NodeId] = {}  # of the partitions that are fetched
        self.leaving = False  # the node is in a controlled shutdown, and begins to follow nothing more

    def assign(self, partition: Partition) -> None:
        """Fetch a partition from its present leader, if it has another one. Called after each change of its role."""
        key = partition.topic_id, partition.index
        leader = None if partition.follower is None or partition.log.failed else partition.leader_id
        former_leader = self._leaders.get(key)
        if former_leader is not None and former_leader != leader:
            self._stop_fetching(key)
        if leader is None or self.leaving:
            return
        fetcher = self._fetcher(leader)
        if fetcher is not None:
            self._leaders[key] = leader
            fetcher.follow(partition)

    def drop(self, partition: Partition) -> None:
        self._stop_fetching((partition.topic_id, partition.index))

    def disconnect_moved(self, brokers: Iterable[NodeId]) -> list[Partition]:
        """Disconnect from those of these brokers that have a new address.

        Returns the partitions that were fetched from there; the caller assigns them again.
        """
        partitions: list[Partition] = []
        for broker in brokers:
            fetcher = self._fetchers.get(broker)
            if fetcher is not None and fetcher.address != self._address_of(broker):
                partitions += fetcher.partitions.values()
        for partition in partitions:
            self.drop(partition)
        return partitions

    def disconnected_leaders(self) -> frozenset[NodeId]:
        """Leaders whose connection has just broken."""
        return frozenset(leader for leader, fetcher in self._fetchers.items() if fetcher.disconnected_recently)

    def close(self) -> None:
        for fetcher in self._fetchers.values():
            fetcher.close()
        self._fetchers.clear()
        self._leaders.clear()

    def _fetcher(self, leader: NodeId) -> "ReplicaFetcher | None":
        if leader not in self._fetchers:
            address = self._address_of(leader)
            if address is None:
                logger.warning("broker %d leads partitions, but has no address yet", leader)
                return None
            self._fetchers[leader] = ReplicaFetcher(self._environment, leader, self._connect(*address))
        return self._fetchers[leader]

    def _stop_fetching(self, key: TopicIdPartition) -> None:
        leader = self._leaders.pop(key, None)
        if leader is None:
            return
        fetcher = self._fetchers[leader]
        fetcher.leave(key)
        if not fetcher.partitions:
            fetcher.close()
            del self._fetchers[leader]


class ReplicaFetcher:
    def __init__(self, environment: FetchingEnvironment, leader: NodeId, connection: NodeClient) -> None:
        self.leader = leader
        self._connection = connection
        self._node_id = environment.node_id
        self._settings = environment.settings
        self._broker_epoch = environment.broker_epoch
        self._throttles = environment.throttles
        self._clock = environment.clock
        self._hooks = environment.hooks
        self.partitions: dict[TopicIdPartition, Partition] = {}
        self._catching_up: set[TopicIdPartition] = set()  # partitions that are not in sync
        self._throttled: set[TopicIdPartition] = set()  # those of them that are fetched under a throttle
        self._session = FetchSessionHandler()
        self._failures: dict[TopicIdPartition, int] = {}
        self._timers: dict[TopicIdPartition, asyncio.TimerHandle] = {}
        self._has_partitions = asyncio.Event()
        self._closed = False
        self._failed_requests = 0  # in a row
        self._last_answer_ms: int | None = None  # None: the leader has not answered yet
        self._task: asyncio.Task[None] | None = asyncio.get_running_loop().create_task(self._run())

    @property
    def address(self) -> Address:
        return self._connection.host, self._connection.port

    def follow(self, partition: Partition) -> None:
        """Fetch a partition from the end of its log, at once, even if it was paused."""
        key = partition.topic_id, partition.index
        self.partitions[key] = partition
        (self._catching_up.discard if partition.in_sync else self._catching_up.add)(key)
        self._failures.pop(key, None)
        requested = self._session.partitions.get(key) if self._throttles.follower.unlimited else None
        position = partition.leader_epoch, partition.log.leo
        if requested is None or (requested.current_leader_epoch, requested.fetch_offset) != position:
            self._schedule(key, partition)

    def leave(self, key: TopicIdPartition) -> None:
        self._failures.pop(key, None)
        self._pause(key)
        self._catching_up.discard(key)
        self.partitions.pop(key, None)

    @property
    def disconnected_recently(self) -> bool:
        """Whether the connection has just broken. If it stays so, the metadata will name another leader."""
        if self._connection.connected or self._last_answer_ms is None:
            return False
        return self._clock.now_ms() - self._last_answer_ms < self._settings.wait_ms + DISCONNECTED_MS

    def close(self) -> None:
        self._closed = True
        for timer in self._timers.values():
            timer.cancel()
        self._connection.close()
        if self._task is not None:
            self._task.cancel()
            self._task = None  # a cancelled task keeps its frames, and so this fetcher with its buffers

    async def _run(self) -> None:
        while not self._closed:
            self._pause_throttled()
            if not self._session.partitions:
                self._has_partitions.clear()
                await self._has_partitions.wait()
                continue
            try:
                # No variable may keep the response: its buffer is reused.
                await self._handle_response(await self._fetch())
            except (Unreachable, Rejected) as e:
                self._session.reset()
                self._warn_if_unreachable(str(e))
                await asyncio.sleep(self._settings.delay_s(self._failed_requests))
                self._failed_requests += 1
            except Exception as e:
                # A bug must not end the replication of all partitions of this leader.
                self._session.reset()
                logger.error("fetching from broker %d failed", self.leader, exc_info=e)
                await asyncio.sleep(self._settings.backoff_ms / 1000)

    async def _fetch(self) -> FetchResponse:
        session_request = self._session.request()
        settings = self._settings
        request = FetchRequest(
            replica_id=self._node_id,
            replica_state=ReplicaState(self._node_id, self._broker_epoch()),
            max_wait_ms=self._wait_ms(),
            min_bytes=settings.min_bytes,
            max_bytes=settings.response_bytes,
            session_id=session_request.session_id,
            session_epoch=session_request.session_epoch,
            topics=session_request.topics,
            forgotten_topics_data=session_request.forgotten,
        )
        unthrottled = {} if self._catching_up or self._throttled else self.partitions
        repeated_request = self._hooks.handle_responses(
            request, unthrottled, self._session, self._broker_epoch, self._catching_up, self._on_response
        )
        response = await self._connection.request(ApiKey.FETCH, request, settings.timeout_ms, again=repeated_request)
        assert isinstance(response, FetchResponse)
        self._on_response()
        return response

    def _wait_ms(self) -> int:
        """How long the leader may wait for records; 0 if the next request has to name more partitions."""
        if self._session.has_changes:
            return 0
        return min(self._settings.wait_ms, CATCHING_UP_MS) if self._catching_up else self._settings.wait_ms

    def _warn_if_unreachable(self, reason: str) -> None:
        """Warn once if a leader stays unreachable: after a normal stop, others lead a moment later."""
        if self._failed_requests == WARN_AFTER_FAILURES:
            count = len(self.partitions)
            logger.warning(
                "cannot fetch from broker %d, the leader of %d replicas here: %s", self.leader, count, reason
            )

    def _on_response(self) -> None:
        if self._failed_requests > WARN_AFTER_FAILURES:
            logger.info("fetching from broker %d works again", self.leader)
        self._last_answer_ms = self._clock.now_ms()
        self._failed_requests = 0

    async def _handle_response(self, response: FetchResponse) -> None:
        """Process the leader's response for each partition.

        Raises Rejected if the leader refused the whole request, for a reason other than its session.
        """
        if not self._session.on_response(response):
            code = ErrorCode(response.error_code)
            if code not in (ErrorCode.FETCH_SESSION_ID_NOT_FOUND, ErrorCode.INVALID_FETCH_SESSION_EPOCH):
                raise Rejected(code)
            return
        out_of_range: list[tuple[TopicIdPartition, Position]] = []
        for topic in response.responses:
            for row in topic.partitions:
                key = topic.topic_id, row.partition_index
                requested = self._session.requested(key)
                if requested is not None and self._handle_partition(key, requested, row):
                    out_of_range.append((key, _position(requested)))
        if out_of_range:
            await self._find_leader_ranges(out_of_range)

    def _handle_partition(
        self, key: TopicIdPartition, requested: FetchPartition, row: PartitionData, *, synced: bool = False
    ) -> bool:
        """Apply the answer for one partition; return whether its log ends outside of the leader's log."""
        partition = self.partitions.get(key)
        position = _position(requested)
        if partition is None:
            return False
        if row.records and not synced and partition.log.roll_needs_sync(len(row.records)):
            self._sync_first(key, partition, requested, row)
            return False
        try:
            remaining_effect = partition.handle_fetch_response(position, row)
        except Rejected as e:
            if not partition.log.failed:
                logger.warning("records of broker %d for %s cannot be appended: %s", self.leader, partition, e)
            self._back_off(key)
            return False
        if remaining_effect is None:
            self._fetch_next(key, partition, requested, row)
            return False
        if isinstance(remaining_effect, Locate):
            logger.info("%s ends at %d, outside of the log of its leader %d", partition, position.offset, self.leader)
            self._pause(key)
            return True
        logger.debug("broker %d responded for %s with error %d", self.leader, partition, row.error_code)
        self._back_off(key)
        return False

    def _fetch_next(
        self, key: TopicIdPartition, partition: Partition, requested: FetchPartition, row: PartitionData
    ) -> None:
        """Continue after an answer that was applied."""
        self._failures.pop(key, None)
        if row.records:
            if self._throttled and key in self._throttled:
                self._throttles.follower.record_bytes(len(row.records), self._clock.now_ms())
        elif _is_unchanged(partition, requested):
            return  # only the high watermark has moved, and the session keeps the request
        self._schedule(key, partition)

    def _sync_first(
        self, key: TopicIdPartition, partition: Partition, requested: FetchPartition, row: PartitionData
    ) -> None:
        self._pause(key)
        row.records = bytes(row.records)  # type: ignore[arg-type]  # the receive buffer is reused

        def synced() -> None:
            if self.partitions.get(key) is partition and not self._closed:
                self._handle_partition(key, requested, row, synced=True)

        partition.log.run_in_thread(partition.log.sync_before_roll(synced))

    def _pause_throttled(self) -> None:
        """Leave throttled partitions out of requests while their throttle allows nothing."""
        wait_ms = self._throttles.follower.wait_ms(self._clock.now_ms()) if self._throttled else 0
        if wait_ms:
            for key in list(self._throttled):
                self._pause(key)
                self._timers[key] = asyncio.get_running_loop().call_later(wait_ms / 1000, self._resume, key)

    def _max_bytes(self, key: TopicIdPartition, partition: Partition) -> int:
        """How many bytes to request of a partition at a time."""
        if partition.in_sync or not self._throttles.throttles_follower(partition.topic, partition.index):
            self._throttled.discard(key)
            return self._settings.partition_bytes
        self._throttled.add(key)
        throttle = self._throttles.follower
        share = max(throttle.allowance(self._clock.now_ms()), throttle.least) // len(self._throttled)
        return min(max(share, 1), self._settings.partition_bytes)

    async def _find_leader_ranges(self, out_of_range: list[tuple[TopicIdPartition, Position]]) -> None:
        """Ask where the leader's logs begin and end, and continue there."""
        ends = await self._list_offsets(out_of_range, LATEST)
        starts = await self._list_offsets(out_of_range, EARLIEST)
        for key, position in out_of_range:
            partition = self.partitions.get(key)
            if partition is None:
                continue
            if key not in ends or key not in starts:
                self._back_off(key)
                continue
            try:
                remaining_effect = partition.handle_leader_range(position, starts[key], ends[key])
            except Rejected:
                remaining_effect = BackOff()
            if remaining_effect is None:
                logger.info("%s continues at %d", partition, partition.leo)
                self._schedule(key, partition)
            else:
                self._back_off(key)

    async def _list_offsets(
        self, out_of_range: list[tuple[TopicIdPartition, Position]], timestamp: int
    ) -> dict[TopicIdPartition, int]:
        """The first or last offset of these partitions at the leader, for those where it gives one."""
        rows: dict[str, list[ListOffsetsPartition]] = {}
        ids: dict[str, UUID] = {}
        for key, position in out_of_range:
            partition = self.partitions.get(key)
            if partition is not None:
                ids[partition.topic] = partition.topic_id
                requested = ListOffsetsPartition(partition.index, position.leader_epoch, timestamp)
                rows.setdefault(partition.topic, []).append(requested)
        request = ListOffsetsRequest(
            self._node_id, topics=[ListOffsetsTopic(name, partitions) for name, partitions in rows.items()]
        )
        try:
            response = await self._connection.request(ApiKey.LIST_OFFSETS, request, self._settings.timeout_ms)
        except Unreachable:
            return {}
        return {
            (ids[topic.name], row.partition_index): row.offset
            for topic in response.topics
            for row in topic.partitions
            if not row.error_code and topic.name in ids
        }

    def _schedule(self, key: TopicIdPartition, partition: Partition) -> None:
        follower = partition.follower
        if follower is None or partition.log.failed:
            return self._pause(key)
        if partition.log.truncation is not None:
            partition.log.truncation.on_finished(partial(self._on_truncated, key, partition))
            return self._pause(key)
        position = follower.position
        self._stop_waiting(key)
        self._session.add_partition(
            partition.topic_id,
            FetchPartition(
                partition.index,
                position.leader_epoch,
                position.offset,
                position.last_fetched_epoch,
                partition.log_start_offset,
                self._max_bytes(key, partition),
            ),
        )
        return self._has_partitions.set()

    def _on_truncated(self, key: TopicIdPartition, partition: Partition) -> None:
        """The log was truncated to what the leader has: fetch what follows."""
        if self.partitions.get(key) is partition and not self._closed:
            self._schedule(key, partition)

    def _pause(self, key: TopicIdPartition) -> None:
        self._stop_waiting(key)
        self._throttled.discard(key)
        self._session.forget(key)

    def _back_off(self, key: TopicIdPartition) -> None:
        self._pause(key)
        if not self.partitions[key].log.failed:
            failures = self._failures.get(key, 0)
            self._failures[key] = failures + 1
            delay_s = self._settings.delay_s(failures)
            self._timers[key] = asyncio.get_running_loop().call_later(delay_s, self._resume, key)

    def _resume(self, key: TopicIdPartition) -> None:
        self._schedule(key, self.partitions[key])

    def _stop_waiting(self, key: TopicIdPartition) -> None:
        timer = self._timers.pop(key, None)
        if timer is not None:
            timer.cancel()


def _is_unchanged(partition: Partition, requested: FetchPartition) -> bool:
    """Whether a replica would request the same again. One that is not in sync may have a new share of a throttle."""
    log = partition.log
    return (
        partition.in_sync
        and partition.leader_epoch == requested.current_leader_epoch
        and log.leo == requested.fetch_offset
        and log.log_start_offset == requested.log_start_offset
        and not log.failed
    )


def _position(requested: FetchPartition) -> Position:
    return Position(requested.current_leader_epoch, requested.fetch_offset, requested.last_fetched_epoch)
