"""Classic groups: how members join, rebalance, leave and return."""

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.join_group import JoinGroupResponse, JoinGroupResponseMember
from kcli_protocol.messages.sync_group import SyncGroupResponse
from kcli_server.groups.group_configs import GroupConfig
from tests.unit.server.groups.classic_group_simulation import RANGE, ClassicGroupSimulation

QUICK = GroupConfig(initial_rebalance_delay_ms=0)
TWO = (("range", b"r"), ("sticky", b"s"))
STICKY_FIRST = (("sticky", b"s"), ("range", b"r"))


def state(sim: ClassicGroupSimulation) -> str:
    return sim.shard.describe_classic_group("g", 5).group_state


def code(response: JoinGroupResponse | SyncGroupResponse | None) -> ErrorCode:
    assert response is not None
    return ErrorCode(response.error_code)


def sync_code(sim: ClassicGroupSimulation, member_id: str, generation: int, **fields: str) -> ErrorCode:
    with pytest.raises(Rejected) as caught:
        sim.sync("x", member_id, generation, None, **fields)
    return caught.value.code


# the first rebalance


def test_a_new_group_waits_for_more_members_and_the_first_one_leads() -> None:
    """KIP-134: every new member extends the wait, up to the rebalance timeout."""
    sim = ClassicGroupSimulation()
    a = sim.join_new_member("a")
    sim.advance_ms(2_000)
    b = sim.join_new_member("b")
    sim.advance_ms(1_000)
    assert (state(sim), sim.response_of("a")) == ("PreparingRebalance", None)
    sim.advance_ms(2_999)
    assert sim.response_of("a") is None
    sim.advance_ms(1)
    members = [JoinGroupResponseMember(a, None, RANGE[0][1]), JoinGroupResponseMember(b, None, RANGE[0][1])]
    assert sim.response_of("a") == JoinGroupResponse(0, 0, 1, "consumer", "range", a, False, a, members)
    assert sim.response_of("b") == JoinGroupResponse(0, 0, 1, "consumer", "range", a, False, b, ())
    assert state(sim) == "CompletingRebalance"


def test_member_id_required_response_extends_the_initial_rebalance_delay() -> None:
    """The client will soon join with that member id. If it does not, the other members wait only one more delay."""
    sim = ClassicGroupSimulation()
    sim.join_new_member("a")
    assert code(sim.join("b", "")) is ErrorCode.MEMBER_ID_REQUIRED
    sim.advance_ms(5_999)
    assert sim.response_of("a") is None
    sim.advance_ms(1)
    assert sim.response_of("a").generation_id == 1


def test_member_can_join_after_the_first_left_during_the_initial_delay() -> None:
    sim = ClassicGroupSimulation()
    a = sim.join_new_member("a")
    assert sim.leave((a, None)) == [ErrorCode.NONE]
    assert code(sim.join("other", protocol_type="connect")) is ErrorCode.INCONSISTENT_GROUP_PROTOCOL
    assert code(sim.join("none", protocols=())) is ErrorCode.INCONSISTENT_GROUP_PROTOCOL
    b = sim.join_new_member("b")
    sim.advance_ms(6_000)
    assert (sim.response_of("b").leader, sim.response_of("b").generation_id) == (b, 1)


def test_initial_rebalance_delay_is_capped_by_the_rebalance_timeout() -> None:
    sim = ClassicGroupSimulation()
    sim.join_new_member("m0", rebalance_ms=7_000)
    for number in range(1, 8):
        sim.advance_ms(999)
        sim.join_new_member(f"m{number}", rebalance_ms=7_000)
    assert sim.response_of("m0") is None
    sim.advance_ms(7)
    assert sim.response_of("m0").generation_id == 1


def test_sync_group_persists_and_delivers_the_leaders_assignment() -> None:
    sim = ClassicGroupSimulation(QUICK)
    a, b = sim.join_new_member("a"), sim.join_new_member("b")
    sim.advance_ms(1)
    assert sim.sync("b syncs", b, 1) is None
    assert state(sim) == "CompletingRebalance"
    assert sim.sync("a syncs", a, 1, {a: b"1", b: b"2"}) == SyncGroupResponse(0, 0, "consumer", "range", b"1")
    assert sim.response_of("b syncs") == SyncGroupResponse(0, 0, "consumer", "range", b"2")
    assert state(sim) == "Stable"
    sim.restart()
    assert state(sim) == "Stable"
    assert sim.sync("b again", b, 1) == SyncGroupResponse(0, 0, "consumer", "range", b"2")
    assert sim.heartbeat(a, 1) is ErrorCode.NONE


def test_no_member_receives_an_assignment_that_was_not_stored() -> None:
    sim = ClassicGroupSimulation(QUICK)
    a, b = sim.join_new_member("a"), sim.join_new_member("b")
    sim.advance_ms(1)
    sim.sync("b syncs", b, 1)
    sim.append_error = Rejected(ErrorCode.COORDINATOR_NOT_AVAILABLE)
    assert sync_code(sim, a, 1) is ErrorCode.COORDINATOR_NOT_AVAILABLE
    assert str(sim.response_of("b syncs")) == "COORDINATOR_NOT_AVAILABLE"
    assert state(sim) == "CompletingRebalance"
    assert code(sim.join("a comes again", a)) is ErrorCode.NONE
    assert sim.sync("a syncs", a, 1, {a: b"1", b: b"2"}).assignment == b"1"


def test_members_vote_for_a_protocol_that_all_of_them_support() -> None:
    sim = ClassicGroupSimulation(QUICK)
    sim.join_new_member("a", protocols=TWO)
    sim.join_new_member("b", protocols=STICKY_FIRST)
    sim.join_new_member("c", protocols=(("roundrobin", b""), *STICKY_FIRST))
    rejected = sim.join("d", protocols=(("roundrobin", b""),), version=3)
    assert code(rejected) is ErrorCode.INCONSISTENT_GROUP_PROTOCOL
    assert code(sim.join("e", protocols=TWO, protocol_type="connect")) is ErrorCode.INCONSISTENT_GROUP_PROTOCOL
    sim.advance_ms(1)
    assert sim.response_of("a").protocol_name == "sticky"


@pytest.mark.parametrize(("protocol_type", "protocols"), [("", RANGE), ("consumer", ())])
def test_joining_requires_a_protocol_type_and_a_protocol(
    protocol_type: str, protocols: tuple[tuple[str, bytes], ...]
) -> None:
    sim = ClassicGroupSimulation()
    response = sim.join("a", protocol_type=protocol_type, protocols=protocols)
    assert code(response) is ErrorCode.INCONSISTENT_GROUP_PROTOCOL


# members that join later


def test_a_new_member_starts_a_rebalance_and_heartbeats_report_it() -> None:
    sim = ClassicGroupSimulation(QUICK)
    a, b = sim.start_stable_group("a", "b")
    c = sim.join_new_member("c")
    assert (sim.heartbeat(a, 1), sim.heartbeat(b, 1)) == (ErrorCode.REBALANCE_IN_PROGRESS,) * 2
    assert sim.join("a", a) is None
    assert sync_code(sim, b, 1) is ErrorCode.REBALANCE_IN_PROGRESS
    assert sim.response_of("a") is None
    assert sim.join("b", b) is None
    assert [sim.response_of(name).generation_id for name in "abc"] == [2, 2, 2]
    assert [len(sim.response_of(name).members) for name in "abc"] == [3, 0, 0]
    assert sim.response_of("c").member_id == c


def test_a_member_that_does_not_rejoin_in_time_is_removed() -> None:
    sim = ClassicGroupSimulation(QUICK)
    a, b = sim.start_stable_group("a", "b")
    sim.join_new_member("c", session_ms=100_000)
    assert sim.join("b", b, session_ms=100_000) is None
    for _ in range(11):
        sim.advance_ms(5_000)
        assert sim.heartbeat(a, 1) is ErrorCode.REBALANCE_IN_PROGRESS
    sim.advance_ms(5_000)
    assert sim.response_of("b").leader == b, "the leader stayed away, so another one leads"
    assert sim.heartbeat(a, 1) is ErrorCode.UNKNOWN_MEMBER_ID


def test_a_member_whose_session_expires_is_removed_and_its_partitions_move() -> None:
    sim = ClassicGroupSimulation(QUICK)
    a, b = sim.start_stable_group("a", "b")
    sim.advance_ms(6_000)
    assert sim.heartbeat(a, 1) is ErrorCode.NONE
    sim.advance_ms(3_999)
    assert state(sim) == "Stable"
    sim.advance_ms(1)
    assert sim.heartbeat(a, 1) is ErrorCode.REBALANCE_IN_PROGRESS
    assert sim.heartbeat(b, 1) is ErrorCode.UNKNOWN_MEMBER_ID
    assert sim.join("a", a) is None or sim.response_of("a") is not None
    assert [member.member_id for member in sim.response_of("a").members] == [a]


def test_a_member_that_joined_but_never_syncs_is_removed() -> None:
    sim = ClassicGroupSimulation(QUICK)
    a, b = sim.join_new_member("a", session_ms=300_000), sim.join_new_member("b", session_ms=300_000)
    sim.advance_ms(1)
    sim.sync("a syncs", a, 1, {a: b"all"})
    sim.advance_ms(60_000)
    assert sim.heartbeat(b, 1) is ErrorCode.UNKNOWN_MEMBER_ID
    assert sim.heartbeat(a, 1) is ErrorCode.REBALANCE_IN_PROGRESS


def test_session_does_not_expire_while_sync_group_is_pending() -> None:
    sim = ClassicGroupSimulation(QUICK)
    a, b = sim.join_new_member("a"), sim.join_new_member("b")
    sim.advance_ms(1)
    sim.sync("b syncs", b, 1)
    for _ in range(3):
        sim.advance_ms(9_000)
        assert sim.heartbeat(a, 1) is ErrorCode.NONE
    sim.sync("a syncs", a, 1, {a: b"1", b: b"2"})
    assert sim.response_of("b syncs").assignment == b"2"
    assert sim.heartbeat(b, 1) is ErrorCode.NONE


def test_a_follower_that_rejoins_unchanged_gets_the_current_generation() -> None:
    sim = ClassicGroupSimulation(QUICK)
    a, b = sim.start_stable_group("a", "b")
    assert sim.join("b", b) == JoinGroupResponse(0, 0, 1, "consumer", "range", a, False, b, ())
    assert state(sim) == "Stable"
    assert sim.join("b", b, protocols=(("range", b"other topics"),)) is None
    assert state(sim) == "PreparingRebalance"


def test_a_leader_that_rejoins_starts_a_rebalance() -> None:
    sim = ClassicGroupSimulation(QUICK)
    a, _ = sim.start_stable_group("a", "b")
    assert sim.join("a", a) is None
    assert state(sim) == "PreparingRebalance"


# members that leave


def test_a_leave_request_for_several_members_has_a_result_for_each() -> None:
    sim = ClassicGroupSimulation(QUICK)
    a, b = sim.start_stable_group("a", "b")
    pending = sim.join("c")
    assert pending is not None
    assert sim.leave((b, None), ("nobody", None), (pending.member_id, None), ("", "no such instance")) == [
        ErrorCode.NONE,
        ErrorCode.UNKNOWN_MEMBER_ID,
        ErrorCode.NONE,
        ErrorCode.UNKNOWN_MEMBER_ID,
    ]
    assert sim.heartbeat(a, 1) is ErrorCode.REBALANCE_IN_PROGRESS
    sim.leave((a, None))
    assert state(sim) == "Empty"
    sim.restart()
    assert state(sim) == "Empty"
    assert sim.leave((a, None), group="other") == [ErrorCode.UNKNOWN_MEMBER_ID]


def test_an_empty_group_keeps_its_generation_number() -> None:
    sim = ClassicGroupSimulation(QUICK)
    (a,) = sim.start_stable_group("a")
    sim.leave((a, None))
    sim.restart()
    sim.start_stable_group("b")
    assert sim.response_of("b").generation_id == 3


# limits and errors


def test_member_id_not_issued_by_the_coordinator_gets_unknown_member_id() -> None:
    sim = ClassicGroupSimulation()
    assert code(sim.join("a", "made up")) is ErrorCode.UNKNOWN_MEMBER_ID
    sim.join_new_member("b")
    assert code(sim.join("a", "made up")) is ErrorCode.UNKNOWN_MEMBER_ID
    assert sim.heartbeat("made up", 1) is ErrorCode.UNKNOWN_MEMBER_ID
    assert sync_code(sim, "made up", 1) is ErrorCode.UNKNOWN_MEMBER_ID


def test_join_group_v3_succeeds_without_a_member_id() -> None:
    sim = ClassicGroupSimulation(QUICK)
    assert sim.join("a", version=3) is None
    sim.advance_ms(1)
    assert sim.response_of("a").member_id == "c-1"


def test_after_a_failover_a_follower_starts_a_rebalance_only_with_changed_metadata() -> None:
    sim = ClassicGroupSimulation()
    _, follower = sim.start_stable_group("a", "b")
    sim.restart()
    assert (code(sim.join("b", follower)), state(sim)) == (ErrorCode.NONE, "Stable")
    assert (sim.join("b", follower, protocols=TWO), state(sim)) == (None, "PreparingRebalance")


def test_an_unused_member_id_delays_a_rebalance_only_until_its_session_expires() -> None:
    sim = ClassicGroupSimulation(QUICK)
    (a,) = sim.start_stable_group("a")
    sim.join("b")
    assert sim.join("again", a) is None
    sim.advance_ms(9_999)
    assert sim.response_of("again") is None
    sim.advance_ms(1)
    assert sim.response_of("again").generation_id == 2


def test_heartbeat_and_sync_group_reject_a_wrong_generation_or_protocol() -> None:
    sim = ClassicGroupSimulation(QUICK)
    (a,) = sim.start_stable_group("a")
    assert sim.heartbeat(a, 2) is ErrorCode.ILLEGAL_GENERATION
    assert sync_code(sim, a, 2) is ErrorCode.ILLEGAL_GENERATION
    assert sync_code(sim, a, 1, protocol_type="connect") is ErrorCode.INCONSISTENT_GROUP_PROTOCOL
    assert sync_code(sim, a, 1, protocol_name="sticky") is ErrorCode.INCONSISTENT_GROUP_PROTOCOL
    assert sim.sync("a", a, 1, protocol_type="consumer", protocol_name="range").assignment == b"a"


def test_the_maximum_group_size_is_enforced() -> None:
    sim = ClassicGroupSimulation(GroupConfig(initial_rebalance_delay_ms=0, max_size=2))
    a, _ = sim.start_stable_group("a", "b")
    assert code(sim.join("c")) is ErrorCode.GROUP_MAX_SIZE_REACHED
    assert sim.heartbeat(a, 1) is ErrorCode.NONE


def test_a_group_shrinks_to_a_lowered_size_limit() -> None:
    sim = ClassicGroupSimulation(QUICK)
    ids = sim.start_stable_group("a", "b", "c")
    sim.configs = GroupConfig(initial_rebalance_delay_ms=0, max_size=2)
    sim.restart()
    assert state(sim) == "PreparingRebalance"
    assert [sim.join(name, id_) is None for name, id_ in zip("abc", ids, strict=True)] == [True, True, False]
    assert sim.response_of("a").generation_id == 2


# static members


def test_a_static_member_returns_without_a_rebalance() -> None:
    """KIP-345; KIP-814: the JoinGroup response makes a returning leader skip the assignment."""
    sim = ClassicGroupSimulation(QUICK)
    assert sim.join("a", instance="i") is None
    b = sim.join_new_member("b")
    sim.advance_ms(1)
    old = sim.response_of("a").member_id
    sim.sync("b syncs", b, 1)
    sim.sync("a syncs", old, 1, {old: b"1", b: b"2"}, group_instance_id="i")
    back = sim.join("a", instance="i")
    assert back is not None
    assert (back.generation_id, back.skip_assignment, back.leader) == (1, True, back.member_id)
    assert len(back.members) == 2
    assert state(sim) == "Stable"
    assert sim.heartbeat(old, 1, "i") is ErrorCode.FENCED_INSTANCE_ID
    assert sim.heartbeat(old, 1) is ErrorCode.UNKNOWN_MEMBER_ID
    sim.restart()
    assert sim.sync("a", back.member_id, 1, group_instance_id="i").assignment == b"1"
    older = sim.join("a", instance="i", version=8)
    assert older is not None
    assert (older.leader, older.members, older.skip_assignment) == (back.member_id, (), False)


def test_a_static_member_can_be_replaced_during_a_rebalance() -> None:
    sim = ClassicGroupSimulation()
    assert sim.join("a", instance="i") is None
    assert sim.join("b", instance="i") is None
    assert code(sim.response_of("a")) is ErrorCode.FENCED_INSTANCE_ID
    sim.advance_ms(3_000)
    assert sim.response_of("b").generation_id == 1


def test_a_static_member_that_restarts_during_its_first_join_outlasts_its_session_timeout() -> None:
    sim = ClassicGroupSimulation(QUICK)
    (slow,) = sim.start_stable_group("slow", session_ms=50_000)
    sim.join("first process", instance="i", session_ms=6_000)
    sim.join("second process", instance="i", session_ms=6_000)
    sim.advance_ms(9_000)
    sim.join("slow", slow)
    response = sim.response_of("second process")
    assert (code(response), response.generation_id) == (ErrorCode.NONE, 2)
    sim.advance_ms(6_000)  # its session began with that response
    assert sim.heartbeat(response.member_id, 2, "i") is ErrorCode.UNKNOWN_MEMBER_ID


def test_a_rebalance_keeps_absent_static_members() -> None:
    sim = ClassicGroupSimulation(QUICK)
    sim.join("a", instance="i", session_ms=300_000)
    b = sim.join_new_member("b")
    sim.advance_ms(1)
    a = sim.response_of("a").member_id
    sim.sync("b syncs", b, 1)
    sim.sync("a syncs", a, 1, {}, group_instance_id="i")
    assert sim.join("b", b, protocols=(("range", b"other"),)) is None
    sim.advance_ms(60_000)
    assert {member.member_id for member in sim.response_of("b").members} == {a, b}


def test_a_static_member_is_removed_by_its_instance_id() -> None:
    sim = ClassicGroupSimulation(QUICK)
    sim.join("a", instance="i")
    sim.advance_ms(1)
    assert sim.leave(("", "i")) == [ErrorCode.NONE]
    assert state(sim) == "Empty"


def test_the_member_id_of_a_static_member_must_match_its_instance_id() -> None:
    sim = ClassicGroupSimulation(QUICK)
    sim.join("a", instance="i")
    sim.advance_ms(1)
    response = sim.join("b", "another", instance="i")
    assert response is not None
    assert (code(response), response.protocol_name) == (ErrorCode.FENCED_INSTANCE_ID, None)
    assert code(sim.join("b", "another", instance="unknown")) is ErrorCode.UNKNOWN_MEMBER_ID
