"""ShareStateClient: reads and writes share partition states at the share coordinator, on this broker or another.

While the coordinator is unavailable, requests are retried for a limited time.
Source: KIP-932 (the persister).
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Mapping
from typing import Any, NamedTuple

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import NO_LEADER, SHARE_STATE_TOPIC, NodeId
from kcli_protocol.messages import (
    delete_share_group_state,
    initialize_share_group_state,
    read_share_group_state,
    read_share_group_state_summary,
    write_share_group_state,
)
from kcli_server.broker.coordinators.share_coordinator import ShareCoordinator, shard_key
from kcli_server.broker.membership.broker_connections import BrokerConnections
from kcli_server.metadata.image import Image
from kcli_server.net.node_client import Unreachable
from kcli_server.ports import Clock
from kcli_server.shares.share_coordinator_shard import SharePartitionKey

ATTEMPT_MS = 5_000  # timeout of one attempt
RETRY_FOR_MS = 10_000
FIRST_PAUSE_MS = 20
LONGEST_PAUSE_MS = 1_000
RETRIABLE = (
    ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
    ErrorCode.COORDINATOR_NOT_AVAILABLE,
    ErrorCode.NETWORK_EXCEPTION,
    ErrorCode.NOT_COORDINATOR,
)


class _Api(NamedTuple):
    """A share group state API. `handle` is the ShareCoordinator method that handles its requests."""

    key: int
    request: Any
    topic: Any
    handle: Callable[[ShareCoordinator, Any], Awaitable[Any]]


_I = initialize_share_group_state
_R = read_share_group_state
_W = write_share_group_state
_D = delete_share_group_state
_S = read_share_group_state_summary
INITIALIZE = _Api(
    ApiKey.INITIALIZE_SHARE_GROUP_STATE,
    _I.InitializeShareGroupStateRequest,
    _I.InitializeStateData,
    ShareCoordinator.initialize,
)
READ = _Api(ApiKey.READ_SHARE_GROUP_STATE, _R.ReadShareGroupStateRequest, _R.ReadStateData, ShareCoordinator.read)
WRITE = _Api(ApiKey.WRITE_SHARE_GROUP_STATE, _W.WriteShareGroupStateRequest, _W.WriteStateData, ShareCoordinator.write)
DELETE = _Api(
    ApiKey.DELETE_SHARE_GROUP_STATE, _D.DeleteShareGroupStateRequest, _D.DeleteStateData, ShareCoordinator.delete
)
SUMMARY = _Api(
    ApiKey.READ_SHARE_GROUP_STATE_SUMMARY,
    _S.ReadShareGroupStateSummaryRequest,
    _S.ReadStateSummaryData,
    ShareCoordinator.summary,
)


class ShareStateClient:
    def __init__(
        self,
        node_id: NodeId,
        image: Callable[[], Image],
        coordinator: ShareCoordinator,
        connections: BrokerConnections,
        clock: Clock,
        create_topic: Callable[[], Awaitable[object]],
    ) -> None:
        """Create the client through which this broker sends requests to share coordinators.

        `create_topic` creates __share_group_state, which the first share group needs.
        """
        self._node_id = node_id
        self._image = image
        self._coordinator = coordinator
        self._connections = connections
        self._clock = clock
        self._create_topic = create_topic

    async def initialize(self, states: Mapping[SharePartitionKey, tuple[int, int]]) -> None:
        """Give share partitions their state epochs and start offsets.

        With the start offset -1, the group's configs decide where it begins to read. Raises Rejected with the first
        error.
        """
        entries = {
            share_partition: _I.PartitionData(share_partition.partition, *state)
            for share_partition, state in states.items()
        }
        _raise_first_error(await self._request(INITIALIZE, entries))

    async def read(self, share_partition: SharePartitionKey, leader_epoch: int) -> _R.PartitionResult:
        """Read a share partition's state on behalf of its leader in `leader_epoch`. Raises Rejected."""
        results = await self._request(
            READ, {share_partition: _R.PartitionData(share_partition.partition, leader_epoch)}
        )
        _raise_first_error(results)
        result: _R.PartitionResult = results[share_partition]
        return result

    async def write(self, share_partition: SharePartitionKey, entry: _W.PartitionData) -> None:
        """Have the share coordinator store the state of a share partition. Raises Rejected if that may have failed."""
        _raise_first_error(await self._request(WRITE, {share_partition: entry}))

    async def delete(
        self, share_partitions: Iterable[SharePartitionKey]
    ) -> Mapping[SharePartitionKey, _D.PartitionResult]:
        """Delete the state of the given share partitions, and return the result for each."""
        return await self._request(
            DELETE,
            {share_partition: _D.PartitionData(share_partition.partition) for share_partition in share_partitions},
        )

    async def summaries(
        self, share_partitions: Iterable[SharePartitionKey]
    ) -> Mapping[SharePartitionKey, _S.PartitionResult]:
        """Return the state summary of each share partition, or its error."""
        return await self._request(
            SUMMARY,
            {share_partition: _S.PartitionData(share_partition.partition, -1) for share_partition in share_partitions},
        )

    async def _request(self, api: _Api, entries: Mapping[SharePartitionKey, Any]) -> dict[SharePartitionKey, Any]:
        """Send a request for one group's share partitions, retrying retriable errors.

        Returns each one's last result.
        """
        results = dict[SharePartitionKey, Any]()
        remaining = dict(entries)
        pause_ms = FIRST_PAUSE_MS
        until_ms = self._clock.now_ms() + RETRY_FOR_MS
        while True:
            results.update(await self._attempt(api, remaining))
            remaining = {
                share_partition: entry
                for share_partition, entry in remaining.items()
                if results[share_partition].error_code in RETRIABLE
            }
            if not remaining or self._clock.now_ms() >= until_ms:
                return results
            await asyncio.sleep(pause_ms / 1000)
            pause_ms = min(2 * pause_ms, LONGEST_PAUSE_MS)

    async def _attempt(self, api: _Api, entries: Mapping[SharePartitionKey, Any]) -> Mapping[SharePartitionKey, Any]:
        topic = self._image().topics.get(SHARE_STATE_TOPIC)
        if topic is None:
            await self._create_topic()
        by_leader: dict[NodeId, list[SharePartitionKey]] = {}
        for share_partition in entries:
            index = self._coordinator.shards.partition_for(shard_key(share_partition))
            registration = None if topic is None else topic.partitions.get(index)
            by_leader.setdefault(NO_LEADER if registration is None else registration.leader, []).append(share_partition)
        results: dict[SharePartitionKey, Any] = {}
        for leader, share_partitions in by_leader.items():
            results.update(
                await self._send(
                    leader, api, {share_partition: entries[share_partition] for share_partition in share_partitions}
                )
            )
        return results

    async def _send(
        self, leader: NodeId, api: _Api, entries: Mapping[SharePartitionKey, Any]
    ) -> Mapping[SharePartitionKey, Any]:
        topics: dict[Any, list[Any]] = {}
        for share_partition, entry in entries.items():
            topics.setdefault(share_partition.topic_id, []).append(entry)
        group_id = next(iter(entries)).group_id
        request = api.request(group_id, [api.topic(topic_id, partitions) for topic_id, partitions in topics.items()])
        code = ErrorCode.COORDINATOR_NOT_AVAILABLE
        try:
            if leader == self._node_id:
                response = await api.handle(self._coordinator, request)
            elif leader != NO_LEADER:
                response = await self._connections.request(leader, api.key, request, ATTEMPT_MS)
            else:
                raise Rejected(code)
        except Unreachable:
            code = ErrorCode.NETWORK_EXCEPTION
        except Rejected as error:
            code = error.code
        else:
            code = ErrorCode.UNKNOWN_SERVER_ERROR  # for partitions that the response lacks
            results = {
                SharePartitionKey(group_id, topic.topic_id, entry.partition): entry
                for topic in response.results
                for entry in topic.partitions
            }
            return {
                share_partition: results.get(share_partition) or _D.PartitionResult(share_partition.partition, code)
                for share_partition in entries
            }
        return {share_partition: _D.PartitionResult(share_partition.partition, code) for share_partition in entries}


def _raise_first_error(results: Mapping[SharePartitionKey, Any]) -> None:
    """Raise Rejected with the error of the first partition result that has one."""
    for entry in results.values():
        if entry.error_code:
            raise Rejected(ErrorCode(entry.error_code), entry.error_message)
