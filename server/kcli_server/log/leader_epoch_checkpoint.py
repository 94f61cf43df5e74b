"""The file with a log's leader epochs: `leader-epoch-checkpoint`.

It must be durable before the recovery point passes a segment: what is below that point is not read again after a crash.
At a roll the disk may be busy with the whole old segment, and the event loop must not wait for it. So the file is
written under another name, synced by the job that syncs the segment, and renamed afterwards.
"""

from kcli_server.log import checkpoint_formats, file_names
from kcli_server.log.leader_epoch_cache import LeaderEpochCache
from kcli_server.log.sync import UnsyncedFiles, write_whole
from kcli_server.ports import Disk


class LeaderEpochCheckpoint:
    def __init__(self, disk: Disk, directory: str, epochs: LeaderEpochCache) -> None:
        self._disk, self._epochs = disk, epochs
        self._path = f"{directory}/{file_names.EPOCHS}"
        self._unpublished: tuple[int, list[tuple[int, int]]] | None = None  # (the offset that requires it, its entries)
        self._entries_in_place: list[tuple[int, int]] | None = None  # those that `write_in_place` left in the file

    @property
    def is_unpublished(self) -> bool:
        """Return whether a new leader epoch checkpoint file was written, but is not yet renamed into place."""
        return self._unpublished is not None

    def save(self) -> None:
        """Write changed entries durably, now. Raises OSError."""
        self._unpublished = None
        if self._epochs.dirty:
            self._disk.replace(self._path, checkpoint_formats.format_epochs(self._epochs.entries))
            self._epochs.dirty = False
            self._entries_in_place = None

    def write_in_place(self) -> bool:
        """Overwrite the leader epoch checkpoint file if the epochs have changed, and return whether they have.

        Raises OSError.

        A crash may corrupt the file, so use this only while crash recovery would rebuild the epochs from all batches.
        The epochs remain dirty, and are saved durably before recovery depends on the file.
        """
        entries = self._epochs.entries
        if not self._epochs.dirty or entries == self._entries_in_place:
            return False
        write_whole(self._disk, self._path, checkpoint_formats.format_epochs(entries))
        self._entries_in_place = entries
        return True

    def write_unsynced(self, offset: int) -> list[str]:
        """Write the leader epochs, if changed, to a temporary checkpoint file without an fsync.

        Returns the files to sync before the log counts as durable up to `offset`.
        """
        if not self._epochs.dirty:
            return []
        entries = self._epochs.entries
        write_whole(self._disk, self._path + file_names.NEW, checkpoint_formats.format_epochs(entries))
        self._unpublished = offset, entries
        return [self._path + file_names.NEW]

    def publish(self, synced: int, unsynced: UnsyncedFiles) -> bool:
        """Rename the pending checkpoint file into place, if the log is synced far enough.

        The log must be synced up to the offset for which the file was written.

        Returns False if the recovery point has to wait for one more sync.
        """
        if self._unpublished is None:
            return True
        offset, entries = self._unpublished
        if offset <= synced:
            self._disk.rename(self._path + file_names.NEW, self._path)
            self._epochs.dirty = self._epochs.entries != entries
            self._unpublished = self._entries_in_place = None
            unsynced.add_due(synced, [])  # the directory
        return False
