"""Printing records one by one: a record is acknowledged when the last byte of its text is written."""

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from typing import NamedTuple

from kcli.client.consumer.shares.acquired_records import REJECT
from kcli.client.consumer.shares.share_reader import DeliveredRecord, DeliveredRecords
from kcli.client.model import TopicPartition
from kcli.client.pipeline.nonblocking_output import CHECK_MS, Output, write_rest
from kcli.errors import Failure
from kcli.records.consoles.runs import UnprintableRecord
from kcli.records.render.console import Formatter

# Called with a partition, the first and last offset, and the acknowledgement type.
Acknowledge = Callable[[TopicPartition, int, int, int], None]


class _PrintedRecord(NamedTuple):
    text: bytes
    topic_partition: TopicPartition
    offset: int


class SharePrinter:
    """Prints at most `remaining` records, and acknowledges each with the type `kind` once its text is written."""

    def __init__(
        self,
        formatter: Formatter,
        out: Output,
        kind: int,
        acknowledge: Acknowledge,
        remaining: int,
        now_ms: Callable[[], float],
        with_heartbeats: Callable[[Iterable[DeliveredRecord]], Iterable[DeliveredRecord]] = iter,
    ) -> None:
        self._with_heartbeats = with_heartbeats
        self._formatter = formatter
        self._out = out
        self._kind = kind
        self._acknowledge = acknowledge
        self.remaining = remaining
        self.count = 0
        self._now_ms = now_ms
        self._queue: deque[_PrintedRecord] = deque()
        self._written = 0  # bytes of the first record
        self._unprintable: UnprintableRecord | None = None

    @property
    def is_pending(self) -> bool:
        """Whether any formatted text has yet to be written."""
        return bool(self._queue)

    def print_records(self, delivered: DeliveredRecords, *, rejects: bool) -> Iterator[str]:
        """Queue delivered records for printing, until the maximum number of records is reached.

        With `rejects`, a record that cannot be formatted is acknowledged as REJECT, and a message about it is yielded.
        """
        for record in self._with_heartbeats(delivered.records):
            if self.remaining <= 0 or self._unprintable:
                return
            self.remaining -= 1
            position = f"{delivered.topic_partition} at offset {record.offset}"
            # Decoding may send heartbeats, whose failures must not reject the record.
            decoded = self._formatter.decoded([record], *delivered.topic_partition)
            try:
                text = self._formatter.records(*delivered.topic_partition, delivered.append_time, decoded)
            except Failure as failure:
                self.count += 1  # Kafka's tool counts it, too
                if rejects:
                    self._acknowledge(delivered.topic_partition, record.offset, record.offset, REJECT)
                    yield f"Rejected the record in {position}: {failure.message}"
                else:
                    advice = f"The record is in {position}. --reject-message-on-error rejects it for the whole group."
                    self._unprintable = UnprintableRecord(failure.message, advice)
                continue
            self._queue.append(_PrintedRecord(text, delivered.topic_partition, record.offset))

    def write_some(self) -> None:
        """Write queued text for at most CHECK_MS. Raises OSError."""
        data = memoryview(self._text())
        written = 0
        start_ms = self._now_ms()
        try:
            while written < len(data) and self._now_ms() < start_ms + CHECK_MS:
                written += self._out.write(data[written:], CHECK_MS)
        finally:
            self._mark_written(written)

    def raise_unprintable(self) -> None:
        """Raise UnprintableRecord if a record could not be formatted."""
        if self._unprintable:
            raise self._unprintable

    def finish(self) -> None:
        """Complete the records that are partly written or in flight, and drop the others."""
        begun = b""
        for record in self._queue:
            if len(begun) >= self._written + self._out.in_flight_bytes:
                break
            begun += record.text
        if begun:
            self._mark_written(write_rest(self._out, begun[self._written :], self._now_ms))
        self.close_output()

    def write_line(self, text: bytes) -> None:
        """Write output that is not a record."""
        write_rest(self._out, text, self._now_ms)

    def close_output(self) -> None:
        self._queue.clear()
        self._written = 0

    def _text(self) -> bytes:
        text = b"".join(record.text for record in self._queue)
        return text[self._written :] if self._written else text

    def _mark_written(self, size: int) -> None:
        """Count `size` more bytes as written, and acknowledge the records that are complete."""
        self._written += size
        while self._queue and self._written >= len(self._queue[0].text):
            text, partition, offset = self._queue.popleft()
            self._written -= len(text)
            self.count += 1
            self._acknowledge(partition, offset, offset, self._kind)
