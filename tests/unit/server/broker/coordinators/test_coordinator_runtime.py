"""Coordinator shards with a simple core: decide, append, replay, and respond after the commit.

The tests also cover loading, timers and closing.
"""

import asyncio
import errno
from collections.abc import Coroutine, Hashable
from typing import Any
from uuid import UUID

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import NodeId, TopicId
from kcli_server.broker.coordinators.coordinator_runtime import (
    CoordinatorConfig,
    CoordinatorRuntime,
    CoordinatorShard,
    ShardState,
)
from kcli_server.broker.coordinators.coordinator_shard import StagedDecision
from kcli_server.metadata.image import Topic
from kcli_server.model.coordination import Cancel, Decision, Entry, Now, Producer, Respond, Timer
from kcli_server.model.log_configs import LogConfig
from tests.sim.loop import simulate
from tests.support.server_parts.broker_partition import World, registered
from tests.support.server_parts.logs import FixedClock

TWO = NodeId(2)


class Sum:
    """A coordinator core that sums the numbers in its log; a transaction's numbers count once it is committed."""

    def __init__(self) -> None:
        self.total, self.offsets, self.pending, self.fired_at = 0, list[int](), dict[int, int](), list[Any]()

    def add(self, number: int, *effects: Any, producer: Producer | None = None) -> Decision[int]:
        entry = Entry(b"number", str(number).encode())
        return Decision((entry,), self.total + number, effects, producer)

    def replay(self, entry: Entry, offset: int, producer_id: int) -> None:
        number = int(entry.value or b"0")
        self.offsets.append(offset)
        if producer_id >= 0:
            self.pending[producer_id] = self.pending.get(producer_id, 0) + number
        else:
            self.total += number

    def on_transaction_end(self, producer_id: int, committed: bool) -> None:
        self.total += self.pending.pop(producer_id, 0) * committed

    def on_loaded(self, now: Now) -> Decision[None]:
        return Decision((), None, (Timer("loaded", now.ms + 100),))

    def on_timer(self, key: Hashable, now: Now) -> Decision[None]:
        self.fired_at.append((key, now.ms))
        return self.add(1000) if key == "add" else Decision((), None)  # type: ignore[return-value]


class Life(World):
    """A partition that this broker leads, and its shard."""

    def __init__(self, *, followers: bool = False, config: LogConfig | None = None, min_isr: int = 1) -> None:
        super().__init__(config)
        self.isr = (1, 2) if followers else (1,)
        self.min_isr = min_isr
        self.effects: list[Any] = []
        limits = CoordinatorConfig(load_bytes=100, commit_timeout_ms=5000)
        self.shards: CoordinatorRuntime[Sum] = CoordinatorRuntime(
            "a", lambda _: Sum(), self.clock, limits, 1, lambda _, effect: self.effects.append(effect)
        )
        self.epoch = 0

    async def lead(self, epoch: int = 0) -> CoordinatorShard[Sum]:
        self.epoch = epoch
        p = self.become(registered(epoch=epoch, isr=self.isr, replicas=self.isr, partition_epoch=epoch), self.min_isr)
        self.shards.role_changed(p)
        shard = next(iter(self.shards))
        assert shard.loading is not None
        await shard.loading
        return shard

    def follow(self, epoch: int) -> None:
        self.become(registered(leader=2, epoch=epoch, isr=(1, 2), replicas=(1, 2), partition_epoch=epoch))
        self.shards.role_changed(self.partition)

    def follower_has(self, offset: int) -> None:
        self.partition.follower_fetched(TWO, offset)


def play(main: Coroutine[Any, Any, None]) -> None:
    simulate(main)


async def rejected(waiting: Coroutine[Any, Any, Any]) -> ErrorCode:
    with pytest.raises(Rejected) as caught:
        await waiting
    return caught.value.code


async def test_coordinator_write_is_appended_to_the_log_and_applied_to_its_state() -> None:
    shard = await Life().lead()
    assert await shard.decide(lambda core, _: core.add(5)) == 5
    assert await shard.decide(lambda core, _: core.add(7)) == 12
    assert (shard.core.total, shard.core.offsets, shard.partition.leo) == (12, [0, 1], 2)


async def test_coordinator_responds_to_writes_reads_and_errors_only_after_replication() -> None:
    life = Life(followers=True)
    shard = await life.lead()
    life.follower_has(0)
    adding = asyncio.create_task(shard.decide(lambda core, _: core.add(5)))
    reading = asyncio.create_task(shard.decide(lambda core, _: Decision((), core.total)))
    rejecting = asyncio.create_task(rejected(shard.decide(_reject)))
    await asyncio.sleep(1)
    assert shard.core.total == 5
    assert [task.done() for task in (adding, reading, rejecting)] == [False] * 3
    life.follower_has(1)
    assert (await adding, await reading, await rejecting) == (5, 5, ErrorCode.UNKNOWN_MEMBER_ID)


async def test_buffered_coordinator_writes_are_flushed_together_and_complete_once_replicated() -> None:
    life = Life(followers=True)
    shard = await life.lead()
    life.follower_has(0)
    staged = [
        shard.stage(lambda core, _: core.add(5)),
        shard.stage(_reject),
        shard.stage(lambda core, _: core.add(7)),
    ]
    assert (shard.core.total, shard.partition.leo) == (12, 0), "replayed, and not yet written"
    life.writes.flush()
    assert shard.partition.leo == 2
    waiting = [asyncio.ensure_future(_settled(decision)) for decision in staged]
    await asyncio.sleep(1)
    assert [task.done() for task in waiting] == [False] * 3
    life.follower_has(2)
    assert [await task for task in waiting] == [5, ErrorCode.UNKNOWN_MEMBER_ID, 12]
    assert staged[0].settle() == 5, "nothing is left to wait for"


async def test_failed_flush_of_a_buffered_coordinator_write_gives_not_coordinator() -> None:
    life = Life()
    shard = await life.lead()
    staged = shard.stage(lambda core, _: core.add(5))
    life.disk.before = _fail_writes
    life.writes.flush()
    assert await _settled(staged) is ErrorCode.NOT_COORDINATOR
    assert shard.state is ShardState.CLOSED


async def _settled(staged: StagedDecision[Sum, int]) -> int | ErrorCode:
    try:
        result = staged.settle()
        return result if isinstance(result, int) else await result
    except Rejected as e:
        return e.code


def _fail_writes(operation: str, path: str) -> None:
    if operation == "write":
        raise OSError(errno.EIO, "I/O error")


def _wait(core: Sum, now: Now, token: int) -> Decision[str | None]:
    return Decision((), None)


def _reject(core: Sum, now: Now) -> Decision[int]:
    raise Rejected(ErrorCode.UNKNOWN_MEMBER_ID)


async def test_commit_timeout_gives_coordinator_not_available() -> None:
    life = Life(followers=True)
    shard = await life.lead()
    began = life.clock.now_ms()
    assert await rejected(shard.decide(lambda core, _: core.add(5))) is ErrorCode.COORDINATOR_NOT_AVAILABLE
    assert 5000 <= life.clock.now_ms() - began <= 5100
    life.shards.close()


async def test_append_below_min_isr_fails_and_leaves_state_unchanged() -> None:
    life = Life(followers=True, min_isr=2)
    shard = await life.lead()
    life.become(registered(isr=(1,), replicas=(1, 2), partition_epoch=1), 2)
    parked = asyncio.create_task(rejected(shard.decide_or_park(_wait)))
    await asyncio.sleep(0)
    response = Respond(1, "yes")
    assert await rejected(shard.decide(lambda core, _: core.add(5, response))) is ErrorCode.COORDINATOR_NOT_AVAILABLE
    assert await parked is ErrorCode.COORDINATOR_NOT_AVAILABLE, "an answer that hung on it is that refusal"
    assert shard.core.total == 0
    life.shards.close()


def test_oversized_coordinator_record_gives_unknown_server_error(caplog: pytest.LogCaptureFixture) -> None:
    async def main() -> None:
        shard = await Life(config=LogConfig(max_message_bytes=200)).lead()
        large = Decision((Entry(b"number", b"0" * 300),), 0)
        assert await rejected(shard.decide(lambda core, _: large)) is ErrorCode.UNKNOWN_SERVER_ERROR

    play(main())
    assert "exceeds the maximum configured value of 200" in caplog.text


async def test_waiting_coordinator_request_completes_when_a_later_write_is_replicated() -> None:
    life = Life(followers=True)
    shard = await life.lead()
    life.follower_has(0)
    parked = asyncio.create_task(shard.decide_or_park(_wait))
    await asyncio.sleep(0)
    adding = asyncio.create_task(shard.decide(lambda core, _: core.add(5, Respond(1, "yes"), "an effect of its own")))
    await asyncio.sleep(1)
    assert (parked.done(), life.effects) == (False, [])
    life.follower_has(1)
    assert (await adding, await parked, life.effects) == (5, "yes", ["an effect of its own"])
    assert await shard.decide_or_park(lambda core, _, token: Decision((), f"at once, {token}")) == "at once, 2"


async def test_waiting_requests_get_not_coordinator_on_leader_change() -> None:
    life = Life(followers=True)
    shard = await life.lead()
    adding = asyncio.create_task(rejected(shard.decide(lambda core, _: core.add(5))))
    parked = asyncio.create_task(rejected(shard.decide_or_park(_wait)))
    await asyncio.sleep(0)
    life.follow(epoch=1)
    assert (await adding, await parked) == (ErrorCode.NOT_COORDINATOR, ErrorCode.NOT_COORDINATOR)
    assert await rejected(shard.decide(lambda core, _: core.add(5))) is ErrorCode.NOT_COORDINATOR
    assert list(life.shards) == []
    with pytest.raises(Rejected, match="NOT_COORDINATOR"):
        life.shards.shard_for("x")


async def test_a_new_leader_epoch_reloads_coordinator_state_from_the_log() -> None:
    life = Life()
    shard = await life.lead()
    for number in range(20):
        await shard.decide(lambda core, _, number=number: core.add(number))  # type: ignore[misc]
    await shard.decide(lambda core, _: core.add(100, producer=Producer(7, 0)))
    await shard.decide(lambda core, _: core.add(1000, producer=Producer(8, 0)))
    await shard.end_transaction(Producer(7, 0), 3, commit=True)
    await shard.end_transaction(Producer(8, 0), 3, commit=False)
    await shard.decide(lambda core, _: core.add(10_000, producer=Producer(9, 0)))
    assert (shard.core.total, shard.core.pending) == (290, {9: 10_000})
    again = await life.lead(epoch=1)
    assert again is not shard
    assert (again.epoch, again.core.total, again.core.pending) == (1, 290, {9: 10_000})
    assert again.core.offsets == shard.core.offsets
    life.become(registered(epoch=1, partition_epoch=2))
    life.shards.role_changed(life.partition)
    assert next(iter(life.shards)) is again, "the same leader epoch is the same coordinator"


async def test_requests_wait_while_the_coordinator_is_loading() -> None:
    """Otherwise the first clients of a new cluster would be rejected; librdkafka's admin client does not retry."""

    life = Life()
    life.shards.role_changed(life.become())
    shard = life.shards.shard_for("x")
    assert shard.state is ShardState.LOADING
    await shard.decide(lambda core, _: core.add(1))
    assert (shard.state, shard.core.total) == (ShardState.ACTIVE, 1)


async def test_reads_after_failover_wait_for_uncommitted_records() -> None:
    life = Life(followers=True)
    shard = await life.lead()
    lost = asyncio.create_task(rejected(shard.decide(lambda core, _: core.add(5))))
    await asyncio.sleep(0)
    again = await life.lead(epoch=1)
    assert await lost is ErrorCode.NOT_COORDINATOR
    reading = asyncio.create_task(again.decide(lambda core, _: Decision((), core.total)))
    await asyncio.sleep(1)
    assert not reading.done()
    life.follower_has(1)
    assert await reading == 5


async def test_timers_fire_in_order_unless_rescheduled_or_canceled() -> None:
    life = Life()
    shard = await life.lead()
    now = life.clock.now_ms()
    timers = (Timer("a", now + 300), Timer("b", now + 200), Timer("c", now + 250), Timer("d", now + 900))
    await shard.decide(lambda core, _: Decision((), None, timers))
    await shard.decide(lambda core, _: Decision((), None, (Timer("b", now + 400), Cancel("c"), Timer("d", now + 350))))
    await asyncio.sleep(2)
    keys = [key for key, _ in shard.core.fired_at]
    assert keys == ["loaded", "a", "d", "b"]
    assert [at - now for _, at in shard.core.fired_at][1:] == [300, 350, 400]


async def test_timer_stays_active_if_its_cancellation_depends_on_a_log_append_that_fails() -> None:
    """A member whose departure could not be written to the log must not stay in the group forever."""

    life = Life(followers=True, min_isr=2)
    shard = await life.lead()
    life.become(registered(isr=(1,), replicas=(1, 2), partition_epoch=1), 2)
    now = life.clock.now_ms()
    await shard.decide(lambda core, _: Decision((), None, (Timer("a", now + 50), Timer("b", now + 50))))
    cancels = Cancel("a"), Cancel("b", if_recorded=True)
    assert await rejected(shard.decide(lambda core, _: core.add(5, *cancels))) is ErrorCode.COORDINATOR_NOT_AVAILABLE
    await asyncio.sleep(0.1)
    assert {key for key, _ in shard.core.fired_at} == {"loaded", "b"}
    life.shards.close()


async def test_a_timer_fires_again_if_its_records_cannot_be_appended() -> None:
    life = Life(followers=True, min_isr=2)
    shard = await life.lead()
    life.become(registered(isr=(1,), replicas=(1, 2), partition_epoch=1), 2)
    await shard.decide(lambda core, now: Decision((), None, (Timer("add", now.ms + 50),)))
    await asyncio.sleep(1.2)
    assert (len(shard.core.fired_at), shard.core.total) == (4, 0)
    life.become(registered(isr=(1, 2), replicas=(1, 2), partition_epoch=2), 2)
    await asyncio.sleep(1)
    assert shard.core.total == 1000
    life.shards.close()


async def test_a_log_write_failure_closes_the_coordinator_shard() -> None:
    life = Life()
    shard = await life.lead()
    parked = asyncio.create_task(rejected(shard.decide_or_park(_wait)))
    await asyncio.sleep(0)
    life.disk.before = _fail_writes
    assert await rejected(shard.decide(lambda core, _: core.add(5))) is ErrorCode.NOT_COORDINATOR
    assert await parked is ErrorCode.NOT_COORDINATOR
    assert shard.state is ShardState.CLOSED


def test_adding_partitions_does_not_remap_coordinator_keys() -> None:
    """If keys were remapped, the coordinator's state would be lost, as in Apache Kafka after a restart."""
    shards: CoordinatorRuntime[Sum] = CoordinatorRuntime(
        "a", lambda _: Sum(), FixedClock(), CoordinatorConfig(100, 5000), 50
    )
    places = [shards.partition_for("a-group")]
    for number, count in ((1, 3), (1, 7), (2, 7)):
        shards.topic_changed(Topic("a", TopicId(UUID(int=number)), dict.fromkeys(range(count))))
        places.append(shards.partition_for("a-group"))
    shards.topic_changed(None)
    hashed = 1575452179
    assert [*places, shards.partition_for("a-group")] == [hashed % n for n in (50, 3, 3, 7, 50)]


async def test_coordinator_log_rolls_early_so_appends_do_not_wait_for_sync() -> None:
    life = Life(config=LogConfig(cleanup_policy=frozenset({"compact"}), segment_bytes=64 * 200))
    shard, log = await life.lead(), life.partition.log
    for _ in range(400):
        await shard.decide(lambda core, _: core.add(1))
        await asyncio.sleep(0.001)
    full = 64 * 200 - 64 * 200 % (log.size // 400)
    assert [segment.size < full for segment in log.segments] == [True] * 3
    assert log.recovery_point == log.segments.active.base, "what is in closed segments is on disk"
