"""KIP-860: a reassignment can be forbidden to change the replication factor. Before Kafka 4.1, kcli checks that."""

import pytest

from kcli.client.model import TopicPartition
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages import alter_partition_reassignments as altering
from kcli_protocol.messages import list_partition_reassignments as listing
from kcli_protocol.messages import metadata
from tests.support.fake_brokers.scripted import HANG_UP, ScriptedBroker
from tests.support.fake_brokers.scripted_admin import admin

ALTER = "AlterPartitionReassignments"
RESTING = TopicPartition("orders", 0)
MOVING = TopicPartition("orders", 1)


def accept(request):
    results = [altering.ReassignablePartitionResponse(entry.partition_index) for entry in request.topics[0].partitions]
    return altering.AlterPartitionReassignmentsResponse(
        responses=[altering.ReassignableTopicResponse("orders", results)]
    )


def broker_with(version, respond=accept, controller=None) -> ScriptedBroker:
    """Both partitions have the factor 2, but MOVING has a third replica for now."""

    def describe(_):
        partitions = [
            metadata.MetadataResponsePartition(partition_index=index, leader_id=1, replica_nodes=replicas)
            for index, replicas in enumerate([(1, 2), (1, 3, 2)])
        ]
        return metadata.MetadataResponse(
            brokers=[metadata.MetadataResponseBroker(1, *(controller or broker).address)],
            controller_id=1,
            topics=[metadata.MetadataResponseTopic(name="orders", partitions=partitions)],
        )

    move = listing.OngoingPartitionReassignment(MOVING.partition, (1, 3, 2), (3,), (2,))
    moves = listing.ListPartitionReassignmentsResponse(topics=[listing.OngoingTopicReassignment("orders", [move])])
    broker = ScriptedBroker(
        {ALTER: respond, "Metadata": describe, "ListPartitionReassignments": moves},
        {ALTER: (0, version), "Metadata": (0, 12), "ListPartitionReassignments": (0, 0)},
    )
    return broker


def guarded_errors(targets, *bootstrap) -> dict[TopicPartition, str]:
    with admin(*bootstrap) as kafka:
        results = kafka.alter_partition_reassignments(targets, allow_factor_change=False)
    assert results.keys() == targets.keys()
    return {partition: error.message for partition, error in results.items() if error}


def reassigned_at(broker: ScriptedBroker) -> set[TopicPartition]:
    topics = [topic for name, _, request in broker.requests if name == ALTER for topic in request.topics]
    return {TopicPartition(topic.name, entry.partition_index) for topic in topics for entry in topic.partitions}


@pytest.mark.parametrize(
    ("targets", "errors"),
    [
        ({RESTING: (2, 3), MOVING: (2, 3)}, {}),
        ({RESTING: (1,), MOVING: None}, {RESTING: "The replication factor is changed from 2 to 1"}),
        ({RESTING: (2, 1), MOVING: (1, 2, 3)}, {MOVING: "The replication factor is changed from 2 to 3"}),
        ({TopicPartition("orders", 2): (1,)}, {("orders", 2): "This server does not host this topic-partition."}),
    ],
)
def test_an_old_broker_gets_only_the_targets_that_are_known_to_keep_the_factor(targets, errors) -> None:
    with broker_with(version=0) as broker:
        assert guarded_errors(targets, broker) == errors
    assert reassigned_at(broker) == targets.keys() - errors.keys()


def test_a_new_broker_decides_itself_since_the_metadata_may_be_stale() -> None:
    with broker_with(version=1) as broker:
        assert guarded_errors({RESTING: (1, 2, 3)}, broker) == {}


@pytest.mark.parametrize(
    "response", [HANG_UP, altering.AlterPartitionReassignmentsResponse(error_code=ErrorCode.NOT_CONTROLLER)]
)
def test_the_guard_holds_if_a_retry_reaches_a_broker_that_is_not_upgraded_yet(response) -> None:
    def respond(_):
        upgraded.stop()
        return response

    with broker_with(version=0) as old, broker_with(version=1, respond=respond, controller=old) as upgraded:
        with admin(upgraded) as kafka:
            kafka.describe_cluster()
            results = kafka.alter_partition_reassignments({RESTING: (1,), MOVING: (2, 3)}, allow_factor_change=False)
        assert (results[RESTING].code, results[MOVING]) == (ErrorCode.INVALID_REPLICATION_FACTOR, None)
    assert (reassigned_at(upgraded), reassigned_at(old)) == ({RESTING, MOVING}, {MOVING})
