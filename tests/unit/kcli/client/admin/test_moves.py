"""Elections, reassignments and log directories over sockets: the requests, their brokers, and the results."""

from collections.abc import Mapping

import pytest

from kcli.client.model import TopicPartition
from kcli.client.model.moves import LogDirectory, StoredReplica
from kcli.client.model.results import require
from kcli.errors import BrokerError, Unreachable
from kcli_protocol.messages import alter_partition_reassignments as altering
from kcli_protocol.messages import alter_replica_log_dirs as placing
from kcli_protocol.messages import describe_log_dirs as describing
from kcli_protocol.messages import elect_leaders as electing
from kcli_protocol.messages import metadata
from tests.support.fake_brokers.scripted import HANG_UP, ScriptedBroker
from tests.support.fake_brokers.scripted_admin import admin


def errors_of(results: Mapping[tuple[str, int], BrokerError | None]) -> dict[tuple[str, int], tuple[int, str] | None]:
    return {partition: None if error is None else (error.code, error.message) for partition, error in results.items()}


def test_elect_leaders_groups_partitions_by_topic_and_returns_a_result_for_each() -> None:
    partitions = (electing.PartitionResult(0), electing.PartitionResult(1, 84, None))
    response = electing.ElectLeadersResponse(
        replica_election_results=(electing.ReplicaElectionResult("orders", partitions),),
    )
    with ScriptedBroker({"ElectLeaders": response}) as broker, admin(broker) as kafka:
        results = kafka.elect_leaders("UNCLEAN", [TopicPartition("orders", 0), TopicPartition("orders", 1)])
        assert errors_of(results) == {
            ("orders", 0): None,
            ("orders", 1): (84, "Leader election not needed for topic partition."),
        }
        kafka.elect_leaders("PREFERRED", None)
    first, second = broker.requests[1][2], broker.requests[2][2]
    assert (first.election_type, second.election_type, second.topic_partitions) == (1, 0, None)
    assert [(topic.topic, list(topic.partitions)) for topic in first.topic_partitions] == [("orders", [0, 1])]


def test_elect_leaders_raises_a_request_level_error() -> None:
    response = electing.ElectLeadersResponse(error_code=31)
    with ScriptedBroker({"ElectLeaders": response}) as broker, admin(broker) as kafka, pytest.raises(BrokerError):
        kafka.elect_leaders("PREFERRED", None)


def test_too_large_election_is_retried_with_an_explicit_partition_list() -> None:
    def elect(request, *_):
        if request.topic_partitions is None:
            return electing.ElectLeadersResponse(error_code=44)
        results = (electing.PartitionResult(1), electing.PartitionResult(2, 84, None))
        return electing.ElectLeadersResponse(replica_election_results=(electing.ReplicaElectionResult("t", results),))

    def describe(*_):
        partitions = [
            metadata.MetadataResponsePartition(partition_index=index, leader_id=leader, replica_nodes=(1, 2))
            for index, leader in enumerate((1, 2, 2))
        ]
        return metadata.MetadataResponse(
            brokers=(metadata.MetadataResponseBroker(1, *broker.address),),
            controller_id=1,
            topics=(metadata.MetadataResponseTopic(name="t", partitions=partitions),),
        )

    with ScriptedBroker({"ElectLeaders": elect, "Metadata": describe}) as broker, admin(broker) as kafka:
        assert kafka.elect_leaders("PREFERRED", None) == {("t", 1): None}
    assert [(topic.topic, list(topic.partitions)) for topic in broker.requests[-1][2].topic_partitions] == [
        ("t", [1, 2])
    ]


def test_reassignments_are_started_and_cancelled() -> None:
    partitions = (
        altering.ReassignablePartitionResponse(0, 0, None),
        altering.ReassignablePartitionResponse(1, 85, "No reassignment is in progress."),
    )
    response = altering.AlterPartitionReassignmentsResponse(
        responses=(altering.ReassignableTopicResponse("orders", partitions),), error_message=None
    )
    with ScriptedBroker({"AlterPartitionReassignments": response}) as broker, admin(broker) as kafka:
        results = kafka.alter_partition_reassignments(
            {TopicPartition("orders", 0): (2, 3), TopicPartition("orders", 1): None}
        )
        kafka.alter_partition_reassignments({TopicPartition("orders", 0): (2,)}, allow_factor_change=False)
        assert kafka.alter_partition_reassignments({}) == {}
    assert errors_of(results) == {("orders", 0): None, ("orders", 1): (85, "No reassignment is in progress.")}
    first, second = broker.requests[1][2], broker.requests[2][2]
    assert [(partition.partition_index, partition.replicas) for partition in first.topics[0].partitions] == [
        (0, (2, 3)),
        (1, None),
    ]
    assert (first.allow_replication_factor_change, second.allow_replication_factor_change) == (True, False)


def directories(*results: describing.DescribeLogDirsResult) -> describing.DescribeLogDirsResponse:
    return describing.DescribeLogDirsResponse(results=results)


def known(*brokers: tuple[int, ScriptedBroker]) -> metadata.MetadataResponse:
    nodes = [metadata.MetadataResponseBroker(number, *broker.address) for number, broker in brokers]
    return metadata.MetadataResponse(brokers=tuple(nodes))


def test_describe_log_dirs_is_sent_to_the_requested_broker() -> None:
    good = describing.DescribeLogDirsResult(
        0,
        "/data/a",
        (describing.DescribeLogDirsTopic("orders", (describing.DescribeLogDirsPartition(3, 100, 7, True),)),),
        1000,
        900,
    )
    bad = describing.DescribeLogDirsResult(56, "/data/b")
    with ScriptedBroker({"DescribeLogDirs": directories(good, bad)}) as second:
        responses = {"Metadata": lambda _: known((2, second))}
        with ScriptedBroker(responses) as first, admin(first) as kafka:
            log_dirs = require(kafka.describe_log_dirs([2])[2])
            with pytest.raises(Unreachable, match="Broker 3 is not in the cluster, or not alive"):
                require(kafka.describe_log_dirs([3])[3])
    stored = StoredReplica("orders", 3, 100, 7, True)
    assert log_dirs[0] == LogDirectory("/data/a", 0, (stored,), 1000, 900)
    assert (log_dirs[1].path, log_dirs[1].replicas, log_dirs[1].error_code) == ("/data/b", (), 56)


def test_describe_log_dirs_is_retried_on_the_same_broker_after_a_disconnect() -> None:
    replies = [HANG_UP, directories(describing.DescribeLogDirsResult(0, "/data/a"))]
    with ScriptedBroker({"DescribeLogDirs": lambda _: replies.pop(0)}) as second:
        responses = {"Metadata": lambda _: known((2, second))}
        with ScriptedBroker(responses) as first, admin(first) as kafka:
            assert require(kafka.describe_log_dirs([2])[2]) == (LogDirectory("/data/a", 0, ()),)
    assert [name for name, _, _ in second.requests].count("DescribeLogDirs") == 2


def test_an_empty_list_of_log_directories_is_a_denial() -> None:
    """Before version 3, the response has no error code."""
    with ScriptedBroker({"DescribeLogDirs": directories()}) as second:
        responses = {"Metadata": lambda _: known((2, second))}
        with ScriptedBroker(responses) as first, admin(first) as kafka:
            assert kafka.describe_log_dirs([2])[2].name == "CLUSTER_AUTHORIZATION_FAILED"


def test_alter_replica_log_dirs_returns_a_result_for_each_partition() -> None:
    results = (
        placing.AlterReplicaLogDirTopicResult("orders", (placing.AlterReplicaLogDirPartitionResult(0),)),
        placing.AlterReplicaLogDirTopicResult("audit", (placing.AlterReplicaLogDirPartitionResult(1, 57),)),
    )
    response = placing.AlterReplicaLogDirsResponse(results=results)
    with (
        ScriptedBroker({"AlterReplicaLogDirs": response}) as second,
        ScriptedBroker({"Metadata": lambda _: known((2, second))}) as first,
        admin(first) as kafka,
    ):
        outcomes = require(
            kafka.alter_replica_log_dirs({2: {TopicPartition("orders", 0): "/b", TopicPartition("audit", 1): "/a"}})[2]
        )
    assert {partition: error and error.code for partition, error in outcomes.items()} == {
        ("orders", 0): None,
        ("audit", 1): 57,
    }
    request = second.requests[1][2]
    assert [(log_dir.path, log_dir.topics[0].name) for log_dir in request.dirs] == [("/a", "audit"), ("/b", "orders")]


def test_closing_the_admin_client_closes_every_connection() -> None:
    with (
        ScriptedBroker({"DescribeLogDirs": directories(describing.DescribeLogDirsResult(0, "/data/a"))}) as second,
        ScriptedBroker({"Metadata": lambda _: known((2, second))}) as first,
        admin(first) as kafka,
    ):
        require(kafka.describe_log_dirs([2])[2])
        wires = [*kafka._connections.values()]
    assert [wire._socket.fileno() for wire in wires] == [-1, -1]
