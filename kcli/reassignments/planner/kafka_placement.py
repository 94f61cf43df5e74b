"""The placement of Kafka's own generator, for `--generate`.

Each partition begins one rack after the previous partition. Within a rack, it begins one broker after the broker where
the last partition in this rack began. The first replica is in the rack where the partition begins, and the others
follow rack by rack; racks without a free broker are skipped. The first rack, and the first broker of each rack, are
random. After as many partitions as there are brokers, racks and brokers are shuffled, so that the same replica lists do
not recur.

Without rack information, all brokers are in one rack. The random number source is an argument, so that a seed
reproduces a plan; numbers are drawn in the same order as in Kafka.

Source: KIP-36 (racks), KIP-455; the striped placement of Kafka's controller, which its tool uses, too.
"""

from collections.abc import Callable, Collection, Mapping, MutableSequence, Sequence
from typing import Any

from kcli.client.model import Broker, Topic, TopicPartition
from kcli.client.model.moves import ANY, TargetReplicas
from kcli.errors import Failure
from kcli.reassignments.model import Replicas
from kcli.reassignments.rules.checks import dead_broker
from kcli.reassignments.rules.documents import reject_duplicates
from kcli.reassignments.rules.partition_status import replicas_by_partition

RandomBelow = Callable[[int], int]  # returns a random number from 0 up to, not including, its argument
NO_RACK = ""


def propose(
    topics: Collection[Topic],
    brokers: Collection[Broker],
    random_below: RandomBelow,
    factors: Mapping[TopicPartition, int] | None = None,
) -> tuple[TargetReplicas, ...]:
    """New replicas for all partitions of `topics`.

    factors  each partition's replica count. None, as in Kafka's tool: as many as the topic's first partition has now

    Raises Failure: there are fewer brokers than replicas.
    """
    targets = []
    for topic in sorted(topics, key=lambda topic: topic.name):
        if factors is None:
            counts = [len(topic.partitions[0].replicas)] * len(topic.partitions)
        else:
            counts = [factors[TopicPartition(topic.name, partition.id)] for partition in topic.partitions]
        assignments = place(brokers, counts, random_below)
        targets += [
            TargetReplicas(topic.name, partition.id, replicas, (ANY,) * len(replicas))
            for partition, replicas in zip(topic.partitions, assignments, strict=True)
        ]
    return tuple(targets)


def assign(topics: Collection[Topic], replicas: Replicas, alive: Collection[int]) -> tuple[TargetReplicas, ...]:
    """Give all partitions of `topics` these replicas. Raises Failure if a dead broker would get a new one."""
    targets = []
    for partition, current in sorted(replicas_by_partition(topics).items()):
        if dead := {*replicas}.difference(alive, current):
            raise dead_broker(min(dead), alive)
        targets.append(TargetReplicas(*partition, replicas, (ANY,) * len(replicas)))
    return tuple(targets)


def with_partitions(topic: Topic, ids: Collection[int]) -> Topic:
    """Return a topic with only these partitions, or with all if `ids` is empty. Raises Failure if it lacks one."""
    if missing := {*ids}.difference(partition.id for partition in topic.partitions):
        advice = f"The last partition of {topic.name} is {len(topic.partitions) - 1}."
        raise Failure(f"Unable to find partition: {topic.name}-{min(missing)}", advice)
    return (
        topic._replace(partitions=tuple(partition for partition in topic.partitions if partition.id in ids))
        if ids
        else topic
    )


def place(brokers: Collection[Broker], factors: Sequence[int], random_below: RandomBelow) -> list[Replicas]:
    """Return a replica list of each length in `factors`. Raises Failure if there are too few brokers."""
    if not brokers:
        raise Failure("All brokers are currently fenced, or have all their log directories cordoned.")
    if (factor := max(factors, default=0)) > len(brokers):
        raise Failure(
            f"The target replication factor of {factor} cannot be reached because only {len(brokers)} broker(s) are "
            "registered or some brokers have all their log directories cordoned."
        )
    racks = _Racks(brokers, random_below)
    return [racks.place(factor) for factor in factors]


def usable_brokers(
    brokers: Collection[Broker], selected: Collection[int] | None, *, rack_aware: bool
) -> tuple[Broker, ...]:
    """Return the brokers that may get replicas, with their racks removed if `rack_aware` is False.

    If `selected` is None, all brokers may. Raises Failure if only some of them have a rack.
    """
    usable = tuple(broker for broker in brokers if selected is None or broker.id in selected)
    if not rack_aware:
        return tuple(broker._replace(rack=None) for broker in usable)
    if len({broker.rack is None for broker in usable}) > 1:
        raise Failure(
            "Not all brokers have rack information. Add --disable-rack-aware in command line to make replica "
            "assignment without rack information."
        )
    return usable


class _Rack:
    """The brokers of one rack, with a round-robin position for placing replicas on them."""

    def __init__(self, brokers: Collection[int], random_below: RandomBelow) -> None:
        self.brokers = sorted(brokers)
        self._offset = random_below(len(self.brokers))
        self._index = 0
        self._round = 0

    def restart_rounds(self) -> None:
        """Forget the last replica placement round, so that the caller can number its rounds from 0 again."""
        self._round = -1

    def next(self, round_: int, max_count: int = 1) -> list[int]:
        """Return this rack's next `max_count` brokers in round-robin order, to place a partition's replicas on.

        `round_` identifies the partition. No broker is returned twice in one round, so the result may be shorter.
        """
        if self._round != round_:
            self._round = round_
            self._index = 0
            self._offset = (self._offset + 1) % len(self.brokers)
        size = len(self.brokers)
        start = self._offset + self._index
        count = min(max_count, size - self._index)
        self._index += count
        return [self.brokers[position % size] for position in range(start, start + count)]


class _Racks:
    def __init__(self, brokers: Collection[Broker], random_below: RandomBelow) -> None:
        by_rack: dict[str, list[int]] = {}
        for broker in brokers:
            by_rack.setdefault(broker.rack or NO_RACK, []).append(broker.id)
        self._names = sorted(by_rack)
        self._racks: Mapping[str, _Rack] = {name: _Rack(by_rack[name], random_below) for name in self._names}
        self._random_below = random_below
        self._rounds = len(brokers)
        self._round = 0
        self._offset = random_below(len(self._names))

    def place(self, factor: int) -> Replicas:
        if self._round == self._rounds > 1:
            self._shuffle()
            self._round = 0
        index = self._offset = self._offset % len(self._names)
        replicas: list[int] = []
        max_count = 1 if len(self._names) > 1 else factor
        while len(replicas) < factor:
            replicas += self._racks[self._names[index % len(self._names)]].next(self._round, max_count)
            index += 1
        self._round += 1
        self._offset += 1
        return tuple(replicas)

    def _shuffle(self) -> None:
        sorted_names = sorted(self._names)
        shuffle(self._names, self._random_below)
        for name in sorted_names:
            shuffle(self._racks[name].brokers, self._random_below)
            # Not in Kafka: a rack that was last used in round 0 would have no free broker in the new round 0.
            self._racks[name].restart_rounds()


def shuffle(items: MutableSequence[Any], random_below: RandomBelow) -> None:
    """Shuffle like java.util.Collections: from the last item to the second, swap each with a random one up to it."""
    for last in range(len(items) - 1, 0, -1):
        index = random_below(last + 1)
        items[last], items[index] = items[index], items[last]


def parse_broker_list(text: str) -> tuple[int, ...]:
    """Parse a broker list such as `0,1,2`. Raises Failure if it is malformed, or repeats a broker."""
    words = text.split(",")
    while len(words) > 1 and not words[-1]:
        words.pop()
    for word in words:
        if not (word.isascii() and word.removeprefix("-").removeprefix("+").isdigit()):
            raise Failure(f'For input string: "{word}"', "Specify broker ids, such as 0,1,2.")
    brokers = tuple(map(int, words))
    reject_duplicates("Broker list", brokers)
    return brokers


def parse_partitions(texts: Collection[str]) -> frozenset[int]:
    """Parse the values of --partition, such as `0,3`. Raises Failure."""
    try:
        return frozenset(int(word) for text in texts for word in text.split(","))
    except ValueError as error:
        message = f"Cannot parse argument '{','.join(texts)}' of option partition"
        raise Failure(message, "Specify partition numbers, such as 0,3.") from error
