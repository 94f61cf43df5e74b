"""Performance tests: the pace of a producer, payloads from a file, and the shares of producers and topics."""

from collections.abc import Sequence
from math import ceil, inf

from kcli.text.patterns import compile_pattern

MIN_PAUSE_MS = 2.0  # of a throttled producer, as in Kafka's tool


class Pace:
    """The send schedule of a throttled producer.

    `target` is in records per second; a negative target means no limit.
    """

    def __init__(self, target: float, min_pause_ms: float = MIN_PAUSE_MS) -> None:
        self.target = target
        self._min_pause_ms = min_pause_ms

    @property
    def limited(self) -> bool:
        return self.target >= 0

    def due(self, elapsed_ms: float) -> int:
        return int(self.target * elapsed_ms / 1000) + 1

    def records_in(self, duration_ms: float, max_records: int) -> int:
        """Return how many records are sent in `duration_ms` at the target rate, at most `max_records`."""
        if not self.limited or duration_ms == inf:
            return max_records
        return ceil(min(self.target * duration_ms / 1000, max_records))

    def moment_ms(self, index: int) -> float:
        """Return the time, in ms after the start, at which the record with this index is due."""
        return index * 1000 / self.target

    def next_ms(self, elapsed_ms: float, sent: int) -> float:
        """Return the time of the next send, in ms after the start, given `sent` records so far.

        There is a minimum pause, because sending few records costs as much as sending many.
        """
        return max(self.moment_ms(sent), elapsed_ms + self._min_pause_ms)


class TopicTurns:
    """Lets a producer's topics take turns by chunks. Each ends up with as many records as with turns by records."""

    def __init__(self, topics: Sequence[str]) -> None:
        self._topics = topics
        self._sent = [0] * len(topics)
        self._index = 0

    def next_topic(self, records: int) -> tuple[str, int]:
        """Return the next topic that lacks some of its share of the first `records`, and how many it lacks.

        Fewer than `records` must have been sent.
        """
        share, rest = divmod(records, len(self._topics))
        while (missing := share + (self._index < rest) - self._sent[self._index]) <= 0:
            self.end_turn(0)
        return self._topics[self._index], missing

    def end_turn(self, sent: int) -> None:
        self._sent[self._index] += sent
        self._index = (self._index + 1) % len(self._topics)


def split_payloads(text: str, delimiter: str) -> list[str]:
    """Split `text` as Java's Scanner does, which ignores delimiters at the start and at the end. Raises re.error."""
    pattern, payloads, position = compile_pattern(delimiter), list[str](), 0
    while True:
        if skipped := pattern.match(text, position):
            position = skipped.end()
        if position == len(text):
            return payloads
        # An empty match at this position separates nothing.
        matches = pattern.finditer(text, position)
        end = next((match.start() for match in matches if match.end() > position), len(text))
        payloads.append(text[position:end])
        position = end


def split_evenly(total: int, parts: int) -> list[int]:
    """Split a number into nearly equal parts."""
    size, rest = divmod(total, parts)
    return [size + (index < rest) for index in range(parts)]
