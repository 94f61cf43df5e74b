"""Counts the records that were sent, not sent, or not confirmed, and finds the lines that must be sent again. Pure."""

from collections.abc import Iterable, Iterator, Sequence
from itertools import chain

from kcli.commands.console_producer.render import MAX_LINE_RANGES, LineRange, Outcome


class QueuedLines:
    """The line numbers of a chunk of records. The producer returns this object with each batch that it delivers."""

    def __init__(self, numbers: Sequence[int], queued_ms: float) -> None:
        self.numbers = numbers
        self.queued_ms = queued_ms
        self.open_count = len(numbers)
        self.delivered: list[Sequence[int]] = []  # indexes of `numbers`

    def open_numbers(self) -> Iterator[int]:
        delivered = set(chain.from_iterable(self.delivered))
        return (number for index, number in enumerate(self.numbers) if index not in delivered)


# The records of a batch: each chunk that it has records of, and their indexes in that chunk.
BatchLines = Iterable[tuple[QueuedLines, Sequence[int]]]


class LineLedger:
    """Receives the events of a run, and returns its outcome. Each record that was read is pending, sent or failed."""

    def __init__(self) -> None:
        self.pending = 0
        self.failed = 0
        self.next_line = 1  # the first line that the producer has not got
        self._sent = 0
        self._unconfirmed = 0  # the failed records that may be stored nevertheless
        self._open_chunks: dict[QueuedLines, None] = {}  # those with unacknowledged records, in order
        self._has_read_all = False
        self._is_committed: bool | None = True

    @property
    def record_count(self) -> int:
        return self.pending + self._sent + self.failed

    def on_read(self, count: int) -> None:
        self.pending += count

    def on_left_out(self, count: int) -> None:
        """Note that lines which were read do not count as records, for example because they were skipped."""
        self.pending -= count

    def on_end_of_input(self) -> None:
        self._has_read_all = True

    def on_queued(self, lines: QueuedLines, next_line: int) -> None:
        """Note that the producer gets these lines. The others before `next_line` were left out."""
        self.next_line = next_line
        if lines.numbers:
            self._open_chunks[lines] = None

    def on_delivered(self, count: int, batch_lines: BatchLines) -> None:
        self.pending -= count
        self._sent += count
        for lines, indexes in batch_lines:
            lines.delivered.append(indexes)
            lines.open_count -= len(indexes)
            if not lines.open_count:
                del self._open_chunks[lines]

    def on_failed(self, count: int, unconfirmed: int = 0) -> None:
        """Note that records have failed, or were given up. `unconfirmed` of them may be stored."""
        self.pending -= count
        self.failed += count
        self._unconfirmed += unconfirmed

    def on_transaction(self, *, is_committed: bool | None) -> None:
        """Note whether the transaction of all records is committed; None if that is unknown."""
        self._is_committed = is_committed

    def outcome(self, *, can_repeat_input: bool) -> Outcome:
        if self._is_committed is None:
            return Outcome(unconfirmed=self.record_count)
        if not self._is_committed:
            return Outcome(not_sent=self.record_count)
        return Outcome(
            self._sent,
            not_sent=self.failed - self._unconfirmed,
            unconfirmed=self._unconfirmed,
            open_lines=self._open_lines() if can_repeat_input else (),
        )

    def _open_lines(self) -> list[LineRange]:
        """Return the lines without an acknowledgment. The list ends early if it is too long to be shown."""
        ranges: list[LineRange] = []
        numbers = chain.from_iterable(chunk.open_numbers() for chunk in self._open_chunks)
        for number in chain(numbers, [self.next_line]):
            ranges.append((ranges.pop()[0] if ranges and ranges[-1][1] == number - 1 else number, number))
            if len(ranges) > MAX_LINE_RANGES + 1:
                return ranges
        first, _ = ranges.pop()
        return ranges if self._has_read_all and first == self.next_line else [*ranges, (first, None)]
