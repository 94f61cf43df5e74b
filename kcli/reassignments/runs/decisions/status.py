"""What is going on in a cluster, from repeated readings: its moves, its throttles, and its brokers in maintenance."""

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from enum import StrEnum
from typing import NamedTuple

from kcli.client.model import Reassignment, TopicPartition
from kcli.client.model.moves import ConfigKey, LeftoverThrottles, PlanProgress, RecordedReassignment, ReplicaKey
from kcli.reassignments.model import ReplicaLayout
from kcli.reassignments.rules.broker_health import lagging_replicas
from kcli.reassignments.rules.copies import Copy, Link
from kcli.reassignments.rules.disk_order import replica_places
from kcli.reassignments.rules.partition_status import LogDirs, future_replica_sizes
from kcli.reassignments.runs.decisions.progress import ProgressMeter, sizes_at
from kcli.reassignments.throttles import throttle_claims, throttle_configs
from kcli.reassignments.throttles.throttle_configs import ReplicationRoute, ThrottleConfigs

MAX_SLOWEST = 5
RATE_OF_DIRECTION = {
    "sends": throttle_configs.LEADER_RATE,
    "receives": throttle_configs.FOLLOWER_RATE,
    "relocates": throttle_configs.DIRECTORY_RATE,
}


class State(StrEnum):
    """Whether the next step of a maintenance may begin."""

    IDLE = "idle"
    IN_PROGRESS = "in progress"
    BROKER_DOWN = "broker down"
    INTERRUPTED = "interrupted"
    UNKNOWN = "unknown"


class ClusterReading(NamedTuple):
    """The cluster at `time_ms`, and the unfinished run of this machine, if any."""

    time_ms: int
    layout: ReplicaLayout
    leaders: Mapping[TopicPartition, int | None]
    log_dirs: LogDirs
    moves: Mapping[TopicPartition, Reassignment]
    configs: ThrottleConfigs
    run: RecordedReassignment | None
    is_running: bool
    has_hidden_topics: bool


class BrokerStatus(NamedTuple):
    broker: int
    states: tuple[str, ...]
    refill: PlanProgress | None


class Status(NamedTuple):
    """The result of `kcli reassign status`.

    progress  of the run and all other moves in flight; None if there are none, or their sizes are unknown
    slowest   the moving partitions with the most bytes left to copy
    rates     the lowest throttle of each broker whose copies are throttled; None if some throttles cannot be read
    """

    state: State
    run: RecordedReassignment | None
    is_running: bool
    moving: int
    progress: PlanProgress | None
    slowest: list[tuple[TopicPartition, int]]
    rates: Mapping[int, int] | None
    unused_throttles: LeftoverThrottles
    brokers: list[BrokerStatus]


class StatusMeter:
    """Turns readings into a Status. Speeds are known from the second reading on."""

    def __init__(self) -> None:
        self._run_id: str | None = None
        self._moves = ProgressMeter(())
        self._refills = defaultdict[int, ProgressMeter](lambda: ProgressMeter(()))

    def status(self, cluster: ClusterReading) -> Status:
        moving = _moving_copies(cluster)
        remaining = {*_remaining_partitions(cluster)}
        is_moving = cluster.run and any(target.topic_partition in moving for target in cluster.run.plan)
        run = cluster.run if cluster.is_running or is_moving or remaining else None
        if (run_id := run.id if run else None) != self._run_id:
            self._run_id = run_id
            self._moves = ProgressMeter(_planned_copies(run, cluster) if run else ())
        progress = _measure(self._moves, moving.values(), cluster, remaining)

        refills = _refill_copies(cluster)
        brokers = [
            BrokerStatus(broker, states, _measure(self._refills[broker], refills.get(broker, ()), cluster))
            for broker, states in _broker_states(cluster.layout, refills)
        ]
        copies = [*moving.values(), *(copy for of_broker in refills.values() for copy in of_broker)]
        rates = _rates_in_use(copies, cluster.configs)
        # A run clears its throttles at its end, and any replica of a throttled copy may become its source.
        busy = {copy.topic_partition.topic for copy in copies}
        busy |= {
            str(broker)
            for copy in copies
            if rates
            for broker in cluster.layout.partitions.get(copy.topic_partition, ())
        }
        claimed = run.claims if run and cluster.is_running else {}
        unused = [
            key for key, value in cluster.configs.items() if value and key.name not in busy and key not in claimed
        ]
        are_rates_known = throttle_configs.rate_keys(cluster.layout.brokers) <= cluster.configs.keys()
        lowest_rates = {
            broker: rates[broker, way] for broker, way in sorted(rates, key=rates.__getitem__, reverse=True)
        }
        return Status(
            state=_state(cluster, copies, has_run=run is not None),
            run=run,
            is_running=cluster.is_running,
            moving=len(moving),
            progress=progress,
            slowest=self._moves.bytes_left().most_common(MAX_SLOWEST),
            rates=lowest_rates if are_rates_known else None,
            unused_throttles=throttle_claims.places(unused),
            brokers=brokers,
        )


def _state(cluster: ClusterReading, copies: Collection[Copy], *, has_run: bool) -> State:
    dead = cluster.layout.dead_brokers
    if cluster.is_running or any(copy.leader is not None and dead.isdisjoint(copy.receivers) for copy in copies):
        return State.IN_PROGRESS
    if dead or copies:
        return State.BROKER_DOWN
    if has_run:
        return State.INTERRUPTED
    return State.UNKNOWN if cluster.has_hidden_topics else State.IDLE


def _moving_copies(cluster: ClusterReading) -> dict[TopicPartition, Copy]:
    copies = {
        partition: Copy(partition, cluster.leaders.get(partition), frozenset(move.adding))
        for partition, move in cluster.moves.items()
    }
    for replica in future_replica_sizes(cluster.log_dirs):
        partition = replica.topic_partition
        copy = copies.get(partition, Copy(partition, cluster.leaders.get(partition), frozenset()))
        copies[partition] = copy._replace(relocating=copy.relocating | {replica.broker})
    return copies


def _remaining_partitions(cluster: ClusterReading) -> Iterator[TopicPartition]:
    """Yield the partitions that the run has not touched yet. One that others have moved since is not among them."""
    if cluster.run is None or cluster.run.action == "execute":
        return
    if cluster.run.claims and not cluster.is_running and not any(map(cluster.configs.get, cluster.run.claims)):
        return  # its throttle is gone, so somebody has finished or stopped the job elsewhere
    places = replica_places(cluster.log_dirs)
    previous = {target.topic_partition: {*target.replicas} for target in cluster.run.former}
    for target in cluster.run.plan:
        partition = target.topic_partition
        replicas = cluster.layout.partitions.get(partition, ())
        is_misplaced = any(
            places.get(ReplicaKey(*partition, broker), (path, 0))[0] != path
            for broker, path in target.directories.items()
        )
        if {*replicas} == previous.get(partition) and (replicas != target.replicas or is_misplaced):
            yield partition


def _planned_copies(run: RecordedReassignment, cluster: ClusterReading) -> Iterator[Copy]:
    previous = {target.topic_partition: target for target in run.former}
    for target in run.plan:
        partition = target.topic_partition
        before = previous.get(partition, target)
        yield Copy(
            partition,
            cluster.leaders.get(partition),
            frozenset(target.replicas).difference(before.replicas),
            size=cluster.layout.sizes.get(partition, 0),
            relocating=frozenset(
                broker for broker, path in target.directories.items() if before.directories.get(broker, path) != path
            ),
        )


def _refill_copies(cluster: ClusterReading) -> dict[int, list[Copy]]:
    """Return the replicas of each live broker that are out of sync, apart from those that a move is adding."""
    refills = dict[int, list[Copy]]()
    for replica in lagging_replicas(cluster.layout):
        partition = replica.topic_partition
        is_new = partition in cluster.moves and replica.broker in cluster.moves[partition].adding
        if replica.broker in cluster.layout.brokers and not is_new:
            copy = Copy(partition, cluster.leaders[partition], frozenset({replica.broker}))
            refills.setdefault(replica.broker, []).append(copy)
    return refills


def _broker_states(layout: ReplicaLayout, refilling: Collection[int]) -> Iterator[tuple[int, tuple[str, ...]]]:
    closed = layout.cordoned | layout.policy.drained
    with_replicas = frozenset[int]().union(*layout.partitions.values())
    brokers_by_state = {
        "down": layout.dead_brokers,
        "draining": closed & with_replicas,
        "drained": closed - with_replicas,
        "demoted": layout.policy.demoted,
        "refilling": frozenset(refilling),
    }
    for broker in sorted(frozenset[int]().union(*brokers_by_state.values())):
        yield broker, tuple(state for state, brokers in brokers_by_state.items() if broker in brokers)


def _measure(
    meter: ProgressMeter, copies: Collection[Copy], cluster: ClusterReading, waiting: Collection[TopicPartition] = ()
) -> PlanProgress | None:
    unfinished = {*waiting, *(copy.topic_partition for copy in copies)}
    meter.record(copies, meter.partitions - unfinished, sizes_at(cluster.log_dirs, cluster.time_ms))
    if not unfinished or not unfinished <= cluster.layout.sizes.keys():
        return None
    # A broker receives no more than its own rate, and no more than all of its leaders send together.
    rates = _rates_in_use(copies, cluster.configs)
    own_rates = [rate for (_, way), rate in rates.items() if way != "sends"]
    return meter.progress(min(own_rates, default=sum(rates.values()) or None))


def _rates_in_use(copies: Collection[Copy], configs: ThrottleConfigs) -> dict[Link, int]:
    routes = {copy.topic_partition: ReplicationRoute(frozenset(), copy.destinations) for copy in copies}
    throttled = throttle_configs.listed_routes(routes, configs, wildcard=True)
    return {
        (broker, way): int(rate)
        for copy in copies
        for broker, way in copy.links
        if (way == "relocates" or copy.topic_partition in throttled)
        and (rate := configs.get(ConfigKey("broker", str(broker), RATE_OF_DIRECTION[way])))
    }
