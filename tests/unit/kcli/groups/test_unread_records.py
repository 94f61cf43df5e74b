"""Reading the first unread records: their ages in large batches, and the requests that many partitions need."""

import pytest

from kcli.client.model import TopicPartition
from kcli.client.model.offsets import SAMPLE_BYTES
from kcli.errors import BrokerError, Unreachable
from kcli.groups.plan.unread_records import KnownLog, UnreadRecords, count_unread
from kcli.groups.sample_reader import MAX_CALL_BYTES
from kcli.groups.unread_records import read_pieces
from kcli_protocol.errors import ErrorCode
from kcli_protocol.records.batch import header
from kcli_protocol.records.body import Record
from kcli_protocol.records.build import build, rebuild

HOUR_MS = 3_600_000


def batch(offsets, step_ms=HOUR_MS):
    records = [Record(offset, offset * step_ms, None, bytes(4000)) for offset in range(max(offsets) + 1)]
    return rebuild(header(build(records)), [records[offset] for offset in offsets])


class Cluster:
    """The admin calls of a topic whose partitions have these leaders, and all the same batch."""

    def __init__(self, leaders, data, dead=()):
        self.leaders = {TopicPartition("t", index): leader for index, leader in enumerate(leaders)}
        self.data = data
        self.dead = set(dead)
        self.calls = []  # the leader of each offset
        self.failed = {}

    def recent_leaders(self, partitions):
        return self.leaders

    def read_records(self, places, *, whole):
        self.calls.append([self.leaders[partition] for partition, _ in places])
        if self.dead.issuperset(self.calls[-1]):
            raise Unreachable("No broker answers")
        data = self.data if whole else self.data[:SAMPLE_BYTES]
        assert len(places) * len(data) <= MAX_CALL_BYTES
        error = BrokerError(ErrorCode.NETWORK_EXCEPTION)
        return {place: error if self.leaders[place[0]] in self.dead else data for place in places}

    def unread(self, *offsets, end=48):
        logs = read_pieces(self, dict.fromkeys(self.leaders, offsets), self.failed)
        return [count_unread(KnownLog(0, end, pieces), offset) for pieces in logs.values() for offset in offsets]


def test_a_large_batch_that_begins_with_its_newest_record_is_read_in_full():
    newest_first = build([Record(offset, (48 - offset) * HOUR_MS, None, bytes(4000)) for offset in range(48)])
    assert Cluster([1], newest_first).unread(47) == [UnreadRecords(1, True, HOUR_MS)]


def test_each_group_inside_a_large_batch_gets_the_time_of_its_first_unread_record():
    cluster = Cluster([1], batch(range(48)))
    assert cluster.unread(0, 5, 47) == [UnreadRecords(48 - offset, True, offset * HOUR_MS) for offset in (0, 5, 47)]
    assert len(cluster.calls) == 2


def test_records_that_compaction_removed_from_a_large_batch_are_not_unread():
    cluster = Cluster([1], batch([*range(30), 46, 47]))
    assert cluster.unread(35, 40) == 2 * [UnreadRecords(2, True, 46 * HOUR_MS)]


@pytest.mark.parametrize(("offset", "step_ms"), [(0, HOUR_MS), (47, 20)])
def test_large_batch_is_fetched_once_if_its_header_gives_the_age_within_a_second(offset, step_ms):
    cluster = Cluster([1], batch(range(48), step_ms))
    assert (cluster.unread(offset), len(cluster.calls)) == ([UnreadRecords(48 - offset, True, 0)], 1)


def test_large_batches_of_many_partitions_are_fetched_together_as_far_as_memory_allows():
    cluster = Cluster([1, 2] * 100, batch(range(48)))
    assert cluster.unread(47) == 200 * [UnreadRecords(1, True, 47 * HOUR_MS)]
    assert [*map(len, cluster.calls)] == [200, 174, 26]


def test_wide_cluster_gets_a_request_for_about_25_offsets_while_20_brokers_read_at_once():
    cluster = Cluster([*range(120)] * 25, batch([0]))
    assert cluster.unread(0, end=1) == 3000 * [UnreadRecords(1, True, 0)]
    assert [len(set(leaders)) for leaders in cluster.calls] == [21, 21, 22, 21, 22, 18]


def test_dead_leader_that_has_whole_calls_fails_only_its_partitions_and_is_not_awaited_again():
    cluster = Cluster([1] + 2000 * [2], batch([0]), dead={2})
    assert cluster.unread(0, end=1) == [UnreadRecords(1, True, 0), *2000 * [UnreadRecords(1, exact=False)]]
    assert (len(cluster.failed), len(cluster.calls)) == (2000, 2)


def test_failures_are_in_the_order_of_the_partitions():
    cluster = Cluster([3, 2, 1] * 200, batch([0]), dead={2, 3})
    cluster.unread(0)
    assert [*cluster.failed] == [partition for partition, leader in cluster.leaders.items() if leader != 1]


def test_reading_fails_if_no_leader_responds():
    cluster = Cluster([1, 2] * 1000, batch([0]), dead={1, 2})
    with pytest.raises(Unreachable):
        cluster.unread(0)
    assert len(cluster.calls) == 1
