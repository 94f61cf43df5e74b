"""Transactions over sockets, with requests to coordinators and leaders."""

from typing import Any

import pytest

from kcli.client.model import TopicPartition
from kcli.client.model.transactions import ActiveProducer, Transaction, TransactionListing
from kcli.errors import BrokerError
from kcli_protocol.messages import describe_producers as producing
from kcli_protocol.messages import describe_transactions as describing
from kcli_protocol.messages import find_coordinator as finding
from kcli_protocol.messages import init_producer_id as fencing
from kcli_protocol.messages import list_transactions as listing
from kcli_protocol.messages import metadata
from kcli_protocol.messages import write_txn_markers as marking
from tests.support.fake_brokers.scripted import HANG_UP, ScriptedBroker
from tests.support.fake_brokers.scripted_admin import admin


def around(broker: ScriptedBroker) -> dict[str, Any]:
    """Return the bootstrap broker's scripted responses, which make `broker` (ID 1) every coordinator and leader."""

    def find_coordinator(request: finding.FindCoordinatorRequest) -> finding.FindCoordinatorResponse:
        assert request.key_type == 1
        coordinators = [finding.Coordinator(key, 1, *broker.address) for key in request.coordinator_keys]
        return finding.FindCoordinatorResponse(coordinators=tuple(coordinators))

    def known(_: object) -> metadata.MetadataResponse:
        partitions = (metadata.MetadataResponsePartition(partition_index=0, leader_id=1),)
        brokers = (metadata.MetadataResponseBroker(1, *broker.address),)
        topic = metadata.MetadataResponseTopic(name="t", partitions=partitions)
        return metadata.MetadataResponse(brokers=brokers, topics=(topic,))

    return {"FindCoordinator": find_coordinator, "Metadata": known}


def test_the_transactions_of_all_coordinators_are_listed() -> None:
    states = (listing.TransactionState("b", 7, "Ongoing"), listing.TransactionState("a", 8, "Empty"))
    responses = [
        listing.ListTransactionsResponse(error_code=14),
        listing.ListTransactionsResponse(transaction_states=states),
    ]
    with (
        ScriptedBroker({"ListTransactions": lambda _: responses.pop(0)}) as second,
        ScriptedBroker(around(second)) as first,
        admin(first) as kafka,
    ):
        transactions = kafka.list_transactions(longer_than_ms=5, pattern="x.*", producers=[7])
    assert transactions == (TransactionListing("a", 1, 8, "Empty"), TransactionListing("b", 1, 7, "Ongoing"))
    request = second.requests[-1][2]
    assert (request.duration_filter, request.transactional_id_pattern) == (5, "x.*")
    assert list(request.producer_id_filters) == [7]


def test_list_transactions_fails_if_the_broker_lacks_a_requested_filter() -> None:
    with (
        ScriptedBroker(
            {"ListTransactions": listing.ListTransactionsResponse()}, {"ListTransactions": (0, 1)}
        ) as second,
        ScriptedBroker(around(second)) as first,
        admin(first) as kafka,
    ):
        assert kafka.list_transactions(longer_than_ms=5) == ()
        with pytest.raises(BrokerError, match="does not support this filter"):
            kafka.list_transactions(pattern="x")


def test_a_transaction_is_described_by_its_coordinator() -> None:
    topics = (describing.TopicData("t", (1, 0)),)
    states = (
        describing.TransactionState(0, "a", "Ongoing", 60, 1000, 7, 2, topics),
        describing.TransactionState(0, "b", "Empty", 60, -1, 8, 0, ()),
        describing.TransactionState(105, "c"),
    )
    response = describing.DescribeTransactionsResponse(transaction_states=states)
    with (
        ScriptedBroker({"DescribeTransactions": response}) as second,
        ScriptedBroker(around(second)) as first,
        admin(first) as kafka,
    ):
        transactions = dict(kafka.describe_transactions(["a", "b", "c"]))
    gone = transactions.pop("c")
    assert isinstance(gone, BrokerError)
    assert transactions == {
        "a": Transaction("a", 1, 7, 2, "Ongoing", 60, 1000, (("t", 0), ("t", 1))),
        "b": Transaction("b", 1, 8, 0, "Empty", 60, None, ()),
    }


def test_describe_producers_works_with_the_leader_or_an_explicit_broker_id() -> None:
    states = (producing.ProducerState(8, 1, 2, 3000, 4, 5), producing.ProducerState(7, 1, 2, 3000, 4, -1))
    partitions = (producing.PartitionResponse(0, 0, None, states),)
    response = producing.DescribeProducersResponse(topics=(producing.TopicResponse("t", partitions),))
    expected = {TopicPartition("t", 0): (ActiveProducer(7, 1, 4, 2, 3000, None), ActiveProducer(8, 1, 4, 2, 3000, 5))}
    with (
        ScriptedBroker({"DescribeProducers": response}) as second,
        ScriptedBroker(around(second)) as first,
        admin(first) as kafka,
    ):
        assert kafka.describe_producers([TopicPartition("t", 0)]) == expected
        assert kafka.describe_producers([TopicPartition("t", 0)], 1) == expected


def test_abort_transaction_writes_one_abort_marker_and_raises_errors() -> None:
    def marked(code: int) -> marking.WriteTxnMarkersResponse:
        partitions = (marking.WritableTxnMarkerPartitionResult(0, code),)
        topics = (marking.WritableTxnMarkerTopicResult("t", partitions),)
        return marking.WriteTxnMarkersResponse((marking.WritableTxnMarkerResult(7, topics),))

    responses = [marked(0), marked(47), HANG_UP]
    with (
        ScriptedBroker({"WriteTxnMarkers": lambda _: responses.pop(0)}) as second,
        ScriptedBroker(around(second)) as first,
        admin(first) as kafka,
    ):
        kafka.abort_transaction(TopicPartition("t", 0), 7, 1, 4)
        (marker,) = second.requests[-1][2].markers
        assert (marker.producer_id, marker.producer_epoch, marker.coordinator_epoch) == (7, 1, 4)
        assert not marker.transaction_result
        with pytest.raises(BrokerError):
            kafka.abort_transaction(TopicPartition("t", 0), 7, 1, 4)


def test_a_producer_is_fenced_by_a_new_epoch() -> None:
    responses = [fencing.InitProducerIdResponse(error_code=16), fencing.InitProducerIdResponse()]
    with (
        ScriptedBroker({"InitProducerId": lambda _: responses.pop(0)}) as second,
        ScriptedBroker(around(second)) as first,
        admin(first) as kafka,
    ):
        kafka.fence_producers("t1")
    request = second.requests[-1][2]
    assert (request.transactional_id, request.producer_id, request.transaction_timeout_ms) == ("t1", -1, 30_000)
