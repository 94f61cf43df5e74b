"""What must hold at every moment of a reassignment. These checks see the model, and the requests of each operator."""

import math
import re

from tests.campaigns.reassignments.cluster import CORDONS, DIRECTORY_RATE, MIN_ISR
from tests.campaigns.reassignments.disturbances import TOOL_RATES

ROUND_S = 5


class Rules:
    def __init__(self, cluster, max_disk):
        self._cluster = cluster
        self._max_disk = max_disk
        # For each copy that an operator has begun with a throttle: the rate, and the brokers that were alive then.
        self._throttled = {}
        self._lifted = set()  # the copies whose throttle another client has changed since their run's last round

    def note_lifted_throttles(self):
        self._lifted.update(self._throttled)

    def after_round(self, partitions):
        """Note that a throttled run has rechecked its moves of `partitions`, and all its requests got responses."""
        # The throttle of a dead broker cannot be set again before the broker is back.
        moves = filter(None, map(self._cluster.moving.get, partitions))
        self._lifted -= {move.topic_partition for move in moves if self._cluster.running.issuperset(move.replicas)}

    def before_request(self, actor, name, arguments):
        if name == "incremental_alter_configs":
            self._note_restored_rates(arguments[0])
        self._check_request(actor, name, arguments)

    def _check_request(self, actor, name, arguments):
        if name == "alter_partition_reassignments":
            for tp, target in arguments[0].items():
                self.check_remaining_isr(self._cluster.partition(tp), target)
                if target is not None:
                    self._check_move(actor, tp, target)
                elif actor.cancels_by_itself and tp in self._cluster.moving:
                    self.check_cancellation(self._cluster.moving[tp], is_aborting=actor.aborts)
        elif name == "alter_replica_log_dirs" and actor.options.throttle:
            broker, paths = arguments
            for tp, path in paths.items():
                log = self._cluster.partition(tp).logs.get(broker)
                if log and log.disk.path != path:
                    rate = self._cluster.configs["broker", str(broker)].get(DIRECTORY_RATE)
                    assert rate, f"{tp} moves between the disks of broker {broker} without a throttle"
        elif name == "elect_leaders":
            assert len(arguments[1]) <= actor.options.pace.batch_size, "too many leaders change at once"
            assert not self._cluster.moving.keys() & {*arguments[1]}, "a leader changes while its partition moves"
        elif name == "incremental_alter_configs" and not actor.may_change_throttles:
            for resource, changes in arguments[0].items():
                for change in (change for change in changes if change.name != CORDONS):
                    present = self._cluster.configs[resource].get(change.name, "")
                    assert re.search(r"(^|,)0\d", present), (
                        f"a run without a throttle changes the unmarked {change.name}"
                    )

    def _note_restored_rates(self, changes):
        """A run that ends restores the rate that it has found, even if Kafka's tool has set it."""
        if {change.value for of_resource in changes.values() for change in of_resource} & {*map(str, TOOL_RATES)}:
            self.note_lifted_throttles()

    def _check_move(self, actor, tp, target):
        partition = self._cluster.partition(tp)
        assert self._cluster.topic_ids[tp[0]] == actor.topic_ids[tp[0]], f"{tp} of a replaced topic is moved"
        assert not partition.is_moving, f"{tp} gets a new target without a cancellation"
        # So the racks of a partition are at all times those before the plan, those after it, or both.
        assert {*target} in ({*actor.targets[tp]}, {*actor.original[tp]}), f"{tp} takes a detour to {target}"
        self._throttled.pop(tp, None)
        self._lifted.discard(tp)
        if actor.options.throttle:
            self._throttled[tp] = (actor.options.throttle, {*self._cluster.alive})

    def check_remaining_isr(self, partition, target):
        """Check that no request deletes in-sync replicas while the controller counts on a broker that has crashed."""
        if partition is None or self._cluster.stale_metadata:  # the run cannot know the ISR
            return
        staying = {*partition.replicas} - {*partition.adding} if target is None else {*target}
        if staying <= {*partition.replicas} and not staying.issuperset(partition.isr):
            crashed = staying.intersection(partition.isr, self._cluster.crashed)
            assert not crashed, f"the ISR of {partition.topic_partition} shrinks onto the crashed broker {min(crashed)}"

    def check_cancellation(self, partition, *, is_aborting=False):
        """Check that a run has a reason to cancel a move, and that it leaves min.insync.replicas in sync."""
        cluster = self._cluster
        if cluster.stale_metadata:  # the run cannot know the ISR
            return
        remaining = {*partition.isr} - {*partition.adding}
        min_isr = int(cluster.configs["topic", partition.topic_partition[0]].get(MIN_ISR, 1))
        assert remaining == {*partition.isr} or len(remaining) >= min_isr, (
            f"cancelling {partition.topic_partition} leaves fewer than min.insync.replicas"
        )
        disks = [disk for broker in (*partition.adding, *partition.futures) for disk in cluster.disks[broker]]
        is_filling_disk = any(disk.used + cluster.lacking(disk) > self._max_disk * disk.capacity for disk in disks)
        has_dead_broker = not cluster.alive.issuperset(partition.replicas)
        assert is_aborting or is_filling_disk or has_dead_broker, (
            f"{partition.topic_partition} is cancelled without a reason"
        )

    def check_throttles(self):
        """Check that no copy is faster than its operator allowed, even if that operator's process has ended."""
        for tp, partition in self._cluster.moving.items():
            if tp in self._lifted or tp not in self._throttled:
                continue
            limit, brokers = self._throttled[tp]
            copying = {*partition.adding} - {*partition.isr}
            sides = [(broker, "follower") for broker in copying]
            if copying and partition.leader not in partition.adding:
                sides.append((partition.leader, "leader"))
            for broker, side in sides:
                if broker in brokers and broker in self._cluster.alive:
                    rate = self._cluster.throttle(partition, broker, side)
                    assert (rate or math.inf) <= limit, (
                        f"{tp} has a throttle of {rate}, not {limit}, on {side} {broker}"
                    )

    def check_disks(self, grown_logs):
        """Check that a disk with a growing copy exceeds its limit only by what producers wrote since the copy began.

        A run cannot watch a disk that its broker hides.
        """
        for log in (log for log in grown_logs if not (log.disk.is_hidden or log.began_hidden)):
            disk = log.disk
            copied = disk.used - (disk.written - log.written_before)
            is_empty = log.size <= disk.written - log.written_before
            assert is_empty or copied <= self._max_disk * disk.capacity, (
                f"a copy fills {disk} beyond {self._max_disk:.0%}"
            )
