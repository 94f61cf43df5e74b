"""What all coordinators share: decisions, their effects, and the current time.

A coordinator decides, then replays. A decision is a function of the core's state and a request. Its records are
appended to the shard's partition as one batch and replayed into the core, and the response is sent once they are
committed. State without records (waiting requests, sessions, a rebalance in progress) is soft: a decision may change it
at once, and a failover loses it. It must stay valid if the records of the decision cannot be appended.
"""

from collections.abc import Hashable, Iterable, Iterator
from typing import Any, NamedTuple, Protocol

from kcli_protocol.values import value_class

RECORD_OVERHEAD_BYTES = 16  # at most, besides the key and the value


class Entry(NamedTuple):
    """One coordinator record, encoded; `value` None is a tombstone."""

    key: bytes
    value: bytes | None

    @property
    def max_bytes(self) -> int:
        """The most bytes that the record takes in an uncompressed batch."""
        return RECORD_OVERHEAD_BYTES + len(self.key) + len(self.value or b"")


def split_entries(entries: Iterable[Entry], max_bytes: int) -> Iterator[list[Entry]]:
    """Split records into consecutive parts of at most `max_bytes`. A larger record is a part of its own."""
    part: list[Entry] = []
    size = 0
    for entry in entries:
        size += entry.max_bytes
        if part and size > max_bytes:
            yield part
            part = []
            size = entry.max_bytes
        part.append(entry)
    if part:
        yield part


class Now(NamedTuple):
    """The time by two clocks: `ms` is monotonic, for timers, and `timestamp_ms` is the wall clock, for records."""

    ms: int
    timestamp_ms: int


class Producer(NamedTuple):
    """The producer id and epoch of a transactional record batch."""

    id: int
    epoch: int


@value_class
class Respond:
    """An effect that sends a waiting request's response once all previously appended records are committed."""

    token: int
    response: Any


@value_class
class Timer:
    """A coordinator's request to have `on_timer(key)` called at the monotonic time `at_ms`.

    It replaces an existing timer for `key`, unless `stay` is set.
    """

    key: Hashable
    at_ms: int
    stay: bool = False


@value_class
class Cancel:
    """A coordinator's request to cancel the timer for `key`.

    With `if_recorded`, the timer is only canceled if the accompanying records can be appended to the log.
    """

    key: Hashable
    if_recorded: bool = False


@value_class
class Decision[R_co]:
    """What a coordinator has decided about a request.

    records    appended as one batch, all or none
    response   sent when they are committed. None: the request waits, and a response follows later
    effects    Timer and Cancel take effect at once, Respond at the commit. Other kinds are passed to the coordinator at
               the commit. If the append fails, each Respond sends that error, and other kinds are dropped
    producer   the batch becomes part of this producer's transaction
    is_atomic  if false, the records take as many batches as they need, and a failure may leave only the first ones
    """

    records: tuple[Entry, ...]
    response: R_co
    effects: tuple[Any, ...] = ()
    producer: Producer | None = None
    is_atomic: bool = True


class Core(Protocol):
    """The interface of a coordinator's state machine for one partition of its topic.

    It is synchronous and does no I/O.
    """

    def replay(self, entry: Entry, offset: int, producer_id: int) -> None:
        """Apply a record that is in the log at `offset`.

        producer_id  the producer whose open transaction the record is part of; -1: none
        """
        ...

    def on_transaction_end(self, producer_id: int, committed: bool) -> None:
        """Apply or discard the records that a producer wrote to this shard in a transaction that has ended."""
        ...

    def on_loaded(self, now: Now) -> Decision[None]:
        """Return a Decision that starts the coordinator's timers, once its partition has been fully replayed.

        This is called before the first request.
        """
        ...

    def on_timer(self, key: Hashable, now: Now) -> Decision[None]:
        """Handle a timer that is due. If the decision's records cannot be appended, this is called again soon."""
        ...
