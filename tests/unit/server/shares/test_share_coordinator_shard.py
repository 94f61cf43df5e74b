"""The share coordinator stores the state of share partitions and rejects writes with old epochs."""

from uuid import UUID

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_server.model.coordination import Now
from kcli_server.shares.share_coordinator_shard import (
    UPKEEP,
    DeleteBefore,
    ShareCoordinatorConfig,
    ShareCoordinatorShard,
    SharePartitionKey,
    StateWrite,
)
from kcli_server.shares.state_batches import RecordState, StateBatch

TOPIC, DELETED_TOPIC = UUID(int=1), UUID(int=2)
KEY = SharePartitionKey("g", TOPIC, 0)
NOW = Now(0, 1_000_000)


class ShardWithLog:
    """A shard and the log that it writes and loads."""

    def __init__(self, **configs):
        self.log, self.configs = [], ShareCoordinatorConfig(**configs)
        self.restart()

    def restart(self, since=0):
        self.shard = ShareCoordinatorShard(
            self.configs, lambda topic_id, partition: topic_id == TOPIC and partition < 2
        )
        for offset, entry in enumerate(self.log[since:], since):
            self.shard.replay(entry, offset, -1)

    def apply(self, decision):
        for entry in decision.records:
            self.shard.replay(entry, len(self.log), -1)
            self.log.append(entry)
        return decision.response

    def initialize(self, key=KEY, state_epoch=1, start_offset=-1):
        return self.apply(self.shard.initialize_states([(key, state_epoch, start_offset)], NOW))[0]

    def read(self, leader_epoch=-1, key=KEY):
        return self.apply(self.shard.read_states([(key, leader_epoch)], NOW))[0]

    def write(self, start_offset, *batches, leader_epoch=0, state_epoch=1, complete_count=0):
        write = StateWrite(KEY, state_epoch, leader_epoch, start_offset, complete_count, batches)
        return self.apply(self.shard.write_states([write], NOW))[0]


def code(result):
    assert isinstance(result, Rejected)
    return result.code


def test_late_share_state_write_does_not_undo_progress():
    coordinator = ShardWithLog()
    coordinator.initialize()
    coordinator.write(5, StateBatch(7, 8, RecordState.ACKNOWLEDGED, 1), complete_count=2)
    coordinator.write(0, StateBatch(3, 4, RecordState.ACKNOWLEDGED, 1), complete_count=4)
    coordinator.write(5, StateBatch(7, 7, RecordState.ACKNOWLEDGED, 1), complete_count=1)
    state = coordinator.read(0)
    assert (state.start_offset, state.delivery_complete_count) == (5, 2)


def test_written_state_survives_a_restart():
    coordinator = ShardWithLog()
    assert coordinator.initialize() is None
    assert coordinator.read(0).start_offset == -1
    assert (
        coordinator.write(0, StateBatch(0, 4, RecordState.ACKNOWLEDGED, 1), StateBatch(7, 9, RecordState.AVAILABLE, 2))
        is None
    )
    assert coordinator.write(5, StateBatch(7, 7, RecordState.ARCHIVED, 3), complete_count=1) is None
    coordinator.restart()
    state = coordinator.read(0)
    assert (state.start_offset, state.delivery_complete_count) == (5, 1)
    assert state.state_batches == (
        StateBatch(7, 7, RecordState.ARCHIVED, 3),
        StateBatch(8, 9, RecordState.AVAILABLE, 2),
    )


def test_a_write_with_an_old_leader_epoch_is_rejected():
    coordinator = ShardWithLog()
    coordinator.initialize()
    coordinator.read(leader_epoch=3)
    coordinator.read(leader_epoch=4)
    coordinator.restart()
    assert code(coordinator.write(0, leader_epoch=3)) == ErrorCode.FENCED_LEADER_EPOCH
    assert code(coordinator.read(leader_epoch=3)) == ErrorCode.FENCED_LEADER_EPOCH
    assert coordinator.write(0, leader_epoch=4) is None


def test_a_write_with_an_old_state_epoch_is_rejected():
    coordinator = ShardWithLog()
    coordinator.initialize()
    coordinator.write(9)
    assert coordinator.initialize(state_epoch=2, start_offset=0) is None
    assert code(coordinator.write(10, state_epoch=1)) == ErrorCode.FENCED_STATE_EPOCH
    assert coordinator.read().start_offset == 0


def test_initializing_a_share_partition_again_keeps_its_start_offset():
    coordinator = ShardWithLog()
    coordinator.initialize()
    coordinator.write(7)
    assert coordinator.initialize(state_epoch=2) is None
    assert coordinator.read().start_offset == 7
    assert coordinator.write(8, state_epoch=1) is None


def test_each_share_partition_in_a_request_gets_a_separate_result():
    coordinator = ShardWithLog()
    results = coordinator.apply(
        coordinator.shard.initialize_states([(KEY, 1, 5), (SharePartitionKey("g", DELETED_TOPIC, 0), 1, 5)], NOW)
    )
    assert results[0] is None
    assert code(results[1]) == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    assert code(coordinator.read(key=SharePartitionKey("other", TOPIC, 0))) == ErrorCode.INVALID_REQUEST
    keys = [KEY, SharePartitionKey("other", TOPIC, 0)]
    known, unknown = coordinator.apply(coordinator.shard.read_summaries(keys))
    assert (known.start_offset, unknown) == (5, None)


def test_deleted_share_state_must_be_initialized_before_writes():
    coordinator = ShardWithLog()
    coordinator.initialize()
    assert coordinator.apply(coordinator.shard.delete_states([KEY])) == [None]
    coordinator.restart()
    assert code(coordinator.write(0)) == ErrorCode.INVALID_REQUEST
    coordinator.initialize()
    coordinator.apply(coordinator.shard.on_topics_deleted({TOPIC: None}))
    assert coordinator.shard.states == {}


@pytest.mark.parametrize("updates", [0, 3])
def test_share_coordinator_deletes_the_state_records_that_precede_a_snapshot(updates):
    coordinator = ShardWithLog(updates=updates)
    coordinator.initialize()
    for offset in range(10):
        coordinator.write(offset, StateBatch(offset, offset, RecordState.ACKNOWLEDGED, 1))
    coordinator.restart()
    before = coordinator.read()
    decision = coordinator.shard.on_timer(UPKEEP, Now(0, NOW.timestamp_ms + 1))
    deletes = [effect.offset for effect in decision.effects if isinstance(effect, DeleteBefore)]
    assert deletes[0] > len(coordinator.log) - 2 - updates
    coordinator.restart(since=deletes[0])
    assert coordinator.read() == before


def test_idle_share_partition_does_not_block_deleting_old_state_records():
    coordinator = ShardWithLog(updates=2)
    coordinator.initialize(SharePartitionKey("idle", TOPIC, 1))
    coordinator.initialize()
    for offset in range(10):
        coordinator.write(offset)
    later = Now(0, NOW.timestamp_ms + coordinator.configs.upkeep_ms)
    coordinator.apply(coordinator.shard.on_timer(UPKEEP, later))
    decision = coordinator.shard.on_timer(UPKEEP, later)
    assert next(effect.offset for effect in decision.effects if isinstance(effect, DeleteBefore)) >= 12
