"""Delayed fetches and acks=all waits, and the events that complete them."""

import asyncio

from kcli_server.broker.partitions.purgatory import DelayedFetch, FetchWaiter, OffsetWaiters, ReplicationWait


class Source:
    def __init__(self) -> None:
        self.polls: dict[FetchWaiter, None] = {}


def now() -> float:
    return asyncio.get_running_loop().time()


async def test_delayed_fetch_completes_when_min_bytes_arrive_across_partitions() -> None:
    a, b = Source(), Source()
    poll = DelayedFetch([a, b], 10, 500, follows=False)
    for source, size in ((a, 4), (b, 5), (a, 1)):
        assert poll in source.polls
        poll.data_added(size)
    assert await poll.wait()
    assert now() == 0
    assert (a.polls, b.polls) == ({}, {})


async def test_delayed_fetch_expires_at_its_deadline() -> None:
    source = Source()
    poll = DelayedFetch([source], 10, 500, follows=False)
    poll.data_added(9)
    assert not await poll.wait()
    assert now() == 0.5
    assert source.polls == {}


async def test_delayed_fetch_counts_data_that_arrives_before_it_is_awaited() -> None:
    poll = DelayedFetch([Source()], 1, 500, follows=False)
    poll.data_added(1)
    await asyncio.sleep(1)
    assert await poll.wait()


async def test_wake_completes_a_delayed_fetch_without_data() -> None:
    poll = DelayedFetch([Source()], 10, 500, follows=True)
    poll.wake()
    assert await poll.wait()


async def test_cancelled_delayed_fetch_is_removed_from_its_partitions() -> None:
    source = Source()
    task = asyncio.ensure_future(DelayedFetch([source], 10, 500, follows=False).wait())
    await asyncio.sleep(0)
    task.cancel()
    await asyncio.wait([task])
    assert source.polls == {}


async def test_delayed_fetch_that_is_never_awaited_is_removed_at_its_deadline() -> None:
    """A connection may be lost between the request and the first step of its task."""

    source = Source()
    DelayedFetch([source], 10, 500, follows=False)
    await asyncio.sleep(1)
    assert source.polls == {}


def test_offset_waiters_wake_in_offset_order_not_arrival_order() -> None:
    """An idempotent producer's retried batch waits for a lower offset than the requests before it."""
    woken: list[int] = []
    commits = OffsetWaiters()
    for offset in (10, 30, 20, 5):
        commits.wait(offset, lambda offset=offset: woken.append(offset))  # type: ignore[misc]
    commits.advance(4)
    assert woken == []
    commits.advance(20)
    assert woken == [5, 10, 20]
    commits.release_all()
    assert woken == [5, 10, 20, 30]
    assert len(commits) == 0


async def test_replication_wait_completes_when_every_partition_reaches_its_offset() -> None:
    a, b = OffsetWaiters(), OffsetWaiters()
    acks = ReplicationWait([(a, 10), (b, 20), (b, 21)], 500)
    a.advance(10)
    b.advance(20)
    task = asyncio.ensure_future(acks.wait())
    await asyncio.sleep(0.1)
    assert not task.done()
    b.advance(21)
    await task
    assert now() < 0.2


async def test_timed_out_replication_wait_removes_only_its_own_waiters() -> None:
    a, b = OffsetWaiters(), OffsetWaiters()
    acks, other = ReplicationWait([(a, 10), (b, 20)], 500), ReplicationWait([(b, 15)], 9_000)
    a.advance(10)
    await acks.wait()
    assert now() == 0.5
    assert (len(a), len(b)) == (0, 1)
    b.advance(15)
    await other.wait()


async def test_cancelled_replication_wait_removes_its_waiters() -> None:
    a, b = OffsetWaiters(), OffsetWaiters()
    task = asyncio.ensure_future(ReplicationWait([(a, 10), (b, 20)], 500).wait())
    a.advance(10)
    await asyncio.sleep(0)
    task.cancel()
    await asyncio.wait([task])
    assert (len(a), len(b)) == (0, 0)
    await asyncio.sleep(1)  # past the wait's timeout


async def test_offset_reached_during_cancellation_does_not_block_other_waiters() -> None:
    """The offset is reached after the task is cancelled, but before it has cleaned up.

    `make sim SEED=20128 WORLD=txn`.
    """

    commits = OffsetWaiters()
    task = asyncio.ensure_future(ReplicationWait([(commits, 10)], 500).wait())
    other = ReplicationWait([(commits, 11)], 500)
    await asyncio.sleep(0)
    task.cancel()
    commits.advance(11)
    await other.wait()
    await asyncio.wait([task])
    assert (now() < 0.1, task.cancelled(), len(commits)) == (True, True, 0)


async def test_replication_wait_with_a_negative_timeout_ends_immediately() -> None:
    commits = OffsetWaiters()
    await ReplicationWait([(commits, 1)], -5).wait()
    assert (now(), len(commits)) == (0, 0)


async def test_release_all_completes_a_replication_wait_immediately() -> None:
    commits = OffsetWaiters()
    acks = ReplicationWait([(commits, 1)], 500)
    commits.release_all()
    await acks.wait()
    assert now() == 0
