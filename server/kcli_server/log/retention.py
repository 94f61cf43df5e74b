"""Which segments retention may delete, oldest first: too old, above the size limit, or below the log start offset.

A segment at or above the high watermark is kept: the log start offset never passes the high watermark.
"""

from collections.abc import Callable

from kcli_server.log.log_segment import LogSegment
from kcli_server.log.log_segments import LogSegments
from kcli_server.model.log_configs import LogConfig


def deletable(
    segments: LogSegments,
    config: LogConfig,
    *,
    leo: int,
    hw: int,
    log_start: int,
    timestamp_ms: int,
    modified_ms: Callable[[LogSegment], int],
) -> int:
    """Count the oldest segments that retention may delete. If that is all segments, the log must roll first.

    modified_ms   for segments without any timestamp: when the file was written last
    """
    delete = "delete" in config.cleanup_policy
    surplus = segments.size - config.retention_bytes if delete and config.retention_bytes >= 0 else -1
    count = 0
    for at, segment in enumerate(segments):
        end = segments.end_of(at, leo)
        last = at + 1 == len(segments)
        if end > hw or (last and segment.size == 0):
            break
        below_start = not last and end <= log_start
        too_many = surplus - segment.size >= 0
        if not below_start and not too_many and not (delete and _expired(segment, config, timestamp_ms, modified_ms)):
            break
        surplus -= segment.size
        count += 1
    return count


def _expired(
    segment: LogSegment, config: LogConfig, timestamp_ms: int, modified_ms: Callable[[LogSegment], int]
) -> bool:
    if config.retention_ms < 0:
        return False
    largest = segment.max_timestamp[0]
    return timestamp_ms - (largest if largest >= 0 else modified_ms(segment)) > config.retention_ms
