"""With ZooKeeper, a broker that its controller has not reached yet reports a cluster without brokers and topics."""

from typing import Any

import pytest

from kcli.client.admin.blocking_connection import UPDATE_METADATA
from kcli.client.model import CreatedTopic, NewTopic
from kcli.errors import Unreachable
from kcli_protocol.messages.api_versions import ApiVersion, ApiVersionsResponse
from kcli_protocol.messages.create_topics import CreatableTopicResult, CreateTopicsResponse
from kcli_protocol.messages.describe_cluster import DescribeClusterBroker, DescribeClusterResponse
from kcli_protocol.messages.metadata import MetadataResponse, MetadataResponseBroker
from tests.support.fake_brokers.scripted import KEYS, ScriptedBroker
from tests.support.fake_brokers.scripted_admin import admin, listed

VERSIONS = {KEYS["Metadata"]: 11, KEYS["DescribeCluster"]: 0, KEYS["CreateTopics"]: 7, UPDATE_METADATA: 7}
NEVER = 1000


def zookeeper_broker(empty_responses: int, *, is_advertised: bool = True) -> ScriptedBroker:
    """Return a broker with ZooKeeper that gets its metadata after it has reported an empty cluster so many times."""

    def is_starting() -> bool:
        return sum(name != "ApiVersions" for name, *_ in broker.requests) <= empty_responses

    def metadata(_: Any) -> MetadataResponse:
        if is_starting():
            return MetadataResponse(cluster_id="c")
        brokers = [MetadataResponseBroker(1, *broker.address)] if is_advertised else []
        return MetadataResponse(cluster_id="c", brokers=brokers, controller_id=1, topics=listed("a", "b").topics)

    def cluster(_: Any) -> DescribeClusterResponse:
        # From Kafka 3.7 on, this response omits a controller that it does not list.
        brokers = [] if is_starting() or not is_advertised else [DescribeClusterBroker(1, *broker.address)]
        return DescribeClusterResponse(cluster_id="c", brokers=brokers, controller_id=1 if brokers else -1)

    broker = ScriptedBroker(
        {
            "ApiVersions": ApiVersionsResponse(api_keys=[ApiVersion(key, 0, last) for key, last in VERSIONS.items()]),
            "Metadata": metadata,
            "DescribeCluster": cluster,
            "CreateTopics": CreateTopicsResponse(topics=[CreatableTopicResult("new")]),
        }
    )
    return broker


def test_the_next_bootstrap_server_lists_the_topics() -> None:
    with zookeeper_broker(NEVER) as starting, zookeeper_broker(0) as running, admin(starting, running) as kafka:
        assert [topic.name for topic in kafka.list_topics()] == ["a", "b"]


@pytest.mark.parametrize("empty_responses", [1, 2, 3])
def test_a_list_of_brokers_waits_for_the_only_bootstrap_server(empty_responses: int) -> None:
    with zookeeper_broker(empty_responses) as starting, admin(starting) as kafka:
        assert [broker.id for broker in kafka.describe_cluster().brokers] == [1]


def test_a_creation_waits_for_the_only_bootstrap_server() -> None:
    with zookeeper_broker(20) as starting, admin(starting) as kafka:
        assert isinstance(kafka.create_topics([NewTopic("new", 1, 1)])[0], CreatedTopic)


def test_a_broker_that_never_gets_metadata_fails_the_call_at_its_timeout() -> None:
    with (
        zookeeper_broker(NEVER) as starting,
        admin(starting, configs={"default.api.timeout.ms": "5000"}) as kafka,
        pytest.raises(Unreachable, match="has no metadata yet"),
    ):
        kafka.list_topics()


def test_a_listener_that_is_not_advertised_lists_its_topics_at_once() -> None:
    with zookeeper_broker(0, is_advertised=False) as broker, admin(broker) as kafka:
        assert [topic.name for topic in kafka.list_topics()] == ["a", "b"]
    assert [name for name, *_ in broker.requests] == ["ApiVersions", "Metadata"]


def test_a_listener_that_is_not_advertised_reports_its_cluster_at_once() -> None:
    with zookeeper_broker(0, is_advertised=False) as broker, admin(broker) as kafka:
        assert kafka.describe_cluster().id == "c"
    assert [name for name, *_ in broker.requests] == ["ApiVersions", "DescribeCluster", "Metadata"]
