"""The file that a clean stop leaves in a log directory, so that the next start needs no recovery.

It holds the broker epoch of that run. A broker reports it when it registers, before its logs are loaded.
"""

from kcli_server.log import checkpoint_formats
from kcli_server.ports import Disk

NO_EPOCH = -1


def read(disk: Disk, directory: str) -> int:
    """Return the broker epoch of the last run if it shut down cleanly; -1 if it did not, or the file has no epoch."""
    path = f"{directory}/{checkpoint_formats.CLEAN_SHUTDOWN}"
    return checkpoint_formats.parse_clean_shutdown(disk.read(path)) if disk.exists(path) else NO_EPOCH


def remove_file(disk: Disk, directory: str) -> bool:
    """Remove the clean shutdown file; return whether it existed.

    The removal is durable once the directory is synced.
    """
    path = f"{directory}/{checkpoint_formats.CLEAN_SHUTDOWN}"
    if not disk.exists(path):
        return False
    disk.remove(path)
    return True


def write(disk: Disk, directory: str, broker_epoch: int) -> None:
    disk.replace(
        f"{directory}/{checkpoint_formats.CLEAN_SHUTDOWN}", checkpoint_formats.format_clean_shutdown(broker_epoch)
    )
