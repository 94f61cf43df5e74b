"""Changes of the voter set. Source: KIP-853."""

from dataclasses import replace

import pytest

from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import UNASSIGNED_DIR, NodeId, RaftEpoch, uuid_text
from kcli_protocol.records import control
from kcli_server.raft.effects import AppendControl, Effect, Respond
from kcli_server.raft.events import Flushed, RequestFailed, RequestReceived, Resign, ResponseReceived, Ticked, Upgrade
from kcli_server.raft.raft_node import RaftNode
from kcli_server.raft.rpc import (
    AddVoterRequest,
    ChangeVotersResponse,
    FetchRequest,
    RemoveVoterRequest,
    Request,
    SupportRequest,
    SupportResponse,
    UpdateVoterRequest,
)
from kcli_server.raft.voters import Endpoint, ReplicaKey, VoterHistory, VoterSet
from tests.unit.server.raft.nodes import (
    ELECTION_MS,
    NONE,
    elected,
    fetch,
    key,
    lead,
    log_of,
    of,
    peer,
    sent,
    started,
    state,
    voter,
)

NOW = ELECTION_MS
TIMEOUT_MS = 5000
ADD_4 = AddVoterRequest(voter(4), TIMEOUT_MS)


def leader(voters: int = 3, *, committed: bool = True, kraft_version: int = 1) -> RaftNode:
    """Return node 1 as leader, by default with its epoch's first records committed."""
    raft = elected(voters, kraft_version=kraft_version)
    if committed and voters > 1:
        for node in range(2, voters // 2 + 2):
            holds(raft, node)
    return raft


def holds(raft: RaftNode, node: int, now_ms: int = NOW, offset: int | None = None) -> tuple[Effect, ...]:
    """Let a node fetch from the end of the leader's log, or from `offset`."""
    end = raft.log.end_offset if offset is None else offset
    return raft.step(RequestReceived(("fetch", node), fetch(raft, node, end, raft.epoch)), now_ms)


def responses(effects: tuple[Effect, ...]) -> list[ChangeVotersResponse]:
    return [respond.response for respond in of(effects, Respond) if isinstance(respond.response, ChangeVotersResponse)]


def codes(raft: RaftNode, request: Request, now_ms: int = NOW) -> list[ErrorCode]:
    return [response.error for response in responses(raft.step(RequestReceived("change", request), now_ms))]


def supports(raft: RaftNode, min_version: int = 0, max_version: int = 1, error: ErrorCode = NONE) -> tuple[Effect, ...]:
    return raft.step(
        ResponseReceived(peer(4), SupportRequest(key(4)), SupportResponse(error, min_version, max_version)), NOW
    )


def test_a_voter_is_added_once_it_has_caught_up() -> None:
    raft = leader()
    effects = raft.step(RequestReceived("add", ADD_4), NOW)
    assert sent(effects, SupportRequest) == [SupportRequest(key(4))]
    assert supports(raft) == ()
    assert of(holds(raft, 4, offset=0), AppendControl) == []
    (append,) = of(holds(raft, 4), AppendControl)
    assert append.controls == (raft.voters.record(),)
    assert sorted(raft.voters.ids) == [1, 2, 3, 4]
    raft.step(Flushed(raft.log.end_offset), NOW)
    assert responses(holds(raft, 2)) == []  # two of four are not a majority
    assert [response.error for response in responses(holds(raft, 4))] == [NONE]


def test_add_voter_without_ack_when_committed_responds_at_the_append() -> None:
    raft = leader()
    raft.step(RequestReceived("add", replace(ADD_4, ack_when_committed=False)), NOW)
    supports(raft)
    assert [response.error for response in responses(holds(raft, 4))] == [NONE]
    assert codes(raft, RemoveVoterRequest(key(3))) == [ErrorCode.REQUEST_TIMED_OUT]


def test_a_voter_that_does_not_catch_up_is_not_added() -> None:
    raft = leader()
    raft.step(RequestReceived("add", ADD_4), NOW)
    supports(raft)
    holds(raft, 4, offset=0)
    for node in (2, 3):
        holds(raft, node, NOW + TIMEOUT_MS // 2)
    assert [a.error for a in responses(raft.step(Ticked(), NOW + TIMEOUT_MS))] == [ErrorCode.REQUEST_TIMED_OUT]
    assert sorted(raft.voters.ids) == [1, 2, 3]


@pytest.mark.parametrize(
    ("least", "most", "error", "expected"),
    [
        (2, 3, NONE, ErrorCode.INVALID_REQUEST),
        (0, 0, NONE, ErrorCode.INVALID_REQUEST),
        (0, 1, ErrorCode.UNKNOWN_SERVER_ERROR, ErrorCode.REQUEST_TIMED_OUT),
    ],
)
def test_a_voter_that_does_not_support_the_kraft_version_is_not_added(
    least: int, most: int, error: ErrorCode, expected: ErrorCode
) -> None:
    raft = leader()
    raft.step(RequestReceived("add", ADD_4), NOW)
    assert [response.error for response in responses(supports(raft, least, most, error))] == [expected]


def test_an_unreachable_voter_is_not_added() -> None:
    raft = leader()
    raft.step(RequestReceived("add", ADD_4), NOW)
    effects = raft.step(RequestFailed(peer(4), SupportRequest(key(4))), NOW)
    assert [response.error for response in responses(effects)] == [ErrorCode.REQUEST_TIMED_OUT]


@pytest.mark.parametrize(
    ("request_", "expected"),
    [
        (AddVoterRequest(voter(3), TIMEOUT_MS), ErrorCode.DUPLICATE_VOTER),
        (AddVoterRequest(replace(voter(3), key=key(3)._replace(directory_id=key(9).directory_id)), TIMEOUT_MS),
        ErrorCode.DUPLICATE_VOTER), (AddVoterRequest(replace(voter(4), endpoints=()), TIMEOUT_MS),
        ErrorCode.INVALID_REQUEST), (AddVoterRequest(replace(voter(4),
        key=key(4)._replace(directory_id=UNASSIGNED_DIR)), TIMEOUT_MS), ErrorCode.INVALID_REQUEST),
        (RemoveVoterRequest(key(4)), ErrorCode.VOTER_NOT_FOUND),
        (RemoveVoterRequest(key(3)._replace(directory_id=key(9).directory_id)), ErrorCode.VOTER_NOT_FOUND),
        (UpdateVoterRequest(RaftEpoch(1), voter(4)), ErrorCode.VOTER_NOT_FOUND), (UpdateVoterRequest(RaftEpoch(0),
        voter(2)), ErrorCode.FENCED_LEADER_EPOCH), (UpdateVoterRequest(RaftEpoch(1), replace(voter(2),
        max_kraft_version=0)), ErrorCode.INVALID_REQUEST), (UpdateVoterRequest(RaftEpoch(1), replace(voter(2),
        endpoints=())), ErrorCode.INVALID_REQUEST),
    ],
)  # fmt: skip
def test_impossible_voter_changes_are_rejected(request_: Request, expected: ErrorCode) -> None:
    raft = leader()
    before = raft.voters
    assert codes(raft, request_) == [expected]
    assert raft.voters == before


CHANGES = [ADD_4, RemoveVoterRequest(key(3)), UpdateVoterRequest(RaftEpoch(1), voter(2))]


@pytest.mark.parametrize("request_", CHANGES, ids=lambda request: type(request).__name__)
def test_voter_changes_time_out_until_the_leaders_epoch_is_committed(request_: Request) -> None:
    """A leader of an older epoch may have made another change; this is Raft's 2015 fix for single-server changes."""
    assert codes(leader(committed=False), request_) == [ErrorCode.REQUEST_TIMED_OUT]


@pytest.mark.parametrize("request_", CHANGES, ids=lambda request: type(request).__name__)
def test_a_voter_change_times_out_while_another_is_in_progress(request_: Request) -> None:
    raft = leader()
    raft.step(RequestReceived("first", ADD_4), NOW)
    assert codes(raft, request_) == [ErrorCode.REQUEST_TIMED_OUT]


@pytest.mark.parametrize("request_", CHANGES[:2], ids=lambda request: type(request).__name__)
def test_adding_or_removing_static_voters_gives_unsupported_version(request_: Request) -> None:
    assert codes(leader(kraft_version=0), request_) == [ErrorCode.UNSUPPORTED_VERSION]


@pytest.mark.parametrize("request_", CHANGES[:2], ids=lambda request: type(request).__name__)
def test_only_a_leader_changes_voters(request_: Request) -> None:
    raft = started(persisted=state(3, leader=2), kraft_version=1)
    assert codes(raft, request_) == [ErrorCode.NOT_LEADER_OR_FOLLOWER]


def test_remove_voter_completes_once_the_remaining_voters_have_replicated_the_change() -> None:
    raft = leader()
    effects = raft.step(RequestReceived("remove", RemoveVoterRequest(key(3))), NOW)
    assert responses(effects) == []
    assert sorted(raft.voters.ids) == [1, 2]
    raft.step(Flushed(raft.log.end_offset), NOW)
    holds(raft, 3)
    assert raft.high_watermark < raft.log.end_offset
    assert [response.error for response in responses(holds(raft, 2))] == [NONE]


def test_the_last_voter_cannot_be_removed() -> None:
    assert codes(leader(1), RemoveVoterRequest(key(1))) == [ErrorCode.INVALID_REQUEST]


def test_a_leader_that_removes_itself_leads_until_the_commit() -> None:
    raft = leader()
    raft.step(RequestReceived("remove", RemoveVoterRequest(key(1))), NOW)
    raft.step(Flushed(raft.log.end_offset), NOW)
    holds(raft, 2)
    assert (raft.is_leader, raft.high_watermark < raft.log.end_offset) == (True, True)
    effects = holds(raft, 3)
    assert [response.error for response in responses(effects)] == [NONE]
    assert raft.role == "resigned"


def test_a_voter_change_that_is_not_committed_in_time_times_out() -> None:
    raft = leader()
    raft.step(RequestReceived("remove", RemoveVoterRequest(key(3))), NOW)
    assert [a.error for a in responses(raft.step(Ticked(), NOW + 2000))] == [ErrorCode.REQUEST_TIMED_OUT]


def test_a_resigning_leader_rejects_a_pending_voter_change() -> None:
    raft = leader()
    raft.step(RequestReceived("remove", RemoveVoterRequest(key(3))), NOW)
    assert [a.error for a in responses(raft.step(Resign(), NOW))] == [ErrorCode.NOT_LEADER_OR_FOLLOWER]


def test_update_voter_is_written_to_the_log_in_a_dynamic_quorum() -> None:
    raft = leader()
    moved = replace(voter(2), endpoints=(Endpoint("CONTROLLER", "elsewhere", 1),))
    effects = raft.step(RequestReceived("update", UpdateVoterRequest(raft.epoch, moved)), NOW)
    (append,) = of(effects, AppendControl)
    assert isinstance(append.controls[0], control.Voters)
    assert [response.error for response in responses(effects)] == [NONE]
    assert raft.voters.get(key(2).id) == moved


def test_update_voter_is_only_kept_in_memory_in_a_static_quorum() -> None:
    raft = leader(kraft_version=0)
    moved = replace(voter(2), endpoints=(Endpoint("CONTROLLER", "elsewhere", 1),))
    effects = raft.step(RequestReceived("update", UpdateVoterRequest(raft.epoch, moved)), NOW)
    assert (of(effects, AppendControl), [response.error for response in responses(effects)]) == ([], [NONE])
    assert raft.voters.get(key(2).id) == moved


def test_a_removed_voter_becomes_an_observer() -> None:
    raft = leader()
    raft.step(RequestReceived("remove", RemoveVoterRequest(key(3))), NOW)
    raft.step(RequestReceived("f", FetchRequest(raft.epoch, key(3), 1, raft.epoch)), NOW)
    response = raft.describe(NOW)
    assert response is not None
    assert ([replica.id for replica in response.voters], [replica.id for replica in response.observers]) == (
        [1, 2],
        [3],
    )


def send_voter_updates(raft: RaftNode, *nodes: int) -> None:
    for node in nodes:
        assert codes(raft, UpdateVoterRequest(raft.epoch, voter(node))) == [NONE]


def configured() -> RaftNode:
    """Return node 1 as leader of three static voters that are identified by their ids alone."""
    history = VoterHistory(VoterSet(replace(voter(n), key=ReplicaKey(NodeId(n))) for n in (1, 2, 3)))
    raft = RaftNode(key(1), state(0), log_of(), history, jitter=lambda stop: 0, endpoints=voter(1).endpoints)
    lead(raft)
    holds(raft, 2)
    return raft


def test_upgrade_to_kraft_version_1_requires_every_voter_to_report_its_directory_id() -> None:
    raft = configured()
    rejection = "Invalid upgrade of kraft.version to 1 because not all of the voters support it"
    assert raft.upgrade_rejection(1) == rejection
    send_voter_updates(raft, 2)
    assert raft.upgrade_rejection(1) == rejection
    send_voter_updates(raft, 3)
    assert raft.upgrade_rejection(1) is None
    (append,) = of(raft.step(Upgrade(1), NOW), AppendControl)
    assert append.controls == (control.KRaftVersion(1), VoterSet(map(voter, (1, 2, 3))).record())
    assert (raft.history.kraft_version, raft.voters) == (1, VoterSet(map(voter, (1, 2, 3))))


def test_voter_of_a_static_quorum_stays_a_voter_with_a_new_directory_id() -> None:
    raft = configured()
    send_voter_updates(raft, 2)
    assert key(2)._replace(directory_id=key(9).directory_id) in raft.voters


def test_kraft_version_upgrade_is_rejected_after_the_leader_resigns() -> None:
    raft = configured()
    send_voter_updates(raft, 2, 3)
    raft.step(Resign(), NOW)
    assert raft.upgrade_rejection(1) == "Upgrade kraft version failed because the replica is not the current leader"


def test_kraft_version_is_not_raised_during_a_voter_change() -> None:
    raft = leader()
    raft.step(RequestReceived("remove", RemoveVoterRequest(key(3))), NOW)
    assert raft.upgrade_rejection(2) == "Invalid concurrent upgrade of kraft.version from version 1 to 2"


def test_rejected_voter_changes_have_kafkas_error_messages() -> None:
    def error_message(raft: RaftNode, request: Request) -> str | None:
        (response,) = responses(raft.step(RequestReceived("change", request), NOW))
        return response.message

    invalid_key = key(3)._replace(directory_id=UNASSIGNED_DIR)
    named = [f"ReplicaKey(id={n}, directoryId={uuid_text(key(n).directory_id)})" for n in range(5)]
    assert error_message(leader(kraft_version=0), RemoveVoterRequest(invalid_key)) == (
        "Remove voter request didn't include a valid voter"
    )
    assert error_message(leader(kraft_version=0), ADD_4) == (
        "Cluster doesn't support adding voter because the kraft.version feature is 0"
    )
    assert error_message(leader(), RemoveVoterRequest(key(4))) == (
        f"Cannot remove voter {named[4]} from the set of voters [{', '.join(named[1:4])}]"
    )
    assert error_message(leader(), AddVoterRequest(voter(3), TIMEOUT_MS)) == (
        f"The voter id for {named[3]} is already part of the set of voters [{', '.join(named[1:4])}]."
    )
