"""One partition: its leader or follower role, its two-step appends (stage, then write), and delayed requests."""

import asyncio
import errno
from collections.abc import Callable

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_server.broker.partitions.purgatory import DelayedFetch, ReplicationWait
from kcli_server.log.partition_log import AppendOrigin
from kcli_server.model.log_configs import LogConfig
from kcli_server.replication.partition_leader import ProposeIsr
from tests.support.server_parts.broker_partition import TWO, US, World, registered


def code(act: Callable[[], object]) -> ErrorCode:
    with pytest.raises(Rejected) as caught:
        act()
    return caught.value.code


async def test_partition_without_a_role_rejects_appends_as_not_leader() -> None:
    world = World()
    assert code(world.stage) == ErrorCode.NOT_LEADER_OR_FOLLOWER


async def test_buffered_batches_become_readable_only_after_they_are_written_to_the_log() -> None:
    world = World()
    p = world.become()
    assert [world.stage(2), world.stage(3)] == [0, 2]
    assert (p.leo, p.hw) == (0, 0)
    assert p.read(0, 1 << 20, p.leo, minimum_one=True).data == b""
    world.writes.flush()
    assert (p.leo, p.hw, p.lso) == (5, 5, 5)
    assert p.read(0, 1 << 20, p.hw, minimum_one=True).next_offset == 5


async def test_all_staged_batches_of_a_partition_are_flushed_in_one_write() -> None:
    world = World()
    world.become()
    writes: list[str] = []
    world.disk.before = lambda operation, path: writes.append(operation)
    for _ in range(5):
        world.stage()
    world.writes.flush()
    world.writes.flush()
    assert writes.count("write") == 1


async def test_follower_rejects_leader_operations_with_not_leader_or_follower() -> None:
    world = World()
    p = world.become(registered(leader=2, replicas=(1, 2), isr=(1, 2)))
    assert code(world.stage) == ErrorCode.NOT_LEADER_OR_FOLLOWER
    assert code(p.require_leader) == ErrorCode.NOT_LEADER_OR_FOLLOWER
    assert (p.leader_id, p.leader_epoch) == (TWO, 0)


async def test_stale_client_leader_epoch_is_fenced_and_a_newer_one_is_unknown() -> None:
    """KIP-320."""

    p = World().become(registered(epoch=4))
    assert code(lambda: p.require_leader(3)) == ErrorCode.FENCED_LEADER_EPOCH
    assert code(lambda: p.require_leader(5)) == ErrorCode.UNKNOWN_LEADER_EPOCH
    assert p.require_leader(4) is p.require_leader() is p.leader


async def test_leader_records_the_start_offset_of_its_leader_epoch() -> None:
    """KIP-101."""

    world = World()
    p = world.become(registered(epoch=0))
    world.append(3)
    world.become(registered(epoch=2, partition_epoch=1))
    world.append(2)
    assert p.log.epochs.entries == [(0, 0), (2, 3)]
    world.become(registered(epoch=4, partition_epoch=2))
    assert p.log.epochs.end_offset_for(4, p.log.leo) == (4, 5), "before it has written anything"


async def test_metadata_with_an_older_leader_or_partition_epoch_is_ignored() -> None:
    world = World()
    p = world.become(registered(epoch=4, partition_epoch=9))
    world.become(registered(leader=2, epoch=3, partition_epoch=10))
    world.become(registered(leader=2, epoch=4, partition_epoch=8))
    assert (p.leader_id, p.leader_epoch, p.partition_epoch) == (US, 4, 9)


async def test_high_watermark_starts_at_the_checkpoint_capped_by_the_log_end() -> None:
    world = World()
    world.become()
    world.append(5)
    replicas = registered(replicas=(1, 2), isr=(1, 2))
    for checkpoint, hw in ((0, 0), (3, 3), (99, 5)):
        world.partition = world.open(checkpoint)
        assert world.partition.hw == hw
        assert world.become(replicas).hw == hw


async def test_sole_replica_raises_high_watermark_to_log_end_on_becoming_leader() -> None:
    world = World()
    world.become()
    world.append(5)
    world.partition = world.open()
    assert world.become().hw == 5


async def test_high_watermark_survives_losing_and_regaining_leadership() -> None:
    world = World()
    p = world.become(registered(replicas=(1, 2), isr=(1, 2)))
    world.append(5)
    p.follower_fetched(TWO, 3)
    for registration in (
        registered(leader=2, epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1),
        registered(epoch=2, replicas=(1, 2), isr=(1, 2), partition_epoch=2),
    ):
        world.become(registration)
        assert p.hw == 3


async def test_acks_all_below_min_isr_is_rejected_without_appending_the_batch() -> None:
    world = World()
    p = world.become(registered(replicas=(1, 2), isr=(1,)), min_isr=2)
    assert code(lambda: world.stage(all_replicas=True)) == ErrorCode.NOT_ENOUGH_REPLICAS
    assert p.log.leo == 0
    assert world.append() == 0, "acks 1 does not ask for replicas"


async def test_acks_all_waits_until_followers_have_fetched_the_records() -> None:
    world = World()
    p = world.become(registered(replicas=(1, 2), isr=(1, 2)))
    world.append(4)
    acks = asyncio.ensure_future(ReplicationWait([(p.high_watermark_waiters, 4)], 1_000).wait())
    p.follower_fetched(TWO, 3)
    await asyncio.sleep(0.1)
    assert not acks.done()
    p.follower_fetched(TWO, 4)
    await asyncio.sleep(0)
    assert acks.done()


async def test_losing_leadership_wakes_delayed_produces_and_fetches() -> None:
    world = World()
    p = world.become(registered(replicas=(1, 2), isr=(1, 2)))
    world.append(4)
    acks = asyncio.ensure_future(ReplicationWait([(p.high_watermark_waiters, 4)], 1_000).wait())
    poll = asyncio.ensure_future(DelayedFetch([p], 1, 1_000, follows=False).wait())
    world.become(registered(leader=2, epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
    await acks
    assert await poll
    assert world.clock.now_ms() == 0


async def test_consumer_fetch_waits_for_high_watermark_follower_fetch_for_log_end() -> None:
    world = World()
    p = world.become(registered(replicas=(1, 2), isr=(1, 2)))
    consumer = asyncio.ensure_future(DelayedFetch([p], 1, 9_000, follows=False).wait())
    follower = asyncio.ensure_future(DelayedFetch([p], 1, 9_000, follows=True).wait())
    world.append()
    assert await follower
    assert not consumer.done()
    p.follower_fetched(TWO, 1)
    assert await consumer
    assert world.clock.now_ms() == 0


async def test_delayed_fetch_completes_once_min_bytes_are_appended() -> None:
    world = World()
    p = world.become()
    size = len(world.batch())
    poll = asyncio.ensure_future(DelayedFetch([p], 2 * size, 9_000, follows=False).wait())
    world.append()
    await asyncio.sleep(0.1)
    assert not poll.done()
    world.append()
    assert await poll


async def test_failed_write_fails_the_log_and_wakes_delayed_fetches() -> None:
    world = World()
    p = world.become(registered(replicas=(1, 2), isr=(1, 2)))
    poll = asyncio.ensure_future(DelayedFetch([p], 1, 9_000, follows=False).wait())
    world.disk.fail(errno.EIO, "write")
    world.stage()
    world.writes.flush()
    assert (len(world.failures), p.log.failed, p.leo) == (1, True, 0)
    assert await poll
    assert code(world.stage) == ErrorCode.KAFKA_STORAGE_ERROR
    assert code(p.require_leader) == ErrorCode.KAFKA_STORAGE_ERROR


async def test_one_failed_log_does_not_keep_others_from_being_written() -> None:
    bad, good = World(), World()
    good.writes = bad.writes
    good.partition = good.open()
    bad.become()
    p = good.become()
    bad.disk.fail(errno.EIO, "write")
    bad.stage()
    good.stage()
    bad.writes.flush()
    assert (bad.partition.log.failed, p.leo) == (True, 1)


async def test_partition_append_writes_immediately_and_raises_storage_error_on_disk_failure() -> None:
    world = World()
    p = world.become()
    p.append(world.batch(), all_replicas=True, origin=AppendOrigin.CLIENT)
    assert p.leo == 1
    world.disk.fail(errno.EIO, "write")
    act = lambda: p.append(world.batch(), all_replicas=True, origin=AppendOrigin.CLIENT)  # noqa: E731
    assert code(act) == ErrorCode.KAFKA_STORAGE_ERROR


async def test_isr_changes_are_proposed_to_the_controller_and_applied_from_metadata() -> None:
    world = World()
    p = world.become(registered(replicas=(1, 2), isr=(1,)))
    world.append(2)
    p.follower_fetched(TWO, 2)
    assert world.proposals == [ProposeIsr(frozenset({US, TWO}), 0)]
    world.become(registered(replicas=(1, 2), isr=(1, 2), partition_epoch=1))
    world.append()
    assert p.hw == 2
    await asyncio.sleep(31)
    p.tick(world.clock.now_ms())
    assert world.proposals[1:] == [ProposeIsr(frozenset({US}), 1)]


async def test_lowering_min_insync_replicas_takes_effect_without_an_election() -> None:
    world = World()
    p = world.become(registered(replicas=(1, 2), isr=(1,)), min_isr=2)
    world.append()
    assert p.hw == 0
    world.become(registered(replicas=(1, 2), isr=(1,)), min_isr=1)
    assert p.hw == 1


async def test_delete_records_is_limited_to_the_high_watermark() -> None:
    world = World()
    p = world.become(registered(replicas=(1, 2), isr=(1, 2)))
    for _ in range(5):
        world.append()
    p.follower_fetched(TWO, 3)
    for offset in (4, -2):
        assert code(lambda offset=offset: p.delete_records(offset)) == ErrorCode.OFFSET_OUT_OF_RANGE  # type: ignore[misc]
    assert [p.delete_records(2), p.delete_records(1), p.delete_records(-1)] == [2, 1, 3]
    assert code(lambda: p.read(2, 100, 3, minimum_one=True)) == ErrorCode.OFFSET_OUT_OF_RANGE


async def test_delete_records_on_a_compacted_topic_is_a_policy_violation() -> None:
    p = World(LogConfig(cleanup_policy=frozenset({"compact"}))).become()
    assert code(lambda: p.delete_records(-1)) == ErrorCode.POLICY_VIOLATION


async def test_records_of_a_topic_with_an_empty_cleanup_policy_are_deleted_on_request() -> None:
    p = World(LogConfig(cleanup_policy=frozenset())).become()
    assert p.delete_records(-1) == 0
