"""StreamsGroupUpdate: a streams group with the changes that one decision makes to it, until its records are replayed.

Members join, change and leave. Such a change, or a change of topics or configs, starts a new group epoch; a new group
epoch needs a new target assignment; and each member is reconciled with its target step by step, during its own
requests.

Source: KIP-1071.
"""

from collections.abc import Mapping
from dataclasses import replace

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages import streams_group_heartbeat as messages
from kcli_protocol.messages.streams_group_topology_description_update import TopologyDescription
from kcli_server.groups import modern_group_records as records
from kcli_server.groups.decision_builder import DecisionBuilder
from kcli_server.groups.group_configs import StreamsConfig
from kcli_server.groups.modern_group_update import ASSIGN, REBALANCE, SESSION, ModernGroupUpdate
from kcli_server.groups.reconciliation import JOIN_EPOCH, ReconciliationStep
from kcli_server.groups.streams.configured_topology import ConfiguredTopology
from kcli_server.groups.streams.sticky_task_assignor import AssignorMember, SubtopologyTasks, assign_tasks
from kcli_server.groups.streams.streams_group import StreamsGroup
from kcli_server.groups.streams.streams_group_member import StreamsGroupMember
from kcli_server.groups.streams.task_offsets import NO_OFFSETS
from kcli_server.groups.streams.tasks import NO_TASKS, Role, TaskCopies, by_subtopology
from kcli_server.groups.streams.topology import topology_from_request
from kcli_server.groups.streams.topology_description import check_description, pause_ms

# The names of configs in a group's record.
STANDBY_REPLICAS, RACK_TAGS = "num.standby.replicas", "rack.aware.assignment.tags"


class StreamsGroupUpdate(ModernGroupUpdate[StreamsGroupMember]):
    record_types = records.STREAMS_TYPES

    def __init__(self, group: StreamsGroup, decision: DecisionBuilder, config: StreamsConfig) -> None:
        super().__init__(group, decision)
        self.group = group
        self.configs = config
        self.topology = group.topology

    # members

    def check_max_size(self) -> None:
        """Check that the group has room for another member. Raises Rejected(GROUP_MAX_SIZE_REACHED)."""
        max_size = self.configs.max_size
        if len(self.group.members) >= max_size:
            message = f"The streams group has reached its maximum capacity of {max_size} members."
            raise Rejected(ErrorCode.GROUP_MAX_SIZE_REACHED, message)

    def set_member(self, member: StreamsGroupMember) -> None:
        self.members = {**self.members, member.member_id: member}
        self.add_record(records.MemberKey(self.group.group_id, member.member_id), member.to_member_value())

    def replace_static_member(self, previous: StreamsGroupMember, new_id: str) -> StreamsGroupMember:
        """Give a returning static member a new member id. It keeps its tasks, and the group epoch does not change."""
        target = self.target_assignments.get(previous.member_id)
        self._remove_member(previous.member_id)
        member = replace(previous, member_id=new_id, epoch=JOIN_EPOCH, previous_epoch=JOIN_EPOCH)
        self.set_member(member)
        if target is not None:
            self.target_assignments = {**self.target_assignments, new_id: target}
            self.add_record(records.TargetKey(self.group_id, new_id), target_value(target))
        self.add_record(records.CurrentKey(self.group_id, new_id), member.to_current_value())
        return member

    def _remove_member(self, member_id: str) -> None:
        self.members = {id_: member for id_, member in self.members.items() if id_ != member_id}
        self.decision.records += records.member_tombstones(records.STREAMS_TYPES, self.group.group_id, member_id)
        for kind in (SESSION, REBALANCE):
            self.decision.cancel_timer((kind, self.group.group_id, member_id), if_recorded=True)

    def fence_member(self, member_id: str) -> None:
        """Remove a member. Other members get its tasks with the next target assignment."""
        self._remove_member(member_id)
        self._bump_epoch(self.group.metadata_hash, self.group.validated_epoch, self.group.configs)
        if not self.members:
            self.record_empty_assignment()

    # the topology

    def check_topology(self, topology: messages.Topology) -> None:
        """Compare the topology of a joining member with that of the group, which the first member decides.

        Raises Rejected(INVALID_REQUEST) if the topologies differ.
        """
        requested = topology_from_request(topology)
        if self.topology is None:
            self.topology = requested
            self.add_record(records.TopologyKey(self.group.group_id), requested)
        elif self.topology.epoch <= requested.epoch and self.topology != requested:
            raise Rejected(ErrorCode.INVALID_REQUEST, "Topology updates are not supported yet.")

    def set_description(self, epoch: int, description: TopologyDescription) -> None:
        """Store the topology description that a member sent.

        Raises Rejected(INVALID_REQUEST) if it or its epoch is invalid.
        """
        group = self.group
        if epoch != group.topology_epoch:
            message = (
                f"Topology epoch {epoch} does not match the group's current topology epoch {group.topology_epoch}."
            )
            raise Rejected(ErrorCode.INVALID_REQUEST, message)
        check_description(description)
        group.description = description
        self._record_epoch(group.metadata_hash, group.validated_epoch, group.configs, epoch)

    def request_description(self) -> bool:
        """Return whether to request the topology description from a member.

        True if the description is missing and was not requested recently.

        The first heartbeat of a new group does not request it: the group object is replaced when its records are
        replayed, so the next heartbeat would request it again.
        """
        group, now_ms = self.group, self.decision.now.ms
        is_settled = group.available_description is not None or group.undescribed_epoch == group.topology_epoch
        if not self.configs.keeps_topologies or is_settled or now_ms < group.next_description_request_ms:
            return False
        group.next_description_request_ms = now_ms + pause_ms(group.description_requests)
        group.description_requests += 1
        return True

    def refresh_topics(self, *, member_changed: bool) -> ConfiguredTopology:
        """Check the topology against current topic metadata, and bump the group epoch if anything changed.

        A change of the topics, of a member or of the assignment configs counts.

        Raises Rejected(STREAMS_INVALID_TOPOLOGY).
        """
        group, metadata_hash, configured = self.group, self.group.metadata_hash, self.group.configured
        assert self.topology is not None, "the first member has sent it"
        if configured is None or group.topics_may_have_changed:
            metadata_hash, configured = group.configure_topology(self.topology)
            group.configured = configured
        validated_epoch = self.topology.epoch if configured.is_ready else records.NO_TOPOLOGY
        configs = {STANDBY_REPLICAS: str(self.configs.standbys)}
        if self.configs.rack_tags:
            configs[RACK_TAGS] = ",".join(self.configs.rack_tags)
        previous = (group.metadata_hash, group.validated_epoch, group.configs)
        if member_changed or (metadata_hash, validated_epoch, configs) != previous:
            self._bump_epoch(metadata_hash, validated_epoch, configs)
        else:
            group.topics_may_have_changed = False
        return configured

    def _bump_epoch(self, metadata_hash: int, validated_epoch: int, configs: Mapping[str, str]) -> None:
        self.epoch += 1
        self._record_epoch(metadata_hash, validated_epoch, configs, self.group.described_epoch)

    def _record_epoch(
        self, metadata_hash: int, validated_epoch: int, configs: Mapping[str, str], described_epoch: int
    ) -> None:
        self.add_record(
            records.EpochKey(self.group_id),
            records.StreamsEpochValue(
                self.epoch,
                metadata_hash,
                validated_topology_epoch=validated_epoch,
                last_assignment_configs=[records.Pair(*pair) for pair in sorted(configs.items())],
                stored_description_topology_epoch=described_epoch,
                failed_description_topology_epoch=self.group.undescribed_epoch,
            ),
        )

    # assignments

    def update_target_assignment(self) -> str | None:
        """Compute a target assignment for the group epoch if it has none. Returns the reason if that is delayed."""
        if self.epoch <= self.target_epoch:
            return None
        if not self.target_assignments:
            delay_ms, reason = self.configs.initial_delay_ms, "initial rebalance delay"
        else:
            age_ms = self.decision.now.timestamp_ms - self.target_timestamp_ms
            # A negative age means that the clock was set back.
            delay_ms, reason = self.configs.assignment_ms - age_ms if age_ms >= 0 else 0, "assignment interval"
        if delay_ms > 0:
            self.decision.set_timer((ASSIGN, self.group.group_id), delay_ms, keep_existing=True)
            return f"Assignment delayed due to the configured {reason}."
        self.assign_now()
        return None

    def assign_now(self) -> None:
        if self.epoch <= self.target_epoch or not self.members:
            return
        assert self.topology is not None, "the first member has sent it"
        configured = self.group.configure_topology(self.topology)[1]
        tasks = {
            subtopology.subtopology_id: SubtopologyTasks(
                configured.task_counts[subtopology.subtopology_id], bool(subtopology.state_changelog_topics)
            )
            for subtopology in self.topology.subtopologies
            if configured.is_ready
        }
        members = {
            member_id: AssignorMember(
                member.process_id,
                self.target_assignments.get(member_id, NO_TASKS),
                self.group.task_offsets.get(member_id, NO_OFFSETS).offsets,
            )
            for member_id, member in self.members.items()
        }
        self.set_target_assignments(assign_tasks(members, tasks, self.configs.standbys), target_value)

    def reconcile(self, member: StreamsGroupMember, owned: TaskCopies | None) -> StreamsGroupMember:
        """Bring the member as close to its target assignment as the other members allow."""
        target = self.target_assignments.get(member.member_id, NO_TASKS)
        step = ReconciliationStep(target, self.target_epoch, lambda copy: self.group.is_taken(copy, member), owned)
        return self.apply_step(member, step)


def target_value(copies: TaskCopies) -> records.StreamsTargetValue:
    return records.StreamsTargetValue(
        *([records.TargetTasks(*entry) for entry in by_subtopology(copies, role).items()] for role in Role)
    )
