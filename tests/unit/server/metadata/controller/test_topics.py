"""The error messages are those of Apache Kafka 4.3.1 in topics.record."""

from collections.abc import Sequence
from uuid import UUID

import pytest

from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import LeaderEpoch, NodeId, TopicId
from kcli_protocol.messages.create_topics import (
    CreatableReplicaAssignment,
    CreatableTopic,
    CreatableTopicConfig,
    CreatableTopicResult,
    CreateTopicsRequest,
)
from kcli_protocol.messages.delete_topics import DeletableTopicResult, DeleteTopicsRequest, DeleteTopicState
from kcli_server.metadata import metadata_records as r
from kcli_server.metadata.controller import topics
from kcli_server.metadata.controller.topics import MAX_PARTITIONS_PER_REQUEST
from kcli_server.model.configs.definition import ResourceType
from tests.unit.server.metadata.random_controller import RandomController

ABSENT = UUID(int=777)


@pytest.fixture
def controller() -> RandomController:
    controller = RandomController(0)
    controller.add_brokers(0, 1, 2, 3)
    return controller


def ids(start: int = 501) -> topics.NewId:
    numbers = iter(range(start, start + 10_000))
    return lambda: TopicId(UUID(int=next(numbers)))


def wanted(name: str = "first", partitions: int = 1, factor: int = 1, **configs: str | None) -> CreatableTopic:
    config_entries = [CreatableTopicConfig(key.replace("_", "."), value) for key, value in configs.items()]
    return CreatableTopic(name, partitions, factor, configs=config_entries)


def manual(name: str, *lists: Sequence[int], factor: int = -1, partitions: int = -1) -> CreatableTopic:
    assignments = [CreatableReplicaAssignment(at, brokers) for at, brokers in enumerate(lists)]
    return CreatableTopic(name, partitions, factor, assignments=assignments)


def create(
    controller: RandomController, *creatable: CreatableTopic, validate_only: bool = False
) -> Sequence[CreatableTopicResult]:
    request = CreateTopicsRequest(creatable, validate_only=validate_only)
    decision = topics.create_topics(controller.image, controller.static_configs, request, ids(), lambda stop: 0)
    controller.append(decision.records)
    return decision.response.topics


def rejection(controller: RandomController, topic: CreatableTopic) -> tuple[ErrorCode, str | None]:
    before = controller.image
    (result,) = create(controller, topic)
    assert controller.image is before
    return ErrorCode(result.error_code), result.error_message


def test_creating_a_topic_writes_topic_config_and_partition_records(controller: RandomController) -> None:
    """The order is that of Kafka. A topic with min.insync.replicas also gets a record that clears eligible replicas."""
    (result,) = create(controller, wanted("first", 2, 3, min_insync_replicas="2", retention_ms="1"))
    topic_id = TopicId(UUID(int=501))
    dirs = {broker_id: broker.directories[0] for broker_id, broker in controller.image.brokers.items()}

    def partition(index: int, *replicas: int) -> r.PartitionRecord:
        node_ids = tuple(NodeId(broker_id) for broker_id in replicas)
        return r.PartitionRecord(
            index, topic_id, node_ids, node_ids, leader=node_ids[0], leader_epoch=LeaderEpoch(0), partition_epoch=0,
            directories=tuple(dirs[broker_id] for broker_id in node_ids),
        )  # fmt: skip

    assert controller.batches[-1][1] == (
        r.TopicRecord("first", topic_id),
        r.ConfigRecord(ResourceType.TOPIC, "first", "min.insync.replicas", "2"),
        r.ConfigRecord(ResourceType.TOPIC, "first", "retention.ms", "1"),
        r.ClearElrRecord("first"),
        partition(0, 0, 1, 2),
        partition(1, 1, 2, 3),
    )
    assert (result.name, result.topic_id, result.error_code, result.error_message) == ("first", topic_id, 0, None)
    assert (result.num_partitions, result.replication_factor) == (2, 3)


def test_create_topics_response_includes_all_configs_of_the_topic(controller: RandomController) -> None:
    (result,) = create(controller, wanted(retention_ms="1"))
    assert result.configs is not None
    configs = {config.name: (config.value, config.config_source) for config in result.configs}
    assert len(configs) == 37
    assert (configs["retention.ms"], configs["min.insync.replicas"], configs["flush.ms"]) == (
        ("1", 1),
        ("1", 3),
        ("9223372036854775807", 5),
    )


def test_validate_only_writes_nothing_and_returns_the_same_response(controller: RandomController) -> None:
    before = controller.image
    (dry,) = create(controller, wanted(), validate_only=True)
    assert controller.image is before
    (wet,) = create(controller, wanted())
    assert dry == wet


def test_partition_count_and_replication_factor_default_to_broker_configs(controller: RandomController) -> None:
    controller.static_configs |= {"num.partitions": "3", "default.replication.factor": "2"}
    (result,) = create(controller, wanted("first", -1, -1))
    assert (result.num_partitions, result.replication_factor) == (3, 2)


def test_fenced_brokers_become_replicas_but_not_in_sync(controller: RandomController) -> None:
    controller.append(controller.register_broker(3).records)
    create(controller, manual("manual", [3, 0]))
    partition = controller.image.topics["manual"].partitions[0]
    assert (partition.replicas, partition.isr, partition.leader) == ((3, 0), (0,), 0)


def test_one_invalid_topic_does_not_affect_the_others(controller: RandomController) -> None:
    results = create(controller, wanted("a.b"), wanted("bad name"), wanted("a_b"), wanted("c"))
    assert [ErrorCode(result.error_code).name for result in results] == [
        "NONE",
        "INVALID_TOPIC_EXCEPTION",
        "INVALID_TOPIC_EXCEPTION",
        "NONE",
    ]
    assert results[2].error_message == "Topic 'a_b' collides with existing topic: a.b"
    assert list(controller.image.topics) == ["a.b", "c"]


def test_topic_listed_twice_in_create_topics_is_rejected(controller: RandomController) -> None:
    (result,) = create(controller, wanted("twice"), wanted("twice"))
    assert (result.error_code, result.error_message) == (ErrorCode.INVALID_REQUEST, "Duplicate topic name.")


def test_existing_colliding_and_reserved_names_are_rejected(controller: RandomController) -> None:
    create(controller, wanted("with.dot"))
    assert rejection(controller, wanted("with.dot")) == (
        ErrorCode.TOPIC_ALREADY_EXISTS,
        "Topic 'with.dot' already exists.",
    )
    assert rejection(controller, wanted("with_dot")) == (
        ErrorCode.INVALID_TOPIC_EXCEPTION,
        "Topic 'with_dot' collides with existing topic: with.dot",
    )
    assert rejection(controller, wanted("__cluster_metadata"))[0] is ErrorCode.INVALID_REQUEST


BAD = ErrorCode.INVALID_REPLICA_ASSIGNMENT


@pytest.mark.parametrize(
    ("topic", "code", "message"),
    [
        (
            wanted("big", 1, 5),
            ErrorCode.INVALID_REPLICATION_FACTOR,
            "Unable to replicate the partition 5 time(s): The target replication factor of 5 cannot be reached because "
            "only 4 broker(s) are registered or some brokers have all their log directories cordoned.",
        ),
        (
            wanted("x", 1, 0),
            ErrorCode.INVALID_REPLICATION_FACTOR,
            "Replication factor must be larger than 0, or -1 to use the default value.",
        ),
        (
            wanted("x", 0),
            ErrorCode.INVALID_PARTITIONS,
            "Number of partitions was set to an invalid non-positive value.",
        ),
        (
            wanted("x", MAX_PARTITIONS_PER_REQUEST + 1),
            ErrorCode.POLICY_VIOLATION,
            "Excessively large number of partitions per request.",
        ),
        (
            wanted("x", retention_ms="abc"),
            ErrorCode.INVALID_CONFIG,
            "Invalid value abc for configuration retention.ms: Not a number of type LONG",
        ),
        (wanted("x", no_such="1"), ErrorCode.INVALID_CONFIG, "Unknown topic config name: no.such"),
        (
            wanted("x", retention_ms=None, flush_ms=None),
            ErrorCode.INVALID_CONFIG,
            "Null value not supported for topic configs: retention.ms,flush.ms",
        ),
        (
            manual("x", [0, 9]),
            BAD,
            "The manual partition assignment includes broker 9, but no such broker is registered.",
        ),
        (manual("x", [0, 0]), BAD, "The manual partition assignment includes the broker 0 more than once."),
        (manual("x", []), BAD, "The manual partition assignment includes an empty replica list."),
        (
            manual("x", [0], [1, 2]),
            BAD,
            "The manual partition assignment includes a partition with 2 replica(s), but this is not consistent with "
            "previous partitions, which have 1 replica(s).",
        ),
        (
            manual("x", [0], factor=1),
            ErrorCode.INVALID_REQUEST,
            "A manual partition assignment was specified, but replication factor was not set to -1.",
        ),
        (
            manual("x", [0], partitions=1),
            ErrorCode.INVALID_REQUEST,
            "A manual partition assignment was specified, but numPartitions was not set to -1.",
        ),
        (
            CreatableTopic("x", -1, -1, [CreatableReplicaAssignment(1, [0])]),
            BAD,
            "partitions should be a consecutive 0-based integer sequence",
        ),
        (
            CreatableTopic("x", -1, -1, [CreatableReplicaAssignment(0, [0])] * 2),
            BAD,
            "Found multiple manual partition assignments for partition 0",
        ),
    ],
)
def test_invalid_topics_are_rejected(
    controller: RandomController, topic: CreatableTopic, code: ErrorCode, message: str
) -> None:
    assert rejection(controller, topic) == (code, message)


def test_a_new_partition_needs_an_online_replica(controller: RandomController) -> None:
    controller.append(controller.register_broker(3).records)
    assert rejection(controller, manual("x", [3])) == (
        BAD,
        "All brokers specified in the manual partition assignment for partition 0 are fenced or in controlled "
        "shutdown.",
    )


def test_the_partition_limit_applies_to_the_whole_request(controller: RandomController) -> None:
    results = create(controller, wanted("a", MAX_PARTITIONS_PER_REQUEST), wanted("b"))
    assert [ErrorCode(result.error_code).name for result in results] == ["NONE", "POLICY_VIOLATION"]


# Delete


def delete(
    controller: RandomController, *deletions: DeleteTopicState, enabled: bool = True
) -> Sequence[DeletableTopicResult]:
    decision = topics.delete_topics(controller.image, DeleteTopicsRequest(topics=deletions), enabled=enabled)
    controller.append(decision.records)
    return decision.response.responses


def test_topics_are_deleted_by_name_and_by_id(controller: RandomController) -> None:
    create(controller, wanted("a"), wanted("b"), wanted("c"))
    a, b = (controller.image.topics[name].topic_id for name in "ab")
    assert delete(controller, DeleteTopicState("a"), DeleteTopicState(None, b)) == [
        DeletableTopicResult("a", a),
        DeletableTopicResult("b", b),
    ]
    assert controller.batches[-1][1] == (r.RemoveTopicRecord(a), r.RemoveTopicRecord(b))
    assert list(controller.image.topics) == ["c"]


def test_old_delete_topics_versions_use_the_topic_names_field(controller: RandomController) -> None:
    create(controller, wanted("a"))
    decision = topics.delete_topics(controller.image, DeleteTopicsRequest(topic_names=["a", "x"]))
    assert [(result.name, result.error_code) for result in decision.response.responses] == [
        ("a", 0),
        ("x", ErrorCode.UNKNOWN_TOPIC_OR_PARTITION),
    ]
    assert len(decision.records) == 1


@pytest.mark.parametrize(
    ("topic", "code", "message"),
    [
        (
            DeleteTopicState("x"),
            ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
            "This server does not host this topic-partition.",
        ),
        (DeleteTopicState(None, ABSENT), ErrorCode.UNKNOWN_TOPIC_ID, "This server does not host this topic ID."),
        (DeleteTopicState(None), ErrorCode.INVALID_REQUEST, "Neither topic name nor id were specified."),
        (
            DeleteTopicState("x", ABSENT),
            ErrorCode.INVALID_REQUEST,
            "You may not specify both topic name and topic id.",
        ),
    ],
)
def test_invalid_deletions_are_rejected(
    controller: RandomController, topic: DeleteTopicState, code: ErrorCode, message: str
) -> None:
    assert delete(controller, topic) == [DeletableTopicResult(topic.name, topic.topic_id, code, message)]


def test_topic_listed_twice_in_delete_topics_is_not_deleted(controller: RandomController) -> None:
    create(controller, wanted("a"))
    a = controller.image.topics["a"].topic_id
    assert [result.error_message for result in delete(controller, DeleteTopicState("a"), DeleteTopicState("a"))] == [
        "Duplicate topic name."
    ]
    assert [
        result.error_message for result in delete(controller, DeleteTopicState("a"), DeleteTopicState(None, a))
    ] == [
        "Duplicate topic name.",
        "Duplicate topic id.",
    ]
    assert "a" in controller.image.topics


def test_deletion_can_be_disabled(controller: RandomController) -> None:
    create(controller, wanted("a"))
    (result,) = delete(controller, DeleteTopicState("a"), enabled=False)
    assert result.error_code == ErrorCode.TOPIC_DELETION_DISABLED
    assert "a" in controller.image.topics
