"""Compound moves for a search that is stuck.

Together the moves improve the balance, though the first move alone worsens it.
"""

import heapq
import math
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence

from kcli.reassignments.planner.balancing.assignment import Assignment, Move

# A smaller gain is a rounding error.
MIN_GAIN = 1e-9
# How many of a broker's partitions a swap tries, at how many destinations, and how many may move out in return.
_SWAP_PARTITIONS = 12
_SWAP_DESTINATIONS = 3
_SWAP_RETURNS = 3
# How many of a destination's partitions a swap examines at most.
_SWAP_SAMPLE = 300

# The partitions that may leave each broker. Some may have left it already.
Movable = Mapping[int, Sequence[int]]


def by_broker(replicas: Iterable[tuple[int, int]]) -> Movable:
    movable = defaultdict[int, list[int]](list)
    for partition, broker in replicas:
        movable[broker].append(partition)
    return dict(movable)


def make_chain(assignment: Assignment, topic: int, movable: Movable) -> bool:
    """Try to even out a topic with a chain of moves (A to B, B to C, ...), and return whether the balance improved."""
    counts = assignment.topic_counts[topic]
    for removing in sorted({counts.removing[broker] for broker in movable}):
        if removing + counts.best_adding >= 0:
            break
        sources = [broker for broker in movable if counts.removing[broker] == removing]
        for chain in _shortest_chains(assignment, sources, movable):
            if len(chain) > 1 and removing + counts.adding[chain[-1].destination] < 0:
                log_length = len(assignment.log)
                if sum(_try_move(assignment, move) for move in chain) > MIN_GAIN:
                    return True
                assignment.undo_to(log_length)
    return False


def make_rotation(assignment: Assignment, partition: int, source: int, movable: Movable) -> bool:
    """Try moving a partition off `source`, followed by moves that keep its topic evenly spread over the brokers.

    Return whether the balance improved; if not, the moves are undone.
    """
    counts = assignment.topic_counts[assignment.topics[partition]]
    log_length = len(assignment.log)
    for destination in assignment.affordable_destinations(partition, source):
        gain = _try_move(assignment, Move(partition, source, destination))
        for chain in _shortest_chains(assignment, [destination], movable) if gain > -math.inf else ():
            if counts.removing[destination] + counts.adding[chain[-1].destination] < 0:
                if gain + sum(_try_move(assignment, move) for move in chain) > MIN_GAIN:
                    return True
                assignment.undo_to(log_length + 1)
        assignment.undo_to(log_length)
    return False


def _shortest_chains(assignment: Assignment, sources: Sequence[int], movable: Movable) -> Iterator[list[Move]]:
    """Yield, for each broker reachable from `sources`, a shortest chain of moves of distinct partitions."""
    chains = {broker: list[Move]() for broker in sources}
    queue = list(sources)
    for source in queue:
        for partition in movable.get(source, ()):
            if any(move.partition == partition for move in chains[source]):
                continue
            for destination in assignment.destinations(partition, source):
                if destination not in chains and destination not in assignment.assigned[partition]:
                    chains[destination] = [*chains[source], Move(partition, source, destination)]
                    queue.append(destination)
                    yield chains[destination]


def make_swap(assignment: Assignment, source: int, movable: Movable) -> bool:
    """Try to swap a large partition on `source` for smaller partitions of another broker. Return whether it did."""
    partitions = [
        partition
        for partition in movable.get(source, ())
        if source in assignment.assigned[partition]
        and assignment.removal_gain(partition, source) > assignment.least_cost(partition)
    ]
    for partition in heapq.nlargest(
        _SWAP_PARTITIONS, partitions, key=lambda number: assignment.removal_gain(number, source)
    ):
        destinations = assignment.affordable_destinations(partition, source)
        costs = [(assignment.cheapest(partition, [broker])[0], broker) for broker in destinations]
        for _, destination in heapq.nsmallest(_SWAP_DESTINATIONS, costs):
            others = movable.get(destination, ())
            # The partitions are in the order of their sizes, so a sample has all sizes.
            if _swap(assignment, Move(partition, source, destination), others[:: 1 + len(others) // _SWAP_SAMPLE]):
                return True
    return False


def _swap(assignment: Assignment, move: Move, others: Sequence[int]) -> bool:
    log_length = len(assignment.log)
    gain = _try_move(assignment, move)
    for _ in range(_SWAP_RETURNS):
        if not -math.inf < gain <= MIN_GAIN or (next_move := _best_move(assignment, move.destination, others)) is None:
            break
        gain += _try_move(assignment, next_move)
    if gain <= MIN_GAIN:
        assignment.undo_to(log_length)
    return gain > MIN_GAIN


def _best_move(assignment: Assignment, source: int, partitions: Iterable[int]) -> Move | None:
    best_gain = MIN_GAIN
    best_move = None
    for partition in partitions:
        if source in assignment.assigned[partition]:
            removal_gain = assignment.removal_gain(partition, source)
            if removal_gain - assignment.least_cost(partition) > best_gain:
                destinations = assignment.affordable_destinations(partition, source)
                cost, destination = assignment.cheapest(partition, destinations, removal_gain - best_gain)
                if destination is not None:
                    best_gain = removal_gain - cost
                    best_move = Move(partition, source, destination)
    return best_move


def _try_move(assignment: Assignment, move: Move) -> float:
    """Make a move and return its gain; if the move is not allowed, do not make it, and return -inf."""
    partition, source, destination = move
    cost, accepted = assignment.cheapest(partition, [destination])
    if accepted is None or destination not in assignment.affordable_destinations(partition, source):
        return -math.inf
    gain = assignment.removal_gain(partition, source) - cost
    assignment.move(*move)
    return gain
