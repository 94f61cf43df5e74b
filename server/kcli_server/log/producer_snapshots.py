"""The producer snapshots in a log's directory.

Snapshots are written at rolls and clean stops, so that a start reads fewer batches.
"""

import logging

from kcli_server.log import file_names, producer_snapshot_format
from kcli_server.log.producer_state_manager import ProducerStateManager
from kcli_server.log.sync import write_whole
from kcli_server.ports import Disk

log = logging.getLogger(__name__)


def path_of(directory: str, offset: int) -> str:
    return f"{directory}/{file_names.stem(offset)}{file_names.SNAPSHOT}"


def offsets(disk: Disk, directory: str) -> list[int]:
    """The offsets of the snapshots in `directory`, sorted."""
    split = (file_names.split(name) for name in disk.list(directory))
    return sorted(parts[0] for parts in split if parts and parts[1] == file_names.SNAPSHOT)


def write(disk: Disk, directory: str, offset: int, producers: ProducerStateManager) -> str:
    """Write a snapshot of the producer state below `offset`; return the path, which the caller syncs.

    A crash before the sync may corrupt the file, which its CRC reveals.
    """
    path = path_of(directory, offset)
    write_whole(disk, path, producer_snapshot_format.format(producers.snapshot_entries()))
    return path


def drop(disk: Disk, directory: str, start: int) -> None:
    """Remove the producer snapshots at offset `start` and above."""
    for offset in offsets(disk, directory):
        if offset >= start:
            disk.remove(path_of(directory, offset))


def load(disk: Disk, directory: str, candidates: list[int], limit: int, producers: ProducerStateManager) -> int | None:
    """Load the latest valid snapshot at or below offset `limit`, and return its offset.

    Corrupt snapshots are removed. Without a valid snapshot, `producers` is cleared and None is returned.
    """
    for offset in reversed(candidates):
        if offset > limit:
            continue
        try:
            producers.load_snapshot(producer_snapshot_format.parse(disk.read(path_of(directory, offset))))
        except ValueError as error:
            log.warning("Removing producer snapshot %s: %s", path_of(directory, offset), error)
            disk.remove(path_of(directory, offset))
            continue
        return offset
    producers.clear()
    return None
