"""Periodic maintenance of logs; most logs need none."""

from random import Random

import pytest

from kcli_protocol.records import build
from kcli_protocol.records.batch import Record
from kcli_server.log import offset_index
from kcli_server.log.log_loader import LogCheckpoint
from kcli_server.log.partition_log import PartitionLog
from kcli_server.metrics import compaction
from kcli_server.model.log_configs import LogConfig
from tests.sim.inodes import Temper
from tests.support.server_parts.log_dirs import CONFIGS, ONE, TOPIC, Node
from tests.support.server_parts.logs import NOW, new_disk, open_log, records


def test_periodic_maintenance_skips_a_log_with_nothing_left_to_sync() -> None:
    node = Node(ONE)
    dirs = node.started()
    log = dirs.create_log("t", 0, TOPIC, LogConfig(segment_bytes=90))
    for _ in range(3):
        log.append(records(1), 0, NOW)
    assert log.recovery_point == 0
    dirs.sync()
    dirs.sync()  # syncs the directory, after the leader epoch checkpoint got its final name
    assert log.recovery_point == 2
    dirs.tick()
    assert dirs.dirs[0].ticked == {}


def test_a_log_whose_flush_ms_is_set_later_is_flushed_in_time() -> None:
    node = Node(ONE)
    dirs = node.started()
    log = dirs.create_log("t", 0, TOPIC, CONFIGS)
    dirs.tick()
    log.configs = LogConfig(flush_ms=1_000)
    log.append(records(1), 0, NOW)
    node.clock.ms = 999
    dirs.tick()
    assert log.recovery_point == 0
    node.clock.ms = 1_000
    dirs.tick()
    assert log.recovery_point == 1


def test_next_cleaner_checkpoint_has_the_offset_that_compaction_reached() -> None:
    node = Node(ONE)
    dirs = node.started()
    log = dirs.create_log("t", 0, TOPIC, CONFIGS)
    log.append(records(7), 0, NOW)
    node.clock.ms = 5_000
    dirs.tick()
    dirs.dirs[0].note_cleaned(log, 3)
    node.clock.ms = 10_000
    dirs.tick()
    assert node.disk.read(f"{ONE}/cleaner-offset-checkpoint") == b"0\n1\nt 0 3\n"
    dirs.delete_log("t", 0)
    dirs.checkpoint()
    assert node.disk.read(f"{ONE}/cleaner-offset-checkpoint") == b"0\n0\n"


def test_records_that_replace_truncated_ones_do_not_count_as_compacted() -> None:
    dirs = Node(ONE).started()
    log = dirs.create_log("t", 0, TOPIC, CONFIGS)
    for _ in range(3):
        log.append(records(1), 0, NOW)
    log.flush()
    dirs.dir_of(log).note_cleaned(log, 3)
    log.truncate_to(1)
    assert dirs.dir_of(log).cleaned_to(log) == 1


def test_all_dirty_logs_are_compacted_one_after_the_other() -> None:
    node = Node(ONE)
    dirs = node.started()
    config = LogConfig(segment_bytes=90, cleanup_policy=frozenset({"compact"}))
    logs = [dirs.create_log("t", partition, TOPIC, config) for partition in range(20)]
    for log in logs:
        for _ in range(3):
            log.append(bytearray(build.build([Record(0, NOW, b"key", b"value")])), 0, NOW)
        log.hw = log.leo
    dirs.sync()
    assert {dirs.dir_of(log).cleaned_to(log) for log in logs} == {2}
    assert {sum(segment.size > 0 for segment in log.segments) for log in logs} == {2}


def test_a_log_that_becomes_compacted_is_checked_at_once() -> None:
    node = Node(ONE)
    dirs = node.started()
    log = dirs.create_log("t", 0, TOPIC, LogConfig(segment_bytes=90))
    for _ in range(3):
        log.append(bytearray(build.build([Record(0, NOW, b"key", b"value")])), 0, NOW)
    log.hw = log.leo
    dirs.sync()
    dirs.reconfigure(log, LogConfig(segment_bytes=90, cleanup_policy=frozenset({"compact"})))
    dirs.sync()
    assert dirs.dir_of(log).cleaned_to(log) == 2


def test_unsynced_log_switched_to_cleanup_policy_compact_is_compacted_after_its_sync() -> None:
    dirs = Node(ONE).started()
    log = dirs.create_log("t", 0, TOPIC, LogConfig(segment_bytes=90))
    dirs.sync()
    for _ in range(3):
        log.append(bytearray(build.build([Record(0, NOW, b"key", b"value")])), 0, NOW)
    log.hw = log.leo
    dirs.reconfigure(log, LogConfig(segment_bytes=90, cleanup_policy=frozenset({"compact"})))
    dirs.cleaner.tick(dirs.compaction)
    assert dirs.dir_of(log).cleaned_to(log) == 0
    dirs.sync()
    assert dirs.dir_of(log).cleaned_to(log) == 2


def test_uncleanable_log_is_reported_and_its_recreated_topic_is_compacted() -> None:
    node = Node(ONE)
    dirs = node.started()

    def corrupt_log(corruption: bytes) -> PartitionLog:
        config = LogConfig(segment_bytes=90, cleanup_policy=frozenset({"compact"}))
        log = dirs.create_log("t", 0, TOPIC, config)
        for _ in range(3):
            log.append(bytearray(build.build([Record(0, NOW, b"key", b"value")])), 0, NOW)
        first = log.segments[0].file()
        first.pwritev([corruption], first.size() - len(corruption))
        log.hw = log.leo
        dirs.sync()
        return log

    def uncleanable() -> list[object]:
        samples = {metric.prometheus_name: list(metric.samples) for metric in compaction.metrics(dirs)}
        return [value for _, value in samples["kafka_log_logcleanermanager_uncleanable_partitions_count"]]

    corrupt_log(b"!!")
    assert uncleanable() == [1]
    dirs.delete_log("t", 0)
    node.clock.ms += 60_000
    log = corrupt_log(b"")
    assert (uncleanable(), dirs.dir_of(log).cleaned_to(log)) == ([0], 2)


def test_syncs_that_a_writer_waits_for_are_counted() -> None:
    """flush.messages=1: Apache Kafka counts each of them in LogFlushRateAndTimeMs."""
    dirs = Node(ONE).started()
    log = dirs.create_log("t", 0, TOPIC, LogConfig(flush_messages=1))
    before = dirs.syncs
    for _ in range(3):
        log.append(records(1), 0, NOW)
        log.write()
    assert dirs.syncs == before + 3


def test_retention_waits_for_deleted_files_with_the_same_name() -> None:
    log = open_log(new_disk(), segment_bytes=90, file_delete_delay_ms=1_000)
    log.append(records(1), 0, NOW)
    log.truncate_fully_and_start_at(0, NOW)
    for _ in range(3):
        log.append(records(1), 0, NOW)
    log.flush()
    log.advance_log_start(2)
    for now_ms, bases in (0, [0, 1, 2]), (1_000, [0, 1, 2]), (2_000, [2]):
        log.tick(now_ms, NOW, log.leo)
        assert [segment.base for segment in log.segments] == bases


def test_crash_after_a_full_truncation_never_moves_the_log_start_offset() -> None:
    disk = new_disk()
    open_log(disk).close()
    log = open_log(disk, checkpoint=LogCheckpoint(log_start=5), segment_bytes=90)
    assert log.leo == 5
    for _ in range(3):
        log.append(records(1), 0, NOW)
    for seed in range(50):
        recovered = open_log(
            disk.crashed(Random(seed), Temper.SCATTER), checkpoint=LogCheckpoint(log_start=5), segment_bytes=90
        )
        assert recovered.log_start_offset == 5


def test_a_new_log_gets_empty_indexes_without_a_sync() -> None:
    node = Node(ONE)
    dirs = node.started()
    log = dirs.create_log("t", 0, TOPIC, CONFIGS)
    log.epochs.assign(0, 0)
    dirs.sync()
    assert {name: node.disk.read(f"{log.path}/{name}") for name in node.disk.list(log.path) if "meta" not in name} == {
        "00000000000000000000.index": b"",
        "00000000000000000000.log": b"",
        "00000000000000000000.timeindex": b"",
        "leader-epoch-checkpoint": b"0\n1\n0 0\n",
    }
    assert dirs.syncs == 0


@pytest.mark.parametrize("rolls", [False, True], ids=["one segment", "two segments"])
def test_index_and_epoch_files_are_kept_up_to_date_while_appending(rolls: bool) -> None:
    node = Node(ONE)
    dirs = node.started()
    log = dirs.create_log("t", 0, TOPIC, LogConfig(index_interval_bytes=0))
    log.append(records(1), 0, NOW)
    if rolls:
        log.roll(NOW)
    for leader_epoch in (0, 0, 3):
        log.append(records(1), leader_epoch, NOW)
        dirs.sync()
    active = log.segments.active
    saved_index = offset_index.parse(node.disk.read(f"{active.stem}.index"), active.size)
    assert list(saved_index.offsets) == ([1, 2] if rolls else [1, 2, 3])
    assert node.disk.read(f"{log.path}/leader-epoch-checkpoint") == b"0\n2\n0 0\n3 3\n"
