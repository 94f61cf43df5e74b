"""When the records of a consumer benchmark have crossed the link.

On a narrow link, a Fetch response takes seconds, and those of several brokers overlap. If its records counted when it
is complete, the throughput would alternate between bursts and nothing. So they count when their bytes have arrived,
in the order of arrival. No bytes arrive during an outage, which therefore stays a gap.
"""

from collections import deque
from collections.abc import Iterator, Sequence
from itertools import accumulate, pairwise
from typing import NamedTuple


class Arrival(NamedTuple):
    time_ms: float
    bytes: int


class Arrivals:
    """The times at which the bytes that a consumer still holds have arrived."""

    def __init__(self) -> None:
        self._held = deque[Arrival]()
        self._held_bytes = 0

    @property
    def last_ms(self) -> float | None:
        return self._held[-1].time_ms if self._held else None

    def release(self, time_ms: float, returned_bytes: int, held_bytes: int) -> list[Arrival]:
        """Note a poll that has ended at `time_ms`, and return the arrivals of the bytes that are no longer held."""
        if (new_bytes := held_bytes + returned_bytes - self._held_bytes) > 0:
            self._held.append(Arrival(time_ms, new_bytes))
            self._held_bytes += new_bytes
        released = []
        while (surplus := self._held_bytes - held_bytes) > 0:
            oldest = self._held.popleft()
            if oldest.bytes > surplus:
                self._held.appendleft(oldest._replace(bytes=oldest.bytes - surplus))
                oldest = oldest._replace(bytes=surplus)
            released.append(oldest)
            self._held_bytes -= oldest.bytes
        return released


def spread(total: int, arrivals: Sequence[Arrival]) -> Iterator[int]:
    """Divide a number among arrivals, in proportion to their sizes. Rounding loses nothing."""
    edges = [0, *accumulate(arrival.bytes for arrival in arrivals)]
    return (total * end // edges[-1] - total * start // edges[-1] for start, end in pairwise(edges))
