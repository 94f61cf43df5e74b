"""Which of the partitions that may move begin to move now.

A partition begins as soon as its brokers have room for it, so that none waits for the slowest of a batch.
"""

from collections.abc import Collection, Iterable
from typing import NamedTuple

from kcli.reassignments.rules.copies import MOVES_PER_BROKER, BrokerSlots, Copy

BROKER_TIMEOUT_MS = 300_000
BATCH_SIZE = 50
# The values of --abort-on.
UNDER_REPLICATED = "under-replicated"
NEVER = "none"


class Pace(NamedTuple):
    """The limits on how many partitions and bytes a reassignment moves at once, and when it waits or aborts.

    batch_size         partitions that move, and leaders that are elected
    max_moving_bytes   bytes to copy; a larger partition moves alone; None: no limit
    abort_on           what follows when partitions outside the plan become under-replicated. None: start no new moves
                       until they recover; UNDER_REPLICATED: cancel the moves and stop; NEVER: continue
    broker_timeout_ms  how long a partition waits for a broker, for room on a disk, or for the cluster to recover
    moves_per_broker   partitions that one broker sends or receives, apart from small ones
    """

    batch_size: int = BATCH_SIZE
    max_moving_bytes: int | None = None
    abort_on: str | None = None
    broker_timeout_ms: int = BROKER_TIMEOUT_MS
    moves_per_broker: int = MOVES_PER_BROKER


def next_batch(candidates: Iterable[Copy], moving: Collection[Copy], pace: Pace, throttle: int | None) -> list[Copy]:
    """Return the candidates that may start alongside the moving partitions; at least one if nothing is moving.

    A candidate whose brokers are busy is skipped. A candidate that exceeds `max_moving_bytes` is not skipped, or
    smaller partitions would keep it waiting until the end.
    """
    slots = BrokerSlots(pace.moves_per_broker, throttle)
    for copy in moving:
        slots.add(copy)
    moving_bytes = sum(copy.size * len(copy.receivers) for copy in moving)
    batch = list[Copy]()
    for copy in candidates:
        size = copy.size * len(copy.receivers)
        count = len(moving) + len(batch)
        is_too_large = pace.max_moving_bytes is not None and moving_bytes + size > pace.max_moving_bytes
        if count >= pace.batch_size or (count and is_too_large):
            break
        if slots.admit(copy):
            batch.append(copy)
            moving_bytes += size
    return batch
