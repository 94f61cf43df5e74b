"""Throttled replication (KIP-73) in virtual time runs at the configured rate, and exempts in-sync replicas."""

import asyncio
from random import Random

import pytest

from kcli_protocol.messages.incremental_alter_configs import AlterableConfig, AlterConfigsResource
from kcli_protocol.messages.incremental_alter_configs import IncrementalAlterConfigsRequest as AlterConfigs
from kcli_server.metadata.controller import configs
from kcli_server.model.configs.definition import ResourceType
from tests.sim.one_partition import Three, play

RATE = 200_000
LEADER = {"leader.replication.throttled.rate": str(RATE)}
FOLLOWER = {"follower.replication.throttled.rate": str(RATE)}
LEADERS, FOLLOWERS = "leader.replication.throttled.replicas", "follower.replication.throttled.replicas"
VALUE = "x" * 50_000
SET, DELETE = 0, 1


async def alter(three: Three, kind: ResourceType, name: str, values: dict[str, str], operation: int = SET) -> None:
    entries = [AlterableConfig(key, operation, value) for key, value in values.items()]
    request = AlterConfigs([AlterConfigsResource(kind, name, entries)])
    result = await three.nodes[0].broker.controller.decide(
        lambda image: configs.alter_configs_incrementally(image, {}, request)
    )
    assert [response.error_code for response in result.responses] == [0]


async def left_behind(three: Three, count: int) -> int:
    """Stop broker 3, write `count` records without it, and return their size in bytes."""
    await three.gone(3)
    before = three.replica(1).log.size
    for _ in range(count):
        await three.write(VALUE)
    return three.replica(1).log.size - before


async def caught_up(three: Three) -> float:
    """Restart broker 3, and return how many seconds it takes to catch up."""
    three.nodes.launch(3)
    await three.nodes.ready(3)
    since = asyncio.get_running_loop().time()
    await three.until(lambda: three.replica(3).leo == three.replica(1).leo, seconds=600)
    return asyncio.get_running_loop().time() - since


@pytest.mark.parametrize("rates", [LEADER, FOLLOWER, LEADER | FOLLOWER], ids=["leader", "follower", "both"])
def test_throttled_replica_catches_up_at_the_configured_rate(rates: dict[str, str]) -> None:
    async def main(three: Three) -> None:
        await alter(three, ResourceType.BROKER, "", rates)
        await alter(three, ResourceType.TOPIC, "t", {LEADERS: "0:1,0:2", FOLLOWERS: "0:3"})
        size = await left_behind(three, 40)
        took = await caught_up(three)
        assert 0.9 * size / RATE <= took <= 1.3 * size / RATE
        await three.in_sync()

    play(main)


def test_replicas_not_in_the_throttled_replica_lists_are_not_throttled() -> None:
    async def main(three: Three) -> None:
        await alter(three, ResourceType.BROKER, "", LEADER | FOLLOWER)
        await alter(three, ResourceType.TOPIC, "t", {LEADERS: "1:1,1:2", FOLLOWERS: "0:1,0:2,1:3"})
        await left_behind(three, 40)
        assert await caught_up(three) < 1

    play(main)


def test_removing_the_throttle_lets_a_replica_catch_up_at_once() -> None:
    async def main(three: Three) -> None:
        await alter(three, ResourceType.BROKER, "", dict.fromkeys(LEADER | FOLLOWER, "1"))
        await alter(three, ResourceType.TOPIC, "t", {LEADERS: "*", FOLLOWERS: "*"})
        await left_behind(three, 40)
        three.nodes.launch(3)
        await three.nodes.ready(3)
        await asyncio.sleep(30)
        assert three.replica(3).leo < three.replica(1).leo
        await alter(three, ResourceType.BROKER, "", LEADER | FOLLOWER, DELETE)
        await three.until(lambda: three.replica(3).leo == three.replica(1).leo, seconds=5)

    play(main)


@pytest.mark.parametrize("seed", range(4))
def test_in_sync_replicas_stay_in_the_isr_despite_a_low_throttle(seed: int) -> None:
    """Far more is written than the throttles allow; no replica leaves the ISR, and no write waits for long."""

    async def main(three: Three) -> None:
        rng = Random(seed)
        await alter(three, ResourceType.BROKER, "", dict.fromkeys(LEADER | FOLLOWER, "1000"))
        await alter(three, ResourceType.TOPIC, "t", {LEADERS: "*", FOLLOWERS: "*"})
        since = asyncio.get_running_loop().time()
        for _ in range(60):
            await three.write(VALUE[: rng.randrange(1, 50_000)])
            assert len(three.registration.isr) == 3
            await asyncio.sleep(rng.choice([0, 0, 1]))
        assert asyncio.get_running_loop().time() - since < 100
        await three.gone(3)
        for _ in range(10):
            await three.write(VALUE)
        assert {*three.registration.isr} == {1, 2}

    play(main)
