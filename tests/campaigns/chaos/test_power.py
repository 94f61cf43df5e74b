"""A power cut leaves the synced data of a directory, and at random some of the rest."""

from pathlib import Path
from random import Random

import pytest

from tests.campaigns.chaos.power import Journal, JournalingDisk, cut


@pytest.fixture
def disk(tmp_path: Path) -> JournalingDisk:
    (tmp_path / "data").mkdir()
    return JournalingDisk(Journal(str(tmp_path / "journal")), str(tmp_path / "data"))


def left(tmp_path: Path, seed: int = 0) -> dict[str, bytes]:
    cut(tmp_path / "journal", tmp_path / "data", Random(seed))
    return {path.name: path.read_bytes() for path in sorted((tmp_path / "data").iterdir())}


def write(disk: JournalingDisk, path: Path, data: bytes, *, synced: int, name_synced: bool = True) -> None:
    file = disk.open(str(path), create=True)
    file.pwritev([data[:synced]], 0)
    if synced:
        file.sync()
    file.pwritev([data[synced:]], synced)
    file.close()
    if name_synced:
        disk.sync_dir(str(path.parent))


@pytest.mark.parametrize("seed", range(20))
def test_a_power_cut_keeps_synced_bytes_and_a_prefix_of_the_rest(
    tmp_path: Path, disk: JournalingDisk, seed: int
) -> None:
    write(disk, tmp_path / "data" / "log", b"abcdef", synced=3)
    log = left(tmp_path, seed)["log"]
    assert b"abcdef".startswith(log)
    assert len(log) >= 3


def test_power_cut_can_lose_all_unsynced_data(tmp_path: Path, disk: JournalingDisk) -> None:
    sizes = set()
    for seed in range(10):
        write(disk, tmp_path / "data" / f"log{seed}", b"abcdef", synced=0)
        sizes.add(len(left(tmp_path, seed)[f"log{seed}"]))
    assert 0 in sizes


def test_power_cut_does_not_bring_back_synced_bytes_that_were_truncated(tmp_path: Path, disk: JournalingDisk) -> None:
    write(disk, tmp_path / "data" / "log", b"abcdef", synced=6)
    file = disk.open(str(tmp_path / "data" / "log"))
    file.truncate(2)
    file.pwritev([b"xyz"], 2)
    log = left(tmp_path)["log"]
    assert b"abxyz".startswith(log)
    assert len(log) >= 2


def test_power_cut_keeps_preexisting_and_atomically_replaced_files_intact(tmp_path: Path, disk: JournalingDisk) -> None:
    (tmp_path / "data" / "old").write_bytes(b"old")
    disk.replace(str(tmp_path / "data" / "new"), b"new")
    assert left(tmp_path) == {"new": b"new", "old": b"old"}


def test_a_file_whose_name_was_not_synced_may_be_gone(tmp_path: Path, disk: JournalingDisk) -> None:
    removed = []
    for seed in range(20):
        write(disk, tmp_path / "data" / f"log{seed}", b"abc", synced=3, name_synced=False)
        removed.append(f"log{seed}" not in left(tmp_path, seed))
    assert set(removed) == {True, False}


def test_file_renamed_over_another_survives_a_power_cut(tmp_path: Path, disk: JournalingDisk) -> None:
    path = tmp_path / "data" / "epochs"
    for seed in range(20):
        write(disk, path, b"old", synced=3)
        write(disk, path.with_suffix(".new"), b"new", synced=3, name_synced=False)
        disk.rename(str(path.with_suffix(".new")), str(path))
        assert left(tmp_path, seed) == {"epochs": b"new"}


def test_after_a_power_cut_everything_that_is_left_is_durable(tmp_path: Path, disk: JournalingDisk) -> None:
    write(disk, tmp_path / "data" / "log", b"abcdef", synced=0)
    first = left(tmp_path)
    assert left(tmp_path, 1) == first


def test_volume_sync_makes_all_files_survive_a_power_cut(tmp_path: Path, disk: JournalingDisk) -> None:
    write(disk, tmp_path / "data" / "log", b"abcdef", synced=0, name_synced=False)
    (tmp_path / "data" / "other").mkdir()
    disk.sync_volume(str(tmp_path / "data" / "other"))
    (tmp_path / "data" / "other").rmdir()
    assert left(tmp_path) == {"log": b"abcdef"}
