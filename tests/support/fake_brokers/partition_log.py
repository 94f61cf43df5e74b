"""A simple partition log: appends with the rules for idempotent producers, and reads by offset.

It is written from Kafka's rules and not from the server's code, so that it is an independent reference.
"""

from dataclasses import dataclass, field

from kcli_protocol.records import batch, batch_validation, body

OK, OUT_OF_ORDER, DUPLICATE, INVALID_EPOCH = 0, 45, 46, 47
REMEMBERED = 5  # batches of a producer
WRAP = 1 << 31


@dataclass
class _Producer:
    epoch: int
    last: int  # sequence number of the last record
    batches: list[tuple[int, int, int]] = field(default_factory=list)  # first and last sequence number, offset


class PartitionLog:
    def __init__(self) -> None:
        self.batches: list[tuple[int, bytes]] = []  # base offset, batch
        self.end = self.epoch = 0
        self.producers: dict[int, _Producer] = {}

    def append(self, data: bytes) -> tuple[int, int]:
        """Append one batch. Returns an error code and the base offset."""
        head = batch_validation.check_batch(data, 1 << 30)
        if head.producer_id >= 0:
            producer = self.producers.get(head.producer_id)
            sequences = (head.base_sequence, head.last_sequence)
            if producer and producer.epoch == head.producer_epoch:
                for first, last, offset in producer.batches:
                    if (first, last) == sequences:
                        return OK, offset
                if head.base_sequence != (producer.last + 1) % WRAP:
                    return OUT_OF_ORDER, -1
            elif producer and head.producer_epoch < producer.epoch:
                return INVALID_EPOCH, -1
            elif producer and head.base_sequence != 0:
                return OUT_OF_ORDER, -1
            if producer is None or producer.epoch != head.producer_epoch:
                producer = self.producers[head.producer_id] = _Producer(head.producer_epoch, -1)
            producer.last = head.last_sequence
            producer.batches = [*producer.batches, (*sequences, self.end)][-REMEMBERED:]
        stamped = bytearray(data)
        batch.stamp(stamped, 0, self.end, self.epoch)
        self.batches.append((self.end, bytes(stamped)))
        self.end += head.last_offset_delta + 1
        return OK, self.batches[-1][0]

    def read(self, offset: int, max_bytes: int = 1 << 30) -> bytes:
        """Read whole batches, starting with the batch that holds `offset`.

        The first batch is returned even if it exceeds `max_bytes`.
        """
        batches: list[bytes] = []
        for base, data in self.batches:
            if base + batch.header(data).last_offset_delta >= offset:
                if batches and sum(map(len, batches)) + len(data) > max_bytes:
                    break
                batches.append(data)
        return b"".join(batches)

    def truncate(self, offset: int) -> None:
        """Remove the batches that begin at `offset` or later; `offset` must be a batch boundary."""
        self.batches, self.end = [(base, data) for base, data in self.batches if base < offset], offset
        self.producers.clear()

    def end_of_epoch(self, epoch: int) -> tuple[int, int]:
        """Return the log's highest leader epoch that is at most `epoch`, and the offset after its last record."""
        epochs = [(batch.header(data).partition_leader_epoch, base) for base, data in self.batches]
        highest = max((known for known, _ in epochs if known <= epoch), default=epoch)
        return highest, next((base for known, base in epochs if known > epoch), self.end)

    def values(self) -> list[bytes | None]:
        return [record.value for _, data in self.batches for record in body.of_batch(data)]
