"""The cost of recovering from a power cut of a whole cluster, until every partition's replicas are all in sync."""

import asyncio
import sys
from random import Random
from types import FrameType

import pytest

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages import create_topics
from kcli_server.broker.replication import alter_partition_manager as isr_changes
from tests.sim.loop import simulate
from tests.sim.nodes import SimNodes

SLOW_S = 0.4  # how long a sync may take, so that ISR proposals have to wait


def _steps(partitions: int) -> int:
    """Return the number of function calls from the election of leaders until all replicas are in sync."""
    called = 0

    def count(frame: FrameType, event: str, arg: object) -> None:
        nonlocal called
        called += event == "call"

    async def main() -> None:
        nodes = SimNodes(Random(5), combined=3, properties={"fast.paths.off": ""})
        await nodes.up()
        client = nodes.client(0)
        client.use_newest(ApiKey.CREATE_TOPICS)
        request = create_topics.CreateTopicsRequest([create_topics.CreatableTopic("t", partitions, 3)], 5000)
        assert (await client.call(ApiKey.CREATE_TOPICS, request)).topics[0].error_code == ErrorCode.NONE
        for node in nodes.nodes:
            nodes.crash(node.id)
            node.slow_s = SLOW_S
        await nodes.up()

        async def until(in_sync: int) -> None:
            async with asyncio.timeout(60):
                while True:
                    await asyncio.sleep(0.01)
                    if all(len(partition.isr) >= in_sync for _, _, partition in nodes[0].broker.image.all_partitions()):
                        return

        await until(1)
        sys.setprofile(count)
        try:
            await until(3)
        finally:
            sys.setprofile(None)

    simulate(main(), Random(0))
    return called


def test_isr_recovery_after_a_power_cut_scales_linearly_with_partitions(monkeypatch: pytest.MonkeyPatch) -> None:
    """Regression: recovery grew faster than linearly, as each fetch checked all ISR changes waiting to be proposed."""
    monkeypatch.setattr(isr_changes, "PARTITIONS_PER_REQUEST", 10)
    few, many = _steps(60), _steps(240)
    assert many < 5 * few
