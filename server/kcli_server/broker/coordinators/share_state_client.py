"""ShareStateClient: reads and writes the states of share partitions at the share coordinator, on this broker or
another.

While the coordinator is not available, requests are repeated for a while.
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
    """One of the requests about share states. `answer` is the method of ShareCoordinator that handles it."""

    key: int
    request: Any
    topic: Any
    answer: Callable[[ShareCoordinator, Any], Awaitable[Any]]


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
        """`create_topic` creates __share_group_state, which the first share group needs."""
        self._node_id = node_id
        self._image = image
        self._coordinator = coordinator
        self._connections = connections
        self._clock = clock
        self._create_topic = create_topic

    async def initialize(self, states: Mapping[SharePartitionKey, tuple[int, int]]) -> None:
        """Give share partitions their state epochs and start offsets.

        With the offset -1, the group's settings decide where it begins to read. Raises Rejected with the first error.

        Raises Rejected: the first error.
        """
        rows = {key: _I.PartitionData(key.partition, *state) for key, state in states.items()}
        _raise_first_error(await self._request(INITIALIZE, rows))

    async def read(self, key: SharePartitionKey, leader_epoch: int) -> _R.PartitionResult:
        """The state, for the leader of the partition in this epoch. Raises Rejected."""
        answers = await self._request(READ, {key: _R.PartitionData(key.partition, leader_epoch)})
        _raise_first_error(answers)
        result: _R.PartitionResult = answers[key]
        return result

    async def write(self, key: SharePartitionKey, row: _W.PartitionData) -> None:
        """Have the share coordinator store the state of a share partition. Raises Rejected if that may have failed."""
        _raise_first_error(await self._request(WRITE, {key: row}))

    async def delete(self, keys: Iterable[SharePartitionKey]) -> Mapping[SharePartitionKey, _D.PartitionResult]:
        """Delete states; return the result for each."""
        return await self._request(DELETE, {key: _D.PartitionData(key.partition) for key in keys})

    async def summaries(self, keys: Iterable[SharePartitionKey]) -> Mapping[SharePartitionKey, _S.PartitionResult]:
        """The progress of each share partition, or its error."""
        return await self._request(SUMMARY, {key: _S.PartitionData(key.partition, -1) for key in keys})

    async def _request(self, api: _Api, rows: Mapping[SharePartitionKey, Any]) -> dict[SharePartitionKey, Any]:
        """Send rows of one group until all are answered; return the last result for each."""
        answers = dict[SharePartitionKey, Any]()
        remaining = dict(rows)
        pause_ms = FIRST_PAUSE_MS
        until_ms = self._clock.now_ms() + RETRY_FOR_MS
        while True:
            answers.update(await self._attempt(api, remaining))
            remaining = {key: row for key, row in remaining.items() if answers[key].error_code in RETRIABLE}
            if not remaining or self._clock.now_ms() >= until_ms:
                return answers
            await asyncio.sleep(pause_ms / 1000)
            pause_ms = min(2 * pause_ms, LONGEST_PAUSE_MS)

    async def _attempt(self, api: _Api, rows: Mapping[SharePartitionKey, Any]) -> Mapping[SharePartitionKey, Any]:
        topic = self._image().topics.get(SHARE_STATE_TOPIC)
        if topic is None:
            await self._create_topic()
        by_leader: dict[NodeId, list[SharePartitionKey]] = {}
        for key in rows:
            index = self._coordinator.shards.partition_for(shard_key(key))
            registration = None if topic is None else topic.partitions.get(index)
            by_leader.setdefault(NO_LEADER if registration is None else registration.leader, []).append(key)
        results: dict[SharePartitionKey, Any] = {}
        for leader, places in by_leader.items():
            results.update(await self._send(leader, api, {key: rows[key] for key in places}))
        return results

    async def _send(
        self, leader: NodeId, api: _Api, rows: Mapping[SharePartitionKey, Any]
    ) -> Mapping[SharePartitionKey, Any]:
        topics: dict[Any, list[Any]] = {}
        for key, row in rows.items():
            topics.setdefault(key.topic_id, []).append(row)
        group_id = next(iter(rows)).group_id
        request = api.request(group_id, [api.topic(topic_id, partitions) for topic_id, partitions in topics.items()])
        code = ErrorCode.COORDINATOR_NOT_AVAILABLE
        try:
            if leader == self._node_id:
                response = await api.answer(self._coordinator, request)
            elif leader != NO_LEADER:
                response = await self._connections.request(leader, api.key, request, ATTEMPT_MS)
            else:
                raise Rejected(code)
        except Unreachable:
            code = ErrorCode.NETWORK_EXCEPTION
        except Rejected as refused:
            code = refused.code
        else:
            code = ErrorCode.UNKNOWN_SERVER_ERROR  # for partitions that the response lacks
            answers = {
                SharePartitionKey(group_id, topic.topic_id, row.partition): row
                for topic in response.results
                for row in topic.partitions
            }
            return {key: answers.get(key) or _D.PartitionResult(key.partition, code) for key in rows}
        return {key: _D.PartitionResult(key.partition, code) for key in rows}


def _raise_first_error(answers: Mapping[SharePartitionKey, Any]) -> None:
    """Raise the error of the first row that has one, as Rejected."""
    for row in answers.values():
        if row.error_code:
            raise Rejected(ErrorCode(row.error_code), row.error_message)
