"""Unregistering brokers and adding voters: after a lost response, the request is retried only if it had no effect."""

from kcli_protocol.ids import uuid_of
from kcli_protocol.messages import add_raft_voter as adding
from kcli_protocol.messages import describe_cluster as clusters
from kcli_protocol.messages import describe_quorum as quorums
from kcli_protocol.messages import unregister_broker as forgetting
from tests.support.fake_brokers.scripted import HANG_UP, ScriptedBroker
from tests.support.fake_brokers.scripted_admin import admin

DIRECTORY = "JEXY6aqzQY-32P5TStzaFg"


def test_unregister_broker_is_not_retried_if_the_broker_is_gone() -> None:
    responses = {"UnregisterBroker": HANG_UP, "DescribeCluster": clusters.DescribeClusterResponse()}
    with ScriptedBroker(responses) as broker, admin(broker) as kafka:
        kafka.unregister_broker(4)
    assert [name for name, *_ in broker.requests].count("UnregisterBroker") == 1


def test_unregister_broker_is_retried_if_still_registered() -> None:
    turns = [HANG_UP, forgetting.UnregisterBrokerResponse()]
    brokers = (clusters.DescribeClusterBroker(4, "b", 1, None, True),)
    response = clusters.DescribeClusterResponse(brokers=brokers)
    responses = {"UnregisterBroker": lambda _: turns.pop(0), "DescribeCluster": response}
    with ScriptedBroker(responses) as broker, admin(broker) as kafka:
        kafka.unregister_broker(4)
    assert not turns


def test_add_raft_voter_is_not_retried_if_already_a_voter() -> None:
    """A second request would be rejected as DUPLICATE_VOTER."""
    voter = quorums.ReplicaState(7, uuid_of(DIRECTORY))
    partition = quorums.ResponsePartitionData(0, current_voters=(voter,))
    quorum = quorums.DescribeQuorumResponse(topics=(quorums.ResponseTopicData("__cluster_metadata", (partition,)),))
    with ScriptedBroker({"AddRaftVoter": HANG_UP, "DescribeQuorum": quorum}) as broker, admin(broker) as kafka:
        kafka.add_raft_voter(7, DIRECTORY, [("CONTROLLER", "c", 9093)])
    requests = [message for name, _, message in broker.requests if name == "AddRaftVoter"]
    assert requests == [adding.AddRaftVoterRequest(None, 30_000, 7, uuid_of(DIRECTORY), requests[0].listeners)]
