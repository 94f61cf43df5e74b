"""Apache Kafka answers -1 to some lookups by time although it has newer records."""

import random

import pytest

from kcli.client.admin.time_lookup import (
    PROOF_BYTES,
    FirstRecord,
    MissedRecord,
    check_no_record,
    corrected,
    find_first_records,
)
from kcli.client.model import TopicPartition
from kcli.client.model.offsets import LogPosition
from kcli_protocol.errors import ErrorCode
from tests.support.fake_brokers.segmented_log import LAST_MS, SegmentedLogs, log_of, random_log

ORDERS = TopicPartition("orders", 0)
LOOKUP, FETCH = "look_up_offsets", "read_batches"
BOTH_VERSIONS = pytest.mark.parametrize("has_max_timestamp", [True, False], ids=["Kafka 3", "Kafka 2"])


def find(logs, time_ms, **options):
    return find_first_records(logs, {ORDERS: time_ms}, **options)[ORDERS]


def test_an_answer_with_a_record_costs_no_further_request():
    logs = SegmentedLogs({ORDERS: log_of([10, 20], [30])})
    assert (find(logs, 15), logs.calls) == (FirstRecord(1, 20), [LOOKUP])


@pytest.mark.parametrize(("has_max_timestamp", "calls"), [(True, [LOOKUP] * 2), (False, [LOOKUP, LOOKUP, FETCH])])
def test_idle_partitions_are_checked_together(has_max_timestamp, calls):
    log = log_of([10, 20], [30])
    logs = SegmentedLogs({TopicPartition("idle", index): log for index in range(200)})
    logs.has_max_timestamp = has_max_timestamp
    records = find_first_records(logs, dict.fromkeys(logs.logs, 40))
    assert (set(records.values()), logs.calls) == ({FirstRecord(-1, is_proven=has_max_timestamp)}, calls)


@BOTH_VERSIONS
def test_a_purged_segment_hides_no_record(has_max_timestamp):
    logs = SegmentedLogs({ORDERS: log_of([10, 20], [30, 40], start=2)}, has_max_timestamp=has_max_timestamp)
    assert logs.list_offsets({ORDERS: 15})[ORDERS].offset == -1
    assert find(logs, 15) == FirstRecord(2, 30)


def test_a_batch_that_compaction_has_emptied_hides_no_record():
    log = log_of([10, 90], [20, 30, 40])
    log.compact({1})
    assert find(SegmentedLogs({ORDERS: log}), 25) == FirstRecord(3, 30)


@pytest.mark.parametrize(("time_ms", "offset"), [(25, 3), (50, -1)])
def test_a_purged_record_from_a_fast_clock_does_not_count(time_ms, offset):
    assert find(SegmentedLogs({ORDERS: log_of([90, 10], [20, 30], start=1)}), time_ms).offset == offset


def test_records_without_a_timestamp_are_reported():
    assert find(SegmentedLogs({ORDERS: log_of([-1], [20, 30])}), 25) == FirstRecord(2, 30, untimed_offset=0)
    assert find(SegmentedLogs({ORDERS: log_of([-1, -1])}), 25) == FirstRecord(-1, is_proven=False, untimed_offset=1)


def test_only_reading_finds_a_hidden_record_before_a_late_last_record():
    logs = SegmentedLogs({ORDERS: log_of([90], [10, 30, 20], start=1)})
    assert find(logs, 25) == FirstRecord(-1, is_proven=False)
    assert find(logs, 25, proof_bytes=PROOF_BYTES) == FirstRecord(2, 30)


def test_reading_stops_at_its_limit():
    logs = SegmentedLogs({ORDERS: log_of([90], [*[10] * 50, 30], start=1, value=bytes(50_000))})
    assert isinstance(find(logs, 25, max_bytes=100_000), MissedRecord)
    assert find(logs, 40, proof_bytes=100_000) == FirstRecord(-1, is_proven=False)
    assert logs.bytes_read < 1_500_000


def test_read_permission_is_needed_only_without_a_proof():
    logs = SegmentedLogs({ORDERS: log_of([10, 20], [30], start=2)}, may_read=False)
    assert find(logs, 40) == FirstRecord(-1)
    error = find(logs, 15)
    assert error.code == ErrorCode.TOPIC_AUTHORIZATION_FAILED
    assert "requires Read permission" in error.message


def test_a_record_that_arrives_after_the_lookup_starts_no_search():
    logs = SegmentedLogs({ORDERS: log_of([10, 20, 30])})
    assert check_no_record(logs, {ORDERS: 25}) == {ORDERS: FirstRecord(2, 30)}
    assert FETCH not in logs.calls


def test_a_view_corrects_each_false_answer_of_a_partition():
    logs = SegmentedLogs({ORDERS: log_of([90], [20, 30], start=1)})
    positions = corrected(logs, logs.look_up_offsets([(ORDERS, time_ms) for time_ms in (50, 15, 40, 25)]))
    assert {time_ms: position.offset for (_, time_ms), position in positions.items()} == {15: 1, 25: 2, 40: -1, 50: -1}


def test_a_view_keeps_the_brokers_answer_if_the_check_cannot_run():
    logs = SegmentedLogs({ORDERS: log_of([10])}, has_max_timestamp=False, may_read=False)
    assert corrected(logs, {(ORDERS, 20): LogPosition(-1)}) == {(ORDERS, 20): LogPosition(-1)}


def test_a_leader_that_returns_no_data_proves_nothing():
    log = log_of([10])
    log.end += 1
    error = find(SegmentedLogs({ORDERS: log}, has_max_timestamp=False), 25)
    assert error.message == "The leader of orders-0 returns no records at offset 1."


@BOTH_VERSIONS
def test_no_record_before_the_answer_is_newer(has_max_timestamp):
    false_answers = 0
    for seed in range(300):
        rng = random.Random(seed)
        log = random_log(rng)
        time_ms = rng.randint(0, LAST_MS)
        logs = SegmentedLogs({ORDERS: log}, has_max_timestamp=has_max_timestamp)
        first = find(logs, time_ms, proof_bytes=PROOF_BYTES)
        cut = log.end if first.offset < 0 else first.offset
        assert all(record.timestamp < time_ms for record in log.records() if record.offset < cut), seed
        assert first.offset < 0 or (first.offset >= log.start and first.timestamp_ms >= time_ms), seed
        false_answers += first.offset != log.list_offset(time_ms).offset
    assert false_answers >= 10
