"""Which partitions of a plan move next, when to stop, and how far the plan has progressed.

Every decision follows from the present state of the cluster: which partitions are where the plan wants them, and which
are being moved. The process itself only remembers what it has submitted, so that another process can resume the plan.
A partition begins to move as soon as its brokers have room for it, so that none waits for the slowest of a batch.

A submitted partition that is neither in place nor moving was cancelled by another client; or the broker's information
is old, since brokers learn of a change a moment after the controller. After MISSING_MOVE_MS it counts as failed.

A move to a broker that has died ends when that broker is back, or never. The user is told after NOTICE_MS; after
`Pace.broker_timeout_ms` the move is given up.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from kcli.client.model import Reassignment, Topic, TopicPartition
from kcli.client.model.moves import DirectoryMoveStatus, ReassignmentPlan, TargetReplicas
from kcli.reassignments.model import Replicas
from kcli.reassignments.plan.copies import MOVES_PER_BROKER, BrokerSlots, Copy

MISSING_MOVE_MS, NOTICE_MS, BROKER_TIMEOUT_MS = 5_000, 10_000, 300_000
BATCH_SIZE = 50
MOVE_VANISHED = "It is neither in place nor moving: its reassignment was cancelled, or its topic deleted."


class Pace(NamedTuple):
    """How much may move at once.

    batch_size         partitions
    max_moving_bytes   bytes to copy; a larger partition moves alone; None: no limit
    abort              stop when other partitions become under-replicated, or brokers that moves wait for stay offline
    broker_timeout_ms  how long such a broker may be offline
    moves_per_broker   partitions that one broker sends or receives, apart from small ones
    """

    batch_size: int = BATCH_SIZE
    max_moving_bytes: int | None = None
    abort: bool = True
    broker_timeout_ms: int = BROKER_TIMEOUT_MS
    moves_per_broker: int = MOVES_PER_BROKER


class ClusterState(NamedTuple):
    """The partitions of a cluster at a moment.

    replicas          of each partition, without those that a reassignment is adding
    destinations      the replicas that each partition under reassignment will have; of the whole cluster
    under_replicated  partitions with a replica that is not in sync, apart from those being added
    moving_log_dirs   partitions of the plan with a replica that is moving to its log directory
    wrong_log_dirs    partitions of the plan with a replica in a wrong log directory that is not moving
    offline_brokers   for each partition, the offline brokers that its reassignment waits for
    leaders           of each partition; None if it has none
    in_sync           the number of in-sync replicas of each partition
    """

    replicas: Mapping[TopicPartition, Replicas]
    destinations: Mapping[TopicPartition, Replicas] = {}
    under_replicated: frozenset[TopicPartition] = frozenset()
    moving_log_dirs: frozenset[TopicPartition] = frozenset()
    wrong_log_dirs: frozenset[TopicPartition] = frozenset()
    offline_brokers: Mapping[TopicPartition, Replicas] = {}
    leaders: Mapping[TopicPartition, int | None] = {}
    in_sync: Mapping[TopicPartition, int] = {}


class RunState(NamedTuple):
    """What a run remembers between two decisions.

    targets        in the order of the plan
    sizes          bytes of a replica of each partition, as far as they are known
    ignored        partitions that have been under-replicated since before the run
    suspected      partitions outside the plan that were under-replicated last time. One observation is not enough: the
                   state consists of several responses, and a move may begin or end between them
    missing_since  for each submitted partition, since when it has been neither in place nor moving
    failed         partitions that will not get to their place, and why
    offline_since  for each partition, since when it has been waiting for an offline broker
    write_rates    bytes per second that are written to each partition, as far as they are known
    min_isr        min.insync.replicas of each topic
    throttle       bytes per second that each broker may send, and receive; None: no limit
    relocating     for each partition, the brokers that have to copy it to another of their log directories
    """

    targets: tuple[TargetReplicas, ...]
    sizes: Mapping[TopicPartition, int] = {}
    ignored: frozenset[TopicPartition] = frozenset()
    suspected: frozenset[TopicPartition] = frozenset()
    missing_since: Mapping[TopicPartition, int | None] = {}
    failed: Mapping[TopicPartition, str] = {}
    offline_since: Mapping[TopicPartition, int] = {}
    write_rates: Mapping[TopicPartition, int] = {}
    min_isr: Mapping[str, int] = {}
    throttle: int | None = None
    relocating: Mapping[TopicPartition, frozenset[int]] = {}

    def copy_of(self, target: TargetReplicas, replicas: Replicas, cluster: ClusterState) -> Copy:
        """What has to be copied to get a partition from these replicas to its target."""
        key = target.key
        followers = max(0, cluster.in_sync.get(key, len(replicas)) - 1)
        size, write_rate = self.sizes.get(key, 0), self.write_rates.get(key, 0)
        destinations = frozenset(target.replicas) - {*replicas}
        relocating = self.relocating.get(key, frozenset()) - destinations
        return Copy(key, cluster.leaders.get(key), destinations, followers, size, write_rate, relocating)

    def after_submission(self, keys: Iterable[TopicPartition], refused: Mapping[TopicPartition, str]) -> "RunState":
        """The state after these partitions were submitted, and some of them refused."""
        return self._replace(
            missing_since={**self.missing_since, **{key: None for key in keys if key not in refused}},
            failed={**self.failed, **refused},
        )


class Decision(NamedTuple):
    """What to do next.

    submit            the partitions that are to move now
    done              partitions that are in place
    moving            partitions of the plan that are moving
    under_replicated  partitions outside the plan because of which the run stops
    finished          nothing is left to do
    waiting           for each partition that has waited long for offline brokers, which ones
    given_up          those of them because of which the run stops
    """

    state: RunState
    submit: tuple[TargetReplicas, ...] = ()
    done: tuple[TopicPartition, ...] = ()
    moving: tuple[TopicPartition, ...] = ()
    under_replicated: tuple[TopicPartition, ...] = ()
    finished: bool = False
    waiting: Mapping[TopicPartition, Replicas] = {}
    given_up: tuple[TopicPartition, ...] = ()

    @property
    def must_stop(self) -> bool:
        return bool(self.under_replicated or self.given_up)


def decide(state: RunState, cluster: ClusterState, pace: Pace, now_ms: int) -> Decision:
    """Decide what to do next. `now_ms` comes from a monotonic clock."""
    done, moving, remaining = list[TopicPartition](), list[TopicPartition](), list[TargetReplicas]()
    missing_since, failed = dict(state.missing_since), dict(state.failed)
    for target in state.targets:
        key, destination = target.key, cluster.destinations.get(target.key)
        was_submitted = key in missing_since
        if key in failed:
            continue
        if (
            destination == target.replicas
            or key in cluster.moving_log_dirs
            or (destination is not None and was_submitted)
        ):
            moving.append(key)
            if was_submitted:
                missing_since[key] = None
        elif destination is None and cluster.replicas.get(key) == target.replicas and key not in cluster.wrong_log_dirs:
            done.append(key)
        elif not was_submitted:
            remaining.append(target)
        else:
            since = missing_since[key]
            missing_since[key] = now_ms if since is None else since
            if since is not None and now_ms - since >= MISSING_MOVE_MS:
                failed[key] = MOVE_VANISHED
            else:
                moving.append(key)
    ignored = state.ignored & cluster.under_replicated  # a partition that has recovered counts when it lags again
    suspected = cluster.under_replicated - ignored - {target.key for target in state.targets}
    offline_since = {key: state.offline_since.get(key, now_ms) for key in moving if cluster.offline_brokers.get(key)}
    new_state = state._replace(
        ignored=ignored, suspected=suspected, missing_since=missing_since, failed=failed, offline_since=offline_since
    )
    notice_ms = min(NOTICE_MS, pace.broker_timeout_ms)
    waiting = {key: cluster.offline_brokers[key] for key, since in offline_since.items() if now_ms - since >= notice_ms}
    decision = Decision(new_state, (), tuple(done), tuple(moving), waiting=waiting)
    under_replicated = suspected & state.suspected
    given_up = [key for key, since in offline_since.items() if now_ms - since >= pace.broker_timeout_ms]
    if pace.abort and (under_replicated or given_up):
        return decision._replace(under_replicated=tuple(sorted(under_replicated)), given_up=tuple(sorted(given_up)))
    submit = next_batch(remaining, moving, state, cluster, pace)
    return decision._replace(submit=submit, finished=not moving and not submit)


def next_batch(
    remaining: Sequence[TargetReplicas],
    moving: Collection[TopicPartition],
    state: RunState,
    cluster: ClusterState,
    pace: Pace,
) -> tuple[TargetReplicas, ...]:
    """Those of `remaining` that may begin to move beside `moving`. If nothing moves, that is at least one.

    One whose brokers are busy or offline is passed over. One that exceeds `max_moving_bytes` is not, or smaller ones
    would keep it waiting until the end.
    """
    slots, moving_keys, moving_bytes = BrokerSlots(pace.moves_per_broker, state.throttle), {*moving}, 0
    for target in state.targets:
        if target.key in moving_keys:
            copy = state.copy_of(target, cluster.replicas.get(target.key, ()), cluster)
            slots.add(copy)
            moving_bytes += copy.size * len(copy.receivers)
    offline = {broker for key in moving for broker in cluster.offline_brokers.get(key, ())}
    batch = list[TargetReplicas]()
    for target in sorted(remaining, key=lambda target: _urgency(target, state, cluster)):
        copy = state.copy_of(target, cluster.replicas.get(target.key, ()), cluster)
        size, count = copy.size * len(copy.receivers), len(moving) + len(batch)
        is_too_large = pace.max_moving_bytes is not None and moving_bytes + size > pace.max_moving_bytes
        if count >= pace.batch_size or (count and is_too_large):
            break
        if offline.isdisjoint(copy.destinations) and slots.admit(copy):
            batch.append(target)
            moving_bytes += size
    return tuple(batch)


def _urgency(target: TargetReplicas, state: RunState, cluster: ClusterState) -> tuple[bool, int]:
    """A sort key: first partitions that are moving to another place, then those below and at min.insync.replicas."""
    spare_replicas = 1
    if target.key in cluster.in_sync and target.topic in state.min_isr:
        spare_replicas = min(1, cluster.in_sync[target.key] - state.min_isr[target.topic])
    return target.key not in cluster.destinations, spare_replicas


def relocating_brokers(log_dirs: Iterable[DirectoryMoveStatus]) -> dict[TopicPartition, frozenset[int]]:
    """For each partition, the brokers that have it in another log directory than the plan wants."""
    brokers = dict[TopicPartition, frozenset[int]]()
    for status in log_dirs:
        if status.current not in (None, status.target):
            key = (status.topic, status.partition)
            brokers[key] = brokers.get(key, frozenset()) | {status.broker}
    return brokers


def cluster_state(
    topics: Iterable[Topic], moves: Iterable[Reassignment], log_dirs: Iterable[DirectoryMoveStatus]
) -> ClusterState:
    """The state of a cluster from the responses of its brokers."""
    moves_by_key = {(move.topic, move.partition): move for move in moves}
    replicas = dict[TopicPartition, Replicas]()
    under_replicated, offline_brokers = set[TopicPartition](), dict[TopicPartition, Replicas]()
    leaders, in_sync = dict[TopicPartition, int | None](), dict[TopicPartition, int]()
    for topic in topics:
        for partition in topic.partitions:
            key = (topic.name, partition.id)
            leaders[key], in_sync[key] = partition.leader, len(partition.isr)
            move = moves_by_key.get(key)
            replicas[key] = partition.replicas
            if move is not None:
                replicas[key] = tuple(broker for broker in move.replicas if broker not in move.adding)
                offline = [b for b in move.adding if b in partition.offline and b not in partition.isr]
                if partition.leader is None:  # there is no replica to copy from
                    offline += [broker for broker in replicas[key] if broker in partition.offline]
                if offline:
                    offline_brokers[key] = tuple(offline)
            if not {*replicas[key]} <= {*partition.isr}:
                under_replicated.add(key)
    statuses = [*log_dirs]
    moving_log_dirs = frozenset((status.topic, status.partition) for status in statuses if status.moving)
    incomplete = frozenset((status.topic, status.partition) for status in statuses if status.state != "completed")
    return ClusterState(
        replicas,
        {
            key: tuple(broker for broker in move.replicas if broker not in move.removing)
            for key, move in moves_by_key.items()
        },
        frozenset(under_replicated),
        moving_log_dirs,
        incomplete - moving_log_dirs,
        offline_brokers,
        leaders,
        in_sync,
    )


def conflicting_moves(plan: ReassignmentPlan, cluster: ClusterState) -> list[tuple[TopicPartition, Replicas, Replicas]]:
    """Partitions of a plan that are moving to another place: partition, target of the plan, present destination.

    A move back to the replicas before the plan is no conflict: that is the rollback of a plan that is half done.
    """
    return sorted(
        (target.key, target.replicas, cluster.destinations[target.key])
        for target in plan.targets
        if target.key in cluster.destinations
        and cluster.destinations[target.key] not in (target.replicas, plan.former.get(target.key))
    )


def partitions_to_elect(
    plan: Iterable[TargetReplicas], before: Mapping[TopicPartition, Replicas], topics: Iterable[Topic]
) -> list[TopicPartition]:
    """The partitions whose preferred leader was changed by the plan, is in sync, and does not lead yet."""
    partitions = {(topic.name, partition.id): partition for topic in topics for partition in topic.partitions}
    return sorted(
        target.key
        for target in plan
        if (partition := partitions.get(target.key)) is not None
        and partition.replicas == target.replicas
        and before.get(target.key, ())[:1] != target.replicas[:1]
        and partition.leader != partition.replicas[0]
        and partition.replicas[0] in partition.isr
    )
