"""Consumer groups of KIP-848: how members join, receive and revoke partitions, leave and return."""

from typing import Any

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.consumer_group_heartbeat import Assignment, ConsumerGroupHeartbeatResponse, TopicPartitions
from kcli_server.groups.group_configs import ConsumerConfig, GroupConfig
from kcli_server.model.coordination import Now
from tests.unit.server.groups.consumer.consumer_group_simulation import ConsumerGroupSimulation, topic_id
from tests.unit.server.groups.consumer.mixed_group_simulation import ClassicClient, MixedGroupSimulation

T = topic_id("t")
JOIN: dict[str, Any] = {"rebalance_timeout_ms": 60_000, "subscribed_topic_names": ["t"], "topic_partitions": []}


def assignment_of(*partitions: int) -> Assignment:
    return Assignment([TopicPartitions(T, list(partitions))] if partitions else [])


def configs(max_size: int = 10, assignment_ms: int = 1_000) -> GroupConfig:
    return GroupConfig(consumer=ConsumerConfig(max_size, assignment_ms=assignment_ms))


def test_first_member_is_assigned_all_partitions_in_the_first_epoch() -> None:
    """The first epoch is 2: a group without members has epoch 1 (Apache Kafka 4.3.1)."""
    sim = ConsumerGroupSimulation(t=3)
    expected = ConsumerGroupHeartbeatResponse(0, 0, None, "a", 2, 100, assignment_of(0, 1, 2))
    assert sim.consumer_heartbeat("a", 0, **JOIN) == expected
    assert sim.group.state_name == "Stable"
    assert sim.consumer_heartbeat("a", 2) == ConsumerGroupHeartbeatResponse(0, 0, None, "a", 2, 100, None)


def test_the_heartbeat_interval_is_short_after_a_new_assignment() -> None:
    """Otherwise revoked partitions would have no owner for a whole heartbeat interval."""
    sim = ConsumerGroupSimulation(t=2)
    intervals = [sim.consumer_heartbeat("a", 0, **JOIN).heartbeat_interval_ms]
    for ms in (7_999, 1):
        sim.advance_ms(ms)
        intervals.append(sim.consumer_heartbeat("a", 2).heartbeat_interval_ms)
    assert intervals == [100, 100, 5_000]


def test_the_coordinator_generates_a_missing_member_id() -> None:
    """Applies to version 0 of ConsumerGroupHeartbeat."""
    assert ConsumerGroupSimulation(t=1).consumer_heartbeat("", 0, **JOIN).member_id == "made"


def test_a_partition_moves_only_after_its_owner_has_revoked_it() -> None:
    """KIP-848: the new member stays in UNRELEASED_PARTITIONS while the old owner revokes in its old epoch."""
    sim = ConsumerGroupSimulation(t=2)
    sim.consumer_heartbeat("a", 0, **JOIN)
    sim.advance_ms(1_000)
    assert sim.consumer_heartbeat("b", 0, **JOIN) == ConsumerGroupHeartbeatResponse(
        0, 0, None, "b", 3, 100, assignment_of()
    )
    assert sim.group.state_name == "Reconciling"
    first = sim.consumer_heartbeat("a", 2)
    assert (first.member_epoch, first.assignment) == (2, assignment_of(0))
    assert sim.consumer_heartbeat("b", 3).assignment is None
    assert sim.consumer_heartbeat("a", 2, topic_partitions=[TopicPartitions(T, [0, 1])]).member_epoch == 2
    assert sim.consumer_heartbeat("b", 3).assignment is None
    assert sim.consumer_heartbeat("a", 2, topic_partitions=[TopicPartitions(T, [0])]).member_epoch == 3
    assert sim.consumer_heartbeat("b", 3).assignment == assignment_of(1)
    assert sim.group.state_name == "Stable"


def test_member_epoch_advances_by_only_one_while_more_partitions_must_be_revoked() -> None:
    sim = ConsumerGroupSimulation(t=6)
    sim.consumer_heartbeat("a", 0, **JOIN)
    sim.advance_ms(1_000)
    sim.consumer_heartbeat("b", 0, **JOIN)
    assert sim.consumer_heartbeat("a", 2).assignment == assignment_of(0, 1, 2)
    sim.advance_ms(1_000)
    sim.consumer_heartbeat("c", 0, **JOIN)
    response = sim.consumer_heartbeat("a", 2, topic_partitions=[TopicPartitions(T, [0, 1, 2])])
    assert (response.member_epoch, response.assignment) == (3, assignment_of(0, 1))
    assert sim.consumer_heartbeat("a", 3, topic_partitions=[TopicPartitions(T, [0, 1])]).member_epoch == 4


def test_a_member_that_does_not_revoke_in_time_is_removed() -> None:
    sim = ConsumerGroupSimulation(t=2)
    sim.add_client("a")
    sim.advance_ms(1_000)
    sim.add_client("b")
    for _ in range(30):
        sim.consumer_heartbeat("a", 2)
        sim.poll(sim.clients["b"])
        sim.advance_ms(1_990)
    assert sim.heartbeat_error("a", 2) is ErrorCode.NONE
    sim.advance_ms(400)
    assert sim.heartbeat_error("a", 2) is ErrorCode.UNKNOWN_MEMBER_ID
    del sim.clients["a"]
    sim.run_rounds()
    assert sim.assignments() == {"b": ["t0", "t1"]}


def test_a_member_whose_session_expires_is_removed_and_its_partitions_move() -> None:
    sim = ConsumerGroupSimulation(t=4)
    sim.add_client("a")
    sim.add_client("b")
    sim.run_rounds()
    assert sim.assignments() == {"a": ["t0", "t1"], "b": ["t2", "t3"]}
    silent_client = sim.clients.pop("b")
    for _ in range(46):
        sim.run_rounds(1)
    sim.run_rounds(2)
    assert sim.assignments() == {"a": ["t0", "t1", "t2", "t3"]}
    assert sim.heartbeat_error("b", silent_client.epoch) is ErrorCode.UNKNOWN_MEMBER_ID


def test_the_partitions_of_a_leaving_member_are_free_at_once() -> None:
    sim = ConsumerGroupSimulation(t=2)
    sim.add_client("a")
    sim.add_client("b")
    sim.run_rounds()
    assert sim.consumer_heartbeat("b", -1) == ConsumerGroupHeartbeatResponse(member_id="b", member_epoch=-1)
    del sim.clients["b"]
    sim.run_rounds(2)
    assert sim.assignments() == {"a": ["t0", "t1"]}
    sim.consumer_heartbeat("a", -1)
    assert sim.group.state_name == "Empty"


@pytest.mark.parametrize(
    ("epoch", "fields", "code"),
    [
        (3, {}, ErrorCode.NONE),
        (2, {}, ErrorCode.FENCED_MEMBER_EPOCH),
        (4, {}, ErrorCode.FENCED_MEMBER_EPOCH),
        (2, {"topic_partitions": [TopicPartitions(T, [0])]}, ErrorCode.NONE),
        (2, {"topic_partitions": [TopicPartitions(T, [1])]}, ErrorCode.FENCED_MEMBER_EPOCH),
        (0, JOIN, ErrorCode.NONE),
    ],
)
def test_wrong_member_epoch_is_fenced_unless_the_last_response_was_lost(
    epoch: int, fields: dict[str, object], code: ErrorCode
) -> None:
    """Member a is in epoch 3 and was in epoch 2 before; it owns partition 0."""
    sim = ConsumerGroupSimulation(t=2)
    sim.add_client("a")
    sim.add_client("b")
    sim.run_rounds()
    assert sim.clients["a"].epoch == 3
    assert sim.heartbeat_error("a", epoch, **fields) is code


def test_heartbeat_for_an_unknown_group_or_member_is_rejected() -> None:
    sim = ConsumerGroupSimulation(t=1)
    assert sim.heartbeat_error("a", 2) is ErrorCode.GROUP_ID_NOT_FOUND
    sim.add_client("a")
    assert sim.heartbeat_error("b", 2) is ErrorCode.UNKNOWN_MEMBER_ID
    assert sim.heartbeat_error("b", -1) is ErrorCode.UNKNOWN_MEMBER_ID


def test_a_full_group_rejects_new_members() -> None:
    sim = ConsumerGroupSimulation(configs(max_size=1), t=1)
    sim.add_client("a")
    assert sim.heartbeat_error("b", 0, **JOIN) is ErrorCode.GROUP_MAX_SIZE_REACHED
    assert sim.heartbeat_error("a", 0, **JOIN) is ErrorCode.NONE


def test_a_clock_that_is_set_back_does_not_shorten_the_heartbeat_interval() -> None:
    class SetBack(ConsumerGroupSimulation):
        back_ms = 0

        @property
        def now(self) -> Now:
            return Now(self.now_ms, super().now.timestamp_ms - self.back_ms)

    sim = SetBack(t=1)
    sim.consumer_heartbeat("a", 0, **JOIN)
    sim.back_ms = 3_600_000
    assert sim.consumer_heartbeat("a", 2).heartbeat_interval_ms == 5_000


def test_the_assignment_interval_limits_new_assignments() -> None:
    """KIP-1263: when the interval is over, the coordinator computes the next assignment without a request."""
    sim = ConsumerGroupSimulation(configs(assignment_ms=5_000), t=2)
    sim.add_client("a")
    sim.add_client("b")
    assert sim.group.state_name == "Assigning"
    sim.advance_ms(4_999)
    assert sim.group.state_name == "Assigning"
    sim.advance_ms(1)
    assert sim.group.state_name == "Reconciling"


# static members


def test_a_static_member_that_returns_gets_its_partitions_back() -> None:
    """KIP-848: it leaves with epoch -2, and no other member gets its partitions meanwhile."""
    sim = ConsumerGroupSimulation(t=4)
    sim.add_client("a", instance="one")
    sim.add_client("b")
    sim.run_rounds()
    before, epoch = sim.assignments()["a"], sim.group.epoch
    assert sim.consumer_heartbeat("a", -2, instance_id="one").member_epoch == -2
    del sim.clients["a"]
    sim.run_rounds(2)
    sim.add_client("c", instance="one")
    sim.run_rounds(1)
    assert sim.assignments()["c"] == before
    assert (sim.group.epoch, sorted(sim.group.members)) == (epoch, ["b", "c"])
    assert sim.heartbeat_error("a", 3, instance_id="one") is ErrorCode.FENCED_INSTANCE_ID
    assert sim.heartbeat_error("x", 3, instance_id="two") is ErrorCode.UNKNOWN_MEMBER_ID


def test_joining_with_an_active_instance_id_gets_unreleased_instance_id() -> None:
    sim = ConsumerGroupSimulation(t=1)
    sim.add_client("a", instance="one")
    assert sim.heartbeat_error("b", 0, instance_id="one", **JOIN) is ErrorCode.UNRELEASED_INSTANCE_ID
    assert sim.heartbeat_error("a", 0, instance_id="one", **JOIN) is ErrorCode.NONE


def test_a_static_member_that_does_not_return_is_removed() -> None:
    sim = ConsumerGroupSimulation(t=2)
    sim.add_client("a", instance="one")
    sim.add_client("b")
    sim.run_rounds()
    sim.consumer_heartbeat("a", -2, instance_id="one")
    del sim.clients["a"]
    sim.run_rounds(50)
    assert sim.assignments() == {"b": ["t0", "t1"]}


def test_partitions_being_revoked_are_free_when_their_static_member_leaves() -> None:
    sim = ConsumerGroupSimulation(t=2)
    sim.consumer_heartbeat("a", 0, instance_id="one", **JOIN)
    sim.advance_ms(1_000)
    sim.consumer_heartbeat("b", 0, **JOIN)
    assert sim.consumer_heartbeat("a", 2).assignment == assignment_of(0)
    sim.consumer_heartbeat("a", -2, instance_id="one")
    assert sim.consumer_heartbeat("b", 3).assignment == assignment_of(1)


# topics


def test_added_partitions_are_assigned() -> None:
    sim = ConsumerGroupSimulation(t=1)
    sim.add_client("a")
    sim.add_client("b")
    sim.run_rounds()
    assert sim.assignments() == {"a": ["t0"], "b": []}
    sim.set_partition_count("t", 2)
    sim.run_rounds(3)
    assert sim.assignments() == {"a": ["t0"], "b": ["t1"]}


def test_deleted_topics_are_revoked_and_created_topics_are_assigned() -> None:
    sim = ConsumerGroupSimulation(t=2)
    sim.add_client("a", topics=("t", "u"))
    sim.set_partition_count("u", 1)
    sim.run_rounds(3)
    assert sim.assignments() == {"a": ["t0", "t1", "u0"]}
    sim.set_partition_count("t", 0)
    sim.run_rounds(3)
    assert sim.assignments() == {"a": ["u0"]}


def test_changes_of_unsubscribed_topics_do_not_change_the_epoch() -> None:
    sim = ConsumerGroupSimulation(t=1)
    sim.add_client("a")
    sim.set_partition_count("u", 5)
    sim.run_rounds()
    assert sim.group.epoch == 2


def test_regex_subscription_tracks_new_topics_and_regex_changes() -> None:
    sim = ConsumerGroupSimulation(ab=1, b=1)
    sim.add_client("a", topics=(), regex="a.*")
    sim.run_rounds(2)
    assert sim.assignments() == {"a": ["ab0"]}
    sim.set_partition_count("ac", 1)
    sim.run_rounds(3)
    assert sim.assignments() == {"a": ["ab0", "ac0"]}
    sim.clients["a"].regex = "b"
    sim.run_rounds(3)
    assert sim.assignments() == {"a": ["b0"]}
    assert sim.group.resolved_regexes == {"b": {"b"}}
    sim.restart()
    assert sim.group.resolved_regexes == {"b": {"b"}}


def test_unsubscribed_partitions_are_revoked_at_once() -> None:
    sim = ConsumerGroupSimulation(configs(assignment_ms=60_000), t=1, u=1)
    sim.add_client("a", topics=("t", "u"))
    sim.clients["a"].topics = ("u",)
    sim.run_rounds(2)
    assert sim.assignments() == {"a": ["u0"]}


# the log


def test_a_new_coordinator_continues_with_the_stored_state() -> None:
    """A failover alone changes no epoch."""
    sim = ConsumerGroupSimulation(t=4)
    sim.add_client("a", instance="one")
    sim.add_client("b", assignor="range")
    sim.run_rounds()
    shares, epochs = sim.assignments(), {name: client.epoch for name, client in sim.clients.items()}
    described = sim.shard.describe_consumer_group("g")
    sim.restart()
    assert sim.shard.describe_consumer_group("g") == described
    sim.run_rounds()
    assert (sim.assignments(), {name: client.epoch for name, client in sim.clients.items()}) == (shares, epochs)


def test_group_epoch_is_bumped_when_most_members_request_another_assignor() -> None:
    """Users change the assignor by restarting their static members one after the other."""
    sim = ConsumerGroupSimulation(t=3)
    for name in "abc":
        sim.consumer_heartbeat(name, 0, instance_id=name, server_assignor="uniform", **JOIN)
    sim.advance_ms(1_000)
    first_epoch, epochs = sim.group.epoch, []
    for name in "abc":
        sim.consumer_heartbeat(name, -2, instance_id=name)
        sim.consumer_heartbeat(f"new {name}", 0, instance_id=name, server_assignor="range", **JOIN)
        epochs.append(sim.group.epoch - first_epoch)
    assert epochs == [0, 1, 1]


def test_new_coordinator_assigns_partitions_added_during_the_failover() -> None:
    sim = ConsumerGroupSimulation(t=1)
    sim.add_client("a")
    sim.topics["t"].partitions[1] = None
    sim.restart()
    sim.run_rounds(2)
    assert sim.assignments() == {"a": ["t0", "t1"]}


def test_session_timeouts_restart_after_a_coordinator_failover() -> None:
    sim = ConsumerGroupSimulation(t=2)
    sim.add_client("a")
    sim.advance_ms(44_000)
    sim.restart()
    sim.advance_ms(44_000)
    assert sim.heartbeat_error("a", 2) is ErrorCode.NONE
    sim.advance_ms(45_000)
    assert sim.heartbeat_error("a", 2) is ErrorCode.UNKNOWN_MEMBER_ID


def test_heartbeat_whose_log_append_fails_leaves_the_group_consistent() -> None:
    sim = ConsumerGroupSimulation(t=2)
    sim.add_client("a")
    sim.set_partition_count("t", 3)
    sim.append_error = Rejected(ErrorCode.COORDINATOR_NOT_AVAILABLE)
    sim.advance_ms(1_000)
    assert sim.heartbeat_error("a", 2) is ErrorCode.COORDINATOR_NOT_AVAILABLE
    sim.run_rounds(2)
    assert sim.assignments() == {"a": ["t0", "t1", "t2"]}


def test_member_is_removed_at_session_expiry_if_persisting_its_leave_request_failed() -> None:
    sim = ConsumerGroupSimulation(t=1)
    sim.consumer_heartbeat("a", 0, **JOIN)
    sim.append_error = Rejected(ErrorCode.COORDINATOR_NOT_AVAILABLE)
    assert sim.heartbeat_error("a", -1) is ErrorCode.COORDINATOR_NOT_AVAILABLE
    assert list(sim.group.members) == ["a"]
    sim.advance_ms(45_000)
    assert list(sim.group.members) == []


def test_a_deleted_group_leaves_only_tombstones() -> None:
    sim = ConsumerGroupSimulation(t=2)
    sim.add_client("a", topics=(), regex="t")
    assert sim.apply(sim.shard.delete_groups(["g"], sim.now))[0].error_code == ErrorCode.NON_EMPTY_GROUP
    sim.consumer_heartbeat("a", -1)
    assert sim.apply(sim.shard.delete_groups(["g"], sim.now))[0].error_code == ErrorCode.NONE
    assert sim.shard.groups == {}
    sim.restart()
    assert sim.shard.groups == {}


def test_a_regular_expression_matches_only_topics_that_its_members_may_describe() -> None:
    """As in Apache Kafka, this holds for topics created later, too. New permissions take effect within ten minutes."""
    sim = ConsumerGroupSimulation(a1=1, a2=1)
    sim.hidden_topics = {"a2", "a3"}
    sim.add_client("a", topics=(), regex="a.*")
    sim.set_partition_count("a3", 1)
    sim.set_partition_count("a4", 1)
    sim.run_rounds()
    assert sim.assignments() == {"a": ["a10", "a40"]}
    sim.hidden_topics.clear()
    sim.run_rounds()
    assert sim.assignments() == {"a": ["a10", "a40"]}
    for _ in range(20):
        sim.advance_ms(30_000)
        sim.poll(sim.clients["a"])
    sim.run_rounds()
    assert sim.assignments() == {"a": ["a10", "a20", "a30", "a40"]}


def test_a_member_of_the_classic_protocol_does_not_refresh_regular_expressions() -> None:
    """A classic member's requests do not show which topics the other members may describe."""
    sim = MixedGroupSimulation(a1=1, t=1)
    sim.hidden_topics = {"a2"}
    sim.add_client("a", topics=(), regex="a.*")
    sim.set_partition_count("a2", 1)
    sim.set_partition_count("a3", 1)
    sim.step(ClassicClient("c"))
    assert sim.group.resolved_regexes == {"a.*": {"a1"}}
    sim.poll(sim.clients["a"])
    assert sim.group.resolved_regexes == {"a.*": {"a1", "a3"}}
