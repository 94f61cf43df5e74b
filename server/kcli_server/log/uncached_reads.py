"""Parts of a log's files that are not in the page cache. A thread reads them, so that the event loop need not wait."""

import logging
from collections.abc import Callable, Iterable, Sequence
from contextlib import closing
from typing import NamedTuple

from kcli_server.ports import Disk

logger = logging.getLogger(__name__)

CHUNK_BYTES = 256 * 1024
# How often one read waits for the thread: for the indexes, then for the batches. Data that is evicted again meanwhile
# is read on the event loop, so that readers make progress however little memory there is.
LOADS_PER_READ = 2


class UncachedPart(NamedTuple):
    path: str
    position: int
    size: int


def uncached_files(disk: Disk, paths: Iterable[str]) -> list[UncachedPart]:
    """Return the files among `paths` that exist and are not in the page cache. Raises OSError."""
    parts = []
    for path in filter(disk.exists, paths):
        with closing(disk.open(path)) as file:
            size = file.size()
            if size and not file.is_cached(size, 0):
                parts.append(UncachedPart(path, 0, size))
    return parts


class LoadIntoCache:
    """A thread job that reads file ranges into the page cache.

    It opens the files itself, since the event loop may close its file handles meanwhile.
    """

    def __init__(self, disk: Disk, parts: Sequence[UncachedPart], on_loaded: Callable[[], None]) -> None:
        self._disk, self._parts, self.finish = disk, parts, on_loaded

    def run(self) -> None:
        for path, position, size in self._parts:
            try:
                with closing(self._disk.open(path)) as file:
                    for start in range(position, position + size, CHUNK_BYTES):
                        file.pread(min(CHUNK_BYTES, position + size - start), start)
            except OSError as error:  # the segment was deleted, or the read that follows reports a failed disk
                logger.debug("%s could not be loaded into the page cache: %s", path, error)
