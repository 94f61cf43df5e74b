"""How much of a log is dirty, and whether that is enough for a round of compaction.

Source: KIP-58 (min.compaction.lag.ms), KIP-354 (max.compaction.lag.ms).
"""

import logging

from kcli_protocol.records.batch import NO_TIMESTAMP
from kcli_server.log.log_segment import LogSegment
from kcli_server.log.partition_log import PartitionLog
from kcli_server.model.log_configs import LONG_MAX

logger = logging.getLogger(__name__)


def dirty_from(log: PartitionLog, cleaned_to: int) -> int:
    """Return the log's first uncompacted offset, given that the last compaction ended at `cleaned_to`."""
    start = log.log_start_offset
    return cleaned_to if start <= cleaned_to <= log.segments.active.base else start


def stable_end(log: PartitionLog) -> int:
    """The end of the closed segments that are durable and entirely below the last stable offset."""
    return log.segments[log.segments.floor(min(log.lso(log.hw), log.recovery_point))].base


def clean_up_to(log: PartitionLog, start: int, timestamp_ms: int) -> int:
    """Return the offset up to which the log may be compacted now.

    Only closed segments qualify that are durable, below the last stable offset, and old enough.

    start  where the dirty part begins: min.compaction.lag.ms does not apply to the clean part
    """
    end = stable_end(log)
    lag_ms = log.configs.min_compaction_lag_ms
    if lag_ms > 0:
        for at, segment in enumerate(log.segments):
            is_dirty = segment.base < end and log.segments.end_of(at, log.leo) > start
            if is_dirty and segment.size and _age_ms(log, segment, timestamp_ms) < lag_ms:
                end = segment.base
    return end


def _age_ms(log: PartitionLog, segment: LogSegment, timestamp_ms: int) -> int:
    """Return the age of a segment's newest record. Without timestamps, that is the age of its file.

    A file whose time cannot be read counts as new, because compaction cannot be undone.
    """
    largest = segment.max_timestamp[0]
    if largest >= 0:
        return timestamp_ms - largest
    try:
        return timestamp_ms - log.files.disk.modified_ms(segment.log_path)
    except OSError as error:
        logger.warning("Not compacting %s and later segments, because its age is unknown: %s", segment.log_path, error)
        return 0


def is_changing(log: PartitionLog) -> bool:
    """Whether the log has failed, or segments of it are being replaced, deleted or truncated."""
    return bool(log.failed or log.swap or log.deletion or log.truncation)


def dirty_share(log: PartitionLog, cleaned_to: int, timestamp_ms: int) -> tuple[float, bool]:
    """Return the log's dirty ratio, and whether compaction is due by that ratio or by max.compaction.lag.ms."""
    if "compact" not in log.configs.cleanup_policy or is_changing(log):
        return 0.0, False
    start = dirty_from(log, cleaned_to)
    end = clean_up_to(log, start, timestamp_ms)
    if start >= end:
        return 0.0, False
    clean = dirty = 0
    oldest, max_lag_ms = timestamp_ms, log.configs.max_compaction_lag_ms
    for at, segment in enumerate(log.segments):
        if segment.base >= end:
            break
        if log.segments.end_of(at, log.leo) > start:
            dirty += segment.size
            if max_lag_ms < LONG_MAX and segment.size and segment.first_timestamp != NO_TIMESTAMP:
                oldest = min(oldest, segment.first_timestamp)  # it may have to be read from the disk
        else:
            clean += segment.size
    ratio = dirty / (clean + dirty) if dirty else 0.0
    overdue = timestamp_ms - oldest > max_lag_ms
    return ratio, ratio > log.configs.min_cleanable_dirty_ratio or (overdue and ratio > 0)
