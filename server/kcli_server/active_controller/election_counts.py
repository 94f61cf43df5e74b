"""ElectionCounts: how many leaders this node's controller has elected, and how many of them from outside the ISR.

Source: KIP-966 (eligible leader replicas), KIP-704 (unclean elections leave a partition recovering).
"""

from kcli_protocol.ids import NO_LEADER
from kcli_server.active_controller.controller import ActiveController
from kcli_server.metadata.delta import Delta
from kcli_server.metadata.image import RECOVERING, Image


class ElectionCounts:
    """Counts the elections that this node has made as active controller since its start.

    leaders   all elections
    unclean   elections of a replica that may lack records
    eligible  elections of an eligible leader replica (ELR) outside the ISR
    """

    def __init__(self, controller: ActiveController) -> None:
        self._controller = controller
        self.leaders = self.unclean = self.eligible = 0

    def published(self, delta: Delta, image: Image) -> None:
        """Count the leader elections in a committed metadata change."""
        if not self._controller.active:
            return
        for topic_id, indexes in delta.partitions_changed.items():
            previous_topic, topic = delta.base.topic_of(topic_id), image.topic_of(topic_id)
            if previous_topic is None or topic is None:
                continue
            for index in indexes:
                previous_partition, partition = previous_topic.partitions.get(index), topic.partitions[index]
                # The first leader of a new partition is not elected.
                if previous_partition is None or partition.leader in (NO_LEADER, previous_partition.leader):
                    continue
                self.leaders += 1
                if partition.leader not in previous_partition.isr:
                    unclean = partition.leader_recovery_state == RECOVERING
                    self.unclean += unclean
                    self.eligible += not unclean and partition.leader in previous_partition.elr
