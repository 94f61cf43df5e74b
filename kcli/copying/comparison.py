"""Compares the batches sent to a target partition with the batches read back from it. No I/O.

A checksum is the sum of the batches' CRC-32C values. Per-record CRCs are used where the target has stored a batch in
another form: split, recompressed or compacted.
"""

from bisect import bisect_right
from collections.abc import Iterator, Sequence
from functools import lru_cache
from itertools import accumulate

from kcli.client.pipeline.decoding import FetchedBatch, own_records
from kcli.client.pipeline.encoding import Batch
from kcli.copying.plan import Comparison
from kcli_protocol.records import body
from kcli_protocol.records.batch import HEADER_SIZE, Record, crc32c

LOW_BITS = 0xFFFFFFFF


def compare(sent: Sequence[Batch], stored: Sequence[tuple[int, FetchedBatch]]) -> Comparison:
    """Verify copied records by comparing the checksums of the batches sent with those read back from the target.

    `stored` has (index, batch) pairs, where the index is the position of the batch's first record among all sent
    records.
    """
    records = different = source_sum = target_sum = 0
    for count, source_crc, target_crc in _checksums(sent, stored):
        records += count
        different += count if source_crc != target_crc else 0
        source_sum += source_crc
        target_sum += target_crc
    return Comparison(records, different, source_sum, target_sum)


def _checksums(sent: Sequence[Batch], stored: Sequence[tuple[int, FetchedBatch]]) -> Iterator[tuple[int, int, int]]:
    """Yield (record count, source CRC, target CRC) for each batch or single record that is compared."""
    first_indexes = list(accumulate((batch.count for batch in sent), initial=0))
    batch_at = dict(zip(first_indexes, sent, strict=False))
    records_of = lru_cache(maxsize=1)(lambda position: own_records(sent[position]))
    for index, batch in stored:
        head, original = batch.head, batch_at.get(index)
        if original and batch.is_whole and (original.count, original.codec) == (head.count, head.codec):
            source_crc = crc32c(original.body, original.base_ms & LOW_BITS)
            if source_crc == (target_crc := crc32c(batch.data[HEADER_SIZE:], head.base_timestamp & LOW_BITS)):
                yield head.count, source_crc, target_crc
                continue
        for record in batch.records():
            record_index = index + record.offset - head.base_offset
            position = bisect_right(first_indexes, record_index) - 1
            if position == len(sent):  # more records than were sent
                yield 1, 0, _crc(record, record.timestamp)
                continue
            source = records_of(position)[record_index - first_indexes[position]]
            timestamp = source.timestamp if head.has_append_time else record.timestamp
            yield 1, _crc(source, source.timestamp), _crc(record, timestamp)


def _crc(record: Record, timestamp: int) -> int:
    return crc32c(body.record(0, 0, record.key, record.value, record.headers), timestamp & LOW_BITS)
