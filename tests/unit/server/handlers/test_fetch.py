"""Fetch: which records a consumer and a follower get, when, and how many bytes."""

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
from tests.support.server_parts.data_plane import topic_id
from tests.support.server_parts.fetch_requests import append, bases, fetch, only_partition, partitions_of, request, want
from tests.unit.server.handlers.fetch_worlds import allow
from tests.unit.server.handlers.worlds import plane

TWO = NodeId(2)


async def test_available_records_are_returned_at_once() -> None:
    p = plane(a=2)
    append(p, n=3)
    response = await fetch(p, want(), want(index=1))
    assert [(r.partition_index, r.high_watermark, r.last_stable_offset, bases(r)) for r in partitions_of(response)] == [
        (0, 3, 3, [0, 1, 2]),
        (1, 0, 0, []),
    ]
    assert p.clock.now_ms() == 0


class WaitingWorkers:
    """Fake worker threads whose jobs wait until the test runs them."""

    def __init__(self) -> None:
        self.jobs: list[ThreadJob] = []

    def run_in_thread(self, job: ThreadJob, queue: str) -> None:
        self.jobs.append(job)


@pytest.mark.parametrize("is_evicted_again", [False, True])
@pytest.mark.parametrize("wait_ms", [0, 500])
async def test_cold_fetch_loads_in_a_thread_without_blocking_other_fetches(
    wait_ms: int, is_evicted_again: bool
) -> None:
    p = plane(a=1, b=1)
    append(p, "a", n=3)
    p.disk.drop_caches()
    append(p, "b")
    p.logs.workers = threads = WaitingWorkers()
    from_disk = asyncio.ensure_future(fetch(p, want("a", offset=1), wait_ms=wait_ms))
    await asyncio.sleep(1)
    assert bases(only_partition(await fetch(p, want("b")))) == [0]
    assert not from_disk.done()

    for _ in range(LOADS_PER_READ if is_evicted_again else 1):
        job = threads.jobs.pop()
        job.run()
        if is_evicted_again:
            p.disk.drop_caches()
        job.finish()
        await asyncio.sleep(0.01)
    assert not threads.jobs
    assert bases(only_partition(await from_disk)) == [1, 2]


@pytest.mark.parametrize(
    ("isr", "is_synced", "loads"), [((1, 2), False, 0), ((1, 2), True, 1), ((1,), False, 1)], ids=str
)
async def test_fetch_assumes_a_page_cache_hit_only_for_unflushed_records_and_an_isr_follower(
    isr, is_synced, loads
) -> None:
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
    assert bases(only_partition(await response)) == [0, 1]


async def test_topic_deleted_during_a_cold_fetch_gets_unknown_topic_error() -> None:
    p = plane(a=1)
    append(p)
    p.disk.drop_caches()
    workers, p.logs.workers = p.logs.workers, (threads := WaitingWorkers())
    from_disk = asyncio.ensure_future(fetch(p, want()))
    await asyncio.sleep(1)
    p.logs.workers = workers
    p.publish(RemoveTopicRecord(topic_id("a")))
    workers.run_in_thread(*threads.jobs)
    assert only_partition(await from_disk).error_code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION


async def test_fetch_offset_inside_a_batch_returns_the_whole_batch() -> None:
    p = plane(a=1)
    p.partition("a").append(p.batch(b"x", b"y", b"z"), all_replicas=False, origin=AppendOrigin.CLIENT)
    append(p)
    assert bases(only_partition(await fetch(p, want(offset=1)))) == [0, 3]
    assert bases(only_partition(await fetch(p, want(offset=3)))) == [3]


async def test_fetch_returns_the_first_batch_even_if_it_exceeds_max_bytes() -> None:
    """KIP-74."""

    p = plane(a=2)
    append(p, n=3, size=1000)
    append(p, index=1, n=3, size=1000)
    response = await fetch(p, want(max_bytes=1), want(index=1, max_bytes=1))
    assert [bases(r) for r in partitions_of(response)] == [[0], []]
    response = await fetch(p, want(), want(index=1), max_bytes=2500)
    assert [bases(r) for r in partitions_of(response)] == [[0, 1], []]
    response = await fetch(p, want(), want(index=1), max_bytes=0)
    assert [bases(r) for r in partitions_of(response)] == [[0], []]


async def test_oversized_first_batch_is_returned_after_an_empty_partition() -> None:
    p = plane(a=2)
    append(p, index=1, size=1000)
    assert [bases(r) for r in partitions_of(await fetch(p, want(), want(index=1), max_bytes=1))] == [[], [0]]


async def test_broker_fetch_max_bytes_limits_the_response() -> None:
    p = plane(properties={"fetch.max.bytes": "2500"}, a=1)
    append(p, n=5, size=1000)
    assert bases(only_partition(await fetch(p, want()))) == [0, 1]


async def test_waiting_fetch_returns_when_a_record_is_appended() -> None:
    p = plane(a=2)
    response = p.start(request(want(), want(index=1)), 12)
    await asyncio.sleep(0.2)
    append(p, index=1)
    assert [bases(r) for r in partitions_of(await response)] == [[], [0]]
    assert p.clock.now_ms() == 200


async def test_waiting_fetch_returns_empty_after_max_wait_ms() -> None:
    p = plane(a=1)
    assert bases(only_partition(await fetch(p, want(), wait_ms=300))) == []
    assert p.clock.now_ms() == 300
    assert bases(only_partition(await fetch(p, want(), wait_ms=0))) == []
    assert p.clock.now_ms() == 300


async def test_fetch_min_bytes_counts_all_partitions_together() -> None:
    p = plane(a=2)
    size = len(p.batch(b"v" * 10))
    response = p.start(request(want(), want(index=1), min_bytes=3 * size), 12)
    append(p)
    append(p, index=1)
    await asyncio.sleep(0.1)
    assert not response.done()
    append(p)
    assert [bases(r) for r in partitions_of(await response)] == [[0, 1], [0]]
    assert p.clock.now_ms() == 100


async def test_fewer_than_min_bytes_are_returned_at_the_deadline() -> None:
    p = plane(a=1)
    response = p.start(request(want(), min_bytes=1_000_000), 12)
    append(p)
    assert bases(only_partition(await response)) == [0]
    assert p.clock.now_ms() == 500


@pytest.mark.parametrize(
    ("offset", "min_bytes", "returned_offsets", "waited_ms"),
    [
        pytest.param(0, 2500, [0, 1], 0, id="the third batch does not fit"),
        pytest.param(2, 2500, [2, 3], 500, id="the log ends"),
        pytest.param(0, 2501, [0, 1], 500, id="the partition's limit is below the minimum"),
    ],
)
async def test_a_backlog_counts_toward_min_bytes_up_to_the_limit_of_its_partition(
    offset: int, min_bytes: int, returned_offsets: list[int], waited_ms: int
) -> None:
    p = plane(a=1)
    append(p, n=4, size=1000)
    response = await fetch(p, want(offset=offset, max_bytes=2500), min_bytes=min_bytes)
    assert (bases(only_partition(response)), p.clock.now_ms()) == (returned_offsets, waited_ms)


async def test_a_backlog_counts_toward_min_bytes_even_if_none_of_its_batches_fits() -> None:
    p = plane(a=2)
    append(p)
    append(p, index=1, n=2, size=3000)
    response = await fetch(p, want(), want(index=1), min_bytes=2500, max_bytes=2500)
    assert ([bases(r) for r in partitions_of(response)], p.clock.now_ms()) == ([[0], []], 0)


async def test_a_waiting_fetch_needs_only_the_bytes_that_a_backlog_leaves_missing() -> None:
    p = plane(a=2)
    append(p, n=2, size=1000)
    response = p.start(request(want(max_bytes=2000), want(index=1), min_bytes=2050), 12)
    await asyncio.sleep(0.1)
    append(p, index=1)
    assert ([bases(r) for r in partitions_of(await response)], p.clock.now_ms()) == ([[0], [0]], 100)


async def test_a_fetch_does_not_wait_for_min_bytes_at_the_end_of_an_older_segment() -> None:
    p = plane(a=1)
    append(p)
    p.partition("a").log.roll(p.clock.timestamp_ms())
    append(p)
    response = await fetch(p, want(max_bytes=1000), min_bytes=10_000)
    assert (bases(only_partition(response)), p.clock.now_ms()) == ([0], 0)


async def test_fetch_min_bytes_is_capped_at_max_bytes() -> None:
    p = plane(a=1)
    append(p, n=3, size=1000)
    await fetch(p, want(), min_bytes=100_000, max_bytes=1000)
    assert p.clock.now_ms() == 0


async def test_fetch_with_a_partition_error_returns_without_waiting() -> None:
    p = plane(a=1)
    response = await fetch(p, want(), want("b"), want(index=9))
    assert [r.error_code for r in partitions_of(response)] == [
        0,
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ]
    assert p.clock.now_ms() == 0


async def test_fenced_leader_epoch_response_has_the_leader_endpoint() -> None:
    """KIP-951."""

    p = plane(a=1)
    p.publish(p.registration("a", 0, epoch=5, partition_epoch=1))
    response = await fetch(p, want(current_leader_epoch=4), version=16)
    assert only_partition(response).error_code == ErrorCode.FENCED_LEADER_EPOCH
    assert response.node_endpoints == [NodeEndpoint(1, "host1", 9092, "")]


async def test_fetch_with_a_future_leader_epoch_gets_unknown_leader_epoch() -> None:
    p = plane(a=1)
    assert only_partition(await fetch(p, want(current_leader_epoch=1))).error_code == ErrorCode.UNKNOWN_LEADER_EPOCH
    assert only_partition(await fetch(p, want(current_leader_epoch=0), wait_ms=0)).error_code == 0


@pytest.mark.parametrize(("offset", "code"), [(-1, 1), (1, 1), (2, 0), (5, 0), (6, 1)])
async def test_fetch_outside_the_log_gets_offset_out_of_range(offset: int, code: int) -> None:
    p = plane(a=1)
    append(p, n=5)
    p.partition("a").delete_records(2)
    result = only_partition(await fetch(p, want(offset=offset), wait_ms=0))
    assert result.error_code == code
    if not code:
        assert (result.high_watermark, result.log_start_offset) == (5, 2)


async def test_consumer_fetch_stops_at_the_high_watermark() -> None:
    p = plane(a=1)
    p.publish(p.registration("a", 0, epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
    append(p, n=5)
    assert bases(only_partition(await fetch(p, want(), wait_ms=0))) == []
    p.partition("a").follower_fetched(TWO, 3)
    assert bases(only_partition(await fetch(p, want(), wait_ms=0))) == [0, 1, 2]
    assert bases(only_partition(await fetch(p, want(offset=4), wait_ms=0))) == [], "committed or not, it exists"
    response = p.start(request(want(offset=3)), 12)
    p.partition("a").follower_fetched(TWO, 4)
    assert bases(only_partition(await response)) == [3]


@pytest.mark.parametrize("version", [11, 15])
async def test_follower_fetch_reads_to_log_end_and_advances_the_high_watermark(version: int) -> None:
    """KIP-903: version 15 has the replica id in a separate ReplicaState struct."""

    p = plane(a=1)
    p.publish(p.registration("a", 0, epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
    append(p, n=5)
    us: dict[str, Any] = {"replica_state": ReplicaState(2, 1)} if version == 15 else {"replica_id": 2}
    result = only_partition(await fetch(p, want(), version=version, **us))
    assert (bases(result), result.high_watermark) == ([0, 1, 2, 3, 4], 0)
    result = only_partition(await fetch(p, want(offset=5), version=version, wait_ms=0, **us))
    assert (bases(result), result.high_watermark) == ([], 5)


async def test_a_follower_is_woken_by_an_append_that_is_not_committed() -> None:
    p = plane(a=1)
    p.publish(p.registration("a", 0, epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
    response = p.start(request(want(), replica_id=2), 11)
    append(p)
    assert bases(only_partition(await response)) == [0]
    assert (p.clock.now_ms(), p.partition("a").hw) == (0, 0)


async def test_fetch_from_a_diverged_log_returns_the_diverging_epoch() -> None:
    """KIP-595."""

    p = plane(a=1)
    append(p, n=2)
    p.publish(p.registration("a", 0, epoch=3, partition_epoch=1))
    append(p, n=2)
    for epoch, offset, expected in ((0, 3, (0, 2)), (2, 2, (0, 2)), (3, 5, (3, 4))):
        result = only_partition(await fetch(p, want(offset=offset, last_fetched_epoch=epoch)))
        assert (result.error_code, result.diverging_epoch) == (0, EpochEndOffset(*expected))
        assert bases(result) == []
    result = only_partition(await fetch(p, want(offset=2, last_fetched_epoch=0)))
    assert (result.diverging_epoch, bases(result)) == (EpochEndOffset(), [2, 3])
    result = only_partition(await fetch(p, want(offset=4, last_fetched_epoch=4)))
    assert result.error_code == ErrorCode.OFFSET_OUT_OF_RANGE
    assert p.clock.now_ms() == 0


async def test_fetch_by_unknown_topic_id_gets_unknown_topic_id() -> None:
    p = plane(a=1)
    append(p)
    known, unknown, none = want(), want("b"), want()
    known.topic = unknown.topic = ""
    none.topic_id = ZERO_UUID
    response = await fetch(p, known, unknown, none, version=13)
    assert [(topic.topic_id, topic.partitions[0].error_code) for topic in response.responses] == [
        (topic_id("a"), 0),
        (topic_id("b"), ErrorCode.UNKNOWN_TOPIC_ID),
        (ZERO_UUID, ErrorCode.UNKNOWN_TOPIC_ID),
    ]


async def test_incremental_fetch_session_returns_only_changed_partitions() -> None:
    """KIP-227."""

    p = plane(a=3)
    append(p)
    first = await fetch(p, want(), want(index=1), want(index=2), session_epoch=0)
    assert (first.session_id > 0, len(partitions_of(first))) == (True, 3)
    session = {"session_id": first.session_id}
    second = await fetch(p, want(offset=1), session_epoch=1, wait_ms=100, **session)
    assert (second.session_id, partitions_of(second)) == (first.session_id, [])
    assert p.clock.now_ms() == 100
    response = p.start(request(session_epoch=2, **session), 12)
    append(p, index=2)
    third = await response
    assert [(r.partition_index, bases(r)) for r in partitions_of(third)] == [(2, [0])]
    with pytest.raises(Rejected) as caught:
        await fetch(p, session_epoch=2, **session)
    assert caught.value.code == ErrorCode.INVALID_FETCH_SESSION_EPOCH


@pytest.mark.parametrize("version", [12, 13])
async def test_acl_changes_apply_to_each_fetch_of_a_session(version: int) -> None:
    """As in Apache Kafka, a session keeps partitions without read access, and returns the error each time."""

    def summarize(response: FetchResponse) -> list[tuple[UUID, int, list[int]]]:
        partitions = [(topic.topic_id, partition) for topic in response.responses for partition in topic.partitions]
        return [
            (name, partition.error_code, [] if partition.error_code else bases(partition))
            for name, partition in partitions
        ]

    p = plane(a=1, b=1)
    append(p, "a")
    append(p, "b")
    a, b, rejected = topic_id("a"), topic_id("b"), ErrorCode.TOPIC_AUTHORIZATION_FAILED
    p.broker.authorizer = RequestAuthorizer(lambda: p.broker.image, [], otherwise=False, creates_topics=False)
    of_a, of_b = allow(p, "a", "b")
    first = await fetch(p, want("a"), want("b"), session_epoch=0, version=version)
    assert summarize(first) == [(a, 0, [0]), (b, 0, [0])]
    session = {"session_id": first.session_id, "version": version}
    p.publish(RemoveAccessControlEntryRecord(of_a.id))
    assert summarize(await fetch(p, session_epoch=1, **session)) == [(b, 0, [0]), (a, rejected, [])]
    began_ms = p.clock.now_ms()
    assert summarize(await fetch(p, want("b", offset=1), session_epoch=2, **session)) == [(a, rejected, [])]
    assert p.clock.now_ms() - began_ms == 500, "b may still get something"
    p.publish(RemoveAccessControlEntryRecord(of_b.id))
    assert summarize(await fetch(p, session_epoch=3, **session)) == [(a, rejected, []), (b, rejected, [])]
    assert p.clock.now_ms() - began_ms == 500, "there is nothing to wait for"
    allow(p, "a", "b")
    assert summarize(await fetch(p, want("b"), session_epoch=4, **session)) == [(a, 0, [0]), (b, 0, [0])]
    p.client.principal = "User:another"
    assert {code for _, code, _ in summarize(await fetch(p, session_epoch=5, **session))} == {rejected}


async def test_a_partition_that_joins_a_session_is_authorized() -> None:
    p = plane(a=1, b=1)
    append(p, "b")
    p.broker.authorizer = RequestAuthorizer(lambda: p.broker.image, [], otherwise=False, creates_topics=False)
    allow(p, "a")
    first = await fetch(p, want("a"), session_epoch=0)
    second = await fetch(p, want("b"), session_epoch=1, session_id=first.session_id)
    assert only_partition(second).error_code == ErrorCode.TOPIC_AUTHORIZATION_FAILED


async def test_fetch_session_authorizes_each_topic_only_once() -> None:
    """Read permission for the topics of a session is not checked again until an ACL changes."""

    class Counting(RequestAuthorizer):
        check_count = 0

        def can_read_topic(self, *args: Any) -> bool:
            self.check_count += 1
            return super().can_read_topic(*args)

    topics = [f"t{number}" for number in range(20)]
    p = plane(**dict.fromkeys(topics, 1))
    p.broker.authorizer = guard = Counting(lambda: p.broker.image, [], otherwise=False, creates_topics=False)
    allow(p, *topics)
    first = await fetch(p, *map(want, topics), session_epoch=0, wait_ms=0)
    for epoch in range(1, 5):
        assert not partitions_of(await fetch(p, session_epoch=epoch, session_id=first.session_id, wait_ms=0))
    assert guard.check_count == len(topics)


async def test_consumer_cannot_continue_the_fetch_session_of_a_follower() -> None:
    """The consumer would see records that a consumer's fetch must not return."""

    p = plane(a=1)
    first = await fetch(p, want(), session_epoch=0, replica_id=TWO, wait_ms=0)
    with pytest.raises(Rejected, match="FETCH_SESSION_ID_NOT_FOUND"):
        await fetch(p, session_epoch=1, session_id=first.session_id)


async def test_deleting_a_topic_ends_fetches_that_wait_on_it() -> None:
    p = plane(a=1)
    response = p.start(request(want()), 12)
    await asyncio.sleep(0.1)
    p.publish(RemoveTopicRecord(topic_id("a")))
    assert only_partition(await response).error_code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    assert p.clock.now_ms() == 100


async def test_read_committed_fetch_stops_at_lso_and_lists_aborted_transactions() -> None:
    """KIP-98."""

    p = plane(a=1)
    partition = p.partition("a")
    txn: dict[str, Any] = {"producer_id": 7, "producer_epoch": 0, "transactional": True}
    append(p)
    append(p, base_sequence=0, **txn)
    append(p)
    committed = only_partition(await fetch(p, want(), isolation_level=1))
    assert (committed.last_stable_offset, bases(committed), committed.aborted_transactions) == (1, [0], [])
    assert bases(only_partition(await fetch(p, want()))) == [0, 1, 2]
    response = p.start(request(want(offset=1), isolation_level=1), 12)
    now = p.clock.timestamp_ms()
    marker = batch_of([EndTxn(False, 0)], timestamp_ms=now, producer_id=7, producer_epoch=0, transactional=True)
    partition.append(bytearray(marker), all_replicas=False, origin=AppendOrigin.COORDINATOR)
    result = only_partition(await response)
    assert (result.last_stable_offset, bases(result)) == (4, [1, 2, 3])
    assert result.aborted_transactions == [AbortedTransaction(7, 1)]
    assert only_partition(await fetch(p, want())).aborted_transactions is None
    assert p.clock.now_ms() == 0
