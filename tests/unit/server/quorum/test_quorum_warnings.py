"""What a node logs if the quorum contradicts its own configuration: one line, once."""

import pytest

from kcli_protocol.ids import NodeId, uuid_text
from kcli_protocol.records import control
from kcli_server.quorum.quorum_warnings import QuorumWarnings
from tests.unit.server.raft.nodes import key, voter


def ids(*nodes: int) -> tuple[NodeId, ...]:
    return tuple(map(NodeId, nodes))


def led(leader: int, *voters: int) -> control.LeaderChange:
    return control.LeaderChange(leader, tuple(control.VoterId(*key(node_id)) for node_id in voters), ())


def test_warns_once_if_configured_voters_differ_from_the_leaders(caplog: pytest.LogCaptureFixture) -> None:
    warnings = QuorumWarnings(key(3))
    for _ in range(2):
        warnings.led(led(1, 1, 2, 3), ids(3, 2))
    assert caplog.messages == [
        "controller.quorum.voters of node 3 lists 2, 3, but the quorum leader, node 1, has 1, 2, 3: make it the "
        "same on all nodes, and restart those that were wrong."
    ]
    warnings.led(led(1, 1, 2, 3), ids(1, 2, 3))
    warnings.led(led(1, 1, 2), ids(1, 2, 3))
    assert len(caplog.messages) == 2


def test_warns_if_configured_voters_changed_since_the_last_election(caplog: pytest.LogCaptureFixture) -> None:
    warnings = QuorumWarnings(key(1))
    for electorate in (ids(), ids(1), ids(1, 2, 3)):
        warnings.elected(electorate, ids(1))
    assert caplog.messages == [
        "controller.quorum.voters of node 1 lists 1, but 1, 2, 3 elected the last leader of its metadata log: a "
        "leader now needs a majority of both sets, so start enough nodes of each."
    ]


def test_warns_once_if_the_leader_is_not_a_configured_voter(caplog: pytest.LogCaptureFixture) -> None:
    warnings = QuorumWarnings(key(3))
    for leader in (1, 1, 3):
        warnings.began(NodeId(leader), ids(3))
    assert caplog.messages == [
        "controller.quorum.voters of node 3 lists 3, but not the quorum leader, node 1: make it the same on all "
        "nodes, and restart those that were wrong."
    ]


def test_warns_once_if_the_directory_id_differs_from_the_voters(caplog: pytest.LogCaptureFixture) -> None:
    warnings = QuorumWarnings(key(3)._replace(directory_id=key(9).directory_id))
    for _ in range(2):
        warnings.voters(voter(3))
    old, new = uuid_text(key(3).directory_id), uuid_text(key(9).directory_id)
    assert caplog.messages == [
        f"The voter 3 of this quorum has the directory {old}, but this node has {new}: it was reformatted, and is "
        "only an observer. Make it a voter with `kcli metadata-quorum remove-controller --controller-id 3 "
        f"--controller-directory-id {old}` and then add-controller."
    ]


def test_matching_voters_cause_no_warning(caplog: pytest.LogCaptureFixture) -> None:
    warnings = QuorumWarnings(key(3))
    warnings.led(led(1, 1, 2, 3), ids(3, 2, 1))
    warnings.voters(voter(3))
    warnings.voters(None)
    assert caplog.messages == []


def test_warns_once_if_two_nodes_fetch_with_the_same_node_id(caplog: pytest.LogCaptureFixture) -> None:
    warnings = QuorumWarnings(key(1))
    twin = key(2)._replace(directory_id=key(9).directory_id)
    for _ in range(3):
        for replica in (key(2), key(2), twin, key(3)):
            warnings.fetched(replica)
    a, b = sorted((uuid_text(key(2).directory_id), uuid_text(twin.directory_id)))
    assert caplog.messages == [
        f"Two nodes claim to be node 2, with the directories {a} and {b}; the first one is the voter. Stop one of "
        "them; if you need both, reformat it with a unique node.id."
    ]


def test_a_replaced_disk_causes_no_duplicate_node_id_warning(caplog: pytest.LogCaptureFixture) -> None:
    warnings = QuorumWarnings(key(1))
    for replica in (
        key(2),
        key(2)._replace(directory_id=key(9).directory_id),
        key(2)._replace(directory_id=key(8).directory_id),
    ):
        warnings.fetched(replica)
    assert caplog.messages == []
