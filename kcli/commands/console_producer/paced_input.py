"""Holds back the lines of `produce --rate` until they are due, while the producer continues to send."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import AbstractContextManager

from kcli.client.pipeline.network import Network
from kcli.client.producer.producer import Producer
from kcli.commands.console_producer.ledger import LineLedger
from kcli.commands.console_producer.pace import Pace
from kcli.errors import Failure


class PacedInput:
    """Passes on lines at a pace. The caller sends each list of lines, and updates `ledger`, before it takes the next.

    sync       whether the caller waits for each record. It then gets single lines, so that it can stop after each
    show_wait  returns the context of a wait for the brokers
    """

    def __init__(
        self,
        pace: Pace,
        producer: Producer,
        ledger: LineLedger,
        *,
        network: Network,
        max_block_ms: int,
        sync: bool,
        stopped: Callable[[], bool],
        show_wait: Callable[[], AbstractContextManager[object]],
    ) -> None:
        self._pace = pace
        self._producer = producer
        self._ledger = ledger
        self._network = network
        self._max_block_ms = max_block_ms
        self._sync = sync
        self._stopped = stopped
        self._show_wait = show_wait
        self._line_count = 0

    @property
    def held_count(self) -> int:
        """How many lines were taken from the input, but have not reached the producer."""
        return self._line_count - (self._ledger.next_line - 1)

    def lines(self, chunks: Iterable[Sequence[bytes]]) -> Iterator[Sequence[bytes]]:
        """Yield the lines of `chunks` as they become due, until `stopped`. Raises Failure."""
        for chunk in chunks:
            self._line_count += len(chunk)
            first = 0
            while first < len(chunk) and (count := self._wait_for_turn()):
                due_lines = chunk[first : first + (1 if self._sync else count)]
                first += len(due_lines)
                earlier_records = self._ledger.record_count
                yield due_lines
                self._pace.on_sent(self._ledger.record_count - earlier_records)  # a skipped line takes no time

    def _wait_for_turn(self) -> int:
        """Return the number of records that are due, or 0 after a stop."""
        while True:
            self._producer.poll(0 if self._stopped() else max(self._pace.next_turn_ms - self._network.now_ms(), 0))
            if self._stopped():
                return 0
            now_ms = self._network.now_ms()
            if count := self._pace.take_turn(now_ms, self._ledger.pending):
                return count
            if now_ms >= self._pace.next_turn_ms:
                self._wait_for_brokers()

    def _wait_for_brokers(self) -> None:
        deadline_ms = self._network.timeout_clock_ms() + self._max_block_ms
        with self._show_wait():
            while self._ledger.pending >= self._pace.max_pending and not self._stopped():
                remaining_ms = deadline_ms - self._network.timeout_clock_ms()
                if remaining_ms <= 0:
                    raise Failure(
                        f"The brokers did not acknowledge the pending records within {self._max_block_ms} ms",
                        "To wait longer, increase --max-block-ms.",
                    )
                self._producer.poll(remaining_ms)
