"""Large metadata changes are applied in small steps: the broker's behavior during and after them."""

import asyncio
from uuid import UUID

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_server.broker.partition_change_queue import PARTITIONS_PER_TURN, PartitionChangeQueue
from kcli_server.metadata.metadata_records import RemoveTopicRecord
from tests.sim.doors import SimClock
from tests.support.server_parts.data_plane import DataPlane, topic_id
from tests.unit.server.handlers.worlds import plane, run

MANY = 2 * PARTITIONS_PER_TURN + 1


def opened(p: DataPlane, topic: str) -> int:
    return len(p.broker.replica_manager.partitions.get(topic_id(topic), ()))


async def test_small_metadata_change_is_applied_immediately() -> None:
    p = plane()
    p.create("a", PARTITIONS_PER_TURN)
    assert (opened(p, "a"), p.broker.applied_offset) == (PARTITIONS_PER_TURN, p.broker.image.offset)


async def test_large_metadata_change_opens_partitions_over_several_loop_turns() -> None:
    p = plane()
    before = p.broker.image.offset
    p.create("a", MANY)
    assert (opened(p, "a"), p.broker.applied_offset) == (PARTITIONS_PER_TURN, before)
    with pytest.raises(Rejected) as rejected:
        p.broker.partition("a", MANY - 1)
    assert rejected.value.code == ErrorCode.NOT_LEADER_OR_FOLLOWER
    await asyncio.sleep(0)
    assert (opened(p, "a"), p.broker.applied_offset) == (2 * PARTITIONS_PER_TURN, before)
    await p.broker.replica_manager.wait_until_applied()
    assert (opened(p, "a"), p.broker.applied_offset) == (MANY, p.broker.image.offset)


async def test_metadata_changes_queue_behind_a_large_one_and_the_latest_wins() -> None:
    """Old logs are deleted before new logs of the same name are created.

    Topics that are deleted meanwhile are not created at all.
    """

    p = plane()
    p.create("a", MANY)
    p.publish(RemoveTopicRecord(topic_id("a")))
    p.create("b", 1)
    assert opened(p, "b") == 0
    await p.broker.replica_manager.wait_until_applied()
    assert (opened(p, "a"), opened(p, "b"), [log.topic for log in p.logs]) == (0, 1, ["b"])


async def test_closing_the_broker_stops_applying_queued_partition_changes() -> None:
    p = plane()
    p.create("a", MANY)
    p.broker.close()
    await asyncio.sleep(0)
    assert opened(p, "a") == PARTITIONS_PER_TURN


async def test_change_queue_applies_urgent_partitions_first_and_signals_their_completion() -> None:
    finished, events = asyncio.Event(), list[object]()
    backlog = PartitionChangeQueue(
        SimClock(),
        lambda _, index, new: events.append((index, new)),
        lambda: events.append("turn"),
        lambda: events.append("relieved"),
        finished.set,
    )
    for index in range(MANY):
        backlog.add(UUID(int=1), index, new=False, urgent=index >= PARTITIONS_PER_TURN)
    backlog.add(UUID(int=1), 7, new=True, urgent=True)
    backlog.add(UUID(int=1), MANY - 1, new=True)  # it stays urgent
    backlog.start()
    await finished.wait()
    urgent = [(index, False) for index in range(PARTITIONS_PER_TURN, MANY - 1)]
    others = [(index, False) for index in range(PARTITIONS_PER_TURN) if index != 7]
    assert [event for event in events if type(event) is tuple] == [*urgent, (MANY - 1, True), (7, True), *others]
    assert [at for at, event in enumerate(events) if event == "turn"] == [50, 101, 104]
    assert events.index("relieved") == 102


def test_failing_partition_change_does_not_block_the_other_partitions(caplog: pytest.LogCaptureFixture) -> None:
    async def main() -> None:
        done: list[int] = []

        def apply_change(_: UUID, index: int, new: bool) -> None:
            if index % 7 == 3:
                raise KeyError(index)
            done.append(index)

        backlog = PartitionChangeQueue(SimClock(), apply_change, lambda: None, lambda: None, finished.set)
        for index in range(MANY):
            backlog.add(UUID(int=1), index, new=True)
        backlog.start()
        await finished.wait()
        assert done == [index for index in range(MANY) if index % 7 != 3]

    finished = asyncio.Event()
    run(main)
    messages = [message for message in caplog.messages if "cannot be applied" in message]
    assert len(messages) == len(range(3, MANY, 7))
