"""Last replica standing (KIP-966): acknowledged records survive, whichever broker returns first and with whatever disk.

One controller (node 0), three brokers, one partition on brokers 1, 2, 3 with min.insync.replicas 2.
"""

import asyncio

from kcli_protocol.ids import NO_LEADER
from kcli_protocol.messages.unregister_broker import UnregisterBrokerRequest
from kcli_server.metadata.controller import brokers
from tests.sim.disk import MemoryDisk
from tests.sim.inodes import Temper
from tests.sim.one_partition import TIMEOUT_MS, Three, play


def test_last_leader_that_lost_its_log_tail_does_not_cause_data_loss() -> None:
    async def main(three: Three) -> None:
        await three.write("a", "b")
        await three.gone(2, 3)
        three.nodes.crash(1, power=True, temper=Temper.LOSE)
        await three.fenced(1)
        assert three.registration.last_known_elr == (1,)
        three.nodes.launch(1)
        await three.nodes.ready(1)
        assert three.replica(1).leo == 0
        three.nodes.launch(2)
        three.nodes.launch(3)
        await three.whole("a", "b")

    play(main)


def test_unclean_recovery_stops_waiting_for_a_missing_replica_after_timeout() -> None:
    async def main(three: Three) -> None:
        await three.write("a", "b")
        await three.gone(2, 3)
        three.nodes.crash(1, power=True, temper=Temper.LOSE)
        await three.fenced(1)
        three.nodes.launch(3)
        await three.nodes.ready(3)
        await asyncio.sleep(2 * TIMEOUT_MS / 1000)
        assert three.registration.leader == NO_LEADER, "the last known leader is away"
        three.nodes.launch(1)
        await three.nodes.ready(1)
        since = asyncio.get_running_loop().time()
        await three.until(lambda: three.registration.leader == 3)
        assert TIMEOUT_MS - 1000 < (asyncio.get_running_loop().time() - since) * 1000 < TIMEOUT_MS + 1000
        three.nodes.launch(2)
        await three.whole("a", "b")

    play(main)


def test_new_controller_resumes_unclean_recovery_without_data_loss() -> None:
    async def main(three: Three) -> None:
        await three.write("a", "b")
        await three.gone(2, 3)
        three.nodes.crash(1, power=True, temper=Temper.LOSE)
        await three.fenced(1)
        three.nodes.launch(1)
        three.nodes.launch(2)
        await three.nodes.ready(1, 2)
        three.nodes.crash(0)
        three.nodes.launch(0)
        three.nodes.launch(3)
        await three.nodes.ready(0, 3)
        await three.whole("a", "b")

    play(main)


def test_last_isr_member_with_a_wiped_disk_is_not_elected() -> None:
    async def main(three: Three) -> None:
        await three.write("a", "b")
        for broker in (2, 3, 1):
            await three.nodes.stop(broker)
        wiped = three.nodes.nodes[1]
        wiped.disk = MemoryDisk(wiped.clock.timestamp_ms, three.rng)
        three.nodes._format(wiped)
        three.nodes.launch(1)
        await three.nodes.ready(1)
        assert three.registration.leader == NO_LEADER
        three.nodes.launch(2)
        three.nodes.launch(3)
        await three.whole("a", "b")

    play(main)


def test_broker_with_an_older_disk_is_not_elected_despite_clean_shutdown() -> None:
    async def main(three: Three) -> None:
        await three.write("a")
        await three.nodes.stop(1)
        older = three.nodes.nodes[1].disk.crashed(three.rng, Temper.KEEP)
        three.nodes.launch(1)
        await three.in_sync()
        await three.write("b")
        for broker in (2, 3, 1):
            await three.nodes.stop(broker)
        three.nodes.nodes[1].disk = older
        three.nodes.launch(1)
        await three.nodes.ready(1)
        assert (three.replica(1).leo, three.registration.leader) == (1, NO_LEADER)
        three.nodes.launch(2)
        three.nodes.launch(3)
        await three.whole("a", "b")

    play(main)


def test_unregistered_broker_returning_with_an_older_disk_is_not_elected() -> None:
    """The broker was unregistered while in the ELR, so the controller no longer knows its last broker epoch."""

    async def main(three: Three) -> None:
        await three.write("a")
        await three.nodes.stop(1)
        older = three.nodes.nodes[1].disk.crashed(three.rng, Temper.KEEP)
        three.nodes.launch(1)
        await three.in_sync()
        await three.write("b")
        await three.gone(2)
        for broker in (3, 1):
            await three.nodes.stop(broker)
        assert 1 in three.registration.elr
        controller, forget = three.nodes[0].broker.controller, UnregisterBrokerRequest(1)
        await controller.decide(lambda image: brokers.unregister_broker(image, {}, forget))
        three.nodes.nodes[1].disk = older
        three.nodes.launch(1)
        await three.nodes.ready(1)
        assert (three.replica(1).leo, three.registration.leader) == (1, NO_LEADER)
        three.nodes.launch(3)
        three.nodes.launch(2)
        await three.whole("a", "b")

    play(main)
