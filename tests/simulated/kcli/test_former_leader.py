"""A group's offset whose epoch is newer than the leader: that leader is cut off, or the offset is another cluster's."""

import asyncio

import pytest

from tests.sim.former_leader_world import COMMITTED, END, ORDERS, FormerLeaderCluster, run
from tests.sim.group_cluster import Cluster
from tests.sim.reader_world import CLASSIC
from tests.support.thorough import seeds

DOUBT = "The leader of {} has an older epoch than the committed offset, and broker {} has not confirmed it"
LATEST = CLASSIC | {"auto.offset.reset": "latest"}


@pytest.mark.parametrize("seed", seeds(3, thorough=40))
def test_a_member_that_starts_through_a_former_leader_reads_exactly_its_backlog(seed):
    assert run(seed).faults


async def test_brokers_that_are_cut_off_together_do_not_confirm_each_other():
    cluster = await FormerLeaderCluster().start_with_former_leader(brokers=4, cut_off=3)
    member = await cluster.consume(LATEST, "orders", until_end=True)
    assert (member.exit_code, member.lines) == (0, cluster.log("orders")[COMMITTED:])


async def test_a_former_leader_with_a_longer_log_does_not_hide_the_backlog():
    cluster = await FormerLeaderCluster().start_with_former_leader()
    await cluster.extend_former_log(15)
    member = await cluster.consume(LATEST, "orders", until_end=True)
    assert (member.exit_code, member.lines) == (0, cluster.log("orders")[COMMITTED:])
    assert (await cluster.committed(ORDERS))[0] == END


async def start_with_foreign_offset(offset):
    """Return a cluster, and a broker that neither leads t-0 nor coordinates the group."""
    cluster = await Cluster().start(more_brokers=3)
    await cluster.commit(offset, epoch=77)
    topics = cluster.nodes[0].broker.image.topics
    leaders = {topics[name].partitions[0].leader for name in ("t", "__consumer_offsets")}
    return cluster, max({1, 2, 3} - leaders)


@pytest.mark.parametrize(("offset", "first_printed"), [(4, 4), (20, 0)], ids=["in range", "out of range"])
async def test_an_offset_from_another_cluster_is_used_or_reset_once_all_brokers_agree(offset, first_printed):
    cluster, _ = await start_with_foreign_offset(offset)
    start_s = asyncio.get_running_loop().time()
    member = await cluster.consume(CLASSIC, "t", until_end=True)
    assert (member.exit_code, member.lines) == (0, cluster.log("t")[first_printed:])
    assert asyncio.get_running_loop().time() - start_s < 3


async def test_a_member_stops_without_moving_its_group_if_a_broker_cannot_confirm_the_leader():
    cluster, bystander = await start_with_foreign_offset(20)
    cluster.nodes.network.cut("reader", f"node{bystander}")
    member = await cluster.consume(LATEST | {"default.api.timeout.ms": "30000"}, "t", timeout_ms=100_000)
    doubt = DOUBT.format("t-0", bystander)
    assert (member.exit_code, member.lines, await cluster.committed()) == (1, [], (20, 77))
    assert [notice for notice in member.notices if doubt in notice] == [
        f"{doubt}; waiting for a newer leader",
        f"{doubt}, so the leader may be cut off from its cluster.\n"
        "The group keeps its offset there. Run the command again when the brokers can be reached.\n"
        "Only if the offset is another cluster's, drop its epoch: kcli groups reset g -t t --shift-by 0",
    ]


async def test_a_broker_that_is_down_stops_counting_when_the_controller_has_fenced_it():
    cluster, bystander = await start_with_foreign_offset(4)
    cluster.nodes.crash(bystander, power=True)
    member = await cluster.consume(CLASSIC, "t", timeout_ms=50_000, until_end=True)
    assert (member.exit_code, member.lines) == (0, cluster.log("t")[4:])


async def test_a_broker_that_still_has_an_earlier_topic_of_that_name_confirms_nothing():
    cluster = await FormerLeaderCluster().start(more_brokers=1)
    await cluster.create("__consumer_offsets", [0])
    cluster.nodes.network.cut("node0", "node1")
    await cluster.topics.delete("t")
    await cluster.create("t", [0])
    await asyncio.sleep(1)  # for the coordinator's metadata
    await cluster.commit(0, epoch=77)
    member = await cluster.consume(CLASSIC, "t", timeout_ms=4_000)
    assert f"{DOUBT.format('t-0', 1)}; waiting for a newer leader" in member.notices
