"""What Metadata responses say about a leader that has just died, before the controller knows.

One controller (node 0), three brokers, one partition on brokers 1, 2, 3.
"""

import asyncio

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import NO_LEADER
from kcli_protocol.messages.metadata import MetadataRequest, MetadataRequestTopic
from tests.sim.client import Client
from tests.sim.one_partition import BROKERS, Three, play

RESET_S = 0.04  # the longest time until the network reports a dead peer


async def reported_leader(client: Client) -> tuple[ErrorCode, int]:
    response = await client.call(ApiKey.METADATA, MetadataRequest([MetadataRequestTopic(name="t")]))
    (partition,) = response.topics[0].partitions
    return ErrorCode(partition.error_code), partition.leader_id


def test_followers_report_no_leader_when_their_connection_to_it_breaks() -> None:
    async def main(three: Three) -> None:
        await three.write("a")
        dead = three.registration.leader
        clients = [three.nodes.client(broker) for broker in BROKERS if broker != dead]
        for client in clients:
            client.use_newest(ApiKey.METADATA)
            assert await reported_leader(client) == (ErrorCode.NONE, dead)
        three.nodes.crash(dead)
        await asyncio.sleep(RESET_S)
        assert three.registration.leader == dead
        assert [await reported_leader(client) for client in clients] == [
            (ErrorCode.LEADER_NOT_AVAILABLE, NO_LEADER)
        ] * 2
        await three.until(lambda: three.registration.leader != dead, seconds=1)
        await asyncio.sleep(0.5)
        new = three.registration.leader
        assert [await reported_leader(client) for client in clients] == [(ErrorCode.NONE, new)] * 2

    play(main)


def test_metadata_still_reports_a_leader_that_is_merely_silent() -> None:
    """The leader may just be slow or idle; only the broker session timeout decides."""

    async def main(three: Three) -> None:
        await three.write("a")
        silent = three.registration.leader
        other = next(broker for broker in BROKERS if broker != silent)
        client = three.nodes.client(other)
        client.use_newest(ApiKey.METADATA)
        three.nodes.network.cut(f"node{silent}", f"node{other}")
        await asyncio.sleep(3)
        assert await reported_leader(client) == (ErrorCode.NONE, silent)

    play(main)
