"""The spread of replicas, and its hard rules: racks, the brokers that may hold a partition, and its factor."""

import math
from collections import Counter
from collections.abc import Collection, Mapping, Sequence

from kcli.errors import Failure
from kcli.reassignments.plan.balancing.goals import MIXED_DISKS_REPLICA_LIMITS, REPLICA_LIMITS
from kcli.reassignments.plan.balancing.numbered import MAX_DISK_USE, NumberedLayout
from kcli.reassignments.plan.balancing.spread import Spread, Subject
from kcli.text.units import format_size


class ReplicaSpread(Spread):
    """Replicas on brokers that may not hold them are removed at once; `shrink` and `grow` then restore the factor.

    allowed  the brokers that may hold a partition, where these are not all
    factors  the number of replicas that a partition shall have, where it may change
    """

    def __init__(
        self,
        layout: NumberedLayout,
        allowed: Mapping[int, frozenset[int]] = {},
        factors: Mapping[int, int] = {},
        max_bytes: float = math.inf,
    ) -> None:
        self._layout, self._allowed = layout, allowed
        self._rack_bits = [1 << rack for rack in layout.racks]
        self._known_destinations = dict[tuple[int, frozenset[int]], list[int]]()
        holders = [
            [broker for broker in replicas if broker in allowed[partition]] if partition in allowed else [*replicas]
            for partition, replicas in enumerate(layout.replicas)
        ]
        free_topics = {topic for partition, topic in enumerate(layout.topics) if partition not in allowed}
        topic_brokers = dict[int, frozenset[int]]()
        for partition, brokers in allowed.items():
            if (topic := layout.topics[partition]) not in free_topics:
                topic_brokers[topic] = topic_brokers.get(topic, brokers) | brokers
        subject = Subject(
            layout.replicas,
            holders,
            [factors.get(partition, len(replicas)) for partition, replicas in enumerate(layout.replicas)],
            layout.sizes,
            layout.racks,
            self._destinations,
            MIXED_DISKS_REPLICA_LIMITS if layout.has_mixed_disks else REPLICA_LIMITS,
            topic_brokers,
        )
        super().__init__(layout, subject, max_bytes)

    def _destinations(self, partition: int, source: int) -> Sequence[int]:
        """No move takes a rack away from a partition: a replica that is alone in its rack may not join another one."""
        other_racks = 0
        for broker in self.holders[partition]:
            if broker != source:
                other_racks |= self._rack_bits[broker]
        return self._brokers_outside(0 if other_racks & self._rack_bits[source] else other_racks, partition)

    def _brokers_outside(self, racks: int, partition: int) -> list[int]:
        """The brokers that may get a partition, without those of some racks, which are given as a set of bits."""
        allowed = self._allowed.get(partition, self.open)
        if (brokers := self._known_destinations.get((racks, allowed))) is None:
            brokers = sorted(broker for broker in allowed & self.open if not self._rack_bits[broker] & racks)
            self._known_destinations[racks, allowed] = brokers
        return brokers

    def _brokers_in_new_racks(self, partition: int) -> list[int]:
        return self._brokers_outside(sum({self._rack_bits[broker] for broker in self.holders[partition]}), partition)

    def _sharing_a_rack(self, partition: int) -> list[int]:
        holders, racks = self.holders[partition], self._layout.racks
        counts = Counter(racks[broker] for broker in holders)
        return [broker for broker in holders if counts[racks[broker]] > 1]

    def in_too_few_racks(self, partitions: Sequence[int]) -> list[int]:
        """Those of the partitions that have two replicas in one rack, and none in another."""
        racks, holders = self._layout.racks, self.holders
        return [
            partition
            for partition in partitions
            if len({racks[broker] for broker in holders[partition]}) < len(holders[partition])
            and self._brokers_in_new_racks(partition)
        ]

    def repair_racks(self, partitions: Sequence[int]) -> None:
        """Move replicas that share a rack to racks without one, as far as disks and the limit of bytes allow."""
        faulty = self.in_too_few_racks(partitions)
        # The largest partitions are placed while there is the most choice. But a limit repairs more of the smallest.
        if sum(self.sizes[partition] for partition in faulty) > self.spare_bytes:
            faulty.reverse()
        for partition in faulty:
            while (sources := self._sharing_a_rack(partition)) and self.sizes[partition] <= self.spare_bytes:
                _, destination = self.cheapest(partition, self._brokers_in_new_racks(partition))
                if destination is None:
                    break
                self.move(partition, self._least_needed(partition, sources), destination)

    def shrink(self, partition: int, factor: int, in_sync: Collection[int]) -> None:
        """Remove the replicas beyond `factor`: first those out of sync, then those sharing a rack, last the leader."""
        holders = self.holders[partition]
        while len(holders) > factor:
            candidates = [broker for broker in holders if broker not in in_sync] or holders
            candidates = [broker for broker in self._sharing_a_rack(partition) if broker in candidates] or candidates
            followers = [broker for broker in candidates if broker != self.origin[partition][0]]
            self.remove(partition, self._least_needed(partition, followers or candidates))

    def _least_needed(self, partition: int, brokers: Sequence[int]) -> int:
        return max(brokers, key=lambda broker: (self.relief(partition, broker), self.count.counts[broker], broker))

    def grow(self, partition: int, factor: int) -> None:
        """Add replicas up to `factor`, in new racks while there are some. It fails if no disk has room for one."""
        while len(holders := self.holders[partition]) < factor:
            destinations = self._brokers_in_new_racks(partition) or self._brokers_outside(0, partition)
            _, destination = self.cheapest(partition, destinations)
            if destination is None:
                topic, number = self._layout.keys[partition]
                broker_ids = self._layout.ids(broker for broker in destinations if broker not in holders)
                raise Failure(
                    f"{topic}-{number} has {format_size(self.sizes[partition])}, and would fill more than "
                    f"{MAX_DISK_USE:.0%} of the disk of each broker that may get it: {', '.join(map(str, broker_ids))}",
                    "Add a broker or a disk, or shorten the retention of large topics.",
                )
            self.add(partition, destination)
