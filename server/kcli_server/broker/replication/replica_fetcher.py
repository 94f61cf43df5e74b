"""Replica fetchers: copy new records from the leaders on other nodes to the replicas that follow them here.

There is one fetcher for each leading broker, with one connection, one fetch session, and one request at a time for all
partitions that this node follows from there. A request carries each log's end offset, from which the leader learns what
the replica holds. The batches of the response are appended as views of the receive buffer.

After an error a partition is left out for a while. That time doubles with each further error, up to
replica.fetch.backoff.ms. The same holds for the whole fetcher if its leader cannot be reached. New metadata ends the
wait.

If a log is about to roll, and its present segment has to be synced first, the fetched records are appended after the
sync. A log that is being truncated is fetched again when that is done.

A throttled partition that is not in sync is left out while its throttle allows nothing, and requests no more than its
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
CATCHING_UP_MS = 50  # max wait while replicas catch up, as the response shows whether they may join the ISR
DISCONNECTED_MS = 2_000  # how long a disconnected leader is hidden from clients; it may just be restarting
# The buffer holds several responses. A response that does not fit is moved to a dedicated buffer.
LIMITS = NodeClientLimits(receive_bytes=256 << 10)
Address = tuple[str, int]


@value_class
class ReplicaFetcherConfig:
    """The configs replica.fetch.* and replica.socket.timeout.ms."""

    partition_bytes: int
    response_bytes: int
    min_bytes: int
    wait_ms: int
    backoff_ms: int
    timeout_ms: int

    @staticmethod
    def of(config: NodeConfig) -> ReplicaFetcherConfig:
        limits = "replica.fetch.max.bytes", "replica.fetch.response.max.bytes", "replica.fetch.min.bytes"
        times = "replica.fetch.wait.max.ms", "replica.fetch.backoff.ms", "replica.socket.timeout.ms"
        return ReplicaFetcherConfig(*map(config.number, limits), *map(config.number, times))

    def delay_s(self, failures: int) -> float:
        return min(FIRST_BACKOFF_MS << min(failures, 16), self.backoff_ms) / 1000


@value_class
class FetchingEnvironment:
    """The configs, throttles and other dependencies that all replica fetchers of a broker share."""

    node_id: NodeId
    configs: ReplicaFetcherConfig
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
        self.leaving = False  # during a controlled shutdown, no new partitions are fetched

    def assign(self, partition: Partition) -> None:
        """Fetch a partition from its current leader, if that is another broker. Called after each role change."""
        tp = partition.topic_id, partition.index
        leader = None if partition.follower is None or partition.log.failed else partition.leader_id
        previous_leader = self._leaders.get(tp)
        if previous_leader is not None and previous_leader != leader:
            self._stop_fetching(tp)
        if leader is None or self.leaving:
            return
        fetcher = self._fetcher(leader)
        if fetcher is not None:
            self._leaders[tp] = leader
            fetcher.follow(partition)

    def drop(self, partition: Partition) -> None:
        self._stop_fetching((partition.topic_id, partition.index))

    def disconnect_moved(self, brokers: Iterable[NodeId]) -> list[Partition]:
        """Disconnect from each of `brokers` whose address has changed.

        Returns the partitions that were fetched from those brokers; the caller assigns them again.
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

    def _fetcher(self, leader: NodeId) -> ReplicaFetcher | None:
        if leader not in self._fetchers:
            address = self._address_of(leader)
            if address is None:
                logger.warning("broker %d leads partitions, but has no address yet", leader)
                return None
            self._fetchers[leader] = ReplicaFetcher(self._environment, leader, self._connect(*address))
        return self._fetchers[leader]

    def _stop_fetching(self, tp: TopicIdPartition) -> None:
        leader = self._leaders.pop(tp, None)
        if leader is None:
            return
        fetcher = self._fetchers[leader]
        fetcher.leave(tp)
        if not fetcher.partitions:
            fetcher.close()
            del self._fetchers[leader]


class ReplicaFetcher:
    def __init__(self, environment: FetchingEnvironment, leader: NodeId, connection: NodeClient) -> None:
        self.leader = leader
        self._connection = connection
        self._node_id = environment.node_id
        self._config = environment.configs
        self._broker_epoch = environment.broker_epoch
        self._throttles = environment.throttles
        self._clock = environment.clock
        self._hooks = environment.hooks
        self.partitions: dict[TopicIdPartition, Partition] = {}
        self._catching_up: set[TopicIdPartition] = set()  # partitions that are not in sync
        self._throttled: set[TopicIdPartition] = set()  # catching-up partitions that are fetched under a throttle
        self._session = FetchSessionHandler()
        self._failures: dict[TopicIdPartition, int] = {}
        self._timers: dict[TopicIdPartition, asyncio.TimerHandle] = {}
        self._has_partitions = asyncio.Event()
        self._closed = False
        self._failed_requests = 0  # in a row
        self._last_response_ms: int | None = None  # None: the leader has not responded yet
        self._task: asyncio.Task[None] | None = asyncio.get_running_loop().create_task(self._run())

    @property
    def address(self) -> Address:
        return self._connection.host, self._connection.port

    def follow(self, partition: Partition) -> None:
        """Fetch a partition from the end of its log, at once, even if it was paused."""
        tp = partition.topic_id, partition.index
        self.partitions[tp] = partition
        (self._catching_up.discard if partition.in_sync else self._catching_up.add)(tp)
        self._failures.pop(tp, None)
        requested = self._session.partitions.get(tp) if self._throttles.follower.unlimited else None
        position = partition.leader_epoch, partition.log.leo
        if requested is None or (requested.current_leader_epoch, requested.fetch_offset) != position:
            self._schedule(tp, partition)

    def leave(self, tp: TopicIdPartition) -> None:
        self._failures.pop(tp, None)
        self._pause(tp)
        self._catching_up.discard(tp)
        self.partitions.pop(tp, None)

    @property
    def disconnected_recently(self) -> bool:
        """Whether the connection to the leader has just broken. If it stays down, another leader will be elected."""
        if self._connection.connected or self._last_response_ms is None:
            return False
        return self._clock.now_ms() - self._last_response_ms < self._config.wait_ms + DISCONNECTED_MS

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
                await asyncio.sleep(self._config.delay_s(self._failed_requests))
                self._failed_requests += 1
            except Exception as e:
                # A bug must not end the replication of all partitions of this leader.
                self._session.reset()
                logger.error("fetching from broker %d failed", self.leader, exc_info=e)
                await asyncio.sleep(self._config.backoff_ms / 1000)

    async def _fetch(self) -> FetchResponse:
        session_request = self._session.request()
        configs = self._config
        request = FetchRequest(
            replica_id=self._node_id,
            replica_state=ReplicaState(self._node_id, self._broker_epoch()),
            max_wait_ms=self._wait_ms(),
            min_bytes=configs.min_bytes,
            max_bytes=configs.response_bytes,
            session_id=session_request.session_id,
            session_epoch=session_request.session_epoch,
            topics=session_request.topics,
            forgotten_topics_data=session_request.forgotten,
        )
        unthrottled = {} if self._catching_up or self._throttled else self.partitions
        repeated_request = self._hooks.handle_responses(
            request, unthrottled, self._session, self._broker_epoch, self._catching_up, self._on_response
        )
        response = await self._connection.request(ApiKey.FETCH, request, configs.timeout_ms, again=repeated_request)
        assert isinstance(response, FetchResponse)
        self._on_response()
        return response

    def _wait_ms(self) -> int:
        """Return how long the leader may wait for records; 0 if more partitions are waiting for the next request."""
        if self._session.has_changes:
            return 0
        return min(self._config.wait_ms, CATCHING_UP_MS) if self._catching_up else self._config.wait_ms

    def _warn_if_unreachable(self, reason: str) -> None:
        """Warn once if a leader stays unreachable.

        After a normal shutdown, other brokers take over before the warning.
        """
        if self._failed_requests == WARN_AFTER_FAILURES:
            count = len(self.partitions)
            logger.warning(
                "cannot fetch from broker %d, the leader of %d replicas here: %s", self.leader, count, reason
            )

    def _on_response(self) -> None:
        if self._failed_requests > WARN_AFTER_FAILURES:
            logger.info("fetching from broker %d works again", self.leader)
        self._last_response_ms = self._clock.now_ms()
        self._failed_requests = 0

    async def _handle_response(self, response: FetchResponse) -> None:
        """Process the leader's response for each partition.

        Raises Rejected if the leader rejected the whole request, for a reason other than its session.
        """
        if not self._session.on_response(response):
            code = ErrorCode(response.error_code)
            if code not in (ErrorCode.FETCH_SESSION_ID_NOT_FOUND, ErrorCode.INVALID_FETCH_SESSION_EPOCH):
                raise Rejected(code)
            return
        out_of_range: list[tuple[TopicIdPartition, Position]] = []
        for topic in response.responses:
            for response_data in topic.partitions:
                tp = topic.topic_id, response_data.partition_index
                requested = self._session.requested(tp)
                if requested is not None and self._handle_partition(tp, requested, response_data):
                    out_of_range.append((tp, _position(requested)))
        if out_of_range:
            await self._find_leader_ranges(out_of_range)

    def _handle_partition(
        self, tp: TopicIdPartition, requested: FetchPartition, response_data: PartitionData, *, synced: bool = False
    ) -> bool:
        """Apply one partition's data from the leader's Fetch response to the local replica.

        Return True if the replica's fetch offset is out of the range of the leader's log.
        """
        partition = self.partitions.get(tp)
        position = _position(requested)
        if partition is None:
            return False
        if response_data.records and not synced and partition.log.roll_needs_sync(len(response_data.records)):
            self._sync_first(tp, partition, requested, response_data)
            return False
        try:
            remaining_effect = partition.handle_fetch_response(position, response_data)
        except Rejected as e:
            if not partition.log.failed:
                logger.warning("records of broker %d for %s cannot be appended: %s", self.leader, partition, e)
            self._back_off(tp)
            return False
        if remaining_effect is None:
            self._fetch_next(tp, partition, requested, response_data)
            return False
        if isinstance(remaining_effect, Locate):
            logger.info("%s ends at %d, outside of the log of its leader %d", partition, position.offset, self.leader)
            self._pause(tp)
            return True
        logger.debug("broker %d responded for %s with error %d", self.leader, partition, response_data.error_code)
        self._back_off(tp)
        return False

    def _fetch_next(
        self, tp: TopicIdPartition, partition: Partition, requested: FetchPartition, response_data: PartitionData
    ) -> None:
        """Schedule a partition's next fetch after its fetched data was applied.

        The fetched bytes are counted against the partition's throttle.
        """
        self._failures.pop(tp, None)
        if response_data.records:
            if self._throttled and tp in self._throttled:
                self._throttles.follower.record_bytes(len(response_data.records), self._clock.now_ms())
        elif _is_unchanged(partition, requested):
            return  # only the high watermark has moved, and the session keeps the request
        self._schedule(tp, partition)

    def _sync_first(
        self, tp: TopicIdPartition, partition: Partition, requested: FetchPartition, response_data: PartitionData
    ) -> None:
        self._pause(tp)
        response_data.records = bytes(response_data.records)  # type: ignore[arg-type]  # the receive buffer is reused

        def synced() -> None:
            if self.partitions.get(tp) is partition and not self._closed:
                self._handle_partition(tp, requested, response_data, synced=True)

        partition.log.run_in_thread(partition.log.sync_before_roll(synced))

    def _pause_throttled(self) -> None:
        """Leave throttled partitions out of requests while their throttle allows nothing."""
        wait_ms = self._throttles.follower.wait_ms(self._clock.now_ms()) if self._throttled else 0
        if wait_ms:
            for tp in list(self._throttled):
                self._pause(tp)
                self._timers[tp] = asyncio.get_running_loop().call_later(wait_ms / 1000, self._resume, tp)

    def _max_bytes(self, tp: TopicIdPartition, partition: Partition) -> int:
        """How many bytes to request of a partition at a time."""
        if partition.in_sync or not self._throttles.throttles_follower(partition.topic, partition.index):
            self._throttled.discard(tp)
            return self._config.partition_bytes
        self._throttled.add(tp)
        throttle = self._throttles.follower
        share = max(throttle.allowance(self._clock.now_ms()), throttle.least) // len(self._throttled)
        return min(max(share, 1), self._config.partition_bytes)

    async def _find_leader_ranges(self, out_of_range: list[tuple[TopicIdPartition, Position]]) -> None:
        """Query the leader's log start and end offsets of out-of-range partitions, and resume fetching in range."""
        ends = await self._list_offsets(out_of_range, LATEST)
        starts = await self._list_offsets(out_of_range, EARLIEST)
        for tp, position in out_of_range:
            partition = self.partitions.get(tp)
            if partition is None:
                continue
            if tp not in ends or tp not in starts:
                self._back_off(tp)
                continue
            try:
                remaining_effect = partition.handle_leader_range(position, starts[tp], ends[tp])
            except Rejected:
                remaining_effect = BackOff()
            if remaining_effect is None:
                logger.info("%s continues at %d", partition, partition.leo)
                self._schedule(tp, partition)
            else:
                self._back_off(tp)

    async def _list_offsets(
        self, out_of_range: list[tuple[TopicIdPartition, Position]], timestamp: int
    ) -> dict[TopicIdPartition, int]:
        """Query the leader's offsets for `timestamp` (EARLIEST or LATEST). Partitions with an error are omitted."""
        by_topic: dict[str, list[ListOffsetsPartition]] = {}
        ids: dict[str, UUID] = {}
        for tp, position in out_of_range:
            partition = self.partitions.get(tp)
            if partition is not None:
                ids[partition.topic] = partition.topic_id
                requested = ListOffsetsPartition(partition.index, position.leader_epoch, timestamp)
                by_topic.setdefault(partition.topic, []).append(requested)
        request = ListOffsetsRequest(
            self._node_id, topics=[ListOffsetsTopic(name, partitions) for name, partitions in by_topic.items()]
        )
        try:
            response = await self._connection.request(ApiKey.LIST_OFFSETS, request, self._config.timeout_ms)
        except Unreachable:
            return {}
        return {
            (ids[topic.name], response_data.partition_index): response_data.offset
            for topic in response.topics
            for response_data in topic.partitions
            if not response_data.error_code and topic.name in ids
        }

    def _schedule(self, tp: TopicIdPartition, partition: Partition) -> None:
        follower = partition.follower
        if follower is None or partition.log.failed:
            return self._pause(tp)
        if partition.log.truncation is not None:
            partition.log.truncation.on_finished(partial(self._on_truncated, tp, partition))
            return self._pause(tp)
        position = follower.position
        self._stop_waiting(tp)
        self._session.add_partition(
            partition.topic_id,
            FetchPartition(
                partition.index,
                position.leader_epoch,
                position.offset,
                position.last_fetched_epoch,
                partition.log_start_offset,
                self._max_bytes(tp, partition),
            ),
        )
        return self._has_partitions.set()

    def _on_truncated(self, tp: TopicIdPartition, partition: Partition) -> None:
        """Resume fetching a partition after its log was truncated to match the leader's."""
        if self.partitions.get(tp) is partition and not self._closed:
            self._schedule(tp, partition)

    def _pause(self, tp: TopicIdPartition) -> None:
        self._stop_waiting(tp)
        self._throttled.discard(tp)
        self._session.forget(tp)

    def _back_off(self, tp: TopicIdPartition) -> None:
        self._pause(tp)
        if not self.partitions[tp].log.failed:
            failures = self._failures.get(tp, 0)
            self._failures[tp] = failures + 1
            delay_s = self._config.delay_s(failures)
            self._timers[tp] = asyncio.get_running_loop().call_later(delay_s, self._resume, tp)

    def _resume(self, tp: TopicIdPartition) -> None:
        self._schedule(tp, self.partitions[tp])

    def _stop_waiting(self, tp: TopicIdPartition) -> None:
        timer = self._timers.pop(tp, None)
        if timer is not None:
            timer.cancel()


def _is_unchanged(partition: Partition, requested: FetchPartition) -> bool:
    """Return whether a replica's next Fetch entry would equal `requested`.

    Always False for an out-of-sync replica, whose throttle may change.
    """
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
