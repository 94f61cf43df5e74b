"""A reader notices when a new leader has other records at the offsets that it has read (KIP-320)."""

import random
from uuid import UUID

import pytest

from kcli.client.consumer.read_log import OffsetOrigin
from kcli.client.consumer.truncation import EpochEnd, LogPosition, LogTruncated, OlderLeader, is_truncated
from kcli.client.model import TopicPartition
from tests.support.fake_brokers.log_broker import LogCluster
from tests.support.fake_brokers.open_ranges import opened
from tests.support.fake_brokers.partition_log import PartitionLog
from tests.support.fake_brokers.readers import T0, batch, filled, reader
from tests.support.thorough import seeds

NEW = [b"new-%d" % number for number in range(40)]


def test_new_leader_with_all_records_causes_no_truncation_notice() -> None:
    with LogCluster({"t": 1}, nodes=2) as cluster, reader(cluster) as consumer:
        filled(cluster)
        consumer.fetcher.assign({T0: 0})
        consumer.until(T0, 50)
        cluster.elect_unclean(T0, 50, [batch(NEW)])
        assert (consumer.until(T0, 90), consumer.notices) == (NEW, [])


def test_reading_continues_at_first_lost_offset_after_unclean_election() -> None:
    with LogCluster({"t": 1}, nodes=2) as cluster, reader(cluster) as consumer:
        filled(cluster)
        consumer.fetcher.assign({T0: 0})
        consumer.until(T0, 50)
        cluster.elect_unclean(T0, 20, [batch(NEW)])
        assert consumer.until(T0, 60) == NEW
        assert consumer.notices == [
            "t-0 has lost its records from offset 20 on, possibly in an unclean leader election. "
            "Reading of t-0 continues at offset 20."
        ]


def test_a_committed_offset_has_its_topic_id_and_awaits_its_check_before_any_fetch() -> None:
    with LogCluster({"t": 1}, nodes=2) as cluster, reader(cluster) as consumer:
        cluster.elect_unclean(T0, 0)
        consumer.until_known()
        fetcher = consumer.fetcher
        fetcher.continue_at_commit(T0, 5, OffsetOrigin(epoch=0))
        assert fetcher.read_log(T0).origin(5) == (consumer.network.topology.topics["t"].topic.id, 0)
        assert fetcher.awaits_commit_check(T0)
        fetcher.drop([T0])
        assert not fetcher.awaits_commit_check(T0)


def test_log_truncation_fails_with_auto_offset_reset_none() -> None:
    with LogCluster({"t": 1}, nodes=2) as cluster, reader(cluster, {"auto.offset.reset": "none"}) as consumer:
        filled(cluster)
        consumer.fetcher.assign({T0: 0})
        consumer.until(T0, 50)
        cluster.elect_unclean(T0, 20, [batch(NEW)])
        with pytest.raises(LogTruncated, match="t-0 has lost its records from offset 20 on"):
            consumer.until(T0, 60)


@pytest.mark.parametrize("seed", seeds(8, thorough=100))
def test_every_surviving_record_is_returned_once_if_logs_are_truncated_while_responses_are_buffered(seed: int) -> None:
    rng = random.Random(seed)
    with LogCluster({"t": 4}, nodes=4) as cluster, reader(cluster) as consumer:
        filled(cluster)
        consumer.until_known()
        fetcher, network = consumer.fetcher, consumer.network
        returned = {TopicPartition(*partition): [] for partition in cluster.logs}
        fetcher.assign(dict.fromkeys(returned, 0))

        def poll_slowly() -> None:
            """A poll returns one response. The others arrive while the caller is busy, as a member of a group is."""
            for fetched in fetcher.poll(0)[0]:
                returned[fetched.topic_partition].extend(fetched.values())
            network.wait_for_responses(10_000)

        poll_slowly()
        for partition in rng.sample([*returned], 3):
            cluster.elect_unclean(partition, rng.randrange(15, 50, 5), [batch(NEW)])
        network.keep_metadata_of(None)
        network.poll(0)
        network.wait_for_responses(10_000)
        while any(fetcher.position(partition) < log.end for partition, log in cluster.logs.items()):
            poll_slowly()
        for partition, log in cluster.logs.items():
            surviving = log.values()
            assert [value for value in returned[partition] if value in surviving] == surviving
            assert len({*returned[partition]}) == len(returned[partition])


def read_two_epochs(cluster: LogCluster, consumer) -> None:
    """Read the offsets up to 50, which have leader epoch 0, and ten more with epoch 1."""
    filled(cluster)
    cluster.elect_unclean(T0, 50, [batch(NEW[:10])])
    consumer.fetcher.assign({T0: 0})
    consumer.until(T0, 60)


def test_the_loss_of_a_whole_epoch_repeats_no_records_that_were_fetched_with_it() -> None:
    with LogCluster({"t": 1}, nodes=2) as cluster, reader(cluster) as consumer:
        read_two_epochs(cluster, consumer)
        cluster.elect_unclean(T0, 50, [batch(NEW)])
        assert consumer.until(T0, 90) == NEW


def test_epoch_removed_by_compaction_is_not_reported_as_truncation() -> None:
    with LogCluster({"t": 1}, nodes=2) as cluster, reader(cluster) as consumer:
        read_two_epochs(cluster, consumer)
        del cluster.logs[T0].batches[-1]
        cluster.elect_unclean(T0, 60, [batch(NEW)])
        assert (consumer.until(T0, 100), consumer.notices) == (NEW, [])


def test_epoch_removed_by_retention_is_not_reported_as_truncation() -> None:
    with LogCluster({"t": 1}, nodes=2) as cluster, reader(cluster) as consumer:
        read_two_epochs(cluster, consumer)
        del cluster.logs[T0].batches[-1]
        cluster.log_start[T0] = 60
        cluster.elect_unclean(T0, 60, [batch(NEW)])
        assert (consumer.until(T0, 100), consumer.notices) == (NEW, [])


def test_an_unknown_end_of_the_epoch_is_not_a_truncation() -> None:
    assert not is_truncated(LogPosition(50, 1, is_exact=True), EpochEnd(0))


def test_records_replaced_by_an_older_leader_epoch_raise_log_truncated() -> None:
    with LogCluster({"t": 1}, nodes=2) as cluster, reader(cluster, {"auto.offset.reset": "none"}) as consumer:
        read_two_epochs(cluster, consumer)
        log = cluster.logs[T0]
        log.truncate(50)
        log.epoch = 0
        log.append(batch(NEW))
        cluster.elect_unclean(T0, 90)
        with pytest.raises(LogTruncated, match="t-0 has lost records, possibly"):
            consumer.until(T0, 90)


def test_a_topic_that_was_created_again_is_read_from_its_start() -> None:
    with LogCluster({"t": 1}) as cluster, reader(cluster) as consumer:
        filled(cluster, batches=2)
        consumer.fetcher.assign({T0: 0})
        consumer.until(T0, 10)
        with cluster.lock:
            cluster.ids["t"], cluster.logs[T0] = UUID(int=99), PartitionLog()
            cluster.logs[T0].append(batch(NEW))
        assert consumer.until(T0, 40) == NEW


def test_resuming_a_range_at_a_truncated_position_raises_log_truncated() -> None:
    with LogCluster({"t": 1}, nodes=2) as cluster, opened(cluster) as source:
        filled(cluster)
        (whole,) = source.resolve([T0])
        first_part = source.read([whole._replace(end=30)])
        list(first_part)
        cluster.elect_unclean(T0, 20, [batch(NEW)])
        with pytest.raises(LogTruncated):
            list(source.read([whole._replace(start=30)], after=first_part.log_positions()))


@pytest.mark.parametrize(("epoch", "failure"), [(0, LogTruncated), (1, OlderLeader)])
def test_a_short_log_has_lost_records_unless_its_leader_is_older_than_the_position(epoch: int, failure) -> None:
    with LogCluster({"t": 1}) as cluster, opened(cluster) as source:
        filled(cluster)
        with pytest.raises(failure):
            source.check_positions({T0: LogPosition(60, epoch, is_exact=True)})


@pytest.mark.parametrize("seed", seeds(10, thorough=50))
def test_is_truncated_exactly_if_the_logs_diverge_before_the_position(seed: int) -> None:
    """Two replicas lead in turn, and sometimes follow each other."""
    rng, logs = random.Random(seed), [PartitionLog(), PartitionLog()]
    for epoch in range(8):
        leader, follower = rng.sample(logs, 2)
        leader.epoch = epoch
        for _ in range(rng.randrange(4)):
            leader.append(batch([b"%d" % epoch]))
        if rng.random() < 0.3:
            follower.batches, follower.end = list(leader.batches), leader.end
    read, present = (log.values() for log in logs)
    for offset, value in enumerate(read, 1):
        position = LogPosition(offset, int(value), is_exact=True)
        end = EpochEnd(0, *logs[1].end_of_epoch(position.epoch))
        assert is_truncated(position, end) == (read[:offset] != present[:offset])
