"""Finds an equally balanced plan that copies less data, for small clusters.

The local search takes the best move first. With few large partitions, it then needs further moves to compensate, and
copies up to three times what is necessary. So here its result only sets the bounds: simulated annealing moves and swaps
replicas, and keeps the assignment within these bounds that copies least. The annealing may leave the bounds
temporarily, for a penalty that rises while it is outside.
"""

import math
from collections.abc import Iterator, Mapping, Sequence

from kcli.reassignments.planner.balancing.goals import Counts, Load
from kcli.reassignments.planner.balancing.noise import RATE_NOISE, SIZE_NOISE
from kcli.reassignments.planner.balancing.replicas import ReplicaAssignment

# In larger clusters single partitions are small, and the local search is close to the optimum.
MAX_PARTITIONS = 200
# The steps per movable replica, and in total. Three times as many save another 2% of the bytes.
_STEPS_PER_REPLICA = 1_000
_MAX_STEPS = 60_000
# The steps are divided among this many attempts. The first starts from the plan, the others from the original replicas.
_ATTEMPTS = 3
# Two of three steps are swaps: within narrow bounds few single moves fit.
_STEPS_PER_SINGLE_MOVE = 3
# The temperature at the start and at the end, in units of the plan's average copy, and the steps between adjustments.
_FIRST_TEMPERATURE = 0.3
_LAST_TEMPERATURE = 0.18
_STEPS_PER_ADJUSTMENT = 100
# With few replicas the good assignments are far apart, and it takes a hotter start to get from one to the next. With
# many, that wastes steps.
_FEW_REPLICAS = 60
_FIRST_TEMPERATURE_FOR_FEW = 0.6
# A load beyond its bound costs this many times its bytes. The penalty rises slowly outside, and falls quickly inside.
_LEAST_PENALTY = 0.5
_HIGHEST_PENALTY = 15.0
_PENALTY_RISE = 1.1
_PENALTY_FALL = 2.0
# A count beyond its bound costs this fraction of an average copy.
_COUNT_WEIGHT = 0.5
# A peak that misses its limit anyway may rise by this fraction of the noise.
_PEAK_SLACK = 0.25
_ROUNDING = 1e-9
# Park and Miller's generator. A plan must not depend on chance, so it always begins with the same number.
_MULTIPLIER = 48_271
_MODULUS = 2**31 - 1


class _LoadBounds:
    """Limits on the brokers' disk or traffic loads, which keep simulated annealing from worsening the balance.

    No broker may exceed the current peak, and the total load above the target (plus noise) may not grow.
    """

    def __init__(self, load: Load, amounts: Sequence[int], aim: float, noise: float) -> None:
        peak = max(aim, load.peak())
        if peak > load.limit:
            peak += _PEAK_SLACK * noise
        level = min(peak, aim + noise)
        self._amounts = amounts
        self._scales = [scale or math.inf for scale in load.scales]
        self._heights = [ratio - level for ratio in load.ratios()]
        self._peak_height = peak - level + _ROUNDING
        self._spare_height = _ROUNDING

    def move(self, partition: int, source: int, destination: int) -> float:
        """Account for a move, and return how much it increases the violation of the load bounds."""
        amount = self._amounts[partition]
        return self._add(source, -amount) + self._add(destination, amount)

    def _add(self, broker: int, amount: int) -> float:
        before = self._heights[broker]
        after = self._heights[broker] = before + amount / self._scales[broker]
        if before <= 0 and after <= 0:
            return 0.0
        spare_before = self._spare_height
        self._spare_height += max(before, 0) - max(after, 0)
        above_peak = max(after, self._peak_height) - max(before, self._peak_height)
        return above_peak + min(spare_before, 0) - min(self._spare_height, 0)


class _CountBounds:
    """Bounds on replica counts during annealing.

    No broker may be further outside its fair range than the worst broker is now.

    is_strict  whether each broker's own distance from its fair range is the bound instead
    """

    def __init__(self, counts: Counts, *, is_strict: bool = False) -> None:
        lows, highs = counts.fair_range
        surplus = max(0, *(count - high for count, high in zip(counts.counts, highs, strict=True)))
        shortage = max(0, *(low - count for count, low in zip(counts.counts, lows, strict=True)))
        self._counts = [*counts.counts]
        if is_strict:
            self._lows = [*map(min, lows, counts.counts, strict=False)]
            self._highs = [*map(max, highs, counts.counts, strict=False)]
        else:
            self._lows = [low - shortage for low in lows]
            self._highs = [high + surplus for high in highs]

    def move(self, source: int, destination: int) -> int:
        """Account for a move, and return how much it increases the violation of the count bounds."""
        counts = self._counts
        lows = self._lows
        highs = self._highs
        at_source = (counts[source] <= lows[source]) - (counts[source] > highs[source])
        at_destination = (counts[destination] >= highs[destination]) - (counts[destination] < lows[destination])
        counts[source] -= 1
        counts[destination] += 1
        return at_source + at_destination


def cheaper_replicas(
    replicas: ReplicaAssignment, movable: Sequence[int], pinned: Mapping[int, int]
) -> list[list[int]] | None:
    """Search for an equally balanced assignment that copies less data than the moves in `replicas.log`.

    Return each partition's brokers, or None if no such assignment is found.

    `replicas` is modified, and cannot be used afterwards.
    """
    slots = [
        (partition, position)
        for partition in movable
        for position, broker in enumerate(replicas.assigned[partition])
        if broker in replicas.open and broker != pinned.get(partition)
    ]
    return _Annealing(replicas, slots).run() if slots and replicas.log else None


class _Annealing:
    """Simulated annealing over a replica assignment, within its hard rules.

    A *slot* is a partition and a position in its list of brokers.
    """

    def __init__(self, replicas: ReplicaAssignment, slots: Sequence[tuple[int, int]]) -> None:
        aims = replicas.limits.aims()
        self._replicas = replicas
        self._slots = slots
        self._disk = _LoadBounds(replicas.disk, replicas.sizes, aims.disk, SIZE_NOISE)
        self._traffic = _LoadBounds(replicas.traffic, replicas.rates, aims.traffic, RATE_NOISE)
        self._count = _CountBounds(replicas.count)
        self._topic_counts = [
            _CountBounds(counts, is_strict=topic in replicas.spread)
            for topic, counts in enumerate(replicas.topic_counts)
        ]
        self._cost = sum(replicas.move_costs[move.partition] for move in replicas.log)
        self._average_copy = self._cost / len(replicas.log)
        self._excess = 0.0
        self._best: list[list[int]] | None = None
        self._best_cost = self._cost
        self._next_number = _pseudo_random_numbers().__next__

    def run(self) -> list[list[int]] | None:
        steps = min(_MAX_STEPS, _STEPS_PER_REPLICA * len(self._slots))
        self._anneal(steps // _ATTEMPTS)
        for _ in range(_ATTEMPTS - 1):
            self._undo_copies()
            self._anneal(steps // _ATTEMPTS)
        return self._best

    def _undo_copies(self) -> None:
        """Move replicas back to their original brokers wherever the placement constraints allow.

        The plans that copy the least data are close to the original assignment.
        """
        replicas = self._replicas
        for partition, position in self._slots:
            brokers = replicas.assigned[partition]
            original = replicas.original[partition]
            destinations = () if brokers[position] in original else replicas.destinations(partition, brokers[position])
            if vacated := [broker for broker in original if broker in destinations and broker not in brokers]:
                self._try([(partition, position, vacated[0])], _LEAST_PENALTY, tolerated_loss=math.inf)

    def _anneal(self, steps: int) -> None:
        penalty = _LEAST_PENALTY
        adjustments = steps // _STEPS_PER_ADJUSTMENT
        first_temperature = _FIRST_TEMPERATURE_FOR_FEW if len(self._slots) <= _FEW_REPLICAS else _FIRST_TEMPERATURE
        for adjustment in range(adjustments):
            cooling = (_LAST_TEMPERATURE / first_temperature) ** (adjustment / adjustments)
            temperature = self._average_copy * first_temperature * cooling
            penalty *= _PENALTY_RISE if self._excess > _ROUNDING else 1 / _PENALTY_FALL
            penalty = min(max(penalty, _LEAST_PENALTY), _HIGHEST_PENALTY)
            for step in range(_STEPS_PER_ADJUSTMENT):
                if moves := self._swap() if step % _STEPS_PER_SINGLE_MOVE else self._single_move():
                    self._try(moves, penalty, -temperature * math.log(self._next_number() / _MODULUS))
                    if self._excess <= _ROUNDING and self._cost < self._best_cost - _ROUNDING:
                        self._best = [[*brokers] for brokers in self._replicas.assigned]
                        self._best_cost = self._cost

    def _single_move(self) -> list[tuple[int, int, int]]:
        """Pick a random move of one replica to another broker. Return no moves if it would break a hard rule."""
        partition, position = self._slots[self._next_number() % len(self._slots)]
        brokers = self._replicas.assigned[partition]
        destinations = self._replicas.destinations(partition, brokers[position])
        if not destinations or (destination := destinations[self._next_number() % len(destinations)]) in brokers:
            return []
        return [(partition, position, destination)]

    def _swap(self) -> list[tuple[int, int, int]]:
        """Pick a random swap of two replicas' brokers. Return no moves if it would break a hard rule."""
        assigned = self._replicas.assigned
        destinations = self._replicas.destinations
        first, first_position = self._slots[self._next_number() % len(self._slots)]
        second, second_position = self._slots[self._next_number() % len(self._slots)]
        first_broker = assigned[first][first_position]
        second_broker = assigned[second][second_position]
        if first_broker in assigned[second] or second_broker in assigned[first]:
            return []
        if first_broker not in destinations(second, second_broker) or second_broker not in destinations(
            first, first_broker
        ):
            return []
        return [(first, first_position, second_broker), (second, second_position, first_broker)]

    def _try(self, moves: Sequence[tuple[int, int, int]], penalty: float, tolerated_loss: float) -> None:
        """Apply `moves`, unless their cost plus penalty exceeds `tolerated_loss`."""
        replicas = self._replicas
        added_cost = 0.0
        reverse_moves = []
        for partition, position, destination in moves:
            source = replicas.assigned[partition][position]
            original = replicas.original[partition]
            added_cost += replicas.move_costs[partition] * ((source in original) - (destination in original))
            reverse_moves.append((partition, position, source))
        if added_cost - penalty * self._excess > tolerated_loss:
            return
        added_excess = self._make(moves)
        if added_cost + penalty * added_excess > tolerated_loss:
            self._make(reverse_moves)
        else:
            self._cost += added_cost
            self._excess += added_excess

    def _make(self, moves: Sequence[tuple[int, int, int]]) -> float:
        """Apply `moves`, and return how much they increase the violation of the bounds."""
        loads = 0.0
        counts = 0
        for partition, position, destination in moves:
            brokers = self._replicas.assigned[partition]
            source = brokers[position]
            brokers[position] = destination
            loads += self._disk.move(partition, source, destination) + self._traffic.move(
                partition, source, destination
            )
            counts += self._count.move(source, destination)
            counts += self._topic_counts[self._replicas.topics[partition]].move(source, destination)
        return loads + _COUNT_WEIGHT * self._average_copy * counts


def _pseudo_random_numbers() -> Iterator[int]:
    number = 1
    while True:
        number = number * _MULTIPLIER % _MODULUS
        yield number
