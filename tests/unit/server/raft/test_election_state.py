"""The quorum-state file has the same bytes as Kafka's."""

import pytest

from kcli_protocol.ids import NodeId, RaftEpoch
from kcli_server.raft.election_state import ElectionState, format_state, parse_state
from kcli_server.raft.voters import ReplicaKey
from tests.unit.server.raft.nodes import key

# Written by Apache Kafka 4.3.1.
KAFKAS = (
    b'{"clusterId":"","leaderId":0,"leaderEpoch":1,"votedId":-1,"appliedOffset":0,'
    b'"currentVoters":[{"voterId":0}],"data_version":0}'
)


def test_kafkas_quorum_state_file_round_trips_unchanged() -> None:
    assert parse_state(KAFKAS) == ElectionState(RaftEpoch(1), NodeId(0), None)
    assert format_state(parse_state(KAFKAS), frozenset({NodeId(0)}), 0) == KAFKAS


@pytest.mark.parametrize(
    "persisted",
    [
        ElectionState(),
        ElectionState(RaftEpoch(7), NodeId(3), None),
        ElectionState(RaftEpoch(7), None, key(2)),
        ElectionState(RaftEpoch(7), NodeId(3), key(2)),
    ],
)
def test_quorum_state_with_directory_ids_round_trips(persisted: ElectionState) -> None:
    assert parse_state(format_state(persisted, frozenset(), 1)) == persisted


def test_quorum_state_version_0_stores_only_the_voted_node_id() -> None:
    persisted = ElectionState(RaftEpoch(7), None, key(2))
    read = parse_state(format_state(persisted, frozenset({NodeId(1)}), 0))
    assert read == ElectionState(RaftEpoch(7), None, ReplicaKey(NodeId(2)))


@pytest.mark.parametrize(
    "text",
    [
        b"",
        b"{",
        b"[]",
        b"{}",
        b'{"data_version":2}',
        b"\xff",
        KAFKAS.replace(b"1", b'"x"'),
        KAFKAS.replace(b"leaderId", b"l"),
    ],
)
def test_an_invalid_quorum_state_file_is_rejected(text: bytes) -> None:
    with pytest.raises(ValueError, match="quorum-state cannot be read"):
        parse_state(text)
