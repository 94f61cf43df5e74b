"""Restoring the producer state from the batches of a log, in steps, where no snapshot has it."""

import logging
from collections.abc import Iterator
from itertools import takewhile

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_server.log import batch_scan
from kcli_server.log.log_segment import HEADERS_PER_STEP
from kcli_server.log.log_segments import LogSegments
from kcli_server.log.producer_state_manager import ProducerStateManager
from kcli_server.log.segment_check import TURN_BATCHES, TURN_BYTES

log = logging.getLogger(__name__)

# Limits of the backward search for batches that may be retried: the number of index entries (one per batch or 4 KB),
# the entries per chunk, and how much older than the latest write a producer's last write may be (clients give up after
# two minutes by default).
LOOKBACK_ENTRIES = 8192
LOOKBACK_CHUNK = 16
LOOKBACK_MS = 900_000


def replay_in_steps(segments: LogSegments, producers: ProducerStateManager, start: int, end: int) -> Iterator[None]:
    """Rebuild the producer state from the batches at offsets [start, end), yielding periodically.

    The transaction indexes are already correct, and are not changed.
    """
    if start >= end:
        return
    for at in range(segments.floor(start), len(segments)):
        segment = segments[at]
        if segment.base >= end:
            return
        first = segment.locate(max(start, segment.base)) if segment.written else None
        if first is None:
            continue
        turn_end = first[0] + TURN_BYTES
        for number, (position, head, data) in enumerate(
            batch_scan.batches(segment.file(), first[0], segment.written), 1
        ):
            if head.base_offset >= end:
                return
            producers.replay(head, data, 0)
            if position >= turn_end or number % TURN_BATCHES == 0:
                turn_end = position + TURN_BYTES
                yield


def restore_recent_batches(segments: LogSegments, producers: ProducerStateManager, end: int) -> Iterator[None]:
    """Restore each producer's last batches before offset `end`, so that retries are recognized as duplicates.

    Apache Kafka does not do this: a producer with several batches in flight when the broker stops, whose responses are
    lost, gets OUT_OF_ORDER_SEQUENCE_NUMBER after the restart, which librdkafka treats as fatal. The log is read
    backwards until every producer that may still retry has its last five batches.
    """
    at = segments.floor(end - 1)
    budget = LOOKBACK_ENTRIES
    turn = 0
    since_ms = producers.last_write_ms - LOOKBACK_MS
    try:
        while at >= 0 and budget > 0 and segments[at].base < end:
            segment = segments[at]
            positions = segment.offsets.positions
            stop = segment.written
            # Batches at or after `end` may not be validated yet, and may be corrupt.
            last = segment.offsets.count_below(end - segment.base)
            while stop > 0 and budget > 0:
                first = max(last - LOOKBACK_CHUNK, 0)
                start = positions[first] if first > 0 else 0
                if not 0 <= start < stop:
                    raise Rejected(ErrorCode.CORRUPT_MESSAGE, f"The index of {segment.log_path} is corrupt.")
                walk = batch_scan.headers(segment.file(), start, stop)
                heads = list(takewhile(lambda head: head.base_offset < end, (head for _, head in walk)))
                if not producers.restore_batches(heads, since_ms):
                    return
                turn += len(heads)
                if turn >= HEADERS_PER_STEP:
                    turn = 0
                    yield
                budget -= last - first + 1
                last = first
                stop = start
            at -= 1
    except Rejected as error:
        log.warning("Cannot restore the producers' batches before offset %d: %s", end, error)
