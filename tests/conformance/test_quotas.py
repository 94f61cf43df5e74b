"""Clients with quotas: the throttle times in their responses, and how long the broker mutes their connections.

`pytest tests/conformance/test_quotas.py --kafka` runs the same tests against Apache Kafka.
"""

from functools import partial
from time import monotonic
from uuid import uuid4

import pytest

from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.alter_client_quotas import AlterClientQuotasRequest, EntityData, OpData, RequestEntryData
from kcli_protocol.messages.create_partitions import CreatePartitionsRequest, CreatePartitionsTopic
from kcli_protocol.messages.create_topics import CreatableTopic, CreateTopicsRequest
from kcli_protocol.messages.delete_topics import DeleteTopicsRequest
from kcli_protocol.messages.fetch import FetchPartition, FetchRequest, FetchTopic
from kcli_protocol.messages.list_groups import ListGroupsRequest
from kcli_protocol.messages.metadata import MetadataRequest, MetadataRequestTopic
from kcli_protocol.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from kcli_protocol.records import batch
from kcli_protocol.records.build import build
from tests.support.waiting import until
from tests.support.workloads.raw_client import RawClient

ROUNDING_S = 0.005
PRODUCE, FETCH = 12, 12  # the last versions that identify topics by name


def limit(client, client_id, **quotas):
    entity, ops = [EntityData("client-id", client_id)], [OpData(name, value) for name, value in quotas.items()]
    (result,) = client.call(AlterClientQuotasRequest([RequestEntryData(entity, ops)])).entries
    assert result.error_code == 0


def new_topic(client):
    name = f"quotas-{uuid4()}"
    (result,) = client.call(CreateTopicsRequest([CreatableTopic(name, 1, 1)], timeout_ms=10_000)).topics
    assert result.error_code == 0
    until(partial(leads, client, name), 30, f"a leader of {name}")
    return name


def leads(client, name):
    (topic,) = client.call(MetadataRequest([MetadataRequestTopic(name=name)])).topics
    return topic.error_code == 0 and topic.partitions[0].error_code == 0


def produce(client, topic, size, acks=-1):
    records = build([batch.Record(0, 1_700_000_000_000, None, bytes(size), ())])
    topics = [TopicProduceData(topic, partition_data=[PartitionProduceData(0, records)])]
    return client.call(ProduceRequest(None, acks, 10_000, topics), PRODUCE)


def fetch(client, topic, offset):
    topics = [FetchTopic(topic, partitions=[FetchPartition(0, fetch_offset=offset, partition_max_bytes=10**6)])]
    return client.call(
        FetchRequest(max_wait_ms=0, min_bytes=1, max_bytes=10**6, session_epoch=-1, topics=topics), FETCH
    )


@pytest.fixture
def admin(broker):
    with RawClient(broker.bootstrap, "admin") as client:
        yield client


@pytest.fixture
def client_id():
    return f"client-{uuid4()}"


def test_producer_is_throttled_after_a_burst_of_ten_seconds_of_quota(broker, admin, client_id):
    topic = new_topic(admin)
    limit(admin, client_id, producer_byte_rate=10_000.0)
    with RawClient(broker.bootstrap, client_id) as client:
        began = monotonic()
        assert produce(client, topic, 90_000).throttle_time_ms == 0
        sent = monotonic()  # the throttle time starts when the broker responds; a busy client reads the response later
        throttle_ms = produce(client, topic, 15_000).throttle_time_ms  # 105 KB where the quota allows 100 KB
        elapsed_ms = (monotonic() - began) * 1000
        assert 500 - elapsed_ms <= throttle_ms <= 550  # the request overhead counts too
        assert client.call(ListGroupsRequest()).throttle_time_ms == 0
        assert monotonic() - sent >= throttle_ms / 1000 - ROUNDING_S


def test_all_connections_of_a_client_share_its_quota(broker, admin, client_id):
    topic = new_topic(admin)
    limit(admin, client_id, producer_byte_rate=10_000.0)
    with RawClient(broker.bootstrap, client_id) as first, RawClient(broker.bootstrap, client_id) as second:
        assert produce(first, topic, 90_000).throttle_time_ms == 0
        assert produce(second, topic, 50_000).throttle_time_ms > 0
    assert produce(admin, topic, 500_000).throttle_time_ms == 0


def test_consumer_over_its_quota_gets_an_empty_throttled_fetch_response(broker, admin, client_id):
    topic = new_topic(admin)
    produce(admin, topic, 45_000)
    produce(admin, topic, 45_000)
    limit(admin, client_id, consumer_byte_rate=10_000.0)
    with RawClient(broker.bootstrap, client_id) as client:
        first = fetch(client, topic, 0)
        assert first.throttle_time_ms == 0
        assert len(first.responses[0].partitions[0].records) > 90_000
        produce(admin, topic, 15_000)
        second = fetch(client, topic, 2)
        assert 0 < second.throttle_time_ms <= 600
        assert not second.responses
        # Served after the throttle time; the withheld bytes do not count against the quota.
        third = fetch(client, topic, 2)
        assert third.throttle_time_ms or len(third.responses[0].partitions[0].records) > 15_000


def test_controller_mutations_over_the_quota_are_rejected_per_topic(broker, admin, client_id):
    limit(admin, client_id, controller_mutation_rate=1.0)
    names = [f"{client_id}-{number}" for number in range(3)]
    with RawClient(broker.bootstrap, client_id) as client:
        request = CreateTopicsRequest([CreatableTopic(name, 20, 1) for name in names], timeout_ms=10_000)
        started = monotonic()
        response = client.call(request)
        elapsed_ms = (monotonic() - started) * 1000
        error_codes = {result.name: result.error_code for result in response.topics}
        assert sorted(error_codes.values()) == [
            0,
            ErrorCode.THROTTLING_QUOTA_EXCEEDED,
            ErrorCode.THROTTLING_QUOTA_EXCEEDED,
        ]
        # 20 partitions where the quota allows 11. The time that the request took counts toward the throttle.
        assert 8_999 - elapsed_ms <= response.throttle_time_ms <= 9_000
    created_topic = next(name for name, code in error_codes.items() if not code)
    with RawClient(broker.bootstrap, client_id) as client:
        (result,) = client.call(
            CreatePartitionsRequest([CreatePartitionsTopic(created_topic, 25, None)], timeout_ms=10_000)
        ).results
        assert result.error_code == ErrorCode.THROTTLING_QUOTA_EXCEEDED
    with RawClient(broker.bootstrap, client_id) as client:
        (result,) = client.call(DeleteTopicsRequest(topic_names=[created_topic], timeout_ms=10_000), 5).responses
        assert result.error_code == ErrorCode.THROTTLING_QUOTA_EXCEEDED
    with RawClient(broker.bootstrap, client_id) as client:  # DeleteTopics v4 has no THROTTLING_QUOTA_EXCEEDED
        response = client.call(DeleteTopicsRequest(topic_names=[created_topic], timeout_ms=10_000), 4)
        assert response.responses[0].error_code == 0
        assert response.throttle_time_ms > 20_000
