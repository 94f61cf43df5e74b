"""Several moves that gain something together, though the first one alone loses: for a search that has got stuck."""

import heapq
import math
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence

from kcli.reassignments.plan.balancing.spread import Move, Spread

MIN_GAIN = 1e-9
# A swap tries so many partitions of a broker at so many destinations, from each of which so many others may leave.
_SWAP_PARTITIONS, _SWAP_DESTINATIONS, _SWAP_RETURNS = 12, 3, 3
# Of the partitions at a destination, it looks at no more than this.
_SWAP_SAMPLE = 300

# The partitions that may leave each broker. Some may have left it since.
Held = Mapping[int, Sequence[int]]


def by_broker(holdings: Iterable[tuple[int, int]]) -> Held:
    held = defaultdict[int, list[int]](list)
    for partition, broker in holdings:
        held[broker].append(partition)
    return dict(held)


def make_chain(spread: Spread, topic: int, held: Held) -> bool:
    """Pass a holder from a broker with too much of a topic to one with too little, by way of other brokers."""
    counts = spread.topic_counts[topic]
    for removing in sorted({counts.removing[broker] for broker in held}):
        if removing + counts.best_adding >= 0:
            break
        sources = [broker for broker in held if counts.removing[broker] == removing]
        for chain in _shortest_chains(spread, sources, held):
            if len(chain) > 1 and removing + counts.adding[chain[-1].destination] < 0:
                log_length = len(spread.log)
                if sum(_try_move(spread, move) for move in chain) > MIN_GAIN:
                    return True
                spread.take_back(log_length)
    return False


def make_rotation(spread: Spread, partition: int, source: int, held: Held) -> bool:
    """Relieve a broker of a partition, and pass on the others of its topic, `held`, to keep the topic as even."""
    counts, log_length = spread.topic_counts[spread.topics[partition]], len(spread.log)
    for destination in spread.affordable_destinations(partition, source):
        gain = _try_move(spread, Move(partition, source, destination))
        for chain in _shortest_chains(spread, [destination], held) if gain > -math.inf else ():
            if counts.removing[destination] + counts.adding[chain[-1].destination] < 0:
                if gain + sum(_try_move(spread, move) for move in chain) > MIN_GAIN:
                    return True
                spread.take_back(log_length + 1)
        spread.take_back(log_length)
    return False


def _shortest_chains(spread: Spread, sources: Sequence[int], held: Held) -> Iterator[list[Move]]:
    """For each broker that can be reached from `sources`, a shortest chain of moves of different partitions."""
    chains, queue = {broker: list[Move]() for broker in sources}, list(sources)
    for source in queue:
        for partition in held.get(source, ()):
            if any(move.partition == partition for move in chains[source]):
                continue
            for destination in spread.destinations(partition, source):
                if destination not in chains and destination not in spread.holders[partition]:
                    chains[destination] = [*chains[source], Move(partition, source, destination)]
                    queue.append(destination)
                    yield chains[destination]


def make_swap(spread: Spread, source: int, held: Held) -> bool:
    """Relieve a broker of a partition that is too heavy for every destination, which then gives up lighter ones."""
    partitions = [
        partition
        for partition in held.get(source, ())
        if source in spread.holders[partition] and spread.relief(partition, source) > spread.least_cost(partition)
    ]
    for partition in heapq.nlargest(_SWAP_PARTITIONS, partitions, key=lambda number: spread.relief(number, source)):
        destinations = spread.affordable_destinations(partition, source)
        costs = [(spread.cheapest(partition, [broker])[0], broker) for broker in destinations]
        for _, destination in heapq.nsmallest(_SWAP_DESTINATIONS, costs):
            others = held.get(destination, ())
            # The partitions are in the order of their sizes, so a sample has all sizes.
            if _swap(spread, Move(partition, source, destination), others[:: 1 + len(others) // _SWAP_SAMPLE]):
                return True
    return False


def _swap(spread: Spread, move: Move, others: Sequence[int]) -> bool:
    log_length, gain = len(spread.log), _try_move(spread, move)
    for _ in range(_SWAP_RETURNS):
        if not -math.inf < gain <= MIN_GAIN or (next_move := _best_move(spread, move.destination, others)) is None:
            break
        gain += _try_move(spread, next_move)
    if gain <= MIN_GAIN:
        spread.take_back(log_length)
    return gain > MIN_GAIN


def _best_move(spread: Spread, source: int, partitions: Iterable[int]) -> Move | None:
    best_gain, best_move = MIN_GAIN, None
    for partition in partitions:
        if source in spread.holders[partition]:
            relief = spread.relief(partition, source)
            if relief - spread.least_cost(partition) > best_gain:
                destinations = spread.affordable_destinations(partition, source)
                cost, destination = spread.cheapest(partition, destinations, relief - best_gain)
                if destination is not None:
                    best_gain, best_move = relief - cost, Move(partition, source, destination)
    return best_move


def _try_move(spread: Spread, move: Move) -> float:
    """Make a move, and return what it has gained. A move that is not allowed is not made, and loses infinitely."""
    partition, source, destination = move
    cost, accepted = spread.cheapest(partition, [destination])
    if accepted is None or destination not in spread.affordable_destinations(partition, source):
        return -math.inf
    gain = spread.relief(partition, source) - cost
    spread.move(*move)
    return gain
