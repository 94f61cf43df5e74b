"""Fetch: what a consumer and a follower get, when, and how much of it."""

import asyncio
from typing import Any
from uuid import UUID

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import ZERO_UUID, NodeId
from kcli_protocol.messages.fetch import (
    AbortedTransaction,
    EpochEndOffset,
    FetchResponse,
    NodeEndpoint,
    ReplicaState,
)
from kcli_protocol.records.control import EndTxn, batch_of
from kcli_server.authorization.request_authorizer import RequestAuthorizer
from kcli_server.log.partition_log import AppendOrigin
from kcli_server.log.uncached_reads import LOADS_PER_READ
from kcli_server.metadata.metadata_records import (
    RemoveAccessControlEntryRecord,
    RemoveTopicRecord,
)
from kcli_server.ports import ThreadJob
from tests.support.data_plane import topic_id
from tests.support.fetch_requests import append, bases, fetch, request, row, rows, want
from tests.unit.server.handlers.fetch_worlds import allow
from tests.unit.server.handlers.worlds import plane

TWO = NodeId(2)


async def test_available_records_are_returned_at_once() -> None:
    p = plane(a=2)
    append(p, n=3)
    answered = await fetch(p, want(), want(index=1))
    assert [(r.partition_index, r.high_watermark, r.last_stable_offset, bases(r)) for r in rows(answered)] == [
        (0, 3, 3, [0, 1, 2]),
        (1, 0, 0, []),
    ]
    assert p.clock.now_ms() == 0


class WaitingWorkers:
    """Threads that do their jobs when the test says so."""

    def __init__(self) -> None:
        self.jobs: list[ThreadJob] = []

    def run_in_thread(self, job: ThreadJob, queue: str) -> None:
        self.jobs.append(job)


@pytest.mark.parametrize("is_evicted_again", [False, True])
@pytest.mark.parametrize("wait_ms", [0, 500])
async def test_records_on_disk_are_loaded_by_a_thread_while_others_are_served(
    wait_ms: int, is_evicted_again: bool
) -> None:
    p = plane(a=1, b=1)
    append(p, "a", n=3)
    p.disk.drop_caches()
    append(p, "b")
    p.logs.workers = threads = WaitingWorkers()
    from_disk = asyncio.ensure_future(fetch(p, want("a", offset=1), wait_ms=wait_ms))
    await asyncio.sleep(1)
    assert bases(row(await fetch(p, want("b")))) == [0]
    assert not from_disk.done()

    for _ in range(LOADS_PER_READ if is_evicted_again else 1):
        job = threads.jobs.pop()
        job.run()
        if is_evicted_again:
            p.disk.drop_caches()
        job.finish()
        await asyncio.sleep(0.01)
    assert not threads.jobs
    assert bases(row(await from_disk)) == [1, 2]


@pytest.mark.parametrize(
    ("isr", "is_synced", "loads"), [((1, 2), False, 0), ((1, 2), True, 1), ((1,), False, 1)], ids=str
)
async def test_only_recent_records_for_a_follower_in_sync_are_taken_to_be_cached(isr, is_synced, loads) -> None:
    p = plane(a=1)
    p.publish(p.registration("a", epoch=1, replicas=(1, 2), isr=isr, partition_epoch=1))
    append(p, n=2)
    if is_synced:
        p.partition("a").log.flush()
    p.disk.drop_caches()
    p.logs.workers = threads = WaitingWorkers()
    response = asyncio.ensure_future(fetch(p, want(), replica_id=2))
    await asyncio.sleep(0.01)
    assert len(threads.jobs) == loads
    for job in threads.jobs:
        job.run()
        job.finish()
    assert bases(row(await response)) == [0, 1]


async def test_a_topic_that_is_deleted_while_it_is_loaded_gets_an_error() -> None:
    p = plane(a=1)
    append(p)
    p.disk.drop_caches()
    workers, p.logs.workers = p.logs.workers, (threads := WaitingWorkers())
    from_disk = asyncio.ensure_future(fetch(p, want()))
    await asyncio.sleep(1)
    p.logs.workers = workers
    p.publish(RemoveTopicRecord(topic_id("a")))
    workers.run_in_thread(*threads.jobs)
    assert row(await from_disk).error_code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION


async def test_an_offset_inside_a_batch_gives_the_batch_whole() -> None:
    p = plane(a=1)
    p.partition("a").append(p.batch(b"x", b"y", b"z"), all_replicas=False, origin=AppendOrigin.CLIENT)
    append(p)
    assert bases(row(await fetch(p, want(offset=1)))) == [0, 3]
    assert bases(row(await fetch(p, want(offset=3)))) == [3]


async def test_the_first_batch_comes_whatever_its_size() -> None:
    """KIP-74."""

    p = plane(a=2)
    append(p, n=3, size=1000)
    append(p, index=1, n=3, size=1000)
    answered = await fetch(p, want(max_bytes=1), want(index=1, max_bytes=1))
    assert [bases(r) for r in rows(answered)] == [[0], []]
    answered = await fetch(p, want(), want(index=1), max_bytes=2500)
    assert [bases(r) for r in rows(answered)] == [[0, 1], []]
    answered = await fetch(p, want(), want(index=1), max_bytes=0)
    assert [bases(r) for r in rows(answered)] == [[0], []]


async def test_an_empty_partition_leaves_the_first_batch_to_the_next() -> None:
    p = plane(a=2)
    append(p, index=1, size=1000)
    assert [bases(r) for r in rows(await fetch(p, want(), want(index=1), max_bytes=1))] == [[], [0]]


async def test_the_brokers_own_limit() -> None:
    p = plane(properties={"fetch.max.bytes": "2500"}, a=1)
    append(p, n=5, size=1000)
    assert bases(row(await fetch(p, want()))) == [0, 1]


async def test_a_poll_ends_when_something_comes() -> None:
    p = plane(a=2)
    response = p.start(request(want(), want(index=1)), 12)
    await asyncio.sleep(0.2)
    append(p, index=1)
    assert [bases(r) for r in rows(await response)] == [[], [0]]
    assert p.clock.now_ms() == 200


async def test_a_poll_ends_at_its_time_with_nothing() -> None:
    p = plane(a=1)
    assert bases(row(await fetch(p, want(), wait_ms=300))) == []
    assert p.clock.now_ms() == 300
    assert bases(row(await fetch(p, want(), wait_ms=0))) == []
    assert p.clock.now_ms() == 300


async def test_a_poll_waits_for_min_bytes_in_all_partitions_together() -> None:
    p = plane(a=2)
    size = len(p.batch(b"v" * 10))
    response = p.start(request(want(), want(index=1), min_bytes=3 * size), 12)
    append(p)
    append(p, index=1)
    await asyncio.sleep(0.1)
    assert not response.done()
    append(p)
    assert [bases(r) for r in rows(await response)] == [[0, 1], [0]]
    assert p.clock.now_ms() == 100


async def test_fewer_than_min_bytes_are_returned_at_the_deadline() -> None:
    p = plane(a=1)
    response = p.start(request(want(), min_bytes=1_000_000), 12)
    append(p)
    assert bases(row(await response)) == [0]
    assert p.clock.now_ms() == 500


async def test_min_bytes_is_no_more_than_an_answer_may_hold() -> None:
    p = plane(a=1)
    append(p, n=3, size=1000)
    await fetch(p, want(), min_bytes=100_000, max_bytes=1000)
    assert p.clock.now_ms() == 0


async def test_an_error_is_reported_at_once() -> None:
    p = plane(a=1)
    answered = await fetch(p, want(), want("b"), want(index=9))
    assert [r.error_code for r in rows(answered)] == [
        0,
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ]
    assert p.clock.now_ms() == 0


async def test_a_leader_that_is_known_is_named_with_its_address() -> None:
    """KIP-951."""

    p = plane(a=1)
    p.publish(p.registration("a", 0, epoch=5, partition_epoch=1))
    answered = await fetch(p, want(current_leader_epoch=4), version=16)
    assert row(answered).error_code == ErrorCode.FENCED_LEADER_EPOCH
    assert answered.node_endpoints == [NodeEndpoint(1, "host1", 9092, "")]


async def test_epochs() -> None:
    p = plane(a=1)
    assert row(await fetch(p, want(current_leader_epoch=1))).error_code == ErrorCode.UNKNOWN_LEADER_EPOCH
    assert row(await fetch(p, want(current_leader_epoch=0), wait_ms=0)).error_code == 0


@pytest.mark.parametrize(("offset", "code"), [(-1, 1), (1, 1), (2, 0), (5, 0), (6, 1)])
async def test_offsets_outside_the_log(offset: int, code: int) -> None:
    p = plane(a=1)
    append(p, n=5)
    p.partition("a").delete_records(2)
    answered = row(await fetch(p, want(offset=offset), wait_ms=0))
    assert answered.error_code == code
    if not code:
        assert (answered.high_watermark, answered.log_start_offset) == (5, 2)


async def test_a_consumer_sees_no_more_than_what_is_committed() -> None:
    p = plane(a=1)
    p.publish(p.registration("a", 0, epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
    append(p, n=5)
    assert bases(row(await fetch(p, want(), wait_ms=0))) == []
    p.partition("a").follower_fetched(TWO, 3)
    assert bases(row(await fetch(p, want(), wait_ms=0))) == [0, 1, 2]
    assert bases(row(await fetch(p, want(offset=4), wait_ms=0))) == [], "committed or not, it exists"
    response = p.start(request(want(offset=3)), 12)
    p.partition("a").follower_fetched(TWO, 4)
    assert bases(row(await response)) == [3]


@pytest.mark.parametrize("version", [11, 15])
async def test_a_follower_sees_everything_and_says_what_it_holds(version: int) -> None:
    """KIP-903: version 15 has the replica id in a struct of its own."""

    p = plane(a=1)
    p.publish(p.registration("a", 0, epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
    append(p, n=5)
    us: dict[str, Any] = {"replica_state": ReplicaState(2, 1)} if version == 15 else {"replica_id": 2}
    answered = row(await fetch(p, want(), version=version, **us))
    assert (bases(answered), answered.high_watermark) == ([0, 1, 2, 3, 4], 0)
    answered = row(await fetch(p, want(offset=5), version=version, wait_ms=0, **us))
    assert (bases(answered), answered.high_watermark) == ([], 5)


async def test_a_follower_is_woken_by_an_append_that_is_not_committed() -> None:
    p = plane(a=1)
    p.publish(p.registration("a", 0, epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
    response = p.start(request(want(), replica_id=2), 11)
    append(p)
    assert bases(row(await response)) == [0]
    assert (p.clock.now_ms(), p.partition("a").hw) == (0, 0)


async def test_logs_that_diverge_get_the_diverging_epoch() -> None:
    """KIP-595."""

    p = plane(a=1)
    append(p, n=2)
    p.publish(p.registration("a", 0, epoch=3, partition_epoch=1))
    append(p, n=2)
    for epoch, offset, expected in ((0, 3, (0, 2)), (2, 2, (0, 2)), (3, 5, (3, 4))):
        answered = row(await fetch(p, want(offset=offset, last_fetched_epoch=epoch)))
        assert (answered.error_code, answered.diverging_epoch) == (0, EpochEndOffset(*expected))
        assert bases(answered) == []
    answered = row(await fetch(p, want(offset=2, last_fetched_epoch=0)))
    assert (answered.diverging_epoch, bases(answered)) == (EpochEndOffset(), [2, 3])
    answered = row(await fetch(p, want(offset=4, last_fetched_epoch=4)))
    assert answered.error_code == ErrorCode.OFFSET_OUT_OF_RANGE
    assert p.clock.now_ms() == 0


async def test_topics_by_id() -> None:
    p = plane(a=1)
    append(p)
    known, unknown, none = want(), want("b"), want()
    known.topic = unknown.topic = ""
    none.topic_id = ZERO_UUID
    answered = await fetch(p, known, unknown, none, version=13)
    assert [(topic.topic_id, topic.partitions[0].error_code) for topic in answered.responses] == [
        (topic_id("a"), 0),
        (topic_id("b"), ErrorCode.UNKNOWN_TOPIC_ID),
        (ZERO_UUID, ErrorCode.UNKNOWN_TOPIC_ID),
    ]


async def test_a_session_returns_only_what_changed() -> None:
    """KIP-227."""

    p = plane(a=3)
    append(p)
    first = await fetch(p, want(), want(index=1), want(index=2), session_epoch=0)
    assert (first.session_id > 0, len(rows(first))) == (True, 3)
    session = {"session_id": first.session_id}
    second = await fetch(p, want(offset=1), session_epoch=1, wait_ms=100, **session)
    assert (second.session_id, rows(second)) == (first.session_id, [])
    assert p.clock.now_ms() == 100
    response = p.start(request(session_epoch=2, **session), 12)
    append(p, index=2)
    third = await response
    assert [(r.partition_index, bases(r)) for r in rows(third)] == [(2, [0])]
    with pytest.raises(Rejected) as caught:
        await fetch(p, session_epoch=2, **session)
    assert caught.value.code == ErrorCode.INVALID_FETCH_SESSION_EPOCH


@pytest.mark.parametrize("version", [12, 13])
async def test_rights_count_at_each_fetch_of_a_session(version: int) -> None:
    """As in Apache Kafka, a session keeps partitions without read access, and returns the error each time."""

    def summarize(response: FetchResponse) -> list[tuple[UUID, int, list[int]]]:
        rows = [(topic.topic_id, row) for topic in response.responses for row in topic.partitions]
        return [(name, row.error_code, [] if row.error_code else bases(row)) for name, row in rows]

    p = plane(a=1, b=1)
    append(p, "a")
    append(p, "b")
    a, b, refused = topic_id("a"), topic_id("b"), ErrorCode.TOPIC_AUTHORIZATION_FAILED
    p.broker.authorizer = RequestAuthorizer(lambda: p.broker.image, [], otherwise=False, creates_topics=False)
    of_a, of_b = allow(p, "a", "b")
    first = await fetch(p, want("a"), want("b"), session_epoch=0, version=version)
    assert summarize(first) == [(a, 0, [0]), (b, 0, [0])]
    session = {"session_id": first.session_id, "version": version}
    p.publish(RemoveAccessControlEntryRecord(of_a.id))
    assert summarize(await fetch(p, session_epoch=1, **session)) == [(b, 0, [0]), (a, refused, [])]
    began_ms = p.clock.now_ms()
    assert summarize(await fetch(p, want("b", offset=1), session_epoch=2, **session)) == [(a, refused, [])]
    assert p.clock.now_ms() - began_ms == 500, "b may still get something"
    p.publish(RemoveAccessControlEntryRecord(of_b.id))
    assert summarize(await fetch(p, session_epoch=3, **session)) == [(a, refused, []), (b, refused, [])]
    assert p.clock.now_ms() - began_ms == 500, "there is nothing to wait for"
    allow(p, "a", "b")
    assert summarize(await fetch(p, want("b"), session_epoch=4, **session)) == [(a, 0, [0]), (b, 0, [0])]
    p.client.principal = "User:another"
    assert {code for _, code, _ in summarize(await fetch(p, session_epoch=5, **session))} == {refused}


async def test_a_partition_that_joins_a_session_is_authorized() -> None:
    p = plane(a=1, b=1)
    append(p, "b")
    p.broker.authorizer = RequestAuthorizer(lambda: p.broker.image, [], otherwise=False, creates_topics=False)
    allow(p, "a")
    first = await fetch(p, want("a"), session_epoch=0)
    second = await fetch(p, want("b"), session_epoch=1, session_id=first.session_id)
    assert row(second).error_code == ErrorCode.TOPIC_AUTHORIZATION_FAILED


async def test_a_session_costs_no_more_with_an_authorizer() -> None:
    """The right to read a whole session is not checked again until an ACL changes."""

    class Counting(RequestAuthorizer):
        asked = 0

        def can_read_topic(self, *question: Any) -> bool:
            self.asked += 1
            return super().can_read_topic(*question)

    topics = [f"t{number}" for number in range(20)]
    p = plane(**dict.fromkeys(topics, 1))
    p.broker.authorizer = guard = Counting(lambda: p.broker.image, [], otherwise=False, creates_topics=False)
    allow(p, *topics)
    first = await fetch(p, *map(want, topics), session_epoch=0, wait_ms=0)
    for epoch in range(1, 5):
        assert not rows(await fetch(p, session_epoch=epoch, session_id=first.session_id, wait_ms=0))
    assert guard.asked == len(topics)


async def test_a_consumer_cannot_go_on_with_a_followers_session() -> None:
    """It would see records that its own leader does not return."""

    p = plane(a=1)
    first = await fetch(p, want(), session_epoch=0, replica_id=TWO, wait_ms=0)
    with pytest.raises(Rejected, match="FETCH_SESSION_ID_NOT_FOUND"):
        await fetch(p, session_epoch=1, session_id=first.session_id)


async def test_a_topic_that_is_deleted_ends_the_polls_on_it() -> None:
    p = plane(a=1)
    response = p.start(request(want()), 12)
    await asyncio.sleep(0.1)
    p.publish(RemoveTopicRecord(topic_id("a")))
    assert row(await response).error_code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    assert p.clock.now_ms() == 100


async def test_read_committed_ends_at_the_open_transaction_and_names_the_aborted() -> None:
    """KIP-98."""

    p = plane(a=1)
    partition = p.partition("a")
    txn: dict[str, Any] = {"producer_id": 7, "producer_epoch": 0, "transactional": True}
    append(p)
    append(p, base_sequence=0, **txn)
    append(p)
    committed = row(await fetch(p, want(), isolation_level=1))
    assert (committed.last_stable_offset, bases(committed), committed.aborted_transactions) == (1, [0], [])
    assert bases(row(await fetch(p, want()))) == [0, 1, 2]
    response = p.start(request(want(offset=1), isolation_level=1), 12)
    now = p.clock.timestamp_ms()
    marker = batch_of([EndTxn(False, 0)], timestamp_ms=now, producer_id=7, producer_epoch=0, transactional=True)
    partition.append(bytearray(marker), all_replicas=False, origin=AppendOrigin.COORDINATOR)
    answered = row(await response)
    assert (answered.last_stable_offset, bases(answered)) == (4, [1, 2, 3])
    assert answered.aborted_transactions == [AbortedTransaction(7, 1)]
    assert row(await fetch(p, want())).aborted_transactions is None
    assert p.clock.now_ms() == 0
