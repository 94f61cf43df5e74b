"""How a member reaches its target assignment, step by step, so that nothing has two owners.

If a member of an older epoch has to give something up, it does that first, in its old epoch (UNREVOKED). Then it enters
the new epoch with what is free, and gets the rest as other members give that up (UNRELEASED), until it has its whole
target assignment (STABLE).

A member's assignment consists of partitions in a consumer group, and of copies of tasks in a streams group: "items".
Source: KIP-848, KIP-1071, KIP-1251 (assignment epochs).
"""

from collections.abc import Callable, Collection, Hashable, Iterable, Mapping
from dataclasses import KW_ONLY, field, replace
from enum import IntEnum
from typing import Any

from kcli_protocol.values import value_class

# These member epochs have a special meaning in requests.
LEAVE_EPOCH, STATIC_LEAVE_EPOCH, JOIN_EPOCH = -1, -2, 0


class MemberState(IntEnum):
    STABLE = 0
    UNREVOKED = 1
    UNRELEASED = 2
    # A state written by a newer broker version.
    UNKNOWN = 127


@value_class
class ReconcilingMember[Item: Hashable]:
    """A member that moves towards its target assignment. Its items are partitions or tasks.

    epoch     the epoch of the target assignment that the member has reached
    assigned  the items that it owns, with the epoch in which it got each
    revoking  items that it must give up, and whose revocation it has not confirmed yet
    """

    _: KW_ONLY
    epoch: int = 0
    previous_epoch: int = 0
    state: MemberState = MemberState.STABLE
    assigned: Mapping[Item, int] = field(default_factory=dict)
    revoking: Mapping[Item, int] = field(default_factory=dict)

    def has_reached(self, epoch: int) -> bool:
        return self.state is MemberState.STABLE and self.epoch == epoch


@value_class
class ReconciliationStep[Item: Hashable]:
    """Moves a group member one step toward its target assignment, by revoking or assigning partitions or tasks.

    target, epoch  the member's target assignment, and the epoch of that assignment
    is_taken       whether the member cannot get an item yet, because another member has not given it up
    owned          the items that the member reports as its own, or None if it reported none
    """

    target: frozenset[Item]
    epoch: int
    is_taken: Callable[[Item], bool]
    owned: Collection[Item] | None

    def apply_to[M: ReconcilingMember[Any]](self, member: M) -> M:
        """Return the member after this reconciliation step, or the same object if nothing changes."""
        match member.state:
            case MemberState.STABLE if member.epoch == self.epoch and member.assigned.keys() <= self.target:
                return member
            case MemberState.STABLE | MemberState.UNRELEASED:
                return self._next_assignment(member, member.epoch)
            case MemberState.UNREVOKED:
                if self._still_owns(member.revoking):
                    return member
                return self._next_assignment(member, min(member.epoch + 1, self.epoch))
            case _:
                return self._next_assignment(replace(member, state=MemberState.STABLE), self.epoch)

    def _still_owns(self, items: Iterable[Item]) -> bool:
        return self.owned is None or any(item in self.owned for item in items)

    def _next_assignment[M: ReconcilingMember[Any]](self, member: M, revocation_epoch: int) -> M:
        """Return the member with its next assignment. While it has items to revoke, its epoch is `revocation_epoch`."""
        retained = {item: epoch for item, epoch in member.assigned.items() if item in self.target}
        revoked = {item: epoch for item, epoch in member.assigned.items() if item not in self.target}
        if revoked and self._still_owns(revoked):
            return _with_assignment(member, revocation_epoch, MemberState.UNREVOKED, retained, revoked)
        missing = self.target - retained.keys()
        free = {item: self.epoch for item in missing if not self.is_taken(item)}
        state = MemberState.STABLE if len(free) == len(missing) else MemberState.UNRELEASED
        return _with_assignment(member, self.epoch, state, {**retained, **free}, {})


def _with_assignment[M: ReconcilingMember[Any], Item: Hashable](
    member: M, epoch: int, state: MemberState, assigned: Mapping[Item, int], revoking: Mapping[Item, int]
) -> M:
    previous = member.previous_epoch if epoch == member.epoch else member.epoch
    return replace(member, epoch=epoch, previous_epoch=previous, state=state, assigned=assigned, revoking=revoking)
