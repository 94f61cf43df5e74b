"""The placement of the replicas of new partitions: spread over racks, and over the brokers of each rack.

Each partition starts one rack after the previous partition, and in each rack one broker later, so that leaders are
spread evenly, and neighboring partitions have different replicas. The replicas of a partition are in different racks as
long as there are enough racks. In each rack, fenced brokers come last, and are never a partition's first replica. The
starting points are random, so that not all small topics start at the same broker.

A round has as many partitions as there are unfenced brokers. After each round, racks and brokers are shuffled: so the
partitions of a leader have different followers, and several brokers take them over if it fails.

Source: KIP-36 (racks), KIP-631 (fenced brokers); StripedReplicaPlacer of Apache Kafka.
"""

from collections.abc import Callable, Iterable, Iterator
from typing import NamedTuple

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import UNASSIGNED_DIR, DirectoryId, NodeId
from kcli_protocol.values import value_class
from kcli_server.metadata.image import Broker, Image

RandomBelow = Callable[[int], int]  # a random number from 0 up to, but not including, its argument
Replicas = tuple[NodeId, ...]


@value_class
class UsableBroker:
    """A broker that may get a replica."""

    broker_id: NodeId
    rack: str | None
    fenced: bool


class _Rack(NamedTuple):
    unfenced: Replicas
    fenced: Replicas


_Racks = tuple[_Rack, ...]


def usable_brokers(image: Image) -> tuple[UsableBroker, ...]:
    """Return the brokers that may get new replicas: not shutting down, and not with all directories cordoned.

    A broker that has finished its controlled shutdown is fenced, and as usable as any other fenced broker.
    """
    return tuple(
        UsableBroker(broker.broker_id, broker.rack, broker.fenced)
        for broker in image.brokers.values()
        if (broker.fenced or not broker.in_controlled_shutdown) and not is_cordoned(broker)
    )


def is_cordoned(broker: Broker) -> bool:
    """Whether none of the broker's directories takes new replicas."""
    return bool(broker.directories) and set(broker.directories) <= set(broker.cordoned_directories)


def new_directory(image: Image, broker_id: NodeId) -> DirectoryId:
    """Return a new replica's log directory if its broker has only one usable directory, or else UNASSIGNED_DIR."""
    broker = image.brokers[broker_id]
    directories = [directory for directory in broker.directories if directory not in broker.cordoned_directories]
    return directories[0] if len(directories) == 1 else UNASSIGNED_DIR


def place_replicas(
    brokers: Iterable[UsableBroker], count: int, replication_factor: int, random_below: RandomBelow
) -> list[Replicas]:
    """The replicas of `count` partitions; the first replica of each is unfenced.

    Raises Rejected(INVALID_REPLICATION_FACTOR).
    """
    brokers = tuple(brokers)
    unfenced_count = sum(not broker.fenced for broker in brokers)
    if not unfenced_count:
        raise _invalid_factor("All brokers are currently fenced, or have all their log directories cordoned.")
    if replication_factor > len(brokers):
        raise _invalid_factor(
            f"The target replication factor of {replication_factor} cannot be reached because only {len(brokers)} "
            "broker(s) are registered or some brokers have all their log directories cordoned."
        )
    if len(brokers) == 1:
        return [(brokers[0].broker_id,)] * count
    racks = _start_anywhere(_group_by_rack(brokers), random_below)
    replica_lists: list[Replicas] = []
    # A large topic on few brokers has the same order of brokers several times.
    rounds: dict[_Racks, list[Replicas]] = {}
    while len(replica_lists) < count:
        if replica_lists:
            racks = _shuffle_racks(racks, random_below)
        if racks not in rounds:
            rounds[racks] = [_choose_replicas(racks, turn, replication_factor) for turn in range(unfenced_count)]
        replica_lists += rounds[racks][: count - len(replica_lists)]
    return replica_lists


def _group_by_rack(brokers: Iterable[UsableBroker]) -> _Racks:
    racks: dict[str, tuple[list[NodeId], list[NodeId]]] = {}
    for broker in sorted(brokers, key=lambda broker: broker.broker_id):
        racks.setdefault(broker.rack or "", ([], []))[broker.fenced].append(broker.broker_id)
    return tuple(_Rack(tuple(unfenced), tuple(fenced)) for _, (unfenced, fenced) in sorted(racks.items()))


def _start_anywhere(racks: _Racks, random_below: RandomBelow) -> _Racks:
    """Rotate the racks to start at a random rack, and each rack's brokers to start at a random broker."""

    def rotate[T](items: tuple[T, ...]) -> tuple[T, ...]:
        return _rotate(items, random_below(len(items))) if len(items) > 1 else items

    return rotate(tuple(_Rack(rotate(rack.unfenced), rotate(rack.fenced)) for rack in racks))


def _shuffle_racks(racks: _Racks, random_below: RandomBelow) -> _Racks:
    """The racks, and the brokers of each rack, in a random order."""

    def shuffle[T](items: tuple[T, ...]) -> tuple[T, ...]:
        remaining = list(items)
        drawn = [remaining.pop(random_below(size)) for size in range(len(items), 1, -1)]
        return (*drawn, *remaining)

    return shuffle(tuple(_Rack(shuffle(rack.unfenced), shuffle(rack.fenced)) for rack in racks))


def _rotate[T](items: tuple[T, ...], count: int) -> tuple[T, ...]:
    start = count % len(items) if items else 0
    return items[start:] + items[:start]


def _choose_replicas(racks: _Racks, turn: int, replication_factor: int) -> Replicas:
    """Choose one partition's replicas, taking a broker from each rack in turn.

    `turn` rotates the starting rack and broker.
    """
    racks, first_broker = _rotate(racks, turn), turn // len(racks)
    candidates = tuple(_candidates(rack, first_broker) for rack in racks)
    leader_rack = next(index for index, rack in enumerate(racks) if rack.unfenced)
    candidates = _rotate(candidates, leader_rack)
    replicas: list[NodeId] = []
    while len(replicas) < replication_factor:
        for rack_candidates in candidates:
            broker_id = next(rack_candidates, None)
            if broker_id is not None and len(replicas) < replication_factor:
                replicas.append(broker_id)
    return tuple(replicas)


def _candidates(rack: _Rack, first_broker: int) -> Iterator[NodeId]:
    yield from _rotate(rack.unfenced, first_broker)
    yield from _rotate(rack.fenced, first_broker)


def _invalid_factor(message: str) -> Rejected:
    return Rejected(ErrorCode.INVALID_REPLICATION_FACTOR, message)
