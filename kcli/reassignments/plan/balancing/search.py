"""A local search that brings a spread within its limits, with few copies.

A move is made if it gains more than it costs (`goals`). The search goes in rounds. Each makes the moves with the most
gain per byte first, and then raises the prices of the goals that are not reached. So a plan copies only as much as its
goals need, and a move that a later one has made needless is taken back, since that saves its copy.
"""

import heapq
import math
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import cached_property

from kcli.reassignments.plan.balancing.detours import MIN_GAIN, by_broker, make_chain, make_rotation, make_swap
from kcli.reassignments.plan.balancing.goals import Measures
from kcli.reassignments.plan.balancing.spread import Spread

_MAX_ROUNDS = 24
# The search gives up after this many rounds without a noticeable improvement, and takes these rounds back.
_PATIENCE = 6
_NOTICEABLE = 0.002
# By which factor, and how often, the price of each goal rises. The goals that matter most can get the highest prices.
_PRICE_STEPS = {
    "disk": (2.0, 9),
    "traffic": (2.0, 10),
    "worst_topic": (3.0, 6),
    "mean_topic": (1.6, 10),
    "count_spread": (4.0, 8),
}
# A move is made although others seemed better, if it has this part of their gain per byte. That saves most sorting.
_GOOD_ENOUGH = 0.5
# Swaps and rotations take long, so only later rounds try them, and only for the most overloaded brokers.
_FIRST_ROUND_WITH_SWAPS, _BROKERS_WITH_SWAPS = 3, 3
_PARTITIONS_WITH_ROTATIONS = 40
# A replica is large if it has this part of the data of an average broker.
_LARGE_EFFORT = 0.1
_MOVES_PER_REPORT = 500


def violation(spread: Spread) -> float:
    """How far a spread is beyond its limits, with each goal weighted by its importance; 0 if it is balanced."""
    measures, limits = spread.measures(), spread.limits
    worst_topics = sum(max(0, topic.unevenness() - limits.worst_topic) for topic in spread.topic_counts)
    return (
        8 * spread.disk.violation()
        + 4 * spread.traffic.violation()
        + 0.5 * max(0, measures.mean_topic - limits.mean_topic)
        + 0.01 * worst_topics
        + 0.25 * max(0, measures.count_spread - limits.count_spread)
    )


def is_improvement(before: float, after: float) -> bool:
    """Whether a violation has fallen by enough to be worth moves."""
    return after < before - _NOTICEABLE or after == 0 < before


class Search:
    """Improves a spread by moving the holders of `partitions`.

    report    is called from time to time during a long search
    new_only  whether only those holders may move that the plan has added
    anchors   for some partitions, a holder that may not move
    """

    def __init__(
        self,
        spread: Spread,
        partitions: Sequence[int],
        report: Callable[[], None] = lambda: None,
        *,
        new_only: bool = False,
        anchors: Mapping[int, int] = {},
    ) -> None:
        self.spread = spread
        self._partitions, self._report, self._new_only, self._anchors = partitions, report, new_only, anchors
        self._raises = Counter[tuple[str, int]]()

    def balance(self) -> None:
        """Reach the aims, or come as close as noticeable improvements lead. A balanced spread is left alone."""
        if present_violation := violation(self.spread):
            self._run_rounds(present_violation)

    def improve(self, topics: Iterable[int] = ()) -> None:
        """The same, but even a balanced spread is improved, and `topics` are spread more evenly than before."""
        for topic in topics:
            self.spread.topic_counts[topic].price *= _PRICE_STEPS["worst_topic"][0]
        self._run_rounds(math.inf)

    def _run_rounds(self, least_violation: float) -> None:
        spread, aims = self.spread, self.spread.limits.aims()
        best_log_length, best_round = len(spread.log), 0
        self._spread_large_replicas()
        for round_number in range(_MAX_ROUNDS):
            self._make_best_moves()
            if spread.measures().has_uneven_topics(aims):
                self._make_chains()
            if round_number >= _FIRST_ROUND_WITH_SWAPS:
                self._make_swaps(aims)
            missed_goals = spread.measures().above(aims)
            if not missed_goals:
                return
            if is_improvement(least_violation, remaining := violation(spread)):
                least_violation, best_log_length, best_round = remaining, len(spread.log), round_number
            elif round_number - best_round >= _PATIENCE:
                break
            for goal in missed_goals:
                self._raise_price(goal)
            self._report()
        spread.take_back(best_log_length)

    def _raise_price(self, goal: str) -> None:
        spread, (factor, steps) = self.spread, _PRICE_STEPS[goal]

        def next_factor(topic: int = -1) -> float:
            self._raises[goal, topic] += 1
            return factor if self._raises[goal, topic] <= steps else 1.0

        match goal:
            case "disk":
                spread.disk.raise_price(next_factor())
            case "traffic":
                spread.traffic.raise_price(next_factor())
            case "count_spread":
                spread.count.price *= next_factor()
            case _:
                tolerated = spread.limits.worst_topic if goal == "worst_topic" else -1
                for topic, counts in enumerate(spread.topic_counts):
                    if counts.unevenness() > tolerated:
                        counts.price *= next_factor(topic)

    def _movable(self, partitions: Iterable[int]) -> Iterator[tuple[int, int]]:
        """Each partition with each of its holders that it may leave. A broker that is not open keeps what it has."""
        holders, origin = self.spread.holders, self.spread.origin
        sources = frozenset() if self._new_only else self.spread.open
        for partition in partitions:
            anchor = self._anchors.get(partition)
            for broker in holders[partition]:
                if broker != anchor and (broker in sources or broker not in origin[partition]):
                    yield partition, broker

    def _spread_large_replicas(self) -> None:
        """Move large replicas first. Small ones gain more per byte, and would fill an empty broker before them."""
        spread = self.spread
        large = [partition for partition in self._partitions if spread.efforts[partition] > _LARGE_EFFORT]
        for partition, source in [*self._movable(large)]:
            counts = spread.topic_counts[spread.topics[partition]]
            destinations = spread.affordable_destinations(partition, source)
            lacking = [broker for broker in destinations if counts.removing[source] + counts.adding[broker] < 0]
            _, destination = spread.cheapest(partition, lacking, spread.relief(partition, source) - MIN_GAIN)
            if destination is not None:
                spread.move(partition, source, destination)

    def _make_best_moves(self) -> None:
        """Make the moves that gain something, those with the most gain per byte first.

        A move mostly lowers the gain of others. So the queue keeps old estimates, and only its head is priced again.
        """
        spread = self.spread
        relief_of, least_cost, efforts = spread.relief, spread.least_cost, spread.efforts
        queue = [
            (-gain / efforts[partition], partition, source)
            for partition, source in self._movable(self._partitions)
            if (gain := relief_of(partition, source) - least_cost(partition)) > MIN_GAIN
        ]
        heapq.heapify(queue)
        while queue:
            _, partition, source = heapq.heappop(queue)
            needed_gain = max(MIN_GAIN, -queue[0][0] * _GOOD_ENOUGH * efforts[partition] if queue else 0)
            relief = relief_of(partition, source)
            gain = relief - least_cost(partition)
            if gain >= needed_gain:
                destinations = spread.affordable_destinations(partition, source)
                cost, destination = spread.cheapest(partition, destinations, relief - MIN_GAIN)
                if destination is None:
                    continue
                gain = relief - cost
                if gain >= needed_gain:
                    spread.move(partition, source, destination)
                    if len(spread.log) % _MOVES_PER_REPORT == 0:
                        self._report()
                    continue
            if gain > MIN_GAIN:
                heapq.heappush(queue, (-gain / efforts[partition], partition, source))

    @cached_property
    def _by_topic(self) -> Mapping[int, Sequence[int]]:
        """The partitions of each topic. The lightest come first, because their moves cost least."""
        by_topic = defaultdict[int, list[int]](list)
        for partition in reversed(self._partitions):
            by_topic[self.spread.topics[partition]].append(partition)
        return by_topic

    def _make_chains(self) -> None:
        spread = self.spread
        for topic, partitions in self._by_topic.items():
            counts = spread.topic_counts[topic]
            while counts.unevenness() and make_chain(spread, topic, by_broker(self._movable(partitions))):
                continue

    def _make_swaps(self, aims: Measures) -> None:
        loads = ((self.spread.disk, aims.disk), (self.spread.traffic, aims.traffic))
        excesses = [(ratio - aim, broker) for load, aim in loads for broker, ratio in enumerate(load.ratios())]
        overloaded = [broker for excess, broker in heapq.nlargest(_BROKERS_WITH_SWAPS, excesses) if excess > 0]
        held = by_broker(self._movable(self._partitions)) if overloaded else {}
        for broker in overloaded:
            make_swap(self.spread, broker, held)
        # A change of leaders copies nothing, so several of them are worth even a small gain.
        if self.spread.is_of_leaders:
            for broker in overloaded:
                self._make_rotations(broker, held.get(broker, ()))

    def _make_rotations(self, broker: int, held: Sequence[int]) -> None:
        spread = self.spread
        for partition in heapq.nlargest(_PARTITIONS_WITH_ROTATIONS, held, key=spread.rates.__getitem__):
            if broker in spread.holders[partition]:
                others = (other for other in self._by_topic[spread.topics[partition]] if other != partition)
                make_rotation(spread, partition, broker, by_broker(self._movable(others)))
