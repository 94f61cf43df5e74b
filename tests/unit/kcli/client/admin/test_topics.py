"""Topics over sockets: requests go to the controller if brokers do not forward them."""

from collections.abc import Callable
from typing import Any

import pytest

from kcli.client.admin import routing
from kcli.client.model import NewTopic, TopicPartition
from kcli.errors import BrokerError
from kcli_protocol.messages import alter_partition_reassignments as altering
from kcli_protocol.messages import create_topics as creating
from kcli_protocol.messages import delete_topics as deleting
from kcli_protocol.messages import describe_cluster as clusters
from kcli_protocol.messages import elect_leaders as electing
from kcli_protocol.messages import list_partition_reassignments as moving
from kcli_protocol.messages import metadata
from tests.support.fake_brokers.hasty import Hasty
from tests.support.fake_brokers.scripted import ScriptedBroker
from tests.support.fake_brokers.scripted_admin import admin

NOT_CONTROLLER = 41


def controlled(broker: ScriptedBroker) -> metadata.MetadataResponse:
    return metadata.MetadataResponse(
        brokers=(metadata.MetadataResponseBroker(2, *broker.address),), controller_id=2, topics=()
    )


def created(code: int) -> Callable[[creating.CreateTopicsRequest], creating.CreateTopicsResponse]:
    return lambda request: creating.CreateTopicsResponse(
        topics=tuple(
            creating.CreatableTopicResult(topic.name, error_code=code, num_partitions=1) for topic in request.topics
        )
    )


def deleted(code: int) -> Callable[[deleting.DeleteTopicsRequest], deleting.DeleteTopicsResponse]:
    return lambda request: deleting.DeleteTopicsResponse(
        responses=tuple(deleting.DeletableTopicResult(topic.name, error_code=code) for topic in request.topics)
    )


MOVED = altering.ReassignableTopicResponse("a", (altering.ReassignablePartitionResponse(0),))
ELECTED = electing.ReplicaElectionResult("a", (electing.PartitionResult(0),))
CHANGES: dict[str, tuple[Callable[[Any], Any], Any, Any]] = {
    "CreateTopics": (lambda kafka: kafka.create_topics([NewTopic("a")])[0].name, created(NOT_CONTROLLER), created(0)),
    "DeleteTopics": (lambda kafka: kafka.delete_topics(["a"]), deleted(NOT_CONTROLLER), deleted(0)),
    "ListPartitionReassignments": (
        lambda kafka: kafka.list_partition_reassignments(),
        moving.ListPartitionReassignmentsResponse(error_code=NOT_CONTROLLER),
        moving.ListPartitionReassignmentsResponse(),
    ),
    "AlterPartitionReassignments": (
        lambda kafka: kafka.alter_partition_reassignments({TopicPartition("a", 0): (1,)}),
        altering.AlterPartitionReassignmentsResponse(error_code=NOT_CONTROLLER),
        altering.AlterPartitionReassignmentsResponse(responses=(MOVED,)),
    ),
    "ElectLeaders": (
        lambda kafka: kafka.elect_leaders("PREFERRED", [TopicPartition("a", 0)]),
        electing.ElectLeadersResponse(
            replica_election_results=(electing.ReplicaElectionResult("a", (electing.PartitionResult(0, 41),)),)
        ),
        electing.ElectLeadersResponse(replica_election_results=(ELECTED,)),
    ),
}


@pytest.mark.parametrize("name", CHANGES)
def test_not_controller_makes_the_client_find_and_use_the_controller(name: str) -> None:
    """Brokers of a ZooKeeper cluster do not forward requests. Source: KafkaAdminClient.ControllerNodeProvider."""
    call, rejection, response = CHANGES[name]
    with (
        ScriptedBroker({name: response}) as controller,
        ScriptedBroker({name: rejection, "Metadata": lambda _: controlled(controller)}) as other,
        admin(other) as kafka,
    ):
        assert call(kafka) in ("a", {"a": None}, {TopicPartition("a", 0): None}, ())
        call(kafka)
    assert [api_name for api_name, *_ in other.requests] == ["ApiVersions", "Metadata", name, "Metadata"]
    assert [api_name for api_name, *_ in controller.requests] == ["ApiVersions", name, name]


def test_active_controller_is_found_through_describe_cluster() -> None:
    """With --bootstrap-controller: controllers do not serve Metadata, but know each other."""
    name = "ListPartitionReassignments"
    rejection = moving.ListPartitionReassignmentsResponse(error_code=NOT_CONTROLLER)
    with ScriptedBroker({name: moving.ListPartitionReassignmentsResponse()}) as active:
        nodes = (clusters.DescribeClusterBroker(7, *active.address),)
        response = clusters.DescribeClusterResponse(endpoint_type=2, controller_id=7, brokers=nodes)
        with ScriptedBroker({name: rejection, "DescribeCluster": response}) as other, admin(other) as kafka:
            assert kafka.list_partition_reassignments() == ()
    assert other.requests[-1][2].endpoint_type == 2


@pytest.mark.parametrize("named", [-1, 2], ids=["nobody", "one that is gone"])
def test_not_controller_is_returned_after_30_seconds_without_a_controller(named: int) -> None:
    time = Hasty()
    no_controller = metadata.MetadataResponse(controller_id=named, topics=())
    responses = {"DeleteTopics": deleted(NOT_CONTROLLER), "Metadata": no_controller}
    with ScriptedBroker(responses) as broker, admin(broker, time=time) as kafka:
        (rejected,) = kafka.delete_topics(["a"]).values()
    assert isinstance(rejected, BrokerError)
    assert rejected.code == NOT_CONTROLLER
    assert 30 <= sum(time.slept) < 32


def test_change_over_the_quota_is_retried_after_the_throttle_time() -> None:
    """KIP-599: controllers reject requests beyond the quota, and return the throttle time."""
    time = Hasty()
    over = deleting.DeleteTopicsResponse(
        throttle_time_ms=1500,
        responses=(deleting.DeletableTopicResult("a"), deleting.DeletableTopicResult("b", error_code=89)),
    )
    handlers = [lambda _: over, deleted(0)]
    with (
        ScriptedBroker({"DeleteTopics": lambda request: handlers.pop(0)(request)}) as broker,
        admin(broker, time=time) as kafka,
    ):
        assert kafka.delete_topics(["a", "b"]) == {"a": None, "b": None}
    assert [topic.name for topic in broker.requests[-1][2].topics] == ["b"]
    assert sum(time.slept) == pytest.approx(1.5, abs=0.4)


def test_many_topic_creations_are_split_into_several_requests(monkeypatch: pytest.MonkeyPatch) -> None:
    """A new topic's partitions count toward the limit, because controllers count metadata records."""
    monkeypatch.setattr(routing, "MAX_CHANGES", 6)
    with ScriptedBroker({"CreateTopics": created(0)}) as broker, admin(broker) as kafka:
        topics = kafka.create_topics(
            [NewTopic(name, count) for name, count in {"a": 2, "b": 2, "c": 9, "d": 1}.items()]
        )
    assert [topic.name for topic in topics if not isinstance(topic, BrokerError)] == ["a", "b", "c", "d"]
    assert [[topic.name for topic in request.topics] for _, _, request in broker.requests[1:]] == [
        ["a", "b"],
        ["c"],
        ["d"],
    ]
