"""The share coordinator of this broker: a shard for each partition of __share_group_state that it leads.

All five requests have the same form: share partitions of one group, by topic, each with its own error in the response.

Errors: COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, FENCED_LEADER_EPOCH, FENCED_STATE_EPOCH,
INVALID_REQUEST (a share partition that was never initialized), NOT_COORDINATOR, UNKNOWN_TOPIC_OR_PARTITION.
Source: KIP-932.
"""

import asyncio
from collections.abc import Callable, Sequence
from typing import Any
from uuid import UUID

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import SHARE_STATE_TOPIC, TopicId, uuid_text
from kcli_protocol.messages import (
    delete_share_group_state,
    initialize_share_group_state,
    read_share_group_state,
    read_share_group_state_summary,
    write_share_group_state,
)
from kcli_protocol.messages.delete_share_group_state import DeleteShareGroupStateRequest, DeleteShareGroupStateResponse
from kcli_protocol.messages.initialize_share_group_state import (
    InitializeShareGroupStateRequest,
    InitializeShareGroupStateResponse,
)
from kcli_protocol.messages.read_share_group_state import ReadShareGroupStateRequest, ReadShareGroupStateResponse
from kcli_protocol.messages.read_share_group_state_summary import (
    ReadShareGroupStateSummaryRequest,
    ReadShareGroupStateSummaryResponse,
)
from kcli_protocol.messages.write_share_group_state import WriteShareGroupStateRequest, WriteShareGroupStateResponse
from kcli_server.broker.coordinators.coordinator_runtime import CoordinatorRuntime
from kcli_server.broker.coordinators.coordinator_shard import CoordinatorSettings, CoordinatorShard
from kcli_server.config import NodeConfig
from kcli_server.metadata.delta import Delta
from kcli_server.metadata.image import Image
from kcli_server.model.coordination import Decision, Now
from kcli_server.ports import Clock
from kcli_server.shares.share_coordinator_shard import (
    DeleteBefore,
    ShareCoordinatorSettings,
    ShareCoordinatorShard,
    SharePartitionKey,
    StateWrite,
)
from kcli_server.shares.state_batches import StateBatch

Rows = Sequence[tuple[SharePartitionKey, Any]]  # each share partition with its row of a request
Decide = Callable[[ShareCoordinatorShard, Rows, Now], Decision[Any]]


def shard_key(key: SharePartitionKey) -> str:
    """The key that assigns a share partition to a shard, as in FindCoordinator."""
    return f"{key.group_id}:{uuid_text(key.topic_id)}:{key.partition}"


class ShareCoordinator:
    def __init__(self, config: NodeConfig, image: Callable[[], Image], clock: Clock) -> None:
        number = config.number

        def exists(topic_id: UUID, partition: int) -> bool:
            topic = image().topic_of(TopicId(topic_id))
            return topic is not None and partition in topic.partitions

        settings = ShareCoordinatorSettings(number("share.coordinator.snapshot.update.records.per.snapshot"))
        self.shards: CoordinatorRuntime[ShareCoordinatorShard] = CoordinatorRuntime(
            topic=SHARE_STATE_TOPIC,
            make_core=lambda index: ShareCoordinatorShard(settings, exists),
            clock=clock,
            settings=CoordinatorSettings(
                number("share.coordinator.load.buffer.size"),
                number("share.coordinator.write.timeout.ms"),
                number("share.coordinator.state.topic.compression.codec"),
            ),
            partitions=number("share.coordinator.state.topic.num.partitions"),
            perform=_delete_before,
        )

    def delete_states(self, delta: Delta) -> None:
        """Delete the states of deleted topics."""
        deleted = delta.topics_deleted
        for shard in self.shards if deleted else ():
            shard.decide_unawaited(lambda core, _: core.on_topics_deleted(deleted))

    async def initialize(self, request: InitializeShareGroupStateRequest) -> InitializeShareGroupStateResponse:
        def decide(core: ShareCoordinatorShard, rows: Rows, now: Now) -> Decision[Any]:
            return core.initialize_states([(place, row.state_epoch, row.start_offset) for place, row in rows], now)

        m = initialize_share_group_state
        results = await self._decide(request, decide, m.InitializeStateResult, m.PartitionResult)
        return InitializeShareGroupStateResponse(results)

    async def write(self, request: WriteShareGroupStateRequest) -> WriteShareGroupStateResponse:
        def decide(core: ShareCoordinatorShard, rows: Rows, now: Now) -> Decision[Any]:
            return core.write_states([_write(place, row) for place, row in rows], now)

        m = write_share_group_state
        return WriteShareGroupStateResponse(await self._decide(request, decide, m.WriteStateResult, m.PartitionResult))

    async def read(self, request: ReadShareGroupStateRequest) -> ReadShareGroupStateResponse:
        m = read_share_group_state

        def decide(core: ShareCoordinatorShard, rows: Rows, now: Now) -> Decision[Any]:
            return core.read_states([(place, row.leader_epoch) for place, row in rows], now)

        def make_row(index: int, state: Any) -> Any:
            batches = [m.StateBatch(*batch) for batch in state.state_batches]
            return m.PartitionResult(index, 0, None, state.state_epoch, state.start_offset, batches)

        return ReadShareGroupStateResponse(
            await self._decide(request, decide, m.ReadStateResult, m.PartitionResult, make_row)
        )

    async def summary(self, request: ReadShareGroupStateSummaryRequest) -> ReadShareGroupStateSummaryResponse:
        m = read_share_group_state_summary

        def decide(core: ShareCoordinatorShard, rows: Rows, now: Now) -> Decision[Any]:
            return core.read_summaries(place for place, _ in rows)

        def make_row(index: int, state: Any) -> Any:
            if state is None:
                return m.PartitionResult(index, 0, None, 0, 0, -1, -1)
            epochs = state.state_epoch, state.leader_epoch
            return m.PartitionResult(index, 0, None, *epochs, state.start_offset, state.delivery_complete_count)

        return ReadShareGroupStateSummaryResponse(
            await self._decide(request, decide, m.ReadStateSummaryResult, m.PartitionResult, make_row)
        )

    async def delete(self, request: DeleteShareGroupStateRequest) -> DeleteShareGroupStateResponse:
        def decide(core: ShareCoordinatorShard, rows: Rows, now: Now) -> Decision[Any]:
            return core.delete_states(place for place, _ in rows)

        m = delete_share_group_state
        return DeleteShareGroupStateResponse(
            await self._decide(request, decide, m.DeleteStateResult, m.PartitionResult)
        )

    async def _decide(
        self,
        request: Any,
        decide: Decide,
        topic_result: Any,
        result: Any,
        make_row: Callable[[int, Any], Any] | None = None,
    ) -> list[Any]:
        """Run one decision for each shard, and return the results by topic. `make_row` makes a row of the response."""
        if not request.group_id:
            return []
        shards: dict[int, list[tuple[SharePartitionKey, Any]]] = {}
        for topic in request.topics:
            for row in topic.partitions:
                key = SharePartitionKey(request.group_id, topic.topic_id, row.partition)
                shards.setdefault(self.shards.partition_for(shard_key(key)), []).append((key, row))
        answers: dict[SharePartitionKey, Any] = {}

        async def run(index: int, rows: Rows) -> None:
            try:
                answered = await self.shards.shard_at(index).decide(lambda core, now: decide(core, rows, now))
            except Rejected as refused:
                answered = [refused] * len(rows)
            answers.update(zip((key for key, _ in rows), answered, strict=True))

        if len(shards) == 1:
            await run(*next(iter(shards.items())))
        else:
            await asyncio.gather(*(run(index, rows) for index, rows in shards.items()))

        def result_row(key: SharePartitionKey) -> Any:
            answer = answers[key]
            if isinstance(answer, Rejected):
                return result(key.partition, answer.code, answer.message or ErrorCode(answer.code).words)
            return result(key.partition) if make_row is None else make_row(key.partition, answer)

        return [
            topic_result(
                topic.topic_id,
                [
                    result_row(SharePartitionKey(request.group_id, topic.topic_id, row.partition))
                    for row in topic.partitions
                ],
            )
            for topic in request.topics
        ]


def _write(place: SharePartitionKey, row: write_share_group_state.PartitionData) -> StateWrite:
    batches = [
        StateBatch(batch.first_offset, batch.last_offset, batch.delivery_state, batch.delivery_count)
        for batch in row.state_batches
    ]
    return StateWrite(place, row.state_epoch, row.leader_epoch, row.start_offset, row.delivery_complete_count, batches)


def _delete_before(shard: CoordinatorShard[ShareCoordinatorShard], effect: Any) -> None:
    assert isinstance(effect, DeleteBefore)
    if effect.offset > shard.partition.log_start_offset:
        shard.partition.delete_records(min(effect.offset, shard.partition.hw))
