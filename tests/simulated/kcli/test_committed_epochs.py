"""The topic ids and leader epochs of a group's commits, with console consumers on a simulated broker."""

import asyncio
import signal
from contextlib import closing, contextmanager
from itertools import product

import pytest

from kcli.client.consumer.group.effect_runner import CONFIRMED_MS
from kcli.client.model import TopicPartition
from kcli.client.pipeline.stop_signals import Stopped
from kcli.cluster.faults import Fault
from kcli.cluster.local_cluster import LocalCluster
from kcli_protocol.api_keys import ApiKey
from kcli_server.local_control.interceptor import Interceptor
from tests.sim.group_cluster import T0, Cluster, after
from tests.sim.reader_world import CLASSIC, COMMITS_BY_NAME, MANNERS

RARE_COMMITS = {"auto.commit.interval.ms": "600000"}
NO_TOPIC_IDS = COMMITS_BY_NAME | {ApiKey.METADATA: 9}  # before Kafka 2.8
BY_ID_AND_BY_NAME = pytest.mark.parametrize("versions", [{}, COMMITS_BY_NAME], ids=["by id", "by name"])


class EpochCluster(Cluster):
    async def start_with_two_epochs(self):
        """In t-0, the offsets 0 to 9 have the leader epoch 0, and 10 to 14 a later one."""
        await self.start()
        await self.topics.restart_broker()
        await self.topics.append(T0, 5)
        return self

    def epoch_at(self, offset):
        return self.topics.epoch_of[self.log("t")[offset]]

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


def loss_error(lost, committed):
    return (
        f"t-0 has lost its records from offset {lost} on, unless a client has committed offset {committed} of the "
        "group g with a wrong leader epoch.\nTo read the records that have replaced them, stop the group and run: "
        f"kcli groups reset g -t t:0 --to-offset {lost}\n"
        "If no records were lost, drop the epochs instead: kcli groups reset g -t t --shift-by 0"
    )


def loss_errors(run):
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
    assert (first.lines + second.lines, loss_errors(second)) == (cluster.log("t")[:11], [])


async def test_a_commit_by_name_has_its_epoch_unless_the_confirmation_of_the_topic_is_old(tmp_path):
    """It could reach a recreated topic, where Java's consumer would wait for that epoch."""
    cluster = await EpochCluster().start()
    cluster.newest_versions = COMMITS_BY_NAME
    await cluster.consume(CLASSIC, "t", max_records=5)
    assert await cluster.committed() == (5, 0)
    with cluster.faults(tmp_path) as add_fault:
        member = asyncio.ensure_future(cluster.consume(RARE_COMMITS | {"metadata.max.age.ms": "600000"}, "t"))
        await asyncio.sleep(2)
        add_fault("Metadata", delay=CONFIRMED_MS / 1000)
        assert (await member).exit_code == 0
    assert await cluster.committed() == (10, -1)


async def test_without_topic_ids_a_recreated_topic_gets_no_later_epoch():
    cluster = await EpochCluster().start_with_two_epochs()
    cluster.newest_versions = NO_TOPIC_IDS
    await cluster.topics.append(T0, 400)
    await cluster.consume(CLASSIC, "t", max_records=11)
    assert await cluster.committed() == (11, cluster.epoch_at(10))
    recreation = asyncio.ensure_future(after(2, cluster.topics.recreate("t")))
    run = await cluster.consume(RARE_COMMITS, "t", ending=signal_after(5))
    await recreation
    assert await cluster.committed() == (11 + len(run.lines), -1)


@pytest.mark.parametrize(
    ("manner", "versions"), [*product(MANNERS[1:], [{}, COMMITS_BY_NAME]), (CLASSIC, NO_TOPIC_IDS)]
)
async def test_a_member_stops_at_a_loss_between_two_runs_until_the_group_is_reset(manner, versions):
    cluster = await EpochCluster().start()
    cluster.newest_versions = versions
    await cluster.topics.append(T0, 5)
    await cluster.consume(manner, "t", until_end=True)
    await cluster.topics.lose_batches(T0)
    for count in (5, 2):  # the group is at the end, and then behind it
        await cluster.topics.append(T0, count)
        run = await cluster.consume(manner, "t", until_end=True)
        assert (run.exit_code, run.lines, loss_errors(run)) == (1, [], [loss_error(10, 15)])
        assert await cluster.committed() == (15, 0)
    await cluster.commit(10, epoch=-1)
    run = await cluster.consume(manner, "t", until_end=True)
    assert (run.exit_code, run.lines) == (0, cluster.log("t")[10:])


@pytest.mark.parametrize("offset", [12, 20], ids=["an old epoch, as Sarama commits it", "beyond the end"])
async def test_an_epoch_stops_a_group_without_moving_it(offset):
    cluster = await EpochCluster().start_with_two_epochs()
    await cluster.commit(offset, epoch=0)
    run = await cluster.consume(CLASSIC, "t")
    assert (run.exit_code, run.lines, loss_errors(run)) == (1, [], [loss_error(10, offset)])
    assert await cluster.committed() == (offset, 0)


@pytest.mark.parametrize(
    ("offset", "epoch"), [(10, 0), (12, -1), (12, 77)], ids=["a new leader", "a reset", "another cluster's epoch"]
)
async def test_a_group_continues_if_its_epoch_shows_no_loss(offset, epoch):
    cluster = await EpochCluster().start_with_two_epochs()
    await cluster.commit(offset, epoch)
    run = await cluster.consume({"auto.offset.reset": "none"}, "t", until_end=True)
    assert (run.exit_code, run.lines, loss_errors(run)) == (0, cluster.log("t")[offset:], [])
    assert await cluster.committed() == (15, cluster.epoch_at(14))


@pytest.mark.parametrize(("partition_count", "scope"), [(2, "wide"), (3, "wide:0,1")])
async def test_one_reset_drops_the_epochs_of_all_partitions_that_have_offsets(partition_count, scope):
    cluster = await EpochCluster().start()
    await cluster.topics.create("wide", partition_count)
    await cluster.topics.restart_broker()
    await cluster.commit(3, epoch=0, partitions=[TopicPartition("wide", 0), TopicPartition("wide", 1)])
    (message,) = loss_errors(await cluster.consume(CLASSIC, "wide"))
    assert "The same applies to wide-1." in message
    assert "-t wide:0 --to-offset 0\nkcli groups reset g -t wide:1 --to-offset 0\n" in message
    assert message.endswith(f"kcli groups reset g -t {scope} --shift-by 0")


@BY_ID_AND_BY_NAME
@pytest.mark.parametrize("manner", [CLASSIC, MANNERS[-1]], ids=["classic", "consumer"])
async def test_a_commit_is_repeated_until_the_coordinator_knows_the_topic(tmp_path, manner, versions):
    cluster = await EpochCluster().start()
    cluster.newest_versions = versions
    with cluster.faults(tmp_path) as add_fault:
        add_fault("OffsetCommit", error="UNKNOWN_TOPIC_OR_PARTITION", times=3)
        assert (await cluster.consume(manner, "t", until_end=True)).exit_code == 0
    assert await cluster.committed() == (10, 0)


async def test_a_member_fails_if_the_coordinator_never_learns_of_the_topic(tmp_path):
    cluster = await EpochCluster().start()
    with cluster.faults(tmp_path) as add_fault:
        add_fault("OffsetCommit", error="UNKNOWN_TOPIC_ID")
        run = await cluster.consume(CLASSIC, "t", until_end=True)
    assert run.exit_code == 1
    assert run.notices[-1].startswith("Could not leave the group g: its coordinator does not know t yet")


@pytest.mark.parametrize(("metadata_age_ms", "exit_code"), [("600000", 1), ("1000", 0)], ids=["last", "earlier"])
async def test_a_member_reports_a_commit_for_a_topic_that_no_broker_knows(tmp_path, metadata_age_ms, exit_code):
    cluster = await EpochCluster().start()
    with cluster.faults(tmp_path) as add_fault:
        member = asyncio.ensure_future(cluster.consume(RARE_COMMITS | {"metadata.max.age.ms": metadata_age_ms}, "t"))
        await asyncio.sleep(2)
        add_fault("OffsetCommit", error="UNKNOWN_TOPIC_ID")
        add_fault("Metadata", topic="t", error="UNKNOWN_TOPIC_OR_PARTITION")
        run = await member
    assert (run.exit_code, await cluster.committed()) == (exit_code, (-1, -1))
    assert (
        "The last offsets of the group g in t were not committed: the topic is unknown.\n"
        "Unless it has been deleted, its last records will be read again."
    ) in run.notices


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
        assert loss_errors(await cluster.consume(CLASSIC, "t", until_end=True)) == [loss_error(10, 12)]


@pytest.mark.parametrize("effect", FAILURES)
async def test_a_failed_check_is_repeated_only_once_if_the_leader_serves_records(tmp_path, effect):
    cluster = await EpochCluster().start_with_two_epochs()
    await cluster.commit(12, epoch=0)
    with cluster.faults(tmp_path) as add_fault:
        fault = add_fault("OffsetForLeaderEpoch", **effect)
        run = await cluster.consume(CLASSIC, "t", until_end=True)
        assert (run.exit_code, run.lines, loss_errors(run), fault.fired) == (0, cluster.log("t")[12:], [], 2)


async def test_a_leader_that_was_not_ready_is_asked_again(tmp_path):
    cluster = await EpochCluster().start_with_two_epochs()
    await cluster.commit(12, epoch=0)
    with cluster.faults(tmp_path) as add_fault:
        for request in ("OffsetForLeaderEpoch", "Fetch"):
            add_fault(request, error="NOT_LEADER_OR_FOLLOWER", times=2)
        assert loss_errors(await cluster.consume(CLASSIC, "t", until_end=True)) == [loss_error(10, 12)]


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


@BY_ID_AND_BY_NAME
@pytest.mark.parametrize("metadata_age_ms", ["1000", "600000"])
async def test_the_offset_of_a_deleted_topic_does_not_reach_its_successor(versions, metadata_age_ms):
    """The member's output is blocked meanwhile. Its metadata has the new topic before it commits, or the old one."""
    cluster = await EpochCluster().start()
    cluster.newest_versions = versions
    await cluster.topics.append(T0, 400)
    await cluster.consume(CLASSIC, "t", max_records=1)
    recreation = asyncio.ensure_future(after(2, cluster.topics.recreate("t")))
    configs = RARE_COMMITS | {"metadata.max.age.ms": metadata_age_ms}
    run = await cluster.consume(configs, "u", "t", ending=signal_after(5))
    await recreation
    assert 0 < len(run.lines) < 400
    assert not [notice for notice in run.notices if "Could not leave" in notice]
    assert (await cluster.committed(TopicPartition("u", 0)))[0] == len({*run.lines} & {*cluster.log("u")})
    assert await cluster.committed() == (-1, -1)


async def test_a_member_that_reaches_its_offset_again_in_a_recreated_topic_commits_it():
    cluster = await EpochCluster().start()
    await cluster.consume(CLASSIC, "t", until_end=True)
    member = asyncio.ensure_future(cluster.consume(RARE_COMMITS, "t", max_records=10))
    await after(2, cluster.topics.recreate("t"))
    await cluster.topics.append(T0, 10)
    assert (await member).lines == cluster.log("t")
    assert await cluster.committed() == (10, 0)
