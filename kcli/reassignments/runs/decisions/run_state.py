"""The goal of a run, what the run remembers between two rounds, and what a round decides."""

from collections.abc import Mapping, Set
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.client.model.moves import ReplicaKey, TargetReplicas
from kcli.reassignments.model import MAX_DISK, Replicas
from kcli.reassignments.rules.copies import Copy
from kcli.reassignments.rules.disk_order import FullDisk
from kcli.reassignments.runs.decisions.next_batch import Pace
from kcli.reassignments.runs.decisions.reasons import Explanation
from kcli.reassignments.runs.decisions.waits import Wait
from kcli.reassignments.throttles.run_throttle import Throttle
from kcli.reassignments.throttles.throttle_configs import ConfigChanges


class Goal(NamedTuple):
    """The fixed parameters of a reassignment run.

    The target assignments are in `RunState`, since their order may change.

    origins         each partition's replicas at the start; a partition that another client moves is left alone
    former          the replicas before the first attempt; a preferred leader that has changed since is elected
    topic_ids       the IDs that the topics had when the plan was made
    to_cancel       the conflicting reassignments to cancel first, with their target replicas
    left_out        the partitions that others had reassigned, or were reassigning, at the start
    may_copy        False: the targets only undo moves in progress
    alive_at_start  a move that has not begun waits only for these brokers
    demoted         the brokers that were demoted after the run had begun; they become the last replica of each target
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
    demoted: frozenset[int] = frozenset()
    left_out: frozenset[TopicPartition] = frozenset()


class Submission(NamedTuple):
    """A requested move.

    relocating    the brokers that were requested to move their replica to another log directory
    is_confirmed  whether the controller has accepted the move, or listed it
    replicas      the replicas that this run has sent, in their order; None if it has sent none
    """

    relocating: frozenset[int] = frozenset()
    is_confirmed: bool = True
    replicas: Replicas | None = None


class Contradiction(NamedTuple):
    """Since when, and for how many polls, a partition's metadata has contradicted the controller's reassignments."""

    since_ms: int
    rounds: int = 0


class Cancellation(NamedTuple):
    """The decision to cancel a move. `reason` says why its partition fails; None: the move may begin again."""

    since_ms: int
    reason: str | None = None


class ClusterHealth(NamedTuple):
    """The under-replicated partitions outside the plan.

    ignored    the partitions that have been under-replicated since before the run
    suspected  the other partitions that the last survey has found; a move may have ended during that survey
    confirmed  the suspected partitions that the survey before it has found, too
    """

    ignored: frozenset[TopicPartition] = frozenset()
    suspected: frozenset[TopicPartition] = frozenset()
    confirmed: frozenset[TopicPartition] = frozenset()

    def after_survey(self, under_replicated: frozenset[TopicPartition]) -> ClusterHealth:
        """Return the health updated with the partitions that are under-replicated now.

        A partition that was under-replicated before the run stops being ignored once it has recovered.
        """
        ignored = self.ignored & under_replicated
        suspected = under_replicated - ignored
        return ClusterHealth(ignored, suspected, suspected & self.suspected)


class RunState(NamedTuple):
    """The state that the reassignment loop keeps between iterations. A new process can resume without it.

    targets          the target assignments, in an order that overfills no disk
    sizes            bytes of each partition, as far as they are known
    placed           the partitions that were seen at their targets; their log directories are not read again
    failed           why each of these partitions is not moved any further
    vanished         the moves that disappeared together, leaving none in progress. If they were cancelled, the run ends
    overflowed       the partitions whose move was cancelled once because its disk was filling up
    given_up         the wait that has timed out for each of these partitions
    elections_tried  the partitions for which an election has had a response
    is_stopping      whether the run starts no more moves

    `has_room_for_all` is whether the waiting moves fitted on their disks in any order, when that was last checked.
    """

    targets: tuple[TargetReplicas, ...]
    throttle: Throttle = Throttle()
    health: ClusterHealth = ClusterHealth()
    sizes: Mapping[TopicPartition, int] = {}
    write_rates: Mapping[TopicPartition, int] = {}
    submitted: Mapping[TopicPartition, Submission] = {}
    placed: frozenset[TopicPartition] = frozenset()
    failed: Mapping[TopicPartition, Explanation] = {}
    contradictions: Mapping[TopicPartition, Contradiction] = {}
    vanished: frozenset[TopicPartition] = frozenset()
    waiting_since_ms: Mapping[Wait, int] = {}
    cancelling: Mapping[TopicPartition, Cancellation] = {}
    overflowed: frozenset[TopicPartition] = frozenset()
    given_up: Mapping[TopicPartition, Wait] = {}
    elections_tried: frozenset[TopicPartition] = frozenset()
    is_stopping: bool = False
    has_room_for_all: bool = False

    def after_sending(self, submissions: Mapping[TopicPartition, Submission]) -> RunState:
        return self._replace(submitted={**self.submitted, **submissions})

    def after_rejection(self, reasons: Mapping[TopicPartition, str]) -> RunState:
        submitted = {partition: move for partition, move in self.submitted.items() if partition not in reasons}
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
    """The admin requests that one iteration of the reassignment loop sends, in the order of the fields.

    cancel_relocations  for replicas that move between log directories, the directory in which they stay
    """

    cancel: tuple[TopicPartition, ...] = ()
    cancel_relocations: Mapping[ReplicaKey, str] = {}
    config_changes: tuple[ConfigChanges, ...] = ()
    start: tuple[Start, ...] = ()
    elect: tuple[TopicPartition, ...] = ()

    @property
    def targets(self) -> dict[TopicPartition, Replicas | None]:
        """The reassignments to request, with None for each cancellation."""
        started = {start.copy.topic_partition: start.replicas for start in self.start if start.replicas}
        return {**dict.fromkeys(self.cancel), **started}


class Decision(NamedTuple):
    """The result of one iteration of the reassignment loop: the new state, the requests to send, and the progress.

    moving        the replication work of the run's reassignments in progress
    left_running  the moves in progress that the run has given up, but must not cancel
    waiting       the replication work that has not begun, or that begins in this iteration
    skipped       the partitions that are left out, and why
    waits         the waits that have lasted long enough to be reported
    overflows     the moves whose disk is filling up, unless they are being cancelled already
    unelectable   the finished partitions that need an election, but whose preferred replica cannot lead
    """

    state: RunState
    actions: Actions = Actions()
    done: tuple[TopicPartition, ...] = ()
    moving: tuple[Copy, ...] = ()
    left_running: tuple[TopicPartition, ...] = ()
    waiting: tuple[Copy, ...] = ()
    skipped: Mapping[TopicPartition, Explanation] = {}
    waits: Mapping[Wait, list[TopicPartition]] = {}
    overflows: Mapping[TopicPartition, FullDisk] = {}
    is_finished: bool = False
    unelectable: tuple[TopicPartition, ...] = ()

    def postponing(self, partitions: Set[TopicPartition], previous: RunState) -> Decision:
        """Return the decision without starting or cancelling these moves, so that the next round decides them again."""
        actions = self.actions._replace(
            cancel=tuple(partition for partition in self.actions.cancel if partition not in partitions),
            cancel_relocations={
                replica: path
                for replica, path in self.actions.cancel_relocations.items()
                if replica.topic_partition not in partitions
            },
            start=tuple(start for start in self.actions.start if start.copy.topic_partition not in partitions),
        )
        state = self.state._replace(
            cancelling={tp: cancellation for tp, cancellation in self.state.cancelling.items() if tp not in partitions},
            overflowed=previous.overflowed | (self.state.overflowed - partitions),
        )
        return self._replace(state=state, actions=actions)
