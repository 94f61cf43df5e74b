"""The state of a leader: which fetches count for a voter that is identified by its id alone."""

from kcli_protocol.ids import NodeId, RaftEpoch
from kcli_server.raft.leader_state import LeaderState
from kcli_server.raft.voters import ReplicaKey, Voter, VoterSet
from tests.unit.server.raft.nodes import CONFIGS, key

CONFIGURED = VoterSet(tuple(Voter(ReplicaKey(NodeId(node)), ()) for node in (1, 2, 3)))
TWIN = key(2)._replace(directory_id=key(9).directory_id)
SILENCE_MS = CONFIGS.check_quorum_timeout_ms


def new_leader_state() -> LeaderState:
    return LeaderState(key(1), RaftEpoch(1), 0, CONFIGS, 0)


def on_fetch(leader: LeaderState, replica: ReplicaKey, offset: int, now_ms: int) -> int:
    """Return the committed offset after this fetch, if the leader has ten records on disk and node 3 is offline."""
    leader.on_contact(replica, CONFIGURED, now_ms)
    leader.on_fetch(replica, CONFIGURED, offset, 10, now_ms)
    return leader.committed_offset(CONFIGURED, 10)


def test_fetch_by_a_second_node_with_a_voters_id_does_not_advance_the_high_watermark() -> None:
    leader = new_leader_state()
    assert on_fetch(leader, key(2), 4, 0) == 4
    assert on_fetch(leader, TWIN, 10, SILENCE_MS) == 4
    assert on_fetch(leader, key(2), 6, SILENCE_MS) == 6
    assert on_fetch(leader, TWIN, 10, 2 * SILENCE_MS) == 6
    assert leader.is_caught_up(TWIN, 10, 2 * SILENCE_MS), "it counts as an observer"


def test_new_directory_id_counts_as_the_voter_once_the_old_one_has_stopped_fetching() -> None:
    leader = new_leader_state()
    assert on_fetch(leader, key(2), 4, 0) == 4
    assert on_fetch(leader, TWIN, 8, SILENCE_MS + 1) == 8
    assert on_fetch(leader, key(2), 10, SILENCE_MS + 2) == 8, "it is the twin now"


def test_first_fetch_with_a_voters_node_id_counts_if_no_directory_id_is_known_for_it() -> None:
    leader = new_leader_state()
    leader.voters_changed(CONFIGURED)
    assert on_fetch(leader, TWIN, 8, 0) == 8
