"""What one round of a run has read from the cluster.

The parts come from separate responses, and brokers learn of a change a moment after the controller. So two parts may
contradict each other for a round.
"""

from collections.abc import Mapping
from typing import NamedTuple

from kcli.client.model import Partition, Reassignment, TopicPartition
from kcli.reassignments.model import Replicas
from kcli.reassignments.plan.controller_rules import Controller
from kcli.reassignments.plan.partition_status import LogDirs, replicas_if_cancelled
from kcli.reassignments.plan.throttles import ThrottleConfigs


class Observation(NamedTuple):
    """The part of a cluster that a plan concerns.

    partitions        those of the plan's topics
    moves             the reassignments in progress, of the whole cluster
    log_dirs          with the replicas of unfinished partitions, and of other moves to the same brokers. They are None
                      for a broker that did not answer, and empty if the cluster does not describe them. On a broker
                      that gets new replicas, the lagging ones count with the size that they will have in sync
    configs           the throttles of the brokers and topics that may be copying; those that are unknown are absent
    silent            the brokers that count as alive, but did not answer
    under_replicated  partitions outside the plan; None if this round has not looked at the whole cluster
    """

    controller: Controller
    partitions: Mapping[TopicPartition, Partition]
    topic_ids: Mapping[str, str]
    moves: Mapping[TopicPartition, Reassignment]
    log_dirs: LogDirs
    configs: ThrottleConfigs
    silent: frozenset[int] = frozenset()
    under_replicated: frozenset[TopicPartition] | None = None

    def replicas(self, key: TopicPartition) -> Replicas:
        """The replicas of a partition, without those that are being added."""
        return replicas_if_cancelled(self.moves[key]) if key in self.moves else self.partitions[key].replicas

    def destination(self, key: TopicPartition) -> Replicas | None:
        """The replicas that a partition is moving to; None if it is not moving."""
        move = self.moves.get(key)
        return None if move is None else tuple(broker for broker in move.replicas if broker not in move.removing)
