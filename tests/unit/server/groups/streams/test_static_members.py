"""Static members of streams groups keep their tasks while they restart."""

from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.streams_group_heartbeat import Endpoint
from kcli_server.groups.group_configs import GroupConfig, StreamsConfig
from tests.unit.server.groups.streams.streams_group_simulation import WORD_COUNT, StreamsGroupSimulation, task_fields

AT_ONCE = GroupConfig(streams=StreamsConfig(initial_delay_ms=0, assignment_ms=0, max_size=2))
JOIN = {"topology": WORD_COUNT, "rebalance_timeout_ms": 60_000, **task_fields(frozenset())}


def group_of_two() -> StreamsGroupSimulation:
    """Return a full streams group with static member a (instance id `host-1`) and dynamic member b."""
    sim = StreamsGroupSimulation(AT_ONCE, lines=2)
    sim.add_thread("a", "p", instance_id="host-1", user_endpoint=Endpoint("old", 80))
    sim.add_thread("b", "q")
    sim.run_thread_rounds()
    assert sim.running_tasks() == {"a": "a0_0 a1_0", "b": "a0_1 a1_1"}
    return sim


def stop_static_member(sim: StreamsGroupSimulation) -> None:
    assert sim.streams_heartbeat("a", -2, instance_id="host-1").response.member_epoch == -2
    del sim.threads["a"]


def test_restarted_static_member_gets_its_tasks_without_a_rebalance() -> None:
    sim = group_of_two()
    epoch = sim.streams_group.epoch
    stop_static_member(sim)
    sim.run_thread_rounds()
    sim.restart()
    sim.add_thread("c", "p", instance_id="host-1")
    assert sim.running_tasks() == {"b": "a0_1 a1_1", "c": "a0_0 a1_0"}
    assert (sim.streams_group.epoch, sim.streams_group.state_name) == (epoch, "Stable")
    members = sim.streams_group.describe().members
    assert {member.member_id: member.instance_id for member in members} == {"b": None, "c": "host-1"}


def test_other_members_get_the_new_endpoint_of_a_restarted_static_member() -> None:
    sim = group_of_two()
    known_epoch = sim.streams_group.endpoint_epoch
    stop_static_member(sim)
    sim.add_thread("c", "p", instance_id="host-1", user_endpoint=Endpoint("new", 80))
    response = sim.poll_thread(sim.threads["b"], endpoint_information_epoch=known_epoch).response
    assert [entry.user_endpoint.host for entry in response.partitions_by_user_endpoint or ()] == ["new"]


def test_tasks_move_when_a_stopped_static_members_session_expires() -> None:
    sim = group_of_two()
    stop_static_member(sim)
    sim.run_thread_rounds(50)
    assert sim.running_tasks() == {"b": "a0_0 a0_1 a1_0 a1_1"}
    assert sim.streams_group.static_members == {}


def test_instance_id_can_belong_to_only_one_streams_member() -> None:
    sim = group_of_two()
    assert sim.streams_heartbeat_error("c", 0, instance_id="host-1", **JOIN) is ErrorCode.UNRELEASED_INSTANCE_ID
    assert sim.streams_heartbeat_error("b", 1, instance_id="host-2") is ErrorCode.UNKNOWN_MEMBER_ID
    stop_static_member(sim)
    successor = sim.add_thread("c", "p", instance_id="host-1")
    assert sim.streams_heartbeat_error("a", successor.epoch, instance_id="host-1") is ErrorCode.FENCED_INSTANCE_ID
