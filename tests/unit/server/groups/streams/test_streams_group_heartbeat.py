"""Streams groups from the view of their members: internal topics, task assignments and statuses."""

from dataclasses import replace

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.offset_commit import (
    OffsetCommitRequest,
    OffsetCommitRequestPartition,
    OffsetCommitRequestTopic,
)
from kcli_protocol.messages.offset_fetch import OffsetFetchRequestGroup
from kcli_protocol.messages.streams_group_heartbeat import Endpoint, TaskIds
from kcli_server.groups.group_configs import GroupConfig, StreamsConfig
from kcli_server.groups.streams.configured_topology import StreamsGroupStatus
from kcli_server.groups.streams.streams_group_heartbeat import StreamsHeartbeatResult
from tests.unit.server.groups.streams.streams_group_simulation import WORD_COUNT, StreamsGroupSimulation, StreamsThread

AT_ONCE = GroupConfig(streams=StreamsConfig(initial_delay_ms=0, assignment_ms=0))
STANDBYS = GroupConfig(streams=StreamsConfig(initial_delay_ms=0, assignment_ms=0, standbys=1))
NO_TASKS = {"active_tasks": [], "standby_tasks": [], "warmup_tasks": []}


def statuses(beat: StreamsHeartbeatResult) -> dict[StreamsGroupStatus, str]:
    return {StreamsGroupStatus(status.status_code): status.status_detail for status in beat.response.status or ()}


def test_the_first_member_gets_all_tasks_once_the_internal_topics_exist() -> None:
    sim = StreamsGroupSimulation(AT_ONCE, lines=2)
    thread = StreamsThread("a", "p")
    beat = sim.poll_thread(thread)
    assert [(topic.name, topic.num_partitions, topic.replication_factor) for topic in beat.missing_topics] == [
        ("totals", 2, -1),
        ("words", 2, -1),
    ]
    assert [(config.name, config.value) for config in beat.missing_topics[0].configs] == [("cleanup.policy", "compact")]
    assert statuses(beat) == {StreamsGroupStatus.MISSING_INTERNAL_TOPICS: "Internal topics are missing: totals, words"}
    assert (sim.streams_group.state_name, thread.owned) == ("NotReady", frozenset())
    sim.threads["a"] = thread
    beat = sim.poll_thread(thread)
    assert (statuses(beat), beat.missing_topics) == ({}, [])
    assert sim.running_tasks() == {"a": "a0_0 a0_1 a1_0 a1_1"}
    assert sim.streams_group.state_name == "Stable"


def test_a_new_group_delays_its_first_assignment() -> None:
    sim = StreamsGroupSimulation(lines=2)
    sim.add_thread("a")
    sim.advance_ms(2_000)
    sim.add_thread("b")
    delayed = "Assignment delayed due to the configured initial rebalance delay."
    assert statuses(sim.poll_thread(sim.threads["a"])) == {StreamsGroupStatus.ASSIGNMENT_DELAYED: delayed}
    assert sim.streams_group.state_name == "Assigning"
    sim.advance_ms(1_000)
    sim.run_thread_rounds(1)
    assert sim.running_tasks() == {"a": "a0_0 a1_0", "b": "a0_1 a1_1"}


def test_tasks_move_to_a_new_member_only_after_they_are_revoked() -> None:
    sim = StreamsGroupSimulation(AT_ONCE, lines=2)
    first = sim.add_thread("a")
    sim.run_thread_rounds()
    second = sim.add_thread("b")
    sim.poll_thread(first, revoke=False)
    assert (first.assigned, second.owned) == (first.owned & first.assigned, frozenset())
    assert sim.streams_group.state_name == "Reconciling"
    sim.poll_thread(second)
    assert second.owned == frozenset(), "the first one still has it"
    sim.run_thread_rounds()
    assert sim.running_tasks() == {"a": "a0_0 a1_0", "b": "a0_1 a1_1"}
    assert first.epoch == second.epoch == sim.streams_group.epoch


def test_a_member_that_does_not_revoke_is_removed_after_its_rebalance_timeout() -> None:
    sim = StreamsGroupSimulation(AT_ONCE, lines=2)
    first = sim.add_thread("a", rebalance_timeout_ms=10_000)
    sim.run_thread_rounds()
    second = sim.add_thread("b")
    for _ in range(12):
        if "a" in sim.streams_group.members:
            sim.poll_thread(first, revoke=False)
        sim.poll_thread(second)
        sim.advance_ms(1_000)
    assert sim.streams_heartbeat_error("a", first.epoch) is ErrorCode.UNKNOWN_MEMBER_ID
    assert len(second.owned) == 4


def test_a_member_whose_session_expires_is_removed() -> None:
    sim = StreamsGroupSimulation(AT_ONCE, lines=1)
    sim.add_thread("a")
    sim.run_thread_rounds()
    sim.advance_ms(43_000)
    assert not sim.streams_group.is_empty
    sim.advance_ms(1_000)
    assert (sim.streams_group.is_empty, sim.streams_group.state_name) == (True, "Empty")


def test_standby_task_becomes_active_when_its_active_member_leaves() -> None:
    sim = StreamsGroupSimulation(STANDBYS, lines=2)
    sim.add_thread("a", "p")
    sim.add_thread("b", "p")
    sim.add_thread("c", "q")
    sim.run_thread_rounds()
    assert sim.running_tasks() == {"a": "a0_0 a1_0", "b": "a0_1 s1_1", "c": "a1_1 s1_0"}
    sim.streams_heartbeat("a", -1)
    del sim.threads["a"]
    sim.run_thread_rounds()
    assert sim.running_tasks() == {"b": "a0_0 a0_1 s1_0 s1_1", "c": "a1_0 a1_1"}


def test_missing_source_topics_are_reported_with_the_normal_heartbeat_interval() -> None:
    sim = StreamsGroupSimulation(AT_ONCE)
    beat = sim.poll_thread(sim.add_thread("a"))
    assert statuses(beat) == {StreamsGroupStatus.MISSING_SOURCE_TOPICS: "Source topics lines are missing."}
    assert beat.response.heartbeat_interval_ms == 5_000
    sim.set_partition_count("lines", 3)
    sim.run_thread_rounds()
    assert len(sim.threads["a"].owned) == 6


def test_internal_topic_with_wrong_partition_count_is_reported_in_status() -> None:
    sim = StreamsGroupSimulation(AT_ONCE, lines=2, totals=5)
    assert statuses(sim.poll_thread(sim.add_thread("a"))) == {
        StreamsGroupStatus.INCORRECTLY_PARTITIONED_TOPICS: "Existing topic totals has different number of partitions:"
        " expected 2, found 5"
    }


def test_changed_topology_is_rejected_and_older_topology_epoch_is_stale() -> None:
    sim = StreamsGroupSimulation(AT_ONCE, lines=1)
    newer = replace(WORD_COUNT, epoch=2)
    sim.add_thread("a", topology=newer)
    assert (
        sim.streams_heartbeat_error("b", 0, topology=replace(newer, subtopologies=[]), **NO_TASKS)
        is ErrorCode.INVALID_REQUEST
    )
    detail = "The member's topology epoch 0 is behind the group's topology epoch 2."
    assert statuses(sim.poll_thread(StreamsThread("b", "b")))[StreamsGroupStatus.STALE_TOPOLOGY] == detail


def test_a_shutdown_request_reaches_all_members() -> None:
    sim = StreamsGroupSimulation(AT_ONCE, lines=1)
    sim.add_thread("a")
    sim.add_thread("b")
    sim.run_thread_rounds()
    sim.poll_thread(sim.threads["a"], shutdown_application=True)
    detail = statuses(sim.poll_thread(sim.threads["b"]))[StreamsGroupStatus.SHUTDOWN_APPLICATION]
    assert detail.startswith("Streams group member a encountered a fatal error")
    sim.streams_heartbeat("a", -1)
    sim.streams_heartbeat("b", -1)
    assert statuses(sim.poll_thread(StreamsThread("c", "c"))) == {}


def test_members_with_endpoints_receive_the_endpoints_of_all_partitions() -> None:
    sim = StreamsGroupSimulation(AT_ONCE, lines=2)
    sim.add_thread("a", user_endpoint=Endpoint("host", 1))
    sim.add_thread("b", user_endpoint=Endpoint("host", 2))
    sim.run_thread_rounds()
    beat = sim.poll_thread(sim.threads["a"], endpoint_information_epoch=-1)
    by_endpoint = beat.response.partitions_by_user_endpoint
    assert by_endpoint is not None
    endpoints = {
        (entry.user_endpoint.port, part.topic, *part.partitions)
        for entry in by_endpoint
        for part in entry.active_partitions
    }
    assert endpoints == {(1, "lines", 0), (1, "words", 0), (2, "lines", 1), (2, "words", 1)}
    endpoint_epoch = beat.response.endpoint_information_epoch
    again = sim.poll_thread(sim.threads["a"], endpoint_information_epoch=endpoint_epoch)
    assert again.response.partitions_by_user_endpoint is None


def test_task_assignment_is_resent_after_a_lost_heartbeat_response() -> None:
    sim = StreamsGroupSimulation(AT_ONCE, lines=1)
    thread = sim.add_thread("a")
    lost = replace(thread)
    sim.poll_thread(lost)
    assert lost.owned
    sim.poll_thread(thread)
    assert thread.owned == lost.owned


def test_lost_task_assignment_is_resent_within_the_same_member_epoch() -> None:
    sim = StreamsGroupSimulation(AT_ONCE, lines=2)
    first = sim.add_thread("a")
    sim.run_thread_rounds()
    second = sim.add_thread("b")
    sim.poll_thread(first)
    sim.poll_thread(first)
    lost = replace(second)
    sim.poll_thread(lost)
    assert (lost.epoch, bool(lost.owned), second.owned) == (second.epoch, True, frozenset())
    sim.poll_thread(second)
    assert second.owned == lost.owned


def test_tasks_are_not_resent_to_a_member_that_has_received_them() -> None:
    sim = StreamsGroupSimulation(AT_ONCE, lines=1)
    thread = sim.add_thread("a")
    sim.poll_thread(thread)
    assert thread.owned
    assert sim.streams_heartbeat("a", thread.epoch, **NO_TASKS).response.active_tasks is None


@pytest.mark.parametrize(
    ("epoch", "fields", "code"),
    [
        (99, {}, ErrorCode.FENCED_MEMBER_EPOCH),
        (1, {}, ErrorCode.FENCED_MEMBER_EPOCH),
        (3, {**NO_TASKS, "active_tasks": [TaskIds("0", [7])]}, ErrorCode.INVALID_REQUEST),
        (3, {**NO_TASKS, "active_tasks": [TaskIds("9", [0])]}, ErrorCode.INVALID_REQUEST),
    ],
)
def test_invalid_heartbeats_are_rejected(epoch: int, fields: dict[str, object], code: ErrorCode) -> None:
    sim = StreamsGroupSimulation(AT_ONCE, lines=1)
    sim.add_thread("a")
    sim.run_thread_rounds()
    assert sim.threads["a"].epoch == 3
    assert sim.streams_heartbeat_error("a", epoch, **fields) is code


def test_streams_and_other_protocols_cannot_join_the_same_group() -> None:
    sim = StreamsGroupSimulation(AT_ONCE, lines=1, t=1)
    sim.add_client("c")
    assert sim.streams_heartbeat_error("a", 0, topology=WORD_COUNT, **NO_TASKS) is ErrorCode.GROUP_ID_NOT_FOUND
    assert sim.streams_heartbeat_error("a", 1) is ErrorCode.GROUP_ID_NOT_FOUND
    sim = StreamsGroupSimulation(AT_ONCE, lines=1, t=1)
    sim.add_thread("a")
    assert (
        sim.heartbeat_error("c", 0, subscribed_topic_names=["t"], topic_partitions=[]) is ErrorCode.GROUP_ID_NOT_FOUND
    )
    with pytest.raises(Rejected) as rejected:
        sim.join("d")
    assert rejected.value.code is ErrorCode.INCONSISTENT_GROUP_PROTOCOL
    sim.streams_heartbeat("a", -1)
    assert sim.join("d", "") is not None
    assert sim.shard.groups["g"].group_type == "classic"


def test_empty_classic_group_becomes_a_streams_group_and_keeps_offsets() -> None:
    sim = StreamsGroupSimulation(AT_ONCE, lines=1)
    assert sim.join("old", protocol_type="stream", version=3) is None
    sim.advance_ms(3_000)
    sim.leave((sim.response_of("old").member_id, None))
    topics = [OffsetCommitRequestTopic("lines", partitions=[OffsetCommitRequestPartition(0, 7)])]
    sim.apply(sim.shard.commit_offsets(OffsetCommitRequest("g", topics=topics), 9, sim.now))
    thread = sim.add_thread("a")
    sim.run_thread_rounds()
    assert sim.running_tasks() == {"a": "a0_0 a1_0"}
    sim.restart()
    request = OffsetFetchRequestGroup("g", "a", thread.epoch, None)
    (topic,) = sim.shard.fetch_offsets(request, require_stable=True).topics
    assert (topic.name, topic.partitions[0].committed_offset) == ("lines", 7)


def test_streams_group_keeps_its_tasks_after_a_coordinator_failover() -> None:
    sim = StreamsGroupSimulation(STANDBYS, lines=3)
    sim.add_thread("a")
    sim.add_thread("b")
    sim.run_thread_rounds()
    before, described = sim.running_tasks(), sim.shard.describe_streams_group("g")
    sim.restart()
    assert sim.shard.describe_streams_group("g") == described
    epoch = sim.streams_group.epoch
    sim.run_thread_rounds()
    assert (sim.running_tasks(), sim.streams_group.epoch) == (before, epoch)


def test_a_changed_rack_moves_no_tasks() -> None:
    sim = StreamsGroupSimulation(AT_ONCE, lines=1)
    thread = sim.add_thread("a")
    sim.run_thread_rounds()
    epoch = sim.streams_group.epoch
    sim.poll_thread(thread, rack_id="r2")
    assert (sim.streams_group.members["a"].rack_id, sim.streams_group.epoch) == ("r2", epoch)


def test_a_deleted_group_leaves_only_tombstones() -> None:
    sim = StreamsGroupSimulation(AT_ONCE, lines=1)
    sim.add_thread("a")
    sim.run_thread_rounds()
    assert sim.apply(sim.shard.delete_groups(["g"], sim.now))[0].error_code == ErrorCode.NON_EMPTY_GROUP
    sim.streams_heartbeat("a", -1)
    assert sim.apply(sim.shard.delete_groups(["g"], sim.now))[0].error_code == ErrorCode.NONE
    sim.restart()
    assert sim.shard.groups == {}


def test_members_commit_offsets_with_epochs_in_which_they_own_the_task() -> None:
    sim = StreamsGroupSimulation(AT_ONCE, lines=2)
    thread = sim.add_thread("a")
    sim.run_thread_rounds()
    since = thread.epoch
    sim.add_thread("b")
    sim.run_thread_rounds()
    assert sim.running_tasks()["a"] == "a0_0 a1_0"
    check = sim.streams_group.check_commit
    check("a", None, since, transactional=False, partitions=[("lines", 0), ("words", 0)])
    for partition, epoch in ((("lines", 1), since), (("lines", 0), since - 1), (("other", 0), since)):
        with pytest.raises(Rejected) as rejected:
            check("a", None, epoch, transactional=False, partitions=[partition])
        assert rejected.value.code is ErrorCode.STALE_MEMBER_EPOCH
    with pytest.raises(Rejected) as rejected:
        sim.shard.commit_offsets(OffsetCommitRequest("g", thread.epoch, "a"), 8, sim.now)
    assert rejected.value.code is ErrorCode.UNSUPPORTED_VERSION
    assert sim.shard.fetch_offsets(OffsetFetchRequestGroup("g", "a", thread.epoch), require_stable=True).topics == []


def test_changed_standby_replica_config_causes_a_new_assignment() -> None:
    sim = StreamsGroupSimulation(AT_ONCE, lines=1)
    sim.add_thread("a")
    sim.add_thread("b")
    sim.run_thread_rounds()
    sim.shard.configs_by_type["streams"] = lambda group_id: STANDBYS.streams
    sim.run_thread_rounds()
    assert sim.running_tasks() == {"a": "a0_0 s1_0", "b": "a1_0"}
