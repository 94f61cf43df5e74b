"""Which batches `topics describe --traffic` reads and counts."""

import pytest

from kcli.client.model import TopicPartition
from kcli.client.model.offsets import LogPosition
from kcli.commands.topics.traffic.batch_queries import MAX_BYTES, query_batches
from kcli.commands.topics.traffic.rates import Log, LogSample, Period, TopicTraffic
from kcli.errors import BrokerError
from kcli_protocol.errors import ErrorCode
from kcli_protocol.records.batch import Record
from kcli_protocol.records.build import build

END = 1000
LAST_OFFSET_DELTA = slice(23, 27)


class Leader:
    """Responds to every fetch of a partition with the same data, and remembers what was asked for."""

    def __init__(self, *responses):
        self.responses = responses
        self.requests = []

    def read_batches(self, offsets, max_bytes):
        self.requests.append((offsets, max_bytes))
        return {partition: self.responses[partition.partition] for partition in offsets}


def statistics_of(leader, ends=None):
    ends = ends or [END] * len(leader.responses)
    logs = {index: Log(0, LogSample(end, None), LogSample(end, None), None) for index, end in enumerate(ends)}
    statistics, failures = query_batches(leader, {"orders": TopicTraffic(Period(0, 1000), False, {}, logs)})
    return statistics.get("orders"), failures


def batch(*offsets, size=10):
    """A batch with these offsets. As after compaction, its header spans those that are missing between them."""
    data = bytearray(build([Record(0, 0, b"k", bytes(size))] * len(offsets), base_offset=offsets[0]))
    data[LAST_OFFSET_DELTA] = (offsets[-1] - offsets[0]).to_bytes(4)
    return bytes(data)


def test_only_complete_batches_before_the_end_count_unless_compaction_has_changed_them():
    data = batch(0, 1, 2) + batch(3, 5) + batch(END) + batch(END + 1)[:-1]
    statistics, _ = statistics_of(Leader(data))
    assert (statistics.record_counts, statistics.record_sizes) == ({3: 1}, {11: 3})
    assert statistics.read_bytes == 2 * len(data)


def test_the_sixteen_largest_partitions_are_read_in_proportion():
    leader = Leader(*[batch(0, size=10_000)] * 20)
    statistics_of(leader, [1000 * index for index in range(20)])
    offsets, max_bytes = leader.requests[1]
    counts = {index: 1000 * index - offset for (_, index), offset in offsets.items()}
    assert sorted(counts) == [*range(4, 20)]
    assert counts[16] == pytest.approx(4 * counts[4], abs=4)
    assert max_bytes / 3 < counts[19] * 10_000 < max_bytes


def test_late_records_do_not_lead_to_a_read_before_the_start_of_the_log():
    leader = Leader(batch(0))
    log = Log(0, LogSample(100, None), LogSample(140, None), LogPosition(0, 0), late_records=30)
    query_batches(leader, {"orders": TopicTraffic(Period(0, 1000), False, {}, {0: log})})
    assert leader.requests[1][0] == {TopicPartition("orders", 0): 0}


def test_huge_batches_are_not_read_twice():
    statistics, _ = statistics_of(Leader(batch(0, size=33_000_000)))
    assert (statistics.batches, statistics.read_bytes <= MAX_BYTES) == (1, True)


@pytest.mark.parametrize(
    ("response", "reason"),
    [
        (BrokerError(ErrorCode.TOPIC_AUTHORIZATION_FAILED), "Topic authorization failed"),
        (batch(0)[:-15] + b"\x7f" * 15, "A record batch has invalid records"),
        (bytes(11) + b"\x0e" + bytes(14), "The messages have a format from before Kafka 0.11, which has no batches"),
    ],
    ids=["denied", "corrupt", "old format"],
)
def test_a_partition_that_cannot_be_read_is_reported_and_leaves_the_others_known(response, reason):
    failures = (f"Cannot read {TopicPartition('orders', 0)}: {reason}",)
    assert statistics_of(Leader(response)) == (None, failures)
    statistics, messages = statistics_of(Leader(response, batch(0)))
    assert (statistics.partitions, messages) == ({1}, failures)
