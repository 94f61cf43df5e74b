"""Read or count the records of a fetched partition, for performance tools.

With a `receive` function every visible record is created and passed to it, as a consumer passes records to an
application. Without one, batches that resemble earlier ones are only counted, which is several times as fast. Both
check every CRC. Compressed and transactional batches are handled by `FetchedBatch`, as for every reader.
"""

import struct
from collections.abc import Callable, Iterable
from typing import NamedTuple

from kcli.client.consumer.batch_data_size import known_data_size, remember_data_size
from kcli.client.consumer.fetch_request import FetchedPartition
from kcli.client.consumer.visible_batches import VisibleBatches
from kcli.client.pipeline.decoding import Corrupt, FetchedBatch, record_bounds
from kcli_protocol.buffers import Buffer
from kcli_protocol.errors import Rejected
from kcli_protocol.records import fast_reader
from kcli_protocol.records.batch import (
    CODEC_MASK,
    CONTROL,
    CRC_FROM,
    HEADER_SIZE,
    LENGTH_END,
    MAGIC,
    TRANSACTIONAL,
    bound_crc32c,
    header,
)
from kcli_protocol.records.fast_reader import FastRecord

# Base offset, length, format, CRC, attributes, last delta, count: what decides about an ordinary batch.
_ordinary = struct.Struct(">qi4xbIhi30xi").unpack_from
_SPECIAL = CODEC_MASK | CONTROL | TRANSACTIONAL
# It gets records, some of them perhaps twice, and returns the bytes of their keys and values.
Receive = Callable[[Iterable[FastRecord]], int]


class FetchedCount(NamedTuple):
    """How much was read: `bytes` counts keys and values, `encoded_bytes` whole records before compression."""

    records: int
    bytes: int
    batches: int
    encoded_bytes: int


def record_bytes(records: Iterable[FastRecord]) -> int:
    """The bytes of the keys and values of some records; looks at each of them, as an application does."""
    total = 0
    for record in records:
        key, value = record.key, record.value
        if key is not None:
            total += len(key)
        if value is not None:
            total += len(value)
    return total


def count_partition(
    row: FetchedPartition, position: int, enough: int, *, committed: bool, check: bool, receive: Receive | None = None
) -> tuple[FetchedCount, int]:
    """Read the visible records from `position` on; returns their count and the next position. Raises Corrupt.

    enough     stop after the batch that completes this number of records
    committed  leave out the records of aborted transactions
    check      compare each CRC
    receive    gets every record; None: records are counted without being created

    The lengths of the batches have been checked by `decoding.last_header`.
    """
    records_data, crc32c = row.records, bound_crc32c()
    visibility = VisibleBatches(row.aborted if committed else ())
    batch_start, data_end = 0, len(records_data)
    records = data_bytes = batches = encoded_bytes = 0
    while batch_start + HEADER_SIZE <= data_end and records < enough:
        base_offset, length, magic, crc, attributes, last_delta, count = _ordinary(records_data, batch_start)
        batch_end = batch_start + LENGTH_END + length
        if batch_end > data_end:
            break
        if (
            magic == MAGIC
            and base_offset >= position
            and not attributes & _SPECIAL
            and (not check or crc32c(records_data[batch_start + CRC_FROM : batch_end], 0) == crc)
        ):
            try:
                if receive is None:
                    size = known_data_size(records_data, count, batch_start + HEADER_SIZE, batch_end)
                    data_bytes += _read_data_size(records_data[batch_start:batch_end], count) if size is None else size
                else:
                    data_bytes += fast_reader.summarize(records_data[batch_start:batch_end], receive)
            except (IndexError, Rejected) as error:
                description = _fetched_batch(row, batch_start, batch_end, position).description
                raise Corrupt(f"{description} has a record that cannot be read") from error
            records += count
            batches += 1
            encoded_bytes += batch_end - batch_start - HEADER_SIZE
            position = base_offset + last_delta + 1
        else:
            batch = _fetched_batch(row, batch_start, batch_end, position)
            if check:
                batch.verify()
            is_visible = not attributes & (CONTROL | TRANSACTIONAL) or visibility.is_visible(batch)
            if batch.end > position:
                position = batch.end
                if is_visible:
                    batch_count = _count_batch(batch, receive)
                    records, data_bytes = records + batch_count.records, data_bytes + batch_count.bytes
                    batches, encoded_bytes = batches + 1, encoded_bytes + batch_count.encoded_bytes
        batch_start = batch_end
    return FetchedCount(records, data_bytes, batches, encoded_bytes), position


def _read_data_size(batch: memoryview, count: int) -> int:
    """Read the records of an uncompressed batch for the bytes of their keys and values. Raises Rejected."""
    size = fast_reader.summarize(batch, record_bytes)
    remember_data_size(batch[HEADER_SIZE:], count, size)
    return size


def _fetched_batch(data: FetchedPartition, batch_start: int, batch_end: int, position: int) -> FetchedBatch:
    return FetchedBatch(
        data.topic, data.partition, header(data.records, batch_start), data.records[batch_start:batch_end], position
    )


def _count_batch(batch: FetchedBatch, receive: Receive | None) -> FetchedCount:
    """Read or count the records of a batch from `batch.start` on, which may lie inside it."""
    records_data, head = batch.decompressed(), batch.head
    try:
        only_counts = receive is None and batch.start <= head.base_offset
        if only_counts and (known := known_data_size(records_data, head.count, 0, len(records_data))) is not None:
            return FetchedCount(head.count, known, 1, len(records_data))
        size = count = 0
        for records_part in fast_reader.record_lists(bytes(records_data), head):
            records = [record for record in records_part if record.offset >= batch.start]
            size += (receive or record_bytes)(records)
            count += len(records)
        if only_counts:
            remember_data_size(records_data, count, size)
            return FetchedCount(count, size, 1, len(records_data))
        return FetchedCount(count, size, 1, len(records_data) - _records_end(records_data, head.count - count))
    except (IndexError, Rejected) as error:
        raise Corrupt(f"{batch.description} has a record that cannot be read") from error


def _records_end(plain: Buffer, count: int) -> int:
    """The position at which the first `count` records end."""
    position = 0
    for _ in range(count):
        _, position = record_bounds(plain, position)
    return position
