"""ConsumerGroupUpdate: a consumer group with the changes that one decision makes to it, until its records are replayed.

Members join, change and leave. Such a change, or a change of topics, starts a new group epoch; a new group epoch needs
a new target assignment; and each member is reconciled with its target step by step, during its own requests.

Source: KIP-848, KIP-1263 (minimum time between assignments).
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from uuid import UUID

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import TopicIdPartition
from kcli_protocol.values import value_class
from kcli_server.groups import modern_group_records as records
from kcli_server.groups.consumer.consumer_assignors import ASSIGNORS, SubscribedMember
from kcli_server.groups.consumer.consumer_group import (
    ConsumerGroup,
    hash_of_topics,
    preferred_assignor,
    subscribed_topics,
    target_value,
)
from kcli_server.groups.consumer.consumer_group_member import NO_PARTITIONS, ConsumerGroupMember
from kcli_server.groups.consumer.migration import can_downgrade, downgrade_to_classic_group
from kcli_server.groups.decision_builder import DecisionBuilder
from kcli_server.groups.group_configs import GroupConfig
from kcli_server.groups.modern_group_update import ASSIGN, REBALANCE, SESSION, ModernGroupUpdate
from kcli_server.groups.reconciliation import JOIN_EPOCH, ReconciliationStep

# Further member timers: for a member that must rejoin, and for a member that must fetch its assignment.
REJOIN, SYNC = "member rejoin", "member sync"
# Regular expressions are resolved again after this time even if no topic has changed: members may have more
# permissions.
REGEX_RESOLUTION_INTERVAL_MS = 600_000


@value_class
class ResolveRegexes:
    """An instruction to look up the topics that match a consumer group's regex subscriptions.

    The result is passed to `on_regexes_resolved`.

    topic_changes  the group's count of topic changes at the time of this request
    can_see_topic  whether the member whose heartbeat caused this may see a topic
    """

    group_id: str
    regexes: frozenset[str]
    topic_changes: int
    can_see_topic: Callable[[str], bool]


class ConsumerGroupUpdate(ModernGroupUpdate[ConsumerGroupMember]):
    """A working copy of a consumer group that accumulates the changes of one coordinator operation.

    can_see_topic   whether the caller may describe a topic, if known; regular expressions match only such topics
    resolves_regex  whether regex subscriptions are being resolved, so that members should heartbeat again soon
    """

    record_types = records.CONSUMER_TYPES

    def __init__(
        self,
        group: ConsumerGroup,
        decision: DecisionBuilder,
        config: GroupConfig,
        can_see_topic: Callable[[str], bool] | None = None,
    ) -> None:
        super().__init__(group, decision)
        self.group = group
        self.configs = config
        self.can_see_topic = can_see_topic
        self.resolved_regexes = group.resolved_regexes
        self.resolves_regex = False

    # members

    def check_max_size(self) -> None:
        """Check that the group has room for another member. Raises Rejected(GROUP_MAX_SIZE_REACHED)."""
        max_size = self.configs.consumer.max_size
        if len(self.group.members) >= max_size:
            message = f"The consumer group has reached its maximum capacity of {max_size} members."
            raise Rejected(ErrorCode.GROUP_MAX_SIZE_REACHED, message)

    def set_member(self, member: ConsumerGroupMember) -> None:
        self.members = {**self.members, member.member_id: member}

    def remove_member(self, member_id: str) -> None:
        self.members = {id_: member for id_, member in self.members.items() if id_ != member_id}
        self.target_assignments = {id_: target for id_, target in self.target_assignments.items() if id_ != member_id}
        self.decision.records += records.member_tombstones(records.CONSUMER_TYPES, self.group.group_id, member_id)
        for kind in (SESSION, REBALANCE, REJOIN, SYNC):
            self.decision.cancel_timer((kind, self.group.group_id, member_id), if_recorded=True)

    def fence_members(self, *member_ids: str) -> None:
        """Remove members, freeing their partitions.

        If only classic members remain, downgrade the group to a classic group, if the configs allow that.
        """
        remaining = [member for id_, member in self.members.items() if id_ not in member_ids]
        only_classic = bool(remaining) and all(member.classic_metadata is not None for member in remaining)
        if only_classic and can_downgrade(self.configs, len(remaining)):
            downgrade_to_classic_group(self.group, remaining, self.decision, self.configs)
            return
        for member_id in member_ids:
            self.remove_member(member_id)
        self.remove_unused_regexes()
        self.bump_epoch(self.group.metadata_hash)
        if not remaining:
            self.record_empty_assignment()
        if only_classic:
            # Classic members send no request until they learn of an assignment.
            self.update_target_assignment()

    def downgrade_if_replaced(self) -> None:
        """Downgrade to a classic group if a classic member has replaced the last (static) member of the new protocol.

        No member needs to rejoin if all have reached their target assignment.
        """
        members = list(self.members.values())
        only_classic = all(member.classic_metadata is not None for member in members)
        if only_classic and can_downgrade(self.configs, len(members)):
            is_stable = self.epoch == self.target_epoch and all(member.has_reached(self.epoch) for member in members)
            for member_id in self.members.keys() - self.group.members.keys():
                self.decision.records += records.member_tombstones(
                    records.CONSUMER_TYPES, self.group.group_id, member_id
                )
            downgrade_to_classic_group(self.group, members, self.decision, self.configs, rebalance=not is_stable)

    def replace_static_member(self, previous: ConsumerGroupMember, new_id: str) -> ConsumerGroupMember:
        """Give a returning static member a new member id. It keeps its assignment."""
        group_id, target = self.group.group_id, self.target_assignments.get(previous.member_id)
        self.remove_member(previous.member_id)
        member = replace(previous, member_id=new_id, epoch=JOIN_EPOCH, previous_epoch=JOIN_EPOCH)
        self.set_member(member)
        self.add_record(records.MemberKey(group_id, new_id), member.to_member_value())
        if target is not None:
            self.target_assignments = {**self.target_assignments, new_id: target}
            self.add_record(records.TargetKey(group_id, new_id), target_value(target))
        self.add_record(records.CurrentKey(group_id, new_id), member.to_current_value())
        return member

    def update_member(
        self, previous: ConsumerGroupMember, member: ConsumerGroupMember, owned: Iterable[TopicIdPartition] | None
    ) -> ConsumerGroupMember:
        """Apply the metadata and subscription from a member's request, reconcile the member, and return its new state.

        `owned` has the partitions that the member reports as owned, and is None if the request omits them.
        """
        is_new, previous_members = previous.member_id not in self.members, self.members
        if is_new or member != previous:
            self.add_record(records.MemberKey(self.group.group_id, member.member_id), member.to_member_value())
            self.set_member(member)
        has_new_regex = member.regex != previous.regex
        if has_new_regex:
            self.remove_unused_regexes()
        # A regular expression is no reason for a new epoch until its topics are known.
        is_unresolved = bool(member.regex) and member.regex not in self.resolved_regexes
        subscription_changed = member.topic_names != previous.topic_names or (
            not is_unresolved if has_new_regex else is_new
        )
        # The assignor that most members request counts as a part of the group's subscription.
        if member.assignor != previous.assignor:
            subscription_changed |= self._assignor_of(previous_members) != self._assignor_of(self.members)
        if subscription_changed or self.group.topics_may_have_changed:
            self.refresh_topics(subscription_changed=subscription_changed)
        is_resolution_due = self.decision.now.timestamp_ms >= self.group.next_regex_resolution_ms
        if is_unresolved or (self.resolved_regexes and is_resolution_due):
            self.request_regex_resolution()
        self.update_target_assignment()
        return self.reconcile(member, owned)

    # epochs

    def bump_epoch(self, metadata_hash: int) -> None:
        self.epoch += 1
        self.add_record(records.EpochKey(self.group.group_id), records.EpochValue(self.epoch, metadata_hash))

    def refresh_topics(self, *, subscription_changed: bool) -> None:
        """Bump the group epoch if a member's subscription or the metadata of a subscribed topic has changed."""
        topics = self.group.topics()
        subscriptions = (subscribed_topics(member, self.resolved_regexes) for member in self.members.values())
        metadata_hash = hash_of_topics(frozenset[str]().union(*subscriptions), topics)
        if subscription_changed or metadata_hash != self.group.metadata_hash:
            self.bump_epoch(metadata_hash)
        else:
            self.group.topics_may_have_changed = False

    # regular expressions

    def request_regex_resolution(self) -> None:
        """Request the topics that the members' regular expressions match; `on_regexes_resolved` gets the response."""
        group, regexes = self.group, frozenset(member.regex for member in self.members.values()) - {""}
        if self.can_see_topic is not None and regexes:
            self.resolves_regex = True
            request = ResolveRegexes(group.group_id, regexes, group.topic_changes, self.can_see_topic)
            self.decision.effects.append(request)

    def on_regexes_resolved(self, matches: Mapping[str, frozenset[str]], topic_changes: int) -> None:
        """Record the topics that each regular expression matched when the group had seen `topic_changes` changes."""
        used_regexes, subscription_changed = {member.regex for member in self.members.values()}, False
        for regex, topics in sorted(matches.items()):
            if regex in used_regexes and self.resolved_regexes.get(regex) != topics:
                subscription_changed |= self.resolved_regexes.get(regex, frozenset()) != topics
                self.resolved_regexes = {**self.resolved_regexes, regex: topics}
                value = records.RegexValue(sorted(topics), 0, self.decision.now.timestamp_ms)
                self.add_record(records.RegexKey(self.group.group_id, regex), value)
        if self.decision.records:
            self.refresh_topics(subscription_changed=subscription_changed)
            self.update_target_assignment()
        elif topic_changes == self.group.topic_changes:
            self.group.next_regex_resolution_ms = self.decision.now.timestamp_ms + REGEX_RESOLUTION_INTERVAL_MS

    def remove_unused_regexes(self) -> None:
        used_regexes = {member.regex for member in self.members.values()}
        for regex in sorted(self.resolved_regexes.keys() - used_regexes):
            self.add_record(records.RegexKey(self.group.group_id, regex), None)
        self.resolved_regexes = {
            regex: topics for regex, topics in self.resolved_regexes.items() if regex in used_regexes
        }

    # assignments

    def update_target_assignment(self) -> None:
        """Compute a target assignment for the group epoch if it has none.

        Delayed if the last assignment is too recent.
        """
        if self.epoch <= self.target_epoch:
            return
        configs, now_ms = self.configs.consumer, self.decision.now.timestamp_ms
        age_ms = now_ms - self.target_timestamp_ms
        if self.target_epoch and 0 <= age_ms < configs.assignment_ms:
            self.decision.set_timer((ASSIGN, self.group.group_id), configs.assignment_ms - age_ms)
            return
        topics = self.group.topics()
        subscribers = {
            member_id: SubscribedMember(
                member.instance_id,
                self._subscribed_topic_ids(member),
                self.target_assignments.get(member_id, NO_PARTITIONS),
            )
            for member_id, member in self.members.items()
        }
        topic_ids = frozenset().union(*(subscriber.topics for subscriber in subscribers.values()))
        partition_counts = {
            topic.topic_id: len(topic.partitions) for topic in topics.values() if topic.topic_id in topic_ids
        }
        assignor = ASSIGNORS[self._assignor_of(self.members)]
        self.set_target_assignments(assignor(subscribers, partition_counts), target_value)

    def _assignor_of(self, members: Mapping[str, ConsumerGroupMember]) -> str:
        return preferred_assignor(members.values(), self.configs.consumer.assignors)

    def _subscribed_topic_ids(self, member: ConsumerGroupMember) -> frozenset[UUID]:
        topics = self.group.topics()
        names = subscribed_topics(member, self.resolved_regexes)
        return frozenset(topics[name].topic_id for name in names if name in topics)

    def reconcile(self, member: ConsumerGroupMember, owned: Iterable[TopicIdPartition] | None) -> ConsumerGroupMember:
        """Bring the member as close to its target assignment as the other members allow."""
        group, topic_ids = self.group, self._subscribed_topic_ids(member)
        # The target may be older than the subscription: partitions of previous topics are given up at once.
        target = frozenset(
            partition
            for partition in self.target_assignments.get(member.member_id, NO_PARTITIONS)
            if partition[0] in topic_ids
        )

        def is_taken(partition: TopicIdPartition) -> bool:
            owner = group.partition_owners.get(partition)
            return owner is not None and owner != member.member_id and owner in self.members

        owned_partitions = None if owned is None else frozenset(owned)
        return self.apply_step(member, ReconciliationStep(target, self.target_epoch, is_taken, owned_partitions))
