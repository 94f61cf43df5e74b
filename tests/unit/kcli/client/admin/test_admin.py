"""The admin client over real sockets, against a scripted broker that uses the production codec."""

from uuid import UUID

import pytest

from kcli.client.model import (
    ZERO_ID,
    Broker,
    Cluster,
    ConfigChange,
    ConfigEntry,
    ConfigResource,
    CreatedTopic,
    NewTopic,
    Partition,
    Reassignment,
    Synonym,
    Topic,
    TopicListing,
    TopicPartition,
)
from kcli.client.model.nodes import Quorum, QuorumNode, QuorumReplica
from kcli.errors import BrokerError
from kcli_protocol.messages import create_partitions as growing
from kcli_protocol.messages import create_topics as creating
from kcli_protocol.messages import delete_topics as deleting
from kcli_protocol.messages import describe_cluster as clusters
from kcli_protocol.messages import describe_configs as configs
from kcli_protocol.messages import describe_quorum as quorums
from kcli_protocol.messages import describe_topic_partitions as describing
from kcli_protocol.messages import incremental_alter_configs as altering
from kcli_protocol.messages import list_partition_reassignments as moving
from kcli_protocol.messages import metadata
from tests.support.fake_brokers.scripted import ScriptedBroker
from tests.support.fake_brokers.scripted_admin import ID, TEXT_ID, admin, listed


def page(name: str, *ids: int, cursor: tuple[str, int] | None = None) -> describing.DescribeTopicPartitionsResponse:
    partitions = tuple(
        describing.DescribeTopicPartitionsResponsePartition(
            partition_index=index, leader_id=1, replica_nodes=(1,), isr_nodes=(1,), eligible_leader_replicas=(2,)
        )
        for index in ids
    )
    topic = describing.DescribeTopicPartitionsResponseTopic(name=name, topic_id=ID, partitions=partitions)
    following = describing.Cursor(topic_name=cursor[0], partition_index=cursor[1]) if cursor else None
    return describing.DescribeTopicPartitionsResponse(topics=(topic,), next_cursor=following)


def test_topics_are_listed_by_name_with_their_ids() -> None:
    with ScriptedBroker({"Metadata": listed("b", "a")}) as broker, admin(broker) as kafka:
        assert kafka.list_topics() == (TopicListing("a", TEXT_ID, False), TopicListing("b", TEXT_ID, False))
    assert [(name, version) for name, version, _ in broker.requests] == [("ApiVersions", 0), ("Metadata", 13)]
    request = broker.requests[1][2]
    assert (request.topics, request.allow_auto_topic_creation) == (None, False)


def test_the_newest_version_that_both_sides_speak_is_used() -> None:
    with ScriptedBroker({"Metadata": listed("a")}, {"Metadata": (0, 8)}) as broker, admin(broker) as kafka:
        assert kafka.list_topics() == (TopicListing("a", ZERO_ID, False),)
    assert broker.requests[1][1] == 8


def test_no_common_api_version_raises_unsupported_version() -> None:
    with ScriptedBroker({"Metadata": listed()}, {"Metadata": (90, 91)}) as broker, admin(broker) as kafka:
        with pytest.raises(BrokerError, match="does not support Metadata") as rejected:
            kafka.list_topics()
        assert (rejected.value.name, rejected.value.advice) == ("UNSUPPORTED_VERSION", None)


def test_describe_topics_merges_a_topic_split_across_pages() -> None:
    """KIP-966: the cursor in the response is the start of the next request."""
    pages = iter(
        [page("a", 0, 1, cursor=TopicPartition("a", 2)), page("a", 2, cursor=TopicPartition("b", 0)), page("b", 0)]
    )
    with ScriptedBroker({"DescribeTopicPartitions": lambda _: next(pages)}) as broker, admin(broker) as kafka:
        topics = kafka.describe_topics(["b", "a"], page=2)
    assert [(topic.name, [partition.id for partition in topic.partitions]) for topic in topics] == [
        ("a", [0, 1, 2]),
        ("b", [0]),
    ]
    requests = [request for name, _, request in broker.requests[1:]]
    assert [[topic.name for topic in request.topics] for request in requests] == [["a", "b"], ["a", "b"], ["b"]]
    assert [(c.topic_name, c.partition_index) if (c := r.cursor) else None for r in requests] == [
        None,
        ("a", 2),
        ("b", 0),
    ]
    assert {request.response_partition_limit for request in requests} == {2}


def test_describe_topics_returns_leader_replicas_isr_and_elr() -> None:
    with ScriptedBroker({"DescribeTopicPartitions": page("a", 0)}) as broker, admin(broker) as kafka:
        (topic,) = kafka.describe_topics()
    assert topic == Topic("a", TEXT_ID, (Partition(0, 1, (1,), (1,), (2,), ()),), False)


def test_describe_topics_falls_back_to_metadata_without_elr() -> None:
    partition = metadata.MetadataResponsePartition(
        partition_index=0, leader_id=-1, replica_nodes=(1, 2), isr_nodes=(1,)
    )
    response = metadata.MetadataResponse(
        topics=(
            metadata.MetadataResponseTopic(name="a", topic_id=ID, partitions=(partition,)),
            metadata.MetadataResponseTopic(name="absent", error_code=3),
        )
    )
    with ScriptedBroker({"Metadata": response}) as broker, admin(broker) as kafka:
        assert kafka.describe_topics(["a", "absent"]) == (
            Topic("a", TEXT_ID, (Partition(0, None, (1, 2), (1,), None, None),), False),
        )


def test_a_topic_is_found_by_id() -> None:
    response = metadata.MetadataResponse(
        topics=(
            metadata.MetadataResponseTopic(name="a", topic_id=ID),
            metadata.MetadataResponseTopic(name=None, topic_id=UUID(int=5), error_code=100),
        )
    )
    with ScriptedBroker({"Metadata": response}) as broker, admin(broker) as kafka:
        assert kafka.describe_topics_by_id([TEXT_ID]) == (Topic("a", TEXT_ID, (), False),)
    (requested,) = broker.requests[1][2].topics
    assert (requested.topic_id, requested.name) == (ID, None)


def test_describe_by_id_lists_all_topics_on_brokers_without_id_lookup() -> None:
    """Kafka 2.8 to 3.0 return topic IDs, but cannot look topics up by ID.

    Source: MetadataRequest.json, versions 10 and 11.
    """
    topics = (metadata.MetadataResponseTopic(name="a", topic_id=ID), metadata.MetadataResponseTopic(name="b"))
    with (
        ScriptedBroker({"Metadata": metadata.MetadataResponse(topics=topics)}, {"Metadata": (0, 11)}) as broker,
        admin(broker) as kafka,
    ):
        assert kafka.describe_topics_by_id([TEXT_ID]) == (Topic("a", TEXT_ID, (), False),)
    assert broker.requests[1][2].topics is None


def test_describe_topics_raises_on_topic_authorization_failure() -> None:
    response = metadata.MetadataResponse(topics=(metadata.MetadataResponseTopic(name="a", error_code=29),))
    with (
        ScriptedBroker({"Metadata": response}) as broker,
        admin(broker) as kafka,
        pytest.raises(BrokerError, match="Topic authorization failed"),
    ):
        kafka.describe_topics(["a"])


def test_create_topics_returns_a_result_or_error_per_topic() -> None:
    created = creating.CreatableTopicResult(name="a", topic_id=ID, num_partitions=2, replication_factor=1)
    bad = creating.CreatableTopicResult(name="b", error_code=36, error_message="Topic 'b' already exists.")
    reply = creating.CreateTopicsResponse(topics=(bad, created))
    with ScriptedBroker({"CreateTopics": reply}) as broker, admin(broker) as kafka:
        first, second = kafka.create_topics(
            [NewTopic("a", configs={"k": "v"}), NewTopic("b", assignment=((1, 2), (2, 1)))], validate_only=True
        )
    assert first == CreatedTopic("a", TEXT_ID, 2, 1)
    assert isinstance(second, BrokerError)
    assert (second.code, second.message) == (36, "Topic 'b' already exists.")
    request = broker.requests[1][2]
    requested = [(t.name, t.num_partitions, t.replication_factor, len(t.assignments)) for t in request.topics]
    assert (requested, request.validate_only, request.timeout_ms) == (
        [("a", -1, -1, 0), ("b", -1, -1, 2)],
        True,
        30_000,
    )
    assert [(c.name, c.value) for c in request.topics[0].configs] == [("k", "v")]
    assert [tuple(a.broker_ids) for a in request.topics[1].assignments] == [(1, 2), (2, 1)]


@pytest.mark.parametrize("version", [5, 6])
def test_topics_are_deleted_by_name_in_every_version(version: int) -> None:
    topics = (deleting.DeletableTopicResult(name="a"), deleting.DeletableTopicResult(name="b", error_code=73))
    response = deleting.DeleteTopicsResponse(responses=topics)
    with ScriptedBroker({"DeleteTopics": response}, {"DeleteTopics": (1, version)}) as broker, admin(broker) as kafka:
        errors = kafka.delete_topics(["a", "b"])
    assert {name: rejected and rejected.name for name, rejected in errors.items()} == {
        "a": None,
        "b": "TOPIC_DELETION_DISABLED",
    }
    request = broker.requests[1][2]
    assert [*request.topic_names, *(topic.name for topic in request.topics)] == ["a", "b"]


def test_empty_topic_list_sends_no_request() -> None:
    with ScriptedBroker({}) as broker, admin(broker) as kafka:
        assert (kafka.delete_topics([]), kafka.describe_topics([])) == ({}, ())
    assert broker.requests == []


def test_partitions_are_added_with_or_without_an_assignment() -> None:
    response = growing.CreatePartitionsResponse(
        results=(
            growing.CreatePartitionsTopicResult(name="a"),
            growing.CreatePartitionsTopicResult(name="b", error_code=37),
        )
    )
    with ScriptedBroker({"CreatePartitions": response}) as broker, admin(broker) as kafka:
        errors = kafka.create_partitions({"a": 3, "b": 4}, {"b": [(1, 2)]})
    assert {name: error and error.code for name, error in errors.items()} == {"a": None, "b": 37}
    requested = [
        (t.name, t.count, t.assignments and [tuple(x.broker_ids) for x in t.assignments])
        for t in broker.requests[1][2].topics
    ]
    assert requested == [("a", 3, None), ("b", 4, [(1, 2)])]


def test_describe_configs_returns_sources_synonyms_and_errors() -> None:
    synonym = configs.DescribeConfigsSynonym(name="log.retention.ms", value="5", source=4)
    entries = (
        configs.DescribeConfigsResourceResult(name="retention.ms", value="5", config_source=1, synonyms=(synonym,)),
        configs.DescribeConfigsResourceResult(name="secret", value=None, config_source=5, is_sensitive=True),
    )
    results = (
        configs.DescribeConfigsResult(resource_type=2, resource_name="b", error_code=3),
        configs.DescribeConfigsResult(resource_type=2, resource_name="a", configs=entries),
    )
    response = configs.DescribeConfigsResponse(results=results)
    with ScriptedBroker({"DescribeConfigs": response}) as broker, admin(broker) as kafka:
        described = kafka.describe_configs(
            [ConfigResource("topic", "a"), ConfigResource("topic", "b")], ["x"], synonyms=True
        )
    assert described[ConfigResource("topic", "a")] == (
        ConfigEntry(
            "retention.ms",
            "5",
            "DYNAMIC_TOPIC_CONFIG",
            synonyms=(Synonym("log.retention.ms", "5", "STATIC_BROKER_CONFIG"),),
        ),
        ConfigEntry("secret", None, "DEFAULT_CONFIG", sensitive=True),
    )
    assert isinstance(described[ConfigResource("topic", "b")], BrokerError)
    request = broker.requests[1][2]
    assert (request.include_synonyms, [tuple(r.configuration_keys) for r in request.resources]) == (True, [("x",)] * 2)


def test_describe_configs_returns_only_the_requested_defaults() -> None:
    entries = tuple(
        configs.DescribeConfigsResourceResult(name=name, value="1", config_source=source)
        for name, source in (TopicPartition("a", 5), TopicPartition("b", 5), TopicPartition("c", 1))
    )
    response = configs.DescribeConfigsResponse(
        results=(configs.DescribeConfigsResult(resource_type=2, resource_name="t", configs=entries),)
    )
    with ScriptedBroker({"DescribeConfigs": response}) as broker, admin(broker) as kafka:
        (described,) = kafka.describe_configs([ConfigResource("topic", "t")], defaults=["b"]).values()
    assert described == (ConfigEntry("b", "1", "DEFAULT_CONFIG"), ConfigEntry("c", "1", "DYNAMIC_TOPIC_CONFIG"))


def test_incremental_alter_configs_sends_set_and_delete() -> None:
    response = altering.IncrementalAlterConfigsResponse(
        responses=(altering.AlterConfigsResourceResponse(resource_type=4, resource_name="1"),)
    )
    with ScriptedBroker({"IncrementalAlterConfigs": response}) as broker, admin(broker) as kafka:
        changes = {ConfigResource("broker", "1"): [ConfigChange("a", "1"), ConfigChange("b", None, "delete")]}
        assert kafka.incremental_alter_configs(changes, validate_only=True) == {ConfigResource("broker", "1"): None}
    (resource,) = broker.requests[1][2].resources
    assert [(c.name, c.config_operation, c.value) for c in resource.configs] == [("a", 0, "1"), ("b", 1, None)]


def test_the_cluster_is_described() -> None:
    nodes = (
        clusters.DescribeClusterBroker(broker_id=2, host="b", port=2, rack="r"),
        clusters.DescribeClusterBroker(broker_id=1, host="a", port=1, is_fenced=True),
    )
    response = clusters.DescribeClusterResponse(cluster_id="c", controller_id=-1, brokers=nodes)
    with ScriptedBroker({"DescribeCluster": response}) as broker, admin(broker) as kafka:
        brokers = (Broker(1, "a", 1, None, True), Broker(2, "b", 2, "r"))
        assert kafka.describe_cluster() == Cluster("c", None, brokers)


def test_describe_cluster_falls_back_to_metadata_on_older_brokers() -> None:
    nodes = (
        metadata.MetadataResponseBroker(node_id=2, host="b", port=2),
        metadata.MetadataResponseBroker(node_id=1, host="a", port=1),
    )
    response = metadata.MetadataResponse(brokers=nodes, cluster_id="c", controller_id=2)
    with ScriptedBroker({"Metadata": response}, {"Metadata": (0, 9)}) as broker, admin(broker) as kafka:
        assert kafka.describe_cluster() == Cluster("c", 2, (Broker(1, "a", 1), Broker(2, "b", 2)))


def test_ongoing_partition_reassignments_are_listed() -> None:
    partition = moving.OngoingPartitionReassignment(
        partition_index=3, replicas=(1, 2, 3), adding_replicas=(3,), removing_replicas=(1,)
    )
    response = moving.ListPartitionReassignmentsResponse(
        topics=(moving.OngoingTopicReassignment(name="a", partitions=(partition,)),)
    )
    with ScriptedBroker({"ListPartitionReassignments": response}) as broker, admin(broker) as kafka:
        assert kafka.list_partition_reassignments() == (Reassignment("a", 3, (1, 2, 3), (3,), (1,)),)


def test_the_quorum_is_described() -> None:
    voter = quorums.ReplicaState(
        replica_id=1, replica_directory_id=ID, log_end_offset=9, last_fetch_timestamp=7, last_caught_up_timestamp=8
    )
    partition = quorums.ResponsePartitionData(leader_id=1, leader_epoch=4, high_watermark=9, current_voters=(voter,))
    listener = quorums.Listener(name="CONTROLLER", host="h", port=60000)
    response = quorums.DescribeQuorumResponse(
        topics=(quorums.ResponseTopicData(topic_name="__cluster_metadata", partitions=(partition,)),),
        nodes=(quorums.Node(node_id=1, listeners=(listener,)),),
    )
    with ScriptedBroker({"DescribeQuorum": response}) as broker, admin(broker) as kafka:
        nodes = (QuorumNode(1, (("CONTROLLER", "h", 60000),)),)
        assert kafka.describe_quorum() == Quorum(1, 4, 9, (QuorumReplica(1, TEXT_ID, 9, 7, 8),), (), nodes)


def test_describe_quorum_raises_on_cluster_authorization_failure() -> None:
    partition = quorums.ResponsePartitionData(error_code=31)
    response = quorums.DescribeQuorumResponse(topics=(quorums.ResponseTopicData(partitions=(partition,)),))
    with (
        ScriptedBroker({"DescribeQuorum": response}) as broker,
        admin(broker) as kafka,
        pytest.raises(BrokerError, match="Cluster authorization failed"),
    ):
        kafka.describe_quorum()
