"""Waiting fetches and acknowledgements, and the events that complete them."""

import asyncio

from kcli_server.broker.partitions.purgatory import DelayedFetch, FetchWaiter, OffsetWaiters, ReplicationWait


class Source:
    def __init__(self) -> None:
        self.polls: dict[FetchWaiter, None] = {}


def now() -> float:
    return asyncio.get_running_loop().time()


async def test_a_poll_ends_when_enough_has_come_anywhere() -> None:
    a, b = Source(), Source()
    poll = DelayedFetch([a, b], 10, 500, follows=False)
    for source, size in ((a, 4), (b, 5), (a, 1)):
        assert poll in source.polls
        poll.data_added(size)
    assert await poll.wait()
    assert now() == 0
    assert (a.polls, b.polls) == ({}, {})


async def test_a_poll_ends_at_its_deadline() -> None:
    source = Source()
    poll = DelayedFetch([source], 10, 500, follows=False)
    poll.data_added(9)
    assert not await poll.wait()
    assert now() == 0.5
    assert source.polls == {}


async def test_data_that_arrives_before_the_wait_counts() -> None:
    poll = DelayedFetch([Source()], 1, 500, follows=False)
    poll.data_added(1)
    await asyncio.sleep(1)
    assert await poll.wait()


async def test_a_change_ends_a_poll() -> None:
    poll = DelayedFetch([Source()], 10, 500, follows=True)
    poll.wake()
    assert await poll.wait()


async def test_a_cancelled_poll_leaves_nothing_behind() -> None:
    source = Source()
    task = asyncio.ensure_future(DelayedFetch([source], 10, 500, follows=False).wait())
    await asyncio.sleep(0)
    task.cancel()
    await asyncio.wait([task])
    assert source.polls == {}


async def test_a_poll_that_nobody_waits_for_is_gone_at_its_deadline() -> None:
    """A connection may be lost between the request and the first step of its task."""

    source = Source()
    DelayedFetch([source], 10, 500, follows=False)
    await asyncio.sleep(1)
    assert source.polls == {}


def test_commits_wake_by_offset_whatever_order_they_came_in() -> None:
    """The repeated batch of an idempotent producer waits for a lower offset than the requests before it."""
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


async def test_acks_are_done_when_every_partition_has_answered() -> None:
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


async def test_acks_that_run_out_of_time_leave_nothing_behind() -> None:
    a, b = OffsetWaiters(), OffsetWaiters()
    acks, other = ReplicationWait([(a, 10), (b, 20)], 500), ReplicationWait([(b, 15)], 9_000)
    a.advance(10)
    await acks.wait()
    assert now() == 0.5
    assert (len(a), len(b)) == (0, 1)
    b.advance(15)
    await other.wait()


async def test_acks_whose_client_is_gone_leave_nothing_behind() -> None:
    a, b = OffsetWaiters(), OffsetWaiters()
    task = asyncio.ensure_future(ReplicationWait([(a, 10), (b, 20)], 500).wait())
    a.advance(10)
    await asyncio.sleep(0)
    task.cancel()
    await asyncio.wait([task])
    assert (len(a), len(b)) == (0, 0)
    await asyncio.sleep(1)  # past the time that it had


async def test_acks_that_come_while_their_client_goes_do_not_keep_others_waiting() -> None:
    """The task is cancelled, and has not had its turn to leave yet. `make sim SEED=20128 WORLD=txn`."""

    commits = OffsetWaiters()
    task = asyncio.ensure_future(ReplicationWait([(commits, 10)], 500).wait())
    other = ReplicationWait([(commits, 11)], 500)
    await asyncio.sleep(0)
    task.cancel()
    commits.advance(11)
    await other.wait()
    await asyncio.wait([task])
    assert (now() < 0.1, task.cancelled(), len(commits)) == (True, True, 0)


async def test_acks_without_time_are_done_at_once() -> None:
    commits = OffsetWaiters()
    await ReplicationWait([(commits, 1)], -5).wait()
    assert (now(), len(commits)) == (0, 0)


async def test_a_partition_that_gives_up_reports_it() -> None:
    commits = OffsetWaiters()
    acks = ReplicationWait([(commits, 1)], 500)
    commits.release_all()
    await acks.wait()
    assert now() == 0
