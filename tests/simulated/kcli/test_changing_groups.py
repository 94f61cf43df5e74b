"""Console consumers that inherit an assignment or offsets, on a simulated broker."""

import asyncio
import signal

import pytest

from kcli.client.model import TopicPartition
from kcli.client.pipeline.stop_signals import Stopped
from kcli.cluster.faults import Fault
from kcli.cluster.local_cluster import LocalCluster
from kcli.records.plan.record_filter import record_filter
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages.delete_records import DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic
from kcli_server.local_control.interceptor import Interceptor
from tests.sim.actors import Place
from tests.sim.group_cluster import Cluster, after
from tests.sim.reader_world import CLASSIC, MANNERS, Pipe

STATIC = {"group.instance.id": "one"}
WAITING = (
    "The group g is waiting for an open transaction that has committed offsets for it.\n"
    "Kafka aborts a transaction soon after its timeout. "
    "From Kafka 3.0, look for the state Ongoing in: kcli transactions list"
)
NEW = TopicPartition("new", 0)
EVERY_RECORD = record_filter(texts=["x"])
manners = pytest.mark.parametrize("manner", MANNERS[1:], ids=["range", "cooperative", "consumer"])


@manners
@pytest.mark.parametrize(("pattern", "keeps_t"), [("u", False), ("t|u", True)])
async def test_a_static_follower_returns_with_other_topics(manner, pattern, keeps_t):
    cluster = await Cluster().start()
    leader = asyncio.ensure_future(cluster.consume(manner, include="none"))
    await after(1, cluster.consume(manner | STATIC, "t", max_records=1))
    expected = [*(cluster.log("t")[1:] if keeps_t else []), *cluster.log("u")]
    run = await cluster.consume(manner | STATIC, include=pattern, max_records=len(expected))
    assert (sorted(run.lines), leader.done()) == (expected, False)
    await leader


@pytest.mark.parametrize("return_s", [0, 3], ids=["after its return", "while it is away"])
async def test_a_static_leader_reads_an_added_partition(return_s):
    cluster = await Cluster().start()
    await cluster.consume(CLASSIC | STATIC, "t", until_end=True)
    run, _ = await asyncio.gather(
        after(return_s, cluster.consume(CLASSIC | STATIC, "t", max_records=3)),
        after(2, cluster.topics.add_partition("t")),
    )
    assert run.lines == cluster.log("t", 1)


async def test_a_leader_still_watches_other_members_topics_after_it_has_explained_a_delay(tmp_path):
    cluster = await Cluster().start()
    interceptor = Interceptor(str(tmp_path), cluster.nodes[0].broker, None)
    cluster.nodes[0].intercept_clients(interceptor.intercept)
    Fault(LocalCluster(str(tmp_path)), ["OffsetFetch"], error="COORDINATOR_LOAD_IN_PROGRESS", times=70)
    interceptor.reload()
    leader = asyncio.ensure_future(cluster.consume(CLASSIC, "t"))
    follower = asyncio.ensure_future(after(0.5, cluster.consume(CLASSIC, "u", max_records=13)))
    await after(6, cluster.topics.add_partition("u"))
    assert (await follower).lines == cluster.log("u") + cluster.log("u", 1)
    assert (await leader).notices[0].startswith("The group g cannot start yet")
    interceptor.close()


@pytest.mark.parametrize(("reset", "exit_code", "count"), [("earliest", 0, 10), ("latest", 0, 0), ("none", 1, 0)])
async def test_until_latest_applies_auto_offset_reset_to_an_offset_beyond_the_end(reset, exit_code, count):
    cluster = await Cluster().start()
    producer = await cluster.begin_commit(100)
    await producer.end(commit=True)
    run = await cluster.consume({"auto.offset.reset": reset}, "t", until_end=True)
    assert (run.exit_code, len(run.lines)) == (exit_code, count)
    assert await producer.position("g", Place("t", 0)) == (100 if exit_code else 10)


@manners
@pytest.mark.parametrize(("commits", "start"), [(True, 8), (False, 0)])
async def test_a_member_waits_for_pending_offsets_and_says_so_once(manner, commits, start):
    cluster = await Cluster().start()
    producer = await cluster.begin_commit(8)
    run, _ = await asyncio.gather(cluster.consume(manner, "t", until_end=True), after(6, producer.end(commits)))
    assert (run.exit_code, run.lines, run.notices.count(WAITING)) == (0, cluster.log("t")[start:], 1)


@pytest.mark.parametrize("join_delay_ms", [0, 4_000])
async def test_a_timeout_during_that_wait_is_a_failure(join_delay_ms):
    cluster = await Cluster().start(join_delay_ms)
    await cluster.begin_commit(8)
    run = await cluster.consume(CLASSIC, "t", timeout_ms=1_000)
    assert (run.exit_code, run.lines, run.notices.count(WAITING)) == (1, [], 1)


async def test_a_member_that_does_not_commit_ignores_pending_offsets():
    cluster = await Cluster().start()
    await cluster.begin_commit(8)
    run = await cluster.consume({"enable.auto.commit": "false"}, "t", until_end=True)
    assert (run.exit_code, run.lines) == (0, cluster.log("t"))


async def test_a_member_explains_its_silence_even_if_its_last_rebalance_has_added_no_partition():
    cluster = await Cluster().start()
    await cluster.consume(MANNERS[-1], "t", "u", until_end=True)
    run, _ = await asyncio.gather(
        cluster.consume(MANNERS[-1], "t", "u", from_beginning=True), after(0.2, cluster.consume(MANNERS[-1], "t", "u"))
    )
    assert any(notice.startswith("Group g resumes from its committed offsets") for notice in run.notices)


async def test_a_search_that_ends_early_lists_its_unread_partitions(tmp_path):
    cluster = await Cluster().start()
    interceptor = Interceptor(str(tmp_path), cluster.nodes[0].broker, None)
    cluster.nodes[0].intercept_clients(interceptor.intercept)
    fault = Fault(LocalCluster(str(tmp_path)), ["Fetch"], topic="u", error="NOT_LEADER_OR_FOLLOWER")

    async def summary():
        interceptor.reload()
        search = record_filter(texts=["absent"])
        run = await cluster.consume(CLASSIC, "t", "u", timeout_ms=2_000, until_end=True, filter=search)
        return next(notice for notice in run.notices if notice.startswith("Searched 10 records"))

    with fault:
        assert (await summary()).endswith("The search ended early. Not searched to the end: u-0.")
    assert (await summary()).endswith("0 records match.")
    interceptor.close()


def close_when_full(pipe):
    pipe.is_closed = not pipe.is_writable(0) or pipe.is_closed


def signal_when_full(pipe):
    if not pipe.is_writable(0):
        raise Stopped(signal.SIGTERM)


@pytest.mark.parametrize("until_end", [False, True])
@pytest.mark.parametrize("ending", [close_when_full, signal_when_full])
async def test_a_search_counts_the_matches_that_its_output_never_took_and_commits_none_of_them(ending, until_end):
    cluster = await Cluster().start()
    await cluster.topics.append(TopicPartition("t", 0), 400)
    run = await cluster.consume(CLASSIC, "t", filter=EVERY_RECORD, ending=ending, until_end=until_end)
    assert run.summary == "Searched 410 records of 1 partition: 410 records match."
    assert 0 < len(run.lines) < 410
    assert run.lines + (await cluster.consume(CLASSIC, "t", until_end=True)).lines == cluster.log("t")


@pytest.mark.parametrize("keeps_partition", [False, True])
async def test_a_search_counts_each_record_and_match_once_if_a_rebalance_drops_its_output(keeps_partition):
    """The output takes nothing until a second member has joined. The first of the instance ids gets the partition."""
    cluster = await Cluster().start()
    await cluster.topics.append(TopicPartition("t", 0), 400)
    clock = asyncio.get_running_loop().time
    blocked_until_s = clock() + 6

    def read_later(pipe):
        if clock() >= blocked_until_s:
            Pipe._drain(pipe)

    search, other = await asyncio.gather(
        cluster.consume(CLASSIC | {"group.instance.id": "b"}, "t", filter=EVERY_RECORD, ending=read_later),
        after(2, cluster.consume(CLASSIC | {"group.instance.id": "c" if keeps_partition else "a"}, "t")),
    )
    assert (search.lines + other.lines, bool(other.lines)) == (cluster.log("t"), not keeps_partition)
    assert search.summary == "Searched 410 records of 1 partition: 410 records match."


async def test_a_search_counts_its_partitions_without_records():
    cluster = await Cluster().start()
    await cluster.topics.create("empty", 2)
    run = await cluster.consume(CLASSIC, "t", "empty", until_end=True, filter=EVERY_RECORD)
    assert run.summary == "Searched 10 records of 3 partitions: 10 records match."


@pytest.mark.parametrize("until_end", [False, True])
async def test_a_search_names_its_offline_partitions(until_end):
    cluster = await Cluster().start(more_brokers=1)
    await cluster.consume(CLASSIC, "none", timeout_ms=100)  # creates __consumer_offsets on both brokers
    await cluster.topics.create("two", 2)
    partitions = cluster.nodes[0].broker.image.topics["two"].partitions
    (offline,) = (index for index, partition in partitions.items() if partition.leader == 1)
    await cluster.nodes.stop(1)
    run = await cluster.consume(CLASSIC, "two", timeout_ms=3_000, until_end=until_end, filter=EVERY_RECORD)
    assert (
        run.summary
        == f"Searched 0 records of 2 partitions: 0 records match. Skipped offline partitions: two-{offline}."
    )


async def test_a_partition_that_goes_offline_after_it_was_searched_is_not_called_skipped(tmp_path):
    cluster = await Cluster().start(more_brokers=1)
    await cluster.topics.create("two", 2)
    for index in range(2):
        await cluster.topics.append(TopicPartition("two", index), 1)
    interceptor = Interceptor(str(tmp_path), cluster.nodes[0].broker, None)
    cluster.nodes[0].intercept_clients(interceptor.intercept)
    with Fault(LocalCluster(str(tmp_path)), ["Fetch"], topic="two", error="NOT_LEADER_OR_FOLLOWER"):
        interceptor.reload()
        search = asyncio.ensure_future(
            cluster.consume(CLASSIC, "two", timeout_ms=60_000, until_end=True, filter=EVERY_RECORD)
        )
        await after(3, cluster.nodes.stop(1))
        await asyncio.sleep(3)
    interceptor.reload()
    assert (await search).summary == "Searched 2 records of 2 partitions: 2 records match."
    interceptor.close()


@pytest.mark.parametrize(
    ("reset", "summary"),
    [
        (
            "earliest",
            "Searched 4 records of 1 partition: 4 records match. "
            "Skipped because records were deleted: 5 offsets of t-0.",
        ),
        (
            "latest",
            "Searched 0 records of 1 partition: 0 records match. Not searched: 9 offsets of t-0. "
            "To search the records that remain, use --from-beginning without a group.",
        ),
    ],
)
async def test_a_search_names_the_offsets_that_it_skips_because_the_groups_offset_was_deleted(reset, summary):
    cluster = await Cluster().start()
    await cluster.consume(CLASSIC, "t", max_records=1)
    client = cluster.nodes.client(0)
    client.use_newest(ApiKey.DELETE_RECORDS)
    await client.call(
        ApiKey.DELETE_RECORDS, DeleteRecordsRequest([DeleteRecordsTopic("t", [DeleteRecordsPartition(0, 6)])], 5000)
    )
    run = await cluster.consume({"auto.offset.reset": reset}, "t", until_end=True, filter=EVERY_RECORD)
    assert run.summary == summary


@manners
async def test_a_member_that_has_waited_for_a_topic_prints_its_first_records_but_no_old_ones(manner):
    cluster = await Cluster().start()
    member = asyncio.ensure_future(cluster.consume(manner | {"auto.offset.reset": "latest"}, "new", "t"))
    await after(2.2, cluster.topics.create("new", 2))
    for partition in (0, 1):
        await cluster.topics.append(TopicPartition("new", partition), 5)
    run = await member
    assert (run.exit_code, sorted(run.lines)) == (0, sorted(cluster.log("new", 0) + cluster.log("new", 1)))


@manners
async def test_a_member_that_ends_before_its_topic_exists_fails_and_says_how_to_miss_nothing(manner):
    cluster = await Cluster().start()
    run = await cluster.consume(manner | {"auto.offset.reset": "latest"}, "new", "t", timeout_ms=1_000)
    assert (run.exit_code, run.notices[-1]) == (
        1,
        "The group g has no offsets in new, which did not exist, so its next run would skip the records that arrive "
        "until then.\nTo read them, add --from-beginning to that run.",
    )
    await cluster.topics.create("new", 1)
    await cluster.topics.append(TopicPartition("new", 0), 5)
    run = await cluster.consume(manner, "new", "t", from_beginning=True)
    assert (run.exit_code, run.lines) == (0, cluster.log("new"))


@manners
async def test_a_member_that_may_create_its_topic_leaves_an_offset_for_the_next_run(manner):
    cluster = await Cluster().start()
    cluster.may_create_topics = True
    configs = manner | {"auto.offset.reset": "latest"}
    assert (await cluster.consume(configs, "new", timeout_ms=1_000)).exit_code == 0
    cluster.topics.logs[NEW] = []
    await cluster.topics.append(NEW, 5)
    assert (await cluster.consume(configs, "new", timeout_ms=1_000)).lines == cluster.log("new")


async def test_a_member_prints_the_records_that_reach_its_created_topic_before_it_has_joined():
    cluster = await Cluster().start(join_delay_ms=3_000)
    cluster.may_create_topics = True
    member = asyncio.ensure_future(cluster.consume({"auto.offset.reset": "latest"}, "new"))
    cluster.topics.logs[NEW] = []
    await after(1.5, cluster.topics.append(NEW, 5))
    assert (await member).lines == cluster.log("new")


@pytest.mark.parametrize("topic", ["t", "new"], ids=["existing", "created"])
async def test_a_member_that_may_create_its_topic_does_not_bring_it_back_after_a_deletion(topic):
    cluster = await Cluster().start()
    cluster.may_create_topics = True
    cluster.topics.logs[NEW] = []
    member = asyncio.ensure_future(cluster.consume({}, topic, timeout_ms=20_000))
    await after(7, cluster.topics.delete(topic))
    await after(5, cluster.topics.create(topic, 3))
    await cluster.topics.append(TopicPartition(topic, 2), 5)
    assert (await member).lines[-5:] == cluster.log(topic, 2)


async def test_a_member_whose_topic_was_deleted_before_its_first_commit_ends_without_an_error_if_the_group_had_one():
    cluster = await Cluster().start()
    await cluster.consume({}, "t", max_records=5)
    member = asyncio.ensure_future(cluster.consume({"auto.commit.interval.ms": "600000"}, "t"))
    await after(5, cluster.topics.delete("t"))
    run = await member
    assert (run.exit_code, len(run.lines)) == (0, 5)
    assert not [notice for notice in run.notices if "group g" in notice]


@manners
async def test_a_member_whose_topic_was_deleted_ends_without_an_error(manner):
    cluster = await Cluster().start()
    member = asyncio.ensure_future(cluster.consume(manner | {"auto.offset.reset": "latest"}, "t"))
    await after(7, cluster.topics.append(TopicPartition("t", 0), 5))
    await after(0.1, cluster.topics.delete("t"))
    run = await member
    assert (run.exit_code, len(run.lines)) == (0, 5)
    assert not [notice for notice in run.notices if "group g" in notice]


@pytest.mark.parametrize("configs", [{}, {"auto.offset.reset": "latest", "enable.auto.commit": "false"}])
async def test_a_missing_topic_is_no_failure_if_the_next_run_does_not_depend_on_an_offset(configs):
    cluster = await Cluster().start()
    assert (await cluster.consume(configs, "new", timeout_ms=1_000)).exit_code == 0
