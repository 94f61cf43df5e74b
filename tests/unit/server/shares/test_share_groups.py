"""Share groups: membership and the partitions that members read."""

from types import SimpleNamespace
from uuid import UUID

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.share_group_heartbeat import ShareGroupHeartbeatRequest
from kcli_server.groups.consumer.consumer_group_heartbeat import HeartbeatCaller
from kcli_server.groups.group_configs import GroupConfig, ShareConfig
from kcli_server.groups.group_coordinator_shard import GroupCoordinatorShard
from kcli_server.groups.share.share_group_heartbeat import SESSION
from kcli_server.model.coordination import Now, Timer

CALLER = HeartbeatCaller("me", "/here", "")


class ShareGroupSimulation:
    """The group `g` and the log of its coordinator. Share partition states are initialized on request."""

    def __init__(self, topics, **configs):
        self.topics, self.log, self.now_ms = {}, [], 0
        for name, partitions in topics.items():
            self.set_partition_count(name, partitions)
        self.configs = GroupConfig(share=ShareConfig(**configs))
        self.restart()

    def set_partition_count(self, name, partitions):
        topic_id = UUID(int=sum(map(ord, name)))
        self.topics[name] = SimpleNamespace(topic_id=topic_id, partitions=dict.fromkeys(range(partitions)))

    def restart(self):
        self.shard = GroupCoordinatorShard(self.configs, lambda: self.topics)
        for offset, entry in enumerate(self.log):
            self.shard.replay(entry, offset, -1)
        self.apply(self.shard.on_loaded(self.now))

    @property
    def now(self):
        return Now(self.now_ms, 1_000_000 + self.now_ms)

    def apply(self, decision):
        for entry in decision.records:
            self.shard.replay(entry, len(self.log), -1)
            self.log.append(entry)
        self.timers = [effect for effect in decision.effects if isinstance(effect, Timer)]
        return decision.response

    def heartbeat(self, member, epoch=0, *topics, initialize_states=True):
        request = ShareGroupHeartbeatRequest("g", member, epoch, None, topics or None)
        result = self.apply(self.shard.share_group_heartbeat(request, CALLER, self.now))
        if initialize_states and result.partitions_to_initialize:
            initialized = {
                topic_id: frozenset(indexes) for topic_id, indexes in result.partitions_to_initialize.items()
            }
            self.apply(self.shard.on_share_states_initialized("g", initialized, self.now))
            request.member_epoch = result.response.member_epoch
            result = self.apply(self.shard.share_group_heartbeat(request, CALLER, self.now, full=True))
        return result.response

    def assignments(self):
        return {
            member.member_id: sorted(
                index for topic in member.assignment.topic_partitions for index in topic.partitions
            )
            for member in self.shard.describe_share_group("g").members
        }


def test_the_first_member_gets_all_partitions_at_once():
    group = ShareGroupSimulation({"t": 3})
    response = group.heartbeat("a", 0, "t")
    assert [topic.partitions for topic in response.assignment.topic_partitions] == [[0, 1, 2]]
    assert group.shard.describe_share_group("g").group_state == "Stable"
    assert group.heartbeat("a", response.member_epoch).assignment is None


def test_partitions_are_reassigned_when_members_join_and_leave():
    group = ShareGroupSimulation({"t": 4}, assignment_ms=0)
    epoch = group.heartbeat("a", 0, "t").member_epoch
    group.heartbeat("b", 0, "t")
    epoch = group.heartbeat("a", epoch).member_epoch
    assert sorted(map(len, group.assignments().values())) == [2, 2]
    group.heartbeat("b", -1)
    group.heartbeat("a", epoch)
    assert group.assignments() == {"a": [0, 1, 2, 3]}


def test_all_members_can_read_the_same_partition():
    group = ShareGroupSimulation({"t": 1}, assignment_ms=0)
    for member in "abc":
        group.heartbeat(member, 0, "t")
    assert group.assignments() == {"a": [0], "b": [0], "c": [0]}


def test_a_group_survives_a_failover():
    group = ShareGroupSimulation({"t": 2})
    epoch = group.heartbeat("a", 0, "t").member_epoch
    before = group.shard.describe_share_group("g")
    group.restart()
    assert group.shard.describe_share_group("g") == before
    assert Timer((SESSION, "g", "a"), 45_000) in group.timers
    assert group.heartbeat("a", epoch).member_epoch == epoch


def test_a_member_whose_session_expires_is_removed_and_fenced():
    group = ShareGroupSimulation({"t": 2})
    epoch = group.heartbeat("a", 0, "t").member_epoch
    group.now_ms = 45_000
    group.apply(group.shard.on_timer((SESSION, "g", "a"), group.now))
    assert group.shard.describe_share_group("g").group_state == "Empty"
    with pytest.raises(Rejected) as error:
        group.heartbeat("a", epoch)
    assert error.value.code == ErrorCode.UNKNOWN_MEMBER_ID


def test_created_topics_and_added_partitions_are_assigned():
    group = ShareGroupSimulation({}, assignment_ms=0)
    epoch = group.heartbeat("a", 0, "t").member_epoch
    for partitions in (1, 3):
        group.set_partition_count("t", partitions)
        group.apply(group.shard.on_topics_changed({"t"}, group.now))
        epoch = group.heartbeat("a", epoch).member_epoch
        assert group.assignments() == {"a": [*range(partitions)]}


def test_share_group_assigns_a_partition_only_after_its_share_state_is_initialized():
    group = ShareGroupSimulation({"t": 2})
    epoch = group.heartbeat("a", 0, "t", initialize_states=False).member_epoch
    assert group.assignments() == {"a": []}
    group.heartbeat("a", epoch)
    assert group.assignments() == {"a": []}
    group.now_ms = 30_000
    group.heartbeat("a", epoch)
    assert group.assignments() == {"a": [0, 1]}


def test_share_heartbeat_is_rejected_for_a_full_group_or_wrong_member_epoch():
    group = ShareGroupSimulation({"t": 1}, max_size=1, assignment_ms=0)
    epoch = group.heartbeat("a", 0, "t").member_epoch
    for member, member_epoch, code in (
        ("b", 0, ErrorCode.GROUP_MAX_SIZE_REACHED),
        ("a", epoch + 1, ErrorCode.FENCED_MEMBER_EPOCH),
    ):
        with pytest.raises(Rejected) as error:
            group.heartbeat(member, member_epoch, "t")
        assert error.value.code == code


def test_offsets_of_an_empty_group_can_be_changed_and_deleted():
    group = ShareGroupSimulation({"t": 2})
    topic_id = group.topics["t"].topic_id
    group.heartbeat("a", 0, "t")
    with pytest.raises(Rejected) as error:
        group.shard.begin_deleting_share_offsets("g", None, group.now)
    assert error.value.code == ErrorCode.NON_EMPTY_GROUP
    group.heartbeat("a", -1)
    assert group.apply(group.shard.begin_deleting_share_offsets("g", None, group.now)) == {topic_id: {0, 1}}
    group.restart()
    assert group.apply(group.shard.begin_deleting_share_offsets("g", [topic_id], group.now)) == {topic_id: {0, 1}}, (
        "deleting again gives the same result"
    )
    group.apply(group.shard.on_share_offsets_deleted("g", [topic_id], group.now))
    assert group.apply(group.shard.begin_deleting_share_offsets("g", [topic_id], group.now)) == {}
    group.apply(group.shard.delete_groups(["g"], group.now))
    assert group.shard.groups == {}
    group.restart()
    assert group.shard.groups == {}


def test_share_groups_and_other_groups_reject_each_others_requests():
    group = ShareGroupSimulation({"t": 1})
    group.heartbeat("a", 0, "t")
    with pytest.raises(Rejected, match="not a consumer group"):
        group.shard.groups["g"].check_commit("", None, -1, transactional=False)
    assert [(listing.group_id, listing.group_type) for listing in group.shard.list_groups([], ["share"])] == [
        ("g", "share")
    ]
