"""Exactly-once processing while nodes crash, and how long a transaction takes if nothing fails."""

import asyncio

import pytest

from tests.sim import quorum_world, txn_world
from tests.sim.replicated_world import PLACES, TOPICS
from tests.sim.txn_client import RETRY_S, TxnClient
from tests.support.thorough import seeds

pytestmark = pytest.mark.long

HOP_S = 0.0001
TRANSACTIONS, MOST_S = 20, 100 * HOP_S  # for one transaction that writes to four partitions of three replicas


@pytest.mark.parametrize("seed", seeds(1, thorough=5))
def test_transactions_copy_each_record_exactly_once_while_nodes_crash(seed: int) -> None:
    report = txn_world.run(seed, 6)
    assert report.commits > 0
    assert report.read > 0


class Calm(txn_world.World):
    """One client, one transaction after the other, on a quick network where nothing fails."""

    version = 1
    took_s: float

    async def run(self) -> quorum_world.Report:
        self.nodes.network.delay_range = HOP_S, HOP_S
        await self.nodes.up()
        for name, config in TOPICS.items():
            await self._make_topic(name, config)
        await self._wait_until_converged()
        await self._in_sync()
        client = TxnClient(
            self.rng, self._hosts(), "t", self.version, self._node_leading, self._topic_id, self._timestamp_ms
        )
        await client.init()
        await self._transact(client)  # the first one makes connections
        loop = asyncio.get_running_loop()
        started = loop.time()
        for _ in range(TRANSACTIONS):
            await self._transact(client)
        Calm.took_s = (loop.time() - started) / TRANSACTIONS
        client.hosts.close()
        return self.report

    async def _transact(self, client: TxnClient) -> None:
        for place in PLACES:
            await client.write(place, ["a"])
        await client.end(commit=True)


class CalmV2(Calm):
    version = 2


@pytest.mark.parametrize("world", [Calm, CalmV2])
def test_the_next_transaction_begins_while_the_last_one_is_being_ended(world: type[Calm]) -> None:
    """The producer is neither rejected (an error ends this simulation) nor made to retry after a backoff."""
    quorum_world.run(1, make=world)
    assert Calm.took_s < MOST_S < RETRY_S
