"""Finding the member that joins: an existing one, a new one, or one that replaces a static member.

Source: KIP-848 (static membership), KIP-345.
"""

from dataclasses import replace

from kcli_server.groups.consumer.consumer_group_member import ConsumerGroupMember
from kcli_server.groups.consumer.consumer_group_update import ConsumerGroupUpdate
from kcli_server.groups.modern_group import unreleased_instance_error
from kcli_server.groups.reconciliation import JOIN_EPOCH, STATIC_LEAVE_EPOCH


def joining_member(
    update: ConsumerGroupUpdate, member_id: str, instance_id: str | None, *, uses_classic_protocol: bool
) -> ConsumerGroupMember:
    """Return the joining member in its state before the join. A new member is not yet added to the group.

    Raises Rejected: GROUP_MAX_SIZE_REACHED, UNRELEASED_INSTANCE_ID.
    """
    group = update.group
    owner_id = None if instance_id is None else group.static_members.get(instance_id)
    if owner_id is not None and owner_id != member_id:
        previous = group.members[owner_id]
        # In the classic protocol a static member does not announce that it leaves, so the next one replaces it.
        is_classic = uses_classic_protocol or previous.classic_metadata is not None
        if previous.epoch != STATIC_LEAVE_EPOCH and not is_classic:
            raise unreleased_instance_error(member_id, instance_id, owner_id)
        return update.replace_static_member(previous, member_id)
    member = group.members.get(member_id)
    if member is None:
        update.check_max_size()
        return ConsumerGroupMember(member_id)
    if member.epoch == STATIC_LEAVE_EPOCH:
        return replace(member, epoch=JOIN_EPOCH, previous_epoch=JOIN_EPOCH)
    return member
