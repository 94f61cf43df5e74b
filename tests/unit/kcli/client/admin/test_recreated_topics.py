"""A deletion that is retried spares a topic that somebody has recreated since the first attempt."""

from itertools import permutations
from typing import Any
from uuid import UUID

import pytest

from kcli.client.model import ZERO_ID, TopicPartition
from kcli.client.model.results import broker_errors
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages import delete_records, delete_topics, metadata
from tests.support.fake_brokers.scripted import HANG_UP, ScriptedBroker
from tests.support.fake_brokers.scripted_admin import ID, TEXT_ID, admin

NEW_ID = UUID(int=999)
NO_ID = UUID(int=0)
IDS = {"orders": TEXT_ID, "refunds": TEXT_ID}
TOPIC_ORDERS = [*permutations(["orders", "payments", "refunds"])]


class Cluster:
    """The first deletion gets `error`, or no response. From then on, the topic `orders` has the id `later_id`."""

    def __init__(self, later_id: UUID, error: int | None = None) -> None:
        self._later_id = later_id
        self._error = error
        self.deletions: list[list[str]] = []
        self.broker = ScriptedBroker(
            {"Metadata": self._metadata, "DeleteTopics": self._delete_topics, "DeleteRecords": self._delete_records}
        )

    def _metadata(self, request: Any) -> Any:
        ids = {"orders": self._later_id if self.deletions else ID, "refunds": ID, "payments": ID}
        partitions = [metadata.MetadataResponsePartition(leader_id=1)]
        topics = [
            metadata.MetadataResponseTopic(name=topic.name, topic_id=ids[topic.name], partitions=partitions)
            for topic in request.topics
        ]
        brokers = [metadata.MetadataResponseBroker(1, *self.broker.address)]
        return metadata.MetadataResponse(brokers=brokers, controller_id=1, topics=topics)

    def _error_for(self, request: Any) -> int | None:
        self.deletions.append([topic.name for topic in request.topics])
        return self._error if len(self.deletions) == 1 else 0

    def _delete_topics(self, request: Any) -> Any:
        if (code := self._error_for(request)) is None:
            return HANG_UP
        results = [delete_topics.DeletableTopicResult(topic.name, error_code=code) for topic in request.topics]
        return delete_topics.DeleteTopicsResponse(responses=results)

    def _delete_records(self, request: Any) -> Any:
        if (code := self._error_for(request)) is None:
            return HANG_UP
        partitions = [delete_records.DeleteRecordsPartitionResult(0, 5, code)]
        results = [delete_records.DeleteRecordsTopicResult(topic.name, partitions) for topic in request.topics]
        return delete_records.DeleteRecordsResponse(topics=results)


@pytest.mark.parametrize("error", [None, ErrorCode.NOT_CONTROLLER, ErrorCode.THROTTLING_QUOTA_EXCEEDED])
def test_only_the_topic_that_still_has_its_id_is_deleted_again(error: int | None) -> None:
    cluster = Cluster(NEW_ID, error)
    with cluster.broker as broker, admin(broker) as kafka:
        assert kafka.delete_topics([*IDS], ids=IDS) == {"orders": None, "refunds": None}
    assert cluster.deletions == [["orders", "refunds"], ["refunds"]]


@pytest.mark.parametrize(("earlier_id", "later_id"), [(TEXT_ID, NO_ID), (ZERO_ID, NEW_ID)])
def test_a_deletion_is_repeated_if_a_broker_reports_no_id(earlier_id: str, later_id: UUID) -> None:
    cluster = Cluster(later_id)
    with cluster.broker as broker, admin(broker) as kafka:
        assert kafka.delete_topics(["orders"], ids={"orders": earlier_id}) == {"orders": None}
    assert cluster.deletions == [["orders"], ["orders"]]


@pytest.mark.parametrize("error", [None, ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.REQUEST_TIMED_OUT])
def test_only_the_records_of_the_topic_that_still_has_its_id_are_deleted_again(error: int | None) -> None:
    cluster = Cluster(NEW_ID, error)
    with cluster.broker as broker, admin(broker) as kafka:
        results = kafka.delete_records({TopicPartition(name, 0): 5 for name in IDS}, ids=IDS)
    codes = {partition.topic: failure.code for partition, failure in broker_errors(results).items()}
    assert codes == {"orders": ErrorCode.UNKNOWN_TOPIC_ID}
    assert cluster.deletions == [["orders", "refunds"], ["refunds"]]


@pytest.mark.parametrize("names", TOPIC_ORDERS, ids="-".join)
def test_a_retry_spares_the_recreated_topic_in_any_order_of_the_topics(names: tuple[str, ...]) -> None:
    cluster = Cluster(NEW_ID)
    with cluster.broker as broker, admin(broker) as kafka:
        assert kafka.delete_topics(names, ids=dict.fromkeys(names, TEXT_ID)) == dict.fromkeys(names)
    assert [*map(sorted, cluster.deletions)] == [sorted(names), ["payments", "refunds"]]


@pytest.mark.parametrize("error", [None, ErrorCode.REQUEST_TIMED_OUT])
@pytest.mark.parametrize("names", TOPIC_ORDERS, ids="-".join)
def test_a_retry_spares_its_records_in_any_order_of_the_topics(names: tuple[str, ...], error: int | None) -> None:
    cluster = Cluster(NEW_ID, error)
    with cluster.broker as broker, admin(broker) as kafka:
        results = kafka.delete_records(
            {TopicPartition(name, 0): 5 for name in names}, ids=dict.fromkeys(names, TEXT_ID)
        )
    codes = {partition.topic: failure.code for partition, failure in broker_errors(results).items()}
    assert codes == {"orders": ErrorCode.UNKNOWN_TOPIC_ID}
    assert results["payments", 0] == results["refunds", 0] == 5
    assert [*map(sorted, cluster.deletions)] == [sorted(names), ["payments", "refunds"]]
