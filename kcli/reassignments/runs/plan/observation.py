"""What one round of a run has read from the cluster.

The parts come from separate responses, and brokers learn of a change a moment after the controller. So two parts may
contradict each other for a round.
"""

from collections.abc import Mapping
from typing import NamedTuple

from kcli.client.model import Partition, Reassignment, TopicPartition
from kcli.reassignments.model import Replicas
from kcli.reassignments.plans.controller_rules import Controller
from kcli.reassignments.plans.partition_status import LogDirs, replicas_if_cancelled
from kcli.reassignments.throttles.throttle_configs import ThrottleConfigs


class Observation(NamedTuple):
    """A snapshot of the part of a cluster that a reassignment plan concerns.

    partitions        the partitions of the plan's topics
    moves             the reassignments in progress, of the whole cluster
    log_dirs          with the replicas of unfinished partitions, and of other moves to the same brokers. They are None
                      for a broker that did not respond, and empty if the cluster does not describe them. On a broker
                      that gets new replicas, lagging replicas count with the size that they will have in sync
    configs           the throttles of the brokers and topics that may be copying; those that are unknown are absent
    silent            the brokers that count as alive, but did not respond
    under_replicated  partitions outside the plan; None if this round has not checked the whole cluster
    """

    controller: Controller
    partitions: Mapping[TopicPartition, Partition]
    topic_ids: Mapping[str, str]
    moves: Mapping[TopicPartition, Reassignment]
    log_dirs: LogDirs
    configs: ThrottleConfigs
    silent: frozenset[int] = frozenset()
    under_replicated: frozenset[TopicPartition] | None = None

    def replicas(self, partition: TopicPartition) -> Replicas:
        """The replicas of a partition, without those that are being added."""
        return (
            replicas_if_cancelled(self.moves[partition])
            if partition in self.moves
            else self.partitions[partition].replicas
        )

    def destination(self, partition: TopicPartition) -> Replicas | None:
        """The replicas that a partition is moving to; None if it is not moving."""
        move = self.moves.get(partition)
        return None if move is None else move.target
