"""Fetch: the session of a follower, most of whose partitions are idle."""

import asyncio
from typing import Any

from kcli_protocol import api
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.frames import RequestHeader, request_frame
from kcli_protocol.messages.fetch import FetchRequest, FetchResponse, FetchTopic, PartitionData, ReplicaState
from kcli_server.broker.requests.fetch_reader import WATERMARK_DELAY_MS
from kcli_server.metadata.metadata_records import RemoveTopicRecord
from kcli_server.net.service import AfterWrite
from tests.support.server_parts.data_plane import topic_id
from tests.support.server_parts.fetch_requests import append, bases, fetch, partitions_of, request, want
from tests.unit.server.handlers.worlds import plane, serve_frame


async def test_idle_follower_session_sees_appends_deletions_and_leader_changes() -> None:
    """Partitions that a follower has seen are not read again until they change."""

    p = plane(a=2)
    for index in (0, 1):
        p.publish(p.registration("a", index, epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
    follower: dict[str, Any] = {"replica_state": ReplicaState(2, -1)}
    first = await fetch(p, want(), want(index=1), session_epoch=0, version=16, wait_ms=100, **follower)
    session, epoch = {"session_id": first.session_id, **follower}, 0

    def following(*topics: FetchTopic) -> FetchRequest:
        nonlocal epoch
        epoch += 1
        return request(*topics, session_epoch=epoch, wait_ms=100, **session)

    async def fetch_rows(*topics: FetchTopic) -> list[PartitionData]:
        return partitions_of(await p.call(following(*topics), 16))

    for _ in range(3):
        assert await fetch_rows() == []
    response = p.start(following(), 16)
    append(p)
    assert [bases(partition) for partition in partitions_of(await response)] == [[0]]
    assert p.partition("a").hw == 0
    assert [result.high_watermark for result in await fetch_rows(want(offset=1))] == [1]
    assert await fetch_rows() == []
    response = p.start(following(), 16)
    p.partition("a").delete_records(1)
    assert [partition.log_start_offset for partition in partitions_of(await response)] == [1]
    p.publish(p.registration("a", 1, leader=2, epoch=2, replicas=(1, 2), isr=(1, 2), partition_epoch=2))
    assert [(r.partition_index, r.error_code) for r in await fetch_rows()] == [(1, ErrorCode.NOT_LEADER_OR_FOLLOWER)]
    p.publish(RemoveTopicRecord(topic_id("a")))
    assert [result.error_code for result in await fetch_rows()] == [ErrorCode.UNKNOWN_TOPIC_ID] * 2


async def test_long_idle_follower_does_not_count_as_lagging_after_an_append() -> None:
    p = plane(a=1)
    p.publish(p.registration("a", 0, epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
    follower: dict[str, Any] = {"replica_state": ReplicaState(2, -1), "version": 16, "wait_ms": 20_000}
    first = await fetch(p, want(), session_epoch=0, **follower)
    for epoch in (1, 2, 3):
        await fetch(p, session_id=first.session_id, session_epoch=epoch, **follower)
    append(p)
    leader = p.partition("a").leader
    assert leader is not None
    assert leader.ticked(p.clock.now_ms()) == ()
    assert p.clock.now_ms() >= 60_000


async def test_incremental_follower_fetch_returns_a_requested_partition_without_new_records() -> None:
    """The first check finds nothing new; the second one, after the wait, must not treat the partition as idle."""

    p = plane(a=1)
    p.publish(p.registration("a", 0, epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
    follower: dict[str, Any] = {"replica_state": ReplicaState(2, -1), "version": 16, "wait_ms": 100}
    first = await fetch(p, want(), session_epoch=0, **follower)
    session = {"session_id": first.session_id, **follower}
    listed = partitions_of(await fetch(p, want(), session_epoch=1, **session))
    assert [(result.partition_index, result.high_watermark) for result in listed] == [(0, 0)]
    assert partitions_of(await fetch(p, session_epoch=2, **session)) == []


async def test_follower_gets_new_high_watermark_with_records_or_after_a_delay() -> None:
    p = plane(a=1)
    p.publish(p.registration("a", 0, epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
    follower: dict[str, Any] = {"replica_state": ReplicaState(2, -1), "wait_ms": 100}
    first = await fetch(p, want(), session_epoch=0, version=16, **follower)

    def holding(offset: int) -> Any:
        """Fetch from `offset` on."""
        partition = want(offset=offset, current_leader_epoch=1, last_fetched_epoch=1)
        fetch_request = request(partition, session_id=first.session_id, session_epoch=1 + offset, **follower)
        return p.start(fetch_request, 16)

    async def summarize(pending: Any) -> list[tuple[list[int], int, int]]:
        started_ms = p.clock.now_ms()
        response = pending if isinstance(pending, FetchResponse) else await pending
        return [
            (bases(partition), partition.high_watermark, p.clock.now_ms() - started_ms)
            for partition in partitions_of(response)
        ]

    append(p)
    assert await summarize(holding(0)) == [([0], 0, 0)]
    waits = holding(1)
    assert p.partition("a").hw == 1, "the leader knows at once"
    append(p)
    assert await summarize(waits) == [([1], 1, 0)]
    assert await summarize(holding(2)) == [([], 2, WATERMARK_DELAY_MS)]


async def test_fast_path_for_repeated_follower_fetches_returns_identical_bytes() -> None:
    """For comparison each request is decoded on a new connection."""

    p, oracle = plane(a=1), plane(a=1)
    follower: dict[str, Any] = {"replica_state": ReplicaState(2, -1), "wait_ms": 100}
    sessions = []
    for broker in (p, oracle):
        broker.publish(broker.registration("a", 0, epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
        first = await fetch(broker, want(), session_epoch=0, version=16, **follower)
        sessions.append(first.session_id)
    assert sessions[0] == sessions[1]
    service, offset = p.connect(), 0
    # When a record is appended, and how many ms the fetch then takes.
    steps = {"before": 0, "while it waits": 1, "never": WATERMARK_DELAY_MS}
    for epoch, comes in enumerate([*["before"] * 4, "while it waits", "never", "while it waits", "before"], 1):
        partition = want(offset=offset, current_leader_epoch=1, last_fetched_epoch=1 if offset else -1)
        fetch_request = request(partition, session_id=sessions[0], session_epoch=epoch, **follower)
        header = RequestHeader(ApiKey.FETCH, 16, epoch, "a-follower")
        frame = memoryview(request_frame(header, api.encode_request(ApiKey.FETCH, 16, fetch_request))[4:])
        if comes == "before":
            append(p)
            append(oracle)
        started_ms = p.clock.now_ms()
        responses = [
            asyncio.ensure_future(_whole(serve_frame(serves, frame))) for serves in (service, oracle.connect())
        ]
        await asyncio.sleep(0.001 if comes == "while it waits" else 0)
        if comes == "while it waits":
            append(p)
            append(oracle)
        assert await responses[0] == await responses[1]
        assert p.clock.now_ms() - started_ms == steps[comes]
        assert (p.partition("a").hw, oracle.partition("a").hw) == (offset, offset)
        offset += comes != "never"


async def _whole(response: Any) -> bytes:
    response = response.settle() if isinstance(response, AfterWrite) else response
    return b"".join(map(bytes, response if isinstance(response, list) else await response))


async def test_waiting_follower_fetch_gets_no_records_after_leadership_is_lost() -> None:
    p = plane(a=1)
    follower: dict[str, Any] = {"replica_state": ReplicaState(2, -1), "wait_ms": 100}
    p.publish(p.registration("a", 0, epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
    first = await fetch(p, want(), session_epoch=0, version=16, **follower)
    service, responses = p.connect(), []
    for epoch in range(1, 6):
        if epoch < 5:
            append(p)
        partition = want(offset=epoch - 1, current_leader_epoch=1, last_fetched_epoch=1)
        fetch_request = request(partition, session_id=first.session_id, session_epoch=epoch, **follower)
        frame = request_frame(
            RequestHeader(ApiKey.FETCH, 16, 1, "a-follower"), api.encode_request(ApiKey.FETCH, 16, fetch_request)
        )
        responses.append(serve_frame(service, frame[4:]))
    waits = responses[-1]
    assert isinstance(waits, AfterWrite)
    p.publish(p.registration("a", 0, leader=2, epoch=2, replicas=(1, 2), isr=(1, 2), partition_epoch=2))
    whole = await _whole(waits)
    assert api.decode_response(ApiKey.FETCH, 16, whole, 9) == FetchResponse(session_id=first.session_id)
