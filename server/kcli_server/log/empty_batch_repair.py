"""Repairs the empty batches that kcli 0.5 and earlier left in compacted logs.

Those versions kept the codec of a batch that lost all its records, and gave it a compressed empty body. librdkafka
aborts its process when it reads such a batch. The first start on a log directory checks the batch headers of its
compacted logs, and then leaves a marker file, so that later starts read nothing.

A repair changes positions but no offsets, so transaction indexes and producer snapshots remain valid. The other two
indexes are removed first, and the loader rebuilds them. After a crash, a segment is either the old or the repaired one.
"""

import logging
from collections.abc import Generator, Iterator

from kcli_protocol.errors import Rejected
from kcli_protocol.records import batch, build
from kcli_protocol.records.batch import Header
from kcli_server.background.steps import Step
from kcli_server.log import batch_scan, file_names
from kcli_server.log.log_segment import HEADERS_PER_STEP
from kcli_server.log.sync import sync_in_thread
from kcli_server.ports import Disk, File, Workers

logger = logging.getLogger(__name__)

MARKER = ".kcli_empty_batches_checked"


def repair_log(disk: Disk, directory: str, workers: Workers) -> Iterator[Step]:
    """Repair the compressed empty batches that kcli 0.5 and earlier left in a partition's log segments.

    Call it before the log is loaded. Raises OSError.
    """
    for name in disk.list(directory):
        if not name.endswith(file_names.LOG):
            continue
        path = f"{directory}/{name}"
        segment = disk.open(path)
        try:
            empty_batches = yield from _find_compressed_empty_batches(segment)
            if not empty_batches:
                continue
            yield from _write_repaired_copy(disk, segment, empty_batches, path + file_names.CLEANED)
        finally:
            segment.close()
        yield from sync_in_thread(workers, disk, [path + file_names.CLEANED])
        for suffix in (file_names.INDEX, file_names.TIME_INDEX):
            index_path = path.removesuffix(file_names.LOG) + suffix
            if disk.exists(index_path):
                disk.remove(index_path)
        disk.sync_dir(directory)
        disk.rename(path + file_names.CLEANED, path)
        disk.sync_dir(directory)
        logger.info("Repaired %d empty batches in %s", len(empty_batches), path)


def _find_compressed_empty_batches(segment: File) -> Generator[None, None, list[tuple[int, Header]]]:
    """Return the position and header of each compressed batch that has no records.

    A corrupt batch ends the search, because it must not get a valid checksum.
    """
    empty_batches = []
    try:
        for number, (position, head) in enumerate(batch_scan.headers(segment, 0, segment.size()), 1):
            if head.codec and not head.count:
                empty_batches.append((position, batch.verify(segment.pread(head.size, position))))
            if number % HEADERS_PER_STEP == 0:
                yield
    except Rejected as corruption:
        logger.debug("Leaving the rest of a segment to log recovery: %s", corruption)
    return empty_batches


def _write_repaired_copy(
    disk: Disk, segment: File, empty_batches: list[tuple[int, Header]], path: str
) -> Iterator[None]:
    copy = disk.open(path, create=True)
    try:
        copy.truncate(0)
        start = 0
        for position, head in empty_batches:
            yield from _append_range(copy, segment, start, position)
            copy.pwritev([build.without_records(head)], copy.size())
            start = position + head.size
        yield from _append_range(copy, segment, start, segment.size())
    finally:
        copy.close()


def _append_range(copy: File, segment: File, start: int, end: int) -> Iterator[None]:
    for position in range(start, end, batch_scan.BATCHES_CHUNK):
        copy.pwritev([segment.pread(min(batch_scan.BATCHES_CHUNK, end - position), position)], copy.size())
        yield
