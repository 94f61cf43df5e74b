"""The effects of planned moves: the load of each broker, bytes to copy, duration, and warnings."""

from collections.abc import Iterator, Mapping, Sequence

from kcli.client.model import TopicPartition
from kcli.errors import few_of
from kcli.reassignments.model import BrokerChange, BrokerLoad, MovePreview, ReplicaLayout, Replicas
from kcli.reassignments.plan.copies import MOVES_PER_BROKER, Copy, copy_seconds, throttle_warnings
from kcli.reassignments.plan.replica_placement import BrokerLoads

LOW_DISK_SPACE = 0.05  # of a disk: a warning is given if less than this stays free
MAX_NAMED = 5  # partitions in a warning


def preview(
    layout: ReplicaLayout,
    moves: Mapping[TopicPartition, Replicas],
    *,
    throttle: int | None = None,
    moves_per_broker: int = MOVES_PER_BROKER,
    min_isr: Mapping[str, int] = {},
    disks: Mapping[int, tuple[int, int]] = {},
) -> MovePreview:
    """The effects of moves on the brokers, and warnings.

    throttle  bytes per second that each broker may send, and receive; None: no limit
    min_isr   min.insync.replicas of topics
    disks     (total, usable) bytes of the brokers that report them
    """
    before, after = BrokerLoads(layout), BrokerLoads(layout.after(moves))
    incoming, copies = dict.fromkeys(layout.brokers, 0), 0
    for key, replicas in moves.items():
        for broker in {*replicas} - {*layout.partitions[key]}:
            incoming[broker] = incoming.get(broker, 0) + layout.sizes.get(key, 0)
            copies += 1
    rows = tuple(
        BrokerChange(
            broker,
            layout.brokers[broker].rack,
            _load(before, broker),
            _load(after, broker),
            incoming[broker],
            disks[broker][1] - incoming[broker] if broker in disks else None,
        )
        for broker in sorted(layout.brokers)
    )
    warnings = (*_too_few_replicas(moves, min_isr), *_fewer_racks(layout, moves, after), *_low_disk_space(rows, disks))
    seconds = None
    if throttle is not None:
        planned = [_copy(layout, key, replicas) for key, replicas in moves.items()]
        seconds = copy_seconds(planned, throttle, moves_per_broker)
        warnings = (*warnings, *throttle_warnings(planned, throttle))
    return MovePreview(rows, len(moves), copies, sum(incoming.values()), seconds, warnings)


def _copy(layout: ReplicaLayout, key: TopicPartition, target: Replicas) -> Copy:
    """The layout does not name leaders, so the first replica in sync is taken for the leader."""
    replicas = layout.partitions[key]
    in_sync = [broker for broker in replicas if broker in layout.isr.get(key, replicas)]
    leader, destinations = in_sync[0] if in_sync else None, frozenset(target) - {*replicas}
    return Copy(key, leader, destinations, len(in_sync[1:]), layout.sizes.get(key, 0), layout.rates.get(key, 0))


def _load(loads: BrokerLoads, broker: int) -> BrokerLoad:
    return BrokerLoad(loads.replicas[broker], loads.leaders[broker], loads.bytes[broker])


def _too_few_replicas(moves: Mapping[TopicPartition, Replicas], min_isr: Mapping[str, int]) -> Iterator[str]:
    factors = dict[str, int]()
    for (topic, _), replicas in moves.items():
        factors[topic] = min(len(replicas), factors.get(topic, len(replicas)))
    for topic, factor in sorted(factors.items()):
        required = min_isr.get(topic, 1)
        if factor < required:
            yield (
                f"{topic} would have {factor} replica(s), and its min.insync.replicas is {required}: "
                "no producer with acks=all could write"
            )
        elif 1 < factor == required:
            yield (
                f"{topic} would have as many replicas as its min.insync.replicas, {required}: "
                "each restart of a broker stops producers with acks=all"
            )


def _fewer_racks(layout: ReplicaLayout, moves: Mapping[TopicPartition, Replicas], loads: BrokerLoads) -> Iterator[str]:
    """A warning about partitions that would be in fewer racks than now, unless they have fewer replicas."""
    affected = []
    for key, replicas in moves.items():
        new_racks, old_racks = ({loads.rack(broker) for broker in row} for row in (replicas, layout.partitions[key]))
        if len(new_racks) < min(len(old_racks), len(replicas)):
            affected.append(key)
    if affected:
        yield f"in fewer racks than now: {_names(affected)}"


def _low_disk_space(rows: Sequence[BrokerChange], disks: Mapping[int, tuple[int, int]]) -> Iterator[str]:
    for row in rows:
        if row.free is None or not row.incoming:
            continue
        if row.free < 0:
            yield f"broker {row.broker} has not enough disk space: {-row.free} bytes are missing"
        elif row.free < LOW_DISK_SPACE * disks[row.broker][0]:
            yield f"broker {row.broker} would have only {row.free} bytes left"


def copy_warnings(layout: ReplicaLayout, moves: Mapping[TopicPartition, Replicas]) -> Iterator[str]:
    """Warnings about partitions to copy that have no live replica, or an unknown size."""
    to_copy = [key for key, replicas in moves.items() if not {*replicas} <= {*layout.partitions[key]}]
    offline = [key for key in to_copy if layout.brokers.keys().isdisjoint(layout.partitions[key])]
    if offline:
        yield f"none of their brokers is alive, and nothing can be copied before one is: {_names(offline)}"
    unknown_size = [key for key in to_copy if key not in layout.sizes]
    if unknown_size:
        yield f"their size is unknown, and counts as 0 here: {_names(unknown_size)}"


def _names(keys: Sequence[TopicPartition]) -> str:
    return few_of([f"{topic}-{partition}" for topic, partition in sorted(keys)], most=MAX_NAMED)
