"""Checks many produced batches in one loop, and assigns their offsets.

The normal way, `PartitionLog.stage`, makes twenty calls for each batch, which cost more than the CRC of 16 KB. This
loop does the same for valid batches that have nothing special about them (see `place`), and leaves all others alone:
only the normal way knows how to handle them, and with which errors to refuse them.
"""

from struct import Struct

from kcli_protocol.buffers import Buffer
from kcli_protocol.records import batch
from kcli_protocol.records.batch import CRC_FROM, HEADER_SIZE, LENGTH_END, MAGIC, MAX_SEQUENCE, NO_PRODUCER_ID
from kcli_server.log.appendable_log import BatchPositions
from kcli_server.log.batch_validator import BatchValidator
from kcli_server.log.log_segment import LogSegment, SegmentLimits
from kcli_server.log.producer_state_manager import ProducerStateManager

# The first three fields of a batch are not part of its CRC. One call writes them all, although the second stays the
# same.
_stamp = Struct(">qii").pack_into


def place(
    data: memoryview,
    run: BatchPositions,
    base: int,
    leader_epoch: int,
    timestamp_ms: int,
    pending: list[Buffer],
    admission: BatchValidator,
    producers: ProducerStateManager,
    segment: LogSegment,
    room: SegmentLimits,
) -> tuple[list[int], int]:
    """Do what `log.appending.Place` says, up to the first batch that is invalid or special.

    Special are: a new producer, repeated or missing sequence numbers, transactions, the end of a segment, batches
    that the topic's settings would change or that need a worker process, and compressed ones if the topic limits the
    size of their records.
    """
    bases: list[int] = []
    fields, crc32c, takes, largest = batch.sent_fields, batch.crc32c, segment.note_if_fits, admission.plain_bytes
    newest, oldest = timestamp_ms + admission.after_max_ms, timestamp_ms - admission.before_max_ms
    producer, known_id = None, NO_PRODUCER_ID
    last_codec = admission.last_plain_codec
    for _, begin, end in run:
        size = end - begin
        if not HEADER_SIZE <= size <= largest:
            break
        length, magic, crc, attributes, delta, first, latest, producer_id, epoch, sequence, count = fields(data, begin)
        if producer_id != known_id:
            producer = None if producer_id < 0 or producers.verifications else producers.get(producer_id)
            known_id = producer_id
        if (
            length != size - LENGTH_END
            or magic != MAGIC
            or not 0 <= attributes <= last_codec  # a codec, and no flag
            or not 0 < count == delta + 1
            or latest > newest
            or first < oldest
        ):
            break
        if producer is not None:
            if (
                epoch != producer.epoch
                or sequence != (producer.last_sequence + 1) & MAX_SEQUENCE
                or producer.txn_first_offset >= 0
            ):
                break
        elif producer_id >= 0:
            break
        if (
            crc32c(data[begin + CRC_FROM : end]) != crc
            or not admission.has_valid_records(data[begin:end])
            or not takes(size, base + delta, latest, room)
        ):
            break
        _stamp(data, begin, base, length, leader_epoch)
        pending.append(data[begin:end])
        if producer is not None:
            producer.note_batch(sequence, delta, base, latest)
        bases.append(base)
        base += count
    return bases, base
