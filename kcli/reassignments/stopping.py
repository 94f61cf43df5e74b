"""Stop moves in progress, whoever has started them: the loop of run.py, with the present replicas as its goal."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from kcli.client.admin import Admin
from kcli.client.model import Reassignment, TopicPartition
from kcli.client.model.moves import ANY, RecordedReassignment, ReplicaKey, TargetReplicas
from kcli.reassignments import journal, live_entry, throttles
from kcli.reassignments.journal import JOURNAL
from kcli.reassignments.log_dir_moves import log_dir_moves_in_progress
from kcli.reassignments.observer import Observer
from kcli.reassignments.plan import entries, throttle_claims
from kcli.reassignments.plan.partition_status import replicas_if_cancelled
from kcli.reassignments.plan.run_state import Decision, Goal, RunState
from kcli.reassignments.plan.throttle_claims import Throttle
from kcli.reassignments.run import Run

INTERVAL_MS = 100


class Stop(NamedTuple):
    """The run that stops some moves, and the journal's entries from before it."""

    run: Run
    history: Sequence[RecordedReassignment]
    half_stopped: Collection[TopicPartition]

    @property
    def reordered(self) -> set[TopicPartition]:
        """The half-stopped partitions whose replicas have their former order again."""
        return {*self.half_stopped} - {*self.run.state.failed, *self.run.decision.skipped}

    def end(self, admin: Admin) -> throttles.ClearedThrottles:
        """Record which entries were stopped, and restore their throttles."""
        cancelled = {*self.run.cancelled, *self.reordered}
        for entry in self.history:
            keys = {target.key for target in entry.plan}
            if entry.outcome != "done" and not cancelled.isdisjoint(keys):
                JOURNAL.complete(entry.id, outcome="stopped")
            cancelled -= keys
        return self.run.cleared.together_with(throttles.release_entries(admin, self.history))


def half_stopped_partitions(admin: Admin) -> list[TopicPartition]:
    """The partitions whose move an interrupted stop has cancelled, without restoring the order of their replicas."""
    orders = entries.orders_if_cancelled(journal.recent_entries(admin.cluster_id()))
    topics = admin.describe_topics(sorted({topic for (topic, _), _ in orders})) if orders else ()
    return [
        TopicPartition(topic.name, row.id)
        for topic in topics
        for row in topic.partitions
        if orders.get((TopicPartition(topic.name, row.id), topic.id)) == row.replicas
    ]


def stop_runs(
    admin: Admin,
    runs: Collection[RecordedReassignment],
    moves: Iterable[Reassignment],
    relocating: Iterable[ReplicaKey],
) -> tuple[list[Reassignment], dict[ReplicaKey, str]]:
    """End these runs. Returns the moves and relocations to cancel, including any that the runs have just begun."""
    live_entry.stop_runs([run.id for run in runs])
    partitions = {target.key for run in runs for target in run.plan}
    partitions |= {move.key for move in moves} | {replica.key for replica in relocating}
    return (
        [move for move in active_moves(admin) if move.key in partitions],
        {replica: path for replica, path in log_dir_moves_in_progress(admin).items() if replica.key in partitions},
    )


def active_moves(admin: Admin) -> list[Reassignment]:
    return [move for move in admin.list_partition_reassignments() if move.adding or move.removing]


def begin_stop(
    admin: Admin,
    moves: Sequence[Reassignment],
    relocating: Mapping[ReplicaKey, str],
    half_stopped: Collection[TopicPartition] = (),
) -> Stop:
    """Prepare to cancel these moves; `relocating` has the directories that replicas are leaving."""
    history = journal.recent_entries(admin.cluster_id())
    if half_stopped:  # somebody else may have changed them during the prompt
        half_stopped = {*half_stopped} & {*half_stopped_partitions(admin)}
    staying = {*(replica.key for replica in relocating), *half_stopped}
    names = sorted({move.topic for move in moves} | {topic for topic, _ in staying})
    topics = admin.describe_topics(names)
    replicas = {TopicPartition(topic.name, row.id): row.replicas for topic in topics for row in topic.partitions}
    present = {key: replicas[key] for key in staying if key in replicas}
    present |= {move.key: replicas_if_cancelled(move) for move in moves}
    # A cancellation changes the order of the replicas, and with it the preferred leader.
    targets = tuple(
        TargetReplicas(*key, order, tuple(relocating.get(ReplicaKey(*key, broker), ANY) for broker in order))
        for key, order in sorted(entries.former_orders(history, present).items())
    )
    observer = Observer(admin, present.keys(), surveys=False)
    cluster = observer.observe(targets)
    destinations = {key: cluster.destination(key) or present[key] for key in present}
    goal = Goal(present, topic_ids=cluster.topic_ids, to_cancel=destinations, may_copy=False, elect=False)
    configs, _ = throttles.read_throttles(admin, cluster.controller.alive, names)
    claims = throttle_claims.claims_of_listed_moves(moves, configs, {broker for _, _, broker in relocating})
    foreign_claims = {key: claims[key] for key in claims.keys() - entries.unreleased_claims(history).keys()}
    state = RunState(targets, Throttle(claims=foreign_claims))
    return Stop(Run(admin, observer, goal, Decision(state), partitions=replicas.keys()), history, half_stopped)
