"""ModernGroup: what consumer, share and streams groups have in common. The coordinator assigns their work (KIP-848).

A group has three kinds of epochs. The group epoch rises with each change of the members, of their subscriptions, or of
the topics. The target assignment is computed for a group epoch, and follows it. Each member has a member epoch, which
reaches the target assignment's epoch as soon as other members have revoked what it is to get (reconciliation.py).

Source: KIP-848, KIP-932, KIP-1071.
"""

from collections.abc import Callable, Iterable, Mapping
from collections.abc import Set as AbstractSet
from typing import Any, Protocol
from uuid import UUID

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_server.groups.classic.classic_group import ClassicGroup
from kcli_server.groups.decision_builder import DecisionBuilder
from kcli_server.groups.modern_group_records import EpochKey, GroupKey, TargetEpochKey
from kcli_server.groups.reconciliation import ReconcilingMember

EMPTY, ASSIGNING, RECONCILING, STABLE = "Empty", "Assigning", "Reconciling", "Stable"
# The epoch of a group that has had no member yet.
FIRST_EPOCH = 1


class Topic(Protocol):
    """The topic metadata that the group coordinator uses: the topic id and the partitions."""

    @property
    def topic_id(self) -> UUID: ...

    @property
    def partitions(self) -> Mapping[int, Any]: ...


# Returns the topics that exist at the moment, by name.
Topics = Callable[[], Mapping[str, Topic]]


class ModernGroup[M]:
    """The base class of consumer, share and streams groups, whose assignments the coordinator computes.

    metadata_hash             the hash of the group's topics at the group epoch
    target_epoch              the group epoch that the target assignment was made for
    topics_may_have_changed   whether the topics may have changed since the hash was made
    successor                 the classic group that replaces this one when its last record is removed
    """

    group_type: str

    def __init__(self, group_id: str, topics: Topics) -> None:
        self.group_id = group_id
        self.topics = topics
        self.epoch = FIRST_EPOCH
        self.metadata_hash = 0
        self.target_epoch = 0
        self.target_timestamp_ms = 0
        self.members: dict[str, M] = {}
        self.topics_may_have_changed = True
        self.successor: ClassicGroup | None = None

    @property
    def is_empty(self) -> bool:
        return not self.members

    @property
    def is_replaceable(self) -> bool:
        return self.is_empty

    @property
    def protocol_type(self) -> str:
        return self.group_type

    def require_member(self, member_id: str) -> M:
        """The member with this id. Raises Rejected(UNKNOWN_MEMBER_ID)."""
        member = self.members.get(member_id)
        if member is None:
            message = f"Member {member_id} is not a member of group {self.group_id}."
            raise Rejected(ErrorCode.UNKNOWN_MEMBER_ID, message)
        return member

    def check_delete(self) -> None:
        """Check that the group has no members, so that it can be deleted. Raises Rejected(NON_EMPTY_GROUP)."""
        if self.members:
            raise Rejected(ErrorCode.NON_EMPTY_GROUP, ErrorCode.NON_EMPTY_GROUP.words)

    def replay(self, key: GroupKey, value: Any) -> None:
        """Apply a record of this group, other than the tombstone of its epoch."""
        match key:
            case EpochKey() if value is not None:
                # A new epoch with the same hash does not show whether the topics have changed since.
                if value.metadata_hash != self.metadata_hash:
                    self.topics_may_have_changed = False
                self.epoch = value.epoch
                self.metadata_hash = value.metadata_hash
            case TargetEpochKey():
                self.target_epoch = 0 if value is None else value.assignment_epoch
                self.target_timestamp_ms = 0 if value is None else value.assignment_timestamp

    def retention_start_ms(self, commit_timestamp_ms: int) -> int | None:
        return commit_timestamp_ms

    def on_offset_commit(self, decision: DecisionBuilder, member_id: str) -> None:
        """Do nothing: in these group types, only heartbeats keep a member alive."""


class ReconcilingGroup[R: ReconcilingMember[Any]](ModernGroup[R]):
    """A group with exclusive assignments: a member gets a partition or task only after its previous owner revokes it.

    static_members  member ids by instance id (KIP-345)
    """

    target_assignments: dict[str, frozenset[Any]]

    def __init__(self, group_id: str, topics: Topics) -> None:
        super().__init__(group_id, topics)
        self.static_members: dict[str, str] = {}

    def require_sender(self, member_id: str, instance_id: str | None) -> R:
        """Return the existing member that sent a request, looked up by instance id if it is static.

        Raises Rejected: UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID.
        """
        if instance_id is None:
            return self.require_member(member_id)
        owner_id = self.static_members.get(instance_id)
        if owner_id is None:
            raise Rejected(ErrorCode.UNKNOWN_MEMBER_ID, f"Instance id {instance_id} is unknown.")
        if owner_id != member_id:
            message = f"Static member {member_id} with instance id {instance_id} was fenced by member {owner_id}."
            raise Rejected(ErrorCode.FENCED_INSTANCE_ID, message)
        return self.members[owner_id]

    def _set_instance_id(self, member_id: str, previous_id: str | None, instance_id: str | None) -> None:
        """Update `static_members` after a record has changed a member's instance id, or removed the member."""
        if previous_id is not None and self.static_members.get(previous_id) == member_id:
            del self.static_members[previous_id]
        if instance_id is not None:
            self.static_members[instance_id] = member_id

    @property
    def state_name(self) -> str:
        if not self.members:
            return EMPTY
        if self.epoch > self.target_epoch:
            return ASSIGNING
        all_reached = all(member.has_reached(self.target_epoch) for member in self.members.values())
        return STABLE if all_reached else RECONCILING

    def assignment_epoch_of(self, member: R, topic: str, index: int) -> int | None:
        """The epoch in which a member got a partition, or None if it does not have it."""
        raise NotImplementedError

    def stale_epoch_error(self, epoch: int, member: R) -> Rejected:
        message = f"The member epoch {epoch} does not match the expected member epoch {member.epoch}."
        return Rejected(ErrorCode.STALE_MEMBER_EPOCH, message)

    def check_epoch(self, member: R, epoch: int, owned: AbstractSet[Any] | None) -> None:
        """Check the epoch of a heartbeat. Raises Rejected(FENCED_MEMBER_EPOCH).

        The previous epoch is accepted if the member owns nothing but what it is assigned: it missed the last response.
        """
        if epoch == member.epoch:
            return
        missed_response = epoch == member.previous_epoch and owned is not None and owned <= member.assigned.keys()
        if epoch > member.epoch or not missed_response:
            size = "greater" if epoch > member.epoch else "smaller"
            message = (
                f"The {self.group_type} group member has a {size} member epoch ({epoch}) than the one known by the"
                f" group coordinator ({member.epoch}). The member must abandon all its partitions and rejoin."
            )
            raise Rejected(ErrorCode.FENCED_MEMBER_EPOCH, message)

    def check_commit(
        self,
        member_id: str,
        instance_id: str | None,
        generation: int,
        *,
        transactional: bool,
        partitions: Iterable[tuple[str, int]] = (),
    ) -> None:
        """Check that a member may commit offsets with the member epoch `generation`.

        Raises Rejected with UNKNOWN_MEMBER_ID, or with the error from `stale_epoch_error`.

        An older epoch is accepted for partitions that have been assigned to the member since that epoch.
        """
        if generation < 0 and (self.is_empty or (transactional and not member_id and instance_id is None)):
            return
        member = self.require_member(member_id)
        if generation == member.epoch:
            return
        if generation > member.epoch:
            raise self.stale_epoch_error(generation, member)
        for topic, index in partitions:
            assignment_epoch = self.assignment_epoch_of(member, topic, index)
            if assignment_epoch is None or generation < assignment_epoch:
                raise self.stale_epoch_error(generation, member)

    def check_fetch(self, member_id: str | None, member_epoch: int) -> None:
        """Check that a member which fetches offsets has the current epoch.

        Raises Rejected: UNKNOWN_MEMBER_ID, and `stale_epoch_error`.
        """
        if member_epoch < 0 and member_id is None:
            return
        member = self.require_member(member_id or "")
        if member_epoch != member.epoch:
            raise self.stale_epoch_error(member_epoch, member)

    def check_offset_delete(self) -> None:
        """Always allow OffsetDelete: `is_subscribed_to` protects the topics that members read."""


def unreleased_instance_error(member_id: str, instance_id: str | None, owner_id: str) -> Rejected:
    """The error for a member that joins with the instance id of a static member that has not left."""
    message = (
        f"Static member {member_id} with instance id {instance_id} cannot join the group because the instance id is"
        f" owned by {owner_id} member."
    )
    return Rejected(ErrorCode.UNRELEASED_INSTANCE_ID, message)
