"""`kcli reassign balance --by replicas`: equal numbers of replicas and leaders on all brokers, give or take one.

*Replicas.* Each broker has a quota: the average, rounded up for those that have most replicas, and down for the others.
A replica moves from a broker above its quota to one below it. The first has more partitions than the second, so it has
at least one that the second lacks: without racks all quotas are reached, with as many moves as there are replicas above
quotas, which is the minimum. With racks, a move may not spread a partition less evenly over them. If no such
move exists, a replica is moved by way of a third broker; if that is not possible either, the brokers stay unbalanced.
Of all partitions that could move, the one is chosen whose size best evens out the bytes of the two brokers.

*Leaders.* The first replica of a list becomes the leader, so a change of leaders copies nothing. While a broker leads
at least two partitions more than another, leadership moves along the shortest chain of brokers from the first to the
second. If no such chain is left, no order of replicas is better balanced.

Source: Harvey, Ladner, Lovász, Tamir, "Semi-matchings for bipartite graphs and load balancing" (2006).
"""

from collections import deque
from itertools import pairwise

from kcli.client.model import TopicPartition
from kcli.reassignments.model import Moves, ReplicaLayout, Replicas
from kcli.reassignments.plan.balancing import copyable_partitions, reorderable_partitions
from kcli.reassignments.plan.replica_placement import BrokerLoads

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

    def add(key: TopicPartition, replicas: Replicas) -> None:
        if replicas and replicas[0] in transferable:
            for follower in replicas[1:]:
                if follower in transferable:
                    transferable[replicas[0]].setdefault(follower, {})[key] = None

    def remove(key: TopicPartition, replicas: Replicas) -> None:
        for follower in replicas[1:]:
            if follower in transferable:
                del transferable[replicas[0]][follower][key]

    for key, replicas in assignment.items():
        if key in reorderable and key.topic not in ruled_topics:
            add(key, replicas)
    while (chain := _transfer_chain(transferable, {broker: loads.leaders[broker] for broker in leaders})) is not None:
        for old_leader, new_leader in pairwise(chain):
            key = next(iter(transferable[old_leader][new_leader]))
            before = assignment[key]
            after = (new_leader, *(broker for broker in before if broker != new_leader))
            remove(key, before)
            add(key, after)
            loads.change(key, before, after)
            assignment[key] = after
    return {key: replicas for key, replicas in assignment.items() if replicas != layout.partitions[key]}


def _transfer_chain(
    transferable: dict[int, dict[int, dict[TopicPartition, None]]], leaders: dict[int, int]
) -> list[int] | None:
    """The shortest chain along which leadership can move to a broker that leads at least two partitions less.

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
            for follower in sorted(transferable[broker], key=lambda other: (leaders[other], other)):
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
        # examines it once, and again whenever its replicas have changed: then it is appended to these lists again.
        self._partitions: dict[int, list[TopicPartition]] = {broker: [] for broker in layout.brokers}
        self._searches: dict[tuple[int, int], _Search] = {}
        for key in self._assignment:
            if key in self._copyable:
                self._append(key)

    def _append(self, key: TopicPartition) -> None:
        for broker in self._assignment[key]:
            if broker in self._partitions:
                self._partitions[broker].append(key)

    def _compute_quotas(self) -> dict[int, int]:
        """A cordoned or excluded broker has no quota: it neither gets nor loses replicas."""
        open_brokers = self._layout.open_brokers
        counts = {broker: count for broker, count in self._loads.replicas.items() if broker in open_brokers}
        average, remainder = divmod(sum(counts.values()), max(len(counts), 1))
        fullest = sorted(counts, key=lambda broker: (-counts[broker], broker))[:remainder]
        return {broker: average + (broker in fullest) for broker in counts}

    def moves(self) -> Moves:
        while self._improve():
            while self._improve():
                pass
            # Racks may have kept a broker above its quota: then it is one of those whose quota is rounded up.
            self._quotas = self._compute_quotas()
        return {key: replicas for key, replicas in self._assignment.items() if replicas != self._layout.partitions[key]}

    def _improve(self) -> bool:
        """Move one replica to a broker below its quota; False if no move helps."""
        excess = {broker: self._loads.replicas[broker] - quota for broker, quota in self._quotas.items()}
        full = sorted((broker for broker in excess if excess[broker] > 0), key=lambda b: (-excess[b], b))
        empty = sorted((broker for broker in excess if excess[broker] < 0), key=lambda b: (excess[b], b))
        for source in full:
            for destination in empty:
                key = self._best_partition(source, destination)
                if key is not None:
                    self._move(key, source, destination)
                    return True
        return any(
            self._move_by_way_of(between, source, destination)
            for source in full
            for destination in empty
            for between in excess
            if between != destination and between not in full
        )

    def _move_by_way_of(self, between: int, source: int, destination: int) -> bool:
        """Move a replica to the broker `between`, and another one from there to `destination`.

        Returns False if that is not possible.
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
        """The partition that can move from one broker to the other, and whose size evens out their bytes best."""
        search = self._searches.setdefault((source, destination), _Search())
        partitions = self._partitions[source]
        search.candidates = [key for key in search.candidates if self._can_move(key, source, destination)]
        present = {*search.candidates}
        while search.position < len(partitions) and len(search.candidates) < MAX_CANDIDATES:
            key = partitions[search.position]
            search.position += 1
            if key not in present and self._can_move(key, source, destination):
                search.candidates.append(key)
                present.add(key)
        sizes = self._layout.sizes
        loads = self._loads
        ideal_size = max(0, (loads.bytes[source] - loads.bytes[destination]) / 2)
        candidates = (key for key in search.candidates if key != exclude)
        return min(candidates, key=lambda key: (abs(sizes.get(key, 0) - ideal_size), key), default=None)

    def _can_move(self, key: TopicPartition, source: int, destination: int) -> bool:
        """Whether a replica can move between these brokers within the policy, and with racks as even as before."""
        replicas = self._assignment[key]
        if source not in replicas or destination in replicas:
            return False
        policy = self._layout.policy
        rule = policy.rules.get(key.topic)
        if rule and (destination not in rule.brokers or source in rule.leaders):
            return False
        if destination in policy.demoted and source in replicas[:1]:
            return False
        other_racks = [self._racks[broker] for broker in replicas if broker != source]
        return other_racks.count(self._racks[destination]) <= other_racks.count(self._racks[source])

    def _move(self, key: TopicPartition, source: int, destination: int) -> None:
        before = self._assignment[key]
        after = tuple(destination if broker == source else broker for broker in before)
        self._loads.change(key, before, after)
        self._assignment[key] = after
        self._append(key)


class _Search:
    """For a pair of brokers: the position in the partitions of the first, and those found that can move."""

    __slots__ = ("candidates", "position")

    def __init__(self) -> None:
        self.position = 0
        self.candidates: list[TopicPartition] = []
