"""The topic ids and leader epochs of a group's commits, with console consumers on a simulated broker."""

import asyncio
import signal
from contextlib import closing, contextmanager

import pytest

from kcli.client.consumer.group import group_requests
from kcli.client.consumer.group.group_configs import GroupConfig
from kcli.client.consumer.read_log import OffsetOrigin
from kcli.client.model import TopicPartition
from kcli.client.pipeline.stop_signals import Stopped
from kcli.cluster.faults import Fault
from kcli.cluster.local_cluster import LocalCluster
from kcli_protocol.api_keys import ApiKey
from kcli_server.local_control.interceptor import Interceptor
from tests.sim.group_cluster import Cluster, after
from tests.sim.reader_world import CLASSIC, COMMITS_BY_NAME, MANNERS

T0 = TopicPartition("t", 0)
RARE_COMMITS = {"auto.commit.interval.ms": "600000"}


class EpochCluster(Cluster):
    async def start_with_two_epochs(self):
        """In t-0, the offsets 0 to 9 have the leader epoch 0, and 10 to 14 a later one."""
        await self.start()
        await self.topics.restart_broker()
        await self.topics.append(T0, 5)
        return self

    def epoch_at(self, offset):
        return self.topics.epoch_of[self.log("t")[offset]]

    async def commit(self, offset, epoch, partitions=(T0,)):
        """Commit as another client."""
        await self.consume(CLASSIC, "none", timeout_ms=100)  # creates __consumer_offsets
        offsets, origins = dict.fromkeys(partitions, offset), dict.fromkeys(partitions, OffsetOrigin(epoch=epoch))
        request = group_requests.offset_commit_request(GroupConfig("g"), group_requests.MemberEpoch(), offsets, origins)
        assert not any(group_requests.commit_errors(await self._call(ApiKey.OFFSET_COMMIT, 9, request)).values())

    async def committed(self, partition=T0):
        """Return the group's offset and its leader epoch."""
        request = group_requests.offset_fetch_request(GroupConfig("g"), [partition])
        (entry,) = (await self._call(ApiKey.OFFSET_FETCH, 7, request)).topics[0].partitions
        return entry.committed_offset, entry.committed_leader_epoch

    @contextmanager
    def faults(self, directory):
        """Yield a function that adds a fault."""

        def add(request, **options):
            fault = Fault(LocalCluster(str(directory)), [request], **options)
            interceptor.reload()
            return fault

        with closing(Interceptor(str(directory), self.nodes[0].broker, None)) as interceptor:
            self.nodes[0].intercept_clients(interceptor.intercept)
            yield add

    async def _call(self, api_key, version, request):
        client = self.nodes.client(0)
        client.use(api_key, version)
        return await client.call(api_key, request)


def loss_warning(lost, committed):
    return (
        f"t-0 has lost its records from offset {lost} on, unless a client has committed offset {committed} of the "
        "group g with a wrong leader epoch.\nTo read the records that have replaced them, stop the group and run: "
        f"kcli groups reset g -t t:0 --to-offset {lost}"
    )


def loss_warnings(run):
    return [notice for notice in run.notices if "wrong leader epoch" in notice]


def signal_after(seconds):
    clock = asyncio.get_running_loop().time
    end_s = clock() + seconds

    def check(_):
        if clock() >= end_s:
            raise Stopped(signal.SIGTERM)

    return check


async def test_a_commit_has_the_epoch_of_the_last_printed_record():
    cluster = await EpochCluster().start_with_two_epochs()
    first = await cluster.consume(CLASSIC, "t", max_records=10)
    assert await cluster.committed() == (10, 0)
    second = await cluster.consume(CLASSIC, "t", max_records=1)
    assert await cluster.committed() == (11, cluster.epoch_at(10))
    assert (first.lines + second.lines, loss_warnings(second)) == (cluster.log("t")[:11], [])


async def test_a_commit_by_name_has_no_epoch():
    """It can reach a recreated topic, where Java's consumer would wait for that epoch."""
    cluster = await EpochCluster().start()
    cluster.newest_versions = COMMITS_BY_NAME
    await cluster.consume(CLASSIC, "t", until_end=True)
    assert await cluster.committed() == (10, -1)


@pytest.mark.parametrize("manner", MANNERS[1:], ids=["range", "cooperative", "consumer"])
async def test_a_member_warns_of_a_loss_between_two_runs_until_the_group_moves_on(manner):
    cluster = await EpochCluster().start()
    await cluster.topics.append(T0, 5)
    await cluster.consume(manner, "t", until_end=True)
    await cluster.topics.lose_batches(T0)
    await cluster.topics.append(T0, 5)
    at_end = await cluster.consume(manner, "t", until_end=True)
    assert (at_end.exit_code, at_end.lines, loss_warnings(at_end)) == (0, [], [loss_warning(10, 15)])
    assert await cluster.committed() == (15, 0)
    await cluster.topics.append(T0, 2)
    behind = await cluster.consume(manner, "t", until_end=True)
    assert (behind.lines, loss_warnings(behind)) == (cluster.log("t")[15:], [loss_warning(10, 15)])
    assert loss_warnings(await cluster.consume(manner, "t", until_end=True)) == []


async def test_a_rebalance_does_not_repeat_the_warning():
    cluster = await EpochCluster().start_with_two_epochs()
    await cluster.commit(15, epoch=0)
    run, _ = await asyncio.gather(cluster.consume(CLASSIC, "t"), after(2, cluster.consume(CLASSIC, "u", max_records=1)))
    assert loss_warnings(run) == [loss_warning(10, 15)]


@pytest.mark.parametrize(
    ("offset", "epoch", "reset", "start", "warnings"),
    [
        pytest.param(12, 0, "none", 12, [loss_warning(10, 12)], id="an old epoch, as Sarama commits it"),
        pytest.param(12, 77, "none", 12, [], id="the epoch of another cluster"),
        pytest.param(20, 0, "earliest", 0, [loss_warning(10, 20)], id="beyond the end"),
    ],
)
async def test_an_epoch_neither_moves_nor_blocks_a_group(offset, epoch, reset, start, warnings):
    cluster = await EpochCluster().start_with_two_epochs()
    await cluster.commit(offset, epoch)
    run = await cluster.consume({"auto.offset.reset": reset}, "t", until_end=True)
    assert (run.exit_code, run.lines, loss_warnings(run)) == (0, cluster.log("t")[start:], warnings)
    assert await cluster.committed() == (15, cluster.epoch_at(14))


async def test_an_offset_that_auto_offset_reset_has_chosen_does_not_inherit_the_committed_epoch():
    cluster = await EpochCluster().start()
    await cluster.commit(20, epoch=77)
    await cluster.consume({"auto.offset.reset": "latest"}, "t", until_end=True)
    assert await cluster.committed() == (10, -1)


FAILURES = [{"error": "UNKNOWN_SERVER_ERROR"}, {"error": "NOT_LEADER_OR_FOLLOWER"}, {"close_connection": True}]


@pytest.mark.parametrize("effect", FAILURES)
async def test_a_check_that_fails_once_still_shows_the_loss(tmp_path, effect):
    cluster = await EpochCluster().start_with_two_epochs()
    await cluster.commit(12, epoch=0)
    with cluster.faults(tmp_path) as add_fault:
        add_fault("OffsetForLeaderEpoch", times=1, **effect)
        assert loss_warnings(await cluster.consume(CLASSIC, "t", until_end=True)) == [loss_warning(10, 12)]


@pytest.mark.parametrize("effect", FAILURES)
async def test_a_failed_check_is_repeated_only_once_if_the_leader_serves_records(tmp_path, effect):
    cluster = await EpochCluster().start_with_two_epochs()
    await cluster.commit(12, epoch=0)
    with cluster.faults(tmp_path) as add_fault:
        fault = add_fault("OffsetForLeaderEpoch", **effect)
        run = await cluster.consume(CLASSIC, "t", until_end=True)
        assert (run.exit_code, run.lines, loss_warnings(run), fault.fired) == (0, cluster.log("t")[12:], [], 2)


async def test_a_leader_that_was_not_ready_is_asked_again(tmp_path):
    cluster = await EpochCluster().start_with_two_epochs()
    await cluster.commit(12, epoch=0)
    with cluster.faults(tmp_path) as add_fault:
        for request in ("OffsetForLeaderEpoch", "Fetch"):
            add_fault(request, error="NOT_LEADER_OR_FOLLOWER", times=2)
        assert loss_warnings(await cluster.consume(CLASSIC, "t", until_end=True)) == [loss_warning(10, 12)]


@pytest.mark.parametrize(("has_new_leader", "request_count"), [(False, 0), (True, 1)])
async def test_one_request_checks_all_partitions_of_a_newer_leader(tmp_path, has_new_leader, request_count):
    cluster = await EpochCluster().start()
    await cluster.topics.create("wide", 30)
    if has_new_leader:
        await cluster.topics.restart_broker()
    await cluster.commit(0, epoch=0, partitions=[*cluster.topics.logs])
    with cluster.faults(tmp_path) as add_fault:
        checks = add_fault("OffsetForLeaderEpoch", delay=0.001)
        run = await cluster.consume(CLASSIC, "t", "u", "wide", until_end=True)
        assert (len(run.lines), checks.fired) == (20, request_count)


async def test_a_member_that_reaches_its_offset_again_after_a_truncation_commits_the_new_epoch():
    cluster = await EpochCluster().start()
    await cluster.topics.append(T0, 5)
    await cluster.consume(CLASSIC, "t", until_end=True)
    member = asyncio.ensure_future(cluster.consume(RARE_COMMITS, "t", timeout_ms=30_000, max_records=5))
    await after(2, cluster.topics.lose_batches(T0))
    await cluster.topics.append(T0, 5)
    assert (await member).lines == cluster.log("t")[10:]
    assert await cluster.committed() == (15, cluster.epoch_at(14))


async def test_a_failed_check_of_records_that_the_member_has_read_itself_is_repeated(tmp_path):
    cluster = await EpochCluster().start()
    await cluster.topics.append(T0, 5)
    member = asyncio.ensure_future(cluster.consume({}, "t", timeout_ms=30_000, max_records=21))
    await after(2, cluster.topics.lose_batches(T0))
    with cluster.faults(tmp_path) as add_fault:
        fault = add_fault("OffsetForLeaderEpoch", error="NOT_LEADER_OR_FOLLOWER", times=3)
        await cluster.topics.append(T0, 6)
        assert ((await member).lines[15:], fault.fired) == (cluster.log("t")[10:], 3)


async def test_a_member_that_goes_back_after_a_truncation_commits_the_epoch_that_ends_there():
    cluster = await EpochCluster().start()
    await cluster.topics.append(T0, 5)
    await asyncio.gather(cluster.consume({}, "t", timeout_ms=15_000), after(2, cluster.topics.lose_batches(T0)))
    assert await cluster.committed() == (10, 0)


async def test_a_partition_that_stays_after_all_keeps_its_epoch(tmp_path):
    """The second member leaves before the first has been able to commit, and to hand over one of its partitions."""
    cluster = await EpochCluster().start()
    configs = MANNERS[-1] | RARE_COMMITS
    with cluster.faults(tmp_path) as add_fault:
        fault = add_fault("OffsetCommit", error="COORDINATOR_LOAD_IN_PROGRESS", times=35)
        first, second = await asyncio.gather(
            cluster.consume(configs, "t", "u", timeout_ms=12_000),
            after(2, cluster.consume(configs, "t", "u", ending=signal_after(4))),
        )
        assert (len(first.lines), second.lines, fault.fired) == (20, [], 35)
    assert [await cluster.committed(partition) for partition in cluster.topics.logs] == [(10, 0), (10, 0)]


async def test_a_member_that_meets_a_corrupt_batch_commits_the_epoch_of_the_records_before_it(tmp_path):
    cluster = await EpochCluster().start()
    with cluster.faults(tmp_path) as add_fault:
        member = asyncio.ensure_future(cluster.consume(RARE_COMMITS, "t"))
        await asyncio.sleep(2)
        add_fault("Fetch", corrupt=True)
        await after(1, cluster.topics.append(T0, 5))
        assert (await member).exit_code == 1
    assert await cluster.committed() == (10, 0)


async def test_the_offset_of_a_deleted_topic_does_not_reach_its_successor():
    """The member's output is blocked meanwhile. Its metadata has the new topic before it commits."""
    cluster = await EpochCluster().start()
    await cluster.topics.append(T0, 400)
    await cluster.consume(CLASSIC, "t", max_records=1)
    recreation = asyncio.ensure_future(after(2, cluster.topics.recreate("t")))
    run = await cluster.consume(RARE_COMMITS, "u", "t", ending=signal_after(5))
    await recreation
    assert 0 < len(run.lines) < 400
    assert await cluster.committed() == (-1, -1)


async def test_a_member_that_reaches_its_offset_again_in_a_recreated_topic_commits_it():
    cluster = await EpochCluster().start()
    await cluster.consume(CLASSIC, "t", until_end=True)
    member = asyncio.ensure_future(cluster.consume(RARE_COMMITS, "t", max_records=10))
    await after(2, cluster.topics.recreate("t"))
    await cluster.topics.append(T0, 10)
    assert (await member).lines == cluster.log("t")
    assert await cluster.committed() == (10, 0)
