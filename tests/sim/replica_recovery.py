"""Unclean recovery for the simulated partition: the production decision, with the response of each replica."""

from collections.abc import Mapping
from typing import Protocol

from kcli_protocol.ids import NodeId, TopicId
from kcli_server.broker.partitions.partition import Partition
from kcli_server.handlers.get_replica_log_info import log_info
from kcli_server.metadata.controller import leader_election, unclean_recovery
from kcli_server.metadata.controller.unclean_recovery import ChosenLeader, LogEnd, ReplicaLogEnds
from kcli_server.metadata.image import Image
from kcli_server.metadata.metadata_records import Record


class Holder(Protocol):
    @property
    def partition(self) -> Partition | None: ...


def recovered(
    image: Image, static: Mapping[str, str], topic: TopicId, replicas: Mapping[NodeId, Holder]
) -> tuple[Record, ...]:
    """Return the metadata records that elect the replica with the longest log of a leaderless partition.

    There are none while a replica is offline or has outdated metadata.
    """
    partition = image.partition(topic, 0)
    if (
        partition is None
        or not leader_election.is_lost(partition)
        or not unclean_recovery.is_comparison_due(image, partition, None, 0)
    ):
        return ()
    ends = {}
    for node, replica in replicas.items():
        reply = None if replica.partition is None else log_info(replica.partition)
        if reply is not None and reply.current_leader_epoch >= partition.leader_epoch:
            ends[node] = LogEnd(reply.last_written_leader_epoch, reply.log_end_offset)
    leader = unclean_recovery.choose_leader(
        partition, ReplicaLogEnds(ends, missing=len(ends) < len(replicas)), late=False
    )
    if leader is None:
        return ()
    choice = ChosenLeader(leader, image.brokers[leader].epoch, partition.partition_epoch)
    return unclean_recovery.elect_chosen_leaders(image, static, {(topic, 0): choice}).records
