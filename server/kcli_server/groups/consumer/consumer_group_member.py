"""ConsumerGroupMember: the metadata, subscription and assigned partitions of a member of a consumer group.

Source: KIP-848, KIP-1251 (assignment epochs).
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from uuid import UUID

from kcli_protocol.ids import TopicIdPartition
from kcli_protocol.values import value_class
from kcli_server.groups import modern_group_records as records
from kcli_server.groups.reconciliation import MemberState, ReconcilingMember

TopicIdPartitions = frozenset[TopicIdPartition]
NO_PARTITIONS: TopicIdPartitions = frozenset()


@value_class
class ConsumerGroupMember(ReconcilingMember[TopicIdPartition]):
    """A member of a consumer group.

    topic_names, regex  its subscription; an empty regex is none
    epoch               as in ReconcilingMember, or STATIC_LEAVE_EPOCH for a static member that is expected back
    classic_metadata    what it sent in its JoinGroup, or None if it uses the new protocol
    """

    member_id: str
    instance_id: str | None = None
    rack_id: str | None = None
    client_id: str = ""
    client_host: str = ""
    topic_names: tuple[str, ...] = ()
    regex: str = ""
    rebalance_timeout_ms: int = -1
    assignor: str | None = None
    classic_metadata: records.ClassicMember | None = None

    def with_description(self, value: records.ConsumerMemberValue) -> ConsumerGroupMember:
        """Return a copy of the member with the client details and subscription from a __consumer_offsets record."""
        classic_metadata = value.classic_member_metadata
        return replace(
            self,
            instance_id=value.instance_id,
            rack_id=value.rack_id,
            client_id=value.client_id,
            client_host=value.client_host,
            topic_names=tuple(value.subscribed_topic_names),
            regex=value.subscribed_topic_regex or "",
            rebalance_timeout_ms=value.rebalance_timeout_ms,
            assignor=value.server_assignor,
            classic_metadata=None if classic_metadata == records.MISSING else classic_metadata,
        )

    def with_assignment(self, value: records.ConsumerCurrentValue) -> ConsumerGroupMember:
        """Return a copy of the member with the epoch and assignment from a __consumer_offsets record."""
        known_states = {state.value for state in MemberState}
        return replace(
            self,
            epoch=value.member_epoch,
            previous_epoch=value.previous_member_epoch,
            state=MemberState(value.state) if value.state in known_states else MemberState.UNKNOWN,
            assigned=_assignment_epochs(value.assigned_partitions, value.member_epoch),
            revoking=_assignment_epochs(value.partitions_pending_revocation, value.member_epoch),
        )

    def to_member_value(self) -> records.ConsumerMemberValue:
        return records.ConsumerMemberValue(
            self.instance_id,
            self.rack_id,
            client_id=self.client_id,
            client_host=self.client_host,
            subscribed_topic_names=self.topic_names,
            subscribed_topic_regex=self.regex,
            rebalance_timeout_ms=self.rebalance_timeout_ms,
            server_assignor=self.assignor,
            classic_member_metadata=self.classic_metadata,
        )

    def to_current_value(self) -> records.ConsumerCurrentValue:
        return records.ConsumerCurrentValue(
            self.epoch,
            self.previous_epoch,
            self.state,
            _current_partitions(self.assigned),
            _current_partitions(self.revoking),
        )


def partitions_by_topic(partitions: Iterable[TopicIdPartition]) -> dict[UUID, list[int]]:
    """Group partition indexes by topic id, with both sorted."""
    by_topic: dict[UUID, list[int]] = {}
    for topic_id, partition in sorted(partitions):
        by_topic.setdefault(topic_id, []).append(partition)
    return by_topic


def _current_partitions(epochs: Mapping[TopicIdPartition, int]) -> Sequence[records.CurrentPartitions]:
    return [
        records.CurrentPartitions(topic_id, partitions, [epochs[topic_id, index] for index in partitions])
        for topic_id, partitions in partitions_by_topic(epochs).items()
    ]


def _assignment_epochs(topics: Iterable[records.CurrentPartitions], default_epoch: int) -> dict[TopicIdPartition, int]:
    """The epoch in which the member got each partition. Older records have none, and get `default_epoch`."""
    assignment_epochs = {}
    for topic in topics:
        epochs = topic.assignment_epochs or [default_epoch] * len(topic.partitions)
        for index, epoch in zip(topic.partitions, epochs, strict=True):
            assignment_epochs[topic.topic_id, index] = epoch
    return assignment_epochs
