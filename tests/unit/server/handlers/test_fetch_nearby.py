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
from tests.support.data_plane import topic_id
from tests.unit.server.handlers.fetch_worlds import feed, follows, leads, rack_aware
from tests.unit.server.handlers.worlds import plane


def asked(offset: int = 0, rack: str = "west", wait_ms: int = 0, **fields: Any) -> FetchRequest:
    want = FetchPartition(0, fetch_offset=offset, partition_max_bytes=1 << 20, **fields)
    return FetchRequest(topics=[FetchTopic("a", topic_id("a"), [want])], min_bytes=1, max_wait_ms=wait_ms, rack_id=rack)


def row(response: FetchResponse) -> PartitionData:
    return response.responses[0].partitions[0]


def summarize(answer: FetchResponse) -> tuple[int, int, int, int]:
    """(error, preferred replica, high watermark, bytes)."""
    answer_row = row(answer)
    return (
        answer_row.error_code,
        answer_row.preferred_read_replica,
        answer_row.high_watermark,
        len(answer_row.records or b""),
    )


async def test_a_leader_sends_a_consumer_to_the_replica_in_its_rack_at_once_and_without_records() -> None:
    p = leads(rack_aware())
    assert summarize(await p.ask(asked(wait_ms=500), 11)) == (0, 2, 2, 0)
    assert summarize(await p.ask(asked(2, wait_ms=500), 18)) == (0, 2, 2, 0)
    assert p.clock.now_ms() == 0


@pytest.mark.parametrize(
    ("version", "rack", "offset"), [(10, "west", 0), (11, "", 0), (11, "east", 0), (11, "north", 0)]
)
async def test_a_leader_answers_itself(version: int, rack: str, offset: int) -> None:
    p = leads(rack_aware())
    code, preferred, _, size = summarize(await p.ask(asked(offset, rack), version))
    assert (code, preferred) == (0, -1)
    assert size > 0


async def test_without_a_selector_racks_do_not_matter() -> None:
    assert summarize(await leads(rack_aware(None)).ask(asked(), 11))[1] == -1


async def test_a_replica_that_lacks_the_offset_is_not_named() -> None:
    p = leads(rack_aware())
    p.partition("a").append(p.batch(b"z"), all_replicas=False, origin=AppendOrigin.COORDINATOR)
    assert summarize(await p.ask(asked(3), 11))[1] == -1
    assert summarize(await p.ask(asked(2), 11))[1] == 2


async def test_epochs_come_first() -> None:
    p = leads(rack_aware())
    assert summarize(await p.ask(asked(current_leader_epoch=0), 11))[0] == ErrorCode.FENCED_LEADER_EPOCH
    assert summarize(await p.ask(asked(current_leader_epoch=2), 11))[0] == ErrorCode.UNKNOWN_LEADER_EPOCH
    q = follows(rack_aware())
    assert summarize(await q.ask(asked(current_leader_epoch=0), 11))[0] == ErrorCode.FENCED_LEADER_EPOCH
    assert summarize(await q.ask(asked(current_leader_epoch=2), 11))[0] == ErrorCode.UNKNOWN_LEADER_EPOCH
    assert summarize(await q.ask(asked(current_leader_epoch=1), 11))[0] == 0


@pytest.mark.parametrize("rack", ["", "east", "west"])
async def test_a_follower_gives_a_consumer_what_it_knows_to_be_committed(rack: str) -> None:
    p = follows(rack_aware())
    code, preferred, hw, size = summarize(await p.ask(asked(rack=rack), 11))
    assert (code, preferred, hw) == (0, -1, 2)
    feed(p, b"not yet committed", hw=2)
    assert summarize(await p.ask(asked(rack=rack), 11)) == (0, -1, 2, size)


@pytest.mark.parametrize("version", [4, 12])
async def test_a_follower_answers_who_compares_replicas(version: int) -> None:
    """kafka-replica-verification.sh gives -2 for its id, and names no rack."""

    request = asked(rack="")
    request.replica_id = -2
    code, _, hw, size = summarize(await follows(rack_aware(None)).ask(request, version))
    assert (code, hw, size > 0) == (0, 2, True)


async def test_a_consumer_waits_at_a_follower_for_the_high_watermark() -> None:
    """The offset comes from the leader, which knows a higher high watermark: this follower has the record, but does not
    know that it is committed."""

    p = follows(rack_aware(), hw=0)
    answer = p.start(asked(0, wait_ms=500), 11)
    assert isinstance(answer, asyncio.Task)
    await asyncio.sleep(0.1)
    feed(p, b"z", hw=2)
    code, _, hw, size = summarize(await answer)
    assert (code, hw, size > 0) == (0, 2, True)
    assert p.clock.now_ms() == 100


async def test_a_follower_does_not_know_what_lies_beyond_its_end() -> None:
    p = follows(rack_aware())
    assert summarize(await p.ask(asked(3), 11))[0] == ErrorCode.OFFSET_OUT_OF_RANGE
    assert summarize(await p.ask(asked(2), 11)) == (0, -1, 2, 0)


async def test_consumers_from_before_racks_and_followers_read_from_the_leader_only() -> None:
    p = follows(rack_aware())
    assert summarize(await p.ask(asked(), 10))[0] == ErrorCode.NOT_LEADER_OR_FOLLOWER
    request = asked()
    request.replica_id = 3
    assert summarize(await p.ask(request, 11))[0] == ErrorCode.NOT_LEADER_OR_FOLLOWER


async def test_a_replica_without_a_leader_serves_nobody() -> None:
    p = follows(rack_aware())
    p.publish(p.registration("a", leader=-1, epoch=2, replicas=(1, 2), isr=(), partition_epoch=2))
    assert summarize(await p.ask(asked(), 11))[0] == ErrorCode.NOT_LEADER_OR_FOLLOWER


@pytest.mark.parametrize(
    ("version", "known", "code"),
    [
        (16, {"current_leader_epoch": 0}, ErrorCode.FENCED_LEADER_EPOCH),
        (10, {}, ErrorCode.NOT_LEADER_OR_FOLLOWER),
    ],
)
async def test_losing_the_leadership_ends_a_poll_and_names_the_next_leader(
    version: int, known: dict[str, Any], code: ErrorCode
) -> None:
    """From version 11 on, a consumer without a leader epoch may continue to read from a broker that is a
    follower now.
    """

    p = plane(a=1)
    answer = p.start(asked(rack="", wait_ms=500, **known), version)
    await asyncio.sleep(0.1)
    p.publish(p.registration("a", 0, leader=2, epoch=5, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
    answered = await answer
    assert row(answered).error_code == code
    assert version < 16 or row(answered).current_leader == LeaderIdAndEpoch(2, 5)
    assert p.clock.now_ms() == 100
