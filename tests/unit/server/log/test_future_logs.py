"""Future logs (copies in another log directory): creation, restart, discarding and promotion.

No crash loses records.
"""

from functools import cache
from random import Random

import pytest

from kcli_server.log.log_manager import LogManager, LogSize
from kcli_server.log.partition_log import PartitionLog, StorageFailed
from tests.sim.disk import MemoryDisk
from tests.sim.inodes import Temper
from tests.support.server_parts.log_dirs import CONFIGS, EIO, ID_ONE, ONE, TOPIC, TWO, Node
from tests.support.server_parts.logs import NOW, content, records

COUNT = 5


def moving(node: Node) -> tuple[LogManager, PartitionLog, PartitionLog]:
    """Create a durable log in the first directory, and a complete but unsynced future log in the second."""
    dirs = node.started()
    log = dirs.create_log("t", 0, TOPIC, CONFIGS, ID_ONE)
    for _ in range(COUNT):
        log.append(records(2), 0, NOW)
    log.advance_log_start(3)
    log.hw = 8
    log.flush()
    dirs.checkpoint()
    copy = dirs.future_logs.create("t", 0, TOPIC, CONFIGS, dirs.dirs[1])
    copied(log, copy)
    return dirs, log, copy


def copied(log: PartitionLog, copy: PartitionLog) -> None:
    copy.truncate_fully_and_start_at(log.log_start_offset, NOW)
    copy.append_as_follower(log.read(log.log_start_offset, 1 << 20, log.leo).data, NOW)
    copy.advance_log_start(log.log_start_offset)


@cache
def original_content() -> bytes:
    _, original, _ = moving(Node())
    return content(original)


def assert_complete(log: PartitionLog | None) -> None:
    assert log is not None
    assert (log.log_start_offset, log.leo, log.topic_id, log.failed) == (3, 2 * COUNT, TOPIC, False)
    assert content(log) == original_content()


def names(disk: MemoryDisk) -> list[str]:
    """The directories of the partition, without the unique part of their names."""
    directories = [f"{path}/{name}" for path in (ONE, TWO) for name in disk.list(path) if name.startswith("t-0")]
    return [f"{name.split('.')[0]}{name[name.rfind('-') :]}" if "." in name else name for name in directories]


def test_a_future_log_in_a_failed_directory_is_not_listed() -> None:
    dirs, _, _ = moving(Node())
    dirs.dirs[1].fail(OSError(EIO, "Input/output error"))
    assert list(dirs.future_logs) == []


def test_caught_up_future_log_replaces_the_current_log() -> None:
    node = Node()
    dirs, log, copy = moving(node)
    assert names(node.disk) == ["/one/t-0", "/two/t-0-future"]
    assert copy.path.endswith("-future")
    assert len(copy.path.partition(".")[2].removesuffix("-future")) == 32
    swapped = dirs.future_logs.replace_original("t", 0)
    assert (swapped.path, swapped.hw, swapped is dirs.get("t", 0)) == ("/two/t-0", 8, True)
    assert_complete(swapped)
    assert log.failed
    assert copy.failed
    assert (list(dirs), list(dirs.future_logs)) == ([swapped], [])
    assert names(node.disk) == ["/one/t-0-delete", "/two/t-0"]
    swapped.append(records(1), 1, NOW)
    node.clock.ms += CONFIGS.file_delete_delay_ms
    dirs.tick()
    assert names(node.disk) == ["/two/t-0"]


def test_future_log_is_described_with_its_lag() -> None:
    dirs, log, copy = moving(Node())
    log.append(records(3), 0, NOW)
    assert [directory.logs for directory in dirs.describe()] == [
        (LogSize("t", 0, log.size),),
        (LogSize("t", 0, copy.size, is_future=True, lag=3),),
    ]


def test_future_log_continues_after_a_restart() -> None:
    node = Node()
    dirs, _, _ = moving(node)
    dirs.checkpoint()
    node.killed()
    dirs = node.started()
    copy = dirs.future_logs.get("t", 0)
    assert copy is not None
    assert (copy.log_start_offset, copy.leo) == (3, 2 * COUNT)
    dirs.close()
    dirs = node.started()
    assert dirs.future_logs.get("t", 0) is not None
    assert_complete(dirs.future_logs.replace_original("t", 0))


@pytest.mark.parametrize("end", ["discard", "delete"])
def test_discarded_future_log_leaves_no_files(end: str) -> None:
    node = Node()
    dirs, log, copy = moving(node)
    if end == "discard":
        dirs.future_logs.discard("t", 0)
        dirs.future_logs.discard("t", 0)
    else:
        dirs.delete_log("t", 0)
    dirs.tick()
    assert (dirs.future_logs.get("t", 0), copy.failed) == (None, True)
    node.clock.ms += CONFIGS.file_delete_delay_ms
    dirs.tick()
    assert names(node.disk) == (["/one/t-0"] if end == "discard" else [])
    assert log.failed == (end == "delete")


def test_startup_keeps_one_future_log_and_none_next_to_the_current_log() -> None:
    """Extra future logs come from a crash between discarding one and starting another, or from manual copies."""
    node = Node(ONE, TWO, "/three")
    dirs, _, copy = moving(node)
    dirs.close()
    name = copy.path.rpartition("/")[2]
    for path in (f"{ONE}/{name}", f"{TWO}/{name.replace('0-future', '1-future')}", f"/three/{name}"):
        node.disk.make_dirs(path)
    dirs = node.started()
    dirs.tick()
    assert [
        directory for directory in (ONE, TWO, "/three") for name in node.disk.list(directory) if "-future" in name
    ] == [TWO]
    assert len(list(dirs.future_logs)) == 1


@pytest.mark.slow
def test_crash_anywhere_in_a_future_log_swap_leaves_a_complete_log() -> None:
    """Checks a disk state for each change on disk, with several ways to lose unsynced data."""
    node = Node()
    dirs, _, _ = moving(node)
    images: list[MemoryDisk] = []

    def keep(operation: str, path: str) -> None:
        node.disk.before = lambda operation, path: None
        for temper in Temper:
            images.extend(node.disk.crashed(Random(seed), temper) for seed in range(4))
        node.disk.before = keep

    node.disk.before = keep
    dirs.future_logs.replace_original("t", 0)
    dirs.checkpoint()
    keep("", "")
    for image in images:
        image.before = lambda operation, path: None
    # Most crashes leave the same directories and files as another one.
    images = list({(*names(image), *sorted(image.files().items())): image for image in images}.values())
    adopted = stayed = 0
    for image in images:
        image.locks.clear()
        after = Node()
        after.disk = image
        dirs = after.started()
        log = dirs.get("t", 0)
        if log is None:
            log = dirs.future_logs.adopt("t", 0)
            adopted += 1
        stayed += log.path == "/one/t-0"
        assert_complete(log)
        copies = list(dirs.future_logs)
        assert len(copies) == (log.path == "/one/t-0")
        if copies:  # the move continues
            copied(log, copies[0])
            assert_complete(dirs.future_logs.replace_original("t", 0))
        dirs.tick()
        dirs.close()
        dirs = after.started()
        assert_complete(dirs.get("t", 0))
    assert adopted > 0
    assert stayed > 0
    assert len(images) > stayed + adopted


@pytest.mark.parametrize(
    ("operation", "pattern", "offline", "path"),
    [
        ("rename", "/one/t-0", ONE, "/one/t-0"),
        ("rename", "/two/*-future", TWO, "/one/t-0"),
        ("sync_dir", "/two", TWO, "/one/t-0"),
        ("sync", "/two/*", TWO, "/one/t-0"),
        ("sync_dir", "/one", ONE, "/one/t-0"),
    ],
)
def test_disk_failure_during_a_future_log_swap_keeps_the_original_log(
    operation: str, pattern: str, offline: str, path: str
) -> None:
    node = Node()
    dirs, _, _ = moving(node)
    node.disk.fail(EIO, operation, pattern)
    with pytest.raises(StorageFailed):
        dirs.future_logs.replace_original("t", 0)
    log = dirs.get("t", 0)
    assert log is not None
    assert (node.offline, log.path, log.failed) == ([offline], path, offline == ONE)
    if offline == TWO:
        assert_complete(log)
        log.append(records(1), 1, NOW)
        assert dirs.future_logs.get("t", 0) is None
