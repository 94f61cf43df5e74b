"""Fetch from the closest replica. Source: KIP-392."""

import asyncio
from typing import Any

import pytest

from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.fetch import (
    FetchPartition,
    FetchRequest,
    FetchResponse,
    FetchTopic,
    LeaderIdAndEpoch,
    PartitionData,
)
from kcli_server.log.partition_log import AppendOrigin
from tests.support.server_parts.data_plane import topic_id
from tests.unit.server.handlers.fetch_worlds import feed, follows, leads, rack_aware
from tests.unit.server.handlers.worlds import plane


def fetch_request(offset: int = 0, rack: str = "west", wait_ms: int = 0, **fields: Any) -> FetchRequest:
    want = FetchPartition(0, fetch_offset=offset, partition_max_bytes=1 << 20, **fields)
    return FetchRequest(topics=[FetchTopic("a", topic_id("a"), [want])], min_bytes=1, max_wait_ms=wait_ms, rack_id=rack)


def only_partition(response: FetchResponse) -> PartitionData:
    return response.responses[0].partitions[0]


def summarize(response: FetchResponse) -> tuple[int, int, int, int]:
    """Return the error code, preferred read replica, high watermark and size of the records."""
    partition = only_partition(response)
    return (
        partition.error_code,
        partition.preferred_read_replica,
        partition.high_watermark,
        len(partition.records or b""),
    )


async def test_leader_redirects_consumer_to_the_replica_in_its_rack_at_once() -> None:
    p = leads(rack_aware())
    assert summarize(await p.call(fetch_request(wait_ms=500), 11)) == (0, 2, 2, 0)
    assert summarize(await p.call(fetch_request(2, wait_ms=500), 18)) == (0, 2, 2, 0)
    assert p.clock.now_ms() == 0


@pytest.mark.parametrize(
    ("version", "rack", "offset"), [(10, "west", 0), (11, "", 0), (11, "east", 0), (11, "north", 0)]
)
async def test_leader_serves_the_fetch_if_no_follower_matches_the_rack(version: int, rack: str, offset: int) -> None:
    p = leads(rack_aware())
    code, preferred, _, size = summarize(await p.call(fetch_request(offset, rack), version))
    assert (code, preferred) == (0, -1)
    assert size > 0


async def test_no_preferred_read_replica_without_a_replica_selector() -> None:
    assert summarize(await leads(rack_aware(None)).call(fetch_request(), 11))[1] == -1


async def test_replica_without_the_fetch_offset_is_not_preferred() -> None:
    p = leads(rack_aware())
    p.partition("a").append(p.batch(b"z"), all_replicas=False, origin=AppendOrigin.COORDINATOR)
    assert summarize(await p.call(fetch_request(3), 11))[1] == -1
    assert summarize(await p.call(fetch_request(2), 11))[1] == 2


async def test_leader_epoch_is_validated_before_selecting_a_read_replica() -> None:
    p = leads(rack_aware())
    assert summarize(await p.call(fetch_request(current_leader_epoch=0), 11))[0] == ErrorCode.FENCED_LEADER_EPOCH
    assert summarize(await p.call(fetch_request(current_leader_epoch=2), 11))[0] == ErrorCode.UNKNOWN_LEADER_EPOCH
    q = follows(rack_aware())
    assert summarize(await q.call(fetch_request(current_leader_epoch=0), 11))[0] == ErrorCode.FENCED_LEADER_EPOCH
    assert summarize(await q.call(fetch_request(current_leader_epoch=2), 11))[0] == ErrorCode.UNKNOWN_LEADER_EPOCH
    assert summarize(await q.call(fetch_request(current_leader_epoch=1), 11))[0] == 0


@pytest.mark.parametrize("rack", ["", "east", "west"])
async def test_follower_serves_consumers_up_to_its_high_watermark(rack: str) -> None:
    p = follows(rack_aware())
    code, preferred, hw, size = summarize(await p.call(fetch_request(rack=rack), 11))
    assert (code, preferred, hw) == (0, -1, 2)
    feed(p, b"not yet committed", hw=2)
    assert summarize(await p.call(fetch_request(rack=rack), 11)) == (0, -1, 2, size)


@pytest.mark.parametrize("version", [4, 12])
async def test_follower_serves_fetches_with_the_debugging_replica_id(version: int) -> None:
    """kafka-replica-verification.sh sends replica id -2 and no rack."""

    request = fetch_request(rack="")
    request.replica_id = -2
    code, _, hw, size = summarize(await follows(rack_aware(None)).call(request, version))
    assert (code, hw, size > 0) == (0, 2, True)


async def test_a_consumer_waits_at_a_follower_for_the_high_watermark() -> None:
    """The offset comes from the leader, which knows a higher high watermark.

    This follower has the record, but does not know that the record is committed.
    """

    p = follows(rack_aware(), hw=0)
    pending = p.start(fetch_request(0, wait_ms=500), 11)
    assert isinstance(pending, asyncio.Task)
    await asyncio.sleep(0.1)
    feed(p, b"z", hw=2)
    code, _, hw, size = summarize(await pending)
    assert (code, hw, size > 0) == (0, 2, True)
    assert p.clock.now_ms() == 100


async def test_fetch_beyond_the_log_end_of_a_follower_gets_offset_out_of_range() -> None:
    p = follows(rack_aware())
    assert summarize(await p.call(fetch_request(3), 11))[0] == ErrorCode.OFFSET_OUT_OF_RANGE
    assert summarize(await p.call(fetch_request(2), 11)) == (0, -1, 2, 0)


async def test_follower_rejects_fetches_before_v11_and_from_other_replicas() -> None:
    p = follows(rack_aware())
    assert summarize(await p.call(fetch_request(), 10))[0] == ErrorCode.NOT_LEADER_OR_FOLLOWER
    request = fetch_request()
    request.replica_id = 3
    assert summarize(await p.call(request, 11))[0] == ErrorCode.NOT_LEADER_OR_FOLLOWER


async def test_replica_of_a_leaderless_partition_rejects_fetches() -> None:
    p = follows(rack_aware())
    p.publish(p.registration("a", leader=-1, epoch=2, replicas=(1, 2), isr=(), partition_epoch=2))
    assert summarize(await p.call(fetch_request(), 11))[0] == ErrorCode.NOT_LEADER_OR_FOLLOWER


@pytest.mark.parametrize(
    ("version", "known", "code"),
    [
        (16, {"current_leader_epoch": 0}, ErrorCode.FENCED_LEADER_EPOCH),
        (10, {}, ErrorCode.NOT_LEADER_OR_FOLLOWER),
    ],
)
async def test_losing_leadership_ends_a_waiting_fetch_with_the_new_leader(
    version: int, known: dict[str, Any], code: ErrorCode
) -> None:
    """From version 11 on, a consumer without a leader epoch may keep reading from a broker that is now a follower."""

    p = plane(a=1)
    pending = p.start(fetch_request(rack="", wait_ms=500, **known), version)
    await asyncio.sleep(0.1)
    p.publish(p.registration("a", 0, leader=2, epoch=5, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
    response = await pending
    assert only_partition(response).error_code == code
    assert version < 16 or only_partition(response).current_leader == LeaderIdAndEpoch(2, 5)
    assert p.clock.now_ms() == 100
