"""A layout whose brokers, racks, topics and partitions are numbered from 0, so that the search can use lists."""

import math
from collections.abc import Collection, Iterable

from kcli.reassignments.model import ReplicaLayout, Replicas

# No plan fills more of the space that a broker's logs can have.
MAX_DISK_USE = 0.95
# Disks whose capacities differ by less than this factor count as equal for the limits of a balance.
_MIXED_DISKS = 1.1


class NumberedLayout:
    """A broker is *open* if it may get replicas. The others keep theirs, and are left out of the balance.

    The heaviest partition has the number 0, so names decide nothing but ties.

    capacities  of each broker; 0 if it is not open, and 1 for the open ones unless all of them report their disks
    room        the bytes that each broker may get beyond what it has
    replicas    of each partition, the preferred leader first
    """

    def __init__(self, layout: ReplicaLayout, open_brokers: Collection[int]) -> None:
        self.broker_ids = sorted({*layout.brokers}.union(*layout.partitions.values()))
        self._broker_numbers = {broker_id: number for number, broker_id in enumerate(self.broker_ids)}
        self.open = frozenset(self.numbers(open_brokers))
        self.racks = _numbered(_rack(layout, broker_id) for broker_id in self.broker_ids)

        sizes, rates = layout.sizes, layout.rates
        self.keys = sorted(layout.partitions, key=lambda key: (-sizes.get(key, 0), -rates.get(key, 0), key))
        self.sizes = [sizes.get(key, 0) for key in self.keys]
        self.rates = [rates.get(key, 0) for key in self.keys]
        self.topics = _numbered(topic for topic, _ in self.keys)
        self.replicas = [self.numbers(layout.partitions[key]) for key in self.keys]

        disks = {self._broker_numbers[broker]: disk for broker, disk in layout.disks.items() if broker in open_brokers}
        self.capacities = [int(broker in self.open) for broker in range(len(self.broker_ids))]
        if disks.keys() == self.open and all(disk.capacity > 0 for disk in disks.values()):
            self.capacities = [disks[broker].capacity if broker in disks else 0 for broker in range(len(self.racks))]
        used = [0] * len(self.broker_ids)
        for replicas, size in zip(self.replicas, self.sizes, strict=True):
            for broker in replicas:
                used[broker] += size
        self.room = [
            MAX_DISK_USE * (own_bytes + disks[broker].free) - own_bytes if broker in disks else math.inf
            for broker, own_bytes in enumerate(used)
        ]

    @property
    def has_mixed_disks(self) -> bool:
        capacities = [self.capacities[broker] for broker in self.open]
        return bool(capacities) and max(capacities) > _MIXED_DISKS * min(capacities)

    def numbers(self, broker_ids: Iterable[int]) -> list[int]:
        return [self._broker_numbers[broker_id] for broker_id in broker_ids]

    def ids(self, brokers: Iterable[int]) -> Replicas:
        return tuple([self.broker_ids[broker] for broker in brokers])


def _rack(layout: ReplicaLayout, broker_id: int) -> str | int:
    """A broker without a rack, or one that is down, counts as a rack of its own."""
    broker = layout.brokers.get(broker_id)
    return (broker and broker.rack) or broker_id


def _numbered(values: Iterable[object]) -> list[int]:
    """A number for each value, the same for equal ones, in the order in which they first appear."""
    numbers = dict[object, int]()
    return [numbers.setdefault(value, len(numbers)) for value in values]
