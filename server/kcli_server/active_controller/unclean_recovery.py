"""UncleanRecovery: compares the logs of the replicas of lost partitions, and elects the one with the longest log.

The decisions are in `kcli_server/metadata/controller/unclean_recovery`; this is their shell, in the active controller.
It watches the metadata for lost partitions. While there are any, it checks whether their replicas are back: when a
broker was added or removed, or when a timeout has expired, because after a power cut these replicas may be all that
the cluster has. Each broker gets one request for all its lost partitions.

Only the active controller knows when a last known leader came back, so the timeout restarts with a new controller.
"""

import asyncio
import logging
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from functools import partial
from itertools import islice
from math import inf

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import NodeId, TopicId
from kcli_protocol.messages.get_replica_log_info import (
    GetReplicaLogInfoRequest,
    GetReplicaLogInfoResponse,
    PartitionLogInfo,
    TopicPartitions,
)
from kcli_server.active_controller.controller import ActiveController
from kcli_server.config import NodeConfig
from kcli_server.metadata.controller import leader_election, leaderless_partitions, unclean_recovery
from kcli_server.metadata.controller.controller_result import ControllerResult
from kcli_server.metadata.controller.unclean_recovery import ChosenLeader, LogEnd, PartitionKey, ReplicaLogEnds
from kcli_server.metadata.delta import Delta
from kcli_server.metadata.image import Broker, Image, Partition
from kcli_server.net.node_client import NodeClient, Unreachable
from kcli_server.ports import Clock, Network

logger = logging.getLogger(__name__)

CHECK_MS = 100
REQUEST_TIMEOUT_MS = 2_000
PARTITIONS_PER_REQUEST = 1_000
PARTITIONS_PER_TURN = 500  # about 10 ms

LogInfos = dict[PartitionKey, PartitionLogInfo] | None  # None: the broker does not support the request


class UncleanRecovery:
    def __init__(self, config: NodeConfig, controller: ActiveController, network: Network, clock: Clock) -> None:
        self._config = config
        self._controller = controller
        self._network = network
        self._clock = clock
        self._lost: dict[PartitionKey, int | None] = {}  # when its last known leader came back
        self._brokers: Mapping[NodeId, Broker] = {}  # at the last check
        self._next_check_ms = 0.0  # if nothing changes
        self._peers: dict[tuple[str, int], NodeClient] = {}
        self._task: asyncio.Task[None] | None = None

    # Becoming active, resigning

    def lead(self) -> None:
        self.resign()
        for topic, index, partition in self._controller.image.all_partitions():
            self._update_lost(topic.topic_id, index, partition)

    def resign(self) -> None:
        self._lost.clear()
        if self._task is not None:
            self._task.cancel()
            self._task = None
        for peer in self._peers.values():
            peer.close()
        self._peers.clear()

    def published(self, delta: Delta, image: Image) -> None:
        """Update the set of partitions that need unclean recovery, after a committed metadata change."""
        if not self._controller.active:
            return
        for topic_id, indexes in delta.partitions_changed.items():
            topic = image.topic_of(topic_id)
            assert topic is not None, "a deleted topic has no changed partitions"
            for index in indexes:
                self._update_lost(topic_id, index, topic.partitions[index])
        for topic in delta.topics_deleted.values():
            for index in topic.partitions:
                self._lost.pop((topic.topic_id, index), None)

    def _update_lost(self, topic_id: TopicId, index: int, partition: Partition) -> None:
        if not leader_election.is_lost(partition):
            if self._lost:  # most changed partitions were never lost
                self._lost.pop((topic_id, index), None)
            return
        self._lost.setdefault((topic_id, index), None)
        self._next_check_ms = 0
        if self._task is None:
            self._task = asyncio.get_running_loop().create_task(self._run())

    async def _run(self) -> None:
        try:
            while self._lost:
                try:
                    if self._clock.now_ms() >= self._next_check_ms or self._controller.image.brokers != self._brokers:
                        await self._recover()
                except Rejected as e:  # the next controller continues
                    logger.info("lost partitions have no leader yet: %s", e)
                await asyncio.sleep(CHECK_MS / 1000)
        finally:
            if self._task is asyncio.current_task():
                self._task = None

    async def _recover(self) -> None:
        """Compare the logs of all partitions that are due, and elect leaders. Raises Rejected(NOT_CONTROLLER)."""
        image = self._controller.image
        now_ms = self._clock.now_ms()
        self._brokers = image.brokers
        self._next_check_ms = inf
        due = await self._due_partitions(image, now_ms)
        if not due:
            return
        self._next_check_ms = now_ms  # for partitions that get no leader now
        replicas = {tp: unclean_recovery.live_replicas(image, partition) for tp, (partition, _) in due.items()}
        responses = await self._request_all(image, replicas)
        chosen_leaders: dict[PartitionKey, ChosenLeader] = {}
        for at, (tp, (partition, late)) in enumerate(due.items(), 1):
            if at % PARTITIONS_PER_TURN == 0:
                await asyncio.sleep(0)
            log_ends = _log_ends(tp, partition, replicas[tp], responses)
            leader = unclean_recovery.choose_leader(partition, log_ends, late=late)
            if leader is not None:
                chosen_leaders[tp] = ChosenLeader(leader, image.brokers[leader].epoch, partition.partition_epoch)
                logger.debug(
                    "partition %d of topic %s: broker %d is the leader, based on %s", tp[1], tp[0], leader, log_ends
                )
        if chosen_leaders:
            logger.warning(
                "%s",
                leaderless_partitions.describe_chosen_leaders(
                    image, {tp: choice.leader for tp, choice in chosen_leaders.items()}
                ),
            )
            await self._controller.decide_in_turns(self._elections(chosen_leaders))

    def _elections(
        self, choices: dict[PartitionKey, ChosenLeader]
    ) -> Iterator[Callable[[Image], ControllerResult[None]]]:
        """Yield controller operations that each elect the leaders in `choices` for a batch of partitions."""
        static = self._config.static
        remaining = iter(choices.items())
        while piece := dict(islice(remaining, PARTITIONS_PER_TURN)):
            yield partial(unclean_recovery.elect_chosen_leaders, static=static, choices=piece)

    async def _due_partitions(self, image: Image, now_ms: int) -> dict[PartitionKey, tuple[Partition, bool]]:
        """Return the partitions whose replica logs should now be compared for unclean recovery.

        Each comes with whether the wait for its missing replicas has timed out.
        """
        timeout_ms = self._config.number("unclean.recovery.timeout.ms")
        due: dict[PartitionKey, tuple[Partition, bool]] = {}
        for at, tp in enumerate(list(self._lost), 1):
            if at % PARTITIONS_PER_TURN == 0:
                await asyncio.sleep(0)
            if tp not in self._lost:
                continue
            since = self._lost[tp]
            partition = image.partition(*tp)
            if partition is None or not leader_election.is_lost(partition):
                continue  # according to uncommitted metadata
            if not unclean_recovery.is_last_leader_live(image, partition):
                since = None
            elif since is None:
                since = now_ms
            self._lost[tp] = since
            waited = None if since is None else now_ms - since
            if unclean_recovery.is_comparison_due(image, partition, waited, timeout_ms):
                due[tp] = partition, waited is not None and waited >= timeout_ms
            elif since is not None:
                self._next_check_ms = min(self._next_check_ms, since + timeout_ms)
        return due

    async def _request_all(
        self, image: Image, replicas_by_partition: dict[PartitionKey, tuple[NodeId, ...]]
    ) -> dict[NodeId, LogInfos]:
        """Send GetReplicaLogInfo to the replicas' brokers, and return the responses.

        Unreachable brokers are omitted.
        """
        partitions_by_broker: dict[NodeId, list[PartitionKey]] = {}
        for partition, replicas in replicas_by_partition.items():
            for replica in replicas:
                partitions_by_broker.setdefault(replica, []).append(partition)
        responses: dict[NodeId, LogInfos] = {}

        async def request_from(node: NodeId, partitions: list[PartitionKey]) -> None:
            with suppress(Unreachable):
                for at in range(0, len(partitions), PARTITIONS_PER_REQUEST):
                    response = await self._request(image.brokers[node], partitions[at : at + PARTITIONS_PER_REQUEST])
                    previous_responses = responses.setdefault(node, response)
                    if response is None or previous_responses is None:
                        return
                    previous_responses.update(response)

        await asyncio.gather(*(request_from(node, partitions) for node, partitions in partitions_by_broker.items()))
        return responses

    async def _request(self, broker: Broker, partitions: Iterable[PartitionKey]) -> LogInfos:
        """Query `broker` for its log end offsets of `partitions` with GetReplicaLogInfo. Raises Unreachable."""
        topics: dict[TopicId, list[int]] = {}
        for topic_id, index in partitions:
            topics.setdefault(topic_id, []).append(index)
        request = GetReplicaLogInfoRequest([TopicPartitions(*topic) for topic in topics.items()])
        try:
            response = await self._peer(broker).request(ApiKey.GET_REPLICA_LOG_INFO, request, REQUEST_TIMEOUT_MS)
        except Rejected as e:
            if e.code == ErrorCode.UNSUPPORTED_VERSION:
                return None
            raise Unreachable(str(e)) from e
        assert isinstance(response, GetReplicaLogInfoResponse)
        if response.broker_epoch != broker.epoch:
            raise Unreachable(f"broker {broker.broker_id} has restarted")
        return {
            (TopicId(topic.topic_id), info.partition): info
            for topic in response.topic_partition_log_info_list
            for info in topic.partition_log_info
            if not info.error_code
        }

    def _peer(self, broker: Broker) -> NodeClient:
        """The client for a broker's address. Raises Unreachable if its registration has none."""
        end_point = broker.end_point(self._config.inter_broker_listener_name) or next(iter(broker.end_points), None)
        if end_point is None:
            raise Unreachable(f"broker {broker.broker_id} has no address")
        address = end_point.host, end_point.port
        if address not in self._peers:
            self._peers[address] = NodeClient(self._network, *address, f"unclean-recovery-{self._config.node_id}")
        return self._peers[address]


def _log_ends(
    tp: PartitionKey, partition: Partition, replicas: Iterable[NodeId], responses: dict[NodeId, LogInfos]
) -> ReplicaLogEnds:
    """Collect the log ends of one partition's replicas from the brokers' responses.

    A replica with a stale leader epoch counts as missing, as its broker may still append.
    """
    ends = {}
    unsupported = set()
    missing = False
    for replica in replicas:
        response = responses.get(replica, {})
        info = None if response is None else response.get(tp)
        if response is None:
            unsupported.add(replica)
        elif info is None or info.current_leader_epoch < partition.leader_epoch:
            missing = True
        else:
            ends[replica] = LogEnd(info.last_written_leader_epoch, info.log_end_offset)
    return ReplicaLogEnds(ends, frozenset(unsupported), missing)
