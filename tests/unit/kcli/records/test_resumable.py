"""Resuming an interrupted write: a second process finds what the first one wrote, and continues without duplicates."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from uuid import UUID

import pytest

from kcli.client.consumer.truncation import LogTruncated
from kcli.client.model import TopicPartition
from kcli.client.pipeline.encoding import encode_values
from kcli.errors import ClusterChanged, ConfigurationError, Failure
from kcli.records.ranges.identity import Replaced
from kcli.records.resumable.run_journal import RunJournal
from kcli.records.resumable.target_writer import TargetWriter, WriteStart, producer_configs
from kcli_protocol.errors import ErrorCode
from kcli_protocol.records.batch import GZIP
from tests.support.fake_brokers.log_broker import LOSE, LogCluster
from tests.support.fake_brokers.open_ranges import opened
from tests.support.fake_brokers.readers import QUICK, T0, batch

VALUES = [b"%d" % number for number in range(8)]
BATCHES = [encode_values(VALUES[index : index + 2], [1, 1], 1000, 0, None) for index in range(0, 8, 2)]


@contextmanager
def process(cluster: LogCluster) -> Iterator[TargetWriter]:
    with opened(cluster) as source:
        yield TargetWriter(source, producer_configs(QUICK))


def interrupted_write(cluster: LogCluster) -> dict[tuple[str, int], WriteStart]:
    """Write three of the four batches."""
    with process(cluster) as writer:
        starts = writer.starts([T0])
        writer.write_until_rejected({T0: BATCHES[:3]})
    return starts


def test_records_of_other_producers_are_not_counted() -> None:
    with LogCluster({"t": 1}, troubles=[None, LOSE]) as cluster, process(cluster) as writer:
        starts = interrupted_write(cluster)
        cluster.logs[T0].append(batch(VALUES[6:]))
        arrived = writer.read_back(starts)[T0]
        assert (arrived.count, bool(arrived.others), arrived.is_known) == (6, True, True)


def test_resume_does_not_duplicate_batches_above_the_high_watermark() -> None:
    with LogCluster({"t": 1}) as cluster, process(cluster) as writer:
        starts = interrupted_write(cluster)
        cluster.ends[T0] = 2  # the high watermark waits for a follower
        arrived = writer.read_back(starts)[T0]
        assert arrived.count == 2
        writer.continue_write(T0, arrived)
        writer.write_until_rejected({T0: BATCHES[1:]})
        assert cluster.values() == VALUES


@pytest.mark.parametrize(("log_start", "count", "is_known"), [(4, 6, True), (6, 0, False)])
def test_resumed_write_can_count_earlier_records_unless_their_last_batch_was_deleted(
    log_start: int, count: int, is_known: bool
) -> None:
    with LogCluster({"t": 1}) as cluster, process(cluster) as writer:
        starts = interrupted_write(cluster)
        cluster.log_start[T0] = log_start
        arrived = writer.read_back(starts)[T0]
        assert (arrived.count, arrived.is_known) == (count, is_known)


def test_nothing_is_written_to_a_recreated_topic() -> None:
    with LogCluster({"t": 1}) as cluster, process(cluster) as writer:
        writer.starts([T0])
        cluster.ids["t"] = UUID(int=99)
        with pytest.raises(Replaced, match="Topic t was deleted and recreated"):
            writer.write_until_rejected({T0: BATCHES})
        assert cluster.values() == []


def test_another_cluster_at_the_same_address_is_noticed() -> None:
    with LogCluster({"t": 1}) as cluster, process(cluster) as writer:
        writer.starts([T0])
        cluster.cluster_id = "other"
        with pytest.raises(ClusterChanged, match="its id is other, and was c"):
            writer.starts([T0])


@pytest.mark.parametrize("later_batches", [0, 5])
def test_log_truncation_is_detected_even_if_the_log_has_grown_again(later_batches: int) -> None:
    with LogCluster({"t": 1}, nodes=2) as cluster, process(cluster) as writer:
        writer.starts([T0])
        writer.write_until_rejected({T0: BATCHES})
        cluster.elect_unclean(T0, 8)
        writer.starts([T0])
        cluster.elect_unclean(T0, 4, [batch(VALUES)] * later_batches)
        with pytest.raises(LogTruncated, match="t-0 has lost its records from offset 4 on"):
            writer.starts([T0])


def test_rejected_record_stops_only_its_partition_and_write_can_resume() -> None:
    mixed = encode_values([b"2", bytes(500), b"3"], [1, 500, 1], 1000, 0, None)
    other = TopicPartition("t", 1)
    with LogCluster({"t": 2}, max_message_bytes=200) as cluster, process(cluster) as writer:
        starts = writer.starts([T0, other])
        rejections = writer.write_until_rejected({T0: [BATCHES[0], mixed, *BATCHES[2:]], other: BATCHES})
        assert {
            partition: (error.delivered, error.code, *error.reasons) for partition, error in rejections.items()
        } == {T0: (3, ErrorCode.MESSAGE_TOO_LARGE, 3)}
        writer.write_until_rejected({T0: [encode_values([b"3"], [1], 1000, 0, None), *BATCHES[2:]]})
        assert cluster.values() == VALUES * 2
        assert writer.read_back(starts)[T0].count == 8


def test_a_batch_is_halved_to_find_an_invalid_record_that_the_broker_does_not_identify() -> None:
    invalid = ErrorCode.INVALID_RECORD.value
    with LogCluster({"t": 1}, troubles=[invalid, None, invalid]) as cluster, process(cluster) as writer:
        writer.starts([T0])
        rejected = writer.write_until_rejected({T0: BATCHES[:1]})[T0]
        assert (rejected.delivered, list(rejected.reasons), cluster.values()) == (1, [1], VALUES[:1])


def test_an_error_that_is_not_about_records_fails_the_write() -> None:
    denied = ErrorCode.TOPIC_AUTHORIZATION_FAILED.value
    with LogCluster({"t": 1}, troubles=[denied]) as cluster, process(cluster) as writer:
        writer.starts([T0])
        with pytest.raises(Failure, match="Cannot produce to t-0: Topic authorization failed"):
            writer.write_until_rejected({T0: BATCHES})
        assert cluster.values() == []


def test_rejected_batch_that_cannot_be_split_fails_as_a_whole() -> None:
    undecodable = BATCHES[1]._replace(codec=GZIP)
    with (
        LogCluster({"t": 1}, troubles=[None, *[ErrorCode.CORRUPT_MESSAGE.value] * 3]) as cluster,
        process(cluster) as writer,
    ):
        writer.starts([T0])
        rejected = writer.write_until_rejected({T0: [BATCHES[0], undecodable]})[T0]
        assert (rejected.delivered, list(rejected.reasons)) == (2, [2, 3])
        assert rejected.reasons[2].startswith("A record batch cannot be decompressed (gzip)")


def test_producer_configs_that_disable_idempotence_are_rejected() -> None:
    with pytest.raises(ConfigurationError, match="disable idempotence"):
        producer_configs({"acks": "1"})


def test_second_concurrent_copy_of_the_same_records_fails_on_the_journal_lock(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    with (
        RunJournal("copy", {"topic": "a"}).locked(),
        RunJournal("copy", {"topic": "b"}).locked(),
        pytest.raises(Failure, match="Another kcli copy is writing the same records"),
        RunJournal("copy", {"topic": "a"}).locked(),
    ):
        pytest.fail("both runs have the lock")
