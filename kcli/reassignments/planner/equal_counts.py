"""`kcli reassign balance --by replicas`: equal numbers of replicas and leaders on all brokers, give or take one.

*Replicas.* Each broker has a quota: the average, rounded up for those that have most replicas, and down for the others.
A replica moves from a broker above its quota to a broker below its quota. The source has more partitions than the
destination, so it has at least one that the destination lacks: without racks, all quotas are reached with as many moves
as there are replicas above quota, which is the minimum. With racks, a move may not spread a partition less evenly over
the racks. If no such move exists, a replica is moved by way of a third broker; if that is not possible either, the
brokers stay unbalanced. Of all partitions that could move, the one whose size best evens out the two brokers' bytes is
chosen.

*Leaders.* The first replica of a list becomes the leader, so a change of leaders copies nothing. While a broker leads
at least two partitions more than another, leadership moves along the shortest chain of brokers from the first to the
second. If no such chain is left, no order of replicas is better balanced.

Source: Harvey, Ladner, Lovász, Tamir, "Semi-matchings for bipartite graphs and load balancing" (2006).
"""

from collections import deque
from itertools import pairwise

from kcli.client.model import TopicPartition
from kcli.reassignments.model import Moves, ReplicaLayout, Replicas
from kcli.reassignments.planner.balancing import copyable_partitions, reorderable_partitions
from kcli.reassignments.planner.replica_placement import BrokerLoads

MAX_CANDIDATES = 64  # partitions of a broker that are compared for one move


def balance(layout: ReplicaLayout) -> Moves:
    """The changes that spread replicas and leaders evenly over the live brokers."""
    moves = _ReplicaBalancer(layout).moves()
    return {**moves, **balance_leaders(layout.after(moves))}


def balance_leaders(layout: ReplicaLayout) -> Moves:
    """The changes in the order of replicas that give each live broker an equal number of partitions to lead."""
    loads = BrokerLoads(layout)
    assignment = dict(layout.partitions)
    leaders = [broker for broker in layout.brokers if broker in layout.open_brokers - layout.policy.demoted]
    ruled_topics = {topic for topic, rule in layout.policy.rules.items() if rule.leaders}
    reorderable = reorderable_partitions(layout)
    # transferable[a][b]: the partitions that a leads and b could lead
    transferable: dict[int, dict[int, dict[TopicPartition, None]]] = {broker: {} for broker in leaders}

    def add(partition: TopicPartition, replicas: Replicas) -> None:
        if replicas and replicas[0] in transferable:
            for follower in replicas[1:]:
                if follower in transferable:
                    transferable[replicas[0]].setdefault(follower, {})[partition] = None

    def remove(partition: TopicPartition, replicas: Replicas) -> None:
        for follower in replicas[1:]:
            if follower in transferable:
                del transferable[replicas[0]][follower][partition]

    for partition, replicas in assignment.items():
        if partition in reorderable and partition.topic not in ruled_topics:
            add(partition, replicas)
    while (chain := _transfer_chain(transferable, {broker: loads.leaders[broker] for broker in leaders})) is not None:
        for old_leader, new_leader in pairwise(chain):
            partition = next(iter(transferable[old_leader][new_leader]))
            before = assignment[partition]
            after = (new_leader, *(broker for broker in before if broker != new_leader))
            remove(partition, before)
            add(partition, after)
            loads.change(partition, before, after)
            assignment[partition] = after
    return {
        partition: replicas for partition, replicas in assignment.items() if replicas != layout.partitions[partition]
    }


def _transfer_chain(
    transferable: dict[int, dict[int, dict[TopicPartition, None]]], leaders: dict[int, int]
) -> list[int] | None:
    """Return the shortest path of brokers along which to shift leadership from a busy broker to a less busy one.

    The last broker leads at least two partitions fewer than the first. Return None if there is no such path.

    leaders  broker -> how many partitions it leads
    """
    for start in sorted(leaders, key=lambda broker: (-leaders[broker], broker)):
        previous: dict[int, int | None] = {start: None}
        queue = deque([start])
        while queue:
            broker = queue.popleft()
            if leaders[broker] <= leaders[start] - 2:
                chain = [broker]
                while (before := previous[chain[-1]]) is not None:
                    chain.append(before)
                return chain[::-1]
            for follower in sorted(transferable[broker], key=lambda candidate: (leaders[candidate], candidate)):
                if follower not in previous and transferable[broker][follower]:
                    previous[follower] = broker
                    queue.append(follower)
    return None


class _ReplicaBalancer:
    """Moves replicas from brokers above their quotas to brokers below."""

    def __init__(self, layout: ReplicaLayout) -> None:
        self._layout = layout
        self._loads = BrokerLoads(layout)
        self._assignment = dict(layout.partitions)
        self._racks = {broker: layout.rack(broker) for broker in layout.brokers}
        self._copyable = copyable_partitions(layout, reorderable_partitions(layout))
        self._quotas = self._compute_quotas()
        # Whether a partition can move from one broker to another depends only on its replicas. So each pair of brokers
        # examines a partition once, and again only after its replicas change, when it is appended to these lists again.
        self._partitions: dict[int, list[TopicPartition]] = {broker: [] for broker in layout.brokers}
        self._searches: dict[tuple[int, int], _Search] = {}
        for partition in self._assignment:
            if partition in self._copyable:
                self._append(partition)

    def _append(self, partition: TopicPartition) -> None:
        for broker in self._assignment[partition]:
            if broker in self._partitions:
                self._partitions[broker].append(partition)

    def _compute_quotas(self) -> dict[int, int]:
        """Return each broker's target replica count.

        Cordoned and excluded brokers have none: they neither gain nor lose replicas.
        """
        open_brokers = self._layout.open_brokers
        counts = {broker: count for broker, count in self._loads.replicas.items() if broker in open_brokers}
        average, remainder = divmod(sum(counts.values()), max(len(counts), 1))
        fullest = sorted(counts, key=lambda broker: (-counts[broker], broker))[:remainder]
        return {broker: average + (broker in fullest) for broker in counts}

    def moves(self) -> Moves:
        while self._improve():
            while self._improve():
                pass
            # Racks may have kept a broker above its quota; recomputing gives that broker a rounded-up quota.
            self._quotas = self._compute_quotas()
        return {
            partition: replicas
            for partition, replicas in self._assignment.items()
            if replicas != self._layout.partitions[partition]
        }

    def _improve(self) -> bool:
        """Move one replica to a broker below its quota. Return False if no move helps."""
        excess = {broker: self._loads.replicas[broker] - quota for broker, quota in self._quotas.items()}
        full = sorted((broker for broker in excess if excess[broker] > 0), key=lambda b: (-excess[b], b))
        empty = sorted((broker for broker in excess if excess[broker] < 0), key=lambda b: (excess[b], b))
        for source in full:
            for destination in empty:
                partition = self._best_partition(source, destination)
                if partition is not None:
                    self._move(partition, source, destination)
                    return True
        return any(
            self._move_by_way_of(between, source, destination)
            for source in full
            for destination in empty
            for between in excess
            if between != destination and between not in full
        )

    def _move_by_way_of(self, between: int, source: int, destination: int) -> bool:
        """Shift load from broker `source` to `destination` indirectly, with two replica moves through `between`.

        Return False, and move nothing, if that is not possible.
        """
        first = self._best_partition(source, between)
        if first is None:
            return False
        self._move(first, source, between)
        second = self._best_partition(between, destination, exclude=first)
        if second is None:
            self._move(first, between, source)
            return False
        self._move(second, between, destination)
        return True

    def _best_partition(
        self, source: int, destination: int, exclude: TopicPartition | None = None
    ) -> TopicPartition | None:
        """Return the partition that can move from `source` to `destination` and best evens out their bytes, or None."""
        search = self._searches.setdefault((source, destination), _Search())
        partitions = self._partitions[source]
        search.candidates = [
            partition for partition in search.candidates if self._can_move(partition, source, destination)
        ]
        present = {*search.candidates}
        while search.position < len(partitions) and len(search.candidates) < MAX_CANDIDATES:
            partition = partitions[search.position]
            search.position += 1
            if partition not in present and self._can_move(partition, source, destination):
                search.candidates.append(partition)
                present.add(partition)
        sizes = self._layout.sizes
        loads = self._loads
        ideal_size = max(0, (loads.bytes[source] - loads.bytes[destination]) / 2)
        candidates = (partition for partition in search.candidates if partition != exclude)
        return min(
            candidates, key=lambda partition: (abs(sizes.get(partition, 0) - ideal_size), partition), default=None
        )

    def _can_move(self, partition: TopicPartition, source: int, destination: int) -> bool:
        """Whether a replica can move between these brokers within the policy, and with racks as even as before."""
        replicas = self._assignment[partition]
        if source not in replicas or destination in replicas:
            return False
        policy = self._layout.policy
        rule = policy.rules.get(partition.topic)
        if rule and (destination not in rule.brokers or source in rule.leaders):
            return False
        if destination in policy.demoted and source in replicas[:1]:
            return False
        other_racks = [self._racks[broker] for broker in replicas if broker != source]
        return other_racks.count(self._racks[destination]) <= other_racks.count(self._racks[source])

    def _move(self, partition: TopicPartition, source: int, destination: int) -> None:
        before = self._assignment[partition]
        after = tuple(destination if broker == source else broker for broker in before)
        self._loads.change(partition, before, after)
        self._assignment[partition] = after
        self._append(partition)


class _Search:
    """A resumable scan for partitions that can move between two brokers: its position, and the candidates found."""

    __slots__ = ("candidates", "position")

    def __init__(self) -> None:
        self.position = 0
        self.candidates: list[TopicPartition] = []
