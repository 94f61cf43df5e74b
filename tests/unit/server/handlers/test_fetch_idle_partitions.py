"""Idle partitions of a consumer's fetch session are not read, until an event that changes their result wakes them."""

import asyncio
import errno
from dataclasses import replace
from random import Random

import pytest

from kcli_protocol.errors import ErrorCode
from kcli_protocol.records.control import EndTxn, batch_of
from kcli_server.authorization.request_authorizer import RequestAuthorizer
from kcli_server.handlers.fetch import PARTITIONS_PER_TURN, handle
from kcli_server.log.partition_log import AppendOrigin
from kcli_server.metadata.metadata_records import RemoveAccessControlEntryRecord, RemoveTopicRecord
from kcli_server.model.configs.broker_replication import LEADER_SELECTOR
from tests.support.server_parts.data_plane import topic_id
from tests.support.server_parts.fetch_requests import append, bases, fetch, only_partition, partitions_of, request, want
from tests.support.thorough import seeds
from tests.unit.server.handlers.fetch_worlds import TWO, allow, feed, follows, leads, rack_aware
from tests.unit.server.handlers.worlds import plane

TRANSACTION = {"producer_id": 7, "producer_epoch": 0, "transactional": True}


class Consumer:
    """A client with a fetch session. `fields` are set in all its requests."""

    def __init__(self, p, **fields):
        self.plane = p
        self.fields = fields
        self.session_id = 0
        self.epoch = 0

    async def fetch(self, *topics, **fields):
        session = {"session_id": self.session_id, "session_epoch": self.epoch}
        self.epoch += 1
        response = await fetch(self.plane, *topics, **session, **self.fields | fields)
        self.session_id = response.session_id
        return response

    async def rest(self, *topics):
        """Fetch these partitions until the session treats all of them as idle."""
        await self.fetch(*topics, wait_ms=0)
        assert partitions_of(await self.fetch(wait_ms=0)) == []
        assert self.awake == 0
        return self

    async def waiting_fetch(self):
        response = asyncio.ensure_future(self.fetch())
        await asyncio.sleep(0.1)
        assert not response.done()
        return response

    @property
    def awake(self):
        return len(self.plane.broker.fetch_sessions.find(self.session_id).awake)


def replicated():
    p = plane(a=1)
    p.publish(p.registration("a", epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
    return p


def commit_transaction(p, index=0):
    marker = batch_of([EndTxn(True, 0)], timestamp_ms=p.clock.timestamp_ms(), **TRANSACTION)
    p.partition("a", index).append(bytearray(marker), all_replicas=False, origin=AppendOrigin.COORDINATOR)


def with_acls(p, *topics):
    p.broker.authorizer = RequestAuthorizer(lambda: p.broker.image, [], otherwise=False, creates_topics=False)
    return allow(p, *topics)


async def test_a_fetch_reads_only_the_partition_that_got_records():
    p = plane(a=50)
    consumer = await Consumer(p).rest(*(want(index=index) for index in range(50)))
    metrics = p.partition("a").metrics
    reads_before = metrics.fetches
    response = await consumer.waiting_fetch()
    append(p, index=7)
    records = only_partition(await response)
    assert (records.partition_index, bases(records), p.clock.now_ms()) == (7, [0], 100)
    assert metrics.fetches - reads_before == 1


async def test_fetch_waits_max_wait_ms_if_all_session_partitions_are_idle():
    p = plane(a=1)
    consumer = await Consumer(p).rest(want())
    assert (partitions_of(await consumer.fetch()), p.clock.now_ms()) == ([], 500)


async def test_each_high_watermark_advance_completes_a_waiting_fetch():
    p = replicated()
    append(p, n=2)
    consumer = await Consumer(p).rest(want())
    for offset in (0, 1):
        response = await consumer.waiting_fetch()
        committed_ms = p.clock.now_ms()
        p.partition("a").follower_fetched(TWO, offset + 1)
        assert (bases(only_partition(await response)), p.clock.now_ms()) == ([offset], committed_ms)
        await consumer.rest(want(offset=offset + 1))


async def test_transaction_commit_wakes_a_read_committed_fetch():
    p = plane(a=1)
    append(p, base_sequence=0, **TRANSACTION)
    consumer = await Consumer(p, isolation_level=1).rest(want())
    response = await consumer.waiting_fetch()
    commit_transaction(p)
    records = only_partition(await response)
    assert (records.last_stable_offset, bases(records), p.clock.now_ms()) == (2, [0, 1], 100)


async def test_changed_isolation_level_wakes_an_idle_fetch_partition():
    p = plane(a=1)
    append(p, base_sequence=0, **TRANSACTION)
    consumer = await Consumer(p, isolation_level=1).rest(want())
    assert bases(only_partition(await consumer.fetch(isolation_level=0))) == [0]


async def test_delete_records_wakes_an_idle_fetch_partition():
    p = plane(a=1)
    append(p, n=2)
    consumer = await Consumer(p).rest(want(offset=2))
    p.partition("a").delete_records(1)
    assert only_partition(await consumer.fetch()).log_start_offset == 1


async def test_retention_wakes_an_idle_fetch_partition():
    p = plane()
    p.create("a", retention_ms="1000")
    append(p, n=2)
    consumer = await Consumer(p).rest(want(offset=2))
    log = p.partition("a").log
    for _ in range(3):
        await asyncio.sleep(1)
        log.flush()
        log.tick(p.clock.now_ms(), p.clock.timestamp_ms(), hw=2)
    assert only_partition(await consumer.fetch()).log_start_offset == 2


@pytest.mark.parametrize(
    ("change", "code"),
    [
        (lambda p: p.registration("a", epoch=1, partition_epoch=1), ErrorCode.FENCED_LEADER_EPOCH),
        (
            lambda p: p.registration("a", leader=2, epoch=1, replicas=(2,), isr=(2,), partition_epoch=1),
            ErrorCode.NOT_LEADER_OR_FOLLOWER,
        ),
        (lambda p: RemoveTopicRecord(topic_id("a")), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION),
    ],
    ids=["new leader epoch", "moved away", "deleted"],
)
async def test_metadata_change_completes_a_waiting_fetch_with_an_error(change, code):
    p = plane(a=1)
    consumer = await Consumer(p).rest(want(current_leader_epoch=0))
    response = await consumer.waiting_fetch()
    p.publish(change(p))
    assert (only_partition(await response).error_code, p.clock.now_ms()) == (code, 100)


async def test_offline_log_dir_wakes_an_idle_fetch_partition():
    p = plane(a=1)
    consumer = await Consumer(p).rest(want())
    p.logs.dir_of(p.partition("a").log).fail(OSError(errno.EIO, "Input/output error"))
    assert only_partition(await consumer.fetch()).error_code == ErrorCode.KAFKA_STORAGE_ERROR


async def test_changed_fetch_offset_wakes_an_idle_fetch_partition():
    p = plane(a=1)
    append(p, n=2)
    consumer = await Consumer(p).rest(want(offset=2))
    assert bases(only_partition(await consumer.fetch(want(offset=1)))) == [1]


async def test_removed_acl_stops_records_of_an_idle_fetch_partition():
    p = plane(a=1, b=1)
    of_a, _ = with_acls(p, "a", "b")
    consumer = await Consumer(p).rest(want("a"), want("b"))
    p.publish(RemoveAccessControlEntryRecord(of_a.id))
    response = await consumer.waiting_fetch()
    append(p, "a")
    append(p, "b")
    results = [(topic.topic, topic.partitions[0].error_code) for topic in (await response).responses]
    assert results == [("b", 0), ("a", ErrorCode.TOPIC_AUTHORIZATION_FAILED)]


async def test_waiting_fetch_omits_a_partition_that_a_later_fetch_added_to_its_session():
    p = plane(a=1, b=1)
    append(p, "b")
    with_acls(p, "a")
    consumer = await Consumer(p).rest(want("a"))
    overtaken = await consumer.waiting_fetch()
    assert only_partition(await consumer.fetch(want("b"), wait_ms=0)).error_code == ErrorCode.TOPIC_AUTHORIZATION_FAILED
    append(p, "a")
    assert "b" not in [topic.topic for topic in (await overtaken).responses]


async def test_records_that_a_quota_has_withheld_are_sent_later():
    class UsedUpQuota:
        max_fetch_bytes = 1 << 20

        def record_fetched(self, size, now_ms):
            return 250

    p = plane(a=1)
    consumer = await Consumer(p).rest(want())
    append(p)
    context = replace(p.context(12), meter=UsedUpQuota())
    throttled = handle(p.broker, context, request(session_id=consumer.session_id, session_epoch=consumer.epoch))
    consumer.epoch += 1
    assert (throttled.throttle_time_ms, partitions_of(throttled)) == (250, [])
    assert bases(only_partition(await consumer.fetch())) == [0]


async def test_preferred_read_replica_is_returned_once_it_has_the_fetch_offset():
    p = leads(rack_aware())
    append(p)
    consumer = Consumer(p, rack_id="west", wait_ms=0)
    await consumer.fetch(want(offset=3))
    assert partitions_of(await consumer.fetch()) == []
    p.partition("a").follower_fetched(TWO, 3, 0)
    assert only_partition(await consumer.fetch()).preferred_read_replica == 2


@pytest.mark.parametrize("selector", [None, LEADER_SELECTOR])
async def test_fetch_session_partition_can_idle_despite_a_rack_id_without_a_rack_selector(selector):
    consumer = await Consumer(leads(rack_aware(selector)), rack_id="west").rest(want(offset=2))
    assert consumer.awake == 0


async def test_changed_rack_id_wakes_an_idle_fetch_partition():
    consumer = await Consumer(leads(rack_aware()), rack_id="east").rest(want(offset=2))
    assert only_partition(await consumer.fetch(rack_id="west")).preferred_read_replica == 2


async def test_high_watermark_and_truncation_wake_idle_partitions_on_a_follower():
    p = follows(rack_aware())
    consumer = await Consumer(p, rack_id="east").rest(want(offset=2))
    response = await consumer.waiting_fetch()
    feed(p, b"z", hw=3)
    assert (bases(only_partition(await response)), p.clock.now_ms()) == ([2], 100)
    await consumer.rest(want(offset=3))
    p.partition("a").log.truncate_to(2)
    assert only_partition(await consumer.fetch()).error_code == ErrorCode.OFFSET_OUT_OF_RANGE


async def test_append_between_loop_turns_of_a_large_fetch_is_noticed():
    count = PARTITIONS_PER_TURN + 1
    p = plane(a=count)
    await p.broker.replica_manager.wait_until_applied()
    consumer = Consumer(p)
    await consumer.fetch(*(want(index=index) for index in range(count)), wait_ms=0)
    response = asyncio.ensure_future(consumer.fetch())
    while consumer.awake == count:
        await p.broker.loop_turns.next_turn()
    assert consumer.awake == 1
    append(p)
    assert bases(only_partition(await response)) == [0]
    assert p.clock.now_ms() < 500


async def test_closed_fetch_session_is_unregistered_from_its_partitions():
    p = plane(a=1)
    consumer = await Consumer(p).rest(want())
    overtaken = await consumer.waiting_fetch()
    await fetch(p, session_id=consumer.session_id, session_epoch=-1)
    await overtaken
    assert (p.partition("a").idle_readers, p.partition("a").polls) == ({}, {})


@pytest.mark.parametrize("isolation_level", [0, 1])
@pytest.mark.parametrize("seed", seeds(4, thorough=50))
async def test_fetch_session_state_matches_a_sessionless_fetch(seed, isolation_level):
    def summarize(result):
        offsets = result.high_watermark, result.last_stable_offset, result.log_start_offset
        return result.error_code, offsets, bases(result)

    rng, indexes = Random(seed), range(4)
    p = plane(a=len(indexes))
    p.publish(
        *(p.registration("a", index, epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1) for index in indexes)
    )
    consumer = Consumer(p, isolation_level=isolation_level, wait_ms=0)
    wants = {index: want(index=index) for index in indexes}
    changed, known = dict(wants), {}
    for step in range(2, 150):
        for result in partitions_of(await consumer.fetch(*changed.values())):
            known[result.partition_index] = summarize(result)
        expected = partitions_of(await fetch(p, *wants.values(), session_epoch=-1, **consumer.fields))
        assert known == {result.partition_index: summarize(result) for result in expected}
        known = {index: (code, offsets, []) for index, (code, offsets, _) in known.items()}
        index, changed = rng.choice(indexes), {}
        partition = p.partition("a", index)
        match rng.choice(["append", "transaction", "commit", "replicate", "delete", "elect", "seek", "read", "read"]):
            case "append":
                append(p, index=index)
            case "transaction":
                append(p, index=index, base_sequence=0, **TRANSACTION)
            case "commit":
                commit_transaction(p, index)
            case "replicate":
                partition.follower_fetched(TWO, rng.randint(partition.hw, partition.leo))
            case "delete":
                partition.delete_records(rng.randint(0, partition.hw))
            case "elect":
                p.publish(p.registration("a", index, epoch=step, replicas=(1, 2), isr=(1, 2), partition_epoch=step))
            case "seek":
                changed[index] = want(index=index, offset=rng.randint(0, partition.leo + 1))
            case "read":
                changed[index] = want(index=index, offset=partition.lso if isolation_level else partition.hw)
        wants |= changed
