"""OsDisk on a real file system."""

import contextlib
import ctypes
import errno
import fcntl
import os
from collections.abc import Sequence
from pathlib import Path

import pytest

from kcli_protocol.buffers import Buffer
from kcli_server.log import os_disk as real
from kcli_server.log.os_disk import OsDisk
from kcli_server.ports import Disk
from tests.support.server_parts.logs import NOW, content, idempotent, open_log, records, reopened


def test_os_disk_implements_the_disk_interface() -> None:
    disk: Disk = OsDisk()
    assert disk.is_dir("/")


def test_a_file_is_written_read_truncated_and_synced(tmp_path: Path) -> None:
    disk, path = OsDisk(), f"{tmp_path}/f"
    with pytest.raises(FileNotFoundError):
        disk.open(path)
    file = disk.open(path, create=True)
    assert file.pwritev([b"hello ", memoryview(b"world")], 0) == 11
    assert file.pread(100, 6) == b"world"
    assert file.pread(2, 0) == b"he"
    assert file.pread(2, 50) == b""
    file.truncate(5)
    file.sync()
    assert (file.size(), disk.size(path), disk.read(path)) == (5, 5, b"hello")
    file.close()
    file.close()


def test_replacing_a_file_never_writes_into_the_old_one(tmp_path: Path) -> None:
    """A crash could otherwise leave half of a checkpoint."""
    disk, path = OsDisk(), f"{tmp_path}/checkpoint"
    disk.replace(path, b"old")
    with contextlib.closing(disk.open(path)) as old_file:
        disk.replace(path, b"new")
        assert (old_file.pread(10, 0), disk.read(path)) == (b"old", b"new")


def test_a_system_without_syncfs_syncs_all_volumes(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    calls = list[str]()
    monkeypatch.setattr(ctypes, "CDLL", lambda name, use_errno: object())
    monkeypatch.setattr(os, "sync", lambda: calls.append("sync"))
    OsDisk().sync_volume(str(tmp_path))
    assert calls == ["sync"]


def test_data_that_was_just_written_is_in_the_page_cache(tmp_path: Path) -> None:
    with contextlib.closing(OsDisk().open(str(tmp_path / "file"), create=True)) as file:
        file.pwritev([bytes(2_000_000)], 0)
        assert file.is_cached(2_000_000, 0)


@pytest.mark.parametrize(("code", "is_cached"), [(errno.EAGAIN, False), (errno.EOPNOTSUPP, True), (errno.EIO, True)])
def test_is_cached_is_false_only_if_the_read_would_block(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, code: int, is_cached: bool
) -> None:
    def fail_for_the_last_byte(fd: int, buffers: object, offset: int, flags: int) -> int:
        if offset == 1_999_999:
            raise OSError(code, os.strerror(code))
        return 1

    monkeypatch.setattr(os, "preadv", fail_for_the_last_byte)
    with contextlib.closing(OsDisk().open(str(tmp_path / "file"), create=True)) as file:
        assert file.is_cached(1_000_000, 1_000_000) == (is_cached or not hasattr(os, "RWF_NOWAIT"))


def test_pwritev_writes_more_buffers_than_one_system_call_accepts(tmp_path: Path) -> None:
    buffers = [bytes([n % 256]) * (n % 7) for n in range(5000)]
    file = OsDisk().open(f"{tmp_path}/f", create=True)
    assert file.pwritev(buffers, 3) == sum(map(len, buffers))
    assert file.pread(1 << 20, 3) == b"".join(buffers)


def test_a_short_write_is_continued(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    original = os.pwritev

    def short(fd: int, buffers: Sequence[Buffer], offset: int) -> int:
        return original(fd, [memoryview(buffers[0])[:3]], offset)

    monkeypatch.setattr(os, "pwritev", short)
    file = OsDisk().open(f"{tmp_path}/f", create=True)
    assert file.pwritev([b"abcdefgh", b"", b"ij", b"klmno"], 0) == 15
    assert file.pread(100, 0) == b"abcdefghijklmno"


@pytest.mark.parametrize(
    ("rejection", "expected"), [(None, ["full"]), (errno.ENOTSUP, ["full", "plain"]), (errno.EIO, ["full"])]
)
def test_sync_uses_f_fullfsync_on_macos(
    rejection: int | None, expected: list[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Per macOS fsync(2), only F_FULLFSYNC flushes the drive's cache.

    Network drives do not support it, and fall back to fsync; other errors are raised.
    """
    calls: list[str] = []

    def full(fd: int, command: int) -> None:
        calls.append("full")
        assert command == 51
        if rejection is not None:
            raise OSError(rejection, "refused")

    monkeypatch.setattr(real, "_FULL", 51)
    monkeypatch.setattr(fcntl, "fcntl", full)
    monkeypatch.setattr(os, "fsync", lambda fd: calls.append("plain"))
    with contextlib.nullcontext() if rejection != errno.EIO else pytest.raises(OSError, match="refused"):
        OsDisk().sync_dir(str(tmp_path))
    assert calls == expected


def test_replacing_a_file_leaves_the_new_content_and_no_temporary_file(tmp_path: Path) -> None:
    disk = OsDisk()
    disk.replace(f"{tmp_path}/f", b"one")
    disk.replace(f"{tmp_path}/f", b"two")
    assert disk.read(f"{tmp_path}/f") == b"two"
    assert disk.list(str(tmp_path)) == ["f"]


def test_directories_are_created_listed_renamed_and_removed(tmp_path: Path) -> None:
    disk = OsDisk()
    disk.make_dirs(f"{tmp_path}/a/b")
    disk.make_dirs(f"{tmp_path}/a/b")
    disk.replace(f"{tmp_path}/a/b/f", b"x")
    disk.rename(f"{tmp_path}/a/b", f"{tmp_path}/a/c")
    disk.sync_dir(f"{tmp_path}/a")
    disk.sync_volume(f"{tmp_path}")
    assert (disk.exists(f"{tmp_path}/a/b"), disk.is_dir(f"{tmp_path}/a/c")) == (False, True)
    assert disk.modified_ms(f"{tmp_path}/a/c/f") > 1_600_000_000_000
    disk.remove(f"{tmp_path}/a/c/f")
    disk.remove_tree(f"{tmp_path}/a")
    assert disk.list(str(tmp_path)) == []
    total, usable = disk.usage(str(tmp_path))
    assert total >= usable > 0


def test_remaining_returns_the_unwritten_buffers_after_a_short_write() -> None:
    assert real._remaining([b"ab", b"cd", b"ef"], 3) == [b"d", b"ef"]
    assert real._remaining([b"ab", b"cd"], 2) == [b"cd"]
    assert real._remaining([b"ab"], 2) == []


@pytest.mark.parametrize("clean", [True, False])
def test_a_log_works_on_a_real_disk(tmp_path: Path, clean: bool) -> None:
    disk = OsDisk()
    log = open_log(disk, f"{tmp_path}/t-0", segment_bytes=500, index_interval_bytes=0)
    for n in range(20):
        log.append(idempotent(7, n), n // 4, NOW)
        log.append(records(2), n // 4, NOW)
    original = content(log)
    log.truncate_to(50)
    log.flush()
    again = reopened(log, disk, clean=clean, segment_bytes=500)
    assert again.leo == 49
    assert original.startswith(content(again))
    again.close()
