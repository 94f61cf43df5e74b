"""Unclean recovery: which replica leads if none is sure to have every committed record.

A partition is lost when its ISR and its eligible replicas are all gone: each of them stopped uncleanly, so its disk may
lack records that it had acknowledged. Kafka 4.3 elects the last known leader as soon as that is back. If that broker
lost its power, records are lost which a replica whose process was only killed still has. Here, a lost partition waits
for its replicas, and the one with the longest log leads, as in Raft: the later last epoch, or if they are equal, the
later end offset. An acknowledged record is in the log of at least one replica that has lost nothing. A log that is
longer than that one contains it, too, because records of a later epoch were written after it.

The partition waits for each replica as long as the last known leader is down, and for unclean.recovery.timeout.ms after
that: a host that never comes back must not keep a partition offline, and without the last known leader Kafka would not
elect a leader either. Brokers that do not support GetReplicaLogInfo, like those of Apache Kafka, are not compared; the
last known leader leads if it is one of them.

`unclean.leader.election.enable`, requested unclean elections and single-replica partitions skip all of this.

`leader_election.is_lost` and `is_comparison_due` say when to query the logs, `choose_leader` evaluates the responses,
and `elect_chosen_leaders` decides.
Source: KIP-966, part 2.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import NamedTuple

from kcli_protocol.ids import BrokerEpoch, NodeId, TopicId
from kcli_protocol.values import value_class
from kcli_server.metadata.configs_lookup import StaticConfigs
from kcli_server.metadata.controller.controller_result import ControllerResult
from kcli_server.metadata.controller.leader_election import (
    ElectionRules,
    change_partition,
    election_rules,
    is_lost,
    leadership_check,
)
from kcli_server.metadata.image import Image, Partition
from kcli_server.metadata.metadata_records import PartitionChangeRecord

PartitionKey = tuple[TopicId, int]


class LogEnd(NamedTuple):
    """The end of a replica's log: the epoch of its last record (-1: it is empty), and the next offset."""

    last_epoch: int
    end_offset: int


@value_class
class ReplicaLogEnds:
    """The log ends that a partition's live replicas reported for unclean recovery.

    log_ends     the log end of each replica, by broker id
    unsupported  brokers that do not support the request
    missing      whether a response is missing, or was an error
    """

    log_ends: Mapping[NodeId, LogEnd]
    unsupported: frozenset[NodeId] = frozenset()
    missing: bool = False


class ChosenLeader(NamedTuple):
    """A leader chosen by unclean recovery. The choice is valid while the broker and partition epochs are unchanged."""

    leader: NodeId
    broker_epoch: BrokerEpoch
    partition_epoch: int


def live_replicas(image: Image, partition: Partition) -> tuple[NodeId, ...]:
    """Return the replicas that could lead now, and can respond to requests."""
    can_lead = leadership_check(image, partition)
    return tuple(replica for replica in partition.replicas if can_lead(replica))


def is_last_leader_live(image: Image, partition: Partition) -> bool:
    """Return whether the last known leader could lead now. Without one, return False, so all replicas are awaited."""
    return bool(partition.last_known_elr) and {*partition.last_known_elr} <= {*live_replicas(image, partition)}


def is_comparison_due(image: Image, partition: Partition, waited_ms: int | None, timeout_ms: int) -> bool:
    """Return whether unclean recovery should now pick a leader by comparing the replicas' log ends.

    It should once all replicas are live, or `timeout_ms` after the last known leader came back. `waited_ms` is the time
    since that leader came back, or None if it has not.
    """
    if len(live_replicas(image, partition)) == len(partition.replicas):
        return True
    return waited_ms is not None and waited_ms >= timeout_ms


def choose_leader(partition: Partition, replies: ReplicaLogEnds, *, late: bool) -> NodeId | None:
    """Return the replica with the longest log, or None to keep waiting. With `late`, ignore missing responses."""
    last_known_leader = partition.last_known_elr[0] if partition.last_known_elr else None
    if last_known_leader in replies.unsupported:
        return last_known_leader
    if not replies.log_ends or (replies.missing and not late):
        return None

    def rank(replica: NodeId) -> tuple[LogEnd, int]:
        """Rank a replica by log end.

        Ties go to the preferred leader; otherwise one broker would lead all partitions.
        """
        return replies.log_ends[replica], -partition.replicas.index(replica)

    return max(replies.log_ends, key=rank)


def elect_chosen_leaders(
    image: Image, static: StaticConfigs, choices: Mapping[PartitionKey, ChosenLeader]
) -> ControllerResult[None]:
    """Elect the chosen replicas, unless something has changed since their logs were queried."""
    records: list[PartitionChangeRecord] = []
    rules_by_topic: dict[TopicId, ElectionRules] = {}
    for (topic_id, index), choice in choices.items():
        topic, partition = image.topic_of(topic_id), image.partition(topic_id, index)
        broker = image.brokers.get(choice.leader)
        if topic is None or partition is None or broker is None or broker.epoch != choice.broker_epoch:
            continue
        if not is_lost(partition) or partition.partition_epoch != choice.partition_epoch:
            continue
        if topic_id not in rules_by_topic:
            rules_by_topic[topic_id] = replace(election_rules(image, static, topic.name), elr_enabled=True)
        can_lead = leadership_check(image, partition)
        rules = replace(rules_by_topic[topic_id], can_lead=can_lead, longest_log_replica=choice.leader)
        record = change_partition(topic_id, index, partition, (), rules)
        if record is not None:
            records.append(record)
    return ControllerResult(tuple(records), None)
