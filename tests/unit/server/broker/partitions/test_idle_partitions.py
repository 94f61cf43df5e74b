"""Idle partitions in a follower's fetch session: what reactivates them, and until when they count as caught up."""

from collections.abc import Callable

import pytest

from kcli_protocol.messages.fetch import FetchPartition, FetchRequest, FetchTopic, ForgottenTopic, ReplicaState
from kcli_server.broker.partitions.idle_partitions import mark_idle_for_follower
from kcli_server.broker.partitions.purgatory import DelayedFetch
from kcli_server.replication.fetch_sessions import (
    FetchPlan,
    FetchSession,
    FetchSessions,
    SessionPartition,
)
from kcli_server.replication.partition_leader import ProposeIsr
from tests.support.server_parts.broker_partition import ID, TWO, US, World, registered

AT_START = FetchPartition(0, 4, 0)


class Resting:
    """A fixture in which broker TWO follows the partition, has all records, and is idle."""

    def __init__(self) -> None:
        self.world = World()
        self.partition = self.world.become(registered(replicas=(1, 2), isr=(1, 2), epoch=4))
        self.sessions = FetchSessions(10)
        self.session = self._session(self.fetch(0, AT_START, epoch=0))
        assert self.fetch(0).partitions == self.awake()
        (tracked,) = self.awake()
        assert mark_idle_for_follower(self.partition, self.session, tracked, TWO)

    def _session(self, plan: FetchPlan) -> FetchSession:
        assert plan.session is not None
        return plan.session

    def awake(self) -> tuple[SessionPartition, ...]:
        return tuple(self.session.awake)

    def fetch(
        self,
        now_ms: int,
        *wants: FetchPartition,
        epoch: int | None = None,
        registration: int = -1,
        forgets: bool = False,
    ) -> FetchPlan:
        request = FetchRequest(
            replica_state=ReplicaState(TWO, registration),
            session_id=0 if epoch == 0 else self.session.id,
            session_epoch=self.session.epoch if epoch is None else epoch,
            topics=[FetchTopic("", ID, list(wants))] if wants else [],
            forgotten_topics_data=[ForgottenTopic("", ID, [0])] if forgets else [],
        )
        return self.sessions.plan(request, by_id=True, is_follower=True, now_ms=now_ms, draw=lambda stop: 6)


async def test_an_idle_partition_is_left_out_of_the_fetch_and_the_fetch_waits() -> None:
    plan = Resting().fetch(10)
    assert (plan.partitions, plan.is_empty) == ((), False)


async def test_append_to_an_idle_partition_wakes_the_waiting_fetch() -> None:
    f = Resting()
    plan = f.fetch(10)
    poll = DelayedFetch([], 1, 500, follows=True, session=f.session.polls)
    f.world.append()
    assert await poll.wait()
    assert plan.after_wait().partitions == f.awake() != ()
    assert (f.session.polls, f.partition.polls) == ({}, {})


@pytest.mark.parametrize(
    "happens",
    [
        lambda f: f.fetch(10, AT_START),
        lambda f: f.fetch(10, registration=6),
        lambda f: f.partition.log.truncate_fully_and_start_at(5),
        lambda f: f.partition.become(registered(replicas=(1, 2), epoch=4, partition_epoch=1), US, 1, 30_000),
        lambda f: f.partition.become(registered(replicas=(1, 2), leader=2, epoch=5, partition_epoch=1), US, 1, 30_000),
        lambda f: f.partition.delete_records(0),
        lambda f: f.partition.close(),
    ],
    ids=["named", "registered anew", "log start", "another ISR", "another leader", "records deleted", "closed"],
)
async def test_idle_partition_in_a_follower_fetch_session_is_reactivated_by_relevant_changes(
    happens: Callable[[Resting], object],
) -> None:
    f = Resting()
    happens(f)
    assert len(f.awake()) == 1
    assert f.partition.idle_readers == {}


async def test_a_partition_that_a_follower_forgets_is_no_longer_idle() -> None:
    f = Resting()
    f.fetch(10, forgets=True)
    assert (f.awake(), f.partition.idle_readers) == ((), {})


async def test_a_followers_new_fetch_session_replaces_its_old_session() -> None:
    f = Resting()
    old, f.session = f.session, FetchSession(7, by_id=True, is_follower=True, created_ms=0, used_ms=0)
    tracked = SessionPartition("", ID, AT_START)
    f.session.awake[tracked] = None
    assert mark_idle_for_follower(f.partition, f.session, tracked, TWO)
    assert (len(old.awake), len(f.awake()), len(f.partition.idle_readers)) == (1, 0, 1)


async def test_idle_follower_counts_as_caught_up_while_its_session_fetches() -> None:
    f = Resting()
    f.fetch(20_000)
    f.world.append()
    leader = f.partition.leader
    assert leader is not None
    assert leader.ticked(50_000) == ()
    assert leader.ticked(50_001) == (ProposeIsr(frozenset({US}), 0),)


async def test_a_partition_with_uncommitted_records_cannot_become_idle() -> None:
    f = Resting()
    f.world.append()
    (tracked,) = f.awake()
    assert not mark_idle_for_follower(f.partition, f.session, tracked, TWO)
