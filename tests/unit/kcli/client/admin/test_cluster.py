"""Removed brokers and voters: a request whose response was lost is not repeated if it was carried out."""

from kcli_protocol.ids import uuid_of
from kcli_protocol.messages import add_raft_voter as adding
from kcli_protocol.messages import describe_cluster as clusters
from kcli_protocol.messages import describe_quorum as quorums
from kcli_protocol.messages import unregister_broker as forgetting
from tests.support.scripted import HANG_UP, ScriptedBroker
from tests.support.scripted_admin import admin

DIRECTORY = "JEXY6aqzQY-32P5TStzaFg"


def test_a_broker_that_is_gone_was_forgotten() -> None:
    answers = {"UnregisterBroker": HANG_UP, "DescribeCluster": clusters.DescribeClusterResponse()}
    with ScriptedBroker(answers) as broker, admin(broker) as kafka:
        kafka.unregister_broker(4)
    assert [name for name, *_ in broker.asked].count("UnregisterBroker") == 1


def test_a_broker_that_is_still_there_is_asked_about_again() -> None:
    turns = [HANG_UP, forgetting.UnregisterBrokerResponse()]
    rows = (clusters.DescribeClusterBroker(4, "b", 1, None, True),)
    response = clusters.DescribeClusterResponse(brokers=rows)
    answers = {"UnregisterBroker": lambda _: turns.pop(0), "DescribeCluster": response}
    with ScriptedBroker(answers) as broker, admin(broker) as kafka:
        kafka.unregister_broker(4)
    assert not turns


def test_a_controller_that_votes_was_added() -> None:
    """A second request would be refused as DUPLICATE_VOTER."""
    voter = quorums.ReplicaState(7, uuid_of(DIRECTORY))
    partition = quorums.ResponsePartitionData(0, current_voters=(voter,))
    quorum = quorums.DescribeQuorumResponse(topics=(quorums.ResponseTopicData("__cluster_metadata", (partition,)),))
    with ScriptedBroker({"AddRaftVoter": HANG_UP, "DescribeQuorum": quorum}) as broker, admin(broker) as kafka:
        kafka.add_raft_voter(7, DIRECTORY, [("CONTROLLER", "c", 9093)])
    asked = [message for name, _, message in broker.asked if name == "AddRaftVoter"]
    assert asked == [adding.AddRaftVoterRequest(None, 30_000, 7, uuid_of(DIRECTORY), asked[0].listeners)]
