"""Clients with quotas: the throttle times in their responses, and how long the broker ignores them.

`pytest tests/conformance/test_quotas.py --kafka` puts the same to Apache Kafka.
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
from tests.support.asking import Asking
from tests.support.waiting import until

ROUNDING_S = 0.005
PRODUCE, FETCH = 12, 12  # the last versions that name topics


def limit(client, client_id, **quotas):
    entity, ops = [EntityData("client-id", client_id)], [OpData(name, value) for name, value in quotas.items()]
    (row,) = client.ask(AlterClientQuotasRequest([RequestEntryData(entity, ops)])).entries
    assert row.error_code == 0


def new_topic(client):
    name = f"quotas-{uuid4()}"
    (row,) = client.ask(CreateTopicsRequest([CreatableTopic(name, 1, 1)], timeout_ms=10_000)).topics
    assert row.error_code == 0
    until(partial(leads, client, name), 30, f"a leader of {name}")
    return name


def leads(client, name):
    (topic,) = client.ask(MetadataRequest([MetadataRequestTopic(name=name)])).topics
    return topic.error_code == 0 and topic.partitions[0].error_code == 0


def produce(client, topic, size, acks=-1):
    records = build([batch.Record(0, 1_700_000_000_000, None, bytes(size), ())])
    rows = [TopicProduceData(topic, partition_data=[PartitionProduceData(0, records)])]
    return client.ask(ProduceRequest(None, acks, 10_000, rows), PRODUCE)


def fetch(client, topic, offset):
    rows = [FetchTopic(topic, partitions=[FetchPartition(0, fetch_offset=offset, partition_max_bytes=10**6)])]
    return client.ask(FetchRequest(max_wait_ms=0, min_bytes=1, max_bytes=10**6, session_epoch=-1, topics=rows), FETCH)


@pytest.fixture
def admin(broker):
    with Asking(broker.bootstrap, "admin") as client:
        yield client


@pytest.fixture
def client_id():
    return f"client-{uuid4()}"


def test_a_producer_may_send_ten_seconds_worth_at_once_and_waits_for_more(broker, admin, client_id):
    topic = new_topic(admin)
    limit(admin, client_id, producer_byte_rate=10_000.0)
    with Asking(broker.bootstrap, client_id) as client:
        began = monotonic()
        assert produce(client, topic, 90_000).throttle_time_ms == 0
        sent = monotonic()  # the broker's time runs from its answer, which a busy client reads later
        told_ms = produce(client, topic, 15_000).throttle_time_ms  # 105 KB where 100 KB are due
        elapsed_ms = (monotonic() - began) * 1000
        assert 500 - elapsed_ms <= told_ms <= 550  # what surrounds the records counts, too
        assert client.ask(ListGroupsRequest()).throttle_time_ms == 0
        assert monotonic() - sent >= told_ms / 1000 - ROUNDING_S


def test_all_connections_of_a_client_share_its_quota(broker, admin, client_id):
    topic = new_topic(admin)
    limit(admin, client_id, producer_byte_rate=10_000.0)
    with Asking(broker.bootstrap, client_id) as first, Asking(broker.bootstrap, client_id) as second:
        assert produce(first, topic, 90_000).throttle_time_ms == 0
        assert produce(second, topic, 50_000).throttle_time_ms > 0
    assert produce(admin, topic, 500_000).throttle_time_ms == 0


def test_a_consumer_that_has_read_too_much_gets_nothing_for_a_while(broker, admin, client_id):
    topic = new_topic(admin)
    produce(admin, topic, 45_000)
    produce(admin, topic, 45_000)
    limit(admin, client_id, consumer_byte_rate=10_000.0)
    with Asking(broker.bootstrap, client_id) as client:
        first = fetch(client, topic, 0)
        assert first.throttle_time_ms == 0
        assert len(first.responses[0].partitions[0].records) > 90_000
        produce(admin, topic, 15_000)
        second = fetch(client, topic, 2)
        assert 0 < second.throttle_time_ms <= 600
        assert not second.responses
        third = fetch(client, topic, 2)  # answered when the time is over, and what was not given does not count
        assert third.throttle_time_ms or len(third.responses[0].partitions[0].records) > 15_000


def test_mutations_beyond_a_quota_are_refused_one_by_one(broker, admin, client_id):
    limit(admin, client_id, controller_mutation_rate=1.0)
    names = [f"{client_id}-{number}" for number in range(3)]
    with Asking(broker.bootstrap, client_id) as client:
        request = CreateTopicsRequest([CreatableTopic(name, 20, 1) for name in names], timeout_ms=10_000)
        answer = client.ask(request)
        error_codes = {row.name: row.error_code for row in answer.topics}
        assert sorted(error_codes.values()) == [
            0,
            ErrorCode.THROTTLING_QUOTA_EXCEEDED,
            ErrorCode.THROTTLING_QUOTA_EXCEEDED,
        ]
        assert 8_000 <= answer.throttle_time_ms <= 9_000  # 20 partitions where 11 are due
    created_topic = next(name for name, code in error_codes.items() if not code)
    with Asking(broker.bootstrap, client_id) as client:
        (row,) = client.ask(
            CreatePartitionsRequest([CreatePartitionsTopic(created_topic, 25, None)], timeout_ms=10_000)
        ).results
        assert row.error_code == ErrorCode.THROTTLING_QUOTA_EXCEEDED
    with Asking(broker.bootstrap, client_id) as client:
        (row,) = client.ask(DeleteTopicsRequest(topic_names=[created_topic], timeout_ms=10_000), 5).responses
        assert row.error_code == ErrorCode.THROTTLING_QUOTA_EXCEEDED
    with Asking(broker.bootstrap, client_id) as client:  # it knows no such error
        answer = client.ask(DeleteTopicsRequest(topic_names=[created_topic], timeout_ms=10_000), 4)
        assert answer.responses[0].error_code == 0
        assert answer.throttle_time_ms > 20_000
