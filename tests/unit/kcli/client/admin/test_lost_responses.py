"""Admin changes against a broker that loses requests, responses and its controller role.

Each change is made at most once, and the reported result is true.
"""

import random
from typing import Any

import pytest

from kcli.client.model import CreatedTopic, NewTopic, TopicPartition
from kcli.errors import RepeatRejected
from kcli_protocol.messages import alter_partition_reassignments as altering
from kcli_protocol.messages import create_partitions as growing
from kcli_protocol.messages import create_topics as creating
from kcli_protocol.messages import delete_groups as forgetting
from kcli_protocol.messages import delete_topics as deleting
from kcli_protocol.messages import find_coordinator as finding
from kcli_protocol.messages import list_partition_reassignments as listing
from kcli_protocol.messages import metadata
from tests.support.fake_brokers.scripted import HANG_UP, ScriptedBroker
from tests.support.fake_brokers.scripted_admin import admin
from tests.support.thorough import seeds

UNKNOWN_TOPIC, LOADING, EXISTS, BAD_PARTITIONS, NOT_CONTROLLER, NOT_THERE, NOT_MOVING = 3, 14, 36, 37, 41, 69, 85


class World:
    """A flaky scripted broker with its state: partition counts by topic, groups, and reassignments in progress."""

    def __init__(self, seed: int) -> None:
        self._rng = random.Random(seed)
        self.topics: dict[str, int] = {}
        self.groups = {"g"}
        self.moving = {TopicPartition("t", 0)}
        self.broker = ScriptedBroker(
            {
                "CreateTopics": lambda request: self.changed(self.create, request),
                "DeleteTopics": lambda request: self.changed(self.delete, request),
                "CreatePartitions": lambda request: self.changed(self.grow, request),
                "AlterPartitionReassignments": lambda request: self.changed(self.cancel, request),
                "DeleteGroups": lambda request: self.changed(self.forget, request),
                "Metadata": lambda _: self.seen(),
                "ListPartitionReassignments": lambda _: self.moves(),
                "FindCoordinator": lambda request: finding.FindCoordinatorResponse(
                    coordinators=tuple(
                        finding.Coordinator(key, 1, *self.broker.address) for key in request.coordinator_keys
                    )
                ),
            }
        )

    def changed(self, change: Any, request: Any) -> Any:
        fate = self._rng.choice(["completed", "not done", "response lost", "rejected"])
        if fate == "not done":
            return HANG_UP
        response = change(request, rejected=fate == "rejected")
        return HANG_UP if fate == "response lost" else response

    def create(self, request: Any, *, rejected: bool) -> Any:
        (topic,) = request.topics
        code = NOT_CONTROLLER if rejected else EXISTS if topic.name in self.topics else 0
        if not code:
            self.topics[topic.name] = topic.num_partitions
        response = creating.CreatableTopicResult(
            topic.name, error_code=code, num_partitions=topic.num_partitions, replication_factor=1
        )
        return creating.CreateTopicsResponse(topics=(response,))

    def delete(self, request: Any, *, rejected: bool) -> Any:
        (topic,) = request.topics
        code = NOT_CONTROLLER if rejected else 0 if self.topics.pop(topic.name, 0) else UNKNOWN_TOPIC
        return deleting.DeleteTopicsResponse(responses=(deleting.DeletableTopicResult(topic.name, error_code=code),))

    def grow(self, request: Any, *, rejected: bool) -> Any:
        (topic,) = request.topics
        code = NOT_CONTROLLER if rejected else BAD_PARTITIONS if self.topics[topic.name] >= topic.count else 0
        if not code:
            self.topics[topic.name] = topic.count
        return growing.CreatePartitionsResponse(results=(growing.CreatePartitionsTopicResult(topic.name, code),))

    def cancel(self, request: Any, *, rejected: bool) -> Any:
        if rejected:
            return altering.AlterPartitionReassignmentsResponse(error_code=NOT_CONTROLLER)
        code = 0 if self.moving else NOT_MOVING
        self.moving.clear()
        partitions = (altering.ReassignablePartitionResponse(0, code),)
        return altering.AlterPartitionReassignmentsResponse(
            responses=(altering.ReassignableTopicResponse("t", partitions),)
        )

    def forget(self, request: Any, *, rejected: bool) -> Any:
        code = LOADING if rejected else 0 if self.groups else NOT_THERE
        if not rejected:
            self.groups.clear()
        return forgetting.DeleteGroupsResponse(results=(forgetting.DeletableGroupResult("g", code),))

    def seen(self) -> Any:
        topics = tuple(
            metadata.MetadataResponseTopic(
                name=name,
                partitions=tuple(
                    metadata.MetadataResponsePartition(partition_index=i, leader_id=1, replica_nodes=(1,))
                    for i in range(n)
                ),
            )
            for name, n in self.topics.items()
        )
        brokers = (metadata.MetadataResponseBroker(1, *self.broker.address),)
        return metadata.MetadataResponse(brokers=brokers, controller_id=1, topics=topics)

    def moves(self) -> Any:
        partitions = tuple(listing.OngoingPartitionReassignment(index, (1, 2), (2,)) for _, index in self.moving)
        return listing.ListPartitionReassignmentsResponse(topics=(listing.OngoingTopicReassignment("t", partitions),))


@pytest.mark.parametrize("seed", seeds(8, thorough=25))
def test_admin_changes_succeed_once_despite_lost_requests_and_responses(seed: int) -> None:
    world = World(seed)
    with world.broker as broker, admin(broker) as kafka:
        (created,) = kafka.create_topics([NewTopic("t", 2, 1)])
        assert isinstance(created, CreatedTopic)
        assert (created.partitions, world.topics) == (2, {"t": 2})
        assert kafka.create_partitions({"t": 5}) == {"t": None}
        assert world.topics == {"t": 5}
        assert kafka.alter_partition_reassignments({TopicPartition("t", 0): None}) == {("t", 0): None}
        assert kafka.list_partition_reassignments() == ()
        # Only the caller knows whether the group has existed.
        assert isinstance(kafka.delete_groups(["g"])["g"], RepeatRejected | None)
        assert world.groups == set()
        assert kafka.delete_topics(["t"]) == {"t": None}
        assert world.topics == {}
