"""Closing many logs durably at once.

A log has about six files to sync at a clean stop; for hundreds of logs the whole volume is synced.
"""

from collections.abc import Iterable
from typing import Protocol

from kcli_server.log.sync import FILES_ONE_BY_ONE, UnsyncedFiles, sync_all
from kcli_server.ports import Disk


class DurableClose(Protocol):
    """The interface that `close_all` needs from a log."""

    failed: bool
    unsynced: UnsyncedFiles

    def write_closing_state(self) -> bool: ...

    def publish_epochs(self) -> None: ...

    def mark_synced(self) -> None: ...

    def close_files(self) -> None: ...


def close_all(disk: Disk, logs: Iterable[DurableClose]) -> None:
    """Sync and close partition logs that are on the same disk volume.

    Raises OSError or StorageFailed, in which case the logs stay open.
    """
    logs = list(logs)
    changed = [log for log in logs if not log.failed and log.write_closing_state()]
    paths = [path for log in changed for path in log.unsynced.paths]
    directories = list(dict.fromkeys(directory for log in changed for directory in log.unsynced.directories))
    volume = directories[0] if len(paths) > FILES_ONE_BY_ONE else None
    if volume is None:
        sync_all(disk, paths, [])
    else:
        disk.sync_volume(volume)
    for log in changed:
        log.publish_epochs()
    if volume is None:
        sync_all(disk, [], directories)
    else:
        disk.sync_volume(volume)
    for log in changed:
        log.mark_synced()
    for log in logs:
        log.close_files()
