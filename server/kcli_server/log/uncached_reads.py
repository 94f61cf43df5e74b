"""Parts of segments that are not in the page cache. A thread reads them, so that the event loop need not wait."""

import logging
from collections.abc import Iterable
from contextlib import closing
from typing import NamedTuple

from kcli_server.ports import Disk

logger = logging.getLogger(__name__)

READS = "reads"  # the queue of that thread
CHUNK_BYTES = 256 * 1024


class UncachedPart(NamedTuple):
    path: str
    position: int
    size: int


def load_into_cache(disk: Disk, parts: Iterable[UncachedPart]) -> None:
    """For a thread. It opens the files itself, since the event loop may close its own meanwhile."""
    for path, position, size in parts:
        try:
            with closing(disk.open(path)) as file:
                for start in range(position, position + size, CHUNK_BYTES):
                    file.pread(min(CHUNK_BYTES, position + size - start), start)
        except OSError as error:  # the segment was deleted, or the read that follows reports a failed disk
            logger.debug("%s could not be loaded into the page cache: %s", path, error)
