"""Brokers with two disks each (KIP-858).

The controller tracks each replica's directory, and the replicas on a lost disk.

One controller (node 0), three brokers, one partition on brokers 1, 2, 3 with min.insync.replicas 2.
"""

import asyncio
import errno
from collections.abc import Awaitable, Callable

from kcli_protocol.ids import NO_LEADER, UNASSIGNED_DIR, DirectoryId, NodeId
from kcli_server.log.log_dir import LogDir
from tests.sim.one_partition import BROKERS, Three, play

DISKS = {"log.dirs": "/disk1,/disk2", "metadata.log.dir": "/data"}


def actual_directory(three: Three, broker: int) -> LogDir:
    """Return the log directory that holds the broker's replica."""
    return three.nodes[broker].logs.dir_of(three.replica(broker).log)


def registered_directory(three: Three, broker: int) -> DirectoryId:
    """Return the ID of the log directory that the controller has recorded for the broker's replica."""
    return three.registration.directory(NodeId(broker))


async def all_known(three: Three) -> None:
    await three.until(
        lambda: all(
            registered_directory(three, broker) == actual_directory(three, broker).directory_id for broker in BROKERS
        )
    )


def replace_disk(three: Three, broker: int, path: str) -> None:
    """Kill the broker, and restart it with an empty disk at `path`."""
    three.nodes.crash(broker)
    three.nodes.nodes[broker].disk.remove_tree(path)
    three.nodes.format_directory(broker, path)
    three.nodes.launch(broker)


def on_two_disks(main: Callable[[Three], Awaitable[None]]) -> None:
    play(main, DISKS)


def test_controller_learns_which_log_directory_a_broker_chose() -> None:
    async def main(three: Three) -> None:
        await all_known(three)
        assert UNASSIGNED_DIR not in three.registration.directories

    on_two_disks(main)


def test_a_replica_whose_disk_was_replaced_may_lead_once_it_has_caught_up() -> None:
    async def main(three: Three) -> None:
        await all_known(three)
        await three.write("a", "b")
        before = registered_directory(three, 2)
        replace_disk(three, 2, actual_directory(three, 2).path)
        await three.nodes.ready(2)
        await three.whole("a", "b")
        await all_known(three)
        assert registered_directory(three, 2) != before
        await three.gone(3, 1)
        await three.until(lambda: three.registration.leader == 2)
        assert three.values(2) == ["a", "b"]

    on_two_disks(main)


def test_last_leader_is_not_reelected_after_its_disk_was_replaced() -> None:
    async def main(three: Three) -> None:
        await all_known(three)
        await three.write("a", "b")
        await three.gone(2, 3)
        assert three.registration.leader == 1
        replace_disk(three, 1, actual_directory(three, 1).path)
        await three.nodes.ready(1)
        await three.until(lambda: registered_directory(three, 1) == actual_directory(three, 1).directory_id)
        await asyncio.sleep(60)
        assert (three.registration.leader, three.values(1)) == (NO_LEADER, [])
        three.nodes.launch(3)
        three.nodes.launch(2)
        await three.whole("a", "b")

    on_two_disks(main)


def test_leader_on_a_failed_disk_loses_leadership_and_leaves_the_isr() -> None:
    async def main(three: Three) -> None:
        await all_known(three)
        leader = three.registration.leader
        three.nodes.nodes[leader].disk.fail(errno.EIO, pattern=f"{actual_directory(three, leader).path}/*")
        await three.write("a", "b")  # goes to the next leader
        assert three.registration.leader not in (leader, NO_LEADER)
        assert leader not in three.registration.isr
        others = [broker for broker in BROKERS if broker != leader]
        await three.until(lambda: [three.values(broker) for broker in others] == [["a", "b"]] * 2)

    on_two_disks(main)


def test_broker_exits_if_it_cannot_report_a_failed_disk_to_the_controller() -> None:
    """log.dir.failure.timeout.ms: otherwise clients would keep requesting partitions that the broker cannot serve."""

    async def main(three: Three) -> None:
        await all_known(three)
        leader = three.registration.leader
        three.nodes.crash(0)
        actual_directory(three, leader).fail(OSError(errno.EIO, "Input/output error"))
        await asyncio.sleep(29)
        assert not three.nodes.problems
        await asyncio.sleep(3)
        assert "no controller could be notified in time" in "".join(three.nodes.problems)

    on_two_disks(main)


def test_without_controlled_shutdown_a_broker_stops_while_still_leader() -> None:
    """With controlled.shutdown.enable=false, the leader changes only after the broker has stopped."""

    async def main(three: Three) -> None:
        leader = three.registration.leader
        await three.nodes.stop(leader)
        assert three.registration.leader == leader
        await three.until(lambda: three.registration.leader not in (leader, NO_LEADER))

    play(main, {"controlled.shutdown.enable": "false"})
