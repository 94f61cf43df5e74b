"""One round of a run: compare the cluster with the goal, and decide what to request.

What a run owns follows from the cluster and from its goal: every move to a target of the plan is its own, whichever
process has requested it. `RunState` holds only what a new process may forget, such as the beginnings of waits.

A request that is not answered has no effect on the state, apart from a submission, which counts as sent. So the next
round decides again, from what the cluster shows then.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from typing import NamedTuple

from kcli.client.model import ZERO_ID, TopicPartition
from kcli.client.model.moves import ReplicaKey, TargetReplicas
from kcli.reassignments.model import MAX_DISK, Replicas
from kcli.reassignments.plan import disk_order, throttle_claims, throttles
from kcli.reassignments.plan.controller_rules import awaited_replicas, find_obstacle
from kcli.reassignments.plan.copies import Copy
from kcli.reassignments.plan.copies_in_flight import copies_in_flight, partition_sizes
from kcli.reassignments.plan.disk_order import DiskUse
from kcli.reassignments.plan.next_batch import Pace, next_batch
from kcli.reassignments.plan.observation import Observation
from kcli.reassignments.plan.throttle_claims import ConfigChanges, OtherThrottles, Throttle, ThrottleUse

# Brokers know of a change of the controller within this time. After it, a contradiction is somebody else's change.
SETTLE_MS = 5_000
# The user is told of a wait after this time; of a copy without progress after the second one.
NOTICE_MS = 10_000
STALL_NOTICE_MS = 60_000
# How long a copy may come no closer to its leader: time enough to raise the throttle. Without sizes, the whole move.
STALL_MS = 30 * 60_000
UNMEASURED_MS = 24 * 3_600_000

TOPIC_DELETED = "the topic does not exist"
TOPIC_REPLACED = "the topic was deleted and created again"
MOVE_VANISHED = "The reassignment was cancelled before it completed."
MOVED_BY_OTHERS = "Somebody else has changed the replicas or is reassigning them."
MOVE_HAD_ENDED = "the reassignment had already finished"


class Goal(NamedTuple):
    """What a run is to achieve. The targets are in `RunState`, since their order may change.

    origins         the replicas that the moves begin with. A partition that others have moved from there is left alone
    former          the replicas before the first attempt; the preferred leaders that differ from them are elected
    topic_ids       of the topics that the plan was made for
    to_cancel       the moves to other places that are cancelled first, with their destinations
    may_copy        False: the targets only undo moves in progress
    alive_at_start  a move that has not begun waits only for these brokers
    """

    origins: Mapping[TopicPartition, Replicas]
    former: Mapping[TopicPartition, Replicas] = {}
    topic_ids: Mapping[str, str] = {}
    to_cancel: Mapping[TopicPartition, Replicas] = {}
    may_copy: bool = True
    alive_at_start: frozenset[int] = frozenset()
    pace: Pace = Pace()
    max_disk: float = MAX_DISK
    elect: bool = True
    min_isr: Mapping[str, int] = {}


class Submission(NamedTuple):
    """A requested move.

    relocating    the brokers that were told to move their replica to another log directory
    is_confirmed  whether the controller has accepted it, or listed it
    """

    relocating: frozenset[int] = frozenset()
    is_confirmed: bool = True


class Wait(NamedTuple):
    """What partitions wait for, as the words after "waiting for". `broker` is set if that is a broker."""

    subject: str
    limit_ms: int
    notice_ms: int = NOTICE_MS
    broker: int | None = None


class RunState(NamedTuple):
    """What a process remembers between two rounds.

    targets           in a safe order
    sizes             bytes of each partition, as far as they are known
    placed            the partitions that were seen in their log directories, which are not read again
    unclear_since     for partitions that are neither where they were, nor moving, nor in place
    waiting_since     for each wait for a broker or a disk
    closest           for each copy, the fewest bytes that it has lacked, and when; None if the sizes are unknown
    cancelling        own moves to cancel, with the time of that decision, and why they fail; None: they may begin again
    overflowed        the partitions whose move was cancelled once because its disk was filling up
    given_up          for partitions that have waited until the limit, what for
    elections_tried   the partitions for which an election was answered
    ignored           partitions outside the plan that have been under-replicated since before the run
    suspected         those that were under-replicated at the last look; a move may have ended during that look
    under_replicated  those that were so at two looks, because of which the run stops
    """

    targets: tuple[TargetReplicas, ...]
    throttle: Throttle = Throttle()
    sizes: Mapping[TopicPartition, int] = {}
    write_rates: Mapping[TopicPartition, int] = {}
    submitted: Mapping[TopicPartition, Submission] = {}
    placed: frozenset[TopicPartition] = frozenset()
    failed: Mapping[TopicPartition, str] = {}
    unclear_since: Mapping[TopicPartition, int] = {}
    waiting_since: Mapping[Wait, int] = {}
    closest: Mapping[TopicPartition, tuple[int | None, int]] = {}
    cancelling: Mapping[TopicPartition, tuple[int, str | None]] = {}
    overflowed: frozenset[TopicPartition] = frozenset()
    given_up: Mapping[TopicPartition, Wait] = {}
    elections_tried: frozenset[TopicPartition] = frozenset()
    ignored: frozenset[TopicPartition] = frozenset()
    suspected: frozenset[TopicPartition] = frozenset()
    under_replicated: frozenset[TopicPartition] = frozenset()

    def after_sending(self, submissions: Mapping[TopicPartition, Submission]) -> "RunState":
        return self._replace(submitted={**self.submitted, **submissions})

    def after_rejection(self, reasons: Mapping[TopicPartition, str]) -> "RunState":
        submitted = {key: submission for key, submission in self.submitted.items() if key not in reasons}
        return self._replace(submitted=submitted, failed={**self.failed, **reasons})


class Start(NamedTuple):
    """A move to request.

    replicas     the new replicas; None if only log directories change
    directories  the log directory for each of these brokers, which is requested first
    """

    copy: Copy
    replicas: Replicas | None
    directories: Mapping[int, str]


class Actions(NamedTuple):
    """The requests of a round, in the order in which they are sent.

    cancel_relocations  for replicas that move between log directories, the directory in which they stay
    """

    cancel: tuple[TopicPartition, ...] = ()
    cancel_relocations: Mapping[ReplicaKey, str] = {}
    config_changes: tuple[ConfigChanges, ...] = ()
    start: tuple[Start, ...] = ()
    elect: tuple[TopicPartition, ...] = ()


class Decision(NamedTuple):
    """The result of a round.

    moving      the copies of the run's moves in progress
    waiting     the copies that have not begun, including those that begin in this round
    skipped     the partitions that are left out, and why
    waits       the waits that have lasted long enough to be reported
    overflows   the moves that are cancelled in this round because their disk is filling up
    """

    state: RunState
    actions: Actions = Actions()
    done: tuple[TopicPartition, ...] = ()
    moving: tuple[Copy, ...] = ()
    waiting: tuple[Copy, ...] = ()
    skipped: Mapping[TopicPartition, str] = {}
    waits: Mapping[Wait, list[TopicPartition]] = {}
    overflows: Mapping[TopicPartition, disk_order.FullDisk] = {}
    is_finished: bool = False


def decide(goal: Goal, state: RunState, cluster: Observation, now_ms: int) -> Decision:
    """Decide what to request now. `now_ms` comes from a monotonic clock."""
    return _Round(goal, state, cluster, now_ms).decide()


def missing_reason(key: TopicPartition, topic_ids: Mapping[str, str], cluster: Observation) -> str | None:
    """Why a partition of a plan does not exist any more; None if it does."""
    topic_id = cluster.topic_ids.get(key.topic)
    planned_id = topic_ids.get(key.topic, ZERO_ID)
    if topic_id is not None and ZERO_ID not in (topic_id, planned_id) and topic_id != planned_id:
        return TOPIC_REPLACED
    if key in cluster.partitions:
        return None
    return TOPIC_DELETED if topic_id is None else "the topic has no such partition"


def is_moving_to(target: TargetReplicas, cluster: Observation) -> bool:
    """A second reassignment can leave a replica both added and removed. Such a move never ends."""
    move = cluster.moves.get(target.key)
    return bool(move and cluster.destination(target.key) == target.replicas and not {*move.adding} & {*move.removing})


class _Round:
    """The working memory of `decide`. It changes copies of the state, and nothing else."""

    def __init__(self, goal: Goal, state: RunState, cluster: Observation, now_ms: int) -> None:
        self._goal = goal
        self._cluster = cluster
        self._now_ms = now_ms
        watched = _watch_others(state, cluster, abort=goal.pace.abort)
        self._state = watched._replace(sizes={**state.sizes, **partition_sizes(cluster)})
        self._places = disk_order.replica_places(cluster.log_dirs)
        self._futures = disk_order.replica_places(cluster.log_dirs, future=True)
        self._in_flight = copies_in_flight(cluster, self._state.sizes)
        self._submitted = dict(state.submitted)
        self._failed = dict(state.failed)
        self._cancelling = dict(state.cancelling)
        self._given_up = dict(state.given_up)
        self._unclear_since = dict[TopicPartition, int]()
        self._waiting_since = dict[Wait, int]()
        self._waits = defaultdict[Wait, list[TopicPartition]](list)
        self._skipped = dict[TopicPartition, str]()
        self._done = list[TargetReplicas]()
        self._moving = list[TargetReplicas]()
        self._turning = list[TargetReplicas]()  # their moves to other places are cancelled first
        self._pending = list[TargetReplicas]()
        self._cancel = list[TopicPartition]()
        self._cancel_relocations = dict[ReplicaKey, str]()

    def decide(self) -> Decision:
        for target in self._state.targets:
            self._classify(target)
        overflows = self._in_flight.overflowing({row.key for row in self._moving}, self._goal.max_disk)
        overflows = {key: disk for key, disk in overflows.items() if key not in self._cancelling}
        self._end_hopeless_moves(overflows)
        moving = tuple(map(self._copy, self._moving))
        others = self._other_throttles({copy.key for copy in moving})
        throttle = throttle_claims.follow_user(
            self._state.throttle, self._use_now(moving), self._cluster.configs, others
        )
        copies = {target.key: self._copy(target) for target in (*self._turning, *self._pending)}
        starts = () if self._state.under_replicated else self._next_moves(copies, moving, throttle.rate)
        use = self._use((*moving, *(start.copy for start in starts)))
        idle = {target.key for target in self._state.targets} - self._cluster.moves.keys()
        throttle, changes = throttle_claims.claim_throttles(throttle, use, self._cluster.configs, others, idle)
        elections = () if self._state.under_replicated else self._elections()
        group = self._goal.pace.batch_size
        actions = Actions(tuple(self._cancel), self._cancel_relocations, changes, starts, elections[:group])
        waiting = tuple(copy for key, copy in copies.items() if key not in self._failed)
        is_busy = moving or self._cancel or self._cancel_relocations or len(elections) > len(actions.elect)
        has_more = (waiting or self._unclear_since) and not self._state.under_replicated
        done = tuple(target.key for target in self._done)
        state = self._state._replace(
            throttle=throttle,
            submitted=self._submitted,
            placed=frozenset(done),
            failed=self._failed,
            unclear_since=self._unclear_since,
            waiting_since=self._waiting_since,
            cancelling=self._cancelling,
            overflowed=self._state.overflowed.union(overflows),
            given_up=self._given_up,
        )
        return Decision(
            state,
            actions,
            done=done,
            moving=moving,
            waiting=waiting,
            skipped=self._skipped,
            waits=dict(self._waits),
            overflows=overflows,
            is_finished=not (is_busy or has_more),
        )

    # -- where each partition is

    def _classify(self, target: TargetReplicas) -> None:
        key = target.key
        cluster = self._cluster
        if reason := missing_reason(key, self._goal.topic_ids, cluster):
            self._skipped[key] = reason
        elif key in cluster.moves:
            self._classify_reassigning(target)
        elif cluster.partitions[key].replicas == target.replicas and not self._misplaced(target):
            self._classify_in_place(target)
        elif key not in self._failed:
            self._classify_unfinished(target)

    def _classify_in_place(self, target: TargetReplicas) -> None:
        """A broker that has not heard of a cancellation yet still lists the replicas that were being added."""
        key = target.key
        added = {*target.replicas}.difference(self._goal.origins.get(key, target.replicas))
        is_proven = key in self._state.placed or added.issubset(self._cluster.partitions[key].isr)
        if is_proven or self._has_settled(key):
            self._done.append(target)
            self._submitted[key] = Submission()  # it is not moved again if somebody else takes it back
            for remembered in (self._failed, self._cancelling, self._given_up):
                remembered.pop(key, None)

    def _classify_reassigning(self, target: TargetReplicas) -> None:
        key = target.key
        if key in self._failed:
            return
        if is_moving_to(target, self._cluster):
            self._submitted[key] = self._submitted.get(key, Submission())._replace(is_confirmed=True)
            self._moving.append(target)
        else:
            self._classify_moving_elsewhere(target)

    def _classify_moving_elsewhere(self, target: TargetReplicas) -> None:
        if target.key in self._goal.to_cancel and target.key not in self._submitted:
            self._cancelling.setdefault(target.key, (self._now_ms, None))
            self._turning.append(target)
            self._request_cancellation(target)
        else:
            self._failed[target.key] = MOVED_BY_OTHERS

    def _classify_unfinished(self, target: TargetReplicas) -> None:
        key = target.key
        replicas = self._cluster.partitions[key].replicas
        misplaced = self._misplaced(target)
        futures = {
            broker: self._futures[ReplicaKey(*key, broker)][0]
            for broker in misplaced
            if ReplicaKey(*key, broker) in self._futures
        }
        submission = self._submitted.get(key)
        is_unanswered = submission and any(self._cluster.log_dirs.get(broker) is None for broker in misplaced)
        known_places = (target.replicas, self._goal.origins.get(key, ()), self._goal.to_cancel.get(key, ()))
        if not futures.items() <= target.directories.items():
            self._classify_moving_elsewhere(target)
        elif key in self._cancelling and not futures:
            self._end_cancellation(target)
        elif replicas == target.replicas and (futures or is_unanswered):
            self._submitted[key] = submission or Submission(frozenset(misplaced))
            self._moving.append(target)
        elif {*replicas} not in map(set, known_places):
            self._wait_for_clarity(key, MOVED_BY_OTHERS)
        elif not self._goal.may_copy and (misplaced or {*replicas} != {*target.replicas}):
            self._skipped[key] = MOVE_HAD_ENDED
        elif submission and submission.is_confirmed and not self._is_in_wrong_directory(target, submission):
            self._wait_for_clarity(key, MOVE_VANISHED)
        elif replicas not in known_places[:2] and key not in self._goal.to_cancel and key not in self._state.overflowed:
            self._wait_for_clarity(key, MOVED_BY_OTHERS)  # only a cancellation of this run may have changed the order
        else:
            self._submitted.pop(key, None)
            self._pending.append(target)

    def _is_in_wrong_directory(self, target: TargetReplicas, submission: Submission) -> bool:
        """Whether a new replica was created elsewhere: a broker forgets the requested directory when it restarts."""
        has_arrived = self._cluster.partitions[target.key].replicas == target.replicas
        return has_arrived and not self._misplaced(target) <= submission.relocating

    def _misplaced(self, target: TargetReplicas) -> set[int]:
        """The brokers whose replica is not known to be in the log directory that the plan names, and to stay there."""
        key = target.key
        if key in self._state.placed:
            return set()
        brokers = set()
        for broker, path in target.directories.items():
            if self._cluster.log_dirs.get(broker) == ():  # the request is all that can be done
                is_placed = key in self._submitted and self._submitted[key].is_confirmed
            else:
                present_path, _ = self._places.get(ReplicaKey(*key, broker), (None, 0))
                is_placed = present_path == path and ReplicaKey(*key, broker) not in self._futures
            if not is_placed:
                brokers.add(broker)
        return brokers

    def _has_settled(self, key: TopicPartition) -> bool:
        """Note that a partition's state is unclear, and return whether it has been so for longer than brokers lag."""
        since_ms = self._state.unclear_since.get(key, self._now_ms)
        if self._now_ms - since_ms < SETTLE_MS:
            self._unclear_since[key] = since_ms
        return key not in self._unclear_since

    def _wait_for_clarity(self, key: TopicPartition, reason: str) -> None:
        if self._has_settled(key):
            self._failed[key] = reason

    # -- moves that are cancelled

    def _request_cancellation(self, target: TargetReplicas) -> None:
        key = target.key
        since_ms, _ = self._cancelling[key]
        if self._now_ms - since_ms >= max(self._goal.pace.broker_timeout_ms, NOTICE_MS):
            self._failed[key] = "The reassignment is still running although it was cancelled."
            return
        if key in self._cluster.moves:
            self._cancel.append(key)
        for broker in target.directories:
            if ReplicaKey(*key, broker) in self._futures and ReplicaKey(*key, broker) in self._places:
                self._cancel_relocations[ReplicaKey(*key, broker)] = self._places[ReplicaKey(*key, broker)][0]

    def _end_cancellation(self, target: TargetReplicas) -> None:
        _, reason = self._cancelling.pop(target.key)
        self._submitted.pop(target.key, None)
        if reason is None:
            self._classify_unfinished(target)
        else:
            self._failed[target.key] = reason

    def _end_hopeless_moves(self, overflows: Mapping[TopicPartition, disk_order.FullDisk]) -> None:
        """Cancel the moves that have waited until their limit, would overfill a disk, or load a cluster in trouble."""
        lacking = defaultdict[TopicPartition, int](int)
        for copies in self._in_flight.lacking.values():
            for key, size in copies.items():
                lacking[key] += size
        closest = dict[TopicPartition, tuple[int | None, int]]()
        for target in self._moving:
            key = target.key
            wait = self._broker_wait(self._awaited_brokers(target))
            if wait is None:
                closest[key] = self._closest_approach(key, lacking.get(key))
                wait = self._stall_wait(closest[key][0])
            if self._has_waited_too_long(key, wait, closest[key][1] if key in closest else None):
                self._cancelling.setdefault(key, (self._now_ms, _gave_up(wait)))
            elif key in overflows:
                reason = f"The reassignment was cancelled: {overflows[key].describe(self._goal.max_disk)}."
                self._cancelling[key] = (self._now_ms, reason if key in self._state.overflowed else None)
            elif self._state.under_replicated:
                self._cancelling.setdefault(key, (self._now_ms, None))
            if key in self._cancelling:
                self._request_cancellation(target)
        self._state = self._state._replace(closest=closest)

    # -- waits

    def _awaited_brokers(self, target: TargetReplicas) -> list[int]:
        """The brokers without which a move cannot end, and that are not alive or have lost its replica."""
        key = target.key
        controller = self._cluster.controller
        partition = self._cluster.partitions[key]
        replicas = self._cluster.replicas(key)
        needed = awaited_replicas(controller.release, replicas, target.replicas)
        if partition.leader not in controller.alive and needed:  # there is no replica to copy from
            needed += replicas
        needed += sorted(self._misplaced(target))
        return [broker for broker in needed if broker in partition.offline or broker not in controller.alive]

    def _broker_wait(self, brokers: Iterable[int]) -> Wait | None:
        broker = min(brokers, default=None)
        if broker is None:
            return None
        state = "has an offline log directory" if broker in self._cluster.controller.alive else "is not alive"
        state = "does not respond" if broker in self._cluster.silent else state
        return Wait(f"broker {broker}, which {state}", self._goal.pace.broker_timeout_ms, broker=broker)

    def _closest_approach(self, key: TopicPartition, lacking: int | None) -> tuple[int | None, int]:
        fewest, since_ms = self._state.closest.get(key, (lacking, self._now_ms))
        is_closer = lacking is not None and (fewest is None or lacking < fewest)
        return (lacking, self._now_ms) if is_closer else (fewest, since_ms)

    def _stall_wait(self, lacking: int | None) -> Wait:
        if lacking is None:
            return Wait("new replicas whose progress is unknown", UNMEASURED_MS, STALL_NOTICE_MS)
        limit_ms = max(STALL_MS, self._goal.pace.broker_timeout_ms)
        return Wait("new replicas that are not catching up", limit_ms, STALL_NOTICE_MS)

    def _has_waited_too_long(self, key: TopicPartition, wait: Wait, since_ms: int | None = None) -> bool:
        """Note that a partition waits. Without `since_ms`, all that wait for the same thing share one clock."""
        if since_ms is None:
            since_ms = self._waiting_since[wait] = self._state.waiting_since.get(wait, self._now_ms)
        if self._now_ms - since_ms >= min(wait.notice_ms, wait.limit_ms):
            self._waits[wait].append(key)
        if self._now_ms - since_ms >= wait.limit_ms:
            self._given_up[key] = wait
        return self._now_ms - since_ms >= wait.limit_ms

    # -- moves that begin

    def _copy(self, target: TargetReplicas) -> Copy:
        key = target.key
        partition = self._cluster.partitions[key]
        destinations = frozenset(target.replicas).difference(self._cluster.replicas(key))
        return Copy(
            key,
            partition.leader,
            destinations,
            followers=max(0, len(partition.isr) - 1),
            size=self._state.sizes.get(key, 0),
            write_rate=self._state.write_rates.get(key, 0),
            relocating=frozenset(self._misplaced(target)) - destinations,
        )

    def _use(self, copies: Iterable[Copy]) -> ThrottleUse:
        routes = {}
        relocating = set[int]()
        for copy in copies:
            relocating |= copy.relocating
            if copy.destinations:
                sources = frozenset(self._cluster.replicas(copy.key))
                routes[copy.key] = throttles.ReplicationRoute(sources, copy.destinations)
        return ThrottleUse(routes, frozenset(relocating))

    def _use_now(self, moving: Collection[Copy]) -> ThrottleUse:
        """Without the brokers of which it is only unknown whether they move a replica between their directories."""
        relocating = {
            broker for copy in moving for broker in copy.relocating if ReplicaKey(*copy.key, broker) in self._futures
        }
        return self._use(moving)._replace(relocating=frozenset(relocating))

    def _other_throttles(self, own: Collection[TopicPartition]) -> OtherThrottles:
        moves = [move for key, move in self._cluster.moves.items() if key not in own]
        relocating = {broker for topic, partition, broker in self._futures if (topic, partition) not in own}
        return throttle_claims.other_throttles(moves, self._cluster.configs, relocating)

    def _next_moves(
        self, copies: Mapping[TopicPartition, Copy], moving: tuple[Copy, ...], rate: int | None
    ) -> tuple[Start, ...]:
        if self._turning:  # what is being cancelled still takes room, and load
            return ()
        waits = {row.key: wait for row in self._pending if (wait := self._check_brokers(row, copies[row.key]))}
        order = [target for target in self._pending if target.key not in self._failed]
        spaces = self._in_flight.spaces_for_new_moves
        uses = self._disk_uses(order, copies, rate)
        startable = [
            row for row in disk_order.startable_moves(uses, spaces, self._goal.max_disk) if row.key not in waits
        ]
        is_idle = not (moving or startable or self._unclear_since or self._cancelling)
        for key, wait in waits.items():
            if is_idle and wait.broker not in self._goal.alive_at_start:
                self._failed[key] = f"The reassignment needs {wait.subject}."
            elif self._has_waited_too_long(key, wait):
                self._failed[key] = _gave_up(wait)
        if is_idle:
            self._wait_for_room([use for use in uses if use.target.key not in waits])
        targets = {target.key: target for target in sorted(startable, key=self._spare_replicas)}
        batch = next_batch((copies[key] for key in targets), moving, self._goal.pace, rate)
        return tuple(self._start(targets[copy.key], copy) for copy in batch)

    def _check_brokers(self, target: TargetReplicas, copy: Copy) -> Wait | None:
        """What a move has to wait for before it begins. A move that the controller would reject fails."""
        replicas = self._cluster.replicas(target.key)
        controller = self._cluster.controller
        obstacle = None if replicas == target.replicas else find_obstacle(controller, replicas, target.replicas)
        if obstacle and obstacle.state != "not alive":
            self._failed[target.key] = f"The controller would reject the reassignment: {obstacle}."
            return None
        # Without its answer, neither a broker's room nor its throttle is known.
        involved = (copy.receivers | {copy.leader}) if copy.receivers else frozenset()
        silent = [broker for broker in self._cluster.silent if broker in involved]
        return self._broker_wait([*self._awaited_brokers(target), *silent])

    def _disk_uses(
        self, order: list[TargetReplicas], copies: Mapping[TopicPartition, Copy], rate: int | None
    ) -> list[DiskUse]:
        sizes = {key: copy.size_at_end(rate, self._goal.pace.moves_per_broker) for key, copy in copies.items()}
        replicas = {target.key: self._cluster.replicas(target.key) for target in order}
        log_dirs = self._cluster.log_dirs
        spaces = self._in_flight.spaces_for_new_moves
        targets = disk_order.choose_directories(order, replicas, sizes, log_dirs, spaces, self._goal.max_disk)
        return disk_order.disk_uses(targets, replicas, sizes, log_dirs)

    def _wait_for_room(self, uses: list[DiskUse]) -> None:
        """Wait while brokers delete the replicas that have left. At the limit, go on with the moves that fit."""
        if not uses:
            return
        order = disk_order.safe_order(uses, self._in_flight.spaces_for_new_moves, self._goal.max_disk)
        if order.blocked:
            broker, path = next(iter(order.blocked.values())).directory
            wait = Wait(f"space in {path} on broker {broker}", self._goal.pace.broker_timeout_ms)
            overdue = [key for key in order.blocked if self._has_waited_too_long(key, wait)]
            if not overdue:
                return
        for key, disk in order.blocked.items():
            self._failed[key] = f"Not enough disk space: {disk.describe(self._goal.max_disk)}."
        ranks = {target.key: rank for rank, target in enumerate(order.targets)}
        targets = sorted(self._state.targets, key=lambda target: ranks.get(target.key, len(ranks)))
        self._state = self._state._replace(targets=tuple(targets))

    def _spare_replicas(self, target: TargetReplicas) -> int:
        """A sort key: first the partitions below min.insync.replicas, then those at it."""
        if target.topic not in self._goal.min_isr:
            return 1
        return min(1, len(self._cluster.partitions[target.key].isr) - self._goal.min_isr[target.topic])

    def _start(self, target: TargetReplicas, copy: Copy) -> Start:
        replicas = None if self._cluster.replicas(target.key) == target.replicas else target.replicas
        directories = {broker: path for broker, path in target.directories.items() if broker in copy.receivers}
        return Start(copy, replicas, directories)

    def _elections(self) -> tuple[TopicPartition, ...]:
        """The finished partitions whose preferred leader the plan has changed, is in sync, and does not lead."""
        keys = []
        for target in self._done if self._goal.elect else ():
            partition = self._cluster.partitions[target.key]
            preferred = target.replicas[0]
            is_changed = self._goal.former.get(target.key, ())[:1] != (preferred,)
            is_in_sync = preferred in partition.isr and preferred in self._cluster.controller.alive
            if is_changed and is_in_sync and partition.leader != preferred:
                keys.append(target.key)
        return tuple(sorted({*keys} - self._state.elections_tried))


def _gave_up(wait: Wait) -> str:
    return f"Gave up waiting for {wait.subject}."


def _watch_others(state: RunState, cluster: Observation, *, abort: bool) -> RunState:
    """A partition that was under-replicated before the run counts once it has recovered, and lags again."""
    if cluster.under_replicated is None or state.under_replicated:
        return state
    ignored = state.ignored & cluster.under_replicated
    suspected = cluster.under_replicated - ignored
    confirmed = suspected & state.suspected if abort else frozenset()
    return state._replace(ignored=ignored, suspected=suspected, under_replicated=confirmed)
