"""Seeded simulation of an upgrade: a busy version 0.1 cluster is killed, and all nodes restart on the current version.

Half of the keys then map to different partitions of the coordinators' topics. The checks are those of the group and
transaction simulations: nothing committed is lost, and transactions are atomic.
"""

import asyncio
from collections.abc import Callable
from contextlib import ExitStack

from tests.sim import group_world, quorum_world, replicated_world, txn_world
from tests.sim.story import no_trace
from tests.support.server_parts.version_0_1 import version_0_1

SHARDS = 3  # the first and last partitions swap keys in the upgrade


class Updated(replicated_world.World):
    async def run(self) -> quorum_world.Report:
        with ExitStack() as self._previous:
            self._previous.enter_context(version_0_1())
            return await super().run()

    async def _inject_faults(self) -> None:
        await self._update()
        await super()._inject_faults()

    async def _update(self) -> None:
        await asyncio.sleep(self.rng.uniform(1, 5))
        for node in self.nodes.nodes:
            self.nodes.crash(node.id)
        self._previous.close()
        for node in self.nodes.nodes:
            self.nodes.launch(node.id)
        await self.nodes.ready()


class Groups(Updated, group_world.World):
    groups, shards = ("orders", "pricing", "alpha"), SHARDS


class Transactions(Updated, txn_world.World):
    names, shards = (("archive", "orders"), ("t1", "statistics")), SHARDS


def run(
    seed: int, seconds: float = 8, trace: Callable[[str], None] = no_trace
) -> group_world.Report | txn_world.Report:
    """Run one upgrade simulation. Raises AssertionError, which includes the seed."""
    report = quorum_world.run(seed, seconds, trace, Transactions if seed % 2 else Groups)
    assert isinstance(report, group_world.Report | txn_world.Report)
    return report
