"""The error messages are those of Apache Kafka 4.3.1 in topics.record."""

from collections.abc import Sequence
from uuid import UUID

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import TopicId
from kcli_protocol.messages.create_partitions import (
    CreatePartitionsAssignment,
    CreatePartitionsRequest,
    CreatePartitionsTopic,
    CreatePartitionsTopicResult,
)
from kcli_protocol.messages.create_topics import CreatableTopic, CreateTopicsRequest
from kcli_server.metadata.controller import create_partitions, topics
from kcli_server.metadata.controller.create_partitions import MAX_PARTITIONS_PER_REQUEST
from tests.unit.server.metadata.random_controller import RandomController


@pytest.fixture
def controller() -> RandomController:
    """A controller with four brokers, and the topic `first` with three partitions of two replicas."""
    controller = RandomController(0)
    controller.add_brokers(0, 1, 2, 3)
    request = CreateTopicsRequest([CreatableTopic("first", 3, 2)])
    controller.append(
        topics.create_topics(controller.image, {}, request, lambda: TopicId(UUID(int=501)), lambda stop: 0).records
    )
    return controller


def grow(
    controller: RandomController, *requested: CreatePartitionsTopic, dry: bool = False
) -> Sequence[CreatePartitionsTopicResult]:
    decision = create_partitions.add_partitions(
        controller.image, CreatePartitionsRequest(requested, validate_only=dry), lambda stop: 0
    )
    controller.append(decision.records)
    return decision.response.results


def by_hand(name: str, count: int, *lists: Sequence[int]) -> CreatePartitionsTopic:
    return CreatePartitionsTopic(name, count, [CreatePartitionsAssignment(partition) for partition in lists])


def replicas(controller: RandomController) -> list[tuple[int, ...]]:
    return [partition.replicas for partition in controller.image.topics["first"].partitions.values()]


def test_new_partitions_have_the_same_replication_factor(controller: RandomController) -> None:
    assert grow(controller, CreatePartitionsTopic("first", 5, None)) == [CreatePartitionsTopicResult("first")]
    assert replicas(controller) == [(0, 1), (1, 2), (2, 3), (0, 1), (1, 2)]


def test_new_partitions_can_have_a_manual_assignment(controller: RandomController) -> None:
    grow(controller, by_hand("first", 5, [3, 1], [2, 0]))
    assert replicas(controller)[3:] == [(3, 1), (2, 0)]


def test_validate_only_adds_no_partitions(controller: RandomController) -> None:
    before = controller.image
    assert grow(controller, CreatePartitionsTopic("first", 5, None), dry=True) == [CreatePartitionsTopicResult("first")]
    assert controller.image is before


BAD = ErrorCode.INVALID_REPLICA_ASSIGNMENT


@pytest.mark.parametrize(
    ("topic", "code", "message"),
    [
        (
            CreatePartitionsTopic("first", 2, None),
            ErrorCode.INVALID_PARTITIONS,
            "The topic first currently has 3 partition(s); 2 would not be an increase.",
        ),
        (
            CreatePartitionsTopic("first", 3, None),
            ErrorCode.INVALID_PARTITIONS,
            "Topic already has 3 partition(s).",
        ),
        (
            by_hand("first", 4),
            BAD,
            "Attempted to add 1 additional partition(s), but only 0 assignment(s) were specified.",
        ),
        (
            by_hand("first", 4, [0, 1], [1, 2]),
            BAD,
            "Attempted to add 1 additional partition(s), but only 2 assignment(s) were specified.",
        ),
        (
            by_hand("first", 4, [0]),
            BAD,
            "The manual partition assignment includes a partition with 1 replica(s), but this is not consistent with "
            "previous partitions, which have 2 replica(s).",
        ),
        (
            by_hand("first", 4, [0, 9]),
            BAD,
            "The manual partition assignment includes broker 9, but no such broker is registered.",
        ),
        (
            CreatePartitionsTopic("absent", 3, None),
            ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
            None,
        ),
    ],
)
def test_invalid_create_partitions_requests_are_rejected(
    controller: RandomController, topic: CreatePartitionsTopic, code: ErrorCode, message: str | None
) -> None:
    before = controller.image
    assert grow(controller, topic) == [CreatePartitionsTopicResult(topic.name, code, message)]
    assert controller.image is before


def test_a_request_for_too_many_partitions_is_rejected_as_a_whole(controller: RandomController) -> None:
    with pytest.raises(Rejected, match="Excessively large number of additional partitions per request") as rejected:
        grow(controller, CreatePartitionsTopic("first", MAX_PARTITIONS_PER_REQUEST + 4, None))
    assert rejected.value.code is ErrorCode.POLICY_VIOLATION


def test_create_partitions_rejects_duplicate_topics(controller: RandomController) -> None:
    twice = [CreatePartitionsTopic("first", 4, None), CreatePartitionsTopic("first", 5, None)]
    assert grow(controller, *twice) == [
        CreatePartitionsTopicResult("first", ErrorCode.INVALID_REQUEST, "Duplicate topic name.")
    ]
