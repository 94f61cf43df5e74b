"""partition.metadata: the topic id of a directory.

It becomes durable with the log's first sync, as the directory does.
"""

import logging
from uuid import UUID

from kcli_server.log import checkpoint_formats, file_names
from kcli_server.log.sync import write_whole
from kcli_server.ports import Disk

log = logging.getLogger(__name__)


def read(disk: Disk, directory: str) -> UUID | None:
    """Return the topic ID in a directory's partition.metadata, or None if the file is missing or corrupt."""
    path = f"{directory}/{file_names.PARTITION_METADATA}"
    try:
        return checkpoint_formats.parse_partition_metadata(disk.read(path))
    except FileNotFoundError:
        return None
    except ValueError as error:  # corrupted by a crash soon after it was created
        log.warning("Ignoring %s: %s", path, error)
        return None


def write(disk: Disk, directory: str, topic_id: UUID) -> str:
    """Write the topic id; return the path, which the caller syncs."""
    path = f"{directory}/{file_names.PARTITION_METADATA}"
    write_whole(disk, path, checkpoint_formats.format_partition_metadata(topic_id))
    return path
