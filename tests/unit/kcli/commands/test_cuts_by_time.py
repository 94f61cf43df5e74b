"""Commands on logs for which Apache Kafka wrongly answers that no record is at or after a time."""

import random
from typing import NamedTuple

import pytest

from kcli.changes.effects.record_counts import count_records
from kcli.client.model import TopicPartition
from kcli.errors import BrokerError, Failure
from kcli.groups.lookup import list_offsets_at_time
from kcli.manifests.activity import producer_uses
from kcli.topics import time_cuts
from kcli_protocol.errors import ErrorCode
from tests.support.fake_admin.world import Script, run
from tests.support.fake_brokers.segmented_log import LAST_MS, SegmentedLog, SegmentedLogs, log_of, random_log

ORDERS = TopicPartition("orders", 0)
NOW_MS, HOUR_MS, DAY_MS = 1_699_963_200_000, 3_600_000, 86_400_000
OLD, RECENT = NOW_MS - 100 * DAY_MS, NOW_MS - 60_000
CLUSTER = f"""broker 1
topic orders 1:1:1
now {NOW_MS}"""
GROUPS = """group billing Classic consumer Empty
share jobs Empty
streams app Empty
part app 0 orders - -"""
RESETS = {
    "consumer-groups --reset-offsets --group billing --topic orders --execute": "billing",
    "streams-groups --reset-offsets --group app --input-topic orders --execute": "app",
    "streams-application-reset --application-id billing --input-topics orders": "billing",
    "share-groups --reset-offsets --group jobs --topic orders --execute": "jobs",
}
BOTH_VERSIONS = pytest.mark.parametrize("has_max_timestamp", [True, False], ids=["Kafka 3", "Kafka 2"])


class WorldLog(NamedTuple):
    """Puts a SegmentedLog into the in-memory cluster."""

    log: SegmentedLog
    start: int
    end: int

    def at(self, time):
        self.log.purge(self.start)
        return self.log.list_offset(time)

    def read(self, offset):
        return self.log.read(offset) if offset >= self.start else BrokerError(ErrorCode.OFFSET_OUT_OF_RANGE)


def cluster(home, log):
    script = Script(home)
    script(CLUSTER)
    script.world.logs[ORDERS] = WorldLog(log, log.start, log.end)
    return script


def purged():
    """A purge has emptied a segment of recent records. Offset 3 is the first recent record that remains."""
    return log_of([RECENT, RECENT], [OLD, RECENT, RECENT], start=2)


def test_a_second_purge_keeps_the_newer_records(tmp_path):
    script = cluster(tmp_path, purged())
    _, err, code = run(["delete-records", "orders", "--before=-1d"], script.world, tmp_path)
    assert (code, script.world.logs[ORDERS].start) == (0, 3)
    assert "Older records can remain" in err


@pytest.mark.parametrize(
    "segments",
    [([-1, -1],), ([OLD, -1],), ([-1, RECENT],), ([-1], [OLD, RECENT])],
    ids=["all", "last", "before the cut", "in the search"],
)
def test_records_without_a_timestamp_are_not_deleted_by_time(segments, tmp_path):
    script = cluster(tmp_path, log_of(*segments))
    _, err, code = run(["delete-records", "orders", "--before=-1d", "--yes"], script.world, tmp_path)
    assert (code, script.world.logs[ORDERS].start) == (1, 0)
    assert "orders-0 has records without a timestamp" in err
    assert "Nothing was deleted. Use --before-offset N" in err


@pytest.mark.parametrize("timestamps", [[10, -1], [10, -1, 40]], ids=["last", "before the cut"])
def test_a_record_without_a_timestamp_is_found_inside_its_batch(timestamps):
    log = SegmentedLog()
    log.append(timestamps)
    with pytest.raises(Failure, match="without a timestamp near offset 1"):
        time_cuts.deletion_offsets(SegmentedLogs({ORDERS: log}), {ORDERS: log.end}, 30)


def test_a_deletion_without_read_permission_needs_the_brokers_proof():
    log = log_of([10, 20])
    assert time_cuts.deletion_offsets(SegmentedLogs({ORDERS: log}, may_read=False), {ORDERS: 2}, 30) == {ORDERS: 2}
    with pytest.raises(Failure, match="requires Read permission"):
        time_cuts.deletion_offsets(
            SegmentedLogs({ORDERS: log}, may_read=False, has_max_timestamp=False), {ORDERS: 2}, 30
        )


def test_a_deletion_fails_if_a_log_is_too_large_to_check(monkeypatch):
    monkeypatch.setattr(time_cuts, "MAX_BYTES", 100_000)
    logs = SegmentedLogs({ORDERS: log_of([10] * 30, value=bytes(50_000))}, has_max_timestamp=False)
    with pytest.raises(Failure, match="cannot confirm that all records of orders-0 are older"):
        time_cuts.deletion_offsets(logs, {ORDERS: 30}, 30)


@pytest.mark.parametrize("line", RESETS)
def test_a_reset_finds_the_record_that_the_broker_misses(line, tmp_path):
    script = cluster(tmp_path, purged())
    script(GROUPS)
    _, err, code = run([*line.split(), "--to-datetime", "2023-11-14T11:00:00.000"], script.world, tmp_path)
    assert code == 0, err
    assert (script.world.committed | script.world.begins)[RESETS[line]][ORDERS].offset == 3


def test_a_reset_that_may_not_check_the_time_advises_an_offset():
    failed = {}
    assert list_offsets_at_time(SegmentedLogs({ORDERS: purged()}, may_read=False), [ORDERS], RECENT, failed) == ({}, [])
    assert failed[ORDERS].message.endswith("Read permission on the topic. Specify an offset instead of a time.")


def test_get_offsets_prints_the_brokers_answer_and_reports_that_it_is_false(tmp_path):
    script = cluster(tmp_path, purged())
    assert run(["get-offsets", "--topic", "orders", "--time", str(NOW_MS - HOUR_MS)], script.world, tmp_path) == (
        "",
        "These partitions have a record at or after that timestamp, although their brokers have found none: "
        "orders-0 (offset 3)\n",
        0,
    )


@pytest.mark.parametrize(
    ("log", "is_unused"),
    [(log_of([OLD]), True), (purged(), False), (log_of([-1, -1]), False), (log_of([OLD, -1]), False)],
    ids=["old", "purged", "without timestamps", "old, then without timestamps"],
)
def test_the_doctor_calls_a_topic_unused_only_if_its_records_are_old(log, is_unused, tmp_path):
    out, err, code = run(["doctor", "unused"], cluster(tmp_path, log).world, tmp_path)
    assert (code, "no records in the last 30 days" in out) == (0, is_unused), out + err


def test_a_manifest_sees_the_producer_of_a_purged_topic(tmp_path):
    future_ms = 2**42
    script = cluster(tmp_path, log_of([future_ms], [future_ms], start=1))
    assert [use.name for use in producer_uses(script.world, ["orders"])] == ["orders"]


def test_the_preview_of_a_retention_counts_only_the_older_records(tmp_path):
    assert count_records(cluster(tmp_path, purged()).world, {"orders": NOW_MS - HOUR_MS}) == {"orders": 1}


def random_cases(has_max_timestamp):
    for seed in range(300):
        rng = random.Random(seed)
        log = random_log(rng)
        yield seed, log, SegmentedLogs({ORDERS: log}, has_max_timestamp=has_max_timestamp), rng.randint(0, LAST_MS)


@BOTH_VERSIONS
def test_a_deletion_keeps_every_newer_record(has_max_timestamp):
    for seed, log, logs, time_ms in random_cases(has_max_timestamp):
        try:
            cut = time_cuts.deletion_offsets(logs, {ORDERS: log.end}, time_ms)[ORDERS]
        except Failure:
            assert any(record.timestamp < 0 for record in log.records()), seed
            continue
        deleted = [record.timestamp for record in log.records() if record.offset < cut]
        assert all(deleted_ms < time_ms for deleted_ms in deleted), seed
        assert cut == log.first_offset_at(time_ms), seed


@BOTH_VERSIONS
def test_a_reset_skips_no_newer_record(has_max_timestamp):
    for seed, log, logs, time_ms in random_cases(has_max_timestamp):
        offsets, _ = list_offsets_at_time(logs, [ORDERS], time_ms, {})
        assert all(record.timestamp < time_ms for record in log.records() if record.offset < offsets[ORDERS]), seed
        assert offsets == {ORDERS: log.first_offset_at(time_ms)}, seed
