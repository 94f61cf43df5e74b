"""All log directories of a node: their logs, their checkpoints, and the failure of one of them."""

import zlib
from uuid import UUID

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import METADATA_TOPIC, METADATA_TOPIC_ID, TopicId
from kcli_server.log import log_manager as log_dirs
from kcli_server.log.log_manager import DEFAULT_CONFIGS, LogSize
from kcli_server.log.partition_log import StorageFailed
from kcli_server.model.log_configs import LogConfig
from tests.support.server_parts.log_dirs import (
    CONFIGS,
    EIO,
    ID_ONE,
    ID_TWO,
    ONE,
    TOPIC,
    TWO,
    Node,
    formatted,
    rejection,
)
from tests.support.server_parts.logs import NOW, content, idempotent, records

# -- logs


def test_logs_are_spread_over_the_directories() -> None:
    dirs = Node().started()
    for n in range(4):
        dirs.create_log("t", n, TOPIC, CONFIGS)
    assert dirs.create_log("t", 4, TOPIC, CONFIGS, ID_TWO).path == "/two/t-4"
    assert [len(directory.logs) for directory in dirs.describe()] == [2, 3]
    log = dirs.get("t", 4)
    assert log is not None
    assert dirs.dir_of(log).directory_id == ID_TWO
    assert dirs.get("t", 5) is None


def test_cordoned_directory_gets_new_logs_only_if_all_are_cordoned() -> None:
    """KIP-1066: a directory is cordoned before its disk is replaced."""
    dirs = Node().started()
    dirs.cordon(["/two"])
    assert {dirs.create_log("t", n, TOPIC, CONFIGS).path for n in range(3)} == {"/one/t-0", "/one/t-1", "/one/t-2"}
    dirs.cordon(["*"])
    assert dirs.create_log("t", 3, TOPIC, CONFIGS).path == "/two/t-3"


@pytest.mark.parametrize("clean", [True, False])
def test_logs_and_offsets_are_the_same_after_a_restart(clean: bool) -> None:
    node = Node()
    dirs = node.started()
    for n in range(3):
        log = dirs.create_log("t", n, TOPIC, CONFIGS)
        log.append(idempotent(7, 0, n + 2), 5, NOW)
        log.hw = n + 1
        log.advance_log_start(1)
    before = [(log.path, log.leo, log.hw, log.log_start_offset, log.topic_id, content(log)) for log in dirs]
    if clean:
        dirs.close(11)
        assert node.disk.read("/one/.kafka_cleanshutdown") == b'{"version":0,"brokerEpoch":11}'
    else:
        dirs.checkpoint()
        node.killed()
    dirs = node.started()
    assert not node.disk.exists("/one/.kafka_cleanshutdown")
    assert sorted((x.path, x.leo, x.hw, x.log_start_offset, x.topic_id, content(x)) for x in dirs) == sorted(before)
    assert [x.recovery_point for x in dirs] == ([x.leo for x in dirs] if clean else [0, 0, 0])


def test_checkpoints_are_written_in_kafkas_format_every_few_seconds() -> None:
    node = Node()
    dirs = node.started()
    log = dirs.create_log("first", 0, TOPIC, CONFIGS)
    log.append(records(3), 0, NOW)
    log.flush()
    log.hw = 2
    node.clock.ms = 4_999
    dirs.tick()
    assert b"first" not in node.disk.read("/one/recovery-point-offset-checkpoint")
    node.clock.ms = 5_000
    dirs.tick()
    assert node.disk.read("/one/recovery-point-offset-checkpoint") == b"0\n1\nfirst 0 3\n"
    assert node.disk.read("/one/replication-offset-checkpoint") == b"0\n1\nfirst 0 2\n"
    assert node.disk.read("/one/log-start-offset-checkpoint") == b"0\n0\n"


def test_retention_runs_at_the_check_interval() -> None:
    node = Node()
    dirs = node.started()
    log = dirs.create_log("t", 0, TOPIC, LogConfig(retention_ms=0, segment_bytes=90))
    for _ in range(3):
        log.append(records(1), 0, NOW)
    log.hw = 3
    node.clock.ms = 299_999
    dirs.tick()
    assert log.log_start_offset == 0
    node.clock.ms = 300_000
    dirs.tick()
    assert log.log_start_offset == 3


def test_a_deleted_log_is_renamed_first_so_that_its_name_is_free() -> None:
    node = Node(ONE)
    dirs = node.started()
    log = dirs.create_log("t", 0, TOPIC, CONFIGS)
    log.append(records(3), 0, NOW)
    log.advance_log_start(2)
    dirs.delete_log("t", 0)
    dirs.delete_log("t", 0)
    with pytest.raises(StorageFailed):
        log.append(records(1), 0, NOW)
    [doomed] = [name for name in node.disk.list(ONE) if name.endswith("-delete")]
    assert doomed.startswith("t-0.")
    other = dirs.create_log("t", 0, TopicId(UUID(int=5000)), CONFIGS)
    assert (other.leo, other.log_start_offset, dirs.get("t", 0)) == (0, 0, other)
    # The old log's checkpoint entries must not apply to the new log after a crash.
    assert b"t 0" not in node.disk.read(f"{ONE}/log-start-offset-checkpoint")
    node.clock.ms = 60_000
    dirs.tick()
    assert not node.disk.exists(f"{ONE}/{doomed}")


def test_deleted_log_directory_left_by_a_crash_is_removed() -> None:
    node = Node(ONE)
    dirs = node.started()
    dirs.create_log("t", 0, TOPIC, CONFIGS)
    dirs.delete_log("t", 0)
    node.killed()
    dirs = node.started()
    dirs.tick()
    assert not [name for name in node.disk.list(ONE) if name.endswith("-delete")]
    assert list(dirs) == []


def test_directories_that_are_not_partitions_are_ignored() -> None:
    node = Node(ONE)
    for name in ("lost+found", "t-0.abc-future", "t-1.abc-stray", f"{METADATA_TOPIC}-0"):
        node.disk.make_dirs(f"{ONE}/{name}")
    node.disk.replace(f"{ONE}/bootstrap-0", b"a file")
    dirs = node.started()
    assert list(dirs) == []
    assert {"lost+found", "t-0.abc-future", "t-1.abc-stray"} <= set(node.disk.list(ONE))


def test_directory_with_another_topic_id_fails_with_inconsistent_topic_id() -> None:
    node = Node(ONE)
    dirs = node.started()
    dirs.create_log("t", 0, TOPIC, CONFIGS).append(records(1), 0, NOW)
    dirs.close()
    dirs = node.made()
    dirs.claim(1)
    with pytest.raises(Rejected) as rejected:
        dirs.create_log("t", 0, TopicId(UUID(int=5000)), CONFIGS)
    assert rejected.value.code is ErrorCode.INCONSISTENT_TOPIC_ID
    assert dirs.get("t", 0) is None


def test_partition_in_two_log_directories_fails_the_load() -> None:
    node = Node()
    node.disk.make_dirs("/one/t-0")
    node.disk.make_dirs("/two/t-0")
    dirs = node.made()
    dirs.claim(1)
    assert rejection(lambda: dirs.load(lambda topic: CONFIGS)) == "Partition t-0 is in /one/t-0 and in /two/t-0."


def test_metadata_log_is_not_listed_with_the_partition_logs() -> None:
    node = Node()
    dirs = node.made(TWO)
    dirs.claim(1)
    metadata = dirs.open_metadata_log(CONFIGS)
    dirs.load(lambda topic: CONFIGS)
    assert (metadata.path, metadata.topic_id, list(dirs)) == (f"/two/{METADATA_TOPIC}-0", METADATA_TOPIC_ID, [])
    metadata.append(records(2), 1, NOW)
    dirs.close()
    dirs = node.made(TWO)
    dirs.claim(1)
    assert dirs.open_metadata_log(CONFIGS).leo == 2


def test_the_metadata_log_may_have_its_own_directory() -> None:
    node = Node(ONE)
    formatted(node.disk, TWO, ID_TWO)
    dirs = node.made(TWO)
    assert dirs.claim(1) == "c"
    metadata = dirs.open_metadata_log(CONFIGS)
    dirs.load(lambda topic: CONFIGS)
    dirs.create_log("t", 0, TOPIC, CONFIGS)
    assert metadata.path == f"/two/{METADATA_TOPIC}-0"
    dirs.tick()
    dirs.close()
    assert node.disk.exists("/one/.kafka_cleanshutdown")
    assert not node.disk.locks


def test_describe_reports_volume_and_log_sizes() -> None:
    node = Node()
    node.disk.volume(TWO, 1 << 20)
    dirs = node.started()
    log = dirs.create_log("t", 0, TOPIC, CONFIGS, ID_TWO)
    log.append(records(1), 0, NOW)
    described = dirs.describe()[1]
    assert (described.path, described.directory_id, described.error) == (TWO, ID_TWO, None)
    assert described.total_bytes == 1 << 20 > described.usable_bytes > 0
    assert described.logs == (LogSize("t", 0, 88),)


# -- failures


def test_a_failing_directory_goes_offline_and_the_others_stay_online() -> None:
    node = Node()
    dirs = node.started()
    logs = [dirs.create_log("t", n, TOPIC, CONFIGS, ID_TWO) for n in range(2)]
    other = dirs.create_log("t", 2, TOPIC, CONFIGS, ID_ONE)
    for log in (*logs, other):
        log.append(records(1), 0, NOW)
    node.disk.fail(EIO, "write", "/two/t-0/*")
    with pytest.raises(StorageFailed):
        logs[0].append(records(1), 0, NOW)
    assert node.offline == [TWO]
    assert [log.failed for log in (*logs, other)] == [True, True, False]
    assert other.append(records(1), 0, NOW).base_offset == 1
    assert dirs.create_log("t", 3, TOPIC, CONFIGS, ID_TWO).path == "/one/t-3"
    assert dirs.get("t", 0) is logs[0]
    node.clock.ms = 10_000
    dirs.tick()
    dirs.close()
    assert (node.disk.exists("/one/.kafka_cleanshutdown"), node.disk.exists("/two/.kafka_cleanshutdown")) == (
        True,
        False,
    )


@pytest.mark.parametrize("operation", ["sync", "rename", "write"])
def test_a_checkpoint_that_cannot_be_written_takes_the_directory_offline(operation: str) -> None:
    node = Node()
    dirs = node.started()
    log = dirs.create_log("t", 0, TOPIC, CONFIGS, ID_TWO)
    log.append(records(1), 0, NOW)
    log.hw = 1
    node.disk.fail(EIO, operation, "/two/*-offset-checkpoint.tmp")
    dirs.checkpoint()
    assert (node.offline, log.failed) == ([TWO], True)


def test_without_an_online_directory_no_log_is_created() -> None:
    node = Node(ONE)
    dirs = node.started()
    node.disk.fail(EIO, "make", "/one/t-*")
    with pytest.raises(StorageFailed):
        dirs.create_log("t", 0, TOPIC, CONFIGS).append(records(1), 0, NOW)
    node.disk.heal()
    with pytest.raises(StorageFailed):
        dirs.create_log("t", 0, TOPIC, CONFIGS)


def test_only_a_limited_number_of_partition_directories_is_created_at_a_time() -> None:
    node = Node(ONE)
    dirs = node.started(directories_per_tick=2)
    before = node.disk.list(ONE)
    for index in range(3):
        dirs.create_log("t", index, TOPIC, CONFIGS)
    assert [name for name in node.disk.list(ONE) if name not in before] == ["t-0", "t-1"]
    dirs.tick()
    dirs.create_log("t", 3, TOPIC, CONFIGS)
    assert [name for name in node.disk.list(ONE) if name.startswith("t-")] == ["t-0", "t-1", "t-3"]


def test_deferred_log_directory_is_created_with_the_first_record() -> None:
    """A node may have many partitions without records."""
    node = Node(ONE)
    dirs = node.started(directories_per_tick=0)
    log = dirs.create_log("t", 0, TOPIC, CONFIGS)
    log.epochs.assign(3, 0)
    assert (log.read(0, 100, 0).data, log.largest_timestamp(), log.batch_by_timestamp(0, 0)) == (b"", -1, None)
    log.truncate_to(0)
    log.flush()
    log.tick(0, NOW, 0)
    assert not node.disk.is_dir("/one/t-0")
    log.append(records(2), 3, NOW)
    assert node.disk.list("/one/t-0") == ["00000000000000000000.log", "partition.metadata"]
    dirs.close()
    [reloaded] = node.started()
    assert (reloaded.topic_id, reloaded.leo, reloaded.epochs.entries) == (TOPIC, 2, [(3, 0)])


def test_a_deleted_log_without_records_has_no_files() -> None:
    node = Node(ONE)
    dirs = node.started(directories_per_tick=0)
    before = node.disk.list(ONE)
    for index, end in enumerate((dirs.delete_log, dirs.set_aside)):
        dirs.create_log("t", index, TOPIC, CONFIGS)
        end("t", index)
    dirs.create_log("t", 2, TOPIC, CONFIGS).hw = 0
    dirs.close()
    assert [name for name in node.disk.list(ONE) if name not in before] == [".kafka_cleanshutdown"]
    assert list(node.started(directories_per_tick=0)) == []


def test_many_logs_are_deleted_with_one_sync() -> None:
    node, synced = Node(ONE), list[str]()
    dirs = node.started()
    for index in range(5):
        dirs.create_log("t", index, TOPIC, CONFIGS).append(records(1), 0, NOW)
    node.disk.before = lambda operation, path: synced.append(path) if operation == "sync_dir" else None
    for index in range(4):
        dirs.delete_log("t", index)
    assert synced == []
    dirs.sync_names()
    dirs.sync_names()
    assert synced == [ONE]
    dirs.delete_log("t", 4)
    dirs.create_log("t", 4, TOPIC, CONFIGS)  # the old log must not reappear in its place after a crash
    assert synced == [ONE, ONE]


def test_follower_can_start_at_any_offset_before_the_log_directory_exists() -> None:
    node = Node(ONE)
    node.started().create_log("t", 0, TOPIC, CONFIGS).truncate_fully_and_start_at(7)
    node.killed()
    [reloaded] = node.started()
    assert (reloaded.log_start_offset, reloaded.leo, reloaded.topic_id) == (7, 7, TOPIC)


def test_a_log_that_cannot_be_read_does_not_stop_the_node() -> None:
    node = Node(ONE)
    node.disk.make_dirs("/one/t-0")
    file = node.disk.open("/one/t-0/00000000000000000000.log", create=True)
    old = bytes(2) + b"\xff" * 8  # magic 0, without key and value
    file.pwritev([3 * (bytes(8) + (14).to_bytes(4, "big") + zlib.crc32(old).to_bytes(4, "big") + old)], 0)
    file.close()
    dirs = node.started()
    assert dirs.get("t", 0) is None
    assert node.disk.size("/one/t-0/00000000000000000000.log") == 78
    assert dirs.create_log("t", 1, TOPIC, CONFIGS).leo == 0
    with pytest.raises(Rejected):
        dirs.create_log("t", 0, TOPIC, CONFIGS)


def test_corrupt_checkpoint_files_are_ignored() -> None:
    node = Node(ONE)
    dirs = node.started()
    dirs.create_log("t", 0, TOPIC, CONFIGS).append(records(3), 0, NOW)
    dirs.close()
    for name in ("recovery-point-offset-checkpoint", "replication-offset-checkpoint", "log-start-offset-checkpoint"):
        node.disk.replace(f"{ONE}/{name}", b"rubble")
    [log] = node.started()
    assert (log.leo, log.hw, log.log_start_offset) == (3, 0, 0)


def test_the_retention_check_of_many_logs_is_spread_over_several_ticks(monkeypatch: pytest.MonkeyPatch) -> None:
    """Checking ten thousand logs takes longer than a client should wait. Logs deleted meanwhile are skipped."""
    monkeypatch.setattr(log_dirs, "CHECKED_PER_TICK", 2)
    node, configs = Node(ONE), LogConfig(retention_ms=1)
    dirs = node.started()
    logs = [dirs.create_log("t", index, TOPIC, configs) for index in range(5)]
    for log in logs:
        log.append(records(1), 0, NOW)
        log.hw = log.leo
    node.clock.ms = DEFAULT_CONFIGS.retention_check_ms
    starts = []
    for _ in range(3):
        dirs.tick()
        dirs.sync()
        dirs.delete_log("t", 3)
        starts.append([log.log_start_offset for log in logs])
    assert starts == [[1, 1, 0, 0, 0], [1, 1, 1, 0, 0], [1, 1, 1, 0, 1]]
