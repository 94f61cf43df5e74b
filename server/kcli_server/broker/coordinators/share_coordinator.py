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
from kcli_server.broker.coordinators.coordinator_shard import CoordinatorConfig, CoordinatorShard
from kcli_server.config import NodeConfig
from kcli_server.metadata.delta import Delta
from kcli_server.metadata.image import Image
from kcli_server.model.coordination import Decision, Now
from kcli_server.ports import Clock
from kcli_server.shares.share_coordinator_shard import (
    DeleteBefore,
    ShareCoordinatorConfig,
    ShareCoordinatorShard,
    SharePartitionKey,
    StateWrite,
)
from kcli_server.shares.state_batches import StateBatch

Entries = Sequence[tuple[SharePartitionKey, Any]]  # each share partition with its entry in a request
Decide = Callable[[ShareCoordinatorShard, Entries, Now], Decision[Any]]


def shard_key(share_partition: SharePartitionKey) -> str:
    """The key that assigns a share partition to a shard, as in FindCoordinator."""
    return f"{share_partition.group_id}:{uuid_text(share_partition.topic_id)}:{share_partition.partition}"


class ShareCoordinator:
    def __init__(self, config: NodeConfig, image: Callable[[], Image], clock: Clock) -> None:
        number = config.number

        def exists(topic_id: UUID, partition: int) -> bool:
            topic = image().topic_of(TopicId(topic_id))
            return topic is not None and partition in topic.partitions

        configs = ShareCoordinatorConfig(number("share.coordinator.snapshot.update.records.per.snapshot"))
        self.shards: CoordinatorRuntime[ShareCoordinatorShard] = CoordinatorRuntime(
            topic=SHARE_STATE_TOPIC,
            make_core=lambda index: ShareCoordinatorShard(configs, exists),
            clock=clock,
            config=CoordinatorConfig(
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
        def decide(core: ShareCoordinatorShard, entries: Entries, now: Now) -> Decision[Any]:
            return core.initialize_states(
                [(share_partition, entry.state_epoch, entry.start_offset) for share_partition, entry in entries], now
            )

        m = initialize_share_group_state
        results = await self._decide(request, decide, m.InitializeStateResult, m.PartitionResult)
        return InitializeShareGroupStateResponse(results)

    async def write(self, request: WriteShareGroupStateRequest) -> WriteShareGroupStateResponse:
        def decide(core: ShareCoordinatorShard, entries: Entries, now: Now) -> Decision[Any]:
            return core.write_states([_write(share_partition, entry) for share_partition, entry in entries], now)

        m = write_share_group_state
        return WriteShareGroupStateResponse(await self._decide(request, decide, m.WriteStateResult, m.PartitionResult))

    async def read(self, request: ReadShareGroupStateRequest) -> ReadShareGroupStateResponse:
        m = read_share_group_state

        def decide(core: ShareCoordinatorShard, entries: Entries, now: Now) -> Decision[Any]:
            return core.read_states([(share_partition, entry.leader_epoch) for share_partition, entry in entries], now)

        def make_result(index: int, state: Any) -> Any:
            batches = [m.StateBatch(*batch) for batch in state.state_batches]
            return m.PartitionResult(index, 0, None, state.state_epoch, state.start_offset, batches)

        return ReadShareGroupStateResponse(
            await self._decide(request, decide, m.ReadStateResult, m.PartitionResult, make_result)
        )

    async def summary(self, request: ReadShareGroupStateSummaryRequest) -> ReadShareGroupStateSummaryResponse:
        m = read_share_group_state_summary

        def decide(core: ShareCoordinatorShard, entries: Entries, now: Now) -> Decision[Any]:
            return core.read_summaries(share_partition for share_partition, _ in entries)

        def make_result(index: int, state: Any) -> Any:
            if state is None:
                return m.PartitionResult(index, 0, None, 0, 0, -1, -1)
            epochs = state.state_epoch, state.leader_epoch
            return m.PartitionResult(index, 0, None, *epochs, state.start_offset, state.delivery_complete_count)

        return ReadShareGroupStateSummaryResponse(
            await self._decide(request, decide, m.ReadStateSummaryResult, m.PartitionResult, make_result)
        )

    async def delete(self, request: DeleteShareGroupStateRequest) -> DeleteShareGroupStateResponse:
        def decide(core: ShareCoordinatorShard, entries: Entries, now: Now) -> Decision[Any]:
            return core.delete_states(share_partition for share_partition, _ in entries)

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
        make_result: Callable[[int, Any], Any] | None = None,
    ) -> list[Any]:
        """Handle a share state request by calling `decide` once on each shard involved; return the results by topic.

        `make_result` builds a partition's result.
        """
        if not request.group_id:
            return []
        shards: dict[int, list[tuple[SharePartitionKey, Any]]] = {}
        for topic in request.topics:
            for entry in topic.partitions:
                share_partition = SharePartitionKey(request.group_id, topic.topic_id, entry.partition)
                shards.setdefault(self.shards.partition_for(shard_key(share_partition)), []).append(
                    (share_partition, entry)
                )
        outcomes: dict[SharePartitionKey, Any] = {}

        async def run(index: int, shard_entries: Entries) -> None:
            try:
                shard_outcomes = await self.shards.shard_at(index).decide(
                    lambda core, now: decide(core, shard_entries, now)
                )
            except Rejected as error:
                shard_outcomes = [error] * len(shard_entries)
            outcomes.update(zip((share_partition for share_partition, _ in shard_entries), shard_outcomes, strict=True))

        if len(shards) == 1:
            await run(*next(iter(shards.items())))
        else:
            await asyncio.gather(*(run(index, entries) for index, entries in shards.items()))

        def partition_result(share_partition: SharePartitionKey) -> Any:
            outcome = outcomes[share_partition]
            if isinstance(outcome, Rejected):
                return result(share_partition.partition, outcome.code, outcome.message or ErrorCode(outcome.code).words)
            return (
                result(share_partition.partition)
                if make_result is None
                else make_result(share_partition.partition, outcome)
            )

        return [
            topic_result(
                topic.topic_id,
                [
                    partition_result(SharePartitionKey(request.group_id, topic.topic_id, entry.partition))
                    for entry in topic.partitions
                ],
            )
            for topic in request.topics
        ]


def _write(share_partition: SharePartitionKey, entry: write_share_group_state.PartitionData) -> StateWrite:
    batches = [
        StateBatch(batch.first_offset, batch.last_offset, batch.delivery_state, batch.delivery_count)
        for batch in entry.state_batches
    ]
    return StateWrite(
        share_partition,
        entry.state_epoch,
        entry.leader_epoch,
        entry.start_offset,
        entry.delivery_complete_count,
        batches,
    )


def _delete_before(shard: CoordinatorShard[ShareCoordinatorShard], effect: Any) -> None:
    assert isinstance(effect, DeleteBefore)
    if effect.offset > shard.partition.log_start_offset:
        shard.partition.delete_records(min(effect.offset, shard.partition.hw))
