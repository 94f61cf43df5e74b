"""How far a plan has progressed: what its new replicas still lack, and whether they catch up with their leaders.

All figures follow from the sizes of replicas, which are read again and again, because producers go on writing.
"""

from collections import deque
from collections.abc import Collection, Iterable, Mapping
from itertools import pairwise
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.client.model.moves import PlanProgress, ReplicaKey
from kcli.reassignments.plan.auto_throttle import ReplicaSizes
from kcli.reassignments.plan.copies import SMALL_BYTES, Copy

# Rates are means over this time. It is longer than Apache Kafka's quota window of 11 s, in which copying is uneven.
WINDOW_MS = 30_000
# A partition's write rate is known after this time.
MIN_WINDOW_MS = 10_000


class Reading(NamedTuple):
    """The bytes that new replicas must have at a moment, and how many of them they lack."""

    time_ms: int
    total: int
    lacking: int


class Readings:
    """The readings of the last WINDOW_MS, and the one before them."""

    def __init__(self) -> None:
        self._readings = deque[Reading]()

    def add(self, reading: Reading) -> None:
        self._readings.append(reading)
        while len(self._readings) > 1 and reading.time_ms - self._readings[1].time_ms >= WINDOW_MS:
            self._readings.popleft()

    @property
    def span_ms(self) -> int:
        return self._readings[-1].time_ms - self._readings[0].time_ms if self._readings else 0

    @property
    def gained(self) -> int:
        """By how many bytes the new replicas have come closer to their leaders."""
        return self._readings[0].lacking - self._readings[-1].lacking

    @property
    def write_rate(self) -> int:
        """The growth of the total in bytes per second, apart from the moments at which retention has reduced it."""
        return _rate_of_growth((reading.time_ms, reading.total) for reading in self._readings)

    @property
    def copy_rate(self) -> int:
        return _rate_of_growth((reading.time_ms, reading.total - reading.lacking) for reading in self._readings)


def _rate_of_growth(sizes: Iterable[tuple[int, int]]) -> int:
    """The growth in bytes per second, from pairs of a time in ms and a size. Steps that shrink are left out."""
    steps = [(end_ms - start_ms, end - start) for (start_ms, start), (end_ms, end) in pairwise(sizes) if end >= start]
    elapsed_ms = sum(step_ms for step_ms, _ in steps)
    return 1000 * sum(growth for _, growth in steps) // elapsed_ms if elapsed_ms else 0


class ProgressMeter:
    """Follows the copies of a plan. `bytes_to_copy` has each partition's bytes, as they are known at the start."""

    def __init__(self, bytes_to_copy: Mapping[TopicPartition, int]) -> None:
        self._totals = dict(bytes_to_copy)
        self._lacking = dict(bytes_to_copy)
        self._moving = dict[TopicPartition, tuple[Copy, Readings]]()
        self._new_replica_sizes = dict[tuple[str, int, int], int]()
        self._overall = Readings()
        self._done = 0
        self._last = Reading(0, sum(bytes_to_copy.values()), sum(bytes_to_copy.values()))

    def record(self, moving: Iterable[Copy], done: Collection[TopicPartition], sizes: ReplicaSizes) -> None:
        """Take a reading. A partition whose leader has not answered keeps its last figures.

        So does a new replica whose broker no longer answers. Until it does, the rate and the time left are unknown.
        """
        previous = self._moving
        self._moving = {}
        for copy in moving:
            size = None if copy.leader is None else sizes.sizes.get(ReplicaKey(*copy.key, copy.leader))
            if size is None or not copy.receivers:
                continue
            lacking = sum(max(0, size - self._copied_bytes(copy, broker, sizes)) for broker in copy.receivers)
            self._totals[copy.key] = size * len(copy.receivers)
            self._lacking[copy.key] = lacking
            readings = previous[copy.key][1] if copy.key in previous else Readings()
            readings.add(Reading(sizes.time_ms, self._totals[copy.key], lacking))
            if readings.span_ms >= MIN_WINDOW_MS:
                copy = copy._replace(write_rate=readings.write_rate // len(copy.receivers))
            self._moving[copy.key] = copy._replace(size=size), readings
        self._lacking.update(dict.fromkeys(done, 0))
        self._done = len(done)
        self._last = Reading(sizes.time_ms, sum(self._totals.values()), sum(self._lacking.values()))
        self._overall.add(self._last)

    def _copied_bytes(self, copy: Copy, broker: int, sizes: ReplicaSizes) -> int:
        replica = ReplicaKey(*copy.key, broker)
        has_begun = replica in self._new_replica_sizes
        if replica not in sizes.sizes:
            if has_begun:
                self._overall = Readings()
        elif replica in sizes.futures and broker in copy.relocating:
            self._new_replica_sizes[replica] = sizes.futures[replica]
        elif has_begun or broker in copy.destinations:
            # A copy in another log directory takes the place of its replica when it is complete.
            self._new_replica_sizes[replica] = sizes.sizes[replica]
        return self._new_replica_sizes.get(replica, 0)

    def restart(self) -> None:
        """Measure all rates anew, because those so far belong to another throttle."""
        self._moving = {key: (copy, Readings()) for key, (copy, _) in self._moving.items()}
        self._overall = Readings()

    @property
    def copies(self) -> list[Copy]:
        """The moving partitions, with their present sizes, and their write rates as soon as these are measured."""
        return [copy for copy, _ in self._moving.values()]

    def falling_behind(self, throttle: int | None) -> list[Copy]:
        """The partitions whose new replicas lack more and more.

        That takes a whole window to tell from uneven copying, unless the throttle leaves no doubt.
        """
        return [
            copy
            for copy, readings in self._moving.values()
            if (readings.span_ms >= WINDOW_MS and readings.gained <= -SMALL_BYTES)
            or (readings.span_ms >= MIN_WINDOW_MS and readings.gained < 0 and throttle and copy.is_endless(throttle))
        ]

    def progress(self, throttle: int | None) -> PlanProgress:
        """The time that is left follows from how fast the lack shrinks, so it includes what is written meanwhile."""
        _, total, lacking = self._last
        is_falling_behind = bool(self.falling_behind(throttle))
        seconds = None if lacking else 0
        if lacking and self._overall.span_ms and self._overall.gained > 0 and not is_falling_behind:
            seconds = -(-lacking * self._overall.span_ms // (1000 * self._overall.gained))
        rate = self._overall.copy_rate or None
        return PlanProgress(
            partitions=self._done,
            of_partitions=len(self._totals),
            copied=total - lacking,
            total=total,
            rate=rate,
            seconds=seconds,
            falling_behind=is_falling_behind,
        )
