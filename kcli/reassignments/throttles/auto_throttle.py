"""`--throttle auto`: the highest rate of copying at which all other replicas keep up.

The rate begins above the write rate. It rises at each step in which the copies use it, quickly at first and slowly once
it has been too high. It is halved when a follower lags, but stays above the write rate, or the moves would never end.
Lag is detected from the sizes of replicas, long before a follower would leave the ISR.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Mapping
from typing import NamedTuple

from kcli.client.model import Topic
from kcli.client.model.moves import ReplicaKey
from kcli.reassignments.rules.copies import MAX_WRITE_SHARE, Copy, Link

STEP_MS = 5_000
# The bytes per second that are left for copying on top of the writes: at the start, and as a minimum.
FIRST_SPARE_RATE = 10_000_000
MIN_SPARE_RATE = 1_000_000
# Writes vary, so the lowest throttle is this multiple of the write rate.
WRITE_MARGIN = 1.2
FAST_RISE = 1.5
SLOW_RISE = 1.1
FALL = 0.5
# The steps without a rise after a fall, in which the followers catch up.
REST_STEPS = 3
# Copies that use less than this share of the rate are limited by something else.
MIN_USED_SHARE = 0.5
# Brokers do not respond at the same moment, so a follower may seem to miss this much of what its leaders have appended.
TOLERATED_SHARE = 0.2
TOLERATED_BYTES = 1_000_000


class ReplicaSizes(NamedTuple):
    """The bytes of replicas, and of their copies in other log directories, at a moment of a monotonic clock."""

    time_ms: int
    sizes: Mapping[ReplicaKey, int]
    futures: Mapping[ReplicaKey, int] = {}


class Traffic(NamedTuple):
    """The traffic measured in one interval of --throttle auto, from which the next rate is computed.

    writes   the bytes per second of throttled bandwidth that produce traffic uses on the busiest broker
    copied   the bytes per second that the busiest broker has sent to new replicas, or received for them
    lagging  whether other replicas have fallen behind
    """

    writes: int
    copied: int
    lagging: bool = False


class AutoThrottle(NamedTuple):
    """The state of --throttle auto, which raises or lowers the replication throttle at each interval.

    rate  the throttle, in bytes per second
    rise  the factor of the next rise
    rest  the number of steps until it may rise again
    """

    rate: int
    rise: float = FAST_RISE
    rest: int = 0

    @staticmethod
    def above(writes: int) -> AutoThrottle:
        """Return an initial replication throttle with headroom above the produce traffic `writes`, in bytes/s."""
        return AutoThrottle(int(writes / MAX_WRITE_SHARE) + FIRST_SPARE_RATE)

    def after(self, traffic: Traffic) -> AutoThrottle:
        """Return the throttle for the next step, given the traffic of the last step."""
        lowest = int(traffic.writes * WRITE_MARGIN) + MIN_SPARE_RATE
        used = traffic.copied + traffic.writes
        if traffic.lagging:
            return AutoThrottle(max(lowest, int(self.rate * FALL)), SLOW_RISE, REST_STEPS)
        if self.rest or used < MIN_USED_SHARE * self.rate:
            return self._replace(rate=max(lowest, self.rate), rest=max(0, self.rest - 1))
        return self._replace(rate=max(lowest, int(self.rate * self.rise)))


def lagging_brokers(topics: Iterable[Topic], before: ReplicaSizes, after: ReplicaSizes) -> list[int]:
    """Return the brokers whose in-sync followers have appended clearly less than their leaders."""
    appended = Counter[int]()
    missed = Counter[int]()
    for topic in topics:
        for partition in topic.partitions:
            if partition.leader is None:
                continue
            leader_growth = _growth(ReplicaKey(topic.name, partition.id, partition.leader), before, after)
            if not leader_growth:
                continue
            for follower in {*partition.isr} - {partition.leader}:
                if (growth := _growth(ReplicaKey(topic.name, partition.id, follower), before, after)) is not None:
                    appended[follower] += leader_growth
                    missed[follower] += leader_growth - growth
    return sorted(
        broker for broker in missed if missed[broker] > max(TOLERATED_BYTES, TOLERATED_SHARE * appended[broker])
    )


def _growth(replica: ReplicaKey, before: ReplicaSizes, after: ReplicaSizes) -> int | None:
    """Return how many bytes a replica has grown.

    Return None if a size is unknown, or if retention or compaction has shrunk the replica.
    """
    if replica not in before.sizes or replica not in after.sizes or after.sizes[replica] < before.sizes[replica]:
        return None
    return after.sizes[replica] - before.sizes[replica]


def busiest_copy_rate(copies: Collection[Copy], before: ReplicaSizes, after: ReplicaSizes) -> int:
    """Return the highest rate, in bytes per second, at which any broker copied data for a reassignment.

    Sending, receiving and copying between log directories are measured separately, from `before` to `after`.
    """
    copied = Counter[Link]()
    for copy in copies:
        for broker in copy.destinations:
            replica = ReplicaKey(*copy.topic_partition, broker)
            growth = max(0, after.sizes.get(replica, 0) - before.sizes.get(replica, 0))
            copied[broker, "receives"] += growth
            if copy.leader is not None:
                copied[copy.leader, "sends"] += growth
        for broker in copy.relocating:
            replica = ReplicaKey(*copy.topic_partition, broker)
            # A copy that is complete has taken the place of its replica.
            size = after.futures.get(replica, after.sizes.get(replica, 0) if replica in before.futures else 0)
            copied[broker, "relocates"] += max(0, size - before.futures.get(replica, 0))
    return 1000 * max(copied.values(), default=0) // (after.time_ms - before.time_ms)
