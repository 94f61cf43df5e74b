"""ShareFetch: when it waits for min_bytes."""

import asyncio

import pytest

from kcli_protocol.messages.share_fetch import FetchPartition, FetchTopic, ShareFetchRequest
from tests.support.server_parts.share_node import ShareNode


@pytest.mark.parametrize(("batches", "waits"), [(2, True), (3, False)])
async def test_a_backlog_does_not_wait_although_whole_batches_fall_short_of_min_bytes(
    batches: int, waits: bool
) -> None:
    world, loop = ShareNode(), asyncio.get_running_loop()
    await world.set_up()
    for _ in range(batches):
        await world.produce(b"v" * 1000)
    await world.join()
    topics = [FetchTopic(world.topic_id("orders"), [FetchPartition(0)])]
    request = ShareFetchRequest(
        "workers",
        "me",
        0,
        max_wait_ms=10_000,
        min_bytes=2500,
        max_bytes=2500,
        max_records=9,
        batch_size=9,
        topics=topics,
    )
    began_s = loop.time()
    response = await world.call_api(request)
    assert response.responses[0].partitions[0].acquired_records[-1].last_offset == 1
    assert (loop.time() - began_s > 9) == waits
