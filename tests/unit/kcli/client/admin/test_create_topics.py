"""CreateTopics on brokers that are old, withhold the counts, or lose their controller."""

import pytest

from kcli.client.model import CreatedTopic, NewTopic
from kcli.errors import BrokerError
from kcli.topics.render.topics import created, created_data
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages import metadata
from kcli_protocol.messages.create_topics import CreatableTopicResult, CreateTopicsResponse
from tests.support.fake_brokers.scripted import ScriptedBroker
from tests.support.fake_brokers.scripted_admin import admin


def response(error=0):
    return CreateTopicsResponse(topics=[CreatableTopicResult("t", error_code=error)])


def test_brokers_before_2_4_need_both_counts():
    with ScriptedBroker({"CreateTopics": response()}, {"CreateTopics": (0, 3)}) as broker, admin(broker) as kafka:
        with pytest.raises(BrokerError, match="need the number of partitions and the replication factor of t"):
            kafka.create_topics([NewTopic("t", 3)])
        (topic,) = kafka.create_topics([NewTopic("t", 3, 2)])
    assert (topic.partitions, topic.replication_factor) == (3, 2)


def test_a_withheld_count_is_the_requested_one_or_unknown():
    with ScriptedBroker({"CreateTopics": response()}) as broker, admin(broker) as kafka:
        (topic,) = kafka.create_topics([NewTopic("t", 3)], validate_only=True)
    assert created(topic, {}, dry_run=True) == "Would create topic t: 3 partitions, default replication factor.\n"
    assert created_data(topic) == {"topic": "t", "id": None, "partitionCount": 3, "replicationFactor": None}


@pytest.mark.parametrize(("kraft_apis", "outcome"), [({"DescribeQuorum": None}, CreatedTopic), ({}, BrokerError)])
def test_not_controller_may_follow_the_work_only_if_brokers_forward_requests(kraft_apis, outcome):
    def cluster(request):
        partition = metadata.MetadataResponsePartition(replica_nodes=[0])
        return metadata.MetadataResponse(
            brokers=[metadata.MetadataResponseBroker(0, *broker.address)],
            controller_id=0,
            topics=[metadata.MetadataResponseTopic(name="t", partitions=[partition])],
        )

    errors = iter([ErrorCode.NOT_CONTROLLER, ErrorCode.TOPIC_ALREADY_EXISTS])
    responses = {"Metadata": cluster, "CreateTopics": lambda _: response(next(errors)), **kraft_apis}
    with ScriptedBroker(responses) as broker, admin(broker) as kafka:
        assert isinstance(kafka.create_topics([NewTopic("t", 1, 1)])[0], outcome)
